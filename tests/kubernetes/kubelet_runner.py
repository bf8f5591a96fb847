"""A runner that plays what a kubelet does with the pods of a StatefulSet. It is no kubelet.

It reads the very manifests and runs their containers' commands as processes: each pod has a network namespace with an address,
each container a read-only root of its own with the installed programs, its mounts, environment, user, and process id 1. What it
does when a pod is deleted follows what a kubelet was measured to do (its killContainer), per container and at the same time:

    1. with a preStop hook and a grace period: run the hook, at most for that long; its result decides about an event alone
    2. a native sidecar waits until the other containers have ended, at most for what is left
    3. at least two seconds are granted from here on
    4. SIGTERM, and SIGKILL when they are over

A kubelet that restarts forgets the hook that ran, and runs it anew with all of the grace period; a forced deletion runs no hook.
What it leaves out: scheduling, probes but for readiness, limits of memory and processor, network policies, storage classes.
"""

import ctypes
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

import yaml

import cluster as c
from host_cluster import CLONE_NEWNET, http_get, run

CLONE_NEWNS = 0x20000
MINIMUM_GRACE = 2
MAX_RESTARTS = 5  # then it stays down; a kubelet waits longer and longer
SUBNET = "10.78.0"

# Process 1 of a container, before it becomes the container's command.
ENTER = r"""
set -e
root=$1; shift
mount --make-rprivate /
while [ "$1" != -- ]; do
        mkdir -p "$root$2"
        mount --bind "$1" "$root$2"
        [ "$3" = rw ] || mount -o "remount,bind,ro" "$root$2"
        shift 3
done
shift
mount -t proc proc "$root/proc"
mount --bind /dev "$root/dev"
mount -o remount,bind,ro "$root"
exec chroot "$root" "$@"
"""


def _call(name, *args):
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*args) != 0:
        raise c.ClusterError(f"{name}: {os.strerror(ctypes.get_errno())}")


def load_manifests(path):
    with open(path, encoding="utf-8") as f:
        return [d for d in yaml.safe_load_all(f) if d]


def find(documents, kind, name):
    return next(d for d in documents if d["kind"] == kind and d["metadata"]["name"] == name)


class Container:
    def __init__(self, pod, spec, native):
        self.pod, self.spec, self.native = pod, spec, native
        self.name = spec["name"]
        self.dir = pod.dir / self.name
        self.process = None
        self.restarts = self.log_start = 0
        self.ended = threading.Event()
        self.ended.set()

    # --- what the manifest says ---
    def _value(self, entry, known):
        if "valueFrom" not in entry:
            return re.sub(r"\$\((\w+)\)", lambda m: known.get(m[1], m[0]), entry.get("value", ""))
        if entry["valueFrom"] == {"resourceFieldRef": {"resource": "limits.memory"}}:
            return str(int(self.spec["resources"]["limits"]["memory"].removesuffix("Gi")) << 30)
        path = entry["valueFrom"]["fieldRef"]["fieldPath"]
        keyed = re.fullmatch(r"metadata\.(annotations|labels)\['(.*)'\]", path)
        if keyed:
            return self.pod.metadata.get(keyed[1], {}).get(keyed[2], "")
        return {"metadata.name": self.pod.name, "metadata.namespace": "default", "metadata.uid": self.pod.uid}[path]

    def environment(self):
        # The hook recognizes a pod by the API server's host. This node has no API server, so its port is left out.
        env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOSTNAME": self.pod.name,
               "KUBERNETES_SERVICE_HOST": "127.0.0.1"}
        for entry in self.spec.get("env", []):
            env[entry["name"]] = self._value(entry, env)
        return env

    def _as_user(self, command):
        """The pod's user, no privilege and no way to one: what the security contexts ask for."""
        context = self.pod.spec["securityContext"]
        assert self.spec["securityContext"]["capabilities"]["drop"] == ["ALL"]
        return [
            *("/usr/bin/setpriv", "--reuid", context["runAsUser"], "--regid", context["runAsGroup"], "--clear-groups"),
            *("--no-new-privs", "--bounding-set", "-all", "--inh-caps", "-all", "--", *command),
        ]

    # --- life ---
    def start(self):
        self.ended.clear()
        mounts = []
        for m in self.spec["volumeMounts"]:
            mounts += [self.pod.volume(m["name"]), m["mountPath"], "ro" if m.get("readOnly") else "rw"]
        command = [
            *("ip", "netns", "exec", self.pod.netns, "unshare", "--mount", "--pid", "--uts", "--fork", "--kill-child"),
            *("sh", "-c", ENTER, "enter", self.pod.node.root(self), *mounts, "--", *self._as_user(self.spec["command"])),
        ]
        with open(self.dir / "log", "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                [str(a) for a in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment()
            )
        self.pod.note(self.name, "started")
        threading.Thread(target=self._watch, args=(self.process,), daemon=True).start()

    def _watch(self, process):
        status = process.wait()
        self.pod.note(self.name, f"ended {status}")
        self.restarts += 1
        if self.pod.terminating or self.pod.gone or self.restarts > MAX_RESTARTS:
            self.ended.set()
        else:
            self.start()  # restartPolicy of both kinds of container is Always

    def pid(self):
        """Its process 1, seen from here; None when it has ended."""
        try:
            children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text(encoding="ascii").split()
        except OSError:
            return None
        return int(children[0]) if children else None

    def signal(self, number):
        pid = self.pid()
        if pid:
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass

    def exec(self, command):
        """A process inside of the container, as the kubelet runs hooks. Its output is the container's log's: a real one's is lost."""
        pid = self.pid()
        if not pid:
            return None
        with open(self.dir / "log", "ab") as log:
            return subprocess.Popen(
                [str(a) for a in ("nsenter", "-t", pid, "-m", "-p", "-u", "-n", "-r", "-w", *self._as_user(command))],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment(), start_new_session=True,
            )

    @property
    def log(self):
        """Of its present life."""
        return (self.dir / "log").read_bytes()[self.log_start :].decode(errors="replace")


class Pod:
    def __init__(self, node, stateful_set, ordinal):
        template = stateful_set["spec"]["template"]
        self.node, self.ordinal = node, ordinal
        self.name = f"{stateful_set['metadata']['name']}-{ordinal}"
        self.metadata, self.spec = template["metadata"], template["spec"]
        self.dir = node.dir / self.name
        self.netns = f"{node.tag}-{ordinal}"
        self.address = f"{SUBNET}.{10 + ordinal}"
        self.events, self.timeline = [], []
        self.lock = threading.Lock()
        self.terminating = self.gone = False
        self.hooks, self.kubelet = [], 0  # kubelet: counts its restarts
        self.lives = 0
        natives = [(s, True) for s in self.spec.get("initContainers", [])]
        self.containers = [Container(self, s, native) for s, native in natives + [(s, False) for s in self.spec["containers"]]]

    def __getitem__(self, name):
        return next(x for x in self.containers if x.name == name)

    def note(self, container, what):
        with self.lock:
            self.timeline.append((time.monotonic(), container, what))

    def deleted_at(self):
        """Index of its last deletion in the timeline."""
        return max((i for i, e in enumerate(self.timeline) if e[2] == "deleted"), default=0)

    def when(self, container, what):
        """Seconds from the last deletion to the first such entry; None: there is none."""
        with self.lock:
            start = self.deleted_at()
            for at, name, entry in self.timeline[start:]:
                if name == container and entry.startswith(what):
                    return at - self.timeline[start][0]
        return None

    def volume(self, name):
        """Claims outlive the pod, and empty folders do not."""
        volume = next((v for v in self.spec["volumes"] if v["name"] == name), None)
        path = self.dir / ("claim" if volume is None else f"volume-{self.lives}") / name
        if not path.exists():
            path.mkdir(parents=True)
            if volume and "configMap" in volume:
                for key, text in find(self.node.manifests, "ConfigMap", volume["configMap"]["name"])["data"].items():
                    (path / key).write_text(self.node.adapt(key, text))
            elif volume and "emptyDir" not in volume and name != "api-token":  # there is no API server, so it stays empty
                raise c.ClusterError(f"the runner does not know the volume {volume}")
            os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
            path.chmod(0o2775)
        return path

    @property
    def uid(self):
        return f"00000000-0000-4000-8000-{self.ordinal:06d}{self.lives:06d}"

    def start(self):
        """Another pod of the same name: what was counted of the one before is not its own."""
        self.lives += 1
        self.terminating = self.gone = False
        self.events = []
        for x in self.containers:
            x.restarts = 0
            x.start()

    def ready(self):
        main = self["broker"]
        probe = main.spec["readinessProbe"]["httpGet"]
        port = next(p["containerPort"] for p in main.spec["ports"] if p["name"] == probe["port"])
        return http_status(self.address, port, probe["path"]) == 200

    def wait_ready(self):
        c.wait_for(f"{self.name} is ready", self.ready, interval=0.05)

    # --- its end ---
    def delete(self, grace=None, force=False, minimum=MINIMUM_GRACE):
        """As the kubelet sees a deletion; returns when the pod has ended. @grace: of the deletion, instead of the pod's own.
        @minimum: what is left for a process at least; two seconds may pass without any for it where much else runs."""
        self.note("pod", "deleted")
        self.terminating = True
        grace = self.spec["terminationGracePeriodSeconds"] if grace is None else grace
        while True:
            kubelet = self.kubelet
            threads = [threading.Thread(target=self._kill, args=(x, 0 if force else grace, minimum, kubelet)) for x in self.containers]
            for t in threads:
                t.start()
            for t in threads:
                t.join()
            if kubelet == self.kubelet:
                break
        self.gone = True
        shutil.rmtree(self.dir / f"volume-{self.lives}", ignore_errors=True)

    def lose(self):
        """Its machine has lost power."""
        self.note("pod", "deleted")
        self.terminating = True
        for x in self.containers:
            x.signal(signal.SIGKILL)
            x.ended.wait()
        self.gone = True

    def restart_kubelet(self):
        """What it had under way is lost, and begun anew."""
        self.kubelet += 1
        for hook in self.hooks:
            os.killpg(hook.pid, signal.SIGKILL)

    def _kill(self, x, grace, minimum, kubelet):
        left = grace
        hook = x.spec.get("lifecycle", {}).get("preStop")
        if hook and left > 0 and not x.ended.is_set():
            left -= self._run_hook(x, hook["exec"]["command"], left)
        if kubelet != self.kubelet:
            return
        if x.native:
            start = time.monotonic()
            others = [other for other in self.containers if not other.native]
            while kubelet == self.kubelet and time.monotonic() - start < left and not all(o.ended.is_set() for o in others):
                time.sleep(0.02)
            if kubelet != self.kubelet:
                return
            left -= time.monotonic() - start
        left = max(left, minimum)
        self.note(x.name, f"SIGTERM with {left:.0f} s")
        x.signal(signal.SIGTERM)
        if not x.ended.wait(left):
            self.note(x.name, "SIGKILL")
            x.signal(signal.SIGKILL)
            x.ended.wait()

    def _run_hook(self, x, command, grace):
        start = time.monotonic()
        self.note(x.name, "preStop begins")
        process = x.exec(command)
        self.hooks = [process] if process else []
        try:
            status = process.wait(grace) if process else None
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            status = process.wait()
        self.hooks = []
        self.note(x.name, f"preStop ended {status}")
        if status != 0:
            self.events.append("FailedPreStopHook")
        return time.monotonic() - start


def http_status(host, port, path):
    conn = http.client.HTTPConnection(host, port, timeout=2)
    try:
        conn.request("GET", path)
        return conn.getresponse().status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        conn.close()


class Node:
    """One machine that runs the pods of a StatefulSet, and a ZooKeeper beside them. The process that makes it lives in its network."""

    kind = "pods played by a runner that follows the kubelet"

    def __init__(self, directory, build, manifests, settings=None, grace=None):
        self.dir, self.build = Path(directory), Path(build)
        self.manifests = load_manifests(manifests)
        self.settings = settings or {}  # file -> {key: value}, in place of the ConfigMap's
        self.tag = f"sk{os.getpid() % 100000}"
        self.set = find(self.manifests, "StatefulSet", "stepdown")
        if grace:  # as an overlay of one's own says it, with manifests/budget behind it
            template = self.set["spec"]["template"]
            template["spec"]["terminationGracePeriodSeconds"] = grace
            template["metadata"]["annotations"]["stepdown/stop-timeout"] = f"{grace}s"
        self.pods = []
        self.mounts = []

    def adapt(self, name, text):
        settings = self.settings.get(name, {})
        kept = [line for line in text.splitlines() if line.split(":")[0] not in settings]
        return "\n".join(kept + [f"{k}: {v}" for k, v in settings.items()]) + "\n"

    # --- set-up ---
    def _mount(self, kind, options, where):
        where.mkdir(parents=True, exist_ok=True)
        run("mount", "-t", kind, "-o", options, kind, where)
        self.mounts.append(where)

    def _make_image(self):
        """The installed programs over this machine's files. A layer may not lie on what it is laid over: it has a file system of its own."""
        self._mount("tmpfs", "mode=755", self.dir / "layers")
        image = self.dir / "layers" / "image"
        run("meson", "install", "-C", self.build, "--no-rebuild", "--quiet", env={**os.environ, "DESTDIR": str(image)})
        (image / "etc").mkdir(exist_ok=True)
        names = [f"{SUBNET}.1 zookeeper", "127.0.0.1 localhost"]
        for p in self.pods:
            names.append(f"{p.address} {p.name}.{self.set['spec']['serviceName']}.default.svc {self.set['spec']['serviceName']}")
        (image / "etc" / "hosts").write_text("\n".join(names) + "\n")
        run("mount", "--bind", image / "etc" / "hosts", "/etc/hosts")  # for the clients; gone with this process

    def root(self, container):
        container.dir.mkdir(parents=True, exist_ok=True)
        root = container.dir / "root"
        if root not in self.mounts:
            own = self.dir / "layers" / container.pod.name / container.name
            for part in ("upper", "work"):
                (own / part).mkdir(parents=True)
            self._mount("overlay", f"lowerdir={self.dir}/layers/image:/,upperdir={own}/upper,workdir={own}/work", root)
        return root

    def _make_network(self):
        switch = f"{self.tag}-sw"
        run("ip", "netns", "add", switch)
        run("ip", "-n", switch, "link", "set", "lo", "up")
        run("ip", "-n", switch, "link", "add", "br0", "type", "bridge")
        run("ip", "-n", switch, "addr", "add", f"{SUBNET}.1/24", "dev", "br0")
        run("ip", "-n", switch, "link", "set", "br0", "up")
        for p in self.pods:
            run("ip", "netns", "add", p.netns)
            run("ip", "-n", p.netns, "link", "set", "lo", "up")
            run("ip", "-n", p.netns, "link", "add", "eth0", "type", "veth", "peer", "name", f"p{p.ordinal}", "netns", switch)
            run("ip", "-n", switch, "link", "set", f"p{p.ordinal}", "master", "br0", "up")
            run("ip", "-n", p.netns, "addr", "add", f"{p.address}/24", "dev", "eth0")
            run("ip", "-n", p.netns, "link", "set", "eth0", "up")
        fd = os.open(f"/run/netns/{switch}", os.O_RDONLY)
        try:
            _call("setns", fd, CLONE_NEWNET)
        finally:
            os.close(fd)

    def up(self):
        _call("unshare", CLONE_NEWNS)  # of this thread and its children: nothing is mounted for anybody else
        run("mount", "--make-rprivate", "/")
        os.makedirs("/run/netns", exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", "/run/netns")  # where `ip netns` keeps its names
        self.pods = [Pod(self, self.set, i) for i in range(self.set["spec"]["replicas"])]
        self._make_network()
        self._make_image()
        run(c.SUPPORT / "zookeeper", "start", "--dir", self.dir / "zk", "--host", f"{SUBNET}.1", "--port", 2181, "--no-sync")
        for p in self.pods:
            p.start()
        for p in self.pods:
            p.wait_ready()

    def down(self):
        for p in self.pods:
            p.gone = True
            for x in p.containers:
                x.signal(signal.SIGKILL)
        for p in self.pods:
            for x in p.containers:
                x.ended.wait(10)
        run(c.SUPPORT / "zookeeper", "stop", "--dir", self.dir / "zk", check=False)
        for where in reversed(self.mounts):
            run("umount", "-l", where, check=False)
        for name in [p.netns for p in self.pods] + [f"{self.tag}-sw"]:
            run("ip", "netns", "del", name, check=False)

    # --- asking ---
    @property
    def bootstrap(self):
        return ",".join(f"{p.address}:9092" for p in self.pods)

    def get(self, path):
        for p in self.pods:
            body = http_get(p.address, 9644, path)
            if body is not None:
                return body
        return None

    def last_stop(self, pod):
        path = pod.dir / "claim" / "data" / "last-stop.json"
        return json.loads(path.read_text()) if path.exists() else None


def why_not():
    """Why pods cannot be played here; "" when they can."""
    r = run(c.SUPPORT / "hosts", "check", check=False)
    return r.stdout.strip() or "no namespaces" if r.returncode else ""
