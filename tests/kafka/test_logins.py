"""Java's client settings against Apache Kafka 4.4: JKS, JAAS files, Kerberos with MIT's KDC, and OAuth with Kafka's
own validator."""

import functools
import os
import socket
import subprocess
import time

import cluster as c
from certificates import Authority
from fakes.token_server import TokenServer
from rigs.kerberos_realm import Realm
from secure_cluster import write_properties
from stock_kafka import StockKafka, StockKafkaCase, result_of

TIER = "monthly"
OAUTH = "org.apache.kafka.common.security.oauthbearer"
FILE_PROVIDER = {"config.providers": "file",
                 "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}


def kerberos_entry(principal, keytab):
    return ("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true "
            f'keyTab="{keytab}" principal="{principal}";')


class EnterpriseKafka(StockKafka):
    """Kafka closes a session when its token expires. The test itself uses the plaintext listener."""

    layout = {1: "broker,controller", 2: "broker", 3: "broker"}

    @functools.cached_property
    def ca(self):
        return Authority(self.dir)

    def launch(self):
        self.store = self.dir / "keystore.pem"
        self.store.write_text("".join(path.read_text() for path in self.ca.issue("broker")))
        self.realm = Realm(self.dir / "realm")
        self.realm.start()
        self.service_keytab = self.realm.add("kafka/localhost")
        self.tokens = TokenServer(self.dir, self.ca.issue("tokens"))
        self.java_options = [f"-Djava.security.krb5.conf={self.realm.config}",
                             f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.tokens.keys_url}"]
        super().launch()

    def down(self):
        super().down()
        self.tokens.stop()
        self.realm.stop()

    def kafka_settings(self, node):
        ports, prefix = node.settings, "listener.name.secure."
        controller = f",CONTROLLER://127.0.0.1:{ports['controller']}" if "controller" in node.roles else ""
        return {
            "listeners": f"CLIENT://{node.address},SECURE://localhost:{ports['other']},"
                         f"MUTUAL://127.0.0.1:{ports['gate']}{controller}",
            "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL,MUTUAL:SSL",
            "listener.name.mutual.ssl.client.auth": "required", "sasl.enabled.mechanisms": "GSSAPI,OAUTHBEARER,PLAIN",
            # As in the middle of a roll, only node 1 has the new password.
            f"{prefix}plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required "
                                               f'user_a="Z\\u00fcrich" user_b="{"new" if node.id == 1 else "old"}";',
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.store,
            "ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca.cert,
            "sasl.kerberos.service.name": "kafka", f"{prefix}connections.max.reauth.ms": 12000,
            f"{prefix}gssapi.sasl.jaas.config": kerberos_entry("kafka/localhost", self.service_keytab),
            f"{prefix}oauthbearer.sasl.jaas.config": f"{OAUTH}.OAuthBearerLoginModule required "
                                                     'unsecuredLoginStringClaim_sub="broker";',
            f"{prefix}oauthbearer.sasl.server.callback.handler.class": f"{OAUTH}.OAuthBearerValidatorCallbackHandler",
            "sasl.oauthbearer.jwks.endpoint.url": self.tokens.keys_url, "sasl.oauthbearer.clock.skew.seconds": 0,
            "sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "test",
        }


class Logins(StockKafkaCase):
    cluster_class = EnterpriseKafka

    @classmethod
    def populate(cls):
        super().populate()
        cls.trust = cls.cluster.dir / "trust.jks"
        cls.keytool(cls.trust, "-importcert", "-noprompt", "-file", cls.cluster.ca.cert)

    @staticmethod
    def keytool(store, *args, kind="JKS", data=None):
        return subprocess.run(["keytool", *args, "-keystore", store, "-storetype", kind, "-storepass", "secret"],
                              input=data, check=True, capture_output=True).stdout

    def servers(self, listener="other"):
        return ",".join(f"localhost:{node.settings[listener]}" for node in self.cluster.brokers)

    def properties(self, settings):
        return write_properties(self.cluster.dir / "client.properties", {
            "security.protocol": "SASL_SSL", "ssl.truststore.location": self.trust,
            "ssl.truststore.password": "secret"} | settings)

    def attempt(self, settings, listener="other", timeout="30s", **env):
        """The error of `stepdown cluster`, or "" on success."""
        r = self.cluster.client("cluster", "--bootstrap-server", self.servers(listener), "--timeout", timeout,
                                "--command-config", self.properties(settings),
                                env=os.environ | self.cluster.realm.environment | env)
        return f"{r.returncode} {r.stderr}" if r.returncode else ""

    def oauth(self, secret):
        return {"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": self.cluster.tokens.url,
                "sasl.login.callback.handler.class": f"{OAUTH}.OAuthBearerLoginCallbackHandler",
                "sasl.jaas.config": f'{OAUTH}.OAuthBearerLoginModule required clientId="sidecar" '
                                    f'clientSecret="{secret}" scope="read write" extension_pool="p" '
                                    f'ssl.truststore.location="{self.trust}" ssl.truststore.password="secret";'}

    def kerberos(self, principal, keytab):
        return {"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka",
                "stepdown.krb5.conf": self.cluster.realm.config, "sasl.jaas.config": kerberos_entry(principal, keytab)}

    def test_keys_that_keytool_generated(self):
        ca = self.cluster.ca
        for kind, algorithm in (("JKS", "RSA"), ("JKS", "EC"), ("PKCS12", "EC")):
            store = self.cluster.dir / f"{algorithm}.{kind}"
            keytool = functools.partial(self.keytool, store, kind=kind)
            keytool("-genkeypair", "-keyalg", algorithm, "-dname", "CN=app", "-keypass", "secret")
            signed = subprocess.run(["openssl", "x509", "-req", "-CA", ca.cert, "-CAkey", ca.key],
                                    input=keytool("-certreq"), check=True, capture_output=True).stdout
            keytool("-importcert", "-noprompt", "-alias", "CARoot", "-file", ca.cert)
            keytool("-importcert", "-noprompt", data=signed)
            self.assertEqual(self.attempt({"security.protocol": "SSL", "ssl.keystore.location": store,
                                           "ssl.keystore.password": "secret"}, "gate"), "", store)

    def test_kerberos_with_a_keytab_a_jaas_file_or_kinit(self):
        realm = self.cluster.realm
        keytab = realm.add("alice")
        self.assertEqual(self.attempt(self.kerberos("alice", keytab)), "")
        jaas = self.cluster.dir / "jaas.conf"
        jaas.write_text(f"KafkaClient {{\n  {kerberos_entry(f'alice@{realm.name}', keytab)}\n}};\n")
        options = f"-Djava.security.auth.login.config={jaas} -Djava.security.krb5.conf={realm.config}"
        self.assertEqual(self.attempt({"sasl.kerberos.service.name": "kafka"}, KAFKA_OPTS=options), "")
        cached = {"sasl.jaas.config": "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true "
                                      "serviceName=kafka;"}
        self.assertIn("run kinit", self.attempt(cached))
        realm.run("kinit", "-k", "-t", keytab, "alice")
        self.assertEqual(self.attempt(cached), "")

    def test_each_kerberos_failure_names_its_cause(self):
        realm = self.cluster.realm
        keytab = realm.add("bob")
        settings = self.kerberos("bob", keytab)
        self.assertIn("check keyTab, principal", self.attempt(self.kerberos("nobody", keytab)))
        self.assertIn("cannot read the keytab", self.attempt(self.kerberos("bob", f"{keytab}.absent")))
        self.assertIn("other/localhost", self.attempt(settings | {"sasl.kerberos.service.name": "other"}))
        with socket.create_server(("127.0.0.1", 0)) as silent:
            config = realm.write_config("silent.conf", silent.getsockname()[1])
            self.assertIn("Kerberos timed out", self.attempt(settings | {"stepdown.krb5.conf": config}, timeout="15s"))

    def test_oauth_with_client_credentials_a_file_or_a_command(self):
        tokens, path = self.cluster.tokens, self.cluster.dir / "token"
        tokens.lifetime_s, before = 600, tokens.issued
        self.assertEqual(self.attempt(self.oauth(tokens.secret)), "")
        self.assertEqual((tokens.issued - before, tokens.last_scope), (1, "read write"))
        self.assertIn("HTTP status 401, invalid_client", self.attempt(self.oauth("wrong")))
        untrusting = self.oauth(tokens.secret)
        untrusting["sasl.jaas.config"] = untrusting["sasl.jaas.config"].replace("ssl.truststore", "unused")
        self.assertIn("ssl.truststore.location", self.attempt(untrusting))
        for source in ({"sasl.oauthbearer.token.endpoint.url": path.as_uri()},
                       {"stepdown.oauthbearer.token.command": f"cat '{path}'"}):
            settings = {"sasl.mechanism": "OAUTHBEARER"} | source
            path.write_text(tokens.sign() + "\n")
            self.assertEqual(self.attempt(settings), "")
            for claims in ({"exp": 1}, {"aud": "other"}):
                path.write_text(tokens.sign(**claims))
                self.assertIn("rejected the OAuth token", self.attempt(settings))

    def wait_behind_another_stop(self, settings, meanwhile, first=lambda: None):
        """Node 3's stop waits for the slot, with these settings, until @meanwhile has returned."""
        holder, node = self.cluster[2], self.cluster[3]
        node.kill_sidecar()
        node.configure_sidecar({"bootstrap.servers": ",".join(reversed(self.servers().split(","))),
                                "client.properties": str(self.properties(settings))})
        node.start_sidecar()
        first()
        self.succeed(holder.stepdown("drain", "--wait"))
        stop = node.begin_stop()
        node.wait_state("waiting_for_slot")
        meanwhile()
        self.assertIsNone(stop.poll())
        self.succeed(holder.stepdown("drain", "--undo"))
        self.assertEqual(result_of(stop)["verdict"], "cleared")
        return node

    def test_tokens_expire_and_the_secret_changes_during_a_wait(self):
        tokens, secrets = self.cluster.tokens, self.cluster.dir / "secrets.properties"
        tokens.lifetime_s = 8
        write_properties(secrets, {"secret": tokens.secret})

        def rotate():
            write_properties(secrets, {"secret": "rotated"})
            tokens.secret, expiry, before = "rotated", time.time() + tokens.lifetime_s, tokens.issued
            c.wait_for("the old tokens have expired and two new ones were issued",
                       lambda: time.time() > expiry and tokens.issued >= before + 2, 90, 0.2)

        node = self.wait_behind_another_stop(FILE_PROVIDER | self.oauth(f"${{file:{secrets}:secret}}"), rotate)
        self.assertIn("client-settings-reloaded", node.sidecar_log)

    def test_a_password_with_an_accent_works(self):
        self.assertEqual(self.attempt({"sasl.mechanism": "PLAIN", "sasl.username": "a", "sasl.password": "Zürich"}), "")

    def outlast_sessions(self):
        expiry = time.time() + 13
        c.wait_for("the sessions have ended, and the sidecar has fallen back",
                   lambda: time.time() > expiry and "client-settings-rejected" in self.cluster[3].sidecar_log, 90, 0.2)

    def test_each_broker_gets_the_password_that_it_accepts(self):
        old = {"sasl.mechanism": "PLAIN", "sasl.username": "b", "sasl.password": "old"}
        self.wait_behind_another_stop(old, self.outlast_sessions,
                                      lambda: self.properties(old | {"sasl.password": "new"}))

    def test_a_trust_store_that_is_replaced_before_the_roll_does_not_block_it(self):
        store = self.cluster.dir / "replaced.pem"
        store.write_text(self.cluster.ca.cert.read_text())

        def rotate():
            store.write_text(Authority(self.cluster.dir, "next").cert.read_text())
            self.outlast_sessions()

        self.wait_behind_another_stop({"sasl.mechanism": "PLAIN", "sasl.username": "a", "sasl.password": "Zürich",
                                       "ssl.truststore.location": store}, rotate)

    def test_tickets_expire_and_the_keytab_changes_during_a_wait(self):
        realm = self.cluster.realm
        keytab = realm.add("sidecar", "-maxlife", "10 seconds")

        def rotate():
            realm.new_key("sidecar", keytab)
            expiry, before = time.time() + 10, realm.logins("sidecar")
            c.wait_for("the old tickets have expired and the new key was used",
                       lambda: time.time() > expiry and realm.logins("sidecar") > before, 90, 0.2)

        self.wait_behind_another_stop(self.kerberos("sidecar", keytab), rotate)
