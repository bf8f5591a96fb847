"""Runs one unittest file and prints a summary for results.py: run_unittest.py FILE

unittest's own totals cannot give the number of passed tests: they mix in subtests and class fixtures.
"""

import json
import os
import random
import sys
import unittest
from pathlib import Path


class CountingResult(unittest.TextTestResult):
    passed = 0

    def addSuccess(self, test):
        super().addSuccess(test)
        self.passed += 1


def main(path):
    sys.path[0] = str(path.parent)
    if os.environ.get("STEPDOWN_FIXED_RANDOM"):
        random.seed(path.stem)
    suite = unittest.defaultTestLoader.loadTestsFromName(path.stem)
    result = unittest.TextTestRunner(verbosity=2, resultclass=CountingResult).run(suite)
    failed = [test for test, _ in result.failures + result.errors] + result.unexpectedSuccesses
    summary = {"passed": result.passed + len(result.expectedFailures), "failed": [test.id() for test in failed],
               "skipped": [reason for _, reason in result.skipped]}
    print("\nunittest result:", json.dumps(summary), flush=True)
    return int(bool(failed))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve()))
