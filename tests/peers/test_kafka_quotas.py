"""A Kafka 3.9 broker and a Stepdown broker share their quotas, and must describe, validate and apply them alike."""

import itertools
import unittest

import cluster as c
from clients.quota_link import is_throttled
from harness import PATIENT, ClusterCase
from kafka_peer import KafkaBroker
from kafka_schema import call
from stock_kafka import metadata

TIER = "monthly"
USER, CLIENT, RATE = "ANONYMOUS", "a b/é*~", "producer_byte_rate"
BY_PRECEDENCE = [user + client for user in ([("user", USER)], [("user", None)], [])
                 for client in ([("client-id", CLIENT)], [("client-id", None)], [])][:-1]


def alter(broker, entity, value, key=RATE, **more):
    entry = {"Entity": [{"EntityType": kind, "EntityName": name} for kind, name in entity],
             "Ops": [{"Key": key, "Value": value or 0, "Remove": value is None}]}
    return call(broker, "AlterClientQuotas", 1, {"Entries": [entry], **more})["Entries"][0]["ErrorCode"]


def describe(broker, components, strict):
    r = call(broker, "DescribeClientQuotas", 1, {"Strict": strict, "Components": [
        {"EntityType": kind, "MatchType": match, "Match": name} for kind, match, name in components]})
    return r["ErrorCode"], sorted(sorted(map(str, e["Entity"] + e["Values"])) for e in r["Entries"] or [])


class Quotas(ClusterCase):
    brokers, sidecars = 1, False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.brokers.append(KafkaBroker(cls.cluster, 2))
        cls.cluster[2].configure(PATIENT)
        cls.cluster[2].start()

    def setUp(self):
        """Neighbours in precedence have opposite effects, and both brokers write some."""
        for i, entity in enumerate(BY_PRECEDENCE):
            self.assertEqual(alter(self.cluster[1 + i // 2 % 2], entity, 2.0**63 if i % 2 else 10), 0)

    def test_the_same_quota_applies(self):
        for broker in self.cluster.brokers:
            self.place(f"on{broker.id}", [[broker.id]], min_isr=1)
            c.wait_for("it leads", lambda b=broker: (f"on{b.id}", 0) in metadata(b))
        for i, entity in enumerate(BY_PRECEDENCE):
            for broker in self.cluster.brokers:
                c.wait_for(f"broker {broker.id} applies {entity}",
                           lambda b=broker, low=i % 2 == 0: is_throttled(b, CLIENT, f"on{b.id}") == low, 30)
            self.assertEqual(alter(self.cluster[1 + i % 2], entity, None), 0)

    def test_filters_select_the_same_entities(self):
        self.assertEqual(alter(self.cluster[2], [("ip", "127.0.0.9")], 5, "connection_creation_rate"), 0)
        parts = [(kind, *match) for kind, name in (("user", USER), ("client-id", CLIENT), ("ip", "127.0.0.9"))
                 for match in ((0, name), (1, None), (2, None))]
        filters = [(), *zip(parts), *itertools.combinations(parts, 2), [("other", 2, None)], [("user", 0, "nobody")]]
        for case in itertools.product(filters, (False, True)):
            with self.subTest(case):
                self.assertEqual(describe(self.cluster[1], *case), describe(self.cluster[2], *case))

    def test_the_same_changes_are_invalid(self):
        user = [("user", "u")]
        for case in ((user, 5), (user, 1.5), (user, 5, "other"), ([], 5), ([("other", "x")], 5), ([("user", "")], 5),
                     ([("ip", "127.0.0.9")], 5), ([*user, ("ip", "127.0.0.9")], 5), (user, None)):
            with self.subTest(case):
                self.assertEqual(*(alter(broker, *case, ValidateOnly=True) for broker in self.cluster.brokers))
                self.assertEqual(describe(self.cluster[2], [("user", 0, "u")], False), (0, []))


if __name__ == "__main__":
    unittest.main()
