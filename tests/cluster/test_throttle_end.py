"""The controller removes a throttle when its move or its topic ends. No tool is left running that could."""

import json
import unittest

import cluster as c
from rigs.moves import MoveCase
from tiers import tier
from zk_client import ZooKeeperClient

LISTS = ",".join(f"{side}.replication.throttled.replicas=*" for side in ("leader", "follower"))


class ThrottleEnd(MoveCase):
    def cli(self, *args):
        return self.cluster.client(*args, "--bootstrap", self.cluster.bootstrap, check=True).stdout

    def reassign(self, topic, replicas, *options):
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}))
        self.cli("reassign", "--reassignment-json-file", plan, *options)

    def stored(self):
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            return json.loads(zk.get("/stepdown/throttles") or "{}").get("topics")

    def begin_slowly(self, topic):
        self.place(topic, [[1, 2]], min_isr=1)
        self.fill(topic)
        self.reassign(topic, [1, 3], "--execute", "--throttle", 1000)
        c.wait_for("the controller has stored it", lambda: self.stored() == [topic])
        self.assertEqual(self.throttled(), {"1", "2", "3", topic})

    def await_end(self, left=()):
        c.wait_for("the throttle is removed", lambda: self.stored() == [] and self.throttled() == set(left))

    def test_with_a_move_that_completes(self):
        self.begin_slowly("done")
        self.reassign("done", [1, 3], "--execute", "--additional", "--throttle", 1 << 30)
        self.await_end()
        self.assertEqual(set(self.replicas("done")), {1, 3})

    def test_with_a_topic_that_is_deleted_as_the_controller_dies(self):
        self.begin_slowly("deleted")
        controller = self.cluster.controller()
        self.cli("topics", "delete", "deleted")
        self.kill(controller.id)
        controller.start()
        self.await_end()

    @tier("release")
    def test_with_a_move_that_is_cancelled(self):
        self.begin_slowly("cancelled")
        self.reassign("cancelled", [1, 3], "--cancel", "--preserve-throttles")
        self.await_end()

    @tier("release")
    def test_with_a_standing_throttle_the_rates_stay(self):
        self.begin_slowly("moved")
        self.place("standing", [[1]], min_isr=1)
        self.cli("configs", "alter", "standing", "--add-config", LISTS)
        self.reassign("standing", [2], "--execute", "--additional")
        self.reassign("moved", [1, 3], "--execute", "--additional", "--throttle", 1 << 30)
        self.await_end({"1", "2", "3", "standing"})
        self.reassign("standing", [2], "--verify")
        self.assertEqual(self.throttled(), set())


if __name__ == "__main__":
    unittest.main()
