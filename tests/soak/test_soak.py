"""The soak as a test: for half a minute, or for as many as $STEPDOWN_SOAK_MINUTES says. $STEPDOWN_SEED repeats one."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

TIER = "release"
MINUTES = os.environ.get("STEPDOWN_SOAK_MINUTES", "0.2")


class Soak(unittest.TestCase):
    def test_a_cluster_lives_through_a_day(self):
        seed = ["--seed", os.environ["STEPDOWN_SEED"]] if "STEPDOWN_SEED" in os.environ else []
        command = [sys.executable, str(Path(__file__).with_name("soak")), "--minutes", MINUTES, *seed]
        r = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
        print(r.stdout, flush=True)
        self.assertEqual(r.returncode, 0, "what went wrong stands above")
        self.assertRegex(r.stdout, r"soak: minutes=\S+ acked=[1-9]\d* lost=0 leader_changes=[1-9]")


if __name__ == "__main__":
    unittest.main()
