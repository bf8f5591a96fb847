"""The two clusters of the `features` benchmark, and how an operation's CPU time is measured on them."""

import contextlib
import itertools
import os
import resource
import time
from pathlib import Path
from statistics import median
from unittest.mock import patch

import cluster as c
from admin_requests import Connection, frame, new_topics
from kraft_cluster import KraftCluster
from processes import cpu_seconds

SETTINGS = {"auto.create.topics.enable": "false", "offsets.topic.num.partitions": 6, "min.insync.replicas": 1,
            "transaction.state.log.num.partitions": 6, "log.cleaner.backoff.ms": 500, "super.users": "User:ANONYMOUS",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
ROUNDS, WARM_UP_ROUNDS_MAX = 3, 4


class SecuredKafka(KraftCluster):
    def settings(self, _node):
        return SETTINGS


def compiler_seconds(pid):
    """A JVM that has run for days no longer compiles."""
    total = 0
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            if "CompilerThre" in (thread / "comm").read_text():
                total += int((thread / "schedstat").read_text().split()[0]) / 1e9
    return total


class Side:
    """`costs` maps a row's name to {size: CPU seconds per operation}."""

    def __init__(self, name, directory, wanted):
        self.name, self.wanted, self.costs, self.connections, self.idle = name, wanted, {}, {}, 0
        self.cluster = (SecuredKafka if name == "kafka" else c.Cluster)(directory)
        self.serial, self.pids = itertools.count(), []

    def __enter__(self):
        if self.name == "kafka":
            self.cluster.up()
            self.pids = [node.pid() for node in (*self.cluster.brokers, self.cluster.quorum)]
        else:
            with patch.dict(os.environ, _JAVA_OPTIONS="-XX:TieredStopAtLevel=4"):  # ZooKeeper, like Kafka
                self.cluster.up(3, False, SETTINGS)
            self.pids = [*(b.pid() for b in self.cluster.brokers), self.cluster.zookeeper_pid()]
        return self

    def __exit__(self, *_):
        for connection in self.connections.values():
            connection.close()
        self.cluster.down()

    def at(self, broker_id=1):
        if broker_id not in self.connections:
            self.connections[broker_id] = Connection(self.cluster[broker_id])
        return self.connections[broker_id]

    def controller(self):
        return self.at(self.at().must("Metadata", Topics=[])["ControllerId"])

    def unique(self, prefix):
        return f"{prefix}.{next(self.serial)}"

    def create(self, names, *shape, **settings):
        """Returns the leader of each partition of the last topic, once it serves."""
        for batch in itertools.batched(names, 500, strict=False):
            self.controller().must("CreateTopics", **new_topics(batch, *shape, **settings))
        for broker in self.cluster.brokers:
            topic = self.at(broker.id).must("Metadata", Topics=[{"Name": names[-1]}], AllowAutoTopicCreation=False)
        leaders = {p["PartitionIndex"]: p["LeaderId"] for p in topic["Topics"][0]["Partitions"]}
        for partition, leader in leaders.items():
            self.at(leader).must("ListOffsets", ReplicaId=-1, Topics=[
                {"Name": names[-1], "Partitions": [{"PartitionIndex": partition, "Timestamp": -1}]}])
        return leaders

    def coordinators(self, keys, kind=0):
        found = self.at().must("FindCoordinator", KeyType=kind, CoordinatorKeys=keys)["Coordinators"]
        return {one["Key"]: one["NodeId"] for one in found}

    def cpu(self):
        return sum(cpu_seconds(pid) - compiler_seconds(pid) for pid in self.pids)

    def rate(self):
        before, began = self.cpu(), time.monotonic()
        time.sleep(0.5)
        return (self.cpu() - before) / (time.monotonic() - began)

    def rest(self):
        """Waits for the background work of a set-up, and measures the idle rate."""
        rates = [self.rate(), self.rate()]
        while len(rates) < 20 and sum(rates[-2:]) > 0.2:
            rates.append(self.rate())
        self.idle = min(rates)

    def round(self, work, prepare, settle_s):
        if prepare:
            prepare()
            time.sleep(settle_s)
        before, began = self.cpu(), time.monotonic()
        operations = work()
        time.sleep(settle_s)
        return max(self.cpu() - before - self.idle * (time.monotonic() - began), 0) / operations

    def note(self, row, size, seconds):
        self.costs.setdefault(row, {})[size] = seconds
        print(f"{self.name}: {row}, {size}: {seconds * 1000:.3f} ms", flush=True)

    def measure(self, row, size, work, prepare=None, settle_s=0):
        """@work returns its number of operations. @settle_s is for what they leave to the background. Each side warms
        up at its first size, until a round is no longer a fifth cheaper than the one before."""
        if not self.wanted(row):
            return
        warm = [] if row in self.costs else [self.round(work, prepare, settle_s) for _ in range(2)]
        while warm and len(warm) < WARM_UP_ROUNDS_MAX and warm[-1] < 0.8 * warm[-2]:
            warm.append(self.round(work, prepare, settle_s))
        self.note(row, size, median(self.round(work, prepare, settle_s) for _ in range(ROUNDS)))

    def repeat(self, row, size, times, connection, api, /, **body):
        """A request that changes nothing."""
        if self.wanted(row):
            connection.must(api, **body)
            request = frame(api, **body)
            self.measure(row, size, lambda: sum(bool(connection.exchange(request)) for _ in range(times)))

    def each(self, row, size, api, body_of, prepare=None):
        """Ten single changes, 50 ms apart as from a script."""
        def work():
            controller = self.controller()
            for i in range(10):
                controller.must(api, **body_of(i))
                time.sleep(0.05)
            return 10

        self.measure(row, size, work, prepare, 0.5)

    def get(self, row, size, path):
        """Kafka has no admin API."""
        def work():
            assert all(controller.request("GET", path)[0] == 200 for _ in range(20))
            return 20

        if self.name != "kafka":
            controller = self.cluster.controller()
            self.measure(row, size, work)

    def command(self, row, size, *words):
        """The command's own CPU time. Kafka's commands need a second to start their JVM, so they are no measure."""
        def run():
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            self.cluster.client(*words, "--bootstrap-server", self.cluster.bootstrap, check=True, timeout=300)
            after = resource.getrusage(resource.RUSAGE_CHILDREN)
            return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

        if self.name != "kafka" and self.wanted(row):
            self.note(row, size, median(run() for _ in range(ROUNDS)))
