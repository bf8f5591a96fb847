"""Eight applications, each with a default producer and a default group consumer of one client library.

An application is started with CLIENT BOOTSTRAP TOPIC [tuned]. It sends "NUMBER:MILLISECONDS" every 50 ms, and prints
"EVENT MILLISECONDS TEXT" for each record that was `acked` or `consumed`, and for each `error` that reaches it. With
PACED_TRACE=1 in the environment, the Go clients write their own logs to standard error. A record that begins with
"work" takes its consumer 10 ms.

As real applications do, those of sarama, franz-go, kafkajs and librdkafka set a client ID, and the last also sets a
software name. The broker's remedies must not depend on the defaults.
"""

import collections
import functools
import itertools
import os
import subprocess
import sys
import time
from pathlib import Path

import cluster as c
import downloads
from kraft_cluster import output_of

HERE = Path(__file__).resolve().parent
CLIENTS = ("java", "confluent-kafka", "aiokafka", "kafka-python", "kafkajs", "franz-go", "sarama", "kafka-go")
OLD_CLIENTS = ("java@2.8", "java@3.2", "java@3.6", "confluent-kafka@2.3", "sarama@1.43")
# Those of tests/clients/install that the applications need. The others build test suites, which takes minutes.
INSTALL_STEPS = ("python", "kafkajs", "old-java", "old-librdkafka", "old-sarama", "go-paced")
Event = collections.namedtuple("Event", "kind at_ms text")


def now_ms():
    return time.time_ns() // 1_000_000


@functools.cache
def launchers():
    """{client: (command, environment)}"""
    installed = downloads.directory_from(HERE.parent / "clients" / "install", *INSTALL_STEPS)
    jars = f"{downloads.kafka_jars('--4.4')}/*"
    output_of("javac", "-proc:none", "-cp", jars, "-d", installed / "java", HERE / "PacedApp.java")
    python = ([sys.executable, "-B", HERE / "paced_app.py"], {"PYTHONPATH": f"{installed}/python"})
    return {
        **dict.fromkeys(("java", "java-transactional"),
                        (["java", "-cp", f"{installed}/java:{jars}", "PacedApp"], {})),
        "kafkajs": (["node", HERE / "paced_app.js"], {"NODE_PATH": f"{installed}/kafkajs/node_modules"}),
        **dict.fromkeys(("confluent-kafka", "aiokafka", "kafka-python"), python),
        **dict.fromkeys(("franz-go", "sarama", "kafka-go"), ([installed / "go-paced"], {})),
        **{f"java@{version}": (["java", "-cp", f"{installed}/java:{installed}/old-java/{version}/*", "PacedApp"], {})
           for version in ("2.8", "3.2", "3.6")},
        "confluent-kafka@2.3": (["/usr/bin/python3", *python[0][1:]], {"PYTHONPATH": f"{installed}/old-librdkafka"}),
        "sarama@1.43": ([installed / "go-paced-old"], {}),
    }


def prepare() -> None:
    """Installs the applications. Call it before any JVM starts."""
    launchers()
    # After each restart, Kafka's optimizing compiler would take the CPU time that its requests need.
    os.environ["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1"


class App:
    def __init__(self, cluster, client, topic, tuned):
        command, env = launchers()[client]
        self.cluster, self.client, self.topic = cluster, client, topic
        self.parsed, self.parsed_bytes = [], 0
        self.output, self.log = cluster.dir / f"{topic}.events", cluster.dir / f"{topic}.log"
        with self.output.open("wb") as output, self.log.open("wb") as log:
            arguments = [client.partition("@")[0], cluster.bootstrap, topic, *(["tuned"] if tuned else [])]
            self.process = subprocess.Popen([*command, *arguments], stdin=subprocess.DEVNULL, stdout=output, stderr=log,
                                            env=os.environ | env)

    def give_work(self, partition, seconds):
        """Writes a backlog to one partition."""
        lines = "".join(f"work{number}:{now_ms()}\n" for number in range(100 * seconds))
        subprocess.run(["kcat", "-b", self.cluster.bootstrap, "-t", self.topic, "-Pp", str(partition),
                        "-X", "linger.ms=100"], input=lines, text=True, timeout=60, check=True)

    def close(self):
        self.process.kill()
        self.process.wait()

    def printed(self):
        """Parses each line once, because the polls share the machine with what they measure."""
        with self.output.open("rb") as output:
            output.seek(self.parsed_bytes)
            for line in output.read().split(b"\n")[:-1]:
                kind, at_ms, text = line.decode().split(" ", 2)
                self.parsed.append(Event(kind, int(at_ms), text))
                self.parsed_bytes += len(line) + 1
        return self.parsed

    def events(self):
        if self.process.poll() is not None:
            raise c.ClusterError(f"{self.client} has exited: {self.log.read_text()[-2000:]}")
        return self.printed()

    def is_current(self):
        """Whether its latest 12 records were all sent in the last 4 seconds."""
        latest = list(itertools.islice((e for e in reversed(self.events()) if e.kind == "consumed"), 12))
        return bool(latest) and min(map(sent_ms, latest)) > now_ms() - 4000

    def wait_until_current(self, timeout=120):
        """Until it has consumed a record that was sent after this call."""
        older, since_ms = len(self.events()), now_ms()
        c.wait_for(f"{self.client} consumes", lambda: delays(self.events()[older:], "consumed", since_ms, now_ms()),
                   timeout, 0.5)

    def counts(self, begin_ms, end_ms):
        """Ends the application. Returns counts of the records sent until @end_ms, and the errors since @begin_ms."""
        self.close()  # or kcat would never reach the end of all partitions
        events = self.printed()
        stored = collections.Counter(output_of("kcat", "-b", self.cluster.bootstrap, "-t", self.topic, "-Ceq").split())
        acked = {e.text for e in events if e.kind == "acked" and sent_ms(e) < end_ms}
        errors = [e.text for e in events if e.kind == "error" and e.at_ms >= begin_ms]
        return {
            "acked": len(acked),
            "lost": len(acked - set(stored)),
            "unread": len(acked & set(stored) - {e.text for e in events if e.kind == "consumed"}),
            "duplicates": sum(n > 1 for n in stored.values()),
            "errors": len(errors),
        }, errors

    def figures(self, quiet_ms, begin_ms, end_ms):
        """Adds the longest delays in the quiet period before @begin_ms, and from then until @end_ms."""
        events = self.events()
        counts, errors = self.counts(begin_ms, end_ms)
        return counts | {
            "quiet_ms": max(delays(events, "consumed", quiet_ms, begin_ms - 2000)),
            "ack_ms": max(delays(events, "acked", begin_ms - 2000, end_ms)),
            "longest_ms": max(delays(events, "consumed", begin_ms - 2000, end_ms)),
        }, errors


def sent_ms(event):
    return int(event.text.partition(":")[2])


def delays(events, kind, from_ms, until_ms):
    """For each record sent in that period. One that is consumed again after a rebalance counts the first time."""
    first = {e.text: e for e in reversed(events) if e.kind == kind}
    work = sorted(e.at_ms for e in first.values() if e.text.startswith("work") and from_ms <= sent_ms(e) < until_ms)

    def busy_ms(event):
        return max(min(event.at_ms, work[-1]) - max(sent_ms(event), work[0]), 0) if work else 0

    # The time that the consumer spends on its backlog is no delay, but a pause within the backlog is.
    return [later - earlier for earlier, later in itertools.pairwise(work)] + [
        e.at_ms - sent_ms(e) - busy_ms(e) for e in first.values() if from_ms <= sent_ms(e) < until_ms]
