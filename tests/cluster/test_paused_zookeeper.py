"""One broker's ZooKeeper server pauses. That broker keeps serving clients, but its reads are late or stale."""

import json
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase, DrainCase
from kafka_link import Link
from rigs.ensemble import EnsembleCluster

MESSAGE_TOO_LARGE = 10


class PausedServer(DrainCase):
    cluster_class = EnsembleCluster
    sidecars = False
    config = {**PATIENT, "leadership.return.enable": False, "leader.forwarding.ms": 0}

    def setUp(self):
        super().setUp()
        self.controller, self.leader = self.cluster.controller(), self.cluster.broker_on_follower()
        self.server = self.cluster.server_of(self.leader)

    def begin_creation(self, topic, *settings):
        with Link(self.controller, 60) as link:
            link.create([(topic, -1, -1, [(0, [self.leader.id, self.controller.id])], settings)], timeout_ms=100)
        c.wait_for("it has a leader", lambda: self.leaders(self.leader.id, topic))

    def test_a_new_topic_has_its_settings_from_the_first_write(self):
        for topic in (f"small{i}" for i in range(10)):  # the stale read is a race
            with self.server.paused():
                self.begin_creation(topic, ("max.message.bytes", "200"))
            with Link(self.leader, 60) as link:
                c.wait_for("it serves", lambda topic=topic: link.offset(topic, -1)[0] == 0)
                self.assertEqual(link.produce(topic, k.batch([bytes(1000)]))["error"], MESSAGE_TOO_LARGE)

    def test_a_stalled_leader_keeps_its_partition_and_its_stop_ends_unprotected(self):
        self.place("orders", [[self.leader.id, self.controller.id]], min_isr=1)
        self.addCleanup(self.undo, self.leader.id)
        with self.server.paused(), Link(self.leader, 60) as link:
            self.begin_creation("unrelated")
            self.drain(self.leader.id, deadline_ms=1)
            c.wait_for("the drain says why it waits", lambda: (s := self.drain_status(self.leader.id))
                       and "leader_does_not_answer" in s["by_reason"])
            hook = self.cluster.client("drain", "--wait", "--before-stop", "--json", "--deadline", "5s", "--socket", "",
                                       "--config", self.leader.dir / "sidecar.yaml")
            self.assertTrue(self.leaders(self.leader.id, "orders"))
            self.assertEqual(link.produce("orders", k.batch())["error"], 0)
        record = json.loads(hook.stdout)
        self.assertEqual((record["verdict"], record["records_at_risk"]), ("incomplete", None))
        self.assertTrue(record["unprotected"])
        self.wait_drained(self.leader.id)
        self.assertEqual(self.count_records("orders"), 1)


class MinorityLeader(ClusterCase):
    cluster_class = EnsembleCluster
    sidecars = False
    config = {"zookeeper.session.timeout.ms": 6000}

    def test_a_leader_without_a_quorum_does_not_renew_the_lease(self):
        leader = self.cluster.zookeeper_leader()
        broker = next(b for b in self.cluster.brokers if self.cluster.server_of(b) is leader)
        first, second = (server for server in self.cluster.servers if server is not leader)
        # A pending write would hold back any kind of heartbeat.
        counts = []
        c.wait_for("the brokers are idle", lambda: counts.append(
            [b.metric("stepdown_zk_request_seconds_count") for b in self.cluster.brokers])
            or counts[-2:-1] == counts[-1:], interval=2)
        with first.paused(), second.paused():
            c.wait_for("the lease ends", lambda: (s := broker.try_get("/v1/broker")) and not s["lease_valid"])
            self.assertEqual(leader.mode(), "leader")
        self.cluster.wait_brokers(3)


if __name__ == "__main__":
    unittest.main()
