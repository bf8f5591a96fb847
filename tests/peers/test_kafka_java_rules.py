"""Kafka's classes as the oracle for tests/support/java_cases.py, and for generated mapping rules."""

import os
import random
import tempfile
import unittest
from pathlib import Path

import java_cases as j
from stock_kafka import jars

TIER = "monthly"
SEED = int(os.environ.get("STEPDOWN_SEED", "1"))
CHARACTERS = [*"aaaaaabbbbAK1-., &]é", "É", "\u212a", "\r", "\v", "\x85", "😀"]
MEMBERS = [*"aabA1-.^&é ", "a-k", "A-z", ",-1", *(f"\\{letter}" for letter in "wWdDsShvV"), r"\p{Alpha}", r"\P{Alpha}",
           r"\p{Lower}", r"\p{Punct}", r"\pL", r"\P{Lu}", r"\x61", r"\u00e9", r"\055", r"\Qa-\E", r"\]", "[ab]", "[]a]",
           "[^a]"]
ATOMS = [*"aaaaaabbbb......^$", *(f"\\{letter}" for letter in "bBZzA12"), "(?i)", "(?s)", "(?m)", "(?x)", "(?-i)"]
OPENERS = ["("] * 8 + ["(?:", "(?:", "(?i:", "(?=", "(?!", "(?<=", "(?<!", "(?>"]
QUANTIFIERS = [""] * 12 + [*"**++??", "*?", "+?", "??", "*+", "++", "?+", "{2}", "{1,2}", "{0,1}", "{1,}?", "{2}+"]


def random_pattern(rng: random.Random, depth: int = 0) -> str:
    def atom():
        kind = rng.random()
        if kind < 0.35 and depth < 3:
            return f"{rng.choice(OPENERS)}{random_pattern(rng, depth + 1)})"
        if kind > 0.85:
            return f"[{rng.choice(['', '^'])}{''.join(rng.choices(MEMBERS, k=rng.randint(1, 4)))}]"
        return rng.choice(MEMBERS if kind > 0.75 else ATOMS)

    return "|".join("".join(atom() + rng.choice(QUANTIFIERS) for _ in range(rng.randint(1, 2)))
                    for _ in range(rng.choice((1, 1, 1, 2))))


def ask_kafka(verb: str, rows: list[list]) -> list[list[str]]:
    return j.exchange(["java", "-cp", f"{jars('3.9')}/*", Path(j.__file__).with_name("KafkaOracle.java"), verb], rows)


class Oracle(unittest.TestCase):
    maxDiff = None

    def test_kafka_maps_the_listed_subjects_alike(self):
        self.assertEqual(ask_kafka("map", j.MAPPINGS), j.MAPPED)

    def test_a_generated_rule_is_rejected_or_maps_as_in_kafka(self):
        rng = random.Random(SEED)
        rows = [[f"RULE:({random_pattern(rng)}){rng.choice(['', '.*'])}/<$1|${rng.randint(2, 4)}>/",
                 *("".join(rng.choices(CHARACTERS, k=rng.randint(0, 5))) for _ in range(20))] for _ in range(30000)]
        ours = j.exchange([j.MAPPER], rows)
        compared = [(row[0], *case) for row, own, kafka in zip(rows, ours, ask_kafka("map", rows), strict=True)
                    if not own[0].startswith("!") and not kafka[0].startswith("!")
                    for case in zip(row[1:], own, kafka, strict=True) if case[1] != "error"]
        differing = sorted((case for case in compared if case[2] != case[3]), key=lambda case: len(case[0]))
        self.assertEqual(differing[:20], [], f"seed {SEED}")
        self.assertGreater(sum(case[2] != "none" for case in compared), 50000)

    def test_kafka_accepts_the_same_certificates_unless_the_error_says_otherwise(self):
        folder = j.make_certificates(self.enterContext(tempfile.TemporaryDirectory()))
        brokers = [self.enterContext(j.FakeTlsBroker(folder, *case)) for case in j.CERTIFICATES]
        verdicts = ask_kafka("connect", [[broker.properties, broker.port] for broker in brokers])
        for (case, cause), [verdict] in zip(j.CERTIFICATES.items(), verdicts, strict=True):
            with self.subTest(case):
                self.assertEqual(verdict == "accepted", not cause or "Java" in cause, verdict)


if __name__ == "__main__":
    unittest.main()
