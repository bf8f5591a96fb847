"""The status page in headless Chromium. STEPDOWN_SCREENSHOT=FILE saves the README's picture."""

import http.client
import unittest

import cluster as c
import kafka_wire as k
from browser import MARKUP, PageChecks
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, DrainCase
from kafka_link import Link


class StatusPage(PageChecks, DrainCase):
    sidecars = False

    @staticmethod
    def config(broker):
        return PATIENT | {"broker.rack": f"zone-{'abc'[broker.id - 1]}", "group.lag.interval.ms": 200,
                          "offsets.topic.num.partitions": 6, "min.insync.replicas": 2}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic("orders", 24, 3)
        cls.start_browser(cls.dir, 1060)

    @classmethod
    def tearDownClass(cls):
        cls.browser.quit()
        super().tearDownClass()

    def follower(self):
        return next(b for b in self.cluster.brokers if b is not self.cluster.controller())

    def open(self, broker, host="127.0.0.1"):
        self.browser.get(f"http://{host}:{broker.admin_port}/")

    def lag_behind(self, group, records):
        leader = self.cluster[next(p for p in self.cluster.partitions("orders") if p["partition"] == 0)["leader"]]
        with Link(leader, 60) as link:
            end = link.produce("orders", k.batch([b"x"] * records))["base_offset"]
        with GroupLink(serving_coordinator(self.cluster, group), group) as link:
            c.wait_for("the group commits", lambda: link.commit("orders", {0: end}) == 0)

    def test_it_follows_a_drain_from_any_broker(self):
        groups = ("billing", "search-index", "shipping")
        for group, records in zip(groups, (1200, 40, 7), strict=True):
            self.lag_behind(group, records)
        self.open(self.follower())
        self.wait_text("#slot", "Free.")
        for row in (1, 2, 3):
            self.wait_text(f"#brokers tr:nth-child({row})", "Yes")
        self.drain(2, reason="kernel upgrade", requested_by="systemd")
        self.addCleanup(self.undo, 2)
        moved = self.wait_drained(2)["moved"]
        self.wait_text("#slot", "Broker 2", "kernel upgrade", f"drained: {moved} leaders moved, 0 remaining")
        self.wait_text("#brokers tr:nth-child(1)", "Not yet", "below min.insync.replicas",
                       "Broker 2 holds the drain slot")
        self.wait_text("#brokers tr:nth-child(2)", "zone-b\thealthy\t0\t", "Yes")
        self.wait_text("#drains", "active", "kernel upgrade\tsystemd")
        self.wait_text("#groups", "billing\torders\t0\t1,247", "shipping\torders\t0\t7")
        self.screenshot()

    def test_the_history_marks_a_drained_stop_that_was_unprotected(self):
        self.cluster.create_topic("no-spare", 1, 3, min_insync_replicas=3)
        self.addCleanup(self.cluster.client, "topics", "delete", "no-spare", "--bootstrap", self.cluster.bootstrap)
        self.follower().stop()
        self.start_stopped()
        self.open(self.cluster.controller())
        self.wait_text("#drains .bad", "drained, unprotected (too few replicas)")

    def test_users_text_stays_text(self):
        self.lag_behind(MARKUP, 1)
        self.drain(1, reason=MARKUP, requested_by=MARKUP)
        self.addCleanup(self.undo, 1)
        self.open(self.cluster.controller())
        for selector in ("#slot", "#drains", "#groups"):
            self.wait_text(selector, MARKUP)
        self.assert_no_markup_ran()

    def test_it_moves_on_when_its_broker_stops(self):
        broker = self.cluster.controller()
        self.open(broker)
        self.wait_text("#summary", "3 brokers")
        broker.stop()
        self.wait_text("#summary", "2 brokers")
        self.wait_text("#brokers", "Start or repair the broker that is down or unhealthy.")

    def test_under_another_name_it_reports_the_unknown_and_links_to_the_controller(self):
        self.open(self.follower(), "localhost")
        self.wait_text("#problem", "The state is unknown")
        self.browser.find_element("css selector", "#problem a").click()
        self.wait_text("#summary", "3 brokers")

    def test_only_pages_of_the_clusters_hosts_may_read_the_api(self):
        for origin, allowed in (("http://127.0.0.1:1", True), ("https://example.org", False), ("null", False),
                                ("http://127.0.0.1.example.org", False)):
            connection = http.client.HTTPConnection("127.0.0.1", self.cluster[1].admin_port, timeout=60)
            self.addCleanup(connection.close)
            connection.request("GET", "/v1/broker", headers={"Origin": origin})
            granted = connection.getresponse().getheader("Access-Control-Allow-Origin")
            self.assertEqual(granted, origin if allowed else None)


if __name__ == "__main__":
    unittest.main()
