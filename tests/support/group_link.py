"""Single group requests to a chosen broker, without a client's retries."""

import cluster as c
import kafka_wire as k
from kafka_link import Link

OFFSETS_TOPIC = "__consumer_offsets"
LOADING, NOT_AVAILABLE, NOT_COORDINATOR = RETRIABLE = (14, 15, 16)


class GroupLink(Link):
    def __init__(self, broker, group, timeout=60):
        super().__init__(broker, timeout)
        self.use(group)

    def use(self, group):
        self.group = k.string(group)

    def coordinator(self):
        """Its broker ID, or None."""
        r = self.ask(10, 0, self.group)
        return None if r.i16() else r.i32()

    def commit(self, topic, offsets, generation=-1, member=""):
        """Commits {partition: offset} and returns the largest error code."""
        partitions = k.array([k.i32(p) + k.i64(offset) + k.string("") for p, offset in offsets.items()])
        head = self.group + k.i32(generation) + k.string(member) + k.i64(-1)
        r = self.ask(8, 2, head + k.array([k.string(topic) + partitions]))
        r.i32(), r.string()
        return max(r.array(lambda: (r.i32(), r.i16())[1]))

    def committed(self, topic, partition=0):
        """(error code, offset)"""
        r = self.ask(9, 2, self.group + k.array([k.string(topic) + k.array([k.i32(partition)])]))
        if r.i32() == 0:  # Kafka omits the topics when the whole group has an error
            return r.i16(), -1
        *_, offset, _, error = r.string(), r.i32(), r.i32(), r.i64(), r.string(), r.i16()
        return error, offset

    def join_request(self, topic):
        subscription = k.i16(0) + k.array([k.string(topic)]) + k.data(None)
        protocols = k.array([k.string("range") + k.data(subscription)])
        return self.group + k.i32(600000) + k.string("") + k.string("consumer") + protocols

    def join_alone(self, topic):
        """Becomes the only member, which owns partition 0. Returns (generation, member ID)."""
        r = self.ask(11, 0, self.join_request(topic))
        error, generation, _, _, member = r.i16(), r.i32(), r.string(), r.string(), r.string()
        assert error == 0, error
        assignment = k.i16(0) + k.array([k.string(topic) + k.array([k.i32(0)])]) + k.data(None)
        head = self.group + k.i32(generation) + k.string(member)
        assert self.ask(14, 0, head + k.array([k.string(member) + k.data(assignment)])).i16() == 0
        return generation, member

    def leave(self, member):
        return self.ask(13, 0, self.group + k.string(member)).i16()

    def heartbeat(self, generation, member):
        return self.ask(12, 0, self.group + k.i32(generation) + k.string(member)).i16()


def serving_coordinator(cluster, group):
    """Waits until some broker serves @group, and returns it."""

    def serves(broker):
        with GroupLink(broker, group) as link:
            return link.coordinator() == broker.id and link.committed("any")[0] == 0

    return c.wait_for(f"{group} has a coordinator",
                      lambda: next((b for b in cluster.brokers if b.running() and serves(b)), None))


def commit_by_id(link, group, topic_ids, offset):
    """OffsetCommit 10 for partition 0 of each topic: {topic ID: error code}."""
    partitions = k.array([k.i32(0) + k.i64(offset) + k.i32(-1) + k.string("", True) + k.TAGS], True)
    body = k.string(group, True) + k.i32(-1) + k.string("", True) + k.string(None, True)
    r = link.ask(8, 10, body + k.array([t + partitions + k.TAGS for t in topic_ids], True) + k.TAGS)
    r.i32()
    return dict(r.array(lambda: (r.take(16), r.array(lambda: (r.i32(), r.i16(), r.tags()))[0][1], r.tags())[:2]))


def offsets_by_id(link, group, topic_ids):
    """OffsetFetch 10 for partition 0 of each topic, or for all with None: {topic ID: (offset, error code)}."""
    topics = k.array(topic_ids and [t + k.array([k.i32(0)], True) + k.TAGS for t in topic_ids], True)
    groups = k.array([k.string(group, True) + k.string(None, True) + k.i32(-1) + topics + k.TAGS], True)
    r = link.ask(9, 10, groups + k.i8(0) + k.TAGS)
    r.i32(), r.length(), r.string()

    def partition():
        return (r.i32(), r.i64(), r.i32(), r.string(), r.i16(), r.tags())[1::3]

    return dict(r.array(lambda: (r.take(16), r.array(partition)[0], r.tags())[:2]))
