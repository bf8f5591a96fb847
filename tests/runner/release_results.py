"""The results that ./check --release keeps, so that it resumes and repeats only the jobs whose inputs have changed.

Every job depends on the installed packages and on the tree, apart from its optional files: the prose, the test files
and the benchmarks. A unittest job also depends on the optional files that its process has opened, unless its stage
reads them through other programs. Any other job depends on all of them.
"""

import functools
import json
import re
import subprocess
from collections.abc import Callable
from dataclasses import asdict, replace
from fnmatch import fnmatchcase
from pathlib import Path

import jobs
import result_cache
from durations import Duration
from results import Result

OPTIONAL = ("*.md", "docs/plots/*", "tests/*/test_*.py", "tests/bench/*", "tests/runner/durations.txt")
NOT_RUN = Duration(0, 0)


def is_optional(name: str) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in OPTIONAL)


@functools.cache
def installed_packages() -> str:
    return subprocess.run("dpkg-query --show", shell=True, capture_output=True, text=True, check=False).stdout


def fingerprints(root: Path) -> dict[str, str]:
    """Of every file that git does not ignore."""
    command = ["git", "-C", str(root), "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    paths = {name: root / name for name in sorted(subprocess.check_output(command, text=True).split("\0"))}
    return {name: result_cache.digest([path, str(path.stat().st_mode & 0o100)])
            for name, path in paths.items() if path.is_file()}


class ReleaseResults:
    def __init__(self, root: Path) -> None:
        self.root, self.files = root, fingerprints(root)
        self.repeated: list[str] = []  # jobs that have both failed and passed with their present inputs

    def entry_path(self, job: jobs.Job) -> Path:
        words = [job.name, *job.command, *(f"{name}={value}" for name, value in job.env.items())]
        files = [name + value for name, value in self.files.items() if job.reads_all or not is_optional(name)]
        key = result_cache.digest([*(word.replace(str(self.root), "") for word in words), *files, installed_packages()])
        return result_cache.directory() / f"release-{key}"

    def attempts(self, path: Path) -> list[dict]:
        """The earlier runs of a job that saw the same optional files."""
        try:
            path.touch()
            stored = [json.loads(line) for line in path.read_text().splitlines()]
        except (OSError, ValueError):  # there is no cache yet, or a write was interrupted
            return []
        return [run for run in stored if all(self.files.get(name) == value for name, value in run["read"].items())]

    def store(self, path: Path, result: Result, log: str) -> None:
        lists = re.findall(r"^unittest read: (\[.*\])$", log, re.M)
        # A job that crashed has listed nothing, so any change may have fixed it.
        names = json.loads(lists[-1]) if lists else list(self.files) if result.failed else []
        run = {"result": asdict(result), "read": {name: self.files.get(name) for name in names if is_optional(name)}}
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(path, "a", encoding="utf-8") as entry:
            print(json.dumps(run), file=entry)

    def run(self, name: str, job: jobs.Job, log_path: Path,
            judge_skips: Callable[[Result], Result]) -> tuple[Result, Duration]:
        """Like jobs.run(), but takes the result of an earlier pass."""
        path = self.entry_path(job)
        earlier = [Result(**run["result"]) for run in self.attempts(path)]
        passes = [result for result in earlier if not result.failed]
        if passes:
            log_path.write_text("check: not run, because it passed with the same inputs\n")
            result, duration = replace(passes[0], reused=["its inputs have not changed since it passed"]), NOT_RUN
        else:
            listing = replace(job, env=job.env | {"STEPDOWN_LIST_READS": "1"})
            result, duration = jobs.run_or_reuse(listing, log_path, reuse=True)
            result, log = judge_skips(result), log_path.read_text(errors="replace")
            # Neither Ctrl-C nor a tree that was edited meanwhile says anything about these inputs.
            if jobs.INTERRUPTED not in log and fingerprints(self.root) == self.files:
                self.store(path, result, log)
        if not result.failed and (failures := [test for run in earlier for test in run.failed]):
            self.repeated.append(f"repeated: {name} passed, but has failed with the same inputs: {', '.join(failures)}")
        return result, duration
