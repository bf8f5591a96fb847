"""Reboots of hosts that run two Stepdown brokers and a ZooKeeper server."""

from __future__ import annotations

import json
import unittest
from pathlib import Path
from typing import Any

import shared_hosts
from host_cluster import HOSTS, HostsCluster, run
from shared_hosts import ENSEMBLE, SECOND, install_zookeeper

FIRST_UNIT, SECOND_UNIT = "stepdown-broker", "second-broker"
# The hook's file is not named sidecar*.yaml, so only its address shows the broker to its neighbour.
DROP_IN = """
[Service]
ExecStart=
ExecStart=/usr/sbin/stepdown-broker --config /etc/stepdown/second-broker.yaml
ExecStop=
ExecStop=/usr/bin/stepdown drain --wait --config /etc/stepdown/second-hook.yaml
ExecStopPost=
Restart=no
StateDirectory=second-broker
RuntimeDirectory=
"""


class Cluster(HostsCluster):
    def __init__(self, directory: Path, build: Path) -> None:
        super().__init__(directory, build, 3, {"min.insync.replicas": 2, "controlled.shutdown.retry.backoff.ms": 1000})

    def _configure(self, i: int) -> None:
        self.zookeeper = ENSEMBLE
        install_zookeeper(self, i)
        super()._configure(i)
        if i not in SECOND:
            return
        etc = self.root(i) / "etc/stepdown"
        broker = (etc / "broker.yaml").read_text().replace(f"broker.id: {i}", f"broker.id: {SECOND[i]}")
        (etc / "second-broker.yaml").write_text(
            broker.replace(":9092", ":9094").replace(":9644", ":9645").replace(FIRST_UNIT, SECOND_UNIT))
        (etc / "second-hook.yaml").write_text(
            f"admin.endpoints: http://{self.address(i)}:9645\ncontrol.socket: /run/none\n"
            f"broker.unit: {SECOND_UNIT}.service\nresult.file: /var/lib/{SECOND_UNIT}/last-stop.json\n")
        unit = next((self.dir / "image").rglob(f"{FIRST_UNIT}.service")).read_text()
        (self.root(i) / f"etc/systemd/system/{SECOND_UNIT}.service").write_text(unit + DROP_IN)

    def overview(self) -> Any:
        return self.get("/v1/cluster") or {}

    def record(self, host: int, unit: str) -> Any:
        return json.loads((self.root(host) / "var/lib" / unit / "last-stop.json").read_text())

    def doctor(self, host: int) -> Any:
        return self.exec(host, "stepdown", "doctor", "--json", check=False)


@unittest.skipIf(run(HOSTS, "check", check=False).returncode, "no test hosts can be booted here")
class Reboot(shared_hosts.TwoBrokers, shared_hosts.LocalZooKeeper):
    make_cluster = Cluster
    units = {1: [FIRST_UNIT, SECOND_UNIT], 2: [FIRST_UNIT, SECOND_UNIT], 3: [FIRST_UNIT]}

    def test_a_leader_whose_replicas_are_all_on_the_host_does_not_hold_it_up(self) -> None:
        self.topic("1:4,4:1")
        self.reboot(1)
        self.assertEqual(self.gaps_after_reboot(1), ["too_few_replicas"] * 2)

    def test_a_local_server_counts_although_the_brokers_do_not_list_it(self) -> None:
        for host, units in self.units.items():
            for path in (self.cluster.root(host) / "etc/stepdown").glob("*broker.yaml"):
                self.addCleanup(path.write_text, path.read_text())
                path.write_text(path.read_text().replace(ENSEMBLE, ENSEMBLE.rpartition(",")[0]))
            self.cluster.exec(host, "systemctl", "restart", *units)
        self.restore()
        message = self.finding(3, "shared_host")["message"]
        self.doCleanups()
        for host, units in self.units.items():
            self.cluster.exec(host, "systemctl", "restart", *units)
        self.assertIn("needs 2 of its 3 voting servers", message)
