"""Stops of brokers by a real systemd, on three booted hosts: what is meant to happen."""

import re
import time
import unittest

import cluster as c
from hosts_case import BROKER, SIDECAR, HostsCase
from tiers import tier


class Stops(HostsCase):
    def test_a_stop_drains_first_and_succeeds(self):
        self.assertGreater(self.leaders(1), 0)
        self.systemctl(1, "stop", BROKER)
        self.assertEqual(self.show(1, "Result"), "success")
        self.assertEqual(self.show(1, "ActiveState"), "inactive")
        last = self.result(1)
        self.assertEqual((last["verdict"], last["remaining"]), ("drained", 0), last)
        self.assertEqual(self.view()["offline"], 0)

    def test_a_restart_comes_back_in_sync(self):
        self.systemctl(2, "restart", BROKER)
        self.assertEqual(self.result(2)["verdict"], "drained")
        self.wait_in_sync()

    def test_a_broker_drained_before_stops_at_once_and_the_drain_can_be_undone(self):
        """Drained by hand the unit stays active; undone, it leads again; drained again, its stop has nothing to wait for."""
        self.assertEqual(self.drain("--broker", 2, "--wait").returncode, 0)
        self.assertEqual((self.leaders(2), self.show(2, "ActiveState")), (0, "active"))
        self.assertEqual(self.drain("--broker", 2, "--undo").returncode, 0)
        c.wait_for("it leads again", lambda: self.leaders(2), interval=0.1)
        self.wait_in_sync()
        self.assertEqual(self.drain("--broker", 2, "--wait").returncode, 0)
        self.systemctl(2, "stop", BROKER)
        last = self.result(2)
        self.assertEqual((last["verdict"], last["initial"]), ("drained", 0), last)
        self.systemctl(2, "start", BROKER)  # and the start undoes it
        self.wait_in_sync()

    def test_partitions_without_another_replica_do_not_hold_a_stop(self):
        self.create("single", 3, replicas=1)
        self.addCleanup(self.stepdown, "topics", "delete", "--topic", "single", "--bootstrap", self.cluster.bootstrap)
        led = lambda: [p["leader"] for p in self.view("/v1/partitions?topic=single")["partition_list"]]
        c.wait_for("every broker leads one", lambda: sorted(led()) == self.cluster.ids, interval=0.1)
        self.systemctl(1, "stop", BROKER)
        last = self.result(1)
        self.assertEqual((last["verdict"], last["remaining"], last["rf1_led"]), ("drained", 0, 1), last)
        self.assertEqual(self.show(1, "Result"), "success")
        self.systemctl(1, "start", BROKER)

    def test_a_stop_that_skips_execstop_hands_over_in_the_broker(self):
        """systemctl kill sends SIGTERM without ExecStop=: the broker's own handler drains."""
        self.systemctl(2, "kill", "--kill-who=main", "--signal=TERM", BROKER)
        c.wait_for("it has ended", lambda: self.show(2, "MainPID") == "0", interval=0.1)
        self.assertIn("Shutdown status: complete", self.journal(2))

    def test_a_stop_while_starting_is_prompt(self):
        """In `start` there is no ExecStop=: SIGTERM comes at once, while the broker waits for ZooKeeper."""
        self.systemctl(3, "stop", BROKER)
        self.rewrite(3, "broker.yaml", lambda before: re.sub(r"(?m)^zookeeper.connect: .*$", "zookeeper.connect: 10.77.0.1:1", before))
        self.systemctl(3, "start", "--no-block", BROKER)
        c.wait_for("it starts", lambda: self.cluster.state(3) == ("activating (start)", "Connecting to ZooKeeper"), interval=0.1)
        start = time.monotonic()
        self.systemctl(3, "stop", BROKER)
        self.assertLess(time.monotonic() - start, 30, "it would try for a minute")
        self.assertEqual(self.show(3, "ActiveState"), "inactive")
        self.assertEqual(self.result(3)["verdict"], "none")

    def test_a_stop_while_reloading_hands_over_in_the_broker(self):
        """In `reload` there is no ExecStop= either."""
        self.drop_in(2, "[Service]\nExecReload=\nExecReload=/bin/sleep 60\n")
        self.systemctl(2, "reload", "--no-block", BROKER)
        c.wait_for("it reloads", lambda: self.show(2, "ActiveState") == "reloading", interval=0.1)
        self.systemctl(2, "stop", BROKER)
        self.assertEqual(self.result(2)["verdict"], "none")
        self.assertIn("Shutdown status: complete", self.journal(2))
        self.assertEqual(self.view()["offline"], 0)

    def test_sighup_ends_neither_program(self):
        for unit in (BROKER, SIDECAR):
            pid = self.show(1, "MainPID", unit)
            self.systemctl(1, "kill", "--kill-who=main", "--signal=HUP", unit)
            c.wait_for(f"{unit} says so", lambda u=unit: "reloaded the " in self.journal(1, u), interval=0.1)
            self.assertEqual((self.show(1, "MainPID", unit), self.show(1, "ActiveState", unit)), (pid, "active"))

    def test_a_wrong_configuration_is_said_once_and_not_started_again(self):
        self.systemctl(1, "stop", BROKER)
        for name, unit, status in (("broker.yaml", BROKER, "64"), ("sidecar.yaml", SIDECAR, "78")):
            self.systemctl(1, "stop", unit)  # the broker's start wants the sidecar
            self.rewrite(1, name, lambda before: before + "no.such.key: 1\n")
            self.systemctl(1, "start", unit, check=False)
            c.wait_for(f"{unit} has failed", lambda u=unit: self.show(1, "ActiveState", u) == "failed", interval=0.1)
            self.assertEqual((self.show(1, "ExecMainStatus", unit), self.show(1, "NRestarts", unit)), (status, "0"))
            self.assertRegex(self.journal(1, unit), r"/etc/stepdown/\S+:\d+: unknown key 'no.such.key'")
            self.systemctl(1, "reset-failed", unit)

    def test_a_typo_does_not_cost_a_stop_its_drain(self):
        self.rewrite(2, "sidecar.yaml", lambda before: before + "drain.deadline: soon\n")
        self.systemctl(2, "stop", BROKER)
        last = self.result(2)
        self.assertEqual((last["verdict"], last["unprotected"]), ("drained", None), last)
        self.assertIn("Shutdown status: complete", self.journal(2))

    def test_a_sidecar_yaml_of_another_host_drains_nobody_else(self):
        """It was copied and not adapted."""
        self.addCleanup(self.systemctl, 2, "restart", SIDECAR)  # when it has its own file again
        self.rewrite(2, "sidecar.yaml", lambda _: (self.cluster.root(1) / "etc" / "stepdown" / "sidecar.yaml").read_text())
        self.systemctl(2, "restart", SIDECAR)
        self.systemctl(2, "stop", "--no-block", BROKER)
        c.wait_for("the stop waits", lambda: "a correct configuration" in self.show(2, "StatusText"), interval=0.1)
        self.sh(2, "stepdown drain --force --reason test")
        c.wait_for("it stops", lambda: self.show(2, "ActiveState") in ("inactive", "failed"), interval=0.1)
        last = self.result(2)
        self.assertEqual((last["verdict"], last["why"]), ("incomplete", "wrong_host"), last)
        self.assertIn("Shutdown status: complete", self.journal(2))
        self.assertGreater(self.leaders(1), 0)


class NobodyElse(HostsCase):
    """Broker 1 is the only one in sync, in all of these: nothing can be handed over."""

    def setUp(self):
        """It takes a session's timeout to get there, so what one test has left serves the next."""
        self.systemctl(1, "reset-failed", BROKER, check=False)
        self.systemctl(1, "start", BROKER)
        if any(self.show(i, "MainPID") != "0" for i in (2, 3)):
            super().setUp()
            self.alone()
        c.wait_for("it leads all", lambda: self.view(prefer=1)["offline"] == 0, interval=0.1)

    def test_a_deadline_that_comes_first_is_visible_and_the_broker_stops_well(self):
        """systemctl stop says 0 all the same: Result and the record are the truth."""
        self.rewrite(1, "sidecar.yaml", lambda before: before + "deadline.policy: proceed\n")
        self.drop_in(1, "[Service]\nExecStop=\nExecStop=/usr/bin/stepdown drain --wait --deadline=10s\n")
        self.assertEqual(self.systemctl(1, "stop", BROKER, check=False).returncode, 0)
        self.assertEqual(self.show(1, "Result"), "exit-code")
        last = self.result(1)
        self.assertEqual((last["verdict"], last["service_result"]), ("incomplete", "exit-code"), last)
        self.assertGreater(last["remaining"], 0)
        self.assertTrue(all(b["reason"] for b in last["blocked"]), last)
        self.assertNotIn("status=9/KILL", self.journal(1))

    @tier("release")
    def test_a_drain_of_thirty_seconds_outlives_timeout_stop_sec_of_five(self):
        """The status shows how many leaders are left all the while; it ends by itself when a replica is back."""
        self.rewrite(1, "sidecar.yaml", lambda before: before + "deadline.policy: proceed\n")
        self.drop_in(1, "[Service]\nTimeoutStopSec=5\n")
        start = time.monotonic()
        stop = self.in_background(1, "systemctl", "stop", BROKER)
        status = c.wait_for(
            "the unit's status shows the leaders that are left",
            lambda: (s := self.cluster.state(1)) and re.search(r"\b[1-9]\d* leader partitions? (left|remain)", s[1]) and s,
            interval=0.1,
        )
        self.assertEqual(status[0], "deactivating (stop)")
        full = self.systemctl(1, "status", BROKER, check=False).stdout
        self.assertRegex(full, r"Active: deactivating \(stop\)")
        self.assertRegex(full, r"Status: \".*[1-9]\d* leader partition")
        while time.monotonic() - start < 30:  # what is tested is that the time passes and nobody ends it
            self.assertTrue(stop.is_alive(), "the stop ended early")
            self.assertEqual(self.cluster.state(1)[0], "deactivating (stop)")
            time.sleep(0.5)
        self.bring_back(2, 3)
        self.join(stop)
        self.assertEqual(self.show(1, "Result"), "success")
        self.assertEqual(self.result(1)["verdict"], "drained")


if __name__ == "__main__":
    unittest.main()
