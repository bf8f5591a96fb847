"""Any departure from the published results of the clients' suites is reported. The outcomes here are made up."""

import unittest

import published


def as_published(suite):
    counts, (always, _) = published.counts(suite), published.expected_failures(suite)
    outcomes = {f"{outcome}-{i}": outcome for outcome in ("passed", "skipped") for i in range(counts[outcome])}
    return outcomes | dict.fromkeys(always, "failed")


class Differences(unittest.TestCase):
    def test_the_page_and_the_list_of_failures_agree(self):
        for suite in published.ROWS:
            self.assertEqual(published.differences(suite, as_published(suite)), [], suite)

    def test_each_change_of_an_outcome_is_reported(self):
        for name, outcome, message in (("passed-0", "skipped", "the counts are"), ("new", "passed", "the counts are"),
                                       ("passed-0", "failed", "passed-0 failed"), ("0081", "passed", "did not fail")):
            found = published.differences("librdkafka-classic", as_published("librdkafka-classic") | {name: outcome})
            self.assertIn(message, "\n".join(found))

    def test_known_races_are_tolerated(self):
        outcomes = as_published("kafka-go") | {"passed-0": "lost a race"}
        del outcomes["passed-1"]
        outcomes["TestCommitLoopImmediateFlushOnGenerationEnd"] = "failed"
        self.assertEqual(published.differences("kafka-go", outcomes), [])


if __name__ == "__main__":
    unittest.main()
