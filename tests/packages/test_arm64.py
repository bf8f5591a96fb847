"""The manual's cross build for arm64, and under qemu-user its unit tests, and a check and a drain of Apache Kafka."""

import functools
import json
import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
import roots
from host_cluster import run
from stock_kafka import StockKafkaCase

TIER = "monthly"
ENVIRONMENT = """
cd /src
export PATH=/usr/lib/ccache:/src/build/venv/bin:$PATH CCACHE_NOHASHDIR=1
export DEB_BUILD_OPTIONS='noopt parallel=1'
"""
BUILD = """
dpkg --add-architecture arm64
apt-get update
apt-get install -y --no-install-recommends crossbuild-essential-arm64 ccache zookeeper \\
    libcmocka-dev:arm64 librdkafka-dev:arm64 libsasl2-modules:arm64
apt-get build-dep -y --no-install-recommends -a arm64 -P cross ./units
DEB_HOST_ARCH=arm64 units/debian/build
for deb in build/packages/stepdown_*_arm64.deb build/packages/stepdown-broker_*_arm64.deb; do
    dpkg-deb --extract $deb /unpacked
done
"""
# With the packages' flags, so that ccache has the objects already.
CONFIGURE_TESTS = """
cp -a units/debian .
gzip -dc /unpacked/usr/share/doc/stepdown/changelog.gz >debian/changelog
dpkg-architecture -a arm64 -c debian/rules execute_before_dh_auto_configure override_dh_auto_configure
cd obj-aarch64-linux-gnu
meson configure -Dtests=true
ninja build.ninja
"""
# qemu-user makes up /proc/self/stat, and rejects PR_SET_CHILD_SUBREAPER.
NEED_A_REAL_KERNEL = ("base/metrics", "base/process")
BUILD_DIR = "src/obj-aarch64-linux-gnu"


def in_root(root: Path, script: str) -> str:
    return str(run("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--as-pid2", "--console=pipe",
                   "--timezone=off", "--bind-ro=/etc/hosts", "--directory", root, "sh", "-ec",
                   ENVIRONMENT + script).stdout)


@functools.cache
def built() -> Path:
    """A root with the arm64 libraries, and the packages' files in /unpacked."""
    root = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="stepdown-root-"))) / "root"
    run("cp", "-a", roots.root(12), root)
    roots.add_micromamba(root)
    shutil.copytree(c.ROOT, root / "src", ignore=lambda directory, names: [
        name for name in names if Path(directory) == c.ROOT and name.startswith(("build", ".git"))])
    in_root(root, BUILD)
    return root


class UnitTests(unittest.TestCase):
    def test_the_quick_c_programs_pass(self) -> None:
        """The tests in Python start the programs themselves, and so without the emulator."""
        root = built()
        in_root(root, CONFIGURE_TESTS)
        tests = json.loads((root / BUILD_DIR / "meson-info/intro-tests.json").read_text())
        programs = {test["name"]: test["cmd"][0].removeprefix(f"/{BUILD_DIR}/") for test in tests
                    if test["suite"] == ["stepdown:unit"] and test["cmd"][0].startswith(f"/{BUILD_DIR}/")
                    and test["name"] not in NEED_A_REAL_KERNEL}
        print(in_root(root, f"""cd /{BUILD_DIR}; ninja --quiet -j1 {" ".join(programs.values())}
            meson test --no-rebuild --print-errorlogs --num-processes=2 --timeout-multiplier=20 \
                {" ".join(programs)}"""))
        # It would skip these without the instructions.
        self.assertIn("OK ] the_hardware_gives_the_published_checksums",
                      in_root(root, f"qemu-aarch64-static /{BUILD_DIR}/{programs['wire/crc32c']}"))


class Kafka(StockKafkaCase):
    def stepdown(self, *args: object) -> str:
        return str(run("qemu-aarch64-static", "-L", built(), built() / "unpacked/usr/bin/stepdown", *args,
                       "--bootstrap-server", self.cluster.bootstrap, timeout=300).stdout)

    def test_a_check_and_a_drain(self) -> None:
        """The drain writes the slot's topic, so Kafka verifies the checksums."""
        self.assertIn("it can be stopped", self.stepdown("check", 2))
        self.assertGreater(self.leaders(self.cluster[2]), 0)
        drain = json.loads(self.stepdown("drain", 2, "--socket", "", "--wait", "--json"))
        self.assertEqual((drain["state"], self.leaders(self.cluster[2])), ("drained", 0), drain)
        self.stepdown("drain", 2, "--socket", "", "--undo")
        c.wait_for("broker 2 leads again", lambda: self.leaders(self.cluster[2]) > 0)
