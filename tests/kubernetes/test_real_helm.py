"""Helm releases on a real Kubernetes (control_plane.py), with the images of manifests/build-image."""

import concurrent.futures
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
from control_plane import NODE_ADDRESS, ControlPlane, Pods, why_not
from harness import Load
from host_cluster import run

MANIFESTS = c.ROOT / "manifests"
SMALL = {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"memory": "512Mi"}}
COMMON = {"image": "localhost/stepdown:test", "resources": SMALL}
ZONE = "topology.kubernetes.io/zone"


def host(namespace, broker):
    return f"stepdown-{broker}.stepdown-brokers.{namespace}.svc"


@unittest.skipIf(why_not(), why_not())
@unittest.skipUnless(shutil.which("helm"), "helm is not on PATH: run tests/support/setup kubernetes")
class Releases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        if not os.environ.get("STEPDOWN_KEEP"):
            cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build())
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.env = {
            **os.environ,
            "PATH": f"{cls.plane.bin}:{os.environ['PATH']}",
            "KUBECONFIG": str(cls.plane.dir / "admin.conf"),
        }
        for image in ("stepdown", "stepdown-zookeeper"):
            cls.plane.import_built_image(image)
        # An existing ensemble for the releases without their own, which also saves three JVMs each.
        cls.plane.run(
            c.SUPPORT / "zookeeper",
            "start",
            "--dir",
            cls.dir / "zk",
            "--host",
            NODE_ADDRESS,
            "--port",
            2181,
            "--no-sync",
        )
        cls.plane.kubectl("label", "node", "node-1", f"{ZONE}=zone-a")

    def create_namespace(self, namespace):
        """With volumes, because this cluster has no provisioner."""
        self.plane.kubectl("create", "namespace", namespace)
        volumes = []
        for pod in (f"{name}-{i}" for name in ("stepdown", "stepdown-zookeeper") for i in range(3)):
            path = self.dir / "volumes" / namespace / pod
            path.mkdir(parents=True)
            os.chown(path, 10001, 10001)
            volumes.append(
                {
                    "apiVersion": "v1",
                    "kind": "PersistentVolume",
                    "metadata": {"name": f"{namespace}-{pod}"},
                    "spec": {
                        "capacity": {"storage": "100Gi"},
                        "accessModes": ["ReadWriteOnce"],
                        "hostPath": {"path": str(path)},
                        "claimRef": {"namespace": namespace, "name": f"data-{pod}"},
                    },
                }
            )
        (self.dir / "volumes.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": volumes}))
        self.plane.kubectl("apply", "-f", self.dir / "volumes.json")

    def helm(self, subcommand, namespace, values, check=True):
        path = self.dir / f"values-{namespace}.json"
        path.write_text(json.dumps({**COMMON, **values}))
        return self.plane.run(
            "helm",
            subcommand,
            "stepdown",
            MANIFESTS / "helm" / "stepdown",
            "--namespace",
            namespace,
            "--values",
            path,
            env=self.env,
            check=check,
        )

    def pods(self, namespace):
        return {p["metadata"]["name"]: p for p in (self.plane.get("pods", "-n", namespace) or {"items": []})["items"]}

    def wait_ready(self, namespace, count):
        def ready(pod):
            return "deletionTimestamp" not in pod["metadata"] and any(
                x["type"] == "Ready" and x["status"] == "True" for x in pod["status"].get("conditions", [])
            )

        try:
            c.wait_for(
                f"{count} pods are ready in {namespace}",
                lambda: sum(map(ready, self.pods(namespace).values())) == count,
                300,
                1,
            )
        except c.ClusterError:
            for args in (
                ("get", "pods"),
                ("get", "events"),
                ("logs", "stepdown-0", "--all-containers", "--ignore-errors"),
            ):
                print(self.plane.kubectl("-n", namespace, *args, check=False).stdout[-4000:])
            raise

    def roll(self, namespace):
        r = subprocess.run(
            self.plane.enter(MANIFESTS / "roll", namespace),
            env=self.env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=900,
            check=False,
        )
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    def in_broker(self, namespace, *command):
        return self.plane.kubectl("-n", namespace, "exec", "stepdown-0", "-c", "broker", "--", *command).stdout

    def load(self, namespace):
        self.in_broker(
            namespace, "stepdown", "topics", "create", "--topic", "orders", "--partitions", 6, "--replication-factor", 3
        )
        return Load(
            Pods(self.plane, self.dir / namespace, [host(namespace, i) for i in range(3)]), "orders", 6, rate=200
        )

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
        self.helm("upgrade", namespace, {**values, "config": {"num.partitions": 2}})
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
        # No load balancer runs here, so the external names are the pods' own.
        values = {
            "zookeeper": {"connect": "zookeeper:2181"},
            "tls": {"secretName": "tls"},
            "sasl": {"secretName": "users"},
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
                self.plane.build / "broker" / "cli" / "stepdown",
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

        r = self.helm("upgrade", "secure", {**values, "sasl": {}}, check=False)
        self.assertIn("running brokers use SASL_SSL", r.stderr)
        # A roll completes only if the restarted brokers replicate.
        self.helm("upgrade", "secure", {**values, "config": {"num.partitions": 2}})
        self.roll("secure")
        self.helm("upgrade", "secure", {**values, "replicas": 0})


if __name__ == "__main__":
    unittest.main()
