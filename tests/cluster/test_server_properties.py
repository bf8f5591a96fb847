"""The broker reads Kafka's server.properties, and both programs report every problem of a file in one run."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
from harness import ClusterCase
from zk_client import ZooKeeperClient

BASE = "broker.id=1\nzookeeper.connect=localhost:2181\n"


class CheckConfig(unittest.TestCase):
    def check(self, text, name="server.properties", program="broker/stepdown-broker"):
        with tempfile.TemporaryDirectory() as directory:
            (Path(directory) / name).write_bytes(text if isinstance(text, bytes) else text.encode())
            return subprocess.run([c.find_build() / program, "--check-config", "--config", name], cwd=directory,
                                  env={}, capture_output=True, text=True, timeout=60, check=False)

    def test_files_as_operators_write_them_are_valid(self):
        for text in (BASE.replace("\n", "\r\n"), "\ufeff" + BASE, BASE.replace("\n", "\n\ufeff"),
                     BASE.replace("=", " = "), BASE.rstrip(),
                     b"# Z\xfcrich\n! old\n" + BASE.encode(), BASE + "broker.id=2\n", BASE + "num.partitions : +3 \n",
                     BASE + "delete.topic.enable=TRUE\nlog.cleanup.policy=delete, \\\n  compact\n",
                     BASE + "queued.max.request.bytes=-1\nlog.cleaner.io.max.bytes.per.second=1.5E7\n",
                     BASE + "log.cleaner.enable=true\ninter.broker.protocol.version=3.9\n"):
            with self.subTest(text=text):
                r = self.check(text)
                self.assertEqual((r.returncode, r.stderr), (0, ""))

    def test_another_name_or_encoding_is_rejected_with_its_fix(self):
        self.assert_problems(self.check(BASE, "kafka.conf"), 64, "name the file *.properties")
        self.assert_problems(self.check(BASE.encode("utf-16")), 64, "save it as UTF-8")
        self.assert_problems(self.check(BASE.encode() + b"broker.rack=Z\xfcrich"), 64, "properties:3: not UTF-8")
        self.assert_problems(self.check(BASE + 'sasl.jaas.config=PlainLoginModule required user_a="ü";'), 64,
                             "properties:3: Kafka and Java clients read")

    def test_ignored_keys_get_a_notice_without_their_value(self):
        r = self.check(BASE + "num.io.threads=8\ncruise.control.metrics.topic=x\npassword.encoder.secret=hunter2\n")
        self.assertEqual(r.returncode, 0, r.stderr)
        self.assertEqual([(e["key"], e["origin"]) for e in map(json.loads, r.stderr.splitlines())],
                         [("num.io.threads", "server.properties:3"),
                          ("cruise.control.metrics.topic", "server.properties:4"),
                          ("password.encoder.secret", "server.properties:5")])
        self.assertNotIn("hunter2", r.stderr)

    def test_every_problem_is_reported_in_one_run(self):
        problems = {
            "log.retention.hourz=1": ":3: unknown key 'log.retention.hourz'; did you mean 'log.retention.hours'?",
            "zookeeper.ssl.client.enable=true": ":4: 'zookeeper.ssl.client.enable' is not supported",
            "listener.name.plaintext.ssl.cipher.suites=X": ":5: 'listener.name.plaintext.ssl.cipher.suites' is not",
            "listener.name.plaintext.plain.sasl.server.callback.handler.class=X": "cannot load Java plugins",
            "num.partitions=many": ":7: 'num.partitions' is 'many'",
            "super.users=alice": "super.users: write",
            "replica.lag.time.max.ms=100": "must be below replica.lag.time.max.ms",
            "admin.token.file=absent": "absent",
        }
        r = self.check(BASE + "\n".join(problems))
        self.assertEqual(r.returncode, 64)
        for line, expected in zip(r.stderr.splitlines(), problems.values(), strict=True):
            self.assertRegex(line, "^stepdown-broker: ")
            self.assertIn(expected, line)

    def test_the_sidecar_reports_every_problem_too(self):
        r = self.check("brokr.id: 1\npoll.interval: soon\nhttp.listener: x\nretry.backoff.min: 9s\n", "sidecar.yaml",
                       "sidecar/stepdown-sidecar")
        self.assertEqual((r.returncode, len(r.stderr.splitlines())), (78, 4), r.stderr)

    def assert_problems(self, r, status, *expected):
        self.assertEqual((r.returncode, len(r.stderr.splitlines())), (status, len(expected)), r.stderr)
        for line, text in zip(r.stderr.splitlines(), expected, strict=True):
            self.assertIn(text, line)

    def test_each_listener_problem_is_reported_once(self):
        r = self.check(BASE + "listeners=A://h:x,B://h:2,SASL_SSL://0.0.0.0:3,SASL_PLAINTEXT://h:4\n"
                       "listener.security.protocol.map=A:PLAINTEXT\n"
                       "advertised.listeners=A://h:1,C://h:5,SASL_SSL://0.0.0.0:3\n"
                       "inter.broker.listener.name=B\ninter.broker.accepted.listener.names=A,D\n"
                       "listener.name.e.ssl.client.auth=none\nsasl.enabled.mechanisms=GSSAPI\n")
        self.assert_problems(r, 64, "'A://h:x' is not of the form", "add B:PROTOCOL", "'C://h:5' must use a name",
                             "is not a routable address", "'D' is not a name", "listener.name.e.", "'GSSAPI'")

    def test_the_sidecar_checks_its_files_although_a_key_is_invalid(self):
        r = self.check("poll.interval: soon\nbroker.kind: kafka\nclient.properties: absent.properties\n"
                       "http.listener: :1\nhttp.tls.cert.file: absent.pem\nhttp.tls.key.file: absent.pem\n"
                       "gate.listener: x\n", "sidecar.yaml", "sidecar/stepdown-sidecar")
        self.assert_problems(r, 78, "poll.interval", "absent.properties", "absent.pem", "gate.tls.cert.file",
                             "gate.listener", "gate.token.file", "gate.statefulset")

    def test_a_yaml_file_is_never_read_as_properties(self):
        self.assertEqual(self.check(BASE, "broker.yaml").returncode, 64)
        self.assertEqual(self.check("broker.id: 1\nzookeeper.connect=z:1\n", "broker.conf").returncode, 64)

    def test_broken_and_oversized_files_name_the_line(self):
        self.assertIn("server.properties:3: malformed \\u", self.check(BASE + "log.dirs=C:\\users\n").stderr)
        self.assertIn("server.properties:2001: the limits", self.check("broker.id=1\n" * 3000).stderr)


class KafkaDefaults(ClusterCase):
    brokers = 1
    sidecars = False

    def settings_after_start(self, broker, path):
        broker.start(config=path)
        r = c.wait_for("the broker describes itself", lambda: (r := self.cluster.client(
            "configs", "describe", "--broker", 1, "--all", "--json",
            "--bootstrap", broker.address)).returncode == 0 and r)
        return {row["key"]: row["value"] for row in json.loads(r.stdout)["configs"]}

    def test_a_memory_limit_lowers_only_the_budgets_that_are_not_set(self):
        broker = self.cluster[1]
        broker.stop()
        path = broker.dir / "limited.yaml"
        path.write_text((broker.dir / "broker.yaml").read_text() + f"memory.limit.bytes: {256 << 20}\n"
                        f"queued.max.response.bytes: {300 << 20}\n")
        values = self.settings_after_start(broker, path)
        expected = {"queued.max.request.bytes": 64 << 20, "socket.request.max.bytes": 32 << 20,
                    "queued.max.response.bytes": 300 << 20, "transaction.coordinator.max.ids": 32768}
        self.assertEqual({key: int(values[key]) for key in expected}, expected)

    def test_synonyms_and_defaults_are_kafka_s(self):
        broker = self.cluster[1]
        broker.stop()
        path = broker.dir / "server.properties"
        path.write_text(f"log.dir={broker.dir}/data\nzookeeper.connect={self.cluster.zookeeper}\n"
                        f"listeners=PLAINTEXT://{broker.address},OUTSIDE://127.0.0.1:{c.free_port()}\n"
                        "advertised.listeners=OUTSIDE://:1\nlistener.security.protocol.map=OUTSIDE:PLAINTEXT\n"
                        f"admin.listener=127.0.0.1:{broker.admin_port}\n"
                        "log.retention.minutes=2\nlog.retention.hours=1\nlog.roll.hours=3\n")
        values = self.settings_after_start(broker, path)
        expected = {"broker.id": "1", "log.dirs": f"{broker.dir}/data", "log.retention.ms": "120000",
                    "log.roll.ms": "10800000", "auto.leader.rebalance.enable": "true"}
        self.assertEqual({key: values[key] for key in expected}, expected)
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            self.assertRegex(json.loads(z.get("/brokers/ids/1"))["endpoints"][1], r"^OUTSIDE://[\w.-]+:1$")


if __name__ == "__main__":
    unittest.main()
