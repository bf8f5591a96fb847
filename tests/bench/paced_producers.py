"""Producers that write to a few partitions at a fixed interval, and record when each write is acknowledged."""

import itertools
import subprocess
import threading
import time
from pathlib import Path

from confluent_kafka import Producer

import cluster as c
from kraft_cluster import java

WRITE_INTERVAL_S = 0.02


class PacedProducer:
    def __init__(self, partitions, settings):
        self.acks = {partition: [] for partition in partitions}
        self.stopping = False
        self.thread = threading.Thread(target=self.run, args=(settings,), daemon=True)
        self.thread.start()

    def wait_acknowledged_after(self, moment):
        def holds():
            if not self.thread.is_alive():
                raise c.ClusterError("the producer failed")
            return all(times and times[-1] > moment for times in self.acks.values())

        c.wait_for("every partition acknowledges a write", holds, 120)

    def longest_gaps_ms(self, began, ended):
        """Each partition's longest time between acknowledgements, among those that overlap the period."""
        self.wait_acknowledged_after(ended)
        return [1000 * max(b - a for a, b in itertools.pairwise(times) if b > began and a <= ended)
                for times in self.acks.values()]

    def close(self):
        self.stopping = True
        self.thread.join(10)


class Librdkafka(PacedProducer):
    def on_delivery(self, error, message):
        if error:
            raise c.ClusterError(str(error))
        self.acks[message.topic(), message.partition()].append(time.monotonic())

    def run(self, settings):
        producer = Producer({"log_level": 0} | settings)
        while not self.stopping:
            for topic, partition in self.acks:
                producer.produce(topic, bytes(100), partition=partition, on_delivery=self.on_delivery)
            due = time.monotonic() + WRITE_INTERVAL_S
            while (left := due - time.monotonic()) > 0:
                producer.poll(max(left, 0.001))
        producer.flush(5)


class Java(PacedProducer):
    def run(self, settings):
        command = [*java(), "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                   Path(__file__).with_name("PacedProducer.java"), f"{WRITE_INTERVAL_S * 1000:.0f}",
                   *(f"{key}={value}" for key, value in settings.items()),
                   *(f"{topic}:{partition}" for topic, partition in self.acks)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as self.process:
            for topic, partition, nanoseconds in map(str.split, self.process.stdout):
                self.acks[topic, int(partition)].append(int(nanoseconds) / 1e9)

    def close(self):
        self.process.kill()
        super().close()


PRODUCERS = {"java": Java, "librdkafka": Librdkafka}
