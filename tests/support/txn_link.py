"""A transactional producer and a read_committed consumer made of single requests, for Stepdown or Apache Kafka."""

import struct
from typing import NamedTuple

import cluster as c
import kafka_wire as k
from group_link import RETRIABLE
from kafka_link import Link
from kafka_wire import i8, i16, i32, i64

STATE_TOPIC = "__transaction_state"
NOT_LEADER, NOT_ENOUGH_REPLICAS, INVALID_EPOCH, INVALID_STATE, CONCURRENT = 6, 19, 47, 48, 51
UNSTABLE, FENCED, ABORTABLE = 88, 90, 120
TRANSACTIONAL, CONTROL = 0x10, 0x20
AGAIN = (*RETRIABLE, 3, 5, 7, NOT_LEADER, NOT_ENOUGH_REPLICAS, 20, CONCURRENT, 78)


def settled(what, attempt):
    """Repeats @attempt, which returns a tuple that begins with an error code, while a client would retry."""
    def once():
        try:
            result = attempt()
        except (OSError, EOFError):
            return None
        return result[0] not in AGAIN and result

    return c.wait_for(what, once)


def broker_of(cluster, broker_id):
    if broker_id < 0:
        raise ConnectionError("there is no leader or coordinator yet")
    return cluster[broker_id]


def leader(cluster, topic, partition=0, source=None, timeout=60):
    with Link(source or cluster.get_any(), timeout) as link:
        partitions = link.metadata([topic])["topics"][0]["partitions"]
    return broker_of(cluster, next((p["leader"] for p in partitions if p["partition"] == partition), -1))


def coordinator(cluster, key, key_type=1, source=None, timeout=60):
    with Link(source or cluster.get_any(), timeout) as link:
        r = link.ask(10, 1, k.string(key) + i8(key_type))
        _, error, _, node = r.i32(), r.i16(), r.string(), r.i32()
    return broker_of(cluster, -1 if error else node)


def topic_list(topic, items):
    return k.array([k.string(topic) + k.array(items)])


def only_error(r):
    """Of a list of one topic with one partition."""
    r.i32(), r.string(), r.i32(), r.i32()
    return r.i16()


class Producer:
    """Each method returns the first error code that a client would not retry."""

    timeout, settle = 60, staticmethod(settled)

    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name
        self.id, self.epoch, self.sequences = -1, -1, {}

    def coordinator(self):
        return settled("there is a coordinator", lambda: (0, coordinator(self.cluster, self.name)))[1]

    def source(self):
        """The broker to query for leaders and coordinators."""
        return self.cluster.get_any()

    def request(self, key, version, body, parse, group=None):
        def attempt():
            target = coordinator(self.cluster, group or self.name, not group, self.source(), self.timeout)
            with Link(target, self.timeout) as link:
                return parse(link.ask(key, version, body))

        return self.settle(f"request {key} of {self.name} has a final result", attempt)

    @property
    def identity(self):
        return i64(self.id) + i16(self.epoch)

    def init(self, timeout_ms=600000, resume=False):
        body = k.string(self.name, True) + i32(timeout_ms) + (self.identity if resume else i64(-1) + i16(-1)) + k.TAGS
        error, *identity = self.request(22, 4, body, lambda r: (r.i32(), r.i16(), r.i64(), r.i16())[1:])
        if not error:
            (self.id, self.epoch), self.sequences = identity, {}
        return error

    def add(self, topic, partition=0):
        body = k.string(self.name) + self.identity + topic_list(topic, [i32(partition)])
        return self.request(24, 2, body, lambda r: (r.i32(), only_error(r))[1:])[0]

    def batch(self, topic, value, partition=0, key=None):
        producer = (self.id, self.epoch, self.sequences.get((topic, partition), 0))
        return k.batch(records=k.record(value, key), attributes=TRANSACTIONAL, producer=producer, timestamp=-1)

    def produce(self, topic, value, partition=0, key=None, version=11):
        def attempt():
            with Link(leader(self.cluster, topic, partition, self.source(), self.timeout), self.timeout) as link:
                batch = self.batch(topic, value, partition, key)
                return (link.produce(topic, batch, version, partition=partition, transactional_id=self.name)["error"],)

        (error,) = self.settle("the record has a final result", attempt)
        self.sequences[topic, partition] = self.sequences.get((topic, partition), 0) + (not error)
        return error

    def send(self, topic, value, partition=0, key=None):
        return self.add(topic, partition) or self.produce(topic, value, partition, key)

    def add_group(self, group):
        body = k.string(self.name) + self.identity + k.string(group)
        return self.request(25, 2, body, lambda r: (r.i32(), r.i16())[1:])[0]

    def commit_offset(self, group, topic, offset):
        offsets = topic_list(topic, [i32(0) + i64(offset) + k.string("")])
        body = k.string(self.name) + k.string(group) + self.identity + offsets
        return self.request(28, 1, body, lambda r: (r.i32(), only_error(r))[1:], group)[0]

    def end(self, commit):
        body = k.string(self.name) + self.identity + i8(commit)
        return self.request(26, 2, body, lambda r: (r.i32(), r.i16())[1:])[0]

    def transact(self, topic, values, commit=True, key=None):
        errors = [self.send(topic, value, key=key) for value in values] + [self.end(commit)]
        assert not any(errors), errors


def stable_offset(cluster, group, topic):
    """(error code, offset) as a consumer fetches it that requires stable offsets."""
    def attempt():
        with Link(coordinator(cluster, group, 0), 60) as link:
            topics = k.array([k.string(topic, True) + k.array([i32(0)], True) + k.TAGS], True)
            r = link.ask(9, 7, k.string(group, True) + topics + i8(1) + k.TAGS)
            r.i32()
            found = r.array(lambda: (r.string(), r.array(lambda: (r.i32(), r.i64(), r.i32(), r.string(), r.i16(),
                                                                  r.tags())), r.tags()))
            error = r.i16()
            return (error, -1) if error else (found[0][1][0][4], found[0][1][0][1])

    return settled("the group's coordinator responds", attempt)


class Batch(NamedTuple):
    first: int
    last: int
    attributes: int
    producer: int
    records: list  # of (key, value)


def read_varint(r):
    n = r.uvarint()
    return (n >> 1) ^ -(n & 1)


def parse_record(r):
    def blob():
        n = read_varint(r)
        return None if n < 0 else r.take(n)

    r = k.Reader(r.take(read_varint(r)), False)
    r.i8(), read_varint(r), read_varint(r)
    return blob(), blob()


def parse_batches(data):
    """Uncompressed batches only."""
    while len(data) >= 61 and len(data) >= (end := 12 + struct.unpack_from(">i", data, 8)[0]):
        first, attributes, delta, producer, n = struct.unpack_from(">q13xhi16xq6xi", data)
        r = k.Reader(data[61:end], False)
        yield Batch(first, first + delta, attributes, producer, [parse_record(r) for _ in range(n)])
        data = data[end:]


class Fetched(NamedTuple):
    error: int
    high_watermark: int
    stable_offset: int
    aborted: list  # of (producer ID, first offset)
    batches: list


def fetch_over(link, topic, offset, partition=0, committed=True, limit=1 << 20, replica=-1):
    body = i32(replica) + i32(0) + i32(0) + i32(limit) + i8(committed)
    r = link.ask(1, 4, body + topic_list(topic, [i32(partition) + i64(offset) + i32(limit)]))
    r.i32()
    return Fetched(only_error(r), r.i64(), r.i64(), r.array(lambda: (r.i64(), r.i64())),
                   list(parse_batches(r.bytes() or b"")))


def fetch(cluster, topic, offset, partition=0, committed=True, limit=1 << 20):
    def attempt():
        with Link(leader(cluster, topic, partition), 60) as link:
            return fetch_over(link, topic, offset, partition, committed, limit)

    return settled("the leader responds", attempt)


def committed_records(got):
    """The (key, value) of one response, filtered as Kafka's consumer filters them."""
    pending, aborting = sorted(got.aborted, key=lambda t: t[1]), set()
    for batch in got.batches:
        while pending and pending[0][1] <= batch.last:
            aborting.add(pending.pop(0)[0])
        if batch.attributes & CONTROL:
            if batch.records and batch.records[0][0] == bytes(4):
                aborting.discard(batch.producer)
        elif not (batch.attributes & TRANSACTIONAL and batch.producer in aborting):
            yield from batch.records


def read_committed(cluster, topic, partition=0, limit=1 << 20):
    """The values up to the last stable offset."""
    values, offset = [], 0
    while (got := fetch(cluster, topic, offset, partition, limit=limit)).batches:
        values += [value for _, value in committed_records(got)]
        offset = got.batches[-1].last + 1
    assert got.error == 0, got
    return values


def wait_committed(cluster, topic, expected, partition=0):
    """Until a read_committed consumer reads exactly @expected, and no transaction is open."""
    def done():
        got = fetch(cluster, topic, 0, partition)
        return got.stable_offset == got.high_watermark and read_committed(cluster, topic, partition) == expected

    try:
        c.wait_for("the transactions have ended", done)
    except c.ClusterError:
        raise AssertionError(f"{read_committed(cluster, topic, partition)} instead of {expected}") from None
