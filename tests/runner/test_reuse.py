"""A result is reused only while its inputs are the same: a fault planted in any of them is caught.

Each test works on a small tree of its own, with the real tools.
"""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from functools import partial
from pathlib import Path
from unittest import mock

import inputs
import jobs
import result_cache
import stages
from jobs import PYTHON, ROOT, Job


class TreeCase(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.dir / "tree"
        env = {"XDG_CACHE_HOME": str(self.dir / "cache"), "PATH": f"{self.dir}/bin:{os.environ['PATH']}"}
        self.enterContext(mock.patch.dict(os.environ, env))
        self.reuse = True

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def upgrade(self, tool):
        """Installs a fake of a newer version, which rejects all input."""
        self.write(f"../bin/{tool}", '#!/bin/sh\ncase $1 in --version|-V) echo 99;; *) exit 1;; esac\n').chmod(0o755)

    def move_tree(self):
        self.root = self.root.rename(self.dir / "another-clone")

    def run_job(self, job):
        result_cache.tool.cache_clear()
        with mock.patch.object(jobs, "ROOT", self.root):
            (self.root / "tests/support").mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / "tests/support/reaper.py", self.root / "tests/support")
            result, _ = jobs.run_or_reuse(job, self.dir / "log", self.reuse)
        return "failed" if result.failed else "reused" if result.reused else "passed"

    def assert_caught(self, name, text):
        """The fault fails every run, and the old result applies again without it."""
        path = self.root / name
        before = path.read_text() if path.exists() else None
        self.write(name, text)
        self.assertEqual([self.check(), self.check()], ["failed", "failed"], name)
        if before is None:
            path.unlink()
        else:
            path.write_text(before)
        self.assertEqual(self.check(), "reused", name)


class Reuse:
    def test_another_clone_reuses_the_result_and_all_does_not(self):
        self.move_tree()
        self.assertEqual(self.check(), "reused")
        self.reuse = False
        self.assertEqual(self.check(), "passed")


@unittest.skipUnless(shutil.which("clang-tidy-22"), "clang-tidy is not installed")
class ClangTidy(Reuse, TreeCase):
    FAULT = "static inline int same(int x) { return x == x; }\n"
    CONFIG = "Checks: '-*,misc-redundant-expression{}'\nWarningsAsErrors: '*'\n"

    def setUp(self):
        super().setUp()
        for name in ("lint/tidy.py", "lint/linters.py", "support/result_cache.py"):
            self.write(f"tests/{name}", (ROOT / "tests" / name).read_text())
        self.write("tests/lint/legacy_files.txt", "lib/old.h\n")
        self.write(".clang-tidy", self.CONFIG.format(""))
        self.write("lib/old.h", self.FAULT.replace("same", "old"))
        self.write("lib/inner.h", "")
        self.write("lib/outer.h", '#include "inner.h"\n#include "old.h"\n')
        self.write("src/a.c", f'#include "outer.h"\n#ifdef FAULT\n{self.FAULT}#endif\n'
                              "int f(int x) { if (x) return 1; else return 2; }\n")
        self.flags = ""
        self.assertEqual(self.check(), "passed")

    def check(self):
        command = f"gcc -I../lib -DTREE={self.root} {self.flags} -MD -MQ a.o -MF a.o.d -o a.o -c ../src/a.c"
        entry = {"directory": f"{self.root}/build", "file": "../src/a.c", "command": command}
        self.write("build/compile_commands.json", json.dumps([entry]))
        return self.run_job(Job("tidy", [PYTHON, "tests/lint/tidy.py", "build"]))

    def test_a_fault_in_the_source_or_in_any_header_is_caught(self):
        self.assert_caught("src/a.c", self.FAULT)
        self.assert_caught("lib/inner.h", self.FAULT)
        self.assert_caught("src/outer.h", self.FAULT)  # shadows lib/outer.h

    def test_a_stricter_configuration_applies(self):
        stricter = self.CONFIG.format(",readability-else-after-return")
        self.assert_caught(".clang-tidy", stricter)
        self.assert_caught("src/.clang-tidy", stricter)
        self.assert_caught("tests/lint/legacy_files.txt", "")

    def test_new_flags_apply(self):
        self.flags = "-DFAULT"
        self.assertEqual(self.check(), "failed")

    def test_a_new_version_runs(self):
        self.upgrade("clang-tidy-22")
        self.assertEqual(self.check(), "failed")

    def test_an_unrelated_header_changes_nothing(self):
        self.write("lib/unused.h", "")
        self.assertEqual(self.check(), "reused")


@unittest.skipUnless(shutil.which("spin"), "spin is not installed")
class Model(Reuse, TreeCase):
    def setUp(self):
        super().setUp()
        self.write("tests/model/bound.h", "#define N 1\n")
        self.write("tests/model/m.pml", '#include "bound.h"\ninit { assert(N == 1) }\n')
        self.write("tests/model/run", 'spin ${STEPDOWN_MODEL:-} tests/model/m.pml && gcc -E - </dev/null\n')
        self.assertEqual(self.check(), "passed")

    def check(self):
        return self.run_job(Job("model", ["sh", "tests/model/run"], inputs=partial(inputs.models, self.root)))

    def test_a_fault_in_the_model_its_header_or_its_test_is_caught(self):
        self.assert_caught("tests/model/m.pml", "init { assert(false) }\n")
        self.assert_caught("tests/model/bound.h", "#define N 2\n")
        self.assert_caught("tests/model/run", "false\n")

    def test_other_bounds_run(self):
        os.environ["STEPDOWN_MODEL"] = "-Dassert(x)=assert(false)"
        self.assertEqual(self.check(), "failed")

    def test_a_new_spin_or_compiler_runs(self):
        for tool in ("spin", "gcc"):
            self.upgrade(tool)
            self.assertEqual(self.check(), "failed", tool)
            shutil.rmtree(self.dir / "bin")


class Simulator(Reuse, TreeCase):
    def setUp(self):
        super().setUp()
        self.write("core.h", "#ifndef STATUS\n#define STATUS 0\n#endif\n")
        self.write("sim.c", '#include <stdlib.h>\n#include "core.h"\n'
                            'int main(void) { return getenv("STEPDOWN_SIM_SEED") ? 1 : STATUS; }\n')
        self.write("compile", "gcc -g -o build/sim sim.c\n")
        self.assertEqual(self.check(), "passed")

    def check(self):
        program = f"{self.root}/build/sim"
        test = {"name": "sim", "suite": ["stepdown:sim"], "cmd": [program], "env": {}}
        self.write("build/meson-info/intro-tests.json", json.dumps([test]))
        subprocess.run(["sh", "compile"], cwd=self.root, check=True)
        return self.run_job(Job("sim", [program], inputs=partial(inputs.simulators, self.root, "build")))

    def test_a_fault_in_the_source_a_header_the_flags_or_the_compiler_is_caught(self):
        self.assert_caught("sim.c", "int main(void) { return 1; }\n")
        self.assert_caught("core.h", "#define STATUS 1\n")
        self.assert_caught("compile", "gcc -g -DSTATUS=1 -o build/sim sim.c\n")
        # A fake of a compiler that miscompiles the same sources.
        self.assert_caught("compile", "gcc -E sim.c | sed 's/? 1 : 0/? 0 : 1/' | gcc -o build/sim -x cpp-output -\n")

    def test_another_seed_runs(self):
        os.environ["STEPDOWN_SIM_SEED"] = "17"
        self.assertEqual(self.check(), "failed")


class Rules(TreeCase):
    def test_only_the_models_and_the_simulators_are_reusable_jobs(self):
        reusable = [f"{stage.name}/{job.name}" for stage in stages.table() for job in stage.jobs if job.inputs]
        self.assertEqual(reusable, ["model/test_model-Model", "sim/sim", "sim-asan/sim"])

    def test_a_skip_is_not_remembered(self):
        job = Job("x", ["sh", "-c", "exit 77"], inputs=list)
        self.assertNotIn("reused", [self.run_job(job), self.run_job(job)])

    def test_an_input_that_is_edited_during_the_run_is_not_remembered(self):
        source = self.write("source", "faulty")
        job = Job("x", ["sh", "-c", "echo fixed >source"], inputs=lambda: [source])
        self.assertEqual(self.run_job(job), "passed")
        source.write_text("faulty")
        self.assertEqual(self.run_job(job), "passed")


if __name__ == "__main__":
    unittest.main()
