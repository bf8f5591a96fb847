"""The recorded duration of each job. It decides the starting order and the shards, and never a result.

The file is in the repository so that every machine computes the same shards. `./check --record` updates it.
"""

from pathlib import Path
from typing import NamedTuple

FILE = Path(__file__).with_name("durations.txt")
HEADER = "# Stage, job, elapsed and CPU seconds on two cores: an estimate until `./check --record` has measured it.\n"


class Duration(NamedTuple):
    wall_s: float
    cpu_s: float


UNKNOWN = Duration(60, 20)


def load(path=FILE):
    rows = (line.split() for line in path.read_text().splitlines() if not line.startswith("#"))
    return {f"{stage}/{job}": Duration(float(wall_s), float(cpu_s)) for stage, job, wall_s, cpu_s in rows}


def record(measured, existing_jobs, path=FILE):
    rows = sorted((load(path) | measured).items())
    lines = [f"{name.replace('/', ' ')} {d.wall_s:.0f} {d.cpu_s:.0f}\n" for name, d in rows if name in existing_jobs]
    path.write_text("".join([HEADER, *lines]))
