"""The secured release of docs/operating/kubernetes.md, on nodes that enforce no NetworkPolicy."""

import json
import re

import yaml

import cluster as c
import manual_page
import secured_application as application
from existing_unit import commands, first_block
from helm_case import COMMON, ZONE
from release_case import OWN_ZOOKEEPER, ReleaseCase

WITH_HELM, WITH_RENDERED_MANIFESTS = commands("A secured cluster on Kubernetes")


class SecuredCase(ReleaseCase):
    nodes = 3

    @classmethod
    def import_images(cls):
        super().import_images()
        cls.import_zookeeper()
        for node in list(cls.plane.nodes)[1:]:
            cls.plane.kubectl("label", "node", node, f"{ZONE}={node}")

    @classmethod
    def start_zookeeper(cls):
        """Each release has its own."""

    def setUp(self):
        super().setUp()
        self.values = yaml.safe_load(first_block("kubernetes.md", "yaml")) | COMMON | OWN_ZOOKEEPER
        self.save_values()
        (self.client.dir / "manifests").symlink_to(c.ROOT / "manifests")

    def save_values(self, **changes):
        self.values |= changes
        self.write(f"{self.namespace}/values.yaml", self.values)

    def shell(self, script, check=True):
        path = f"{self.plane.build.resolve()}/sidecar/cli:{self.env['PATH']}"
        return self.plane.run("bash", "-ec", f"cd {self.client.dir}\n{script}".replace("streams", self.namespace),
                              env=self.env | {"PATH": path}, check=check)

    def assert_closed(self):
        zookeeper = "--zookeeper stepdown-zookeeper-0.stepdown-zookeeper.streams.svc:2181"
        for command in (f"topics delete orders {zookeeper}", f"users list {zookeeper}",
                        f"users set x {zookeeper}/below-the-root"):
            result = self.shell(f"echo x | STEPDOWN_ZOOKEEPER_DIGEST_FILE= stepdown {command}", check=False)
            self.assertRegex(result.stderr, "no permission|ACL denies")
        self.assertNotEqual(self.shell(f"""printf 'security.protocol=SSL\nssl.ca.location=credentials/cluster/ca.crt' >x
            stepdown consume orders --command-config x --bootstrap {self.client.bootstrap}""", False).returncode, 0)

    def served(self, address):
        return self.shell(f"openssl s_client -connect {address} </dev/null | openssl x509").stdout

    def assert_doctor_is_content(self, pod="stepdown-0"):
        doctor = self.kubectl("exec", pod, "-c", "sidecar", "--", "stepdown", "doctor", "--json").stdout
        self.assertEqual({f["name"]: f["result"] for f in json.loads(doctor)["findings"] if f["result"] != "ok"},
                         {"hook": "unknown"}, doctor)  # a pod cannot see its own preStop hook

    def add_application(self):
        """By hand, which works with the chart of any release."""
        self.kubectl("exec", "stepdown-0", "-c", "broker", "--", "bash", "-ec", application.PREPARE)

    def declare_application(self):
        (self.client.dir / "billing.password").write_text(application.PASSWORD)
        self.shell(*commands("Connect clients"))
        blocks = re.findall(r"(?s)```yaml\n(apply:.*?)```", manual_page.read("operating/kubernetes.md"))
        self.save_values(**yaml.safe_load(*blocks))

    def await_application(self):
        c.wait_for("its Job has succeeded, and is gone", lambda: not self.kubectl(
            "get", "jobs", "-l", "app.kubernetes.io/component=apply", "-o", "name").stdout, 400, 1)

    def writing(self):
        ca_file = self.client.dir / "credentials/cluster/ca.crt"
        return application.writing(self.client.bootstrap, ca_file, self.plane.enter())

    def zookeeper_state(self, server):
        output = self.kubectl("exec", f"stepdown-zookeeper-{server}", "--", "bash", "-c",
                              "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && cat <&3").stdout
        return dict(line.split(": ", 1) for line in output.splitlines() if ": " in line)

    def install_long_ago(self, script):
        """So that the same commands renew the certificate today."""
        self.assertEqual(len(script.splitlines()), 3)
        self.declare_application()
        self.shell(f"faketime -f -340d {script}")
        self.await_application()
        self.wait_ready(self.namespace, 6)
        self.assert_closed()
        for pod in self.brokers():
            self.assert_doctor_is_content(pod)
        self.assertIn("immutable", self.shell("stepdown credentials --dir other --namespace streams\n"
                                              "kubectl apply --server-side -f other/secret.yaml", check=False).stderr)
        self.note("installed")

    def change_and_renew(self, script, await_roll=lambda _output: None):
        certificate = self.client.dir / "credentials/cluster/tls.crt"
        before, previous = self.uids(), certificate.read_text()
        self.save_values(config={"super.users": "User:admin"})  # the chart adds User:broker
        await_roll(self.shell(script).stdout)
        self.wait_brokers(3, replacing=before)
        self.assertNotEqual(renewed := certificate.read_text(), previous)
        c.wait_for("all brokers have the new certificate",
                   lambda: set(map(self.served, self.client.bootstrap.split(","))) == {renewed}, 200, 2)
        self.assert_drained()
        self.note("changed a setting and renewed the certificate")
