"""Sidecars of earlier releases beside those of this one, on one Apache Kafka cluster."""

import json
import sys
import unittest

import cluster as c
from stock_kafka import Node, StockKafkaCase, metadata, result_of

sys.path.append(str(c.ROOT / "tests/upgrade"))
import release
import turns


class Released(StockKafkaCase):
    commit = release.SECOND

    @classmethod
    def setUpClass(cls):
        try:
            cls.released = release.build(cls.commit)
        except release.NoHistoryError as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()

    @classmethod
    def populate(cls):
        """The released sidecar creates the slot's topic, and leaves a drain and its replica orders there."""
        super().populate()
        cls.old, cls.new = cls.cluster[1], cls.cluster[2]
        cls.old.build = cls.released
        cls.orders = cls.cluster.orders()
        cls.old.configure_sidecar({})
        cls.old.stepdown("drain", "--wait", "--reason", "by the previous release").check_returncode()

    def setUp(self):
        pass

    def assert_excludes(self, first, second):
        self.assertEqual(result_of(first.begin_stop())["verdict"], "cleared")
        stop = second.begin_stop()
        c.wait_for("the holder is named", lambda: (second.wait_state("waiting_for_slot")["slot"] or {}).get("broker")
                   == first.id)
        first.stop()
        self.assertIsNone(stop.poll())
        first.start_unit()
        self.assertEqual(result_of(stop)["verdict"], "cleared")
        self.succeed(second.stepdown("drain", "--undo"))

    def test_they_share_one_slot(self):
        history = json.loads(self.cluster.ask("drains", "--json").stdout)
        newest = history["drains"][0]
        self.assertEqual((newest["reason"], newest["verdict"], history["orders_pending_for"]),
                         ("by the previous release", None, 1))
        self.succeed(self.cluster.client("drain", "--undo", "--broker", 1, "--bootstrap-server", self.new.address))
        c.wait_for("this release restores its orders", lambda: self.cluster.orders() == self.orders)

        self.cluster.use_sidecars()
        self.settle()
        self.assert_excludes(self.old, self.new)
        self.assert_excludes(self.new, self.old)

        self.assertEqual(json.loads(self.succeed(self.new.stepdown("drain", "--wait", "--json")))["verdict"], "drained")
        for node in self.cluster.brokers:
            node.kill_sidecar()
        self.succeed(self.old.stepdown("drain", "--undo", "--broker", self.new.id))
        c.wait_for("the previous release restores the orders", lambda: self.cluster.orders() == self.orders)


class ThirdRelease(Released):
    commit = release.THIRD

    def out_of_sync(self):
        """A node's metadata can be behind, so a replica counts if any node lists it in the ISR."""
        views = [{(key, replica) for key, p in metadata(node).items() for replica in p["replicas"]
                  if replica not in p["isr"]} for node in self.cluster.brokers]
        return {replica for _, replica in set.intersection(*views)}

    def test_they_take_turns_when_all_restart(self):
        for build in (self.cluster.build, self.released):  # each version is in the majority once
            self.cluster[3].build = build
            self.cluster.use_sidecars()
            self.settle()
            turns.assert_take_turns(self, self.cluster.brokers, "cleared", Node.start_unit, self.out_of_sync)
            self.cluster.wait_idle()


class FourthRelease(ThirdRelease):
    commit = release.FOURTH


class FifthRelease(ThirdRelease):
    commit = release.FIFTH
