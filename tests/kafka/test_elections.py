"""Which leaders Stepdown moves in Apache Kafka 4.4, whose own rebalance runs every few seconds."""

import contextlib
import json
import re
import signal
import subprocess
import unittest

import cluster as c
import jvm_threads
import kafka_wire
from fakes.fake_nodes import TOKEN, FakeNodes
from kafka_link import Link
from kafka_load import KafkaLoad
from secure_cluster import jaas, write_properties
from stock_kafka import SLOT_TOPIC, StockKafka, StockKafkaCase, in_parallel, metadata, result_of

TIER = "release"
AUDIT = re.compile(r"Principal = User:sidecar is \w+ operation = (\w+) .* on resource = (\S+) for request = (\w+)")


class Audited(StockKafka):
    """The sidecars are super users, as after `stepdown protect`, so no ACL holds them back."""

    java_options = ("-Dorg.slf4j.simpleLogger.log.kafka.authorizer.logger=debug",)

    def kafka_settings(self, node):
        ports = node.settings
        return {
            "listeners": f"CLIENT://{node.address},CONTROLLER://127.0.0.1:{ports['controller']},"
                         f"LOGIN://127.0.0.1:{ports['other']}",
            "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.login.plain.sasl.jaas.config": jaas("sidecar", "PLAIN", ("sidecar",)),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;User:sidecar",
            "leader.imbalance.check.interval.seconds": 300,  # a quick rebalance would leave nothing to elect
        }


class NewInstallation(StockKafkaCase):
    cluster_class = Audited

    def sidecar_settings(self, node):
        login = write_properties(node.dir / "client.properties", {
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.jaas.config": jaas("sidecar", "PLAIN")})
        nodes = sorted(self.cluster.brokers, key=lambda other: other is not node)
        return {"client.properties": str(login),
                                   "bootstrap.servers": ",".join(f"127.0.0.1:{n.settings['other']}" for n in nodes)}

    def evict(self, node):
        home, address = self.cluster.dir / "gate", f"127.0.0.1:{c.free_port()}"
        home.mkdir()
        api = self.enterContext(contextlib.closing(FakeNodes(home, 3)))
        (home / "gate.yaml").write_text(json.dumps(api.settings | self.sidecar_settings(node) | {
            "broker.kind": "kafka", "broker.unit": "", "control.socket": home / "socket", "state.dir": home,
            "gate.listener": address, "gate.token.file": home / "token", "gate.namespace": "prod",
            "gate.selector": "app=k", "gate.id.names": "k=0"}, default=str))
        gate = self.enterContext(subprocess.Popen([node.build / "sidecar/stepdown-sidecar", "--config",
                                                   home / "gate.yaml"]))
        self.addCleanup(gate.kill)

        def is_admitted():
            with contextlib.suppress(OSError):
                return api.evict(f"https://{address}/v1/admissions/{TOKEN}", node.id)["allowed"]
            return False

        c.wait_for("the eviction is admitted", is_admitted, 120, 0.5)
        node.stop()
        node.start_unit()

    def changes(self):
        """The resources and requests that Kafka's authorizer has logged, except those that only describe."""
        text = "".join(log.read_text() for node in self.cluster.brokers for log in node.dir.glob("*.log"))
        return {(resource, request) for operation, resource, request in AUDIT.findall(text)
                if not operation.upper().startswith("DESCRIBE")}

    def test_restarts_and_an_eviction_change_only_the_slots_topic(self):
        nodes = self.cluster.brokers
        records = in_parallel(lambda node: node.restart_unit(), nodes)
        self.assertEqual([record["verdict"] for record in records], ["cleared"] * 3)
        self.cluster.wait_idle()
        self.evict(nodes[0])
        self.cluster.wait_idle()
        # Kafka authorizes a super user's CreateTopics on the cluster, so the topics show what it has created.
        changes = self.changes() - {("Cluster:LITERAL:kafka-cluster", "CreateTopics")}
        self.assertEqual({resource for resource, _ in changes}, {f"Topic:LITERAL:{SLOT_TOPIC}"}, changes)
        self.assertEqual({topic for topic, _ in metadata(nodes[0])}, {"orders", SLOT_TOPIC})

        self.succeed(nodes[1].stepdown("demote", metadata(nodes[1])["orders", 0]["leader"]))
        self.assertIn(("Cluster:LITERAL:kafka-cluster", "ElectLeaders"), self.changes())


class Batched(StockKafka):
    """Followers fetch small writes only every two seconds, and stay in the ISR while a test suspends them."""

    java_options = (jvm_threads.AGENT,)

    def kafka_settings(self, _node):
        return {"replica.fetch.min.bytes": 65536, "replica.fetch.wait.max.ms": 2000, "replica.lag.time.max.ms": 300000}


class Elections(StockKafkaCase):
    cluster_class = Batched

    @classmethod
    def populate(cls):
        cls.cluster.ask("topics", "create", "pair", "--replica-assignment-list", "1:2",
                        "--config", "min.insync.replicas=1").check_returncode()

    def sidecar_settings(self, _node):
        return {"endpoints.refresh": "3s"}

    def setUp(self):
        """Broker 3 leads the slot's topic, so that a suspended fetcher does not copy it. That must precede the first
        demotion, because the sidecars keep restoring a demotion's saved orders for a while after its undo."""
        super().setUp()
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": SLOT_TOPIC, "partition": 0, "replicas": [3, 2, 1]}]}))
        c.wait_for("the slot's topic exists", lambda: all((SLOT_TOPIC, 0) in metadata(n) for n in self.cluster.brokers))
        self.succeed(self.cluster.ask("reassign", "--execute", "--reassignment-json-file", plan))
        c.wait_for("broker 3 leads it", lambda: metadata(self.cluster[2])[SLOT_TOPIC, 0]["leader"] == 3)

    def placement(self):
        partition = metadata(self.cluster[3])["pair", 0]
        return partition["leader"], partition["replicas"]

    def await_placement(self, *placement):
        c.wait_for(f"the leader and the replicas are {placement}", lambda: self.placement() == placement, 120, 0.3)

    def demote(self, *options):
        return self.cluster[3].stepdown("demote", 1, *options)

    def test_a_demotion_and_its_undo_put_no_absent_replica_first(self):
        for absent, options, before, after in (2, [], [1, 2], [2, 1]), (1, ["--undo"], [2, 1], [1, 2]):
            self.cluster[absent].stop()
            c.wait_for("it has left the ISR", lambda: len(metadata(self.cluster[3])["pair", 0]["isr"]) == 1)
            self.succeed(self.demote(*options))
            self.assertEqual(self.placement(), (before[0], before))
            self.cluster[absent].start()
            self.await_placement(absent, after)
            self.cluster.wait_idle()

    def test_only_force_elects_a_successor_that_is_behind(self):
        with jvm_threads.suspended(self.cluster[2].log_since_start(), "ReplicaFetcherThread-0-1"):
            with Link(self.cluster[1]) as link:
                self.assertEqual(link.produce("pair", kafka_wire.batch([b"x"] * 40), acks=1)["error"], 0)
            result = self.demote("--deadline", "5s")
            self.assertEqual((result.returncode, self.placement()), (75, (1, [1, 2])))
            self.assertRegex(result.stderr, r"\A.*pair-0.*--force\n\Z")
            self.assertRegex(self.demote("--force", "--deadline", "5s").stderr, "records at risk.*at least 40")
            self.await_placement(2, [2, 1])
        self.succeed(self.demote("--undo"))
        self.await_placement(1, [1, 2])

    def test_a_stop_under_steady_writes_is_protected_but_claims_no_count(self):
        """With acks=all, each write would wait for the followers' next fetch, and the log would rest meanwhile."""
        with KafkaLoad(self.cluster, "pair", rate=100, acks=1) as load:
            load.wait_acked(100)
            record = result_of(self.cluster[1].begin_stop("--deadline", "120s"))
        self.assertEqual([record[key] for key in ("verdict", "unprotected", "records_at_risk")],
                         ["cleared", None, None], record)

    def test_a_broker_that_has_not_opened_its_port_is_protected(self):
        node = self.cluster[1]
        node.stop()
        node.start(wait=False)
        node.signal(signal.SIGSTOP)
        record = result_of(node.begin_stop())
        self.assertIsNone(record["unprotected"], record)

    def test_a_broker_that_was_fenced_before_its_stop_is_unprotected(self):
        self.cluster[1].signal(signal.SIGSTOP)
        self.await_placement(2, [1, 2])
        record = result_of(self.cluster[1].begin_stop())
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", None), record)


if __name__ == "__main__":
    unittest.main()
