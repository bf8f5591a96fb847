"""Client quotas. A stall can only lengthen the times that are asserted; tests/bench/quotas measures the rates."""

import json
import subprocess
import time
import unittest

import cluster as c
import kafka_wire as k
from clients.quota_link import RECORDS, QuotaLink, is_throttled
from harness import ClusterCase
from secure_cluster import SecureCluster
from zk_client import ZooKeeperClient

BOTH = "producer_byte_rate,consumer_byte_rate"


class Quotas(ClusterCase):
    brokers, sidecars = 2, False

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.place(self.topic, [[1, 2]], min_isr=1)

    def configs(self, *args, status=0):
        r = self.cluster.client("configs", *args, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, status, r.stderr)
        return r.stdout + r.stderr

    def wait_throttled(self, client_id, expected=True):
        c.wait_for("the change applies", lambda: is_throttled(self.cluster[1], client_id, self.topic) == expected)

    def limit(self, rate, *entity):
        self.configs("alter", *entity, "--add-config", f"producer_byte_rate={rate},consumer_byte_rate={rate}")
        self.addCleanup(self.configs, "alter", *entity, "--delete-config", BOTH)

    def link(self, client_id):
        return self.enterContext(QuotaLink(self.cluster[1], client_id))

    def test_a_producer_that_ignores_the_throttle_time_is_slowed_down(self):
        self.limit(100000, "--client", "greedy")
        self.limit(1, "--client", "marker")
        self.wait_throttled("marker")
        self.assertGreater(self.link("greedy").seconds_for(15, self.topic), 1.9)
        self.assertEqual(self.link("other").write(self.topic), 0)
        self.assertGreater(self.cluster[1].metric("stepdown_quota_throttle_seconds_count"), 0)
        self.assertIn("client-throttled", self.cluster[1].log)

    def test_a_consumer_gets_small_responses_and_gains_nothing_by_reconnecting(self):
        self.link("other").seconds_for(9, self.topic)
        self.limit(100, "--client", "reader")
        self.wait_throttled("reader")
        self.assertEqual(self.link("reader").read(self.topic), (10 * len(RECORDS) - 1000, len(RECORDS)))
        throttle_ms, size = self.link("reader").read(self.topic)
        self.assertEqual((throttle_ms > 0, size), (True, 0))
        self.assertGreater(self.link("other").read(self.topic)[1], 10 * len(RECORDS))
        self.configs("alter", "--client", "reader", "--delete-config", BOTH)
        self.wait_throttled("reader", False)

    def test_replication_and_drains_are_exempt(self):
        self.place("__stepdown", [[1, 2]], min_isr=1)
        self.limit(1, "--user-defaults")
        self.wait_throttled("app")
        relay, sidecar = self.link("stepdown-relay"), self.link("sidecar")
        for _ in range(5):  # each waits for the follower
            self.assertEqual([relay.write(self.topic), sidecar.write("__stepdown"), sidecar.read("__stepdown")[0]],
                             [0, 0, 0])
        self.assertGreater(self.link("app").write(self.topic), 0)
        self.drain(1)
        self.wait_drained(1)
        self.undo(1)
        self.cluster.wait_in_sync()

    def test_kafkas_znodes_take_effect_and_other_kinds_are_named(self):
        config = {"producer_byte_rate": "1.0", "request_percentage": "12.5", "consumer_byte_rate": "many"}
        self.cluster[1].stop()
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            zk.make("/config/users/<default>/clients/a%20b", json.dumps({"version": 1, "config": config}).encode())
            zk.create("/config/changes/config_change_",
                      b'{"version":2,"entity_path":"users/<default>/clients/a%20b"}', sequential=True)
        self.cluster[1].start()
        self.cluster.wait_in_sync()
        self.elect_preferred()
        self.wait_throttled("a b")
        self.assertRegex(self.cluster[1].log, "(?s)quota-malformed.*quota-not-enforced.*request_percentage")
        self.assertRegex(self.configs("describe", "--quotas"), "<default> +a b +- +request_percentage +12.5")
        self.configs("alter", "--user-defaults", "--client", "a b", "--delete-config", ",".join(config))
        self.assertNotIn("a b", self.configs("describe", "--quotas"))

    def test_the_command_takes_kafkas_spelling_and_explains_mistakes(self):
        self.limit(5, "--entity-type=clients", "--entity-name=é/%", "--entity-type=users", "--entity-name=u")
        self.assertEqual(json.loads(self.configs("describe", "--user=u", "--client=é/%", "--json"))["quotas"],
                         [{"user": "u", "client_id": "é/%", "ip": None, "key": key, "value": "5"}
                          for key in BOTH.split(",")])
        for entity, setting, status, cause in (
                ("--user=u", "producer_byte_rate=1MB", 64, "without a unit"),
                ("--user=u", "producer_byte_rate=0", 1, "positive whole number"),
                ("--user=u", "retention.ms=1", 1, "unknown quota"),
                ("--user=u", "request_percentage=5", 1, "enforces only"),
                ("--user=..", "producer_byte_rate=1", 1, "a name must be"),
                ("--user=" + "/" * 500, "producer_byte_rate=1", 1, "too long"),
                *((flags, "producer_byte_rate=1", 64, "select quotas") for flags in (
                    "--quotas", "--entity-type=users", "--user=u --user-defaults", "--user=u --topic=t"))):
            self.assertIn(cause, self.configs("alter", *entity.split(), "--add-config", setting, status=status))


class Users(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def test_librdkafka_is_limited_by_its_user_under_any_client_id(self):
        cl, lines = self.cluster, (b"x" * 999 + b"\n") * 350
        cl.create_topic("t", 1, 1)
        cl.allow("alice", "Read,Write", "--topic", "t")
        cl.must("configs", "alter", "--user=alice", "--add-config=producer_byte_rate=100000,consumer_byte_rate=100000")
        kcat = ["kcat", "-b", cl.bootstrap, "-F", cl.properties(cl.login("alice")), "-t", "t", "-q", "-m", "60",
                "-X", "client.id=stepdown-relay"]
        for args, output in ((["-P", "-X", "batch.size=10000"], b""), (["-C", "-e"], lines)):
            began = time.monotonic()
            self.assertTrue(subprocess.check_output([*kcat, *args], input=lines, timeout=90) == output)
            self.assertGreater(time.monotonic() - began, 2)
        self.assertEqual(cl.client("configs", "alter", "--user=alice", "--delete-config=SCRAM-SHA-512").returncode, 1)
        cl.must("topics", "list", "--command-config", cl.properties(cl.login("alice", "SCRAM-SHA-512")))


class StopDuringPause(ClusterCase):
    brokers, sidecars = 2, False
    config = {**ClusterCase.config, "leader.forwarding.ms": 0}

    def test_a_pause_that_outlasts_the_forwarding_is_reported(self):
        broker, pauses = self.cluster[1], "stepdown_quota_throttle_seconds_count"
        self.place("paused", [[1, 2]], min_isr=1)
        r = self.cluster.client("configs", "alter", "--client-defaults", "--add-config", "producer_byte_rate=1",
                                "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stderr)
        c.wait_for("the quota applies", lambda: is_throttled(broker, "app", "paused"))
        before = broker.metric(pauses)
        with QuotaLink(broker, "app") as link:
            link.send(0, 7, k.produce_body(7, [("paused", [(0, RECORDS)])], acks=0))
            c.wait_for("the producer is paused", lambda: broker.metric(pauses) > before)
            self.assertEqual(broker.stop(), 0)
        self.assertIn("handover-unread-writes", broker.log)


if __name__ == "__main__":
    unittest.main()
