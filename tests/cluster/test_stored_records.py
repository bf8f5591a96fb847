"""Consumers get only what was written, deleted records stay deleted, and no wrong time deletes new records."""

import struct
import time
import unittest

import cluster as c
import kafka_wire as k
import page_cache
from harness import PATIENT, ClusterCase
from kafka_link import Link
from zk_client import ZooKeeperClient

DAY_S = 86400
EARLIEST, STORAGE_ERROR, DELETE_RECORDS = -2, 56, 21
REQUEST_TIMED_OUT = 7
CLOCKS = "/stepdown/clock"


class StoredCase(ClusterCase):
    sidecars = False
    config = {**PATIENT, "log.retention.check.interval.ms": 100, "log.verify.bytes.per.second": 0}

    def setUp(self):
        self.start_stopped()

    def write(self, topic, value=b"v", partition=0, age_s=0.0):
        """To broker 1. Returns the size of the batch."""
        batch = k.batch(records=k.record(value), timestamp=int((time.time() - age_s) * 1000))
        with Link(self.cluster[1], 60) as link:
            c.wait_for("the write succeeds", lambda: not link.produce(topic, batch, partition=partition)["error"])
        return len(batch)

    def start_of(self, topic, broker=1, partition=0):
        """None unless the broker leads."""
        with Link(self.cluster[broker], 60) as link:
            error, _, offset, *_ = link.offset(topic, EARLIEST, partition=partition)
        return None if error else offset

    def restart(self):
        self.assertEqual(self.cluster[1].stop(), 0)
        self.cluster[1].start()
        self.cluster.wait_in_sync()

    def await_retention(self, name):
        """A whole check on broker 1 lies between two deletions by size, which no clock affects."""
        topic = f"witness-{name}"
        self.cluster.client("topics", "create", topic, "--replica-assignment-list", 1, "--config", "retention.bytes=0",
                            "--config", "segment.ms=1", "--bootstrap", self.cluster.bootstrap)
        for offset in range(3):
            self.write(topic, age_s=10 - offset)
            c.wait_for("retention has run", lambda expected=offset: self.start_of(topic) == expected)


class Corruption(StoredCase):
    def test_a_consumer_gets_the_intact_batches_and_then_a_retriable_error(self):
        broker, sizes, files = self.cluster[1], {}, {}
        # Small batches are copied, and large ones are sent from the file.
        topics = {"small": 100, "large": 40000, "cold": 40000, "searched": 100}
        for topic, size in topics.items():
            self.place(topic, [[1]], 1)
            sizes[topic] = [self.write(topic, b"x" * size, age_s=100 - 10 * i) for i in range(4)][0]
        self.restart()
        for topic in topics:
            files[topic] = broker.dir / "data" / f"{topic}-0" / f"{0:020}.log"
            with files[topic].open("r+b") as f:
                f.seek(2 * sizes[topic] - 10)
                f.write(b"y")
        page_cache.evict([files["cold"]])
        with Link(broker, 60) as link:
            for topic in ("small", "large", "cold"):
                records = c.wait_for("it serves the topic", lambda t=topic: link.fetch(t, 0)["records"])
                self.assertEqual(records, files[topic].read_bytes()[:sizes[topic]], topic)
                result = link.fetch(topic, 1)
                self.assertEqual((result["error"], result["records"] or b""), (STORAGE_ERROR, b""), topic)
            (second_ms,) = struct.unpack_from(">q", files["searched"].read_bytes(), sizes["searched"] + 35)
            self.assertEqual(link.offset("searched", second_ms)[0], STORAGE_ERROR)
        c.wait_for("all await their repair", lambda: broker.metric("stepdown_damaged_replicas") == len(topics))


class Deletion(StoredCase):
    def test_every_replica_has_stored_the_start_offset_when_the_response_comes(self):
        partitions = range(3)
        self.place("people", [(1, 2, 3)] * len(partitions))
        for partition in [*partitions] * 5:
            self.write("people", partition=partition)
        for offset in (2, 4):
            wanted = k.array([k.i32(partition) + k.i64(offset) for partition in partitions])
            with Link(self.cluster[1], 60) as link:
                r = link.ask(DELETE_RECORDS, 0, k.array([k.string("people") + wanted]) + k.i32(50000))
            r.i32(), r.i32(), r.string()
            results = [(r.i32(), r.i64(), r.i16()) for _ in range(r.i32())]
            self.assertEqual(results, [(p, offset, 0) for p in partitions])
            for broker in self.cluster.brokers:
                lines = (broker.dir / "data/log-start-offset-checkpoint").read_text().splitlines()
                self.assertEqual(sorted(line for line in lines if "people" in line),
                                 [f"people {p} {offset}" for p in partitions])
        for broker in self.cluster.brokers:
            broker.kill()
        self.start_stopped()
        self.assertEqual(self.count_records("people"), len(partitions))

    def test_a_deleted_topic_of_the_same_name_does_not_undo_a_deletion_in_a_crash(self):
        self.place("again", [[1]], 1)
        self.write("again")
        self.cluster.client("topics", "delete", "again", "--bootstrap", self.cluster.bootstrap, check=True)
        c.wait_for("the name is free", lambda: self.cluster.client(
            "topics", "create", "again", "--replica-assignment-list", 1, "--bootstrap", self.cluster.bootstrap
        ).returncode == 0)
        for _ in range(3):
            self.write("again")
        with Link(self.cluster[1], 60) as link:
            link.ask(DELETE_RECORDS, 0, k.array([k.string("again") + k.array([k.i32(0) + k.i64(2)])]) + k.i32(50000))
        self.cluster[1].kill()
        self.start_stopped()
        self.assertEqual(self.count_records("again"), 1)

    def test_a_deletion_up_to_the_start_of_a_leader_epoch_survives_a_crash(self):
        self.place("boundary", [(1, 2)], 1)
        self.write("boundary")
        self.cluster[2].stop()
        c.wait_for("it has left the ISR", lambda: (p := self.cluster.partitions("boundary")) and p[0]["isr"] == [1])
        self.write("boundary")
        with Link(self.cluster[1], 60) as link:
            link.ask(DELETE_RECORDS, 0, k.array([k.string("boundary") + k.array([k.i32(0) + k.i64(1)])]) + k.i32(50000))
        self.cluster[1].kill()
        self.start_stopped()
        self.assertEqual(self.count_records("boundary"), 1)

    def test_a_replica_that_missed_a_deletion_has_stored_it_when_it_joins_the_isr(self):
        self.place("missed", [(1, 2, 3)])
        for _ in range(3):
            self.write("missed")
        self.cluster[3].stop()
        with Link(self.cluster[1], 60) as link:
            wanted = k.array([k.i32(0) + k.i64(2)])
            link.ask(DELETE_RECORDS, 0, k.array([k.string("missed") + wanted]) + k.i32(50000))
        self.cluster[3].start(wait=False)
        c.wait_for("it has joined", lambda: (p := self.cluster[1].try_get("/v1/partitions?topic=missed"))
                   and 3 in p["partition_list"][0]["isr"], interval=0.001)
        self.cluster[3].kill()
        self.assertIn("missed 0 2", (self.cluster[3].dir / "data/log-start-offset-checkpoint").read_text())
        self.start_stopped()

    def test_no_response_comes_while_a_replica_that_could_be_elected_lacks_the_start_offset(self):
        def send(link, timeout_ms):
            wanted = k.array([k.i32(0) + k.i64(1)])
            link.send(DELETE_RECORDS, 0, k.array([k.string("pair") + wanted]) + k.i32(timeout_ms))

        def error(link):
            _, r = link.receive(DELETE_RECORDS, 0)
            r.i32(), r.i32(), r.string(), r.i32(), r.i32(), r.i64()
            return r.i16()

        self.place("pair", [(1, 2)], 2)
        self.write("pair")
        self.cluster[2].stop()
        c.wait_for("it has left the ISR", lambda: (p := self.cluster.partitions("pair")) and p[0]["isr"] == [1])
        with Link(self.cluster[1], 60) as link:
            send(link, 500)
            self.assertEqual(error(link), REQUEST_TIMED_OUT)
            send(link, 50000)
            self.cluster[2].start()
            self.assertEqual(error(link), 0)


class Retention(StoredCase):
    def test_retention_counts_from_when_the_records_were_stored(self):
        for topic, age_s in (("backfill", 100 * DAY_S), ("future", -100 * DAY_S)):
            self.place(topic, [[1]], 1)
            self.write(topic, age_s=age_s)
            self.await_retention(topic)
            self.assertEqual(self.start_of(topic), 0)
            self.cluster[1].age_log(topic, 8 * DAY_S)
            c.wait_for("its time is over", lambda t=topic: self.start_of(t) == 1)

    def test_a_clock_that_only_zookeeper_confirms_deletes_nothing(self):
        """To broker 1 and ZooKeeper, a record is 30 days old that is new to broker 3 on another host."""
        def publish(age_s):
            with ZooKeeperClient(self.cluster.zookeeper) as z:
                z.set(f"{CLOCKS}/3", f"another-host {int((time.time() - age_s) * 1000)}".encode())

        self.place("elsewhere", [(2, 3)], 1)
        self.place("guarded", [[1]], 1)
        self.write("guarded", age_s=30 * DAY_S)
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            c.wait_for("broker 3 has published its time", lambda: "3" in z.children(CLOCKS))
        self.assertEqual(self.cluster[3].stop(), 0)
        self.assertEqual(self.cluster[1].stop(), 0)
        publish(30 * DAY_S)
        self.cluster[1].age_log("guarded", 30 * DAY_S)
        self.cluster[1].start()
        c.wait_for("it warns", lambda: "clock-unconfirmed" in self.cluster[1].log)
        self.await_retention("unconfirmed")
        self.assertEqual(self.start_of("guarded"), 0)
        publish(0)
        c.wait_for("retention resumes", lambda: self.start_of("guarded") == 1, 60)

    def test_a_retired_brokers_clock_does_not_delay_retention(self):
        self.place("alone", [[1]], 1)
        self.write("alone", age_s=8 * DAY_S)
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            z.make(f"{CLOCKS}/9", b"retired-host 1000")
        self.restart()
        self.cluster[1].age_log("alone", 8 * DAY_S)
        c.wait_for("retention deletes", lambda: self.start_of("alone") == 1, 90)


if __name__ == "__main__":
    unittest.main()
