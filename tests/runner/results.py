"""Counts passed, failed and skipped tests in the output of unittest, meson and the fuzzers."""

import json
import re
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path

SKIP_STATUS = 77


@dataclass
class Result:
    passed: int = 0
    failed: list[str] = field(default_factory=list)  # test names
    skipped: list[str] = field(default_factory=list)  # "test name (reason)"
    reused: list[str] = field(default_factory=list)  # what was taken from an earlier run

    def __add__(self, other):
        return Result(self.passed + other.passed, self.failed + other.failed, self.skipped + other.skipped,
                      self.reused + other.reused)

    def __str__(self):
        return f"{self.passed} passed, {len(self.failed)} failed"

    def checked(self, status):
        """A process that failed, or that ran no test, counts as a failure whatever it printed."""
        if not self.failed and status != 0:
            return self + Result(failed=[f"exit status {status}"])
        return Result(failed=["no tests ran"]) if self == Result() else self

    def without_skips(self, allowed=()):
        """Fails every skipped test whose name matches no pattern in @allowed."""
        kept = [skip for skip in self.skipped if any(fnmatchcase(skip.partition(" (")[0], name) for name in allowed)]
        rejected = [f"must not be skipped: {skip}" for skip in self.skipped if skip not in kept]
        return Result(self.passed, self.failed + rejected, kept, self.reused)


def allowed_skips():
    lines = Path(__file__).with_name("allowed_skips.txt").read_text().splitlines()
    return [name for line in lines if (name := line.partition("#")[0].strip())]


def from_status(status, output):
    if status == SKIP_STATUS:
        return Result(skipped=[output.strip().rpartition("\n")[2]])
    return Result(int(status == 0), reused=re.findall(r"^reused: (.+)$", output, re.M)).checked(status)


def from_unittest(status, output):
    """Reads the summary that run_unittest.py prints."""
    summaries = re.findall(r"^unittest result: (\{.*\})$", output, re.M)
    return (Result(**json.loads(summaries[-1])) if summaries else Result()).checked(status)


def from_fuzzers(status, output):
    ran = re.findall(r"^fuzz_\w+: \S+ inputs", output, re.M)
    failed = re.findall(r"^FAIL: (fuzz_.+)$", output, re.M)
    return Result(len(ran) - len(failed), failed).checked(status)


def from_meson_test(test):
    """A cmocka program counts once per test case, any other program once."""
    program, output = test["name"].rpartition(":")[2], test.get("stdout", "") + test.get("stderr", "")

    def cases(verdict):
        names = re.findall(rf"^\[ +{verdict} +\] (\w+)$", output, re.M)
        return [f"{program}: {name}" for name in dict.fromkeys(names)]

    reasons = {f"{program}: {name}": why for name, why in
               re.findall(r"^\[ RUN +\] (\w+)\n(?:(?!\[ RUN).*\n)*?skipped because (.+)$", output, re.M)}
    skipped = [f"{case} ({reasons[case]})" if case in reasons else case for case in cases("SKIPPED")]
    passed = sum(map(int, re.findall(r"^\[  PASSED  \] (\d+) test\(s\)", output, re.M)))
    if test["result"] == "SKIP":
        return Result(skipped=[f"{program} ({(output.strip() or 'no reason given').splitlines()[-1]})"])
    if test["result"] in ("OK", "EXPECTEDFAIL"):
        # meson sees only the exit status of a Python test, which is 0 after skips.
        unittest_skips = [f"{program} ({count})" for count in re.findall(r"^OK \(.*(skipped=\d+)", output, re.M)]
        named = [f"{program}: {name} ({why})" for name, why in
                 re.findall(r"^(\w+) \(.*\) \.\.\. skipped .(.*).$", output, re.M)]
        return Result(max(passed, 1), cases("FAILED"), skipped + (named or unittest_skips))
    return Result(passed, cases("FAILED") or [f"{program}: {test['result']}"], skipped)


def from_meson(status, json_log):
    return sum((from_meson_test(json.loads(line)) for line in json_log.splitlines()), Result()).checked(status)


def failed_programs(result):
    """The meson tests to repeat. Empty, which means all, if a failure belongs to none of them."""
    return parts_named(result, r"([\w/-]+): .*")


def failed_classes(result):
    """The same for a unittest file. The tests of a class share a cluster, so they are repeated together."""
    return parts_named(result, r"(?:\w+ \()?test_\w+\.(\w+)[.)].*")


def parts_named(result, pattern):
    matches = [re.fullmatch(pattern, name, re.S) for name in result.failed]
    return sorted({match[1] for match in matches}) if all(matches) else []
