"""Requests for the tests that read records from a cold disk."""

import cluster as c
import kafka_wire as k
from harness import ClusterCase, connect, read_frame

MIB = 1 << 20
BATCH = k.batch([bytes(8000)])
TRUST_S = 0.5  # for which the broker assumes that pages it has seen are still cached


class DiskCase(ClusterCase):
    sidecars = False

    def send(self, key, version, body):
        s = self.enterContext(connect(self.cluster[1], 60))
        s.sendall(k.frame(key, version, body))
        return s

    def receive(self, s, key, version):
        return k.answer(key, version, read_frame(s))[1]

    def produce(self, topic, batch=BATCH, count=1):
        with connect(self.cluster[1], 60) as s:
            for _ in range(count):
                s.sendall(k.frame(0, 7, k.produce_body(7, [(topic, [(0, batch)])], timeout_ms=60000)))
                self.assertEqual(k.produce_answer(7, self.receive(s, 0, 7))[0][topic, 0][0]["error"], 0)

    def create(self, topic, replicas=(1,)):
        self.place(topic, [replicas], 1)
        self.await_leader(topic)

    def await_leader(self, topic):
        def serves():
            s = self.send(2, 2, k.list_offsets_body(2, [(topic, [(0, -1)])]))
            return k.list_offsets_answer(2, self.receive(s, 2, 2))[0][2] == 0

        c.wait_for(f"broker 1 serves {topic}", serves)

    def begin_fetch(self, *topics, offset=0, limit=MIB, **options):
        parts = [(t, [(0, offset, limit)]) for t in topics]
        return self.send(1, 12, k.fetch_body(12, parts, max_bytes=limit, **options))

    def end_fetch(self, s):
        return {topic: result for topic, _, result in k.fetch_answer(12, self.receive(s, 1, 12))[1]}

    def fetched_offsets(self, s, topic):
        result = self.end_fetch(s)[topic]
        self.assertEqual(result["error"], 0)
        return [int.from_bytes(result["records"][at:at + 8]) for at in range(0, len(result["records"]), len(BATCH))]
