"""Consumers with client.rack read from an in-sync replica in their rack (KIP-392)."""

import json
import queue
import signal
import threading
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, DrainCase
from kafka_link import Link

SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
NOT_LEADER, OUT_OF_RANGE = 6, 1


class FollowerReads(DrainCase):
    sidecars = False

    @staticmethod
    def config(broker):
        return {**PATIENT, "broker.rack": f"rack{broker.id}", "replica.selector.class": SELECTOR}

    def setUp(self):
        super().setUp()
        self.topic = self.id().rpartition(".")[2]
        self.place(self.topic, [[1, 2, 3]])
        self.links = {b.id: self.enterContext(Link(b, 60)) for b in self.cluster.brokers}
        c.wait_for("the leader accepts a record", lambda: self.produce() == 0)
        c.wait_for("the follower serves it", lambda: self.fetch(2)["records"])
        c.wait_for("the leader selects the follower", lambda: self.fetch(1, 1)["preferred"] == 2)

    def produce(self):
        return self.links[1].produce(self.topic, k.batch())["error"]

    def fetch(self, broker, offset=0, rack="rack2", **more):
        return self.links[broker].fetch(self.topic, offset, rack=rack, **more)

    def outcome(self, *args, **more):
        """(error, preferred replica, whether there are records)"""
        answer = self.fetch(*args, **more)
        return answer["error"], answer["preferred"], bool(answer["records"])

    def test_only_a_consumer_in_a_followers_rack_is_sent_there(self):
        self.assertEqual(self.outcome(1, max_wait=600000), (0, 2, False))
        for rack in ("", "rack1", "elsewhere"):
            self.assertEqual(self.outcome(1, rack=rack), (0, -1, True), rack)
        self.assertEqual(self.outcome(1, version=10), (0, -1, True))
        self.assertEqual(self.outcome(2, rack="")[0], NOT_LEADER)
        self.assertEqual(self.outcome(3), (0, 1, False))

    def test_a_waiting_fetch_at_the_follower_returns_the_next_committed_record(self):
        """KAFKA-14334: replication must complete such a fetch."""
        body = k.fetch_body(11, [(self.topic, [(0, 1, 1000)])], max_wait=600000, rack="rack2")
        self.links[2].send(1, 11, body)
        self.assertEqual(self.produce(), 0)
        answer = k.fetch_answer(11, self.links[2].receive(1, 11)[1])[1][0][2]
        self.assertEqual((k.batches(answer["records"]), answer["hw"]), ([(1, 1)], 2))

    def test_a_follower_serves_nothing_uncommitted(self):
        self.cluster[3].freeze()
        self.addCleanup(self.cluster[3].signal, signal.SIGCONT)
        before = self.cluster[2].log_bytes(self.topic)
        self.assertEqual(self.links[1].produce(self.topic, k.batch(), acks=1)["error"], 0)
        c.wait_for("the follower has the record", lambda: self.cluster[2].log_bytes(self.topic) > before)
        self.assertEqual(self.outcome(2, 1), (0, -1, False))

    def test_only_the_leader_says_that_an_offset_is_out_of_range(self):
        self.assertEqual(self.outcome(2, 99), (0, 1, False))
        self.assertEqual(self.outcome(1, 99)[0], OUT_OF_RANGE)

    def test_a_drain_sends_the_followers_consumers_to_the_leader_until_it_is_undone(self):
        body = k.fetch_body(11, [(self.topic, [(0, 1, 1000)])], max_wait=600000, rack="rack2")
        self.links[2].send(1, 11, body)
        self.drain(2)
        answer = k.fetch_answer(11, self.links[2].receive(1, 11)[1])[1][0][2]
        self.assertEqual((answer["error"], answer["preferred"]), (0, 1))
        self.wait_drained(2)
        self.assertEqual(self.outcome(1), (0, -1, True))
        self.undo(2)
        c.wait_for("the follower is selected again", lambda: self.outcome(1) == (0, 2, False))

    def test_a_draining_follower_that_stays_in_the_isr_loses_its_consumers_too(self):
        self.cluster[3].kill(missed=True)
        c.wait_for("the ISR has shrunk", lambda: (p := self.cluster.partitions(self.topic)) and len(p[0]["isr"]) == 2)
        self.assertEqual(self.drain(2, force=True, reason="test")[0] // 100, 2)
        self.addCleanup(self.undo, 2)
        c.wait_for("the follower sends consumers away", lambda: self.outcome(2) == (0, 1, False))
        c.wait_for("the leader keeps them", lambda: self.outcome(1) == (0, -1, True))
        self.assertIn(2, self.cluster.partitions(self.topic)[0]["isr"])

    def test_a_real_consumer_reads_from_the_follower_and_through_its_restart(self):
        import confluent_kafka as ck

        consumer = ck.Consumer({"bootstrap.servers": self.cluster.bootstrap, "group.id": "g", "client.rack": "rack2",
                                "enable.auto.commit": False, "log_level": 0, "statistics.interval.ms": 100,
                                "stats_cb": lambda text: sources.add(source_of(text))})
        sources, received, stopping = set(), queue.Queue(), threading.Event()

        def source_of(statistics):
            return json.loads(statistics)["topics"].get(self.topic, {}).get("partitions", {}).get("0", {}).get("broker")

        def consume():
            while not stopping.is_set():
                if (message := consumer.poll(0.1)) is not None:
                    received.put(message.error() or message.offset())
            consumer.close()

        consumer.assign([ck.TopicPartition(self.topic, 0, 0)])
        thread = threading.Thread(target=consume)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stopping.set)
        self.assertEqual(received.get(timeout=60), 0)
        c.wait_for("it reads from the follower", lambda: 2 in sources)
        self.cluster[2].stop()
        self.assertEqual(self.produce(), 0)
        self.assertEqual(received.get(timeout=60), 1)


if __name__ == "__main__":
    unittest.main()
