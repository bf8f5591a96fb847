"""The replication tools against real brokers: partitions added, preferred leaders, replicas reassigned under load."""

import json
import os
import subprocess
import unittest

import cluster as c
import kafka_wire as k
from harness import ClusterCase, Load
from kafka_link import Link
from zk_client import ZooKeeperClient


class Replication(ClusterCase):
    brokers = 4
    sidecars = False
    config = {**ClusterCase.config, "leadership.return.enable": False}  # it is asked for here

    def setUp(self):
        self.start_stopped()

    # --- verbs ---
    def ok(self, *args):
        r = self.cluster.client(*args, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        return r.stdout

    def plan(self, topic, rows):
        path = self.dir / f"{topic}.json"
        moves = [{"topic": topic, "partition": i, "replicas": row} for i, row in rows.items()]
        path.write_text(json.dumps({"version": 1, "partitions": moves}))
        return path

    def replicas(self, topic):
        return {p["partition"]: p["replicas"] for p in self.cluster.partitions(topic) or []}

    def wait_replicas(self, topic, rows):
        def moved():
            parts = self.cluster.partitions(topic) or []
            found = {p["partition"]: p for p in parts}
            return all(
                i in found
                and found[i]["replicas"] == row
                and sorted(found[i]["isr"]) == sorted(row)
                and found[i]["leader"] in row
                for i, row in rows.items()
            )

        c.wait_for(f"{topic} is on {rows}", moved, 60)

    def files(self, broker, topic, partition):
        return (self.cluster[broker].dir / "data" / f"{topic}-{partition}").exists()

    def assert_nothing_lost(self, totals):
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)

    # --- partitions ---
    def test_added_partitions_are_seen_by_clients(self):
        self.place("more", [[1, 2, 3]])
        self.ok("partitions", "add", "--topic", "more", "--partition", 3)
        out = subprocess.run(
            ["kcat", "-b", self.cluster.bootstrap, "-L", "-J", "-t", "more"], capture_output=True, text=True, timeout=30
        )
        topic = json.loads(out.stdout)["topics"][0]
        self.assertEqual(len(topic["partitions"]), 4)
        self.assertTrue(all(p["leader"] > 0 and len(p["replicas"]) == 3 for p in topic["partitions"]), topic)
        sent = subprocess.run(
            ["kcat", "-b", self.cluster.bootstrap, "-P", "-t", "more", "-p", "3", "-X", "acks=all"],
            input="x\n", text=True, timeout=30,
        )
        self.assertEqual(sent.returncode, 0)
        r = self.cluster.client("partitions", "add", "--topic", "nix", "--partition", 1, "--bootstrap", self.cluster.bootstrap)
        self.assertNotEqual(r.returncode, 0)

    def test_another_client_library_adds_partitions(self):
        from kafka.admin import KafkaAdminClient, NewPartitions

        self.place("python", [[2, 3]])
        admin = KafkaAdminClient(
            bootstrap_servers=self.cluster.bootstrap.split(","), api_version=(2, 6, 0), api_version_auto_timeout_ms=60000
        )
        try:
            admin.create_partitions({"python": NewPartitions(total_count=2, new_assignments=[[3, 4]])})
        finally:
            admin.close()
        c.wait_for("it is there", lambda: self.replicas("python").get(1) == [3, 4])

    # --- preferred leaders ---
    def test_leaders_come_back_after_a_restart(self):
        self.place("back", [[1, 2, 3], [2, 3, 4], [3, 4, 1], [1, 3, 4], [1, 4, 2]])
        with Load(self.cluster, "back", 5) as load:
            self.assertEqual(self.cluster[1].stop(), 0)
            self.cluster[1].start()
            self.cluster.wait_in_sync()
            self.assertEqual(self.leaders(1, "back"), [])
            self.ok("preferred-election", "--topic", "back")
            self.assertEqual(len(self.leaders(1, "back")), 3)
            load.wait_acked(1000)
            totals = load.finish()
        self.assert_nothing_lost(totals)

    def test_the_old_way_through_zookeeper(self):
        self.place("old", [[1, 2], [1, 3], [1, 4]])
        self.assertEqual(self.cluster[1].stop(), 0)
        self.cluster[1].start()
        self.cluster.wait_in_sync()
        r = self.cluster.client("preferred-election", "--topic", "old", "--zookeeper", self.cluster.zookeeper)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        c.wait_for("the preferred replica leads", lambda: len(self.leaders(1, "old")) == 3)

    def test_a_draining_broker_gets_nothing_back(self):
        self.place("drained", [[2, 1, 3]])
        self.drain(2)
        self.wait_drained(2)
        r = self.cluster.client("preferred-election", "--topic", "drained", "--bootstrap", self.cluster.bootstrap)
        self.assertNotEqual(r.returncode, 0, r.stdout)
        self.assertEqual(self.leaders(2), [])
        self.undo(2)
        self.cluster.wait_in_sync()

    # --- reassignment ---
    def test_replicas_move_under_load_and_nothing_is_lost(self):
        self.place("moved", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        rows = {0: [4, 3, 2], 1: [4, 1, 3], 2: [2, 4, 1]}
        plan = self.plan("moved", rows)
        with Load(self.cluster, "moved", 3) as load:
            load.wait_acked(2000)
            self.ok("reassign", "--manual-assignment-json-file", plan, "--execute")
            self.wait_replicas("moved", rows)
            self.ok("reassign", "--manual-assignment-json-file", plan, "--verify")
            load.wait_acked(2000)
            totals = load.finish()
        self.assert_nothing_lost(totals)
        for partition, broker in ((0, 1), (1, 2), (2, 3)):
            c.wait_for("the old files are gone", lambda b=broker, p=partition: not self.files(b, "moved", p))
            self.assertTrue(self.files(4, "moved", partition))

    def test_a_replica_that_moves_while_its_broker_is_down_leaves_no_files(self):
        self.place("away", [[1, 2, 3], [1, 2, 3]])
        self.cluster[3].kill(missed=True)
        c.wait_for("it is gone", lambda: (ps := self.cluster.partitions("away")) and all(3 not in p["isr"] for p in ps))
        self.ok("reassign", "--manual-assignment-json-file", self.plan("away", {0: [1, 2, 4]}), "--execute")
        self.wait_replicas("away", {0: [1, 2, 4]})
        self.assertTrue(self.files(3, "away", 0))
        self.cluster[3].start()
        self.cluster.wait_in_sync()
        c.wait_for("the old files are gone", lambda: not self.files(3, "away", 0))
        self.assertTrue(self.files(3, "away", 1))

    def test_the_record_of_a_removal_outlives_the_controller_and_ends_when_the_replica_returns(self):
        def recorded():
            with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
                return json.loads(zk.get("/brokers/topics/recorded")).get("removed_replicas")

        def move(rows):
            self.ok("reassign", "--manual-assignment-json-file", self.plan("recorded", rows), "--execute")
            self.wait_replicas("recorded", rows)

        self.place("recorded", [[1, 2, 3], [1, 2, 4]])
        with Link(self.cluster[1], 60) as link:
            c.wait_for("a record is written", lambda: link.produce("recorded", k.batch(), acks=-1)["error"] == 0)
        self.cluster[3].kill(missed=True)
        move({0: [1, 2, 4], 1: [1, 2]})
        self.assertEqual(recorded(), {"0": [3]})  # broker 4 has confirmed its deletion
        controller = self.cluster.controller()
        controller.stop()
        controller.start()
        move({1: [1, 2, 4]})
        self.cluster[3].start()
        c.wait_for("the old files are gone", lambda: not self.files(3, "recorded", 0))
        move({0: [1, 2, 3]})
        self.assertIsNone(recorded())

    def test_an_offline_partition_moves_when_its_crashed_broker_returns(self):
        self.place("offline", [[3]], min_isr=1)
        self.cluster[3].kill(missed=True)
        c.wait_for("it has no leader", lambda: (ps := self.cluster.partitions("offline")) and ps[0]["leader"] < 0)
        self.ok("reassign", "--manual-assignment-json-file", self.plan("offline", {0: [1, 2]}), "--execute")
        self.cluster[3].start()
        self.wait_replicas("offline", {0: [1, 2]})

    def test_a_whole_new_set_of_brokers_through_zookeeper(self):
        self.place("whole", [[1, 2]])
        plan = self.plan("whole", {0: [3, 4]})
        with Load(self.cluster, "whole", 1) as load:
            r = self.cluster.client(
                "reassign", "--manual-assignment-json-file", plan, "--execute", "--zookeeper", self.cluster.zookeeper
            )
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            self.wait_replicas("whole", {0: [3, 4]})
            load.wait_acked(1000)
            totals = load.finish()
        self.assert_nothing_lost(totals)
        c.wait_for("the old files are gone", lambda: not self.files(1, "whole", 0) and not self.files(2, "whole", 0))

    def test_a_member_is_drained_while_replicas_move(self):
        self.place("both", [[1, 2, 3], [1, 3, 2]])
        rows = {0: [2, 3, 4], 1: [4, 3, 2]}
        with Load(self.cluster, "both", 2) as load:
            load.wait_acked(1000)
            self.ok("reassign", "--manual-assignment-json-file", self.plan("both", rows), "--execute")
            self.drain(1)
            self.wait_drained(1)
            self.wait_replicas("both", rows)
            load.wait_acked(1000)
            totals = load.finish()
        self.assert_nothing_lost(totals)
        self.undo(1)
        self.cluster.wait_in_sync()

    def test_a_cancellation_keeps_the_replica_that_the_minimum_isr_needs(self):
        self.place("needed", [[1, 2]], min_isr=2)
        self.place("control", [[1, 2]], min_isr=1)
        self.drain(4)  # so that the moves stay in progress, also while the minimum ISR calls it back
        self.addCleanup(self.undo, 4)
        self.wait_drained(4)
        self.cluster[2].kill(missed=True)
        self.cluster.wait_brokers(3)
        for topic in ("needed", "control"):
            plan = self.plan(topic, {0: [1, 3, 4]})
            self.ok("reassign", "--manual-assignment-json-file", plan, "--execute", "--additional")
            c.wait_for("the new replica is in sync", lambda t=topic: 3 in self.cluster.partitions(t)[0]["isr"])
            self.ok("reassign", "--manual-assignment-json-file", plan, "--cancel")
        c.wait_for("the later cancellation is complete", lambda: self.replicas("control") == {0: [1, 2]})
        c.wait_for("broker 4 is not needed", lambda: sorted(self.cluster.partitions("needed")[0]["isr"]) == [1, 3])
        self.assertEqual(sorted(self.replicas("needed")[0]), [1, 2, 3, 4])
        self.cluster[2].start()
        self.wait_replicas("needed", {0: [1, 2]})
        for topic in ("needed", "control"):
            self.ok("topics", "delete", topic)

    def test_a_move_towards_a_broker_that_drains_waits_and_can_be_cancelled(self):
        self.place("waits", [[1, 2]])
        self.drain(4)
        self.wait_drained(4)
        plan = self.plan("waits", {0: [4, 2]})
        self.ok("reassign", "--manual-assignment-json-file", plan, "--execute")
        self.assertEqual(self.leaders(4), [])
        self.ok("reassign", "--manual-assignment-json-file", plan, "--cancel")
        # The order is not what it was: the topic's znode names the target first, and nothing remembers (as in Kafka).
        c.wait_for("it is back", lambda: sorted(self.replicas("waits").get(0, [])) == [1, 2])
        self.undo(4)
        self.cluster.wait_in_sync()

    def test_the_controller_dies_during_a_move(self):
        controller = self.cluster.controller()
        others = [b.id for b in self.cluster.brokers if b is not controller]
        start, target = others[:2], [others[2], others[0]]
        self.place("dies", [start])
        with Load(self.cluster, "dies", 1) as load:
            load.wait_acked(1000)
            self.ok("reassign", "--manual-assignment-json-file", self.plan("dies", {0: target}), "--execute")
            controller.kill(missed=True)
            self.wait_replicas("dies", {0: target})
            load.wait_acked(500)
            totals = load.finish()
        self.assert_nothing_lost(totals)
        c.wait_for("the old files are gone", lambda: not self.files(others[1], "dies", 0))


if __name__ == "__main__":
    unittest.main(verbosity=2 if os.environ.get("VERBOSE") else 1)
