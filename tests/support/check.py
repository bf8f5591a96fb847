"""Run every check of the tree and count what passed and what failed.

A check is a stage below: its output goes to build/check/STAGE.log, one line about it to the terminal, and the end of
the log is shown when it failed; what failed is named once more at the end. After the first build, tests of clusters, of
hosts and of single programs run side by side, as they wait more than they work; the other builds give way to them, and
fuzzing takes what is left. The last line is "N passed, N failed".
"""

import argparse
import json
import os
import re
import subprocess
import sys
import threading
import time
from pathlib import Path

import fuzzing

ROOT = Path(__file__).resolve().parent.parent.parent
LOGS = ROOT / "build" / "check"
SETUP = str(ROOT / "tests" / "support" / "setup")
PYTHON = "/usr/bin/python3"


SANITIZED = {
    "ASAN_OPTIONS": "detect_leaks=1:abort_on_error=1",
    "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
    # ZooKeeper's client forgets the completions that were waiting at its close (ZOOKEEPER-3868).
    "LSAN_OPTIONS": f"suppressions={ROOT}/tests/support/lsan.supp:print_suppressions=0",
    "TSAN_OPTIONS": f"suppressions={ROOT}/tests/support/tsan.supp:exitcode=66",
}
# More loops than a machine of two processors has by itself, where a sanitizer looks at what they do to each other.
SEVERAL_NET_LOOPS = {"STEPDOWN_NUM_NETWORK_THREADS": "3"}
# Its library's threads are none that ThreadSanitizer knows.
PLAIN_LOADGEN = {"STEPDOWN_LOADGEN": str(ROOT / "build" / "tests" / "support" / "loadgen")}
TEN_MINUTES = {"STEPDOWN_SOAK_MINUTES": "10"}
SANITIZED_SOAK = {**TEN_MINUTES, **SANITIZED, **SEVERAL_NET_LOOPS, **PLAIN_LOADGEN}


class Count:
    def __init__(self, passed=0, failed=0, skipped=0):
        self.passed, self.failed, self.skipped = passed, failed, skipped

    def __iadd__(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        return self

    def __str__(self):
        text = f"{self.passed} passed, {self.failed} failed"
        return text + (f", {self.skipped} skipped" if self.skipped else "")


def run(stage, command, env=None, timeout=1800):
    """Exit status of @command; its output is in the stage's log."""
    with open(LOGS / f"{stage}.log", "ab") as log:
        try:
            return subprocess.run(
                command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                cwd=ROOT,
                env={**os.environ, **(env or {})},
                timeout=timeout,
            ).returncode
        except subprocess.TimeoutExpired:
            log.write(f"\ncheck: ended after {timeout} s\n".encode())
            return 124


def log_of(stage):
    return (LOGS / f"{stage}.log").read_text(errors="replace")


def names_of_failures(output):
    """What failed, as unittest, cmocka and meson name it."""
    found = re.findall(r"^(?:FAIL|ERROR): (.+)$", output, re.M)
    found += re.findall(r"^\[  FAILED  \] (?!\d+ test)(?:.*: )?(\w+)$", output, re.M)
    found += re.findall(r"^ *\d+/\d+ (.+?) +(?:FAIL|TIMEOUT|ERROR)\b", output, re.M)
    return list(dict.fromkeys(found))


def status_as_count(status):
    return Count(1, 0) if status == 0 else Count(0, 1)


# A report names lines; what debuggers want besides takes a tenth of the compiler's time.
SANITIZED_OPTIONS = ["-Doptimization=1", "-Dc_args=-g1"]
# Tests run beside the later builds and are not to feel them.
GIVE_WAY = ["nice", "-n", "10"]


def builder(directory, *options, cc="gcc", give_way=()):
    def stage(name):
        return status_as_count(run(name, [*give_way, SETUP, "build", directory, *options], {"CC": cc}))

    return stage


def count_cmocka(output):
    passed = sum(int(n) for n in re.findall(r"^\[  PASSED  \] (\d+) test\(s\)", output, re.M))
    failed = sum(int(n) for n in re.findall(r"^\[  FAILED  \] (\d+) test\(s\)", output, re.M))
    skipped = sum(int(n) for n in re.findall(r"^\[  SKIPPED \] (\d+) test\(s\)", output, re.M))
    return Count(passed, failed, skipped)


def meson_tests(directory, *suites):
    """Unit tests, counted as cmocka counts them; a program that died counts as one failure."""

    def stage(name):
        command = ["meson", "test", "-C", directory, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier", "4"]
        for suite in suites:
            command += ["--suite", suite]
        results = ROOT / directory / "meson-logs" / "testlog.json"
        results.unlink(missing_ok=True)
        run(name, command, SANITIZED)
        total = Count()
        try:
            lines = results.read_text(encoding="utf-8").splitlines()
        except OSError:
            return Count(0, 1)
        for text in lines:
            test = json.loads(text)
            c = count_cmocka(test.get("stdout", "") + test.get("stderr", ""))
            if test["result"] == "SKIP":
                c = Count(0, 0, 1)
            elif test["result"] in ("OK", "EXPECTEDFAIL"):
                c.passed = max(c.passed, 1)
            else:
                c.failed = max(c.failed, 1)
            total += c
        return total

    return stage


def in_memory():
    """Where a cluster's files keep nobody waiting for a disk, if there is room: processes are killed, machines are not."""
    try:
        fs = os.statvfs("/dev/shm")
    except OSError:
        return {}
    return {"TMPDIR": "/dev/shm"} if fs.f_bavail * fs.f_frsize >= 2 << 30 and os.access("/dev/shm", os.W_OK) else {}


def python_tests(folder, build, pattern="test_*.py", env=None):
    """unittest files of @folder against the programs of @build."""

    def stage(name):
        status = run(
            name,
            [PYTHON, "-m", "unittest", "discover", "-v", "-s", f"tests/{folder}", "-p", pattern],
            {"STEPDOWN_BUILD": str(ROOT / build), "PYTHONPATH": str(ROOT / "tests" / "support"),
             "PYTHONDONTWRITEBYTECODE": "1", **(env or {})},
        )
        output = log_of(name)
        ran = re.findall(r"^Ran (\d+) tests? in", output, re.M)
        verdict = dict(re.findall(r"(failures|errors|skipped|expected failures|unexpected successes)=(\d+)", output))
        failed = int(verdict.get("failures", 0)) + int(verdict.get("errors", 0)) + int(verdict.get("unexpected successes", 0))
        skipped = int(verdict.get("skipped", 0))
        if not ran or (status != 0 and failed == 0):
            failed = max(failed, 1)
        for why in sorted(set(re.findall(r"skipped ['\"](.*)['\"]$", output, re.M))):
            print(f"{name:<15} skipped: {why}", flush=True)
        return Count(max(sum(map(int, ran)) - failed - skipped, 0), failed, skipped)

    return stage


def build_fuzzers(name):
    return status_as_count(run(name, [*GIVE_WAY, SETUP, "fuzz", fuzzing.BUILD.name]))


def fuzz(name):
    def say(text):
        with open(LOGS / f"{name}.log", "a", encoding="utf-8") as log:
            print(text, file=log)

    return Count(*fuzzing.fuzz_all(fuzzing.targets(), say))


STAGES = [
    ("build-gcc", "compile with gcc", builder("build", "-Doptimization=2")),
    # Before the other builds, for fuzzing takes longest.
    ("build-fuzz", "compile the fuzz targets", build_fuzzers),
    # gcc warns of other things with other optimization; those of the first build count.
    ("build-asan", "compile with ASan and UBSan",
     builder("build-asan", "-Db_sanitize=address,undefined", "-Dwerror=false", *SANITIZED_OPTIONS, give_way=GIVE_WAY)),
    ("build-tsan", "compile with clang and TSan",
     builder("build-tsan", "-Db_sanitize=thread", *SANITIZED_OPTIONS, cc="clang", give_way=GIVE_WAY)),
    ("lint", "lint, formats, units, scripts", meson_tests("build", "lint")),
    ("unit", "unit tests", meson_tests("build", "unit")),
    ("model", "the model of a partition, whole and without each guard", python_tests("model", "build")),
    ("unit-asan", "unit tests and fuzz corpora under ASan and UBSan", meson_tests("build-asan", "unit", "fuzz")),
    ("unit-tsan", "unit tests under TSan", meson_tests("build-tsan", "unit")),
    ("fuzz", "fuzz targets, 10 to 60 s of processor time each", fuzz),
    ("cluster", "clusters of real processes", python_tests("cluster", "build", env=in_memory())),
    (
        "cluster-asan",
        "a cluster under ASan and UBSan",
        python_tests("cluster", "build-asan", "test_basics.py", {**SANITIZED, **SEVERAL_NET_LOOPS}),
    ),
    ("systemd", "real systemd", python_tests("systemd", "build", env=in_memory())),
    ("kubernetes", "the manifests, and pods played by a runner", python_tests("kubernetes", "build", "test_[mp]*.py", in_memory())),
    ("kubernetes-real", "a real Kubernetes", python_tests("kubernetes", "build", "test_r*.py")),
    ("hostile", "floods of clients and foreign znodes", python_tests("hostile", "build", env=in_memory())),
    ("soak-short", "seconds of a cluster's life", python_tests("soak", "build", env=in_memory())),
    ("faults", "seeded schedules of operator faults", python_tests("faults", "build", env=in_memory())),
    ("upgrade", "a rolling upgrade from the last release", python_tests("upgrade", "build", env=in_memory())),
    (
        "cluster-tsan",
        "a cluster under TSan",
        python_tests("cluster", "build-tsan", "test_drain.py", {**SANITIZED, **SEVERAL_NET_LOOPS, **PLAIN_LOADGEN}),
    ),
    ("soak", "a day of a cluster in ten minutes", python_tests("soak", "build", env=TEN_MINUTES)),
    ("soak-asan", "the same under ASan and UBSan", python_tests("soak", "build-asan", env=SANITIZED_SOAK)),
    ("soak-tsan", "the same under TSan", python_tests("soak", "build-tsan", env=SANITIZED_SOAK)),
    ("peers", "Apache Kafka 3.9 in one cluster with ours", python_tests("peers", "build")),
]
# Run only when named: they need Apache Kafka's jars (tests/support/fetch_kafka) or Kubernetes' programs
# (tests/kubernetes/fetch_kubernetes), which cannot be had everywhere, or much time.
ON_REQUEST = {"peers", "kubernetes-real", "soak", "soak-asan", "soak-tsan"}

# What runs one after the other, beside the other lanes. Those that are not named here test single programs.
LANES = {
    "first": {"build-gcc"},  # nearly everything needs it
    "builds": {"build-asan", "build-tsan", "build-fuzz"},
    "clusters": {"cluster"},
    "hosts": {
        "systemd", "kubernetes", "kubernetes-real", "hostile", "peers", "soak-short", "soak", "soak-asan", "soak-tsan",
        "faults", "upgrade",
    },
    "fuzz": {"fuzz"},
    "last": {"cluster-tsan"},  # wants the machine for itself; fuzzing gives way to anything
}


def lane_of(name):
    return next((lane for lane, names in LANES.items() if name in names), "programs")


def build_of(name):
    """Where a stage's programs come from."""
    kind = name.rpartition("-")[2]
    return f"build-{kind}" if kind in ("asan", "tsan", "fuzz") else "build-gcc"


class Check:
    """What was counted so far, and the terminal, for those who run stages at the same time."""

    def __init__(self):
        self.total = Count()
        self.failures = []
        self.lock = threading.Lock()
        self.ending = False
        self.builds = {}  # of this run: when they have ended
        self.broken = set()

    def say(self, *lines):
        with self.lock:
            print("\n".join(lines), flush=True)

    def is_built(self, name):
        """Waits for the build that the stage needs; False when it has failed."""
        build = "build-gcc" if name in self.builds else build_of(name)
        if build in self.builds and build != name:
            self.builds[build].wait()
        return build not in self.broken

    def end_build(self, name, good):
        if name in self.builds and not self.builds[name].is_set():
            if not good:
                self.broken.add(name)
            self.builds[name].set()

    def run(self, stages):
        """One after the other."""
        for name, title, stage in stages:
            if not self.is_built(name) or self.ending:
                self.end_build(name, False)
                continue
            (LOGS / f"{name}.log").write_bytes(b"")
            self.say(f"{name:<15} {title} …")
            start = time.monotonic()
            c = stage(name)
            lines = [f"{name:<15} {c} in {time.monotonic() - start:.0f} s"]
            if c.failed:
                lines += ["    " + text for text in log_of(name).splitlines()[-80:]]
            self.say(*lines)
            with self.lock:
                self.total += c
                if c.failed:
                    self.failures += [f"failed: {name}: {what}" for what in names_of_failures(log_of(name)) or ["see above"]]
            self.end_build(name, not c.failed)

    def run_beside(self, stages):
        try:
            self.run(stages)
        except Exception as e:  # a stage that cannot even be counted has failed
            self.say(f"check: {type(e).__name__}: {e}")
            with self.lock:
                self.total += Count(0, 1)
        finally:
            for name, _, _ in stages:  # nobody waits for what will not come
                self.end_build(name, False)

    def run_all(self, stages):
        self.builds = {name: threading.Event() for name, _, _ in stages if name.startswith("build")}
        lanes = {lane: [s for s in stages if lane_of(s[0]) == lane] for lane in [*LANES, "programs"]}
        self.run_beside(lanes.pop("first"))
        last, fuzzers = lanes.pop("last"), threading.Thread(target=self.run_beside, args=(lanes.pop("fuzz"),))
        threads = [threading.Thread(target=self.run_beside, args=(lane,)) for lane in lanes.values()]
        for t in [*threads, fuzzers]:
            t.start()
        try:
            for t in threads:
                t.join()
            self.run_beside(last)
            fuzzers.join()
        except KeyboardInterrupt:  # what runs has got the signal, too
            self.ending = True
            raise


def main():
    p = argparse.ArgumentParser(prog="./check", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("stage", nargs="*", help="only these stages: " + ", ".join(s[0] for s in STAGES))
    o = p.parse_args()
    unknown = set(o.stage) - {s[0] for s in STAGES}
    if unknown:
        p.error("no such stage: " + ", ".join(sorted(unknown)))
    LOGS.mkdir(parents=True, exist_ok=True)
    check = Check()
    check.run_all([s for s in STAGES if (s[0] in o.stage if o.stage else s[0] not in ON_REQUEST)])
    total = check.total
    print(*check.failures, total, sep="\n")
    return 1 if total.failed or not total.passed + total.skipped else 0


sys.exit(main())
