"""One client cannot take descriptors, a network thread or memory from the others."""

import json
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase, connect
from kafka_link import Link

API_VERSIONS = 18


def events(broker, name):
    return [json.loads(line) for line in broker.log.splitlines() if f'"event":"{name}"' in line]


class Descriptors(ClusterCase):
    brokers = 2
    sidecars = False
    config = {**PATIENT, "num.network.threads": 1}

    def hold(self, sockets):
        for s in sockets:
            self.addCleanup(s.close)
        return sockets

    def test_logs_replication_and_the_admin_listener_outlast_a_connection_flood(self):
        small, peer = self.cluster[1], self.cluster[2]
        small.stop()
        small.launcher = ["prlimit", "--nofile=256"]
        small.start()
        warning = events(small, "max-connections-lowered")[-1]
        limit = small.metric("stepdown_net_connection_limit")
        self.assertEqual((warning["effective"], warning["open_files_limit"], warning["needed"]), (limit, 256, 32768))
        self.place("flooded", [(1, 2)] * 150, min_isr=1)
        self.cluster.wait_in_sync()
        link = self.enterContext(Link(small))

        def write_all():
            body = k.produce_body(9, [("flooded", [(p, k.batch()) for p in range(150)])])
            return {r[0]["error"] for r in k.produce_answer(9, link.ask(0, 9, body))[0].values()}

        c.wait_for("every partition takes writes", lambda: write_all() == {0})
        peer.stop()
        for s in self.hold([connect(small) for _ in range(300)]):
            s.sendall(k.frame(API_VERSIONS, 0, b""))
        rejected = 'stepdown_net_connections_closed_total{reason="over-limit"}'
        c.wait_for("the excess is rejected", lambda: small.metric(rejected) >= 300 - limit)

        self.assertEqual(write_all(), {0})
        peer.start()
        self.cluster.wait_in_sync()
        self.assertEqual(small.log_bytes("flooded"), peer.log_bytes("flooded"))
        self.assertEqual(events(small, "net-accept-paused"), [])


if __name__ == "__main__":
    unittest.main()
