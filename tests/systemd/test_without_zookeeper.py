"""Stops while ZooKeeper does not answer. The last file by its name: brokers take a while to recover from this, and nobody waits."""

import os
import signal
import unittest

from hosts_case import BROKER, SIDECAR, HostsCase


class WithoutZooKeeper(HostsCase):
    def freeze_zookeeper(self):
        pid = int((self.cluster.dir / "zk" / "zookeeper.pid").read_text())
        os.kill(pid, signal.SIGSTOP)
        self.addCleanup(os.kill, pid, signal.SIGCONT)

    def test_without_zookeeper_or_controller_a_stop_ends_within_its_own_budget(self):
        """L5: ZooKeeper answers nobody, and host 2 has no network besides. Neither is ever called drained."""
        short = "deadline.policy: proceed\nno.controller.budget: 15s\nadmin.request.timeout: 2s\n"
        for i in (1, 2):
            self.rewrite(i, "sidecar.yaml", lambda before: before + short)
            self.systemctl(i, "restart", SIDECAR)
        self.freeze_zookeeper()
        self.sh(2, "ip link set eth0 down")
        self.addCleanup(self.sh, 2, "ip link set eth0 up")
        stops = [self.in_background(i, "systemctl", "stop", BROKER) for i in (1, 2)]
        for stop in stops:
            self.join(stop)
        for i in (1, 2):
            last = self.result(i)
            self.assertEqual((last["verdict"], last["why"]), ("incomplete", "zookeeper_unavailable"), last)
            self.assertEqual(self.show(i, "Result"), "exit-code")
            self.assertNotIn("status=9/KILL", self.journal(i))


if __name__ == "__main__":
    unittest.main()
