"""The commands of docs/quickstart.md, and a check of what they print."""

import re

from cluster import ROOT

PAGE = (ROOT / "docs/quickstart.md").read_text(encoding="utf-8")


def commands():
    return "".join(re.findall(r"(?ms)^```sh\n(.*?)^```", PAGE))


def check_output(case, out):
    """Times and the choice of the controller vary, so it compares the lines that do not."""
    for line in ("The cluster is running at 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094\n", "\n1000\n",
                 "Drained: no leader partition remains", "6 partitions, 6 under-replicated, 0 offline",
                 "broker 1: not now; waiting helps", "exit status 75", "complete: 3 brokers"):
        case.assertIn(line, PAGE)
        case.assertIn(line, out)
