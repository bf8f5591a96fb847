"""MirrorMaker 2 copies committed records, topic configuration and group offsets between two Stepdown clusters."""

import unittest

import cluster as c
import txn_link
from clients.kafka_apps import ApplicationCase
from group_link import GroupLink, serving_coordinator
from kafka_schema import call
from secure_cluster import write_properties

TIER = "monthly"
TOPIC, MIRRORED, GROUP, PARTITIONS = "orders", "source.orders", "billing", 2
TOPIC_RESOURCE = 2
MIRROR_MAKER = {
    "clusters": "source,target",
    "source->target.enabled": "true",
    "source.consumer.isolation.level": "read_committed",
    "sync.group.offsets.enabled": "true",
    "offset.lag.max": 0,  # translates offsets exactly
    # The defaults are one to ten minutes.
    **{f"{task}.interval.seconds": 1 for task in ("emit.checkpoints", "sync.group.offsets", "sync.topic.configs")},
    "offset.flush.interval.ms": 1000,
    # Each cluster has one broker.
    "replication.factor": 1,
    **{f"{topic}.replication.factor": 1 for topic in ("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic",
                                                      "config.storage", "offset.storage", "status.storage")},
}


class Mirroring(ApplicationCase):
    brokers, sidecars = 1, False
    jar_sets = ("--mirror",)
    config = {"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1,
              "transaction.state.log.min.isr": 1}

    def setUp(self):
        super().setUp()
        self.target = c.Cluster(self.dir / "target")
        self.addCleanup(self.target.down)
        self.target.up(self.brokers, self.sidecars, self.config)
        self.cluster.create_topic(TOPIC, PARTITIONS, 1, retention_ms=86400000, max_message_bytes=500000)
        self.producer = txn_link.Producer(self.cluster, "writer")
        self.assertEqual(self.producer.init(), 0)
        self.committed = [[] for _ in range(PARTITIONS)]

    def write(self, label):
        """Alternates aborted and committed transactions, so that offsets differ between the clusters."""
        for number in range(10):
            commit = number % 2 == 1
            for partition in range(PARTITIONS):
                values = [f"{label} {number} {commit} {partition} {i}".encode() for i in range(3 + partition)]
                for value in values:
                    self.assertEqual(self.producer.send(TOPIC, value, partition), 0)
                self.committed[partition] += values if commit else []
            self.assertEqual(self.producer.end(commit), 0)
        for partition, values in enumerate(self.committed):
            txn_link.wait_committed(self.cluster, TOPIC, values, partition)

    def commit_group_at_end(self):
        ends = {p: txn_link.fetch(self.cluster, TOPIC, 0, p).high_watermark for p in range(PARTITIONS)}
        with GroupLink(serving_coordinator(self.cluster, GROUP), GROUP) as link:
            self.assertEqual(link.commit(TOPIC, ends), 0)

    def mirrored_config(self):
        request = {"Resources": [{"ResourceType": TOPIC_RESOURCE, "ResourceName": MIRRORED, "ConfigurationKeys": None}]}
        (result,) = call(self.target[1], "DescribeConfigs", 4, request)["Results"]
        return {entry["Name"]: entry["Value"] for entry in result["Configs"]}

    def mirrored_offsets(self):
        with GroupLink(serving_coordinator(self.target, GROUP), GROUP) as link:
            return [link.committed(MIRRORED, partition)[1] for partition in range(PARTITIONS)]

    def assert_mirrored(self):
        def records():
            return [txn_link.read_committed(self.target, MIRRORED, partition) for partition in range(PARTITIONS)]

        ends = [len(values) for values in self.committed]
        self.wait_for("the records are mirrored",
                      lambda: all(len(values) >= end for values, end in zip(records(), ends, strict=True)))
        self.assertEqual(records(), self.committed)
        self.wait_for(f"the group's offsets are translated to {ends}", lambda: self.mirrored_offsets() == ends)

    def test_committed_records_configuration_and_offsets_are_mirrored(self):
        self.write("before")
        self.commit_group_at_end()
        settings = MIRROR_MAKER | {"source.bootstrap.servers": self.cluster.bootstrap,
                                   "target.bootstrap.servers": self.target.bootstrap}
        self.launch("mirror-maker", "org.apache.kafka.connect.mirror.MirrorMaker",
                    write_properties(self.dir / "mirror-maker.properties", settings))
        config = self.wait_for("the topic is created", self.mirrored_config)
        self.assertEqual((config["retention.ms"], config["max.message.bytes"]), ("86400000", "500000"))
        self.assert_mirrored()

        self.write("during")
        self.commit_group_at_end()
        self.assert_mirrored()

        change = {"ResourceType": TOPIC_RESOURCE, "ResourceName": TOPIC,
                  "Configs": [{"Name": "retention.ms", "Value": "172800000"}]}
        (result,) = call(self.cluster[1], "IncrementalAlterConfigs", 1, {"Resources": [change]})["Responses"]
        self.assertEqual(result["ErrorCode"], 0)
        self.wait_for("the change is mirrored", lambda: self.mirrored_config()["retention.ms"] == "172800000")


if __name__ == "__main__":
    unittest.main()
