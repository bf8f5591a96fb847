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


class FullLink(test_broken_links.LinkCase):
    config = {**PATIENT, "replica.fetch.max.bytes": BATCH_BYTES + 1000,
              "replica.fetch.response.max.bytes": 4 * (BATCH_BYTES + 1000)}

    def send(self, link, partition, acks):
        reply = link.produce(self.topic, k.batch([b"x" * BATCH_BYTES]), acks=acks, partition=partition, timeout_ms=100000)
        self.assertEqual(reply["error"], 0)

    def test_a_backlog_with_acks_1_does_not_take_turns_with_every_flooded_partition(self):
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
        # In turns, every flooded partition would get one batch for each batch of the burst.
        self.assertLess(meanwhile, BURST_BATCHES * FLOODED // 3)


if __name__ == "__main__":
    unittest.main()
