"""A site is a namespace of real Kubernetes with three Kafka pods in Bitnami's shape, and perhaps the gate."""

import itertools
import json
import os
import re
import shutil
import tempfile
import time
import unittest
from pathlib import Path

import cluster as c
from certificates import Authority
from control_plane import NODE_ADDRESS, ControlPlane, why_not
from fake_kafka_pods import SLOT, FakeKafkaPods
from gate_case import ANY_USER, CHART, import_programs
from kafka_pods import Api, Background, Bitnami, import_kafka_image, is_ready, is_running, network_of
from stock_kafka import is_idle

SET = "events-kafka-controller"
NODES = (0, 1, 2)


@unittest.skipIf(why_not(images=False), why_not(images=False))
class SiteCase(unittest.TestCase):
    nodes = 2

    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.dir.chmod(0o755)
        cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build(), service_accounts=True, nodes=cls.nodes)
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        cls.enterClassContext(network_of(cls.plane))
        cls.api, cls.sites = Api(cls.plane), []
        import_programs(cls.plane, cls.plane.build, cls.dir / "gate")
        cls.plane.import_image("localhost/idle:test", ["/bin/sh", "/bin/sleep"])
        cls.enterClassContext(Background(cls.observe))

    @classmethod
    def observe(cls):
        sites = list(cls.sites)
        pods = cls.api.call("GET", "/api/v1/pods").body["items"]
        for site in sites:
            site.see([pod for pod in pods if pod["metadata"]["namespace"] == site.namespace])

    def add_site(self, kind):
        site = kind(self)
        self.sites.append(site)
        self.addCleanup(self.sites.remove, site)
        self.addCleanup(site.remove)
        return site


class Site:
    numbers = itertools.count()

    def __init__(self, case):
        self.plane, self.api, self.number = case.plane, case.api, next(self.numbers)
        self.namespace = f"site-{self.number}"
        self.dir = case.dir / self.namespace
        self.dir.mkdir()
        self.all_pods, self.pods, self.most_down = [], {}, 0

    def shell(self, script, **options):
        env = {"PATH": f"{self.plane.bin}:{os.environ['PATH']}", "KUBECONFIG": str(self.plane.dir / "admin.conf")}
        return self.plane.run("sh", "-ec", f"cd {self.dir}\n{script}", env=os.environ | env, **options)

    def kubectl(self, *args, **options):
        return self.plane.kubectl("-n", self.namespace, *args, **options)

    def helm(self, words, **options):
        return self.shell(f"helm -n {self.namespace} {words}", **options)

    def apply(self, *objects):
        (self.dir / "objects.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        self.kubectl("apply", "-f", self.dir / "objects.json")

    def see(self, pods):
        self.all_pods = pods
        self.pods = {int(p["metadata"]["name"][-1]): p for p in pods if p["metadata"]["name"].startswith(SET)}
        self.most_down = max(self.most_down, len(NODES) - sum(map(is_ready, self.pods.values())))

    def uids(self):
        return {i: pod["metadata"]["uid"] for i, pod in self.pods.items()}

    def gates(self):
        return [
            pod
            for pod in self.all_pods
            if "stepdown/verifies" not in (labels := pod["metadata"].get("labels", {}))
            and labels.get("app.kubernetes.io/name") == "stepdown-gate"
        ]

    def create(self):
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.apply(*self.manifests())
        self.wait_healthy()

    def wait_healthy(self):
        c.wait_for(
            f"{self.namespace} is healthy",
            lambda: sum(map(is_ready, self.pods.values())) == len(NODES) and self.is_in_sync(),
            600,
            0.5,
        )

    def values(self):
        bootstrap = self.bootstrap().replace(",", r"\,")
        return (
            f"--set 'image=localhost/stepdown:test,{ANY_USER},preset=bitnami,cluster=events,"
            f"kafka.secretName=login,kafka.bootstrap={bootstrap}'"
        )

    def install(self, options="", chart=CHART):
        self.publish_login()
        self.helm(f"install stepdown-gate {chart} --wait {self.values()} {options}")

    def wait_gate(self):
        def reached():
            return "probe has reached" in self.evict("stepdown-probe.stepdown-gate", "?dryRun=All").message

        c.wait_for("the gate is ready", lambda: [*map(is_ready, self.gates())] == [True] * 2 and reached(), 300, 0.5)

    def wait_voters_known(self):
        """A gate is ready before Kafka responds, but takes the exit `hung` only if it has seen a controller."""
        def would_clear():
            return (response := self.evict(f"{SET}-0", "?dryRun=All")).ok and not response.warning

        self.wait_gate()
        c.wait_for("the gate has seen a healthy cluster", would_clear, 300, 1)

    def restart_gate(self):
        old = {pod["metadata"]["name"] for pod in self.gates()}
        self.kubectl("delete", "pod", *old)
        c.wait_for("it is replaced", lambda: not old & {pod["metadata"]["name"] for pod in self.gates()})
        self.wait_gate()

    def evict(self, name, query=""):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return self.api.call("POST", f"/api/v1/namespaces/{self.namespace}/pods/{name}/eviction{query}", eviction)

    def delete(self, i, query=""):
        return self.api.call("DELETE", f"/api/v1/namespaces/{self.namespace}/pods/{SET}-{i}{query}")

    def replace(self, i):
        """Restarts a pod past the gate."""
        old = self.uids()[i]
        self.kubectl("annotate", "pod", f"{SET}-{i}", "stepdown/allow-stop=true")
        self.delete(i)
        c.wait_for("it is replaced", lambda: self.uids().get(i, old) != old and is_running(self.pods[i]), 300, 0.5)

    def events(self, reason):
        path = f"/api/v1/namespaces/{self.namespace}/events?fieldSelector=reason={reason}"
        return [event["message"] for event in self.api.call("GET", path).body["items"]]

    def seconds(self, metric):
        """The greatest value that a replica reports for a pod of Kafka."""
        found = [0]
        for pod in filter(is_ready, self.gates()):
            with self.api.opener.open(f"http://{pod['status']['podIP']}:9645/metrics", timeout=60) as response:
                found += map(int, re.findall(rf'(?m)^{metric}{{kafka_pod="{SET}.* (\d+)$', response.read().decode()))
        return max(found)

    def remove(self):
        self.plane.kubectl("delete", "validatingwebhookconfiguration", f"stepdown-gate.{self.namespace}", check=False)
        self.api.call("DELETE", f"/api/v1/namespaces/{self.namespace}")
        c.wait_for("its pods are gone", lambda: not self.all_pods, 300, 0.5)


class Idle(Bitnami):
    """Pods that only wait for SIGTERM. They have no readiness probe, like koperator's."""

    def __init__(self):
        pass

    def pod_spec(self, port):
        command = ["/bin/sh", "-c", "trap exit TERM; sleep infinity & wait"]
        return {"containers": [{"name": "kafka", "image": "localhost/idle:test", "command": command}]}


def without_budgets(manifests):
    """Only the gate orders the stops."""
    return [m for m in manifests if m["kind"] != "PodDisruptionBudget"]


class FakeSite(Site):
    def __init__(self, case):
        super().__init__(case)
        self.kafka, self.held = FakeKafkaPods(20000 + 10 * self.number), set()

    def manifests(self):
        return [m for m in without_budgets(Idle().manifests()) if m["metadata"]["name"] != "events-kafka-broker"]

    def see(self, pods):
        super().see(pods)
        self.kafka.follow({i: p["metadata"]["uid"] for i, p in self.pods.items() if is_ready(p) and i not in self.held})

    def is_in_sync(self):
        return len(self.kafka.online()) == len(NODES)

    def bootstrap(self):
        return ",".join(f"{NODE_ADDRESS}:{self.kafka.ports[i]}" for i in NODES)

    def publish_login(self):
        settings = (
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=gate\n"
            f"sasl.password={self.kafka.password}\n"
        )
        self.apply(
            {
                "apiVersion": "v1",
                "kind": "Secret",
                "metadata": {"name": "login"},
                "stringData": {"client.properties": settings},
            }
        )

    def change_secret(self):
        self.kafka.password = "new"

    def hang(self, i):
        self.kafka.processes[i].hung_at = time.time()

    def hold(self, i):
        self.held.add(i)
        c.wait_for("the node is down", lambda: i not in self.kafka.online())

    def release(self, i):
        self.held.remove(i)

    def retire_brokers(self):
        self.kafka.replicas[SLOT] = (0, 100, 101)


class InNamespace(Bitnami):
    nodes = Bitnami.nodes | {"events-kafka-broker-1": (101, "broker")}
    heap = "256m"

    def __init__(self, site, authority):
        self.namespace = site.namespace
        super().__init__(site.dir, authority)

    def host(self, pod):
        return f"{pod}.{self.service}.{self.namespace}.svc"

    def properties(self, pod):
        return super().properties(pod) | {
            "super.users": "User:ANONYMOUS;User:CN=gate",
            "socket.listen.backlog.size": 1000,
        }


class RealSite(Site):
    """Apache Kafka. The gate logs in with a client certificate, and the secret that changes is its CA."""

    def __init__(self, case):
        super().__init__(case)
        self.authority = self.clients_authority = Authority(self.dir)
        self.shape = InNamespace(self, self.authority)

    @staticmethod
    def import_image(case):
        import_kafka_image(case.plane, case.dir / "image")

    def manifests(self):
        manifests = without_budgets(self.shape.manifests())
        manifests[-1]["spec"]["replicas"] = 0  # the brokers without a vote
        return manifests

    def addresses(self, port):
        return ",".join(f"{self.shape.host(f'{SET}-{i}')}:{port}" for i in NODES)

    def bootstrap(self):
        return self.addresses(9093)

    def stepdown(self, *args, **options):
        return self.plane.run(
            self.plane.build / "sidecar/cli/stepdown", *args, "--bootstrap-server", self.addresses(9092), **options
        )

    def overview(self):
        return json.loads(self.stepdown("cluster", "--json", check=False).stdout or "{}")

    def is_in_sync(self):
        return is_idle(overview := self.overview()) and len(overview["brokers"]) >= len(NODES)

    def create(self):
        super().create()
        self.stepdown("topics", "create", "orders", "--partitions", 3, "--replication-factor", 3)

    def publish_login(self):
        cert, key = self.clients_authority.issue("gate")
        settings = (
            "security.protocol=SSL\nssl.ca.location=/etc/kafka-client/ca.crt\n"
            "ssl.certificate.location=/etc/kafka-client/user.crt\nssl.key.location=/etc/kafka-client/user.key\n"
        )
        files = {
            "client.properties": settings,
            "ca.crt": self.authority.cert.read_text(),
            "user.crt": cert.read_text(),
            "user.key": key.read_text(),
        }
        self.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, "stringData": files})

    def change_secret(self):
        self.clients_authority = Authority(self.dir, "successor")
        for pod in self.shape.nodes:
            shutil.copyfile(self.clients_authority.cert, self.shape.data / pod / "ca.pem")

    def hang(self, i):
        """Only an ancestor of the container's PID namespace can stop its first process."""
        container = self.pods[i]["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
        self.plane.ctr("tasks", "kill", "--signal=SIGSTOP", container, node=self.pods[i]["spec"]["nodeName"])

    def hold(self, i):
        (self.shape.data / f"{SET}-{i}" / "hold").touch()
        self.replace(i)
        c.wait_for("the node is down", lambda: i in self.overview().get("brokers_down", ()), 120, 1)

    def release(self, i):
        (self.shape.data / f"{SET}-{i}" / "hold").unlink()

    def retire_brokers(self):
        """Two brokers join, get replicas of the slot's topic alone, and leave again."""
        self.kubectl("scale", "statefulset/events-kafka-broker", "--replicas=2")
        c.wait_for("they have joined", lambda: len(self.overview().get("brokers", ())) == 5, 600, 1)
        if self.stepdown("topics", "describe", SLOT, check=False).returncode == 0:  # only the gate creates it
            plan = {"version": 1, "partitions": [{"topic": SLOT, "partition": 0, "replicas": [0, 100, 101]}]}
            (self.dir / "plan.json").write_text(json.dumps(plan))
            reassign = ("reassign", "--reassignment-json-file", self.dir / "plan.json")
            self.stepdown(*reassign, "--execute")
            c.wait_for(
                "it has moved", lambda: self.stepdown(*reassign, "--verify", check=False).returncode == 0, 300, 1
            )
        self.kubectl("scale", "statefulset/events-kafka-broker", "--replicas=0")
        c.wait_for("they have left", lambda: len(self.overview().get("brokers", ())) == 3, 600, 1)
