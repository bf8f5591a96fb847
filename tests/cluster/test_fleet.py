"""The checks of fleet.py on Stepdown brokers."""

import signal
import unittest

import cluster as c
from browser import PageChecks
from harness import PATIENT, DrainCase
from rigs import fleet
from rigs import maintenance as m
from zk_client import ZooKeeperClient

TIER = "release"


class Fleet(fleet.FleetChecks, PageChecks, DrainCase):
    brokers = 4
    config = staticmethod(lambda b: PATIENT | {"broker.rack": fleet.rack_of(b), "min.insync.replicas": 2,
                                               "drain.slot.max.unavailable": 2})

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic(m.TOPIC, m.PARTITIONS, 3)

    def gate_settings(self, _directory):
        return {"gate.statefulset": "prod/k", "kubernetes.pod": "prod/k-2/u2"}

    def test_a_demotion_outlasts_the_controller(self):
        self.demote(2)
        epoch = self.cluster.get("/v1/cluster")["controller_epoch"]
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            z.delete("/controller")
        c.wait_for("another term", lambda: (self.cluster.get("/v1/cluster") or {}).get("controller_epoch", 0) > epoch)
        self.add_topic("next", "2:3:1")
        self.assertEqual([(p["leader"], len(p["isr"])) for p in self.partitions("next")], [(3, 3)])

    def test_a_frozen_broker_is_demoted_although_its_links_are_reported_as_broken(self):
        node = self.cluster[1 if self.cluster.controller().id == 4 else 4]
        c.wait_for("it leads", lambda: self.leaders(node.id, m.TOPIC))
        node.freeze()
        try:
            c.wait_for("the links are reported", lambda: all(
                b.metric("stepdown_unreachable_brokers") for b in self.cluster.brokers if b is not node))
            self.assertIn("it leads no partition", self.demote(node.id))
        finally:
            node.signal(signal.SIGCONT)
        self.wait_follows(node.id)

    def test_the_status_page_shows_the_reason_as_text(self):
        self.demote(2, "--reason", "slow <b>disk</b>")
        self.start_browser(self.dir, 900)
        with self.browser:
            self.browser.get(f"http://127.0.0.1:{self.cluster.controller().admin_port}/")
            self.wait_text("#brokers", "demoted: slow <b>disk</b>")

    def test_the_api_rejects_a_bad_body(self):
        for body in ({"leaving": 1}, {"duration_ms": -1}, {"for": 1}, {"reason": "x" * 256}, [1]):
            self.assertEqual(self.cluster[1].request("PUT", "/v1/brokers/1/demotion", body)[0], 400, body)


if __name__ == "__main__":
    unittest.main()
