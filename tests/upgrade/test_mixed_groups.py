"""No group gets members of both protocols while a broker of release 0.8 could become its coordinator."""

import unittest

import cluster as c
import release
from group_link import LOADING, RETRIABLE, GroupLink, serving_coordinator
from harness import ClusterCase
from kafka_schema import call

RELEASE_0_8 = "04b92b01c62b977d3c669dd7350e45e552bf5edf"
GROUP_ID_NOT_FOUND = 69


class MixedGroups(ClusterCase):
    sidecars = False
    config = ClusterCase.config | {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}

    def join(self, coordinator):
        """The error of a KIP-848 member."""
        return call(coordinator, "ConsumerGroupHeartbeat", 1, {
            "GroupId": "g", "MemberId": "new", "RebalanceTimeoutMs": 60000, "SubscribedTopicNames": ["any"],
            "TopicPartitions": []})["ErrorCode"]

    def wait_live(self, observer, n):
        c.wait_for(f"{n} brokers are live", lambda: len(call(observer, "Metadata", 9, {"Topics": []})["Brokers"]) == n)

    def test_a_group_is_converted_only_after_the_last_upgrade(self):
        try:
            old = release.build(RELEASE_0_8)
        except release.NoHistoryError as e:
            self.skipTest(str(e))
        coordinator = serving_coordinator(self.cluster, "g")
        self.cluster.wait_in_sync()
        link = self.enterContext(GroupLink(coordinator, "g"))
        member = link.join_alone("any")
        other = next(b for b in self.cluster.brokers if b not in (coordinator, self.cluster.controller()))

        other.stop()
        self.wait_live(coordinator, 2)
        other.build = old
        other.start()
        self.wait_live(coordinator, 3)
        self.assertEqual(self.join(coordinator), GROUP_ID_NOT_FOUND)
        self.assertIn("group-migration-blocked", coordinator.log)
        other.stop()
        self.wait_live(coordinator, 2)
        self.assertEqual(self.join(coordinator), LOADING)
        self.assertEqual(link.heartbeat(*member), 0)

        other.build = self.cluster.build
        other.start()
        c.wait_for("the conversion no longer waits", lambda: self.join(coordinator) not in RETRIABLE)
        self.assertEqual(self.join(coordinator), 0)


if __name__ == "__main__":
    unittest.main()
