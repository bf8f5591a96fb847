"""The Debian packages that units/debian/build made."""

import os
from pathlib import Path

import cluster

NAMES = ("stepdown", "stepdown-broker")


def built():
    directory = Path(os.environ.get("STEPDOWN_PACKAGES") or cluster.find_build() / "packages")
    debs = [path for name in NAMES for path in directory.glob(f"{name}_*.deb")]
    if len(debs) != len(NAMES):
        raise FileNotFoundError(f"{directory} does not hold the packages: run units/debian/build")
    return debs
