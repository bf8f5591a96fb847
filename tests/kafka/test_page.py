"""The sidecar's status page in Chromium, and its metrics, while an Apache Kafka cluster fails step by step."""

import json
import unittest
import urllib.error
import urllib.request

import cluster as c
import monitoring
from browser import MARKUP, PageChecks
from stock_kafka import StockKafka, StockKafkaCase, in_parallel, result_of

TIER = "monthly"


class Zoned(StockKafka):
    def kafka_settings(self, node):
        return {"broker.rack": f"zone-{'abc'[node.id - 1]}"}


class StatusPage(PageChecks, StockKafkaCase):
    cluster_class = Zoned

    @classmethod
    def populate(cls):
        super().populate()
        cls.start_browser(cls.cluster.dir, 800)
        cls.addClassCleanup(cls.browser.quit)

    def sidecar_settings(self, node):
        return {"monitor.interval": "0" if node.id == 2 else "1s"}

    def url(self, node, path=""):
        return f"http://127.0.0.1:{self.cluster[node].settings['http']}/{path}"

    def get(self, node, path, method="GET"):
        try:
            with urllib.request.urlopen(urllib.request.Request(self.url(node, path), method=method), timeout=90) as r:
                return r.status, r.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()

    def wait_metrics(self, expected):
        """Returns all series of the cluster, without their prefix."""
        def read():
            rows = (line.removeprefix("stepdown_cluster_").split() for line in self.get(3, "metrics")[1].splitlines()
                    if line.startswith("stepdown_cluster_"))
            series = {name: int(value) for name, value in rows}
            return expected.items() <= series.items() and series

        return c.wait_for(f"the metrics have {expected}", read, interval=0.3)

    def test_the_listener_only_reads(self):
        self.wait_metrics({'node_up{node_id="1"}': 1, 'node_up{node_id="2"}': 1, "slot_readable": 1})
        results = in_parallel(lambda _: self.get(3, "v1/brokers/1/check"), range(40))
        self.assertEqual({(status, json.loads(body)["broker"]) for status, body in results}, {(200, 1)})
        self.assertEqual([self.get(3, *request)[0] for request in (
            ("v1/brokers/9/check",), ("v1/brokers/1/drain", "PUT"), ("v1/cluster", "POST"))], [404, 404, 405])
        self.assertIn("monitor.interval", self.get(2, "")[1])
        self.assertNotIn("stepdown_cluster_", self.get(2, "metrics")[1])

    def test_the_page_and_the_metrics_follow_a_stop_and_an_outage(self):
        self.cluster.add_topic("payments", 2, min_insync_replicas=2)
        self.browser.get(self.url(3))
        for row in (1, 2, 3):
            self.wait_text(f"#brokers tr:nth-child({row})", "in sync", "Yes")
        self.assertNotIn("Consumer group", self.text("main"))
        self.wait_metrics({"under_replicated_partitions": 0, "under_min_isr_partitions": 0, "offline_partitions": 0})

        result_of(self.cluster[3].begin_stop("--reason", "kernel upgrade"))
        self.wait_text("#slot", "Broker 3", "kernel upgrade", "cleared: it leads")
        self.cluster[3].stop()
        self.wait_text("#brokers tr:nth-child(3)", "down")
        for row in (1, 2):
            self.wait_text(f"#brokers tr:nth-child({row})", "Not yet", "below min.insync.replicas", "2 of its 3 voters")
        self.wait_text("#summary", "2 nodes online · 1 down")
        self.wait_text("#drains", "active", "left to Kafka")
        self.screenshot()
        series = self.wait_metrics({'node_up{node_id="3"}': 0, 'slot_holder{node_id="3"}': 1,
                                    "under_min_isr_partitions": 0})
        self.assertEqual(series["under_replicated_partitions"], series["partitions"])
        missing = monitoring.missing("sidecar", self.get(3, "metrics")[1])
        self.assertEqual([name for name in missing if "_cluster_" in name], [])

        self.cluster[1].stepdown("drain", "--force", "--restart", "--reason", MARKUP)
        self.wait_text("#drains", MARKUP)
        self.assert_no_markup_ran()
        self.cluster[1].stepdown("drain", "--undo")
        self.cluster.client("configs", "alter", "--topic", "payments", "--add-config", "min.insync.replicas=3",
                            "--bootstrap", self.cluster[1].address, check=True)
        self.wait_metrics({"under_min_isr_partitions": 2})
        self.wait_text("#summary", "2 below min ISR")

        self.cluster[2].kill()
        self.wait_text("#summary", "No active controller responds")
        self.wait_text("#brokers tr:nth-child(1)", "unknown", "Unknown")
        self.assertEqual(self.wait_metrics({"controller_available": 0}), {"readable": 1, "controller_available": 0})

        self.cluster[1].kill()
        self.wait_text("#problem", "The state is unknown")
        self.assertNotIn("Yes", self.text("#brokers"))
        self.assertEqual(self.wait_metrics({"readable": 0}), {"readable": 0})


if __name__ == "__main__":
    unittest.main()
