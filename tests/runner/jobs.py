"""Runs commands in a pool, each with its own log and temporary directory."""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from dataclasses import dataclass, field, replace
from pathlib import Path

import result_cache
import results
from durations import UNKNOWN, Duration

ROOT = Path(__file__).resolve().parents[2]
PYTHON = sys.executable
BACKGROUND_JOBS = 2
INTERRUPTED = "check: interrupted"


@dataclass(frozen=True)
class Parts:
    """How to run only some tests of a job."""

    arguments: Callable[[list[str]], list[str]]  # from the names of parts
    failed: Callable[[results.Result], list[str]]


@dataclass(eq=False)
class Job:
    name: str
    command: list[str]
    env: dict[str, str] = field(default_factory=dict)
    count: Callable[[int, str], results.Result] = results.from_status
    report: Path | None = None  # count this file instead of the output
    expected: Duration = UNKNOWN  # longer jobs start first
    slots: int = 1  # its share of the pool; 0 for a job at the lowest priority, which must delay no test
    in_memory: bool = False  # keep temporary files on tmpfs, so that a slow disk stalls no cluster
    timeout_s: float = 1800
    inputs: Callable[[], list] | None = None  # all that the result depends on; None: it is never reused
    parts: Parts | None = None
    only: list[str] = field(default_factory=list)  # names of parts; empty: all
    tier: str = "commit"
    reads_all: bool = True  # it may depend on any file of the tree; see release_results.py


def make_scratch(in_memory):
    shm = "/dev/shm"
    usable = in_memory and os.access(shm, os.W_OK) and shutil.disk_usage(shm).free >= 4 << 30
    scratch = tempfile.mkdtemp(prefix="sd-", dir=shm if usable else None)  # short: it prefixes socket paths
    os.chmod(scratch, 0o1777)  # some tests switch to another user
    return scratch


def exits_within(pid, timeout_s):
    """Does not reap the child, so its ID stays valid. Not every build of Python has os.pidfd_open()."""
    def wait_for_exit():
        with contextlib.suppress(ChildProcessError):  # after a timeout, the caller may reap it first
            os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)

    waiter = threading.Thread(target=wait_for_exit, daemon=True)
    waiter.start()
    waiter.join(timeout_s)
    return not waiter.is_alive()


def execute(job, scratch, log):
    """Returns the exit status and the CPU time, after every process that the job started has exited."""
    command = job.command + (job.parts.arguments(job.only) if job.only else [])
    print("$", shlex.join(["env", *(f"{k}={v}" for k, v in job.env.items()), *command]), file=log, flush=True)
    env = {**os.environ, "PYTHONDONTWRITEBYTECODE": "1", "PYTHONUNBUFFERED": "1", "TMPDIR": scratch, **job.env}
    process = subprocess.Popen([PYTHON, ROOT / "tests/support/reaper.py", *command], cwd=ROOT, env=env,
                               stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    timed_out = not exits_within(process.pid, job.timeout_s)
    if timed_out:
        os.kill(process.pid, signal.SIGTERM)
    # The reaper waits for all descendants, so its usage includes theirs.
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if timed_out:
        print(f"check: timed out after {job.timeout_s} s", file=log)
    return 124 if timed_out else process.returncode, usage.ru_utime + usage.ru_stime


def run(job, log_path):
    """Returns the Result and the Duration. The temporary files of a failed job are kept, and its log says where."""
    began, scratch = time.monotonic(), make_scratch(job.in_memory)
    report = job.report or log_path
    report.unlink(missing_ok=True)
    with open(log_path, "a", encoding="utf-8") as log:
        status, cpu_s = execute(job, scratch, log)
        duration = Duration(time.monotonic() - began, cpu_s)
        result = job.count(status, report.read_text(errors="replace") if report.exists() else "")
        print(f"check: {result} in {duration.wall_s:.0f} s, with {cpu_s:.0f} s of CPU", file=log)
        was_interrupted = status in (128 + signal.SIGINT, -signal.SIGINT)
        if was_interrupted:
            print(INTERRUPTED, file=log)
        if result.failed and not was_interrupted and os.listdir(scratch):
            print(f"check: kept {scratch}", file=log)
        else:
            subprocess.run(["rm", "-rf", "--one-file-system", scratch], stderr=log, check=False)
    return result, duration


def key_of(job):
    """None if the result must not be reused, or if an input is missing, which the job itself then reports."""
    if not job.inputs or job.only:
        return None
    words = [*job.command, *(f"{name}={value}" for name, value in job.env.items())]
    try:
        return result_cache.digest([*(word.replace(str(ROOT), "") for word in words), *job.inputs()])
    except (OSError, subprocess.CalledProcessError):
        return None


def run_or_reuse(job, log_path, reuse):
    """Like run(), but takes the result of an earlier run with the same inputs if @reuse allows it."""
    key = key_of(job)
    if key and reuse and (passed := result_cache.lookup(key)):
        log_path.write_text(f"check: not run, because it passed with the same inputs ({key})\n")
        return results.Result(passed, reused=["its inputs have not changed since it passed"]), Duration(0, 0)
    result, duration = run(replace(job, env={**job.env, "STEPDOWN_REUSE": str(int(reuse))}), log_path)
    # The second key differs if an input was edited while the job ran.
    if key and not result.failed and not result.skipped and key == key_of(job):
        result_cache.store(key, result.passed)
    return result, duration


def fits(job, running, slots):
    if job.slots == 0:
        return sum(other.slots == 0 for other in running) < BACKGROUND_JOBS
    used = sum(other.slots for other in running)
    return used == 0 or used + job.slots <= slots


def run_pool(jobs, slots, work):
    """Yields (job, work(job)) as jobs finish. A job that needs more slots than the pool has runs alone."""
    waiting, running = sorted(jobs, key=lambda job: (-job.slots, -job.expected.wall_s)), {}
    with ThreadPoolExecutor(slots + BACKGROUND_JOBS) as pool:
        while waiting or running:
            for job in list(waiting):
                if fits(job, running.values(), slots):
                    waiting.remove(job)
                    running[pool.submit(work, job)] = job
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                yield running.pop(future), future.result()
