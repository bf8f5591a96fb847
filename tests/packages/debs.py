"""The Debian packages that units/debian/build made."""

import os
from pathlib import Path

import cluster
from host_cluster import run

NAMES = ("stepdown", "stepdown-broker")


def built():
    directory = Path(os.environ.get("STEPDOWN_PACKAGES") or cluster.find_build() / "packages")
    debs = [path for name in NAMES for path in directory.glob(f"{name}_*.deb")]
    if len(debs) != len(NAMES):
        raise FileNotFoundError(f"{directory} does not hold the packages: run units/debian/build")
    return debs


def next_version(deb, directory):
    """Repack @deb into @directory with a higher version."""
    version = run("dpkg-deb", "--field", deb, "Version").stdout.strip()
    tree = directory / deb.stem
    run("dpkg-deb", "--raw-extract", deb, tree)
    control = tree / "DEBIAN/control"
    control.write_text(control.read_text().replace(version, f"{version}.1"))
    run("dpkg-deb", "-Znone", "--build", tree, f"{tree}.1.deb")
    return Path(f"{tree}.1.deb")
