#!/usr/bin/env python3
"""After the drain: a broker that is drained and not stopped stays so while its sidecar renews the lease (D3).

Usage: test_hold.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import json
import signal
import sys
import unittest

from sidecar_case import SidecarCase, wait_until


class HoldTest(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def setUp(self):
        super().setUp()
        self.set("ENDPOINTS_REFRESH", "100ms")  # the lease is renewed as often

    def drained(self):
        status, out, err = self.finish(self.drain("--wait", "--json"))
        self.assertEqual(status, 0, err)
        return json.loads(out)["drain_id"]

    def renewals(self, drain_id):
        return sum(r.get("query") == f"drain_id={drain_id}" for r in self.state()["requests"])

    def now(self):
        return self.ask({"op": "status"})["status"]

    def test_D3_the_lease_is_renewed_and_a_drain_that_is_kept_no_longer_is_called_lost(self):
        self.fake(leaders=2)
        sidecar = self.sidecar()
        drain_id = self.drained()
        before = self.renewals(drain_id)
        wait_until("renewals", lambda: self.renewals(drain_id) > before + 3)
        self.assertEqual(self.now()["state"], "drained")
        self.state("PUT", drain_id="", leaders=2)  # the controller gave it up
        wait_until("lost", lambda: self.now()["state"] == "lost")
        self.assertEqual(self.now()["why"], "slot_lost")
        wait_until("the event", lambda: "drain-lost" in sidecar.stderr.readline())

    def test_D3_what_waited_for_the_slot_in_vain_has_nothing_to_lose(self):
        self.fake(leaders=6, held_by=3)
        self.sidecar()
        status, _, err = self.finish(self.drain("--wait", "--deadline", "5s"))
        self.assertEqual(status, 75, err)
        rounds = len(self.state()["requests"])
        wait_until("rounds of looks", lambda: sum(r["path"] == "/v1/cluster" for r in self.state()["requests"][rounds:]) > 4)
        now = self.now()
        self.assertEqual((now["state"], now["why"], now["remaining"]), ("incomplete", "slot_held", 6))

    def test_L10_a_restarted_sidecar_goes_on_renewing(self):
        self.fake(leaders=2)
        sidecar = self.sidecar()
        drain_id = self.drained()
        sidecar.send_signal(signal.SIGKILL)
        sidecar.wait()
        self.sidecar()
        before = self.renewals(drain_id)
        wait_until("renewals", lambda: self.renewals(drain_id) > before + 1)
        puts = [r for r in self.state()["requests"] if r["method"] == "PUT" and r["path"].endswith("/drain")]
        self.assertEqual(len(puts), 1)  # it is not drained anew

    def test_L10_a_hook_that_was_killed_and_runs_again_joins_the_drain(self):
        """As after a restart of the kubelet; with the sidecar, and without it."""
        for with_sidecar in (True, False):
            self.fake(leaders=50, step=0)
            sidecar = self.sidecar() if with_sidecar else None
            first = self.drain("--wait", "--json")
            drain_id = wait_until("the drain", lambda: self.state()["drain_id"])
            first.kill()
            first.wait()
            second = self.drain("--wait", "--json")
            self.state("PUT", step=50)
            status, out, err = self.finish(second)
            self.assertEqual((status, json.loads(out)["drain_id"]), (0, drain_id), err)
            if sidecar:
                sidecar.terminate()
                sidecar.wait()

    def test_D2_a_broker_that_was_restarted_is_left_alone(self):
        self.fake(leaders=2)
        self.sidecar()
        drain_id = self.drained()
        before = self.renewals(drain_id)
        self.state("PUT", drain_id="", leaders=2, epoch=42)
        wait_until("it looked once more", lambda: self.renewals(drain_id) > before)
        after = self.renewals(drain_id)
        looks = len(self.state()["requests"])
        wait_until("more rounds", lambda: len(self.state()["requests"]) > looks + 4)
        self.assertLessEqual(self.renewals(drain_id), after + 1)
        self.assertEqual(self.now()["state"], "drained")

    def test_a_hold_that_is_over_is_watched_but_not_renewed(self):
        self.set("DRAINED_HOLD", "0")
        self.fake(leaders=2)
        self.sidecar()
        self.drained()
        looks = len(self.state()["requests"])
        wait_until("looks", lambda: len([r for r in self.state()["requests"][looks:] if r["path"].endswith("/drain")]) > 2)
        self.assertFalse([r for r in self.state()["requests"][looks:] if r.get("query", "").startswith("drain_id")])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
