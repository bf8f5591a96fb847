"""The chart and the manifests in a namespace that enforces Pod Security "restricted", on a real Kubernetes.

OpenShift itself is not here. Its admission is imitated by setting the IDs that it would assign.
"""

import json
import os
import shutil
import tempfile
import unittest
from pathlib import Path

import yaml

import cluster as c
from control_plane import NODE_ADDRESS, ControlPlane, why_not
from host_cluster import run
from test_chart import EVERYTHING, template

TIER = "monthly"
MANIFESTS = c.ROOT / "manifests"
NO_IDS = dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"))
ASSIGNED_ID = 1000680000
# What a user has. It is restricted already, so any violation is the component's.
KAFKA = {
    "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "kafka", "labels": {"stepdown/kafka": "true"}},
    "spec": {"template": {"spec": {"containers": [{"name": "kafka", "image": "kafka", "securityContext": {
        "runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"}}}]}}},
}


def pods_in(text):
    """The pod of each workload, as its controller would create it."""
    pods = []
    for d in yaml.safe_load_all(text):
        if d and d["kind"] in ("StatefulSet", "Deployment", "Job"):
            spec = d["spec"]["template"]["spec"]
            spec.setdefault("volumes", []).extend(
                {"name": claim["metadata"]["name"], "persistentVolumeClaim": {"claimName": "any"}}
                for claim in d["spec"].get("volumeClaimTemplates", ()))
            spec.pop("serviceAccountName", None)
            pods.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": d["metadata"]["name"]}, "spec": spec})
    return pods


@unittest.skipIf(why_not(), why_not())
@unittest.skipUnless(shutil.which("helm"), "helm is not on PATH: run tests/support/setup kubernetes")
class Restricted(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build())
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.plane.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
        c.wait_for("the default account exists", lambda: cls.plane.get("serviceaccount", "default"))

    def submit(self, verb, objects, *options, check=True):
        path = self.dir / "objects.json"
        path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        return self.plane.kubectl(verb, "-f", path, *options, check=check)

    def chart(self, values):
        r = template(values)
        self.assertEqual(r.returncode, 0, r.stderr)
        return r.stdout

    def kustomize(self, resource, *components):
        directory = Path(tempfile.mkdtemp(dir=self.dir))
        (directory / "manifests").symlink_to(MANIFESTS)
        (directory / "kafka.yaml").write_text(json.dumps(KAFKA))
        (directory / "kustomization.yaml").write_text(json.dumps(
            {"resources": [resource], "components": [f"manifests/components/{name}" for name in components]}))
        return run(self.plane.bin / "kubectl", "kustomize", directory).stdout

    def variants(self, assigned):
        extra = ["assigned-user"] if assigned else []
        yield "chart", self.chart(EVERYTHING | ({"podSecurityContext": NO_IDS} if assigned else {}))
        yield "kafka", self.kustomize("kafka.yaml", "kafka", *extra)
        for overlay in (MANIFESTS / "overlays").iterdir():
            yield overlay.name, self.kustomize(f"manifests/overlays/{overlay.name}", *extra)

    def test_the_api_server_admits_every_pod_with_and_without_fixed_ids(self):
        for assigned in (False, True):
            for name, text in self.variants(assigned):
                with self.subTest(name, assigned=assigned):
                    pods = pods_in(text)
                    self.assertEqual(any(f'"{key}"' in json.dumps(pods) for key in NO_IDS), not assigned)
                    r = self.submit("create", pods, "--dry-run=server", check=False)
                    self.assertEqual((r.returncode, r.stdout.count("created")), (0, len(pods)), r.stderr)

    def test_the_api_server_rejects_a_root_user(self):
        pods = pods_in(self.chart(EVERYTHING | {"podSecurityContext": {"runAsUser": 0}}))
        self.assertIn("violates PodSecurity", self.submit("create", pods, "--dry-run=server", check=False).stderr)

    def test_a_release_with_sasl_and_a_new_chroot_starts_and_stops_under_an_assigned_id(self):
        self.plane.import_built_image("stepdown")
        self.plane.run(c.SUPPORT / "zookeeper", "start", "--dir", self.dir / "zk", "--host", NODE_ADDRESS,
                       "--port", 2181, "--no-sync")
        volume = self.dir / "volume"
        volume.mkdir()
        os.chown(volume, 0, ASSIGNED_ID)  # the kubelet does this for fsGroup, but not on a hostPath
        volume.chmod(0o2770)
        self.plane.kubectl("create", "secret", "generic", "users", "--from-literal=broker=secret")
        self.plane.kubectl("create", "secret", "generic", "admin", "--from-literal=token=secret")
        release = self.chart({
            "image": "localhost/stepdown:test", "replicas": 1, "admin": {"secretName": "admin"},
            "evictionGate": {"enabled": False},
            "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}},
            "config": {"default.replication.factor": 1, "min.insync.replicas": 1},
            "zookeeper": {"connect": f"{NODE_ADDRESS}:2181/clusters/new"}, "sasl": {"secretName": "users"},
            "podSecurityContext": {"runAsUser": ASSIGNED_ID, "runAsGroup": None, "fsGroup": ASSIGNED_ID}})
        self.submit("apply", [*filter(None, yaml.safe_load_all(release)), {
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "data"},
            "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"],
                     "hostPath": {"path": str(volume)},
                     "claimRef": {"namespace": "default", "name": "data-stepdown-0"}}}])
        r = self.plane.kubectl("wait", "statefulset/stepdown", "--for=jsonpath={.status.readyReplicas}=1",
                               "--timeout=240s", check=False, timeout=300)
        self.assertEqual(r.returncode, 0, self.plane.kubectl("describe", "pod,statefulset").stdout)

        self.plane.kubectl("scale", "statefulset/stepdown", "--replicas=0")
        c.wait_for("the pod is deleted", lambda: "stepdown-0" not in self.plane.kubectl("get", "pods").stdout, 180, 1)
        record = volume / "last-stop.json"
        self.assertEqual((record.stat().st_uid, json.loads(record.read_text())["unprotected"]), (ASSIGNED_ID, None))


if __name__ == "__main__":
    unittest.main()
