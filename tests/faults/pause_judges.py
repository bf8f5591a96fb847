"""The workloads of --pauses: who lost an acks=1 record, and which settings each replica applies."""

import contextlib
import itertools
import json

import cluster as c
import judge
import kafka_wire as k
from kafka_link import Link
from loaded_cluster import require
from witnesses import NO_TIMESTAMP, PRODUCE_VERSION, Witnesses
from workloads import MIN_ISR, REPLICAS, Workload


class AttributedAcks(Workload):
    """Writes with acks=1. The steps add their stops and failures to `history`, and the judge rules on each loss."""

    topic, partitions = "attributed-acks", 6
    clients = None

    def __init__(self, cluster: c.Cluster) -> None:
        super().__init__(cluster)
        self.history = judge.History()

    def start(self) -> None:
        self.cluster.create_topic(self.topic, self.partitions, REPLICAS)
        self.clients = Witnesses(self.history, self.cluster.brokers, {self.topic: (self.partitions, MIN_ISR)})
        self.clients.repeat(0.05, self.clients.offer, 1)

    def expect_progress(self) -> None:
        before = len(self.history.acknowledged)
        c.wait_for("every partition acknowledges writes",
                   lambda: {w.partition for w in self.history.acknowledged[before:]} == self.clients.partitions)

    def verify(self) -> None:
        self.clients.read_back()
        h = self.history
        findings, missing = list(judge.lost_records(h)), len(h.lost())
        self.acked, self.lost = len(h.acknowledged), missing if findings else 0
        self.figures.update(reported=sum(not stop.is_protected for stop in h.stops), fenced=len(h.failures),
                            excused=missing - self.lost)
        require(not findings, "; ".join(finding.text for finding in findings))

    def close(self) -> None:
        if self.clients:
            self.clients.close()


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
            return bool(link.produce(topic, batch, PRODUCE_VERSION, partition=partition)["error"] == 0)
        return False

    c.wait_for(f"{topic}-{partition} accepts a write", lambda: any(map(accepts, cluster.brokers)))
