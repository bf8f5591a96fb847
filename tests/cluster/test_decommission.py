"""`stepdown decommission` on real brokers under load."""

import os
import subprocess
import tempfile
import unittest
from collections import Counter

import cluster as c
from harness import Load
from rigs.moves import MoveCase
from tiers import tier

FAILED, USAGE, INCOMPLETE = 1, 64, 75
FAST = 1 << 30


class DecommissionCase(MoveCase):
    def setUp(self):
        self.cluster.create_topic("orders", 12, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()

    def decommission(self, *args, status=0, bootstrap=None):
        return self.run_json("decommission", *args, status=status, bootstrap=bootstrap)

    def begin_slowly(self, broker):
        """Starts a decommission whose throttle is too low for it to finish."""
        self.fill("bulk")
        output = self.dir / "decommission.log"
        command = [self.cluster.build / "sidecar/cli/stepdown", "decommission", str(broker), "--throttle", "1000"]
        with output.open("w") as out:
            process = subprocess.Popen([*command, "--bootstrap", self.cluster.bootstrap], stdout=out)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        c.wait_for(
            "progress is printed", lambda: (text := output.read_text()).count("moving)") > text.count("(0 moving)")
        )
        return process


class RunningBroker(DecommissionCase):
    def test_the_controller_is_emptied_and_retired(self):
        broker = self.cluster.controller()
        others = {b.id for b in self.cluster.brokers} - {broker.id}
        before = self.replicas()
        for args in ((), ("x",), ("4,4",), ("3 4",), (4, "--throttle", 0)):
            self.decommission(*args, status=USAGE)
        self.assertIn("stepdown rebalance --topic orders --replication-factor 2 --execute",
                      self.decommission("3,4", status=FAILED)["message"])
        self.assertEqual(self.decommission(44, "--stop-command", "false")["result"], "retired")
        with Load(self.cluster, "orders") as load:
            plan = self.decommission(broker.id, "--dry-run", "--throttle", FAST)
            self.assertEqual((len(plan["partitions"]), self.replicas(), self.throttled()), (9, before, set()))
            self.assertGreater(plan["copies"]["bytes"], 0)

            result = self.decommission(broker.id, "--throttle", FAST)
            self.assertEqual(result, {"brokers": [broker.id], "result": "empty", "started": 9, "remaining": 0})
            self.assertEqual((self.replicas(), self.throttled()), (dict.fromkeys(others, 12), set()))
            self.assertEqual(Counter(p["leader"] for p in self.partitions()), dict.fromkeys(others, 4))
            self.assertIn(
                "status 3", self.decommission(broker.id, "--stop-command", "exit 3", status=FAILED)["message"]
            )
            if os.geteuid() == 0:
                with tempfile.NamedTemporaryFile() as login:
                    os.chown(login.name, 54321, 54321)
                    options = ("--command-config", login.name, "--stop-command", "exit $(($(id -u) + 4))")
                    self.assertIn("status 4", self.decommission(broker.id, *options, status=FAILED)["message"])

            cli = self.cluster.build / "sidecar/cli/stepdown"
            create = f"{cli} topics create late --partitions 4 --replication-factor 3"
            stop = f"{create} --bootstrap {broker.address} && kill {broker.pid()}"
            result = self.decommission(broker.id, "--stop-command", stop, bootstrap=broker.address)
            self.assertEqual((result["result"], self.replicas()), ("retired", dict.fromkeys(others, 16)))
            self.assert_nothing_lost(load)


@tier("release")
class Interrupted(DecommissionCase):
    def test_it_resumes_and_includes_new_topics(self):
        self.place("bulk", [[4]], min_isr=1)
        unrelated = ("--replica-assignment-list", 1, "--config", "leader.replication.throttled.replicas=0:1")
        self.cluster.client("topics", "create", "other", *unrelated, "--bootstrap", self.cluster.bootstrap, check=True)
        with Load(self.cluster, "orders") as load:
            process = self.begin_slowly(4)
            self.place("new", [[4, 1]])
            c.wait_for("the new topic moves too", lambda: set(self.replicas("new")) != {1, 4})
            process.kill()
            process.wait()
            self.assertLessEqual({"4", "bulk", "orders"}, self.throttled())
            self.assertIn(4, self.replicas("bulk"))
            self.decommission(4, "--throttle", FAST)
            self.assertEqual((self.replicas()[4], self.replicas().total(), self.throttled()), (0, 40, {"other"}))
            self.assert_nothing_lost(load)


@tier("release")
class OfflineBrokers(DecommissionCase):
    brokers = 5

    def test_a_dead_source_and_a_dead_target_are_replaced(self):
        self.place("bulk", [[5, 1, 2]])
        self.place("single", [[5]], min_isr=1)
        with Load(self.cluster, "orders") as load:
            self.kill(5)
            process = self.begin_slowly(5)
            process.kill()
            process.wait()
            (target,) = set(self.replicas("bulk")) - {5, 1, 2}
            self.kill(target)
            result = self.decommission(f"5,{target}", "--throttle", FAST, "--timeout", "8s", status=INCOMPLETE)
            self.assertIn("single-0 has no leader", result["message"])
            self.assertEqual(self.throttled(), set())
            self.cluster.client("topics", "delete", "single", "--zookeeper", self.cluster.zookeeper, check=True)
            self.assertEqual(self.decommission(f"5,{target}")["result"], "retired")
            self.assertEqual(self.replicas("orders"), dict.fromkeys({1, 2, 3, 4} - {target}, 12))
            self.assert_nothing_lost(load)


if __name__ == "__main__":
    unittest.main()
