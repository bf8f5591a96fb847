"""`stepdown roll` over booted hosts (L9): its own defaults, a real systemd, nsenter in place of ssh."""

import subprocess
import unittest

import cluster as c
from harness import Load
from host_cluster import HOSTS
from hosts_case import HostsCase
from tiers import tier


class Roll(HostsCase):
    def args(self, *more):
        endpoints = ",".join(f"http://{self.cluster.address(i)}:9644" for i in self.cluster.ids)
        return [
            str(self.cluster.dir / "image" / "usr" / "bin" / "stepdown"), "roll", "--state", str(self.cluster.dir / f"{self._testMethodName}.json"),
            "--endpoints", endpoints, "--host-command", f"{HOSTS} exec --dir {self.cluster.dir}/hosts h{{broker}} sh -c", *more,
        ]  # fmt: skip

    def roll(self, *more):
        return subprocess.run(self.args(*more), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180)

    def pids(self):
        return [self.show(i, "MainPID") for i in self.cluster.ids]

    @tier("release")
    def test_three_hosts_are_upgraded_under_load_by_a_roll_that_is_killed_on_the_way(self):
        before = self.pids()
        upgrade = "test ! -e /proc/$(systemctl show -P MainPID stepdown-broker)/exe && echo up >> /root/upgraded && sleep 0.5"
        with Load(self.cluster, "first") as load:
            p = subprocess.Popen(self.args("--between", upgrade), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
            self.addCleanup(p.stdout.close)
            c.wait_for("the first host is upgraded", lambda: any((self.cluster.root(i) / "root/upgraded").exists() for i in self.cluster.ids), 60)
            p.kill()
            p.wait()
            r = self.roll("--resume")
            self.assertEqual(r.returncode, 0, p.stdout.read() + r.stdout + r.stderr)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["duplicated"]), (0, 0, 0), totals)
        self.assertTrue(all(a != b for a, b in zip(before, self.pids(), strict=True)))
        for i in self.cluster.ids:
            self.assertTrue((self.cluster.root(i) / "root/upgraded").exists())
            self.assertEqual((self.cluster.result(i)["verdict"], self.show(i, "Result")), ("drained", "success"))
        self.assertIn("its stop: drained", r.stdout)

    def test_restart_needs_no_option(self):
        before = self.pids()
        self.sh(1, "timeout 120 stepdown restart", check=True)
        self.assertEqual([a != b for a, b in zip(before, self.pids(), strict=True)], [i == 1 for i in self.cluster.ids])
        self.assertEqual((self.cluster.result(1)["verdict"], self.cluster.result(1)["unprotected"]), ("drained", None))

    def test_restart_rejects_what_systemctl_would_not_restart(self):
        r = self.sh(1, "timeout 60 runuser -u nobody -- stepdown restart", check=False)
        self.assertEqual(r.returncode, 64, r.stdout + r.stderr)
        self.assertIn("use sudo", r.stderr)
        self.systemctl(3, "stop", "stepdown-broker")
        self.addCleanup(self.systemctl, 3, "start", "stepdown-broker")
        r = self.sh(3, "timeout 60 stepdown restart", check=False)
        self.assertEqual(r.returncode, 69, r.stdout + r.stderr)
        self.assertIn("use systemctl start", r.stderr)

    def test_a_waiting_restart_does_not_cancel_a_later_stop(self):
        self.occupy_slot()
        restart = self.in_background(1, "sh", "-c", "timeout 120 stepdown restart >/root/out 2>&1; echo $? >/root/rc")
        out, status = self.cluster.root(1) / "root/out", self.cluster.root(1) / "root/rc"
        c.wait_for("the restart waits", lambda: out.exists() and "Waiting" in out.read_text())
        stop = self.in_background(1, "systemctl", "stop", "stepdown-broker")
        self.addCleanup(self.systemctl, 1, "start", "stepdown-broker")
        self.waiting(1)
        self.free_slot()
        self.join(restart)
        self.join(stop)
        self.assertEqual((status.read_text(), self.show(1, "ActiveState")), ("69\n", "inactive"), out.read_text())

    def test_a_stop_that_is_not_clean_ends_the_roll_once_the_broker_is_back(self):
        """The broker does not end on SIGTERM, and systemd kills it: the next one would go the same way."""
        controller = self.view()["controller"]
        first = next(i for i in self.cluster.ids if i != controller)
        self.drop_in(first, "[Service]\nTimeoutStopSec=5\nTimeoutStopFailureMode=kill\nKillSignal=SIGWINCH\n")
        before = self.pids()
        r = self.roll()
        self.assertEqual(r.returncode, 80, r.stdout + r.stderr)
        self.assertIn(f"broker {first} was not stopped cleanly; 1 of 3 brokers are done", r.stdout)
        self.assertEqual([a != b for a, b in zip(before, self.pids(), strict=True)], [i == first for i in self.cluster.ids])
        self.wait_in_sync()


if __name__ == "__main__":
    unittest.main()
