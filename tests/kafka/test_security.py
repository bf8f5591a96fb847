"""TLS, SASL and ACLs with Apache Kafka 4.4: each missing right is named, and the documented ones suffice."""

import contextlib
import functools
import json
import subprocess

import cluster as c
from certificates import Authority
from kafka_load import KafkaLoad
from secure_cluster import MECHANISMS, jaas, password, write_properties
from stock_kafka import SLOT_TOPIC, StockKafka, StockKafkaCase, metadata, result_of

TIER = "monthly"
USERS = ("admin", "sidecar", "partial", "historian", "untidy", "documented", "blind", "reader")
TURN_S = 45  # by then, one of the waiting nodes has had its turn by the clock


class SecureKafka(StockKafka):
    """The test itself uses the plaintext listener, as a super user."""

    @functools.cached_property
    def ca(self):
        return Authority(self.dir)

    def launch(self):
        self.store = self.dir / "keystore.pem"
        self.store.write_text("".join(path.read_text() for path in self.ca.issue("broker", names="IP:127.0.0.1")))
        super().launch()

    def kafka_settings(self, node):
        ports = node.settings
        return {
            "listeners": f"CLIENT://{node.address},CONTROLLER://127.0.0.1:{ports['controller']},"
                         f"SECURE://127.0.0.1:{ports['other']},MUTUAL://127.0.0.1:{ports['gate']}",
            "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL,MUTUAL:SSL",
            "listener.name.mutual.ssl.client.auth": "required", "sasl.enabled.mechanisms": ",".join(MECHANISMS),
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.store,
            "ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca.cert,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;User:admin;User:CN=admin",
        } | {f"listener.name.secure.{m.lower()}.sasl.jaas.config": jaas("admin", m, USERS) for m in MECHANISMS}


class Security(StockKafkaCase):
    cluster_class = SecureKafka

    def servers(self, listener="other", first=None):
        nodes = sorted(self.cluster.brokers, key=lambda node: node is not first)
        return ",".join(f"127.0.0.1:{node.settings[listener]}" for node in nodes)

    def properties(self, name, **settings):
        trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": self.cluster.ca.cert}
        settings = {key.replace("_", "."): value for key, value in settings.items()}
        return write_properties(self.cluster.dir / f"{name}.properties", trust | settings)

    def login(self, user, mechanism="PLAIN"):
        return self.properties(user, security_protocol="SASL_SSL", sasl_mechanism=mechanism,
                               sasl_jaas_config=jaas(user, mechanism))

    def query(self, config, *args, listener="other"):
        return self.cluster.client(*args, "--bootstrap-server", self.servers(listener), "--command-config", config)

    def allow(self, user, operations, *resource):
        self.succeed(self.cluster.client("acls", "add", "--principal", f"User:{user}", "--operation", operations,
                                         *resource, "--bootstrap", self.cluster.bootstrap))

    def expect(self, command, status, words=""):
        """Brokers apply a new ACL a moment after it is created."""
        def holds():
            self.last = command()
            return self.last.returncode == status and words in self.last.stdout + self.last.stderr

        try:
            c.wait_for(f"status {status} with '{words}'", holds, 45, 0.2)
        except c.ClusterError:
            self.fail(self.last)

    def test_every_login_works(self):
        secret = self.cluster.dir / "password"
        secret.write_text(password("admin"))
        for mechanism in MECHANISMS[1:]:
            self.succeed(self.cluster.client("users", "set", "admin", "--password-file", secret,
                                             "--mechanism", mechanism, "--bootstrap", self.cluster.bootstrap))
        for mechanism in MECHANISMS:
            self.expect(lambda m=mechanism: self.query(self.login("admin", m), "check", 1), 0)
        cert, key = self.cluster.ca.issue("admin")
        store = self.cluster.dir / "admin-keystore.pem"
        store.write_text(cert.read_text() + key.read_text())
        mutual = self.properties("mutual", security_protocol="SSL", ssl_keystore_type="PEM",
                                 ssl_keystore_location=store)
        self.expect(lambda: self.query(mutual, "check", 1, listener="gate"), 0)
        self.expect(lambda: self.query(self.login("stranger"), "cluster"), 69, "wrong user name or password")
        self.expect(lambda: self.cluster.client("cluster", "--bootstrap-server", self.servers()), 69,
                    "--command-config")

    def test_localhost_finds_the_local_broker_although_its_certificate_lacks_that_name(self):
        node = self.cluster[2]
        node.kill_sidecar()
        node.configure_sidecar({"broker.id": -1, "client.properties": str(self.login("admin")),
                                "bootstrap.servers": f"localhost:{node.settings['other']},{self.servers()}"})
        record = result_of(node.begin_stop())
        self.assertEqual((record["verdict"], record["broker"]), ("cleared", 2), record)

    def test_each_missing_right_is_named(self):
        node = self.cluster[1]
        node.kill_sidecar()
        node.configure_sidecar({"bootstrap.servers": self.servers(), "client.properties": str(self.login("sidecar")),
                                "stop.mode": "drain", "deadline.policy": "proceed"})
        node.start_sidecar()
        orders = self.cluster.orders()
        for command, named, right in (
            (["check", 1], "Describe on all topics", ("Describe", "--topic", "*")),
            (["check", 1], f"Read on topic {SLOT_TOPIC}", ("Read", "--topic", SLOT_TOPIC)),
            (["check", 1], "Describe on the cluster", ("Describe", "--cluster")),
            (["check", 1], "DescribeConfigs on topic", ("DescribeConfigs", "--topic", "*")),
            (["drain", "--wait", "--before-stop"], f"Write on topic {SLOT_TOPIC}", ("Write", "--topic", SLOT_TOPIC)),
        ):
            self.expect(lambda command=command: node.stepdown(*command), 1, f"the ACL {named}")
            self.allow("sidecar", *right)
        self.expect(lambda: node.stepdown("drain", "--wait"), 1, "the ACL Alter on the cluster")
        self.assertEqual(self.cluster.overview()["slot_holders"], [])

        self.expect(lambda: node.stepdown("drain", "--wait", "--before-stop"), 0, "Cleared")  # stop.mode falls back
        self.assertEqual(result_of(node.begin_stop())["verdict"], "cleared")
        self.allow("sidecar", "Alter", "--cluster")
        self.expect(lambda: node.stepdown("drain", "--wait"), 0, "Drained")
        self.assertEqual(self.leaders(node), 0)
        self.succeed(node.stepdown("drain", "--undo"))
        c.wait_for("the orders are restored", lambda: self.cluster.orders() == orders)

    def test_a_drain_needs_no_right_to_trim_the_slots_topic(self):
        self.allow("untidy", "Describe,DescribeConfigs", "--topic", "*")
        self.allow("untidy", "Read,Write", "--topic", SLOT_TOPIC)
        self.allow("untidy", "Describe,Alter", "--cluster")
        for node in self.cluster.brokers:  # they are super users, and would trim it
            node.kill_sidecar()
        node = self.cluster[1]
        node.configure_sidecar({"bootstrap.servers": self.servers(), "client.properties": str(self.login("untidy"))})
        node.start_sidecar()
        orders = self.cluster.orders()
        self.cluster.add_void_records(330)
        self.expect(lambda: node.stepdown("drain", "--wait"), 0, "Drained")
        self.succeed(node.stepdown("drain", "--undo"))
        c.wait_for("the orders are restored", lambda: self.cluster.orders() == orders)
        self.assertGreater(self.cluster.slot_records(), 330)

    def test_the_history_shows_an_expired_lease_without_a_view_of_the_cluster(self):
        self.cluster.use_sidecars({"drain.slot.lease": "15s", "endpoints.refresh": "1s"})
        self.allow("historian", "Read", "--topic", SLOT_TOPIC)
        config = self.login("historian")
        self.expect(lambda: self.query(config, "drains"), 0)
        self.assertEqual(result_of(self.cluster[1].begin_stop())["verdict"], "cleared")
        for node in self.cluster.brokers:
            node.kill_sidecar()
        self.expect(lambda: self.query(config, "drains"), 0, "broker 1  cleared to stop")
        self.expect(lambda: self.query(config, "cluster"), 1, "the ACL Describe on")
        self.cluster.wait_idle()
        self.assertEqual(json.loads(self.query(config, "drains", "--json").stdout)["drains"][0]["verdict"], "expired")

    def test_a_hidden_topic_never_counts_as_zero_leaders(self):
        self.allow("partial", "All", "--topic", SLOT_TOPIC)
        self.allow("partial", "All", "--cluster")
        config = self.login("partial")
        for command in (["check", 2], ["cluster"], ["broker", 2], ["drain", "--wait", "--broker", 2, "--socket", ""]):
            self.expect(lambda command=command: self.query(config, *command), 1, "ACLs hide topic orders")
        self.assertEqual(json.loads(self.cluster.ask("cluster", "--json").stdout)["slot_holders"], [])

    def test_an_election_does_not_skip_hidden_topics_silently(self):
        self.allow("blind", "Alter", "--cluster")
        self.expect(lambda: self.query(self.login("blind"), "preferred-election"), 1, "ACLs hide topic")
        self.allow("blind", "Describe", "--topic", "*")
        self.expect(lambda: self.query(self.login("blind"), "preferred-election"), 0)

    def settings_for(self, user, extra=None):
        """The rights that any stop needs, except those for the slot."""
        self.allow(user, "Describe,DescribeConfigs", "--topic", "*")
        self.allow(user, "Describe,Alter", "--cluster")
        common = {"client.properties": str(self.login(user))} | (extra or {})
        # All nodes share this host, so a sidecar takes the broker at the first address for its own.
        return lambda node: common | {"bootstrap.servers": self.servers(first=node)}

    def test_a_missing_right_for_the_slot_opens_no_exit(self):
        node = self.cluster[1]
        self.cluster.use_sidecars(self.settings_for("reader", {"broker.silent.budget": "6s"}))
        self.expect(lambda: node.stepdown("check", 1), 1, f"Read on topic {SLOT_TOPIC}")
        stops = [self.enterContext(each.begin_stop()) for each in self.cluster.brokers]
        for stop in stops:
            self.addCleanup(stop.kill)

        def ended():
            return [result_of(stop) for stop in stops if stop.poll() is not None]

        for right in ("Read", "Write"):
            c.wait_for(f"{right} is named", lambda r=right: f"{r} on topic" in str(node.status()), interval=0.5)
            with contextlib.suppress(subprocess.TimeoutExpired):
                stops[0].wait(TURN_S)
            self.assertEqual(ended(), [])
            self.allow("reader", right, "--topic", SLOT_TOPIC)
        self.assertIsNone(c.wait_for("one stop goes ahead", ended)[0]["unprotected"])

    def test_with_the_documented_rights_a_broker_regains_its_leaders_under_steady_load(self):
        node = self.cluster[1]
        self.allow("documented", "Read,Write", "--topic", SLOT_TOPIC)
        self.cluster.use_sidecars(self.settings_for("documented"))
        self.expect(lambda: node.stepdown("check", 1), 0)
        with KafkaLoad(self.cluster, "orders", 12, rate=1000, acks=1) as load:
            load.wait_acked(2000)
            self.assertIsNone(node.restart_unit()["unprotected"])
            node.wait_running(180)
            self.cluster.wait_idle()
            c.wait_for("it leads again", lambda: {p["leader"] for p in metadata(node).values()
                                                  if p["replicas"][0] == node.id} == {node.id})
