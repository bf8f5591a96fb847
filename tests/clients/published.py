"""Compares the outcomes of a client's own suite with what docs/compatibility.md and expected_failures.txt state."""

import collections
import re
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROWS = {"librdkafka-classic": "librdkafka [^|]* classic", "librdkafka-consumer": "librdkafka [^|]* consumer",
        "kafka-go": "kafka-go", "kafka-python": "kafka-python"}


def counts(suite):
    text = (HERE.parents[1] / "docs/compatibility.md").read_text()
    row = re.search(rf"^\| {ROWS[suite]} [^|]*\| (\d+) \| (\d+) \| (\d+) \|", text, re.M)
    return dict(zip(("passed", "failed", "skipped"), map(int, row.groups()), strict=True))


def expected_failures(suite):
    """Returns the tests that must fail, and those that may."""
    always, sometimes = set(), set()
    for line in (HERE / "expected_failures.txt").read_text().splitlines():
        row, _, reason = line.partition("#")
        if row and suite.startswith(row.split()[0]):
            (sometimes if reason.startswith(" sometimes:") else always).update(row.split()[1:])
    return always, sometimes


def differences(suite, outcomes):
    """@outcomes: passed, failed, skipped or "lost a race" for each test. A tolerated race counts as passed."""
    always, sometimes = expected_failures(suite)
    failed = {name for name, outcome in outcomes.items() if outcome == "failed"} - sometimes
    skipped = collections.Counter(outcomes.values())["skipped"]
    seen = {"passed": len(outcomes) - len(failed) - skipped, "failed": len(failed), "skipped": skipped}
    found = [f"{name} failed" for name in sorted(failed - always)]
    found += [f"{name} did not fail: remove it from expected_failures.txt" for name in sorted(always - failed)]
    if seen != counts(suite):
        found.append(f"the counts are {seen}, but docs/compatibility.md states {counts(suite)}")
    return found
