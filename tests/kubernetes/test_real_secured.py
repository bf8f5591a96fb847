"""The three commands of docs/operating/kubernetes.md on three nodes, where no NetworkPolicy is enforced."""

import json
import unittest

import yaml

import cluster as c
import secured_application as application
from existing_unit import commands, first_block
from helm_case import COMMON, ZONE
from release_case import OWN_ZOOKEEPER, ReleaseCase


class Secured(ReleaseCase):
    nodes = 3

    @classmethod
    def import_images(cls):
        super().import_images()
        cls.import_zookeeper()
        for node in ("node-2", "node-3"):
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
        self.write(f"{self.namespace}/values.yaml", self.values | changes)

    def shell(self, script, check=True):
        path = f"{self.plane.build.resolve()}/broker/cli:{self.env['PATH']}"
        return self.plane.run("bash", "-ec", f"cd {self.client.dir}\n{script}".replace("streams", self.namespace),
                              env=self.env | {"PATH": path}, check=check)

    def assert_closed(self):
        zookeeper = "--zookeeper stepdown-zookeeper-0.stepdown-zookeeper.streams.svc:2181"
        for command in (f"topics delete orders {zookeeper}", f"users list {zookeeper}",
                        f"users set x {zookeeper}/below-the-root"):
            self.assertRegex(self.shell(f"echo x | stepdown {command}", check=False).stderr, "no permission|ACL denies")
        self.assertNotEqual(self.shell(f"""printf 'security.protocol=SSL\nssl.ca.location=credentials/cluster/ca.crt' >x
            stepdown consume orders --command-config x --bootstrap {self.client.bootstrap}""", False).returncode, 0)

    def served(self, address):
        return self.shell(f"openssl s_client -connect {address} </dev/null | openssl x509").stdout

    def live(self, script, await_roll):
        self.assertEqual(len(script.splitlines()), 3)
        # The installation was long ago, so that the same commands renew the certificate today.
        self.shell(f"faketime -f -340d {script}")
        self.wait_ready(self.namespace, 6)
        self.shell(f"export STEPDOWN_COMMAND_CONFIG=credentials/client.properties "
                   f"STEPDOWN_BOOTSTRAP={self.client.bootstrap}\n{application.PREPARE}")
        self.assert_closed()
        doctor = self.kubectl("exec", "stepdown-0", "-c", "sidecar", "--", "stepdown", "doctor", "--json").stdout
        self.assertEqual({f["name"]: f["result"] for f in json.loads(doctor)["findings"] if f["result"] != "ok"},
                         {"hook": "unknown"})  # a pod cannot see its own preStop hook
        self.assertIn("immutable", self.shell("stepdown credentials --dir other --namespace streams\n"
                                              "kubectl apply --server-side -f other/secret.yaml", check=False).stderr)
        self.note("installed")

        shared = self.client.dir / "credentials/cluster"
        before, previous = self.uids(), (shared / "tls.crt").read_text()
        with application.writing(self.client.bootstrap, shared / "ca.crt", self.plane.enter()):
            self.save_values(config={"super.users": "User:admin"})  # the chart adds the brokers' user
            await_roll(self.shell(script).stdout)
            self.wait_brokers(3, replacing=before)
            self.assertNotEqual(renewed := (shared / "tls.crt").read_text(), previous)
            c.wait_for("all brokers have the new certificate",
                       lambda: set(map(self.served, self.client.bootstrap.split(","))) == {renewed}, 200, 2)
        self.assert_drained()

    def test_with_helm(self):
        self.live(commands("A secured cluster on Kubernetes")[0], lambda _output: None)

    def test_with_rendered_manifests(self):
        self.live(commands("A secured cluster on Kubernetes")[1],
                  lambda output: self.wait_job(next(word for word in output.split() if "stepdown-roll-" in word)))


if __name__ == "__main__":
    unittest.main()
