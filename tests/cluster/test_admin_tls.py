"""Admin listeners that speak TLS: drains over redirects, who may change something, certificates that are renewed."""

import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import time
import unittest

import cluster as c
from certificates import Authority
from harness import ClusterCase


class TlsCluster(c.Cluster):
    def __init__(self, directory, build=None):
        super().__init__(directory, build)
        self.dir.mkdir(parents=True, exist_ok=True)
        self.ca = Authority(self.dir)
        self.server, self.client_pair = self.ca.issue("server"), self.ca.issue("client")
        self.tls = ssl.create_default_context(cafile=str(self.ca.cert))
        (self.dir / "token").write_text("a-secret\n")

    def up(self, brokers, sidecars, config, sidecar_config):
        ca, (cert, key) = str(self.ca.cert), map(str, self.server)
        own, own_key = map(str, self.client_pair)
        super().up(brokers, sidecars,
                   {**config, "admin.tls.cert.file": cert, "admin.tls.key.file": key, "admin.tls.client.ca.file": ca,
                    "admin.token.file": str(self.dir / "token")},
                   {**sidecar_config, "admin.tls.ca.file": ca, "admin.tls.cert.file": own, "admin.tls.key.file": own_key})


class AdminTls(ClusterCase):
    brokers = 2
    cluster_class = TlsCluster

    def ask(self, broker, method, path, headers=(), tls=None):
        conn = http.client.HTTPSConnection("127.0.0.1", broker.admin_port, timeout=10, context=tls or self.cluster.tls)
        conn.request(method, path, body="{}" if method == "PUT" else None, headers=dict(headers))
        r = conn.getresponse()
        body = r.read()
        conn.close()
        return r.status, body, dict(r.getheaders())

    def test_a_drain_follows_a_redirect_to_the_controllers_tls_listener(self):
        other = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        status, _, headers = self.ask(other, "GET", "/v1/cluster")
        self.assertEqual(status, 307)
        self.assertTrue(headers["Location"].startswith("https://"), headers)
        self.cluster.create_topic("secret", 6, 2)
        r = self.cluster.client("drain", "--wait", "--json", "--config", other.dir / "sidecar.yaml")
        self.assertEqual((r.returncode, json.loads(r.stdout)["verdict"]), (0, "drained"), r.stderr)
        r = self.cluster.client("drain", "--undo", "--config", other.dir / "sidecar.yaml")
        self.assertEqual(r.returncode, 0, r.stderr)

    def test_the_command_line_believes_the_ca_that_it_is_given(self):
        ask = ["cluster", "--endpoints", f"https://127.0.0.1:{self.cluster[1].admin_port}"]
        r = self.cluster.client(*ask, "--ca-file", self.cluster.ca.cert)
        self.assertEqual(r.returncode, 0, r.stderr)
        r = self.cluster.client(*ask)
        self.assertEqual(r.returncode, 69)
        self.assertIn("certificate", r.stderr)

    def test_a_drain_and_a_roll_take_the_ca_too(self):
        endpoints = ",".join(f"https://127.0.0.1:{b.admin_port}" for b in self.cluster.brokers)
        (config := self.dir / "without-ca.yaml").write_text(f"broker.id: 1\nadmin.endpoints: {endpoints}\n"
                                                            f"control.socket: {self.dir}/absent.sock\n")
        own, key = map(str, self.cluster.client_pair)
        env = os.environ | {"STEPDOWN_SIDECAR_ADMIN_TLS_CERT_FILE": own, "STEPDOWN_SIDECAR_ADMIN_TLS_KEY_FILE": key}
        for command in (["drain", "--status"],
                        ["roll", "--dry-run", "--host-command", "sh -c", "--state", self.dir / "roll.json"]):
            with self.subTest(command[0]):
                r = self.cluster.client(*command, "--config", config, "--ca-file", self.cluster.ca.cert, env=env)
                self.assertEqual(r.returncode, 0, r.stderr)
                r = self.cluster.client(*command, "--config", config, env=env, timeout=180)
                self.assertNotEqual(r.returncode, 0)
                self.assertIn("certificate", r.stderr)

    def test_the_systems_cipher_policy_holds(self):
        def ask(ciphers):
            tls = ssl.create_default_context(cafile=str(self.cluster.ca.cert))
            tls.maximum_version = ssl.TLSVersion.TLSv1_2
            tls.set_ciphers(ciphers)
            return self.ask(broker, "GET", "/v1/broker", tls=tls)[0]

        broker, policy = self.cluster[2], self.dir / "policy"
        self.assertEqual(ask("AES128+AESGCM"), 200)
        for text in ("[overrides]\ndefault-priority-string", "[priorities]\nSYSTEM"):
            broker.stop()
            policy.write_text(f"{text} = NORMAL:-AES-128-GCM\n")
            broker.env = {"GNUTLS_SYSTEM_PRIORITY_FILE": str(policy)}
            self.start_stopped()
            self.assertEqual(ask("AES256+AESGCM"), 200)
            self.assertRaises(OSError, ask, "AES128+AESGCM")

    def test_who_may_not_drain_is_told_why(self):
        where = ["--broker", 1, "--socket", "", "--endpoints", f"https://127.0.0.1:{self.cluster.controller().admin_port}"]
        env = {**os.environ, "STEPDOWN_CA_FILE": str(self.cluster.ca.cert)}
        for verb, status in (("--wait", 1), ("--undo", 69)):
            r = self.cluster.client("drain", verb, *where, env=env)
            self.assertEqual(r.returncode, status, r.stdout + r.stderr)
            self.assertIn("returned 401 unauthorized: this request requires the bearer token", r.stdout)

    def test_a_change_needs_the_token_or_a_certificate_of_the_ca(self):
        b, path = self.cluster.controller(), "/v1/brokers/4711/drain"
        known = ssl.create_default_context(cafile=str(self.cluster.ca.cert))
        known.load_cert_chain(*self.cluster.client_pair)
        stranger = ssl.create_default_context(cafile=str(self.cluster.ca.cert))
        stranger.load_cert_chain(*Authority(self.dir, "strangers").issue("stranger"))
        self.assertEqual(self.ask(b, "PUT", path)[0], 401)
        self.assertEqual(self.ask(b, "PUT", path, tls=stranger)[0], 401)
        self.assertEqual(self.ask(b, "PUT", path, tls=known)[0], 404)
        self.assertEqual(self.ask(b, "PUT", path, {"Authorization": "Bearer a-secret"})[0], 404)
        self.assertEqual(self.ask(b, "GET", "/livez")[0], 200)

    def test_a_check_of_the_configuration_reads_its_files(self):
        """Else the one who checked it before a restart hears of the missing key from the start that fails."""
        broker = self.cluster.brokers[0]

        def check(*settings):
            return subprocess.run(
                [self.cluster.build / "broker" / "stepdown-broker", "--check-config", "--config", broker.dir / "broker.yaml", *settings],
                capture_output=True, text=True, check=False,
            )  # fmt: skip

        self.assertEqual(check().returncode, 0)
        r = check("--set", f"admin.tls.key.file={self.dir}/none")
        self.assertEqual(r.returncode, 64)
        self.assertIn("admin.tls.key.file", r.stderr)
        self.assertIn("No such file", r.stderr)

    def renew(self, name, **properties):
        pair = self.cluster.ca.issue(name, **properties)
        for old, new in zip(self.cluster.server, pair, strict=True):
            old.write_bytes(new.read_bytes())
        return pair[0].read_text()

    def test_a_renewed_certificate_needs_no_signal_unless_clients_would_reject_it(self):
        def served():
            return ssl.get_server_certificate(("127.0.0.1", b.admin_port))

        b = self.cluster[1]
        before = served()
        for why, properties in (("lacks the advertised host", {"names": "DNS:other.example"}),
                                ("has expired", {"starts_in_s": -5 * 86400}),
                                ("is not valid yet", {"starts_in_s": 3600})):
            self.renew("unfit", **properties)
            c.wait_for(f"it logs that it {why}", lambda why=why: why in b.log)
            self.assertEqual(served(), before)
        cert = self.renew("in-a-month", days=30)
        c.wait_for("it is served", lambda: served() == cert)
        expiry = re.search(rb'expiry_timestamp_seconds{listener="admin.listener"} (.*)', self.ask(b, "GET", "/metrics")[1])
        self.assertAlmostEqual(float(expiry[1]), time.time() + 30 * 86400, delta=3600)

    def test_sighup_takes_a_renewed_certificate_and_token(self):
        b, path = self.cluster.controller(), "/v1/brokers/4711/drain"
        before = ssl.get_server_certificate(("127.0.0.1", b.admin_port))
        for old, new in zip(self.cluster.server, self.cluster.ca.issue("renewed")):
            old.write_bytes(new.read_bytes())
        (self.cluster.dir / "token").write_text(" another\t \r\n")
        b.signal(signal.SIGHUP)
        c.wait_for("the reload", lambda: '"event":"reloaded"' in b.log)
        self.assertNotEqual(ssl.get_server_certificate(("127.0.0.1", b.admin_port)), before)
        self.assertEqual(self.ask(b, "PUT", path, {"Authorization": "Bearer a-secret"})[0], 401)
        self.assertEqual(self.ask(b, "PUT", path, {"Authorization": "Bearer another"})[0], 404)
        self.assertEqual(self.ask(b, "PUT", path, {"Authorization": "Bearer  another\t "})[0], 404)


class NewAuthority(ClusterCase):
    brokers, cluster_class = 1, TlsCluster

    def test_a_running_sidecar_trusts_it(self):
        broker, new = self.cluster[1], Authority(self.cluster.dir, "new-ca")
        drain = "drain", "--wait", "--config", broker.dir / "sidecar.yaml"
        self.assertEqual(self.cluster.client(*drain).returncode, 0)
        broker.stop()
        with self.cluster.ca.cert.open("a") as trusted:
            trusted.write(new.cert.read_text())
        self.cluster.tls.load_verify_locations(new.cert)
        for old, renewed in zip(self.cluster.server, new.issue("renewed"), strict=True):
            old.write_bytes(renewed.read_bytes())
        broker.start()
        r = self.cluster.client(*drain, "--json")
        self.assertEqual(json.loads(r.stdout)["verdict"], "drained", r.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
