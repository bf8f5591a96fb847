"""Neither a slow follower nor a move holds producers back. These are the telling cells of tests/bench/flow."""

import json
import subprocess
import unittest

import cluster as c
import network
import test_broken_links
from harness import PATIENT
from kafka_link import Link


def setUpModule():
    test_broken_links.setUpModule()


class FlowCase(test_broken_links.LinkCase):
    config = {**PATIENT, "broker.health.timeout.ms": 6000, "replica.lag.time.max.ms": 8000}

    def produce(self, *options, settings=()):
        command = [self.cluster.build / "tests/bench/flood_producer", *options, self.topic,
                   f"bootstrap.servers={self.leader.address}", *settings]
        producer = subprocess.Popen([*map(str, command)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(self.enterContext(producer).kill)

    def isr(self):
        with Link(self.leader, 60) as link:
            return set(link.metadata([self.topic])["topics"][0]["partitions"][0]["isr"])

    def committed(self):
        with Link(self.leader, 60) as link:
            return link.offset(self.topic, -1)[2]


class Followers(FlowCase):
    def test_a_slow_follower_is_named_and_leaves_the_isr_until_it_is_repaired(self):
        self.create([self.leader, self.controller, self.third])
        with network.slowing([self.leader], 10**6, [self.third]):
            self.produce("--rate", 2500, 3)
            c.wait_for("the metric shows it", lambda: self.leader.metric("stepdown_slow_followers"), 120, 0.3)
            line = f"broker {self.third.id} is a slow follower of broker {self.leader.id}"
            c.wait_for("the command names it", lambda: line in self.cluster.client(
                "cluster", "--endpoints", self.cluster.endpoints()).stdout, 60, 0.3)
            c.wait_for("it leaves the ISR", lambda: self.isr() == {self.leader.id, self.controller.id}, 120, 0.3)
        c.wait_for("it is back", lambda: len(self.isr()) == 3 and not self.leader.metric("stepdown_slow_followers"),
                   120, 0.3)


class Distance(FlowCase):
    config = {**PATIENT, "broker.health.timeout.ms": 4000, "replica.lag.time.max.ms": 15000,
              "replica.fetch.max.bytes": 50000, "replica.fetch.response.max.bytes": 1000000}

    def test_a_distant_follower_stays_in_sync_and_copies_more_than_a_turn_per_round_trip(self):
        def has_copied():
            self.assertEqual(len(self.isr()), 3)
            return self.committed() > 80000

        self.create([self.leader, self.controller, self.third])
        with network.delaying(self.third, self.cluster.brokers, 150):
            self.produce(1, settings=["batch.size=40000"])
            c.wait_for("it has copied what would take four minutes in turns", has_copied, 120, 0.3)


class Throttle(FlowCase):
    brokers = 4

    def test_a_restarted_replica_returns_while_a_throttled_move_stands_still(self):
        self.create([self.leader, self.controller, self.third])
        self.produce("--rate", 1000, 1)
        c.wait_for("there are records to copy", lambda: self.committed() > 2000)
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": self.topic, "partition": 0, "replicas": [
            b.id for b in (self.leader, self.controller, self.third, *self.further)]}]}))
        r = self.cluster.client("reassign", "--bootstrap", self.cluster.bootstrap, "--reassignment-json-file", plan,
                                "--execute", "--throttle", 1024)
        self.assertEqual(r.returncode, 0, r.stderr)
        c.wait_for("the throttle applies", lambda: self.leader.metric(
            'stepdown_replication_throttle_waits_total{side="leader"}') or self.further[0].metric(
            'stepdown_replication_throttle_waits_total{side="follower"}'))
        self.third.stop()
        missed = self.committed() + 3000
        c.wait_for("it has missed records", lambda: self.committed() > missed)
        self.third.start()
        c.wait_for("it is back", lambda: self.isr() == {self.leader.id, self.controller.id, self.third.id})


if __name__ == "__main__":
    unittest.main()
