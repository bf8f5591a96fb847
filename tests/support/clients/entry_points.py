"""Every way to ask whether a broker may stop. Each returns one cell of the tables in driver_contract.py."""

import json
import os
import re
import subprocess
import tempfile
import time
from pathlib import Path

import cluster as c
from fakes.fake_nodes import TOKEN

# A webhook's response gives its cause only in words. The first match counts.
CAUSES = {"slot": "holds the drain slot", "slot-topic": "cleanup.policy|compact",
          "no-controller": "no (active )?controller", "unsafe": "min.insync.replicas|voters|is down",
          "single-replica": "single.replica|one replica", "other": ""}
OVERTIME_S = 15  # a roll that still runs this long after its deadline is waiting regardless of it
CAN_IT_STOP = """
    if (!document.getElementById("problem").hidden) return "state unknown";
    const rows = [...document.querySelectorAll("#brokers tr")];
    const row = rows.find((r) => parseInt(r.cells[0].innerText) === arguments[0]);
    if (!row) return rows.length > 0 ? "not listed" : null;
    const text = row.lastElementChild.innerText || row.cells[3].innerText;
    return text.includes("The check has no result") ? null : text.split("\\n")[0];
"""


def cell(**values):
    """Leaves out what is null, absent or empty."""
    return " ".join(f"{key}={str(value).lower()}" for key, value in values.items() if value not in (None, ""))


def cause_of(message):
    return message and next(name for name, pattern in CAUSES.items() if re.search(pattern, message))


class EntryPoints:
    """Asks about @broker of @case, a DriverContract. Stops and rolls get @deadline_s."""

    RUN_ONCE = ("hook", "hook_stop", "hook_two_stops", "hook_after_crash", "roll", "roll_to_the_end")
    REQUEST_THE_SLOT = (*RUN_ONCE, "sidecar_gate", "gate")

    def __init__(self, case, broker, deadline_s):
        self.case, self.broker, self.deadline_s = case, broker, deadline_s
        self.deadline = f"{deadline_s}s"
        self.documents = []  # (kind, JSON), for released_members.py
        self.gates = {}

    def keep(self, kind, document):
        self.documents.append(("error" if document.get("error") else kind, document))
        return document

    def query(self, kind, *args):
        status, document = self.case.cli(self.broker, *args)
        return status, self.keep(kind, document)

    def new_directory(self):
        return Path(self.case.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-contract-")))

    # --- queries ---

    def reports(self):
        """The exit codes of the subcommands that only describe."""
        return cell(cluster=self.query("cluster", "cluster")[0], broker=self.query("broker", "broker", self.broker)[0],
                    drains=self.query("drains", "drains")[0], status=self.query("status", "drain", "--status")[0])

    def check(self):
        status, check = self.query("check", "check", self.broker)
        return cell(exit=status, safe=check.get("safe"), waits_for_slot=check.get("waits_for_slot") or None,
                    error=check.get("error"))

    def doctor(self):
        status, report = self.query("doctor", "doctor")
        failed = sorted(finding["name"] for finding in report["findings"] if finding["result"] == "failed")
        return cell(exit=status, protected=report["protected"], failed=",".join(failed))

    def page(self):
        """What Chromium shows in the broker's last column, or else in its place."""
        browser = self.case.open_browser()
        browser.get(self.case.page_of(self.broker))
        try:
            return c.wait_for("the page is complete", lambda: browser.execute_script(CAN_IT_STOP, self.broker))
        finally:
            browser.get("about:blank")

    # --- ExecStop= ---

    def begin_hook(self, broker, *args, service=None):
        """No SIGTERM follows, so the state remains for the next cell."""
        service = service or {"SERVICE_RESULT": "success", "MAINPID": str(self.case.pid_of(broker) or "")}
        record = self.new_directory() / "last-stop.json"
        process = self.case.spawn("sh", self.case.build / "hooks/execstop", "--config", self.case.config_of(broker),
                                  "--deadline", self.deadline, "--result-file", record, *args,
                                  env=os.environ | service | {"STEPDOWN": self.case.build / "sidecar/cli/stepdown"},
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return process, record

    def end_hook(self, process, path):
        status = process.wait(180)
        if not path.exists():
            return cell(exit=status, record="none")
        record = self.keep("stop", json.loads(path.read_text()))
        return cell(exit=status, verdict=record["verdict"], why=record.get("why"),
                    unprotected=record.get("unprotected") is not None)

    def hook(self):
        """`systemctl restart`. The flag replaces the job type, which the hook would read from systemd."""
        return self.end_hook(*self.begin_hook(self.broker, "--restart"))

    def hook_stop(self):
        """`systemctl stop`."""
        return self.end_hook(*self.begin_hook(self.broker))

    def hook_two_stops(self):
        """`systemctl stop` on the first two hosts concurrently. Equal results are shown once."""
        hooks = [self.begin_hook(broker) for broker in self.case.ids[:2]]
        results = {self.end_hook(*hook) for hook in hooks}
        self.case.undo(self.case.ids[1])
        return " and ".join(sorted(results))

    def hook_after_crash(self):
        """systemd has seen the main process die."""
        crash = {"SERVICE_RESULT": "signal", "EXIT_CODE": "killed", "EXIT_STATUS": "KILL"}
        return self.end_hook(*self.begin_hook(self.broker, service=crash))

    # --- rolls of this one broker ---

    def roll_arguments(self, directory):
        (directory / "hosts").write_text(f"{self.broker} 127.0.0.1\n")
        return ["roll", "--brokers", self.broker, "--host-command", "sh -c", "--state", directory / "roll.json",
                "--restart", f"touch {directory}/restart", "--start", f"touch {directory}/start", "--verdict", "",
                "--hosts", directory / "hosts"]

    def roll_dry_run(self):
        """An unsafe plan is followed by an error document."""
        command = self.case.command(self.broker, *self.roll_arguments(self.new_directory()), "--dry-run")
        r = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=180, check=False)
        documents = [self.keep("plan", json.loads(line)) for line in r.stdout.splitlines()]
        return cell(exit=r.returncode, result=",".join(b["result"] for d in documents for b in d.get("brokers", ())),
                    error=",".join(d["error"] for d in documents if "error" in d))

    def roll(self, to_the_end=False):
        """A roll that runs a command on the host has decided. It is killed there, because a restart is expensive."""
        def command():
            return next((name for name in ("restart", "start") if (directory / name).exists()), None)

        directory = self.new_directory()
        limits = [] if to_the_end else ["--deadline", self.deadline, "--heal-timeout", self.deadline]
        with (directory / "output").open("w") as output:
            process = self.case.spawn(*self.case.command(self.broker, *self.roll_arguments(directory), *limits),
                                      stdout=output, stderr=subprocess.DEVNULL)
        end = time.monotonic() + self.deadline_s + OVERTIME_S
        c.wait_for("the roll decides", lambda: command() or process.poll() is not None or time.monotonic() > end, 300)
        if command() and to_the_end:
            self.case.take_down(self.broker)
            self.case.bring_back(self.broker)
        elif process.poll() is None:
            process.kill()
            process.wait()
            return cell(runs=command()) or "still waits"
        status = process.wait(300)
        lines = [self.keep("roll", json.loads(line)) for line in (directory / "output").read_text().splitlines()]
        last = next((line for line in reversed(lines) if "state" in line), {})
        return cell(runs=command(), exit=status, state=last.get("state"), trouble=last.get("trouble"),
                    error=lines[-1].get("error"))

    def roll_to_the_end(self):
        return self.roll(to_the_end=True)

    # --- evictions ---

    def admission(self, response):
        status = self.keep("admission", response).get("status", {})
        return cell(allowed=response["allowed"], code=status.get("code"), cause=cause_of(status.get("message")),
                    warning=cause_of(" ".join(response.get("warnings", ()))))

    def sidecar_gate(self):
        return self.admission(self.case.evict(self.broker))

    def start_gate(self, mode):
        """The stand-alone gate, with the sidecars' policies and a fake API server."""
        directory, address = self.new_directory(), f"127.0.0.1:{c.free_port()}"
        api = self.case.open_api_server()
        settings = api.settings | self.case.settings | {
            "broker.kind": "kafka", "bootstrap.servers": self.case.cluster.bootstrap, "broker.unit": "",
            "control.socket": directory / "socket", "state.dir": directory, "gate.listener": address, "gate.mode": mode,
            "gate.selector": "app=k", "gate.namespace": "prod", "gate.id.names": "k=0",
            "gate.token.file": api.settings["kubernetes.credentials"] / "token"}
        self.case.run_sidecar(directory / "gate.yaml", settings)
        return api, f"https://{address}/v1/admissions/{TOKEN}"

    def gate(self, mode="enforce", dry_run=False):
        if mode not in self.gates:
            self.gates[mode] = self.start_gate(mode)
        api, url = self.gates[mode]
        api.unready = set() if self.case.cluster[self.broker].running() else {f"k-{self.broker}"}
        return self.admission(api.evict(url, self.broker, dry_run))

    def gate_dry_run(self):
        return self.gate(dry_run=True)

    def gate_warn(self):
        return self.gate("warn")
