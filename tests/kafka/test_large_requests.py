"""Commands that change more partitions than a KRaft controller allows in one request. The controller is real. The
replicas are on two fake brokers, which only register and report empty logs, so that no log is created."""

import json
import tempfile
import unittest
import uuid
from pathlib import Path
from types import SimpleNamespace

import cluster as c
from fakes.fake_empty_logs import fake_empty_logs
from kafka_schema import call
from stock_kafka import CLUSTER_ID, StockKafka, metadata

TIER = "monthly"
FEATURES = ("metadata", "kraft", "group", "transaction", "eligible.leader.replicas", "share", "streams")
TOPICS, PARTITIONS = ("a", "b"), 5100


class OneNode(StockKafka):
    layout = {1: "broker,controller"}

    def kafka_settings(self, _node):
        return {"broker.session.timeout.ms": 3600000, "auto.leader.rebalance.enable": "false"}


class LargeRequests(unittest.TestCase):
    def register_fake_broker(self, broker: int):
        node = self.cluster[1]
        controller = SimpleNamespace(address=f"{node.host}:{node.settings['controller']}")
        registered = call(controller, "BrokerRegistration", 3, {
            "BrokerId": broker, "ClusterId": CLUSTER_ID, "IncarnationId": uuid.uuid4().bytes,
            "Listeners": [{"Name": "CLIENT", "Host": node.host, "Port": self.enterContext(fake_empty_logs(node))}],
            "Features": [{"Name": f"{name}.version", "MaxSupportedVersion": 999} for name in FEATURES],
            "LogDirs": [uuid.uuid4().bytes]})
        self.assertEqual(registered["ErrorCode"], 0)
        heartbeat = {"BrokerId": broker, "BrokerEpoch": registered["BrokerEpoch"], "CurrentMetadataOffset": 1 << 40}
        self.assertFalse(call(controller, "BrokerHeartbeat", 0, heartbeat)["IsFenced"])

    def succeed(self, *args):
        r = self.cluster.client(*args, "--bootstrap-server", self.cluster.bootstrap, "--timeout", "90s")
        self.assertEqual(r.returncode, 0, r.stderr[:1000])

    def wait_for_all(self, field: str, value):
        c.wait_for(f"all partitions have the {field} {value}",
                   lambda: [p[field] for p in metadata(self.cluster[1]).values()] == [value] * len(TOPICS) * PARTITIONS)

    def test_all_partitions_are_reassigned_and_elected(self):
        self.cluster = OneNode(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(self.cluster.down)
        self.cluster.launch()
        for broker in 8, 9:
            self.register_fake_broker(broker)
        for name in TOPICS:
            call(self.cluster[1], "CreateTopics", 7, {"Topics": [{
                "Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
                "Assignments": [{"PartitionIndex": p, "BrokerIds": [8, 9]} for p in range(PARTITIONS)]}]})
        self.wait_for_all("leader", 8)
        plan = self.cluster.dir / "plan.json"
        for order, choice in (([9, 8], []), ([8, 9], ["--path-to-json-file", plan])):
            plan.write_text(json.dumps({"partitions": [{"topic": name, "partition": p, "replicas": order}
                                                       for name in TOPICS for p in range(PARTITIONS)]}))
            self.succeed("reassign", "--execute", "--reassignment-json-file", plan)
            self.wait_for_all("replicas", order)
            self.succeed("preferred-election", *choice)
            self.wait_for_all("leader", order[0])
