"""Stepdown starts on the log directory of a real Apache Kafka broker that is running or was killed."""

import subprocess
import unittest

import cluster as c
import kafka_peer
from harness import PATIENT, ClusterCase


class KafkaDirectory(ClusterCase):
    brokers = 1
    sidecars = False
    unwritten = ("recovery-point", "replication")
    delete_delay_ms = 0

    def kcat(self, broker, *args, text=""):
        command = ["kcat", "-b", broker.address, "-t", "compacted", *args]
        return subprocess.run(command, input=text, capture_output=True, text=True, timeout=120, check=True).stdout

    def records(self, broker):
        return set(self.kcat(broker, "-C", "-eq", "-f", "%o %k\n").splitlines())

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
        r = self.cluster.client(
            "topics", "create", "compacted", "--replica-assignment-list", 2, "--bootstrap", self.cluster.bootstrap,
            "--config", "cleanup.policy=compact,segment.bytes=1024,min.cleanable.dirty.ratio=0",
        )  # fmt: skip
        self.assertEqual(r.returncode, 0, r.stderr)
        lines = "".join(f"{'hot' if i % 3 else i}:value\n" for i in range(300))
        self.kcat(kafka, "-P", "-K:", "-X", "batch.num.messages=1", text=lines)
        active = max(int(p.stem) for p in (data / "compacted-0").glob("*.log"))
        checkpoint = data / "cleaner-offset-checkpoint"
        c.wait_for("Kafka has compacted the log", lambda: f"compacted 0 {active}\n" in checkpoint.read_text())
        before = self.records(kafka)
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
        self.assertEqual(self.records(stepdown), before)


class UnfinishedCleanerPass(KafkaDirectory):
    """The state just before Kafka's cleaner writes its first checkpoint."""

    unwritten = (*KafkaDirectory.unwritten, "cleaner")
    delete_delay_ms = 600000


if __name__ == "__main__":
    unittest.main()
