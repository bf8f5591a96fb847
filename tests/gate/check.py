"""Install the test dependencies, build Stepdown and run its tests.

  ./check           what CI runs: lint, unit tests and every end-to-end area, with fixed seeds
  ./check quick     the inner loop: fast lint, fast unit tests and one cluster
  ./check --all     also TSan, fuzzing, soaks, random faults, every Kafka test and real Kubernetes
  ./check STAGE...  only these stages and the builds they need

Logs are in build/check/STAGE/, and each starts with the command that repeats it.
The last line of output is "N passed, N failed". The exit status is 1 if a test failed.
"""

import argparse
import collections
import os
import shutil
import subprocess
import sys
import time

import jobs
import stages
from results import Result
from stages import Phase


class Run:
    """Runs stages phase by phase and reports their results."""

    def __init__(self, logs, slots):
        self.logs, self.slots = logs, slots
        self.results = collections.defaultdict(Result)  # by stage name
        self.failures = []
        self.began = time.monotonic()

    def say(self, text):
        minutes, seconds = divmod(int(time.monotonic() - self.began), 60)
        print(f"[{minutes:2}:{seconds:02}] {text}", flush=True)

    def log(self, stage, job):
        return self.logs / stage.name / f"{job.name}.log"

    def record(self, stage, result, log=None):
        self.results[stage.name] += result
        where = f" (log: {os.path.relpath(log)})" if log else ""
        self.failures += [f"failed: {stage.name}: {name}{where}" for name in result.failed]
        if result.failed and log:
            tail = log.read_text(errors="replace").splitlines()[-60:]
            self.say("\n    ".join([f"{stage.name} failed{where}:", *tail]))

    def start(self, stage):
        """Returns the jobs to run. A stage that cannot run counts as one failure."""
        shutil.rmtree(self.logs / stage.name, ignore_errors=True)
        (self.logs / stage.name).mkdir(parents=True)
        if broken := [name for name in stage.needs if self.results[name].failed]:
            self.record(stage, Result(failed=[f"not run because {broken[0]} failed"]))
            return []
        if not stage.jobs:
            self.record(stage, Result(failed=["no test files found"]))
        return stage.jobs

    def run_phase(self, phase, members):
        self.say(f"{phase.value}: {', '.join(stage.name for stage in members)}")
        pending = {job: stage for stage in members for job in self.start(stage)}
        slots = 1 if phase is Phase.ALONE else self.slots
        for job, result in jobs.run_pool(pending, slots, lambda job: jobs.run(job, self.log(pending[job], job))):
            stage = pending.pop(job)
            self.record(stage, result if stage.may_skip else result.without_skips(), self.log(stage, job))
            if stage not in pending.values():
                self.say(f"  {stage.name:<16} {self.results[stage.name]}")

    def run(self, selected):
        """Returns the exit status."""
        for phase in Phase:
            if members := [stage for stage in selected if stage.phase is phase]:
                self.run_phase(phase, members)
        for name, result in self.results.items():
            for reason, count in collections.Counter(result.skipped).items():
                print(f"skipped: {name}: {reason} ({count})")
        print(*self.failures, sum(self.results.values(), Result()), sep="\n")
        return int(bool(self.failures))


def list_stages(table):
    for stage in table:
        modes = [mode for mode in stages.MODES if stage in stages.select(table, [mode])]
        print(f"{stage.name:<17} {','.join(modes):<18} {stage.title}")


def main():
    p = argparse.ArgumentParser(prog="./check", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    p.add_argument("names", nargs="*", metavar="STAGE", help="a stage from --list, or quick")
    p.add_argument("--all", action="store_true", help="run everything, with random seeds; takes about two hours")
    p.add_argument("--list", action="store_true", help="list the stages and the modes that include them")
    # End-to-end tests mostly wait, so the pool is larger than the number of CPUs.
    p.add_argument("--jobs", type=int, default=min(len(os.sched_getaffinity(0)) + 3, 8), metavar="N",
                   help="run up to N test files concurrently (default: %(default)s)")
    args = p.parse_intermixed_args()
    if args.jobs < 1:
        p.error("--jobs must be at least 1")
    names = [*args.names, "all"] if args.all else args.names or ["default"]
    table = stages.table(random_seeds="all" in names)
    if args.list:
        list_stages(table)
        return 0
    try:
        selected = stages.select(table, names)
    except ValueError as error:
        p.error(str(error))
    need_all = ("fetch-kubernetes", "build-images", "fetch-clients", "build-packages")
    packages = "all" if any(stage.name in need_all for stage in selected) else "check"
    if subprocess.call([stages.SETUP, "packages", packages], cwd=jobs.ROOT) != 0:
        print("failed: cannot install the Debian packages", Result(failed=["packages"]), sep="\n")
        return 1
    return Run(jobs.ROOT / "build/check", args.jobs).run(selected)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("check: interrupted", file=sys.stderr)
        sys.exit(130)
