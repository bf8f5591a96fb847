"""`stepdown roll --probe` on Apache Kafka."""

from probed_roll import ProbedRoll
from stock_kafka import StockKafkaCase

TIER = "monthly"


class Probe(ProbedRoll, StockKafkaCase):
    def target(self):
        return ["--bootstrap-server", self.cluster.bootstrap]

    def restart(self, node):
        node.stop()
        node.start_unit()
        node.wait_running(180)
