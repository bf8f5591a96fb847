"""A broker that is cut off from ZooKeeper misses revocations, so its ACLs must not let a client change the cluster."""

import contextlib
import types
import unittest

import cluster as c
import kafka_wire as k
from admin_requests import Connection, credential, error_codes, frame, new_setting, new_topics, quota, read_acl
from harness import ClusterCase
from secure_cluster import SecureCluster, password
from tcp_proxy import Proxy

TIMED_OUT, TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, NOT_CONTROLLER = 7, 29, 30, 31, 41
RIGHTS = "--principal", "User:alice", "--operation", "All", "--cluster", "--topic", "*", "--group", "*"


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


class SecureTunnelled(Tunnelled, SecureCluster):
    pass


class Revoked(ClusterCase):
    brokers, sidecars, cluster_class = 2, False, SecureTunnelled
    config = {"zookeeper.session.timeout.ms": 40000}
    CHANGES = {"CreateAcls": {"Creations": [read_acl("orders", "alice")]},
               "AlterUserScramCredentials": {"Upsertions": [credential("mallory")], "Deletions": []},
               "AlterClientQuotas": {"Entries": [quota("alice", 1e9)], "ValidateOnly": False},
               "IncrementalAlterConfigs": new_setting(["orders"], "retention.ms", 1),
               "DeleteGroups": {"GroupsNames": ["billing"]},
               "DeleteRecords": {"Topics": [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Offset": -1}]}],
                                 "TimeoutMs": 5000},
               "CreateTopics": new_topics(["mine"]),
               "DeleteTopics": {"TopicNames": ["orders"], "TimeoutMs": 5000}}

    def log_in(self, broker):
        listener = types.SimpleNamespace(address=self.cluster.addresses[broker.id]["SASL_PLAINTEXT"])
        link = self.enterContext(contextlib.closing(Connection(listener)))
        link.exchange(k.frame(17, 1, k.string("PLAIN")))
        link.exchange(k.frame(36, 0, k.data(f"\0alice\0{password('alice')}".encode())))
        return link

    def send_after_a_revocation(self):
        """Returns the cut link, and the connections on which the changes wait."""
        controller = self.cluster.controller()
        other = next(b for b in self.cluster.brokers if b is not controller)
        self.cluster.must("acls", "add", *RIGHTS, "--bootstrap", controller.address)
        self.log_in(other).must("CreateTopics", **new_topics([self._testMethodName]))
        links = {api: self.log_in(other) for api in self.CHANGES}
        tunnel = self.cluster.tunnels[other.id]
        tunnel.cut()
        self.addCleanup(c.wait_for, "it is connected", lambda: other.try_get("/v1/broker")["lease_valid"])
        self.addCleanup(tunnel.set, "pass")
        self.cluster.must("acls", "remove", *RIGHTS, "--bootstrap", controller.address)
        for api, body in self.CHANGES.items():
            links[api].socket.sendall(frame(api, **body))
        return tunnel, links

    def errors(self, links):
        return {api: error_codes(link.response(api)) for api, link in links.items()}

    def test_changes_are_denied_when_the_link_returns(self):
        tunnel, links = self.send_after_a_revocation()
        tunnel.set("pass")
        for api, errors in self.errors(links).items():
            self.assertIn(errors, ({TOPIC_DENIED}, {GROUP_DENIED}, {CLUSTER_DENIED}, {NOT_CONTROLLER}, {TIMED_OUT}),
                          api)

    def test_a_permitted_change_outlasts_a_short_cut(self):
        controller = self.cluster.controller()
        other = next(b for b in self.cluster.brokers if b is not controller)
        self.cluster.allow("alice", "Create", "--topic", "patient")
        link, tunnel = self.log_in(other), self.cluster.tunnels[other.id]
        tunnel.cut()
        link.socket.sendall(frame("CreateTopics", **new_topics(["patient"])))
        tunnel.set("pass")
        self.assertEqual(error_codes(link.response("CreateTopics")), set())

    def test_changes_are_to_be_repeated_while_it_stays_cut(self):
        _, links = self.send_after_a_revocation()
        self.assertEqual(self.errors(links),
                         {api: {NOT_CONTROLLER if api.endswith("Topics") else TIMED_OUT} for api in links})

    def test_a_running_batch_is_completed_but_a_change_behind_it_is_denied(self):
        """The link to ZooKeeper holds the batch up until the revocation is stored."""
        controller = self.cluster.controller()
        other = next(b for b in self.cluster.brokers if b is not controller)
        there = "--bootstrap", controller.address
        self.cluster.must("acls", "add", *RIGHTS, *there)
        batch, behind = self.log_in(other), self.log_in(other)
        batch.must("CreateTopics", **new_topics(["batch"]))
        batch.socket.sendall(frame("CreateAcls", Creations=[read_acl(f"t{i:05}", "bob") for i in range(5000)]))
        c.wait_for("it has begun", lambda: "bob" in self.cluster.must("acls", "list", "--topic", "t00000", *there))
        self.cluster.tunnels[other.id].set("silent")
        behind.socket.sendall(frame("AlterUserScramCredentials", Upsertions=[credential("eve")], Deletions=[]))
        self.cluster.must("acls", "remove", *RIGHTS, *there)
        self.cluster.tunnels[other.id].set("pass")
        self.assertEqual(error_codes(batch.response("CreateAcls")), set())
        self.assertEqual(error_codes(behind.response("AlterUserScramCredentials")), {CLUSTER_DENIED})


if __name__ == "__main__":
    unittest.main()
