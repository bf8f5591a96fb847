"""The manifests in a real Kubernetes: API server, controllers, scheduler, kubelet and containerd (control_plane.py)."""

import json
import os
import shutil
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

import yaml

import cluster as c
from control_plane import NODE_ADDRESS, ControlPlane, Pods, why_not
from harness import Load
from kubelet_runner import find

TIER = "monthly"
MANIFESTS = c.ROOT / "manifests"
LABELS = "app.kubernetes.io/component=broker"


@unittest.skipIf(why_not(), why_not())
class Real(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.plane = ControlPlane(cls.dir / "k", c.find_build())
        try:
            cls.plane.up()
            cls.pods = Pods(cls.plane, cls.dir, [f"stepdown-{i}.stepdown-brokers.default.svc.cluster.local" for i in range(3)])
            cls.plane.run(c.SUPPORT / "zookeeper", "start", "--dir", cls.dir / "zk", "--host", NODE_ADDRESS, "--port", 2181, "--no-sync")
            cls.plane.import_built_image("stepdown")
            cls.apply()
            cls.wait_ready()
            for topic in ("orders", "evictions"):
                cls.client("topics", "create", "--topic", topic, "--partitions", 12, "--replication-factor", 3, "--bootstrap", cls.pods.bootstrap)
        except BaseException:
            cls.explain()
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.plane.down()
        if os.environ.get("STEPDOWN_KEEP"):
            print(f"kept: {cls.dir}")
        else:
            shutil.rmtree(cls.dir, ignore_errors=True)

    @classmethod
    def explain(cls):
        for args in (("get", "pods", "-o", "wide"), ("get", "events", "--sort-by=.lastTimestamp"), ("logs", "stepdown-0", "--all-containers", "--tail=20")):
            r = cls.plane.kubectl(*args, check=False)
            print(r.stdout[-4000:], r.stderr[-1000:])

    @classmethod
    def apply(cls):
        """As a user does: the overlay, an image of one's own, the gate's certificate, and volumes, which no provisioner makes here."""
        text = (MANIFESTS / "rendered" / "eviction-gate.yaml").read_text().replace("image: stepdown\n", "image: localhost/stepdown:test\n")
        documents = list(yaml.safe_load_all(text))
        affinity = find(documents, "StatefulSet", "stepdown")["spec"]["template"]["spec"]["affinity"]
        del affinity["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]  # there is one node
        (cls.dir / "stepdown.yaml").write_text(yaml.safe_dump_all(documents))
        for i in range(3):
            path = cls.dir / "volumes" / str(i)
            path.mkdir(parents=True)
            os.chown(path, 10001, 10001)
            volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"v{i}"}, "spec": {
                "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": str(path)},
                "claimRef": {"namespace": "default", "name": f"data-stepdown-{i}"}}}
            cls.apply_text(json.dumps(volume))
        for folder in (cls.dir, cls.dir / "volumes"):
            folder.chmod(0o755)
        cls.plane.kubectl("label", "namespace", "default", "stepdown/eviction-gate=enabled")
        cls.plane.kubectl("apply", "-f", cls.dir / "stepdown.yaml")
        cls.script("gate-certificate", "default")

    @classmethod
    def script(cls, name, *args):
        env = {**os.environ, "PATH": f"{cls.plane.bin}:{os.environ['PATH']}", "KUBECONFIG": str(cls.plane.dir / "admin.conf")}
        cls.plane.run(MANIFESTS / name, *args, env=env)

    @classmethod
    def apply_text(cls, text):
        path = cls.dir / "object.json"
        path.write_text(text)
        cls.plane.kubectl("apply", "-f", path)

    @classmethod
    def brokers(cls):
        return {p["metadata"]["name"]: p for p in (cls.plane.get("pods", "-l", LABELS) or {"items": []})["items"]}

    @classmethod
    def ready(cls):
        return [
            name for name, p in cls.brokers().items()
            if "deletionTimestamp" not in p["metadata"] and any(x["type"] == "Ready" and x["status"] == "True" for x in p["status"].get("conditions", []))
        ]

    @classmethod
    def wait_ready(cls, timeout=120):
        c.wait_for("all brokers are ready", lambda: len(cls.ready()) == 3, timeout, 0.5)

    @classmethod
    def client(cls, *args, check=True):
        return cls.plane.run(cls.plane.build / "sidecar" / "cli" / "stepdown", *args, check=check)

    def setUp(self):
        self.plane.kubectl("uncordon", "node-1")
        self.wait_ready()

    def last_stop(self, i):
        return json.loads((self.dir / "volumes" / str(i) / "last-stop.json").read_text())

    def events(self, pod):
        return [e["reason"] for e in self.plane.get("events")["items"] if e["involvedObject"]["name"] == pod]

    def assert_nothing_lost(self, load):
        totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), f"{totals}\n{load.log_file.read_text()[-2000:]}")
        self.assertGreater(totals["acked"], 0)

    def test_the_hook_drains_before_sigterm(self):
        log = self.dir / "broker.log"
        with open(log, "wb") as f:
            follow = subprocess.Popen(self.plane.enter(self.plane.bin / "kubectl", "--kubeconfig", self.plane.dir / "admin.conf", "logs", "-f", "stepdown-1", "-c", "broker"), stdout=f, stderr=f)
        c.wait_for("its log is followed", lambda: log.stat().st_size > 0, 20)
        self.plane.kubectl("delete", "pod", "stepdown-1")
        follow.wait(30)
        last = self.last_stop(1)
        self.assertEqual((last["verdict"], last["remaining"], last["reason"]), ("drained", 0, "pod termination"), last)
        self.assertIn("server-stop", log.read_text())
        told = next(json.loads(line) for line in log.read_text().splitlines() if '"event":"server-stop"' in line)
        self.assertLess(last["ended_at"], told["time"])
        seen = self.events("stepdown-1")
        self.assertIn("DrainStarted", seen)
        self.assertIn("Drained", seen)
        self.assertNotIn("FailedPreStopHook", seen)

    def test_a_rollout_loses_nothing(self):
        with Load(self.pods, "orders", 12) as load:
            before = {name: p["metadata"]["uid"] for name, p in self.brokers().items()}
            self.plane.kubectl("rollout", "restart", "statefulset/stepdown")
            self.script("roll", "default")
            after = {name: p["metadata"]["uid"] for name, p in self.brokers().items()}
            self.assertFalse(set(before.values()) & set(after.values()))
            load.wait_acked(500)
            self.assert_nothing_lost(load)
        for i in range(3):
            self.assertEqual(self.last_stop(i)["verdict"], "drained")

    def test_kubectl_drain_waits_on_the_gate_and_ends_by_itself(self):
        c.wait_for("broker 2 leads something", lambda: self.leaders(2), 60, 0.5)
        r = self.plane.kubectl(
            "drain", "node-1", "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=120s", "--pod-selector", "statefulset.kubernetes.io/pod-name=stepdown-2",
            check=False,
        )
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertRegex(r.stderr, r'eviction-gate\.stepdown\.internal" denied the request: .*(leader partitions? remain|leaving the ISRs)')
        self.assertIn("pod/stepdown-2 evicted", r.stdout)

    def leaders(self, broker):
        r = self.client("cluster", "--json", "--endpoints", f"http://stepdown-{broker}.stepdown-brokers.default.svc.cluster.local:9644", check=False)
        return next((b["leaders"] for b in json.loads(r.stdout)["brokers"] if b["id"] == broker), 0) if r.returncode == 0 else None

    def evict_until_gone(self, name, uid, said):
        """As tools that service hosts do: try again while the answer is 429."""
        body = self.dir / f"evict-{name}.json"
        body.write_text(json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": "default"}}))
        deadline = time.monotonic() + 240
        while time.monotonic() < deadline:
            p = self.brokers().get(name)
            if not p or p["metadata"]["uid"] != uid:
                return
            r = self.plane.kubectl("create", "--raw", f"/api/v1/namespaces/default/pods/{name}/eviction", "-f", body, check=False)
            said.append((name, (r.stdout + r.stderr).strip()))
            time.sleep(1)  # between two tries, as these tools do

    def test_three_evictions_at_once_pass_one_at_a_time(self):
        said, fewest = [], 3
        threads = [threading.Thread(target=self.evict_until_gone, args=(n, p["metadata"]["uid"], said)) for n, p in self.brokers().items()]
        with Load(self.pods, "evictions", 12) as load:
            for t in threads:
                t.start()
            while any(t.is_alive() for t in threads):
                fewest = min(fewest, len([p for p in self.brokers().values() if "deletionTimestamp" not in p["metadata"] and p["status"]["phase"] == "Running"]))
                time.sleep(0.3)
            for t in threads:
                t.join()
            self.wait_ready()
            self.assert_nothing_lost(load)
        self.assertGreaterEqual(fewest, 2, said)
        self.assertTrue(any("brokers are drained one at a time" in text for _, text in said), said)


if __name__ == "__main__":
    unittest.main()
