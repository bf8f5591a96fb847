"""The kustomize component on an Apache Kafka StatefulSet in real Kubernetes. Kafka's image has none of our programs."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
from control_plane import SERVER, ControlPlane, Pods, why_not
from existing_unit import commands
from kafka_load import KafkaLoad
from kafka_pods import JAVA, import_kafka_image
from stock_kafka import CLUSTER_ID, SETTINGS, is_idle

TIER = "monthly"
HOSTS = [f"kafka-{i}.kafka-brokers.default.svc.cluster.local" for i in range(3)]
LABELS = {"stepdown/kafka": "true"}
PROPERTIES = SETTINGS | {
    "node.id": "${HOSTNAME##*-}", "process.roles": "broker,controller", "log.dirs": "/data/log",
    "listeners": "PLAINTEXT://:9092,CONTROLLER://:9093", "controller.listener.names": "CONTROLLER",
    "advertised.listeners": "PLAINTEXT://$HOSTNAME.kafka-brokers.default.svc.cluster.local:9092",
    "controller.quorum.voters": ",".join(f"{i}@{host}:9093" for i, host in enumerate(HOSTS)),
}
START = "\n".join([
    "printf '%s\\n' " + " ".join(f'"{key}={value}"' for key, value in PROPERTIES.items()) + " >/data/server.properties",
    f"[ -d /data/log ] || {JAVA} kafka.tools.StorageTool format -t {CLUSTER_ID} -c /data/server.properties",
    f"exec {JAVA} kafka.Kafka /data/server.properties",
])


def kafka_manifests(data):
    """What a user already has, with the label added."""
    container = {"name": "kafka", "image": "localhost/kafka:test", "command": ["/bin/sh", "-ec", START],
                 "securityContext": {"runAsUser": 1000},
                 "env": [{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
                 "volumeMounts": [{"name": "data", "mountPath": "/data", "subPathExpr": "$(POD)"}]}
    template = {"metadata": {"labels": {"app": "kafka"}},
                "spec": {"containers": [container], "volumes": [{"name": "data", "hostPath": {"path": str(data)}}]}}
    return [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "kafka-brokers", "labels": LABELS},
         "spec": {"clusterIP": "None", "selector": {"app": "kafka"}}},
        {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "kafka", "labels": LABELS},
         "spec": {"serviceName": "kafka-brokers", "replicas": 3, "podManagementPolicy": "Parallel",
                  "template": template, "selector": {"matchLabels": {"app": "kafka"}},
                  "updateStrategy": {"type": "OnDelete"}}},
    ]


@unittest.skipIf(why_not(), why_not())
class KafkaPods(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.dir.chmod(0o755)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build())
        cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.pods = Pods(cls.plane, cls.dir, HOSTS)
        cls.plane.import_built_image("stepdown")
        import_kafka_image(cls.plane, cls.dir / "kafka")
        cls.apply()
        cls.wait_idle()
        cls.plane.run(*cls.stepdown("topics", "create", "orders", "--partitions", 12, "--replication-factor", 3,
                                    "--bootstrap", cls.pods.bootstrap))

    @classmethod
    def apply(cls):
        """The manual's kustomization, with this cluster's image."""
        overlay = cls.dir / "overlay"
        shutil.copytree(c.ROOT / "manifests/components/kafka", overlay / "stepdown/manifests/components/kafka")
        for i in range(3):
            (cls.dir / f"data/kafka-{i}").mkdir(parents=True)
            os.chown(cls.dir / f"data/kafka-{i}", 1000, 1000)
        (overlay / "kafka.yaml").write_text("\n---\n".join(map(json.dumps, kafka_manifests(cls.dir / "data"))))
        script = "".join(commands("An existing StatefulSet"))
        script = re.sub(r"newTag: [\d.]+", "newTag: test", script.replace("registry.example.com", "localhost"))
        env = {"PATH": f"{cls.plane.bin}:{os.environ['PATH']}", "KUBECONFIG": str(cls.plane.dir / "admin.conf")}
        cls.plane.run("sh", "-ec", f"cd {overlay}\n{script}", env=os.environ | env)

    @classmethod
    def stepdown(cls, *args):
        return [cls.plane.build / "sidecar/cli/stepdown", *args]

    @classmethod
    def query(cls, verb):
        command = cls.stepdown(verb, "--json", "--bootstrap-server", cls.pods.bootstrap)
        return json.loads(cls.plane.run(*command, check=False).stdout)

    @classmethod
    def wait_idle(cls):
        def idle():
            v = cls.query("cluster")
            return is_idle(v) and sum("broker" in b["roles"] for b in v["brokers"]) == 3

        try:
            c.wait_for("Kafka is in sync", idle, 300, 1)
        except c.ClusterError:
            for args in (("describe", "pod", "kafka-0"), ("logs", "kafka-0", "--all-containers", "--tail=20")):
                print(cls.plane.kubectl(*args, check=False).stdout[-5000:])
            raise

    def uids(self):
        return {pod["metadata"]["uid"] for pod in self.plane.get("pods")["items"]}

    def assert_serial(self, load, requested_by):
        totals, history = load.finish(), self.query("drains")["drains"][:3]
        self.assertEqual((totals["lost"], totals["failed"]), (0, 0), totals)
        self.assertCountEqual([(d["broker"], d["verdict"], d["requested_by"]) for d in history],
                              [(i, "cleared", requested_by) for i in range(3)])
        self.assertNotIn("FailedPreStopHook", [event["reason"] for event in self.plane.get("events")["items"]])
        return history

    def test_the_doctor_confirms_each_pod(self):
        for i in range(3):
            r = self.plane.kubectl("exec", f"kafka-{i}", "-c", "stepdown-sidecar", "--", "stepdown", "doctor", "--json",
                                   check=False)
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            report = json.loads(r.stdout)
            results = {f["name"]: f["result"] for f in report["findings"]}
            self.assertEqual((report["broker"], results["hook"], results["identity"]), (i, "ok", "ok"), report)

    def test_deleting_all_pods_restarts_them_one_at_a_time(self):
        before = self.uids()
        with KafkaLoad(self.pods, "orders", 12, rate=300) as load:
            self.plane.kubectl("delete", "pods", "--all", "--wait=false")
            c.wait_for("all pods are new", lambda: not self.uids() & before, 600, 1)
            self.wait_idle()
            self.assert_serial(load, "preStop")

    def test_a_roll_replaces_the_controller_last_and_resumes_after_a_kill(self):
        state, token = self.dir / "roll.json", self.dir / "token"
        token.write_text("admin-token")
        self.plane.kubectl("rollout", "restart", "statefulset/kafka")
        before, controller = self.uids(), self.query("cluster")["controller"]
        roll = self.stepdown("roll", "--state", state)

        def phases():
            return {b["phase"] for b in json.loads(state.read_text())["brokers"]} if state.exists() else set()

        with KafkaLoad(self.pods, "orders", 12, rate=300) as load:
            first = self.plane.spawn("roll", *roll, "--bootstrap-server", self.pods.bootstrap, "--statefulset", "kafka",
                                     "--kube-server", SERVER, "--kube-token-file", token,
                                     "--kube-ca-file", self.plane.dir / "certs/apiserver.crt")
            c.wait_for("the second pod is replaced", lambda: {"done", "restarting"} <= phases() or first.poll(), 300)
            self.assertIsNone(first.poll(), self.plane.log("roll"))
            os.killpg(first.pid, 9)
            first.wait()
            r = subprocess.run(self.plane.enter(*roll, "--resume"), capture_output=True, text=True, timeout=600,
                               check=False)
            print(self.plane.log("roll"), r.stdout)
            self.assertEqual(r.returncode, 0, r.stderr)
            self.assertEqual(self.assert_serial(load, "stepdown roll")[0]["broker"], controller)
        self.assertFalse(self.uids() & before)
