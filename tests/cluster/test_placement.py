"""New replicas while a broker is away."""

import json

import cluster as c
import kafka_wire as k
from group_link import serving_coordinator
from harness import PATIENT, ClusterCase
from kafka_link import Link

INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT = 38, 39
ROSTER = "/stepdown/roster"
CONFIG = PATIENT | {"min.insync.replicas": 2, "default.replication.factor": 3, "offsets.topic.num.partitions": 3}


class PlacementCase(ClusterCase):
    sidecars = False
    config = CONFIG

    def setUp(self):
        self.start_stopped()
        self.cluster.create_topic(self._testMethodName, 1, self.brokers)

    def roster(self):
        """None until the present controller has written it."""
        with c.ZooKeeperClient(self.cluster.zookeeper) as zk:
            stored = json.loads(zk.get(ROSTER))
            return stored if stored["controller_epoch"] == int(zk.get("/controller_epoch")) else None

    def stop(self, broker):
        def is_noted():
            stored = self.roster()
            return stored and all(e["presence"] == "offline" for e in stored["brokers"] if e["broker"] == broker.id)

        broker.stop()
        c.wait_for("the roster shows the stop", is_noted)

    def change_controller(self, edit=lambda stored: stored):
        before = c.wait_for("the roster is stored", self.roster)
        with c.ZooKeeperClient(self.cluster.zookeeper) as zk:
            zk.set(ROSTER, json.dumps(edit(before)).encode())
            zk.delete("/controller")
        c.wait_for("another term", lambda: (r := self.roster()) and r["controller_epoch"] > before["controller_epoch"])

    def create(self, topic, factor=-1, replicas=None):
        with Link(self.cluster.controller(), 120) as link:
            shape = (-1, -1, [(0, replicas)]) if replicas else (6, factor, [])
            return link.create([(topic, *shape, [])], timeout_ms=60000)[0][1]

    def cli(self, *args, zookeeper=False):
        way = ("--zookeeper", self.cluster.zookeeper) if zookeeper else ("--bootstrap", self.cluster.bootstrap)
        r = self.cluster.client(*args, *way)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    def led(self, topic, n):
        return c.wait_for(f"{topic} has {n} leaders", lambda: len(p := self.cluster.partitions(topic) or ()) == n
                          and not any(x["offline"] for x in p) and p)

    def write(self, p):
        with Link(self.cluster[p["leader"]], 60) as link:
            c.wait_for("acks=all succeeds",
                       lambda: link.produce(p["topic"], k.batch([b"x"]), partition=p["partition"])["error"] == 0)


class ThreeBrokers(PlacementCase):
    def test_a_deletion_does_not_wait_for_a_replica_that_was_never_created(self):
        self.stop(next(b for b in self.cluster.brokers if b is not self.cluster.controller()))
        self.assertEqual(self.create("scratch", 3), 0)
        self.cli("topics", "delete", "scratch")
        self.assertEqual(self.create("scratch", 3), 0)

    def test_every_path_counts_a_restarting_controller(self):
        away = self.cluster.controller()
        self.stop(away)
        self.assertEqual(self.create("counted", 3), 0)
        self.cli("partitions", "add", "counted", "--total", 7)
        self.cli("partitions", "add", "counted", "--total", 8, "--replica-assignment-list", "1:2:3")
        self.cli("partitions", "add", "counted", "--total", 9, zookeeper=True)
        self.cli("topics", "create", "direct", "--replication-factor", 3, zookeeper=True)
        self.assertEqual(self.create("manual", replicas=[away.id, *{1, 2, 3} - {away.id}]), 0)
        with Link(self.cluster.controller()) as link:
            c.wait_for("it exists", lambda: link.metadata(["auto"], create=True) and self.cluster.partitions("auto"))
        serving_coordinator(self.cluster, "g")
        for p in self.led("__consumer_offsets", 3):
            self.assertCountEqual(p["replicas"], [1, 2, 3])
        for p in self.led("counted", 9) + self.led("direct", 1) + self.led("manual", 1) + self.led("auto", 1):
            self.assertEqual(set(p["replicas"]) - set(p["isr"]), {away.id})
            self.write(p)
        self.change_controller()
        self.start_stopped()
        c.wait_for("it leads what it is preferred for", lambda: self.led("manual", 1)[0]["leader"] == away.id)

    def test_a_new_topic_is_writable_or_rejected(self):
        self.stop(self.cluster[3])
        self.assertEqual(self.create("leaderless", replicas=[3]), INVALID_REPLICA_ASSIGNMENT)
        self.assertEqual(self.create("wide", 4), INVALID_REPLICATION_FACTOR)
        self.assertEqual(self.create("pair", 2), 0)
        self.addCleanup(self.cli, "topics", "delete", "pair")  # it would delay every stop
        self.cli("partitions", "add", "pair", "--total", 9, zookeeper=True)
        for p in self.led("pair", 9):
            self.write(p)

    def test_a_new_controller_knows_that_an_absence_is_long(self):
        self.stop(self.cluster[3])
        self.change_controller(lambda r: r | {"brokers": [e | {"age_ms": 600000} for e in r["brokers"]]})
        self.assertEqual(self.create("late", 3), INVALID_REPLICATION_FACTOR)
        self.assertEqual(self.create("late", replicas=[1, 2, 3]), INVALID_REPLICA_ASSIGNMENT)

    def test_a_malformed_roster_is_replaced(self):
        self.change_controller(lambda r: r | {"brokers": "none"})
        self.assertEqual([e["broker"] for e in self.roster()["brokers"]], [1, 2, 3])


class Racks(PlacementCase):
    brokers = 4
    config = staticmethod(lambda b: CONFIG | {"broker.rack": "aabc"[b.id - 1]})

    def setUp(self):
        self.place("old", [[1, 3, 4]])

    def test_a_rack_counts_until_it_is_decommissioned(self):
        self.drain(4)
        self.wait_drained(4)
        self.assertEqual(self.create("drained", 3), 0)
        self.wait_drained(4)
        self.stop(self.cluster[4])
        self.change_controller()
        self.assertEqual(self.create("stopped", 3), 0)
        self.cli("partitions", "add", "stopped", "--total", 12, zookeeper=True)
        for p in self.led("drained", 6) + self.led("stopped", 12):
            self.assertIn(sorted(p["replicas"]), ([1, 3, 4], [2, 3, 4]))
        self.cli("decommission", 4)
        self.assertEqual(self.create("retired", 4), INVALID_REPLICATION_FACTOR)
        self.assertEqual(self.create("retired", 3), 0)
        for p in self.led("retired", 6):
            self.assertCountEqual(p["replicas"], [1, 2, 3])
