"""Counts passed, failed and skipped tests in the output of unittest, meson and the fuzzers."""

import json
import re
from dataclasses import dataclass, field

SKIP_STATUS = 77


@dataclass
class Result:
    passed: int = 0
    failed: list[str] = field(default_factory=list)  # test names
    skipped: list[str] = field(default_factory=list)  # reasons

    def __add__(self, other):
        return Result(self.passed + other.passed, self.failed + other.failed, self.skipped + other.skipped)

    def __str__(self):
        return f"{self.passed} passed, {len(self.failed)} failed"

    def checked(self, status):
        """A process that failed, or that ran no test, counts as a failure whatever it printed."""
        if not self.failed and status != 0:
            return self + Result(failed=[f"exit status {status}"])
        return Result(failed=["no tests ran"]) if self == Result() else self

    def without_skips(self):
        return Result(self.passed, self.failed + [f"must not be skipped: {reason}" for reason in self.skipped])


def from_status(status, output):
    if status == SKIP_STATUS:
        return Result(skipped=[output.strip().rpartition("\n")[2]])
    return Result(int(status == 0)).checked(status)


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
    output = test.get("stdout", "") + test.get("stderr", "")

    def cases(verdict):
        names = re.findall(rf"^\[ +{verdict} +\] (\w+)$", output, re.M)
        return [f"{test['name']}: {name}" for name in dict.fromkeys(names)]

    passed = sum(map(int, re.findall(r"^\[  PASSED  \] (\d+) test\(s\)", output, re.M)))
    if test["result"] == "SKIP":
        return from_status(SKIP_STATUS, output or test["name"])
    if test["result"] in ("OK", "EXPECTEDFAIL"):
        return Result(max(passed, 1), cases("FAILED"), cases("SKIPPED"))
    return Result(passed, cases("FAILED") or [f"{test['name']}: {test['result']}"], cases("SKIPPED"))


def from_meson(status, json_log):
    return sum((from_meson_test(json.loads(line)) for line in json_log.splitlines()), Result()).checked(status)
