"""`stepdown roll` against a real API server, StatefulSet controller and disruption budget (L9); the kubelet is a fake."""

import subprocess
import tempfile
import unittest

from cluster import SUPPORT, find_build, wait_for
from control_plane import SERVER, ControlPlane, why_not
from harness import ClusterCase, Load
from host_cluster import run
from kafka_pods import Api, Background, network_of

TIER = "monthly"
NAMESPACE = "streams"
LABELS = {"app.kubernetes.io/name": "broker"}
PODS = f"/api/v1/namespaces/{NAMESPACE}/pods"
# The pod garbage collector would delete the pods, because their node does not exist.
CONTROLLERS = "statefulset-controller,disruption-controller,serviceaccount-controller"


@unittest.skipIf(why_not(images=False), why_not(images=False))
class Roll(ClusterCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="stepdown-kube-"))
        cls.plane = ControlPlane(directory, find_build(), nodes=0, controllers=CONTROLLERS)
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.enterClassContext(network_of(cls.plane))
        cls.api = Api(cls.plane)
        super().setUpClass()

    def must(self, method, path, body=None):
        response = self.api.call(method, path, body)
        self.assertTrue(response.ok, f"{method} {path}: {response.message}")
        return response.body

    def play_kubelet(self):
        """Pod broker-N is broker N+1. It is ready while that is in sync, and its deletion waits for the stop."""
        for pod in self.must("GET", PODS)["items"]:
            name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
            broker = self.cluster[int(name.removeprefix("broker-")) + 1]
            if "deletionTimestamp" in pod["metadata"]:
                run(SUPPORT / "service", "--dir", self.cluster.dir, "stop", broker.id)
                self.api.call("DELETE", f"{PODS}/{name}", {"preconditions": {"uid": uid}, "gracePeriodSeconds": 0})
                continue
            if not broker.running():
                broker.start()
            ready = "True" if (broker.try_get("/v1/broker") or {}).get("in_sync") else "False"
            conditions = [{"type": "Ready", "status": ready}, {"type": "PodScheduled", "status": "True"}]
            pod["status"] |= {"phase": "Running", "podIP": "10.0.0.1", "conditions": conditions}
            self.api.call("PUT", f"{PODS}/{name}/status", pod)  # the next call retries after a conflict

    def apply(self):
        """The StatefulSet, its budget, and a user who may do what docs/reference/chart.md says `stepdown roll` needs."""
        core, apps = f"/api/v1/namespaces/{NAMESPACE}", f"/apis/apps/v1/namespaces/{NAMESPACE}"
        rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{NAMESPACE}"
        self.must("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
        template = {
            "metadata": {"labels": LABELS},
            "spec": {"nodeName": "node-1", "containers": [{"name": "broker", "image": "stepdown:1"}]},
        }
        spec = {"replicas": 3, "serviceName": "broker", "selector": {"matchLabels": LABELS}, "template": template}
        spec |= {"updateStrategy": {"type": "OnDelete"}, "podManagementPolicy": "Parallel"}
        self.must("POST", f"{apps}/statefulsets", {"metadata": {"name": "broker"}, "spec": spec})
        budget = {"metadata": {"name": "broker"}, "spec": {"maxUnavailable": 1, "selector": {"matchLabels": LABELS}}}
        self.must("POST", f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets", budget)
        rules = [
            {"apiGroups": ["apps"], "resources": ["statefulsets"], "verbs": ["get"]},
            {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list"]},
            {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
        ]
        self.must("POST", f"{rbac}/roles", {"metadata": {"name": "roll"}, "rules": rules})
        role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "roll"}
        self.must("POST", f"{core}/serviceaccounts", {"metadata": {"name": "roll"}})
        subject = {"kind": "ServiceAccount", "name": "roll", "namespace": NAMESPACE}
        self.must("POST", f"{rbac}/rolebindings", {"metadata": {"name": "roll"}, "roleRef": role, "subjects": [subject]})
        self.enterContext(Background(self.play_kubelet))
        wait_for("three pods are ready", lambda: self.budget().get("currentHealthy") == 3, interval=0.1)

    def budget(self):
        return self.must("GET", f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets/broker")["status"]

    def roll(self, *more):
        token, hosts = self.dir / "token", self.dir / "hosts"
        token.write_text(self.plane.kubectl("-n", NAMESPACE, "create", "token", "roll").stdout)
        hosts.write_text("".join(f"{b.id} broker-{b.id - 1}\n" for b in self.cluster.brokers))
        args = [
            self.cluster.build / "sidecar" / "cli" / "stepdown", "roll", "--state", self.dir / "roll.json", "--hosts", hosts,
            "--endpoints", self.cluster.endpoints(), "--statefulset", "broker", "--namespace", NAMESPACE,
            "--kube-server", SERVER, "--kube-token-file", token, "--kube-ca-file", self.plane.dir / "certs/apiserver.crt", *more,
        ]  # fmt: skip
        return subprocess.run([str(a) for a in args], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180)

    def test_a_new_template_reaches_every_pod_one_after_the_other_and_nothing_is_lost(self):
        self.cluster.create_topic("roll", 12, 3, min_insync_replicas=2)
        self.apply()
        r = self.roll()
        self.assertEqual((r.returncode, r.stdout), (0, ""), r.stderr)
        self.assertIn("already", r.stderr)

        self.plane.kubectl("-n", NAMESPACE, "set", "image", "statefulset/broker", "broker=stepdown:2")
        before = {p["metadata"]["uid"] for p in self.must("GET", PODS)["items"]}
        with Load(self.cluster, "roll") as load:
            r = self.roll()
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)
        after = self.must("GET", PODS)["items"]
        self.assertEqual({p["spec"]["containers"][0]["image"] for p in after}, {"stepdown:2"})
        self.assertFalse(before & {p["metadata"]["uid"] for p in after})


if __name__ == "__main__":
    unittest.main()
