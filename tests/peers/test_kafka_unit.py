"""L12: Apache Kafka's broker under a unit of its own, on a booted systemd host: with our drop-in its stop drains first."""

import shutil
import unittest

import cluster as c
import kafka_peer
from existing_unit import ExistingUnit
from hosts_case import HostsCase

TIER = "monthly"


class KafkaUnit(ExistingUnit, HostsCase):
    command = "/usr/bin/java -Xmx384m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dlog4j.configuration=file:/etc/kafka/log4j.properties -cp /opt/kafka/* kafka.Kafka /etc/kafka/server.properties"

    @classmethod
    def setUpClass(cls):
        try:
            cls.jars = kafka_peer.jars()
        except kafka_peer.Missing as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()

    def wait_in_sync(self):
        """Kafka has no admin listener, so only the controller can report on it."""
        if self.show(2, "ActiveState", "kafka") != "active":
            super().wait_in_sync()
            return

        def settled():
            v = self.view()
            kafkas = [b["id"] for b in v["brokers"] if not b["admin"]]
            return kafkas == [2] and not v["under_replicated"] and not v["offline"]

        c.wait_for("Kafka is in every ISR", settled, interval=0.1)

    def tearDown(self):
        """Kafka took over a Stepdown broker's address, so followers sent it their old fetch session ids."""
        journal = self.journal(2, "kafka")
        self.assertIn("started (kafka.server.KafkaServer)", journal)
        self.assertNotIn("IndexOutOfBoundsException", journal)

    def configure(self, root):
        settings = {
            "broker.id": 2,
            "listeners": f"PLAINTEXT://{self.cluster.address(2)}:9092",
            "log.dirs": "/var/lib/kafka/data",
            "zookeeper.connect": self.cluster.zookeeper,
            "zookeeper.session.timeout.ms": 6000,
            "inter.broker.protocol.version": "3.9",
            "auto.leader.rebalance.enable": "false",
        }
        shutil.copytree(self.jars, root / "opt/kafka")
        (root / "etc/kafka").mkdir(exist_ok=True)
        (root / "etc/kafka/log4j.properties").write_text(kafka_peer.LOG4J)
        (root / "etc/kafka/server.properties").write_text("".join(f"{k}={v}\n" for k, v in settings.items()))


if __name__ == "__main__":
    unittest.main()
