"""What /proc says of processes, and how many files they may open."""

import contextlib
import os
import resource
import time
from pathlib import Path

CPUCLOCK_SCHED = 2  # of another process: clock_getcpuclockid(3), which Python lacks


def stat(which):
    """The fields of proc(5)'s stat from the state on. @which: a process id, or "ID/task/ID" for a thread."""
    return Path(f"/proc/{which}/stat").read_text(encoding="utf-8").rsplit(")", 1)[1].split()


def status(which):
    """{field: text} of its status."""
    return dict(line.split(":", 1) for line in Path(f"/proc/{which}/status").read_text(encoding="utf-8").splitlines())


def cpu_seconds(pid):
    """Processor time of a process so far: what work it did, however busy the machine is."""
    return time.clock_gettime(~pid << 3 | CPUCLOCK_SCHED)


def held_up_seconds(pid):
    """How long its threads were ready to run, and had no processor: what is the machine's fault, not the program's."""
    waited = 0
    for task in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(OSError):  # it has just ended
            waited += int(Path(f"/proc/{pid}/task/{task}/schedstat").read_text(encoding="utf-8").split()[1])
    return waited / 1e9


def rss_kib(pid):
    return int(status(pid).get("VmRSS", "0 kB").split()[0])


def peak_rss_mb(pids):
    """The peak resident memory of the largest of the processes."""
    return max(int(status(pid)["VmHWM"].split()[0]) for pid in pids) * 1024 / 1e6


def is_frozen(pid):
    """Has SIGSTOP reached all of its threads?"""
    try:
        return all(stat(f"{pid}/task/{task}")[0] == "T" for task in os.listdir(f"/proc/{pid}/task"))
    except OSError:  # one has ended meanwhile
        return False


def allow_many_files():
    """To this process, and to those that it starts from now on: brokers and crowds of clients."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 65536), hard))
