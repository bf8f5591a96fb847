"""Workloads that know exactly what was acknowledged, and compare it with what read_committed returns from every
replica. They write only when they are called, so a fault can fall inside a transaction, and waiting costs no CPU."""

import itertools
import random
import time

import cluster as c
import kafka_wire as k
import txn_link as t
from kafka_link import Link
from loaded_cluster import POLL_S, require
from workloads import MIN_ISR, REPLICAS, Workload

ANY_REPLICA = -2  # the replica ID with which followers can be read, too
OFFSET_OUT_OF_RANGE = 1
DAY_MS = 86400000
SEGMENT_BYTES = 1024


class Ledger(Workload):
    """One partition. `expected` holds its committed (key, value) in the order of the log."""

    settings = {}

    def __init__(self, cluster):
        super().__init__(cluster)
        self.expected, self.numbers, self.end_offset = [], itertools.count(), 0
        self.plain = t.Producer(cluster, f"{self.topic}-plain")

    def create_topic(self):
        self.cluster.create_topic(self.topic, 1, REPLICAS, min_insync_replicas=MIN_ISR, **self.settings)

    def start(self):
        if not self.cluster.partitions(self.topic):
            self.create_topic()
        self.expected, self.end_offset = [], 0
        require(self.plain.init() == 0, "cannot get a producer ID")

    def unique(self, prefix):
        return b"%s-%d;" % (prefix, next(self.numbers))

    def put(self, key, value, age_ms=0):
        """Outside a transaction, but idempotent."""
        sequence = self.plain.sequences.get(self.topic, 0)
        batch = k.batch(records=k.record(value, key), producer=(self.plain.id, self.plain.epoch, sequence),
                        timestamp=int(time.time() * 1000) - age_ms)

        def attempt():
            with Link(t.leader(self.cluster, self.topic), 60) as link:
                result = link.produce(self.topic, batch)
            return result["error"], result["base_offset"]

        error, offset = t.settled(f"{self.topic} acknowledges a record", attempt)
        require(error == 0, f"{self.topic} rejected a record with error {error}")
        self.plain.sequences[self.topic], self.end_offset = sequence + 1, offset + 1
        self.acknowledge([(key, value)])
        for broker in self.cluster.brokers if age_ms else ():
            broker.age_log(self.topic, age_ms / 1000)

    def acknowledge(self, records):
        self.expected += records
        self.acked += len(records)

    def read_replica(self, broker):
        """None while the replica returns an error, is behind, or has an open transaction."""
        records, offset = [], 0
        with Link(broker, 60) as link:
            while (got := t.fetch_over(link, self.topic, offset, replica=ANY_REPLICA)).batches:
                records += t.committed_records(got)
                offset = got.batches[-1].last + 1
        require(got.error != OFFSET_OUT_OF_RANGE or offset > 0, f"broker {broker.id} has deleted from {self.topic}")
        return records if got.error == 0 and offset == got.high_watermark >= self.end_offset else None

    def difference(self, records):
        return [pair for pair in itertools.zip_longest(records, self.expected) if pair[0] != pair[1]]

    def compare(self, broker):
        def read_twice():
            """A read that a purge interrupts may see a value without its tombstone."""
            records = self.read_replica(broker)
            return records == self.read_replica(broker) and records

        wrong = self.difference(c.wait_for(f"broker {broker.id} returns all of {self.topic}", read_twice, 60, POLL_S))
        require(not wrong, f"{self.topic} on broker {broker.id} differs (read, acknowledged): {wrong[:3]!r:.400}")

    def verify(self):
        for broker in self.cluster.brokers:
            self.compare(broker)
        self.lost = 0

    def on_healthy(self):
        self.lost = None
        self.verify()


class Aged(Ledger):
    """One segment, which only its last record keeps from expiring."""

    topic, settings = "aged", {"segment_ms": 30 * DAY_MS, "retention_ms": -1}

    def start(self):
        super().start()
        self.put(b"old", self.unique(b"old"), age_ms=8 * DAY_MS)
        self.put(b"new", self.unique(b"new"))
        r = self.cluster.client("configs", "alter", "--topic", self.topic, "--add-config", f"retention.ms={7 * DAY_MS}",
                                "--bootstrap", self.cluster.bootstrap)
        require(r.returncode == 0, r.stderr)


class Kept(Ledger):
    """Overlapping transactions and tombstones in small segments."""

    topic, settings = "kept", {"segment_bytes": SEGMENT_BYTES, "index_interval_bytes": 200}

    def __init__(self, cluster):
        super().__init__(cluster)
        self.rng = random.Random(self.topic)
        self.producers = [t.Producer(cluster, f"{self.topic}-{i}") for i in range(2)]
        self.outcomes, self.doomed = [], None

    def start(self):
        super().start()
        require(not any(p.init() for p in self.producers), "cannot get a producer ID")
        for _ in range(2):
            self.expect_progress()

    def begin(self):
        """Leaves a transaction to commit, one to abort and a key to delete. end() must be the next call."""
        self.doomed, self.outcomes = self.unique(b"doomed"), self.rng.sample((True, False), 2)
        self.put(self.doomed, b"deleted")
        for producer, commits in list(zip(self.producers, self.outcomes, strict=True)) * 2:
            key, value = b"key-%d" % self.rng.randrange(4), self.unique(b"committed" if commits else b"aborted")
            require(producer.send(self.topic, value, key=key) == 0, f"{self.topic} rejected {value}")
            self.acknowledge([(key, value)] if commits else [])

    def end(self):
        for producer, commits in zip(self.producers, self.outcomes, strict=True):
            require(producer.end(commits) == 0, f"{producer.name} cannot end its transaction")
        self.put(self.doomed, None)

    def roll(self):
        self.put(b"filler", self.unique(b"filler").ljust(SEGMENT_BYTES - 100))

    def expect_progress(self):
        self.begin()
        self.end()


class Compacted(Kept):
    """The same with compaction, which purges tombstones and markers almost immediately."""

    topic, has_identical_files = "compacted", False
    settings = Kept.settings | {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0.01,
                                "delete_retention_ms": 100}

    def difference(self, records):
        read, expected = dict(records), dict(self.expected)
        return [(record, None) for record in set(records) - set(self.expected)] + [
            ((key, read.get(key)), (key, value)) for key, value in expected.items() if read.get(key) != value]
