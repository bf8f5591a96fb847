"""The workloads of --pauses: who lost an acks=1 record, and which settings each replica applies."""

import collections
import contextlib
import itertools
import json
import threading
from typing import NamedTuple

import cluster as c
import kafka_wire as k
from kafka_link import Link
from loaded_cluster import require
from workloads import REPLICAS, Workload

NO_TIMESTAMP = -1  # retention then uses the time of the file


class Origin(NamedTuple):
    step: int
    broker: int


class AttributedAcks(Workload):
    """Offers acks=1 records for every partition to every broker, like clients with metadata of any age."""

    topic, partitions = "attributed-acks", 6
    version = 10  # a broker may forward older requests, and would then not be the one that acknowledges

    def __init__(self, cluster: c.Cluster) -> None:
        super().__init__(cluster)
        self.step, self.numbers, self.stopping = 0, itertools.count(), threading.Event()
        self.records: list[tuple[int, int, Origin]] = []  # partition, number
        self.excuses: dict[Origin, str] = {}
        self.threads: list[threading.Thread] = []

    def start(self) -> None:
        self.cluster.create_topic(self.topic, self.partitions, REPLICAS)
        self.threads = [threading.Thread(target=self.run, args=(b,), daemon=True) for b in self.cluster.brokers]
        for thread in self.threads:
            thread.start()

    def offer(self, link: Link, broker: c.Broker) -> None:
        number = next(self.numbers)
        batch = k.batch([b"%d" % number], timestamp=NO_TIMESTAMP)
        body = k.produce_body(self.version, [(self.topic, [(p, batch) for p in range(self.partitions)])], acks=1)
        responses, _ = k.produce_answer(self.version, link.ask(0, self.version, body))
        self.records.extend([(p, number, Origin(self.step, broker.id))
                             for (_, p), [response] in responses.items() if response["error"] == 0])

    def run(self, broker: c.Broker) -> None:
        while not self.stopping.wait(0.1):
            with contextlib.suppress(OSError, EOFError), Link(broker) as link:
                while not self.stopping.wait(0.05):
                    self.offer(link, broker)

    def expect_progress(self) -> None:
        before = len(self.records)
        c.wait_for("every partition acknowledges writes",
                   lambda: len({p for p, _, _ in self.records[before:]}) == self.partitions)

    def excuse(self, broker: c.Broker, why: str) -> None:
        """Covers only what this broker acknowledges in the current step."""
        self.excuses.setdefault(Origin(self.step, broker.id), why)

    def verify(self) -> None:
        self.close()
        self.acked = len(self.records)
        for partition in range(self.partitions):  # moves the high watermark past the last record
            append(self.cluster, self.topic, partition, k.batch([b"-1"], timestamp=NO_TIMESTAMP))
        found = {tuple(map(int, line.split())) for line in self.read_all("%p %s\n").splitlines()}
        missing = collections.Counter(origin for p, number, origin in self.records if (p, number) not in found)
        self.figures.update(self.excuses.values())
        self.figures["excused"] = sum(missing.pop(origin, 0) for origin in self.excuses)
        self.lost = missing.total()
        require(not missing, "acks=1 records are lost without a report: " + ", ".join(
            f"{n} that broker {origin.broker} acknowledged in step {origin.step}" for origin, n in missing.items()))

    def close(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()


class Settings(Workload):
    """Creates and changes topics. It varies segment.bytes, whose effect shows in the files of followers too."""

    topic = "settings"
    batch = k.batch([bytes(1000)], timestamp=NO_TIMESTAMP)
    patience_s = 20  # brokers apply a change asynchronously

    def __init__(self, cluster: c.Cluster) -> None:
        super().__init__(cluster)
        self.created, self.changed = itertools.count(), itertools.count(1)

    def size(self, turn: int) -> int:
        return len(self.batch) * (1 + turn % 3)

    def start(self) -> None:
        self.cluster.create_topic(self.topic, 1, REPLICAS, segment_bytes=self.size(0))

    def create(self, via: c.Broker) -> None:
        """Like change(), this may fail during a pause or a stop. What the cluster describes afterwards counts."""
        n = next(self.created)
        with contextlib.suppress(OSError, EOFError), Link(via) as link:
            link.create([(f"{self.topic}-{n}", 1, REPLICAS, [], [("segment.bytes", str(self.size(n)))])])

    def change(self, via: c.Broker) -> None:
        self.cluster.client("configs", "alter", "--topic", self.topic, "--bootstrap", via.address,
                            "--add-config", f"segment.bytes={self.size(next(self.changed))}")

    def described(self, topic: str) -> int:
        r = self.cluster.client("configs", "describe", "--topic", topic, "--json",
                                "--bootstrap", self.cluster.bootstrap)
        require(r.returncode == 0, f"cannot describe {topic}: {r.stdout}{r.stderr}")
        settings = {row["key"]: row["value"] for row in json.loads(r.stdout)["configs"]}
        require("segment.bytes" in settings, f"{topic} has lost its settings: {settings}")
        return int(settings["segment.bytes"])

    def applied(self, topic: str, replica: int) -> int | None:
        """The size of the replica's latest full segment."""
        segments = sorted((self.cluster[replica].dir / "data" / f"{topic}-0").glob("*.log"))
        return segments[-2].stat().st_size if len(segments) > 1 else None

    def check(self, topic: str, replicas: list[int]) -> None:
        wanted = self.described(topic)

        def all_apply_it() -> bool:
            for _ in range(wanted // len(self.batch) + 1):
                append(self.cluster, topic, 0, self.batch)
            return all(self.applied(topic, replica) == wanted for replica in replicas)

        try:
            c.wait_for(f"every replica of {topic} applies segment.bytes={wanted}", all_apply_it, self.patience_s, 0.2)
        except c.ClusterError as e:
            raise c.ClusterError(f"{e}; by broker: { {r: self.applied(topic, r) for r in replicas} }") from e
        self.figures["settings"] += len(replicas)

    def on_healthy(self) -> None:
        """After every step, because a later restart would hide a stale setting."""
        for p in c.wait_for("the controller lists the partitions", self.cluster.partitions):
            if p["topic"].startswith(self.topic):
                self.check(p["topic"], p["replicas"])

    def verify(self) -> None:
        self.lost = 0  # its records are only probes


def append(cluster: c.Cluster, topic: str, partition: int, batch: bytes) -> None:
    """With acks=all, to whichever broker leads."""
    def accepts(broker: c.Broker) -> bool:
        with contextlib.suppress(OSError, EOFError), Link(broker) as link:
            return bool(link.produce(topic, batch, AttributedAcks.version, partition=partition)["error"] == 0)
        return False

    c.wait_for(f"{topic}-{partition} accepts a write", lambda: any(map(accepts, cluster.brokers)))
