"""The same seeded requests, with boundary and contradictory values, to Stepdown and to Apache Kafka 4.4.
The request versions that Kafka 4 dropped go to Kafka 3.9 in ZooKeeper mode.

Responses must be equal apart from addresses, IDs, clock readings and message texts. docs/compatibility.md gives the
reasons for the other differences that are accepted or avoided here. STEPDOWN_SEED repeats a run.
"""

import itertools
import os
import random
import shutil
import subprocess
import tempfile
import time
import unittest

import batch_forms
import cluster as c
import kafka_wire as k
from harness import ClusterCase
from kafka_schema import call
from stock_kafka import StockKafka
from txn_link import Producer, coordinator, settled, wait_committed
from zk_client import ZooKeeperClient

TIER = "release"
SEED = int(os.environ.get("STEPDOWN_SEED") or random.randrange(1 << 30))
REQUESTS = int(os.environ.get("STEPDOWN_REQUESTS", "300"))
NOW = int(time.time()) * 1000
INT_MAX, LONG_MAX = 2**31 - 1, 2**63 - 1
SETTINGS = {"auto.create.topics.enable": "false", "min.insync.replicas": 1, "default.replication.factor": 1,
            "log.retention.ms": -1, "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 1}
UNCOMPARED = {"ErrorMessage", "BatchIndexErrorMessage", "TopicId", "Host", "Port", "ClusterId", "Documentation",
              "LastTimestamp", "LogAppendTimeMs", "ThrottleTimeMs", "TransactionStartTimeMs", "LogDir",
              "TotalBytes", "UsableBytes", "IsDefault"}
UNCOMPARED_AFTER_ERROR = {"LogStartOffset", "HighWatermark", "LastStableOffset", "AbortedTransactions"}
TOPIC_VALUES = {
    "retention.ms": ["-2", "-1", "0", " 5 ", "+5", "5.0", "", "x", str(LONG_MAX), str(LONG_MAX + 1)],
    "retention.bytes": ["-2", "0", "1k"],
    "cleanup.policy": ["compact", "compact, compact", "Compact", "compact,x"],
    "unclean.leader.election.enable": ["False", " TRUE", "yes", "1"],
    "compression.type": ["zstd", " lz4", "ZSTD", "none"],
    "compression.gzip.level": ["-1", "0", "9", "10"],
    "min.cleanable.dirty.ratio": ["0.25", "1.5", "-0.1", "x"],
    "min.insync.replicas": ["0", "1", "5", str(INT_MAX + 1)],
    "max.message.bytes": ["-1", "0", str(INT_MAX)],
    "message.timestamp.type": ["LogAppendTime", "createtime"],
    "segment.bytes": ["0", "1048576"],
    "flush.messages": ["0", "1"],
    "retention.hours": ["1"],
}
INTEGERS = ["-3", "-2", "-1", "0", "1", " 7 ", "23", "1048576", str(INT_MAX), str(INT_MAX + 1), str(LONG_MAX),
            str(LONG_MAX + 1), "1.0", "0x10", ""]
# By the ConfigType of DescribeConfigs.
TYPE_VALUES = {1: ["true", "False", " TRUE ", "1", ""], 2: ["", "x"], 3: INTEGERS, 5: INTEGERS,
               6: ["-0.1", "0.0", "1.0", "1.1", " 0.5", ""], 7: ["", " ", ",", "*", "0:1", "0:1,1:1", "0", "delete,"]}
NEWER_KEYS = {"errors.deadletterqueue.group.enable", "max.decompressed.message.bytes", "remote.copy.lag.bytes",
              "remote.copy.lag.ms"}
OTHER_LIMITS = {"segment.index.bytes": ("7", "23"), "leader.replication.throttled.replicas": (",",),
                "follower.replication.throttled.replicas": (",",)}
INFLATE = """class Inflate { public static void main(String[] args) throws Exception {
    var input = new java.io.ByteArrayInputStream(System.in.readAllBytes());
    try { new java.util.zip.GZIPInputStream(input, 8192).readAllBytes(); System.out.print("read"); }
    catch (java.io.EOFException e) { System.out.print("truncated"); }
} }"""


def java_inflates(data, directory):
    """Whether the Java that runs Kafka reads this gzip stream without an error."""
    (directory / "Inflate.java").write_text(INFLATE)
    return subprocess.check_output(["java", directory / "Inflate.java"], input=data, timeout=120) == b"read"


def comparable(value):
    if isinstance(value, dict):
        skipped = UNCOMPARED | UNCOMPARED_AFTER_ERROR if value.get("ErrorCode") else UNCOMPARED
        return {key: comparable(item) for key, item in value.items() if key not in skipped}
    if isinstance(value, list):
        items = [comparable(item) for item in value]
        if items and isinstance(items[0], dict):
            return [item for _, item in sorted({repr(item): item for item in items}.items())]
        return items
    return value


def with_ids(value, ids):
    """A request names a topic in its TopicId fields, because each broker has its own IDs."""
    if isinstance(value, dict):
        return {key: ids.get(item, b"\1" * 16 if item else bytes(16)) if key == "TopicId" else with_ids(item, ids)
                for key, item in value.items()}
    return [with_ids(item, ids) for item in value] if isinstance(value, list) else value


def named(topic, field="Name"):
    return {field: topic, "TopicId": topic}


def differences(ours, theirs, path=""):
    if isinstance(ours, dict) and isinstance(theirs, dict):
        if ours.get("ErrorCode") != theirs.get("ErrorCode"):
            return [(path + ".ErrorCode", ours["ErrorCode"], theirs["ErrorCode"])]
        return [d for key in ours for d in differences(ours[key], theirs[key], f"{path}.{key}")]
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        return [d for a, b in zip(ours, theirs, strict=True) for d in differences(a, b, path)]
    return [] if ours == theirs else [(path, ours, theirs)]


def known_difference(api, field, ours, theirs):
    return field == "ErrorCode" and (api, ours, theirs) in {("Produce", 6, 45), ("Produce", 76, -1),
                                                            ("DeleteRecords", 1, 44)}


class OneKafka(StockKafka):
    layout = {1: "broker,controller"}

    def kafka_settings(self, _node):
        return SETTINGS


class OneOldKafka(OneKafka):
    version, layout = "3.9", {1: None}


class DifferentialCase(ClusterCase):
    kafka_class = OneKafka
    brokers = 1
    sidecars = False
    config = ClusterCase.config | SETTINGS

    @classmethod
    def setUpClass(cls):
        kafka = cls.kafka_class(tempfile.mkdtemp(prefix="stepdown-kafka-"))
        cls.addClassCleanup(shutil.rmtree, kafka.dir, ignore_errors=True)
        cls.addClassCleanup(kafka.down)
        kafka.launch()
        super().setUpClass()
        cls.both = (cls.cluster[1], kafka[1])
        cls.ids = {broker: {} for broker in cls.both}

    def setUp(self):
        self.rng, self.found = random.Random(f"{SEED} {self.id()}"), {}
        self.topic = self.id().rpartition(".")[2]

    def tearDown(self):
        super().tearDown()
        self.assertFalse(self.found, f"STEPDOWN_SEED={SEED}\n" + "\n".join(self.found.values()))

    def pick(self, *values):
        """Mostly the first, so that a request has few unusual values."""
        return values[0] if self.rng.random() < 0.7 else self.rng.choice(values)

    def pick_topic(self, *known):
        return self.pick(self.rng.choice(known or [self.topic]), "absent", "", "a/b", "x" * 250)

    def compare(self, api, version, body, view=lambda response: response, label=""):
        responses = [call(broker, api, version, with_ids(body, self.ids[broker]), self.kafka_class.version)
                     for broker in self.both]
        for path, ours, theirs in differences(*(r if r == "closed" else comparable(view(r)) for r in responses)):
            if not known_difference(api, path.rpartition(".")[2], ours, theirs):
                summary = f"{label}{api}{path}: Stepdown {ours!r:.200}, Kafka {theirs!r:.200}"
                self.found.setdefault(summary[:90], f"{summary}\n    for v{version} {body!r:.600}")
        return responses

    def create(self, name, partitions=1, **configs):
        topic = {"Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
                 "Assignments": [{"PartitionIndex": i, "BrokerIds": [self.both[0].id]} for i in range(partitions)],
                 "Configs": [{"Name": key.replace("_", "."), "Value": str(value)} for key, value in configs.items()]}
        ends = {"ReplicaId": -1, "Topics": [{"Name": name, "Partitions": [
            {"PartitionIndex": i, "Timestamp": -1} for i in range(partitions)]}]}
        for broker in self.both:
            self.assertEqual(call(broker, "CreateTopics", 7, {"Topics": [topic]})["Topics"][0]["ErrorCode"], 0)
            c.wait_for("the topic is served", lambda b=broker: not any(
                p["ErrorCode"] for p in call(b, "ListOffsets", 7, ends)["Topics"][0]["Partitions"]) and
                not call(b, "Metadata", 9, {"Topics": [{"Name": name}]})["Topics"][0]["ErrorCode"])
            self.ids[broker][name] = call(broker, "Metadata", 12, {"Topics": [{"Name": name}]})["Topics"][0]["TopicId"]

    def produce(self, topic, records, version=9, partition=0, acks=-1):
        return self.compare("Produce", version, {"Acks": acks, "TimeoutMs": 60000, "TopicData": [
            named(topic) | {"PartitionData": [{"Index": partition, "Records": records}]}]})

    def fill(self):
        """Ten batches of three records, with timestamps that do not ascend."""
        self.create(self.topic)
        for i in range(10):
            self.produce(self.topic, k.batch([b"v"] * 3, timestamp=1000 * (i * 7 % 10 + 1), producer=(5, 0, 3 * i)))

    def delete(self, name):
        self.compare("DeleteTopics", 5, {"TopicNames": [name], "TimeoutMs": 60000})
        for broker in self.both:
            c.wait_for("the topic is unknown", lambda b=broker: call(b, "ListOffsets", 7, {"ReplicaId": -1, "Topics": [
                {"Name": name, "Partitions": [{"Timestamp": -1}]}]})["Topics"][0]["Partitions"][0]["ErrorCode"] == 3)

    def fill_segments(self):
        """Five segments of three records."""
        self.create(self.topic, segment_bytes=1 << 20)
        for _ in range(5):
            self.produce(self.topic, k.batch([bytes(200000)] * 3, timestamp=NOW))

    def await_coordinator(self):
        for broker in self.both:
            settled("the coordinator has loaded", lambda b=broker: (
                coordinator(b.cluster, "g", 0) and call(b, "OffsetFetch", 7, {"GroupId": "g"})["ErrorCode"],))

    def commit(self, offset):
        """The group has the topic's name."""
        self.compare("OffsetCommit", 10, {"GroupId": self.topic, "Topics": [
            named(self.topic) | {"Partitions": [{"CommittedOffset": offset}]}]})

    def compare_committed(self, version):
        group = {"GroupId": self.topic, "Topics": [named(self.topic) | {"PartitionIndexes": [0]}]}
        return self.compare("OffsetFetch", version, group | {"Groups": [group]})


class Differential(DifferentialCase):
    def test_produce(self):
        self.create("plain", max_message_bytes=500)
        self.create("compacted", cleanup_policy="compact", message_timestamp_before_max_ms=86400000)
        for _ in range(REQUESTS):
            records = b"".join(k.record(self.pick(b"v", None, bytes(600)), self.pick(b"k", None), i,
                                        self.pick(0, -10**9)) for i in range(3))
            defect = self.pick({}, {"crc": 1}, {"n": 0}, {"n": 4}, {"last_offset_delta": 1}, {"attributes": 0x20},
                               {"attributes": 7}, {"leader_epoch": 9})
            if defect:  # which of several errors is reported is unspecified
                records = b"".join(k.record(b"v", b"k", i) for i in range(3))
            batch = k.batch(**{"records": records, "n": 3, "timestamp": NOW} | defect)
            odd = self.rng.choice([{}, {}, {"partition": self.rng.choice([1, -1])},
                                   {"acks": self.rng.choice([1, 2, -2])},
                                   {"topic": self.pick_topic("absent")}])
            if odd:
                batch = k.batch(records=k.record(b"v", b"k"), timestamp=NOW)
            self.produce(**{"topic": self.rng.choice(["plain", "compacted"]), "records": batch,
                            "version": self.rng.randint(3, 13)} | odd)

    def test_batch_forms(self):
        self.create(self.topic)
        for name, result, batch in batch_forms.batches():
            body = {"Acks": 1, "TimeoutMs": 60000, "TopicData": [
                {"Name": self.topic, "PartitionData": [{"Records": batch}]}]}
            codes = [call(b, "Produce", 9, body)["Responses"][0]["PartitionResponses"][0]["ErrorCode"]
                     for b in self.both]
            # Releases and vendors of Java differ in whether they notice a truncated second member (JDK-7036144).
            java_rejects_it = name == "gzip-then-a-header" and not java_inflates(batch[61:], self.dir)
            with self.subTest(name):
                self.assertEqual(codes, [result.stepdown, batch_forms.UNKNOWN if java_rejects_it else result.kafka])

    def test_idempotence(self):
        self.create(self.topic)
        for producer in range(REQUESTS // 10):
            for step in range(10):
                epoch, sequence = (self.pick(1, 0, 2), self.pick(step, step - 1, step + 1, 0)) if step else (1, 0)
                self.produce(self.topic, k.batch(timestamp=NOW, producer=(producer, epoch, sequence)))
        for _ in range(20):
            self.compare("DescribeProducers", 0, {"Topics": [
                {"Name": self.pick_topic(), "PartitionIndexes": [self.pick(0, 1, -1)]}]})

    def test_fetch(self):
        self.fill()
        for _ in range(REQUESTS):
            partition = {"Partition": self.pick(0, 1, -1), "FetchOffset": self.pick(4, 0, 29, 30, 31, -1, LONG_MAX),
                         "PartitionMaxBytes": self.pick(1 << 20, 0, 1, 170), "CurrentLeaderEpoch": self.pick(-1, 0, 1)}
            self.compare("Fetch", self.rng.randint(4, 18), {
                "MaxBytes": self.pick(1 << 20, 0, 1), "IsolationLevel": self.pick(0, 1),
                "MinBytes": self.pick(0, -1, 1),
                "Topics": [named(self.pick_topic(), "Topic") | {"Partitions": [partition]}]})

    def test_list_offsets(self):
        self.fill()
        for _ in range(REQUESTS):
            partition = {"PartitionIndex": self.pick(0, 1, -1), "CurrentLeaderEpoch": self.pick(-1, 0, 1),
                         "Timestamp": self.rng.choice([*range(-7, 1), 1000, 1001, 9000, 10001, LONG_MAX])}
            self.compare("ListOffsets", self.rng.randint(1, 11), {
                "ReplicaId": -1, "IsolationLevel": self.pick(0, 1),
                "Topics": [{"Name": self.pick_topic(), "Partitions": [partition] * self.pick(1, 2)}]})

    def test_delete_records(self):
        self.fill()
        self.create("undeletable", cleanup_policy="compact")
        self.create("endless", cleanup_policy="")
        for i in range(60):
            partition = {"PartitionIndex": self.pick(0, 1, -1), "Offset": self.pick(i // 2, 0, -2, 31, LONG_MAX)}
            self.compare("DeleteRecords", self.rng.randint(0, 2), {"TimeoutMs": 60000, "Topics": [
                {"Name": self.pick_topic(self.topic, self.topic, "undeletable", "endless"),
                 "Partitions": [partition]}]})
            self.compare("ListOffsets", 7, {"ReplicaId": -1, "Topics": [
                {"Name": self.topic, "Partitions": [{"Timestamp": -2}]}]})

    def test_timestamps_after_deletions(self):
        stamps = self.rng.sample(range(1, 1000), 12)
        stamps[self.rng.randrange(3)] = 1000  # the largest is deleted before the rest of its batch
        self.create(self.topic)
        for first in range(0, 12, 4):
            records = b"".join(k.record(b"v", None, i, stamps[first + i]) for i in range(4))
            self.produce(self.topic, k.batch(records=records, n=4, timestamp=0))

        def at(timestamp):
            return {"ReplicaId": -1, "Topics": [{"Name": self.topic, "Partitions": [{"Timestamp": timestamp}]}]}

        for start in range(12):
            self.compare("DeleteRecords", 2, {"TimeoutMs": 60000, "Topics": [
                {"Name": self.topic, "Partitions": [{"Offset": start}]}]})
            for timestamp in (-2, -1, 0, *stamps):
                self.compare("ListOffsets", 7, at(timestamp))
            ours, theirs = (call(b, "ListOffsets", 7, at(-3))["Topics"][0]["Partitions"][0] for b in self.both)
            largest = max(stamps[start:])
            self.assertEqual((ours["Offset"], ours["Timestamp"]), (stamps.index(largest), largest), SEED)
            if theirs["Offset"] >= start:  # Kafka also names deleted records
                self.assertEqual(ours, theirs)

    def test_min_bytes_does_not_delay_a_backlog(self):
        self.fill_segments()
        for offset in range(0, 12, 3):
            began = time.monotonic()
            self.compare("Fetch", 12, {"MinBytes": 1 << 24, "MaxWaitMs": 20000, "Topics": [
                {"Topic": self.topic, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 24}]}]})
            self.assertLess(time.monotonic() - began, 20)

    def test_deleted_and_recreated_topic(self):
        def probe():
            for version in (9, 13):
                self.produce(self.topic, k.batch(timestamp=NOW), version)
                self.compare("Fetch", version, {"Topics": [named(self.topic, "Topic") | {"Partitions": [
                    {"FetchOffset": 1, "PartitionMaxBytes": 1 << 20}]}]})
            self.compare("DescribeProducers", 0, {"Topics": [{"Name": self.topic, "PartitionIndexes": [0]}]})
            self.compare("Metadata", 12, {"Topics": [{"Name": self.topic}]})
            self.compare_committed(10)

        self.fill()
        self.await_coordinator()
        self.commit(7)
        old_ids = {broker: dict(ids) for broker, ids in self.ids.items()}
        self.delete(self.topic)
        probe()
        self.create(self.topic)
        probe()
        self.compare_committed(7)
        self.ids = old_ids
        probe()
        self.commit(8)

    def test_metadata(self):
        names = ("page-a", "page-b", "page-c")
        for name in names:
            self.create(name, 3)
        for _ in range(REQUESTS):
            topics = [{"Name": self.pick_topic(*names)} for _ in range(self.rng.randint(1, 4))]
            self.compare("Metadata", self.rng.randint(0, 13), {
                "Topics": topics, "AllowAutoTopicCreation": self.pick(0, 1),
                "IncludeTopicAuthorizedOperations": self.pick(0, 1)})
            self.compare("DescribeTopicPartitions", 0, {
                "Topics": [t for t in topics if t["Name"]] or [{"Name": "absent"}],
                "ResponsePartitionLimit": self.rng.choice([2000, -1, 0, 1, 3, 4]),
                "Cursor": self.pick(None, {"TopicName": self.rng.choice(names),
                                           "PartitionIndex": self.pick(1, 0, -1, 3)})})

    def test_topics(self):
        def without_configs(response):
            return [topic | {"Configs": None} for topic in response["Topics"]]

        self.create("ex.ists", 2)
        for _ in range(REQUESTS):
            topic = {"Name": "new", "NumPartitions": 2, "ReplicationFactor": 1} | self.rng.choice([
                {"Name": self.rng.choice(["ex.ists", "ex_ists", "", ".", "..", "a b", "x" * 249, "x" * 250])},
                {"NumPartitions": self.rng.choice([-2, -1, 0, 1])},
                {"ReplicationFactor": self.rng.choice([-2, -1, 0, 2])},
                {"NumPartitions": self.pick(-1, 1), "ReplicationFactor": -1, "Assignments": [
                    {"PartitionIndex": self.pick(0, 1), "BrokerIds": self.pick([1], [], [9], [1, 1])}]}])
            self.compare("CreateTopics", self.rng.randint(2, 7), {"Topics": [topic], "validateOnly": True},
                         without_configs)
            self.compare("CreatePartitions", self.rng.randint(0, 3), {
                "ValidateOnly": True, "TimeoutMs": 60000, "Topics": [
                {"Name": self.pick("ex.ists", "absent"), "Count": self.pick(3, 2, 1, 0, -1),
                 "Assignments": self.pick(None, [], [{"BrokerIds": [1]}], [{"BrokerIds": [9]}])}]})
        for version in range(1, 6):
            self.compare("DeleteTopics", version, {"TopicNames": ["absent"], "TimeoutMs": 60000})

    def test_configs(self):
        self.create(self.topic)
        for key, values in TOPIC_VALUES.items():
            for value in (*values, None):
                def only_this(response, key=key):
                    return [(t["ErrorCode"], [(x["Value"], x["ConfigSource"])
                                              for x in t["Configs"] or () if x["Name"] == key])
                            for t in response["Topics"]]

                topic = {"Name": "new", "NumPartitions": 1, "ReplicationFactor": 1,
                         "Configs": [{"Name": key, "Value": value}]}
                if value is not None:
                    self.compare("CreateTopics", 7, {"validateOnly": True, "Topics": [topic]}, only_this)
                for operation in (0, 2, 3) if key == "retention.hours" else range(4):
                    self.compare("IncrementalAlterConfigs", 1, {"ValidateOnly": True, "Resources": [
                        {"ResourceType": 2, "ResourceName": self.topic,
                         "Configs": [{"Name": key, "ConfigOperation": operation, "Value": value}]}]})
        for name in (self.topic, "absent"):
            self.compare("DescribeConfigs", 4, {"IncludeSynonyms": True, "Resources": [
                {"ResourceType": 2, "ResourceName": name,
                 "ConfigurationKeys": ["cleanup.policy", "max.message.bytes"]}]})

    def topic_keys(self):
        """{name: ConfigType} of every topic key that both brokers have."""
        self.create(self.topic)
        ours, theirs = ({x["Name"]: x["ConfigType"] for x in call(broker, "DescribeConfigs", 4, {"Resources": [
            {"ResourceType": 2, "ResourceName": self.topic, "ConfigurationKeys": None}]})["Results"][0]["Configs"]}
            for broker in self.both)
        self.assertEqual({key for key, _ in theirs.items() - ours.items()}, NEWER_KEYS)
        return dict(sorted(theirs.items() & ours.items()))

    def compare_validation(self, settings):
        if any(value.strip() in OTHER_LIMITS.get(key, ()) for key, value in settings.items()):
            return
        configs = [{"Name": key, "Value": value} for key, value in settings.items()]
        self.compare("CreateTopics", 4, {"validateOnly": True, "Topics": [
            {"Name": "new", "NumPartitions": 1, "ReplicationFactor": 1, "Configs": configs}]}, label=f"{settings} ")
        for api in ("AlterConfigs", "IncrementalAlterConfigs"):
            self.compare(api, 1, {"ValidateOnly": True, "Resources": [
                {"ResourceType": 2, "ResourceName": self.topic, "Configs": configs}]}, label=f"{settings} ")

    def test_every_key_at_its_boundaries(self):
        for key, kind in self.topic_keys().items():
            for value in TYPE_VALUES[kind]:
                self.compare_validation({key: value})

    def test_every_pair_of_limits(self):
        keys = self.topic_keys()
        for unit in (".ms", ".bytes"):
            for low, high in itertools.permutations((key for key in keys if key.endswith(unit)), 2):
                self.compare_validation({low: "2000000", high: "2000001"})

    def test_log_directories(self):
        self.create(self.topic)
        for broker in self.both:
            own = call(broker, "DescribeLogDirs", 4, {"Topics": []})["Results"][0]["LogDir"]
            errors = [call(broker, "AlterReplicaLogDirs", 2, {"Dirs": [
                {"Path": path, "Topics": [{"Name": self.topic, "Partitions": [partition]}]}]})
                ["Results"][0]["Partitions"][0]["ErrorCode"]
                for path, partition in ((own, 0), (own, 1), ("/absent", 0))]
            self.assertEqual(errors, [0, 3, 57], broker)
        for version in range(1, 6):
            self.compare("DescribeLogDirs", version, {"Topics": [{"Topic": self.topic, "Partitions": [0, 1]}]})

    def test_cluster(self):
        for version in range(3):
            self.compare("DescribeCluster", version, {"IncludeClusterAuthorizedOperations": True,
                                                      "IncludeFencedBrokers": True})
        for broker in self.both:
            own = call(broker, "DescribeCluster", 0, {})["ClusterId"]
            errors = [call(broker, "ApiVersions", 5, {"ClientSoftwareName": "a", "ClientSoftwareVersion": "1",
                                                      "ClusterId": cluster, "NodeId": node})["ErrorCode"]
                      for cluster in (None, own, "other") for node in (-1, 1, 2)]
            self.assertEqual(errors, [0, 42, 42, 42, 0, 129, 42, 129, 129], broker)

    def test_newest_versions(self):
        ours, theirs = ({key["ApiKey"]: key["MaxVersion"] for key in call(broker, "ApiVersions", 0, {})["ApiKeys"]}
                        for broker in self.both)
        behind = {key for key, version in ours.items() if version < theirs.get(key, 0)}
        self.assertEqual(behind, {26, 27, 28})  # their newest versions belong to transaction.version 2

    def test_offsets(self):
        self.create(self.topic, 2)
        self.create("uncommitted")
        self.await_coordinator()
        for offset in range(REQUESTS):
            partition = {"PartitionIndex": self.pick(0, 1, 2, -1), "CommittedOffset": self.pick(offset, -1),
                         "CommittedLeaderEpoch": self.pick(-1, 3), "CommittedMetadata": self.pick("", None, "x" * 5000)}
            self.compare("OffsetCommit", self.pick(10, *range(2, 10)), {
                "GroupId": "g", "Topics": [named(self.pick_topic()) | {"Partitions": [partition]}]})
            topics = [named(self.pick_topic(self.topic, "uncommitted")) | {"PartitionIndexes": [self.pick(0, 1, 2)]}]
            version = self.pick(10, *range(1, 10))
            group = {"GroupId": self.pick("g", "absent"), "Topics": self.pick(topics, None) if version > 1 else topics}
            self.compare("OffsetFetch", version, group | {"Groups": [group]})

    def test_transactions(self):
        """One aborted, one committed and one open transaction."""
        def anonymous(value):
            """Producer IDs differ, and the records contain them."""
            if isinstance(value, dict):
                return {key: anonymous(item) for key, item in value.items() if key not in ("ProducerId", "Records")}
            return [anonymous(item) for item in value] if isinstance(value, list) else value

        self.create(self.topic, 2)
        for broker in self.both:
            aborted, committed, ongoing, idle = (Producer(broker.cluster, name)
                                                 for name in ("aborted", "committed", "ongoing", "idle"))
            self.assertEqual([p.init() for p in (aborted, committed, ongoing, idle)], [0] * 4)
            aborted.transact(self.topic, [b"a"], commit=False)
            wait_committed(broker.cluster, self.topic, [])
            committed.transact(self.topic, [b"c"])
            wait_committed(broker.cluster, self.topic, [b"c"])
            self.assertEqual(ongoing.send(self.topic, b"o"), 0)
            c.wait_for("the coordinator has completed both", lambda b=broker: not call(b, "ListTransactions", 0, {
                "StateFilters": ["PrepareAbort", "PrepareCommit"]})["TransactionStates"])
        self.compare("DescribeProducers", 0, {"Topics": [{"Name": self.topic, "PartitionIndexes": [0, 1]}]}, anonymous)
        for name in ("aborted", "committed", "ongoing", "idle", "absent", ""):
            self.compare("DescribeTransactions", 0, {"TransactionalIds": [name]}, anonymous)
        for _ in range(REQUESTS // 3):
            self.compare("ListTransactions", self.rng.randint(0, 2), {
                "StateFilters": self.pick([], ["Ongoing"], ["Empty", "CompleteAbort"], ["ongoing"], ["Dead", "x"]),
                "ProducerIdFilters": self.pick([], [LONG_MAX]), "DurationFilter": self.pick(-1, 10**9),
                "TransactionalIdPattern": self.pick(None, "", ".*ted", "on", "(")}, anonymous)
            self.compare("Fetch", self.rng.randint(4, 18), {"IsolationLevel": self.pick(1, 0), "Topics": [
                named(self.topic, "Topic") | {"Partitions": [
                    {"FetchOffset": self.rng.randint(0, 5), "PartitionMaxBytes": 1 << 20}]}]}, anonymous)
            self.compare("ListOffsets", 11, {"ReplicaId": -1, "IsolationLevel": self.pick(1, 0), "Topics": [
                {"Name": self.topic, "Partitions": [{"Timestamp": -1}]}]})

    def test_first_sequence_after_a_fencing_abort(self):
        self.create(self.topic)
        results = []
        for broker in self.both:
            producer = Producer(broker.cluster, "fenced")
            self.assertEqual([producer.init(), producer.send(self.topic, b"a"), producer.init()], [0] * 3)
            errors = []
            for after_own_marker in (False, True):
                if after_own_marker:
                    self.assertEqual(producer.end(False), 0)
                producer.sequences[self.topic, 0] = 5
                errors.append(producer.send(self.topic, b"b"))
            producer.sequences.clear()
            results.append([*errors, producer.send(self.topic, b"c"), producer.end(True)])
        self.assertEqual(results, [[45, 45, 0, 0]] * 2)

    def test_config_resource_types(self):
        for kinds in ([1], [2, 64], [0], [-1], [16], [32]):
            self.compare("ListConfigResources", 1, {"ResourceTypes": kinds})

    def test_quotas_that_are_named_twice(self):
        def entry(user, *keys):
            return {"Entity": [{"EntityType": "user", "EntityName": user}],
                    "Ops": [{"Key": key + "_byte_rate", "Value": 1e9} for key in keys]}

        for entries in ([entry("a", "producer", "consumer"), entry(None, "producer")],
                        [entry("a", "producer", "producer"), entry("b", "producer")],
                        [entry("a", "producer"), entry("b", "producer"), entry("a", "consumer")],
                        [entry(None, "producer")] * 2):
            self.compare("AlterClientQuotas", 1, {"Entries": entries, "ValidateOnly": True})

    def test_two_credentials_of_a_user(self):
        def credential(name, mechanism):
            return {"Name": name, "Mechanism": mechanism, "Iterations": 4096, "Salt": b"salt",
                    "SaltedPassword": bytes(32 * mechanism)}

        for body in ({"Upsertions": [credential("a", 1), credential("b", 1), credential("a", 2)]},
                     {"Upsertions": [credential("b", 2)], "Deletions": [{"Name": "b", "Mechanism": 1}]}):
            ours, _ = self.compare("AlterUserScramCredentials", 0, body)
            self.assertIn(92, [result["ErrorCode"] for result in ours["Results"]])

    def test_two_members_that_kafka_rejects_for_good_can_continue(self):
        def errors(api, version, body):
            return [call(broker, api, version, body)["ErrorCode"] for broker in self.both]

        self.await_coordinator()
        self.assertEqual(errors("ConsumerGroupHeartbeat", 1, {"GroupId": "absent", "MemberId": "m", "MemberEpoch": 1}),
                         [25, 69])
        for assignor, expected in (("range", [0, 0]), ("roundrobin", [0, 23])):
            self.assertEqual(errors("JoinGroup", 9, {
                "GroupId": self.topic, "SessionTimeoutMs": 600000, "RebalanceTimeoutMs": 600000, "GroupInstanceId": "i",
                "ProtocolType": "other", "Protocols": [{"Name": assignor, "Metadata": b""}]}), expected)

    def test_group_with_only_a_transactions_offsets(self):
        self.create(self.topic)
        self.await_coordinator()
        for broker in self.both:
            producer = Producer(broker.cluster, "committer")
            self.assertEqual([producer.init(), producer.add_group(self.topic),
                              producer.commit_offset(self.topic, self.topic, 1)], [0] * 3)
            self.addCleanup(producer.end, False)
        self.compare("DescribeGroups", 6, {"Groups": [self.topic]})
        self.compare("ListGroups", 5, {}, lambda r: [g for g in r["Groups"] if g["GroupId"] == self.topic])


class AuthorizingKafka(OneKafka):
    def kafka_settings(self, _node):
        return SETTINGS | {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                           "super.users": "User:ANONYMOUS"}


class Acls(DifferentialCase):
    kafka_class = AuthorizingKafka
    config = DifferentialCase.config | {"authorizer.class.name": "AclAuthorizer", "super.users": "User:ANONYMOUS"}

    def test_two_phase_commit(self):
        self.create(self.topic)  # the broker has its metadata
        self.compare("CreateAcls", 3, {"Creations": [{
            "ResourceType": 5, "ResourceName": "id", "ResourcePatternType": 3, "Principal": "User:a", "Host": "*",
            "Operation": 15, "PermissionType": 3}]})
        query = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None,
                 "HostFilter": None, "Operation": 15, "PermissionType": 1}
        for broker in self.both:
            c.wait_for("the ACL is listed", lambda b=broker: call(b, "DescribeAcls", 3, query)["Resources"])
        self.compare("DescribeAcls", 3, query)


class TwoKafkas(OneKafka):
    layout = {1: "broker,controller", 2: "broker"}


class CoordinatorCrash(DifferentialCase):
    """Broker 2 is the only coordinator, and broker 1 has the topic."""

    brokers, kafka_class = 2, TwoKafkas

    def test_offsets_of_a_topic_that_was_recreated_meanwhile(self):
        first, second = self.both, tuple(broker.cluster[2] for broker in self.both)
        self.ids |= {b: self.ids[a] for a, b in zip(first, second, strict=True)}

        def use_coordinators():
            self.both = second
            self.await_coordinator()
            for broker in second:
                c.wait_for("it knows the topic", lambda b=broker: self.ids[b][self.topic] == call(
                    b, "Metadata", 12, {"Topics": [{"Name": self.topic}]})["Topics"][0]["TopicId"])

        self.create(self.topic)
        self.both = second
        self.create("__consumer_offsets", cleanup_policy="compact")
        use_coordinators()
        self.commit(7)
        second[0].kill(missed=True)
        second[1].kill()
        self.cluster.wait_brokers(1)
        self.both = first
        self.delete(self.topic)
        self.create(self.topic)
        for broker in second:
            broker.start()
        use_coordinators()
        self.compare_committed(10)
        self.commit(2)
        self.compare_committed(10)


class OldVersions(DifferentialCase):
    kafka_class = OneOldKafka

    def test_oldest_versions(self):
        ours, theirs = ({key["ApiKey"]: key["MinVersion"] for key in call(broker, "ApiVersions", 0, {})["ApiKeys"]}
                        for broker in self.both)
        later = {key for key in ours.keys() & theirs.keys() if ours[key] > theirs[key]}
        self.assertEqual(later, {1})  # Fetch before version 4 needs the old message formats

    def test_list_offsets(self):
        self.fill_segments()
        self.create("empty")
        for start in (0, 1, 2):
            self.compare("DeleteRecords", 2, {"TimeoutMs": 60000, "Topics": [
                {"Name": self.topic, "Partitions": [{"Offset": start}]}]})
            for _ in range(REQUESTS // 3):
                partition = {"PartitionIndex": self.pick(0, 1, -1), "MaxNumOffsets": self.rng.choice([0, 1, 2, 100]),
                             "Timestamp": self.rng.choice([-3, -2, -1, 0, NOW - 60000, LONG_MAX])}
                self.compare("ListOffsets", 0, {"ReplicaId": -1, "Topics": [
                    {"Name": self.pick_topic(self.topic, "empty"), "Partitions": [partition]}]})

    def test_offsets(self):
        self.create(self.topic, 2)
        self.await_coordinator()
        for offset in range(REQUESTS):
            partitions = [{"PartitionIndex": index, "CommittedOffset": self.pick(offset, -1),
                           "CommitTimestamp": self.pick(-1, NOW), "CommittedMetadata": self.pick("m", None, "x" * 5000)}
                          for index in self.rng.sample(range(-1, 3), 2)]
            self.compare("OffsetCommit", self.rng.randint(0, 1), {
                "GroupId": "g", "Topics": [{"Name": self.pick_topic(), "Partitions": partitions}]})
            self.compare("OffsetFetch", self.rng.randint(0, 1), {"GroupId": self.pick("g", "absent"), "Topics": [
                {"Name": self.pick_topic(), "PartitionIndexes": [0, 1, 2]}]})
        stored = []
        for broker in self.both:
            with ZooKeeperClient(broker.cluster.zookeeper) as zk:
                stored.append(int(zk.get(f"/consumers/g/offsets/{self.topic}/0")))
        self.assertEqual(*stored)
        for group in ("", "g/offsets", "..", "x" * 1025):
            response = call(self.both[0], "OffsetCommit", 0, {"GroupId": group, "Topics": [
                {"Name": self.topic, "Partitions": [{}]}]}, "3.9")
            self.assertEqual(response["Topics"][0]["Partitions"][0]["ErrorCode"], 24, group)

    def test_topics(self):
        for version in (0, 1):
            for name, partitions in ((f"v{version}", 1), (f"v{version}", 1), ("a b", 1), ("none", 0)):
                self.compare("CreateTopics", version, {"Topics": [
                    {"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1}]})
        self.compare("DeleteTopics", 0, {"TopicNames": ["v0", "absent"], "TimeoutMs": 60000})

    def test_configs(self):
        self.create(self.topic, segment_ms=5000)
        for kind, name in ((2, self.topic), (2, "absent"), (4, "1")):
            ours, _ = self.compare("DescribeConfigs", 0, {"Resources": [{
                "ResourceType": kind, "ResourceName": name,
                "ConfigurationKeys": ["segment.ms", "min.insync.replicas", "compression.type"]}]})
            for config in ours["Results"][0]["Configs"]:
                self.assertEqual(config["IsDefault"], config["Name"] == "compression.type")

    def test_leader_epochs(self):
        self.fill()
        for version, epoch, partition in itertools.product((0, 1), (-1, 0, 1), (0, 1)):
            self.compare("OffsetForLeaderEpoch", version, {"Topics": [
                {"Topic": self.topic, "Partitions": [{"Partition": partition, "LeaderEpoch": epoch}]}]})


if __name__ == "__main__":
    unittest.main()
