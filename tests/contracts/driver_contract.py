"""What every driver must do, through the sidecar, its probes, the gates, the status page and the command line.

Each test_when_* and test_without_* arranges one state of the cluster, and has a table with these columns:

    entry point, a method in entry_points.py | drivers | exit code and decisive values

The drivers are Stepdown (S), Apache Kafka (K) and a fake of Redpanda (R). `gate` is the stand-alone gate. Every JSON
document is also compared with released_members.txt. tests/README.md shows how to run one state.
"""

import subprocess

import cluster as c
from rigs.driver_case import DriverCase
from rigs.ensemble import paused


class DriverContract(DriverCase):
    keeps_history = counts_restarts = forecasts = True

    def test_when_healthy(self):
        self.expect("""
            check            | S K R | exit=0 safe=true
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            reports          |     R | cluster=0 broker=0 drains=1 status=0
            roll_dry_run     | S K   | exit=0 result=ok
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S K R | exit=0 protected=true
            page             | S K   | Yes
            gate_dry_run     |   K   | allowed=true
            gate_warn        |   K   | allowed=true
            sidecar_gate     | S K R | allowed=true
            gate             |   K   | allowed=true
            roll             |     R | exit=1 error=failed
            hook             | S   R | exit=0 verdict=drained unprotected=false
            hook             |   K   | exit=0 verdict=cleared unprotected=false
            hook_stop        | S   R | exit=0 verdict=drained unprotected=false
            hook_stop        |   K   | exit=0 verdict=cleared unprotected=false
            roll_to_the_end  | S K   | runs=restart exit=0 state=complete
        """)

    def test_when_the_slot_is_held(self):
        self.hold_slot(self.ids[1])
        self.expect("""
            check            | S K   | exit=75 safe=false waits_for_slot=true
            check            |     R | exit=75 safe=true waits_for_slot=true
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            reports          |     R | cluster=0 broker=0 drains=1 status=0
            roll_dry_run     | S K   | exit=75 result=not_yet error=incomplete
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S K R | exit=0 protected=true
            page             | S K   | Not yet
            gate_dry_run     |   K   | allowed=true warning=slot
            gate_warn        |   K   | allowed=true warning=slot
            sidecar_gate     | S K R | allowed=false code=429 cause=slot
            gate             |   K   | allowed=false code=429 cause=slot
            roll             | S     | still waits
            roll             |   K   | exit=80 state=stopped trouble=unsafe error=risk
            roll             |     R | exit=1 error=failed
            hook             | S K R | exit=75 verdict=incomplete why=slot_held unprotected=true
        """, deadline_s=6)

    def test_when_a_shutdown_is_declared(self):
        def declare(broker):
            """An undo can end the shutdown, so each row gets a new one."""
            self.undo(broker)
            self.undo(self.ids[1])
            self.until(broker, ["check", broker], lambda status, _: status == 0)
            _, record = self.cli(self.ids[1], "drain", "--wait", "--cluster-shutdown", "--deadline", "1min")
            self.assertEqual(record["verdict"], "cluster-stop", record)

        self.addCleanup(self.undo, self.ids[1])
        declare(self.ids[0])
        self.expect("""
            check            | S K   | exit=75 safe=false
            check            |     R | exit=0 safe=true
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            reports          |     R | cluster=0 broker=0 drains=1 status=0
            roll_dry_run     | S K   | exit=75 result=not_yet error=incomplete
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S K   | exit=80 protected=false failed=cluster_shutdown
            doctor           |     R | exit=0 protected=true
            page             | S K   | With an outage
            gate_dry_run     |   K   | allowed=true
            gate_warn        |   K   | allowed=true
            sidecar_gate     | S K R | allowed=true
            gate             |   K   | allowed=true
            roll             | S K   | exit=80 state=stopped trouble=unsafe error=risk
            roll             |     R | exit=1 error=failed
            hook             | S K   | exit=0 verdict=cluster-stop unprotected=false
            hook             |     R | exit=0 verdict=drained unprotected=false
            hook_stop        | S K   | exit=0 verdict=cluster-stop unprotected=false
            hook_stop        |     R | exit=0 verdict=drained unprotected=false
        """, deadline_s=10, restore=declare)

    def test_without_a_node_that_restarts(self):
        self.hold_slot(self.ids[2])
        self.lose(self.ids[2])
        self.expect("""
            check            | S K R | exit=75 safe=false waits_for_slot=true
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            reports          |     R | cluster=0 broker=0 drains=1 status=0
            roll_dry_run     | S K   | exit=80 error=risk
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S K R | exit=0 protected=true
            page             | S K   | Not yet
            gate_dry_run     |   K   | allowed=true warning=slot
            gate_warn        |   K   | allowed=true warning=slot
            sidecar_gate     | S K R | allowed=false code=429 cause=slot
            gate             |   K   | allowed=false code=429 cause=slot
            roll             | S K   | exit=80 error=risk
            roll             |     R | exit=1 error=failed
            hook_two_stops   | S K R | exit=75 verdict=incomplete why=slot_held unprotected=true
        """, deadline_s=12)

    def test_without_a_peer(self):
        """A hook moves leaders in the last third of its deadline, which must outlast a stall."""
        self.lose(self.ids[2])
        self.expect("""
            check            | S K   | exit=80 safe=false
            check            |     R | exit=75 safe=false
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            reports          |     R | cluster=0 broker=0 drains=1 status=0
            roll_dry_run     | S K   | exit=80 error=risk
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S K R | exit=0 protected=true
            page             | S K   | Not yet
            gate_dry_run     |   K   | allowed=true warning=unsafe
            gate_warn        |   K   | allowed=true warning=unsafe
            sidecar_gate     | S K R | allowed=false code=429 cause=unsafe
            gate             |   K   | allowed=false code=429 cause=unsafe
            roll             | S K   | exit=80 error=risk
            roll             |     R | exit=1 error=failed
            hook             | S K R | exit=75 verdict=incomplete why=unsafe unprotected=true
        """, deadline_s=15)

    def test_without_the_broker_itself(self):
        """`hook` has no MAINPID here, as in the unit of an init script."""
        self.configure({"broker.silent.budget": "4s"})
        self.lose(self.ids[2])
        self.expect("""
            check            | S K   | exit=1 error=failed
            check            |     R | exit=0 safe=true
            reports          | S K   | cluster=0 broker=75 drains=0 status=0
            reports          |     R | cluster=0 broker=75 drains=1 status=0
            roll_dry_run     | S K   | exit=0 result=ok
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S     | exit=80 protected=false failed=controller
            doctor           |   K   | exit=80 protected=false failed=node
            doctor           |     R | exit=0 protected=true
            page             | S     | not listed
            page             |   K   | down
            gate_dry_run     |   K   | allowed=true
            gate_warn        |   K   | allowed=true
            sidecar_gate     | S K R | allowed=true
            gate             |   K   | allowed=true
            roll             | S K   | runs=restart
            roll             |     R | exit=1 error=failed
            hook             | S K   | exit=0 verdict=unknown-broker unprotected=false
            hook             |     R | exit=0 verdict=cleared unprotected=false
            hook_after_crash | S K R | exit=0 record=none
        """, broker=self.ids[2], deadline_s=15)

    def test_without_the_controller(self):
        """Nothing can be granted or undone. The gates' rows show their responses after no.controller.budget."""
        self.timeout = "2s"
        self.configure({"no.controller.budget": "8s", "admin.request.timeout": "2s", "admin.connect.timeout": "2s"})
        self.expect("""
            check            | S     | exit=69 error=unavailable
            check            |   K   | exit=80 safe=false
            check            |     R | exit=75 safe=false
            roll_dry_run     | S K   | exit=69 error=unavailable
            roll_dry_run     |     R | exit=1 error=failed
            doctor           | S     | exit=80 protected=false failed=controller
            doctor           |   K   | exit=80 protected=false failed=brokers,controller,slot
            doctor           |     R | exit=0 protected=true
            page             | S     | state unknown
            page             |   K   | Unknown
            gate_dry_run     |   K   | allowed=true warning=no-controller
            gate_warn        |   K   | allowed=true warning=no-controller
            sidecar_gate     | S K R | allowed=false code=429 cause=no-controller
            gate             |   K   | allowed=false code=429 cause=no-controller
            roll             | S K   | exit=69 error=unavailable
            roll             |     R | exit=1 error=failed
            hook             | S     | exit=75 verdict=incomplete why=zookeeper_unavailable unprotected=true
            hook             |   K R | exit=75 verdict=incomplete why=no_controller unprotected=true
        """, broker=self.remove_controller(), deadline_s=13, restore=lambda _: None)

    # --- scenarios of several steps ---

    def test_a_healthy_cluster_is_described_and_ready(self):
        a, b, _ = self.ids
        overview = self.until(a, ["cluster"], lambda status, v: status == 0 and len(v["brokers"]) == 3)
        self.assertCountEqual([member["id"] for member in overview["brokers"]], self.ids)
        self.assertIn(overview["controller"], self.ids)
        self.assertEqual(self.until(a, ["broker", b], lambda status, _: status == 0)["broker"], b)
        self.assertTrue(self.until(a, ["check", b], lambda status, _: status == 0)["safe"])
        self.assertEqual([self.cli(a, verb, 77)[0] for verb in ("check", "broker")], [1, 1])
        self.assertEqual(self.cli(a, "drain", "--wait", "--broker", 77)[0], 76)
        c.wait_for("the sidecar is ready", lambda: self.readiness(a) == 200, interval=0.2)
        status, plan = self.cli(a, "roll", "--dry-run", "--host-command", "true", "--state", "/nonexistent")
        if self.counts_restarts:
            self.assertEqual((len(plan["brokers"]), plan["brokers"][-1]["controller"]), (3, True), plan)
        else:
            self.assertEqual((status, "does not report restarts" in plan["message"]), (1, True), plan)

    def test_one_broker_drains_at_a_time_until_its_undo(self):
        a, b, _ = self.ids
        self.assert_drained(self.begin_drain(a))
        self.assertEqual(self.cli(a, "drain", "--status")[1]["state"], "drained")
        second = self.begin_drain(b)
        waiting = self.until(b, ["drain", "--status"], lambda _, s: s["state"] == "waiting_for_slot" and s["slot"])
        self.assertEqual(waiting["slot"]["broker"], a)
        self.assertEqual(self.cli(b, "check", b)[0], 75)
        self.assertEqual(self.cli(a, "drain", "--undo")[0], 0)
        self.assert_drained(second)
        status, history = self.cli(a, "drains", "--broker", a)
        if self.keeps_history:
            self.assertEqual(history["drains"][0]["verdict"], "undone")
        else:
            self.assertEqual(status, 1, history)

    def test_a_forced_stop_that_is_unsafe_names_its_gap(self):
        a, _, down = self.ids
        self.lose(down)
        self.until(a, ["check", a], lambda _, check: check.get("gap") == "unsafe")
        self.addCleanup(self.undo, a)
        status, record = self.cli(a, "drain", "--wait", "--before-stop", "--force", "--reason", "test")
        self.assertEqual((status, record["gap"], bool(record["unprotected"])), (0, "unsafe", True), record)
        if self.keeps_history:
            self.assertEqual(self.cli(a, "drains", "--broker", a)[1]["drains"][0]["gap"], "unsafe")

    def test_force_takes_the_slot(self):
        a, b, _ = self.ids
        self.assert_drained(self.begin_drain(a))
        self.addCleanup(self.cli, b, "drain", "--undo")
        status, record = self.cli(b, "drain", "--wait", "--force", "--reason", "test", "--deadline", "2min")
        self.assertEqual((status, record["verdict"]), (0, "drained"), record)
        self.assertEqual([h["broker"] for h in self.cli(b, "cluster")[1]["slot_holders"]], [b])

    def test_a_cluster_shutdown_does_not_wait_for_the_slot(self):
        a, b, _ = self.ids
        self.assert_drained(self.begin_drain(a))
        self.addCleanup(self.cli, b, "drain", "--undo")
        for args in (["--cluster-shutdown"], []):  # the stop that follows has no flag
            status, record = self.cli(b, "drain", "--wait", "--deadline", "1min", *args)
            self.assertEqual((status, record["verdict"]), (0, "cluster-stop"), record)

    def test_a_restart_that_declines_leaves_nothing_behind(self):
        a, b, _ = self.ids
        self.hold_slot(b)
        status, record = self.cli(a, "drain", "--wait", "--restart", "--before-stop", "--deadline", "8s")
        self.assertEqual((status, record["why"], record["unprotected"]), (75, "slot_held", None), record)
        if self.keeps_history:
            self.assertEqual(self.cli(a, "cluster")[1]["queue"]["length"], 0)

    def test_a_drain_waits_while_another_broker_is_down(self):
        a, _, down = self.ids
        self.take_down(down)
        self.until(a, ["check", a], lambda status, _: status in (75, 80))
        self.until(a, ["broker", down], lambda status, _: status == 75)
        self.assertEqual(self.readiness(down), 503)
        waiting = self.begin_drain(a)
        self.until(a, ["drain", "--status"], lambda _, s: s["state"] == "waiting_for_in_sync")
        self.bring_back(down)
        self.assert_drained(waiting)

    def test_the_gate_allows_one_eviction_and_defers_the_next(self):
        a, b, _ = self.ids
        self.addCleanup(self.cli, a, "drain", "--undo")
        allowed = c.wait_for("the eviction is allowed", lambda: (r := self.evict(a))["allowed"] and r, interval=0.2)
        self.assertNotIn("warnings", allowed)

        def names_the_holder():
            response = self.evict(b)
            self.assertEqual((response["allowed"], response["status"]["code"]), (False, 429), response)
            expected = [f"broker {a} holds the drain slot"]
            expected += [f"waiting for broker {a}: not restarted yet, time unknown"] if self.forecasts else []
            return all(part in response["status"]["message"] for part in expected)

        self.addCleanup(self.cli, b, "drain", "--undo")
        c.wait_for("the gate names the holder", names_the_holder, interval=0.2)


class TopicContract(DriverContract):
    """Adds the states that need topics, which the fake of Redpanda lacks."""

    def test_when_rf_2_has_min_isr_2(self):
        self.add_topic("pairs", replicas=2, min_insync_replicas=2)
        self.expect("""
            check            | S K   | exit=80 safe=false
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            roll_dry_run     | S K   | exit=0 result=ok
            doctor           | S K   | exit=80 protected=false failed=layout
            page             | S K   | Unprotected
            gate_dry_run     |   K   | allowed=true warning=unsafe
            gate_warn        |   K   | allowed=true warning=unsafe
            sidecar_gate     | S K   | allowed=true warning=unsafe
            gate             |   K   | allowed=true warning=unsafe
            roll             | S K   | runs=restart
            hook             | S     | exit=0 verdict=drained unprotected=true
            hook             |   K   | exit=0 verdict=cleared unprotected=true
        """)

    def test_when_rf_is_1(self):
        self.add_topic("single", replicas=1, min_insync_replicas=1)
        self.expect("""
            check            | S K   | exit=80 safe=false
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            roll_dry_run     | S K   | exit=0 result=ok
            doctor           | S K   | exit=0 protected=true
            page             | S K   | Unprotected
            gate_dry_run     |   K   | allowed=true warning=single-replica
            gate_warn        |   K   | allowed=true warning=single-replica
            sidecar_gate     | S K   | allowed=true warning=single-replica
            gate             |   K   | allowed=true warning=single-replica
            roll             | S K   | runs=restart
            hook             | S     | exit=0 verdict=drained unprotected=true
            hook             |   K   | exit=0 verdict=cleared unprotected=true
        """)

    def test_when_rf_is_1_and_the_policy_waits(self):
        self.configure({"single.replica.policy": "wait"})
        self.add_topic("awaited", replicas=1, min_insync_replicas=1)
        self.expect("""
            check            | S K   | exit=80 safe=false
            reports          | S K   | cluster=0 broker=0 drains=0 status=0
            roll_dry_run     | S K   | exit=75 result=not_yet error=incomplete
            doctor           | S K   | exit=0 protected=true
            page             | S K   | Unprotected
            gate_dry_run     |   K   | allowed=true warning=single-replica
            gate_warn        |   K   | allowed=true warning=single-replica
            sidecar_gate     | S K   | allowed=false code=429 cause=single-replica
            gate             |   K   | allowed=false code=429 cause=single-replica
            roll             | S K   | exit=80 state=stopped trouble=unsafe error=risk
            hook             | S K   | exit=75 verdict=incomplete why=single_replica unprotected=true
        """, deadline_s=8)

    def test_a_stop_that_waits_for_a_second_replica_does_not_hold_the_slot(self):
        a = self.ids[0]
        self.configure({"single.replica.policy": "wait"})
        self.add_topic("lonely", replicas=1, min_insync_replicas=1)
        self.addCleanup(self.undo, a)
        self.begin_drain(a)
        status = self.until(a, ["drain", "--status"], lambda _, s: s["ruling_cause"] == "single_replica")
        self.assertEqual(status["ruling"], "wait")
        self.assertEqual(self.cli(a, "cluster")[1]["slot_holders"], [])

    def test_a_restart_declines_during_a_cluster_shutdown(self):
        a, b, _ = self.ids
        self.addCleanup(self.undo, b)
        self.assertEqual(self.cli(b, "drain", "--wait", "--cluster-shutdown")[1]["verdict"], "cluster-stop")
        status, record = self.cli(a, "drain", "--wait", "--restart", "--before-stop", "--deadline", "1min")
        self.assertEqual((status, record["ruling_cause"], record["unprotected"]), (75, "cluster_shutdown", None))
        self.assertTrue(self.cli(a, "cluster")[1]["cluster_shutdown"])

    def test_the_sidecar_withdraws_the_request_of_a_restart_that_was_killed(self):
        a, b, _ = self.ids
        self.hold_slot(b)
        restart = self.spawn(*self.command(a, "drain", "--wait", "--restart", "--before-stop", "--deadline", "5min"))
        self.until(a, ["cluster"], lambda _, v: v["queue"]["length"] == 1)
        restart.kill()
        self.until(a, ["cluster"], lambda _, v: v["queue"]["length"] == 0)

    def test_a_restart_keeps_the_slot_when_its_frozen_sidecar_resumes(self):
        a, b, _ = self.ids
        self.hold_slot(b)
        self.addCleanup(self.undo, a)
        restart = self.spawn(*self.command(a, "drain", "--wait", "--restart", "--before-stop", "--deadline", "5min"),
                             stderr=subprocess.PIPE)
        self.until(a, ["cluster"], lambda _, v: v["queue"]["length"] == 1)
        with paused(self.sidecar_pid_of(a)):
            self.undo(b)
            says_why = any(b"Waiting for the sidecar" in line for line in restart.stderr)
        self.assertEqual(restart.wait(120), 0)
        self.until(a, ["drain", "--status"], lambda _, s: s["state"] in ("cleared", "drained", "aborted", "idle"))
        self.assertEqual([holder["broker"] for holder in self.cli(b, "cluster")[1]["slot_holders"]], [a])
        self.assertTrue(says_why)

    def test_a_check_obeys_its_deadline(self):
        a = self.ids[0]
        self.until(a, ["check", a, "--deadline", "10min"], lambda status, _: status == 0)
        self.assertEqual(self.cli(a, "check", a, "--deadline", "1ms")[0], 80)


class SlotTopicContract(TopicContract):
    """Adds the states of a slot that is stored in a topic."""

    def test_when_the_slot_topic_is_compacted(self):
        self.add_topic("compacted", replicas=3, partitions=1, cleanup_policy="compact")
        self.configure({"drain.slot.topic": "compacted"})
        self.addCleanup(self.configure, {})  # or a sidecar would create the deleted topic again
        self.expect("""
            check            |   K   | exit=80 safe=false
            reports          |   K   | cluster=0 broker=0 drains=0 status=0
            roll_dry_run     |   K   | exit=80 result=harm error=risk
            doctor           |   K   | exit=80 protected=false failed=slot
            page             |   K   | No
            gate_dry_run     |   K   | allowed=true warning=slot-topic
            gate_warn        |   K   | allowed=true warning=slot-topic
            sidecar_gate     |   K   | allowed=false code=403 cause=slot-topic
            gate             |   K   | allowed=false code=429 cause=slot-topic
            roll             |   K   | exit=80 state=stopped trouble=unsafe error=risk
            hook             |   K   | exit=75 verdict=incomplete why=refused unprotected=true
        """, deadline_s=20)
