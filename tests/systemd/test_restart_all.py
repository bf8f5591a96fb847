"""Restarts and reboots of all hosts run one at a time; a poweroff of all hosts is a cluster shutdown."""

import unittest

import cluster as c
from hosts_case import BROKER, SIDECAR, HostsCase
from tiers import tier


class RestartAll(HostsCase):
    def everywhere(self, *args):
        return [self.in_background(i, "systemctl", *args) for i in self.cluster.ids]

    def boot_if_off(self, i):
        if self.is_off(i):
            self.cluster.hosts("boot", f"h{i}")
            self.systemctl(i, "start", "--no-block", BROKER)

    def shut_down_hosts(self, verb):
        for i in self.cluster.ids:
            self.addCleanup(self.boot_if_off, i)
        self.everywhere(verb)

    def take_delay_locks(self):
        for i in self.cluster.ids:
            self.rewrite(i, "sidecar.yaml", lambda before: before + "shutdown.delay: true\n")
            self.systemctl(i, "restart", "systemd-logind", SIDECAR)
            c.wait_for(
                "the sidecar holds the lock",
                lambda i=i: "Stepdown" in self.sh(i, "systemd-inhibit --list").stdout,
                interval=0.1,
            )

    def tearDown(self):
        """Sidecars that booted with this test's configuration must not keep it."""
        self.doCleanups()
        for i in self.cluster.ids:
            self.systemctl(i, "restart", SIDECAR)

    def assert_all_drained(self):
        for i in self.cluster.ids:
            last = self.result(i)
            self.assertEqual(
                (last["verdict"], last["intent"], last["remaining"], last["service_result"]),
                ("drained", "restart", 0, "success"),
                last,
            )

    def reboot_all(self):
        self.shut_down_hosts("reboot")
        pending = set(self.cluster.ids)
        while pending:
            off = c.wait_for("a host is off", lambda: next(filter(self.is_off, pending), None), interval=0.1)
            pending.remove(off)
            for i in pending:
                self.waiting(i)
            self.assertEqual(self.view(prefer=off % 3 + 1)["offline"], 0)
            self.boot_if_off(off)
        self.assert_all_drained()

    def test_concurrent_restarts_drain_one_at_a_time(self):
        for restart in self.everywhere("restart", SIDECAR, BROKER):
            self.join(restart)
        self.assert_all_drained()

    @tier("release")
    def test_concurrent_restarts_without_execstop_are_no_cluster_shutdown(self):
        for i in self.cluster.ids:
            self.drop_in(i, "[Service]\nExecStop=\n")
        for restart in self.everywhere("restart", BROKER):
            self.join(restart)
        for i in self.cluster.ids:
            self.assertEqual(self.journal(i, BROKER, "EVENT=cluster-stop"), "")
            self.assertIn(
                '"remaining": 0,',
                (self.cluster.root(i) / "var/lib/stepdown-broker/data/last-handover.json").read_text(),
            )

    @tier("release")
    def test_concurrent_reboots_drain_one_at_a_time(self):
        self.reboot_all()

    @tier("release")
    def test_concurrent_reboots_with_delay_locks_drain_one_at_a_time(self):
        self.take_delay_locks()
        self.reboot_all()

    def test_concurrent_poweroffs_with_delay_locks_are_a_cluster_shutdown(self):
        self.take_delay_locks()
        self.shut_down_hosts("poweroff")
        c.wait_for("all hosts are off", lambda: all(map(self.is_off, self.cluster.ids)), interval=0.1)
        self.assertIn("cluster-stop", [self.result(i)["verdict"] for i in self.cluster.ids])


if __name__ == "__main__":
    unittest.main()
