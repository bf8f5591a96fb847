"""A run counts as disturbed by the runner's own measurement, and then neither passes nor hides a lost record."""

import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import cluster as c
from cross_command import outcome_of
from judge import Finding
from rigs.ensemble import paused
from stalls import DISTURBS_S, StallWatch, is_suspended


class Stalls(unittest.TestCase):
    def test_a_suspended_process_disturbs_the_run(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as p:
            self.assertFalse(is_suspended(p.pid))
            with StallWatch(directory, lambda: [p.pid], lambda: None) as watch, paused(p.pid):
                c.wait_for("the stall is reported", lambda: f"process {p.pid} " in (watch.disturbance or ""))
        self.assertFalse(is_suspended(p.pid))

    def test_a_slow_zookeeper_disturbs_the_run(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        with StallWatch(directory, list, lambda: time.sleep(DISTURBS_S)) as watch:
            c.wait_for("the stall is reported", lambda: watch.disturbance)

    def test_a_disturbed_run_fails_only_for_what_no_stall_explains(self):
        for rules, quiet, disturbed in (([], "ok", "DISTURBED"), (["false-alarm"], "FAILED", "DISTURBED"),
                                        (["false-alarm", "committed-loss"], "FAILED", "FAILED")):
            findings = [Finding(rule, "") for rule in rules]
            self.assertEqual((outcome_of(findings, None), outcome_of(findings, "a stall")), (quiet, disturbed))


if __name__ == "__main__":
    unittest.main()
