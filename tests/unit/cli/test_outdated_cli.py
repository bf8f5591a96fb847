#!/usr/bin/env python3
"""A roll rejects a controller that is older than the last release, but a stop goes ahead. With a fake admin API.

Usage: test_outdated_cli.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import subprocess
import sys
import unittest
from pathlib import Path

from sidecar_case import SidecarCase

OUTDATED = {"under_replicated": 0, "offline": 0, "zookeeper_connect": "zk:2181"}


class Outdated(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def roll(self, cluster, *options):
        self.fake(servers=[{"role": "controller", "lists_brokers": True, "cluster": cluster}])
        return self.finish(self.spawn(self.programs[0], "roll", "--host-command", "true", "--state",
                                      Path(self.dir, "roll.json"), *options,
                                      stdout=subprocess.PIPE, stderr=subprocess.PIPE))

    def test_a_roll_drains_nothing_and_names_the_way(self):
        for options in ([], ["--dry-run"]):
            status, _, error = self.roll(OUTDATED, *options)
            self.assertEqual(status, 80, error)
            self.assertIn("upgrade to 0.8 first", error)
            self.assertEqual({request["method"] for request in self.state()["requests"]}, {"GET"})

    def test_the_last_release_is_not_outdated(self):
        _, _, error = self.roll(OUTDATED | {"in_transit": 0}, "--dry-run")
        self.assertNotIn("older than", error)
        self.assertIn("/v1/brokers/1/check", {request["path"] for request in self.state()["requests"]})

    def test_a_stop_hook_is_not_held_up(self):
        self.fake(servers=[{"role": "controller", "cluster": OUTDATED}])
        status, _, error = self.finish(self.drain("--wait", env=self.exec_stop(self.main_process())))
        self.assertEqual((status, self.record()["verdict"]), (0, "drained"), error)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
