"""One release of the packaged chart per test, on a real Kubernetes, with images that are packed from the build."""

import base64
import concurrent.futures
import json
import re
import shutil
import time
import unittest
from pathlib import Path

import cluster as c
from control_plane import Pods, why_not
from harness import Load
from helm_case import COMMON, MANIFESTS, ONE_NODE, OPEN, SMALL, HelmCase, host
from rendering import assert_same_as_template

PROGRAMS = {"broker/stepdown-broker": "usr/sbin", "sidecar/stepdown-sidecar": "usr/sbin",
            "sidecar/cli/stepdown": "usr/bin"}
TOOLS = [f"/bin/{name}" for name in ("sh", "bash", "sleep", "cat", "tr", "wc", "grep", "tail", "curl", "base64", "tar")]
BROKERS = "app.kubernetes.io/component=broker"
ROLL = "app.kubernetes.io/component=roll"
OWN_ZOOKEEPER = {"zookeeper": {"image": "localhost/zookeeper:test", "resources": SMALL}}


def is_ready(pod: dict) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and any(
        x["type"] == "Ready" and x["status"] == "True" for x in pod["status"].get("conditions", []))


@unittest.skipIf(why_not(images=False), why_not(images=False))
class ReleaseCase(HelmCase):
    storage_class = "growing"

    @classmethod
    def import_images(cls):
        cls.import_broker()
        for node in cls.plane.nodes:
            cls.plane.ctr("images", "tag", COMMON["image"], "localhost/stepdown:next", node=node)
        cls.plane.run("helm", "package", MANIFESTS / "helm/stepdown", "--destination", cls.dir, env=cls.env)
        cls.chart = next(cls.dir.glob("stepdown-*.tgz"))
        cls.plane.kubectl("create", "-f", cls.write("class.json", {
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
            "allowVolumeExpansion": True, "metadata": {
                "name": cls.storage_class, "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}))

    @classmethod
    def import_broker(cls):
        cls.import_programs(cls.plane.build, COMMON["image"])

    @classmethod
    def import_programs(cls, build, image):
        root = cls.dir / re.sub(r"\W", "-", image)
        for program, folder in PROGRAMS.items():
            (root / folder).mkdir(parents=True, exist_ok=True)
            Path(shutil.copy(build / program, root / folder)).chmod(0o755)
        hook = root / "usr/libexec/stepdown/prestop"
        hook.parent.mkdir(parents=True)
        hook.write_text((c.ROOT / "hooks/prestop.in").read_text(encoding="utf-8").replace("@bindir@", "/usr/bin"))
        hook.chmod(0o755)
        cls.plane.import_image(image, [*TOOLS, *Path("/usr/lib").glob("*/sasl2/libscram.so")], root=root)

    @classmethod
    def import_zookeeper(cls):
        """This machine's Java and ZooKeeper."""
        root, java = cls.dir / "zookeeper-image", Path("/usr/bin/java").resolve().parents[1]
        for folder in ("bin", "conf", "lib"):
            shutil.copytree(java / folder, root / "java" / folder, ignore=lambda at, names: [
                name for name in names if not Path(at, name).exists()])
        (root / "usr/share/java").mkdir(parents=True)
        for name in ("zookeeper*", "slf4j-*", "netty-*", "metrics-core", "snappy-java", "commons-cli", "commons-io"):
            for jar in Path("/usr/share/java").glob(f"{name}.jar"):
                shutil.copy(jar, root / "usr/share/java")
        (root / "usr/bin").mkdir()
        (root / "usr/bin/java").write_text('#!/bin/sh\nexec /java/bin/java -XX:TieredStopAtLevel=1 "$@"\n')
        for program in ("usr/bin/java", "java/lib/server/libjvm.so", "java/lib/libzip.so"):
            (root / program).chmod(0o755)
        for modules in Path("/usr/lib").glob("*/perl-base"):
            shutil.copytree(modules, root / modules.relative_to("/"))
        cls.plane.import_image(OWN_ZOOKEEPER["zookeeper"]["image"], [*TOOLS, "/usr/bin/perl"], root=root)

    @classmethod
    def write(cls, name, document):
        (cls.dir / name).write_text(json.dumps(document))
        return cls.dir / name

    def setUp(self):
        self.namespace = re.sub(r"^test_", "", self._testMethodName).replace("_", "-")[:30].strip("-")
        self.values = COMMON | ONE_NODE | OPEN | {"zookeeper": {"connect": f"zookeeper:2181/{self.namespace}"}}
        self.create_namespace(self.namespace, brokers=5)
        self.client = Pods(self.plane, self.dir / self.namespace, [host(self.namespace, i) for i in range(3)])
        self.addCleanup(self.remove_pods)
        self.began = time.monotonic()

    def remove_pods(self):
        print(self.kubectl("get", "pods,jobs", check=False).stdout, self.roll_log())
        self.kubectl("delete", "statefulset,job", "--all", "--wait=false", check=False)
        self.kubectl("delete", "pod", "--all", "--grace-period=1", "--wait=false", check=False)

    def note(self, text):
        print(f"[{time.monotonic() - self.began:4.0f} s] {text}", flush=True)

    def kubectl(self, *args, check=True):
        return self.plane.kubectl("-n", self.namespace, *args, check=check)

    def run_helm(self, *args, check=True):
        return self.plane.run("helm", "-n", self.namespace, *args, env=self.env, check=check)

    def values_file(self, values):
        return self.write(f"{self.namespace}/values.json", values)

    def put(self, kind, name, **members):
        self.kubectl("apply", "-f", self.write(f"{self.namespace}/object.json", {
            "apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **members}))

    def put_secret(self, name, data):
        self.put("Secret", name, data={key: base64.b64encode(text.encode()).decode() for key, text in data.items()})

    def apply_rendered(self, values):
        """Returns the roll's Job, if there is one."""
        path = self.dir / self.namespace / "rendered.yaml"
        path.write_text(self.run_helm("template", "stepdown", self.chart, "-f", self.values_file(values)).stdout)
        applied = self.kubectl("apply", "-f", path, "-o", "name").stdout.split()
        return next((name for name in applied if "stepdown-roll-" in name), None)

    def wait_job(self, job, outcome="complete"):
        """Returns its log. A Job that has succeeded expires, so both commands watch it."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            ended = pool.submit(self.kubectl, "wait", job, f"--for=condition={outcome}", "--timeout=900s")
            log = c.wait_for("the Job's pod has run", lambda: self.kubectl("logs", "-f", job, check=False).stdout,
                             900, 1)
            self.note(log)
            ended.result()
        return log

    def install(self, **values):
        self.values |= values
        self.run_helm("install", "stepdown", self.chart, "-f", self.values_file(self.values))
        self.wait_brokers(self.values.get("replicas", 3))
        self.note("installed")

    def upgrade(self, *options, check=True, **values):
        """Keeps @values for later upgrades if this one is expected to succeed."""
        values = self.values | values
        if check:
            self.values = values
        return self.run_helm("upgrade", "stepdown", self.chart, "-f", self.values_file(values), "--timeout=15m",
                             *options, check=check)

    def brokers(self):
        return {p["metadata"]["name"]: p for p in self.plane.get("pods", "-n", self.namespace, "-l", BROKERS)["items"]}

    def uids(self):
        return {p["metadata"]["uid"] for p in self.brokers().values()}

    def wait_brokers(self, count, replacing=frozenset()):
        def done():
            pods = self.brokers().values()
            return len(pods) == count and all(is_ready(p) and p["metadata"]["uid"] not in replacing for p in pods)

        c.wait_for(f"{count} brokers are ready", done, 400, 1)

    def assert_up_to_date(self):
        revision = self.plane.get("statefulset", "stepdown", "-n", self.namespace)["status"]["updateRevision"]
        self.assertEqual({p["metadata"]["labels"]["controller-revision-hash"] for p in self.brokers().values()},
                         {revision})

    def assert_same_as_template(self):
        assert_same_as_template(self, lambda *args: self.run_helm(*args).stdout, "stepdown", self.chart,
                                self.client.dir)

    def roll_log(self):
        return self.kubectl("logs", "-l", ROLL, "--tail=-1", check=False).stdout

    def stepdown(self, *args):
        return self.in_broker(self.namespace, "stepdown", *args)

    def stops(self, count=3):
        volumes = self.dir / "volumes" / self.namespace
        return [json.loads((volumes / f"stepdown-{i}/last-stop.json").read_text()) for i in range(count)]

    def assert_drained(self):
        self.assertEqual([(s["verdict"], s["unprotected"]) for s in self.stops()], [("drained", None)] * 3)

    def container(self, name):
        return self.brokers()[name]["status"]["containerStatuses"][0]["containerID"].split("//")[1]

    def signal(self, name, number):
        self.plane.ctr("tasks", "kill", "--signal", number, self.container(name))

    def start_loads(self, rate=200, **options):
        """One producer with acks=all and one with acks=1. Both read their records back."""
        return [self.start_load(f"acks-{acks}", acks, rate, **options) for acks in ("all", "1")]

    def start_load(self, topic, acks, rate=200, **options):
        self.stepdown("topics", "create", topic, "--partitions", 6, "--replication-factor", 3)
        return self.enterContext(Load(self.client, topic, 6, rate=rate, acks=acks, **options))

    def assert_no_loss(self, loads, writes_may_fail=False):
        for load in loads:
            load.wait_acked(200, 120)
            totals = load.finish()
            self.note({key: totals[key] for key in ("acked", "lost", "failed", "max_gap_ms")})
            self.assertEqual((totals["lost"], 0 if writes_may_fail else totals["failed"]), (0, 0), totals)

    def run_advice(self, rejection):
        """Runs the command with which a scale-down was refused, as printed."""
        self.assertNotEqual(rejection.returncode, 0)
        command = re.search(r"kubectl -n .* stepdown decommission [\d,]+", rejection.stderr)
        self.assertTrue(command, rejection.stderr)
        self.plane.run("sh", "-c", command[0], env=self.env)
