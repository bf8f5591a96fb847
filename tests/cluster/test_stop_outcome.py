"""The broker's record of a SIGTERM and the controller's history give the same outcome."""

import json
import unittest

import cluster as c
from harness import ClusterCase
from stop_outcome import assert_protected
from test_transfer import BYSTANDER, LEADER, SUCCESSOR, SuccessorCase


def handover(broker):
    return json.loads((broker.dir / "data" / "last-handover.json").read_text())


class Accounts(SuccessorCase):
    def history_of(self, broker, end_process):
        epoch = c.wait_for("it responds", lambda: broker.try_get("/v1/broker"))["epoch"]
        self.addCleanup(self.start_stopped)
        end_process()
        return c.wait_for("the history has the stop", lambda: [
            d for d in (self.cluster.get("/v1/drains") or {}).get("drains", [])
            if d["epoch"] == epoch and d["verdict"]])[0]

    def test_a_healthy_sigterm_is_protected(self):
        self.place(self.topic, [[LEADER, SUCCESSOR, BYSTANDER]], min_isr=2)
        for broker in self.cluster.brokers:
            assert_protected(self.history_of(broker, broker.stop))
            assert_protected(handover(broker))
            self.start_stopped()

    def test_a_sigterm_without_a_spare_replica_is_unprotected(self):
        self.place(self.topic, [[LEADER, BYSTANDER]], min_isr=2)
        broker = self.cluster[LEADER]
        for account in self.history_of(broker, broker.stop), handover(broker):
            self.assertEqual((account["verdict"], account["gap"]), ("drained", "too_few_replicas"), account)

    def test_a_death_with_leaders_is_unprotected(self):
        self.create()
        self.write_ahead_of_successor()
        self.drain(LEADER)
        self.wait_until_move_waits()
        entry = self.history_of(self.cluster[LEADER], lambda: self.cluster[LEADER].kill(missed=True))
        self.fault.unlink()
        self.assertEqual(entry["verdict"], "broker-gone")
        self.assertIsNotNone(entry["gap"], entry)


class WithoutZooKeeper(ClusterCase):
    sidecars = False

    def test_a_sigterm_that_no_controller_confirms_is_unprotected_even_without_leaders(self):
        broker = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        self.cluster.stop_zookeeper()
        self.addCleanup(self.cluster.start_zookeeper)
        broker.stop(120)
        record = handover(broker)
        self.assertEqual((record["verdict"], record["remaining"], record["gap"]), ("incomplete", 0, "unchecked"))
        self.assertTrue(record["why"] and record["unprotected"], record)


if __name__ == "__main__":
    unittest.main()
