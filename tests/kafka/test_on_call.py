"""The everyday subcommands on Apache Kafka."""

import unittest

from on_call import OnCall
from stock_kafka import StockKafka, StockKafkaCase

TIER = "monthly"


class SmallKafka(StockKafka):
    def kafka_settings(self, _node):
        return {"transaction.state.log.num.partitions": 1}


class OnKafka(OnCall, StockKafkaCase):
    cluster_class = SmallKafka

    def setUp(self):
        """These commands need no sidecar."""

    def crash(self, broker):
        broker.kill()


if __name__ == "__main__":
    unittest.main()
