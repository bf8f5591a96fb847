"""Install the test dependencies, build Stepdown and run its tests.

  ./check           the unit tests, and one real drain each in plain processes and under systemd
  ./check ci        also lint, models, sanitizers, an upgrade and every end-to-end area, with fixed seeds
  ./check changed   the tests of the files that differ from the upstream branch
  ./check --failed  what failed in the last run
  ./check quick     fast lint, fast unit tests and one cluster
  ./check --release also TSan, random faults, and the main Kafka, Kubernetes and package tests
  ./check --all     also the monthly tests: fuzzing, a soak, other systems, and every Kafka and Kubernetes test
  ./check STAGE...  only these stages and the builds they need; STAGE/JOB runs one job

Results of clang-tidy, the models and the simulators are reused while their inputs stay the same, except with --all.
--release keeps every result in that way, so repeat it to resume. It names each job that failed before it passed.
With --release or CI=true, a skipped test fails unless tests/runner/allowed_skips.txt names it.
Logs are in build/check/STAGE/, and each starts with the command that repeats it.
The last line of output is "N passed, N failed". The exit status is 1 if a test failed.
"""

import argparse
import collections
import json
import os
import re
import shutil
import subprocess
import sys
import time
from dataclasses import asdict, replace

import changes
import durations
import jobs
import result_cache
import shards
import stages
from release_results import ReleaseResults
from results import Result, allowed_skips
from stages import Phase

LOGS = jobs.ROOT / "build/check"
LAST_RUN = "last-run.json"
NEED_ALL_PACKAGES = ("build-kubernetes", "build-images", "fetch-clients", "build-packages", "build-portable",
                     "fetch-applications", "fetch-debian", "newcomer")


class Run:
    """Runs stages phase by phase and reports their results."""

    def __init__(self, logs, slots, reuse=True, allowed=None, kept=None):
        """@allowed: patterns of the only tests that may be skipped; None allows all. @kept: ReleaseResults."""
        self.logs, self.slots, self.reuse, self.allowed, self.kept = logs, slots, reuse, allowed, kept
        self.results = collections.defaultdict(Result)  # by stage name
        self.failures, self.reused = [], []
        self.durations = {}  # by STAGE/JOB
        self.complete = set()  # jobs that ran in full and passed
        self.to_repeat = []  # names for stages.select()
        self.began = time.monotonic()
        self.finished = set()  # STAGE/JOB of what a run that extends this one must not count again

    def save(self):
        self.logs.mkdir(parents=True, exist_ok=True)
        (self.logs / LAST_RUN).write_text(json.dumps({
            "all": not self.reuse, "failed": self.to_repeat, "failures": self.failures,
            "finished": sorted(self.finished), "results": {name: asdict(r) for name, r in self.results.items()}}))

    def extend_last_run(self, selected):
        """Takes over the results of the last run, if there is one. Returns what remains of @selected."""
        path = self.logs / LAST_RUN
        saved = json.loads(path.read_text()) if path.exists() else {}
        if "finished" not in saved:
            return selected
        self.to_repeat, self.failures, self.finished = saved["failed"], saved["failures"], set(saved["finished"])
        self.results.update({name: Result(**result) for name, result in saved["results"].items()})
        remaining = []
        for stage in selected:
            left = [job for job in stage.jobs if f"{stage.name}/{job.name}" not in self.finished]
            if left or stage.name not in self.results:
                remaining.append(replace(stage, jobs=left))
        return remaining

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
            lines = log.read_text(errors="replace").splitlines()
            tail = [line for line in lines if not re.match(r" *\d+/\d+ .* OK +[\d.]+s|unittest read:", line)][-60:]
            self.say("\n    ".join([f"{stage.name} failed{where}:", *tail]))

    def repeat_later(self, stage, job, parts=()):
        name = f"{stage.name}/{job.name}"
        self.to_repeat += [f"{name}:{part}" for part in parts or job.only] or [name]

    def start(self, stage):
        """Returns the jobs to run. A stage that cannot run counts as one failure."""
        if stage.name not in self.results:  # otherwise the logs are those of the run that this one extends
            shutil.rmtree(self.logs / stage.name, ignore_errors=True)
        (self.logs / stage.name).mkdir(parents=True, exist_ok=True)
        self.finished |= {f"{stage.name}/{job.name}" for job in stage.jobs if not job.only}
        if broken := [name for name in stage.needs if self.results[name].failed]:
            self.record(stage, Result(failed=[f"not run because {broken[0]} failed"]))
            for job in stage.jobs:
                self.repeat_later(stage, job)
            return []
        if not stage.jobs:
            self.record(stage, Result(failed=["no test files found"]))
            self.to_repeat.append(stage.name)
        return stage.jobs

    def without_skips(self, stage, result):
        if not stage.may_skip:
            return result.without_skips()
        return result if self.allowed is None else result.without_skips(self.allowed)

    def finish(self, stage, job, result, duration):
        name, result = f"{stage.name}/{job.name}", self.without_skips(stage, result)
        self.record(stage, result, self.log(stage, job))
        self.reused += [f"reused: {name}: {what}" for what in result.reused]
        self.durations[name] = duration
        if result.failed:
            self.repeat_later(stage, job, job.parts.failed(result) if job.parts else ())
        elif not (result.reused or result.skipped or job.only):
            self.complete.add(name)

    def run_phase(self, phase, members):
        def work(job):
            stage = pending[job]
            # Another job needs the files that a build makes, and not its result.
            if self.kept and phase is not Phase.BUILD and not job.only:
                return self.kept.run(f"{stage.name}/{job.name}", job, self.log(stage, job),
                                     lambda result: self.without_skips(stage, result))
            return jobs.run_or_reuse(job, self.log(stage, job), self.reuse)

        self.say(f"{phase.value}: {', '.join(stage.name for stage in members)}")
        pending = {job: stage for stage in members for job in self.start(stage)}
        for job, (result, duration) in jobs.run_pool(pending, 1 if phase is Phase.ALONE else self.slots, work):
            stage = pending.pop(job)
            self.finish(stage, job, result, duration)
            if stage not in pending.values():
                self.say(f"  {stage.name:<16} {self.results[stage.name]}")

    def print_slowest(self):
        self.say(f"the slowest jobs; all jobs used {sum(d.cpu_s for d in self.durations.values()):.0f} s of CPU:")
        for name, duration in sorted(self.durations.items(), key=lambda item: -item[1].wall_s)[:10]:
            print(f"{duration.wall_s:7.0f} s {duration.cpu_s:5.0f} s of CPU  {name}")

    def run(self, selected):
        """Returns the exit status."""
        for phase in Phase:
            if members := [stage for stage in selected if stage.phase is phase]:
                self.run_phase(phase, members)
        self.save()
        self.print_slowest()
        skips = [f"skipped: {name}: {skip}" for name, result in self.results.items() for skip in result.skipped]
        skips += [f"{len(skips)} skipped"] if skips else []
        repeated = self.kept.repeated if self.kept else []
        print(*self.reused, *skips, *repeated, *self.failures, sum(self.results.values(), Result()), sep="\n")
        return int(bool(self.failures))


def last_run(logs):
    """Returns the names of what failed, and whether the run had --all."""
    try:
        saved = json.loads((logs / LAST_RUN).read_text())
    except FileNotFoundError:
        raise ValueError("--failed needs an earlier run that finished; run ./check first") from None
    return saved["failed"], saved["all"]


def shard_number(text):
    match = re.fullmatch(r"([0-9]{1,2})/([0-9]{1,2})", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not I/N with 1 <= I <= N <= 99, such as 1/8")
    return int(match[1]), int(match[2])


def make_parser():
    p = argparse.ArgumentParser(prog="./check", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    p.add_argument("names", nargs="*", metavar="STAGE", help="a stage from --list, STAGE/JOB, quick, ci or changed")
    p.add_argument("--release", action="store_true", help="run what a release must pass, in at most 150 minutes")
    p.add_argument("--all", action="store_true", help="run everything, with random seeds; --dry-run shows how long")
    p.add_argument("--shard", type=shard_number, metavar="I/N", help="run only the I-th of N parts")
    p.add_argument("--failed", action="store_true", help="repeat what failed in the last run")
    p.add_argument("--extend", action="store_true", help="skip the jobs of the last run, and count its results")
    p.add_argument("--since", metavar="COMMIT", help="what `changed` compares with (default: the upstream branch)")
    p.add_argument("--list", action="store_true", help="list the stages and the modes that include them")
    p.add_argument("--dry-run", action="store_true", help="print the selected jobs instead of running them")
    p.add_argument("--record", action="store_true", help="write the jobs' durations to tests/runner/durations.txt")
    # End-to-end tests mostly wait, so the pool is larger than the number of CPUs.
    p.add_argument("--jobs", type=int, default=min(len(os.sched_getaffinity(0)) + 4, 8), metavar="N",
                   help="run up to N test files concurrently (default: %(default)s)")
    return p


def choose(args):
    """Returns the stages to run, and whether this is a run of --all. Raises ValueError for a usage error."""
    if args.jobs < 1:
        raise ValueError("--jobs must be at least 1")
    if args.since and "changed" not in args.names:
        raise ValueError("--since applies only to ./check changed")
    if args.failed and (args.names or args.all or args.release or args.shard or args.extend):
        raise ValueError("--failed repeats the last run's selection; omit the stages and the options that select")
    if args.release and (args.all or args.extend):
        raise ValueError("--release keeps its own results; omit --all and --extend")
    names = [*args.names, "all"] if args.all else args.names or ["release" if args.release else "default"]
    names, everything = last_run(LOGS) if args.failed else (names, "all" in names)
    table = stages.table(random_seeds=everything)
    if "changed" in names:
        names = [name for name in names if name != "changed"] + changes.select(table, changes.paths(args.since))
    selected = stages.select(table, names)
    if args.shard:
        selected = shards.split(selected, args.shard[1])[args.shard[0] - 1]
    return selected, everything


def list_stages(table):
    for stage in table:
        modes = [mode for mode in stages.MODES if stage.name in [s.name for s in stages.select(table, [mode])]]
        print(f"{stage.name:<17} {','.join(modes):<29} {stage.title}")


def list_jobs(selected):
    for stage in selected:
        for job in stage.jobs:
            print(f"{stage.name}/{job.name}", *job.only)
    print(f"about {shards.estimate_s(selected) / 60:.0f} minutes on two cores, for whole jobs and empty caches")


def package_set(selected):
    def names(table):
        return {(stage.name, job.name) for stage in table for job in stage.jobs}

    if any(stage.name in NEED_ALL_PACKAGES for stage in selected):
        return "all"
    return "readme" if names(selected) <= names(stages.select(stages.table(), ["default"])) else "check"


def lacks_python(selected):
    """Debian's own Python has the libraries for plain ./check, and for nothing else."""
    return sys.prefix == sys.base_prefix and package_set(selected) != "readme"


def request_sudo(selected):
    """A job cannot prompt for the password, so sudo must remember it from here."""
    if (os.geteuid() != 0 and sys.stdin.isatty() and shutil.which("sudo")
            and any(stage.name == "drains" for stage in selected)):
        subprocess.call(["sudo", "--prompt=check: the drain under systemd needs sudo; password for %p: ", "true"])


def main():
    parser = make_parser()
    args = parser.parse_intermixed_args()
    if args.list:
        return list_stages(stages.table())
    try:
        selected, everything = choose(args)
    except ValueError as error:
        parser.error(str(error))
    if args.dry_run:
        return list_jobs(selected)
    if not selected:
        print("check: nothing to run", Result(), sep="\n")
        return 0
    if lacks_python(selected):
        version = (jobs.ROOT / ".python-version").read_text().strip()
        print(f"failed: these stages need Python {version}: install python{version} or micromamba",
              Result(failed=["python"]), sep="\n")
        return 1
    if subprocess.call([stages.SETUP, "packages", package_set(selected)], cwd=jobs.ROOT) != 0:
        print("failed: cannot install the Debian packages", Result(failed=["packages"]), sep="\n")
        return 1
    request_sudo(selected)
    result_cache.prune()
    is_strict = args.release or os.environ.get("CI") == "true"
    run = Run(LOGS, args.jobs, not everything, allowed_skips() if is_strict else None,
              ReleaseResults(jobs.ROOT) if args.release else None)
    status = run.run(run.extend_last_run(selected) if args.extend else selected)
    if args.record:
        existing = {f"{stage.name}/{job.name}" for stage in stages.table() for job in stage.jobs}
        durations.record({name: run.durations[name] for name in run.complete}, existing)
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print(jobs.INTERRUPTED, file=sys.stderr)
        sys.exit(130)
