"""Fixed cases of `cross`, and the coverage of its plans."""

import itertools
import subprocess
import unittest

import cluster as c
import network
from crossing import EVENTS, OPERATIONS, STATES, further, pairs

LISTS = (OPERATIONS, STATES, EVENTS)
# Commit 201389ed fails all but the first; the last in only some runs.
FEW = ("roll:healthy:none:1", "stop:behind:expire-controller:1", "drain:catching-up:crash-other:1",
       "drain:healthy:expire-this:1", "shutdown:healthy:crash-other:1", "stop:dead:expire-this:1")


class Plans(unittest.TestCase):
    def test_every_value_meets_every_value_of_the_other_lists(self):
        for seed, (a, b) in itertools.product(range(5), itertools.combinations(range(3), 2)):
            self.assertEqual({(case[a], case[b]) for case in pairs(seed)}, set(itertools.product(LISTS[a], LISTS[b])))

    def test_further_triples_are_new_and_depend_only_on_the_seed(self):
        cases = further(1, 150, *LISTS)
        self.assertEqual(len({case[:3] for case in pairs(1) + cases}), 84 + 150)
        self.assertEqual(cases, further(1, 150, *LISTS))


class Runs(unittest.TestCase):
    def cross(self, runs, *arguments):
        if why := network.unavailable():
            self.skipTest(why)
        with subprocess.Popen([c.ROOT / "tests/faults/cross", "--jobs=10", *arguments], stdout=subprocess.PIPE) as p:
            print(output := p.communicate()[0].decode(), flush=True)
        self.assertRegex(output, rf"runs={runs} failed=0 stops=[1-9].* acked=[1-9].* unverified=0 ")
        return output

    def test_a_few_cases(self):
        self.cross(len(FEW), *FEW)

    def test_every_pair(self):
        self.cross(84, "--pairs")

    def test_twenty_healthy_rolls_are_protected(self):
        output = self.cross(20, "--triples=20", "--operation=roll", "--state=healthy", "--event=none")
        self.assertIn(" unprotected=0 ", output)


if __name__ == "__main__":
    unittest.main()
