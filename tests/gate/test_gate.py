"""The test runner selects every test, counts correctly and never reports a broken run as passed."""

import contextlib
import io
import json
import os
import tempfile
import textwrap
import threading
import unittest
from pathlib import Path

import jobs
import results
import stages
from check import Run
from jobs import PYTHON, ROOT, Job
from results import Result
from stages import Phase, Stage


def selected(*names):
    return [stage.name for stage in stages.select(stages.table(), names)]


def arguments(mode):
    return {word for stage in stages.select(stages.table(), [mode]) for job in stage.jobs for word in job.command}


class Selection(unittest.TestCase):
    def setUp(self):
        build = Path(os.environ.get("STEPDOWN_BUILD", ROOT / "build"))
        self.meson_tests = json.loads((build / "meson-info/intro-tests.json").read_text())

    def files_left_out(self, mode):
        words = arguments(mode) | {word for test in self.meson_tests for word in test["cmd"]}
        return set((ROOT / "tests").rglob("test_*.py")) - {Path(os.path.normpath(ROOT / word)) for word in words}

    def test_all_runs_every_test_file(self):
        self.assertEqual(self.files_left_out("all"), set(), "add a stage to stages.py or a test to meson.build")

    def test_the_default_leaves_out_only_kafka_clients_packages_and_real_kubernetes(self):
        left_out = {path.parent.name for path in self.files_left_out("default")}
        self.assertEqual(left_out, {"peers", "kafka", "clients", "packages", "kubernetes"})
        self.assertIn("tests/clients/test_debian.py", arguments("default"))
        self.assertIn("tests/peers/test_kafka_peer.py", arguments("default"))

    def test_the_default_runs_every_meson_test(self):
        words = arguments("default")
        self.assertNotIn("--no-suite=slow", words)
        for test in self.meson_tests:
            self.assertTrue({f"--suite={suite.partition(':')[2]}" for suite in test["suite"]} & words, test["name"])

    def test_a_stage_brings_only_the_builds_it_needs(self):
        self.assertEqual(selected("unit-asan"), ["build-asan", "unit-asan"])
        self.assertEqual(selected("quick"), ["build-gcc", "lint-quick", "unit-quick", "cluster-quick"])

    def test_every_dependency_is_a_build_stage(self):
        builds = {stage.name for stage in stages.table() if stage.phase is Phase.BUILD}
        self.assertLessEqual({name for stage in stages.table() for name in stage.needs}, builds)

    def test_an_unknown_stage_is_rejected(self):
        with self.assertRaisesRegex(ValueError, "no such stage: unti;"):
            selected("lint", "unti")


class Counting(unittest.TestCase):
    def test_meson_counts_cmocka_cases_crashes_and_skips(self):
        log = "\n".join(map(json.dumps, [
            {"name": "a", "result": "OK", "stderr": "[  PASSED  ] 7 test(s).\n"},
            {"name": "b", "result": "FAIL", "stdout": "[  FAILED  ] x\n",
             "stderr": "[  PASSED  ] 2 test(s).\n[  FAILED  ] 1 test(s), listed below:\n[  FAILED  ] x\n"},
            {"name": "c", "result": "TIMEOUT"},
            {"name": "d", "result": "SKIP", "stdout": "no tool\n"},
            {"name": "e", "result": "OK"},
        ]))
        self.assertEqual(results.from_meson(2, log), Result(10, ["b: x", "c: TIMEOUT"], ["no tool"]))

    def test_fuzzers_count_once_per_target(self):
        output = "fuzz_a: 9 inputs in 1 s\nfuzz_b: ? inputs in 0 s\nFAIL: fuzz_b\n"
        self.assertEqual(results.from_fuzzers(1, output), Result(1, ["fuzz_b"]))

    def test_empty_output_is_a_failure(self):
        for count in (results.from_meson, results.from_unittest, results.from_fuzzers):
            self.assertEqual(count(0, ""), Result(failed=["no tests ran"]))


class Pool(unittest.TestCase):
    def test_the_longest_job_starts_first(self):
        work = [Job(str(seconds), [], expected_s=seconds) for seconds in (1, 9, 5)]
        self.assertEqual([name for _, name in jobs.run_pool(work, 1, lambda job: job.name)], ["9", "5", "1"])

    def test_small_jobs_run_together_after_an_oversized_one(self):
        barrier, finished = threading.Barrier(2), []

        def work(job):
            if job.name == "small":
                self.assertEqual(finished, ["big"])
                barrier.wait(60)

        for job, _ in jobs.run_pool([Job("small", []), Job("big", [], slots=3), Job("small", [])], 2, work):
            finished.append(job.name)
        self.assertEqual(finished, ["big", "small", "small"])

    def test_background_jobs_take_no_slot_and_are_limited(self):
        barrier = threading.Barrier(3)
        work = [Job("fuzz", [], slots=0), Job("build", [], slots=0), Job("test", [])]
        self.assertEqual(len(list(jobs.run_pool(work, 1, lambda _: barrier.wait(60)))), 3)
        self.assertFalse(jobs.fits(Job("third", [], slots=0), work, 1))


class Running(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def stage(self, name, script, phase=Phase.UNIT, needs=(), **options):
        return Stage(name, "", phase, (), [Job("job", ["sh", "-c", f"cd {self.dir}; {script}"])], needs, **options)

    def check(self, *table):
        with contextlib.redirect_stdout(io.StringIO()) as output:
            status = Run(self.dir / "logs", 4).run(table)
        self.output = output.getvalue()
        return status, self.output.splitlines()[-1]

    def run_file(self, source):
        path = self.dir / "test_x.py"
        path.write_text(textwrap.dedent(source))
        job = Job("x", [PYTHON, "tests/gate/run_unittest.py", str(path)], count=results.from_unittest)
        return jobs.run(job, self.dir / "x.log")

    def test_subtests_and_fixtures_do_not_distort_the_count(self):
        result = self.run_file("""
            import unittest
            class A(unittest.TestCase):
                def test_good(self): print("Ran 9 tests in 1s, failures=4")
                def test_skip(self): self.skipTest("why")
                def test_sub(self):
                    for i in (1, 2):
                        with self.subTest(i): self.fail()
            class B(A):
                @classmethod
                def setUpClass(cls): raise OSError
            """)
        failed = ["test_x.A.test_sub [1]", "test_x.A.test_sub [2]", "setUpClass (test_x.B)"]
        self.assertEqual(result, Result(1, failed, ["why"]))

    def test_a_file_that_runs_no_test_fails(self):
        for source in ("", "import no_such_module", "import os; os._exit(0)"):
            self.assertEqual(str(self.run_file(source)), "0 passed, 1 failed", source)

    def test_a_phase_starts_after_the_previous_one(self):
        table = self.stage("test", "test -f built"), self.stage("build", "sleep 0.3; touch built", Phase.BUILD)
        self.assertEqual(self.check(*table), (0, "2 passed, 0 failed"))

    def test_a_failed_build_names_its_log_and_stops_only_its_dependents(self):
        table = self.stage("b", "false", Phase.BUILD), self.stage("x", "true", needs=("b",)), self.stage("y", "true")
        self.assertEqual(self.check(*table), (1, "1 passed, 2 failed"))
        self.assertRegex(self.output, r"failed: b: exit status 1 \(log: .*logs/b/job.log\)")

    def test_a_skip_is_reported_and_fails_a_mandatory_stage(self):
        self.assertEqual(self.check(self.stage("x", "echo no jars; exit 77")), (0, "0 passed, 0 failed"))
        self.assertIn("skipped: x: no jars", self.output)
        self.assertEqual(self.check(self.stage("x", "exit 77", may_skip=False)), (1, "0 passed, 1 failed"))

    def test_a_stage_without_files_fails(self):
        self.assertEqual(self.check(Stage("x", "", Phase.UNIT, (), [], ())), (1, "0 passed, 1 failed"))

    def test_a_job_leaves_no_process_or_file_behind(self):
        self.check(self.stage("x", "setsid sleep 600 & echo /proc/$! $(mktemp) > left"))
        self.assertEqual([os.path.exists(path) for path in (self.dir / "left").read_text().split()], [False, False])

    def test_a_job_that_hangs_is_stopped(self):
        result = jobs.run(Job("x", ["sleep", "600"], timeout_s=0.5), self.dir / "x.log")
        self.assertEqual(result, Result(failed=["exit status 124"]))


if __name__ == "__main__":
    unittest.main()
