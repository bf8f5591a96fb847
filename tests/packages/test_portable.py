"""The portable build protects one Apache Kafka cluster over TLS, whose hosts boot Debian 11, 12 and 13."""

import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
import roots
from host_cluster import run
from kafka_hosts import UNIT
from kafka_load import KafkaLoad
from rigs import portable
from secure_cluster import write_properties
from stock_kafka import IsrWatch, in_parallel
from test_protect import PASSWORD, ProtectCase, TlsHosts

TIER = "monthly"
# rpm does not know the packages that dpkg has installed.
RPM, DEB = "rpm --nodeps -U /srv/{}/*.rpm", "apt-get install -y /srv/{}/*.deb"
TARBALL = """tar -C /usr --strip-components=1 --no-overwrite-dir --keep-directory-symlink -xf /srv/{}/*.tar.gz
    systemd-sysusers; systemctl daemon-reload"""
INSTALL = {1: RPM, 2: TARBALL, 3: DEB}
STOP_TIMEOUT_S = 40


class Build(unittest.TestCase):
    def test_a_directory_that_would_break_the_compiler_flags_is_rejected_first(self) -> None:
        parent = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for character in " \t\"'\\,:|&$#":
            result = run(c.ROOT / "units/portable/build", parent / f"a{character}b", check=False)
            self.assertIn("name a DIR without spaces", result.stderr)
            self.assertEqual((result.returncode, list(parent.iterdir())), (69, []))


class MixedHosts(TlsHosts):
    """/srv/built has the packages, and /srv/later the same files as a later version."""

    @property
    def host_options(self) -> list[object]:
        return [word for release in roots.SUITES for word in ("--base", roots.root(release))]

    def add_packages(self, image: Path) -> None:
        (image / "srv/built").mkdir(parents=True)
        for suffix in ("tar.gz", "rpm", "deb"):
            shutil.copy(portable.built(suffix), image / "srv/built")
        run("tar", "-C", image / "srv", "-xf", portable.built("tar.gz"))
        run("dpkg-deb", "--extract", portable.built("deb"), self.dir / "tree")
        run(c.ROOT / "units/portable/package", self.dir / "tree", "99", "1", image / "srv/later")
        write_properties(image / "srv/client.properties", {
            "security.protocol": "SSL", "ssl.keystore.password": PASSWORD, "ssl.truststore.password": PASSWORD,
            "ssl.keystore.location": "/etc/kafka-tls/key.jks", "ssl.truststore.location": "/etc/kafka-tls/trust.jks",
        }).chmod(0o644)

    def write_unit(self, i: int) -> None:
        (self.root(i) / "etc/systemd/system/kafka.service").write_text(f"{UNIT}TimeoutStopSec={STOP_TIMEOUT_S}\n")

    def install_package(self, i: int) -> None:
        """Each test installs what it needs."""


class Portable(ProtectCase):
    hosts_class = MixedHosts

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.cluster.create_topic("orders", 6)

    def setUp(self) -> None:
        self.cluster.wait_in_sync()

    def show(self, i: int, name: str, unit: str = "kafka") -> str:
        return self.sh(i, f"systemctl show -P {name} {unit}")

    def protect(self, i: int, install: str) -> None:
        self.sh(i, install.format("built"))
        self.addCleanup(self.sh, i, """/srv/stepdown/bin/stepdown protect --remove
            rpm -e stepdown || dpkg --purge stepdown
            find /usr -name 'stepdown*' -prune -exec rm -r {} +""")
        self.assertTrue(self.stepdown(i, "protect")["doctor"]["protected"])
        self.assertIn(":9094", self.sh(i, "cat /etc/stepdown/sidecar.yaml"), "it does not use the TLS listener")

    def test_each_host_runs_its_own_systemd(self) -> None:
        self.assertEqual([self.show(i, "Version", "")[:3] for i in self.cluster.ids], ["247", "252", "257"])

    def test_the_unpacked_tarball_checks_without_root_but_does_not_protect(self) -> None:
        for i in self.cluster.ids:
            print(self.sh(i, f"""test ! -e /usr/lib/stepdown
                runuser -u nobody -- /srv/stepdown/bin/stepdown check {i} --command-config /srv/client.properties \\
                    --bootstrap-server {self.cluster.address(i)}:9094"""))
            untouched = self.files(i)
            self.assertIn("is not installed", self.sh(i, "! /srv/stepdown/bin/stepdown protect 2>&1"))
            self.assertEqual(self.files(i), untouched)

    def test_every_bundled_library_is_listed_and_has_no_path_of_the_build(self) -> None:
        tree = self.cluster.root(1) / "srv/stepdown"
        libraries, lines = tree / "lib/stepdown/lib", (tree / "share/doc/stepdown/bundled/libraries.txt").read_text()
        listed = [libraries / name for line in lines.splitlines() for name in line.partition("): ")[2].split()]
        self.assertCountEqual(listed, libraries.rglob("*.so*"))
        self.assertEqual([path for path in listed if b"stepdown-work" in path.read_bytes()], [])

    def test_concurrent_restarts_take_turns(self) -> None:
        cl = self.cluster
        for i, install in INSTALL.items():
            self.protect(i, install)
        with KafkaLoad(cl, "orders", rate=200) as load, IsrWatch(cl.nodes) as watch:
            in_parallel(cl.restart, cl.ids)
            cl.wait_in_sync()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["failed"], watch.smallest), (0, 0, 2), totals)
        self.assertEqual([cl.result(i)["verdict"] for i in cl.ids], ["cleared"] * 3)

    def test_an_unsafe_stop_outlasts_its_timeout_a_reload_and_an_upgrade(self) -> None:
        cl = self.cluster
        for i in (1, 3):
            self.protect(i, INSTALL[i])
        self.sh(2, "systemctl stop kafka")
        self.addCleanup(self.sh, 2, "systemctl start kafka")
        for i in (1, 3):
            self.sh(i, "systemctl restart --no-block kafka")
        for i in (1, 3):
            c.wait_for("the stop begins", lambda i=i: self.show(i, "SubState") == "stop")
            hook = self.show(i, "ControlPID")
            c.wait_for("the timeout has passed", timeout=120, interval=1,
                       condition=lambda i=i, hook=hook: int(self.sh(i, f"ps -o etimes= {hook}")) > STOP_TIMEOUT_S)
            # A paused hook sends no extension of its own that might arrive in time.
            self.sh(i, f"kill -STOP {hook}; systemctl daemon-reload; systemctl show kafka; kill -CONT {hook}")
            self.sh(i, INSTALL[i].format("later"))
            self.assertEqual((self.show(i, "SubState"), self.show(i, "ControlPID")), ("stop", hook), f"host {i}")
        self.sh(2, "systemctl start kafka")
        c.wait_for("both have restarted", lambda: all(self.show(i, "SubState") == "running" for i in (1, 3)), 300, 1)
        self.assertEqual([cl.result(i)["verdict"] for i in (1, 3)], ["cleared"] * 2)
        cl.wait_in_sync()  # the last sidecar must release the drain slot before the cleanup removes it

    def test_an_upgrade_keeps_the_protection_and_a_removal_restores_the_unit(self) -> None:
        kafka = self.processes()
        for install, remove in ((RPM, "rpm -e stepdown"), (DEB, "apt-get purge -y stepdown")):
            for i in self.cluster.ids:
                with self.subTest(install=install, host=i):
                    self.protect(i, install)
                    sidecar = self.show(i, "MainPID", "stepdown-sidecar")
                    self.sh(i, install.format("later"))
                    c.wait_for("the sidecar has restarted", lambda i=i, old=sidecar: (
                        self.show(i, "MainPID", "stepdown-sidecar") not in (old, "0")
                        and self.show(i, "SubState", "stepdown-sidecar") == "running"))
                    self.assertTrue(self.stepdown(i, "doctor")["protected"])
                    self.sh(i, remove)
                    self.assertEqual(self.show(i, "ExecStop"), "")
                    self.assertEqual(list(self.cluster.root(i).glob("etc/systemd/system-generators/*")), [])
                    self.assertEqual(self.sh(i, "find /usr -name 'stepdown*'; ! pgrep stepdown"), "")
        self.assertEqual(self.processes(), kafka, "Kafka was restarted")
