"""The forecast of a stop that waits for a Stepdown broker on a slow link."""

import unittest

import network
import test_broken_links
from browser import PageChecks
from harness import DrainCase
from rigs import maintenance as m

TIER = "release"


def setUpModule():
    test_broken_links.setUpModule()


class Forecast(m.ForecastChecks, PageChecks, DrainCase):
    cluster_class = network.NamespacedCluster

    def setUp(self):
        self.cluster.create_topic(m.TOPIC, m.PARTITIONS, 3, min_insync_replicas=2)

    def limit_catch_up(self, behind, bytes_per_second):
        leaders = [b for b in self.cluster.brokers if b is not behind]
        self.enterContext(network.slowing(leaders, bytes_per_second // len(leaders), [behind]))

    def check_other_views(self, _waiter, behind):
        self.start_browser(self.dir, 900, [b.host for b in self.cluster.brokers])
        with self.browser:
            self.browser.get(f"http://{behind.host}:{behind.admin_port}/")
            self.wait_text("#slot", "Broker 3", "MB behind, about")
            self.screenshot()


if __name__ == "__main__":
    unittest.main()
