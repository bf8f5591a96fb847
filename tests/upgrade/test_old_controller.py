"""A broken link to a controller of release 0.6 does not stall writes for good."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "faults"))

import network
import release
import test_broken_links


def setUpModule():
    test_broken_links.setUpModule()


class OldController(test_broken_links.LinkCase):
    def test_the_other_end_forces_an_election(self):
        old, third, leader = self.cluster.brokers  # the old broker blames the higher ID
        try:
            old.build = release.build(release.SEVENTH)
        except release.NoHistoryError as e:
            self.skipTest(str(e))
        for broker in self.cluster.brokers:
            broker.kill(missed=True)
        old.start()
        self.assertIs(self.cluster.controller(), old)
        self.start_stopped()
        self.create([leader, old, third])
        with network.blocking([(leader, old), (old, leader)]):
            self.write(leader)
