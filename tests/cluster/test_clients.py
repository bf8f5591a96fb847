"""Faults of client libraries that are in use, and that a broker can help out of."""

import os
import subprocess
import unittest

import cluster as c
from harness import ClusterCase
from kafka_load import current_librdkafka

PARTITIONS = 300  # enough for some to share a bucket in broker/api/remedy/attempts.c


class Trapped:
    """A librdkafka client of all partitions of a topic: tests/support/trapped_client.c."""

    def __init__(self, cluster, kind, topic, env=None):
        # Its library's threads are none that ThreadSanitizer knows: it comes from another build then.
        beside = os.environ.get("STEPDOWN_LOADGEN") or cluster.build / "tests" / "support" / "loadgen"
        self.process = subprocess.Popen(
            [os.path.join(os.path.dirname(beside), "trapped_client"), kind, cluster.bootstrap, topic, str(PARTITIONS)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env)  # fmt: skip

    def tell(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()


class Librdkafka(ClusterCase):
    sidecars = False

    def lead(self, topic, broker):
        c.wait_for(f"broker {broker} leads", lambda: {p["leader"] for p in self.cluster.partitions(topic) or []} == {broker})

    def check_freed(self, kind, env=None, rewinds=False):
        """A partition that the client keeps at a broker which does not lead it comes to the leader."""
        topic = "trap-" + kind + ("-current" if env else "") + ("-rewound" if rewinds else "")
        self.place(topic, [[1, 2]] * PARTITIONS, min_isr=1)
        with Trapped(self.cluster, "producer", topic) as other, Trapped(self.cluster, kind, topic, env) as client:
            self.assertEqual(other.tell("pass"), "ok")
            self.assertEqual(client.tell("pass"), "ok")
            self.assertEqual(client.tell("hold", 1), "ok")
            self.drain(1)
            self.lead(topic, 2)
            self.assertEqual(client.tell("learn", 2, 3), "ok")
            self.undo(1)
            self.lead(topic, 1)
            self.assertEqual(client.tell("learn", 1, 3), "ok")
            if rewinds:
                self.assertEqual(client.tell("rewind"), "ok")
            self.assertEqual(client.tell("release"), "ok")
            self.assertEqual(other.tell("pass"), "ok")
            self.assertEqual(client.tell("pass"), "ok")

    def test_a_producer_that_sends_to_the_wrong_broker_for_ever_is_freed(self):
        self.check_freed("producer")

    def test_a_consumer_that_reads_from_the_wrong_broker_for_ever_is_freed(self):
        self.check_freed("consumer")

    def test_a_consumer_that_lists_its_offsets_at_the_wrong_broker_is_freed(self):
        self.check_freed("consumer", rewinds=True)

    def test_a_producer_that_knows_leader_epochs_is_freed(self):
        self.check_freed("producer", current_librdkafka())

    def test_a_consumer_that_knows_leader_epochs_is_freed(self):
        self.check_freed("consumer", current_librdkafka())


if __name__ == "__main__":
    unittest.main()
