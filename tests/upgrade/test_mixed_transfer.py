"""A planned leader change waits for its successor if the controller or the leader is of release 0.3 or 0.4."""

import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "cluster"))

import cluster as c
import release
import test_transfer
from test_transfer import BYSTANDER, LEADER, SUCCESSOR
from tiers import tier


@tier("release")
class MixedReleases(test_transfer.SuccessorCase):
    commit = release.FOURTH

    def run_released_build_on(self, broker_id):
        """The bystander becomes the controller."""
        try:
            old = release.build(self.commit)
        except release.NoHistoryError as e:
            self.skipTest(str(e))
        for broker in self.cluster.brokers:
            broker.stop()
            broker.build = old if broker.id == broker_id else c.find_build()
        self.cluster[BYSTANDER].start()
        c.wait_for("the bystander is the controller", self.cluster.controller)
        for i in (LEADER, SUCCESSOR):
            self.cluster[i].start()
        self.cluster.wait_in_sync()

    def test_an_old_controller_waits(self):
        self.run_released_build_on(BYSTANDER)
        self.check_drain_after_a_wide_topic_is_created()

    def test_an_old_leader_is_waited_for(self):
        self.run_released_build_on(LEADER)
        self.check_drain_after_a_wide_topic_is_created()


@tier("release")
class FifthRelease(MixedReleases):
    commit = release.FIFTH


@tier("release")
class SixthRelease(MixedReleases):
    commit = release.SIXTH


class SeventhRelease(MixedReleases):
    commit = release.SEVENTH


if __name__ == "__main__":
    unittest.main()
