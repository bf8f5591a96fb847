"""One broken link replaces no leader, and a leader that is isolated hands its records over if it can."""

import ctypes
import unittest

import cluster as c
import kafka_wire as k
import network
from harness import PATIENT, ClusterCase
from host_cluster import CLONE_NEWNET
from kafka_link import Link


def setUpModule():
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        raise unittest.SkipTest("cannot create a network namespace: run as root")


class LinkCase(ClusterCase):
    cluster_class = network.NamespacedCluster
    sidecars = False
    config = {**PATIENT, "broker.health.timeout.ms": 4000, "replica.lag.time.max.ms": 6000}

    @classmethod
    def tearDownClass(cls):
        super().tearDownClass()
        for broker in cls.cluster.brokers:
            broker.unplug()

    def setUp(self):
        self.start_stopped()
        c.wait_for("every link works", lambda: not any(
            b.metric("stepdown_unreachable_brokers") or b.metric("stepdown_broker_stepped_down")
            for b in self.cluster.brokers))
        self.topic = self.id().rpartition(".")[2]
        self.controller = self.cluster.controller()
        self.leader, self.third, *self.further = (b for b in self.cluster.brokers if b is not self.controller)

    def create(self, *rows, min_isr=2):
        self.place(self.topic, [[b.id for b in row] for row in rows], min_isr)
        for partition, row in enumerate(rows):
            self.write(row[0], partition)

    def write(self, broker, partition=0, acks=-1):
        with Link(broker, 120) as link:
            c.wait_for(f"broker {broker.id} acknowledges a write",
                       lambda: link.produce(self.topic, k.batch(), acks=acks, partition=partition)["error"] == 0, 120)


class BrokenLinks(LinkCase):
    def test_the_controller_role_moves_off_a_broken_link(self):
        self.create([self.leader, self.controller, self.third])
        with network.blocking([(self.leader, self.controller), (self.controller, self.leader)]):
            self.write(self.leader)
            c.wait_for("the third broker is the controller", lambda: self.cluster.controller() is self.third)

    def test_without_a_third_broker_both_ends_get_to_shrink_their_isrs(self):
        self.create([self.leader, self.controller], [self.controller, self.leader], min_isr=1)
        self.third.kill(missed=True)
        with network.blocking([(self.leader, self.controller), (self.controller, self.leader)]):
            self.write(self.controller, 1)
            self.write(self.leader, 0)

    def test_a_drain_moves_no_leader_onto_a_broken_link_that_it_needs(self):
        self.create([self.controller, self.leader, self.third])
        self.addCleanup(self.undo, self.controller.id)
        with network.blocking([(self.leader, self.third), (self.third, self.leader)]):
            check = f"/v1/brokers/{self.controller.id}/check"
            c.wait_for("the check knows", lambda: (self.cluster.get(check) or {}).get("ruling_cause") == "spare_behind")
            self.assertEqual(self.drain(self.controller.id)[0], 429)


class BeforeTheIsrShrinks(LinkCase):
    config = {**LinkCase.config, "replica.lag.time.max.ms": 600000}

    def test_a_drain_holds_up_no_writes_for_a_cut_off_successor_and_sigterm_counts_them(self):
        self.create([self.leader, self.third], min_isr=1)
        with network.blocking([(self.third, self.leader)]):
            c.wait_for("the link is reported", lambda: self.third.metric("stepdown_unreachable_brokers"))
            self.write(self.leader, acks=1)
            self.drain(self.leader.id)
            self.write(self.leader, acks=1)
            result = self.cluster.client("drain", self.leader.id, "--wait", "--deadline=5s", "--socket=",
                                         "--endpoints", self.cluster.endpoints(), timeout=120)
            self.assertEqual(result.returncode, 75, result.stdout + result.stderr)
            self.assertEqual(self.drain_status(self.leader.id)["blocked"][0]["reason"], "successor_link_broken")
            self.drain(self.leader.id, force=True, reason="test")
            for _ in range(10):
                self.write(self.leader, acks=1)
            self.assertNotIn("leader-transfer-forced", self.controller.log)
            self.leader.stop()
            self.assertRegex(self.controller.log, r'leader-transfer-forced.*"records_at_risk":"[1-9]')


class FiveBrokers(LinkCase):
    brokers = 5

    def test_a_leader_without_followers_keeps_its_partition_and_is_awaited_after_a_crash(self):
        leader, first, second = self.leader, *self.further
        self.create([leader, first, second])
        with network.blocking([(first, leader), (second, leader), (leader, first), (leader, second)]):
            self.write(leader, acks=1)
            c.wait_for("it has lost both followers", lambda: leader.metric("stepdown_unreachable_brokers") == 2
                       and leader.metric("stepdown_under_min_isr_partitions"))
            self.write(leader, acks=1)
            leader.kill(missed=True)
            c.wait_for("the partition waits for the only broker with those records", lambda: [
                p for p in self.cluster.partitions(self.topic) or [] if p.get("awaited_brokers") == [leader.id]])
        leader.start()
        c.wait_for("it leads again", lambda: self.leaders(leader.id, self.topic))
        self.write(leader, acks=1)
