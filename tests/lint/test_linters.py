"""The linters reject a faulty new file and ignore an exempt one."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

UNQUOTED = "#!/bin/sh\nrm $1\n"
MISTYPED = "count: int = 'one'\n"


class Linters(unittest.TestCase):
    def lint(self, linter, name, text, exempt=""):
        """Returns the linter's complaints about a tree with one source file."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "tests/lint").mkdir(parents=True)
        (root / "tests/lint/legacy_files.txt").write_text(exempt)
        (root / name).write_text(text)
        script = shutil.copy(Path(__file__).with_name("linters.py"), root / "tests/lint")
        r = subprocess.run([sys.executable, script, linter], capture_output=True, text=True, check=False)
        return r.stdout + r.stderr if r.returncode else ""

    def test_shellcheck_covers_new_scripts_including_tests(self):
        self.assertIn("SC2086", self.lint("shellcheck", "tests/tool", UNQUOTED))
        self.assertEqual(self.lint("shellcheck", "tests/tool", UNQUOTED, exempt="tests/tool"), "")

    def test_mypy_covers_new_python_outside_tests(self):
        self.assertIn("[assignment]", self.lint("mypy", "tool.py", MISTYPED))
        self.assertEqual(self.lint("mypy", "tests/tool.py", MISTYPED), "")

    def test_a_moved_file_must_take_its_exemption_along(self):
        self.assertIn("rename or remove these entries: old", self.lint("shellcheck", "new", UNQUOTED, exempt="old"))


if __name__ == "__main__":
    unittest.main()
