"""docs/operating/migration.md: a loaded Kafka 3.9 cluster becomes a Stepdown cluster, and goes back."""

import json
import shutil
import subprocess
import sys
import tempfile
import unittest

import cluster as c

sys.path.extend(str(c.ROOT / "tests" / folder) for folder in ("faults", "soak"))

import kafka_wire as k
import subjects as s
import txn_link as t
from certificates import Authority
from clients.quota_link import is_throttled
from harness import PATIENT
from kafka_link import Link
from kafka_peer import KafkaBroker, jars
from secure_cluster import jaas, password, write_properties
from stock_kafka import in_parallel, metadata
from transactions import Transactions
from workloads import Commits, Stream

TIER = "release"
SCRAM = "SCRAM-SHA-512"
IDS = (1, 2, 3)


class KafkaCluster(c.Cluster):
    """Brokers replicate with SCRAM. The anonymous clients of the other listener depend on ACLs."""

    def launch(self):
        self.dir.mkdir(parents=True, exist_ok=True)
        self.start_zookeeper()
        self.ca = Authority(self.dir)
        (self.dir / "store.pem").write_text("".join(path.read_text() for path in self.ca.issue("broker")))
        self.brokers = [KafkaBroker(self, i) for i in IDS]
        for broker in self.brokers:
            self.configure(broker)
        in_parallel(self.add_user, ("broker", "alice"))
        for broker in self.brokers:
            broker.start(wait=False)
        for broker in self.brokers:
            broker.wait_running(180)

    def configure(self, broker):
        ports = {name: c.free_port() for name in ("kafka", "sasl", "ssl", "admin")}
        broker.configure(PATIENT | {
            "listeners": f"PLAINTEXT://127.0.0.1:{ports['kafka']},SASL_PLAINTEXT://127.0.0.1:{ports['sasl']},"
                         f"SSL://127.0.0.1:{ports['ssl']}",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.dir / "store.pem", "ssl.client.auth": "required",
            "ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca.cert,
            "ssl.principal.mapping.rules": "RULE:^CN=([^,]+)$/$1/L,DEFAULT",
            "admin.listener": f"127.0.0.1:{ports['admin']}", "broker.rack": f"zone-{broker.id}",
            "admin.token.file": self.token_file(),
            "inter.broker.listener.name": "SASL_PLAINTEXT", "sasl.enabled.mechanisms": SCRAM,
            "sasl.mechanism.inter.broker.protocol": SCRAM,
            "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": jaas("broker", SCRAM),
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:broker",
            "allow.everyone.if.no.acl.found": "true", "min.insync.replicas": 2,
            "offsets.topic.replication.factor": 3, "offsets.topic.num.partitions": 3,
            "transaction.state.log.num.partitions": 3, "log.retention.hours": 1,
            "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0, "log.cleaner.enable": "true",
            "log.cleaner.backoff.ms": 500, "log.cleaner.dedupe.buffer.size": 1 << 21,
            "log.index.size.max.bytes": 65536})
        (broker.dir / "ports.json").write_text(json.dumps(ports))

    def tool(self, main_class, *args):
        subprocess.run(["java", *KafkaBroker.jvm, "-cp", f"{jars()}/*", main_class, *args], capture_output=True,
                       timeout=180, check=True)

    def add_user(self, name):
        self.tool("kafka.admin.ConfigCommand", "--zookeeper", self.zookeeper, "--alter", "--entity-type", "users",
                  "--entity-name", name, "--add-config", f"{SCRAM}=[password={password(name)}]")

    def create_topic(self, name, partitions, replicas, **config):
        settings = [f"--config={key.replace('_', '.')}={value}" for key, value in config.items()]
        c.wait_for(f"{name} is created", lambda: self.client(
            "topics", "create", name, "--partitions", partitions, "--replication-factor", replicas, *settings,
            "--bootstrap", self.bootstrap).returncode == 0)
        c.wait_for(f"{name} is known", lambda: all((name, partitions - 1) in metadata(b) for b in self.brokers))

    def wait_balanced(self):
        """Every broker is in sync and leads its share, so that each one serves from its own logs."""
        def balanced():
            self.client("preferred-election", "--bootstrap", self.bootstrap)
            try:
                views = [metadata(b).values() for b in self.brokers]
            except EOFError:
                return False  # Stepdown lists no topics until the controller has sent it all of them
            return all(v and all(len(p["isr"]) == 3 and p["leader"] == p["replicas"][0] for p in v) for v in views)

        c.wait_for("the cluster is in sync and balanced", balanced, 180, 0.3)

    def replace(self, broker_id, kind):
        old, new = self[broker_id], kind(self, broker_id)
        properties = old.dir / "broker.properties"
        subprocess.run([self.build / "broker/stepdown-broker", "--check-config", "--config", properties],
                       capture_output=True, timeout=60, check=True)
        old.stop(180)
        self.brokers[self.brokers.index(old)] = new
        new.start() if kind is KafkaBroker else new.start(config=properties)
        self.wait_balanced()


class Migration(unittest.TestCase):
    def setUp(self):
        self.cluster = cl = KafkaCluster(tempfile.mkdtemp(prefix="stepdown-migration-"))
        self.addCleanup(shutil.rmtree, cl.dir)
        self.addCleanup(cl.down)
        cl.launch()
        cl.tool("kafka.admin.ConfigCommand", "--bootstrap-server", cl.bootstrap, "--alter", "--broker-defaults",
                "--add-config", "log.retention.ms=-1")
        for name, config in (("old", {}), ("history", {"segment_ms": 1}), ("private", {}), ("public", {}),
                             ("table", {"cleanup_policy": "compact", "segment_ms": 1, "min_cleanable_dirty_ratio": 0})):
            cl.create_topic(name, 3, 3, **config)
        cl.tool("kafka.admin.AclCommand", "--bootstrap-server", cl.bootstrap, "--add", "--allow-principal",
                "User:alice", "--operation", "All", "--topic", "private",
                "--allow-principal", f"User:{s.JAVA_SPELLING}")
        cl.tool("kafka.admin.AclCommand", "--bootstrap-server", cl.bootstrap, "--add", "--allow-principal", "User:*",
                "--deny-principal", f"User:{s.JAVA_SPELLING}", "--operation", "All", "--topic", "public")
        cl.tool("kafka.admin.ConfigCommand", "--bootstrap-server", cl.bootstrap, "--alter", "--user-defaults",
                "--client", "set on Kafka", "--add-config", "producer_byte_rate=10")
        self.limited = ["set on Kafka"]
        cl.wait_balanced()
        for partition in range(3):
            with Link(t.leader(cl, "old", partition), 60) as link:
                self.assertEqual(link.produce("old", k.batch([b"1970"]), partition=partition)["error"], 0)
        self.workloads = [workload(cl) for workload in (Stream, Commits, Transactions)]
        for workload in self.workloads:
            self.addCleanup(workload.close)
            workload.start()
        self.producer, self.history = t.Producer(cl, "spanning"), []
        self.assertEqual(self.producer.init(), 0)

    def send_everywhere(self, value):
        for partition in range(3):
            self.assertEqual([self.producer.send("history", value, partition),
                              self.producer.send("table", value, partition, b"key")], [0, 0])

    def check_logs(self):
        for partition in range(3):
            t.wait_committed(self.cluster, "history", self.history, partition)
            self.assertEqual(t.read_committed(self.cluster, "old", partition), [b"1970"])
            c.wait_for("the table is compacted", lambda p=partition: t.read_committed(self.cluster, "table", p)
                       == self.history[-1:])

    def check_security_and_racks(self, broker):
        with Link(broker, 60) as link:
            self.assertEqual(link.metadata(["private"])["topics"][0]["error"], 29)
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": SCRAM, "sasl.username": "alice",
                 "sasl.password": password("alice")}
        r = self.cluster.client("topics", "describe", "private", "--bootstrap", f"127.0.0.1:{broker.settings['sasl']}",
                                "--command-config", write_properties(self.cluster.dir / "alice.properties", login))
        self.assertEqual(r.returncode, 0, r.stderr)
        name = f"placed-{len(self.history)}"
        self.cluster.create_topic(name, 1, 3)  # Kafka's controller rejects this if a broker has no rack

    def check_certificates(self, broker):
        ca, address = self.cluster.ca, f"127.0.0.1:{broker.settings['ssl']}"
        for certificate, errors in ((s.issue(ca, s.WITH_EMAIL), [0, 29]), (ca.issue("Alice"), [0, 0]),
                                    (ca.issue("Bob"), [29, 0])):
            self.assertEqual([s.topic_error(name, address, ca, certificate) for name in ("private", "public")], errors)

    def check_quotas(self, broker):
        """Each step adds a quota, which all later steps must still apply."""
        self.limited.append(f"step {len(self.history)}")
        self.cluster.client("configs", "alter", "--client", self.limited[-1], "--add-config", "producer_byte_rate=10",
                            "--bootstrap", broker.address, check=True)
        leader = t.leader(self.cluster, "public", 0)
        for client_id in self.limited:
            c.wait_for(f"{client_id} is throttled", lambda name=client_id: is_throttled(leader, name, "public"))
        self.assertFalse(is_throttled(leader, "unlimited", "public"))

    def test_nothing_is_lost_there_or_back(self):
        for kind in (c.Broker, KafkaBroker):
            for broker_id in IDS:
                value = f"{kind.__name__} {broker_id}".encode()
                self.send_everywhere(value)
                self.cluster.replace(broker_id, kind)
                self.assertEqual(self.producer.end(True), 0)
                self.history.append(value)
                self.send_everywhere(b"aborted")
                self.assertEqual(self.producer.end(False), 0)
                self.check_logs()
                self.check_security_and_racks(self.cluster[broker_id])
                self.check_certificates(self.cluster[broker_id])
                self.check_quotas(self.cluster[broker_id])
                for workload in self.workloads:
                    workload.expect_progress()
                    workload.on_healthy()
        for workload in self.workloads:
            workload.verify()
        print("migration:", *(f"{w.topic}={w.acked} lost={w.lost}" for w in self.workloads))


if __name__ == "__main__":
    unittest.main()
