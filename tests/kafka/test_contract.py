"""The driver contract for Apache Kafka 4.4."""

from driver_contract import DriverContract
from stock_kafka import StockKafkaCase


class Kafka(DriverContract, StockKafkaCase):
    ids = (1, 2, 3)

    @property
    def build(self):
        return self.cluster.build

    def sidecar_settings(self, node):
        return self.listeners(node.id)

    def config_of(self, broker):
        return self.cluster[broker].sidecar_config

    def take_down(self, broker):
        self.cluster[broker].stop()

    def bring_back(self, broker):
        self.cluster[broker].start_unit()
