"""The consumer group benchmarks of versus_kafka."""

import itertools
import signal
import time

from confluent_kafka import Consumer, ElectionType, KafkaException, TopicPartition

import cluster as c
from benchmark import Benchmark
from group_link import GroupLink, serving_coordinator
from processes import rss_kib

COMMIT_INTERVAL_S = 0.02


class CommitStall(Benchmark):
    def __init__(self, cluster, args):
        super().__init__(cluster, args)
        self.create("t", [[1, 2, 3]])
        self.group = next(g for g in "abcdef" if serving_coordinator(cluster, g) is not cluster.controller())
        self.coordinator = serving_coordinator(cluster, self.group)
        self.offsets = itertools.count()

    def restore_coordinator(self):
        def in_sync():
            topics = self.admin.list_topics(timeout=60).topics.values()
            return all(len(p.isrs) == 3 for t in topics for p in t.partitions.values())

        def elected():
            self.admin.elect_leaders(ElectionType.PREFERRED).result()
            return serving_coordinator(self.cluster, self.group) is self.coordinator

        if not self.coordinator.running():
            self.coordinator.start()
        c.wait_for("every ISR is full", in_sync, 180, 0.5)
        c.wait_for("the coordinator is back", elected, 180, 0.5)

    def longest_commit_ms(self, consumer, seconds, busy=lambda: False):
        """Commits until busy() has been false for `seconds`. A failed commit is repeated within its time."""

        def committed():
            try:
                return consumer.commit(offsets=[TopicPartition("t", 0, next(self.offsets))], asynchronous=False)
            except KafkaException:
                return False

        longest, last_busy = 0, time.monotonic()
        while (began := time.monotonic()) < last_busy + seconds:
            c.wait_for("a commit succeeds", committed, interval=COMMIT_INTERVAL_S)
            longest = max(longest, time.monotonic() - began)
            consumer.poll(COMMIT_INTERVAL_S)
            if busy():
                last_busy = time.monotonic()
        return 1000 * longest

    def round(self, _number):
        self.restore_coordinator()
        consumer = Consumer({**self.client_config, "group.id": self.group})
        consumer.subscribe(["t"])
        c.wait_for("the consumer has joined", lambda: consumer.poll(0.1) is None and consumer.assignment())
        self.longest_commit_ms(consumer, self.args.settle)
        baseline = self.longest_commit_ms(consumer, 1)
        self.coordinator.signal(signal.SIGTERM)
        stall = self.longest_commit_ms(consumer, 1, busy=lambda: self.coordinator.process.poll() is None)
        consumer.close()
        return {"stall_longest_ms": stall, "baseline_ms": baseline}


class CoordinatorLoad(Benchmark):
    """All offsets are in one partition of __consumer_offsets, which is the worst case."""

    def __init__(self, cluster, args):
        super().__init__(cluster, args)
        self.create("t", [[1, 2, 3]] * args.per_group)
        # "Aa" and "BB" have the same Java hash code.
        names = map("".join, itertools.product(("Aa", "BB"), repeat=17))
        self.groups = list(itertools.islice(names, args.offsets // args.per_group))
        coordinator = serving_coordinator(cluster, self.groups[0])
        with GroupLink(coordinator, "") as link:
            for group in self.groups:
                link.use(group)
                c.wait_for("it commits", lambda: link.commit("t", dict.fromkeys(range(args.per_group), 1)) == 0)

    def round(self, _number):
        old = serving_coordinator(self.cluster, self.groups[-1])
        before = {b: rss_kib(b.pid()) for b in self.cluster.brokers}
        with GroupLink(old, self.groups[-1]) as link:
            old.signal(signal.SIGTERM)
            c.wait_for("the coordinator moves", lambda: link.coordinator() != old.id, interval=0.002)
            began = time.monotonic()
            new = self.cluster[c.wait_for("it has a successor", link.coordinator, interval=0.02)]
        with GroupLink(new, self.groups[-1]) as link:
            c.wait_for("the offsets are served", lambda: link.committed("t") == (0, 1), 300, 0.005)
        return {"load_ms": 1000 * (time.monotonic() - began),
                "rss_bytes_per_offset": (rss_kib(new.pid()) - before[new]) * 1024 / self.args.offsets}
