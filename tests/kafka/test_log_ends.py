"""The sidecar, the gate and the commands before a fake Kafka whose in-sync replicas have different log ends."""

import functools
import itertools
import json
import subprocess
import time
import unittest

import cluster as c
from rigs.large_fleet import LargeFleet


class LogEnds(unittest.TestCase):
    def setUp(self):
        self.fleet = self.enterContext(LargeFleet(4, 0, 0))
        self.kafka = self.fleet.kafka
        self.kafka.add_topic("t", [(1, 2, 3)])
        self.set_ends(100, 100, 60)

    def set_ends(self, *ends):
        self.kafka.log_ends = {broker: (lambda end=end: end) for broker, end in enumerate(ends, 1)}

    def cause(self, broker):
        return json.loads(self.fleet.run(broker, "check", broker, "--json").stdout)["ruling_cause"]

    def force(self):
        return json.loads(self.fleet.run(1, "drain", "--wait", "--before-stop", "--force", "--reason", "test",
                                         "--json").stdout)

    def command(self, *arguments):
        return subprocess.run([self.fleet.build / "sidecar/cli/stepdown", *arguments, "--bootstrap",
                               f"127.0.0.1:{self.kafka.ports[1]}"], capture_output=True, timeout=120, check=False)

    def test_a_check_predicts_the_waits(self):
        self.assertEqual([self.cause(broker) for broker in (1, 2, 3)], ["unreplicated", "spare_behind", None])

    def test_followers_that_keep_up_with_steady_writes_are_caught_up(self):
        self.kafka.log_ends = dict.fromkeys((1, 2, 3), itertools.count().__next__)
        self.assertIsNone(self.cause(1))

    def test_a_follower_that_fetches_in_batches_gets_the_time_of_one_fetch(self):
        self.kafka.configs["3"] = {"replica.fetch.min.bytes": "65536", "replica.fetch.wait.max.ms": "20000"}
        first_reading = functools.cache(time.monotonic)
        self.kafka.log_ends[3] = lambda: 100 if first_reading() + 2 < time.monotonic() else 60
        self.assertIsNone(self.cause(2))

    def test_a_forced_stop_counts_the_records(self):
        record = self.force()
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", 40))

    def test_the_number_is_unknown_while_writes_continue(self):
        self.kafka.log_ends[1] = itertools.count(100).__next__
        record = self.force()
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", None))

    def test_an_unknown_log_end_is_not_zero(self):
        self.set_ends(-1, 100, 100)
        self.assertEqual(self.cause(1), "unreplicated")
        record = self.force()
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", None))

    def test_a_log_that_is_longer_than_the_leaders_proves_nothing(self):
        self.set_ends(100, 100, 140)
        self.assertEqual([self.cause(broker) for broker in (1, 2)], ["unreplicated", "spare_behind"])

    def wait_through(self, event):
        """The stop's status, if @event happens during its wait."""
        self.fleet.sidecar(1)
        c.wait_for("the slot has a record", lambda: self.kafka.records)
        stop = self.fleet.begin_stop(1)
        c.wait_for("the stop waits", lambda: self.fleet.get(1, "/status").get("unreplicated_records") == 40)
        event()
        self.assertEqual(stop.wait(120), 0)
        status = self.fleet.get(1, "/status")
        return status["gap"], status["records_at_risk"]

    def test_followers_that_catch_up_during_the_wait_leave_no_gap(self):
        self.assertEqual(self.wait_through(lambda: self.set_ends(100, 100, 100)), (None, 0))

    def test_an_election_by_kafka_during_the_wait_is_not_taken_for_a_catch_up(self):
        def elect():
            self.kafka.add_topic("t", [(3, 2, 1)])
            self.set_ends(100, 60, 60)

        self.assertEqual(self.wait_through(elect), ("records_at_risk", None))
        history = json.loads(self.fleet.run(1, "drains", "--json").stdout)["drains"]
        self.assertEqual(history[0]["gap"], "records_at_risk")

    def test_a_deleted_topic_is_not_taken_for_an_election(self):
        def delete():
            """During a comparison, so that the next one finds all brokers informed."""
            self.kafka.delete_topic("t")
            return 60

        self.assertEqual(self.wait_through(lambda: self.kafka.log_ends.update({3: delete})), (None, 0))

    def test_a_protected_stop_claims_no_count_while_a_log_grows(self):
        self.kafka.log_ends = dict.fromkeys((1, 2, 3), itertools.count(1).__next__)
        record = json.loads(self.fleet.run(1, "drain", "--wait", "--before-stop", "--json").stdout)
        self.assertEqual((record["gap"], record["records_at_risk"]), (None, None))

    def trail(self):
        """The followers reach a mark at the sixth poll, which is within a second."""
        marks = []

        def leader():
            marks.append(100 * (len(marks) + 1))
            return marks[-1]

        self.kafka.log_ends = {1: leader} | dict.fromkeys((2, 3), lambda: max(marks[-1] - 500, 0))

    def reassign(self, *replicas):
        """Returns whether the command has sent its request."""
        plan = self.fleet.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": replicas}]}))
        self.command("reassign", "--execute", "--reassignment-json-file", plan)
        return self.kafka.requests["AlterPartitionReassignments"] > 0

    def test_a_successor_must_reach_a_recent_log_end(self):
        self.create_slot()
        self.kafka.add_topic("__stepdown", [(4, 1)], self.kafka.configs["__stepdown"])
        self.trail()
        self.assertIn("all records of t-0", self.fleet.run(1, "demote", 1, "--deadline", "1s").stderr)

    def test_a_reassignment_accepts_followers_that_fetch_in_batches(self):
        self.trail()
        self.assertTrue(self.reassign(2, 3))

    def test_a_reassignment_notices_a_burst_during_its_wait(self):
        self.kafka.log_ends[1] = itertools.chain([100], itertools.repeat(2000)).__next__
        self.kafka.log_ends[3] = itertools.chain([60] * 4, itertools.repeat(100)).__next__
        self.assertFalse(self.reassign(2, 3))

    def test_an_order_is_taken_back_if_its_election_does_not_follow(self):
        orders = []

        def reorder(_broker, request):
            orders.extend(topic["Partitions"][0]["Replicas"] for topic in request["Topics"] if topic["Name"] == "t")
            self.set_ends(200 if orders else 100, 100, 100)
            return {}

        self.kafka.on_alterpartitionreassignments = reorder
        self.assertEqual(self.fleet.run(1, "demote", 1, "--deadline", "1s").returncode, 75)
        self.assertEqual(orders, [[2, 3, 1], [1, 2, 3]])

    def test_an_undone_drain_puts_its_broker_first_only_with_the_records(self):
        def reorder(_broker, request):
            for topic in request["Topics"]:
                name = topic["Name"]
                self.kafka.add_topic(name, [tuple(topic["Partitions"][0]["Replicas"])], self.kafka.configs[name])
            return {}

        self.kafka.on_alterpartitionreassignments = reorder
        self.set_ends(100, 100, 100)
        drain = self.fleet.spawn(*self.fleet.command(1, "drain", "--wait"))
        c.wait_for("the broker is last", lambda: self.kafka.assignments["t"] == [(2, 3, 1)])
        drain.kill()
        self.set_ends(100, 140, 140)
        result = self.fleet.run(1, "drain", "--undo")
        self.assertEqual((result.returncode, self.kafka.assignments["t"]), (0, [(2, 3, 1)]))
        self.assertRegex(result.stdout, "must catch up on t-0.*repeat the undo")
        self.set_ends(140, 140, 140)
        self.fleet.run(1, "drain", "--undo")
        self.assertEqual(self.kafka.assignments["t"], [(1, 2, 3)])

    def test_a_demotion_stays_incomplete_if_its_successor_falls_out_of_the_isr(self):
        def fall_out():
            self.kafka.set_lagging(2, 3)
            return 60

        self.create_slot()
        self.kafka.add_topic("__stepdown", [(4, 1)], self.kafka.configs["__stepdown"])
        self.kafka.log_ends[2] = fall_out
        result = self.fleet.run(1, "demote", 1, "--deadline", "8s")
        self.assertEqual(result.returncode, 75, result)

    def test_force_moves_a_leader_and_reports_the_records(self):
        plan = self.fleet.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": [3]}]}))
        move = "reassign", "--execute", "--reassignment-json-file", plan
        self.assertIn(b"--force", self.command(*move).stderr)
        self.assertIn(b"lacks 40 records", self.command(*move, "--force").stderr)
        self.assertEqual(self.kafka.requests["AlterPartitionReassignments"], 1)

    def test_force_does_not_apply_to_the_demotion_of_another_broker(self):
        self.set_ends(100, 60, 60)
        self.assertEqual(self.fleet.run(1, "demote", 1, "--deadline", "1s").returncode, 75)
        self.assertNotIn("forced", self.fleet.run(2, "demote", 2, "--undo", "--force", "--deadline", "1s").stderr)
        self.assertIn("forced 1 election", self.fleet.run(1, "demote", 1, "--force", "--deadline", "1s").stderr)

    def test_a_forced_demotion_prefers_the_longest_log_if_the_leaders_end_is_unknown(self):
        orders = []
        self.kafka.on_alterpartitionreassignments = lambda _broker, request: orders.extend(
            topic["Partitions"][0]["Replicas"] for topic in request["Topics"] if topic["Name"] == "t") or {}
        self.set_ends(-1, 60, 100)
        self.fleet.run(1, "demote", 1, "--force", "--deadline", "1s")
        self.assertEqual(orders[0], [3, 2, 1])

    def fence_in_queue(self):
        """The stop's status, if its broker is fenced and returns with a truncated log."""
        self.fleet.sidecar(1)
        c.wait_for("the slot has a record", lambda: self.kafka.records)
        self.assertEqual(self.fleet.run(4, "drain", "--wait", "--before-stop", "--restart").returncode, 0)
        stop = self.fleet.begin_stop(1)
        c.wait_for("the stop waits", lambda: self.fleet.get(1, "/status").get("ruling_cause") == "slot_held")
        self.kafka.set_fenced(1)
        c.wait_for("the stop notices", lambda: (self.fleet.get(1, "/status").get("proof") or {}).get("abandoned"))
        self.set_ends(60, 60, 60)
        self.kafka.set_fenced(None)
        self.assertEqual(self.fleet.run(4, "drain", "--undo").returncode, 0)
        self.assertEqual(stop.wait(120), 0)
        status = self.fleet.get(1, "/status")
        return status["gap"], status["records_at_risk"]

    def test_a_leader_that_is_fenced_in_the_queue_is_unprotected(self):
        self.assertEqual(self.fence_in_queue(), ("records_at_risk", None))

    def test_a_fenced_leader_that_still_votes_is_unprotected(self):
        self.kafka.voters += (1,)
        self.assertEqual(self.fence_in_queue(), ("records_at_risk", None))

    def stop_in_shutdown(self):
        return json.loads(self.fleet.run(1, "drain", "--wait", "--before-stop", "--cluster-shutdown", "--json").stdout)

    def create_slot(self):
        self.fleet.sidecar(2)
        c.wait_for("the slot has a record", lambda: self.kafka.records)

    def test_records_at_risk_do_not_make_a_shutdown_unrecorded(self):
        self.create_slot()
        record = self.stop_in_shutdown()
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", 40))
        self.assertNotIn("cannot record", str(record))

    def test_an_unrecorded_shutdown_also_counts_the_records(self):
        self.create_slot()
        self.kafka.rejects_writes = True
        record = self.stop_in_shutdown()
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", 40))

    def test_a_stop_in_a_shutdown_is_unprotected_if_its_leaders_are_unknown(self):
        self.create_slot()
        self.kafka.fails_downloads = True
        record = self.stop_in_shutdown()
        self.assertEqual((record["gap"], record["records_at_risk"]), ("records_at_risk", None))

    def test_a_leader_without_the_commands_listener_is_not_taken_for_none(self):
        self.kafka.hide_leaders("t")
        result = self.command("preferred-election")
        self.assertEqual((result.returncode, self.kafka.requests["ElectLeaders"]), (75, 0))
        self.assertIn(b"cannot read the leader's log end", result.stderr)

    def test_the_gate_holds_a_leader_until_its_followers_have_the_records(self):
        _, evict = self.fleet.gate()
        self.assertFalse(c.wait_for("the gate names them", lambda: "40 records" in str(r := evict(1)) and r)["allowed"])
        self.set_ends(100, 100, 100)
        c.wait_for("the eviction is admitted", lambda: evict(1)["allowed"], interval=0.5)

    def test_the_gate_reports_a_fenced_broker_in_a_ready_pod(self):
        _, evict = self.fleet.gate()
        self.kafka.set_fenced(1)

        def is_reported(dry_run):
            response = evict(1, dry_run=dry_run)
            return response["allowed"] and "has fenced broker 1" in str(response.get("warnings"))

        c.wait_for("a dry run warns", lambda: is_reported(True), interval=0.5)
        c.wait_for("an eviction warns", lambda: is_reported(False), interval=0.5)

    def test_a_new_process_knows_that_a_voter_was_removed(self):
        self.set_ends(100, 100, 100)
        self.kafka.voters = (*self.kafka.voters[:2], 1)
        self.fleet.sidecar(2)
        c.wait_for("the slot has a record", lambda: self.kafka.records)
        self.kafka.voters = (self.kafka.voters[0], 1)
        self.assertEqual(self.cause(1), "quorum")
        self.assertIn("a voter was removed: add it again", self.fleet.run(1, "check", 1).stdout)

    def test_a_broker_is_back_only_with_the_records(self):
        self.assertFalse(json.loads(self.fleet.run(3, "broker", 3, "--json").stdout)["caught_up"])
        self.set_ends(100, 100, 100)
        self.assertTrue(json.loads(self.fleet.run(3, "broker", 3, "--json").stdout)["caught_up"])

    def test_no_election_is_requested_for_a_replica_that_may_join_the_isr_without_the_records(self):
        self.kafka.set_lagging(1)
        self.assertEqual(self.command("preferred-election").returncode, 75)
        self.assertEqual(self.kafka.requests["ElectLeaders"], 0)

    def test_no_controlled_shutdown_is_requested(self):
        self.assertEqual(self.command("shutdown-broker", "--broker", "1").returncode, 75)

    def test_a_reassignment_removes_the_leader_only_in_favour_of_replicas_that_are_caught_up(self):
        plan = self.fleet.dir / "plan.json"
        for replicas, requests in ([2, 3], 0), ([2, 4], 0), ([2], 1), ([3, 4, 1], 1):
            plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": replicas}]}))
            result = self.command("reassign", "--execute", "--reassignment-json-file", plan)
            self.assertEqual(b"keep the leader among" in result.stderr, replicas == [2, 4], result)
            self.assertEqual(self.kafka.requests.pop("AlterPartitionReassignments", 0), requests, replicas)


if __name__ == "__main__":
    unittest.main()
