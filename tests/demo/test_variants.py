"""The variants of ./demo that the manual names. Each checks its own outcome; test_readme.py runs the plain one."""

import sys
import unittest
from pathlib import Path

from host_cluster import HOSTS, run

TIER = "monthly"


def demo(program: str, *options: str) -> str:
    output = run(sys.executable, Path(__file__).with_name(program), *options, timeout=1200).stdout
    print(output)
    return output


class Variants(unittest.TestCase):
    @unittest.skipIf(run(HOSTS, "check", check=False).returncode, "no test hosts can be booted here")
    def test_a_restart_waits_for_the_broker_that_is_down(self) -> None:
        self.assertIn("lost=0 cleared=2 min_isr=2", demo("kafka_demo.py"))

    def test_a_bad_configuration_stops_only_one_broker(self) -> None:
        output = demo("demo.py", "--bad-config", "--rate=300")
        self.assertEqual(output.count("still serving. Waiting for the drain slot"), 2)
        self.assertRegex(output, "lost=0 .* drains=3")

    def test_a_secure_cluster_loses_nothing(self) -> None:
        self.assertRegex(demo("demo.py", "--secure", "--rate=300"), "lost=0 .* drains=3")

    def test_crashes_lose_nothing(self) -> None:
        output = demo("demo.py", "--crash", "--plain", "--rate=300")
        self.assertEqual(output.count("sending SIGKILL"), 3)
        self.assertIn("lost=0 ", output)
