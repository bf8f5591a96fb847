"""What goes wrong while a broker is stopped, and what becomes of the stop: tests/stop-cases.md, case by case (L6, L10)."""

import unittest

import cluster as c
from hosts_case import BROKER, SIDECAR, HostsCase
from tiers import tier


class Sidecar(HostsCase):
    """The sidecar is a convenience: its loss never touches the broker, and never ends a drain."""

    def new_sidecar(self, i, before):
        c.wait_for(
            "there is another sidecar",
            lambda: self.show(i, "ActiveState", SIDECAR) == "active" and self.show(i, "MainPID", SIDECAR) not in ("0", before),
            interval=0.1,
        )

    def test_a_sidecar_that_dies_or_restarts_leaves_an_idle_broker_alone(self):
        broker = self.show(1, "MainPID")
        for how in (["kill", "--kill-who=main", "--signal=KILL", SIDECAR], ["restart", SIDECAR]):
            before = self.show(1, "MainPID", SIDECAR)
            self.systemctl(1, *how)
            self.new_sidecar(1, before)
        self.assertEqual((self.show(1, "MainPID"), self.show(1, "ActiveState")), (broker, "active"))
        self.assertGreater(self.leaders(1), 0)

    def test_a_sidecar_killed_in_the_middle_of_a_drain_changes_nothing(self):
        stop = self.stop_that_waits(1)
        before = self.show(1, "MainPID", SIDECAR)
        self.systemctl(1, "kill", "--kill-who=main", "--signal=KILL", SIDECAR)
        self.new_sidecar(1, before)
        self.waiting(1)
        self.free_slot()
        self.join(stop)
        self.assertEqual(self.show(1, "Result"), "success")
        self.assertEqual(self.result(1)["verdict"], "drained")

    def test_a_frozen_sidecar_is_restarted_and_the_drain_goes_on(self):
        """WatchdogSec=: systemd ends what does not say that it is alive. The drain's client goes on without it."""
        self.assertEqual(self.show(1, "WatchdogUSec", SIDECAR), "15s")
        self.drop_in(1, "[Service]\nWatchdogSec=10\n", SIDECAR)
        self.systemctl(1, "restart", SIDECAR)
        stop = self.stop_that_waits(1)
        before = self.show(1, "MainPID", SIDECAR)
        self.systemctl(1, "kill", "--kill-who=main", "--signal=STOP", SIDECAR)
        self.new_sidecar(1, before)
        self.assertIn("Watchdog timeout", self.journal(1, SIDECAR))
        self.waiting(1)
        self.free_slot()
        self.join(stop)
        self.assertEqual(self.result(1)["verdict"], "drained")

    def test_a_sidecar_restarted_in_a_drain_leaves_when_the_drain_has_ended(self):
        """Only a drain with a deadline delays the exit."""
        self.rewrite(1, "sidecar.yaml", lambda text: text + "deadline.policy: proceed\n")
        stop = self.stop_that_waits(1)
        c.wait_for("the sidecar drains", lambda: "slot" in self.show(1, "StatusText", SIDECAR), interval=0.1)
        before = self.show(1, "MainPID", SIDECAR)
        restart = self.in_background(1, "systemctl", "restart", SIDECAR)
        c.wait_for("it puts that off", lambda: "exiting when it ends" in self.journal(1, SIDECAR), interval=0.1)
        self.assertEqual((self.show(1, "MainPID", SIDECAR), restart.is_alive()), (before, True))
        self.free_slot()
        self.join(stop)
        self.join(restart)
        self.assertEqual(self.result(1)["verdict"], "drained")
        self.new_sidecar(1, before)

    def test_a_masked_sidecar_does_not_keep_a_broker_from_draining(self):
        self.systemctl(3, "stop", SIDECAR)
        self.systemctl(3, "mask", "--runtime", SIDECAR)
        self.addCleanup(self.systemctl, 3, "unmask", "--runtime", SIDECAR)
        self.systemctl(3, "stop", BROKER)
        self.assertEqual(self.show(3, "Result"), "success")
        self.assertEqual(self.result(3)["verdict"], "drained")


@tier("release")
class Client(HostsCase):
    """What ExecStop= runs."""

    def test_a_client_that_is_killed_leaves_the_hand_over_to_the_broker(self):
        stop = self.stop_that_waits(1)
        self.systemctl(1, "kill", "--kill-who=control", "--signal=KILL", BROKER)
        c.wait_for("the broker does it", lambda: self.cluster.state(1)[0] == "deactivating (stop-sigterm)", interval=0.1)
        self.free_slot()
        self.join(stop)
        self.assertEqual((self.show(1, "Result"), self.result(1)["verdict"]), ("signal", "skipped"))
        self.assertIn("Shutdown status: complete", self.journal(1))

    def test_a_client_that_hangs_is_ended_by_the_stop_timer(self):
        """Nobody extends the timer then. The broker gets its own TimeoutStopSec= all the same, and hands over."""
        self.drop_in(1, "[Service]\nTimeoutStopSec=10\n")
        stop = self.stop_that_waits(1)
        self.systemctl(1, "kill", "--kill-who=control", "--signal=STOP", BROKER)
        self.free_slot()
        self.join(stop)
        self.assertEqual(self.show(1, "Result"), "timeout")
        journal = self.journal(1)
        self.assertIn("Stopping timed out. Terminating.", journal)
        self.assertIn("Shutdown status: complete", journal)
        self.assertNotIn("status=9/KILL", journal)

    def test_an_impatient_operator_skips_the_drain_and_the_broker_still_stops_well(self):
        stop = self.stop_that_waits(1)
        second = self.in_background(1, "systemctl", "stop", BROKER)  # joins; no second ExecStop=
        self.systemctl(1, "kill", "--kill-who=control", "--signal=HUP", BROKER)
        self.waiting(1)
        self.systemctl(1, "kill", "--kill-who=control", BROKER)
        c.wait_for("it stops", lambda: self.cluster.state(1)[0] == "deactivating (stop-sigterm)", interval=0.1)
        self.free_slot()
        self.join(stop)
        self.join(second)
        last = self.result(1)
        self.assertEqual((last["verdict"], last["why"]), ("skipped", "terminated"), last)
        journal = self.journal(1)
        self.assertEqual(journal.count("Stopping stepdown-broker.service"), 1, journal)
        self.assertIn("Shutdown status: complete", journal)
        self.assertNotIn("status=9/KILL", journal)

    def test_a_start_during_a_drain_comes_after_the_stop(self):
        """A stop that systemd has begun cannot be called off."""
        stop = self.stop_that_waits(1)
        before = self.show(1, "MainPID")
        start = self.in_background(1, "systemctl", "start", BROKER)
        self.waiting(1)
        self.free_slot()
        self.join(stop)
        self.join(start)
        self.assertEqual((self.result(1)["verdict"], self.show(1, "ActiveState")), ("drained", "active"))
        self.assertNotIn(self.show(1, "MainPID"), ("0", before))

    def test_systemd_replaced_in_the_middle_of_a_drain_goes_on_with_it(self):
        """An upgrade of systemd does `daemon-reexec`."""
        stop = self.stop_that_waits(1)
        self.systemctl(1, "daemon-reexec")
        self.waiting(1)
        self.free_slot()
        self.join(stop)
        c.wait_for("it has stopped", lambda: self.show(1, "ActiveState") == "inactive", interval=0.1)
        self.assertEqual((self.show(1, "Result"), self.result(1)["verdict"]), ("success", "drained"))


class Broker(HostsCase):
    def test_a_broker_killed_in_the_middle_of_a_drain_ends_the_stop(self):
        stop = self.stop_that_waits(1)
        self.systemctl(1, "kill", "--kill-who=main", "--signal=KILL", BROKER)
        self.join(stop)
        self.assertEqual(self.show(1, "Result"), "signal")
        self.assertEqual(self.result(1)["verdict"], "broker-gone")

    def test_a_second_signal_ends_the_broker_at_once(self):
        self.occupy_slot()
        self.systemctl(1, "kill", "--kill-who=main", BROKER)
        c.wait_for("it waits for its turn", lambda: "its turn to stop" in self.cluster.state(1)[1], interval=0.1)
        self.systemctl(1, "kill", "--kill-who=main", BROKER)
        c.wait_for("it has ended", lambda: self.show(1, "MainPID") == "0", interval=0.1)
        self.assertIn("second shutdown request", self.journal(1))

    def test_a_broker_that_hangs_loses_its_leaderships_and_is_stopped(self):
        self.systemctl(1, "kill", "--kill-who=main", "--signal=STOP", BROKER)
        self.systemctl(1, "stop", BROKER)  # SIGTERM wakes it up: systemd sends SIGCONT with it
        self.assertEqual(self.show(1, "ActiveState"), "inactive" if self.show(1, "Result") == "success" else "failed")
        self.assertEqual(self.view(prefer=2)["offline"], 0)
        self.assertNotIn("status=9/KILL", self.journal(1))

    @tier("release")
    def test_a_broker_that_hangs_is_restarted_by_its_watchdog(self):
        self.assertEqual(self.show(1, "WatchdogUSec"), "30s")
        self.drop_in(1, "[Service]\nWatchdogSec=10\n")
        self.systemctl(1, "restart", BROKER)
        before = self.show(1, "MainPID")
        self.systemctl(1, "kill", "--kill-who=main", "--signal=STOP", BROKER)
        c.wait_for("there is another one", lambda: self.show(1, "MainPID") not in ("0", before), interval=0.1)
        self.assertIn("Watchdog timeout", self.journal(1))
        self.wait_in_sync()


if __name__ == "__main__":
    unittest.main()
