"""The checks of maintenance.py on Stepdown brokers."""

import unittest

import cluster as c
from certificates import Authority
from harness import PATIENT, DrainCase
from rigs import maintenance as m
from tcp_proxy import PASS, REFUSE, Proxy

TIER = "release"


class Maintenance(m.ReturnChecks, DrainCase):
    config = PATIENT | {"drain.slot.settle.ms": m.SETTLE_S * 1000}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic(m.TOPIC, m.PARTITIONS, 3, min_insync_replicas=2)


class ClientListener(DrainCase):
    """Clients reach each broker through a proxy, which like a load balancer always accepts connections."""

    protocol = "PLAINTEXT"

    @classmethod
    def config(cls, broker):
        inner, outer = (f"127.0.0.1:{c.free_port()}" for _ in range(2))
        broker.proxy = Proxy(lambda: outer)
        cls.addClassCleanup(broker.proxy.close)
        authority = Authority(cls.dir, f"ca{broker.id}")
        cert, key = authority.issue(f"b{broker.id}")
        return PATIENT | {"listeners": f"PLAINTEXT://{inner},OUTER://{outer}", "drain.slot.listener": "OUTER",
                          "advertised.listeners": f"PLAINTEXT://{inner},OUTER://{broker.proxy.address}",
                          "listener.security.protocol.map": f"OUTER:{cls.protocol}", "ssl.client.auth": "required",
                          "ssl.certificate.location": str(cert), "ssl.key.location": str(key),
                          "ssl.truststore.location": str(authority.cert)}

    def test_a_broker_that_clients_cannot_reach_keeps_the_slot(self):
        self.cluster.client("topics", "create", "t", "--partitions", 3, "--replication-factor", 3, "--zookeeper",
                            self.cluster.zookeeper, check=True)
        c.wait_for("it leads", lambda: self.leaders(3))
        node = self.cluster[3]
        m.end_stop(m.begin_stop(node))
        node.stop()
        node.proxy.set(REFUSE)
        node.start()
        self.cluster.wait_in_sync()
        c.wait_for("the controller reports it", lambda: "client-listener-silent" in self.cluster.controller().log)
        self.assertEqual([h["waits_for"] for h in m.ask(node, "cluster")["slot_holders"]], ["response"])
        node.proxy.set(PASS)
        c.wait_for("the slot is free", lambda: self.holder() is None)
        self.assertTrue(self.leaders(3))


class ClientListenerWithMutualTls(ClientListener):
    protocol = "SSL"


if __name__ == "__main__":
    unittest.main()
