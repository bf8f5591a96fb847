"""Steady acks=1 writes hold up no restart of Apache Kafka. It prints how many records the elections lost."""

import unittest

from kafka_load import KafkaLoad
from stock_kafka import SLOT_TOPIC, StockKafkaCase, metadata

TIER = "monthly"
RATE = 5000


class SteadyLoad(StockKafkaCase):
    def test_each_broker_restarts_protected_and_regains_its_leaders(self):
        for node in self.cluster.brokers:
            self.cluster.add_topic(topic := f"clicks-{node.id}", 6)
            with KafkaLoad(self.cluster, topic, rate=RATE, acks=1) as load:
                load.wait_acked(3 * RATE)
                record = node.restart_unit()
                node.wait_running(180)
                self.cluster.wait_idle()
                totals = load.finish()
            print(f"restart of broker {node.id}: acked={totals['acked']} lost={totals['lost']}", flush=True)
            self.assertIsNone(record["unprotected"], record)
            self.assertEqual({p["leader"] for (name, _), p in metadata(node).items()
                              if name != SLOT_TOPIC and p["replicas"][0] == node.id}, {node.id})
            self.assertLess(totals["lost"], 4 * RATE)  # a follower may stall for three seconds


if __name__ == "__main__":
    unittest.main()
