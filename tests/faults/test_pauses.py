"""Fixed schedules of --pauses, and proof that its judges detect what they should."""

import subprocess
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "soak"))

import cluster as c
import network
from harness import ClusterCase
from pause_judges import AttributedAcks, Origin, Settings

# Release 0.4.0 loses records in such steps; in the second and third, only with some placements of the leaders.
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

    def test_an_excuse_covers_only_its_step_and_its_broker(self):
        acks = AttributedAcks(self.cluster)
        self.addCleanup(acks.close)
        acks.start()
        acks.expect_progress()
        acks.excuse(self.cluster[1], "reported")
        never_written = -2
        acks.records.extend([(0, never_written, origin) for origin in (Origin(0, 1), Origin(0, 2), Origin(1, 1))])
        with self.assertRaisesRegex(c.ClusterError, "1 that broker 2 acknowledged in step 0, 1 that broker 1 .* 1$"):
            acks.verify()
        self.assertEqual((acks.lost, acks.figures), (2, {"reported": 1, "excused": 1}))

    def test_a_setting_that_is_described_but_not_applied_is_detected(self):
        settings = Settings(self.cluster)
        settings.start()
        settings.on_healthy()
        settings.described, settings.patience_s = lambda _: settings.size(1), 0
        with self.assertRaisesRegex(c.ClusterError, "every replica of settings applies"):
            settings.on_healthy()


if __name__ == "__main__":
    unittest.main()
