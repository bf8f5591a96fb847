"""The driver contract for Apache Kafka 4.4."""

import cluster as c
from driver_contract import SlotTopicContract
from stock_kafka import SLOT_TOPIC, StockKafkaCase, metadata

# These run last, and share one outage of node 3, because a restart is expensive.
WITHOUT_NODE_3 = ("test_without_a_peer", "test_without_the_broker_itself", "test_without_the_controller")


class Kafka(SlotTopicContract, StockKafkaCase):
    driver, ids = "kafka", (1, 2, 3)

    def setUp(self):
        if self._testMethodName in WITHOUT_NODE_3 and [n.id for n in self.running()] == [1, 2]:
            self.restart_sidecars()
        else:
            super().setUp()
        self.until(1, ["cluster"], lambda _, v: v.get("slot_holders") == [] and not v["cluster_shutdown"])

    @classmethod
    def populate(cls):
        """The first stop creates the slot's topic, so that a state is the same when it runs alone."""
        super().populate()
        cls.cluster[1].configure_sidecar({})
        for args in (["--wait", "--before-stop", "--restart"], ["--undo"]):
            cls.cluster[1].stepdown("drain", *args).check_returncode()

    def running(self):
        return [node for node in self.cluster.brokers if node.running()]

    @property
    def build(self):
        return self.cluster.build

    def sidecar_settings(self, node):
        return self.settings | self.listeners(node.id)

    def restart_sidecars(self):
        self.cluster.use_sidecars(self.sidecar_settings)

    def pid_of(self, broker):
        return self.cluster[broker].pid()

    def sidecar_pid_of(self, broker):
        return self.cluster[broker].sidecar.pid

    def page_of(self, broker):
        return f"http://127.0.0.1:{self.ports[broker][0]}/"

    def add_topic(self, name, replicas, partitions=3, **config):
        self.cluster.add_topic(name, partitions, replicas, **config)
        self.addCleanup(self.delete_topic, name)

    def delete_topic(self, name):
        self.succeed(self.cluster.client("topics", "delete", "--topic", name, "--bootstrap", self.cluster.bootstrap))
        c.wait_for("the topic is deleted", lambda: all((name, 0) not in metadata(n) for n in self.running()))

    def remove_controller(self):
        """Kills the leader of the slot's topic, because the results depend on whether that can be read."""
        self.lose(3)
        leader = metadata(self.cluster[1])[SLOT_TOPIC, 0]["leader"]
        self.cluster[leader].kill()
        self.gate_host = self.running()[0].id
        self.until(self.gate_host, ["cluster"], lambda _, v: v.get("controller_available") is False)
        return self.gate_host

    def config_of(self, broker):
        return self.cluster[broker].sidecar_config

    def take_down(self, broker):
        if self.cluster[broker].running():
            self.cluster[broker].stop()

    def bring_back(self, broker):
        self.cluster[broker].start_unit()
