"""How the partitions of one leader share a link that producers have filled."""

import concurrent.futures
import threading
import unittest

import kafka_wire as k
import network
import test_broken_links
from harness import PATIENT
from kafka_link import Link

BATCH_BYTES, FLOODED, BURST_BATCHES = 16000, 12, 60


def setUpModule():
    test_broken_links.setUpModule()


def with_batches_per_response(count):
    room = BATCH_BYTES + 1000
    return {**PATIENT, "replica.fetch.max.bytes": room, "replica.fetch.response.max.bytes": count * room}


class FullLinkCase(test_broken_links.LinkCase):
    def send(self, link, partition, acks):
        batch = k.batch([b"x" * BATCH_BYTES])
        self.assertEqual(link.produce(self.topic, batch, acks=acks, partition=partition, timeout_ms=100000)["error"], 0)

    def flooded_per_batch_of_a_burst(self):
        """How many batches with acks=all the follower copies for each one of a burst with acks=1."""
        def flood(partition):
            with Link(self.leader, 120) as link:
                while not is_over.is_set():
                    self.send(link, partition, -1)
                    flooded.append(partition)

        self.create(*[[self.leader, self.third]] * (1 + FLOODED))
        flooded, is_over = [], threading.Event()
        with network.slowing([self.leader], 10**6, [self.third]), Link(self.leader, 120) as link, \
                concurrent.futures.ThreadPoolExecutor(FLOODED) as pool:
            floods = [pool.submit(flood, 1 + i) for i in range(FLOODED)]
            try:
                for _ in range(BURST_BATCHES):
                    self.send(link, 0, 1)
                before = len(flooded)
                self.send(link, 0, -1)  # the follower has then copied the burst
                meanwhile = len(flooded) - before
            finally:
                is_over.set()
            for done in floods:
                done.result()
        return meanwhile / BURST_BATCHES


class Turns(FullLinkCase):
    config = with_batches_per_response(1)

    def test_no_partition_is_left_out_of_every_response(self):
        self.assertLess(self.flooded_per_batch_of_a_burst(), 2 * FLOODED)


class Share(FullLinkCase):
    config = with_batches_per_response(4)

    def test_a_backlog_with_acks_1_does_not_take_turns_with_every_flooded_partition(self):
        self.assertLess(self.flooded_per_batch_of_a_burst(), FLOODED / 3)


if __name__ == "__main__":
    unittest.main()
