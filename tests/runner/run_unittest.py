"""Runs one unittest file and prints a summary for results.py.

unittest's own totals cannot give the number of passed tests: they mix in subtests and class fixtures.
"""

import argparse
import importlib
import json
import os
import random
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class CountingResult(unittest.TextTestResult):
    passed = 0

    def addSuccess(self, test):
        super().addSuccess(test)
        self.passed += 1


def flatten(suite):
    for test in suite:
        yield from flatten(test) if isinstance(test, unittest.TestSuite) else [test]


def named(tests, names):
    """The tests that the names of classes or of Class.method denote. A stale name is an error."""
    found = []
    for name in names:
        matching = [test for test in tests if f"{test.id().partition('.')[2]}.".startswith(f"{name}.")]
        found += matching or sys.exit(f"run_unittest.py: no test is named {name}")
    return found


def note_opened_files():
    """Returns a set that collects the paths which this process opens from now on."""
    def note(event, arguments):
        if event == "open" and isinstance(arguments[0], (str, Path)):
            opened.add(os.path.abspath(arguments[0]))

    opened = set()
    sys.addaudithook(note)
    return opened


def print_read_files(opened):
    """For release_results.py. An import may have opened only the compiled file."""
    files = {*opened, *(getattr(module, "__file__", None) or "" for module in list(sys.modules.values()))}
    read = sorted(file.removeprefix(f"{ROOT}/") for file in files if file.startswith(f"{ROOT}/"))
    print("\nunittest read:", json.dumps(read))


def main(args):
    path = args.file.resolve()
    sys.path[:1] = [str(path.parent), str(ROOT / "tests/contracts")]
    sys.path.append(str(ROOT / "tests/support"))
    tiers = importlib.import_module("tiers")
    opened = note_opened_files() if os.environ.get("STEPDOWN_LIST_READS") else None
    if os.environ.get("STEPDOWN_FIXED_RANDOM"):
        random.seed(path.stem)
    tests = list(flatten(unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(path.stem))))
    chosen, left_out = named(tests, args.names) or tests, named(tests, args.without)
    left_out += [test for test in tests if args.tier and tiers.tier_of(path, test.id().partition(".")[2]) != args.tier]
    repeated = named(tests, args.only) or tests
    suite = unittest.TestSuite(test for test in tests if test in chosen and test in repeated and test not in left_out)
    result = unittest.TextTestRunner(verbosity=2, resultclass=CountingResult).run(suite)
    failed = [test for test, _ in result.failures + result.errors] + result.unexpectedSuccesses
    summary = {"passed": result.passed + len(result.expectedFailures), "failed": [test.id() for test in failed],
               "skipped": [f"{test.id()} ({reason})" for test, reason in result.skipped]}
    if opened is not None:
        print_read_files(opened)
    print("\nunittest result:", json.dumps(summary), flush=True)
    return int(bool(failed))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path)
    parser.add_argument("names", nargs="*", metavar="NAME", help="Class or Class.method (default: all)")
    parser.add_argument("--without", action="append", default=[], metavar="NAME", help="leave these tests out")
    parser.add_argument("--tier", help="run only the tests of this tier")
    parser.add_argument("--only", action="append", default=[], metavar="NAME", help="narrow the selection further")
    sys.exit(main(parser.parse_args()))
