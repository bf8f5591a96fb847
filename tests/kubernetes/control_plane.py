"""A real Kubernetes on one machine: etcd, API server, controllers, scheduler, kubelet, containerd, in namespaces of their own.

The programs come from $KUBE_BIN_DIR (`tests/support/setup kubernetes` installs them) and from Debian's packages containerd,
runc, containernetworking-plugins and etcd-server. Everything runs below one process, and ends with it.
"""

import contextlib
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
from pathlib import Path

import cluster as c
from host_cluster import run

SERVER = "https://10.96.0.1:443"  # the Service "kubernetes", which nobody has to forward then
NODE_ADDRESS = "10.79.0.1"
PROGRAMS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl")
IMAGES = Path(os.environ.get("STEPDOWN_IMAGES") or c.ROOT / "build" / "images").absolute()
PACKAGES = {"etcd": "etcd-server", "containerd": "containerd", "runc": "runc", "/usr/lib/cni/bridge": "containernetworking-plugins"}

CONTAINERD = """
version = 2
root = "{dir}/containerd"
state = "{dir}/run/containerd"
[grpc]
  address = "{dir}/run/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  disable_apparmor = true
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "{dir}/cni"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "{snapshotter}"
"""

CNI = {
    "cniVersion": "0.4.0", "name": "pods",
    "plugins": [{"type": "bridge", "bridge": "pods0", "isGateway": True,
                 "ipam": {"type": "host-local", "subnet": "10.79.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}],
}
# What these programs write where everybody sees it, and would leave there.
SYSCTLS = ("vm/overcommit_memory", "kernel/panic", "kernel/panic_on_oops")  # a kubelet sets them for the whole machine
PRIVATE = ("/var/log/pods", "/var/log/containers", "/var/lib/cni", "/var/lib/kubelet", "/run/netns")

KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
    "cgroupDriver": "cgroupfs", "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "failSwapOn": False, "makeIPTablesUtilChains": False,
    "readOnlyPort": 0, "clusterDNS": [NODE_ADDRESS], "clusterDomain": "cluster.local", "protectKernelDefaults": False,
    "evictionHard": {"memory.available": "10Mi"}, "localStorageCapacityIsolation": False, "syncFrequency": "5s",
    "healthzPort": 0, "imageGCHighThresholdPercent": 100,
}


def why_not(images=True):
    folder = os.environ.get("KUBE_BIN_DIR")
    if not folder:
        return "KUBE_BIN_DIR is not set; `tests/support/setup kubernetes` fills build/kubernetes"
    missing = [p for p in PROGRAMS if not (Path(folder) / p).exists()]
    if missing:
        return f"{folder} lacks {', '.join(missing)}"
    missing = [package for program, package in PACKAGES.items() if not shutil.which(program)]
    if missing:
        return f"these packages are not installed: {', '.join(missing)}"
    if images and not (IMAGES / "stepdown.tar").exists():
        return f"there are no images: run manifests/build-image {IMAGES}, or set STEPDOWN_IMAGES"
    return "needs root" if os.getuid() else ""


@contextlib.contextmanager
def machine_settings():
    """Clusters share the machine's sysctls, mount points and cgroups. The last one to end restores them."""
    saved = Path("/run/stepdown-test-kubernetes.json")
    with open("/run/stepdown-test-kubernetes.lock", "ab") as users:
        fcntl.flock(users, fcntl.LOCK_SH)
        before = {"sysctls": {name: Path("/proc/sys", name).read_text(encoding="ascii") for name in SYSCTLS},
                  "absent": [folder for folder in PRIVATE if not Path(folder).exists()]}
        with contextlib.suppress(FileExistsError), saved.open("x", encoding="ascii") as file:
            json.dump(before, file)
        yield
        try:
            fcntl.flock(users, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return
        before = json.loads(saved.read_text(encoding="ascii"))
        saved.unlink()
        for name, value in before["sysctls"].items():
            Path("/proc/sys", name).write_text(value, encoding="ascii")
        for folder in filter(os.path.exists, before["absent"]):
            os.rmdir(folder)
        subprocess.run("find /sys/fs/cgroup/*/k8s.io -depth -type d -exec rmdir {} + 2>/dev/null", shell=True, check=False)


class Pods:
    """What Load and the tests ask of a cluster, for one whose brokers are pods."""

    def __init__(self, plane, directory, hosts):
        self.bootstrap = ",".join(f"{host}:9092" for host in hosts)
        self.plane, self.dir = plane, directory
        self.build = directory / "inside"
        # The load generator has to run where the pods can be reached.
        tool = self.build / "tests" / "support" / "loadgen"
        tool.parent.mkdir(parents=True)
        tool.write_text(f"#!/bin/sh\nexec nsenter -t {plane.inside} -m -n {plane.build.resolve()}/tests/support/loadgen \"$@\"\n")
        tool.chmod(0o755)


class ControlPlane:
    def __init__(self, directory, build, service_accounts=False, nodes=1, dns_cache_s=5, controllers="*"):
        """@service_accounts: each controller has its own, as in kubeadm's and managed clusters."""
        self.dir, self.build, self.service_accounts = Path(directory), Path(build), service_accounts
        self.bin = Path(os.environ["KUBE_BIN_DIR"]).resolve()
        self.inside, self.machine = None, contextlib.ExitStack()
        # Each node has its own kubelet, containerd and directory. They share the bridge and its address.
        self.nodes = {f"node-{i + 1}": self.dir / f"n{i + 1}" if i else self.dir for i in range(nodes)}
        self.kubelets, self.dns_cache_s, self.controllers = {}, dns_cache_s, controllers
        self.logs = self.dir / "logs"

    # --- running things inside ---
    def enter(self, *command):
        return [str(a) for a in ("nsenter", "-t", self.inside, "-m", "-n", "-p", "-w", *command)]

    def run(self, *command, check=True, **options):
        return run(*self.enter(*command), check=check, **options)

    def spawn(self, name, *command, **options):
        log = open(self.logs / f"{name}.log", "ab")
        with log:
            return subprocess.Popen(self.enter(*command), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, **options)

    def kubectl(self, *args, check=True, **options):
        return self.run(self.bin / "kubectl", "--kubeconfig", self.dir / "admin.conf", *args, check=check, **options)

    def get(self, *args):
        r = self.kubectl("get", *args, "-o", "json", check=False)
        return json.loads(r.stdout) if r.returncode == 0 else None

    def log(self, name):
        path = self.logs / f"{name}.log"
        return path.read_text(errors="replace") if path.exists() else ""

    # --- set-up ---
    def up(self):
        self.machine.enter_context(machine_settings())
        self.logs.mkdir(parents=True)
        (self.dir / "certs").mkdir()
        self.holder = subprocess.Popen(
            ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sleep", "infinity"], stdin=subprocess.DEVNULL
        )
        children = Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children")
        self.inside = c.wait_for("the namespaces are there", lambda: children.read_text(encoding="ascii").strip(), 10)
        self.run("ip", "link", "set", "lo", "up")
        for folder in PRIVATE:
            Path(folder).mkdir(parents=True, exist_ok=True)
            self.run("mount", "-t", "tmpfs", "tmpfs", folder)
        # The bridge stands before the first pod: the node's and the API server's addresses are on it.
        # Without a MAC address of its own it takes a pod's, and cuts the others off when that pod ends.
        for command in (("link", "add", "pods0", "address", "02:00:0a:4f:00:01", "type", "bridge"), ("addr", "add", f"{NODE_ADDRESS}/24", "dev", "pods0"),
                        ("addr", "add", "10.96.0.1/32", "dev", "pods0"), ("link", "set", "pods0", "up")):
            self.run("ip", *command)
        self.start_api()
        if self.nodes:
            self.start_nodes()

    def start_api(self):
        ca = self.dir / "certs" / "apiserver.crt"  # signed by itself, and made at its start
        run("openssl", "genrsa", "-out", self.dir / "certs" / "sa.key", 2048)
        (self.dir / "certs" / "tokens.csv").write_text('admin-token,admin,1,"system:masters"\n')
        (self.dir / "admin.conf").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "x",
            "clusters": [{"name": "x", "cluster": {"server": SERVER, "certificate-authority": str(ca)}}],
            "users": [{"name": "x", "user": {"token": "admin-token"}}], "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
        }))
        self.spawn("etcd", "etcd", "--data-dir", self.dir / "etcd", "--unsafe-no-fsync")
        accounts = self.dir / "certs" / "sa.key"
        self.spawn(
            "apiserver", self.bin / "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=0.0.0.0", "--advertise-address=" + NODE_ADDRESS,
            f"--cert-dir={self.dir}/certs", "--secure-port=443", "--enable-aggregator-routing=true", "--kubelet-preferred-address-types=InternalIP", "--service-cluster-ip-range=10.96.0.0/24",
            f"--service-account-key-file={accounts}", f"--service-account-signing-key-file={accounts}", "--service-account-issuer=https://kubernetes.default.svc",
            f"--token-auth-file={self.dir}/certs/tokens.csv", "--authorization-mode=RBAC", "--enable-priority-and-fairness=false",
        )
        c.wait_for("the API server is ready", lambda: self.kubectl("get", "--raw", "/readyz", check=False).returncode == 0, 180, 0.3)
        self.spawn("controllers", self.bin / "kube-controller-manager", f"--kubeconfig={self.dir}/admin.conf", "--leader-elect=false", f"--controllers={self.controllers}",
                   f"--service-account-private-key-file={accounts}", f"--root-ca-file={ca}", f"--use-service-account-credentials={self.service_accounts}")
        self.spawn("scheduler", self.bin / "kube-scheduler", f"--kubeconfig={self.dir}/admin.conf", "--leader-elect=false",
                   "--kube-api-qps=1000")

    def start_runtime(self, node):
        home = self.nodes[node]
        for folder in ("run", "cni", "kubelet"):
            (home / folder).mkdir(parents=True)
        (home / "cni" / "pods.conflist").write_text(json.dumps(CNI))
        overlay = subprocess.run(["stat", "-f", "-c", "%T", home], capture_output=True, text=True, check=True).stdout.strip() != "overlayfs"
        (home / "containerd.toml").write_text(CONTAINERD.format(dir=home, snapshotter="overlayfs" if overlay else "native"))
        self.spawn(f"containerd-{node}", "containerd", "--config", home / "containerd.toml")
        c.wait_for("containerd answers", lambda: self.ctr("version", node=node, check=False).returncode == 0, 60, 0.2)

    def start_nodes(self):
        for node in self.nodes:
            self.start_runtime(node)
        self.import_image("localhost/pause:1", ["/bin/sleep"], ["/bin/sleep", "infinity"])
        for port, node in enumerate(self.nodes, 10350):
            self.start_kubelet(node, port)
        self.spawn("names", sys.executable, Path(__file__).parent / "name_server.py", NODE_ADDRESS, SERVER, "admin-token", self.dir / "certs" / "apiserver.crt", self.dns_cache_s)
        (self.dir / "resolv.conf").write_text(f"nameserver {NODE_ADDRESS}\noptions timeout:1 attempts:5\n")
        self.run("mount", "--bind", self.dir / "resolv.conf", os.path.realpath("/etc/resolv.conf"))

    def start_kubelet(self, node, port):
        home = self.nodes[node]
        own = {"containerRuntimeEndpoint": f"unix://{home}/run/containerd.sock", "port": port, "podLogsDir": f"/var/log/pods/{node}"}
        (home / "kubelet.json").write_text(json.dumps(KUBELET | own))
        self.kubelets[node] = self.spawn(
            f"kubelet-{node}", self.bin / "kubelet", f"--config={home}/kubelet.json", f"--kubeconfig={self.dir}/admin.conf", f"--root-dir={home}/kubelet",
            f"--cert-dir={home}/certs", f"--hostname-override={node}", f"--node-ip={NODE_ADDRESS}",
        )
        # Kubelets that start together race for the device plugins' socket, whose path is fixed.
        c.wait_for(f"{node} is ready", lambda: self.node_ready(node), 180, 0.5)

    @contextlib.contextmanager
    def node_lost(self, node):
        """Its kubelet stalls and its pods lose the network. No connection is closed."""
        pods = self.get("pods", "--all-namespaces", f"--field-selector=spec.nodeName={node}")["items"]
        addresses = [f" {pod['status'].get('podIP')}/" for pod in pods]
        networks = [name for name in self.run("ls", "/run/netns").stdout.split()
                    if any(a in self.run("ip", "-n", name, "address", check=False).stdout for a in addresses)]
        os.killpg(self.kubelets[node].pid, signal.SIGSTOP)
        try:
            for name in networks:
                self.run("ip", "-n", name, "link", "set", "eth0", "down")
            yield
        finally:
            for name in networks:
                self.run("ip", "-n", name, "link", "set", "eth0", "up")
                self.run("ip", "-n", name, "route", "replace", "default", "via", NODE_ADDRESS)
            os.killpg(self.kubelets[node].pid, signal.SIGCONT)

    def node_ready(self, name):
        node = self.get("node", name)
        return node and any(x["type"] == "Ready" and x["status"] == "True" for x in node["status"]["conditions"])

    def ctr(self, *args, node="node-1", check=True):
        return self.run("ctr", "--address", self.nodes[node] / "run" / "containerd.sock", "--namespace", "k8s.io", *args, check=check)

    def down(self):
        if self.inside:
            self.holder.kill()  # and with its first process all that run inside
            self.holder.wait()
        self.machine.close()

    # --- images ---
    def import_built_image(self, name):
        """Load an image of manifests/build-image as localhost/NAME:test. With the tag `latest`, the kubelet would pull it."""
        for node in self.nodes:
            self.ctr("images", "import", IMAGES / f"{name}.tar", node=node)
            self.ctr("images", "tag", f"localhost/{name}:latest", f"localhost/{name}:test", node=node)

    def import_image(self, name, programs, command=None, root=None):
        """Programs of this machine, with the libraries they need, as an image; @root: files laid over that."""
        work = self.dir / "image" / re.sub(r"\W", "-", name)
        files = work / "files"
        files.mkdir(parents=True)
        if root:
            shutil.copytree(root, files, symlinks=True, dirs_exist_ok=True)
        wanted = {str(p) for p in programs} | ({str(p) for p in Path(root).rglob("*") if p.is_file() and os.access(p, os.X_OK)} if root else set())
        for p in sorted(wanted):
            libraries = re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", p], capture_output=True, text=True, check=False).stdout)
            for file in libraries + ([] if root and p.startswith(str(root)) else [p]):
                to = files / file.lstrip("/")
                to.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(file, to)
        for folder in ("etc", "tmp", "run", "var/lib"):
            (files / folder).mkdir(parents=True, exist_ok=True)
        shutil.copy("/etc/ld.so.cache", files / "etc")  # a compiler may have its libraries outside the loader's default path
        self._archive(name, command or ["/bin/sh"], work, files)
        for node in self.nodes:
            self.ctr("images", "import", work / "image.tar", node=node)

    @staticmethod
    def _archive(name, command, work, files):
        def blob(data):
            digest = subprocess.run(["sha256sum"], input=data, capture_output=True, check=True).stdout.decode().split()[0]
            (work / digest).write_bytes(data)
            return digest

        with tarfile.open(work / "layer.tar", "w") as t:
            t.add(files, arcname=".")
        layer = blob((work / "layer.tar").read_bytes())
        config = blob(json.dumps({
            "architecture": "amd64", "os": "linux", "config": {"Cmd": command, "Env": ["PATH=/usr/sbin:/usr/bin:/sbin:/bin"]},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{layer}"]},
        }).encode())
        (work / "manifest.json").write_text(json.dumps([{"Config": config, "RepoTags": [name], "Layers": [layer]}]))
        with tarfile.open(work / "image.tar", "w") as t:
            for member in ("manifest.json", config, layer):
                t.add(work / member, arcname=member)
