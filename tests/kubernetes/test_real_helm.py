"""Helm releases on a real Kubernetes (control_plane.py), with the images of manifests/build-image."""

import concurrent.futures
import json
import subprocess
import unittest

from control_plane import why_not
from helm_case import SMALL, ZONE, HelmCase, host
from host_cluster import run

TIER = "monthly"


@unittest.skipIf(why_not(), why_not())
class Releases(HelmCase):
    def test_two_releases_lose_nothing_in_an_upgrade_and_a_node_drain(self):
        releases = {
            "blue": {"zookeeper": {"image": "localhost/stepdown-zookeeper:test", "resources": SMALL}},
            "green": {"zookeeper": {"connect": "zookeeper:2181/green"}, "racks": {"nodeLabel": ZONE}},
        }
        sizes = {"blue": 6, "green": 3}
        for namespace, values in releases.items():
            self.create_namespace(namespace)
            self.helm("install", namespace, values)
        for namespace, size in sizes.items():
            self.wait_ready(namespace, size)
        self.assertIn("STEPDOWN_BROKER_RACK=zone-a\0", self.in_broker("green", "cat", "/proc/1/environ"))
        self.assertIn(f"STEPDOWN_MEMORY_LIMIT_BYTES={512 << 20}\0", self.in_broker("blue", "cat", "/proc/1/environ"))

        with self.load("blue") as blue, self.load("green") as green:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(self.upgrade, releases, releases.values()))
            self.drain_node()
            for namespace, size in sizes.items():
                self.wait_ready(namespace, size)
            for load in (blue, green):
                load.wait_acked(200)
                totals = load.finish()
                self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)

    def upgrade(self, namespace, values):
        def state():
            uids = {p["metadata"]["uid"] for name, p in self.pods(namespace).items() if "zookeeper" not in name}
            return uids, self.plane.get("secret", "stepdown-gate", "-n", namespace)["data"]

        uids, certificate = state()
        self.helm("upgrade", namespace, {**values, "config": {"num.partitions": 2}, "roll": {"automatic": False}})
        self.assertEqual(state(), (uids, certificate))
        self.roll(namespace)
        self.assertFalse(uids & state()[0])
        for i in range(3):
            stop = json.loads((self.dir / "volumes" / namespace / f"stepdown-{i}" / "last-stop.json").read_text())
            self.assertEqual(stop["verdict"], "drained", stop)

    def drain_node(self):
        """There is one node, so select what one of three would run: a broker per release and a ZooKeeper server."""
        command = self.plane.enter(
            "kubectl",
            "drain",
            "node-1",
            "--delete-emptydir-data",
            "--timeout=300s",
            "--pod-selector",
            "apps.kubernetes.io/pod-index=2",
        )
        r = subprocess.run(command, env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.plane.kubectl("uncordon", "node-1")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertEqual(
            (r.stdout.count("pod/stepdown-2 evicted"), r.stdout.count("pod/stepdown-zookeeper-2 evicted")),
            (2, 1),
            r.stdout,
        )
        for namespace in ("blue", "green"):
            self.assertRegex(
                r.stderr, f'"stepdown-2" -n "{namespace}".*eviction-gate.stepdown.internal" denied the request'
            )

    def test_tls_sasl_and_the_external_listener(self):
        self.create_namespace("secure")
        certificate, key = self.dir / "tls.crt", self.dir / "tls.key"
        run(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-subj",
            "/CN=stepdown",
            "-addext",
            "subjectAltName=DNS:*.stepdown-brokers.secure.svc",
            "-keyout",
            key,
            "-out",
            certificate,
        )
        create = ("-n", "secure", "create", "secret", "generic")
        self.plane.kubectl(
            *create, "tls", f"--from-file={certificate}", f"--from-file={key}", f"--from-file=ca.crt={certificate}"
        )
        self.plane.kubectl(*create, "users", "--from-literal=broker=one $(two)", "--from-literal=billing=three")
        self.plane.kubectl(*create, "admin", "--from-literal=token=four")
        # No load balancer runs here, so the external names are the pods' own.
        values = {
            "zookeeper": {"connect": "zookeeper:2181"},
            "tls": {"secretName": "tls"},
            "sasl": {"secretName": "users"},
            "admin": {"secretName": "admin"},
            "external": {"domain": "stepdown-brokers.secure.svc"},
        }
        self.helm("install", "secure", values)
        self.wait_ready("secure", 3)

        def create_topic(port, password):
            properties = self.dir / "client.properties"
            properties.write_text(
                f"security.protocol=SASL_SSL\nssl.ca.location={certificate}\nsasl.mechanism=SCRAM-SHA-512\n"
                f"sasl.username=billing\nsasl.password={password}\n"
            )
            return self.plane.run(
                self.plane.build / "sidecar" / "cli" / "stepdown",
                "topics",
                "create",
                "--topic",
                f"via-{port}",
                "--partitions",
                3,
                "--replication-factor",
                3,
                "--bootstrap",
                f"{host('secure', 0)}:{port}",
                "--command-config",
                properties,
                check=False,
            )

        for port in (9092, 9094):
            self.assertRegex(create_topic(port, "wrong").stderr, "(?i)authentication")
            r = create_topic(port, "three")
            self.assertEqual(r.returncode, 0, r.stderr)
        slices = self.plane.get(
            "endpointslices", "-n", "secure", "-l", "kubernetes.io/service-name=stepdown-1-external"
        )["items"]
        self.assertEqual(
            [(e["targetRef"]["name"], s["ports"][0]["port"]) for s in slices for e in s["endpoints"]],
            [("stepdown-1", 9094)],
        )

        r = self.helm("upgrade", "secure", {**values, "sasl": {}, "external": {}}, check=False)
        self.assertIn("running brokers use SASL_SSL", r.stderr)
        # A roll completes only if the restarted brokers replicate.
        self.helm("upgrade", "secure", {**values, "config": {"num.partitions": 2}})
        self.helm("upgrade", "secure", {**values, "replicas": 0})


if __name__ == "__main__":
    unittest.main()
