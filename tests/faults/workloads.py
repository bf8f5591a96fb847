"""Clients that run through the faults and check their own guarantees. To add one, list it in WORKLOADS."""

import struct
import subprocess

import cluster as c
from harness import Load
from traffic import check_totals

PARTITIONS, REPLICAS, MIN_ISR = 4, 3, 2


class Workload:
    """Every method raises ClusterError for a broken guarantee. `acked` and `lost` count records."""

    topic = None

    def __init__(self, cluster):
        self.cluster, self.acked, self.lost = cluster, 0, None  # None: not verified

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


class Idle(Workload):
    """A topic that is written only between faults, so that no append helps its replicas to converge."""

    topic = "idle"

    def on_healthy(self):
        numbers = range(self.acked, self.acked + 40)
        self.kcat("-P", "-K:", "-X", "acks=all", data="".join(f"{n}:{n}\n" for n in numbers).encode())
        self.acked = numbers.stop

    def verify(self):
        self.record_loss(len(set(range(self.acked)) - set(map(int, self.read_all("%s\n").split()))))


WORKLOADS = (Stream, Idle)
