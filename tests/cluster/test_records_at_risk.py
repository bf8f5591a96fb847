"""A stop either keeps the records that were written with acks=1, or reports that it may not have."""

import json
import os
import subprocess
import unittest
from unittest import mock

import cluster as c
import kafka_wire as k
from kafka_link import Link
from rigs.ensemble import paused
from test_transfer import BYSTANDER, LEADER, RECORDS, SUCCESSOR, SuccessorCase

NOT_ENOUGH_REPLICAS = 19


class StopRecords(SuccessorCase):
    def hook(self, *args):
        process = self.start_client(LEADER, "--before-stop", *args)
        self.addCleanup(process.kill)
        return process

    def record_of(self, hook):
        return json.loads(hook.communicate(timeout=120)[0])

    def force_a_move(self):
        self.create()
        self.write_ahead_of_successor()
        self.drain(LEADER, deadline_ms=1)
        c.wait_for("the move is forced", lambda: self.leader() == SUCCESSOR)
        self.fault.unlink()

    def test_a_stop_after_a_forced_move_is_unprotected(self):
        self.addCleanup(self.undo, LEADER)
        self.force_a_move()
        record = self.record_of(self.hook())
        self.assertEqual((record["verdict"], record["gap"], record["records_at_risk"]),
                         ("drained", "records_at_risk", RECORDS))
        self.assertIn("acks=1", record["unprotected"])

    def lose_the_leaders_session(self):
        epoch = self.cluster[LEADER].try_get("/v1/broker")["epoch"]
        self.cluster[LEADER].end_session()
        c.wait_for("it registers again", lambda: (self.cluster[LEADER].try_get("/v1/broker") or {}).get("epoch", 0)
                   > epoch)
        self.fault.unlink()

    def test_a_stop_that_joins_a_drain_learns_what_an_expiry_has_cost(self):
        self.create()
        self.write_ahead_of_successor()
        self.addCleanup(self.undo, LEADER)
        self.drain(LEADER)
        self.wait_until_move_waits()
        self.lose_the_leaders_session()
        record = self.record_of(self.hook())
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", None))

    def test_the_stop_of_a_broker_that_never_responds_has_no_evidence(self):
        self.create()
        pid = self.cluster[LEADER].pid()
        with paused(pid), mock.patch.dict(os.environ, SERVICE_RESULT="success", MAINPID=str(pid)):
            self.cluster[LEADER].end_session()
            self.cluster.wait_brokers(2)
            record = self.record_of(self.hook())
        self.cluster.wait_in_sync()
        self.assertEqual((record["verdict"], record["gap"], record["records_at_risk"]),
                         ("unknown-broker", "records_at_risk", None))

    def test_an_expiry_counts_while_the_stop_waits_for_its_turn(self):
        self.create()
        self.drain(BYSTANDER)
        self.wait_drained(BYSTANDER)
        self.write_ahead_of_successor()
        self.addCleanup(self.undo, LEADER)
        hook = self.hook()
        c.wait_for("it waits", lambda: (s := self.drain_status(LEADER)) and s["state"] == "waiting_for_slot")
        self.lose_the_leaders_session()
        self.undo(BYSTANDER)
        record = self.record_of(hook)
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", RECORDS))
        history = c.wait_for("a controller responds", lambda: self.cluster.get("/v1/drains"))["drains"]
        self.assertEqual([d["gap"] for d in history if d["drain_id"] == record["drain_id"]], ["records_at_risk"])

    def test_a_shutdown_waits_until_the_follower_has_the_records(self):
        self.create()
        self.write_ahead_of_successor()
        self.addCleanup(self.undo, LEADER)
        hook = self.hook("--cluster-shutdown")
        status = c.wait_for("it is declared", lambda: (s := self.drain_status(LEADER)) and s["slot"] and s)
        self.assertEqual(status["state"], "waiting_for_slot")
        self.fault.unlink()
        record = self.record_of(hook)
        self.assertEqual((record["verdict"], record["unprotected"], record["records_at_risk"]),
                         ("cluster-stop", None, 0))
        self.assertEqual(self.cluster[SUCCESSOR].log_bytes(self.topic), self.cluster[LEADER].log_bytes(self.topic))

    def test_a_shutdown_reports_what_a_hung_follower_lacks(self):
        self.create()
        self.write_ahead_of_successor()
        self.addCleanup(self.undo, LEADER)
        record = self.record_of(self.hook("--cluster-shutdown"))
        self.assertEqual((record["verdict"], record["gap"], record["records_at_risk"]),
                         ("cluster-stop", "records_at_risk", RECORDS))

    def test_a_shutdown_acknowledges_only_what_the_next_leader_has(self):
        self.place(self.topic, [[LEADER, BYSTANDER]], min_isr=2)
        self.addCleanup(self.start_stopped)
        self.record_of(self.hook("--cluster-shutdown"))
        self.cluster[BYSTANDER].stop()
        with Link(self.cluster[LEADER], 60) as link:
            c.wait_for("the leader is alone", lambda: link.produce(self.topic, k.batch(), timeout_ms=100)["error"]
                       == NOT_ENOUGH_REPLICAS)
            self.assertEqual(link.produce(self.topic, k.batch(), acks=1)["error"], NOT_ENOUGH_REPLICAS)
            self.undo(LEADER)
            c.wait_for("acks=1 works again", lambda: link.produce(self.topic, k.batch(), acks=1)["error"] == 0)

    def test_a_shutdown_counts_the_uncommitted_records_of_an_earlier_leader(self):
        self.place(self.topic, [[SUCCESSOR, LEADER, BYSTANDER]], min_isr=3)
        self.addCleanup(self.start_stopped)
        self.cluster[BYSTANDER].kill(missed=True)
        c.wait_for("it has left the ISR", lambda: (p := self.cluster.partitions(self.topic)) and len(p[0]["isr"]) == 2)
        with Link(self.cluster[SUCCESSOR], 60) as link:
            c.wait_for("a write succeeds", lambda: link.produce(self.topic, k.batch(), acks=1)["error"] == 0)
        self.addCleanup(self.undo, SUCCESSOR)
        self.assertLess(self.drain(SUCCESSOR, force=True, reason="test")[0], 300)
        c.wait_for("leadership has moved", lambda: self.leader() == LEADER)
        self.addCleanup(self.undo, LEADER)
        self.assertEqual(self.record_of(self.hook("--cluster-shutdown"))["records_at_risk"], 1)

    def test_a_leader_that_fails_during_a_shutdown_leaves_the_risk_unknown(self):
        self.create()
        self.write_ahead_of_successor()
        self.addCleanup(self.start_stopped)
        self.addCleanup(self.undo, BYSTANDER)
        self.drain(BYSTANDER, cluster_shutdown=True)
        self.cluster[LEADER].kill(missed=True)
        self.fault.unlink()
        c.wait_for("it is replaced", lambda: self.leader() == SUCCESSOR)
        status = c.wait_for("stops are granted", lambda: (s := self.drain_status(BYSTANDER))
                            and s["state"] == "cluster_stop" and s)
        self.assertIsNone(status["records_at_risk"])

    def test_a_shutdown_prefers_a_responsive_follower_to_a_paused_one(self):
        if self.cluster.controller().id == SUCCESSOR:
            self.cluster[SUCCESSOR].kill(missed=True)
            self.start_stopped()
        healthy = self.cluster.controller().id
        leader = LEADER if healthy == BYSTANDER else BYSTANDER
        self.create((leader, SUCCESSOR, healthy))
        self.addCleanup(self.start_stopped)
        with paused(self.cluster[SUCCESSOR].pid()), Link(self.cluster[leader], 60) as link:
            for _ in range(RECORDS):
                self.assertEqual(link.produce(self.topic, k.batch(), acks=1)["error"], 0)
            self.record_of(self.start_client(leader, "--cluster-shutdown"))
            self.cluster[leader].stop()
            c.wait_for("it is replaced", lambda: self.leader() != leader)
        self.assert_handed_over(to=healthy)

    def test_a_forced_move_ends_a_roll(self):
        self.create()
        self.write_ahead_of_successor()
        with subprocess.Popen(
            [self.cluster.build / "sidecar/cli/stepdown", "roll", "--endpoints", self.cluster.endpoints(),
             "--brokers", str(LEADER), "--state", self.dir / "roll.json", "--verdict", "", "--host-command", "sh -c",
             "--restart", f"{c.SUPPORT}/service --dir {self.cluster.dir} restart {LEADER}"],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        ) as roll:
            self.addCleanup(roll.kill)
            self.wait_until_move_waits()
            self.drain(LEADER, deadline_ms=1)
            c.wait_for("the move is forced", lambda: self.leader() == SUCCESSOR)
            self.fault.unlink()
            output = roll.communicate(timeout=120)[0]
        self.assertEqual(roll.returncode, 80, output)
        self.assertIn("transfer was forced", output)


if __name__ == "__main__":
    unittest.main()
