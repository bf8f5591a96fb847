"""What the cluster tests share: a cluster in a folder of its own, the load generator, raw Kafka frames."""

import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

import cluster as c
from zk_client import ZooKeeperClient

# Nobody is to be missed who only gets no processor for a while: its session lasts, and it stays in the ISR. A killed broker
# stays registered unless its sidecar, its next start or kill(missed=True) ends the session.
PATIENT = {"zookeeper.session.timeout.ms": 60000, "replica.lag.time.max.ms": 60000}


class ClusterCase(unittest.TestCase):
    """A class of tests that share one cluster. Logs of a failed class are kept and named."""

    brokers = 3
    config = PATIENT
    sidecar_config = {}
    sidecars = True
    cluster_class = c.Cluster

    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.cluster = cls.cluster_class(cls.dir / "c")
        # A kept directory must contain ZooKeeper's files.
        cls.cluster.share_zookeeper = not os.environ.get("STEPDOWN_KEEP")
        cls.failed = False
        try:
            cls.cluster.up(cls.brokers, cls.sidecars, cls.config, cls.sidecar_config)
        except BaseException:
            cls._show_logs()
            cls.cluster.down()
            shutil.rmtree(cls.dir, ignore_errors=True)
            raise

    @classmethod
    def tearDownClass(cls):
        if cls.failed:
            cls._show_logs()
        cls.cluster.down()
        if os.environ.get("STEPDOWN_KEEP") and cls.failed:
            print(f"kept: {cls.dir}")
        else:
            shutil.rmtree(cls.dir, ignore_errors=True)

    @classmethod
    def _show_logs(cls):
        for b in cls.cluster.brokers:
            path = b.dir / "broker.log"
            if path.exists():
                print(f"--- broker {b.id} (last lines) ---\n" + "\n".join(b.log.splitlines()[-25:]))

    def run(self, result=None):
        before = len(result.failures) + len(result.errors) if result else 0
        super().run(result)
        if result and len(result.failures) + len(result.errors) > before:
            type(self).failed = True

    def tearDown(self):
        """A sanitizer's report in any log fails the test that caused it."""
        for b in self.cluster.brokers:
            for name in ("broker.log", "sidecar.log"):
                path = b.dir / name
                if path.exists():
                    text = path.read_text(errors="replace")
                    self.assertNotIn("ERROR: AddressSanitizer", text)
                    self.assertNotIn("ERROR: LeakSanitizer", text)
                    self.assertNotIn("WARNING: ThreadSanitizer", text)
                    self.assertNotIn("runtime error:", text)

    # --- verbs ---
    def start_stopped(self):
        """Bring every broker back and wait until all is in sync: what a test starts from."""
        for b in self.cluster.brokers:
            if not b.running():
                b.start()
        self.cluster.wait_in_sync()

    def place(self, topic, rows, min_isr=2):
        """A topic with one partition a row of broker ids."""
        wanted = {b for row in rows for b in row}
        c.wait_for(
            "its brokers are there",
            lambda: (v := self.cluster.get("/v1/cluster")) and wanted <= {b["id"] for b in v["brokers"]},
        )
        rows = ",".join(":".join(map(str, row)) for row in rows)
        r = self.cluster.client(
            "topics", "create", "--topic", topic, "--replica-assignment-list", rows, "--config",
            f"min.insync.replicas={min_isr}", "--bootstrap", self.cluster.bootstrap,
        )
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        c.wait_for(
            "it has leaders",
            lambda: (p := self.cluster.partitions(topic)) and not any(x["offline"] for x in p),
        )

    def count_records(self, topic):
        command = ["kcat", "-b", self.cluster.bootstrap, "-t", topic, "-Ceq", "-f", "."]
        return len(subprocess.run(command, capture_output=True, timeout=120, check=True).stdout)

    def elect_preferred(self):
        """Each partition is led by its first replica, and stays so: what a drain took comes back some seconds after it (D11)."""
        c.wait_for(
            "everybody leads what it was made to",
            lambda: self.cluster.client("preferred-election", "--bootstrap", self.cluster.bootstrap).returncode == 0,
        )

    def ask_controller(self, *request, through=None):
        """Through any broker. After an election it may not know whom to send us to, and say so, or send us to the one that is
        gone: who asks between two controllers asks again."""

        def told():
            try:
                status, body = (through or self.cluster.get_any()).request(*request)
            except (OSError, c.ClusterError):
                return None
            return body.get("error") != "no_controller" and (status, body)

        return c.wait_for("a controller is known", told)

    def drain(self, broker_id, **body):
        return self.ask_controller("PUT", f"/v1/brokers/{broker_id}/drain", body)

    def drain_status(self, broker_id):
        return self.cluster.get(f"/v1/brokers/{broker_id}/drain")

    def undo(self, broker_id):
        status, body = self.ask_controller("DELETE", f"/v1/brokers/{broker_id}/drain")
        self.assertEqual(status, 200, body)

    def wait_drained(self, broker_id, timeout=60):
        def drained():
            s = self.drain_status(broker_id)
            return s if s and s["state"] == "drained" and s["leaders_remaining"] == 0 else None

        return c.wait_for(f"broker {broker_id} is drained", drained, timeout)

    def leaders(self, broker_id, topic=None):
        (parts,) = c.wait_for("a controller tells", lambda: (p := self.cluster.partitions(topic)) is not None and (p,))
        return [p for p in parts if p["leader"] == broker_id]

    def assert_leaders_in_isr(self):
        """At every moment it is asked: each partition has a leader, and that is in its ISR (I4)."""
        parts = self.cluster.partitions()
        if parts is None:
            return False  # between two controllers nobody can be asked
        for p in parts:
            self.assertGreaterEqual(p["leader"], 0, p)
            self.assertIn(p["leader"], p["isr"], p)
        return True


class Notify:
    """Stands for PID 1's end of $NOTIFY_SOCKET."""

    def __init__(self, path):
        self.path, self.lines = str(path), []
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(self.path)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        while True:
            try:
                self.lines += self.socket.recv(4096).decode().splitlines()
            except OSError:
                return

    def has(self, pattern):
        return any(re.search(pattern, line) for line in self.lines)

    def close(self):
        self.socket.close()


class DrainCase(ClusterCase):
    """Tests of drains: each begins with all in sync, and with nobody in the drain slot."""

    def setUp(self):
        self.start_stopped()
        c.wait_for("the slot is free", lambda: self.holder() is None)

    def slot(self):
        """As it is in ZooKeeper."""
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            return json.loads(z.get("/stepdown/drain_slot"))

    def holder(self):
        for b in self.cluster.brokers:
            s = b.running() and b.try_get(f"/v1/brokers/{b.id}/drain")
            if s:
                return s["slot"]
        return None

    def start_client(self, broker, *args):
        """`stepdown drain --wait` for that broker, without its sidecar, as on its host."""
        b = self.cluster[broker]
        return subprocess.Popen(
            [self.cluster.build / "sidecar/cli/stepdown", "drain", "--wait", "--json", "--deadline", "300s", "--socket", "",
             "--config", b.dir / "sidecar.yaml", *args],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)  # fmt: skip


class Load:
    """The load generator as a context: writes and reads until it is stopped, then says what it saw."""

    def __init__(self, cluster, topic, partitions=0, rate=2000, env=None, **options):
        self.stats_file = cluster.dir / f"load-{topic}.json"
        self.log_file = cluster.dir / f"load-{topic}.log"
        self.log = open(self.log_file, "wb")
        self.stats_file.unlink(missing_ok=True)  # of an earlier one: its count is not ours
        self.stopped = False
        args = ["--bootstrap", cluster.bootstrap, "--topic", topic, "--partitions", partitions, "--rate", rate]
        if os.environ.get("STEPDOWN_KEEP"):  # of a client that stalls its own state tells more than ours
            options.setdefault("state_file", cluster.dir / f"load-{topic}.state")
        for key, value in options.items():
            args += ["--" + key.replace("_", "-"), value]
        self.process = subprocess.Popen(
            # Its library's threads are none that ThreadSanitizer knows: it comes from another build then.
            [os.environ.get("STEPDOWN_LOADGEN") or str(cluster.build / "tests" / "support" / "loadgen"), *map(str, args), "--stats-file", str(self.stats_file)],
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=subprocess.STDOUT,
            env=env,
        )

    def __enter__(self):
        try:
            self.wait_acked(200)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        self.log.close()

    def stats(self):
        try:
            return json.loads(self.stats_file.read_text())
        except (OSError, ValueError):
            return {}

    def acked(self):
        return self.stats().get("acked", 0)

    def wait_acked(self, n, timeout=60):
        """Until @n more messages have been acknowledged."""
        goal = self.acked() + n

        def reached():
            if self.process.poll() is not None:
                raise c.ClusterError("the load generator ended")
            return self.acked() >= goal

        try:
            c.wait_for(f"{n} more messages are acknowledged", reached, timeout)
        except c.ClusterError:  # the brokers' logs do not show why a client sends nothing
            print(f"--- load generator: {self.stats()} ---\n{self.log_file.read_text(errors='replace')[-6000:]}")
            raise

    def _signal(self, number):
        """Send @number, and return the statistics of a report that was begun after it was handled."""
        before = self.stats()["elapsed_ms"]
        self.process.send_signal(number)
        # The first new report may have been under way when the signal came; the second one was not.
        for _ in range(2):
            seen = before
            s = c.wait_for("the load generator reports", lambda: (s := self.stats()) and s["elapsed_ms"] > seen and s, interval=0.002)
            before = s["elapsed_ms"]
        return s

    def reset_gaps(self):
        """Forget the gaps so far."""
        self._signal(signal.SIGUSR1)

    def freeze_gaps(self):
        """Count no gap from here on; the statistics as they are then."""
        return self._signal(signal.SIGUSR2)

    def stop(self):
        """Stop writing, and read on to the end. Once: a second signal would end that, too."""
        if not self.stopped:
            self.process.send_signal(signal.SIGTERM)
        self.stopped = True

    def finish(self):
        """Stop, wait for the end, and return the totals as numbers."""
        self.stop()
        if self.process.wait(timeout=180) != 0:  # the totals do not tell a lost record from a stuck consumer
            print(f"--- load generator ---\n{self.log_file.read_text(errors='replace')[-6000:]}")
        for text in reversed(self.log_file.read_text(errors="replace").splitlines()):
            if text.startswith("loadgen: "):
                pairs = (pair.split("=", 1) for pair in text[len("loadgen: ") :].split())
                return {k: float(v) if "." in v else int(v) for k, v in pairs}
        raise c.ClusterError("the load generator printed no result:\n" + self.log_file.read_text(errors="replace")[-2000:])


# --- raw frames ---


def connect(broker, timeout=10):
    host, port = broker.address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=timeout)


def frame(body):
    return struct.pack(">i", len(body)) + body


def request(key, version, correlation=1, body=b"", client=b"test"):
    return frame(struct.pack(">hhih", key, version, correlation, len(client)) + client + body)


def read_exact(s, n):
    data = b""
    while len(data) < n:
        chunk = s.recv(n - len(data))
        if not chunk:
            raise EOFError(f"closed after {len(data)} of {n} bytes")
        data += chunk
    return data


def read_frame(s):
    (n,) = struct.unpack(">i", read_exact(s, 4))
    return read_exact(s, n)


def is_closed(s):
    """Does the peer close the connection within the socket's timeout?"""
    try:
        while s.recv(65536):
            pass
        return True
    except ConnectionError:
        return True
    except TimeoutError:
        return False
