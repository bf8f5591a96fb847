"""Detects that the machine has disturbed a run. It reads nothing that a broker reports."""

import contextlib
import os
import threading
from time import monotonic as now

from processes import stat

SAMPLE_S = 0.4
PING_S = 4  # a write costs three JVMs some CPU time
DISTURBS_S = 2  # a shorter stall cannot cost a session of six seconds its connection


def is_suspended(pid):
    with contextlib.suppress(OSError, IndexError):
        return stat(pid)[0] in "Tt"
    return False


class StallWatch(threading.Thread):
    """Measures for how long this process, the disk of @directory, a process in pids(), or ping() stalls."""

    def __init__(self, directory, pids, ping):
        super().__init__(daemon=True)
        self.file, self.pids, self.closing = directory / "stall-probe", pids, threading.Event()
        self.ping, self.longest = ping, (0, "nothing")

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.closing.set()
        self.join()

    @property
    def disturbance(self):
        seconds, what = self.longest
        return f"{what} stalled for {seconds:.1f} s" if seconds >= DISTURBS_S else None

    def run(self):
        suspended_since, previous, pinged = {}, now(), now()
        with open(self.file, "wb") as probe:
            while not self.closing.is_set():
                self.closing.wait(SAMPLE_S)
                os.pwrite(probe.fileno(), b"x", 0)
                os.fdatasync(probe)
                time = now()
                suspended_since = {pid: suspended_since.get(pid, time) for pid in self.pids() if is_suspended(pid)}
                self.longest = max(self.longest, (time - previous - SAMPLE_S, "the runner or its disk"),
                                   *((time - since, f"process {pid}") for pid, since in suspended_since.items()))
                if time - pinged >= PING_S:
                    self.ping()
                    pinged = now()
                    self.longest = max(self.longest, (pinged - time, "ZooKeeper"))
                previous = max(time, pinged)
