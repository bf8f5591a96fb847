"""Every command that the README shows works. test_dev.py runs the quickstart."""

import os
import re
import subprocess
import tempfile
import unittest

import cluster as c


class Readme(unittest.TestCase):
    def run_commands(self, page, demo):
        """All blocks of shell commands of a page, one after the other in one shell. What they print."""
        text = (c.ROOT / page).read_text(encoding="utf-8")
        blocks = re.findall(r"^```sh\n(.*?)^```", text, re.M | re.S)
        self.assertTrue(blocks)
        commands = "".join(blocks)
        # What runs this test is ./check itself.
        commands = re.sub(r"^\./check$", "test -x ./check", commands, flags=re.M)
        if not demo:
            commands = re.sub(r"^\./demo$", "test -x ./demo", commands, flags=re.M)
        r = subprocess.run(["bash", "-euo", "pipefail", "-c", commands], cwd=c.ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900)
        self.assertEqual(r.returncode, 0, r.stdout[-3000:] + r.stderr[-3000:])
        return r.stdout

    def test_every_command_of_the_readme_runs(self):
        demo = not os.environ.get("STEPDOWN_SKIP_DEMO")
        out = self.run_commands("README.md", demo)
        if demo:
            self.assertIn("lost=0", out)

    def test_a_second_cluster_in_the_same_folder_leaves_the_first_alone(self):
        with tempfile.TemporaryDirectory(prefix="stepdown-twice-") as folder:
            def cluster(verb, *options):
                return subprocess.run(["tests/support/cluster", verb, "--dir", f"{folder}/c", *options], cwd=c.ROOT, capture_output=True, text=True, timeout=300)

            self.addCleanup(cluster, "down")
            self.assertEqual(cluster("up", "--brokers", "1").returncode, 0)
            r = cluster("up", "--brokers", "1")
            self.assertEqual((r.returncode, r.stdout), (1, ""))
            self.assertIn(f"`tests/support/cluster down --dir {folder}/c` ends it", r.stderr)
            self.assertIn(" running\n", cluster("status").stdout)
            self.assertEqual(cluster("down").returncode, 0)

    def test_the_readme_names_only_files_that_exist(self):
        text = (c.ROOT / "README.md").read_text(encoding="utf-8")
        for link in re.findall(r"\]\(([^)#]+)\)", text):
            self.assertTrue((c.ROOT / link).exists(), link)


if __name__ == "__main__":
    unittest.main()
