"""`stepdown rebalance` on real brokers under load."""

import json
import os
import subprocess
import unittest
from collections import Counter

import cluster as c
from harness import Load
from rigs.moves import MoveCase
from secure_cluster import reconfigure
from tiers import tier

FAILED, USAGE, INCOMPLETE = 1, 64, 75
FAST = 1 << 30


class RebalanceCase(MoveCase):
    """Broker 4 has joined after the topics were created."""

    def place_on_three(self, topic, partitions):
        self.place(topic, [[(p + i) % 3 + 1 for i in range(3)] for p in range(partitions)])
        self.cluster.wait_in_sync()

    def rebalance(self, *args, status=0):
        return self.run_json("rebalance", *args, status=status)

    def assert_even(self, topic=None):
        for counts in (self.replicas(topic), Counter(p["leader"] for p in self.partitions(topic))):
            self.assertEqual(set(counts), {1, 2, 3, 4})
            self.assertLessEqual(max(counts.values()) - min(counts.values()), 1, counts)


class NewBroker(RebalanceCase):
    def test_it_gets_its_share_and_the_factor_changes(self):
        self.place_on_three("orders", 12)
        self.place_on_three("audit", 4)
        for args in (("--replication-factor", 2), ("--throttle", 0), ("orders", "--replication-factor", 0)):
            self.rebalance(*args, status=USAGE)
        for args, cause in ((("missing",), "does not exist"), (("orders", "--replication-factor", 5), "only 4"),
                            (("orders", "--replication-factor", 1), "min.insync.replicas=2")):
            self.assertIn(cause, self.rebalance(*args, "--execute", status=FAILED)["message"])
        with Load(self.cluster, "orders") as load:
            plan = self.rebalance()
            self.assertEqual((plan["copies"]["replicas"], self.replicas()[4]), (12, 0))
            self.assertEqual([b["planned_replicas"] for b in plan["brokers"]], [12] * 4)

            self.assertEqual(self.rebalance("--execute", "--throttle", FAST)["started"], len(plan["partitions"]))
            self.assert_even()
            self.assertEqual((self.replicas("audit")[4], self.throttled()), (3, set()))
            self.assertEqual(self.rebalance()["partitions"], [])

            audit = self.replicas("audit")
            for factor in (4, 2):
                self.rebalance("--topic", "orders", "--replication-factor", factor, "--execute")
                self.assertEqual({len(p["replicas"]) for p in self.partitions("orders")}, {factor})
                self.assert_even("orders")
            self.assertEqual(self.replicas("audit"), audit)
            self.assert_nothing_lost(load)


@tier("release")
class Interrupted(RebalanceCase):
    def test_it_resumes_without_further_moves(self):
        self.place_on_three("bulk", 4)
        for partition in range(4):
            self.fill("bulk", partition)
        output = self.dir / "rebalance.log"
        command = [self.cluster.build / "sidecar/cli/stepdown", "rebalance", "--execute", "--throttle", "1000"]
        with output.open("w") as out:
            process = subprocess.Popen([*command, "--bootstrap", self.cluster.bootstrap], stdout=out)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        c.wait_for("progress is printed", lambda: "-] partitions remaining: 3 (3 moving), " in output.read_text())
        with Load(self.cluster, "bulk", 4, rate=500):
            c.wait_for("the stall is explained", lambda: "no progress on broker 4" in output.read_text(), 120, 0.5)
        process.kill()
        process.wait()
        self.assertEqual(self.rebalance("--execute", "--throttle", FAST)["started"], 0)
        self.assert_even()
        self.assertEqual(self.throttled(), set())

        self.kill(4)
        self.assertIn("broker 4, which is offline", self.rebalance("--execute", status=INCOMPLETE)["message"])


class LostDestination(RebalanceCase):
    def test_the_advice_leads_out(self):
        self.place("bulk", [[1]], 1)
        self.fill("bulk", 0)
        self.run_json("reassign", "--execute", "--throttle", 1000, "--reassignment-json-file",
                      self.plan_file("bulk", [1, 2, 3, 4]))
        self.kill(4)
        self.assertIn("needs broker 4, which is offline", self.rebalance(status=INCOMPLETE)["message"])
        self.assertIn("--replication-factor 3", self.run_json("decommission", 4, "--dry-run", status=FAILED)["message"])
        self.rebalance("bulk", "--replication-factor", 3, "--execute", "--throttle", FAST)
        self.assertEqual([sorted(p["isr"]) for p in self.partitions("bulk")], [[1, 2, 3]])
        self.assertEqual(self.replicas()[4], 0)
        c.wait_for("the offline broker's throttle has ended too", lambda: not self.throttled())

    def plan_file(self, topic, replicas):
        path = self.dir / "plan.json"
        path.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}))
        return path


@tier("release")
class Racks(RebalanceCase):
    config = staticmethod(lambda b: RebalanceCase.config | {"broker.rack": "ab"[b.id // 3]})

    def test_each_partition_spans_both(self):
        self.place("orders", [[1, 2]] * 8)
        self.assertEqual(self.rebalance()["copies"]["replicas"], 8)
        self.rebalance("--execute")
        self.assert_even()
        self.assertEqual({tuple(sorted(b // 3 for b in p["replicas"])) for p in self.partitions()}, {(0, 1)})


@tier("release")
class InternalTopic(RebalanceCase):
    def test_it_is_not_lowered_while_the_brokers_would_undo_that(self):
        self.cluster.client("groups", "describe", "g", "--bootstrap", self.cluster.bootstrap)
        c.wait_for("it has its replicas", lambda: {len(p["isr"]) for p in self.partitions()} == {3})
        result = self.rebalance("__consumer_offsets", "--replication-factor", 2, "--execute", status=FAILED)
        self.assertIn("first set offsets.topic.replication.factor to 2", result["message"])


@tier("release")
class FullDisk(RebalanceCase):
    @unittest.skipUnless(os.geteuid() == 0, "mounting a small volume needs root")
    def test_no_command_fills_it(self):
        small = self.cluster[4]
        small.stop()
        data = small.dir / "data"
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", data], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", data], check=True)
        small.start()
        self.place_on_three("bulk", 4)
        for partition in range(4):
            self.fill("bulk", partition)
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps(
            {"partitions": [{"topic": "bulk", "partition": p, "replicas": [1, 2, 4]} for p in range(4)]}))
        for command in (("rebalance", "--execute"), ("decommission", 3),
                        ("reassign", "--execute", "--reassignment-json-file", plan)):
            result = self.run_json(*command, "--throttle", FAST, status=FAILED)
            self.assertIn("would fill the disk of broker 4", result["message"])
        self.assertEqual((self.replicas()[4], self.throttled()), (0, set()))

        small.stop()
        reconfigure(small, {"log.dirs": f"{data},{small.dir / 'large'}"})
        small.start()
        self.assertIn("would fill the disk of broker 4", self.run_json("decommission", 3, status=FAILED)["message"])


@tier("release")
class ThousandPartitions(RebalanceCase):
    def test_one_command_takes_them_from_three_brokers_to_four(self):
        self.place_on_three("orders", 1000)
        with Load(self.cluster, "orders") as load:
            load.wait_acked(10000)
            self.assertEqual(self.rebalance()["copies"]["replicas"], 750)
            self.rebalance("--execute", "--throttle", 5_000_000)
            self.assertEqual(self.throttled(), set())
            self.assert_even()
            self.assert_nothing_lost(load)


if __name__ == "__main__":
    unittest.main()
