"""Little time and a follower that stands still: what can move moves at once, the rest is named, the broker ends by itself (L2, L4)."""

import json
import signal
import subprocess
import time
import unittest

import cluster as c
from harness import PATIENT, ClusterCase

PARTITIONS = 500  # of each of the two topics


class Hurry(ClusterCase):
    # The frozen broker stays registered and in sync: only its silence tells.
    config = {**PATIENT, "controlled.shutdown.retry.backoff.ms": 1000}

    def create_led_by(self, topic, *replicas):
        assignment = ",".join([":".join(map(str, replicas))] * PARTITIONS)
        r = self.cluster.client("topics", "create", "--topic", topic, "--replica-assignment-list", assignment,
                                "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stderr)

    def test_L2_ten_seconds_a_thousand_leaders_and_a_frozen_follower(self):
        stopped = self.cluster[1]
        controller = self.cluster.controller()
        frozen, other = (self.cluster[2], self.cluster[3])
        if controller is frozen:
            frozen, other = other, frozen
        self.create_led_by("movable", stopped.id, frozen.id, other.id)
        self.create_led_by("stuck", stopped.id, frozen.id)
        self.cluster.wait_in_sync()
        self.addCleanup(frozen.signal, signal.SIGCONT)
        frozen.freeze()

        began = time.monotonic()
        client = subprocess.Popen(
            [self.cluster.build / "sidecar/cli/stepdown", "drain", "--wait", "--json", "--deadline", "10s", "--config",
             stopped.dir / "sidecar.yaml"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        c.wait_for("all that can move has moved", lambda: (s := other.try_get("/v1/broker")) and s["leaders"] == PARTITIONS)
        moved = time.monotonic() - began
        out, err = client.communicate(timeout=20)  # the deadline ends it, not that the frozen one is missed, after 60 s
        took = time.monotonic() - began
        result = json.loads(out)  # of the deadline: what it says has moved had moved before
        self.assertEqual(client.returncode, 75, err)
        self.assertEqual((result["verdict"], result["remaining"], result["moved"]), ("incomplete", PARTITIONS, PARTITIONS))
        self.assertEqual({(b["topic"], b["reason"]) for b in result["blocked"]}, {("stuck", "in_sync_replicas_do_not_answer")})
        print(f"moved after {moved:.2f} s, the drain ended after {took:.2f} s")

        began = time.monotonic()
        self.assertEqual(stopped.stop(), 0)  # by itself: nobody had to kill it
        print(f"ended {time.monotonic() - began:.2f} s after SIGTERM")


if __name__ == "__main__":
    unittest.main(verbosity=2)
