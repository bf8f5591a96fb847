"""./demo --bad-config, which checks its own outcome."""

import os
import subprocess
import sys
import unittest

import cluster as c

TIER = "release"
DEMO = c.ROOT / "tests/demo"


class BadConfig(unittest.TestCase):
    def demo(self, *args):
        r = subprocess.run([sys.executable, *args, "--bad-config", "--rate=300"], cwd=DEMO, text=True, timeout=600,
                           env=os.environ | {"PYTHONPATH": str(c.SUPPORT)}, capture_output=True, check=False)
        print(r.stdout, r.stderr)
        return r

    def assert_succeeds(self, *options):
        r = self.demo("demo.py", *options)
        self.assertEqual(r.returncode, 0)
        self.assertEqual(r.stdout.count("still serving. Waiting for the drain slot"), 2)
        self.assertRegex(r.stdout, "lost=0 .* drains=3")
        self.assertRegex(r.stdout, r"\d messages acknowledged; partitions led by brokers 1-3: \w+, \w+, \w+\n")

    def test_with_plain_processes(self):
        self.assert_succeeds("--plain")

    def test_it_fails_if_the_stops_do_not_block(self):
        r = self.demo("-c", "import bad_config as b; b.SIDECAR_SETTINGS['deadline.policy'] = 'proceed'; import demo",
                      "--plain")
        self.assertEqual(r.returncode, 1)
        self.assertIn("more than one start failed", r.stdout)
