"""The base of the tests of `stepdown dev`: a private directory, and the processes that run in it."""

import contextlib
import json
import os
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c


class DevCase(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-dev-"))).resolve()
        # Longer than a Unix socket's address, with characters that are special in YAML, log.dirs and the shell.
        self.dir = self.folder / ("it's a \"dir\", #1: $HOME " + "x" * 100)
        self.stepdown = c.find_build() / "sidecar/cli/stepdown"
        self.account = {}
        self.env = dict(os.environ)
        self.addCleanup(self.kill_leftovers)

    def find_processes(self):
        """PIDs by working directory and program, found independently of the PID files."""
        found = {}
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                cwd = (path / "cwd").readlink()
                if cwd.parent.is_relative_to(self.folder):
                    found[cwd, (path / "exe").readlink().name] = int(path.name)
        return found

    def processes(self):
        return {(cwd.name, program): pid for (cwd, program), pid in self.find_processes().items()}

    def servers(self):
        """Without the watcher, which every `dev up` replaces."""
        return {key: pid for key, pid in self.processes().items() if key[0] != "watcher"}

    def kill_leftovers(self):
        while pids := list(self.find_processes().values()):
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            c.wait_for("they have exited", lambda pids=pids: not any(c.alive(pid, "") for pid in pids))

    def run_program(self, *command, status=0, stdin=""):
        r = subprocess.run(command, cwd=self.folder, env=self.env, input=stdin, capture_output=True, text=True,
                           timeout=300, check=False, **self.account)
        self.assertEqual(r.returncode, status, f"{command}\n{r.stdout}{r.stderr}")
        return r

    def dev(self, *args, status=0, directory=None):
        return self.run_program(self.stepdown, "dev", *args, "--dir", directory or self.dir, status=status)

    def shell(self, script):
        prologue = 'PATH="${0%/*}:$PATH"; eval "$(stepdown dev env --dir "$1")"'
        command = ["bash", "-euo", "pipefail", "-c", f"{prologue}\n{script}", self.stepdown, self.dir]
        return self.run_program(*command).stdout

    def ports(self):
        return json.loads((self.dir / "stepdown-dev.json").read_text())

    def produce_in_a_transaction_and_consume_in_a_group(self):
        out = self.shell("""
            stepdown topics create orders --partitions 3 >&2
            seq 100 | kcat -b "$STEPDOWN_BOOTSTRAP" -P -t orders -X transactional.id=writer
            kcat -b "$STEPDOWN_BOOTSTRAP" -G readers -X auto.offset.reset=earliest -c 100 -q orders""")
        self.assertEqual(sorted(map(int, out.split())), list(range(1, 101)))

    def isolated(self, script):
        """Runs @script with its own network and mounts, because the default ports are fixed."""
        self.env |= {"HOME": str(self.folder), "PATH": f"{self.stepdown.parent}:{self.env['PATH']}"}
        self.env.pop("XDG_STATE_HOME", None)
        unshare = ["unshare", "--net", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "true"], check=False).returncode:
            self.skipTest("needs root or unprivileged user namespaces")
        return self.run_program(*unshare, "bash", "-euo", "pipefail", "-c", f"ip link set lo up\n{script}").stdout
