"""`stepdown roll` against a real API server, StatefulSet controller and disruption budget (L9); the kubelet is a fake."""

import shutil
import subprocess
import tempfile
import unittest

import real_kube
from cluster import wait_for
from harness import ClusterCase, Load

NAMESPACE = "streams"
LABELS = {"app.kubernetes.io/name": "broker"}


@unittest.skipIf(real_kube.missing(), f"no API server: {real_kube.missing()}")
class Roll(ClusterCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        directory = tempfile.mkdtemp(prefix="stepdown-kube-")
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.kube = real_kube.RealKube(directory)
        cls.addClassCleanup(cls.kube.down)
        cls.kube.up()

    def apply(self):
        """The StatefulSet, its budget, and a user who may do what docs/operating/kubernetes.md says `stepdown roll` needs."""
        core, apps = f"/api/v1/namespaces/{NAMESPACE}", f"/apis/apps/v1/namespaces/{NAMESPACE}"
        rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{NAMESPACE}"
        self.kube.must("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
        template = {
            "metadata": {"labels": LABELS},
            "spec": {"nodeName": "node-1", "containers": [{"name": "broker", "image": "stepdown:1"}]},
        }
        spec = {"replicas": 3, "serviceName": "broker", "selector": {"matchLabels": LABELS}, "template": template}
        spec |= {"updateStrategy": {"type": "OnDelete"}, "podManagementPolicy": "Parallel"}
        self.kube.must("POST", f"{apps}/statefulsets", {"metadata": {"name": "broker"}, "spec": spec})
        budget = {"metadata": {"name": "broker"}, "spec": {"maxUnavailable": 1, "selector": {"matchLabels": LABELS}}}
        self.kube.must("POST", f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets", budget)
        rules = [
            {"apiGroups": ["apps"], "resources": ["statefulsets"], "verbs": ["get"]},
            {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list"]},
            {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
        ]
        self.kube.must("POST", f"{rbac}/roles", {"metadata": {"name": "roll"}, "rules": rules})
        role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "roll"}
        subject = {"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "roll"}
        self.kube.must("POST", f"{rbac}/rolebindings", {"metadata": {"name": "roll"}, "roleRef": role, "subjects": [subject]})
        kubelet = real_kube.FakeKubelet(self.kube, self.cluster, NAMESPACE)
        self.addCleanup(kubelet.close)
        wait_for("three pods are ready", lambda: self.budget().get("currentHealthy") == 3, interval=0.1)
        return f"{apps}/statefulsets/broker", f"{core}/pods"

    def budget(self):
        return self.kube.must("GET", f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets/broker")["status"]

    def roll(self, *more):
        token, hosts = self.dir / "token", self.dir / "hosts"
        token.write_text("roll")
        hosts.write_text("".join(f"{b.id} broker-{b.id - 1}\n" for b in self.cluster.brokers))
        args = [
            self.cluster.build / "broker" / "cli" / "stepdown", "roll", "--state", self.dir / "roll.json", "--hosts", hosts,
            "--endpoints", self.cluster.endpoints(), "--statefulset", "broker", "--namespace", NAMESPACE,
            "--kube-server", self.kube.url, "--kube-token-file", token, "--kube-ca-file", self.kube.ca, *more,
        ]  # fmt: skip
        return subprocess.run([str(a) for a in args], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180)

    def test_a_new_template_reaches_every_pod_one_after_the_other_and_nothing_is_lost(self):
        self.cluster.create_topic("roll", 12, 3, min_insync_replicas=2)
        statefulset, pods = self.apply()
        r = self.roll()
        self.assertEqual((r.returncode, r.stdout), (0, ""), r.stderr)
        self.assertIn("already", r.stderr)

        image = {"spec": {"template": {"spec": {"containers": [{"name": "broker", "image": "stepdown:2"}]}}}}
        self.kube.must("PATCH", statefulset, image)
        before = {p["metadata"]["uid"] for p in self.kube.must("GET", pods)["items"]}
        with Load(self.cluster, "roll") as load:
            r = self.roll()
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)
        after = self.kube.must("GET", pods)["items"]
        self.assertEqual({p["spec"]["containers"][0]["image"] for p in after}, {"stepdown:2"})
        self.assertFalse(before & {p["metadata"]["uid"] for p in after})


if __name__ == "__main__":
    unittest.main()
