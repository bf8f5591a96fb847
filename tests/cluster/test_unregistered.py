"""A restarted broker accepts connections while it waits for its previous ZooKeeper session to expire."""

import unittest

import cluster as c
import kafka_wire as k
from harness import ClusterCase
from kafka_link import Link
from zk_client import ZooKeeperClient


class Unregistered(ClusterCase):
    brokers, sidecars = 1, False

    def test_a_client_that_expects_this_broker_need_not_bootstrap_again(self):
        """REBOOTSTRAP_REQUIRED makes a client close its connections to the healthy brokers too."""
        broker = self.cluster[1]
        with Link(broker) as link:
            cluster_id = link.metadata([])["cluster"]
        # The test holds the registration itself, so that it lasts for as long as the test needs it.
        zk = self.enterContext(ZooKeeperClient(self.cluster.zookeeper, 60))
        registration = zk.get("/brokers/ids/1")
        broker.kill(missed=True)
        c.wait_for("the registration is gone", lambda: not zk.session_of("/brokers/ids/1"))
        zk.create("/brokers/ids/1", registration, ephemeral=True)
        broker.start(wait=False)
        c.wait_for("the broker waits for its ID", lambda: "broker-id-taken" in broker.log)
        with Link(broker) as link:
            request = k.string("x", True) * 2 + k.string(cluster_id, True) + k.i32(broker.id) + k.TAGS
            self.assertEqual(link.ask(18, 5, request).i16(), 0)


if __name__ == "__main__":
    unittest.main()
