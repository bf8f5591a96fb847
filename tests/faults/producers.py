"""Witnesses that follow one partition's leader and retry, as client libraries do. They write with acks=all."""

import contextlib
import math
import time
from time import monotonic as now

import kafka_wire as k
from judge import ALL, Write
from kafka_link import Link
from witnesses import PRODUCE_VERSION

NOT_LEADER = 6
INIT_PRODUCER_ID = 22


class Producer:
    """Repeats each batch until it is acknowledged. A subclass has write_to(link), which returns for a new leader."""

    version, interval_s, identity = PRODUCE_VERSION, 0.3, (-1, -1, -1)

    def __init__(self, clients, partition):
        self.clients, self.history, self.partition = clients, clients.history, partition
        self.number = self.batch = self.first_sent = None

    def has_next_turn(self):
        return not self.clients.stopping.wait(self.interval_s) and not self.clients.is_paused

    def send(self, link):
        """Returns the error code."""
        if not self.batch:
            self.number, self.first_sent = next(self.clients.numbers), now()
            self.batch = k.batch([b"%d" % self.number], timestamp=int(time.time() * 1000), producer=self.identity)
        topic, partition = self.partition
        error = link.produce(topic, self.batch, self.version, ALL, partition, timeout_ms=1500)["error"]
        if not error:
            self.history.acknowledged.append(Write(self.partition, self.number, None, ALL, self.first_sent, now()))
            self.batch = None
        return error

    def run(self):
        brokers = {broker.id: broker for broker in self.clients.brokers}
        while not self.clients.stopping.wait(self.interval_s):
            if leader := brokers.get(self.history.placement(self.partition, now()).leader):
                with contextlib.suppress(OSError, EOFError), Link(leader, 5) as link:
                    self.write_to(link)


class IdempotentProducer(Producer):
    """No retry may store a second copy."""

    def write_to(self, link):
        if self.identity == Producer.identity:
            response = link.ask(INIT_PRODUCER_ID, 1, k.string(None) + k.i32(60000))
            _throttle_ms, error = response.i32(), response.i16()
            if error:
                return
            self.identity = (response.i64(), response.i16(), 0)
        while self.has_next_turn() and not self.send(link):
            producer, epoch, sequence = self.identity
            self.identity = (producer, epoch, sequence + 1)


class StaleProducer(Producer):
    """An old client that stays with a former leader for some requests, so that the broker forwards its writes."""

    version, stale_requests = 8, 3
    forwarded = 0  # batches that a broker acknowledged after it had denied being the leader

    def write_to(self, link):
        requests_left = math.inf
        while requests_left and self.has_next_turn():
            requests_left -= 1
            if self.batch:
                self.history.retries[self.partition, self.number] += 1
            error = self.send(link)
            self.forwarded += not error and requests_left < math.inf
            if error == NOT_LEADER:
                requests_left = min(requests_left, self.stale_requests)
