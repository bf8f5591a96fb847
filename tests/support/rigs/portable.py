"""The packages that units/portable/build made."""

from pathlib import Path

import cluster


def built(suffix: str) -> Path:
    directory = cluster.find_build() / "portable"
    if not (found := list(directory.glob(f"stepdown*.{suffix}"))):
        raise FileNotFoundError(f"{directory} has no .{suffix} file: run units/portable/build")
    return found[0]
