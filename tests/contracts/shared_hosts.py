"""Reboots of hosts that run more than one broker, or a ZooKeeper server: the same cases for both drivers.

Hosts 1 to 3 run brokers 1 to 3. Brokers 4 and 5 are the second brokers of hosts 1 and 2.
"""

from __future__ import annotations

import json
import shutil
import tempfile
import unittest
from pathlib import Path
from typing import Any

import cluster as c
from host_cluster import run

SECOND = {1: 4, 2: 5}
ENSEMBLE = ",".join(f"10.77.0.{10 + i}:2181" for i in (1, 2, 3))
ZOOKEEPER_UNIT = """[Service]
ExecStart=/usr/bin/java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp /usr/share/java/zookeeper.jar \\
    org.apache.zookeeper.server.quorum.QuorumPeerMain /etc/zoo.cfg
SuccessExitStatus=143
"""


def install_zookeeper(cluster: Any, host: int) -> None:
    root = cluster.root(host)
    servers = "".join(f"server.{i}={cluster.address(i)}:2888:3888\n" for i in cluster.ids)
    (root / "etc/zoo.cfg").write_text(
        "dataDir=/var/lib/zk\nclientPort=2181\ntickTime=2000\ninitLimit=5\nsyncLimit=5\nadmin.enableServer=false\n"
        + servers)
    unit = root / "etc/systemd/system/zookeeper.service"
    cluster.exec(host, "systemctl", "unmask", unit.name)
    unit.write_text(ZOOKEEPER_UNIT)
    cluster.exec(host, "systemctl", "daemon-reload")
    cluster.exec(host, "sh", "-ec", f"mkdir /var/lib/zk; echo {host} >/var/lib/zk/myid; systemctl start zookeeper")


class SharedHosts(unittest.TestCase):
    """A subclass sets these, and its cluster has overview(), record(host, unit) and doctor(host)."""

    make_cluster: Any
    units: dict[int, list[str]]  # of each host's brokers
    services: tuple[str, ...] = ()  # that every host runs besides
    cluster: Any

    @classmethod
    def setUpClass(cls) -> None:
        directory = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.cluster = cls.make_cluster(directory, c.find_build())
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.addClassCleanup(cls.cluster.down)
        cls.cluster.up()

    def setUp(self) -> None:
        self.restore()

    def restore(self) -> None:
        def settled() -> bool:
            for host in self.cluster.ids:
                self.start_host(host)
            v = self.cluster.overview()
            is_complete = len(v.get("brokers", ())) == sum(map(len, self.units.values()))
            return is_complete and (v["under_replicated"], v["offline"], v["slot_holders"]) == (0, 0, [])

        c.wait_for("all brokers are in sync", settled, 400, 2)

    def start_host(self, host: int) -> None:
        if self.is_off(host):
            self.cluster.hosts("boot", f"h{host}")
        # This job mode does not cancel a reboot.
        self.cluster.exec(host, "systemctl", "start", "--no-block", "--job-mode=fail", *self.services,
                          *self.units[host], check=False)

    def topic(self, replicas: str) -> None:
        name = self.id().rpartition(".")[2]
        command = [self.cluster.build / "sidecar/cli/stepdown", "topics"]
        run(*command, "create", name, "--replica-assignment-list", replicas, "--bootstrap", self.cluster.bootstrap)
        self.addCleanup(run, *command, "delete", name, "--bootstrap", self.cluster.bootstrap)
        self.addCleanup(self.restore)
        self.restore()

    def is_off(self, host: int) -> bool:
        return bool(self.cluster.hosts("is-off", f"h{host}", check=False).returncode == 0)

    def reboot(self, host: int) -> None:
        self.cluster.exec(host, "systemctl", "reboot", check=False)

    def status(self, host: int, unit: str) -> str:
        return str(self.cluster.exec(host, "systemctl", "show", "-P", "StatusText", unit, check=False).stdout)

    def await_status(self, host: int, text: str, units: list[str] | None = None) -> None:
        for unit in units or self.units[host]:
            try:
                c.wait_for(f"{unit} reports {text}", lambda u=unit: text in self.status(host, u), 120, 0.5)
            except c.ClusterError as error:
                self.fail(f"{error}: {self.status(host, unit)}")

    def gaps_after_reboot(self, host: int) -> list[str | None]:
        try:
            c.wait_for(f"host {host} is off", lambda: self.is_off(host), 180, 0.5)
        except c.ClusterError as error:
            self.fail(f"{error}: {[self.status(host, unit) for unit in self.units[host]]}")
        return [self.cluster.record(host, unit)["gap"] for unit in self.units[host]]

    def finding(self, host: int, name: str) -> dict[str, str]:
        report = json.loads(self.cluster.doctor(host).stdout)
        return next((f for f in report["findings"] if f["name"] == name), {})


class TwoBrokers(SharedHosts):
    def test_two_hosts_that_reboot_together_take_turns(self) -> None:
        self.topic("1:2:3,4:5:3,2:4:3,5:1:3")
        self.assertIn("nodes 1, 4 can stop together", self.finding(1, "shared_host")["message"])
        self.reboot(1)
        self.reboot(2)
        first = c.wait_for("a host is off", lambda: next(filter(self.is_off, SECOND), None), 180, 0.5)
        second = 3 - first
        self.assertEqual(self.gaps_after_reboot(first), [None, None])
        self.await_status(second, "Waiting for the drain slot")
        self.start_host(first)
        self.assertEqual(self.gaps_after_reboot(second), [None, None])

    def test_a_broker_waits_for_the_replicas_of_its_neighbour(self) -> None:
        self.topic("1:2:3,4:5:3")
        self.cluster.exec(2, "systemctl", "kill", "--signal=KILL", self.units[2][1])
        c.wait_for("broker 5 is offline", lambda: self.cluster.overview().get("under_replicated"), interval=0.5)
        self.reboot(1)
        self.await_status(1, "its_neighbour,1] below_min_isr")
        self.assertEqual(self.cluster.overview()["slot_holders"], [])
        self.start_host(2)
        self.assertEqual(self.gaps_after_reboot(1), [None, None])

    def test_a_reboot_ends_the_wait_for_a_neighbour_that_has_stopped(self) -> None:
        self.topic("1:2:3,4:5:3")
        first, second = self.units[1]
        self.cluster.exec(1, "systemctl", "stop", second)
        self.cluster.exec(1, "systemctl", "stop", "--no-block", first)
        self.await_status(1, "held by broker 4 (down", [first])
        self.reboot(1)
        self.assertEqual(self.gaps_after_reboot(1), [None, None])

    def test_a_host_that_can_never_stop_safely_reports_the_gap(self) -> None:
        self.topic("1:4:3,4:1:2")
        self.assertEqual(self.finding(1, "shared_host")["result"], "failed")
        self.reboot(1)
        self.assertEqual(self.gaps_after_reboot(1), ["too_few_replicas"] * 2)

    def test_the_doctor_fails_during_a_cluster_shutdown(self) -> None:
        self.cluster.exec(3, "stepdown", "drain", "--cluster-shutdown")
        during = self.finding(1, "cluster_shutdown")
        self.cluster.exec(3, "stepdown", "drain", "--undo")
        self.assertEqual(during["result"], "failed")
        self.assertIn("stepdown drain --undo", during["fix"])
        c.wait_for("the shutdown has ended", lambda: not self.finding(1, "cluster_shutdown"), interval=1)


class LocalZooKeeper(SharedHosts):
    services = ("zookeeper",)

    def await_servers(self, hosts: list[int]) -> None:
        def serves(host: int) -> bool:
            ask = "exec 3<>/dev/tcp/127.0.0.1/2181; echo srvr >&3; timeout 10 cat <&3"
            return "Mode: " in self.cluster.exec(host, "bash", "-c", ask, check=False).stdout

        c.wait_for(f"ZooKeeper serves on hosts {hosts}", lambda: all(map(serves, hosts)), 300, 1)

    def restore(self) -> None:
        """Brokers need only two servers, so they can be in sync before that of a rebooted host has joined."""
        super().restore()
        self.await_servers(list(self.cluster.ids))

    def stop_zookeeper(self, host: int) -> None:
        self.cluster.exec(host, "systemctl", "stop", "zookeeper")
        self.await_servers([other for other in self.cluster.ids if other != host])

    def test_a_reboot_waits_for_zookeepers_quorum(self) -> None:
        self.topic("1:2:3")
        self.assertEqual(self.finding(3, "shared_host")["result"], "ok")
        self.stop_zookeeper(2)
        self.reboot(3)
        self.await_status(3, "ZooKeeper needs 2 of its 3 voting servers, and 1 would remain")
        self.start_host(2)
        self.assertEqual(self.gaps_after_reboot(3), [None])

    def test_the_command_before_a_reboot_waits_for_it_too(self) -> None:
        self.stop_zookeeper(2)
        self.cluster.exec(3, "systemd-run", "sh", "-c",
                          "stepdown drain --wait --restart --before-stop && systemctl reboot")
        self.await_status(3, "and 1 would remain", ["stepdown-sidecar"])
        self.start_host(2)
        self.assertEqual(self.gaps_after_reboot(3), [None])

    def test_the_host_whose_server_is_down_may_reboot(self) -> None:
        self.stop_zookeeper(3)
        self.reboot(3)
        self.assertEqual(self.gaps_after_reboot(3), [None])
