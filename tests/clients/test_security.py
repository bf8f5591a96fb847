"""TLS, SASL and ACLs with current clients and Kafka's tools, and Kafka 4.4 as the oracle."""

import subprocess
import sys
import tempfile
import unittest

import cluster as c
from access_table import CLIENT_APIS, assert_table_holds
from conformance import Consumer, confluent, installed, java
from downloads import kafka_jars
from harness import PATIENT, ClusterCase
from rigs.oauth_cluster import OAUTH, OAuthCluster
from secure_cluster import MECHANISMS, SecureCluster, jaas, password, write_properties

sys.path.append(str(c.ROOT / "tests" / "bench"))
from kraft_cluster import KraftCluster

TIER = "release"


def for_java(settings):
    result = {"security.protocol": settings["security.protocol"], "ssl.truststore.type": "PEM",
              "ssl.truststore.location": settings["ssl.ca.location"]}
    if mechanism := settings.get("sasl.mechanism"):
        result |= {"sasl.mechanism": mechanism, "sasl.jaas.config": jaas(settings["sasl.username"], mechanism)}
    if key := settings.get("ssl.key.location"):
        result |= {"ssl.keystore.type": "PEM", "ssl.keystore.key": key.read_text(),
                   "ssl.keystore.certificate.chain": settings["ssl.certificate.location"].read_text()}
    return result


class Accents(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster
    config = PATIENT

    def test_one_file_with_an_escaped_password_serves_both_commands(self):
        cl = self.cluster
        (secret := cl.dir / "secret").write_text("grün€\n")
        cl.must("users", "set", "eve", "--password-file", secret)
        settings = for_java(cl.login("eve", "SCRAM-SHA-512"))
        settings["sasl.jaas.config"] = settings["sasl.jaas.config"].replace(password("eve"), r"gr\u00fcn\u20ac")
        file = cl.properties(settings)
        self.assertIn(r"gr\u00fcn\u20ac", file.read_text())

        c.wait_for("the login works", lambda: cl.client("topics", "list", "--command-config", file).returncode == 0)
        subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{kafka_jars('--4.4')}/*",
                        "org.apache.kafka.tools.TopicCommand", "--list", "--bootstrap-server", cl.bootstrap,
                        "--command-config", file], timeout=180, check=True)


class SecureClients(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster
    config = PATIENT | {"connections.max.reauth.ms": "4s"}

    def test_clients_consume_with_tls_certificates_and_every_mechanism(self):
        cl = self.cluster
        cl.create_topic("t", 1, 1)
        subprocess.run(["kcat", "-P", "-b", cl.bootstrap, "-t", "t", "-F", cl.admin_config], input=b"7\n", check=True)
        for user in ("alice", "ANONYMOUS", "CN=app"):
            cl.allow(user, "Read", "--topic", "t", "--group", "*")
        programs = {"java": java("GroupConsumer"), "franz-go": [installed() / "go-consumer", "franz-go"],
                    "librdkafka": confluent()}
        ways = [("SSL", cl.tls_only()), ("MUTUAL", cl.tls_only(cl.ca.issue("app")))]
        for i, (listener, settings) in enumerate(ways + [("SASL_SSL", cl.login("alice", m)) for m in MECHANISMS]):
            consumers = {}
            for name, program in programs.items():
                pairs = [f"{k}={v}" for k, v in (for_java(settings) if name == "java" else settings).items()]
                consumers[name] = Consumer([*program, cl.address(listener), "t", f"{name}{i}", *pairs], self.dir)
                self.addCleanup(consumers[name].process.kill)
            for name, consumer in consumers.items():
                with self.subTest(name, settings=settings):
                    self.assertEqual(c.wait_for("it reads", consumer.values), [7])
                    consumer.stop()
        self.assertEqual(cl[1].metric("stepdown_authentication_failures_total"), 0)

    def test_kafkas_tools_manage_acls_and_users(self):
        cl = self.cluster

        def tool(main, *args):
            config = cl.properties(for_java(cl.login("admin")), "java")
            return subprocess.check_output([*java(main), "--bootstrap-server", cl.bootstrap, "--command-config", config,
                                            *args], text=True, stderr=subprocess.STDOUT)

        user = ("org.apache.kafka.tools.ConfigCommand", "--entity-type", "users", "--entity-name", "carol")
        acls, topic = "org.apache.kafka.tools.AclCommand", ("--topic", "c.", "--resource-pattern-type", "prefixed")
        tool(*user, "--alter", "--add-config", f"SCRAM-SHA-512=[password={password('carol')}]")
        tool(acls, "--add", "--allow-principal", "User:carol", "--producer", *topic)
        cl.must("topics", "create", "--topic", "c.new", "--partitions", 1, "--replication-factor", 1,
                "--command-config", cl.properties(cl.login("carol", "SCRAM-SHA-512")))
        self.assertIn("principal=User:carol, host=*, operation=WRITE", tool(acls, "--list"))
        self.assertIn("SCRAM-SHA-512=iterations=4096", tool(*user, "--describe"))
        tool(acls, "--remove", "--force", *topic)
        tool(*user, "--alter", "--delete-config", "SCRAM-SHA-512")
        self.assertNotIn("carol", cl.must("acls", "list") + cl.must("users", "list"))


class OAuthClients(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, OAuthCluster

    def test_clients_log_in_and_outlive_their_tokens(self):
        cl, tokens = self.cluster, self.cluster.tokens
        tokens.lifetime_s = 20
        cl.create_topic("t", 1, 1)
        login = {"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER",
                 "sasl.oauthbearer.token.endpoint.url": tokens.url}
        clients = {
            "java": (["java", f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={tokens.url}",
                      *java("GroupConsumer")[1:]],
                     for_java(cl.tls_only()) | {
                         "sasl.jaas.config": cl.oauth_jaas(),
                         "sasl.login.callback.handler.class": f"{OAUTH}.OAuthBearerLoginCallbackHandler"}),
            "librdkafka": (confluent(),
                           cl.tls_only() | {"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.client.id": "sidecar",
                                            "sasl.oauthbearer.client.secret": tokens.secret,
                                            "https.ca.location": cl.ca.cert}),
            "franz-go": ([installed() / "go-consumer", "franz-go"], cl.tls_only() | {"token": tokens.sign(exp=2**32)})}
        consumers = {name: Consumer([*program, cl.bootstrap, "t", name,
                                     *(f"{k}={v}" for k, v in (own | login).items())], self.dir)
                     for name, (program, own) in clients.items()}
        for consumer in consumers.values():
            self.addCleanup(consumer.process.kill)
        for value in (1, 2):
            c.wait_for("tokens are renewed", lambda n=value: tokens.issued >= 6 * (n - 1))
            subprocess.run(["kcat", "-P", "-b", cl.bootstrap, "-t", "t", "-F", cl.admin_config], input=b"%d" % value,
                           check=True)
            for name, consumer in consumers.items():
                c.wait_for(f"{name} reads {value}", lambda one=consumer, n=value: n in one.values())
        self.assertEqual(cl[1].metric("stepdown_authentication_failures_total"), 0)


class SecureKafka(KraftCluster):
    def settings(self, node):
        common = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                  "super.users": "User:admin;User:ANONYMOUS"}
        return common if node is self.quorum else common | {
            "listeners": f"SASL_PLAINTEXT://{node.address},PLAINTEXT://127.0.0.1:{c.free_port()}",
            "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 1,
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
            "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": jaas("admin", "SCRAM-SHA-256"),
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas("admin", users=("admin", "alice", "nobody"))}


class Oracle(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.kafka = SecureKafka(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.addClassCleanup(cls.kafka.down)
        cls.kafka.up(1)

    def test_the_access_table_describes_kafka(self):
        assert_table_holds(self, self.kafka.bootstrap, CLIENT_APIS)

    def test_kafka_accepts_our_scram_login_but_not_that_of_librdkafka_2_0(self):
        kafka = self.kafka
        plain, scram = (write_properties(kafka.dir / m, {
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": m, "sasl.username": "admin",
            "sasl.password": password("admin")}) for m in MECHANISMS[:2])
        (kafka.dir / "password").write_text(password("admin"))
        where = ("--bootstrap", kafka.bootstrap, "--command-config")
        kafka.client("users", "set", "admin", "--password-file", kafka.dir / "password", *where, plain, check=True)
        c.wait_for("SCRAM works", lambda: "SCRAM-SHA-512" in kafka.client("users", "list", *where, scram).stdout)
        r = subprocess.run(["kcat", "-L", "-b", kafka.bootstrap, "-F", scram], capture_output=True, check=False)
        self.assertIn(b"Authentication failed", r.stderr)


if __name__ == "__main__":
    unittest.main()
