"""The manual's tar command, with the real packing script, on a scratch /usr whose directories are links."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILES = ("bin/stepdown", "sbin/stepdown-sidecar", "lib/stepdown/lib/libz.so", "libexec/stepdown/execstop",
         "share/man/man1/stepdown.1")


class Tarball(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.usr = self.dir / "usr"
        for name in FILES:
            (self.dir / "tree/usr" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.dir / "tree/usr" / name).touch()
        self.sh(f"chmod -R go=rX tree; '{ROOT}/units/portable/archive' tree stepdown-1.x86_64.tar.gz")
        manual = (ROOT / "docs/operating/install.md").read_text()
        self.command = "\n".join(re.search(r"(?m)^# (umask .*)\n# (tar .*)$", manual).groups()).replace("/usr", "usr")

    def sh(self, script):
        subprocess.run(["sh", "-ec", script], cwd=self.dir, check=True, timeout=60)

    def assert_links_survive(self, command, links):
        for name in links:
            (self.dir / "real" / name).mkdir(parents=True)
            (self.usr / name).parent.mkdir(parents=True, exist_ok=True)
            (self.usr / name).symlink_to(self.dir / "real" / name)
        self.sh(command)
        self.assertEqual([name for name in links if not (self.usr / name).is_symlink()], [])
        self.assertEqual([name for name in FILES if not (self.usr / name).exists()], [])

    def test_the_manuals_command_keeps_every_link(self):
        self.assert_links_survive(self.command, ("bin", "sbin", "lib", "libexec", "share/man"))

    def test_the_archive_keeps_the_usual_links_without_any_option(self):
        self.assert_links_survive("tar -C usr --strip-components=1 -xf *.tar.gz", ("bin", "sbin", "lib", "share/man"))

    def test_roots_strict_umask_does_not_hide_the_hook(self):
        self.usr.mkdir()
        self.sh(f"umask 077; {self.command}")
        for name in "libexec", "libexec/stepdown", "lib/stepdown", "lib/stepdown/lib", "share/man/man1":
            self.assertEqual((self.usr / name).stat().st_mode & 0o005, 0o005, name)


if __name__ == "__main__":
    unittest.main()
