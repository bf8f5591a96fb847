"""Fixed schedules of --pauses, and proof that its judges detect what they should."""

import subprocess
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "soak"))

import cluster as c
import network
from harness import ClusterCase
from pause_judges import AttributedAcks, Settings

# Such steps can lose records; the second and third only with some placements of the leaders.
SEEDS = {
    897: "stop_by_hook part=zookeeper-follower of=leader seconds=8",
    444: "restart_and_return part=zookeeper-follower of=leader seconds=8",
    300: "elect_preferred part=zookeeper-link of=leader seconds=8",
    2141: "shut_down part=disk of=successor seconds=2",
}


class FixedSchedules(unittest.TestCase):
    def test_a_pause_costs_no_record_and_no_setting(self):
        if why := network.unavailable():
            self.skipTest(why)
        command = [c.ROOT / "tests/faults/run", "--pauses", "--jobs=2", "--steps=1", *map(str, SEEDS)]
        r = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
        print(r.stdout, flush=True)
        self.assertEqual(r.returncode, 0, "the failed schedules are listed above")
        self.assertRegex(r.stdout, r"acked=[1-9]\d* lost=0 unverified=0 .* settings=[1-9]")
        for step in SEEDS.values():
            self.assertIn(step, r.stdout, "find a seed for it with tests/faults/run --list")


class Judges(ClusterCase):
    sidecars = False

    def test_a_record_that_cannot_be_read_back_is_detected(self):
        acks = AttributedAcks(self.cluster)
        self.addCleanup(acks.close)
        acks.start()
        acks.expect_progress()
        never_written = acks.history.acknowledged[0]._replace(number=-2)
        acks.history.acknowledged.append(never_written)
        with self.assertRaisesRegex(c.ClusterError, f"^1 records that broker {never_written.broker} acknowledged"):
            acks.verify()
        self.assertEqual(acks.lost, 1)

    def test_a_setting_that_is_described_but_not_applied_is_detected(self):
        settings = Settings(self.cluster)
        settings.start()
        settings.on_healthy()
        settings.described, settings.patience_s = lambda _: settings.size(1), 0
        with self.assertRaisesRegex(c.ClusterError, "every replica of settings applies"):
            settings.on_healthy()


if __name__ == "__main__":
    unittest.main()
