"""Who does nothing costs next to nothing: a broker without traffic, and connections without requests.

The bounds tell costs of another order, not a bad day: tests/bench/idle measures."""

import unittest

import cluster as c
from harness import ClusterCase
from idleness import SilentCrowd, wakeups_a_second
from processes import allow_many_files

CONNECTIONS = 1000


class IdleCluster(ClusterCase):
    sidecars = False
    config = {"num.network.threads": 3}

    def test_brokers_without_traffic_sleep(self):
        for i in range(3):
            self.cluster.create_topic(f"idle-{i}", 100, 3)
        self.cluster.wait_in_sync()
        pids = [b.pid() for b in self.cluster.brokers]
        # Followers ask their leaders again ever more rarely, so at first there is more.
        rates = c.wait_for(
            "the brokers sleep",
            lambda: (r := wakeups_a_second(pids, 5)) and max(sum(x.values()) for x in r) < 20 and r,
            timeout=60,
        )
        self.assertEqual(len(rates), 3)


class IdleConnections(ClusterCase):
    brokers = 1
    sidecars = False
    config = {"default.replication.factor": 1}

    @classmethod
    def setUpClass(cls):
        allow_many_files()
        super().setUpClass()

    def test_connections_that_are_silent_again_give_back_what_they_used(self):
        broker = self.cluster.brokers[0]
        self.cluster.create_topic("once", 1, 1)
        with SilentCrowd(broker, 50) as first:  # what the first requests ever cost is not the connections'
            first.ask_for_metadata()
            first.produce("once")
        with SilentCrowd(broker, CONNECTIONS) as crowd:
            crowd.ask_for_metadata()
            crowd.produce("once")
            c.wait_for("they have given it back", lambda: crowd.kib_each() < 8)  # the last answers left before what they took


if __name__ == "__main__":
    unittest.main()
