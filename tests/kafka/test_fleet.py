"""The checks of fleet.py on Apache Kafka, also beside a sidecar of the previous release."""

import sys
import unittest

import cluster as c
from fakes.fake_nodes import TOKEN
from rigs import fleet
from rigs import maintenance as m
from stock_kafka import StockKafka, StockKafkaCase

sys.path.append(str(c.ROOT / "tests/upgrade"))
import release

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

    def downgrade(self, node):
        self.addCleanup(setattr, node, "build", node.build)
        try:
            node.build = release.build(release.SECOND)
        except release.NoHistoryError as e:
            self.skipTest(str(e))
        node.kill_sidecar()
        node.configure_sidecar({})
        node.start_sidecar()

    def test_a_released_sidecar_waits_for_every_holder(self):
        """Broker 1 may stop at any moment. The newer holder is back, and only the released sidecar could notice."""
        self.downgrade(self.cluster[2])
        self.assert_admitted(self.begin_stop(1))
        self.assert_admitted(self.begin_stop(4))
        for broker in (1, 3, 4):
            self.cluster[broker].kill_sidecar()
        waiting = self.assert_waits(2, "held by broker")
        self.cluster[4].stop()
        self.cluster[4].start_unit()
        c.wait_for("it is in sync", lambda: m.stepdown(self.cluster[2], "broker", 4).returncode == 0, 180, 0.5)
        self.run_on(2, "check", 2, status=75)
        self.assertIsNone(waiting.poll())
        self.cluster[4].start_sidecar()
        self.run_on(1, "drain", "--undo")
        self.assert_admitted(waiting)

    def test_a_demotion_outlasts_the_records_of_a_released_sidecar(self):
        before = self.wait_balanced()
        self.downgrade(self.cluster[2])
        self.demote(1)
        for broker in (1, 3, 4):
            self.cluster[broker].kill_sidecar()
        self.assert_admitted(self.begin_stop(2))
        self.run_on(2, "drain", "--undo")
        self.assertIn("broker 1 is demoted", self.run_on(3, "broker", 1))
        self.run_on(3, "demote", 1, "--undo")
        c.wait_for("orders and leaders are restored", lambda: self.layout() == before)


if __name__ == "__main__":
    unittest.main()
