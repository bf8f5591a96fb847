"""Fixed cases of `cross`, and the coverage of its plans."""

import itertools
import re
import subprocess
import unittest

import cluster as c
import network
from crossing import EVENTS, OPERATIONS, OWN_STATES, further, pairs
from tiers import tier

LISTS = (OPERATIONS, OWN_STATES, EVENTS)
PAIRS = len(OWN_STATES) * len(EVENTS)
FEW = ("roll:healthy:none:1", "stop:behind:expire-controller:1", "drain:catching-up:crash-other:1",
       "drain:healthy:expire-this:1", "shutdown:healthy:crash-other:1", "stop:dead:expire-this:1",
       "stop:behind:none:1", "stop:behind:crash-this:1", "two-stops:healthy:none:1",
       "decommission:unused-link:none:1", "roll:unused-link:lose-other:1")
REGRESSIONS = (
    "demote:stuck:none:1",  # it elects the follower that could not copy
    "stop:returning:none:1",  # it removes a sound replica from the ISRs
    "stop:lagging:none:1", "stop:cut-off:none:5",  # a stop counts on a follower that is about to leave the ISRs
    "stop:queued:expire-this:3",  # the history omits lost records
    "sigterm:leads-nothing:zookeeper-down:1",  # the broker's own record omits an outage
)
# Without flow control, the ISR shrinks under these loads, and the stop waits.
BUSY = ("stop:saturated:none:1", "roll:saturated-by-fifty:none:1", "restart:distant:none:1")


class Plans(unittest.TestCase):
    def test_every_value_meets_every_value_of_the_other_lists(self):
        for seed, (a, b) in itertools.product(range(5), itertools.combinations(range(3), 2)):
            self.assertEqual({(case[a], case[b]) for case in pairs(seed)}, set(itertools.product(LISTS[a], LISTS[b])))

    def test_further_triples_are_new_and_depend_only_on_the_seed(self):
        cases = further(1, 150, *LISTS)
        self.assertEqual(len({case[:3] for case in pairs(1) + cases}), PAIRS + 150)
        self.assertEqual(cases, further(1, 150, *LISTS))


class CrossCase(unittest.TestCase):
    command = (c.ROOT / "tests/faults/cross", "--jobs=16")

    def run_once(self, runs, arguments):
        with subprocess.Popen([*self.command, *arguments], stdout=subprocess.PIPE) as p:
            print(output := p.communicate()[0].decode(), flush=True)
        self.assertRegex(output, rf"runs={runs} passed=\d+ failed=0 .* stops=[1-9].* acked=[1-9]")
        return output

    def cross(self, runs, *arguments):
        """A disturbed run has proven little, so it gets a second chance to fail. A failed run is never repeated."""
        if why := network.unavailable():
            self.skipTest(why)
        output = self.run_once(runs, arguments)
        if disturbed := re.findall(r"^DISTURBED in \d+ s: (\S+)", output, re.M):
            self.run_once(len(disturbed), disturbed)
        return output


class Runs(CrossCase):
    def test_a_few_cases(self):
        cases = BUSY + FEW + REGRESSIONS
        self.assertRegex(self.cross(len(cases), *cases), r" forwarded=[1-9]")

    @tier("release")
    def test_every_pair(self):
        self.cross(PAIRS, "--pairs")

    @tier("release")
    def test_twenty_healthy_rolls_are_protected(self):
        output = self.cross(20, "--triples=20", "--operation=roll", "--state=healthy", "--event=none")
        # Each run has three stops with four accounts, and one without a roll's summary.
        self.assertRegex(output, r" disturbed=[1-9]| stops=80 accounts=300 unprotected=0 ")


if __name__ == "__main__":
    unittest.main()
