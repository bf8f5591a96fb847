#!/usr/bin/env python3
"""tests/past-bugs.md, the tests that it names and tests/excluded-bugs.md agree.

Each row is one of the ways in which Kafka went wrong. Each issue in it is named by a test of that row, in its comment
or its body, or has a reason among those that cannot happen, whose function exists. A comment's "KAFKA-1, 2" names two.
"""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
PAGE = ROOT / "tests" / "past-bugs.md"
ROWS = 94
ISSUE = r"KAFKA-\d+|linkedin/kafka#\d+"
CODE = re.compile(r"`([\w./-]+\.(?:c|py))`((?: `\w+`)+)")


def issues(text):
    several = re.sub(r"(?<=\d)(, | and )(?=\d)", r"\1KAFKA-", text)
    return set(re.findall(ISSUE, several))


def function(path, name):
    """The text of a function and of the comment above it; None: there is none."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".py":
        m = re.search(rf"((?:^ *#.*\n)*)^( *)def {name}\(.*?(?=^\2(?:def|class|#|@)|^\S|\Z)", text, re.M | re.S)
    else:
        m = re.search(rf"(?:^/\*(?:(?!\*/).)*\*/\n)?^\w[^;{{}}]*\b{name}\([^;{{}}]*\)\n\{{.*?^\}}", text, re.M | re.S)
    return m[0] if m else None


def named(text, where, findings):
    """All that the functions named in @text say."""
    said = []
    for path, names in CODE.findall(text):
        for name in re.findall(r"\w+", names):
            body = function(ROOT / path, name) if (ROOT / path).exists() else None
            if body is None:
                findings.append(f"{where}: there is no {name} in {path}")
            said.append(body or "")
    return "\n".join(said)


def reasons(findings):
    """Issues that cannot happen."""
    found = set()
    path = ROOT / "tests" / "excluded-bugs.md"
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if re.match(rf"\| (?:{ISSUE})", line):
            found |= issues(line)
            if not named(line, f"{path.name}:{number}", findings):
                findings.append(f"{path.name}:{number}: no code is named")
    return found


def main():
    findings, numbers, left = [], [], reasons([])
    impossible = reasons(findings)
    for line in PAGE.read_text(encoding="utf-8").splitlines():
        row = re.match(r"\| (\d+) \| (.*?) \| (.*?) \| (.*) \|$", line)
        if not row:
            continue
        numbers.append(int(row[1]))
        where = f"{PAGE.name}, row {row[1]}"
        tested = issues(named(row[4], where, findings))
        for issue in sorted(issues(row[2])):
            left.discard(issue)
            if issue not in tested and issue not in impossible:
                findings.append(f"{where}: none of its tests names {issue}, nor is there a reason why it cannot happen")
    if numbers != list(range(1, ROWS + 1)):
        findings.append(f"{PAGE.name}: rows 1 to {ROWS} are not all there, in order")
    findings += [f"{issue} cannot happen, and {PAGE.name} does not list it" for issue in sorted(left)]
    print("\n".join(findings + [f"past bugs: {len(numbers)} rows, {len(findings)} findings"]))
    return 1 if findings else 0


sys.exit(main())
