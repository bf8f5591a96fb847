"""Placement, the safety check and the order of a roll in a cluster with racks."""

import json
import unittest

import cluster as c
from harness import PATIENT, ClusterCase

RACKS = {1: "zone a", 2: "b", 3: "c", 4: "zone a", 5: "b"}


class Racks(ClusterCase):
    brokers = len(RACKS)
    sidecars = False
    config = staticmethod(lambda b: PATIENT | {"broker.rack": RACKS[b.id], "min.insync.replicas": 2})

    def setUp(self):
        self.start_stopped()

    def kafka(self, *args, way=None):
        r = self.cluster.client(*args, *(way or ["--bootstrap-server", self.cluster.bootstrap]))
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        return r.stdout

    def admin(self, *args):
        return self.cluster.client(*args, "--endpoints", self.cluster.endpoints())

    def remove(self, topic):
        self.kafka("topics", "delete", topic)
        c.wait_for("the topic is gone", lambda: topic not in [p["topic"] for p in self.cluster.partitions()])

    def assert_spread(self, partitions):
        for p in partitions:
            self.assertCountEqual([RACKS[i] for i in p["replicas"]], set(RACKS.values()), p)

    def wait_partitions(self, topic, n):
        return c.wait_for(f"{topic} has {n} partitions",
                          lambda: len(p := self.cluster.partitions(topic) or ()) == n
                          and not any(x["offline"] for x in p) and p)

    def test_new_topics_and_partitions_use_every_rack(self):
        for topic, way in (("by-controller", None), ("by-zookeeper", ["--zookeeper", self.cluster.zookeeper])):
            self.kafka("topics", "create", topic, "--partitions", 10, "--replication-factor", 3, way=way)
            self.addCleanup(self.remove, topic)
            self.wait_partitions(topic, 10)
            c.wait_for("the broker knows the topic", lambda t=topic, w=way: self.cluster.client(
                "partitions", "add", t, "--partition", 10,
                *(w or ["--bootstrap", self.cluster.controller().address])).returncode == 0)
            self.assert_spread(self.wait_partitions(topic, 20))

    def test_a_rack_is_unsafe_until_a_generated_reassignment_spreads_the_replicas(self):
        self.place("lopsided", [[1, 4, 2], [2, 3, 1]])
        self.addCleanup(self.remove, "lopsided")
        self.cluster.wait_in_sync()
        self.assertEqual([self.admin("check", i).returncode for i in (1, 4)], [0, 0])
        self.assertEqual(self.admin("check", "--rack", "b").returncode, 0)
        r = self.admin("check", "--rack", "zone a")
        self.assertEqual(r.returncode, 80, r.stdout + r.stderr)
        self.assertRegex(r.stdout, r"(?s)^rack zone a \(brokers 1,4\).*below_min_isr: 1 partition:.*\[lopsided,0\]")
        self.assertIn("too few replicas outside the rack", r.stdout)

        topics, plan = self.dir / "topics.json", self.dir / "plan.json"
        topics.write_text('{"version": 1, "topics": [{"topic": "lopsided"}]}')
        lines = self.kafka("reassign", "--generate", "--topics-to-move-json-file", topics, "--broker-list", "1,2,3,4,5",
                           way=["--bootstrap-server", self.cluster.controller().address]).splitlines()
        self.assertEqual(lines[0::3], ["Current partition replica assignment",
                                       "Proposed partition reassignment configuration"])
        self.assertEqual(json.loads(lines[1])["partitions"][0]["replicas"], [1, 4, 2])
        self.assert_spread(json.loads(lines[4])["partitions"])
        plan.write_text(lines[4])
        self.kafka("reassign", "--execute", "--reassignment-json-file", plan)
        c.wait_for("the rack can stop", lambda: self.admin("check", "--rack", "zone a").returncode == 0)

    def test_a_rack_is_unsafe_while_a_broker_elsewhere_is_down(self):
        self.place("even", [[1, 2, 3]])
        self.addCleanup(self.remove, "even")
        self.cluster.wait_in_sync()
        self.cluster[3].stop()
        self.addCleanup(self.start_stopped)
        # Broker 3 holds the drain slot and is expected back, so the caller should retry.
        r = self.admin("check", "--rack", "b", "--json")
        self.assertEqual(r.returncode, 75, r.stdout + r.stderr)
        document = json.loads(r.stdout)
        self.assertEqual((document["rack"], document["brokers"]), ("b", [2, 5]))
        self.assertEqual(document["risks"]["below_min_isr"]["partitions"], 1)
        r = self.admin("check", "--rack", "c")
        self.assertEqual((r.returncode, "no online broker has broker.rack 'c'" in r.stderr), (1, True), r.stderr)

    def test_a_roll_goes_rack_by_rack_and_ends_with_the_controller(self):
        r = self.admin("roll", "--dry-run", "--json", "--host-command", "sh -c", "--state", self.dir / "roll.json")
        order = [b["broker"] for b in json.loads(r.stdout)["brokers"]]
        self.assertCountEqual(order, RACKS)
        self.assertEqual(sum(RACKS[a] != RACKS[b] for a, b in zip(order, order[1:], strict=False)), 2, order)
        self.assertEqual(order[-1], self.cluster.controller().id)

    def test_the_cluster_overview_shows_the_racks(self):
        self.assertIn("serving, rack zone a", self.admin("cluster").stdout)


if __name__ == "__main__":
    unittest.main()
