"""`kubectl drain` through the stand-alone gate, on three real kubelets with real Apache Kafka under load."""

import unittest

import cluster as c
from control_plane import why_not
from gate_case import GATE, GateCase, import_programs
from kafka_pods import Background, StrimziOnLocalDisks, is_running
from tiers import tier

TIER = "release"


def broker_on(node):
    return node.replace("node", "my-cluster-dual")


@unittest.skipIf(why_not(images=False), why_not(images=False))
class DrainCase(GateCase):
    shape_class, section, nodes, port = StrimziOnLocalDisks, "Strimzi", 3, 9092

    @classmethod
    def import_gate_image(cls):
        import_programs(cls.plane, cls.plane.build, cls.dir / "gate")

    def drain(self, node, seconds=300, check=True):
        # No controller owns the imitated pods, hence --force.
        return self.kubectl("drain", node, "--force", f"--timeout={seconds}s", check=check)

    def bring_back(self, node):
        self.kubectl("uncordon", node)
        self.wait_idle()


@tier("commit")
class OneDrain(DrainCase):
    def test_a_drained_node_holds_the_next_until_it_is_back(self):
        def rejection():
            response = self.api.evict(broker_on("node-2"))
            self.assertFalse(response.ok)
            return response.message

        with self.load():
            self.drain("node-1")
            # While the controllers elect a leader, the gate gives that as its reason.
            c.wait_for("the gate names the holder", lambda: "node 1 holds the drain slot" in rejection(), 60, 1)
            self.bring_back("node-1")


class ThreeNodes(DrainCase):
    def test_each_node_is_drained_in_turn(self):
        before = self.uids()
        with self.load():
            for node in self.plane.nodes:
                self.drain(node)
                self.kubectl("uncordon", node)  # only the gate waits for the broker
            self.wait_replaced(before)

    def test_while_a_node_is_lost_with_a_replica_of_the_gate_a_drain_waits(self):
        hosts = {pod["spec"]["nodeName"] for pod in self.api.pods(GATE).values()}
        lost, drained, _ = sorted(self.plane.nodes, key=lambda node: node not in hosts)
        pod, before = broker_on(drained), self.uids()
        with self.load():
            with self.plane.node_lost(lost), Background(lambda: self.drain(drained, 20, check=False)):
                c.wait_for("the node is NotReady", lambda: not self.plane.node_ready(lost), 180, 2)
                reason = "the controller quorum needs 2 of its 3 voters, and 1 would remain"
                c.wait_for("the gate names the cause", lambda: reason in self.api.evict(pod).message, 180, 2)
                self.assertEqual(self.uids(), before)
                self.assertTrue(is_running(self.pods()[pod]))
            self.drain(drained)
            self.bring_back(drained)
        self.assertNotEqual(self.uids()[pod], before[pod])


if __name__ == "__main__":
    unittest.main()
