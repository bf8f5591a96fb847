"""A stopped broker without replicas does not hold the drain slot."""

import json
import unittest

import cluster as c
from harness import DrainCase


class ScaleDown(DrainCase):
    sidecars = False

    def assert_next_drain_starts(self):
        c.wait_for("broker 2 gets the slot", lambda: self.drain(2)[0] == 200)
        self.undo(2)

    def test_an_empty_broker_releases_the_slot_when_it_stops(self):
        self.place("elsewhere", [(1, 2)], min_isr=1)
        self.drain(3)
        self.wait_drained(3)
        self.assertEqual(self.holder()["broker"], 3)
        self.cluster[3].stop()
        self.assert_next_drain_starts()

    def test_a_stopped_broker_releases_the_slot_when_its_last_replica_moves(self):
        self.place("moved", [(1, 3)], min_isr=1)
        self.cluster[3].stop()
        c.wait_for("the holder is down", lambda: (h := self.holder()) and h["state"] == "down")
        plan = self.dir / "plan.json"
        plan.write_text(
            json.dumps({"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": [1, 2]}]})
        )
        r = self.cluster.client(
            "reassign", "--manual-assignment-json-file", plan, "--execute", "--bootstrap", self.cluster.bootstrap
        )
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assert_next_drain_starts()


if __name__ == "__main__":
    unittest.main()
