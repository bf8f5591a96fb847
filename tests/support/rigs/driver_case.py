"""Runs the tables and scenarios of driver_contract.py against one driver."""

import http.client
import json
import subprocess
import tempfile
import time
from pathlib import Path

import cluster as c
import released_members
from browser import PageChecks
from certificates import Authority
from clients.entry_points import EntryPoints
from fakes.fake_nodes import FakeNodes
from rigs.eviction_gate import evict

DRIVERS = {"S": "stepdown", "K": "kafka", "R": "redpanda"}
# With short.deadline at 0, a deadline of seconds behaves like the default one.
# The tables compare what each caller reports at its deadline, which a hook that blocks would never reach.
SETTINGS = {"broker.unit": "", "admin.request.timeout": "15s", "admin.connect.timeout": "15s", "short.deadline": "0",
            "deadline.policy": "proceed"}
PATIENCE_S = 20


def permits_the_stop(cell):
    return cell in ("Yes", "allowed=true") or cell.startswith("exit=0")


class DriverCase(PageChecks):
    """A test case that mixes this in has three brokers with running sidecars, and partitions with three replicas and
    min.insync.replicas=2. It gives each sidecar `settings` and `listeners()`, and provides:

    - `driver`, `ids`, `build`, `config_of()`, `pid_of()`, `sidecar_pid_of()` and `restart_sidecars()`;
    - `take_down()`, `bring_back()`, and `remove_controller()`, which returns a broker that still runs;
    - `add_topic()` and `page_of()`, if its rows need them.
    """

    settings, timeout = SETTINGS, "15s"
    gate_host = None  # the broker whose sidecar receives evictions, if not the first

    @classmethod
    def listeners(cls, broker):
        if "ports" not in vars(cls):
            cls.ca, cls.ports = Authority(cls.enterClassContext(tempfile.TemporaryDirectory())), {}
            cls.certificate = cls.ca.issue("gate")
        probes, gate = cls.ports.setdefault(broker, (c.free_port(), c.free_port()))
        return {"http.listener": f"127.0.0.1:{probes}", "gate.listener": f"127.0.0.1:{gate}",
                "gate.statefulset": "streams/broker", "gate.tls.cert.file": str(cls.certificate[0]),
                "gate.tls.key.file": str(cls.certificate[1])}

    def command(self, broker, verb, *args):
        wait = [] if verb in ("drain", "roll", "doctor") else ["--timeout", self.timeout]
        words = [self.build / "sidecar/cli/stepdown", verb, "--config", self.config_of(broker), "--json", *wait, *args]
        return [str(word) for word in words]

    def cli(self, broker, *args):
        r = subprocess.run(self.command(broker, *args), stdin=subprocess.DEVNULL, capture_output=True, timeout=180,
                           check=False)
        return r.returncode, json.loads(r.stdout)

    def begin_drain(self, broker):
        self.addCleanup(self.cli, broker, "drain", "--undo")
        return self.enterContext(subprocess.Popen(self.command(broker, "drain", "--wait", "--deadline", "3min"),
                                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE))

    def assert_drained(self, process):
        record = json.loads(process.communicate(timeout=200)[0])
        self.assertEqual((process.returncode, record["verdict"], record["remaining"]), (0, "drained", 0), record)

    def until(self, broker, args, condition):
        def holds():
            status, body = self.cli(broker, *args)
            return condition(status, body) and body

        return c.wait_for(f"{args} reports the expected state", holds, 120, 0.2)

    def evict(self, broker):
        return evict(self.ca, self.ports[self.gate_host or self.ids[0]][1], broker)

    def readiness(self, broker):
        connection = http.client.HTTPConnection("127.0.0.1", self.ports[broker][0], timeout=60)
        try:
            connection.request("GET", "/readyz")
            return connection.getresponse().status
        finally:
            connection.close()

    def spawn(self, *command, **options):
        process = self.enterContext(subprocess.Popen(command, **{"stdin": subprocess.DEVNULL} | options))
        self.addCleanup(process.kill)
        return process

    def run_sidecar(self, config, settings):
        config.write_text(json.dumps(settings, default=str))
        log = config.with_suffix(".log")
        with log.open("w") as output:
            process = self.spawn(self.build / "sidecar/stepdown-sidecar", "--config", config, stderr=output)
        c.wait_for("the sidecar listens", lambda: "sidecar-ready" in log.read_text())
        return process

    @classmethod
    def open_browser(cls):
        if "browser" not in vars(cls):
            cls.start_browser(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)), 800)
            cls.addClassCleanup(cls.browser.quit)
        return cls.browser

    @classmethod
    def open_api_server(cls):
        if "api_server" not in vars(cls):
            cls.api_server = FakeNodes(Path(cls.enterClassContext(tempfile.TemporaryDirectory())), len(cls.ids))
            cls.addClassCleanup(cls.api_server.close)
        return cls.api_server

    def configure(self, settings):
        self.settings = SETTINGS | settings
        self.restart_sidecars()

    def undo(self, broker):
        """Gives up the slot, or a place in the queue for it."""
        self.cli(broker, "drain", "--undo")

    def hold_slot(self, broker):
        self.addCleanup(self.undo, broker)
        status, record = self.cli(broker, "drain", "--wait", "--before-stop", "--restart", "--deadline", "2min")
        self.assertEqual(status, 0, record)

    def lose(self, broker):
        """Takes @broker down, and waits until the cluster has noticed."""
        self.take_down(broker)
        self.until(self.ids[0], ["broker", broker], lambda status, _: status == 75)
        self.until(self.ids[0], ["check", self.ids[0]], lambda _, check: check.get("safe") is False)

    def observe(self, entries, name, expected):
        """An eviction is retried while its drain runs, and a query says "not yet" while any broker stalls. So both are
        repeated for a while. A permission to stop is final, because the caller would act on it."""
        end = time.monotonic() + PATIENCE_S
        while True:
            actual = getattr(entries, name)()
            if actual == expected or name in entries.RUN_ONCE or permits_the_stop(actual) or time.monotonic() > end:
                return actual
            time.sleep(0.3)

    def expect(self, table, broker=None, deadline_s=40, restore=None):
        """Runs this driver's rows in order, for @broker or the first one, and reports all that differ.

        After each request for the slot, @restore(broker) brings the state back; by default it is undo().
        """
        entries = EntryPoints(self, self.ids[0] if broker is None else broker, deadline_s)
        rows = [[column.strip() for column in line.split("|")] for line in table.strip().splitlines()]
        rows = [(name, cell) for name, letters, cell in rows if self.driver in [DRIVERS[x] for x in letters.split()]]
        self.assertTrue(rows)
        problems = []
        for name, expected in rows:
            known = len(entries.documents)
            try:
                actual = self.observe(entries, name, expected)
            except (OSError, KeyError, ValueError, c.ClusterError, subprocess.TimeoutExpired) as e:
                actual = repr(e)
            if actual != expected:
                problems.append(f"{name}\n    expected: {expected}\n    actual:   {actual}")
                problems += [f"    from:     {json.dumps(d)[:1500]}" for _, d in entries.documents[known:][-1:]]
            if name in entries.REQUEST_THE_SLOT:
                (restore or self.undo)(entries.broker)
        state = self._testMethodName.removeprefix("test_")
        problems += released_members.differences(self.driver, state, entries.documents)
        if problems:
            self.fail("\n".join([f"{self.driver} differs from the contract {state}:", *problems]))
