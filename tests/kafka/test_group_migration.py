"""Ten Java consumers and ten of librdkafka change to KIP-848 one at a time and back, under load, on Stepdown and on
Apache Kafka 4.4. Each direction includes a rolling restart and a crash of the coordinator during the conversion.

Each library has one process and one group. A line on its input starts the named member with the line's settings, or
stops it. All members of a group append their events to one file, whose order is therefore the order in time.
"""

import collections
import contextlib
import itertools
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from confluent_kafka import Producer

import cluster as c
from downloads import kafka_jars
from group_link import serving_coordinator
from harness import ClusterCase
from kafka_schema import call
from stock_kafka import StockKafka, metadata

TIER = "release"
HERE = Path(__file__).resolve().parent
MEMBERS, PARTITIONS = 10, 20
SETTINGS = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
            "group.consumer.heartbeat.interval.ms": 500}
CLASSIC = {"group.protocol": "classic", "heartbeat.interval.ms": 500, "session.timeout.ms": 45000}
CONSUMER = {"group.protocol": "consumer"}
JAVA_ASSIGNORS = {"range": "RangeAssignor", "cooperative-sticky": "CooperativeStickyAssignor"}


class Group:
    def __init__(self, cluster, topic, library, command, assignor):
        self.name, self.classic = f"{topic}-{library}", CLASSIC | {"partition.assignment.strategy": assignor}
        self.common = {"bootstrap.servers": cluster.bootstrap, "group.id": self.name, "auto.offset.reset": "earliest"}
        (path := cluster.dir / f"{self.name}.events").touch()
        self.events, self.unfinished = path.open(), ""
        with (cluster.dir / f"{self.name}.log").open("w") as log:
            self.process = subprocess.Popen([*command, path, topic], stdin=subprocess.PIPE, stderr=log, text=True)
        self.serials, self.members, self.owners = itertools.count(), {}, {}
        self.seen, self.values, self.counts = set(), set(), collections.Counter()

    def close(self):
        self.process.kill()
        self.process.communicate()
        self.events.close()

    def send(self, *words):
        print(*words, file=self.process.stdin, flush=True)

    def start(self, slot, protocol):
        self.members[slot] = f"{protocol}-{next(self.serials)}"
        settings = self.common | (self.classic if protocol == "classic" else CONSUMER)
        self.send(self.members[slot], *(f"{key}={value}" for key, value in settings.items()))

    def check(self, member, event, detail):
        assert event != "failed", f"{self.name}: {member} failed: {detail}"
        partition, _, value = detail.partition(" ")
        owner = self.owners.get(partition)
        self.seen.add((member, event))
        self.counts[event] += 1
        if event == "assigned":
            assert owner in (None, member), f"{self.name}: {owner} and {member} both own partition {partition}"
            self.owners[partition] = member
        elif event == "read":
            assert owner == member, f"{self.name}: {member} read partition {partition} of {owner}"
            self.values.add(int(value))
        elif event == "closed":
            assert member not in self.members.values(), f"{self.name}: {member} exited"
            self.owners = {p: m for p, m in self.owners.items() if m != member}
        elif owner == member:
            del self.owners[partition]

    def follow(self):
        assert self.process.poll() is None, f"{self.name}: the process exited"
        *lines, self.unfinished = (self.unfinished + self.events.read()).split("\n")
        for line in lines:
            self.check(*line.split(" ", 2))
        return self

    def is_balanced(self):
        shares = collections.Counter(self.follow().owners.values())
        return all(shares[m] == PARTITIONS // MEMBERS and (m, "read") in self.seen for m in self.members.values())


class Writer(threading.Thread):
    """Writes about 500 numbered records per second."""

    def __init__(self, cluster, topic):
        super().__init__(daemon=True)
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "log_level": 0})
        self.topic, self.acked, self.over = topic, set(), threading.Event()

    def run(self):
        numbers = itertools.count()
        while not self.over.wait(0.2):
            for n in itertools.islice(numbers, 100):
                self.producer.produce(self.topic, str(n), partition=n % PARTITIONS,
                                      on_delivery=lambda error, _, n=n: error or self.acked.add(n))
            self.producer.poll(0)
        self.producer.flush(120)

    def finish(self):
        self.over.set()
        self.join()


class Migration:
    """The test for either kind of cluster."""

    librdkafka_assignors = tuple(JAVA_ASSIGNORS)

    def wait(self, what, groups, condition):
        c.wait_for(what, lambda: all(condition(g.follow()) for g in groups), 180, 0.1)

    def replace(self, groups, slot, protocol):
        leaving = {g: g.members.pop(slot) for g in groups}
        for g in groups:
            g.send(leaving[g])
        self.wait("the members have closed", groups, lambda g: (leaving[g], "closed") in g.seen)
        for g in groups:
            g.start(slot, protocol)

    def types(self, groups):
        listed = call(serving_coordinator(self.cluster, "any"), "ListGroups", 5, {})["Groups"]
        return {row["GroupType"].lower() for row in listed if row["GroupId"] in [g.name for g in groups]}

    def bring_back(self, broker):
        def is_in_sync():
            with contextlib.suppress(EOFError):  # a Stepdown broker closes connections until it has the metadata
                return all(len(p["isr"]) == 3 for b in self.cluster.brokers for p in metadata(b).values())

        broker.start()
        c.wait_for("all replicas are in sync", is_in_sync, 180, 0.2)

    def deploy(self, groups, protocol):
        """The first new member converts the group, and so does the departure of the last."""
        converting = 0 if protocol == "consumer" else MEMBERS - 1
        rolled = dict(zip((2, 4, 6), self.cluster.brokers, strict=True))
        for slot in range(MEMBERS):
            self.replace(groups, slot, protocol)
            if slot == converting:
                c.wait_for("a group is converted", lambda: protocol in self.types(groups), interval=0.05)
                self.crash(offline := serving_coordinator(self.cluster, "any"))
            elif offline := rolled.get(slot):
                offline.stop(180)
            self.wait(f"member {slot} reads its share as {protocol}", groups, Group.is_balanced)
            if offline:
                self.bring_back(offline)
        self.assertEqual(self.types(groups), {protocol})

    def there_and_back(self, assignor):
        self.add_topic(assignor)
        serving_coordinator(self.cluster, "any")
        java = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{kafka_jars('--4.4')}/*"]
        groups = [Group(self.cluster, assignor, "java", [*java, HERE / "GroupMembers.java"],
                        "org.apache.kafka.clients.consumer." + JAVA_ASSIGNORS[assignor])]
        if assignor in self.librdkafka_assignors:
            groups.append(Group(self.cluster, assignor, "librdkafka", [sys.executable, HERE / "group_members.py"],
                                assignor))
        for g in groups:
            self.addCleanup(g.close)
            for slot in range(MEMBERS):
                g.start(slot, "classic")
        (writer := Writer(self.cluster, assignor)).start()
        self.addCleanup(writer.finish)
        self.wait("the classic members read", groups, Group.is_balanced)
        self.deploy(groups, "consumer")
        self.deploy(groups, "classic")
        writer.finish()
        self.wait("every record has been read", groups, lambda g: writer.acked <= g.values)
        for g in groups:
            print(f"\n{type(self).__name__} {g.name}: acked={len(writer.acked)} "
                  f"read_twice={g.counts['read'] - len(g.values)} assignments={g.counts['assigned']} "
                  f"lost_assignments={g.counts['lost']} resubscribed={g.counts['resubscribed']} "
                  f"warned={g.counts['warned']}", flush=True)
        return groups

    def test_eager_members(self):
        self.there_and_back("range")

    def test_cooperative_members(self):
        self.there_and_back("cooperative-sticky")


class OnStepdown(Migration, ClusterCase):
    sidecars = False
    config = ClusterCase.config | SETTINGS

    def setUp(self):
        self.start_stopped()

    def add_topic(self, name):
        self.cluster.create_topic(name, PARTITIONS, 3)

    def crash(self, broker):
        broker.kill(missed=True)

    def there_and_back(self, assignor):
        self.assertFalse(any(g.counts["warned"] for g in super().there_and_back(assignor)))


class QuickKafka(StockKafka):
    def kafka_settings(self, _node):
        return SETTINGS | {"group.consumer.min.heartbeat.interval.ms": 500}


class OnKafka(Migration, unittest.TestCase):
    librdkafka_assignors = ("range",)  # Kafka 4.4 rejects the upgrade of librdkafka's cooperative members

    def setUp(self):
        self.cluster = QuickKafka(tempfile.mkdtemp(prefix="stepdown-kafka-"))
        self.addCleanup(shutil.rmtree, self.cluster.dir, ignore_errors=True)
        self.addCleanup(self.cluster.down)
        self.cluster.launch()

    def add_topic(self, name):
        self.cluster.add_topic(name, PARTITIONS)

    def crash(self, broker):
        broker.kill()


if __name__ == "__main__":
    unittest.main()
