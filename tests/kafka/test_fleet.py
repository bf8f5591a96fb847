"""The checks of fleet.py on Apache Kafka."""

import unittest

import cluster as c
from fakes.fake_nodes import TOKEN
from rigs import fleet
from rigs import maintenance as m
from stock_kafka import StockKafka, StockKafkaCase

TIER = "monthly"


class Racks(StockKafka):
    layout = StockKafka.layout | {4: "broker"}

    def kafka_settings(self, node):
        return {"broker.rack": fleet.rack_of(node)}


class Fleet(fleet.FleetChecks, StockKafkaCase):
    cluster_class = Racks
    gate_path = f"/v1/admissions/{TOKEN}"

    def sidecar_settings(self, _node):
        return {"drain.slot.max.unavailable": 2, "endpoints.refresh": "3s"}

    def gate_settings(self, directory):
        return {"gate.selector": "app=k", "gate.namespace": "prod", "gate.id.names": "k=0", "broker.id": -1,
                "gate.token.file": directory / "token"}

    def test_the_gate_reads_each_node_once_per_round_at_a_limited_rate(self):
        def leaving():
            return {d["broker"] for d in m.ask(self.cluster[1], "cluster").get("demotions") or ()}

        def whole_round():
            reads = list(api.node_reads)
            ends = [i for i, (node, _) in enumerate(reads) if node == "node-20"]
            starts = [i for i, (node, _) in enumerate(reads) if node == "node-1"]
            return len(ends) >= 2 and reads[max(i for i in starts if i < ends[1]) : ends[1] + 1]

        api, _, _ = self.start_gate()
        api.moved, api.pods = {"k-4": "node-2"}, 20
        nodes, times = zip(*c.wait_for("a whole round has passed", whole_round, 120), strict=True)
        self.assertEqual(list(nodes), [f"node-{i}" for i in range(1, 21) if i != 4])
        self.assertGreater(times[-1] - times[0], 0.04 * (len(nodes) - 1))
        api.taints = {"node-2": ["example.com/spot"]}
        c.wait_for("both brokers of the node are leaving", lambda: leaving() == {2, 4}, 120, 0.5)
        api.taints = {}
        c.wait_for("the notices are withdrawn", lambda: not leaving(), 120, 0.5)


if __name__ == "__main__":
    unittest.main()
