"""The group coordinator in a cluster: its topic, its moves, and outages."""

import signal
import unittest

from kafka.admin import ConfigResource

import cluster as c
import kafka_wire as k
from group_link import NOT_AVAILABLE, NOT_COORDINATOR, OFFSETS_TOPIC, RETRIABLE, GroupLink, serving_coordinator
from harness import PATIENT, ClusterCase
from kafka import KafkaAdminClient

INVALID_TOPIC = 17


class GroupCase(ClusterCase):
    sidecars = False
    config = {**PATIENT, "group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 3,
              "leadership.return.enable": "false", "offsets.commit.timeout.ms": 30000}

    def link(self, broker=None):
        return self.enterContext(GroupLink(broker or self.coordinator(), self.id()))

    def coordinator(self):
        return serving_coordinator(self.cluster, self.id())

    def committed_topic(self, name, partitions=1):
        """Creates a topic in which this test's group has committed offset 7."""
        self.cluster.create_topic(name, partitions, 1)
        link = self.link()
        c.wait_for("the coordinator knows the topic",
                   lambda: link.commit(name, dict.fromkeys(range(partitions), 7)) == 0)
        return name

    def wait_replicas(self, n):
        c.wait_for(f"the offsets have {n} replicas in sync",
                   lambda: {len(p["isr"]) for p in self.cluster.partitions(OFFSETS_TOPIC) or []} == {n})


class Moves(GroupCase):
    def setUp(self):
        self.start_stopped()
        self.coordinator()
        self.wait_replicas(3)

    def test_drained_means_that_the_new_coordinator_serves_the_same_generation(self):
        topic = self.committed_topic("drained", 200)
        old = self.coordinator()
        link = self.link(old)
        member = link.join_alone(topic)
        for offset in range(2001):  # a log that takes longer to load than the drain takes to move it
            self.assertEqual(link.commit(topic, dict.fromkeys(range(200), offset), *member), 0)
        others = [b for b in self.cluster.brokers if b is not old]
        self.drain(old.id)
        self.addCleanup(self.undo, old.id)
        self.wait_drained(old.id)
        self.assertEqual([self.link(b).ask(16, 0, b"").i16() for b in others], [0, 0], "ListGroups reports a load")
        self.assertEqual(link.committed(topic)[0], NOT_COORDINATOR)
        self.assertEqual(self.link().heartbeat(*member), 0)
        self.assertEqual(self.link().committed(topic), (0, 2000))

    def test_no_broker_denies_a_committed_offset_during_a_failover(self):
        topic = self.committed_topic("killed")
        old = self.coordinator()
        links = [self.link(b) for b in self.cluster.brokers if b is not old]
        old.kill(missed=True)
        answers = c.wait_for("a broker answers",
                             lambda: [a for x in links if (a := x.committed(topic))[0] not in RETRIABLE])
        self.assertEqual(answers, [(0, 7)])

    def test_a_coordinator_stops_cleanly_with_a_waiting_member(self):
        """KAFKA-4523"""
        old = self.coordinator()
        first, second = self.link(old), self.link(old)
        member = first.join_alone("t")
        second.send(11, 0, second.join_request("t"))
        c.wait_for("the group rebalances", lambda: first.heartbeat(*member))
        old.stop()
        self.assertEqual(second.receive(11, 0)[1].i16(), NOT_COORDINATOR)
        self.assertIn('"to":"stopped"', old.log.splitlines()[-1])

    def test_find_coordinator_ends_the_long_poll_ahead_of_it(self):
        self.place("idle", [[1]], min_isr=1)
        link = self.link(self.cluster[1])
        c.wait_for("the leader serves", lambda: link.offset("idle", -1)[0] == 0)
        for session in ((0, -1), (0, 0)):
            link.send(1, 11, k.fetch_body(11, [("idle", [(0, 0, 1000)])], max_wait=600000, session=session))
            link.send(10, 0, link.group)
            link.receive(1, 11)
            self.assertEqual(link.receive(10, 0)[1].i16(), 0)

    def test_a_deleted_topic_loses_its_offsets(self):
        topic = self.committed_topic("deleted")
        link = self.link()
        self.cluster.client("topics", "delete", topic, "--bootstrap", self.cluster.bootstrap, check=True)
        c.wait_for("the offset is gone", lambda: link.committed(topic) == (0, -1))

    def test_clients_can_neither_write_nor_repartition_the_offsets_topic(self):
        self.assertEqual(self.link().produce(OFFSETS_TOPIC, b"x")["error"], INVALID_TOPIC)
        body = k.array([k.string(OFFSETS_TOPIC) + k.i32(9) + k.array(None)]) + k.i32(30000) + k.i8(0)
        r = self.link(self.cluster.controller()).ask(37, 0, body)
        self.assertEqual((r.i32(), r.i32(), r.string(), r.i16())[-1], INVALID_TOPIC)


class Unreplicated(GroupCase):
    config = {**GroupCase.config, "offsets.commit.timeout.ms": 500}

    def test_a_commit_is_neither_acknowledged_nor_shown_before_it_is_replicated(self):
        topic = self.committed_topic("t")
        self.wait_replicas(3)
        coordinator = self.coordinator()
        link, follower = self.link(coordinator), self.cluster[coordinator.id % 3 + 1]
        follower.freeze()
        self.addCleanup(follower.signal, signal.SIGCONT)
        self.assertEqual(link.commit(topic, {0: 8}), NOT_AVAILABLE)
        self.assertEqual(link.committed(topic), (NOT_AVAILABLE, -1))


class WithoutZooKeeper(GroupCase):
    config = {**GroupCase.config, "zookeeper.session.timeout.ms": 15000}

    def test_groups_form_and_commit_after_the_lease_has_ended(self):
        topic = self.committed_topic("t")
        self.wait_replicas(3)
        coordinator = self.coordinator()
        self.cluster.stop_zookeeper()
        c.wait_for("the lease ends", lambda: not coordinator.request("GET", "/v1/broker")[1]["lease_valid"], 90, 0.2)
        link = self.link()
        self.assertEqual(link.commit(topic, {0: 8}, *link.join_alone(topic)), 0)
        self.assertEqual(link.committed(topic), (0, 8))


class FirstUseOnOneBroker(GroupCase):
    def test_the_topic_gains_replicas_when_the_other_brokers_start(self):
        self.cluster[2].stop()
        self.cluster[3].stop()
        link = self.link(self.cluster[1])
        c.wait_for("one broker is left", lambda: link.ask(3, 1, k.array([])).i32() == 1)
        topic = self.committed_topic("t")
        self.wait_replicas(1)
        self.start_stopped()
        self.wait_replicas(3)
        self.cluster[1].kill(missed=True)
        self.assertEqual(self.link().committed(topic), (0, 7))


class OrdinaryTopicOfThatName(GroupCase):
    def test_it_is_adopted_compacted_and_replicated(self):
        self.cluster.create_topic(OFFSETS_TOPIC, 1, 1)
        self.wait_replicas(3)
        self.committed_topic("t")
        admin = KafkaAdminClient(bootstrap_servers=self.cluster.bootstrap, api_version_auto_timeout_ms=30000)
        self.addCleanup(admin.close)
        policy = [ConfigResource("topic", OFFSETS_TOPIC, {"cleanup.policy": None})]
        c.wait_for("it is compacted", lambda: admin.describe_configs(policy)[0].resources[0][4][0][1] == "compact")


if __name__ == "__main__":
    unittest.main()
