"""./check changed and --shard select the right jobs."""

import os
import subprocess
import tempfile
import unittest
from fnmatch import fnmatchcase
from pathlib import Path

import changes
import durations
import shards
import stages
from durations import Duration
from jobs import ROOT
from stages import Phase

TABLE = stages.table()


def jobs_of(selected):
    return [f"{stage.name}/{job.name}" for stage in selected if stage.phase is not Phase.BUILD for job in stage.jobs]


def for_change(*paths):
    return stages.select(TABLE, changes.select(TABLE, paths))


class Changed(unittest.TestCase):
    def test_every_row_names_files_and_tests_that_exist(self):
        files = [str(path.relative_to(ROOT)) for top in ROOT.iterdir() if not top.name.startswith("build")
                 and top.name != ".git" for path in (top, *top.rglob("*"))]
        build = os.environ.get("STEPDOWN_BUILD", "build")
        for patterns, names in changes.COVERAGE.items():
            stages.select(TABLE, names)
            for pattern in patterns.split():
                self.assertTrue(any(fnmatchcase(file, pattern) for file in files), pattern)
            for part in filter(None, (name.partition(":")[2] for name in names)):
                self.assertTrue(stages.meson_tests(build, [part]), part)

    def test_a_module_runs_its_own_tests(self):
        selected = for_change("broker/txn/shard.h")
        self.assertEqual(jobs_of(selected), ["lint/lint", "clang-tidy/files", "unit/unit", "cluster/test_transactions"])
        self.assertEqual([job.only for stage in selected if stage.name == "unit" for job in stage.jobs],
                         [["fuzz/transactions", "txn/*"]])

    def test_a_module_can_bring_a_stage_of_all(self):
        self.assertIn("kafka-all/test_page", jobs_of(for_change("sidecar/monitor/monitor.c")))

    def test_the_contract_runs_in_ci_and_for_the_kafka_driver_and_the_gates(self):
        self.assertIn("kafka/test_contract", jobs_of(for_change("sidecar/driver/kafka/upkeep.c")))
        for selected in (stages.select(TABLE, ["ci"]), for_change("sidecar/kube/gate.c")):
            self.assertLessEqual({"cluster/test_driver_contract", "kafka/test_contract"}, set(jobs_of(selected)))

    def test_a_test_file_runs_whole(self):
        self.assertEqual(jobs_of(for_change("tests/systemd/test_stop.py")),
                         ["lint/lint", "systemd/test_stop", "end-to-end-rest/systemd-test_stop"])

    def test_an_unknown_or_shared_file_runs_everything(self):
        everything = jobs_of(stages.select(TABLE, ["ci"]))
        for path in ("broker/new/x.c", "broker/base/buf.c", "tests/support/cluster.py", "meson.build"):
            self.assertEqual(jobs_of(for_change("broker/txn/shard.h", path)), everything, path)

    def test_committed_edited_moved_and_new_files_count(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        script = """git init -q -b main; git config user.name t; git config user.email t@localhost
            for name in same edited moved; do echo $name >$name; done; echo ignored >.gitignore
            git add .; git commit -qm base; git checkout -qb work --track main
            git mv moved 'new place'; git commit -qm move
            git checkout -q main; touch upstream; git add .; git commit -qm upstream; git checkout -q work
            echo more >>edited; touch new ignored"""
        subprocess.run(["sh", "-ec", script], cwd=root, check=True)
        self.assertEqual(changes.paths(root=root), ["edited", "moved", "new", "new place"])
        self.assertEqual(changes.paths("HEAD", root), ["edited", "new"])
        with self.assertRaisesRegex(ValueError, "name a commit with --since"):
            changes.paths("no-such-commit", root)


class Shards(unittest.TestCase):
    everything = stages.select(TABLE, ["all"])

    def test_each_job_runs_in_one_shard_with_its_builds(self):
        for count in (1, 3, 8):
            pieces = shards.split(self.everything, count)
            self.assertCountEqual([name for piece in pieces for name in jobs_of(piece)], jobs_of(self.everything))
            for piece in pieces:
                self.assertLessEqual({name for stage in piece for name in stage.needs}, {stage.name for stage in piece})

    def test_twenty_four_shards_take_at_most_45_minutes_each_by_the_recorded_durations(self):
        self.assertLessEqual(max(map(shards.estimate_s, shards.split(self.everything, 24))), 45 * 60)

    def test_recording_keeps_other_jobs_and_drops_deleted_ones(self):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "durations.txt")
        path.write_text("a kept 5 1\na deleted 5 1\na measured 5 1\n")
        durations.record({"a/measured": Duration(9.2, 3)}, {"a/kept", "a/measured"}, path)
        self.assertEqual(durations.load(path), {"a/kept": (5, 1), "a/measured": (9, 3)})


if __name__ == "__main__":
    unittest.main()
