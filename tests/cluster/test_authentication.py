"""TLS and SASL with real clients, the errors that operators see, and ZooKeeper's ACLs."""

import os
import re
import signal
import socket
import ssl
import subprocess
import time
import unittest

import cluster as c
from access_table import Session
from certificates import Authority
from harness import ClusterCase
from kafka import KafkaConsumer
from kafka_wire import batch
from secure_cluster import MECHANISMS, SecureCluster, jaas, password, reconfigure
from zk_client import ZooKeeperClient, ZooKeeperError


class Logins(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def attempt(self, settings, listener="SASL_SSL"):
        """The command's error, or "" on success."""
        r = self.cluster.client("topics", "list", "--bootstrap", self.cluster.address(listener),
                                "--command-config", self.cluster.properties(settings))
        return f"{r.returncode} {r.stderr}" if r.returncode else ""

    def test_librdkafka_writes_and_reads_over_every_listener(self):
        cl = self.cluster
        cl.create_topic("t", 1, 1)
        for user in ("alice", "ANONYMOUS", "CN=app"):
            cl.allow(user, "Read,Write", "--topic", "t")
        ways = [("SSL", cl.tls_only()), ("MUTUAL", cl.tls_only(cl.ca.issue("app")))]
        for listener, settings in [*ways, ("SASL_SSL", cl.login("alice"))]:
            with self.subTest(settings):
                kcat = ["kcat", "-b", cl.address(listener), "-F", cl.properties(settings), "-t", "t", "-q", "-m", "60"]
                value = os.urandom(400000).hex() + "\n"
                subprocess.run([*kcat, "-P"], input=value, text=True, check=True, timeout=90)
                self.assertTrue(subprocess.check_output([*kcat, "-C", "-o-1", "-c1"], text=True, timeout=90) == value)

    def test_a_response_larger_than_the_socket_buffers_arrives_whole(self):
        self.cluster.create_topic("large", 1, 1)
        admin = self.enterContext(Session(self.cluster.bootstrap))
        admin.s = ssl.create_default_context(cafile=self.cluster.ca.cert).wrap_socket(
            admin.s, server_hostname="localhost")
        self.assertEqual(admin.log_in("admin"), 0)
        value = os.urandom(500000)
        records = batch([value])
        for _ in range(32):
            c.wait_for("it is stored", lambda: admin.produce("large", records)["error"] == 0)
        admin.s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 131072)
        self.assertEqual(admin.fetch("large", 0, limit=1 << 25, max_bytes=1 << 25)["records"].count(value), 32)

    def test_old_librdkafka_is_told_why_its_scram_login_fails(self):
        config = self.cluster.properties(self.cluster.login("alice", "SCRAM-SHA-512"))
        c.wait_for("kcat prints the cause", lambda: b"librdkafka 2.6.1" in subprocess.run(
            ["kcat", "-L", "-m1", "-b", self.cluster.bootstrap, "-F", config], capture_output=True, check=False).stderr)

    def test_kafka_python_logs_in_with_the_old_handshake(self):
        self.cluster.create_topic("old", 1, 1)
        for mechanism in MECHANISMS:
            consumer = KafkaConsumer(
                bootstrap_servers=self.cluster.address("SASL_PLAINTEXT"), security_protocol="SASL_PLAINTEXT",
                api_version=(2, 0), sasl_mechanism=mechanism, sasl_plain_username="admin",
                sasl_plain_password=password("admin"))
            self.addCleanup(consumer.close)
            c.wait_for("it sees the topic", lambda consumer=consumer: "old" in consumer.topics())

    def test_users_are_created_listed_and_deleted(self):
        for user in ("bob@example.com", "team/a,b=c"):
            self.cluster.set_user(user)
            self.assertIn(user, self.cluster.must("users", "list"))
            self.assertEqual(self.attempt(self.cluster.login(user, "SCRAM-SHA-256")), "")
            self.cluster.must("users", "delete", user)
            self.assertIn("wrong user name or password", self.attempt(self.cluster.login(user, "SCRAM-SHA-256")))

    def test_the_brokers_own_user_keeps_its_password(self):
        (self.dir / "other").write_text("another password")
        for command in ("delete", "broker"), ("set", "broker", "--password-file", self.dir / "other"):
            self.assertIn("replication would stop", self.cluster.client("users", *command).stderr)
        for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
            self.assertEqual(self.attempt(self.cluster.login("broker", mechanism)), "")
        self.cluster.set_user("broker")

    def test_a_user_deletes_all_its_own_credentials(self):
        for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
            self.cluster.set_user("retiring")
            self.cluster.allow("retiring", "All", "--cluster")
            own = self.cluster.properties(self.cluster.login("retiring", mechanism), "retiring")
            c.wait_for("it may", lambda own=own: self.cluster.client(
                "users", "list", "--command-config", own).returncode == 0)
            self.cluster.must("users", "delete", "retiring", "--command-config", own)
            self.assertNotIn("retiring", self.cluster.must("users", "list"))

    def test_deleting_a_user_ends_its_open_connection_and_no_other(self):
        def produce(text):
            subprocess.run([self.cluster.build / "sidecar/cli/stepdown", "produce", "salaries", "--bootstrap",
                            self.cluster.bootstrap, "--command-config", self.cluster.admin_config],
                           input=text, text=True, capture_output=True, timeout=60, check=True)

        def consumer_of(user):
            self.cluster.set_user(user)
            self.cluster.allow(user, "Read", "--topic", "salaries")
            output, settings = self.dir / user, self.cluster.properties(self.cluster.login(user, "SCRAM-SHA-512"), user)
            with output.open("w") as out:
                process = subprocess.Popen([self.cluster.build / "sidecar/cli/stepdown", "consume", "salaries",
                                            "--follow", "--bootstrap", self.cluster.bootstrap, "--command-config",
                                            settings], stdout=out, stderr=subprocess.DEVNULL)
            self.addCleanup(self.enterContext(process).kill)
            c.wait_for("it reads", lambda: "before" in output.read_text())
            return process, output

        self.cluster.create_topic("salaries", 1, 1)
        produce("before")
        (leaver, _), (_, stayer_output) = consumer_of("leaver"), consumer_of("stayer")
        leaver.send_signal(signal.SIGSTOP)  # its connection is idle until the user exists again
        self.cluster[1].freeze()  # and the broker never sees the user absent
        (self.dir / "other").write_text("another password")
        for command in ("delete", "leaver"), *(("set", user, "--password-file", self.dir / "other")
                                               for user in ("leaver", "stayer")):
            self.cluster.client("users", *command, "--zookeeper", self.cluster.zookeeper, check=True)
        self.cluster[1].signal(signal.SIGCONT)
        leaver.send_signal(signal.SIGCONT)
        self.assertNotEqual(leaver.wait(90), 0)
        produce("after")
        c.wait_for("the other still reads", lambda: "after" in stayer_output.read_text())
        self.assertNotRegex(self.cluster[1].log, "authentication-failed.*stayer")

    def test_other_users_of_the_host_cannot_read_the_records(self):
        self.cluster.create_topic("private", 1, 1)
        directory = self.cluster[1].dir / "data/private-0"
        with Session(self.cluster.address("SASL_PLAINTEXT"), "admin") as admin:
            c.wait_for("it has a record", lambda: admin.produce("private", batch())["error"] == 0)
        for path in (directory, directory / f"{0:020}.log"):
            self.assertEqual(path.stat().st_mode & 0o007, 0, path)

    def test_stores_from_keytool_and_openssl_work(self):
        cl = self.cluster
        cert, key = cl.ca.issue("stored")
        subprocess.run(["openssl", "pkcs12", "-export", "-in", cert, "-inkey", key, "-passout", "pass:secret",
                        "-out", cl.dir / "key.p12"], check=True)
        for kind in ("PKCS12", "JKS"):
            subprocess.run(["keytool", "-importcert", "-noprompt", "-file", cl.ca.cert, "-storetype", kind,
                            "-storepass", "secret", "-keystore", cl.dir / kind], check=True, capture_output=True)
        java = {"security.protocol": "SSL", "ssl.keystore.location": cl.dir / "key.p12", "linger.ms": 5,
                "ssl.keystore.password": "secret", "ssl.truststore.location": cl.dir / "PKCS12",
                "ssl.truststore.password": "secret"}
        self.assertEqual(self.attempt(java, "MUTUAL"), "")
        self.assertEqual(self.attempt(java | {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
                                              "sasl.jaas.config": jaas("alice").replace(" ", " \\\n  ")}), "")
        self.assertIn("password", self.attempt(java | {"ssl.keystore.password": "wrong"}))
        subprocess.run(["keytool", "-importkeystore", "-srckeystore", cl.dir / "key.p12", "-srcstorepass", "secret",
                        "-destkeystore", cl.dir / "key.jks", "-deststoretype", "JKS", "-deststorepass", "secret"],
                       check=True, capture_output=True)
        jks = {"ssl.keystore.location": cl.dir / "key.jks", "ssl.truststore.location": cl.dir / "JKS"}
        self.assertEqual(self.attempt(java | jks, "MUTUAL"), "")

    def test_each_failure_names_its_cause(self):
        cl, stranger = self.cluster, Authority(self.dir, "stranger")
        for mechanism in MECHANISMS:
            self.assertIn("wrong user name or password",
                          self.attempt(cl.login("alice", mechanism) | {"sasl.password": "wrong"}))
        self.assertIn("trust", self.attempt(cl.tls_only() | {"ssl.ca.location": stranger.cert}, "SSL"))
        self.assertIn("--command-config", self.attempt({}))
        self.assertIn("security.protocol", self.attempt(cl.tls_only(), "SASL_PLAINTEXT"))
        for cause, settings in (("plaintext", {}), ("no .*certificate", cl.tls_only()),
                                ("trust", cl.tls_only(stranger.issue("app")))):
            with self.subTest(cause):
                self.assert_broker_logs(cause, lambda settings=settings: self.attempt(settings, "MUTUAL"))
        expired = cl.properties(cl.tls_only(cl.ca.issue("expired", days=-1)))
        self.assert_broker_logs("expired", lambda: subprocess.run(
            ["kcat", "-L", "-m1", "-b", cl.address("MUTUAL"), "-F", expired], capture_output=True,
            check=False).returncode)

    def assert_broker_logs(self, cause, fail):
        """Repeats, because the log is rate-limited."""
        start = len(self.cluster[1].log)

        def logged():
            self.assertTrue(fail())
            return re.search(f"tls-handshake-failed.*{cause}", self.cluster[1].log[start:])

        c.wait_for(f"the broker logs {cause}", logged, 30, 0.2)

    def test_certificates_are_reloaded_and_host_names_verified(self):
        cl, broker = self.cluster, self.cluster[1]
        cl.ca.issue("broker1", days=30, names="DNS:elsewhere.invalid")
        broker.signal(signal.SIGHUP)
        c.wait_for("it loads the new files", lambda: "127.0.0.1" in (e := self.attempt(cl.tls_only(), "SSL"))
                   and "name" in e, interval=0.5)
        self.assertEqual(self.attempt(cl.tls_only() | {"ssl.endpoint.identification.algorithm": ""}, "SSL"), "")
        expiry = broker.metric('stepdown_tls_certificate_expiry_timestamp_seconds{listener="SSL"}')
        self.assertAlmostEqual(expiry, time.time() + 30 * 86400, delta=3600)
        cert, _ = cl.ca.issue("broker1")
        broker.signal(signal.SIGHUP)
        c.wait_for("it reloads", lambda: not self.attempt(cl.tls_only(cl.ca.issue("app")), "MUTUAL"))
        cert.write_text("damaged")
        broker.signal(signal.SIGHUP)
        c.wait_for("it reports the damage", lambda: "tls-reload-failed" in broker.log)
        self.assertEqual(self.attempt(cl.login("alice")), "")
        cl.ca.issue("broker1")


class JksBroker(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def test_a_broker_serves_and_verifies_with_jks_stores(self):
        cl, broker = self.cluster, self.cluster[1]
        cert, key = cl.ca.issue("stored")
        store = ["-keystore", cl.dir / "broker.jks", "-storetype", "JKS", "-storepass", "secret", "-noprompt"]
        for command in (
            ["openssl", "pkcs12", "-export", "-in", cert, "-inkey", key, "-passout", "pass:secret",
             "-out", cl.dir / "p12"],
            ["keytool", "-importkeystore", "-srckeystore", cl.dir / "p12", "-srcstorepass", "secret", *store],
            ["keytool", "-importcert", "-alias", "CARoot", "-file", cl.ca.cert, *store],
        ):
            subprocess.run(command, check=True, capture_output=True)
        broker.stop()
        reconfigure(broker, {"ssl.certificate.location": None, "ssl.key.location": None} | {
            f"ssl.{kind}.{name}": value for kind in ("keystore", "truststore")
            for name, value in (("type", "JKS"), ("location", str(cl.dir / "broker.jks")), ("password", "secret"))})
        broker.start()
        for authority, status in ((cl.ca, 0), (Authority(self.dir, "stranger"), 1)):
            r = cl.client("topics", "list", "--bootstrap", cl.address("MUTUAL"), "--command-config",
                          cl.properties(cl.tls_only(authority.issue("app"))))
            self.assertEqual(r.returncode, status, r.stderr)


class ZooKeeperAcls(ClusterCase):
    brokers, sidecars = 1, False

    def test_the_first_user_creates_the_chroot_and_other_actions_do_not(self):
        secret = self.dir / "secret"
        secret.write_text("secret")

        def users(*args, **options):
            return self.cluster.client("users", *args, "--zookeeper", f"{self.cluster.zookeeper}/clusters/new",
                                       **options)

        users("list")
        undecided = users("set", "bob", "--password-file", secret, env={"STEPDOWN_ZOOKEEPER_DIGEST_FILE": None})
        self.assertIn("STEPDOWN_ZOOKEEPER_DIGEST_FILE", undecided.stderr)
        users("delete", "bob")
        users("set", "bob", "--password-file", self.dir / "missing")
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            self.assertIsNone(zk.get("/clusters"))
        self.assertIn("created the chroot", users("set", "bob", "--password-file", secret).stderr)
        self.assertEqual(users("set", "eve", "--password-file", secret).stderr, "")
        self.assertRegex(users("list").stdout, "(?s)bob.*eve|eve.*bob")

    def test_znodes_are_protected(self):
        broker, digest, connect = self.cluster[1], self.dir / "digest", f"{self.cluster.zookeeper}/safe"
        digest.write_text("stepdown:secret\r\n")
        broker.stop()
        reconfigure(broker, {"zookeeper.connect": connect, "log.dirs": str(self.dir / "safe"),
                             "zookeeper.digest.file": str(digest)})
        self.start_stopped()
        self.cluster.create_topic("t", 1, 1)
        add_user = ("users", "set", "bob", "--password-file", digest, "--zookeeper", connect)
        self.assertRegex(self.cluster.client(*add_user).stderr, "ACL.*STEPDOWN_ZOOKEEPER_DIGEST_FILE")
        login = os.environ | {"STEPDOWN_ZOOKEEPER_DIGEST_FILE": str(digest)}
        self.cluster.client(*add_user, env=login, check=True)
        unprotected = self.cluster.client(*add_user[:-1], f"{connect}-open",
                                          env={"STEPDOWN_ZOOKEEPER_DIGEST_FILE": None})
        self.assertEqual(unprotected.returncode, 64)
        self.assertIn("could read and replace the users", unprotected.stderr)
        with socket.socket() as refusing:  # as a host's own server does at a boot
            refusing.bind(("127.0.0.1", 0))
            servers = f"127.0.0.1:{refusing.getsockname()[1]},{connect}"
            for _ in range(100):
                self.assertIn("bob", self.cluster.client("users", "list", "--zookeeper", servers, env=login,
                                                         check=True).stdout)
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            self.assertIn(b"partitions", zk.get("/safe/brokers/topics/t"))
            self.assertRaises(ZooKeeperError, zk.delete, "/safe/controller")
            self.assertRaises(ZooKeeperError, zk.get, "/safe/config/users/bob")
        broker.stop()
        reconfigure(broker, {"zookeeper.digest.file": None})
        broker.start(wait=False)
        self.assertNotEqual(broker.process.wait(90), 0)
        self.assertIn("set zookeeper.digest.file", broker.log)


if __name__ == "__main__":
    unittest.main()
