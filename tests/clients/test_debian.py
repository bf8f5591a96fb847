"""Consumer groups with the clients that Debian packages."""

import unittest

from conformance import HERE, Group, assert_conform, assert_roll_is_unnoticed
from harness import ClusterCase

KCAT = ["sh", "-c", 'exec kcat -u -b "$0" -X auto.offset.reset=earliest -G "$2" "$1"']
KAFKA_PYTHON = ["/usr/bin/python3", HERE / "consumer.py", "kafka-python"]


class DebianClients(ClusterCase):
    sidecars = False

    def test_clients_subscribe_rebalance_commit_and_resume(self):
        assert_conform(self, [Group(self.cluster, "kcat", KCAT),
                              Group(self.cluster, "kafka-python", KAFKA_PYTHON)])

    def test_the_classic_protocol_does_not_rebalance_in_a_rolling_restart(self):
        assert_roll_is_unnoticed(self, Group(self.cluster, "rolled", KCAT, partitions=24))


if __name__ == "__main__":
    unittest.main()
