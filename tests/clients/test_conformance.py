"""Consumer groups with clients from the package registries."""

import unittest

from conformance import Group, assert_conform, assert_roll_is_unnoticed, confluent, java, programs
from harness import ClusterCase

TIER = "release"
KIP_848 = "group.protocol=consumer"


class Clients(ClusterCase):
    sidecars = False

    def test_clients_subscribe_rebalance_commit_and_resume(self):
        assert_conform(self, [Group(self.cluster, name, program) for name, program in programs().items()])

    def test_other_protocols_and_assignors(self):
        assert_conform(self, [
            Group(self.cluster, "java-regex", java("GroupConsumer"), KIP_848, regex=True),
            Group(self.cluster, "java-range", java("GroupConsumer"), KIP_848, "group.remote.assignor=range"),
            Group(self.cluster, "confluent-regex", confluent(), KIP_848, regex=True),
            Group(self.cluster, "cooperative", confluent(), "partition.assignment.strategy=cooperative-sticky"),
        ])


class Restarts(ClusterCase):
    sidecars = False

    def test_static_members_restart_without_a_rebalance(self):
        def rebalances():
            return sum(b.metric("stepdown_group_rebalances_total") for b in self.cluster.brokers)

        for protocol in ("classic", "consumer"):
            with Group(self.cluster, protocol, java("GroupConsumer"), f"group.protocol={protocol}") as group:
                first = group.start("group.instance.id=one")
                group.wait_balanced(1)
                before = rebalances()
                first.stop()
                group.start("group.instance.id=one")
                group.produce()
                group.wait_read()
                self.assertEqual(rebalances(), before)

    def test_the_consumer_protocol_does_not_rebalance_in_a_rolling_restart(self):
        assert_roll_is_unnoticed(self, Group(self.cluster, "rolled", java("GroupConsumer"), KIP_848, partitions=24))


if __name__ == "__main__":
    unittest.main()
