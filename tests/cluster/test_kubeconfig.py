"""`stepdown roll --statefulset` reads a kubeconfig as kubectl does. The API server is a fake, the brokers are real."""

import base64
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
from certificates import Authority
from fake_kube import FakeKube
from harness import ClusterCase

KUBECTL = shutil.which("kubectl", path=f"{c.find_build()}/kubernetes:{os.environ['PATH']}")
API = "client.authentication.k8s.io/v1"
# Appends its input to `calls`, and prints the file `credential-N` on its Nth call, or else `credential`.
PLUGIN = """#!/bin/sh
cd "$(dirname "$0")"
echo "$1|$GREETING|$KUBERNETES_EXEC_INFO" >>calls
cat "credential-$(wc -l <calls)" 2>/dev/null || cat credential
"""


def inline(path):
    return base64.b64encode(path.read_bytes()).decode()


class Kubeconfig(ClusterCase):
    sidecars = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ca = Authority(cls.dir)
        cls.tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=cls.ca.cert)
        cls.tls.verify_mode = ssl.CERT_OPTIONAL
        cls.tls.load_cert_chain(*cls.ca.issue("server"))
        cls.cert, cls.key = cls.ca.issue("client")
        (cls.dir / "hosts").write_text("".join(f"{b.id} broker-{b.id}\n" for b in cls.cluster.brokers))

    def setUp(self):
        self.home = Path(tempfile.mkdtemp(prefix="home of ", dir=self.dir))
        self.file = self.home / ".kube/config"
        self.file.parent.mkdir()
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("KUBE")} | {"HOME": str(self.home)}
        self.kube = FakeKube(self.cluster, tls=self.tls)
        self.addCleanup(self.kube.close)
        self.kube.revision = "broker-2"

    def write(self, user, cluster=None):
        cluster = {"certificate-authority": "../../ca.pem"} if cluster is None else cluster
        self.file.write_text(json.dumps({
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "k", "user": "u", "namespace": "ns"}}],
            "clusters": [{"name": "k", "cluster": {"server": self.kube.url, **cluster}}],
            "users": [{"name": "u", "user": user}],
        }))

    def plugin(self, **settings):
        path = self.file.with_name("login")
        path.write_text(PLUGIN)
        path.chmod(0o700)
        return {"exec": {"apiVersion": API, "command": "./login", "interactiveMode": "Never", **settings}}

    def credential(self, name="credential", **status):
        output = {"kind": "ExecCredential", "apiVersion": API, "status": status}
        self.file.with_name(name).write_text(json.dumps(output))

    def roll(self, *args, status=0):
        r = self.cluster.client("roll", "--statefulset", "broker", "--hosts", self.dir / "hosts", "--state",
                                self.home / "roll.json", "--endpoints", self.cluster.endpoints(), *args,
                                env=self.env, timeout=300)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        self.assertNotIn("secret", r.stdout + r.stderr)
        return r

    def plan(self, *args):
        self.assertEqual(len(json.loads(self.roll("--dry-run", "--json", *args).stdout)["brokers"]), 3)

    def fails(self, status, message, *args):
        self.assertIn(message, self.roll("--dry-run", *args, status=status).stderr)

    def test_static_credentials(self):
        self.file.with_name("token").write_text("secret\r\n")
        for user, cluster in (
            ({"token": "secret", "exec": {"command": "never-run"}}, None),
            ({"tokenFile": "token", "token": "old"}, {"certificate-authority-data": inline(self.ca.cert)}),
            ({"client-certificate": "../../client.pem", "client-key": str(self.key)}, None),
            ({"client-certificate-data": inline(self.cert), "client-key-data": inline(self.key)}, None),
            ({"token": "secret"}, {"insecure-skip-tls-verify": True}),
        ):
            with self.subTest(list(user)):
                self.write(user, cluster)
                self.plan()
        self.write({"token": "secret"}, {"insecure-skip-tls-verify": False})
        self.fails(69, "certificate")

    def test_json_with_a_surrogate_pair(self):
        self.write({"token": "secret", "note": "\N{ROCKET}"}, {"insecure-skip-tls-verify": True})
        self.plan()
        self.file.write_text(self.file.read_text(), encoding="utf-8-sig")
        self.plan()

    def test_the_first_file_wins_and_options_override(self):
        self.write({"token": "wrong"})
        first = self.home / "first"
        first.write_text("current-context: other\nusers:\n- name: u\n  user: {token: secret}\n"
                         "contexts:\n- {name: other, context: {cluster: k, user: u}}\n")
        self.env["KUBECONFIG"] = f"{self.home}/missing::{first}:{self.file}"
        self.fails(69, "/namespaces/default/")
        self.plan("--namespace", "ns")
        self.plan("--context", "test")
        self.fails(69, "Unauthorized", "--kubeconfig", self.file)
        (self.home / "token").write_text("secret")
        self.plan("--kubeconfig", self.file, "--kube-token-file", self.home / "token")
        self.fails(64, "cannot be combined", "--context", "test", "--kube-server", self.kube.url)

    def test_a_pod_ignores_the_kubeconfig_unless_an_option_selects_it(self):
        self.write({"token": "secret"})
        port = c.free_port()
        self.env |= {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(port)}
        self.fails(69, f"https://127.0.0.1:{port}", "--kube-token-file", "")
        self.plan("--context", "test")

    def test_errors_name_the_setting(self):
        self.fails(64, "no kubeconfig at")
        self.fails(64, "cannot read kubeconfig", "--kubeconfig", self.file)
        for user, cluster, status, message in (
            ({"auth-provider": {"name": "oidc"}}, None, 64, "auth-provider is not supported"),
            ({"password": "secret"}, None, 64, "password is not supported"),
            ({"token": "secret", "as": "admin"}, None, 64, ": as is not supported"),
            ({}, {"tls-server-name": "x"}, 64, "tls-server-name is not supported"),
            ({}, {"server": "https://me:secret@127.0.0.1:1"}, 64, "server must be"),
            ({"client-key-data": "secret!"}, None, 64, "client-key-data is not base64"),
            ({"token": "secret\r\nX: y"}, None, 69, "must be one line"),
            (self.plugin(command="./absent", installHint="Ask Ann"), None, 69, "Ask Ann"),
            (self.plugin(), None, 69, "exit status 1"),
            (self.plugin(command="echo", args=["secret"]), None, 69, "not a JSON ExecCredential"),
            (self.plugin(interactiveMode="Always"), None, 69, "not a terminal"),
        ):
            with self.subTest(message):
                self.write(user, cluster)
                self.fails(status, message)
        self.fails(64, "no context 'typo'", "--context", "typo")
        self.file.write_text("users:\n- token: secret: x\n")
        self.fails(64, "line 2: invalid YAML")

    def test_a_plugin_runs_again_only_when_its_credential_expires(self):
        self.write(self.plugin(args=["a b"], env=[{"name": "GREETING", "value": "hi"}], provideClusterInfo=True))
        self.env["GREETING"] = "overridden"
        self.credential("credential-1", token="secret", expirationTimestamp="2001-01-01T00:00:00Z")
        self.credential(clientCertificateData=self.cert.read_text(), clientKeyData=self.key.read_text(),
                        expirationTimestamp="2999-01-01T00:00:00.123+02:00")
        self.kube.stale_reads = 1  # one more request with the same credential
        self.plan()
        calls = self.file.with_name("calls").read_text().splitlines()
        argument, variable, info = calls[0].split("|")
        # The check of ZooKeeper's pods logs in and renews that login, and then the plan logs in.
        self.assertEqual((len(calls), argument, variable), (3, "a b", "hi"))
        self.assertEqual(json.loads(info)["spec"]["cluster"]["certificate-authority-data"], inline(self.ca.cert))

    def test_a_roll_survives_a_revoked_token_and_records_its_context_but_no_secret(self):
        self.write(self.plugin())
        for call in (1, 2, 3):  # the check of ZooKeeper's pods, the plan and the roll each log in
            self.credential(f"credential-{call}", token="secret")
        self.credential(token="secret-2")
        self.kube.revoke_before_eviction = "secret-2"
        self.roll()
        self.assertEqual({pod["revision"] for pod in self.kube.pods.values()}, {"broker-2"})
        record = (self.home / "roll.json").read_text()
        self.assertNotIn("secret", record)
        options = json.loads(record)["options"]
        self.assertEqual([options[k] for k in ("kubeconfig", "context", "namespace")], [str(self.file), "test", "ns"])

    @unittest.skipUnless(KUBECTL, "kubectl is neither in the build directory nor on PATH")
    def test_a_file_written_by_kubectl(self):
        for args in (
            ("set-cluster", "k", "--server", self.kube.url, "--certificate-authority", self.ca.cert, "--embed-certs"),
            ("set-credentials", "u", "--client-certificate", self.cert, "--client-key", self.key, "--embed-certs"),
            ("set-context", "c", "--cluster", "k", "--user", "u", "--namespace", "ns"),
            ("use-context", "c"),
        ):
            subprocess.run([KUBECTL, "config", "--kubeconfig", self.file, *args], env=self.env, check=True,
                           capture_output=True)
        self.plan()


if __name__ == "__main__":
    unittest.main()
