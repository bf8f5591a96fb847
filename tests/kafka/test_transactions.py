"""Apache Kafka 4.4 fulfils the transaction contract that Stepdown is tested against."""

import shutil
import tempfile
import unittest

from stock_kafka import StockKafka
from txn_contract import TransactionContract

TIER = "monthly"


class OneNode(StockKafka):
    layout = {1: "broker,controller"}

    def kafka_settings(self, _node):
        return {"min.insync.replicas": 1, "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
                "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
                "transaction.state.log.num.partitions": 1}


class KafkaContract(TransactionContract, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = OneNode(tempfile.mkdtemp(prefix="stepdown-kafka-"))
        cls.addClassCleanup(shutil.rmtree, cls.cluster.dir)
        cls.addClassCleanup(cls.cluster.down)
        cls.cluster.launch()

    def new_topic(self, partitions=1):
        self.cluster.add_topic(self._testMethodName, partitions, 1)
        return self._testMethodName


if __name__ == "__main__":
    unittest.main()
