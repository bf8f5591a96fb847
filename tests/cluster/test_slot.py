"""The drain slot on real processes: one broker at a time, the others wait and say for whom (D3); the gate (D4); all at once (D8)."""

import json
import signal
import threading
import time
import unittest

import cluster as c
from harness import ClusterCase, DrainCase, Load, Notify

# SIGTERM waits for the slot as long as all attempts and pauses together may take: longer than any test.
CONFIG = {
    **ClusterCase.config,
    "controlled.shutdown.max.retries": 200,
    "controlled.shutdown.retry.backoff.ms": 1000,
}


class Sampler(threading.Thread):
    """Looks at every partition all the time: never two replicas of one out of the ISR, and always a leader in it."""

    def __init__(self, cluster, topic):
        super().__init__(daemon=True)
        self.cluster, self.topic = cluster, topic
        self.samples, self.bad, self.over = 0, [], False

    def run(self):
        while not self.over:
            try:
                parts = self.cluster.partitions(self.topic)
            except (OSError, ValueError, TypeError, AssertionError):
                continue  # brokers come and go; the next one answers
            self.samples += 1
            for p in parts or []:
                if len(p["isr"]) < 2 or (p["leader"] >= 0 and p["leader"] not in p["isr"]):
                    self.bad.append(p)
            time.sleep(0.02)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.over = True
        self.join(10)


class SlotCase(DrainCase):
    config = CONFIG


class Slot(SlotCase):
    def test_of_two_stopped_by_sigterm_at_once_the_second_waits_until_the_first_is_back(self):
        self.cluster.create_topic("two-terms", 12, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        first, second = self.cluster[1], self.cluster[2]
        mark = {b: len(b.log) for b in (first, second)}
        with Load(self.cluster, "two-terms", 12) as load, Sampler(self.cluster, "two-terms") as sampler:
            for b in (first, second):
                b.signal(signal.SIGTERM)
            c.wait_for("one has ended", lambda: not (first.running() and second.running()))
            if first.running():
                first, second = second, first
            c.wait_for("the other names the holder", lambda: "handover-waits" in second.log[mark[second] :])
            self.assertRegex(second.log[mark[second] :], rf"broker {first.id} \(epoch .*at most until ")
            self.assertTrue(second.running())
            self.assertEqual(c.wait_for("a controller tells the holder", self.holder)["broker"], first.id)
            first.start()
            c.wait_for("the second has drained and ended", lambda: not second.running())
            self.assertIn("Shutdown status: complete", second.log[mark[second] :])
            second.start()
            self.cluster.wait_in_sync()
            totals = load.finish()
        self.assertEqual(sampler.bad, [])
        self.assertGreater(sampler.samples, 20)
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)

    def test_of_two_drained_by_the_tool_at_once_the_second_says_for_whom_it_waits(self):
        self.cluster.create_topic("two-tools", 12, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        with Sampler(self.cluster, "two-tools") as sampler:
            clients = {i: self.start_client(i) for i in (1, 3)}
            try:
                c.wait_for("one has ended", lambda: any(p.poll() is not None for p in clients.values()))
                first, second = (1, 3) if clients[1].poll() is not None else (3, 1)
                self.assertEqual(json.loads(clients[first].communicate()[0])["verdict"], "drained")
                # what anybody sees who asks about the second
                def waits():
                    r = self.cluster.client("drain", "--status", "--json", "--socket", "", "--broker", second, "--config",
                                            self.cluster[2].dir / "sidecar.yaml")
                    s = json.loads(r.stdout)
                    return s["state"] == "waiting_for_slot" and s

                s = c.wait_for("the second has asked, too", waits)
                self.assertEqual((s["slot"]["broker"], s["slot"]["state"]), (first, "draining"))
                self.assertGreater(s["slot"]["expires_ms"], time.time() * 1000)
                status, body = self.drain(second)
                self.assertEqual((status, body["error"], body["holder"]["broker"]), (429, "slot_held", first))
                self.cluster[first].stop()
                c.wait_for("it is known to be down", lambda: (h := self.holder()) and h["state"] == "down")
                self.assertIsNone(clients[second].poll())
                self.cluster[first].start()
                out, err = clients[second].communicate(timeout=120)
                self.assertEqual(json.loads(out)["verdict"], "drained", out + err)
            finally:
                for p in clients.values():
                    p.kill()
                    p.communicate()
            self.assertEqual(self.leaders(second), [])
        self.assertEqual(sampler.bad, [])
        self.undo(second)
        self.cluster.wait_in_sync()

    def test_the_controller_dies_and_its_successor_keeps_the_slot_and_the_drain(self):
        self.cluster.create_topic("heir", 12, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        controller = self.cluster.controller()
        victim, third = (b for b in self.cluster.brokers if b is not controller)
        self.drain(victim.id, drain_id="heir-1")
        controller.kill(missed=True)
        s = c.wait_for("a successor", lambda: victim.try_get(f"/v1/brokers/{victim.id}/drain"))
        self.assertEqual(s["drain_id"], "heir-1")
        # Not "drained": one of three is dead, and what is in sync with two must stay so (D4).
        c.wait_for("it leads nothing", lambda: (s := self.drain_status(victim.id)) and s["leaders_remaining"] == 0)
        status, body = self.ask_controller("PUT", f"/v1/brokers/{third.id}/drain", {}, through=third)
        self.assertEqual((status, body["error"], body["holder"]["drain_id"]), (429, "slot_held", "heir-1"), body)
        # R28: it does not get anything back, though the one that led is gone
        self.assertEqual(self.leaders(victim.id), [])
        controller.start()
        self.undo(victim.id)
        self.cluster.wait_in_sync()

    def test_an_operator_takes_the_slot_with_a_reason_that_is_recorded(self):
        self.cluster.create_topic("taken", 6, 3)
        self.cluster.wait_in_sync()
        self.drain(1, drain_id="taken-1")
        self.wait_drained(1)
        r = self.cluster.client("drain", "--force", "--config", self.cluster[2].dir / "sidecar.yaml")
        self.assertEqual(r.returncode, 64, r.stdout + r.stderr)  # not without a reason
        p = self.start_client(2, "--force", "--reason", "disk of 2 is failing")
        out, err = p.communicate(timeout=120)
        self.assertEqual(json.loads(out)["verdict"], "drained", out + err)
        ended = next(e for e in self.slot()["ended"] if e["drain_id"] == "taken-1")
        self.assertEqual(ended["how"], "replaced")
        self.assertIn("disk of 2 is failing", ended["note"])
        self.undo(2)
        self.cluster.wait_in_sync()


class Cancelled(SlotCase):
    def test_a_drain_cancelled_half_way_leaves_nothing_behind(self):
        self.cluster.create_topic("cancelled", 1000, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        before = {p["partition"]: p["replicas"] for p in self.cluster.partitions("cancelled")}
        led = len(self.leaders(1))
        self.drain(1, drain_id="cancelled-1")
        while (s := self.drain_status(1))["leaders_remaining"] > led / 2:
            pass
        self.undo(1)
        self.assertGreaterEqual(led, s["leaders_remaining"])
        self.cluster.wait_in_sync()  # ISR full
        c.wait_for("the slot is free", lambda: self.holder() is None)
        self.assertEqual({p["partition"]: p["replicas"] for p in self.cluster.partitions("cancelled")}, before)
        status, body = self.drain(1, drain_id="cancelled-1")  # a late duplicate
        self.assertEqual((status, body["error"]), (410, "drain_ended"))
        self.assertEqual(self.drain_status(1)["state"], "none")
        status, body = self.drain(2, drain_id="cancelled-2")  # the next one gets it, and leadership goes to broker 1, too
        self.assertEqual(status, 200, body)
        self.wait_drained(2)
        self.assertGreater(len(self.leaders(1, "cancelled")), 0)
        self.undo(2)
        self.cluster.wait_in_sync()


class Lease(SlotCase):
    config = {**CONFIG, "drain.slot.lease.ms": 10000}

    def test_a_holder_that_does_not_come_back_loses_the_slot(self):
        self.cluster.create_topic("lease", 6, 3, min_insync_replicas=1)  # two brokers will be away
        self.cluster.wait_in_sync()
        gone = self.cluster.controller()  # the next one has to know of it, too
        gone.stop()
        other = next(b.id for b in self.cluster.brokers if b is not gone)
        c.wait_for("there is another controller", lambda: self.cluster.controller() is not gone)
        status, body = self.drain(other)
        self.assertEqual((status, body["holder"]["broker"]), (429, gone.id))
        c.wait_for("its lease has run out", lambda: self.drain(other)[0] == 200)
        self.assertIn("expired", [e["how"] for e in self.slot()["ended"]])
        c.wait_for("the other is drained, as long as somebody asks", lambda: self.drain(other)[1]["state"] == "drained")
        c.wait_for("nobody renews the second either", lambda: self.drain_status(other)["slot"] is None)
        gone.start()
        self.cluster.wait_in_sync()


class Signal(DrainCase):
    """A SIGTERM with nobody to ask for more time: there are 15 s, of which 5 may pass before leadership goes."""

    config = {**CONFIG, "controlled.shutdown.max.retries": 15}

    def needed(self, broker):
        return sum(broker.id in p["isr"] and len(p["isr"]) == 2 for p in self.cluster.partitions("signal"))

    def test_out_of_turn_it_hands_over_first_and_ends_when_it_must(self):
        self.cluster.create_topic("signal", 12, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        first, second, third = self.cluster.brokers
        with Load(self.cluster, "signal", 12) as load:
            first.stop()
            second.signal(signal.SIGTERM)
            c.wait_for("the second leads nothing", lambda: not self.leaders(second.id, "signal"))
            self.assertTrue(second.running())
            self.assertEqual(c.wait_for("a controller tells the holder", self.holder)["broker"], first.id)
            self.assertEqual(self.needed(second), 12)  # not below min.insync.replicas before it ends
            load.wait_acked(500)
            self.assertTrue(second.running())
            c.wait_for("it has ended", lambda: not second.running())
            parts = c.wait_for("a controller tells", lambda: self.cluster.partitions("signal"))
            self.assertEqual([p["leader"] for p in parts], [third.id] * 12)  # nothing is offline
            said = next(json.loads(x) for x in second.log.splitlines() if '"handover-not-alone"' in x)
            self.assertEqual((said["below_min_isr"], said["leaders_left"]), (12, 0), said)
            self.assertIn(f"broker {first.id} (epoch", said["holder"])
            record = json.loads((second.dir / "data" / "last-handover.json").read_text())
            self.assertEqual((record["verdict"], record["remaining"]), ("drained", 0), record)
            self.assertRegex(record["why"], rf"12 partitions are below min.insync.replicas.*broker {first.id} ")
            self.assertEqual(sorted(h["broker"] for h in self.slot()["holders"]), [first.id, second.id])
            first.start()
            second.start()
            self.cluster.wait_in_sync()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)

    def test_the_manager_that_gives_more_time_is_asked_for_it(self):
        self.cluster.create_topic("managed", 6, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        first, second, _ = self.cluster.brokers
        second.stop()
        before = len(second.log)
        notify = Notify(self.dir / "notify")
        self.addCleanup(notify.close)
        second.env = {"NOTIFY_SOCKET": notify.path}
        second.start()
        second.env = {}
        self.cluster.wait_in_sync()
        first.stop()
        second.signal(signal.SIGTERM)
        c.wait_for("it waits", lambda: notify.has(r"^STATUS=Waiting for its turn to stop, at most 5\d s more: \d+ leader .*broker 1 "))
        self.assertTrue(notify.has("^EXTEND_TIMEOUT_USEC="))
        first.start()
        c.wait_for("it has ended", lambda: not second.running())
        self.assertNotIn("handover-not-alone", second.log[before:])


class Gate(DrainCase):
    """D4: what stopping a broker would mean, by partition, and what of it is waited for."""

    config = CONFIG

    def test_each_risk_is_named_and_only_what_can_go_away_is_waited_for(self):
        for topic, row in (("offline", (2, 3)), ("below", (2, 1, 3)), ("last-copy", (2, 1)), ("single", (2,))):
            self.place(topic, [row], min_isr=2 if topic == "below" else 1)
        self.cluster.wait_in_sync()
        self.cluster[3].kill(missed=True)
        c.wait_for("its replicas are out", lambda: (x := self.cluster.partitions()) and all(3 not in p["isr"] for p in x))
        status, body = self.drain(2)
        self.assertEqual((status, body["error"]), (429, "unsafe"), body)
        risks = {p["topic"]: (p["risk"], p["goes_away"]) for p in body["risks"]["list"]}
        self.assertEqual(risks, {
            "offline": ("unavailable", "offline_return"),
            "below": ("below_min_isr", "offline_return"),
            "last-copy": ("one_copy_left", "never"),
            "single": ("single_replica", "never"),
        })  # fmt: skip
        self.assertEqual(body["risks"]["waiting_for"], 2)
        self.assertEqual(len(self.leaders(2)), 4)  # nothing has begun
        self.cluster[3].start()
        c.wait_for("the gate is open", lambda: self.drain(2, drain_id="gate")[0] == 200)
        self.wait_drained(2)
        self.assertEqual([p["topic"] for p in self.leaders(2)], ["single"])


class All(SlotCase):
    def test_all_stopped_at_once_end_within_one_budget_and_recover_nothing(self):
        self.cluster.create_topic("all", 60, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        with Load(self.cluster, "all", 60) as load:
            load.wait_acked(500)
            for b in self.cluster.brokers:
                b.signal(signal.SIGTERM)
            c.wait_for("all have ended", lambda: not any(b.running() for b in self.cluster.brokers), timeout=50)  # one budget is 200 s
            for b in self.cluster.brokers:
                self.assertTrue(list(b.dir.glob("**/.kafka_cleanshutdown")), b.id)
                self.assertIn("Shutdown status: complete", b.log)
                b.start(wait=False)
            for b in self.cluster.brokers:
                b.wait_running()
                self.assertNotIn("log-not-clean", b.log)
            self.cluster.wait_in_sync()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)
        c.wait_for("the slot is free", lambda: self.holder() is None)


class OneAttempt(DrainCase):
    """As in a pod, whose hook has tried before."""

    config = {**CONFIG, "controlled.shutdown.max.retries": 1}

    def test_an_attempt_that_a_new_controller_ends_is_none(self):
        self.cluster.create_topic("once", 12, 3)
        self.cluster.wait_in_sync()
        controller = self.cluster.controller()
        stopped = next(b for b in self.cluster.brokers if b is not controller)
        mark = len(stopped.log)
        controller.vanish()
        stopped.signal(signal.SIGTERM)
        c.wait_for("it asks the dead one", lambda: "server-stop" in stopped.log[mark:])
        controller.end_session()
        self.assert_handed_over(stopped)

    def test_a_controller_that_has_just_been_elected_is_given_time_to_begin(self):
        """Here the broker that stops becomes it, for nobody else can."""
        self.cluster.create_topic("heir", 12, 3)
        self.cluster.wait_in_sync()
        controller = self.cluster.controller()
        stopped, other = (b for b in self.cluster.brokers if b is not controller)
        before = len(stopped.log)
        for b in (controller, other):
            b.freeze()
        self.addCleanup(other.signal, signal.SIGCONT)
        stopped.signal(signal.SIGTERM)
        c.wait_for("it was told to stop", lambda: '"server-stop"' in stopped.log[before:])
        controller.kill(missed=True)
        c.wait_for("it is elected", lambda: '"controller-elected"' in stopped.log[before:])
        other.signal(signal.SIGCONT)
        self.assert_handed_over(stopped)

    def assert_handed_over(self, stopped):
        c.wait_for("it has ended", lambda: not stopped.running())
        record = json.loads((stopped.dir / "data" / "last-handover.json").read_text())
        self.assertEqual((record["verdict"], record["remaining"]), ("drained", 0), record)
        self.assertGreater(record["initial"], 0)

    def test_a_controller_that_answers_when_the_time_is_over_gets_one_more_request(self):
        """There is a second, and another broker holds the slot: leadership goes all the same."""
        self.cluster.create_topic("late", 12, 3)
        self.cluster.wait_in_sync()
        controller = self.cluster.controller()
        stopped, holder = (b for b in self.cluster.brokers if b is not controller)
        self.drain(holder.id)
        self.wait_drained(holder.id)
        controller.freeze()
        self.addCleanup(controller.signal, signal.SIGCONT)
        before = len(stopped.log)
        stopped.signal(signal.SIGTERM)
        c.wait_for("it was told to stop", lambda: '"server-stop"' in stopped.log[before:])
        time.sleep(1.2)  # what is tested is that the time is over
        controller.signal(signal.SIGCONT)
        self.assert_handed_over(stopped)
        self.undo(holder.id)


if __name__ == "__main__":
    unittest.main()
