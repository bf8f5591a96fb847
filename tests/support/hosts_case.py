"""What the tests on booted hosts share: three hosts for all of them, and ways to hold a drain back."""

import atexit
import shutil
import tempfile
import threading
import unittest
from pathlib import Path

import cluster as c
from host_cluster import HOSTS, HostsCluster, run

BROKER, SIDECAR = "stepdown-broker", "stepdown-sidecar"
PROBE = run(HOSTS, "check", check=False)


def boot():
    """Three hosts that last as long as this process."""
    directory = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
    # What a broker that nobody can relieve tries in vain is the same in less time.
    cluster = HostsCluster(directory, c.find_build(), 3, {"controlled.shutdown.retry.backoff.ms": 1000})
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    atexit.register(cluster.down)
    cluster.up()
    return cluster


@unittest.skipIf(PROBE.returncode, f"no test hosts can be booted here: {PROBE.stdout.strip()}")
class HostsCase(unittest.TestCase):
    """Each test begins with all three brokers in sync, their units as installed, and every one leading something."""

    cluster = None

    @classmethod
    def setUpClass(cls):
        if not HostsCase.cluster:
            HostsCase.cluster = boot()
            cls.create("first", 12)

    @classmethod
    def stepdown(cls, *args, check=True):
        """The command line client, as an operator on another machine has it."""
        return run(cls.cluster.dir / "image" / "usr" / "bin" / "stepdown", *args, check=check)

    @classmethod
    def create(cls, topic, partitions, replicas=3):
        cls.stepdown(
            *("topics", "create", "--topic", topic, "--partitions", partitions, "--replication-factor", replicas),
            *("--bootstrap", cls.cluster.bootstrap),
        )

    def setUp(self):
        for i in self.cluster.ids:
            self.sh(
                i,
                "rm -rf /run/systemd/system/stepdown-*.service.d && systemctl daemon-reload;"
                f" systemctl reset-failed {BROKER} {SIDECAR}; systemctl start {BROKER} {SIDECAR};"
                " journalctl --sync; date +%s.%N > /run/test-began",
            )
        self.wait_in_sync()
        self.spread()

    def _callTestMethod(self, method):
        """Shows the hosts as a failure left them, before the cleanups change them."""
        try:
            method()
        except Exception:
            for i in self.cluster.ids:
                script = "systemctl list-jobs; journalctl --sync; journalctl -n 60 -o short-precise --no-hostname"
                print(f"--- host {i}: {self.cluster.state(i)} ---\n{self.sh(i, script).stdout}")
            print(self.cluster.get("/v1/cluster"), flush=True)
            raise

    def wait_in_sync(self):
        """And the controller knows each broker in its present life: of one that was killed and started it need not have heard."""

        def settled():
            v = self.cluster.get("/v1/cluster")
            if not v or v["under_replicated"] or v["offline"]:
                return False
            own = {i: (self.cluster.get("/v1/broker", i) or {}).get("epoch") for i in self.cluster.ids}
            return own == {b["id"]: b["epoch"] for b in v["brokers"]}

        c.wait_for("all is in sync", settled, interval=0.1)

    def spread(self):
        """A broker that leads nothing has nothing to hand over: what drains took goes back by itself, but only slowly after a kill."""
        if all(self.leaders(i) for i in self.cluster.ids):
            return
        self.stepdown("preferred-election", "--zookeeper", self.cluster.zookeeper)
        c.wait_for("every broker leads", lambda: all(self.leaders(i) for i in self.cluster.ids), interval=0.1)

    def view(self, path="/v1/cluster", prefer=None):
        """What the controller says, as soon as there is one that answers."""
        return c.wait_for("a controller answers", lambda: self.cluster.get(path, prefer), interval=0.1)

    def leaders(self, i):
        return next((b["leaders"] for b in self.view()["brokers"] if b["id"] == i), None)

    # --- a host ---

    def sh(self, i, script, check=False):
        return self.cluster.exec(i, "sh", "-c", script, check=check)

    def is_off(self, i):
        """A failing command proves nothing: a shutdown kills one, and the next can still succeed."""
        return self.cluster.hosts("is-off", f"h{i}", check=False).returncode == 0

    def systemctl(self, i, *args, check=True):
        return self.cluster.exec(i, "systemctl", *args, check=check)

    def show(self, i, prop, unit=BROKER):
        return self.systemctl(i, "show", "-P", prop, unit).stdout.strip()

    def journal(self, i, unit=BROKER, *args):
        """What @unit has logged since this test began. What has been said need not have been written down yet."""
        return self.sh(i, f"journalctl --sync; journalctl -u {unit} -o cat --no-pager --since=@$(cat /run/test-began) {' '.join(args)}").stdout

    def drop_in(self, i, text, unit=BROKER):
        folder = f"/run/systemd/system/{unit}.service.d"
        self.sh(i, f"mkdir -p {folder} && printf '%s' '{text}' > {folder}/test.conf && systemctl daemon-reload", check=True)

    def rewrite(self, i, name, text):
        """Another text of a file in /etc/stepdown, for this test."""
        path = self.cluster.root(i) / "etc" / "stepdown" / name
        before = path.read_text()
        self.addCleanup(path.write_text, before)
        path.write_text(text(before))

    def result(self, i):
        return self.cluster.result(i)

    # --- a stop that takes a while ---

    def in_background(self, *args):
        t = threading.Thread(target=lambda: self.cluster.exec(*args, check=False))
        t.start()
        self.addCleanup(self.end_background, args[0], t)
        return t

    def end_background(self, i, t):
        """A test that failed must not leave a stop that waits for its deadline."""
        if t.is_alive():
            self.systemctl(i, "kill", "--kill-who=control", BROKER, check=False)
        t.join()

    def join(self, stop, timeout=90):
        stop.join(timeout)
        self.assertFalse(stop.is_alive(), "the stop goes on")

    def drain(self, *args):
        """`stepdown drain` by hand, from outside."""
        endpoints = ",".join(f"http://{self.cluster.address(i)}:9644" for i in self.cluster.ids)
        return self.stepdown("drain", "--socket", "", "--endpoints", endpoints, *args, check=False)

    def occupy_slot(self, holder=3):
        """Broker @holder is being drained: who is stopped now waits for it, until free_slot()."""
        self.assertEqual(self.drain("--broker", holder, "--wait", "--reason", "maintenance").returncode, 0)
        self.addCleanup(self.free_slot, holder)

    def free_slot(self, holder=3):
        r = self.drain("--broker", holder, "--undo")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    def stop_that_waits(self, i, *args):
        """A stop of broker @i that goes on until free_slot()."""
        self.occupy_slot()
        stop = self.in_background(i, "systemctl", "stop", BROKER, *args)
        self.waiting(i)
        return stop

    def waiting(self, i):
        return c.wait_for(
            "the stop waits for the slot",
            lambda: (s := self.cluster.state(i)) and s[0] == "deactivating (stop)" and "slot" in s[1] and s,
            interval=0.1,
        )

    def kill_and_keep_down(self, i):
        """SIGKILL without the restart that Restart=on-failure would bring."""
        self.drop_in(i, "[Service]\nRestart=no\n")
        self.systemctl(i, "kill", "--signal=KILL", "--kill-who=main", BROKER)
        self.systemctl(i, "stop", BROKER, check=False)

    def alone(self):
        """Broker 1 is the only one in sync: its drain cannot end."""
        for i in (2, 3):
            self.kill_and_keep_down(i)
        c.wait_for(
            "broker 1 is the only one",
            lambda: (p := self.cluster.get("/v1/partitions", prefer=1)) and all(x["isr"] == [1] for x in p["partition_list"]),
            interval=0.2,
        )

    def bring_back(self, *ids):
        for i in ids:
            self.systemctl(i, "reset-failed", BROKER, check=False)
            self.systemctl(i, "start", BROKER)
