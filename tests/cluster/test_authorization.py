"""ACLs and SASL sessions, request by request."""

import json
import signal
import unittest

import cluster as c
import kafka_wire as k
from access_table import BROKER_APIS, CLIENT_APIS, NO_TOPIC, Session, assert_table_holds, encode
from group_link import commit_by_id, offsets_by_id
from harness import PATIENT, ClusterCase, is_closed
from processes import allow_many_files
from secure_cluster import SecureCluster, reconfigure
from zk_client import ZooKeeperClient


class SecureCase(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def session(self, user=None):
        return self.enterContext(Session(self.cluster.address("SASL_PLAINTEXT"), user))


class EveryApi(SecureCase):
    config = PATIENT | {"inter.broker.accepted.listener.names": "SASL_PLAINTEXT"}

    def test_every_api_needs_a_login_and_its_acl(self):
        rows = BROKER_APIS | CLIENT_APIS
        r = self.session().ask(18, 0, b"")
        r.i16()
        advertised = {key for key, _ in r.array(lambda: (r.i16(), r.i32()))}
        self.assertEqual(advertised - {row.key for row in rows.values()}, {17, 18, 36})
        assert_table_holds(self, self.cluster.address("SASL_PLAINTEXT"), rows)
        self.assertGreater(self.cluster[1].metric("stepdown_authorization_denials_total"), len(rows))
        self.assertRegex(self.cluster[1].log, "authorization-denied.*User:nobody.*ClusterAction")

    def test_repairs_may_read_with_the_right_of_a_broker_and_consumers_may_not(self):
        def error(user, replica):
            body = k.fetch_body(12, [("repaired", [(0, 0, 9999)])], replica=replica)
            return k.fetch_answer(12, self.session(user).ask(1, 12, body))[1][0][2]["error"]

        self.cluster.create_topic("repaired", 1, 1)
        self.cluster.allow("alice", "ClusterAction", "--cluster")
        c.wait_for("the ACL applies", lambda: error("alice", -2) == 0)
        self.assertEqual([error("alice", -1), error("nobody", -2)], [NO_TOPIC, NO_TOPIC])


class Acls(SecureCase):
    def topic(self, name):
        self.cluster.create_topic(name, 1, 1)
        admin = self.session("admin")
        c.wait_for("it is served", lambda: admin.metadata([name])["topics"][0]["error"] == 0
                   and admin.produce(name, k.batch())["error"] == 0)

    def test_a_client_listener_denies_broker_requests_even_to_super_users(self):
        admin = self.session("admin")
        for name, row in BROKER_APIS.items():
            self.assertEqual(admin.outcome(row), row.denied, name)

    def test_a_denial_overrides_a_prefix_and_spares_the_rest_of_the_request(self):
        for name in ("app.secret", "app.open"):
            self.topic(name)
        self.cluster.allow("alice", "read,write", "--topic", "app.", "--prefixed")
        self.cluster.allow("*", "All", "--topic", "app.secret", "--deny")
        alice, expected = self.session("alice"), {"app.secret": NO_TOPIC, "app.open": 0, "app.secret\0": NO_TOPIC}
        body = k.produce_body(9, [(name, [(0, k.batch([b"x" * 9000]))]) for name in expected])
        produced, _ = k.produce_answer(9, alice.ask(0, 9, body))
        self.assertEqual({name: got[0]["error"] for (name, _), got in produced.items()}, expected)
        _, fetched = k.fetch_answer(12, alice.ask(1, 12, k.fetch_body(12, [(n, [(0, 0, 99999)]) for n in expected])))
        self.assertEqual({name: got["error"] for name, _, got in fetched}, expected)
        self.assertEqual([name for name, _, got in fetched if got["records"]], ["app.open"])
        self.assertEqual([t["name"] for t in alice.metadata(None)["topics"]], ["app.open"])
        self.assertEqual(alice.metadata(["app.new"], create=True)["topics"][0]["error"], NO_TOPIC)
        topic_id = self.session("admin").metadata(["app.secret"], 12)["topics"][0]["id"]
        by_id = alice.metadata([topic_id], 12)["topics"][0]
        self.assertEqual((by_id["error"], by_id["name"]), (NO_TOPIC, None))
        listed = json.loads(self.cluster.must("acls", "list", "--topic", "app.secret", "--json"))
        self.assertEqual(len(listed["acls"]), 3)
        self.cluster.must("acls", "remove", "--principal", "User:alice")

    def test_a_topic_id_needs_the_acls_of_its_name(self):
        admin, alice = self.session("admin"), self.session("alice")
        for name in ("by-id.open", "by-id.secret"):
            self.topic(name)
        allowed, denied = (admin.metadata([name], 12)["topics"][0]["id"] for name in ("by-id.open", "by-id.secret"))
        unknown = b"\1" * 16
        self.cluster.allow("alice", "read,write", "--topic", "by-id.open")
        self.cluster.allow("alice", "read", "--group", "by-id")
        expected = {allowed: 0, denied: NO_TOPIC, unknown: 100}
        self.assertEqual({t: alice.produce(t, k.batch(), 13)["error"] for t in expected}, expected)
        admin.wait(CLIENT_APIS["FindCoordinator"], 0)
        c.wait_for("the coordinator has loaded", lambda: commit_by_id(admin, "by-id", [denied], 1) == {denied: 0})
        self.assertEqual(commit_by_id(alice, "by-id", list(expected), 2), expected)
        self.assertEqual(offsets_by_id(alice, "by-id", list(expected)),
                         {allowed: (2, 0), denied: (-1, NO_TOPIC), unknown: (-1, 100)})
        self.assertEqual(offsets_by_id(alice, "by-id", None), {allowed: (2, 0)})
        self.cluster.must("acls", "remove", "--principal", "User:alice")

    def test_a_regex_matches_only_topics_that_the_member_may_describe(self):
        def assigned_topics():
            null = k.string(None, True)
            r = alice.ask(68, 1, k.string("regex", True) + k.string("m", True) + k.i32(0) + null * 2 + k.i32(60000)
                          + k.array(None, True) + k.string("regex-.*", True) + null + k.array([], True) + k.TAGS)
            _, error, *_ = r.i32(), r.i16(), r.string(), r.string(), r.i32(), r.i32(), r.i8()
            return not error and r.length()

        for name in ("regex-open", "regex-secret"):
            self.topic(name)
        self.cluster.allow("alice", "Read", "--topic", "regex-open", "--group", "regex")
        self.addCleanup(self.cluster.must, "acls", "remove", "--principal", "User:alice")
        self.session("admin").wait(CLIENT_APIS["FindCoordinator"], 0)
        alice = self.session("alice")
        self.assertEqual(c.wait_for("it has joined", assigned_topics), 1)
        self.cluster.allow("alice", "Read", "--topic", "regex-secret")
        c.wait_for("the new ACL applies", lambda: assigned_topics() == 2)

    def test_a_fetch_session_is_neither_borrowed_nor_kept_after_a_revocation(self):
        def fetch(link, topics, *session):
            r = link.ask(1, 11, k.fetch_body(11, topics, session=session))
            return (r.i32(), r.i16(), r.i32())[1:]

        self.topic("revoked")
        self.cluster.allow("alice", "Read", "--topic", "revoked")
        alice = self.session("alice")

        def open_session():  # the broker may still reload the ACLs once
            _, number = fetch(alice, [("revoked", [(0, 0, 999)])], 0, 0)
            return fetch(alice, [], number, 1)[0] == 0 and number

        number = c.wait_for("an incremental fetch works", open_session)
        self.assertEqual(fetch(self.session("nobody"), [], number, 2)[0], 70)
        self.cluster.must("acls", "remove", "--principal", "User:alice", "--topic", "revoked")
        self.assertEqual(fetch(alice, [], number, 2)[0], 70)
        self.assertEqual(alice.fetch("revoked", 0)["error"], NO_TOPIC)

    def test_a_hidden_topic_does_not_look_absent_to_the_commands(self):
        cl = self.cluster
        self.topic("hidden")
        cl.allow("alice", "Alter", "--cluster")
        self.addCleanup(cl.must, "acls", "remove", "--principal", "User:alice")
        as_alice = ("--command-config", cl.properties(cl.login("alice")))
        self.assertIn("the ACL Describe on all topics", cl.client("decommission", 1, *as_alice).stderr)
        r = cl.client("partitions", "add", "--topic", "hidden", "--partition", 1, *as_alice)
        self.assertIn("TOPIC_AUTHORIZATION_FAILED", r.stdout + r.stderr)

    def test_a_session_cannot_become_another_user(self):
        self.assertEqual(self.session().log_in("alice", act_as="admin"), 58)
        alice = self.session("alice")
        self.assertEqual(alice.log_in("alice"), 0)
        self.assertEqual(alice.log_in("admin"), 58)
        self.assertTrue(is_closed(alice.s))

    def test_reauthentication_waits_for_earlier_requests(self):
        self.topic("polled")
        admin = self.session("admin")
        requests = [(1, 11, k.fetch_body(11, [("polled", [(0, 1, 999)])], max_wait=500)),
                    (3, 1, k.metadata_body(1, [])), (17, 1, k.string("PLAIN"))]
        sent = [admin.send(*request) for request in requests]
        self.assertEqual([admin.receive(*request[:2])[0] for request in requests], sent)

    def test_a_request_writes_each_resource_once_and_nothing_if_nothing_changes(self):
        def notifications():
            with ZooKeeperClient(self.cluster.zookeeper) as zk:
                return len(zk.children("/kafka-acl-changes"))

        def listed():
            return self.cluster.must("acls", "list", "--principal", "User:batch").count("User:batch")

        before, admin = notifications(), self.session("admin")
        acls = [k.i8(2) + k.string("batch") + k.i8(3) + k.string("User:batch") + k.string("*") + k.i8(op) + k.i8(3)
                for op in (3, 4, 5, 6, 3)]
        for _ in range(2):
            admin.ask(30, 1, k.array(acls))
            self.assertEqual((notifications() - before, listed()), (1, 4))
        self.cluster.must("acls", "remove", "--principal", "User:batch")
        self.assertEqual((notifications() - before, listed()), (2, 0))

    def test_secrets_stay_hidden(self):
        configs = self.session("admin").ask(32, 1, encode(([(k.i8(4), "1", -1)], k.i8(1)))).data
        self.assertIn(b"sasl.jaas.config", configs)
        self.assertNotIn("s3cret", f"{configs}{self.cluster[1].log}{self.cluster[1].request('GET', '/metrics')}")

    def test_acls_are_kafkas_znodes_and_a_broker_that_ignores_them_says_so(self):
        self.cluster.allow("bob", "Read", "--group", "stored")
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            self.assertEqual(json.loads(zk.get("/kafka-acl/Group/stored")), {"version": 1, "acls": [
                {"principal": "User:bob", "permissionType": "Allow", "operation": "Read", "host": "*"}]})
        broker = self.cluster[1]
        for omitted, authorizer, expected in (("", "none", "authorizer.class.name"),
                                              (None, "AclAuthorizer", "User:bob")):
            broker.stop()
            reconfigure(broker, {"authorizer.class.name": omitted})
            broker.start(wait=False)
            self.assertNotEqual(broker.process.wait(60), 0)
            self.assertIn("the cluster enforces ACLs, but this broker's file lacks authorizer.class.name", broker.log)
            reconfigure(broker, {"authorizer.class.name": authorizer})
            self.start_stopped()
            r = self.cluster.client("acls", "list")
            self.assertIn(expected, r.stdout + r.stderr)
            c.wait_for("the warning", lambda: "acls-not-enforced" in broker.log)


class ForwardedAdminRequests(SecureCase):
    brokers = 2

    def test_they_need_the_clients_own_rights(self):
        other = self.cluster.addresses[3 - self.cluster.controller().id]["SASL_PLAINTEXT"]
        names = ("CreateTopics", "CreatePartitions", "ElectLeaders", "AlterPartitionReassignments",
                 "ListPartitionReassignments", "DeleteTopics")
        assert_table_holds(self, other, {name: CLIENT_APIS[name] for name in names})


class Propagation(SecureCase):
    brokers = 2

    def test_acls_reach_a_broker_after_its_session_expired_and_outlast_an_outage(self):
        cl = self.cluster
        other = cl[3 - cl.controller().id]
        alice = self.enterContext(Session(cl.addresses[other.id]["SASL_PLAINTEXT"], "alice"))
        row = CLIENT_APIS["DescribeLogDirs"]
        other.freeze()
        other.end_session()
        cl.allow("alice", "Describe", "--cluster", "--bootstrap", cl[3 - other.id].address)
        other.signal(signal.SIGCONT)
        alice.wait(row, 0)
        cl.wait_in_sync()
        cl.must("acls", "remove", "--principal", "User:alice")
        alice.wait(row, row.denied)
        cl.stop_zookeeper()
        self.assertEqual(alice.outcome(row), row.denied)
        cl.must("topics", "list", "--command-config", cl.properties(cl.login("alice", "SCRAM-SHA-256")))
        self.assertIn("ZooKeeper", cl.client("acls", "list", "--timeout", "50s").stderr)


class SessionLimits(SecureCase):
    config = PATIENT | {"listener.name.sasl_plaintext.connections.max.reauth.ms": "8s"}

    def test_connections_are_limited_until_they_authenticate_and_must_do_so_again(self):
        large, silent, alice = self.session(), self.session(), self.session("alice")
        no_handshake = self.enterContext(Session(self.cluster.address("SSL")))
        self.assertEqual(alice.outcome(CLIENT_APIS["DescribeCluster"]), 0)
        api_versions = CLIENT_APIS["ListGroups"]._replace(key=18, path="")
        self.assertEqual(large.outcome(api_versions), 0)
        self.assertEqual(large.outcome(api_versions._replace(body=(bytes(16384),))), "closed")
        self.assertTrue(is_closed(silent.s))
        self.assertTrue(is_closed(no_handshake.s))
        alice.wait(CLIENT_APIS["DescribeCluster"], "closed")

    def test_stalled_handshakes_do_not_lock_clients_out(self):
        allow_many_files()
        for _ in range(1100):
            self.enterContext(Session(self.cluster.address("SASL_SSL"))).s.sendall(b"\x16")
        self.assertIn("alice", self.cluster.must("users", "list"))


if __name__ == "__main__":
    unittest.main()
