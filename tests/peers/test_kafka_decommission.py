"""`stepdown decommission` in a cluster whose controller is Apache Kafka 3.9."""

import json
import unittest

import cluster as c
import kafka_peer
import test_kafka_peer

TIER = "monthly"


class Decommission(test_kafka_peer.PeerCase):
    kinds = {1: kafka_peer.KafkaBroker, 2: kafka_peer.KafkaBroker, 3: c.Broker}
    session_ms = 60000

    def test_a_stopped_broker_is_replaced_with_a_throttle(self):
        bootstrap = ("--bootstrap", self.cluster[1].address)
        self.cluster.client("topics", "create", "t", "--replica-assignment-list", "1:3,2:3", *bootstrap, check=True)
        self.cluster[3].stop()
        r = self.cluster.client("decommission", 3, "--throttle", 1 << 30, *bootstrap)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        assignment = json.loads(self.zk.get("/brokers/topics/t"))["partitions"]
        self.assertEqual(sorted(assignment.values()), [[1, 2], [2, 1]])
        for path in ("topics/t", "brokers/1", "brokers/2"):
            self.assertNotIn(b"throttled", self.zk.get(f"/config/{path}"))


if __name__ == "__main__":
    unittest.main()
