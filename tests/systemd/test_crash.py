"""A crash under the installed units. Each test prints the longest write stall."""

import shutil
import tempfile
from pathlib import Path

import cluster as c
from harness import Load
from host_cluster import HostsCluster
from hosts_case import BROKER, SIDECAR, HostsCase
from tiers import tier


class CrashCase(HostsCase):
    def crash(self, topic, host, command, witness):
        self.create(topic, 6)
        with Load(self.cluster, topic, 6, rate=500) as load:
            load.wait_acked(2000)
            load.reset_gaps()
            self.sh(host, command.format(pid=self.show(host, "MainPID")))
            c.wait_for(f"{witness} has ended the session", lambda: self.journal(
                host, witness, "EVENT=dead-session-ended", "EVENT=dead-session-gone"), interval=0.5)
            self.wait_in_sync()
            load.wait_acked(200)
            totals = load.finish()
        print(f"{topic}: the longest stall was {totals['max_gap_ms']} ms")
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["duplicated"], totals["failed"]), (0, 0, 0, 0))


class Killed(CrashCase):
    def test_the_sidecar_ends_the_session_after_sigkill(self):
        self.crash("sigkill", 1, "kill -KILL {pid}", SIDECAR)

    def test_without_a_sidecar_the_restart_ends_the_session(self):
        self.systemctl(3, "stop", SIDECAR)
        self.crash("alone", 3, "kill -KILL {pid}", BROKER)


@tier("release")
class OutOfMemory(CrashCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.cluster = HostsCluster(directory, c.find_build(), 3)
        cls.cluster.host_options = ("--memory-mib", 256)
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.addClassCleanup(cls.cluster.down)
        cls.cluster.up()
        cls.create("first", 3)

    def test_the_sidecar_ends_the_session_after_an_oom_kill(self):
        """`tail` fills the host's memory, and the kernel chooses the broker first."""
        self.crash("oom", 2, "echo 1000 >/proc/{pid}/oom_score_adj; systemd-run tail /dev/zero", SIDECAR)
