"""What the tests of the Helm chart on a real Kubernetes (control_plane.py) share."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
from control_plane import NODE_ADDRESS, ControlPlane, Pods
from harness import Load

MANIFESTS = c.ROOT / "manifests"
SMALL = {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"memory": "512Mi"}}
COMMON = {"image": "localhost/stepdown:test", "resources": SMALL}
ONE_NODE = {"antiAffinity": "preferred"}
OPEN = {"insecure": True}
ZONE = "topology.kubernetes.io/zone"


def host(namespace, broker):
    return f"stepdown-{broker}.stepdown-brokers.{namespace}.svc"


@unittest.skipUnless(shutil.which("helm"), "helm is not on PATH: run tests/support/setup kubernetes")
class HelmCase(unittest.TestCase):
    storage_class = ""
    dns_cache_s = 30
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        if not os.environ.get("STEPDOWN_KEEP"):
            cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build(), nodes=cls.nodes, dns_cache_s=cls.dns_cache_s)
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.env = {
            **os.environ,
            "PATH": f"{cls.plane.bin}:{os.environ['PATH']}",
            "KUBECONFIG": str(cls.plane.dir / "admin.conf"),
        }
        cls.import_images()
        cls.start_zookeeper()
        cls.plane.kubectl("label", "node", "node-1", f"{ZONE}=zone-a")

    @classmethod
    def import_images(cls):
        for image in ("stepdown", "stepdown-zookeeper"):
            cls.plane.import_built_image(image)

    @classmethod
    def start_zookeeper(cls):
        """An existing ensemble for the releases without their own, which also saves three JVMs each."""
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

    def create_namespace(self, namespace, brokers=3):
        """With volumes, because this cluster has no provisioner."""
        self.plane.kubectl("create", "namespace", namespace)
        counts = {"stepdown": brokers, "stepdown-zookeeper": 3}
        self.create_volumes(namespace, [f"{name}-{i}" for name, count in counts.items() for i in range(count)])

    def create_volumes(self, namespace, pods, suffix=""):
        volumes = []
        for pod in pods:
            path = self.dir / "volumes" / namespace / f"{pod}{suffix}"
            path.mkdir(parents=True)
            os.chown(path, 10001, 10001)
            volumes.append(
                {
                    "apiVersion": "v1",
                    "kind": "PersistentVolume",
                    "metadata": {"name": f"{namespace}-{pod}{suffix}"},
                    "spec": {
                        "capacity": {"storage": "100Gi"},
                        "accessModes": ["ReadWriteOnce"],
                        "storageClassName": self.storage_class,
                        "hostPath": {"path": str(path)},
                        "claimRef": {"namespace": namespace, "name": f"data-{pod}"},
                    },
                }
            )
        path = self.dir / f"volumes-{namespace}.json"
        path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": volumes}))
        self.plane.kubectl("apply", "-f", path)

    def helm(self, subcommand, namespace, values, check=True):
        path = self.dir / f"values-{namespace}.json"
        path.write_text(json.dumps(COMMON | ONE_NODE | OPEN | values))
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
