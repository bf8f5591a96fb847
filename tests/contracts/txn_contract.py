"""What transactions must do. The same tests run against Stepdown and against Apache Kafka."""

import cluster as c
import kafka_wire as k
import txn_link as t
from group_link import GroupLink
from kafka_link import Link
from kafka_wire import i8, i16, i32, i64

INVALID_REQUEST, WRONG_PRODUCER, INVALID_TIMEOUT, COORDINATOR_FENCED, NOT_ATTEMPTED = 42, 49, 50, 52, 55


class TransactionContract:
    """A mixin. The test case has `cluster`, and `new_topic(partitions)` returns the name of a new topic."""

    def producer(self, suffix="", **options):
        producer = t.Producer(self.cluster, self.id() + suffix)
        self.assertEqual(producer.init(**options), 0)
        return producer

    def list_offset(self, topic, committed):
        with Link(t.leader(self.cluster, topic), 60) as link:
            r = link.ask(2, 2, i32(-1) + i8(committed) + t.topic_list(topic, [i32(0) + i64(-1)]))
        return (r.i32(), t.only_error(r), r.i64(), r.i64())[3]

    def write_marker(self, topic, producer_id, epoch, coordinator_epoch):
        topics = k.array([k.string(topic, True) + k.array([i32(0)], True) + k.TAGS], True)
        marker = i64(producer_id) + i16(epoch) + i8(0) + topics + i32(coordinator_epoch) + k.TAGS
        with Link(t.leader(self.cluster, topic), 60) as link:
            r = link.ask(27, 1, k.array([marker], True) + k.TAGS)
        return (r.i8(), r.i64(), r.i8(), r.string(), r.i8(), r.i32(), r.i16())[-1]

    def test_read_committed_skips_aborted_and_waits_for_open_transactions(self):
        topic, first, second = self.new_topic(), self.producer("a"), self.producer("b")
        first.transact(topic, [b"committed"])
        self.assertEqual([first.send(topic, b"aborted"), second.send(topic, b"late")], [0, 0])
        self.assertEqual(first.end(False), 0)
        c.wait_for("the marker is replicated", lambda: t.fetch(self.cluster, topic, 0).high_watermark == 5)
        got = t.fetch(self.cluster, topic, 0)
        self.assertEqual((got.stable_offset, got.aborted, got.batches[-1].last), (3, [(first.id, 2)], 2))
        self.assertEqual([self.list_offset(topic, committed) for committed in (True, False)], [3, 5])
        got = t.fetch(self.cluster, topic, 0, committed=False)
        self.assertEqual((got.stable_offset, got.aborted, got.batches[-1].last), (3, None, 4))
        self.assertEqual(t.read_committed(self.cluster, topic), [b"committed"])
        self.assertEqual(second.end(True), 0)
        t.wait_committed(self.cluster, topic, [b"committed", b"late"])
        self.assertEqual(t.read_committed(self.cluster, topic, limit=1), [b"committed", b"late"])

    def test_a_transaction_spans_partitions(self):
        topic, producer = self.new_topic(6), self.producer()
        for commit in (False, True):
            self.assertEqual([producer.send(topic, b"%d" % commit, p) for p in range(6)], [0] * 6)
            self.assertEqual(producer.end(commit), 0)
        for partition in range(6):
            t.wait_committed(self.cluster, topic, [b"1"], partition)

    def test_a_new_producer_aborts_and_fences_the_old_one(self):
        topic, old = self.new_topic(), self.producer()
        self.assertEqual(old.send(topic, b"zombie"), 0)
        new = self.producer()
        self.assertEqual((new.id, new.epoch), (old.id, old.epoch + 2))
        self.assertEqual([old.produce(topic, b"zombie"), old.add(topic), old.end(True), old.init(resume=True)],
                         [t.INVALID_EPOCH, t.FENCED, t.FENCED, t.FENCED])
        new.transact(topic, [b"new"])
        t.wait_committed(self.cluster, topic, [b"new"])

    def test_a_repeated_epoch_bump_counts_once(self):
        producer = self.producer()
        for _ in range(2):
            producer.epoch = 0
            self.assertEqual((producer.init(resume=True), producer.epoch), (0, 1))

    def test_a_timeout_aborts_and_fences(self):
        topic, producer = self.new_topic(), self.producer(timeout_ms=8000)
        self.assertEqual(producer.send(topic, b"slow"), 0)
        t.wait_committed(self.cluster, topic, [])
        self.assertEqual(producer.end(True), t.FENCED)

    def test_a_write_outside_a_transaction_cannot_open_one(self):
        """KIP-890"""
        topic, producer = self.new_topic(), self.producer()
        self.assertEqual([producer.produce(topic, b"early", version=v) for v in (10, 11)],
                         [t.INVALID_STATE, t.ABORTABLE])
        producer.transact(topic, [b"aborted"], commit=False)
        t.wait_committed(self.cluster, topic, [])
        self.assertEqual(producer.produce(topic, b"late", version=10), t.INVALID_STATE)
        self.assertEqual(producer.commit_offset(self.id(), topic, 1), t.INVALID_STATE)
        self.assertEqual(t.fetch(self.cluster, topic, 0)[1:3], (2, 2))

    def test_an_open_transaction_takes_only_transactional_batches(self):
        topic, producer = self.new_topic(), self.producer()
        self.assertEqual(producer.send(topic, b"first"), 0)
        with Link(t.leader(self.cluster, topic), 60) as link:
            self.assertEqual(link.produce(topic, k.batch(producer=(producer.id, 0, 1)))["error"], t.INVALID_STATE)
            self.assertEqual(link.produce(topic, producer.batch(topic, b"no ID"))["error"], 53)

    def test_ending_is_idempotent_but_cannot_change_its_outcome(self):
        topic, producer = self.new_topic(), self.producer()
        self.assertEqual(producer.end(True), t.INVALID_STATE)
        producer.transact(topic, [b"once"])
        self.assertEqual([producer.end(True), producer.end(False)], [0, t.INVALID_STATE])

    def test_invalid_requests_name_their_cause(self):
        topic, producer = self.new_topic(), self.producer()
        self.assertEqual([producer.init(ms) for ms in (0, 900001)], [INVALID_TIMEOUT] * 2)
        body = k.string(producer.name) + producer.identity + t.topic_list(topic, [i32(0), i32(9)])
        results = producer.request(24, 2, body, lambda r: (0, r.i32(), r.i32(), r.string(),
                                                           dict(r.array(lambda: (r.i32(), r.i16())))))
        self.assertEqual(results[-1], {0: NOT_ATTEMPTED, 9: 3})
        producer.id += 1
        self.assertEqual([producer.add(topic), producer.end(True)], [WRONG_PRODUCER] * 2)
        producer.epoch = -1
        self.assertEqual(producer.init(resume=True), INVALID_REQUEST)
        with Link(t.leader(self.cluster, t.STATE_TOPIC), 60) as link:
            self.assertEqual(link.produce(t.STATE_TOPIC, k.batch())["error"], 17)

    def test_offsets_count_when_their_transaction_commits(self):
        topic, producer, group = self.new_topic(), self.producer(), self.id()
        for offset, commit in ((5, True), (9, False)):
            self.assertEqual([producer.add_group(group), producer.commit_offset(group, topic, offset)], [0, 0])
            self.assertEqual(t.stable_offset(self.cluster, group, topic), (t.UNSTABLE, -1))
            with GroupLink(t.coordinator(self.cluster, group, 0), group) as link:
                self.assertEqual(link.committed(topic), (0, -1 if commit else 5))
            self.assertEqual(producer.end(commit), 0)
            c.wait_for("the offset is stable", lambda: t.stable_offset(self.cluster, group, topic) == (0, 5))

    def test_a_later_plain_commit_wins_over_an_open_transaction(self):
        topic, producer, group = self.new_topic(), self.producer(), self.id()
        self.assertEqual([producer.add_group(group), producer.commit_offset(group, topic, 5)], [0, 0])
        with GroupLink(t.coordinator(self.cluster, group, 0), group) as link:
            self.assertEqual(link.commit(topic, {0: 7}), 0)
        self.assertEqual([producer.end(True), producer.add(topic)], [0, 0])
        self.assertEqual(t.stable_offset(self.cluster, group, topic), (0, 7))

    def test_markers_are_fenced_by_both_epochs(self):
        topic, producer = self.new_topic(), self.producer()
        self.assertEqual([producer.init(), producer.send(topic, b"hanging")], [0, 0])
        self.assertEqual([self.write_marker(topic, producer.id, *epochs) for epochs in ((0, 5), (1, 5), (1, 4))],
                         [t.INVALID_EPOCH, 0, COORDINATOR_FENCED])
        t.wait_committed(self.cluster, topic, [])
