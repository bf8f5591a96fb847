"""Where the real scheduler puts the chart's pods. The nodes are fakes, which are objects without a kubelet."""

import collections
import itertools
import json
import shutil
import tempfile
import unittest
from pathlib import Path

import yaml

import cluster as c
import release
from control_plane import ControlPlane, why_not
from helm_case import OPEN, ZONE
from kafka_pods import Api, network_of
from test_chart import CHART, template

TIER = "monthly"
HOST = "kubernetes.io/hostname"
SERVERS = [f"stepdown-zookeeper-{i}" for i in range(3)]
CORDONED = {"unschedulable": True, "taints": [{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}]}
CONTROLLERS = "serviceaccount-controller"  # the test stands in for the StatefulSets' controller


def pod_templates(**values):
    rendered = template({"image": "x", "zookeeper": {"image": "z"}} | OPEN | values).stdout
    return {d["metadata"]["name"]: d["spec"]["template"]
            for d in yaml.safe_load_all(rendered) if d and d["kind"] == "StatefulSet"}


class Site:
    """A namespace with nodes of its own. Pods are placed one at a time, so that each case repeats exactly."""

    numbers = itertools.count()

    def __init__(self, api, specs, is_zonal):
        self.api, self.specs, self.is_zonal = api, specs, is_zonal
        self.name, self.zones, self.places, self.volumes = f"site-{next(self.numbers)}", {}, {}, {}
        self.post("namespaces", {"metadata": {"name": self.name}})
        self.post(f"namespaces/{self.name}/serviceaccounts", {"metadata": {"name": "pods"}})

    def post(self, path, body):
        response = self.api.call("POST", f"/api/v1/{path}", body)
        assert response.ok, response.message

    def change_node(self, node, spec):
        """Returns when the scheduler knows of it, which a pod that needs the node's new label proves."""
        current, version = self.api.call("GET", f"/api/v1/nodes/{node}").body, f"v{next(self.numbers)}"
        current["metadata"]["labels"]["version"] = version
        response = self.api.call("PUT", f"/api/v1/nodes/{node}", current | {"spec": spec})
        assert response.ok, response.message
        self.probe({"version": version})

    def probe(self, node_selector):
        """Returns when the scheduler has seen every earlier change of a pod."""
        pod = f"probe-{next(self.numbers)}"
        self.create(pod, {}, {"nodeSelector": node_selector, "tolerations": [{"operator": "Exists"}]})
        self.await_node(pod)

    def add_node(self, zone, taints=()):
        node = f"{self.name}-node-{len(self.zones)}"
        self.zones[node] = zone
        self.post("nodes", {"metadata": {"name": node, "labels": {HOST: node, ZONE: zone, "site": self.name}},
                            "status": {"capacity": {"cpu": "16", "memory": "64Gi", "pods": "110"}}})
        self.change_node(node, {"taints": list(taints)})  # it begins as not ready
        return node

    def delete(self, pod):
        self.api.call("DELETE", f"/api/v1/namespaces/{self.name}/pods/{pod}?gracePeriodSeconds=0")
        return self.places.pop(pod)

    def create(self, pod, labels, spec):
        defaults = {"serviceAccountName": "pods", "containers": [{"name": "main", "image": "x"}]}
        metadata = {"name": pod, "labels": labels}
        self.post(f"namespaces/{self.name}/pods", {"metadata": metadata, "spec": defaults | spec})

    def await_node(self, pod, may_run=True):
        """The scheduler may not know a volume yet, so a pod that may run is awaited until it does."""
        def verdict():
            body = self.api.call("GET", f"/api/v1/namespaces/{self.name}/pods/{pod}").body
            is_rejected = not may_run and "Unschedulable" in str(body["status"])
            return body if "nodeName" in body["spec"] or is_rejected else None

        return c.wait_for(f"the scheduler has placed {pod}", verdict, 60, 0.01)["spec"].get("nodeName")

    def tie_volume(self, pod):
        """As a provisioner does once the pod has a node."""
        name, self.volumes[pod] = f"{self.name}-{pod}", self.zones[self.places[pod]]
        terms = [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": [self.volumes[pod]]}]}]
        common = {"accessModes": ["ReadWriteOnce"]}
        self.post("persistentvolumes", {"metadata": {"name": name}, "spec": common | {
            "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/unused"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}})
        self.post(f"namespaces/{self.name}/persistentvolumeclaims", {
            "metadata": {"name": pod, "annotations": {"pv.kubernetes.io/bind-completed": "yes"}},
            "spec": common | {"volumeName": name, "resources": {"requests": {"storage": "1Gi"}}}})

    def start(self, pod, may_run):
        source = self.specs[pod.rpartition("-")[0]]
        spec = {key: source["spec"][key] for key in ("affinity", "topologySpreadConstraints")}
        spec["nodeSelector"] = {"site": self.name}
        spec["containers"] = [{"name": "main", "image": "x", "resources": source["spec"]["containers"][0]["resources"]}]
        if pod in self.volumes:
            spec["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": pod}}]
        self.create(pod, source["metadata"]["labels"], spec)
        self.places[pod] = self.await_node(pod, may_run)
        if not self.places[pod]:  # it would race with later pods for the next free node
            self.places[pod] = self.delete(pod)
            self.probe({})
        elif self.is_zonal and pod not in self.volumes:
            self.tie_volume(pod)
        return self.places[pod]

    def peers(self, pod):
        """How many other pods of its StatefulSet each node has."""
        return collections.Counter(node for name, node in self.places.items()
                                   if node and ("zookeeper" in name) == ("zookeeper" in pod))


@unittest.skipIf(why_not(images=False) or not shutil.which("helm"), why_not(images=False) or "helm is not on PATH")
class Placement(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="stepdown-test-")))
        plane = ControlPlane(directory / "k", c.find_build(), nodes=0, controllers=CONTROLLERS)
        cls.addClassCleanup(plane.down)
        plane.up()
        cls.enterClassContext(network_of(plane))
        cls.plane, cls.api = plane, Api(plane)

    def start(self, pod):
        """A pod runs wherever its volume allows, and shares a node only if it may and has no other."""
        site = self.site
        reachable = {node for node in self.usable if site.volumes.get(pod, site.zones[node]) == site.zones[node]}
        free = reachable - set(site.peers(pod))
        allowed = free if self.choice == "required" else free or reachable
        if free and self.choice == "preferred" and max(site.peers(pod).values(), default=0) > 1:
            # Once pods share a node, the scheduler may prefer a zone with fewer pods to a free node.
            zones = collections.Counter(site.zones[node] for node in site.peers(pod).elements())
            fewest = min(zones[site.zones[node]] for node in allowed)
            allowed |= {node for node in reachable if zones[site.zones[node]] < fewest}
        self.assertIn(site.start(pod, bool(allowed)), allowed or {None}, f"{pod} among {site.places}")

    def restart(self, pods):
        for pod in pods:
            self.site.delete(pod)
            self.start(pod)

    def pods_on(self, node):
        return [pod for pod, place in self.site.places.items() if place == node]

    def take_away(self, node, spec):
        self.site.change_node(node, spec)
        self.usable.remove(node)
        self.restart(self.pods_on(node))

    def offer(self, node):
        self.usable.add(node)
        self.restart(self.pods_on(None))

    def live(self, nodes, brokers):
        site = self.site
        self.usable = {site.add_node(zone) for zone in "abca"[:nodes]}
        site.add_node("d", [{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}])
        for pod in (*SERVERS, *(f"stepdown-{i}" for i in range(brokers))):
            self.start(pod)
        drained = min(self.usable)
        self.take_away(drained, CORDONED)
        site.change_node(drained, {})
        self.offer(drained)
        self.offer(site.add_node("b"))
        self.restart(list(site.places))  # a roll
        self.start(f"stepdown-{brokers}")
        site.delete(f"stepdown-{brokers}")
        self.take_away(drained, {"taints": [{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]})
        self.offer(site.add_node(site.zones[drained]))

    def run_table(self, choice, **values):
        specs = pod_templates(**values)
        for nodes, brokers, is_zonal in itertools.product((1, 2, 3, 4), (3, 4, 5, 6), (False, True)):
            with self.subTest(nodes=nodes, brokers=brokers, is_zonal=is_zonal):
                self.choice, self.site = choice, Site(self.api, specs, is_zonal)
                try:
                    self.live(nodes, brokers)
                finally:
                    self.api.call("DELETE", f"/api/v1/namespaces/{self.site.name}/pods?gracePeriodSeconds=0")
                    self.api.call("DELETE", f"/api/v1/nodes?labelSelector=site={self.site.name}")

    def test_by_default_no_pod_shares_a_node_or_leaves_a_free_one_unused(self):
        self.run_table("required")

    def helm(self, site, subcommand, chart, *options, **values):
        path = self.plane.dir / "values.json"
        path.write_text(json.dumps({"image": "x", "zookeeper": {"image": "z"}} | values))
        return self.plane.run("helm", subcommand, "stepdown", chart, "--kubeconfig", self.plane.dir / "admin.conf",
                              "--namespace", site.name, "--values", path, *options, check=False)

    def install_last_release(self, site, **values):
        """With the changelog's first step of an upgrade."""
        r = self.helm(site, "install", release.build(release.LAST).parent / "manifests/helm/stepdown", **values)
        self.assertEqual(r.returncode, 0, r.stderr)
        self.plane.kubectl("-n", site.name, "patch", "statefulset", "stepdown-zookeeper", "-p",
                           json.dumps({"spec": {"updateStrategy": {"rollingUpdate": None}}}))

    def test_an_upgrade_that_could_strand_a_pod_names_the_value_to_set(self):
        def rejection(*options, **values):
            r = self.helm(site, "upgrade", CHART, "--dry-run=server", *options, **OPEN, **values)
            return r.stderr if r.returncode else None

        site = Site(self.api, pod_templates(antiAffinity="preferred"), is_zonal=False)
        self.install_last_release(site)
        for zone in "abc":
            site.add_node(zone)
        for pod in (*SERVERS, "stepdown-0", "stepdown-1", "stepdown-2"):
            site.start(pod, may_run=True)
        self.assertEqual((rejection(), rejection("--reuse-values")), (None, None))

        site.start("stepdown-3", may_run=True)
        for options in ((), ("--reuse-values",)):
            self.assertRegex(rejection(*options, replicas=4), "stepdown-3 share the node .* set antiAffinity=preferred")
        self.assertEqual((rejection(replicas=4, antiAffinity="preferred"), rejection(replicas=3)), (None, None))

        site.change_node(site.delete(SERVERS[0]), CORDONED)
        site.start(SERVERS[0], may_run=True)
        self.assertIn("set zookeeper.antiAffinity=preferred", rejection())
        self.assertIsNone(rejection(zookeeper={"image": "z", "antiAffinity": "preferred"}))

    def test_a_reused_min_nodes_and_an_open_cluster_are_rejected(self):
        site = Site(self.api, {}, is_zonal=False)
        self.install_last_release(site, minNodes=3)
        upgrade = (site, "upgrade", CHART, "--dry-run=server")
        self.assertIn("replaced by antiAffinity", self.helm(*upgrade, "--reuse-values").stderr)
        self.assertIn("insecure=true", self.helm(*upgrade).stderr)
        accepted = self.helm(*upgrade, **OPEN)
        self.assertEqual(accepted.returncode, 0, accepted.stderr)

    def test_preferred_leaves_no_pod_pending_and_uses_the_free_nodes(self):
        self.run_table("preferred", antiAffinity="preferred")


if __name__ == "__main__":
    unittest.main()
