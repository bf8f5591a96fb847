"""Reboots of hosts that run two Apache Kafka nodes, or a broker and a ZooKeeper server."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

import cluster as c
import shared_hosts
from kafka_hosts import JAVA, UNIT, KafkaHosts
from secure_cluster import write_properties
from shared_hosts import ENSEMBLE, SECOND, install_zookeeper
from stock_kafka import CLUSTER_ID, SETTINGS, in_parallel, jars

TIER = "monthly"


class Protected(KafkaHosts):
    def up(self) -> None:
        super().up()
        in_parallel(self.add_sidecar, self.ids)
        c.wait_for("the slot's topic exists", lambda: self.overview().get("topics"), interval=0.5)

    def overview(self) -> Any:
        return self.query("cluster")

    def record(self, host: int, unit: str) -> Any:
        return self.result(host, unit)

    def doctor(self, host: int) -> Any:
        return self.exec(host, "stepdown", "doctor", "kafka", "--json", check=False)


class FiveNodes(Protected):
    def up(self) -> None:
        super().up()
        in_parallel(self.add_second_broker, list(SECOND))
        c.wait_for("five brokers are online", lambda: len(self.overview().get("brokers", ())) == 5, 300, 1)
        for host in SECOND:
            self.exec(host, "stepdown", "protect", "second")

    def add_second_broker(self, host: int) -> None:
        listener = f"PLAINTEXT://{self.address(host)}:9094"
        write_properties(self.root(host) / "etc/kafka/second.properties", self.settings(host) | {
            "node.id": SECOND[host], "process.roles": "broker", "log.dirs": "/var/lib/kafka/second",
            "listeners": listener, "advertised.listeners": listener})
        (self.root(host) / "etc/systemd/system/second.service").write_text(
            UNIT.replace("server.properties", "second.properties"))
        self.exec(host, "setpriv", "--reuid=kafka", "--regid=kafka", "--clear-groups", *JAVA,
                  "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", "/etc/kafka/second.properties")
        self.exec(host, "systemctl", "start", "second")


class WithZooKeeper(Protected):
    def add_programs(self, image: Path) -> None:
        super().add_programs(image)
        shutil.copytree(jars("3.9"), image / "opt/kafka-3.9")

    def install_kafka(self, i: int) -> None:
        install_zookeeper(self, i)
        (self.root(i) / "etc/kafka").mkdir()
        write_properties(self.root(i) / "etc/kafka/server.properties", SETTINGS | {
            "broker.id": i, "listeners": f"PLAINTEXT://{self.address(i)}:9092", "log.dirs": "/var/lib/kafka/data",
            "zookeeper.connect": ENSEMBLE, "zookeeper.connection.timeout.ms": 120000})
        (self.root(i) / "etc/systemd/system/kafka.service").write_text(UNIT.replace("/opt/kafka/", "/opt/kafka-3.9/"))
        self.exec(i, "sh", "-ec", "id kafka || useradd --system kafka; systemctl start kafka")


class KRaft(shared_hosts.TwoBrokers):
    make_cluster = FiveNodes
    units = {1: ["kafka", "second"], 2: ["kafka", "second"], 3: ["kafka"]}


class ZooKeeper(shared_hosts.LocalZooKeeper):
    make_cluster = WithZooKeeper
    units = {host: ["kafka"] for host in (1, 2, 3)}


class HungMajority(shared_hosts.SharedHosts):
    make_cluster = Protected
    units = ZooKeeper.units

    def test_the_restarts_of_two_hung_nodes_of_three_go_ahead(self) -> None:
        self.topic("1:2:3")
        for host in (1, 2):
            self.cluster.exec(host, "systemctl", "kill", "--signal=STOP", "--kill-who=main", "kafka")
        for host in (1, 2):
            self.cluster.exec(host, "systemctl", "restart", "--no-block", "kafka")
        # systemd continues a process that it terminates, so the second node may then get a regular verdict.
        records = [c.wait_for("it stops", lambda h=host: self.cluster.result(h), 300, 0.5) for host in (1, 2)]
        self.assertLess(max(r["seconds"] for r in records), 120, records)
