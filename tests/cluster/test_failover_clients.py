"""What the surviving brokers do for their clients after a crash."""

import concurrent.futures
import time
import unittest

import cluster as c
import kafka_wire as k
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, ClusterCase
from kafka_link import Link


class Case(ClusterCase):
    sidecars = False
    config = {**PATIENT, "offsets.topic.num.partitions": 1}

    def prepare(self, victim):
        """The victim leads partition 1 of `shared`, and the survivor follows it."""
        self.victim, self.survivor = victim, self.cluster[victim.id % 3 + 1]
        self.place("shared", [[self.survivor.id, victim.id], [victim.id, self.survivor.id]])
        with Link(victim, 60) as link:
            c.wait_for("a write succeeds", lambda: link.produce("shared", k.batch(), partition=1)["error"] == 0)

    def link(self):
        return self.enterContext(GroupLink(self.survivor, "g")).introduce("librdkafka", "2.10.0")

    def crash(self, broker):
        logged = len(self.survivor.log)
        broker.kill()
        c.wait_for("the connection breaks", lambda: "fetch-failed" in self.survivor.log[logged:], interval=0.01)


class Crash(Case):
    def test_responses_that_name_the_dead_broker_wait_for_half_a_second(self):
        self.prepare(serving_coordinator(self.cluster, "g"))
        first, second = self.link(), self.link()
        questions = (lambda: first.metadata(["shared"])["topics"][0]["partitions"][1]["leader"], second.coordinator)
        began = time.monotonic()
        self.crash(self.victim)  # without a sidecar, no failover follows
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for named, at in pool.map(lambda ask: (ask(), time.monotonic()), questions):
                self.assertEqual(named, self.victim.id)
                self.assertGreater(at - began, 0.49)


class Failover(Case):
    def test_librdkafka_finds_the_dead_broker_listed_for_one_second(self):
        self.prepare(self.cluster[self.cluster.controller().id % 3 + 1])
        link, began = self.link(), time.monotonic()
        self.crash(self.victim)
        self.victim.end_session()
        c.wait_for("it is omitted", lambda: self.victim.id not in link.metadata(["shared"])["brokers"], interval=0.02)
        self.assertGreater(time.monotonic() - began, 0.99)


if __name__ == "__main__":
    unittest.main()
