"""The processor time that brokers cost, including the write-back that they leave to kernel threads."""

import contextlib
import os
from collections.abc import Iterable
from pathlib import Path

from processes import cpu_seconds

WRITE_BACK_THREADS = ("kworker/", "jbd2/", "xfsaild/")


def write_back_seconds() -> dict[str, float]:
    seconds = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has just ended
            if (process / "comm").read_text().startswith(WRITE_BACK_THREADS):
                seconds[process.name] = int((process / "schedstat").read_text().split()[0]) / 1e9
    return seconds


class BrokerCost:
    """Counts from its creation. Nothing else may write to a disk meanwhile."""

    def __init__(self, pids: Iterable[int]) -> None:
        os.sync()
        self.brokers = {pid: cpu_seconds(pid) for pid in pids}
        self.kernel = write_back_seconds()

    def seconds(self) -> float:
        """Waits until everything is written, so that postponed work counts too."""
        own = sum(cpu_seconds(pid) - before for pid, before in self.brokers.items())
        os.sync()
        return own + sum(max(now - self.kernel.get(name, 0), 0) for name, now in write_back_seconds().items())
