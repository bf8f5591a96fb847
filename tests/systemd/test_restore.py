"""The manual's recovery after a restore of ZooKeeper, with its own commands, while systemd restarts the brokers."""

import os
import re
import shutil
import subprocess
import textwrap
import unittest

import cluster as c
from host_cluster import HOSTS, run
from hosts_case import BROKER, HostsCase

TIER = "monthly"
MANUAL = (c.ROOT / "docs/operating/recovery.md").read_text()
COLLECT, PREVIEW = map(textwrap.dedent, re.findall(r"(?ms)^    ```sh\n(.*?)^    ```", MANUAL))


class Restore(HostsCase):
    def zookeeper(self, *args):
        run(c.SUPPORT / "zookeeper", *args, "--dir", self.cluster.dir / "zk")

    def operator(self, script):
        ssh = f'ssh() {{ {HOSTS} exec --dir {self.cluster.dir}/hosts "h${{1#b}}" sh -c "$2"; }}\n'
        path = f"{self.cluster.dir}/image/usr/bin:{os.environ['PATH']}"
        return run("bash", "-ec", ssh + script.replace("zk1:2181", self.cluster.zookeeper), cwd=self.cluster.dir,
                   env=os.environ | {"PATH": path}).stdout

    def kcat(self, *args, data=""):
        return subprocess.check_output(["kcat", "-b", self.cluster.bootstrap, "-t", "later", *args], input=data,
                                       text=True, timeout=90)

    def test_no_broker_is_stopped_or_started_by_hand(self):
        zk, saved = self.cluster.dir / "zk", self.cluster.dir / "saved"
        for name in ("data", "log"):
            shutil.copytree(zk / name, saved / name)
        self.create("later", 1)
        self.kcat("-P", data="record\n" * 100)
        c.wait_for("the backups have the topic", lambda: not any(
            self.sh(i, "grep -q topics/later /var/lib/stepdown-broker/data/.stepdown_metadata").returncode
            for i in self.cluster.ids))
        self.zookeeper("stop")
        for name in ("data", "log"):
            shutil.rmtree(zk / name)
            (saved / name).rename(zk / name)
        self.zookeeper("start", "--no-sync", "--host", "10.77.0.1", "--port", 2181)
        self.sh(3, f"kill -KILL {self.show(3, 'MainPID')}", check=True)  # a crash; the others keep running
        c.wait_for("systemd keeps restarting it", lambda: self.journal(3).count("has gone back in time") > 5, 120, 1)

        self.operator(COLLECT)
        self.assertIn("/brokers/topics/later", self.operator(PREVIEW))
        self.assertIn("Recovered", self.operator(PREVIEW.strip() + " --execute"))

        c.wait_for("all have restarted", lambda: all(
            "has rebuilt ZooKeeper since" in self.journal(i) for i in self.cluster.ids), 120, 1)
        self.wait_in_sync()
        self.assertEqual([self.show(i, "ActiveState", BROKER) for i in self.cluster.ids], ["active"] * 3)
        self.assertEqual(self.kcat("-Ceq"), "record\n" * 100)


if __name__ == "__main__":
    unittest.main()
