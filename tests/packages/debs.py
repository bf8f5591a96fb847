"""The Debian packages that units/debian/build made."""

import os
import shutil
import tempfile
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


def next_version(deb, directory, suffix=".1", files=None):
    """Repack @deb into @directory with @suffix after its version. @files replace those at their paths."""
    version = run("dpkg-deb", "--field", deb, "Version").stdout.strip()
    tree = Path(tempfile.mkdtemp(dir=directory)) / deb.stem
    run("dpkg-deb", "--raw-extract", deb, tree)
    control = tree / "DEBIAN/control"
    control.write_text(control.read_text().replace(version, version + suffix))
    for path, source in (files or {}).items():
        if (tree / path).exists():
            shutil.copy(source, tree / path)
    run("dpkg-deb", "-Znone", "--build", tree, f"{tree}{suffix}.deb")
    return Path(f"{tree}{suffix}.deb")
