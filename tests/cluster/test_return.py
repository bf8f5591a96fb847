"""D11: leadership that a drain took goes back gently, when its broker is in sync again, and never against a drain."""

import itertools
import json
import re
import time
import unittest

import cluster as c
import zk_txnlog
from group_link import serving_coordinator
from harness import ClusterCase, Load
from processes import held_up_seconds

TOPIC, PARTITIONS = "home", 150


class Return(ClusterCase):
    sidecars = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic(TOPIC, PARTITIONS, 3, min_insync_replicas=2)
        cls.cluster.wait_in_sync()

    def setUp(self):
        self.start_stopped()
        self.wait_home()

    def away(self, broker_id=None):
        """Partitions that are not led by their first replica (of @broker_id)."""
        parts = c.wait_for("a controller tells", self.cluster.partitions)
        return [p["partition"] for p in parts if p["leader"] != p["replicas"][0] and broker_id in (None, p["replicas"][0])]

    def wait_home(self, broker_id=None):
        c.wait_for("leadership is back", lambda: not self.away(broker_id))

    def led_too_early(self, b, since):
        """Partitions that @b was given since then while it was still out of the ISR of another one, as ZooKeeper has it."""
        states, early = {}, []
        for txn in zk_txnlog.read(self.cluster.dir / "zk" / "log"):
            written = {op.path: json.loads(op.data) for op in txn.ops if re.fullmatch(rf"/brokers/topics/{TOPIC}/.*/state", op.path) and op.data}
            given = [path for path, s in written.items() if s["leader"] == b.id and states.get(path, s)["leader"] != b.id]
            states |= written
            if txn.time_ms >= since * 1000 and any(b.id not in s["isr"] for s in states.values()):
                early += given
        return early

    def record(self, drain_id):
        return next((d for d in (self.cluster.get("/v1/drains") or {"drains": []})["drains"] if d["drain_id"] == drain_id), None)

    def restart(self, b):
        b.stop()
        b.start()

    def test_after_a_restart_what_was_taken_goes_back_and_writers_hardly_notice(self):
        # what somebody else has moved is not ours to return
        controller = self.cluster.controller()
        b = next(x for x in self.cluster.brokers if x is not controller)
        mine = [p["partition"] for p in self.leaders(b.id, TOPIC)]
        gaps_file = self.dir / "gaps"
        with Load(self.cluster, TOPIC, PARTITIONS, gaps_file=gaps_file) as load:
            load.reset_gaps()
            self.drain(b.id, drain_id="return-1")
            self.wait_drained(b.id)
            load.wait_acked(500)
            taken = load.freeze_gaps()["max_gap_ms"]
            stopped = time.time()
            self.restart(b)
            self.cluster.wait_in_sync()
            load.reset_gaps()
            before = held_up_seconds(b.pid())
            self.wait_home(b.id)
            load.wait_acked(500)
            load.freeze_gaps()
            held_up = (held_up_seconds(b.pid()) - before) * 1000
            gaps = {int(partition): int(us) / 1000 for partition, us, _ in map(str.split, gaps_file.read_text().splitlines())}
            self.assertEqual([p["partition"] for p in self.leaders(b.id, TOPIC)], mine)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        self.assertEqual(self.led_too_early(b, stopped), [], "in sync comes first")
        # On a machine that does nothing else: some 100 ms, of which 75 lie between two messages of a partition. What a busy one
        # costs is seen at the partitions that stay where they are, and at how long their new leader waited for a processor.
        gap, others = max(gaps[p] for p in mine), max(ms for p, ms in gaps.items() if p not in mine)
        print(f"a gap of {gap:.0f} ms, {others:.0f} ms where nothing moved, {taken} ms by the drain; held up for {held_up:.0f} ms")
        self.assertLess(gap, max(500, 3 * taken) + others + held_up, "a leadership that goes back is as short a gap as one that is taken")
        c.wait_for("its record says so", lambda: (r := self.record("return-1")) and (r["returned_ms"] or 0) > r["ended_ms"])
        c.wait_for("the log says so", lambda: '"event":"leaders-returned"' in controller.log)

    def test_the_drain_of_another_broker_holds_it_up(self):
        first, second = (b for b in self.cluster.brokers if b is not self.cluster.controller())
        self.drain(first.id, drain_id="hold-1")
        self.wait_drained(first.id)
        # At once, and not when the first is back: what was taken from it would go back in between on a slow machine.
        status, body = self.drain(second.id, drain_id="hold-2", replace=True, force=True, reason="test")
        self.assertEqual(status, 200, body)
        self.wait_drained(second.id)
        home = [p["partition"] for p in self.cluster.partitions(TOPIC) if p["replicas"][0] == first.id]
        c.wait_for("the first is in sync", lambda: (self.cluster.get(f"/v1/brokers/{first.id}") or {}).get("caught_up"))
        until = time.monotonic() + 4  # longer than the return would wait
        while time.monotonic() < until:
            back = set(home) - set(self.away(first.id))
            kept = {p["partition"] for p in self.leaders(first.id, TOPIC)} & set(home)
            self.assertEqual(back, kept)
            self.assertEqual(len(self.leaders(second.id, TOPIC)), 0)
            time.sleep(0.2)
        self.assertGreater(len(self.away(first.id)), 0, "nothing goes back while a broker drains")
        self.undo(second.id)
        self.wait_home()

    def test_the_next_controller_gives_back_what_the_last_one_took(self):
        b = self.cluster.controller()
        self.drain(b.id, drain_id="own")
        self.wait_drained(b.id)
        self.restart(b)
        self.wait_home()
        self.assertNotEqual(self.cluster.controller(), b)

    def test_coordinators_return_after_the_other_leaders(self):
        b = serving_coordinator(self.cluster, "any")
        self.cluster.create_topic("newer", 3, 3)
        self.cluster.wait_in_sync()
        self.drain(b.id, drain_id="order-1")
        self.wait_drained(b.id)
        since_ms = time.time() * 1000
        self.restart(b)
        c.wait_for("leadership is back", lambda: (r := self.record("order-1")) and r["returned_ms"])
        returned = {op.path: op.path.split("/")[3] == "__consumer_offsets"
                    for txn in zk_txnlog.read(self.cluster.dir / "zk" / "log") if txn.time_ms >= since_ms
                    for op in txn.ops if op.path.endswith("/state") and op.data and json.loads(op.data)["leader"] == b.id}
        self.assertEqual([key for key, _ in itertools.groupby(returned.values())], [False, True])


if __name__ == "__main__":
    unittest.main()
