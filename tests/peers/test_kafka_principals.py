"""Kafka 3.9 and then Stepdown run on one server.properties. They must admit the same generated certificates on each
listener, and give them the same principals."""

import json
import os
import random
import re
import subprocess
import tempfile
import unittest

import cluster as c
import kafka_wire as k
import subjects as s
from certificates import Authority
from harness import PATIENT
from kafka_link import Link
from kafka_peer import KafkaBroker
from secure_cluster import jaas

TIER = "monthly"
SEED = int(os.environ.get("STEPDOWN_SEED", "1"))
DENIED, ALLOWED = 29, 3  # an authorized client learns that the topic does not exist
KINDS = [f"2.5.4.{n}" for n in (3, 3, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 17, 42, 97)] + [
    s.EMAIL, "0.9.2342.19200300.100.1.1", "0.9.2342.19200300.100.1.25", "2.999.1", "1.3.6.1.4.1.311.60.2.1.3"]
ASCII = 'abAB  ,=+<>#;"\\/$*\r\0'
# Java 17.0.15 garbles BMPString and non-ASCII T61String values, so it is no oracle for them.
ALPHABETS = {s.UTF8: ASCII + "éÉß東😀", s.PRINTABLE: "abAB ,=+/", s.IA5: ASCII, s.T61: ASCII, s.NUMERIC: "12 "}
RULES = "ssl.principal.mapping.rules"
LISTENERS = {
    "inherits": ("SSL", {}),
    "requested": ("SSL", {"ssl.client.auth": "requested", RULES: "DEFAULT"}),
    "none": ("SSL", {"ssl.client.auth": "none"}),
    "strict": ("SSL", {RULES: r"RULE:^CN=(?<n>[^,]{1,9}),(O)?.*$/${n}\/$2$7$10\$/U , "
                              r"RULE:(\d.*)/$1/L,RULE:(S.*?)/<$1>/"}),
    "sasl": ("SASL_SSL", {}),
    "both": ("SASL_SSL", {"ssl.client.auth": "required"}),
}


def random_subject(rng):
    def attribute():
        tag = rng.choice([s.UTF8, *ALPHABETS])
        return s.attribute(rng.choice(KINDS), "".join(rng.choices(ALPHABETS[tag], k=rng.randint(1, 8))), tag)

    return s.name(*([attribute() for _ in range(rng.choice((1, 1, 1, 2)))] for _ in range(rng.randint(1, 4))))


class Utf8Kafka(KafkaBroker):
    jvm = (*KafkaBroker.jvm, "-Dfile.encoding=UTF-8")


class Principals(unittest.TestCase):
    maxDiff = None

    def make_stores(self):
        """Settings for each store format."""
        def run(command):
            subprocess.run(command.split(), cwd=self.ca.folder, check=True, capture_output=True)

        cert, key = self.ca.issue("broker")
        (self.ca.folder / "key.PEM").write_text(key.read_text() + cert.read_text())
        (self.ca.folder / "trust.PEM").write_text(self.ca.cert.read_text())
        run("openssl pkcs12 -export -in key.PEM -out key.PKCS12 -passout pass:secret")
        run("keytool -importkeystore -srckeystore key.PKCS12 -srcstorepass secret -destkeystore key.JKS "
            "-deststoretype JKS -deststorepass secret")
        for kind in ("JKS", "PKCS12"):
            run(f"keytool -importcert -noprompt -file ca.pem -keystore trust.{kind} -storetype {kind} "
                "-storepass secret")
        return [{f"ssl.{store}store.{key}": value for store in ("key", "trust")
                 for key, value in (("type", kind), ("location", self.ca.folder / f"{store}.{kind}"),
                                    ("password", kind != "PEM" and "secret")) if value}
                for kind in ("PEM", "JKS", "PKCS12")]

    def setUp(self):
        self.cluster = cl = c.Cluster(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(cl.down)
        self.ca, self.addresses = Authority(cl.dir), {name: f"127.0.0.1:{c.free_port()}" for name in LISTENERS}
        port, admin, stores = c.free_port(), c.free_port(), self.make_stores()
        settings = PATIENT | {
            "listeners":
                ",".join([f"PLAINTEXT://127.0.0.1:{port}", *(f"{n}://{a}" for n, a in self.addresses.items())]),
            "listener.security.protocol.map":
                ",".join(["PLAINTEXT:PLAINTEXT", *(f"{name}:{kind}" for name, (kind, _) in LISTENERS.items())]),
            "admin.listener": f"127.0.0.1:{admin}", "ssl.client.auth": "required", RULES: "RULE:(?s)(.*)/[$1]/",
            "admin.token.file": cl.token_file(), "sasl.enabled.mechanisms": "PLAIN", "super.users": "User:ANONYMOUS",
            "log.cleaner.enable": "true", "log.cleaner.dedupe.buffer.size": 1 << 21,
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}
        for i, (name, (_, own)) in enumerate(LISTENERS.items()):
            overrides = own | stores[(i + SEED) % 3] | {"plain.sasl.jaas.config": jaas("alice", users=["alice"])}
            settings |= {f"listener.name.{name}.{key}": str(v).replace("\\", "\\\\") for key, v in overrides.items()}
        cl.start_zookeeper()
        cl.brokers = [Utf8Kafka(cl, 1)]
        cl[1].configure(settings, port)
        (cl[1].dir / "ports.json").write_text(json.dumps({"kafka": port, "admin": admin}))
        cl[1].start()

    def outcomes(self, cases, suffix=""):
        return {topic: s.topic_error(topic + suffix, self.addresses[listener], self.ca, certificate,
                                     user=LISTENERS[listener][0] == "SASL_SSL" and "alice")
                for topic, (listener, certificate) in cases.items()}

    def allow_whom_kafka_denied(self):
        found = re.findall(r"Principal = (.*) is Denied .* Topic:LITERAL:(\S+)", self.cluster[1].log_since_start())
        acls = [k.i8(2) + k.string(topic) + k.i8(3) + k.string(principal) + k.string("*") + k.i8(2) + k.i8(3)
                for principal, topic in found]
        with Link(self.cluster[1], 120) as link:
            link.ask(30, 1, k.array(acls))
            link.create([("data", 1, 1, [], [])])
        return {topic: principal for principal, topic in found}

    def test_both_admit_the_same_clients_under_the_same_names(self):
        cl, rng = self.cluster, random.Random(SEED)
        names = [s.name(), s.WITH_EMAIL, s.name(s.attribute(s.ORGANIZATION, "x"), s.attribute(s.CN, "Straße")),
                 *(random_subject(rng) for _ in range(80))]
        certificates = [None, Authority(cl.dir, "other").issue("stranger"), self.ca.issue("expired", days=-1),
                        *(s.issue(self.ca, name) for name in names)]
        cases = {f"{listener}-{i}": (listener, certificate) for listener in LISTENERS
                 for i, certificate in enumerate(certificates[:6 if listener in ("none", "sasl", "both") else None])}
        without_acls = self.outcomes(cases)
        self.assertEqual(set(without_acls.values()), {"closed", DENIED, ALLOWED})
        principals, properties = self.allow_whom_kafka_denied(), cl[1].config
        cl[1].stop(180)
        cl.brokers = [c.Broker(cl, 1)]
        cl[1].start(config=properties)
        c.wait_for("Stepdown serves", lambda: s.topic_error("t", self.addresses["none"], self.ca) != "closed")
        self.assertEqual(self.outcomes(cases, "-other"), without_acls, f"seed {SEED}")
        self.assertEqual({topic: principals[topic] for topic, error in self.outcomes(cases).items() if error == DENIED},
                         {}, f"seed {SEED}")
        print(f"principals: {len(cases)} connections, {len(set(principals.values()))} names")


if __name__ == "__main__":
    unittest.main()
