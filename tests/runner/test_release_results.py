"""./check --release resumes, repeats only what a change can affect, and names what failed before it passed."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import jobs
import results
from release_results import ReleaseResults

READS_A_PAGE = """import os, pathlib, unittest
class A(unittest.TestCase):
    def test(self):
        self.assertEqual(pathlib.Path("pages/read.md").read_text(), "right")
        self.assertFalse(os.path.exists("../bad-luck"))
"""


class Kept(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.dir / "tree"
        self.enterContext(mock.patch.dict(os.environ, {"XDG_CACHE_HOME": str(self.dir / "cache")}))
        for name in ("runner/run_unittest.py", "support/reaper.py", "support/tiers.py"):
            self.write(f"tests/{name}", (jobs.ROOT / "tests" / name).read_text())
        self.enterContext(mock.patch.object(jobs, "ROOT", self.root))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        self.write("tests/x/test_a.py", READS_A_PAGE)
        self.write("pages/read.md", "right")
        self.job = jobs.Job("a", [jobs.PYTHON, "tests/runner/run_unittest.py", "tests/x/test_a.py"],
                            count=results.from_unittest, reads_all=False)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def check(self):
        self.kept = ReleaseResults(self.root)
        result, _ = self.kept.run("x/a", self.job, self.dir / "log", results.Result.without_skips)
        for kept in Path(self.dir / "log").read_text().split("check: kept ")[1:]:
            shutil.rmtree(kept.strip())
        return "failed" if result.failed else "reused" if result.reused else "passed"

    def test_only_a_file_that_the_job_can_have_read_repeats_it(self):
        self.assertEqual([self.check(), self.check()], ["passed", "reused"])
        for name in ("pages/other.md", "tests/x/test_b.py", "tests/bench/drain"):
            self.write(name, "new")
            self.assertEqual(self.check(), "reused", name)
        for name in ("broker/main.c", "docs/man/stepdown.1", "tests/support/cluster.py"):
            self.write(name, "new")
            self.assertEqual(self.check(), "passed", name)
        self.write("tests/x/test_a.py", READS_A_PAGE + "\n")
        self.assertEqual(self.check(), "passed")

    def test_a_job_that_reads_through_other_programs_depends_on_every_page(self):
        self.job.reads_all = True
        self.assertEqual(self.check(), "passed")
        self.write("pages/other.md", "new")
        self.assertEqual(self.check(), "passed")

    def test_a_corrected_page_is_no_repetition(self):
        self.write("pages/read.md", "wrong")
        self.assertEqual([self.check(), self.check()], ["failed", "failed"])
        self.write("pages/read.md", "right")
        self.assertEqual((self.check(), self.kept.repeated), ("passed", []))

    def test_a_pass_after_a_failure_is_reported_every_time(self):
        (self.dir / "bad-luck").touch()
        self.assertEqual(self.check(), "failed")
        (self.dir / "bad-luck").unlink()
        for outcome in ("passed", "reused"):
            self.assertEqual(self.check(), outcome)
            self.assertRegex("\n".join(self.kept.repeated), r"^repeated: x/a .*: test_a.A.test$")

    def test_an_interruption_an_edit_and_a_skip_leave_no_pass(self):
        for script in ("kill -INT $$", "date +%N >broker.c", "exit 77"):
            self.job = jobs.Job("a", ["sh", "-c", script])
            self.assertNotIn("reused", [self.check(), self.check()], script)
            self.assertEqual(self.kept.repeated, [])


if __name__ == "__main__":
    unittest.main()
