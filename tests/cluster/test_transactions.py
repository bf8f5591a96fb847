"""Transactions in a cluster: their contract, and what moves, crashes and compaction do to them."""

import json
import os
import shutil
import unittest
from unittest import mock

import cluster as c
import kafka_wire as k
import txn_link as t
from group_link import OFFSETS_TOPIC, serving_coordinator
from harness import PATIENT, ClusterCase
from kafka_link import Link
from tcp_proxy import SILENT, Proxy
from txn_contract import TransactionContract
from zk_client import ZooKeeperClient


class TransactionCase(ClusterCase):
    sidecars = False
    config = {**PATIENT, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3,
              "leadership.return.enable": "false", "log.cleaner.backoff.ms": 100}

    def new_topic(self, partitions=1, **settings):
        name = self._testMethodName
        with Link(self.cluster[self.cluster.get("/v1/cluster")["controller"]], 60) as link:
            configs = [(key.replace("_", "."), str(value)) for key, value in settings.items()]
            self.assertEqual(link.create([(name, partitions, self.brokers, [], configs)], timeout_ms=60000)[0][1], 0)
        return name

    def producer(self, suffix="", **options):
        return TransactionContract.producer(self, suffix, **options)


class Contract(TransactionContract, TransactionCase):
    def pipeline(self, producer, topic, values):
        """Returns the error code of each of the first batches of a transaction."""
        self.assertEqual(producer.add(topic), 0)
        with Link(t.leader(self.cluster, topic), 60) as link:
            for value in values:
                records = producer.batch(topic, value)
                link.send(0, 9, k.produce_body(9, [(topic, [(0, records)])], transactional_id=producer.name))
                producer.sequences[topic, 0] += 1
            return [k.produce_answer(9, link.receive(0, 9)[1])[0][topic, 0][0]["error"] for _ in values]

    def test_pipelined_first_batches_keep_their_order(self):
        topic, producer = self.new_topic(), self.producer()
        starts, values = [], [b"%d" % i for i in range(5)]
        # A verification times out after one second, so a stall of three seconds can fail as many attempts.
        for _ in range(4):
            starts.append(b"start")
            producer.transact(topic, [b"start"])
            results = self.pipeline(producer, topic, values)
            if results[0] != t.NOT_ENOUGH_REPLICAS:
                break
            self.assertEqual(producer.init(), 0)  # aborts the transaction
        self.assertEqual((results, producer.end(True)), ([0] * 5, 0))
        t.wait_committed(self.cluster, topic, [*starts, *values])

    def test_a_deleted_topic_does_not_block_its_transaction(self):
        topic, producer = self.new_topic(), self.producer()
        self.assertEqual(producer.send(topic, b"orphan"), 0)
        deleted = self.cluster.client("topics", "delete", "--topic", topic, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(deleted.returncode, 0, deleted.stderr)
        self.assertEqual([producer.end(True), producer.init()], [0, 0])

    def test_compaction_keeps_the_last_committed_value(self):
        topic = self.new_topic(cleanup_policy="compact", segment_ms=1, min_cleanable_dirty_ratio=0,
                               delete_retention_ms=0)
        producer, other = self.producer(), self.producer("other")
        for value, commit in ((b"old", True), (b"kept", True), (b"aborted", False)):
            producer.transact(topic, [value], commit, key=b"key")

        def compacted():
            other.transact(topic, [b"filler"], key=b"filler")
            offset, values = 0, []
            while batches := t.fetch(self.cluster, topic, offset, committed=False).batches:
                values += [value for batch in batches for _, value in batch.records]
                offset = batches[-1].last + 1
            return not {b"old", b"aborted"} & set(values)

        c.wait_for("the old and the aborted value are removed", compacted)
        self.assertEqual(set(t.read_committed(self.cluster, topic)) - {b"filler"}, {b"kept"})


class Moves(TransactionCase):
    def setUp(self):
        self.start_stopped()

    def begin(self):
        topic, producer = self.new_topic(), self.producer()
        producer.transact(topic, [b"aborted"], commit=False)
        self.assertEqual([producer.send(topic, b"before"), producer.add_group(self.id()),
                          producer.commit_offset(self.id(), topic, 3)], [0, 0, 0])
        self.cluster.wait_in_sync()
        return topic, producer

    def assert_commits(self, topic, producer):
        self.assertEqual(t.stable_offset(self.cluster, self.id(), topic), (t.UNSTABLE, -1))
        self.assertEqual(t.read_committed(self.cluster, topic), [])
        self.assertEqual([producer.send(topic, b"after"), producer.end(True)], [0, 0])
        t.wait_committed(self.cluster, topic, [b"before", b"after"])
        c.wait_for("the offset is stable", lambda: t.stable_offset(self.cluster, self.id(), topic) == (0, 3))

    def test_a_drain_moves_the_coordinator_and_keeps_the_transaction_open(self):
        topic, producer = self.begin()
        old = producer.coordinator()
        self.drain(old.id)
        self.addCleanup(self.undo, old.id)
        self.wait_drained(old.id)
        others = [b for b in self.cluster.brokers if b is not old]
        self.assertEqual(sum(b.metric("stepdown_transactions_open") for b in others), 1)
        self.assert_commits(topic, producer)

    def test_a_metric_shows_how_long_consumers_are_held_back(self):
        topic, producer = self.begin()
        leader, metric = t.leader(self.cluster, topic), "stepdown_stable_offset_stalled_seconds"
        c.wait_for("the stall is reported", lambda: leader.metric(metric))
        self.assert_commits(topic, producer)
        c.wait_for("the stall is over", lambda: leader.metric(metric) == 0)

    def test_an_open_transaction_survives_a_restart_of_every_broker(self):
        topic, producer = self.begin()
        for broker, clean in zip(self.cluster.brokers, (True, False, True), strict=True):
            broker.stop() if clean else broker.kill(missed=True)
            self.start_stopped()
        self.assert_commits(topic, producer)

    def test_a_new_coordinator_finishes_a_decided_commit(self):
        producer = self.producer()
        old = producer.coordinator()
        host = next(b for b in self.cluster.brokers if b is not old)
        self.place("single", [[host.id]], min_isr=1)
        self.assertEqual(producer.send("single", b"decided"), 0)
        host.stop()
        self.assertEqual(producer.end(True), 0)
        host.start()
        old.kill(missed=True)
        t.wait_committed(self.cluster, "single", [b"decided"])


class DeposedCoordinator(TransactionCase):
    """The coordinator loses its ZooKeeper session without noticing, and clients can still reach it."""

    @classmethod
    def config(cls, broker):
        broker.proxy = Proxy(lambda: broker.cluster.zookeeper)
        cls.addClassCleanup(broker.proxy.close)
        return {**TransactionCase.config, "zookeeper.connect": broker.proxy.address}

    def test_it_does_not_take_a_commit_for_the_retry_of_the_previous_one(self):
        producer = self.producer()
        old = producer.coordinator()
        others = [b for b in self.cluster.brokers if b is not old]
        self.place("elsewhere", [[b.id for b in others]])
        producer.transact("elsewhere", [b"first"])
        self.assertEqual(producer.end(True), 0)  # this retry returns when the transaction is complete
        old.proxy.set(SILENT)
        old.end_session()
        self.addCleanup(old.kill)

        def coordinators():
            return 0, *(t.coordinator(self.cluster, producer.name, source=b) for b in others)

        c.wait_for("the coordinator is replaced", lambda: old not in t.settled("there is a coordinator", coordinators))
        producer.source = lambda: others[0]
        self.assertEqual(producer.send("elsewhere", b"second"), 0)

        with mock.patch.multiple(producer, source=lambda: old, settle=lambda _, attempt: attempt()):
            self.assertIn(producer.end(True), t.AGAIN)

        self.assertEqual(producer.end(True), 0)
        t.wait_committed(self.cluster, "elsewhere", [b"first", b"second"])


class Growth(TransactionCase):
    def layout(self):
        described = self.cluster.client("configs", "describe", "--topic", t.STATE_TOPIC, "--json",
                                        "--bootstrap", self.cluster[1].address)
        configs = {row["key"]: row["value"] for row in json.loads(described.stdout).get("configs", ())}
        return {(len(p["isr"]), int(configs.get("min.insync.replicas", 0)))
                for p in self.cluster.partitions(t.STATE_TOPIC) or []}

    def test_the_state_topic_gains_replicas_and_its_minimum_isr_as_brokers_join(self):
        late = self.cluster.brokers[1:]
        for broker in late:
            broker.stop()
        self.cluster.wait_brokers(1)
        producer = self.producer()
        for broker, expected in zip(late, ((2, 1), (3, 2)), strict=True):
            broker.start()
            c.wait_for(f"the replicas and the minimum are {expected}", lambda e=expected: self.layout() == {e})
        self.assertEqual((producer.init(), producer.epoch), (0, 1))


class OneBroker(TransactionCase):
    brokers = 1
    config = {**TransactionCase.config, "transactional.id.expiration.ms": 8000, "transaction.coordinator.max.ids": 1}

    def test_lost_indexes_are_rebuilt_and_idle_ids_make_room(self):
        topic, producer, broker = self.new_topic(segment_ms=1), self.producer(), self.cluster[1]
        for value, commit in ((b"a", True), (b"b", False), (b"c", True), (b"d", False)):
            producer.transact(topic, [value], commit)
        self.assertEqual(producer.send(topic, b"open"), 0)
        self.assertEqual(t.Producer(self.cluster, "second").init(), 44)
        broker.stop()
        indexes = list(broker.dir.glob(f"data/{topic}-0/*.txnindex"))
        self.assertEqual(sum(path.stat().st_size for path in indexes), 2 * 34)
        for path in indexes:
            path.unlink()
        broker.start()
        self.assertEqual(t.read_committed(self.cluster, topic), [b"a", b"c"])
        self.assertEqual(producer.end(False), 0)
        t.wait_committed(self.cluster, topic, [b"a", b"c"])
        c.wait_for("the ID has expired", lambda: t.Producer(self.cluster, "second").init() == 0)


class Aborts(TransactionCase):
    brokers = 1
    config = {**TransactionCase.config, "offsets.topic.num.partitions": 1,
              "log.flush.offset.checkpoint.interval.ms": 100}

    def test_abort_markers_are_synced(self):
        def synced():
            file = self.cluster[1].dir / "data" / "recovery-point-offset-checkpoint"
            rows = map(str.split, file.read_text().splitlines()[2:]) if file.exists() else ()
            return {topic, OFFSETS_TOPIC} <= {name for name, _, offset in rows if int(offset) >= 2}

        topic, producer = self.new_topic(), self.producer()
        self.assertEqual([producer.send(topic, b"aborted"), producer.add_group("g"),
                          producer.commit_offset("g", topic, 1), producer.end(False)], [0] * 4)
        c.wait_for("both partitions are on disk up to the marker", synced)


class LostCoordinatorState(TransactionCase):
    brokers = 2
    config = {**TransactionCase.config, "transaction.state.log.num.partitions": 1, "min.insync.replicas": 1,
              "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
              "controlled.shutdown.enable": "false"}

    def test_a_leader_that_kept_running_lets_no_transaction_commit_an_orphan(self):
        self.lose_a_transaction("kept")

    def test_a_later_leader_lets_no_transaction_commit_an_orphan(self):
        self.lose_a_transaction("later", leader_restarts=True)

    def test_a_later_coordinator_lets_no_transaction_commit_an_orphan(self):
        self.lose_a_transaction("both", leader_restarts=True, coordinator_restarts=True)

    def lose_a_transaction(self, topic, leader_restarts=False, coordinator_restarts=False):
        adopts, continues = self.producer(f"adopts-{topic}"), self.producer(f"continues-{topic}")
        broker = adopts.coordinator()
        with Link(self.cluster.controller(), 60) as link:
            placement = [(partition, [3 - broker.id]) for partition in (0, 1)]
            self.assertEqual(link.create([(topic, -1, -1, placement, [])], timeout_ms=60000)[0][1], 0)
        adopts.transact(topic, [b"first"], commit=False)
        c.wait_for("the abort is complete", lambda: adopts.end(False) == 0)
        self.assertEqual(continues.send(topic, b"before", 1), 0)
        segment = broker.dir / "data" / f"{t.STATE_TOPIC}-0" / f"{0:020}.log"
        size = segment.stat().st_size
        self.assertEqual(adopts.send(topic, b"aborted"), 0)
        broker.kill(missed=True)
        os.truncate(segment, size)  # the power cut has taken the transaction
        broker.start()

        self.assertEqual(adopts.end(False), 0)  # taken for a retry of the first abort
        if coordinator_restarts:
            self.assertEqual(adopts.add(topic), 0)
            broker.stop()
            broker.start()
        if leader_restarts:
            self.cluster[3 - broker.id].stop()
            self.cluster[3 - broker.id].start()
        # On a stalled machine, the leader may have aborted the orphan already.
        committed = adopts.send(topic, b"next") == 0 and adopts.end(True) == 0
        t.wait_committed(self.cluster, topic, [b"next"] * committed)
        self.assertEqual([continues.send(topic, b"after", 1), continues.end(True)], [0, 0])
        t.wait_committed(self.cluster, topic, [b"before", b"after"], 1)


class UncleanElection(TransactionCase):
    config = LostCoordinatorState.config

    def test_a_transaction_that_was_open_accepts_no_more_writes(self):
        topic, producer = "t", self.producer()
        coordinator = producer.coordinator()
        first, second = (b for b in self.cluster.brokers if b is not coordinator)
        with Link(self.cluster.controller(), 60) as link:
            settings = [("unclean.leader.election.enable", "true")]
            placement = [(0, [first.id, second.id])]
            self.assertEqual(link.create([(topic, -1, -1, placement, settings)], timeout_ms=60000)[0][1], 0)
        self.assertEqual(producer.send(topic, b"aborted"), 0)
        second.stop()
        self.assertEqual([producer.end(False), producer.add(topic)], [0, 0])
        first.stop()
        coordinator.stop()  # it forgets that the new transaction has not written yet
        coordinator.start()
        second.start()

        self.assertEqual([producer.produce(topic, b"next"), producer.end(False)], [t.ABORTABLE, 0])
        producer.transact(topic, [b"last"])
        t.wait_committed(self.cluster, topic, [b"last"])


class LostState(TransactionCase):
    brokers = 1
    config = {**TransactionCase.config, "transaction.state.log.num.partitions": 1}

    def test_a_synced_topic_makes_the_coordinators_topics_synced(self):
        def settings(topic=t.STATE_TOPIC):
            with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
                return json.loads(zk.get(f"/config/topics/{topic}"))["config"]

        self.producer()
        serving_coordinator(self.cluster, "g")
        self.assertNotIn("flush.messages", settings() | settings(OFFSETS_TOPIC))
        self.new_topic(flush_messages=1)
        c.wait_for("the state topic is synced", lambda: settings().get("flush.messages") == "1")
        c.wait_for("the offsets are synced", lambda: settings(OFFSETS_TOPIC).get("flush.messages") == "1")

    def test_the_next_transaction_of_the_same_epoch_cannot_commit_an_orphan(self):
        topic, broker = self.new_topic(2), self.cluster[1]
        adopts, continues = self.producer("adopts"), self.producer("continues")
        segment = broker.dir / "data" / f"{topic}-0" / f"{0:020}.log"
        self.assertEqual([adopts.send(topic, b"aborted"), continues.send(topic, b"before", 1)], [0, 0])
        size = segment.stat().st_size
        self.assertEqual([adopts.end(False), adopts.add_group(self.id()), adopts.end(False)], [0, 0, 0])
        broker.kill(missed=True)
        os.truncate(segment, size)  # the power cut has taken the marker
        broker.start()

        self.assertEqual([continues.send(topic, b"after", 1), continues.end(True)], [0, 0])
        t.wait_committed(self.cluster, topic, [b"before", b"after"], 1)
        # On a stalled machine, the leader may have aborted the orphan already.
        committed = adopts.send(topic, b"next") == 0 and adopts.end(True) == 0
        self.assertEqual(adopts.init(resume=True), 0)
        adopts.transact(topic, [b"last"])
        t.wait_committed(self.cluster, topic, [b"next"] * committed + [b"last"])

    def test_transactions_that_the_coordinator_has_lost_are_aborted_and_others_stay_open(self):
        topic, broker, group = self.new_topic(5), self.cluster[1], self.id()
        state, saved = broker.dir / "data" / f"{t.STATE_TOPIC}-0", self.dir / "saved"
        live, silent, writes, commits = (self.producer(name) for name in "abcd")
        self.assertEqual(live.send(topic, b"live"), 0)
        broker.stop()
        shutil.copytree(state, saved)
        broker.start()
        for partition, producer in enumerate((silent, writes, commits, self.producer("unlisted")), 1):
            self.assertEqual(producer.send(topic, b"lost", partition), 0)
        self.assertEqual([silent.add_group(group), silent.commit_offset(group, topic, 3)], [0, 0])
        broker.kill(missed=True)
        shutil.rmtree(state)
        saved.rename(state)
        broker.start()

        self.assertEqual([commits.init(25000), commits.add(topic, 3), commits.end(True)], [0, 0, 0])
        self.assertEqual([writes.init(25000), writes.send(topic, b"later", 2), writes.end(True)], [0, 0, 0])
        for partition, expected in enumerate(([], [b"later"], [], []), 1):
            t.wait_committed(self.cluster, topic, expected, partition)
        c.wait_for("the offset is discarded", lambda: t.stable_offset(self.cluster, group, topic) == (0, -1))
        c.wait_for("each is counted", lambda: broker.metric("stepdown_transactions_orphaned_total") == 5)
        self.assertEqual(live.end(True), 0)
        t.wait_committed(self.cluster, topic, [b"live"])


if __name__ == "__main__":
    unittest.main()
