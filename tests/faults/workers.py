"""The processes that run schedules, each in a network namespace of its own."""

import contextlib
import json
import os
import subprocess
import sys
from pathlib import Path

import cluster as c
import network


class Worker:
    """Starts schedule.py when needed. That exits after a schedule, unless the next can use its ZooKeeper servers."""

    def __init__(self, mode: str, steps: int, build: Path) -> None:
        self.command = [*network.ISOLATE, sys.executable, str(c.SUPPORT / "reaper.py"), sys.executable,
                        str(c.ROOT / "tests/faults/schedule.py"), mode, str(steps)]
        self.env = os.environ | {"STEPDOWN_BUILD": str(build), "PYTHONPATH": os.pathsep.join(sys.path)}
        self.process: subprocess.Popen[bytes] | None = None

    def run(self, seed: int, directory: Path) -> int:
        """Returns 0 if the schedule passed."""
        (directory / "steps.log").touch()
        self.process = self.process or subprocess.Popen(self.command, env=self.env, bufsize=0,
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.process.stdin
        assert self.process.stdout
        with contextlib.suppress(BrokenPipeError):  # its exit status follows
            self.process.stdin.write(json.dumps([seed, str(directory)]).encode() + b"\n")
        return 0 if self.process.stdout.readline() else self.close()

    def close(self) -> int:
        process, self.process = self.process, None
        if not process:
            return 0
        process.communicate()
        return process.returncode
