"""`stepdown roll --probe` on Stepdown brokers."""

import json
import signal
import subprocess
import unittest

import cluster as c
from harness import ClusterCase
from probed_roll import PROBE_TOPIC, ProbedRoll

TIER = "monthly"


class Probe(ProbedRoll, ClusterCase):
    def target(self):
        return ["--endpoints", self.cluster.endpoints()]

    def restart(self, broker):
        broker.stop()
        broker.start()

    def produce(self, count):
        subprocess.run(["kcat", "-b", self.cluster.bootstrap, "-P", "-t", "orders"], input=b"x\n" * count, check=True)

    def lag(self):
        r = self.cluster.client("groups", "describe", "billing", "--json", "--bootstrap-server", self.cluster.bootstrap)
        return json.loads(r.stdout).get("lag")

    def test_a_group_that_falls_behind_halts_the_roll(self):
        self.cluster.create_topic("orders", 1, 3)
        self.produce(10)
        consumer = self.enterContext(subprocess.Popen(
            ["kcat", "-b", self.cluster.bootstrap, "-G", "billing", "-X", "auto.offset.reset=earliest",
             "-X", "auto.commit.interval.ms=100", "-q", "-E", "orders"], stdout=subprocess.DEVNULL))
        self.addCleanup(consumer.kill)
        c.wait_for("the group has committed", lambda: self.lag() == 0)

        def stall_the_consumer(_broker):
            consumer.send_signal(signal.SIGSTOP)
            self.produce(500)

        output = self.roll(*self.prepare_roll(stall_the_consumer), "--probe-timeout", "15s", "--brokers", "1,2",
                           status=80)
        self.assertIn("stopped: group billing is 500 records behind; 1 of 2 brokers are done", output)
        self.assertIn("group billing", self.roll("--status", status=0))
        self.roll("--resume", "--no-probe", status=0)
        self.assertCountEqual(self.restarted, [1, 2])
        c.wait_for("the probe's topic is deleted", lambda: PROBE_TOPIC not in self.topics())

    def test_an_existing_topic_is_used_and_kept_and_the_stall_is_measured(self):
        self.cluster.create_topic("canary", 3, 1)
        options = self.prepare_roll(lambda _broker: None)
        self.assertRegex(self.roll(*options, "--probe-topic", "canary", "--brokers", "2", status=0), r"\n +2 +\d")
        (note,) = (b for b in json.loads(self.state.read_text())["brokers"] if b["broker"] == 2)
        self.assertGreater(note["stall_ms"], 50, "a partition with one replica is unavailable during the restart")
        self.assertIn("canary", self.topics())
        self.cluster.client("topics", "delete", "canary", "--bootstrap-server", self.cluster.bootstrap)

    def test_a_probe_that_cannot_begin_restarts_nothing(self):
        options = self.prepare_roll(lambda _broker: None)
        self.roll(*options, "--probe-topic", "no topic", status=1)
        self.roll(*self.target(), "--probe-slack", "1s", status=64)
        self.assertEqual((self.restarted, self.state.exists()), ([], False))


if __name__ == "__main__":
    unittest.main()
