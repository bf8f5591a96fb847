"""Kafka Streams with exactly_once_v2 counts every record exactly once while brokers restart and crash."""

import collections
import unittest

import txn_link
from clients.kafka_apps import ApplicationCase, complete_lines
from group_link import serving_coordinator
from kafka_schema import call

TIER = "monthly"
KEYS, PARTITIONS = 24, 4


class CountingCase(ApplicationCase):
    """Two instances count input that never pauses. The topics outlive a test, so each class has only one."""

    def setUp(self):
        super().setUp()
        self.compile("Counting.java")
        for topic in ("input", "output"):
            self.cluster.create_topic(topic, PARTITIONS, 3)
        self.instances = [self.launch(name, "Counting", "count", self.cluster.bootstrap, self.dir / name)
                          for name in ("streams-1", "streams-2")]
        self.driver = self.launch("driver", "Counting", "drive", self.cluster.bootstrap, str(KEYS))

    def printed(self, kind):
        return [words[1:] for words in map(str.split, complete_lines(self.driver.out)) if words[0] == kind]

    def rounds_sent(self):
        return len(self.printed("round"))

    def rounds_counted(self):
        """By the slowest key. Fails unless the results of each key are exactly 1, 2, 3 and so on."""
        counts = collections.Counter()
        for key, count, round_number in self.printed("result"):
            counts[key] += 1
            self.assertEqual((int(count), int(round_number)), (counts[key], counts[key]), f"count and round of {key}")
        return min(counts.values()) if len(counts) == KEYS else 0

    def assert_progress(self, when):
        """Every key has results for input that is sent only after this call begins."""
        goal = self.rounds_sent() + 20
        self.wait_for(f"round {goal} is counted {when}", lambda: self.rounds_counted() >= goal)
        print(f"{goal * KEYS} records counted {when}")

    def open_transactions(self):
        """{transactional ID: its coordinator}"""
        return {txn["TransactionalId"]: broker for broker in self.cluster.brokers
                for txn in call(broker, "ListTransactions", 0, {"StateFilters": ["Ongoing"]})["TransactionStates"]}

    def wait_both_working(self):
        seen = set()
        self.wait_for("both instances run transactions", lambda: seen.update(self.open_transactions()) or len(seen) > 1)
        self.assert_progress("by two instances")
        self.assertLessEqual({"counting-regrouped-repartition", "counting-counts-changelog"},
                             {p["topic"] for p in self.cluster.partitions()})

    def assert_exact_totals(self):
        self.driver.process.stdin.write(b"\n")
        self.driver.process.stdin.flush()
        self.wait_for("all input is acknowledged", lambda: self.printed("finished"))
        rounds = self.rounds_sent()
        self.wait_for("all input is counted", lambda: self.rounds_counted() == rounds)

        def all_ended():
            fetched = (txn_link.fetch(self.cluster, "output", 0, p, limit=1) for p in range(PARTITIONS))
            return all(f.stable_offset == f.high_watermark for f in fetched)

        self.wait_for("no transaction hangs", all_ended)
        results = sum(len(txn_link.read_committed(self.cluster, "output", p)) for p in range(PARTITIONS))
        self.assertEqual(results, rounds * KEYS)


class RollingRestart(CountingCase):
    def test_counts_are_exact(self):
        self.wait_both_working()
        for broker in self.cluster.brokers:
            self.restart(broker)
            self.assert_progress(f"after the restart of broker {broker.id}")
        self.assert_exact_totals()


class Crashes(CountingCase):
    def transaction_coordinator(self):
        return next(iter(self.wait_for("a transaction is open", self.open_transactions).values()))

    def recover(self, broker, role):
        broker.start()
        self.cluster.wait_in_sync(120, 0.25)
        self.assert_progress(f"after the {role} has recovered")

    def test_counts_are_exact(self):
        self.wait_both_working()

        # The failover takes a ZooKeeper session timeout, which is longer than Streams' transaction timeout.
        victim = self.transaction_coordinator()
        victim.kill()
        self.assert_progress("without the transaction coordinator")
        self.recover(victim, "transaction coordinator")

        for role, find in (("next transaction coordinator", self.transaction_coordinator),
                           ("group coordinator", lambda: serving_coordinator(self.cluster, "counting")),
                           ("controller", self.cluster.controller)):
            victim = find()
            victim.kill()
            self.recover(victim, role)

        # The survivor restores the other's counts from a changelog that has been through all these crashes.
        self.instances[0].kill()
        self.assert_progress("by one instance")
        self.assert_exact_totals()


if __name__ == "__main__":
    unittest.main()
