"""Real Apache Kafka in pods that imitate Strimzi's and Bitnami's, for the stand-alone gate. No real operator runs."""

import contextlib
import ctypes
import json
import os
import shutil
import ssl
import threading
import urllib.error
import urllib.request
from pathlib import Path
from types import SimpleNamespace

import cluster as c
from control_plane import SERVER
from host_cluster import run
from stock_kafka import CLUSTER_ID, JVM, SETTINGS, jars, metadata

SHORT_DNS_CACHE = ("-Dsun.net.inetaddr.ttl=1", "-Dsun.net.inetaddr.negative.ttl=0")
JAVA = f"/opt/java/bin/java {' '.join(JVM + SHORT_DNS_CACHE)} -cp '/opt/kafka/*'"
NAMESPACE = "kafka"
PODS = f"/api/v1/namespaces/{NAMESPACE}/pods"
CLONE_NEWNET = 0x40000000


def import_kafka_image(plane, directory):
    """localhost/kafka:test, which has none of Stepdown's programs."""
    home = Path("/usr/bin/java").resolve().parents[1]
    (directory / "opt/java").mkdir(parents=True)
    run("cp", "-rL", "bin", "conf", "lib", directory / "opt/java", cwd=home, check=False)  # some links dangle
    shutil.copytree(jars("4.4"), directory / "opt/kafka")
    for library in ("server/libjvm.so", "libzip.so"):  # only the libraries of executable files are added
        (directory / "opt/java/lib" / library).chmod(0o755)
    plane.import_image("localhost/kafka:test", ["/bin/sh", "/bin/sleep"], root=directory)


@contextlib.contextmanager
def network_of(plane):
    """Moves this thread, and those that it starts, to where the pods and the API server are."""

    def enter(file):
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")

    with open("/proc/thread-self/ns/net", "rb") as outside, open(f"/proc/{plane.inside}/ns/net", "rb") as inside:
        enter(inside)
        try:
            yield
        finally:
            enter(outside)


class Api:
    """The API server without kubectl, which is too slow for polling."""

    def __init__(self, plane):
        context = ssl.create_default_context(cafile=plane.dir / "certs/apiserver.crt")
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )

    def call(self, method, path, body=None):
        headers = {"Authorization": "Bearer admin-token", "Content-Type": "application/json"}
        request = urllib.request.Request(SERVER + path, body and json.dumps(body).encode(), headers, method=method)
        try:
            response = self.opener.open(request, timeout=60)
        except urllib.error.HTTPError as e:
            response = e
        with response:
            return SimpleNamespace(
                status=response.status,
                body=(body := json.load(response)),
                ok=response.status < 300,
                message=body.get("message", ""),
                warning=response.headers.get("Warning", ""),
            )

    def pods(self, selector):
        return {p["metadata"]["name"]: p for p in self.call("GET", f"{PODS}?labelSelector={selector}").body["items"]}

    def evict(self, name, query=""):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return self.call("POST", f"{PODS}/{name}/eviction{query}", eviction)

    def delete(self, name):
        return self.call("DELETE", f"{PODS}/{name}")


def is_running(pod):
    return "deletionTimestamp" not in pod["metadata"] and pod["status"].get("phase") == "Running"


def is_ready(pod):
    return (
        is_running(pod)
        and {"Ready": "True"}.items() <= {x["type"]: x["status"] for x in pod["status"]["conditions"]}.items()
    )


class Background(threading.Thread):
    """Repeats @work while its block runs."""

    def __init__(self, work):
        super().__init__(daemon=True)
        self.work, self.over, self.error = work, threading.Event(), None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.join()
        if self.error:
            raise self.error

    def run(self):
        try:
            while not self.over.wait(0.3):
                self.work()
        except Exception as e:
            self.error = e


class Shape:
    """A cluster's pods. Port 9092 is plaintext, and 9093 requires a client certificate and enforces ACLs."""

    selector = service = None
    nodes = None  # {pod: (node ID, roles)}
    heap = "512m"

    def __init__(self, directory, authority):
        self.data = directory / "data"
        self.brokers = [pod for pod, (_, roles) in self.nodes.items() if "broker" in roles]
        cert, key = authority.issue("broker", names=f"DNS:{self.host('*')}")
        for pod in self.nodes:
            (self.data / pod).mkdir(parents=True)
            os.chown(self.data / pod, 1000, 1000)
            (self.data / pod / "key.pem").write_text(key.read_text() + cert.read_text())
            shutil.copy(authority.cert, self.data / pod / "ca.pem")
            (self.data / pod / "server.properties").write_text(
                "".join(f"{key}={value}\n" for key, value in self.properties(pod).items())
            )

    def host(self, pod):
        return f"{pod}.{self.service}.{NAMESPACE}.svc"

    def bootstrap(self, port):
        return ",".join(f"{self.host(pod)}:{port}" for pod in self.brokers)

    def properties(self, pod):
        node, roles = self.nodes[pod]
        listeners = {"PLAINTEXT": 9092, "SSL": 9093} if "broker" in roles else {}
        listeners |= {"CONTROLLER": 9090} if "controller" in roles else {}
        return SETTINGS | {
            "node.id": node,
            "process.roles": roles,
            "log.dirs": "/data/log",
            "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(f"{name}://:{port}" for name, port in listeners.items()),
            "advertised.listeners": ",".join(f"{name}://{self.host(pod)}:{port}" for name, port in listeners.items()),
            "controller.quorum.voters": ",".join(
                f"{i}@{self.host(name)}:9090" for name, (i, its) in self.nodes.items() if "controller" in its
            ),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": "/data/key.pem",
            "ssl.client.auth": "required",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": "/data/ca.pem",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
        }

    def pod_spec(self, port):
        """While the file `hold` exists, the container runs without Kafka, and only notes a SIGTERM."""
        start = (
            f"trap ': >/data/signalled' TERM\nwhile [ -e /data/hold ]; do sleep 1; done\n"
            f"[ -d /data/log ] || {JAVA} kafka.tools.StorageTool format -t {CLUSTER_ID} "
            f"-c /data/server.properties\nexec {JAVA} -Xmx{self.heap} kafka.Kafka /data/server.properties"
        )
        container = {
            "name": "kafka",
            "image": "localhost/kafka:test",
            "command": ["/bin/sh", "-ec", start],
            "securityContext": {"runAsUser": 1000},
            "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 2, "timeoutSeconds": 5},
            "env": [{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
            "volumeMounts": [{"name": "data", "mountPath": "/data", "subPathExpr": "$(POD)"}],
        }
        return {"containers": [container], "volumes": [{"name": "data", "hostPath": {"path": str(self.data)}}]}

    def manifests(self):
        return [
            {
                "apiVersion": "v1",
                "kind": "Service",
                "metadata": {"name": self.service},
                "spec": {"clusterIP": "None", "selector": dict([self.selector.split("=")])},
            }
        ]

    def reconcile(self, api):
        """What the operator does, if there is one."""

    def smallest_isr(self, pods):
        sizes = []
        for pod in (pods[name] for name in self.brokers if name in pods and is_ready(pods[name])):
            address = SimpleNamespace(address=f"{pod['status']['podIP']}:9092")
            with contextlib.suppress(OSError, EOFError, c.ClusterError):  # it is restarting
                sizes += [len(p["isr"]) for p in metadata(address).values()]
        return min(sizes, default=3)


class Strimzi(Shape):
    """Three node pools with gaps in the IDs. Its disruption budget is off, so only the gate orders the stops."""

    selector, service = "strimzi.io/cluster=my-cluster", "my-cluster-kafka-brokers"
    nodes = {
        "my-cluster-dual-0": (0, "broker,controller"),
        "my-cluster-dual-2": (2, "broker,controller"),
        "my-cluster-quorum-5": (5, "controller"),
        "my-cluster-data-11": (11, "broker"),
    }

    def placement(self, pod):
        return {}

    def reconcile(self, api):
        for name in self.nodes.keys() - api.pods(self.selector).keys():
            roles = self.nodes[name][1]
            labels = {
                "strimzi.io/kind": "Kafka",
                "strimzi.io/cluster": "my-cluster",
                "strimzi.io/name": "my-cluster-kafka",
                "strimzi.io/pool-name": name.split("-")[2],
                **{f"strimzi.io/{role}-role": str(role in roles).lower() for role in ("broker", "controller")},
            }
            spec = self.pod_spec(9092 if "broker" in roles else 9090) | {"hostname": name, "subdomain": self.service}
            api.call("POST", PODS, {"metadata": {"name": name, "labels": labels}, "spec": spec | self.placement(name)})


class StrimziOnLocalDisks(Strimzi):
    """Each pod can run on only one of three Kubernetes nodes."""

    nodes = {f"my-cluster-dual-{i}": (i, "broker,controller") for i in (1, 2, 3)}

    def placement(self, pod):
        return {"nodeSelector": {"kubernetes.io/hostname": f"node-{self.nodes[pod][0]}"}}


class Bitnami(Shape):
    """Two StatefulSets with RollingUpdate, and a disruption budget for each."""

    selector, service = "app.kubernetes.io/part-of=kafka", "events-kafka-headless"
    nodes = {f"events-kafka-controller-{i}": (i, "broker,controller") for i in range(3)} | {
        "events-kafka-broker-0": (100, "broker")
    }

    def manifests(self):
        objects = super().manifests()
        for name, component, replicas in (("controller", "controller-eligible", 3), ("broker", "broker", 1)):
            labels = {
                "app.kubernetes.io/part-of": "kafka",
                "app.kubernetes.io/instance": "events",
                "app.kubernetes.io/name": "kafka",
                "app.kubernetes.io/component": component,
            }
            named, selector = {"metadata": {"name": f"events-kafka-{name}"}}, {"selector": {"matchLabels": labels}}
            objects += [
                {
                    "apiVersion": "apps/v1",
                    "kind": "StatefulSet",
                    **named,
                    "spec": {
                        "serviceName": self.service,
                        "replicas": replicas,
                        "podManagementPolicy": "Parallel",
                        "template": {"metadata": {"labels": labels}, "spec": self.pod_spec(9092)},
                        **selector,
                    },
                },
                {
                    "apiVersion": "policy/v1",
                    "kind": "PodDisruptionBudget",
                    **named,
                    "spec": {"maxUnavailable": 1, **selector},
                },
            ]
        return objects
