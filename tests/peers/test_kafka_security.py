"""Stepdown and Apache Kafka 3.9 in one secured cluster share users and ACLs through ZooKeeper."""

import unittest

import cluster as c
from access_table import CLIENT_APIS, DESCRIBE, NO_TOPIC, TOPIC, Session
from harness import ClusterCase
from kafka_peer import KafkaBroker
from kafka_wire import batch
from secure_cluster import SecureCluster, jaas

TIER = "monthly"


class MixedAndSecure(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def start_kafka(self):
        cl, kafka = self.cluster, KafkaBroker(self.cluster, 2)
        store, address = self.dir / "kafka.pem", f"127.0.0.1:{c.free_port()}"
        store.write_text("".join(path.read_text() for path in cl.ca.issue("kafka")))
        kafka.configure({
            "listeners": f"SASL_SSL://127.0.0.1:{c.free_port()},SASL_PLAINTEXT://{address}",
            "inter.broker.listener.name": "SASL_SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": store,
            "ssl.truststore.type": "PEM", "ssl.truststore.location": cl.ca.cert,
            "sasl.enabled.mechanisms": "SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": jaas("broker", "SCRAM-SHA-512"),
            "listener.name.sasl_plaintext.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas("broker", users=("admin", "alice")),
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
            "super.users": "User:broker;User:admin"})
        self.addCleanup(kafka.kill)
        kafka.start()
        return address

    def test_replication_and_acl_changes_work_in_both_directions(self):
        addresses = [self.cluster.address("SASL_PLAINTEXT"), self.start_kafka()]
        self.place("t", [[1, 2]])
        self.place("u", [[2, 1]])
        admins, alices = ([self.enterContext(Session(a, user)) for a in addresses] for user in ("admin", "alice"))
        for admin, topic in zip(admins, "tu", strict=True):
            c.wait_for("both store a record", lambda a=admin, t=topic: a.produce(t, batch())["error"] == 0)
        describe = CLIENT_APIS["Metadata"]._replace(path="[isisisisi[")

        def expect(error):
            for alice in alices:
                alice.wait(describe, error)

        for creator, deleter in (admins, admins[::-1]):
            creator.change_acls("CreateAcls", "alice", (TOPIC, DESCRIBE))
            expect(0)
            deleter.change_acls("DeleteAcls", "alice", (TOPIC, DESCRIBE))
            expect(NO_TOPIC)
        self.cluster.allow("alice", "Read", "--topic", "t", "--prefixed")
        expect(0)


if __name__ == "__main__":
    unittest.main()
