"""tests/support/setup on a machine without apt, or with an unusual state of it."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from jobs import ROOT


class WithoutApt(unittest.TestCase):
    def set_up_without(self, *hidden):
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        found = {path.name: path for folder in reversed(os.get_exec_path()) for path in Path(folder).glob("*")}
        for name in found.keys() - {"apt-get", "dpkg-query", *hidden}:
            (programs / name).symlink_to(found[name])
        return subprocess.run([ROOT / "tests/support/setup", "packages", "readme"], capture_output=True, text=True,
                              env=os.environ | {"PATH": str(programs)}, check=False)

    def test_it_continues_if_everything_is_present(self):
        r = self.set_up_without()
        self.assertEqual((r.returncode, r.stderr), (0, ""))

    def test_it_lists_everything_that_is_missing(self):
        r = self.set_up_without("ninja", "kcat")
        self.assertEqual((r.returncode, r.stderr.splitlines()[1:]), (
            1, ["  the program ninja (in Debian: ninja-build)", "  the program kcat (in Debian: kcat)"]))


class WithoutMicromamba(unittest.TestCase):
    def test_one_message_names_every_missing_tool(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("units", "bin"):
            (root / folder).mkdir()
        for name in ("units/toolchain", ".python-version"):
            shutil.copy(ROOT / name, root / name)
        for name in ("dirname", "flock", "mkdir", "sort"):
            (root / "bin" / name).symlink_to(shutil.which(name))
        for name, version in (("gcc", "12"), ("go", "go version go1.100.1 linux/amd64"), ("mvn", "Apache Maven 3.9.1")):
            (root / "bin" / name).write_text(f"#!/bin/sh\necho {version}\n")
            (root / "bin" / name).chmod(0o755)
        r = subprocess.run([root / "units/toolchain", "gcc", "go", "maven"], capture_output=True, text=True,
                           env={"PATH": str(root / "bin")}, check=False)
        self.assertEqual((r.returncode, r.stdout), (69, ""))
        self.assertRegex(r.stderr, r"\A.*PATH: Python 3\.15, GCC 16, Maven 3\.10\. .*micromamba.*\n\Z")


class FakeApt(unittest.TestCase):
    def test_a_broken_repository_and_held_packages_are_no_obstacle(self):
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, script in (("apt-get", '[ "$1" != update ] || exit 100; echo "$@" >&2'), ("sudo", '"$@"'),
                             ("dpkg-query", '[ "$3" != kcat ] && echo "hi "')):
            (programs / name).write_text(f"#!/bin/sh\n{script}\n")
            (programs / name).chmod(0o755)
        r = subprocess.run([ROOT / "tests/support/setup", "packages", "demo"], capture_output=True, text=True,
                           env={"PATH": f"{programs}:/usr/bin"}, check=True)
        self.assertRegex(r.stderr, r"install .*--no-install-recommends kcat\n")


class BuildIntoAPipe(unittest.TestCase):
    def build(self, command):
        """Runs @command for each of 100 files."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        steps = "".join(f"build file{i}: step\n" for i in range(100))
        (folder / "build.ninja").write_text(f"rule step\n  command = {command}\n{steps}")
        return subprocess.run([ROOT / "tests/support/setup", "build", folder], capture_output=True, text=True,
                              timeout=120, check=False)

    def test_it_reports_its_progress(self):
        r = self.build("true")
        self.assertEqual((r.returncode, r.stdout.splitlines()),
                         (0, [f"setup: built {n} of 100 files ({n}%)" for n in range(5, 101, 5)]))

    def test_a_failure_shows_the_compilers_output(self):
        r = self.build("echo syntax error; false")
        self.assertEqual(r.returncode, 1)
        self.assertIn("syntax error", r.stderr.splitlines())


class CallersShell(unittest.TestCase):
    def test_only_the_settings_of_the_tests_reach_them(self):
        names = ("STEPDOWN_ENDPOINTS", "STEPDOWN_ZOOKEEPER_CONNECT", "STEPDOWN_SIDECAR_STATE_DIR", "KUBECONFIG",
                 "STEPDOWN_SEED")
        output = subprocess.check_output(["bash", "-euc", ". tests/support/own_environment.sh; env"], cwd=ROOT,
                                         env=dict.fromkeys(names, "1") | {"PATH": os.defpath}, text=True)
        self.assertEqual([name for name in names if f"{name}=" in output], ["STEPDOWN_SEED"])


if __name__ == "__main__":
    unittest.main()
