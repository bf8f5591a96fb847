"""Stops and drains of Apache Kafka 4.4 in awkward orders of events."""

import json
import signal
import subprocess
import time

import cluster as c
import kafka_wire
from kafka_link import Link
from stock_kafka import SLOT_TOPIC, StockKafkaCase, metadata, result_of

TIER = "release"
MESSAGE_TOO_LARGE = 10


class Stops(StockKafkaCase):
    def drain(self, node, *args):
        return json.loads(self.succeed(node.stepdown("drain", "--wait", "--json", *args)))

    def test_a_stop_waits_for_a_broker_that_is_down(self):
        first, _, down = self.cluster.brokers
        down.stop()
        r = c.wait_for("the check fails", lambda: (r := self.cluster.ask("check", 1)).returncode == 80 and r)
        partitions = [key for key in metadata(first) if key[0] != "__stepdown"]
        self.assertIn(f"below_min_isr: {len(partitions)} partitions", r.stdout)
        self.assertRegex(r.stdout, r"\[(orders|later),0\] leader")
        self.assertIn("the controller quorum needs 2 of its 3 voters, and 1 would remain", r.stdout)
        stop = first.begin_stop()
        c.wait_for("the missing voter is named",
                   lambda: f"remain: node {down.id} is down" in first.wait_state("waiting_for_in_sync")["message"])
        down.start_unit()
        self.assertEqual(result_of(stop)["verdict"], "cleared")
        self.assertTrue(all(len(p["isr"]) == 3 for p in metadata(first).values()))

    def test_a_frozen_broker_in_the_isr_does_not_count(self):
        first, *others = sorted(self.cluster.brokers, key=lambda n: n is not self.cluster.controller())
        others[0].freeze()
        record = result_of(first.begin_stop("--deadline", "20s"))
        self.assertEqual((record["verdict"], record["why"]), ("incomplete", "unsafe"), record)

    def test_without_a_quorum_only_force_ends_the_wait(self):
        first, *others = self.cluster.brokers
        for node in others:
            node.kill()
        stop = first.begin_stop()
        first.wait_state("waiting_for_in_sync")
        self.assertNotEqual(self.cluster.ask("check", 1).returncode, 0)
        first.stepdown("drain", "--force", "--reason", "the quorum is lost")
        self.assertEqual(result_of(stop)["verdict"], "cleared")

    def test_force_waits_for_a_slot_that_is_briefly_unwritable(self):
        node = self.cluster[1]

        def limit_records(size):
            self.succeed(self.cluster.ask("configs", "alter", "--topic", SLOT_TOPIC,
                                          "--add-config", f"max.message.bytes={size}"))

        def rejects_records():
            with self.cluster.slot_link() as link:
                return link.produce(SLOT_TOPIC, kafka_wire.batch([b"hello"]))["error"] == MESSAGE_TOO_LARGE

        self.addCleanup(limit_records, 4194304)
        limit_records(1)
        c.wait_for("the limit applies", rejects_records)
        drain = subprocess.Popen(node.cli("drain", "--wait", "--json", "--force", "--reason", "test"),
                                 stdout=subprocess.PIPE)
        c.wait_for("the cause is named", lambda: "MESSAGE_TOO_LARGE" in node.status().get("message", ""))
        limit_records(4194304)
        self.assertEqual((result_of(drain)["verdict"], self.leaders(node)), ("drained", 0))
        self.assertEqual([h["broker"] for h in self.cluster.overview()["slot_holders"]], [1])

    def test_being_in_sync_does_not_release_the_slot_before_the_restart(self):
        first, second, _ = self.cluster.brokers
        self.assertEqual(result_of(first.begin_stop())["verdict"], "cleared")
        record = result_of(second.begin_stop("--deadline", "10s"))
        self.assertEqual((record["verdict"], record["why"]), ("incomplete", "slot_held"), record)

    def test_an_undo_restores_the_orders_and_the_leaders(self):
        node, orders = self.cluster[2], self.cluster.orders()
        led = self.leaders(node)
        record = self.drain(node)
        self.assertEqual((record["verdict"], record["moved"], self.leaders(node)), ("drained", led, 0))
        self.assertNotIn(2, [order[0] for order in self.cluster.orders().values()])
        self.assertEqual(result_of(node.begin_stop())["verdict"], "drained")
        node.kill_sidecar()
        self.succeed(self.cluster.client("drain", "--undo", "--broker", 2, "--bootstrap-server", node.address))
        c.wait_for("all is as before", lambda: self.cluster.orders() == orders and self.leaders(node) == led)

    def test_another_sidecar_restores_the_orders_after_an_unobserved_restart(self):
        node, orders = self.cluster[1], self.cluster.orders()
        led = self.leaders(node)
        self.drain(node)
        for each in self.cluster.brokers:
            each.kill_sidecar()
        node.stop()
        node.start_unit()
        node.wait_running()
        self.assertNotEqual(self.cluster.orders(), orders)
        self.cluster[3].start_sidecar()
        c.wait_for("all is as before", lambda: self.cluster.orders() == orders and self.leaders(node) == led, 180, 0.2)

    def test_an_order_that_another_client_changed_is_kept(self):
        node, orders = self.cluster[3], self.cluster.orders()
        key = next(key for key, order in orders.items() if order[0] == 3 and key[0] == "orders")
        self.drain(node)
        a, b, _ = self.cluster.orders()[key]
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": key[0], "partition": key[1], "replicas": [b, a, 3]}]}))
        self.succeed(self.cluster.client("reassign", "--execute", "--manual-assignment-json-file", plan,
                                         "--bootstrap", self.cluster.bootstrap))
        for each in self.cluster.brokers:
            c.wait_for("the new order is known", lambda n=each: metadata(n)[key]["replicas"] == [b, a, 3])
        self.succeed(node.stepdown("drain", "--undo"))
        c.wait_for("the others are restored", lambda: self.cluster.orders() == orders | {key: [b, a, 3]})
        self.assertIn("replica-order-kept", "".join(n.sidecar_log for n in self.cluster.brokers))

    def test_a_cordoned_directory_fails_a_drain_and_clears_a_stop(self):
        node, orders = self.cluster[2], self.cluster.orders()

        def configure(*change):
            subprocess.run(node.java("org.apache.kafka.tools.ConfigCommand", "--alter",
                                     "--bootstrap-server", node.address,
                                     "--broker", 2, *change), check=True, capture_output=True)

        def rejected():
            r = node.stepdown("drain", "--wait")
            if r.returncode == 0:  # the controller learns of the cordon with the next heartbeat
                self.succeed(node.stepdown("drain", "--undo"))
            return r.returncode != 0 and r

        self.addCleanup(configure, "--delete-config", "cordoned.log.dirs")
        configure("--add-config", "cordoned.log.dirs=*")
        r = c.wait_for("the drain fails", rejected)
        self.assertEqual((r.returncode, "uncordon" in r.stdout), (1, True), r)
        self.cluster.wait_idle()
        self.assertEqual(self.cluster.orders(), orders)
        self.cluster.use_sidecars({"stop.mode": "drain"})
        self.assertEqual(result_of(node.begin_stop())["verdict"], "cleared")

    def test_a_held_drain_also_takes_the_leaders_of_a_new_topic(self):
        self.cluster.use_sidecars({"endpoints.refresh": "1s"})
        node = self.cluster[1]
        self.drain(node)
        self.cluster.add_topic("later", 6)
        c.wait_for("it leads nothing again", lambda: self.leaders(node) == 0)
        self.succeed(node.stepdown("drain", "--undo"))
        c.wait_for("it leads its share", lambda: sum(
            p["leader"] == 1 for key, p in metadata(node).items() if key[0] == "later") == 2)

    def test_an_abandoned_drain_expires_and_is_restored(self):
        self.cluster.use_sidecars({"drain.slot.lease": "15s", "endpoints.refresh": "1s"})
        first, second, _ = self.cluster.brokers
        orders = self.cluster.orders()
        self.drain(first)
        first.kill_sidecar()
        self.assertEqual(result_of(second.begin_stop())["verdict"], "cleared")
        self.assertEqual(json.loads(self.cluster.ask("drains", "--json").stdout)["drains"][1]["verdict"], "expired")
        c.wait_for("the orders are restored", lambda: self.cluster.orders() == orders)

    def verdict_without_sidecars(self, event):
        """The verdict of broker 1's stop after `event`, which no sidecar records."""
        self.assertEqual(result_of(self.cluster[1].begin_stop())["verdict"], "cleared")
        for node in self.cluster.brokers:
            node.kill_sidecar()
        event()
        self.cluster.wait_idle()
        newest = json.loads(self.cluster.ask("drains", "--json").stdout)["drains"][0]
        self.assertEqual((newest["broker"], newest["ended_ms"]), (1, None))
        return newest["verdict"]

    def test_the_history_shows_a_restart_as_soon_as_the_slot_is_free(self):
        def restart():
            self.cluster[1].stop()
            self.cluster[1].start_unit()

        # No sidecar will return the leaders, so the slot is free only when the lease is over.
        self.cluster.use_sidecars({"drain.slot.lease": "60s", "endpoints.refresh": "1s"})
        self.assertEqual(self.verdict_without_sidecars(restart), "cleared")

    def test_the_history_shows_an_expiry_as_soon_as_the_slot_is_free(self):
        self.cluster.use_sidecars({"drain.slot.lease": "15s", "endpoints.refresh": "1s"})
        self.assertEqual(self.verdict_without_sidecars(lambda: None), "expired")

    def test_an_unrecorded_departure_keeps_the_slot_past_the_lease(self):
        """The next sidecar will record the departure, which restarts the lease."""
        self.cluster.use_sidecars({"drain.slot.lease": "15s", "endpoints.refresh": "1s"})
        self.assertEqual(result_of(self.cluster[1].begin_stop())["verdict"], "cleared")
        for node in self.cluster.brokers:
            node.kill_sidecar()
        self.cluster[1].stop()

        def overdue():
            now_ms = time.time() * 1000
            holders = self.cluster.overview()["slot_holders"] or ()
            return [(h["broker"], h["state"]) for h in holders if h["expires_ms"] < now_ms]

        c.wait_for("broker 1 holds the slot past its lease", lambda: overdue() == [(1, "down")], 90, 0.5)
        self.assertIsNone(json.loads(self.cluster.ask("drains", "--json").stdout)["drains"][0]["verdict"])

    def test_an_unreadable_slot_is_not_reported_as_free(self):
        leader = metadata(self.cluster[1])[SLOT_TOPIC, 0]["leader"]
        survivor, *others = sorted(self.cluster.brokers, key=lambda n: n.id == leader)
        for node in others:  # the slot's leader goes last, when no quorum can replace it
            node.kill()
        query = ("cluster", "--bootstrap-server", survivor.address, "--timeout", "15s")
        self.assertIsNone(json.loads(self.cluster.client(*query, "--json").stdout)["slot_holders"])
        self.assertIn("drain slot: unknown", self.cluster.client(*query).stdout)

    def test_foreign_and_void_records_do_not_change_the_slot(self):
        first = self.cluster[1]
        self.assertEqual(result_of(first.begin_stop())["verdict"], "cleared")
        late = json.dumps({"version": 1, "at": 0, "not_before": 0, "state": {}}).encode()
        with self.cluster.slot_link() as link:
            for value in [b"hello", late] * 20:
                self.assertEqual(link.produce(SLOT_TOPIC, kafka_wire.batch([value]))["error"], 0)
        self.assertEqual([h["broker"] for h in self.cluster.overview()["slot_holders"]], [1])

    def test_the_slots_topic_is_trimmed_at_any_offset(self):
        first = self.cluster[1]
        self.succeed(first.stepdown("drain", "--wait"))
        self.cluster.add_void_records(330)
        self.succeed(first.stepdown("drain", "--undo"))
        c.wait_for("the topic is trimmed", lambda: 256 <= self.cluster.slot_records() < 320)
        self.assertEqual(self.drain(self.cluster[2])["verdict"], "drained")

    def test_a_configuration_from_another_host_is_rejected(self):
        node = self.cluster[1]
        node.kill_sidecar()
        node.configure_sidecar({"broker.id": 2, "deadline.policy": "proceed"})
        self.assertEqual(result_of(node.begin_stop())["why"], "wrong_host")
        self.assertEqual(self.cluster.overview()["slot_holders"], [])

    def test_the_local_broker_is_found_under_another_name(self):
        node = self.cluster[3]
        node.kill_sidecar()
        node.configure_sidecar({"broker.id": -1, "bootstrap.servers": node.address.replace("127.0.0.1", "localhost")})
        record = result_of(node.begin_stop())
        self.assertEqual((record["verdict"], record["broker"]), ("cleared", 3), record)

    def test_a_pod_whose_ordinal_is_not_its_node_id_stops_as_the_local_broker(self):
        node = self.cluster[2]
        env = {"STEPDOWN_SIDECAR_CONTROL_SOCKET": str(node.dir / "sidecar.sock")}
        for name, offset in (("kafka-1", 1), ("kafka-0", 2)):  # another node's ID, and no node's
            node.kill_sidecar()
            node.configure_sidecar({"broker.id": -1, "broker.name": name})
            node.start_sidecar()
            r = node.stepdown("doctor")
            self.assertEqual(r.returncode, 80, r.stdout + r.stderr)
            self.assertIn(f"set broker.id.offset to {offset}", r.stdout)
            subprocess.run([self.cluster.build / "sidecar/stepdown-hook", "prestop"], env=env, check=True, timeout=120)
            self.assertEqual([h["broker"] for h in self.cluster.overview()["slot_holders"]], [2])
            self.succeed(node.stepdown("drain", "--undo"))

    def test_the_static_hook_outlasts_a_crash_of_the_sidecar(self):
        first, second, _ = self.cluster.brokers
        self.drain(first)
        env = {"STEPDOWN_SIDECAR_CONTROL_SOCKET": str(second.dir / "sidecar.sock")}
        with subprocess.Popen([self.cluster.build / "sidecar/stepdown-hook", "prestop"], env=env, text=True,
                              stdout=subprocess.PIPE) as hook:
            self.addCleanup(hook.send_signal, signal.SIGKILL)
            second.wait_state("waiting_for_slot")
            second.kill_sidecar()
            second.start_sidecar()
            self.succeed(first.stepdown("drain", "--undo"))
            self.assertEqual((hook.communicate(timeout=120)[0], hook.returncode), ("stepdown-hook: cleared\n", 0))

    def roll(self, node):
        command = node.cli("roll", "--brokers", node.id, "--state", node.dir / "roll.json", "--host-command", "sh -c",
                           "--restart", f"kill {node.pid()}", "--verdict", "")
        with subprocess.Popen(command) as roll:
            self.addCleanup(roll.kill)
            c.wait_for("the roll stops the broker", lambda: not node.running())
            node.start(wait=False)
            self.assertEqual(roll.wait(300), 0)

    def test_a_roll_needs_no_sidecar(self):
        for node in self.cluster.brokers:
            node.kill_sidecar()
        node, orders = self.cluster[2], self.cluster.orders()
        node.configure_sidecar({"stop.mode": "drain"})
        self.roll(node)
        c.wait_for("the orders are restored", lambda: self.cluster.orders() == orders)

    def test_a_roll_does_not_wait_for_a_replica_that_is_being_added(self):
        self.succeed(self.cluster.ask("topics", "create", "growing", "--replica-assignment-list", "1:2"))
        self.addCleanup(self.cluster.ask, "topics", "delete", "growing")
        batch = kafka_wire.batch([b"x" * 100_000])
        with Link(self.cluster[1], 60) as link:
            for _ in range(100):
                c.wait_for("it accepts the batch", lambda: link.produce("growing", batch)["error"] == 0)
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "growing", "partition": 0, "replicas": [1, 2, 3]}]}))
        self.succeed(self.cluster.ask("reassign", "--execute", "--reassignment-json-file", plan, "--throttle", 10000))
        self.roll(self.cluster[3])
        self.assertIn("growing", self.succeed(self.cluster.ask("reassign", "--list")))
