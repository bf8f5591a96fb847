"""The verdict of the long run, on generated samples of two hours."""

import random
import unittest

from growth import grows


def series(level):
    rng = random.Random(7)
    return [(s, level(s / 3600) + rng.expovariate(1 / 500)) for s in range(0, 7200, 10)]


class Growth(unittest.TestCase):
    def test_a_leak_of_one_mebibyte_per_hour_fails(self):
        self.assertTrue(grows("broker heap_kb", series(lambda hours: 9000 + 1024 * hours)))

    def test_a_heap_that_levels_off_passes(self):
        self.assertFalse(grows("broker heap_kb", series(lambda hours: 9000 * min(hours, 1))))

    def test_memory_that_malloc_keeps_has_only_a_bound(self):
        self.assertFalse(grows("broker anon_kb", series(lambda hours: 9000 + 2048 * int(hours * 3))))
        self.assertTrue(grows("broker anon_kb", series(lambda hours: 40000 * hours)))
