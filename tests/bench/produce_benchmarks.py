"""The produce and fetch benchmarks of versus_kafka."""

import itertools
import re
import signal
import time
from statistics import median

from confluent_kafka import ElectionType

import cluster as c
from benchmark import Benchmark
from broker_cost import BrokerCost
from kraft_cluster import java, output_of
from paced_producers import PRODUCERS
from processes import peak_rss_mb
from secure_cluster import write_properties
from warm_up import is_level

RECORD_BYTES = 1000
FETCH_PASSES = 8  # one would take a fraction of a second, most of it for the client's start
# A light load: on two cores, a restarted Kafka broker falls behind at a few thousand requests per second.
PARTITIONS_PER_TOPIC, WRITTEN_PARTITIONS = 100, 10


class Cost(Benchmark):
    def is_warm(self, rounds):
        return all(is_level([1 / r[key] for r in rounds]) for key in ("produce_mb_per_cpu_s", "fetch_mb_per_cpu_s"))

    def run_client(self, *client):
        """Returns its output, its duration and the brokers' CPU time."""
        cost = BrokerCost(b.pid() for b in self.cluster.brokers)
        began = time.monotonic()
        output = output_of(*client)
        return output, time.monotonic() - began, cost.seconds()

    def produce(self, topic, mb):
        security = {"security.protocol": "SSL"} | self.cluster.trust() if self.args.tls else {}
        transactions = ["--transactional-id", topic, "--transaction-duration-ms", 100] if self.args.coordinated else []
        output, _, cpu_s = self.run_client(
            *java(), "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", self.cluster.bootstrap,
            "--topic", topic, "--num-records", self.args.records, "--record-size", RECORD_BYTES, "--throughput", -1,
            "--command-config", write_properties(self.cluster.dir / "client.properties", security), *transactions)
        records_per_s = float(re.findall(r"([\d.]+) records/sec", output)[-1])
        return {"produce_mb_per_cpu_s": mb / cpu_s, "produce_mb_per_s": records_per_s * RECORD_BYTES / 1e6}

    def fetch(self, topic, mb):
        seconds = cpu_s = 0
        for i in range(FETCH_PASSES):
            source = ["-Xauto.offset.reset=earliest", "-G", f"{topic}-{i}"] if self.args.coordinated else ["-C", "-t"]
            # With -e, every run would end with an empty fetch, for which any broker waits for half a second.
            dots, elapsed, spent = self.run_client(
                "kcat", "-b", self.cluster.bootstrap, "-c", self.args.records, "-qf.",
                *(f"-X{key}={value}" for key, value in self.security.items()), *source, topic)
            if len(dots) != self.args.records:
                raise c.ClusterError(f"read {len(dots)} of {self.args.records} records")
            seconds, cpu_s = seconds + elapsed, cpu_s + spent
        return {"fetch_mb_per_cpu_s": FETCH_PASSES * mb / cpu_s, "fetch_mb_per_s": FETCH_PASSES * mb / seconds}

    def fetch_with_java(self, topic, mb):
        output, _, _ = self.run_client(
            *java(), "org.apache.kafka.tools.ConsumerPerformance", "--bootstrap-server", self.cluster.bootstrap,
            "--topic", topic, "--num-records", self.args.records, "--timeout", 120000,
            "--command-config", self.cluster.dir / "client.properties")
        names, values = (line.split(", ") for line in output.splitlines()[-2:])
        return {"java_fetch_mb_per_s": mb * 1000 / int(values[names.index("fetch.time.ms")])}

    def round(self, number):
        topic, mb = f"cost{number}", self.args.records * RECORD_BYTES / 1e6
        self.create(topic, [[1, 2, 3], [2, 3, 1], [3, 1, 2]] * 4)
        figures = self.produce(topic, mb) | self.fetch(topic, mb) | self.fetch_with_java(topic, mb)
        return figures | {"peak_rss_mb": peak_rss_mb(b.pid() for b in self.cluster.brokers)}


class Stall(Benchmark):
    def __init__(self, cluster, args):
        super().__init__(cluster, args)
        self.leader = next(b for b in cluster.brokers if b is not cluster.controller())
        others = [b.id for b in cluster.brokers if b is not self.leader]
        partitions = [(f"stall{i // PARTITIONS_PER_TOPIC}", i % PARTITIONS_PER_TOPIC) for i in range(args.partitions)]
        for topic, rows in itertools.groupby(partitions, key=lambda p: p[0]):
            self.create(topic, [[self.leader.id, others[i % 2], others[1 - i % 2]] for _, i in rows])
        written = {partitions[i * (len(partitions) - 1) // (WRITTEN_PARTITIONS - 1)] for i in range(WRITTEN_PARTITIONS)}
        self.producer = PRODUCERS[args.client](written, {"bootstrap.servers": cluster.bootstrap} | dict(args.set))

    def close(self):
        self.producer.close()

    def wait_partitions(self, what, condition):
        def holds():
            topics = self.admin.list_topics(timeout=60).topics.values()
            return sum(condition(p) for t in topics for p in t.partitions.values()) == self.args.partitions

        c.wait_for(what, holds, 180, 0.5)

    def restore_leader(self):
        if not self.leader.running():
            self.leader.start()
        self.wait_partitions("every ISR is full", lambda p: len(p.isrs) == len(p.replicas))
        self.admin.elect_leaders(ElectionType.PREFERRED).result()
        self.wait_partitions("the preferred replicas lead", lambda p: p.leader == self.leader.id)

    def round(self, _number):
        self.restore_leader()
        self.producer.wait_acknowledged_after(time.monotonic())
        time.sleep(self.args.settle)
        baseline = self.producer.longest_gaps_ms(time.monotonic(), time.monotonic() + 2)
        began = time.monotonic()
        self.leader.signal(signal.SIGTERM)
        self.leader.process.wait(180)
        gaps = self.producer.longest_gaps_ms(began, time.monotonic() + 2)
        return {"stall_median_ms": median(gaps), "stall_longest_ms": max(gaps), "baseline_ms": max(baseline)}
