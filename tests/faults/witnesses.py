"""The clients whose experience the judge reads. They need only the Kafka protocol, and each broker's id and address."""

import contextlib
import functools
import itertools
import threading
import time

import cluster as c
import kafka_wire as k
import txn_link
from judge import ALL, Placement, View, Write
from kafka_link import Link

NO_TIMESTAMP = -1  # retention then uses the time of the file
NOT_ENOUGH_REPLICAS = 19
PRODUCE_VERSION = 10  # a broker may forward older requests, and would then not be the one that acknowledges
DIGITS = 10
CRC_FROM = 21  # in a batch

cached_crc = functools.cache(k.crc32c)


def numbered_batch(number, size):
    """Only its last bytes vary, because a checksum of a whole backlog takes Python too long."""
    values, varying = [(b"%d" % number).rjust(size)], DIGITS + 1
    covered = k.batch(values, timestamp=NO_TIMESTAMP, crc=0)[CRC_FROM:]
    return k.batch(values, timestamp=NO_TIMESTAMP, crc=k.crc32c(covered[-varying:], cached_crc(covered[:-varying])))


class Witnesses:
    """Offers records for every partition to every broker, like clients with metadata of any age."""

    def __init__(self, history, brokers, topics):
        """@topics: {name: (number of partitions, min.insync.replicas)}"""
        self.history, self.brokers, self.topics = history, brokers, topics
        self.partitions = {(topic, p) for topic, (n, _) in topics.items() for p in range(n)}
        self.numbers, self.stopping, self.threads = itertools.count(), threading.Event(), []
        self.is_paused = False  # nothing is written meanwhile

    def offer(self, link, broker, acks, size=DIGITS):
        if self.is_paused:
            return
        number = next(self.numbers)
        batch = numbered_batch(number, size)
        topics = [(topic, [(p, batch) for p in range(n)]) for topic, (n, _) in self.topics.items()]
        sent = time.monotonic()
        response = link.ask(0, PRODUCE_VERSION, k.produce_body(PRODUCE_VERSION, topics, acks, timeout_ms=1500))
        answered = time.monotonic()
        outcomes = {0: self.history.acknowledged, NOT_ENOUGH_REPLICAS: self.history.rejected}
        for partition, [result] in k.produce_answer(PRODUCE_VERSION, response)[0].items():
            outcomes.get(result["error"], []).append(Write(partition, number, broker.id, acks, sent, answered))

    def observe(self, link, _broker):
        asked = time.monotonic()
        partitions = {(t["name"], p["partition"]): Placement(p["leader"], p["replicas"], p["isr"],
                                                             self.topics[t["name"]][1])
                      for t in link.metadata(None)["topics"] if t["name"] in self.topics for p in t["partitions"]}
        if set(partitions) == self.partitions:  # a broker that has just started knows none
            self.history.views.append(View(asked, partitions))

    def once(self, action, *arguments):
        """Calls offer() or observe() for each broker that responds."""
        for broker in self.brokers:
            with contextlib.suppress(OSError, EOFError), Link(broker) as link:
                action(link, broker, *arguments)

    def repeat(self, interval_s, action, *arguments):
        """The same until close(), with a thread for each broker."""
        def run(broker):
            while not self.stopping.wait(interval_s):
                with contextlib.suppress(OSError, EOFError), Link(broker) as link:
                    action(link, broker, *arguments)
                    while not self.stopping.wait(interval_s):
                        action(link, broker, *arguments)

        for broker in self.brokers:
            self.spawn(run, broker)

    def spawn(self, client, *arguments):
        """The client must return once `stopping` is set."""
        self.threads.append(threading.Thread(target=client, args=arguments, daemon=True))
        self.threads[-1].start()

    def burst(self, kilobytes):
        """Writes about this much to each partition, with acks=1."""
        def send(link, broker):
            for _ in range(0, kilobytes, 16):
                self.offer(link, broker, 1, 16000)

        self.once(send)

    def close(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def read_partition(self, topic, partition):
        """None unless a leader returns everything up to a new acks=all record, which proves where the log ends."""
        for broker in self.brokers:
            with contextlib.suppress(OSError, EOFError), Link(broker) as link:
                last = link.produce(topic, numbered_batch(next(self.numbers), DIGITS), PRODUCE_VERSION, ALL, partition)
                numbers, offset = [], 0
                while not last["error"] and (batches := txn_link.fetch_over(link, topic, offset, partition).batches):
                    numbers += [int(value) for batch in batches for _, value in batch.records]
                    if (offset := batches[-1].last + 1) > last["base_offset"]:
                        return numbers
        return None

    def read_back(self):
        self.close()
        self.history.logs = {p: c.wait_for(f"{p} is read", lambda p=p: self.read_partition(*p), 60, 0.5)
                             for p in self.partitions}
        self.history.found = {(p, number) for p, log in self.history.logs.items() for number in log}
