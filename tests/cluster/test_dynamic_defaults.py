"""Cluster and broker defaults in ZooKeeper apply with Kafka's precedence, and `stepdown configs` manages them."""

import json
import re
import unittest

from kafka.errors import MessageSizeTooLargeError

import cluster as c
from harness import PATIENT, ClusterCase
from kafka import KafkaProducer
from zk_client import ZooKeeperClient

DEFAULTS = "/config/brokers/<default>"
RECORDS = 10


class DynamicDefaults(ClusterCase):
    sidecars = False
    config = PATIENT | {"log.retention.hours": 1, "log.retention.check.interval.ms": 50}

    def setUp(self):
        self.start_stopped()

    def configs(self, *args):
        return self.cluster.client("configs", *args, "--bootstrap-server", self.cluster.bootstrap)

    def alter(self, *entity, **settings):
        """Until the end of the test."""
        keys = [key.replace("_", ".") for key in settings]
        pairs = ",".join(f"{key}={value}" for key, value in zip(keys, settings.values(), strict=True))
        r = self.configs("alter", *entity, "--add-config", pairs)
        self.assertEqual(r.returncode, 0, r.stderr)
        self.addCleanup(self.configs, "alter", *entity, "--delete-config", ",".join(keys))

    def described(self, *entity):
        r = self.configs("describe", *entity, "--json")
        return {row["key"]: (row["value"], row["source"]) for row in json.loads(r.stdout).get("configs", ())}

    def produce(self, topic, count=RECORDS, size=1, **options):
        producer = KafkaProducer(bootstrap_servers=self.cluster.bootstrap, acks="all", request_timeout_ms=60000,
                                 api_version_auto_timeout_ms=60000)
        try:
            for _ in range(count):
                producer.send(topic, bytes(size), **options).get(60)
        finally:
            producer.close()

    def produce_old(self, topic):
        self.produce(topic, timestamp_ms=1)
        self.cluster[1].age_log(topic, 86400)

    def restart(self, broker):
        broker.stop()
        broker.start()
        self.cluster.wait_in_sync()

    def await_retention(self, witness):
        """Two passes on broker 1, so that a whole one has covered every topic."""
        for _ in range(2):
            self.produce_old(witness)
            c.wait_for("old records are deleted", lambda: self.count_records(witness) == 0)

    def test_unlimited_retention_as_a_cluster_default_keeps_old_records(self):
        self.alter("--broker-defaults", log_retention_ms=-1)
        self.restart(self.cluster[1])
        for topic in ("kept", "witness"):
            self.place(topic, [[1]], 1)
        self.alter("--topic", "witness", retention_ms=1000)
        self.produce_old("kept")
        self.await_retention("witness")
        self.restart(self.cluster[1])
        self.await_retention("witness")
        self.assertEqual(self.count_records("kept"), RECORDS)

        self.configs("alter", "--broker-defaults", "--delete-config", "log.retention.ms")
        c.wait_for("the file's retention applies again", lambda: self.count_records("kept") == 0)

    def test_an_unreadable_default_deletes_nothing(self):
        self.place("guarded", [[1]], 1)
        self.alter("--broker-defaults", log_retention_ms=-1)
        for content in (b"{", b'{"version":1,"config":{"log.retention.ms":"forever"}}'):
            with ZooKeeperClient(self.cluster.zookeeper) as z:
                z.set(DEFAULTS, content)
            self.restart(self.cluster[1])
            self.produce_old("guarded")
            self.restart(self.cluster[1])
        self.assertEqual(self.count_records("guarded"), 2 * RECORDS)
        self.assertIn("log.retention.ms: 'forever'", self.cluster[1].log)
        self.configs("alter", "--broker-defaults", "--delete-config", "log.retention.ms")
        c.wait_for("retention resumes", lambda: self.count_records("guarded") == 0)

    def test_a_topic_precedes_its_broker_and_that_the_cluster_default(self):
        self.place("sized", [[2]], 1)

        def accepts(size):
            try:
                self.produce("sized", 1, size)
            except MessageSizeTooLargeError:
                return False
            return True

        self.alter("--broker-defaults", message_max_bytes=1000)
        c.wait_for("the cluster default applies", lambda: not accepts(2000))
        self.alter("--entity-type", "brokers", "--entity-name", 2, message_max_bytes=3000)
        c.wait_for("the broker's value applies", lambda: accepts(2000))
        self.assertFalse(accepts(4000))
        self.alter("--topic", "sized", max_message_bytes=5000)
        c.wait_for("the topic's value applies", lambda: accepts(4000))
        self.assertEqual(self.described("--broker-defaults"), {"message.max.bytes": ("1000", "broker-defaults")})
        self.assertEqual(self.described("--broker", 2), {"message.max.bytes": ("3000", "broker")})
        other = self.described("--broker", 3, "--all")
        self.assertEqual(other["message.max.bytes"], ("1000", "broker-defaults"))
        self.assertEqual(other["log.retention.ms"], ("3600000", "static"))

    def test_the_safety_check_and_the_registrations_follow_min_isr(self):
        self.cluster.create_topic("pairs", 3, 2)

        def state():
            with ZooKeeperClient(self.cluster.zookeeper) as z:
                registered = {json.loads(z.get(f"/brokers/ids/{i}"))["min_insync_replicas"] for i in (1, 2, 3)}
            risks = (self.cluster.get("/v1/brokers/1/check") or {}).get("risks", {})
            return registered, "below_min_isr" in risks

        self.alter("--broker-defaults", min_insync_replicas=2)
        c.wait_for("min ISR is 2", lambda: state() == ({2}, True))
        self.restart(self.cluster.controller())
        c.wait_for("min ISR is still 2", lambda: state() == ({2}, True))
        self.doCleanups()
        c.wait_for("min ISR is 1", lambda: state() == ({1}, False))

    def test_values_are_read_as_kafka_reads_them(self):
        self.place("spelled", [[3]], 1)
        self.alter("--topic", "spelled", unclean_leader_election_enable="False", retention_ms=" +5",
                   retention_bytes=-2, cleanup_policy="[delete, compact]", local_retention_ms=-2)
        values = {key: value for key, (value, _) in self.described("--topic", "spelled").items()}
        self.assertEqual(values, {"unclean.leader.election.enable": "false", "retention.ms": "5",
                                  "retention.bytes": "-2",
                                  "cleanup.policy": "delete,compact", "local.retention.ms": "-2",
                                  "min.insync.replicas": "1"})

    def test_ignored_keys_are_stored_and_described(self):
        relogin = "listener.name.a.gssapi.sasl.kerberos.min.time.before.relogin"
        self.alter("--broker-defaults", num_io_threads=4, background_threads=2)
        self.alter("--broker", 2, num_io_threads=16, ssl_protocol="TLSv1.2", **{relogin: 58000})
        expected = {"num.io.threads": ("16", "broker"), "ssl.protocol": ("TLSv1.2", "broker"),
                    relogin: ("58000", "broker")}
        c.wait_for("the values are described", lambda: self.described("--broker", 2) == expected)
        self.assertEqual(self.described("--broker", 2, "--all")["background.threads"], ("2", "broker-defaults"))
        self.assertEqual(self.described("--broker-defaults")["num.io.threads"], ("4", "broker-defaults"))
        c.wait_for("the notice is logged", lambda: re.search("config-key-ignored.*ssl.protocol", self.cluster[2].log))
        self.assertNotRegex(self.cluster[2].log, "broker-config-ignored.*(threads|ssl.protocol|relogin)")

    def test_errors_name_the_cause(self):
        self.place("strict", [[3]], 1)
        for args, status, text in (
            (["alter", "--topic", "strict", "--add-config", "remote.storage.enable=true"], 1, "no tiered storage"),
            (["alter", "--broker-defaults", "--add-config", "log.retention.hours=1"], 1, "configuration file"),
            (["alter", "--broker-defaults", "--add-config", "queued.max.requests=1"], 1, "has no effect"),
            (["alter", "--broker", 1, "--add-config", "ssl.cipher.suites=X"], 1, "GnuTLS"),
            (["alter", "--broker", 1, "--add-config", "password.encoder.secret=X"], 1, "has no effect"),
            (["alter", "--broker", 1, "--add-config", "num.io.threads=0"], 1, "num.io.threads: '0'"),
            (["alter", "--broker", 1, "--add-config", "log.retention.ms=x"], 1, "log.retention.ms: 'x'"),
            (["alter", "--topic", "strict", "--add-config", "retention.ms"], 64, "KEY=VALUE"),
            (["alter", "--topic", "strict"], 64, "requires --add-config"),
            (["describe", "--topic", "absent"], 1, "UNKNOWN_TOPIC"),
            (["describe", "--broker", 9], 1, "broker 9 is not online"),
            (["describe", "--topic", "strict", "--broker", 1], 64, "specify one of"),
        ):
            with self.subTest(args=args):
                r = self.configs(*args)
                self.assertEqual((r.returncode, text in r.stderr), (status, True), r.stderr)

    def test_the_throttles_that_kafka_s_reassign_tool_removes_are_known(self):
        keys = "leader.replication.throttled.rate,replica.alter.log.dirs.io.max.bytes.per.second"
        self.assertEqual(self.configs("alter", "--broker", 1, "--delete-config", keys).returncode, 0)


if __name__ == "__main__":
    unittest.main()
