"""A release publishes its own section of the changelog."""

import re
import subprocess
import unittest

from pages import ROOT, sources


def notes(version):
    return subprocess.run([ROOT / "units/release/notes", version], capture_output=True, text=True, timeout=60,
                          check=False)


class ReleaseNotes(unittest.TestCase):
    def test_the_newest_version_has_one_section_without_links(self):
        version = re.search(r"(?m)^## (\S+)", sources()["CHANGELOG.md"])[1]
        result = notes(version)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(re.findall(r"(?m)^## (\S+)", result.stdout), [version])
        self.assertNotIn("](", result.stdout)

    def test_a_version_without_a_section_fails(self):
        result = notes("0.70.0")
        self.assertEqual((result.returncode, result.stdout), (1, ""))
        self.assertIn("has no section", result.stderr)
