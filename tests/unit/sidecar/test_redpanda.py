#!/usr/bin/env python3
"""The same verbs for a Redpanda broker (L12), against a fake of its admin API.

Usage: test_redpanda.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import json
import os
import subprocess
import sys
import unittest

from sidecar_case import SidecarCase, wait_until


class RedpandaTest(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def redpanda(self, own=0, **state):
        """The sidecar of broker @own."""
        fake = os.path.join(os.path.dirname(self.programs[2]), "fake_redpanda")
        p = self.spawn(sys.executable, fake, json.dumps(state), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.ports = json.loads(p.stdout.readline())["ports"]
        order = self.ports[own:] + self.ports[:own]
        self.set("ADMIN_ENDPOINTS", ",".join(f"http://127.0.0.1:{n}" for n in order))
        self.set("BROKER_KIND", "redpanda")

    def test_L12_maintenance_mode_is_the_drain(self):
        self.redpanda(own=1)
        self.sidecar()
        status, out, err = self.finish(self.drain("--wait", "--json"))
        result = json.loads(out)
        self.assertEqual((status, result["verdict"], result["broker"], result["remaining"]), (0, "drained", 1, 0), err)
        self.assertEqual(self.state()["maintenance"], 1)
        self.assertEqual(self.state()["leaders"], 0)
        status, _, err = self.finish(self.drain("--undo"))
        self.assertEqual(status, 0, err)
        self.assertIsNone(self.state()["maintenance"])

    def test_L12_the_mode_of_an_earlier_life_is_ended_after_the_start(self):
        """Nobody else does: it outlives the restart. As ExecStartPost= runs it, with a sidecar and without."""
        self.redpanda(own=1, maintenance=1)
        for with_sidecar in (False, True):
            if with_sidecar:
                self.sidecar()
            self.state("PUT", maintenance=1)
            status, _, err = self.finish(self.drain("--clear-stale"))
            self.assertEqual(status, 0, err)
            self.assertIsNone(self.state()["maintenance"])
            self.assertEqual(self.finish(self.drain("--clear-stale")), (0, "", ""))
        self.state("PUT", maintenance=2)  # another broker's is not ours to end
        self.finish(self.drain("--clear-stale"))
        self.assertEqual(self.state()["maintenance"], 2)

    def test_L12_without_a_sidecar_and_with_a_password(self):
        with open(self.dir + "/user", "w", encoding="utf-8") as f:
            f.write("admin:secret\n")
        self.redpanda(user="admin:secret")
        self.set("BROKER_ID", "0")
        self.assertEqual(self.finish(self.drain("--wait", "--json"))[0], 1)  # refused: loudly, and at once
        self.set("ADMIN_TOKEN_FILE", self.dir + "/user")
        status, out, err = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["verdict"]), (0, "drained"), err)

    def test_L12_one_at_a_time_and_the_holder_is_named(self):
        self.redpanda(own=2, maintenance=0)
        self.sidecar()
        waiting = self.drain("--wait", "--json")
        s = wait_until("it waits", lambda: (s := self.ask({"op": "status"})["status"])["state"] == "waiting_for_slot" and s)
        self.assertEqual(s["slot"]["broker"], 0)
        self.state("PUT", maintenance=None)
        status, out, err = self.finish(waiting)
        self.assertEqual((status, json.loads(out)["verdict"]), (0, "drained"), err)

    def test_L1_what_cannot_move_is_never_called_drained(self):
        self.redpanda(step=0)
        self.sidecar()
        status, out, _ = self.finish(self.drain("--wait", "--json", "--deadline", "5s"))
        result = json.loads(out)
        self.assertEqual((status, result["verdict"], result["remaining"]), (75, "incomplete", 40))

    def test_L12_somebody_who_ends_the_mode_ends_the_drain(self):
        self.redpanda(step=0)
        self.sidecar()
        waiting = self.drain("--wait", "--json")
        wait_until("draining", lambda: self.ask({"op": "status"})["status"]["state"] == "draining")
        self.state("PUT", maintenance=None)
        status, out, _ = self.finish(waiting)
        self.assertEqual((status, json.loads(out)["why"]), (75, "cancelled"))
        self.assertIsNone(self.state()["maintenance"])

    def test_an_unhealthy_cluster_is_never_called_drained(self):
        for trouble, cause in (({"down": [2]}, "broker 2 is down"), ({"under_replicated": 7}, "7 partitions")):
            self.redpanda(**trouble)
            self.set("UNSAFE_POLICY", "refuse")
            status, out, _ = self.finish(self.drain("--wait", "--json"))
            result = json.loads(out)
            self.assertEqual((status, result["verdict"], result["why"]), (75, "incomplete", "unsafe"))
            self.assertIn(cause, result["message"])
            self.assertIsNone(self.state()["maintenance"])

    def test_a_forced_unsafe_stop_is_unprotected(self):
        self.redpanda(down=[2])
        _, out, err = self.finish(self.drain("--wait", "--json", "--before-stop", "--force", "--reason", "test"))
        result = json.loads(out)
        self.assertEqual((result["verdict"], result["gap"]), ("drained", "unsafe"), err)
        self.assertTrue(result["unprotected"])

    def test_a_dead_broker_does_not_wait(self):
        self.redpanda(down=[0], maintenance=1)
        self.set("BROKER_ID", "0")
        status, out, err = self.finish(self.drain("--wait", "--json", "--before-stop"))
        result = json.loads(out)
        self.assertEqual((status, result["ruling_cause"], result["unprotected"]), (0, "offline", None), err)
        self.assertEqual(self.state()["maintenance"], 1)

    def test_the_holder_is_shown_without_invented_times(self):
        self.redpanda(own=2, maintenance=0)
        status, out, _ = self.finish(self.drain())
        self.assertEqual(status, 75)
        self.assertIn("held by broker 0 (draining)", out)

    def test_the_sidecar_clears_the_mode_once_a_controller_exists_even_after_its_own_crash(self):
        self.redpanda(own=1, maintenance=1, controller=-1)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain("--clear-stale")), (0, "", ""))
        attempt = ["DELETE", "/v1/brokers/1/maintenance"]
        wait_until("the sidecar retries", lambda: self.state()["requests"].count(attempt) >= 3)
        sidecar.kill()
        sidecar.wait()
        self.assertEqual(self.state("PUT", controller=0)["maintenance"], 1)
        self.sidecar()
        wait_until("the mode is off", lambda: self.state()["maintenance"] is None)

    def test_L12_a_single_broker_is_the_whole_cluster(self):
        self.redpanda(brokers=1)
        status, out, err = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["verdict"]), (0, "cluster-stop"), err)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
