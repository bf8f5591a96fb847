"""One of the two hosts of a row: what an operator does to it, and what the operator can observe."""

import json
import re
import subprocess
import time

import cluster as c
from host_cluster import HOSTS

from .shapes import INIT, LOG, PROPERTIES, SCRIPTS, UNIT

STARTED = "Kafka Server started"
OBSERVED = re.compile(rf"ran: .*|{STARTED}|signal SIG.*|shut down completed")
STATE = ("ActiveState", "Result", "NRestarts")
# A stop that may go ahead must begin within this time. It is shorter than each of Stepdown's budgets.
PROMPT_S = 25
HOLD_S = 3  # how long a wait is watched


class Twin:
    def __init__(self, cluster, i, protected):
        self.cluster, self.i, self.protected = cluster, i, protected
        self.shape, self.job, self.mark, self.began = None, None, 0, 0
        self.outcome = []  # must equal the twin's
        self.timings = []  # in seconds; must be close to the twin's
        self.faults = []  # broken promises that need no twin
        self.remarks = []

    def path(self, name):
        return self.cluster.root(self.i) / name.lstrip("/")

    def sh(self, script, check=True):
        return self.cluster.exec(self.i, "sh", "-ec", script, check=check).stdout.strip()

    def write(self, name, text):
        path = self.path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        text = text.replace("@TIMEOUT@", str(self.cluster.timeout_s)).replace("@JAVA@", self.cluster.java_command)
        path.write_text(text)
        path.chmod(0o755 if text.startswith("#!") else 0o644)

    def show(self, *names):
        lines = self.sh(f"systemctl show -p {','.join(names)} kafka", check=False).splitlines()
        return dict.fromkeys(names, "") | dict(line.split("=", 1) for line in lines)

    def jvm(self):
        return self.sh("pgrep -f '^[^ ]*java .* kafka[.]Kafka '", check=False)

    def log(self):
        return OBSERVED.findall(self.path(LOG).read_text(errors="replace"))

    def news(self):
        return self.log()[self.mark:]

    def wait(self, what, condition, timeout=180):
        return c.wait_for(f"{what} on host {self.i}", condition, timeout, 0.4)

    def require(self, condition, fault):
        if not condition and fault not in self.faults:
            self.faults.append(fault)

    # --- installation ---

    def install(self, shape):
        """Replaces the previous shape, whose unit is stopped."""
        if self.shape and self.protected:
            self.sh("stepdown protect kafka --remove")
        self.shape = shape
        self.sh(f"rm -rf {UNIT} {UNIT}.d {INIT}; touch {LOG}; chown -R kafka: /var/lib/kafka {PROPERTIES};"
                f"chmod 600 {PROPERTIES}")
        for name, script in SCRIPTS.items():
            self.write(f"/opt/bin/{name}", f"#!/bin/sh\n{script}\n")
        for name, text in shape.files.items():
            self.write(name, text)
        self.write("/etc/systemd/system/multi-user.target.d/kafka.conf", "[Unit]\nWants=kafka.service\n")
        self.sh("systemctl daemon-reload")
        self.start()
        if self.protected:
            jvm = self.jvm()
            status = self.cluster.exec(self.i, "stepdown", "protect", *shape.protect, check=shape.hook_works).returncode
            self.require(shape.hook_works or status == 80, f"protect exits with {status} although the hook cannot work")
            self.require(self.jvm() == jvm and not self.news(), "protect has disturbed Kafka")

    def start(self):
        """Brings the node into service unless it is, and begins a new observation."""
        if not self.jvm():
            self.mark = len(self.log())
            self.sh("systemctl start kafka")
            self.await_start()
        self.wait("Kafka is in sync", lambda: self.cluster.is_in_sync(self.i))
        self.mark = len(self.log())

    def await_start(self):
        self.wait("Kafka has started", lambda: STARTED in self.news())

    def promises_to_wait(self, required=True):
        """Whether the doctor calls the host protected."""
        if not self.protected:
            return False
        report = json.loads(self.sh("stepdown doctor kafka --json", check=False))
        failed = [f"{f['name']}: {f['message']}" for f in report["findings"] if f["result"] == "failed"]
        self.require(self.shape.hook_works or any(text.startswith("sandbox") for text in failed),
                     "the doctor does not report the sandbox")
        if not report["protected"]:
            (self.faults if required and self.shape.hook_works else self.remarks).append(f"not protected: {failed}")
        return report["protected"]

    # --- stops ---

    def set_safe(self, safe):
        self.cluster.set_safe(self.i, safe)

    def begin(self, command):
        self.job = subprocess.Popen(
            [HOSTS, "exec", "--dir", self.cluster.dir / "hosts", f"h{self.i}", "systemctl", *command.split()],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def expect_wait(self, status="Waiting", seconds=HOLD_S):
        """No stop command runs, and no signal arrives."""
        self.wait("the stop waits or begins", lambda: self.news() or status in self.show("StatusText")["StatusText"])
        time.sleep(seconds)
        self.require(not self.news() and self.jvm(), "the stop did not wait")

    def expect_progress(self, within=PROMPT_S):
        allowed = time.monotonic()
        self.wait("the stop begins", self.news, within + 60)
        self.began = time.monotonic()
        self.require(self.began - allowed < within, f"the stop was delayed for {self.began - allowed:.0f} s")

    def settle(self):
        def idle():
            unit = self.show("ActiveState", "Job")
            return unit["ActiveState"] in ("active", "inactive", "failed") and not unit["Job"]

        self.wait("the unit is idle", idle)

    def finish(self, starts):
        """Records the outcome of the job, which is expected to start Kafka again if @starts."""
        self.wait("systemctl returns", lambda: self.job.poll() is not None)
        self.settle()
        if starts:
            self.await_start()
        self.observe(systemctl=self.job.returncode)
        self.require(self.outcome[-1]["runs"] == starts, "Kafka is down" if starts else "Kafka still runs")

    def observe(self, **more):
        # A second SIGTERM may merge with the first, and the JVM's lines may overtake those of a command.
        news = self.news()
        self.mark += len(news)
        self.outcome.append(self.show(*STATE) | more | {
            "runs": bool(self.jvm()), "starts": news.count(STARTED), "clean": "shut down completed" in news,
            "commands": [line for line in news if line.startswith("ran")],
            "signals": sorted({line for line in news if line.startswith("signal")})})

    def journal(self):
        return self.sh("journalctl -q -n 40 -u kafka -u stepdown-sidecar | cut -c 8-330", check=False)
