"""Clients that run through the faults and check their own guarantees. To add one, list it in schedule.py."""

import collections
import contextlib
import itertools
import struct
import subprocess
import threading

import cluster as c
from group_link import OFFSETS_TOPIC, RETRIABLE, GroupLink, serving_coordinator
from harness import Load
from traffic import check_totals

PARTITIONS, REPLICAS, MIN_ISR = 4, 3, 2


class Workload:
    """Every method raises ClusterError for a broken guarantee. `acked` and `lost` count records or commits."""

    topic = None
    has_identical_files = True  # on all replicas; each compacts its own

    def __init__(self, cluster):
        self.cluster, self.acked, self.lost = cluster, 0, None  # None: not verified
        self.figures = collections.Counter()  # further counts for the summary line

    def start(self):
        self.cluster.create_topic(self.topic, PARTITIONS, REPLICAS, min_insync_replicas=MIN_ISR)

    def expect_progress(self):
        """The cluster must be serving now, although a fault may be active."""

    def on_healthy(self):
        """Every replica is in sync, and no fault is active."""

    def verify(self):
        """Stop the clients, check every acknowledged record and set `lost`. Also called after a failure."""
        raise NotImplementedError

    def close(self):
        """Kill any client that still runs."""

    def kcat(self, *args, data=b""):
        command = ["kcat", "-b", self.cluster.bootstrap, "-t", self.topic, *args]
        try:
            return subprocess.run(command, input=data, capture_output=True, timeout=60, check=True).stdout
        except subprocess.SubprocessError as e:
            raise c.ClusterError(f"{e} {(e.stderr or b'').decode()[-500:]}") from e

    def read_all(self, form):
        """Use a new consumer: one that follows the log's end misses the loss of records it has already read."""
        return self.kcat("-C", "-o", "beginning", "-e", "-q", "-f", form, "-X", "check.crcs=true",
                         "-X", "fetch.wait.max.ms=10")

    def record_loss(self, lost):
        self.lost = lost
        if lost:
            raise c.ClusterError(f"{self.topic}: lost {lost} of {self.acked} acknowledged records")


class Stream(Workload):
    """An idempotent acks=all producer and a consumer that never pause."""

    topic = "stream"
    payload = struct.Struct("=4xi8xQ76x")  # partition and sequence number, see loadgen_payload.c
    load = None

    def start(self):
        super().start()
        self.load = Load(self.cluster, self.topic, PARTITIONS, rate=100, size=self.payload.size, leader_query=100,
                         retry_backoff=100, delivery_timeout=600, drain_timeout=30)
        self.load.wait_acked(20)

    def expect_progress(self):
        self.load.wait_acked(1)
        began_ms = self.load.stats()["elapsed_ms"]

        def every_partition_acknowledged():
            self.load.wait_acked(2 * PARTITIONS)
            stats = self.load.stats()
            return stats["elapsed_ms"] - stats["current_gap_ms"] > began_ms + 200

        c.wait_for("every partition acknowledges writes", every_partition_acknowledged, 60)

    def verify(self):
        self.load.finish()
        totals = self.load.stats()
        self.acked = totals["acked"]
        records = list(self.payload.iter_unpack(self.read_all("%s")))
        # Exact if every record sent was acknowledged, which check_totals() requires; otherwise a lower bound.
        self.record_loss(max(self.acked - len(set(records)), totals["lost_so_far"]))
        check_totals(self.topic, totals, {})
        for partition in range(PARTITIONS):
            numbers = [number for p, number in records if p == partition]
            if numbers != list(range(len(numbers))):
                raise c.ClusterError(f"{self.topic}-{partition} has missing, repeated or reordered records")

    def close(self):
        if self.load:
            self.load.__exit__()


class LeaderAcks(Workload):
    """A producer with acks=1. Its retries may repeat and reorder records, but none may be missing."""

    topic = "leader-acks"
    load = None

    def start(self):
        super().start()
        self.load = Load(self.cluster, self.topic, PARTITIONS, rate=2000, size=Stream.payload.size, acks=1, linger=0,
                         delivery_timeout=600, drain_timeout=30)
        self.load.wait_acked(20)

    def expect_progress(self):
        self.load.wait_acked(20)

    def verify(self):
        totals = self.load.finish()
        self.acked = totals["acked"]
        self.record_loss(max(self.acked - len(set(Stream.payload.iter_unpack(self.read_all("%s")))), totals["lost"]))
        if totals["failed"]:
            raise c.ClusterError(f"{self.topic}: {totals['failed']} records were not acknowledged")

    def close(self):
        if self.load:
            self.load.__exit__()


class Idle(Workload):
    """A topic that is written only between faults, so that no append helps its replicas to converge."""

    topic = "idle"

    def on_healthy(self):
        numbers = range(self.acked, self.acked + 40)
        self.kcat("-P", "-K:", "-X", "acks=all", data="".join(f"{n}:{n}\n" for n in numbers).encode())
        self.acked = numbers.stop

    def verify(self):
        self.record_loss(len(set(range(self.acked)) - set(map(int, self.read_all("%s\n").split()))))


class Commits(Workload):
    """Commits ever higher offsets, and before each reads the last one back from whichever broker answers."""

    topic, group = OFFSETS_TOPIC, "commits"

    def __init__(self, cluster):
        super().__init__(cluster)
        self.offsets, self.last, self.wrong = itertools.count(), -1, []
        self.unanswered = set()
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def start(self):
        serving_coordinator(self.cluster, self.group)
        self.thread.start()

    def read_back(self, link):
        error, offset = link.committed(Stream.topic)
        if error not in RETRIABLE and offset < self.last and offset not in self.unanswered:
            self.wrong.append(f"read offset {offset} with error {error} after {self.last} was acknowledged")
        return error == 0

    def commit_to(self, broker):
        # A commit whose connection is abandoned can arrive after a later one, and then rightly wins.
        with contextlib.suppress(OSError, EOFError), GroupLink(broker, self.group, timeout=2) as link:
            while not self.stopping.wait(0.05) and self.read_back(link):
                self.unanswered.add(offset := next(self.offsets))
                if link.commit(Stream.topic, {0: offset}) == 0:
                    self.acked, self.last = self.acked + 1, offset
                self.unanswered.remove(offset)

    def run(self):
        while not self.stopping.wait(0.05):
            for broker in list(self.cluster.brokers):
                self.commit_to(broker)

    def on_healthy(self):
        before = self.acked
        c.wait_for("a commit is acknowledged", lambda: self.acked > before)

    def verify(self):
        self.stopping.set()
        self.thread.join()

        def read():
            with GroupLink(serving_coordinator(self.cluster, self.group), self.group) as link:
                return self.read_back(link)

        c.wait_for("the last commit is read", read)
        self.lost = len(self.wrong)
        if self.wrong:
            raise c.ClusterError(f"committed offsets were lost: {self.wrong[0]}")

    def close(self):
        self.stopping.set()
