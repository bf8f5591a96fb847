"""`stepdown roll --probe` against a cluster of either kind, whose brokers the test restarts."""

import http.server
import json
import os
import signal
import subprocess
import tempfile
import threading
from pathlib import Path

import cluster as c

PROBE_TOPIC = "__stepdown-probe"


class Slowdown(threading.Thread):
    """Lets a process run for a tenth of the time: too little to serve well, but enough to stay in sync."""

    def __init__(self, pid):
        super().__init__()
        self.pid, self.ended = pid, threading.Event()
        self.start()

    def run(self):
        while not self.ended.wait(0.06):
            os.kill(self.pid, signal.SIGSTOP)
            self.ended.wait(0.6)
            os.kill(self.pid, signal.SIGCONT)

    def end(self):
        self.ended.set()
        self.join()


class ProbedRoll:
    """A subclass supplies restart(broker) and target(), the options that name the cluster."""

    def prepare_roll(self, after_first_restart):
        self.restarted = restarted = []
        case = self

        class Restart(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                broker = case.cluster[int(self.path[1:])]
                case.restart(broker)
                restarted.append(broker.id)
                if len(restarted) == 1:
                    after_first_restart(broker)
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Restart))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.state = Path(self.enterContext(tempfile.TemporaryDirectory())) / "roll.json"
        return [*self.target(), "--probe", "--host-command", "sh -c", "--verdict", "",
                "--restart", f"curl -sf --noproxy '*' http://127.0.0.1:{server.server_port}/{{broker}}"]

    def roll(self, *args, status):
        r = subprocess.run([self.cluster.build / "sidecar/cli/stepdown", "roll", "--state", self.state, *args],
                           capture_output=True, text=True, timeout=900, check=False)
        print(r.stdout)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stdout

    def topics(self):
        return self.cluster.client("topics", "list", "--bootstrap-server", self.cluster.bootstrap).stdout

    def test_a_broker_that_returns_in_sync_but_slow_halts_the_roll(self):
        slowdowns = []
        self.addCleanup(lambda: [s.end() for s in slowdowns])
        output = self.roll(*self.prepare_roll(lambda broker: slowdowns.append(Slowdown(broker.pid()))),
                           "--probe-timeout", "20s", status=80)
        record, (slow,) = json.loads(self.state.read_text()), self.restarted
        self.assertEqual((record["why"], record["who"]), ("slow", slow), output)
        self.assertEqual([b["broker"] for b in record["brokers"] if b["phase"] != "waiting"], [slow])
        self.assertRegex(output, rf"stopped: broker {slow} takes \S+ ms \(before the roll \S+ ms, limit")
        self.assertIn(PROBE_TOPIC, self.topics())

        self.roll("--resume", "--probe-timeout", "10s", status=80)
        self.assertEqual(self.restarted, [slow], "the resumed roll took the slow broker for the baseline")

        slowdowns[0].end()
        end = json.loads(self.roll("--resume", "--probe-timeout", "5min", "--json", status=0).splitlines()[-1])
        self.assertCountEqual(self.restarted, [b.id for b in self.cluster.brokers])
        self.assertCountEqual([r["broker"] for r in end["restarts"] if r["stall_ms"] > 0], self.restarted)
        c.wait_for("the probe's topic is deleted", lambda: PROBE_TOPIC not in self.topics())
