"""Restarts never count toward a cluster shutdown, and leadership is balanced after both."""

import signal
import unittest

import cluster as c
from harness import DrainCase


class RestartIntent(DrainCase):
    sidecars = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic("orders", 12, 3, min_insync_replicas=2)

    def request(self, broker, intent):
        return self.ask_controller("PUT", f"/v1/brokers/{broker.id}/drain?intent={intent}", {})

    def wait_balanced(self):
        self.cluster.wait_in_sync()
        c.wait_for("no leadership is due", lambda: self.slot()["leadership_due"] == [], interval=0.2)
        self.assertEqual([len(self.leaders(b.id)) for b in self.cluster.brokers], [4, 4, 4])

    def test_an_unknown_intent_is_rejected(self):
        status, body = self.request(self.cluster[1], "reboot")
        self.assertEqual((status, body["message"]), (400, "intent must be stop, restart or undecided"))

    def test_the_intent_of_a_joining_request_survives_sigterm_and_controller_failover(self):
        first = self.cluster.controller()
        others = [b for b in self.cluster.brokers if b is not first]
        self.request(first, "stop")
        self.request(first, "restart")
        first.stop()
        c.wait_for("a new controller is active", lambda: self.cluster.controller() is not first)
        for b in others:
            status, body = self.request(b, "stop")
            self.assertEqual((status, body.get("holder", {}).get("intent")), (429, "restart"), body)
        for b in others:
            self.undo(b.id)

    def test_leadership_is_balanced_after_a_roll_through_every_controller(self):
        for _ in self.cluster.brokers:
            b = self.cluster.controller()
            c.wait_for("it gets the slot", lambda b=b: self.request(b, "restart")[0] == 200)
            b.stop()
            self.start_stopped()
        self.wait_balanced()

    def test_leadership_is_balanced_after_a_cluster_restart(self):
        self.drain(1, cluster_shutdown=True)
        for b in self.cluster.brokers:
            b.signal(signal.SIGTERM)
        c.wait_for("all brokers have exited", lambda: not any(b.running() for b in self.cluster.brokers))
        self.start_stopped()
        self.wait_balanced()


if __name__ == "__main__":
    unittest.main()
