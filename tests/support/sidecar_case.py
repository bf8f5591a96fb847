"""What the tests of the sidecar and of `stepdown drain` share: both as processes, before a fake of the admin API."""

import array
import http.client
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

# Quick to ask again, and patient: on a busy machine anybody may stand still for seconds. A test of a budget sets its own.
SETTINGS = {
    "POLL_INTERVAL": "10ms", "RETRY_BACKOFF_MIN": "5ms", "RETRY_BACKOFF_MAX": "50ms",
    "ADMIN_CONNECT_TIMEOUT": "20s", "ADMIN_REQUEST_TIMEOUT": "20s", "DRAIN_DEADLINE": "2min",
    "NO_CONTROLLER_BUDGET": "60s", "BROKER_SILENT_BUDGET": "60s", "SETTLE_TIMEOUT": "1s",
}
# For tests in which somebody is not there, or does not answer.
IMPATIENT = {"ADMIN_CONNECT_TIMEOUT": "500ms", "ADMIN_REQUEST_TIMEOUT": "1s", "NO_CONTROLLER_BUDGET": "1500ms"}


def wait_until(what, condition, limit=60):
    end = time.monotonic() + limit
    while time.monotonic() < end:
        value = condition()
        if value:
            return value
        time.sleep(0.01)
    raise AssertionError(f"not within {limit} s: {what}")


class Notify:
    """Stands for PID 1's end of $NOTIFY_SOCKET."""

    def __init__(self, path):
        self.path, self.lines, self.times = path, [], []
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while True:
            data, ancillary, _, _ = self.socket.recvmsg(4096, socket.CMSG_SPACE(4 * 4))
            for _, _, fds in ancillary:  # a barrier waits until its descriptor is closed
                got = array.array("i")
                got.frombytes(fds[:len(fds) - len(fds) % got.itemsize])
                for fd in got:
                    os.close(fd)
            for line in data.decode().splitlines():
                self.lines.append(line)
                self.times.append((time.monotonic(), line))

    def with_prefix(self, prefix):
        return [line for line in self.lines if line.startswith(prefix)]


class SidecarCase(unittest.TestCase):
    """A test with a folder, admin listeners that answer as told, and the programs as processes."""

    programs = ()  # stepdown, stepdown-sidecar, fake_controller

    def setUp(self):
        self.directory = tempfile.TemporaryDirectory(prefix="stepdown-cli-")
        self.dir = self.directory.name
        self.processes = []
        self.env = {k: v for k, v in os.environ.items()
                    if k not in ("NOTIFY_SOCKET", "MAINPID", "SERVICE_RESULT", "INVOCATION_ID", "JOURNAL_STREAM")
                    and not k.startswith("STEPDOWN_")}
        for key, value in SETTINGS.items():
            self.env["STEPDOWN_SIDECAR_" + key] = value
        self.env["STEPDOWN_LOG_LEVEL"] = "info"  # of the client, too, who did the work
        self.set("CONTROL_SOCKET", self.dir + "/ctl.sock")
        self.set("STATE_DIR", self.dir + "/state")
        self.set("RESULT_FILE", self.dir + "/last-stop.json")

    def tearDown(self):
        for p in self.processes:
            if p.poll() is None:
                p.kill()
            p.wait()
            for stream in (p.stdin, p.stdout, p.stderr):
                if stream:
                    stream.close()
        self.directory.cleanup()

    def set(self, key, value):
        self.env["STEPDOWN_SIDECAR_" + key] = value

    def set_impatient(self):
        for key, value in IMPATIENT.items():
            self.set(key, value)

    def spawn(self, *command, env=(), **options):
        p = subprocess.Popen(command, env={**self.env, **dict(env)}, text=True, **options)
        self.processes.append(p)
        return p

    def fake(self, servers=({"role": "controller"},), **state):
        p = self.spawn(sys.executable, self.programs[2], json.dumps({"servers": list(servers), **state}),
                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.ports = json.loads(p.stdout.readline())["ports"]
        self.set("ADMIN_ENDPOINTS", ",".join(f"http{'s' if 'cert' in s else ''}://127.0.0.1:{n}"
                                             for s, n in zip(servers, self.ports)))
        return p

    def state(self, method="GET", **change):
        c = http.client.HTTPConnection("127.0.0.1", self.ports[0], timeout=60)
        c.request(method, "/_state", json.dumps(change))
        body = json.loads(c.getresponse().read())
        c.close()
        return body

    def sidecar(self, env=()):
        p = self.spawn(self.programs[1], stderr=subprocess.PIPE, env=env)
        wait_until("the control socket", lambda: self.ask({"op": "status"}))
        return p

    def ask(self, request):
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(60)
            try:
                s.connect(self.env["STEPDOWN_SIDECAR_CONTROL_SOCKET"])
            except OSError:
                return None
            s.sendall(json.dumps(request).encode() + b"\n")
            with s.makefile() as answer:
                line = answer.readline()
        return json.loads(line) if line else None

    def drain(self, *arguments, env=()):
        return self.spawn(self.programs[0], "drain", *arguments, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def finish(self, p, limit=60):
        out, err = p.communicate(timeout=limit)
        return p.returncode, out, err

    def main_process(self):
        return self.spawn("/bin/sleep", "600")

    def exec_stop(self, main, **more):
        """The environment of an ExecStop= process, with a NOTIFY_SOCKET."""
        self.notify = Notify(self.dir + "/notify")
        env = {"SERVICE_RESULT": "success", "INVOCATION_ID": "0123", "NOTIFY_SOCKET": self.notify.path, **more}
        if main:
            env["MAINPID"] = str(main.pid)
        return env

    def record(self):
        with open(self.dir + "/last-stop.json", encoding="utf-8") as f:
            return json.load(f)
