"""A broker that is cut off from ZooKeeper misses revocations, so its ACLs must not let a client change the cluster."""

import contextlib
import unittest

import cluster as c
from admin_requests import Connection, error_codes, new_setting, new_topics
from harness import ClusterCase
from tcp_proxy import Proxy

NOT_CONTROLLER = 41


class Tunnelled(c.Cluster):
    def zookeeper_for(self, broker):
        self.tunnels = getattr(self, "tunnels", {})
        if broker.id not in self.tunnels:
            self.tunnels[broker.id] = Proxy(lambda: self.zookeeper)
        return self.tunnels[broker.id].address

    def down(self):
        super().down()
        for tunnel in self.tunnels.values():
            tunnel.close()


class CutOff(ClusterCase):
    brokers, sidecars, cluster_class = 2, False, Tunnelled
    config = {"authorizer.class.name": "AclAuthorizer", "super.users": "User:ANONYMOUS",
              "zookeeper.session.timeout.ms": 10000}

    def test_it_forwards_nothing_to_the_controller(self):
        other = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        link = self.enterContext(contextlib.closing(Connection(other)))
        link.must("CreateTopics", **new_topics(["orders"]))
        self.cluster.tunnels[other.id].cut()
        c.wait_for("its lease has ended", lambda: not other.try_get("/v1/broker")["lease_valid"])
        for api, body in (("CreateTopics", new_topics(["mine"])),
                          ("IncrementalAlterConfigs", new_setting(["orders"], "retention.ms", 1)),
                          ("DeleteTopics", {"TopicNames": ["orders"], "TimeoutMs": 5000})):
            self.assertEqual(error_codes(link.ask(api, **body)), {NOT_CONTROLLER}, api)


if __name__ == "__main__":
    unittest.main()
