"""Several hosts stopped at once: one drain at a time (D3), and none at all when everybody stops (D8)."""

import re
import unittest

import cluster as c
from hosts_case import BROKER, HostsCase


class Together(HostsCase):
    def active(self, i):
        return self.show(i, "ActiveState")

    def test_of_two_stopped_in_the_same_second_one_waits_for_the_other_to_be_back(self):
        stops = {i: self.in_background(i, "systemctl", "stop", BROKER) for i in (1, 2)}
        first = c.wait_for(
            "one of them has stopped", lambda: next((i for i in (1, 2) if self.active(i) in ("inactive", "failed")), None), interval=0.1
        )
        second = 3 - first
        self.assertEqual(self.cluster.result(first)["verdict"], "drained")
        status = c.wait_for(
            "the other says for whom it waits",
            lambda: (s := self.cluster.state(second)) and s[0] == "deactivating (stop)" and f"broker {first}" in s[1] and s[1],
            interval=0.1,
        )
        self.assertIn("Waiting for the drain slot", status)
        self.assertRegex(status, r"\d\d:\d\d|\d+ ?(s|min)", "until when it is held")
        # Never two replicas of one partition down: while the first is away the second serves what it leads.
        parts = self.view("/v1/partitions", prefer=3)["partition_list"]
        self.assertTrue(all(not p["offline"] and second in p["isr"] and 3 in p["isr"] for p in parts), parts)

        self.cluster.exec(first, "systemctl", "start", BROKER)
        self.join(stops[second])
        self.assertEqual(self.cluster.result(second)["verdict"], "drained")
        parts = self.view("/v1/partitions", prefer=3)["partition_list"]
        self.assertTrue(all(first in p["isr"] and not p["offline"] for p in parts), "it was back in sync before")

    def test_all_stopped_at_once_end_within_one_budget_and_recover_nothing(self):
        """One drain's own budget is minutes; three in turn, each until the one before is back, would never end."""
        for i in self.cluster.ids:
            self.rewrite(i, "sidecar.yaml", lambda text: text + "shutdown.detect: true\n")
        stops = [self.in_background(i, "systemctl", "stop", BROKER) for i in self.cluster.ids]
        for stop in stops:
            self.join(stop)
        for i in self.cluster.ids:
            self.assertEqual(self.active(i), "inactive")
            self.assertEqual(self.show(i, "Result"), "success")
        for i in self.cluster.ids:
            self.cluster.exec(i, "systemctl", "start", "--no-block", BROKER)
        self.wait_in_sync()
        for i in self.cluster.ids:
            last = self.journal(i, BROKER, "-o", "json", "EVENT=logs-loaded").splitlines()[-1]
            self.assertEqual(re.search(r'"CLEAN"\s*:\s*"(\w+)"', last).group(1), "yes", last)


if __name__ == "__main__":
    unittest.main()
