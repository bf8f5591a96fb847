"""Stepdown starts on the log directory of a real Apache Kafka broker that is running or was killed, and the reverse."""

import struct
import subprocess
import unittest

import cluster as c
import kafka_peer
import txn_link
from harness import PATIENT, ClusterCase

TIER = "monthly"


def kcat(broker, *args, text=""):
    command = ["kcat", "-b", broker.address, "-t", "compacted", *args]
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=120, check=True).stdout


def create_compacted(cluster):
    cluster.client(
        "topics", "create", "compacted", "--replica-assignment-list", 2, "--bootstrap", cluster.bootstrap,
        "--config", "cleanup.policy=compact,segment.bytes=1024,min.cleanable.dirty.ratio=0",
    ).check_returncode()  # fmt: skip


def records(broker, start=0):
    return set(kcat(broker, "-C", "-eq", "-o", str(start), "-f", "%o %k\n").splitlines())


class KafkaDirectory(ClusterCase):
    brokers = 1
    sidecars = False
    unwritten = ("recovery-point", "replication")
    delete_delay_ms = 0

    def start_kafka(self):
        try:
            kafka_peer.jars()
        except kafka_peer.Missing as e:
            self.skipTest(str(e))
        kafka = kafka_peer.KafkaBroker(self.cluster, 2)
        self.cluster.brokers.append(kafka)
        cleaner = {
            "log.cleaner.enable": "true",
            "log.cleaner.backoff.ms": 100,
            "log.cleaner.dedupe.buffer.size": 1 << 21,
        }
        kafka.configure({**PATIENT, **cleaner, "file.delete.delay.ms": self.delete_delay_ms})
        kafka.start()
        self.cluster.wait_brokers(2)
        return kafka

    def test_the_lock_holds_and_a_compacted_log_survives_a_kill(self):
        kafka = self.start_kafka()
        data = kafka.dir / "data"
        create_compacted(self.cluster)
        lines = "".join(f"{'hot' if i % 3 else i}:value\n" for i in range(300))
        kcat(kafka, "-P", "-K:", "-X", "batch.num.messages=1", text=lines)
        active = max(int(p.stem) for p in (data / "compacted-0").glob("*.log"))
        checkpoint = data / "cleaner-offset-checkpoint"
        c.wait_for("Kafka has compacted the log", lambda: f"compacted 0 {active}\n" in checkpoint.read_text())
        before = records(kafka)
        self.assertTrue(100 < len(before) < 200, before)

        stepdown = c.Broker(self.cluster, 2)
        stepdown.configure(PATIENT)
        command = [self.cluster.build / "broker/stepdown-broker", "--config", stepdown.dir / "broker.yaml"]
        r = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        self.assertNotEqual(r.returncode, 0)
        self.assertIn(".lock is locked", r.stderr)

        kafka.kill(missed=True)
        for name in self.unwritten:
            (data / f"{name}-offset-checkpoint").unlink()
        self.cluster.brokers[-1] = stepdown
        stepdown.start()
        self.cluster.wait_in_sync()
        self.assertEqual(records(stepdown), before)


class UnfinishedCleanerPass(KafkaDirectory):
    """The state just before Kafka's cleaner writes its first checkpoint."""

    unwritten = (*KafkaDirectory.unwritten, "cleaner")
    delete_delay_ms = 600000


class StepdownDirectory(ClusterCase):
    brokers = 2
    sidecars = False
    config = {**PATIENT, "log.cleaner.backoff.ms": 100, "transaction.state.log.num.partitions": 1,
              "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}

    def test_kafka_ignores_checksums_purge_state_and_a_log_that_was_set_aside(self):
        try:
            kafka_peer.jars()
        except kafka_peer.Missing as e:
            self.skipTest(str(e))
        broker, producer = self.cluster[2], txn_link.Producer(self.cluster, "p")
        data, values = broker.dir / "data", [b"%900d" % i for i in range(3)]
        self.cluster.create_topic("t", 1, 2, cleanup_policy="compact", segment_bytes=1024, min_insync_replicas=1)
        self.assertEqual(producer.init(), 0)
        for i, value in enumerate(values):
            producer.transact("t", [value], key=b"%d" % i)
            producer.transact("t", [b"aborted"], commit=False, key=b"%d" % i)
        txn_link.wait_committed(self.cluster, "t", values)
        self.assertEqual(broker.stop(), 0)
        (data / "t-0/partition.metadata").write_text(f"version: 0\ntopic_id: {'Q' * 22}\n")
        broker.start()
        self.cluster.wait_in_sync()
        patterns = ("*-stray", "*.sum", "t-0/*.txnsum", "t-0/purge-state")
        c.wait_for("there is a file of each kind", lambda: all(any(data.glob(pattern)) for pattern in patterns))
        self.assertEqual(broker.stop(), 0)

        kafka = self.cluster.brokers[-1] = kafka_peer.KafkaBroker(self.cluster, 2)
        kafka.configure(PATIENT)
        kafka.start()
        self.cluster.wait_brokers(2)
        c.wait_for("Kafka is in sync", lambda: [len(p["isr"]) for p in self.cluster.partitions("t") or []] == [2])
        self.assertEqual(self.cluster[1].stop(), 0)
        txn_link.wait_committed(self.cluster, "t", values)
        self.assertTrue(any(data.glob("*-stray/*.log")))


class CompactedByStepdown(ClusterCase):
    brokers = 2
    sidecars = False
    config = {**PATIENT, "log.cleaner.backoff.ms": 100, "log.flush.offset.checkpoint.interval.ms": 300}

    def test_kafka_serves_a_compacted_log_with_index_entries_at_its_gaps(self):
        try:
            kafka_peer.jars()
        except kafka_peer.Missing as e:
            self.skipTest(str(e))
        broker = self.cluster[2]
        create_compacted(self.cluster)
        lines = "".join(f"{i if i % 3 == 1 else 'hot'}:value\n" for i in range(300))
        kcat(broker, "-P", "-K:", "-X", "batch.num.messages=1", text=lines)
        c.wait_for("the log is compacted", lambda: len(records(broker)) < 120)
        self.assertEqual(broker.stop(), 0)
        first_entry = (broker.dir / f"data/compacted-0/{0:020}.index").read_bytes()[:8]
        self.assertEqual(first_entry, struct.pack(">ii", 1, 0))

        kafka = self.cluster.brokers[-1] = kafka_peer.KafkaBroker(self.cluster, 2)
        kafka.configure(PATIENT)
        kafka.start()
        self.cluster.wait_brokers(2)
        c.wait_for("Kafka leads", lambda: [p["leader"] for p in self.cluster.partitions("compacted") or []] == [2])
        for start in (0, 2, 100):
            self.assertLessEqual({f"{i} {i}" for i in range(start, 300) if i % 3 == 1}, records(self.cluster[1], start))


if __name__ == "__main__":
    unittest.main()
