"""Hosts of a release and of this version restart concurrently, under a controller of each."""

import unittest
from pathlib import Path

import cluster as c
import release
import turns
from harness import ClusterCase
from tiers import tier


@tier("release")
class NewController(ClusterCase):
    commit = release.FOURTH
    brokers = 5  # the controller, and two of each version
    sidecars = False
    sidecar_config = {"broker.unit": ""}
    controller_is_released = False

    @classmethod
    def setUpClass(cls):
        try:
            cls.old = release.build(cls.commit)
        except release.NoHistoryError as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()

    @classmethod
    def cluster_class(cls, directory):
        return c.Cluster(directory, cls.old if cls.controller_is_released else None)

    def out_of_sync(self):
        partitions = c.wait_for("the controller responds", self.cluster.partitions)
        return {broker for p in partitions for broker in p["replicas"] if broker not in p["isr"]}

    def test_both_versions_take_turns(self):
        controller, new = self.cluster.controller(), c.find_build()
        others = [b for b in self.cluster.brokers if b is not controller]
        for broker, build in zip(others, (self.old, new) * 2, strict=True):
            broker.kill(missed=True)
            broker.build = build
            broker.start()
            self.addCleanup((sidecar := broker.start_sidecar()).wait)
            self.addCleanup(sidecar.kill)
            c.wait_for("the sidecar listens", (broker.dir / "sidecar.sock").exists)
        self.cluster.wait_in_sync()
        # With five replicas, two stops would pass the safety check, so only the slot separates them.
        self.cluster.create_topic("t", 5, 5, min_insync_replicas=2)
        self.cluster.wait_in_sync()

        turns.assert_take_turns(self, others, "drained", c.Broker.start, self.out_of_sync)

        self.assertEqual(self.cluster.wait_in_sync()["controller"], controller.id)
        program = (self.old if self.controller_is_released else new) / "broker/stepdown-broker"
        self.assertTrue(Path(f"/proc/{controller.pid()}/exe").samefile(program))


@tier("release")
class ReleasedController(NewController):
    controller_is_released = True


@tier("release")
class NewControllerWithFifthRelease(NewController):
    commit = release.FIFTH


@tier("release")
class NewControllerWithSixthRelease(NewController):
    commit = release.SIXTH


class NewControllerWithSeventhRelease(NewController):
    commit = release.SEVENTH


@tier("release")
class ControllerOfFifthRelease(ReleasedController):
    commit = release.FIFTH


@tier("release")
class ControllerOfSixthRelease(ReleasedController):
    commit = release.SIXTH


class ControllerOfSeventhRelease(ReleasedController):
    commit = release.SEVENTH
