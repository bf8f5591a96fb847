"""The fixture of waiting_cases.py: three hosts with real systemd, shortened times, and ways to hold a stop back."""

import json
import shutil
import tempfile
import time
import unittest
from pathlib import Path

import cluster as c
from stock_kafka import in_parallel, is_idle

SIDECAR = "stepdown-sidecar"
DEADLINE_S = 40  # a stop with at most 30 s left would skip the queue
TIMEOUT_STOP_S = 25
BUDGET_S = 10  # for a missing controller and for a silent broker
HOLD = "etc/hold-start"
DROP_IN = f"""[Unit]
StartLimitIntervalSec=0
[Service]
ExecStartPre=/bin/sh -c 'while test -e /{HOLD}; do sleep 0.5; done'
TimeoutStartSec=15min
TimeoutStopSec={TIMEOUT_STOP_S}
Restart=no
WatchdogSec=0
"""


class WaitingHosts(unittest.TestCase):
    """Each test begins with three brokers in sync, a free slot, no stop records and the default policy.

    A subclass supplies the attributes below, and set_up_hosts(), overview() and lose_controller().
    """

    hosts_class = load_class = unit = clean_verdict = None
    record_file = broker_config = None  # relative to a host's root
    bad_line = None  # keeps the broker from starting
    start_s = None  # enough for a broker's start on a busy machine
    hung_s = None  # the longest wait of a hung broker, with the timeouts of the requests to it
    cluster = None

    @classmethod
    def setUpClass(cls):
        if WaitingHosts.cluster:
            return
        directory = Path(tempfile.mkdtemp(prefix="stepdown-waiting-"))
        cl = cls.hosts_class(directory, c.find_build())
        unittest.addModuleCleanup(shutil.rmtree, directory, ignore_errors=True)
        unittest.addModuleCleanup(cl.down)
        cl.up()
        cls.set_up_hosts(cl)
        cl.exec(1, "stepdown", "topics", "create", "orders", "--partitions", 12, "--replication-factor", 3,
                "--config", "min.insync.replicas=2", "--bootstrap", cl.bootstrap)
        for i in cl.ids:
            folder = cl.root(i) / f"etc/systemd/system/{cls.unit}.service.d"
            folder.mkdir(exist_ok=True)
            (folder / "test.conf").write_text(DROP_IN)
            cl.exec(i, "sh", "-ec", "systemctl daemon-reload; cp /etc/stepdown/sidecar.yaml /root/installed.yaml")
        WaitingHosts.cluster = cl

    def setUp(self):
        in_parallel(self.recover, self.cluster.ids)
        self.configure()
        self.wait_idle()
        for i in self.cluster.ids:
            (self.cluster.root(i) / self.record_file).unlink(missing_ok=True)

    def _callTestMethod(self, method):
        """Shows the hosts as a failure left them."""
        try:
            method()
        except Exception:
            for i in self.cluster.ids:
                script = ("journalctl --sync; journalctl -n 25 -o short-precise --no-hostname -t systemd -t stepdown "
                          f"-t {SIDECAR}; systemctl show -p SubState -p StatusText {self.unit}")
                print(f"--- host {i} ---\n{self.sh(i, script, check=False)}", flush=True)
            raise

    def recover(self, i):
        self.release_start(i)
        if self.is_off(i):
            self.cluster.hosts("boot", f"h{i}")
        if self.show(i, "ActiveState") == "deactivating":
            self.systemctl(i, "stop")  # cancels the second half of a restart, which the signal could hit
            self.sh(i, f"systemctl kill --signal=KILL {self.unit}", check=False)
            self.sh(i, f"systemctl stop {self.unit}")
        self.systemctl(i, "start")

    def configure(self, deadline_s=DEADLINE_S, extra=""):
        """drain.reserve shortens the default deadline, which then still counts from the last progress."""

        def write(i):
            text = (self.cluster.root(i) / "root/installed.yaml").read_text()
            self.sidecar_config(i).write_text(
                f"{text}drain.reserve: {1800 - deadline_s}s\nhttp.listener: 127.0.0.1:9645\n"
                f"no.controller.budget: {BUDGET_S}s\nbroker.silent.budget: {BUDGET_S}s\n{extra}")
            self.sh(i, f"systemctl restart {SIDECAR}")

        in_parallel(write, self.cluster.ids)

    # --- actions ---

    def sh(self, i, script, check=True):
        return self.cluster.exec(i, "sh", "-ec", script, check=check).stdout.strip()

    def systemctl(self, i, verb):
        self.sh(i, f"systemctl {verb} --no-block {self.unit}")

    def signal(self, i, name):
        self.sh(i, f"systemctl kill --kill-who=main --signal={name} {self.unit}")

    def hold_start(self, i):
        (self.cluster.root(i) / HOLD).touch()

    def release_start(self, i):
        (self.cluster.root(i) / HOLD).unlink(missing_ok=True)

    def lose_broker(self, i):
        """Afterwards, no other broker can stop safely."""
        self.signal(i, "KILL")
        self.wait(f"broker {i} has left the ISRs", lambda: (self.overview().get("under_replicated") or 0) >= 12)

    def blocked_restart(self, i):
        self.systemctl(i, "restart")
        self.wait_status(i, "deadline.policy is block")

    def log_in(self, i):
        """Opens a terminal with a record in utmp. Returns a function that reads what it has shown."""
        record = "[7] [$$] [ts/9] [root] [%s] [] [0.0.0.0] [2026-01-01T00:00:00,000000+00:00]"
        (self.cluster.root(i) / "root/login").write_text(
            f"printf '{record}\\n' $(tty | cut -c6-) | sed \"s/[$][$]/$(printf %05d $$)/\" | utmpdump -r >>/run/utmp\n"
            "echo logged in; exec sleep 600\n")
        self.sh(i, "systemd-run --unit=terminal script -qfc 'sh /root/login' /root/terminal")
        self.addCleanup(self.sh, i, "systemctl stop terminal; systemctl reset-failed terminal", check=False)

        def read():
            return self.sh(i, "cat /root/terminal", check=False)

        self.wait("the terminal is open", lambda: "logged in" in read())
        return read

    # --- observations ---

    def doctor(self, i):
        report = json.loads(self.sh(i, "stepdown doctor --json", check=False))
        return {finding["name"]: finding for finding in report["findings"]}

    def sidecar_config(self, i):
        return self.cluster.root(i) / "etc/stepdown/sidecar.yaml"

    def is_off(self, i):
        return self.cluster.hosts("is-off", f"h{i}", check=False).returncode == 0

    def show(self, i, name):
        return self.sh(i, f"systemctl show -P {name} {self.unit}")

    def drain_status(self, i):
        return json.loads(self.sh(i, "stepdown drain --status --json"))

    def queue(self, i):
        return self.drain_status(i)["queue"] or {}

    def blocked_seconds(self, i):
        lines = self.sh(i, "curl -sf http://127.0.0.1:9645/metrics").splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith("stepdown_stop_blocked_seconds "))

    def wait(self, what, condition, timeout=120):
        return c.wait_for(what, condition, timeout, 0.5)

    def wait_idle(self):
        def idle():
            if any(self.show(i, "SubState") != "running" for i in self.cluster.ids):
                return False
            view = self.overview()
            return is_idle(view) and len(view["brokers"]) == 3

        c.wait_for("all brokers are in sync and the slot is free", idle, 300, 1)

    def wait_status(self, i, text):
        self.wait(f"the status of host {i} has '{text}'", lambda: text in self.show(i, "StatusText"))

    def wait_record(self, i, timeout=120):
        return self.wait(f"the stop of broker {i} has a verdict", lambda: self.cluster.result(i), timeout)

    def assert_keep_waiting(self, ids, seconds):
        """In the state `stop`, the hook runs and the broker has not received SIGTERM."""
        end = time.monotonic() + seconds
        while True:
            for i in ids:
                self.assertEqual((self.show(i, "SubState"), self.cluster.result(i)), ("stop", None), f"host {i}")
            if time.monotonic() >= end:
                return
            time.sleep(min(2, seconds))

    def assert_protected(self, i):
        record = self.wait_record(i, 300)
        self.assertEqual((record["verdict"], record["unprotected"]), (self.clean_verdict, None), record)
        return record

    def assert_unprotected(self, i, timeout=120):
        record = self.wait_record(i, timeout)
        self.assertTrue(record["unprotected"] and record["gap"], record)
        return record
