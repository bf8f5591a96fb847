"""The test runner selects every test, counts correctly and never reports a broken run as passed."""

import contextlib
import io
import json
import os
import re
import tempfile
import textwrap
import threading
import unittest
from pathlib import Path

import jobs
import results
import stages
import tiers
from check import Run, last_run
from durations import Duration
from jobs import PYTHON, ROOT, Job
from results import Result
from stages import Phase, Stage


def selected(*names):
    return [stage.name for stage in stages.select(stages.table(), names)]


def arguments(mode):
    return {word for stage in stages.select(stages.table(), [mode]) for job in stage.jobs for word in job.command}


class Skips(unittest.TestCase):
    def test_a_skipped_unit_test_has_its_reason(self):
        for output in ("[ RUN      ] a\n[       OK ] a\n[ RUN      ] b\nskipped because no IPv6\n[  SKIPPED ] b\n",
                       "b (__main__.T.b) ... skipped 'no IPv6'\nOK (skipped=1)\n"):
            result = results.from_meson_test({"name": "net", "result": "OK", "stdout": output})
            self.assertEqual(result.skipped, ["net: b (no IPv6)"])


class Selection(unittest.TestCase):
    def setUp(self):
        build = Path(os.environ.get("STEPDOWN_BUILD", ROOT / "build"))
        self.meson_tests = json.loads((build / "meson-info/intro-tests.json").read_text())

    def files_left_out(self, mode):
        words = arguments(mode) | {word for test in self.meson_tests for word in test["cmd"]}
        return set((ROOT / "tests").rglob("test_*.py")) - {Path(os.path.normpath(ROOT / word)) for word in words}

    def test_all_runs_every_test_file(self):
        self.assertEqual(self.files_left_out("all"), set(), "add a stage to stages.py or a test to meson.build")

    def test_each_mode_runs_the_files_of_its_tier(self):
        for mode, later in (("ci", {"release", "monthly"}), ("release", {"monthly"})):
            for path in self.files_left_out(mode):
                self.assertLessEqual(set(tiers.declared(path).values()), later, path)
        self.assertIn("tests/clients/test_debian.py", arguments("ci"))
        self.assertIn("tests/peers/test_kafka_peer.py", arguments("ci"))

    def test_ci_runs_every_meson_test(self):
        words = arguments("ci")
        self.assertNotIn("--no-suite=slow", words)
        for test in self.meson_tests:
            self.assertTrue({f"--suite={suite.partition(':')[2]}" for suite in test["suite"]} & words, test["name"])

    def test_the_default_needs_one_build_and_no_git_history(self):
        self.assertEqual(selected("default"), ["build-plain", "unit", "drains"])
        self.assertLess(arguments("default"), arguments("ci"))

    def test_two_builds_never_share_a_directory(self):
        for names in (["ci"], ["unit", "build-gcc"], ["build-plain", "docs"]):
            self.assertEqual({"build-plain", "build-gcc"} & set(selected(*names)), {"build-gcc"})

    def test_a_stage_brings_only_the_builds_it_needs(self):
        self.assertEqual(selected("unit-asan"), ["build-asan", "unit-asan"])
        self.assertEqual(selected("quick"),
                         ["build-gcc", "fetch-promtool", "lint-quick", "unit-quick", "cluster-quick"])

    def test_a_file_with_two_tiers_has_a_job_for_each(self):
        for mode, expected in (("ci", ["commit"]), ("release", ["commit", "release"]), ("all", ["commit", "release"])):
            found = [job.command[3:] for stage in stages.select(stages.table(), [mode]) for job in stage.jobs
                     if "tests/cluster/test_decommission.py" in job.command]
            self.assertEqual(found, [[f"--tier={tier}"] for tier in expected])

    def test_a_release_includes_ci_and_nothing_monthly(self):
        self.assertLess(arguments("ci"), arguments("release"))
        self.assertEqual({job.tier for stage in stages.select(stages.table(), ["release"]) for job in stage.jobs},
                         {"commit", "release"})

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
            {"name": "unit - stepdown:b", "result": "FAIL", "stdout": "[  FAILED  ] x\n",
             "stderr": "[  PASSED  ] 2 test(s).\n[  FAILED  ] 1 test(s), listed below:\n[  FAILED  ] x\n"},
            {"name": "c", "result": "TIMEOUT"},
            {"name": "d", "result": "SKIP", "stdout": "no tool\n"},
            {"name": "e", "result": "OK"},
            {"name": "f", "result": "OK", "stderr": "Ran 3 tests in 1s\n\nOK (skipped=2)\n"},
        ]))
        self.assertEqual(results.from_meson(2, log),
                         Result(11, ["b: x", "c: TIMEOUT"], ["d (no tool)", "f (skipped=2)"]))
        self.assertEqual(results.failed_programs(results.from_meson(2, log)), ["b", "c"])
        self.assertEqual(results.failed_programs(results.from_meson(2, "")), [])

    def test_fuzzers_count_once_per_target(self):
        output = "fuzz_a: 9 inputs in 1 s\nfuzz_b: ? inputs in 0 s\nFAIL: fuzz_b\n"
        self.assertEqual(results.from_fuzzers(1, output), Result(1, ["fuzz_b"]))

    def test_empty_output_is_a_failure(self):
        for count in (results.from_meson, results.from_unittest, results.from_fuzzers):
            self.assertEqual(count(0, ""), Result(failed=["no tests ran"]))


class Pool(unittest.TestCase):
    def test_the_longest_job_starts_first(self):
        work = [Job(str(seconds), [], expected=Duration(seconds, 0)) for seconds in (1, 9, 5)]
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

    def check(self, *table, **options):
        with contextlib.redirect_stdout(io.StringIO()) as output:
            status = Run(self.dir / "logs", 4, **options).run(table)
        self.output = output.getvalue()
        return status, self.output.splitlines()[-1]

    def file_stage(self, source, *arguments):
        path = self.dir / "test_x.py"
        path.write_text(textwrap.dedent(source))
        (job,) = stages.python("runner", ["test_x"], in_memory=False)
        job.command[2:] = [str(path), *arguments]
        return Stage("file", "", Phase.UNIT, (), [job], ())

    def run_file(self, source, *arguments):
        return jobs.run(self.file_stage(source, *arguments).jobs[0], self.dir / "x.log")[0]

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
        self.assertEqual(result, Result(1, failed, ["test_x.A.test_skip (why)"]))
        self.assertEqual(results.failed_classes(result), ["A", "B"])

    def test_a_selection_and_its_complement_run_each_test_once(self):
        source = """
            import unittest
            class A(unittest.TestCase):
                def test_a(self): self.fail()
                def test_ab(self): self.fail()
            class AB(A): pass
            """
        self.assertEqual(self.run_file(source, "A.test_a", "AB").failed,
                         ["test_x.A.test_a", "test_x.AB.test_a", "test_x.AB.test_ab"])
        self.assertEqual(self.run_file(source, "--without=A.test_a", "--without=AB").failed, ["test_x.A.test_ab"])
        self.assertEqual(self.run_file(source, "--without=Renamed"), Result(failed=["exit status 1"]))

    def test_the_nearest_declaration_gives_a_test_its_tier(self):
        source = """
            import unittest
            from tiers import tier
            TIER = "release"
            @tier("monthly")
            class A(unittest.TestCase):
                def test_a(self): self.fail()
                @tier("commit")
                def test_b(self): self.fail()
            class B(A): pass
            """
        self.assertEqual([self.run_file(source, f"--tier={tier}").failed for tier in tiers.TIERS],
                         [["test_x.A.test_b"], ["test_x.B.test_a", "test_x.B.test_b"], ["test_x.A.test_a"]])
        self.assertEqual(self.run_file(source.replace("monthly", "weekly"), "--tier=commit").failed, ["exit status 1"])

    def test_only_what_failed_or_could_not_run_is_repeated(self):
        table = [self.stage("b", "test -f fixed", Phase.BUILD), self.stage("x", "true", needs=("b",)),
                 self.stage("y", "test ! -f fixed"), self.file_stage(f"""
            import os, unittest
            class Good(unittest.TestCase):
                def test(self): self.assertFalse(os.path.exists("{self.dir}/fixed"))
            class Bad(unittest.TestCase):
                def test(self): self.assertTrue(os.path.exists("{self.dir}/fixed"))
            """)]
        with self.assertRaisesRegex(ValueError, "needs an earlier run"):
            last_run(self.dir / "logs")
        self.assertEqual(self.check(*table), (1, "2 passed, 3 failed"))
        (self.dir / "fixed").touch()
        self.assertEqual(self.check(*stages.select(table, last_run(self.dir / "logs")[0])), (0, "3 passed, 0 failed"))
        self.assertEqual(last_run(self.dir / "logs"), ([], False))

    def test_an_extended_run_counts_each_job_once_and_keeps_the_failures(self):
        build, first = self.stage("b", "mkdir once", Phase.BUILD), self.stage("x", "false", needs=("b",))
        self.assertEqual(self.check(build, first), (1, "1 passed, 1 failed"))
        first.jobs.append(Job("second", ["true"]))
        run = Run(self.dir / "logs", 2)
        self.assertEqual(run.run(run.extend_last_run([build, first, self.stage("y", "true", needs=("b",))])), 1)
        self.assertEqual(str(sum(run.results.values(), Result())), "3 passed, 1 failed")
        self.assertEqual(last_run(self.dir / "logs")[0], ["x/job"])
        self.assertTrue((self.dir / "logs/x/job.log").exists())

    def test_the_ten_slowest_jobs_are_printed(self):
        self.check(*(self.stage(f"x{i}", "true") for i in range(11)))
        self.assertEqual(len(re.findall(r"(?m)^ +\d+ s +\d+ s of CPU  x\d+/job$", self.output)), 10)

    def test_cpu_time_includes_detached_processes(self):
        burn = f"{PYTHON} -c 'import time\nwhile time.process_time() < 1: pass'"
        job = Job("x", ["sh", "-c", f"(setsid {burn} &) | cat"])
        self.assertGreaterEqual(jobs.run(job, self.dir / "x.log")[1].cpu_s, 1)

    def test_in_ci_only_a_listed_test_may_be_skipped(self):
        stage = self.file_stage("""
            import unittest
            class A(unittest.TestCase):
                def test_listed(self): self.skipTest("why")
                def test_other(self): self.skipTest("test_x.A.test_listed")
            """)
        self.assertEqual(self.check(stage), (0, "0 passed, 0 failed"))
        self.assertEqual(self.check(stage, allowed=["test_x.*.test_listed"]), (1, "0 passed, 1 failed"))
        self.assertIn("failed: file: must not be skipped: test_x.A.test_other", self.output)
        self.assertNotIn("lint/promtool", results.allowed_skips())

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
        result, _ = jobs.run(Job("x", ["sleep", "600"], timeout_s=0.5), self.dir / "x.log")
        self.assertEqual(result, Result(failed=["exit status 124"]))


if __name__ == "__main__":
    unittest.main()
