"""Runs commands in a pool, each with its own log and temporary directory."""

import os
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path

import results

ROOT = Path(__file__).resolve().parents[2]
PYTHON = "/usr/bin/python3"
BACKGROUND_JOBS = 2


@dataclass(eq=False)
class Job:
    name: str
    command: list[str]
    env: dict[str, str] = field(default_factory=dict)
    count: Callable[[int, str], results.Result] = results.from_status
    report: Path | None = None  # count this file instead of the output
    expected_s: float = 0  # longer jobs start first
    slots: int = 1  # its share of the pool; 0 for a job at the lowest priority, which must delay no test
    in_memory: bool = False  # keep temporary files on tmpfs, so that a slow disk stalls no cluster
    timeout_s: float = 1800


def make_scratch(in_memory):
    shm = "/dev/shm"
    usable = in_memory and os.access(shm, os.W_OK) and shutil.disk_usage(shm).free >= 4 << 30
    scratch = tempfile.mkdtemp(prefix="sd-", dir=shm if usable else None)  # short: it prefixes socket paths
    os.chmod(scratch, 0o1777)  # some tests switch to another user
    return scratch


def execute(job, scratch, log):
    """Returns the exit status, after every process that the job started has exited."""
    print("$", shlex.join(["env", *(f"{k}={v}" for k, v in job.env.items()), *job.command]), file=log, flush=True)
    env = {**os.environ, "PYTHONDONTWRITEBYTECODE": "1", "PYTHONUNBUFFERED": "1", "TMPDIR": scratch, **job.env}
    with subprocess.Popen([PYTHON, ROOT / "tests/support/reaper.py", *job.command], cwd=ROOT, env=env,
                          stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
        try:
            return process.wait(job.timeout_s)
        except subprocess.TimeoutExpired:
            process.terminate()
    print(f"check: timed out after {job.timeout_s} s", file=log)
    return 124


def run(job, log_path):
    """Returns the job's Result. The temporary files of a failed job are kept, and its log says where."""
    began, scratch = time.monotonic(), make_scratch(job.in_memory)
    report = job.report or log_path
    report.unlink(missing_ok=True)
    with open(log_path, "a", encoding="utf-8") as log:
        status = execute(job, scratch, log)
        result = job.count(status, report.read_text(errors="replace") if report.exists() else "")
        print(f"check: {result} in {time.monotonic() - began:.0f} s", file=log)
        if result.failed and status != 128 + signal.SIGINT and os.listdir(scratch):
            print(f"check: kept {scratch}", file=log)
        else:
            subprocess.run(["rm", "-rf", "--one-file-system", scratch], stderr=log, check=False)
    return result


def fits(job, running, slots):
    if job.slots == 0:
        return sum(other.slots == 0 for other in running) < BACKGROUND_JOBS
    used = sum(other.slots for other in running)
    return used == 0 or used + job.slots <= slots


def run_pool(jobs, slots, work):
    """Yields (job, work(job)) as jobs finish. A job that needs more slots than the pool has runs alone."""
    waiting, running = sorted(jobs, key=lambda job: (-job.slots, -job.expected_s)), {}
    with ThreadPoolExecutor(slots + BACKGROUND_JOBS) as pool:
        while waiting or running:
            for job in list(waiting):
                if fits(job, running.values(), slots):
                    waiting.remove(job)
                    running[pool.submit(work, job)] = job
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                yield running.pop(future), future.result()
