"""What drain, check and cluster report about waits, the drain slot and affected topics."""

import json
import subprocess
import unittest

import cluster as c
from harness import DrainCase


class OutputCase(DrainCase):
    def cli_drain(self, broker, *args):
        return self.cluster.client("drain", "--config", self.cluster[broker].dir / "sidecar.yaml", *args)


class Waiting(OutputCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic("orders", 3, 3, min_insync_replicas=1)

    def stop_broker_3(self):
        self.drain(3, reason="new disk")
        self.cluster[3].stop()
        c.wait_for("the holder is down", lambda: (h := self.holder()) and h["state"] == "down")

    def test_without_wait_a_blocked_drain_returns_and_causes_no_cluster_shutdown(self):
        self.stop_broker_3()
        for broker, args, outcome in ((1, ["--socket", ""], "is not queued"), (2, [], "the sidecar keeps retrying")):
            r = self.cli_drain(broker, *args)
            self.addCleanup(self.cli_drain, broker, "--undo")
            self.assertEqual(r.returncode, 75, r.stdout + r.stderr)
            self.assertIn("held by broker 3", r.stdout)
            self.assertIn(outcome, r.stdout)

    def test_wait_prints_progress_without_a_terminal(self):
        self.stop_broker_3()
        self.addCleanup(self.cli_drain, 2, "--undo")
        command = [
            self.cluster.build / "sidecar/cli/stepdown",
            "drain",
            "--wait",
            "--deadline",
            "60s",
            "--config",
            self.cluster[2].dir / "sidecar.yaml",
        ]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as p:
            line = next((x for x in p.stderr if "drain slot" in x), "")
            p.terminate()
        self.assertRegex(line, "^Waiting for the drain slot, held by broker 3")

    def test_check_and_cluster_name_a_stopped_holder(self):
        self.stop_broker_3()
        where = ("--endpoints", f"http://127.0.0.1:{self.cluster[1].admin_port}")
        for args, status in ((["check", 2], 75), (["cluster"], 0)):
            r = self.cluster.client(*args, *where)
            self.assertEqual(r.returncode, status, r.stdout + r.stderr)
            self.assertRegex(r.stdout, r"drain slot: held by broker 3 \(down\).*new disk")
        self.start_stopped()
        r = self.cluster.client("check", 2, *where)
        self.assertEqual((r.returncode, "drain slot" in r.stdout), (0, False), r.stdout)


class AffectedTopics(OutputCase):
    def test_output_and_record_name_every_affected_topic_once(self):
        self.place("big", [(2,)] * 120, min_isr=1)  # fills the partition lists, which hold 100
        self.place("lonely", [(2,)], min_isr=1)
        self.place("couple", [(2, 3), (3, 2)])
        self.place("safe", [(2, 3, 1)])
        self.cluster.wait_in_sync()
        record = self.dir / "last-stop.json"
        for args in ([], ["--socket", ""]):
            r = self.cli_drain(2, "--wait", "--result-file", record, *args)
            self.assertRegex(r.stdout, "unavailable .*: big lonely\n.*acks=all .*: couple\n")
            self.assertEqual(
                json.loads(record.read_text())["affected_topics"],
                {"unavailable": ["big", "lonely"], "unwritable": ["couple"], "omitted": 0},
            )
        self.assertIn("big lonely", self.cli_drain(2, "--status").stdout)
        self.assertNotIn("lonely", self.cli_drain(2, "--undo").stdout)
        restart = f"{c.SUPPORT}/service --dir {self.cluster.dir} restart {{broker}}"
        r = self.cluster.client(
            *("roll", "--endpoints", f"http://127.0.0.1:{self.cluster[1].admin_port}", "--host-command", "sh -c"),
            *("--restart", restart, "--verdict", "", "--state", self.dir / "roll"),
            timeout=180,
        )
        self.assertIn("unavailable partitions during its restart: big lonely", r.stdout, r.stderr)


if __name__ == "__main__":
    unittest.main()
