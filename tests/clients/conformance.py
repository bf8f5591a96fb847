"""Drives conformance consumers. Such a program takes BOOTSTRAP TOPIC GROUP [KEY=VALUE]…, subscribes with its
client's defaults except that it starts at the earliest offset, prints each value, and closes on SIGTERM."""

import json
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster as c
from downloads import directory_from, kafka_jars

HERE = Path(__file__).resolve().parent
PYTHON_CONSUMER = [sys.executable, HERE / "consumer.py"]


def installed():
    return directory_from(HERE / "install")


def java(main):
    jars = kafka_jars("--4.4")
    return ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*:{installed()}/java", main]


def confluent():
    return [*PYTHON_CONSUMER, "confluent-kafka"]


def programs():
    """The consumer of each client that docs/compatibility.md lists."""
    node = ["env", f"NODE_PATH={installed()}/kafkajs/node_modules", "node"]
    python = ["env", f"PYTHONPATH={installed()}/python", *PYTHON_CONSUMER]
    return {
        "java": java("GroupConsumer"),
        "confluent-kafka": confluent(),
        "kafkajs": [*node, HERE / "consumer.js"],
        **{n: [*python, n] for n in ("kafka-python", "aiokafka")},
        **{n: [installed() / "go-consumer", n] for n in ("franz-go", "sarama", "kafka-go")},
    }


class Consumer:
    def __init__(self, command, directory):
        self.out, self.err = (Path(tempfile.mkdtemp(dir=directory), name) for name in ("out", "err"))
        with self.out.open("w") as out, self.err.open("w") as err:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def values(self):
        assert not self.process.poll(), self.err.read_text()[-2000:]
        return [int(line) for line in self.out.read_text().split("\n")[:-1]]

    def stop(self):
        self.process.terminate()
        assert self.process.wait(90) == 0, self.err.read_text()[-2000:]


class Group:
    """A topic and a group of the same name. The values are 0, 1, 2 and so on."""

    def __init__(self, cluster, name, program, *settings, partitions=4, regex=False):
        self.cluster, self.name, self.partitions = cluster, name, partitions
        self.command = [*program, cluster.bootstrap, f"^{name}x*" if regex else name, name, *settings]
        self.consumers, self.produced = [], 0
        cluster.create_topic(name, partitions, len(cluster.brokers))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for consumer in self.consumers:
            consumer.process.kill()
            consumer.process.wait()

    def start(self, *settings):
        self.consumers.append(Consumer([*self.command, *settings], self.cluster.dir))
        return self.consumers[-1]

    def produce(self):
        """Keys spread the values over all partitions."""
        values = range(self.produced, self.produced + 10 * self.partitions)
        subprocess.run(["kcat", "-b", self.cluster.bootstrap, "-P", "-t", self.name, "-K:", "-Xenable.idempotence=1"],
                       input="".join(f"{n}:{n}\n" for n in values), text=True, check=True, timeout=90)
        self.produced = values.stop

    def values(self):
        return sorted(value for consumer in self.consumers for value in consumer.values())

    def wait(self, what, condition):
        def holds():
            r = self.cluster.client("groups", "describe", self.name, "--json", "--bootstrap", self.cluster.bootstrap)
            self.values()
            return r.returncode == 0 and condition(group := json.loads(r.stdout)) and group

        return c.wait_for(f"{self.name}: {what}", holds, interval=0.3)

    def wait_balanced(self, n):
        shares = [self.partitions // n] * n
        return self.wait(f"{n} members share the partitions",
                         lambda g: g["state"] == "Stable" and [m["partitions"] for m in g["members"]] == shares)

    def wait_read(self):
        c.wait_for(f"{self.name}: everything is read", lambda: len(set(self.values())) == self.produced, interval=0.1)
        assert self.values() == list(range(self.produced)), f"{self.name} read records twice"

    def wait_committed(self):
        self.wait("all is committed", lambda g: sum(p["current_offset"] or 0 for p in g["partitions"]) == self.produced)
        self.wait_read()

    def conform(self):
        """Subscribe, rebalance, commit and resume."""
        with self:
            self.produce()
            first = self.start()
            self.wait_committed()
            second = self.start()
            self.wait_balanced(2)
            self.produce()
            self.wait_committed()
            assert 0 < len(second.values()) < self.produced / 2
            first.stop()
            second.stop()
            self.produce()
            self.start()
            self.wait_read()


def assert_conform(case, groups):
    """Concurrently, because the clients mostly wait for their own timers."""
    with ThreadPoolExecutor(len(groups)) as pool:
        for group, run in [(group, pool.submit(group.conform)) for group in groups]:
            with case.subTest(group.name):
                run.result()


def assert_roll_is_unnoticed(case, group):
    """Six consumers read through a restart of every broker."""

    def rebalances():
        return sum(broker.log.count(f'rebalancing","group":"{group.name}"') for broker in case.cluster.brokers)

    case.enterContext(group)
    for _ in range(6):
        group.start()
    group.wait_balanced(6)
    group.produce()
    group.wait_committed()
    before, owners = rebalances(), [p["member_id"] for p in group.wait_balanced(6)["partitions"]]
    case.assertGreater(before, 0)
    for broker in case.cluster.brokers:
        committed = [p["current_offset"] for p in group.wait_balanced(6)["partitions"]]
        group.produce()
        broker.stop()
        for offset, p in zip(committed, group.wait_balanced(6)["partitions"], strict=True):
            case.assertGreaterEqual(p["current_offset"], offset)
        group.produce()
        group.wait_committed()
        case.start_stopped()
    case.assertEqual([p["member_id"] for p in group.wait_balanced(6)["partitions"]], owners)
    case.assertEqual(rebalances(), before)
