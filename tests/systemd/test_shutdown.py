"""Hosts that are shut down under a broker: reboot, forced reboot, and logind's delay lock."""

import time
import unittest

import cluster as c
from hosts_case import BROKER, SIDECAR, HostsCase


class Shutdown(HostsCase):
    def wait_off(self, i):
        c.wait_for("the host is off", lambda: self.is_off(i), interval=0.1)

    def boot(self, i):
        self.cluster.hosts("boot", f"h{i}")

    def reboot(self, i, *args):
        """A test that fails must not leave a host that is off."""
        self.addCleanup(lambda: self.is_off(i) and self.boot(i))
        return self.in_background(i, "systemctl", "reboot", *args)

    def test_a_reboot_drains_first_and_the_broker_comes_back_by_itself(self):
        """The network outlives the drain, and TimeoutStopSec= does not end it; nor does the end of the sidecar, which a
        systemd that shuts down does not start again."""
        self.systemctl(1, "enable", BROKER)
        self.drop_in(1, "[Service]\nTimeoutStopSec=5\n")
        self.occupy_slot()
        self.reboot(1)
        self.waiting(1)
        start = time.monotonic()
        self.assertEqual(self.cluster.state(1)[0], "deactivating (stop)")
        self.systemctl(1, "kill", "--kill-who=main", "--signal=KILL", SIDECAR, check=False)  # if it is still there
        while time.monotonic() - start < 8:  # what is tested is that nobody ends it meanwhile
            self.assertEqual(self.cluster.state(1)[0], "deactivating (stop)")
            time.sleep(0.5)
        self.assertEqual(self.show(1, "MainPID", SIDECAR), "0")
        self.free_slot()
        self.wait_off(1)
        last = self.result(1)
        self.assertEqual((last["verdict"], last["service_result"]), ("drained", "success"), last)
        self.boot(1)
        self.wait_in_sync()
        self.assertEqual(self.show(1, "ActiveState", SIDECAR), "active")

    def test_a_forced_reboot_still_hands_over(self):
        """No unit is stopped: every process gets SIGTERM, and the broker's handler does what it can."""
        self.reboot(2, "--force")
        self.wait_off(2)
        handover = self.cluster.root(2) / "var/lib/stepdown-broker/data/last-handover.json"
        self.assertIn('"drained"', handover.read_text())
        self.assertEqual(self.view(prefer=1)["offline"], 0)
        self.boot(2)

    def test_a_delay_lock_gives_the_drain_a_head_start(self):
        """shutdown.delay: logind waits with everything else on the host; when it has waited long enough, ExecStop= goes on."""
        self.rewrite(3, "sidecar.yaml", lambda before: before + "shutdown.delay: true\n")
        self.sh(3, "mkdir -p /run/systemd/logind.conf.d; printf '[Login]\\nInhibitDelayMaxSec=60\\n' > /run/systemd/logind.conf.d/test.conf")
        self.systemctl(3, "restart", "systemd-logind")
        self.systemctl(3, "restart", SIDECAR)
        c.wait_for("it holds the lock", lambda: "Stepdown" in self.sh(3, "systemd-inhibit --list").stdout, interval=0.1)
        self.assertIn("limit_s=60", self.journal(3, SIDECAR))
        self.occupy_slot(1)
        self.reboot(3)
        c.wait_for("the drain has begun", lambda: "slot" in self.show(3, "StatusText", SIDECAR), interval=0.1)
        self.assertEqual(self.show(3, "ActiveState"), "active")
        self.free_slot(1)
        self.wait_off(3)
        last = self.result(3)
        self.assertEqual((last["verdict"], last["initial"]), ("drained", 0), last)  # all had moved before the stop began
        self.boot(3)


if __name__ == "__main__":
    unittest.main()
