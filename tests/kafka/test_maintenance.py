"""The checks of maintenance.py on Apache Kafka, whose own rebalance is switched off."""

import unittest
import urllib.request

from browser import PageChecks
from rigs import maintenance as m
from stock_kafka import StockKafka, StockKafkaCase

TIER = "monthly"


class NoRebalance(StockKafka):
    def kafka_settings(self, _node):
        return {"auto.leader.rebalance.enable": "false"}


class Maintenance(m.ReturnChecks, m.ForecastChecks, PageChecks, StockKafkaCase):
    cluster_class = NoRebalance

    def sidecar_settings(self, _node):
        """The roll's test demotes its broker, so that replica orders must be restored too."""
        return {"drain.slot.settle": f"{m.SETTLE_S}s", "drain.slot.leaders.wait": "2min",
                "stop.mode": "drain" if "roll" in self.id() else "clear"}

    def check_other_views(self, waiter, _behind):
        url = f"http://127.0.0.1:{waiter.settings['http']}/"
        with urllib.request.urlopen(url + "metrics", timeout=60) as response:
            self.assertRegex(response.read().decode(), r"\nstepdown_drain_forecast_seconds [1-9]")
        self.start_browser(self.cluster.dir, 900)
        with self.browser:
            self.browser.get(url)
            self.wait_text("#slot", "Broker 3", "MB behind, about")
            self.screenshot()


if __name__ == "__main__":
    unittest.main()
