"""The long run with each of its events once."""

import unittest

import cluster as c
from host_cluster import HOSTS, run

TIER = "monthly"


@unittest.skipIf(run(HOSTS, "check", check=False).returncode, "no test hosts can be booted here")
class LongRun(unittest.TestCase):
    def check(self, *options):
        output = run(c.ROOT / "tests/soak/long_run", "--minutes=0", "--pause=0", "--rate=100", *options).stdout
        print(output)
        self.assertRegex(output, r"events=7 acked=[1-9]\d* lost=0 transactions=[1-9]")

    def test_stepdown_brokers(self):
        self.check()

    def test_apache_kafka(self):
        self.check("--kafka")
