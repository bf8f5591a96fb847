"""One client cannot take descriptors, a network thread or memory from the others."""

import contextlib
import gzip
import json
import random
import unittest

import cluster as c
import kafka_wire as k
from clients.producer_churn import Churn
from group_link import serving_coordinator
from harness import PATIENT, ClusterCase, connect
from kafka_link import Link
from txn_link import TRANSACTIONAL, Producer, only_error, topic_list

PRODUCE, LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH, API_VERSIONS = 0, 2, 3, 8, 9, 18
GZIP = 1
ALONE = {**PATIENT, "num.network.threads": 1, "default.replication.factor": 1, "offsets.topic.num.partitions": 1,
         "offsets.topic.replication.factor": 1, "transaction.state.log.num.partitions": 1,
         "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}


def events(broker, name):
    return [json.loads(line) for line in broker.log.splitlines() if f'"event":"{name}"' in line]


class Descriptors(ClusterCase):
    brokers = 2
    sidecars = False
    config = {**PATIENT, "num.network.threads": 1}

    def hold(self, sockets):
        for s in sockets:
            self.addCleanup(s.close)
        return sockets

    def test_logs_replication_and_the_admin_listener_outlast_a_connection_flood(self):
        small, peer = self.cluster[1], self.cluster[2]
        small.stop()
        small.launcher = ["prlimit", "--nofile=256"]
        small.start()
        warning = events(small, "max-connections-lowered")[-1]
        limit = small.metric("stepdown_net_connection_limit")
        self.assertEqual((warning["effective"], warning["open_files_limit"], warning["needed"]), (limit, 256, 32768))
        self.place("flooded", [(1, 2)] * 150, min_isr=1)
        self.cluster.wait_in_sync()
        link = self.enterContext(Link(small))

        def write_all():
            body = k.produce_body(9, [("flooded", [(p, k.batch()) for p in range(150)])])
            return {r[0]["error"] for r in k.produce_answer(9, link.ask(PRODUCE, 9, body))[0].values()}

        c.wait_for("every partition takes writes", lambda: write_all() == {0})
        peer.stop()
        for s in self.hold([connect(small) for _ in range(300)]):
            s.sendall(k.frame(API_VERSIONS, 0, b""))
        rejected = 'stepdown_net_connections_closed_total{reason="over-limit"}'
        c.wait_for("the excess is rejected", lambda: small.metric(rejected) >= 300 - limit)

        self.assertEqual(write_all(), {0})
        peer.start()
        self.cluster.wait_in_sync()
        self.assertEqual(small.log_bytes("flooded"), peer.log_bytes("flooded"))
        self.assertEqual(events(small, "net-accept-paused"), [])


class OneBroker(ClusterCase):
    brokers = 1
    sidecars = False
    config = ALONE

    def setUp(self):
        self.broker = self.cluster[1]
        self.link = self.enterContext(Link(self.broker, timeout=120))

    def topic(self, name, partitions, **config):
        self.cluster.create_topic(name, partitions, 1, **config)
        c.wait_for("the broker leads it", lambda: self.link.offset(name, -1, partition=partitions - 1)[0] == 0)
        return name

    def send_to_all(self, topic, partitions, batch, **more):
        self.link.send(PRODUCE, 9, k.produce_body(9, [(topic, [(p, batch) for p in range(partitions)])], **more))

    def results(self):
        answers, _ = k.produce_answer(9, self.link.receive(PRODUCE, 9)[1])
        return [(r[0]["error"], r[0]["base_offset"]) for r in answers.values()]


class NetworkThread(OneBroker):
    """The net unit tests show that other connections are served whenever one yields."""

    bomb = gzip.compress(k.record(bytes(48 << 20)))

    @contextlib.contextmanager
    def assert_yields(self):
        """A request that never pauses counts once, for overrunning its time slice."""
        before = self.broker.metric("stepdown_net_yields_total")
        yield
        self.assertGreaterEqual(self.broker.metric("stepdown_net_yields_total") - before, 3)

    def test_a_slow_produce_yields_and_is_not_overtaken_by_the_next(self):
        t = self.topic("slow", 8)
        with self.assert_yields():
            self.send_to_all(t, 8, k.batch(records=self.bomb, attributes=GZIP))
            self.send_to_all(t, 8, k.batch())
            self.assertEqual((self.results(), self.results()), ([(0, 0)] * 8, [(0, 1)] * 8))

    def test_recompression_yields(self):
        t = self.topic("converted", 30, compression_type="gzip")
        batch = k.batch([random.Random(1).randbytes(250000).hex().encode()])
        with self.assert_yields():
            self.send_to_all(t, 30, batch)
            self.assertEqual(self.results(), [(0, 0)] * 30)

    def test_a_slow_transactional_produce_yields(self):
        t = self.topic("transacted", 8)
        producer = Producer(self.cluster, "slow")
        self.assertEqual([producer.init()] + [producer.add(t, p) for p in range(8)], [0] * 9)
        batch = k.batch(records=self.bomb, attributes=GZIP | TRANSACTIONAL, producer=(producer.id, producer.epoch, 0))
        with self.assert_yields():
            self.send_to_all(t, 8, batch, transactional_id=producer.name)
            self.assertEqual(self.results(), [(0, 0)] * 8)
        self.assertEqual(producer.end(True), 0)

    def test_a_produce_without_acks_completes_after_its_client_has_left(self):
        t = self.topic("unacknowledged", 4)
        batch = k.batch(records=self.bomb, attributes=GZIP)
        with Link(self.broker) as link:
            link.send(PRODUCE, 9, k.produce_body(9, [(t, [(p, batch) for p in range(4)])], acks=0))
        c.wait_for("the last partition has its record", lambda: self.link.offset(t, -1, partition=3)[2] == 1)

    def test_searches_by_timestamp_yield(self):
        t, n = self.topic("searched", 100), 80000
        records = b"".join(k.record(None, offset_delta=i, timestamp_delta=i == n - 1) for i in range(n))
        self.send_to_all(t, 100, k.batch(records=gzip.compress(records, 1), n=n, attributes=GZIP, timestamp=1000))
        self.assertEqual(self.results(), [(0, 0)] * 100)
        body = k.list_offsets_body(7, [(t, [(p, 1001) for p in range(100)])])
        with self.assert_yields():
            found = k.list_offsets_answer(7, self.link.ask(LIST_OFFSETS, 7, body))
        self.assertEqual(found, [(t, p, 0, 1001, n - 1) for p in range(100)])

    def test_a_request_with_very_many_entries_runs_on_the_bulk_thread_in_order(self):
        t = self.topic("many", 1)
        before = self.broker.metric("stepdown_net_bulk_requests_total")
        unknown = [(p, b"x") for p in range(1, 20000)]
        self.link.send(PRODUCE, 9, k.produce_body(9, [(t, [*unknown, (0, k.batch())])]))
        self.send_to_all(t, 1, k.batch())
        self.assertEqual((self.results()[-1], self.results()), ((0, 0), [(0, 1)]))
        self.assertEqual(len(self.link.metadata([f"{i:x}" for i in range(20000)])["topics"]), 20000)
        self.assertEqual(self.broker.metric("stepdown_net_bulk_requests_total") - before, 2)


class Memory(OneBroker):
    """One request may use a quarter of the limit: 16 MiB, or 65,536 entries."""

    config = {**ALONE, "memory.limit.bytes": 64 << 20}

    def assert_rejected(self, key, version, body):
        def reported():
            with connect(self.broker, 120) as s:
                s.sendall(k.frame(key, version, body))
                self.assertEqual(s.recv(4), b"")
            return any(e["api_key"] == key and "memory.limit.bytes" in e["message"]
                       for e in events(self.broker, "request-refused"))

        c.wait_for("the rejection is logged, which happens at most once per second", reported, interval=0.5)

    def test_too_many_entries_are_rejected(self):
        names = [f"{i:x}" for i in range(65537)]
        self.assert_rejected(METADATA, 9, k.metadata_body(9, names))
        self.assert_rejected(PRODUCE, 9, k.produce_body(9, [("t", [(0, None)] * 65536)]))
        self.assertEqual(len(self.link.metadata(names[1:])["topics"]), 65536)

    def test_a_small_request_for_a_huge_response_is_rejected(self):
        t = self.topic("committed", 1)
        serving_coordinator(self.cluster, "g")
        head = k.string("g") + k.i32(-1) + k.string("") + k.i64(-1)
        r = self.link.ask(OFFSET_COMMIT, 2, head + topic_list(t, [k.i32(0) + k.i64(1) + k.string("m" * 4000)]))
        self.assertEqual(only_error(r), 0)
        self.link.ask(OFFSET_FETCH, 2, k.string("g") + topic_list(t, [k.i32(0)] * 1000))
        self.assert_rejected(OFFSET_FETCH, 2, k.string("g") + topic_list(t, [k.i32(0)] * 5000))


class ProducerBudget(ClusterCase):
    brokers, sidecars = 1, False
    config = {**ClusterCase.config, "memory.limit.bytes": 64 << 20}

    def test_churn_stays_within_the_budget_and_an_active_producer_is_remembered(self):
        broker, entries = self.cluster[1], "stepdown_producer_entries"
        self.cluster.create_topic("churn", 100, 1)
        churn, limit = Churn(broker, "churn", 100), broker.metric("stepdown_producer_entry_limit")
        churn.run(600, partitions_each=100)
        c.wait_for("the excess is evicted",
                   lambda: broker.metric("stepdown_producer_evictions_total") >= 60000 - limit * 5 / 8)
        broker.kill(missed=True)
        broker.start()
        self.assertTrue(0 < broker.metric(entries) <= limit < 60000)
        churn.check_retry()


if __name__ == "__main__":
    unittest.main()
