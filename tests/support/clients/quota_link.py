"""Requests whose throttle time matters, and a producer that ignores it."""

import time

import kafka_wire as k
from kafka_link import Link

RECORDS = k.batch([bytes(20000)])


class QuotaLink(Link):
    def __init__(self, broker, client_id):
        super().__init__(broker, 60)
        self.client_id = client_id.encode()

    def send(self, key, version, body):
        self.s.sendall(k.frame(key, version, body, client=self.client_id))
        return 1

    def write(self, topic, acks=-1):
        """Produces 20 kB, and returns the throttle time."""
        r = self.ask(0, 7, k.produce_body(7, [(topic, [(0, RECORDS)])], acks=acks))
        *_, error = r.i32(), r.string(), r.i32(), r.i32(), r.i16()
        assert error == 0, error
        r.take(24)
        return r.i32()

    def read(self, topic):
        """Fetches from the start, and returns the throttle time and the bytes of records."""
        r = self.ask(1, 4, k.fetch_body(4, [(topic, [(0, 0, 1 << 20)])]))
        throttle_ms = r.i32()
        if r.i32() == 0:
            return throttle_ms, 0
        r.string()
        r.take(30)
        return throttle_ms, r.i32()

    def seconds_for(self, requests, topic):
        """Sends them all with acks=0, which has no response that could slow a client down."""
        began = time.monotonic()
        for _ in range(requests):
            self.send(0, 7, k.produce_body(7, [(topic, [(0, RECORDS)])], acks=0))
        self.write(topic)
        return time.monotonic() - began


def is_throttled(broker, client_id, topic):
    with QuotaLink(broker, client_id) as link:
        return link.write(topic) > 0
