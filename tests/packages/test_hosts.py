"""The packages on three booted hosts, which start as unpacked `meson install` trees."""

import re
import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
import debs
from harness import Load
from host_cluster import HOSTS
from hosts_case import BROKER, SIDECAR, HostsCase

TIER = "release"
INSTALL = "apt-get install -y /root/packages/*.deb"


class Packages(HostsCase):
    def copy(self, packages):
        for i in self.cluster.ids:
            directory = self.cluster.root(i) / "root/packages"
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            for deb in packages:
                shutil.copy(deb, directory)

    def pids(self, unit=BROKER):
        return [self.show(i, "MainPID", unit) for i in self.cluster.ids]

    def replaced(self):
        """For each broker, whether its program has been replaced on disk since it started."""
        return ["(deleted)" in self.cluster.exec(i, "readlink", f"/proc/{pid}/exe").stdout
                for i, pid in zip(self.cluster.ids, self.pids(), strict=True)]

    def install_without_restart(self, packages):
        self.copy(packages)
        before = self.pids()
        for i in self.cluster.ids:
            self.sh(i, INSTALL, check=True)
            self.assertEqual(self.show(i, "NeedDaemonReload"), "no")
        self.assertEqual(self.pids(), before)
        self.assertEqual(self.replaced(), [True] * 3)

    def roll(self, *options):
        endpoints = ",".join(f"http://{self.cluster.address(i)}:9644" for i in self.cluster.ids)
        self.stepdown("roll", "--state", self.cluster.dir / "roll.json", "--endpoints", endpoints, "--host-command",
                      f"{HOSTS} exec --dir {self.cluster.dir}/hosts h{{broker}} sh -c", *options)
        self.assertEqual(self.replaced(), [False] * 3)
        self.assertEqual([self.result(i)["verdict"] for i in self.cluster.ids], ["drained"] * 3)

    def assert_purge_drains_and_keeps_data(self, i):
        root = self.cluster.root(i)
        (root / "var/lib/stepdown-broker/last-stop.json").unlink()
        segments = list(root.glob("var/lib/stepdown-broker/data/first-*/*.log"))
        self.assertTrue(segments)
        self.sh(i, "apt-get purge -y stepdown stepdown-broker", check=True)
        self.assertEqual(self.result(i)["verdict"], "drained")
        self.assertEqual([self.show(i, "MainPID", unit) for unit in (BROKER, SIDECAR)], ["0", "0"])
        self.assertEqual([path for path in [*segments, root / "etc/stepdown/broker.yaml"] if not path.exists()], [])
        self.assertFalse((root / "usr/sbin/stepdown-broker").exists())

    def assert_installation_starts_nothing(self, i):
        self.sh(i, INSTALL, check=True)
        for unit in (BROKER, SIDECAR):
            self.assertEqual([self.show(i, name, unit) for name in ("ActiveState", "UnitFileState")],
                             ["inactive", "disabled"])

    def test_install_upgrade_and_purge_under_load(self):
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        second = [debs.next_version(deb, scratch) for deb in debs.built()]
        third = [debs.next_version(deb, scratch) for deb in second]
        for i in self.cluster.ids:
            # A host inherits a container image's ban on service actions, which would hide a restart.
            (self.cluster.root(i) / "usr/sbin/policy-rc.d").unlink(missing_ok=True)
            # The hosts' man page index is irrelevant, and slow to rebuild.
            (self.cluster.root(i) / "var/lib/man-db/auto-update").unlink(missing_ok=True)
            self.systemctl(i, "enable", BROKER)

        with Load(self.cluster, "first", rate=500) as load:
            self.install_without_restart(debs.built())
            self.assertEqual(self.sh(1, "find /usr/share/man -name 'stepdown*' ! -name '*.gz'").stdout, "")
            self.roll()

            sidecars = self.pids(SIDECAR)
            self.install_without_restart(second)
            for old, new in zip(sidecars, self.pids(SIDECAR), strict=True):
                self.assertNotIn(new, (old, "0"))
            self.roll()

            self.copy(third)
            page = (c.ROOT / "docs/operating/upgrades.md").read_text(encoding="utf-8")
            self.roll("--between", re.search(r"--between '([^']*)'", page)[1])
            for i in self.cluster.ids:
                self.assertRegex(self.sh(i, "dpkg-query -W stepdown-broker").stdout, r"\.1\.1$")
                self.assertEqual(self.show(i, "UnitFileState"), "enabled")

            self.assert_purge_drains_and_keeps_data(3)
            self.assert_installation_starts_nothing(3)
            self.systemctl(3, "start", BROKER)
            self.wait_in_sync()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)


class Sandbox(HostsCase):
    def test_a_read_only_log_directory_is_reported_with_a_drop_in_that_works(self):
        data = "/var/lib/stepdown-broker/data"
        self.systemctl(2, "stop", BROKER)
        self.rewrite(2, "broker.yaml", lambda text: text.replace(data, "/srv/kafka"))
        self.drop_in(2, "[Service]\nRestart=no\n")
        self.assertNotEqual(self.systemctl(2, "start", BROKER, check=False).returncode, 0)
        advice = r"run '(.*?)', then .* lines '(.*?)' and '(.*?)'"
        command, *lines = c.wait_for("the error is logged", lambda: re.search(advice, self.journal(2))).groups()

        self.sh(2, f"{command} && cp -a {data}/. /srv/kafka && rm -r {data}", check=True)
        self.addCleanup(self.sh, 2, f"systemctl stop {BROKER} && mv /srv/kafka {data}", check=True)
        self.drop_in(2, "\n".join(lines))
        self.systemctl(2, "start", BROKER)
        self.wait_in_sync()


if __name__ == "__main__":
    unittest.main()
