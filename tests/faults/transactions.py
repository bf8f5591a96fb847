"""The workload of transactions: each writes to two partitions and commits an offset, or aborts."""

import contextlib
import itertools
import random
import threading

import cluster as c
import txn_link as t
from workloads import PARTITIONS, Stream, Workload

NAME = "transactions"


class HastyProducer(t.Producer):
    """Gives up quickly. A request that it abandons may still arrive, so its user must then bump the epoch."""

    timeout = 3

    @staticmethod
    def settle(_what, attempt):
        return attempt()

    def source(self):
        return random.choice(self.cluster.brokers)


def partitions_of(number):
    return number % PARTITIONS, (number + 1) % PARTITIONS


class Transactions(Workload):
    topic = NAME

    def __init__(self, cluster):
        super().__init__(cluster)
        self.numbers, self.committed = itertools.count(), set()
        self.attempted = set()  # a commit was requested, whatever the response
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def start(self):
        super().start()
        t.Producer(self.cluster, NAME).init()
        self.thread.start()

    def transact(self, producer):
        number = next(self.numbers)
        if (any(producer.send(self.topic, b"%d" % number, p) for p in partitions_of(number))
                or producer.add_group(NAME) or producer.commit_offset(NAME, Stream.topic, number)):
            return False
        if number % 3 == 0:
            return producer.end(False) == 0
        self.attempted.add(number)
        if producer.end(True):
            return False
        self.committed.add(number)
        self.acked += 1
        return True

    def run(self):
        producer = HastyProducer(self.cluster, NAME)
        while not self.stopping.wait(0.1):
            with contextlib.suppress(OSError, EOFError):
                ready = producer.init() == 0
                while ready and not self.stopping.wait(0.1):
                    ready = self.transact(producer)

    def offsets(self, partition):
        return t.fetch(self.cluster, self.topic, 0, partition, limit=1)

    def wait_stable(self):
        for partition in range(PARTITIONS):
            end = self.offsets(partition).high_watermark
            c.wait_for(f"the last stable offset of {self.topic}-{partition} reaches {end}",
                       lambda p=partition, end=end: self.offsets(p).stable_offset >= end)

    def read(self):
        """With librdkafka as the read_committed consumer: {number: its partitions}."""
        found = {}
        for line in self.read_all("%s %p\n").splitlines():
            number, partition = map(int, line.split())
            found.setdefault(number, []).append(partition)
        if aborted := set(found) - self.attempted:
            raise c.ClusterError(f"aborted transactions were read: {sorted(aborted)[:5]}")
        return found

    def on_healthy(self):
        before = self.acked
        c.wait_for("a transaction commits", lambda: self.acked > before)
        self.wait_stable()
        self.read()

    def verify(self):
        self.stopping.set()
        self.thread.join()
        t.Producer(self.cluster, NAME).init()
        self.wait_stable()
        found = self.read()
        self.record_loss(len(self.committed - set(found)))
        if partial := [n for n, partitions in found.items() if sorted(partitions) != sorted(partitions_of(n))]:
            raise c.ClusterError(f"transactions were read in part or twice: {partial[:5]}")
        offset, last = t.stable_offset(self.cluster, NAME, Stream.topic), max(found, default=-1)
        if offset != (0, last):
            raise c.ClusterError(f"the group's error and offset are {offset} after transaction {last}")

    def close(self):
        self.stopping.set()
