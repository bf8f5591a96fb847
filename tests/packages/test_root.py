"""The packages pass lintian, and work in a minimal Debian root that has no checkout."""

import re
import tempfile
import unittest
from pathlib import Path

import debs
import quickstart
from host_cluster import run

TIER = "release"
LOCAL_CLUSTER = """
stepdown dev up --dir ~/cluster
eval "$(stepdown dev env --dir ~/cluster)"
stepdown topics create orders --partitions 3 --replication-factor 3
seq 100 | kcat -b "$STEPDOWN_BOOTSTRAP" -P -t orders
kcat -b "$STEPDOWN_BOOTSTRAP" -G readers -X auto.offset.reset=earliest -c 100 -q orders >~/before
stepdown drain --broker 2 --wait
stepdown topics list orders >~/drained
seq 101 200 | kcat -b "$STEPDOWN_BOOTSTRAP" -P -t orders
kcat -b "$STEPDOWN_BOOTSTRAP" -G readers -X auto.offset.reset=earliest -c 100 -q orders >~/after
stepdown dev down --dir ~/cluster
"""


class Lintian(unittest.TestCase):
    def test_there_are_no_errors(self):
        run("lintian", "--fail-on=error", *debs.built())


class MinimalRoot(unittest.TestCase):
    root: Path

    @classmethod
    def setUpClass(cls):
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="stepdown-root-"))) / "root"
        broker = next(deb for deb in debs.built() if deb.name.startswith("stepdown-broker_"))
        suggested = run("dpkg-deb", "--field", broker, "Suggests").stdout.strip().split(", ")
        run("mmdebstrap", "--variant=apt", "--dpkgopt=force-unsafe-io",
            "--hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount",
            *(f"--include={package}" for package in [*debs.built(), *suggested, "kcat"]), "bookworm", cls.root)

    def sh(self, script, user="root"):
        """Run @script in the root, with its own network. Its processes end with it."""
        return run("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--private-network", "--as-pid2",
                   "--console=pipe", "--directory", self.root, "--user", user, "bash", "-euo", "pipefail", "-c", script,
                   timeout=600).stdout

    def test_cited_pages_are_installed(self):
        manual = self.root / "usr/share/doc/stepdown"
        citing = [manual / "monitoring/alerts.yaml", self.root / "usr/lib/systemd/catalog/stepdown.catalog",
                  *self.root.glob("usr/share/stepdown/dropins/*")]
        cited = re.findall(r"docs/([\w/-]+\.md)", "".join(path.read_text(encoding="utf-8") for path in citing))
        self.assertTrue(cited)
        self.assertEqual([page for page in cited if not (manual / page).exists()], [])

    def test_a_user_follows_the_quickstart(self):
        self.sh("useradd --create-home newcomer")
        quickstart.check_output(self, self.sh(quickstart.commands(), "newcomer"))

    def test_local_cluster_runs_and_its_data_survives_a_purge(self):
        self.sh("useradd --create-home developer")
        self.sh(LOCAL_CLUSTER, "developer")
        home = self.root / "home/developer"
        self.assertCountEqual(map(int, (home / "before").read_text().split()), range(1, 101))
        self.assertCountEqual(map(int, (home / "after").read_text().split()), range(101, 201))
        leaders = re.findall(r"leader: (\S+)", (home / "drained").read_text())
        self.assertEqual([leader in ("1", "3") for leader in leaders], [True] * 3, leaders)

        data = self.root / "var/lib/stepdown-broker/data/meta.properties"
        data.parent.mkdir(parents=True)
        data.touch()
        self.sh("dpkg --purge stepdown-broker")
        self.sh("stepdown --version && stepdown-sidecar --version")
        self.sh("dpkg --purge stepdown")
        self.assertFalse((self.root / "usr/bin/stepdown").exists())
        self.assertTrue(data.exists())


if __name__ == "__main__":
    unittest.main()
