"""The procedures of docs/operating/hosts-by-hand.md, under load."""

import os
import signal
import unittest
from types import SimpleNamespace
from unittest import mock

import cluster as c
from certificates import Authority
from harness import ClusterCase, Load
from secure_cluster import jaas, password, reconfigure, write_properties


class Securing(ClusterCase):
    sidecars = False

    def roll(self, load, changes):
        for broker in self.cluster.brokers:
            self.assertEqual(broker.stop(), 0)
            reconfigure(broker, changes(broker))
            self.start_stopped()
            load.wait_acked(200)

    def reload(self):
        for broker in self.cluster.brokers:
            before = broker.log.count('"reloaded"')
            broker.signal(signal.SIGHUP)
            c.wait_for("it reloads", lambda broker=broker, before=before: broker.log.count('"reloaded"') > before)

    def assert_unharmed(self, load):
        totals = load.finish()
        self.assertEqual([totals[harm] for harm in ("lost", "failed", "out_of_order", "duplicated")], [0] * 4)

    def test_securing_a_running_cluster_and_replacing_its_ca_lose_nothing(self):
        cl, old, new = self.cluster, Authority(self.dir, "old"), Authority(self.dir, "new")
        trusted, both = self.dir / "trusted.pem", self.dir / "both.pem"
        trusted.write_text(old.cert.read_text())
        both.write_text(old.cert.read_text() + new.cert.read_text())
        cert, key = old.issue("broker")
        secure = {broker: f"127.0.0.1:{c.free_port()}" for broker in cl.brokers}
        (self.dir / "password").write_text(password("broker"))
        cl.client("users", "set", "broker", "--password-file", self.dir / "password", "--bootstrap", cl.bootstrap,
                  check=True)
        for topic in ("before", "after"):
            cl.create_topic(topic, 6, 3, min_insync_replicas=2)
        with Load(cl, "before", 6, 600) as load:
            self.roll(load, lambda b: {
                "listeners": f"PLAINTEXT://{b.address}, SASL_SSL://{secure[b]}",
                "inter.broker.accepted.listener.names": "PLAINTEXT,SASL_SSL",
                "ssl.certificate.location": str(cert), "ssl.key.location": str(key),
                "ssl.truststore.location": str(trusted), "sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN",
                "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
                "sasl.jaas.config": jaas("broker", users=["app"]),
                "authorizer.class.name": "AclAuthorizer", "super.users": "User:broker;User:ANONYMOUS"})
            cl.client("acls", "add", "--principal", "User:app", "--operation", "Read,Write", "--topic", "after",
                      "--group", "*", "--bootstrap", cl.bootstrap, check=True)
            self.roll(load, lambda _: {"inter.broker.listener.name": "SASL_SSL"})
            self.assert_unharmed(load)
        app = write_properties(self.dir / "app.properties", {
            "security.protocol": "SASL_SSL", "ssl.ca.location": both, "sasl.mechanism": "PLAIN",
            "sasl.username": "app", "sasl.password": password("app")})
        self.enterContext(mock.patch.dict(os.environ, STEPDOWN_COMMAND_CONFIG=str(app)))
        secured = SimpleNamespace(dir=cl.dir, build=cl.build, bootstrap=",".join(secure.values()))
        with Load(secured, "after", 6, 600) as load:
            trusted.write_text(both.read_text())
            self.reload()
            new.issue("broker")
            self.reload()
            trusted.write_text(new.cert.read_text())
            self.reload()
            self.roll(load, lambda b: {"listeners": f"SASL_SSL://{secure[b]}", "super.users": "User:broker",
                                       "inter.broker.accepted.listener.names": None})
            self.assert_unharmed(load)


if __name__ == "__main__":
    unittest.main()
