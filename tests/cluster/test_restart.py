"""`stepdown restart` on real brokers. A script stands in for systemctl; tests/systemd/test_roll.py has the real one."""

import json
import os
import signal
import subprocess
import unittest

import cluster as c
from harness import DrainCase


class Restart(DrainCase):
    sidecars = False

    def setUp(self):
        super().setUp()
        self.topic = self._testMethodName
        self.create(self.topic, [[1, 2, 3], [2, 3, 1], [3, 1, 2]], 2)

    def create(self, topic, replicas, min_isr):
        self.place(topic, replicas, min_isr=min_isr)
        self.addCleanup(self.cluster.client, "topics", "delete", topic, "--bootstrap", self.cluster.bootstrap)
        self.cluster.wait_in_sync()

    def begin(self, broker, *args, instead=None, record="last-stop.json", hook=False):
        folder = self.cluster[broker].dir
        systemctl = folder / "bin" / "systemctl"
        systemctl.parent.mkdir(exist_ok=True)
        command = instead or f'{c.SUPPORT}/service --dir {self.cluster.dir} "$1" {broker}'
        exec_stop = (f"SERVICE_RESULT=success MAINPID={self.cluster[broker].pid()} "
                     f"{self.cluster.build}/sidecar/cli/stepdown drain --wait --restart --config {folder}/sidecar.yaml "
                     f"--result-file {folder}/hook.json")
        systemctl.write_text(f'#!/bin/sh\n[ "$1" = restart ] && {exec_stop if hook else ":"}\n{command}\n')
        systemctl.chmod(0o755)
        process = self.enterContext(subprocess.Popen(
            [self.cluster.build / "sidecar/cli/stepdown", "restart", "--config", folder / "sidecar.yaml", *args],
            env=os.environ | {"PATH": f"{systemctl.parent}:{os.environ['PATH']}",
                              "STEPDOWN_SIDECAR_RESULT_FILE": str(folder / record)},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(process.kill)
        return process

    def assert_exits(self, process, status):
        output = process.communicate(timeout=180)[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def test_concurrent_restarts_take_turns(self):
        before = [b.pid() for b in self.cluster.brokers]
        for process in [self.begin(b.id) for b in self.cluster.brokers]:
            self.assertIn("in sync", self.assert_exits(process, 0))
        self.assertFalse(set(before) & {b.pid() for b in self.cluster.brokers})

    def test_the_deadline_and_ctrl_c_leave_the_broker_running(self):
        before = self.cluster[1].pid()
        self.cluster[3].stop()
        self.addCleanup(self.cluster[3].start)
        output = self.assert_exits(self.begin(1, "--deadline", "5s", "--json"), 75)
        self.assertIn("keeps running", json.loads(output.splitlines()[-1])["message"])
        self.assertNotIn("paused", output)
        waiting = self.begin(1)
        self.assertTrue(any("Waiting" in line for line in waiting.stdout))
        waiting.send_signal(signal.SIGINT)
        self.assert_exits(waiting, 75)
        self.assertEqual((self.cluster[1].pid(), self.drain_status(1)["state"]), (before, "none"))

    def test_force_ends_the_wait_of_a_restart_and_of_its_hook(self):
        folder, before = self.cluster[1].dir, self.cluster[1].pid()
        self.cluster[3].stop()
        self.addCleanup(lambda: self.cluster[3].running() or self.cluster[3].start())
        waiting = self.begin(1, hook=True, record="hook.json")
        self.assertTrue(any("Waiting" in line for line in waiting.stdout))
        drain = ("drain", "--config", folder / "sidecar.yaml")
        self.assertIn("to stop anyway", self.cluster.client(*drain, "--status").stdout)
        forced = self.cluster.client(*drain, "--force", "--reason", "a test")
        self.assertEqual(forced.stdout, "The waiting stop is forced.\n")
        c.wait_for("the broker restarts", lambda: self.cluster[1].running() and self.cluster[1].pid() != before)
        self.cluster[3].start()
        self.assertIn("forced: a test", self.assert_exits(waiting, 80))
        self.assertEqual(json.loads((folder / "hook.json").read_text())["reason"], "a test")

    def test_a_failing_systemctl_is_no_unprotected_stop(self):
        before = self.cluster[1].pid()
        self.assertIn("keeps running", self.assert_exits(self.begin(1, instead="false"), 1))
        self.assertEqual((self.cluster[1].pid(), self.drain_status(1)["state"]), (before, "none"))

    def test_a_restart_or_a_roll_that_fails_spares_an_operators_drain(self):
        self.assertEqual(self.drain(1, drain_id="earlier", requested_by="stepdown drain")[0], 200)
        self.addCleanup(self.undo, 1)
        self.wait_drained(1)
        self.assert_exits(self.begin(1, instead="false"), 1)
        self.assertEqual(self.drain_status(1)["drain_id"], "earlier")
        roll = self.cluster.client("roll", "--config", self.cluster[1].dir / "sidecar.yaml", "--brokers", 1,
                                   "--degraded", "--host-command", "sh -c", "--restart", "false", "--verdict", "",
                                   "--state", self.cluster.dir / "spares.json", timeout=180)
        self.assertIn("returning it to service", roll.stdout + roll.stderr)
        self.assertEqual(self.drain_status(1)["drain_id"], "earlier")

    def test_a_restart_that_gives_up_spares_a_drain_that_an_operator_has_joined(self):
        join = f"{self.cluster.build}/sidecar/cli/stepdown drain --config {self.cluster[1].dir}/sidecar.yaml; false"
        self.addCleanup(self.undo, 1)
        self.assert_exits(self.begin(1, instead=join), 1)
        self.assertNotEqual(self.drain_status(1)["state"], "none")

    def test_a_turn_that_is_requested_twice_can_still_be_withdrawn(self):
        self.addCleanup(self.undo, 1)
        for _ in range(2):
            self.assertEqual(self.drain(1, drain_id="turn", requested_by="stepdown drain (pid 1)")[0], 200)
        self.cluster.controller().request("DELETE", "/v1/brokers/1/drain?requested_by=stepdown%20drain%20(pid%201)")
        self.assertEqual(self.drain_status(1)["state"], "none")

    def test_a_stop_without_its_own_record_is_not_called_protected(self):
        self.assert_exits(self.begin(1), 0)
        (self.cluster[1].dir / "last-stop.json").rename(self.cluster[1].dir / "earlier.json")
        for record in "earlier.json", "missing.json":
            self.assertIn("no record", self.assert_exits(self.begin(1, record=record), 80))

    def test_an_undone_drain_keeps_no_gap_of_a_stop_that_did_not_happen(self):
        def record():
            return next(d for d in self.cluster.get("/v1/drains")["drains"] if d["drain_id"] == "undone")

        victim, other = (b for b in self.cluster.brokers if b.id != self.cluster.controller().id)
        self.assertEqual(self.drain(victim.id, drain_id="undone")[0], 200)
        self.wait_drained(victim.id)
        other.kill()
        self.addCleanup(other.start)
        c.wait_for("the stop is unsafe", lambda: self.drain_status(victim.id)["gap"] and record()["gap"])
        self.undo(victim.id)
        self.assertFalse(c.wait_for("the drain has ended", lambda: (d := record())["verdict"] == "undone" and d)["gap"])

    def test_a_restart_that_takes_a_partition_offline_says_so(self):
        self.create("single", [[2]], 1)
        before = self.cluster[2].pid()
        self.assertIn("single replica", self.assert_exits(self.begin(2), 80))
        self.assertNotEqual(self.cluster[2].pid(), before)

    def test_ctrl_c_during_an_unprotected_stop_does_not_hide_it(self):
        self.create("lone", [[2]], 1)
        stops, resume = self.cluster[2].dir / "stops", self.cluster[2].dir / "resume"
        self.addCleanup(resume.touch)
        restart = self.begin(2, instead=f"touch {stops}; until [ -e {resume} ]; do sleep 0.1; done; "
                                        f'{c.SUPPORT}/service --dir {self.cluster.dir} "$1" 2')
        c.wait_for("the stop has begun", stops.exists)
        restart.send_signal(signal.SIGINT)
        self.assertTrue(any("interrupted" in line for line in restart.stdout))
        resume.touch()
        self.assertIn("the stop was unprotected", self.assert_exits(restart, 80))


if __name__ == "__main__":
    unittest.main()
