"""A file that sets nothing gives every record spare copies, and a file that loses a key weakens nothing."""

import itertools
import json
import re
import time
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link
from secure_cluster import reconfigure
from zk_client import ZooKeeperClient

REMEMBERED = "/config/brokers/-1"
NOT_ENOUGH_REPLICAS = 19
MONTH_MS = 30 * 86400 * 1000


class DefaultsCase(ClusterCase):
    sidecars = False

    def setUp(self):
        self.start_stopped()

    def command(self, *args, through=None):
        running = through or next(b for b in self.cluster.brokers if b.running())
        r = self.cluster.client(*args, "--bootstrap", running.address)
        self.assertEqual(r.returncode, 0, r.stderr)
        return r.stdout

    def create(self, topic, *options):
        self.command("topics", "create", topic, *options)
        self.await_leaders(topic)

    def create_in_zookeeper(self, topic):
        r = self.cluster.client("topics", "create", topic, "--zookeeper", self.cluster.zookeeper)
        self.assertEqual(r.returncode, 0, r.stderr)
        self.await_leaders(topic)

    def await_leaders(self, topic):
        c.wait_for("it has leaders", lambda: (p := self.cluster.partitions(topic)) and not any(x["offline"] for x in p))

    def factors(self, topic, member="replicas"):
        return {len(p[member]) for p in self.cluster.partitions(topic) or ()}

    def described(self, key, *entity, through=None):
        rows = json.loads(self.command("configs", "describe", *entity, "--all", "--json", through=through))["configs"]
        return next(row["value"] for row in rows if row["key"] == key)

    def write(self, broker, topic, age_ms=0):
        with Link(broker, 60) as link:
            batch = k.batch([b"x"], timestamp=int(time.time() * 1000) - age_ms)
            return link.produce(topic, batch)["error"]

    def restart(self, broker, changes):
        broker.stop()
        reconfigure(broker, changes)
        broker.start()
        self.cluster.wait_in_sync()

    def reassign(self, topic, replicas):
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}))
        self.command("reassign", "--reassignment-json-file", plan, "--execute")

    def remembered(self):
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            node = zk.get(REMEMBERED)
        return json.loads(node)["config"] if node else None


class Replication(DefaultsCase):
    def replicas_on_leader(self, topic):
        [listed] = json.loads(self.command("topics", "list", topic, "--json"))["topics"]
        return len(listed["partitions"][0]["replicas"])

    def test_a_new_topic_has_three_replicas_even_while_a_broker_restarts(self):
        self.create("first")
        self.cluster[3].stop()
        self.create("second")
        self.create_in_zookeeper("third")
        self.assertEqual([self.factors(topic) for topic in ("first", "second", "third")], [{3}] * 3)

    def test_only_a_partition_with_three_replicas_needs_two(self):
        for topic, replicas in (("two", "1:2"), ("three", "1:2:3")):
            self.create(topic, "--replica-assignment-list", replicas)
        self.assertEqual([self.described("min.insync.replicas", "--topic", t) for t in ("two", "three")], ["1", "2"])
        self.cluster[3].kill(missed=True)
        c.wait_for("it has left the ISR", lambda: self.factors("three", "isr") == {2})
        check = self.cluster.client("check", "--broker", 2, "--endpoints", self.cluster.endpoints())
        self.assertIn("below_min_isr", check.stdout)
        self.cluster[2].kill(missed=True)
        c.wait_for("one copy is rejected", lambda: self.write(self.cluster[1], "three") == NOT_ENOUGH_REPLICAS)
        c.wait_for("two replicas survive a stop", lambda: self.write(self.cluster[1], "two") == 0)

    def test_an_added_replica_raises_the_minimum_only_once_it_is_in_sync(self):
        self.create("everywhere")
        self.create("moved", "--replica-assignment-list", "1:2")
        self.cluster[2].kill(missed=True)
        c.wait_for("it has left the ISR", lambda: self.factors("moved", "isr") == {1})
        self.assertEqual(self.write(self.cluster[1], "moved"), 0)
        self.cluster[3].kill(missed=True)
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            plan = {"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": [1, 2, 3]}]}
            zk.create("/admin/reassign_partitions", json.dumps(plan).encode())
        c.wait_for("the leader knows of the third replica", lambda: self.replicas_on_leader("moved") == 3)
        self.assertEqual(self.write(self.cluster[1], "moved"), 0)

        self.start_stopped()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            c.wait_for("the reassignment is complete", lambda: not zk.get("/admin/reassign_partitions"))
        for broker in self.cluster.brokers[1:]:
            broker.kill(missed=True)
        c.wait_for("one copy is rejected", lambda: self.write(self.cluster[1], "moved") == NOT_ENOUGH_REPLICAS)


class Growth(DefaultsCase):
    brokers = 1

    def add_broker(self):
        broker = self.cluster.broker_class(self.cluster, len(self.cluster.brokers) + 1)
        broker.configure(PATIENT)
        self.cluster.brokers.append(broker)
        broker.start()

    def test_default_topics_gain_replicas_as_brokers_join(self):
        self.create("early", "--partitions", 3)
        self.create_in_zookeeper("direct")
        self.create("chosen", "--replication-factor", 1)
        self.create("reassigned")
        self.assertEqual(self.write(self.cluster[1], "early"), 0)
        self.create("old")
        self.cluster[1].stop()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            topic = json.loads(zk.get("/brokers/topics/old"))
            topic["grows_until_ms"] -= 3600 * 1000
            zk.set("/brokers/topics/old", json.dumps(topic).encode())
        self.cluster[1].start()
        self.cluster.wait_in_sync()

        self.add_broker()
        for topic in ("early", "direct", "reassigned"):
            c.wait_for("it has two copies", lambda topic=topic: self.factors(topic, "isr") == {2})
        self.reassign("reassigned", [2])
        self.reassign("direct", [2, 1])
        c.wait_for("it has moved", lambda: self.factors("reassigned") == {1})

        self.add_broker()
        for topic in ("early", "direct"):
            c.wait_for("it has three copies", lambda topic=topic: self.factors(topic, "isr") == {3})
        self.assertEqual([self.factors(topic) for topic in ("chosen", "reassigned", "old")], [{1}] * 3)
        self.assertEqual(self.count_records("early"), 1)


class GrowthAfterAnOutage(DefaultsCase):
    config = {**PATIENT, "drain.slot.lease.ms": 3000}

    def test_a_topic_waits_for_a_broker_however_long_it_is_away(self):
        def has_two_replicas():
            self.create(name := f"during{next(numbers)}")
            return self.factors(name) == {2} and name

        self.create("before")
        self.cluster[3].kill(missed=True)
        numbers = itertools.count()
        topic = c.wait_for("the broker is no longer expected", has_two_replicas, 60, 0.5)
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            self.assertEqual(json.loads(zk.get(f"/brokers/topics/{topic}"))["grows_until_ms"], 2**63 - 1)
        self.cluster[3].start()
        c.wait_for("it has three copies", lambda: self.factors(topic, "isr") == {3})


class Omissions(DefaultsCase):
    brokers = 2
    KEYS = {"log.retention.hours": -1, "min.insync.replicas": 2, "default.replication.factor": 1,
            "offsets.retention.minutes": 99999, "delete.topic.enable": False}
    config = PATIENT | KEYS | {"log.retention.check.interval.ms": 50}

    def setUp(self):
        super().setUp()
        for broker in self.cluster.brokers:
            self.restart(broker, self.KEYS | {"log.retention.ms": None})
        c.wait_for("it is remembered", lambda: (self.remembered() or {}).get("log.retention.ms") == "-1")

    def retention(self, broker):
        return self.described("log.retention.ms", "--broker", broker.id, through=broker)

    def test_files_that_lose_their_keys_keep_the_values(self):
        for broker in self.cluster.brokers:
            self.restart(broker, dict.fromkeys(self.KEYS))
        one = self.cluster[1]
        self.assertRegex(one.log, r"setting-kept.*log\.retention\.ms")
        self.assertEqual(self.retention(one), "-1")
        self.assertEqual(self.described("offsets.retention.minutes", "--broker", 1), "99999")
        self.create("default")
        self.create_in_zookeeper("direct")
        self.assertEqual((self.factors("default"), self.factors("direct")), ({1}, {1}))
        self.assertEqual(self.cluster.client("topics", "delete", "direct", "--bootstrap", one.address).returncode, 1)
        self.create("pair", "--replica-assignment-list", "1:2")
        self.cluster[2].kill(missed=True)
        c.wait_for("one copy is rejected", lambda: self.write(one, "pair") == NOT_ENOUGH_REPLICAS)

    def test_only_its_own_explicit_value_shortens_a_brokers_retention(self):
        one, two = self.cluster.brokers
        self.restart(one, {"log.retention.hours": None})
        self.create("old", "--replica-assignment-list", "1")
        self.assertEqual(self.write(one, "old", MONTH_MS), 0)
        self.assertEqual(self.described("retention.ms", "--topic", "old"), "-1")
        self.restart(two, {"log.retention.ms": 1})
        c.wait_for("the other broker's value is stored", lambda: self.remembered().get("2/log.retention.ms") == "1")
        self.assertEqual(self.remembered()["log.retention.ms"], "-1")
        self.restart(one, {"log.retention.ms": 1})
        c.wait_for("its own value counts", lambda: self.count_records("old") == 0)

    def test_a_synonym_that_a_lost_key_uncovers_is_no_new_value(self):
        one = self.cluster[1]
        self.restart(one, {"log.retention.ms": -1, "log.retention.hours": 168})
        c.wait_for("both are remembered", lambda: "log.retention.hours/168" in self.remembered())
        self.restart(one, {"log.retention.ms": None})
        self.assertEqual(self.retention(one), "-1")
        self.restart(one, {"log.retention.hours": 24})
        c.wait_for("a new value counts", lambda: self.retention(one) == "86400000")

    def test_the_same_new_value_counts_on_every_broker(self):
        for broker in self.cluster.brokers:
            self.restart(broker, {"log.retention.hours": 24})
            c.wait_for("it is stored", lambda b=broker: self.remembered()[f"{b.id}/log.retention.ms"] == "86400000")
            self.assertEqual(self.retention(broker), "86400000")

    def test_the_first_broker_to_remember_asks_the_others(self):
        """As after an upgrade: the znode has never existed for broker 1, and only broker 2's file has the key."""
        one = self.cluster[1]
        self.create("ledger", "--replica-assignment-list", "2")
        one.stop()
        (one.dir / "data/.stepdown_metadata").unlink()  # it would restore the znode
        reconfigure(one, dict.fromkeys(self.KEYS))
        self.cluster[2].kill(missed=True)
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.delete(REMEMBERED)
        one.start()
        c.wait_for("it waits", lambda: "waiting for the brokers that are offline" in one.log)
        self.assertIsNone(self.remembered())
        self.cluster[2].start()
        c.wait_for("it has the other broker's value", lambda: self.retention(one) == "-1")


class SecondUpgrade(DefaultsCase):
    brokers = 2

    def test_the_changelogs_step_before_it_leaves_no_outdated_value(self):
        """It stands for a time on release 0.8, during which the files have lost a short retention."""
        one, two = self.cluster.brokers
        for broker in (one, two):
            self.restart(broker, {"log.retention.hours": 24})
        self.create("ledger")
        for broker in (one, two):
            broker.stop()
            reconfigure(broker, {"log.retention.hours": None})
        step = re.search(rf"(?m)^set {REMEMBERED} (.*)", (c.ROOT / "CHANGELOG.md").read_text())[1]
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.set(REMEMBERED, step.encode())
        one.start()
        c.wait_for("it waits", lambda: "waiting for the brokers that are offline" in one.log)
        two.start()
        c.wait_for("it remembers again", self.remembered)
        self.assertEqual(self.described("log.retention.ms", "--broker", 1), "604800000")


class Patience(DefaultsCase):
    brokers = 2
    config = PATIENT | {"drain.slot.lease.ms": 1000}

    def test_a_broker_that_is_gone_does_not_keep_the_settings_unknown(self):
        c.wait_for("the znode exists", lambda: self.remembered() is not None)
        self.create("ledger", "--replica-assignment-list", "2")
        for broker in self.cluster.brokers:
            broker.kill(missed=True)
        for backup in (self.cluster[1].dir / "data").glob(".stepdown_metadata*"):
            backup.unlink()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.delete(REMEMBERED)
        self.cluster[1].start()
        c.wait_for("it has stored its own", lambda: self.remembered() is not None)


class Commands(DefaultsCase):
    brokers = 1

    def test_a_command_that_would_do_more_harm_than_it_says_is_rejected(self):
        self.create("pair", "--partitions", 2)
        self.create("__consumer_offsets")
        for words, status, message in (
                ("topics delete pair --partitions 1", 64, "whole topic"),
                ("topics delete pair --unavailable-partitions", 64, "whole topic"),
                ("partitions add __consumer_offsets --total 61", 1, "coordinators would lose")):
            r = self.cluster.client(*words.split(), "--zookeeper", self.cluster.zookeeper)
            self.assertEqual(r.returncode, status, words)
            self.assertIn(message, r.stdout + r.stderr)
        self.assertEqual(len(self.cluster.partitions("pair")), 2)

    def test_no_command_drops_an_object_that_is_named_twice(self):
        for words in (("topics", "delete", "--topic", "a", "--topic", "b"),
                      ("acls", "add", "--principal", "User:a", "--principal", "User:b", "--topic", "t")):
            r = self.cluster.client(*words, "--bootstrap-server", self.cluster.bootstrap)
            self.assertEqual(r.returncode, 64)
            self.assertIn("is given twice", r.stderr)

    def test_an_internal_topic_is_deleted_only_with_force(self):
        self.create("__transaction_state")
        for target in (("--bootstrap", self.cluster.bootstrap), ("--zookeeper", self.cluster.zookeeper)):
            r = self.cluster.client("topics", "delete", "__transaction_state", *target)
            self.assertEqual(r.returncode, 1)
            self.assertIn("add --force", r.stderr)
        self.assertEqual(self.factors("__transaction_state"), {1})
        self.command("topics", "delete", "__transaction_state", "--force")
        c.wait_for("it is deleted", lambda: not self.cluster.partitions("__transaction_state"))


if __name__ == "__main__":
    unittest.main()
