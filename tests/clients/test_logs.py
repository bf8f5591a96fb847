"""Every listed client reads logs that were compacted, trimmed, repaired, compressed and full of aborted transactions.
Apache Kafka gets the same writes, and must end up with the same records."""

import gzip
import itertools
import random
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import cluster as c
import kafka_wire as k
import txn_link as t
from conformance import Consumer, programs
from harness import PATIENT, ClusterCase
from kafka_link import Link
from stock_kafka import StockKafka

TIER = "monthly"
TOPIC = "logs"
PLAIN, PRODUCERS, COMPRESSED, TRANSACTIONS, TRIMMED = PARTITIONS = range(5)
SETTINGS = {"cleanup_policy": "compact,delete", "segment_bytes": 1 << 20, "min_cleanable_dirty_ratio": 0,
            "retention_ms": -1}
READ_COMMITTED = ("confluent-kafka", "kafkajs")  # by default
GZIP = 1


class Logs:
    """Writes the partitions, and knows which values remain. The values are unique numbers."""

    def __init__(self, cluster):
        self.cluster, self.numbers, self.rng = cluster, itertools.count(), random.Random(1)
        self.latest, self.in_tail, self.aborted_in_tail = {}, set(), set()

    def write(self, partition, keys, attributes=0, producer=(-1, -1, -1)):
        values = [next(self.numbers) for _ in keys]
        records = b"".join(k.record(b"%d" % v, key, i) for i, (key, v) in enumerate(zip(keys, values, strict=True)))
        batch = k.batch(records=gzip.compress(records) if attributes == GZIP else records, n=len(keys),
                        attributes=attributes, producer=producer, timestamp=int(time.time() * 1000))

        def attempt():
            with Link(t.leader(self.cluster, TOPIC, partition), 60) as link:
                return (link.produce(TOPIC, batch, partition=partition)["error"],)

        assert t.settled("the batch is acknowledged", attempt) == (0,)
        self.latest |= {(partition, key): value for key, value in zip(keys, values, strict=True)}

    def roll(self, partition):
        """The second record starts a segment."""
        for _ in range(2):
            self.write(partition, [b"%d" % next(self.numbers) + b"." * 530000])

    def transact(self, producers, is_tail):
        """Overlapping transactions, which end in another order than they began."""
        for _ in range(8):
            written = {producer: [] for producer in producers}
            for producer in self.rng.sample(producers * 2, len(producers) * 2):
                written[producer].append(value := next(self.numbers))
                assert producer.send(TOPIC, b"%d" % value, TRANSACTIONS, key=b"%d" % value) == 0
            for producer in self.rng.sample(producers, len(producers)):
                commits = self.rng.random() < 0.3
                assert producer.end(commits) == 0
                if commits or is_tail:
                    (self.in_tail if commits else self.aborted_in_tail).update(written[producer])

    def trim(self, offset):
        with Link(t.leader(self.cluster, TOPIC, TRIMMED), 60) as link:
            r = link.ask(21, 1, t.topic_list(TOPIC, [k.i32(TRIMMED) + k.i64(offset)]) + k.i32(60000))
        r.i32(), r.i32(), r.string(), r.i32(), r.i32()
        assert (r.i64(), r.i16()) == (offset, 0)

    def fill(self):
        for _ in range(3):  # a segment's last record is replaced, but too much remains to merge the segments
            self.roll(PLAIN)
            self.write(PLAIN, [b"hot"])
        producers = [t.Producer(self.cluster, f"p{i}") for i in range(3)]
        assert not any(producer.init() for producer in producers)
        for producer in producers:  # each keeps an empty batch, and a segment has nothing else
            self.write(PRODUCERS, [b"." * 600000], producer=(producer.id, producer.epoch, 0))
        self.write(PRODUCERS, [b"." * 600000])
        for _ in range(20):
            self.write(COMPRESSED, [b"%d" % self.rng.randrange(60) for _ in range(10)], GZIP)
        self.transact(producers, is_tail=False)
        self.write(TRIMMED, [b"%d" % i for i in range(10)], GZIP)
        self.trim(4)
        for i in range(4):
            del self.latest[TRIMMED, b"%d" % i]
        for partition in PARTITIONS:
            self.roll(partition)
        self.transact(producers, is_tail=True)
        for partition in PARTITIONS:
            self.write(partition, [b"last"])

    def expected(self, committed):
        return sorted({*self.latest.values(), *self.in_tail, *(() if committed else self.aborted_in_tail)})

    def await_compaction(self):
        def read(isolation):
            command = ["kcat", "-b", self.cluster.bootstrap, "-Ceqt", TOPIC, "-X", f"isolation.level={isolation}"]
            return sorted(map(int, subprocess.check_output(command, timeout=90).split()))

        c.wait_for("the logs are compacted", lambda: read("read_uncommitted") == self.expected(False), 180, 0.5)
        assert read("read_committed") == self.expected(True)

    def difference(self, name, program, timeout):
        """The values that the client has missed, and those that it should not have returned."""
        consumer = Consumer([*program, self.cluster.bootstrap, TOPIC, name], self.cluster.dir)
        expected, last = set(self.expected(name in READ_COMMITTED)), {self.latest[p, b"last"] for p in PARTITIONS}

        def read():
            """kafka-go knows no transactions, and returns their markers as records."""
            lines = consumer.out.read_bytes().split(b"\n")[:-1]
            return [int(line) for line in lines if name != "kafka-go" or line.isdigit()]

        try:
            c.wait_for("it has ended", lambda: last <= set(read()) or consumer.process.poll(), timeout, 0.2)
        except c.ClusterError:
            print(f"{name} has stalled", flush=True)
        finally:
            consumer.process.kill()
            consumer.process.wait()
        values = read()
        return sorted(expected - set(values)), [v for v in values if v not in expected or values.count(v) > 1]

    def differences(self, timeout):
        with ThreadPoolExecutor(len(clients := programs())) as pool:
            runs = {name: pool.submit(self.difference, name, program, timeout) for name, program in clients.items()}
        return {name: run.result() for name, run in runs.items() if any(run.result())}


class OnStepdown(ClusterCase):
    brokers, sidecars = 2, False
    config = {**PATIENT, "log.cleaner.backoff.ms": 200, "log.verify.interval.ms": 1000,
              "log.flush.offset.checkpoint.interval.ms": 300, "group.initial.rebalance.delay.ms": 0,
              "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
              "transaction.state.log.num.partitions": 1}

    def repair(self):
        """Broker 1 loses a compacted segment, copies it from broker 2, and leads all partitions."""
        self.cluster[1].stop()
        sorted((self.cluster[1].dir / f"data/{TOPIC}-{PLAIN}").glob("*.log"))[1].unlink()
        self.cluster[1].start()
        c.wait_for("it is repaired", lambda: any('"replica-repaired"' in b.log for b in self.cluster.brokers))
        self.cluster.wait_in_sync()
        self.cluster[2].stop()
        self.cluster.brokers.pop()

    def test_every_client_reads_every_record(self):
        self.cluster.create_topic(TOPIC, len(PARTITIONS), 2, min_insync_replicas=1, **SETTINGS)
        logs = Logs(self.cluster)
        logs.fill()
        logs.await_compaction()
        self.repair()
        logs.await_compaction()
        self.maxDiff = None
        self.assertEqual(logs.differences(120), {})


class OneKafka(StockKafka):
    layout = {1: "broker,controller"}

    def kafka_settings(self, _node):
        return {"log.cleaner.backoff.ms": 200, "log.cleaner.dedupe.buffer.size": 1 << 22, "min.insync.replicas": 1,
                "offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1,
                "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1}


class OnKafka(unittest.TestCase):
    def test_the_same_records_remain_and_six_clients_read_them(self):
        kafka = OneKafka(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-test-")))
        self.addCleanup(kafka.down)
        kafka.launch()
        kafka.add_topic(TOPIC, len(PARTITIONS), 1, **SETTINGS)
        logs = Logs(kafka)
        logs.fill()
        logs.await_compaction()
        differences = logs.differences(45)
        print(f"on Apache Kafka (missed, surplus): {differences}", flush=True)
        self.assertLessEqual(differences.keys(), {"kafkajs", "kafka-go"})


if __name__ == "__main__":
    unittest.main()
