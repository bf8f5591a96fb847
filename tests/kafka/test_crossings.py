"""Fixed cases of `cross` on Apache Kafka 4.4. See tests/faults/crossings.md."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "faults"))

from test_cross import CrossCase

TIER = "release"
CASES = ("two-stops:healthy:restart-sidecar:1", "drain:behind:crash-other:1")


class Kafka(CrossCase):
    command = (Path(__file__).with_name("cross"),)

    def test_a_few_cases(self):
        self.cross(len(CASES), *CASES)
