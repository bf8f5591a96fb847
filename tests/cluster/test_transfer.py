"""Planned leader changes hand over the records that were written with acks=0 and acks=1.

Broker 2 is the successor. Its disk hangs for one topic, so it lags while it keeps responding to the controller.
"""

import json
import signal
import time
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, DrainCase
from kafka_link import Link
from rigs.eviction_gate import Gate
from zk_client import ZooKeeperClient

RECORDS = 5
LEADER, SUCCESSOR, BYSTANDER = 1, 2, 3


class SuccessorCase(DrainCase):
    sidecars = False
    config = {**PATIENT, "leadership.return.enable": False, "leader.forwarding.ms": 0}

    @classmethod
    def setUpClass(cls):
        shim = c.find_build() / "tests" / "support" / "libio_fault.so"
        if not shim.exists():
            raise unittest.SkipTest("this build is sanitized: nothing can be preloaded")
        super().setUpClass()
        cls.fault = cls.dir / "io-fault"
        cls.cluster[SUCCESSOR].env = {"LD_PRELOAD": str(shim), "IO_FAULT": str(cls.fault)}
        cls.cluster[SUCCESSOR].stop()

    def setUp(self):
        super().setUp()
        self.topic = self.id().rpartition(".")[2]
        self.addCleanup(self.tool, "topics", "delete", self.topic)

    def tearDown(self):
        self.fault.unlink(missing_ok=True)
        super().tearDown()

    def tool(self, *args):
        r = self.cluster.client(*args, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    def leader(self):
        return c.wait_for("a controller responds", lambda: self.cluster.partitions(self.topic))[0]["leader"]

    def create(self, replicas=(LEADER, SUCCESSOR)):
        self.place(self.topic, [replicas], min_isr=1)
        self.cluster.wait_in_sync()

    def write_ahead_of_successor(self):
        self.fault.write_text(f"hang:/{self.topic}-0/")
        with Link(self.cluster[LEADER], 60) as link:
            link.send(0, 9, k.produce_body(9, [(self.topic, [(0, k.batch())])], acks=0))
            for offset in range(1, RECORDS):
                answer = link.produce(self.topic, k.batch(), acks=1)
                self.assertEqual((answer["error"], answer["base_offset"]), (0, offset))

    def waits_logged(self):
        line = f"[{self.topic},0] waits for broker {SUCCESSOR}"
        return sum((b.dir / "data" / "state-change.log").read_text().count(line) for b in self.cluster.brokers)

    def wait_until_move_waits(self):
        c.wait_for("the move waits or is made", lambda: self.waits_logged() > 0 or self.leader() != LEADER)
        self.assertEqual(self.leader(), LEADER)

    def assert_handed_over(self, to=SUCCESSOR, records=RECORDS):
        self.fault.unlink(missing_ok=True)
        c.wait_for("leadership has moved", lambda: self.leader() == to)
        with Link(self.cluster[to], 60) as link:
            c.wait_for("the successor serves", lambda: link.offset(self.topic, -1)[0] == 0)
            self.assertEqual(link.offset(self.topic, -1)[2], records)

    def start_drain(self, **body):
        self.assertLess(self.drain(LEADER, **body)[0], 300)
        self.addCleanup(self.undo, LEADER)

    def check_drain_after_a_wide_topic_is_created(self):
        """The leader creates that many replicas in several turns, and assembles its response from them."""
        self.create()
        self.place("wide", [[LEADER]] * 60, min_isr=1)
        self.addCleanup(self.tool, "topics", "delete", "wide")
        with Link(self.cluster[LEADER], 60) as link:
            # The controller sends the metadata after the response to LeaderAndIsr.
            c.wait_for("the leader knows it", lambda: len(link.metadata(["wide"])["topics"][0]["partitions"]) == 60)
        self.write_ahead_of_successor()
        self.start_drain()
        self.wait_until_move_waits()
        self.assert_handed_over()


class LaggingSuccessor(SuccessorCase):
    def test_a_drain_waits_after_a_wide_topic_is_created(self):
        self.check_drain_after_a_wide_topic_is_created()

    def test_a_drain_waits_only_for_the_lagging_partition(self):
        self.create()
        self.place("other", [[LEADER, BYSTANDER]], min_isr=1)
        self.addCleanup(self.tool, "topics", "delete", "other")
        self.write_ahead_of_successor()
        self.start_drain()
        self.wait_until_move_waits()
        c.wait_for("the other partition has moved", lambda: self.leaders(BYSTANDER, "other"))
        status = self.drain_status(LEADER)
        self.assertEqual((status["state"], [b["reason"] for b in status["blocked"] if b["leads"]]),
                         ("draining", ["successor_catching_up"]))
        self.assert_handed_over()
        status = self.wait_drained(LEADER)
        self.assertEqual((status["forced_moves"], status["records_at_risk"]), (0, 0))

    def test_a_write_during_the_wait_is_acknowledged_and_handed_over(self):
        self.create()
        self.write_ahead_of_successor()
        self.start_drain()
        self.wait_until_move_waits()
        with Link(self.cluster[LEADER], 60) as link:
            before = self.cluster[LEADER].log_bytes(self.topic)
            link.send(0, 9, k.produce_body(9, [(self.topic, [(0, k.batch())])], acks=1))
            c.wait_for("the record is appended", lambda: self.cluster[LEADER].log_bytes(self.topic) > before)
            self.assert_handed_over(records=RECORDS + 1)
            self.assertEqual(k.produce_answer(9, link.receive(0, 9)[1])[0][self.topic, 0][0]["error"], 0)

    def test_a_drain_chooses_another_successor_if_there_is_one(self):
        self.create((LEADER, SUCCESSOR, BYSTANDER))
        self.place("ballast", [[BYSTANDER]] * 3, min_isr=1)  # so that the lagging replica is chosen first
        self.addCleanup(self.tool, "topics", "delete", "ballast")
        self.write_ahead_of_successor()
        self.start_drain()
        c.wait_for("leadership has moved", lambda: self.leader() != LEADER)
        self.assert_handed_over(to=BYSTANDER)

    def test_a_cancelled_drain_acknowledges_without_the_successor_again(self):
        self.create()
        self.write_ahead_of_successor()
        self.drain(LEADER)
        self.wait_until_move_waits()
        self.undo(LEADER)
        with Link(self.cluster[LEADER], 20) as link:
            self.assertEqual(link.produce(self.topic, k.batch(), acks=1)["error"], 0)

    def test_a_damaged_leader_waits_and_then_reports_the_records_at_risk(self):
        """The successor lacks the damaged batch, and is silent when the damage is reported."""
        successor = self.cluster[SUCCESSOR]
        successor.stop()
        controller = self.cluster.controller()
        successor.start()
        self.create()
        batch = k.batch([bytes(700_000)])  # a fetch that is already waiting has room for only one
        with Link(self.cluster[LEADER], 60) as link:
            self.assertEqual(link.produce(self.topic, batch)["error"], 0)
        silences = controller.log.count("broker-silent")
        successor.freeze()
        self.addCleanup(successor.signal, signal.SIGCONT)
        with Link(self.cluster[LEADER], 60) as link:
            for _ in range(3):
                self.assertEqual(link.produce(self.topic, batch, acks=1)["error"], 0)
        c.wait_for("a check finds the successor silent", lambda: controller.try_get(f"/v1/brokers/{LEADER}/check")
                   and controller.log.count("broker-silent") > silences)
        (segment,) = (self.cluster[LEADER].dir / "data" / f"{self.topic}-0").glob("*.log")
        with segment.open("r+b") as f:
            for offset in 0, 2:  # a consumer can read the first, and the successor lacks the second
                f.seek(offset * len(batch))
                f.write(bytes(61))  # the batch's header
        with Link(self.cluster[LEADER], 60) as link:
            link.fetch(self.topic, 0)
        c.wait_for("the damage is reported", lambda: controller.log.count("replica-damaged"))
        successor.signal(signal.SIGCONT)
        line = f"Forced leadership of partition [{self.topic},0]"
        c.wait_for("the move is reported",
                   lambda: any(line in (b.dir / "data" / "state-change.log").read_text() for b in self.cluster.brokers))
        self.assertEqual(self.leader(), SUCCESSOR)

    def test_a_move_forced_by_the_deadline_reports_the_records_at_risk(self):
        self.create()
        self.write_ahead_of_successor()
        self.start_drain(deadline_ms=1000)
        c.wait_for("the move is forced", lambda: self.leader() == SUCCESSOR)
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            self.assertTrue(self.slot_with_forced_move(zk))
        status = self.drain_status(LEADER)
        self.assertEqual(status["forced_moves"], 1)
        self.assertEqual(status["records_at_risk"], RECORDS)
        self.assertIn("leader-transfer-forced", self.cluster.controller().log)

    def test_the_deadline_of_a_caller_that_can_decline_forces_nothing(self):
        self.create()
        self.write_ahead_of_successor()
        result = self.cluster.client("drain", LEADER, "--wait", "--restart", "--before-stop", "--deadline", "8s",
                                     "--socket", "", "--endpoints", self.cluster.endpoints(), timeout=120)
        self.assertEqual((result.returncode, self.leader()), (75, LEADER), result.stdout + result.stderr)

    def test_the_deadline_of_a_roll_forces_nothing(self):
        self.create()
        self.write_ahead_of_successor()
        result = self.cluster.client("roll", "--endpoints", self.cluster.endpoints(), "--brokers", LEADER, "--deadline",
                                     "8s", "--state", self.dir / "late-roll.json", "--host-command", "sh -c",
                                     "--restart", "false", timeout=120)
        self.assertIn("could not transfer its leadership", result.stdout)
        self.assertEqual((result.returncode, self.leader()), (80, LEADER), result.stdout + result.stderr)
        self.assertNotEqual(self.drain_status(LEADER)["state"], "draining")
        self.start_drain()
        self.assert_handed_over()

    def test_the_deadline_of_an_eviction_forces_nothing(self):
        self.create()
        self.write_ahead_of_successor()
        gate = Gate(self, self.cluster[BYSTANDER], {"drain.deadline": "1s"})
        self.addCleanup(self.undo, LEADER)
        c.wait_for("the eviction begins a drain", lambda: not gate.allows(LEADER) and self.holder())
        self.wait_until_move_waits()
        # A forced move would follow within a second or two.
        deadline_ms = self.drain_status(LEADER)["deadline_ms"]
        c.wait_for("the deadline is long past", lambda: time.time() * 1000 > deadline_ms + 5000)
        self.assertEqual(self.leader(), LEADER)
        self.assert_handed_over()
        c.wait_for("the eviction is allowed", lambda: gate.allows(LEADER))

    @staticmethod
    def slot_with_forced_move(zk):
        text = zk.get("/stepdown/drain_slot")
        return b"forced_moves" in text and json.loads(text)

    def test_the_next_controller_reports_a_forced_move_too(self):
        self.create()
        self.write_ahead_of_successor()
        self.start_drain()
        self.wait_until_move_waits()
        self.start_drain(deadline_ms=1000)
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            c.wait_for("the move is forced", lambda: self.leader() == SUCCESSOR)
            epoch = zk.get("/controller_epoch")
            zk.delete("/controller")
            c.wait_for("there is a new controller", lambda: zk.get("/controller_epoch") != epoch)
        status = c.wait_for("it has the drain", lambda: (s := self.drain_status(LEADER)) and s["state"] != "none" and s)
        self.assertEqual((status["forced_moves"], status["records_at_risk"]), (1, RECORDS))

    def test_the_end_of_the_leaders_session_counts_as_a_forced_move(self):
        self.create()
        self.write_ahead_of_successor()
        self.start_drain()
        self.wait_until_move_waits()
        self.cluster[LEADER].kill(missed=True)
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            slot = c.wait_for("the slot has the move", lambda: self.slot_with_forced_move(zk))
        self.assertEqual([(h["forced_moves"], h["records_at_risk"]) for h in slot["holders"]], [(1, RECORDS)])
        self.fault.unlink()
        self.start_stopped()

    def test_a_move_forced_by_sigterm_is_in_the_brokers_record(self):
        self.create()
        self.write_ahead_of_successor()
        self.cluster[LEADER].signal(signal.SIGTERM)
        c.wait_for("the move is forced", lambda: self.leader() == SUCCESSOR)
        self.assertGreater(self.waits_logged(), 0)
        self.fault.unlink()
        c.wait_for("the broker has stopped", lambda: not self.cluster[LEADER].running())
        record = json.loads((self.cluster[LEADER].dir / "data" / "last-handover.json").read_text())
        self.assertEqual((record["forced_moves"], record["records_at_risk"]), (1, RECORDS))
        self.assertIn("acks=1", record["unprotected"])
        self.start_stopped()


if __name__ == "__main__":
    unittest.main()
