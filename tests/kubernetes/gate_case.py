"""The fixture of the stand-alone gate's tests: real Kubernetes, real Apache Kafka and the chart."""

import contextlib
import json
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace

import cluster as c
from certificates import Authority
from control_plane import ControlPlane, Pods
from existing_unit import commands
from kafka_load import KafkaLoad
from kafka_pods import (
    NAMESPACE,
    Api,
    Background,
    import_kafka_image,
    is_ready,
    is_running,
    network_of,
)
from stock_kafka import in_parallel, is_idle

CHART = c.ROOT / "manifests/helm/stepdown-gate"
GATE = "app.kubernetes.io/name=stepdown-gate,!stepdown/verifies"
WEBHOOK = f"stepdown-gate.{NAMESPACE}"
ANY_USER = "podSecurityContext.runAsUser=1000650000"
ACLS = (
    ("--cluster", "Describe"),
    ("--topic=*", "Describe"),
    ("--topic=*", "DescribeConfigs"),
    *(("--topic=__stepdown", operation) for operation in ("Create", "Read", "Write", "Delete")),
)


def import_programs(plane, build, root, image="localhost/stepdown:test"):
    """Packs the programs of @build, because the Containerfile takes minutes."""
    for program, folder in (("sidecar/stepdown-sidecar", "usr/sbin"), ("sidecar/cli/stepdown", "usr/bin")):
        (root / folder).mkdir(parents=True)
        shutil.copy(build / program, root / folder)
    plane.import_image(image, ["/bin/sh"], root=root)


class GateCase(unittest.TestCase):
    """Each test starts with Kafka in sync and with a new gate, which its section of the manual installs."""

    shape_class = section = None
    nodes, port = 1, 9093

    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.dir.chmod(0o755)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build(), service_accounts=True, nodes=cls.nodes)
        cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.enterClassContext(network_of(cls.plane))
        cls.api, cls.authority = Api(cls.plane), Authority(cls.dir)
        cls.import_gate_image()
        import_kafka_image(cls.plane, cls.dir / "image")
        cls.shape = cls.shape_class(cls.dir, cls.authority)
        cls.clients = Pods(cls.plane, cls.dir, map(cls.shape.host, cls.shape.brokers))
        cls.plane.kubectl("create", "namespace", NAMESPACE)
        (cls.dir / "kafka.yaml").write_text("\n---\n".join(map(json.dumps, cls.shape.manifests())))
        cls.kubectl("apply", "-f", cls.dir / "kafka.yaml")
        cls.enterClassContext(Background(lambda: cls.shape.reconcile(cls.api)))
        cls.wait_idle()
        cls.stepdown("topics", "create", "orders", "--partitions", 12, "--replication-factor", 3)
        for resource, operation in ACLS:
            cls.stepdown("acls", "add", "--principal", "User:CN=stepdown-gate", "--operation", operation, resource)
        cert, key = cls.authority.issue("stepdown-gate")
        for name, file in (("user.crt", cert), ("user.key", key), ("ca.crt", cls.authority.cert)):
            shutil.copy(file, cls.dir / name)
        (cls.dir / "manifests").symlink_to(c.ROOT / "manifests")

    @classmethod
    def import_gate_image(cls):
        cls.plane.import_built_image("stepdown")

    @classmethod
    def kubectl(cls, *args, **options):
        return cls.plane.kubectl("-n", NAMESPACE, *args, **options)

    @classmethod
    def shell(cls, script, **options):
        env = {"PATH": f"{cls.plane.bin}:{os.environ['PATH']}", "KUBECONFIG": str(cls.plane.dir / "admin.conf")}
        return cls.plane.run("sh", "-ec", f"cd {cls.dir}\n{script}", env=os.environ | env, **options)

    @classmethod
    def stepdown(cls, *args, **options):
        return cls.plane.run(
            cls.plane.build / "sidecar/cli/stepdown", *args, "--bootstrap-server", cls.clients.bootstrap, **options
        )

    @classmethod
    def overview(cls):
        return json.loads(cls.stepdown("cluster", "--json", check=False).stdout or "{}")

    @classmethod
    def pods(cls):
        return cls.api.pods(cls.shape.selector)

    @classmethod
    def wait_idle(cls):
        def idle():
            return (
                sum(map(is_ready, cls.pods().values())) == len(cls.shape.nodes)
                and is_idle(v := cls.overview())
                and len(v["brokers"]) == len(cls.shape.nodes)
            )

        try:
            c.wait_for("Kafka is in sync and the slot is free", idle, 400, 1)
        except c.ClusterError:
            print(cls.overview(), cls.kubectl("logs", "-l", cls.shape.selector, "--prefix", check=False).stdout)
            raise

    def uids(self):
        return {name: pod["metadata"]["uid"] for name, pod in self.pods().items()}

    def setUp(self):
        self.addCleanup(self.uninstall)
        self.addCleanup(self.wait_idle)
        before = self.uids()
        script = "".join(commands(self.section)).replace(
            "registry.example/stepdown:1", f"localhost/stepdown:test,{ANY_USER}"
        )
        # No Service proxy runs here, so the bootstrap address lists the brokers.
        bootstrap = self.shape.bootstrap(self.port).replace(",", r"\\,")
        self.shell(re.sub(r"(kafka.bootstrap=)\S+", rf"\1'{bootstrap}'", script))
        self.wait_gate()
        self.assertEqual(self.uids(), before)

    def _callTestMethod(self, method):
        try:
            method()
        except Exception:
            print(
                self.kubectl("logs", "-l", GATE, "--prefix", "--tail=40", check=False).stdout,
                self.kubectl("get", "pods", check=False).stdout,
            )
            raise

    def uninstall(self):
        self.shell(
            f"helm uninstall stepdown-gate -n {NAMESPACE} --ignore-not-found\n"
            f"kubectl -n {NAMESPACE} delete secret stepdown-kafka --ignore-not-found"
        )
        c.wait_for("the gate's pods are deleted", lambda: not self.api.pods(GATE), 120, 0.5)

    def wait_gate(self, replicas=2):
        c.wait_for(
            "the gate is ready", lambda: [*map(is_ready, self.api.pods(GATE).values())] == [True] * replicas, 180, 0.5
        )
        if replicas:
            c.wait_for("the API server reaches the gate", lambda: "probe has reached" in self.probe().message, 60, 0.5)

    def probe(self):
        return self.api.evict("stepdown-probe.stepdown-gate", "?dryRun=All")

    def start_upgrade(self, values, options="", check=True):
        command = f"helm upgrade stepdown-gate {CHART} -n {NAMESPACE} --reuse-values --set '{values}' {options}"
        return self.shell(command, check=check)

    def upgrade(self, values, replicas=2, options=""):
        self.start_upgrade(f"{values},replicas={replicas}", options)
        self.kubectl("rollout", "status", "deployment/stepdown-gate")
        self.wait_gate(replicas)

    def force_upgrade(self, values):
        """Skips the verification, as if the fault had begun later."""
        self.upgrade(values, options="--no-hooks")

    def doctor(self, *args, pod="deployment/stepdown-gate"):
        return self.kubectl("exec", pod, "--", "stepdown", "doctor", *args, check=False)

    def failures(self, **where):
        return {
            f["name"]: f["message"]
            for f in json.loads(self.doctor("--json", **where).stdout)["findings"]
            if f["result"] == "failed"
        }

    def events(self, reason):
        items = self.api.call("GET", f"/api/v1/namespaces/{NAMESPACE}/events?fieldSelector=reason={reason}").body[
            "items"
        ]
        return [e["message"] for e in items]

    def gate_pids(self):
        """{pod: its process on this machine}."""
        found = {}
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (process / "cmdline").read_bytes() == b"/usr/sbin/stepdown-sidecar\0":
                    found[re.search(r"HOSTNAME=([^\0]*)|$", (process / "environ").read_text())[1]] = int(process.name)
        return {pod: found[pod] for pod in self.api.pods(GATE) if pod in found}

    def until_allowed(self, request, pod):
        """Retries as `kubectl drain` does. Returns the rejections."""
        responses = []
        c.wait_for(f"{pod} may stop", lambda: responses.append(request(pod)) or responses[-1].ok, 600, 1)
        return responses[:-1]

    def wait_replaced(self, before):
        c.wait_for("the pods are replaced", lambda: not set(self.uids().values()) & set(before.values()), 600, 1)
        self.wait_idle()

    @contextlib.contextmanager
    def load(self, harmless=True):
        seen = SimpleNamespace(smallest_isr=3, most_down=0)

        def watch():
            pods = self.pods()
            seen.most_down = max(seen.most_down, len(self.shape.nodes) - sum(map(is_running, pods.values())))
            seen.smallest_isr = min(seen.smallest_isr, self.shape.smallest_isr(pods))

        with KafkaLoad(self.clients, "orders", 12, rate=100) as load, Background(watch):
            yield seen
            load.wait_acked(200, 180)
            totals = load.finish()
        print(f"{self.id()}: {vars(seen)} {totals}")
        if harmless:
            self.assertEqual((totals["lost"], totals["failed"], seen.smallest_isr, seen.most_down), (0, 0, 2, 1))

    def evict_all(self):
        before = self.uids()
        rejections = in_parallel(lambda pod: self.until_allowed(self.api.evict, pod), list(before))
        self.wait_replaced(before)
        return [r for of_pod in rejections for r in of_pod]

    @contextlib.contextmanager
    def broken(self, pod):
        """The pod runs, but its Kafka does not."""
        hold = self.shape.data / pod / "hold"
        hold.touch()
        try:
            self.kubectl("annotate", "pod", pod, "stepdown/allow-stop=true")
            self.kubectl("delete", "pod", pod, "--wait=false")
            c.wait_for(
                f"{pod} is down", lambda: self.shape.nodes[pod][0] in self.overview().get("brokers_down", ()), 120, 1
            )
            c.wait_for(f"{pod} is replaced", lambda: (p := self.pods().get(pod)) and is_running(p), 120, 0.5)
            yield
        finally:
            hold.unlink()

    def check_mapping(self):
        r = self.doctor("--json")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertEqual(
            {p["pod"]: (p["node"], p["by_host"], p["by_name"], p["roles"]) for p in json.loads(r.stdout)["pods"]},
            {pod: (i, i, i, roles) for pod, (i, roles) in self.shape.nodes.items()},
        )
        print(self.doctor().stdout)

    def check_evicting_all(self):
        with self.load():
            rejections = self.evict_all()
        self.assertEqual({r.status for r in rejections}, {429})
        self.assertTrue(any("holds the drain slot" in r.message for r in rejections))
        self.assertTrue(any("holds the drain slot" in message for message in self.events("StopRejected")))

    def evict_all_without_gate(self):
        before = self.uids()
        self.uninstall()
        self.assertIsNone(self.plane.get("validatingwebhookconfiguration", WEBHOOK))
        self.assertEqual(self.uids(), before)
        with self.load(harmless=False) as seen:
            self.evict_all()
        return seen
