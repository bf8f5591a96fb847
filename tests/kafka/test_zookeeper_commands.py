"""The commands with --zookeeper on Kafka 3.9, whose first listener needs a login that they lack."""

import json
import signal
import unittest

import cluster as c
from secure_cluster import jaas
from stock_kafka import StockKafka, StockKafkaCase, metadata

TIER = "release"


class LoginFirst(StockKafka):
    version, layout = "3.9", dict.fromkeys((1, 2))

    def kafka_settings(self, node):
        return {"listeners": f"LOGIN://127.0.0.1:{node.settings['other']},CLIENT://{node.address}",
                "listener.security.protocol.map": "LOGIN:SASL_PLAINTEXT,CLIENT:PLAINTEXT",
                "sasl.enabled.mechanisms": "PLAIN",
                "listener.name.login.plain.sasl.jaas.config": jaas("admin", "PLAIN", ("admin",)),
                "auto.leader.rebalance.enable": "false"}  # it would do the command's work


class WithoutLogin(StockKafkaCase):
    cluster_class = LoginFirst

    @classmethod
    def populate(cls):
        cls.cluster.add_topic("t", 1, 2)

    def setUp(self):
        """No sidecar takes part."""

    def change(self, field, value, *command):
        result = self.cluster.client(*command, "--zookeeper", self.cluster.zookeeper)
        self.succeed(result)
        c.wait_for(f"the {field} is {value}", lambda: metadata(self.cluster[1])["t", 0][field] == value)
        return result.stderr

    def reassignment(self, *replicas):
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": replicas}]}))
        return "reassign", "--execute", "--reassignment-json-file", plan

    def assert_needs_force(self, field, value, *command):
        result = self.cluster.client(*command, "--zookeeper", self.cluster.zookeeper)
        self.assertEqual(result.returncode, 75, result)
        self.assertRegex(result.stderr, "cannot read the leader's log end.*--command-config.*--force")
        self.assertIn("could not check", self.change(field, value, *command, "--force"))

    def test_they_leave_a_leader_that_hangs(self):
        controller = self.cluster.controller()
        [leader] = (node for node in self.cluster.brokers if node is not controller)
        self.succeed(self.cluster.ask("topics", "create", "hung", "--replica-assignment-list",
                                      f"{leader.id}:{controller.id}"))
        c.wait_for("it leads", lambda: metadata(controller).get(("hung", 0), {}).get("leader") == leader.id)
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "hung", "partition": 0, "replicas": [controller.id]}]}))
        leader.signal(signal.SIGSTOP)
        self.addCleanup(leader.signal, signal.SIGCONT)
        result = self.cluster.client("reassign", "--execute", "--reassignment-json-file", plan,
                                     "--zookeeper", self.cluster.zookeeper)
        self.assertEqual(result.returncode, 75, result)
        self.assertRegex(result.stderr, "the leader does not respond.*--force")

    def test_they_move_the_leader_only_by_force(self):
        first, second = metadata(self.cluster[1])["t", 0]["replicas"]
        self.change("replicas", [second, first], *self.reassignment(second, first))
        self.assert_needs_force("leader", second, "preferred-election")
        self.assert_needs_force("replicas", [first], *self.reassignment(first))
        result = self.cluster.client(*self.reassignment(first, second), "--throttle", 1 << 20,
                                     "--zookeeper", self.cluster.zookeeper, check=True)
        self.assertIn("You must run --verify", result.stdout)  # Kafka's controller leaves the throttle


if __name__ == "__main__":
    unittest.main()
