"""Apache Kafka 4.4's command-line tools. test_security.py runs those for ACLs and users."""

import json
import subprocess
import unittest

import cluster as c
import kafka_wire as k
from conformance import Group, java
from harness import PATIENT, ClusterCase
from kafka_link import Link
from txn_link import Producer, leader, wait_committed

TIER = "monthly"


class ToolCase(ClusterCase):
    sidecars = False
    config = PATIENT | {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}

    def command(self, name, arguments):
        """@ stands for the option that names the cluster. It comes first by default."""
        arguments = arguments if "@" in arguments or name == "DumpLogSegments" else f"@ {arguments}"
        option = "--broker-list" if name == "ReplicaVerificationTool" else "--bootstrap-server"
        return [*java(f"org.apache.kafka.tools.{name}"),
                *arguments.replace("@", f"{option} {self.cluster.bootstrap}").split()]

    def assert_outputs(self, *rows, status=0):
        for name, arguments, expected in rows:
            with self.subTest(f"{name} {arguments}"):
                r = subprocess.run(self.command(name, arguments), input="typed\n", capture_output=True, text=True,
                                   timeout=120, check=False)
                self.assertEqual(r.returncode, status, r.stdout + r.stderr[-2000:])
                self.assertRegex(r.stdout + r.stderr * status, expected)

    def json_file(self, **content):
        path = self.dir / f"{self._testMethodName}-{'-'.join(content)}.json"
        path.write_text(json.dumps({"version": 1} | content))
        return path

    def filled(self, topic, partitions=1):
        """With ten records."""
        Group(self.cluster, topic, [], partitions=partitions).produce()


class OneBroker(ToolCase):
    brokers = 1

    def test_topics_and_configuration(self):
        self.filled("admin", 3)
        self.assert_outputs(
            ("TopicCommand", "--describe --topic admin --partition-size-limit-per-response 2",
             "(?s)Partition: 0.*Partition: 2"),
            ("TopicCommand", "--create --topic new --replication-factor 1 --config retention.ms=5", "Created"),
            ("TopicCommand", "--alter --topic new --partitions 9", "^$"),
            ("ConfigCommand", "--describe --entity-type topics", r"topic new are:\s+retention.ms=5"),
            ("TopicCommand", "--delete --topic new", "^$"),
            ("ConfigCommand", "--alter --broker-defaults --add-config log.retention.ms=-1", "Completed"),
            ("ConfigCommand", "--describe --broker-defaults", "log.retention.ms=-1"),
        )

    def test_cluster(self):
        self.filled("cut")
        cut = self.json_file(partitions=[{"topic": "cut", "partition": 0, "offset": 3}])
        self.assert_outputs(
            ("ClusterTool", "cluster-id @", r"Cluster ID: \S{22}"),
            ("ClusterTool", "list-endpoints @ --include-fenced-brokers", r"\n1 +127.0.0.1 .* unfenced"),
            ("BrokerApiVersionsCommand", "", r"Produce\(0\): 0 to 13 \[usable: 13\]"),
            ("LogDirsCommand", "--describe --topic-list cut", '"partition":"cut-0","size":[1-9]'),
            ("DeleteRecordsCommand", f"--offset-json-file {cut}", "low_watermark: 3"),
            ("GetOffsetShell", "--topic cut --time earliest", "^cut:0:3\n$"),
            ("FeatureCommand", "describe", "^$"),
        )

    def test_producers(self):
        self.cluster.create_topic("p", 1, 1)
        load = "--topic p --num-records 5 --record-size 10"
        self.assert_outputs(
            ("ConsoleProducer", "--topic p --sync", "^>*$"),
            ("VerifiableProducer", "--topic p --max-messages 2", '"offset":2,'),
            ("ProducerPerformance", f"{load} --throughput -1 --transactional-id perf", "5 records sent"),
            ("EndToEndLatency", f"{load} --producer-acks all", "Avg latency"),
        )

    def test_consumers_and_groups(self):
        self.filled("t")
        self.cluster.create_topic("c-store-changelog", 1, 1)
        groups = "consumer.group.ConsumerGroupCommand"
        self.assert_outputs(
            ("consumer.ConsoleConsumer", "--topic t --group a --from-beginning --max-messages 4", "(?m)^0\n1\n2\n3\n$"),
            ("VerifiableConsumer", "--topic t --group-id b --group-protocol consumer --max-messages 10",
             '"offset":10.*"success":true'),
            ("ConsumerPerformance", "--topic t --group c --num-records 10 --timeout 60000", ", 10, "),
            ("GroupsCommand", "--list", r"\na +Classic +consumer"),
            (groups, "--list --type consumer", r"\nb +Consumer\s*$"),
            (groups, "--describe --all-groups", r"(?s)a +t +0 +4 +10 +6 .*b +t +0 +10 +10 +0 "),
            (groups, "--reset-offsets --group a --topic t --shift-by 2 --execute", "a +t +0 +6"),
            (groups, "--delete-offsets --group a --topic t", "Successful"),
            (groups, "--delete --group b", "was successful"),
            ("StreamsResetter", "--application-id c --input-topics t", r"(?s)Offset: 0.*\[c-store-changelog\]\s+Done"),
        )

    def test_missing_features_are_reported(self):
        self.assert_outputs(
            ("MetadataQuorumCommand", "describe --status", "does not support DESCRIBE_QUORUM"),
            ("FeatureCommand", "upgrade --feature transaction.version=2", "does not support UPDATE_FEATURES"),
            ("ClientMetricsCommand", "--alter --name a --interval 1000", "Unsupported resource type"),
            ("DelegationTokenCommand", "--describe --command-config /dev/null", "does not support DESCRIBE_DELEG"),
            ("ConfigCommand", "--alter --client a --add-config request_percentage=1", "enforces only producer_byte"),
            ("ConfigCommand", "--describe --entity-type broker-loggers --entity-name 1", "Unsupported resource type"),
            status=1,
        )


class Transactions(ToolCase):
    brokers = 1

    def test_transactions_are_inspected_aborted_and_dumped(self):
        self.cluster.create_topic("x", 1, 1)
        for name in ("first", "second"):
            producer = Producer(self.cluster, name)
            self.assertEqual(producer.init() or producer.send("x", bytes(5000)), 0)
        self.assert_outputs(*(("TransactionsCommand", *row) for row in (
            ("list", r"first\s+1\s+\d+\s+Ongoing"),
            ("describe --transactional-id first", "Ongoing.*x-0"),
            ("describe-producers --topic x --partition 0", rf"(?m)^{producer.id}\s.*\s1\s*$"),
            ("find-hanging --broker-id 1 --max-transaction-timeout 0", r"^Topic.*\n$"),
            ("abort --topic x --partition 0 --start-offset 0", "^$"),
            ("forceTerminateTransaction --transactionalId second", "^$"),
        )))
        wait_committed(self.cluster, "x", [])
        self.cluster[1].stop()
        data = self.cluster[1].dir / "data"
        self.assert_outputs(*(("DumpLogSegments", f"--files {max(data.glob(files))} {options}", expected)
                              for files, options, expected in (
            ("x-0/*.log", "--deep-iteration", "offset: 3 .*endTxnMarker: ABORT"),
            ("x-0/*.index", "", r"offset: \d position: [1-9]"),
            ("x-0/*.timeindex", "", r"timestamp: \d{13} offset: \d"),
            ("x-0/*.txnindex", "", f"producerId: {producer.id} firstOffset: 1 lastOffset: 3"),
            ("x-0/*.snapshot", "", f"producerId: {producer.id} producerEpoch: 1"),
            ("__transaction_state-0/*.log", "--transaction-log-decoder", '"second".*"CompleteAbort"'),
        )))


class ThreeBrokers(ToolCase):
    def test_reassignment_and_election(self):
        self.place("moved", [[1, 2]])
        topics = self.json_file(topics=[{"topic": "moved"}])
        plan = self.json_file(partitions=[{"topic": "moved", "partition": 0, "replicas": [3, 1]}])
        reassign = "reassign.ReassignPartitionsCommand"
        self.assert_outputs(
            (reassign, f"--generate --topics-to-move-json-file {topics} --broker-list 2,3", "Proposed"),
            (reassign, f"--execute --throttle 1000000 --reassignment-json-file {plan}", "Successfully started"),
        )
        c.wait_for("it has moved", lambda: self.cluster.partitions("moved")[0]["replicas"] == [3, 1])
        self.assert_outputs(
            (reassign, "--list", "No partition reassignments"),
            (reassign, f"--verify --reassignment-json-file {plan}", "(?s)is completed.*Clearing topic-level"),
            ("LeaderElectionCommand", "--election-type preferred --topic moved --partition 0", "Successfully"),
        )
        c.wait_for("the preferred replica leads", lambda: leader(self.cluster, "moved").id == 3)

    def test_replica_verification_reads_every_replica(self):
        self.cluster.create_topic("same", 1, 3)
        with Link(leader(self.cluster, "same")) as link:
            self.assertEqual(link.produce("same", k.batch([b"v"] * 3))["error"], 0)
        command = self.command("ReplicaVerificationTool", "--topics-include same --time -2 --report-interval-ms 100")
        report = self.dir / "verification.txt"
        with report.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as tool:
            try:
                c.wait_for("all match", lambda: "lag is 0 for partition same-0 at offset 3" in report.read_text())
            finally:
                tool.kill()


if __name__ == "__main__":
    unittest.main()
