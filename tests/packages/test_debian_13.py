"""The manual's steps build the native packages on Debian 13, from a tree without git history."""

import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
import roots
from host_cluster import run

TIER = "monthly"
STEPS = """
cd /src
apt-get update
apt-get build-dep -y ./units
units/debian/build
apt-get install -y ./build/packages/stepdown_*.deb ./build/packages/stepdown-broker_*.deb
stepdown --version
stepdown-sidecar --check-config --config /usr/share/doc/stepdown/examples/sidecar.yaml
stepdown-broker --check-config --config /usr/share/doc/stepdown/examples/broker.yaml
systemd-analyze verify --man=no stepdown-broker.service stepdown-sidecar.service stepdown-sidecar@kafka.service
"""


class Debian13(unittest.TestCase):
    def test_the_packages_build_and_install(self) -> None:
        root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-root-"))) / "root"
        run("cp", "-a", roots.root(13), root)
        roots.add_micromamba(root)
        shutil.copytree(c.ROOT, root / "src", ignore=lambda directory, names: [
            name for name in names if Path(directory) == c.ROOT and name.startswith(("build", ".git"))])
        print(run("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--as-pid2", "--console=pipe",
                  "--timezone=off", "--bind-ro=/etc/hosts", "--directory", root, "sh", "-ec", STEPS).stdout)
