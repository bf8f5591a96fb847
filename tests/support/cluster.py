"""A Stepdown cluster of plain processes on loopback: one ZooKeeper, N brokers, a sidecar each.

Everything lives in one folder, so that another process can end exactly what was started there. Used by the
`cluster` command, by tests/cluster and by the benches.
"""

import contextlib
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import time
import urllib.parse
from pathlib import Path

import shared_zookeeper
from processes import is_frozen, stat
from zk_client import ZooKeeperClient, close_session, password_of

SUPPORT = Path(__file__).resolve().parent
ROOT = SUPPORT.parent.parent


class ClusterError(Exception):
    pass


PORTS_AT_ONCE = 250
own_ports = []  # that this process has claimed, and not given out


def claim_ports():
    """Ports that no other process of these tests gives out: a broker that is down for a moment finds its own free. Below the
    ephemeral range, so that no outgoing connection takes one, and below those of tests/support/zookeeper."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as f:
        end = max(min(int(f.read().split()[0]), 20000), 12000)
    firsts = range(10000, end - PORTS_AT_ONCE + 1, PORTS_AT_ONCE)
    for first in random.sample(firsts, len(firsts)):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0stepdown-ports-{first}")
        except OSError:
            claim.close()
            continue
        claim.detach()  # open as long as this process lives
        return list(range(first, first + PORTS_AT_ONCE))
    raise ClusterError("no free port found: too many tests run at the same time")


def free_port():
    """A port nobody listens on, and that was not given out before: two that are only going to be bound must differ."""
    while True:
        if not own_ports:
            own_ports.extend(claim_ports())
        port = own_ports.pop()
        with socket.socket() as s:
            try:
                s.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port


def wait_for(what, condition, timeout=90.0, interval=None):
    """Poll @condition until it is truthy and return that; never a fixed sleep for a result. By default a long wait polls
    less often, because most conditions cost a request."""
    began = time.monotonic()
    deadline = began + timeout
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise ClusterError(f"timed out after {timeout:g} s waiting until {what}")
        time.sleep(min(max((time.monotonic() - began) / 10, 0.02), 0.1) if interval is None else interval)


def find_build(build=None):
    """The folder with the programs: --build, $STEPDOWN_BUILD, or build/ in the tree."""
    directory = Path(build or os.environ.get("STEPDOWN_BUILD") or ROOT / "build")
    if (directory / "broker" / "stepdown-broker").exists():
        return directory
    raise ClusterError(f"no build found in {directory}: run `tests/support/setup build build`, or set STEPDOWN_BUILD")


def alive(pid, marker):
    """Is @pid still the process we started? A recycled pid has another command line."""
    try:
        fields = stat(pid)
        cmdline = Path(f"/proc/{pid}/cmdline").read_bytes()
        state, threads = fields[0], int(fields[17])
    except (OSError, IndexError):
        return False
    # The first thread is a zombie as soon as it is dead, while others may still hold the files and their locks.
    if state == "Z" and threads > 1:
        return True
    # Between exec and the new image's arguments the command line is empty for a moment.
    return state not in "ZX" and (not cmdline or str(marker).encode() in cmdline)


def freeze(pid):
    """SIGSTOP, and wait until it has reached every thread: on a busy machine some run on for a while, and answer."""
    os.kill(pid, signal.SIGSTOP)
    wait_for("every thread has stopped", lambda: is_frozen(pid))


class Broker:
    host = "127.0.0.1"
    launcher = ()  # command prefix of its processes, such as nsenter

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.id = number
        self.dir = cluster.dir / f"b{number}"
        self.process = None
        self.env = {}
        self.build = cluster.build  # differs between brokers during an upgrade

    # --- files ---
    @property
    def settings(self):
        return json.loads((self.dir / "ports.json").read_text())

    @property
    def address(self):
        return f"{self.host}:{self.settings['kafka']}"

    @property
    def admin_port(self):
        return self.settings["admin"]

    @property
    def log(self):
        return (self.dir / "broker.log").read_text(errors="replace")

    def log_bytes(self, topic):
        """What the segments of its replicas of @topic take on disk."""
        total = 0
        for f in (self.dir / "data").glob(f"{topic}-*/*.log"):
            with contextlib.suppress(FileNotFoundError):  # compacted or deleted since it was listed
                total += f.stat().st_size
        return total

    def age_log(self, topic, seconds):
        """As if this broker had stored the topic's records so long ago."""
        then = time.time() - seconds
        for path in (self.dir / "data").glob(f"{topic}-[0-9]*/*.log"):
            with contextlib.suppress(FileNotFoundError):  # retention may be faster
                os.utime(path, (then, then))

    def configure(self, extra):
        self.dir.mkdir(parents=True, exist_ok=True)
        (self.dir / "ports.json").write_text(json.dumps({"kafka": free_port(), "admin": free_port()}))
        c = {
            "broker.id": self.id,
            "listeners": f"PLAINTEXT://{self.address}",
            "admin.listener": f"{self.host}:{self.admin_port}",
            "log.dirs": str(self.dir / "data"),
            "zookeeper.connect": self.cluster.zookeeper_for(self),
            **extra,
        }
        self.write_config(c)

    def write_config(self, settings):
        """An authorizer requires a token, so a test that names none gets the cluster's."""
        if settings.get("authorizer.class.name") and "admin.token.file" not in settings:
            settings = settings | {"admin.token.file": str(self.cluster.token_file())}
        lines = (f"{k}: {json.dumps(v)}\n" for k, v in settings.items() if v is not None)
        (self.dir / "broker.yaml").write_text("".join(lines))

    def credentials(self):
        """The headers that this broker requires even of a client that only reads."""
        with contextlib.suppress(FileNotFoundError):
            file = self.dir / "broker.yaml"
            config = (file if file.exists() else file.with_suffix(".properties")).read_text()
            named = re.search(r'^admin.token.file(?:: "|=)([^"\n]+)', config, re.MULTILINE)
            if named and "authorizer.class.name" in config:
                return {"Authorization": f"Bearer {Path(named[1]).read_text().strip()}"}
        return {}

    def configure_sidecar(self, extra):
        scheme = "https" if self.cluster.tls else "http"
        own = f"{scheme}://{self.host}:{self.admin_port}"
        others = [f"{scheme}://{b.host}:{b.admin_port}" for b in self.cluster.brokers if b is not self]
        c = {
            "broker.id": self.id,
            "admin.endpoints": ",".join([own, *others]),
            "control.socket": str(self.dir / "sidecar.sock"),
            "state.dir": str(self.dir / "sidecar"),
            **({"admin.token.file": str(self.cluster.token_file())} if self.cluster.has_token() else {}),
            **extra,
        }
        (self.dir / "sidecar").mkdir(exist_ok=True)
        (self.dir / "sidecar.yaml").write_text("".join(f"{k}: {json.dumps(v)}\n" for k, v in c.items()))

    # --- processes ---
    def _spawn(self, name, program, config):
        log = open(self.dir / f"{name}.log", "ab")
        env = {k: v for k, v in os.environ.items() if k not in ("NOTIFY_SOCKET", "WATCHDOG_USEC", "JOURNAL_STREAM")}
        if name == "broker":
            env |= self.env
        with log:
            p = subprocess.Popen(
                [*self.launcher, str(program), "--config", str(config)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=env,
                start_new_session=True,
            )
        (self.dir / f"{name}.pid").write_text(str(p.pid))
        return p

    def start(self, wait=True, config=None):
        self.process = self._spawn("broker", self.build / "broker" / "stepdown-broker", config or self.dir / "broker.yaml")
        if wait:
            self.wait_running()

    def start_sidecar(self):
        return self._spawn("sidecar", self.build / "sidecar" / "stepdown-sidecar", self.dir / "sidecar.yaml")

    def pid(self, name="broker"):
        try:
            pid = int((self.dir / f"{name}.pid").read_text())
        except (OSError, ValueError):
            return None
        self._reap()
        return pid if alive(pid, f"{self.dir}/") else None

    def _reap(self):
        if self.process:
            self.process.poll()

    def running(self):
        return self.pid() is not None

    def wait_running(self, timeout=60):
        def ready():
            if not self.running():
                raise ClusterError(f"broker {self.id} ended while starting:\n{self.log[-3000:]}")
            status = self.try_get("/v1/broker")
            return status and status["state"] == "running"

        wait_for(f"broker {self.id} is registered", ready, timeout)

    def signal(self, number):
        pid = self.pid()
        if pid is None:
            raise ClusterError(f"broker {self.id} does not run")
        os.kill(pid, number)

    def freeze(self):
        """Until SIGCONT, or a SIGKILL."""
        freeze(self.pid())

    def kill(self, missed=False):
        """SIGKILL, and wait until the process is gone. @missed: its ZooKeeper session has ended, even without a sidecar."""
        self.signal(signal.SIGKILL)
        wait_for(f"broker {self.id} is gone", lambda: not self.running(), 60)
        if missed:
            self.end_session()

    def vanish(self):
        """Die as a lost host does, which leaves no proof: the ZooKeeper session lasts until it is ended or expires."""
        if sidecar := self.pid("sidecar"):
            os.kill(sidecar, signal.SIGKILL)
            wait_for(f"sidecar {self.id} is gone", lambda: not self.pid("sidecar"))
        self.kill()
        for file in self.dir.glob("*/.session"):
            file.unlink()
        if sidecar:
            self.start_sidecar()

    def end_session(self):
        """End the ZooKeeper session of a broker that is dead or stands still, as its time-out would."""
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            session = zk.session_of(f"/brokers/ids/{self.id}")
        if session:
            close_session(self.cluster.zookeeper, session, password_of(session), 60)

    def stop(self, timeout=60):
        """SIGTERM: controlled shutdown. Returns the exit status when this object started the process."""
        self.signal(signal.SIGTERM)
        wait_for(f"broker {self.id} has stopped", lambda: not self.running(), timeout)
        return self.process.wait(10) if self.process else None

    # --- admin ---
    def connect_admin(self, port, timeout, host=None):
        host = host or self.host
        if self.cluster.tls:
            return http.client.HTTPSConnection(host, port, timeout=timeout, context=self.cluster.tls)
        return http.client.HTTPConnection(host, port, timeout=timeout)

    def request(self, method, path, body=None, timeout=10, redirects=3):
        """(status, parsed body) of an admin request; follows the 307 to the controller. An answer cut short is an OSError, too."""
        host, port = self.host, self.admin_port
        for _ in range(redirects + 1):
            c = self.connect_admin(port, timeout, host)
            try:
                c.request(method, path, body=None if body is None else json.dumps(body), headers=self.credentials())
                r = c.getresponse()
                text = r.read()
                location = r.getheader("Location")
            except http.client.HTTPException as e:
                raise ConnectionError(f"{method} {path}: {e!r}") from e
            finally:
                c.close()
            if r.status != 307:
                is_json = (r.getheader("Content-Type") or "").startswith("application/json")
                return r.status, json.loads(text) if is_json else text.decode()
            target = urllib.parse.urlsplit(location)
            port = target.port
            host = next((b.host for b in self.cluster.brokers if b.host == target.hostname), host)
        raise ClusterError(f"too many redirects for {method} {path}")

    def metric(self, row, timeout=10):
        """The number that /metrics has for @row, a name with its labels; None: it has no such row."""
        for line in self.request("GET", "/metrics", timeout=timeout)[1].splitlines():
            if line.startswith(row + " "):
                return float(line.rsplit(" ", 1)[1])
        return None

    def try_get(self, path):
        """The parsed body of a 200, else None."""
        try:
            status, body = self.request("GET", path, timeout=5)
        except (OSError, ClusterError):
            return None
        return body if status == 200 else None


class Cluster:
    tls = None  # an ssl.SSLContext, when the admin listeners speak TLS
    broker_class = Broker
    zookeeper_host = "127.0.0.1"
    share_zookeeper = False  # only for a cluster that ends before this process does
    shared_zookeeper = None  # the server, until the test disturbs it

    def __init__(self, directory, build=None):
        self.dir = Path(directory).resolve()
        self.build = find_build(build)
        self.brokers = []
        self.zookeeper = None

    @classmethod
    def load(cls, directory, build=None):
        c = cls(directory, build)
        try:
            saved = json.loads((c.dir / "cluster.json").read_text())
        except OSError as e:
            raise ClusterError(f"no cluster in {c.dir}: {e.strerror}") from e
        c.zookeeper = saved["zookeeper"]
        c.brokers = [Broker(c, i) for i in saved["brokers"]]
        return c

    def _zk(self, verb, *args):
        r = subprocess.run(
            [str(SUPPORT / "zookeeper"), verb, "--dir", str((self.dir / "zk").resolve()), *args],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            check=True,
            text=True,
        )
        return r.stdout.strip()

    def start_zookeeper(self):
        if self.share_zookeeper and self.zookeeper_host == "127.0.0.1" and not (self.dir / "zk").exists():
            self.shared_zookeeper = shared_zookeeper.acquire()
            self.zookeeper = self.shared_zookeeper.address
            self.dir.mkdir(parents=True, exist_ok=True)
            (self.dir / "zk").symlink_to(self.shared_zookeeper.dir)
            return
        port = ["--port", self.zookeeper.rsplit(":", 1)[1]] if self.zookeeper else []
        self.zookeeper = self._zk("start", "--no-sync", "--host", self.zookeeper_host, *port)

    def stop_zookeeper(self):
        self.shared_zookeeper = None
        self._zk("stop")

    def zookeeper_pid(self):
        self.shared_zookeeper = None
        return int((self.dir / "zk" / "zookeeper.pid").read_text())

    def zookeeper_for(self, broker):
        """Where @broker finds ZooKeeper: a test may put something in between."""
        del broker
        return self.zookeeper

    def up(self, brokers=3, sidecars=True, config=None, sidecar_config=None):
        """@config: the settings of all brokers, or a function that returns those of one."""
        self.dir.mkdir(parents=True, exist_ok=True)
        if (self.dir / "cluster.json").exists():
            raise ClusterError(f"there is a cluster in {self.dir} already: `tests/support/cluster down --dir {self.dir}` ends it")
        self.start_zookeeper()
        self.brokers = [self.broker_class(self, i) for i in range(1, brokers + 1)]
        (self.dir / "cluster.json").write_text(
            json.dumps({"zookeeper": self.zookeeper, "brokers": [b.id for b in self.brokers]})
        )
        for b in self.brokers:
            b.configure(config(b) if callable(config) else config or {})
        for b in self.brokers:
            b.configure_sidecar(sidecar_config or {})
            b.start(wait=False)
        for b in self.brokers:
            b.wait_running()
            if sidecars:
                b.start_sidecar()
        self.wait_brokers(brokers)
        # Each hears of the controller by itself, and until then sends nobody there.
        wait_for("all know the controller", lambda: all(b.try_get("/v1/cluster") for b in self.brokers))

    def down(self):
        """End exactly what `up` started here. Brokers first and at once: nobody waits for a hand-over."""
        for b in self.brokers:
            for name in ("sidecar", "broker"):
                pid = b.pid(name)
                if pid:
                    os.kill(pid, signal.SIGCONT)
                    os.kill(pid, signal.SIGKILL)
        for b in self.brokers:
            for name in ("sidecar", "broker"):
                wait_for(f"{name} {b.id} is gone", lambda b=b, name=name: b.pid(name) is None, 60)
        if self.shared_zookeeper:
            shared_zookeeper.release(self.shared_zookeeper)
            (self.dir / "zk").unlink()
            (self.dir / "cluster.json").unlink(missing_ok=True)
            self.shared_zookeeper = self.zookeeper = None
        if self.zookeeper:  # else nothing was started by this object, and what is there is somebody else's
            self.stop_zookeeper()
            (self.dir / "cluster.json").unlink(missing_ok=True)

    def remove(self):
        shutil.rmtree(self.dir, ignore_errors=True)

    def has_token(self):
        return (self.dir / "cluster.token").exists()

    def token_file(self):
        """From the first call on, new sidecars and all commands have this token."""
        if not self.has_token():
            (self.dir / "cluster.token").write_text("the-token-of-this-test-cluster\n")
        return self.dir / "cluster.token"

    # --- asking ---
    @property
    def bootstrap(self):
        return ",".join(b.address for b in self.brokers)

    def __getitem__(self, broker_id):
        return next(b for b in self.brokers if b.id == broker_id)

    def get_any(self):
        """A running broker."""
        for b in self.brokers:
            if b.running():
                return b
        raise ClusterError("no broker runs")

    def get(self, path):
        """From whichever broker answers; None while none does."""
        for b in self.brokers:
            if b.running():
                body = b.try_get(path)
                if body is not None:
                    return body
        return None

    def wait_brokers(self, n, timeout=60):
        def registered():
            c = self.get("/v1/cluster")
            return c if c and len(c["brokers"]) == n else None

        return wait_for(f"the controller sees {n} brokers", registered, timeout)

    def wait_in_sync(self, timeout=60, interval=None):
        """Every partition has a leader and a full ISR, every running broker says it is in sync, and the controller knows each
        in its present life: of one that has just been killed and started it may not have heard yet."""

        def settled():
            c = self.get("/v1/cluster")
            if not c or c["under_replicated"] or c["offline"]:
                return None
            own = {b.id: b.running() and b.try_get("/v1/broker") for b in self.brokers}
            alive = {i: s["epoch"] if s and s["in_sync"] else None for i, s in own.items() if s is not False}
            return c if alive == {b["id"]: b["epoch"] for b in c["brokers"]} else None

        return wait_for("all partitions are in sync", settled, timeout, interval)

    def partitions(self, topic=None):
        body = self.get("/v1/partitions" + (f"?topic={topic}" if topic else ""))
        return body["partition_list"] if body else None

    def controller(self):
        """The active controller's Broker."""
        c = wait_for("there is a controller", lambda: self.get("/v1/cluster"))
        return self[c["controller"]]

    def client(self, *args, **kwargs):
        """Run the `stepdown` command line; returns the CompletedProcess."""
        env = {"STEPDOWN_ZOOKEEPER_DIGEST_FILE": ""}
        if self.has_token():
            env["STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE"] = str(self.token_file())
        kwargs["env"] = {k: v for k, v in (env | dict(kwargs.get("env") or os.environ)).items() if v is not None}
        return subprocess.run(
            [str(self.build / "sidecar" / "cli" / "stepdown"), *map(str, args)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=kwargs.pop("timeout", 60),
            **kwargs,
        )

    def endpoints(self):
        return ",".join(f"http://{b.host}:{b.admin_port}" for b in self.brokers)

    def create_topic(self, topic, partitions, rf, **config):
        args = ["topics", "create", "--topic", topic, "--partitions", partitions, "--replication-factor", rf]
        if config:
            args += ["--config", ",".join(f"{key.replace('_', '.')}={value}" for key, value in config.items())]
        r = self.client(*args, "--bootstrap", self.bootstrap)
        if r.returncode != 0:
            raise ClusterError(f"creating {topic} failed: {r.stdout}{r.stderr}")
        wait_for(
            f"all partitions of {topic} have a leader",
            lambda: (p := self.partitions(topic)) and len(p) == partitions and not any(x["offline"] for x in p),
        )
