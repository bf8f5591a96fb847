"""`stepdown roll` while a throttled reassignment moves a replica from broker 1 to broker 4."""

import json
import os
import subprocess
import unittest

import cluster as c
import kafka_wire as k
from harness import ClusterCase
from kafka_link import Link


class ReassigningRoll(ClusterCase):
    brokers = 4

    def begin_move(self, topic, origin, target):
        self.place(topic, [origin])
        self.cluster.wait_in_sync()
        with Link(self.cluster[origin[0]]) as link:
            for _ in range(100):
                self.assertEqual(link.produce(topic, k.batch([b"x" * 100_000]))["error"], 0)
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": target}]}))
        self.reassign("--manual-assignment-json-file", plan, "--execute", "--throttle", "10000")
        self.addCleanup(self.reassign, "--manual-assignment-json-file", plan, "--cancel")
        c.wait_for("the copy has begun", lambda: self.cluster[4].log_bytes(topic) > 0)

    def reassign(self, *options):
        r = self.cluster.client("reassign", *options, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        return r.stdout

    def begin_roll(self, brokers):
        """Returns the process, and the file with its output."""
        output = self.dir / f"roll-{brokers}.log"
        command = [self.cluster.build / "sidecar/cli/stepdown", "roll", "--state", output.with_suffix(".json"),
                   "--endpoints", self.cluster.endpoints(), "--host-command", "sh -c", "--brokers", brokers,
                   "--restart", f"{c.SUPPORT / 'service'} --dir {self.cluster.dir} restart {{broker}}",
                   "--verdict", f"cat {self.cluster.dir}/b{{broker}}/last-stop.json"]
        with output.open("w") as log:
            roll = subprocess.Popen(command, env=os.environ | {"STEPDOWN_BUILD": str(self.cluster.build)},
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)
        self.addCleanup(roll.wait)
        self.addCleanup(roll.kill)
        return roll, output

    def test_it_restarts_the_source_and_the_target_before_the_copy_ends(self):
        self.begin_move("moving", [1, 2, 3], [4, 2, 3])
        roll, output = self.begin_roll("1,2,4")
        self.assertEqual(roll.wait(180), 0, output.read_text())
        self.assertIn("moving", self.reassign("--list"))

    def test_a_stop_that_needs_the_new_replica_names_the_reassignment(self):
        self.begin_move("growing", [1, 2], [1, 2, 4])
        pid = self.cluster[2].pid()
        _, output = self.begin_roll("2")
        c.wait_for("the roll names it", lambda: "a reassignment of 1 partition is running" in output.read_text())
        self.assertEqual(self.cluster[2].pid(), pid)
        c.wait_for("the check names the copy", lambda: "of a reassignment to copy" in self.cluster.client(
            "check", 2, "--endpoints", self.cluster.endpoints()).stdout)

    def test_a_replica_that_is_being_added_does_not_count(self):
        self.begin_move("counted", [1, 2, 3], [4, 2, 3])
        bootstrap = ("--bootstrap", self.cluster.bootstrap)
        text = self.cluster.client("cluster", "--endpoints", self.cluster.endpoints(), check=True).stdout
        self.assertIn(" 0 under-replicated", text)
        self.assertIn("a reassignment of 1 partition is running", text)
        c.wait_for("the metrics are sampled", lambda: self.cluster[4].metric("stepdown_lagging_replicas") == 1)
        self.assertEqual(self.cluster[1].metric("stepdown_under_replicated_partitions"), 0)
        topics = self.dir / "topics.json"
        topics.write_text('{"topics":[{"topic":"counted"}]}')
        for where in (bootstrap, ("--zookeeper", self.cluster.zookeeper)):
            self.assertEqual(self.cluster.client("topics", "list", "--under-replicated-partitions", *where).stdout, "")
            self.assertIn("replication factor: 3", self.cluster.client("topics", "describe", "counted", *where).stdout)
            text = self.cluster.client("reassign", "--generate", "--topics-to-move-json-file", topics,
                                       "--broker-list", "1,2,3,4", *where, check=True).stdout
            documents = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
            back, plan = (d["partitions"][0]["replicas"] for d in documents)
            self.assertEqual((sorted(back), len(plan)), ([1, 2, 3], 3))


if __name__ == "__main__":
    unittest.main()
