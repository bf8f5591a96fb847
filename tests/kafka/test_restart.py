"""The sidecar beside three Apache Kafka 4.4 nodes, from the first query to a restart of all at once."""

import json
import os
import subprocess

import cluster as c
from kafka_load import KafkaLoad
from stock_kafka import SLOT_TOPIC, IsrWatch, StockKafkaCase, in_parallel, metadata, result_of


class Restart(StockKafkaCase):
    def setUp(self):
        """The first queries come before any sidecar has run."""

    def first_queries(self):
        overview = c.wait_for("three brokers", lambda: len((v := self.cluster.overview())["brokers"]) == 3 and v)
        self.assertEqual((overview["partitions"], sum(b["leaders"] for b in overview["brokers"])), (12, 12))
        self.assertIn("broker,controller", self.succeed(self.cluster.ask("cluster")))
        c.wait_for("broker 2 can stop", lambda: "it can be stopped" in self.cluster.ask("check", 2).stdout)
        self.assertNotIn((SLOT_TOPIC, 0), metadata(self.cluster[1]))

        r = self.cluster.client("check", 2, "--endpoints", self.cluster[1].address)
        self.assertEqual(r.returncode, 69)
        self.assertIn("this is a Kafka listener", r.stderr)

    def test_brokers_restarted_at_once_stop_one_at_a_time(self):
        nodes = self.cluster.brokers
        self.first_queries()
        self.cluster.use_sidecars(lambda node: {"stop.mode": "drain"} if node.id == 2 else {})
        orders = self.cluster.orders()
        with KafkaLoad(self.cluster, "orders", rate=300) as load, IsrWatch(nodes) as watch:
            records = in_parallel(lambda node: node.restart_unit(), nodes)
            self.cluster.wait_idle()
            totals = load.finish()
        self.assertEqual([r["verdict"] for r in records], ["cleared", "drained", "cleared"], records)
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        self.assertEqual(watch.smallest, 2)
        self.assertEqual(self.cluster.orders(), orders)
        history = json.loads(self.cluster.ask("drains", "--json").stdout)["drains"]
        self.assertCountEqual([(d["broker"], d["verdict"]) for d in history],
                              [(1, "cleared"), (2, "drained"), (3, "cleared")])
        for later, earlier in zip(history, history[1:], strict=False):
            self.assertGreaterEqual(later["started_ms"], earlier["ended_ms"])

    def begin_restart(self, node, script="touch signalled; until [ -e started ]; do sleep 0.1; done"):
        """`stepdown restart` with a systemctl that lets the test restart the unit."""
        systemctl = node.dir / "bin" / "systemctl"
        systemctl.parent.mkdir(exist_ok=True)
        for name in "signalled", "started":
            (node.dir / name).unlink(missing_ok=True)
        systemctl.write_text(f"#!/bin/sh\ncd {node.dir}; {script}\n")
        systemctl.chmod(0o755)
        self.addCleanup((node.dir / "started").touch)
        command = subprocess.Popen(
            node.cli("restart"), env=os.environ | {"PATH": f"{systemctl.parent}:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(command.kill)
        return command

    def finish_restart(self, node, command, leaders, orders):
        """Returns the stop record. An election drops the acks=1 records that the successor lacks, so only Kafka's own
        shutdown may move leaders."""
        c.wait_for("the unit is restarted", lambda: (node.dir / "signalled").exists() or command.poll() is not None)
        self.assertIsNone(command.poll())
        self.assertGreater(leaders, 0)
        self.assertEqual((self.leaders(node), self.cluster.orders()), (leaders, orders))
        record = node.restart_unit()
        (node.dir / "started").touch()
        return record

    def test_stepdown_restart_leaves_the_leaders_to_sigterm(self):
        self.cluster.use_sidecars()
        self.settle()
        node = self.cluster[1]
        before = self.leaders(node), self.cluster.orders()
        command = self.begin_restart(node)
        self.assertEqual(self.finish_restart(node, command, *before)["verdict"], "cleared")
        output = command.communicate(timeout=300)[0]
        self.assertEqual(command.returncode, 0, output)

    def test_stepdown_restart_that_is_forced_leaves_the_leaders_to_sigterm(self):
        self.cluster.use_sidecars()
        self.settle()
        node = self.cluster[1]
        before = self.leaders(node), self.cluster.orders()
        self.succeed(self.cluster[2].stepdown("drain", "--wait", "--restart", "--before-stop"))
        self.addCleanup(self.cluster[2].stepdown, "drain", "--undo")
        command = self.begin_restart(node)
        self.assertTrue(any("Waiting" in line for line in command.stdout))
        self.succeed(node.stepdown("drain", "--force", "--reason", "a test"))
        record = self.finish_restart(node, command, *before)
        self.assertEqual((record["verdict"], record["reason"]), ("cleared", "a test"))
        self.assertIn("forced: a test", command.communicate(timeout=300)[0])

    def test_stepdown_restart_that_is_forced_without_a_quorum_sees_its_broker_return(self):
        self.cluster.use_sidecars()
        self.settle()
        slot = c.wait_for("the slot's topic exists", lambda: metadata(self.cluster[1]).get((SLOT_TOPIC, 0)))
        *others, node = (self.cluster[i] for i in slot["replicas"])  # the slot is unreadable without the others
        node.restart_unit()  # its epoch is then above 0
        self.settle()
        self.succeed(others[0].stepdown("drain", "--wait", "--restart", "--before-stop"))
        command = self.begin_restart(node)
        self.assertTrue(any("Waiting" in line for line in command.stdout))
        for other in others:
            other.kill()
        self.succeed(node.stepdown("drain", "--force", "--reason", "a test"))
        c.wait_for("the unit is restarted", (node.dir / "signalled").exists)
        record = result_of(node.begin_stop())
        node.kill()  # Kafka's own shutdown would wait for the quorum
        for n in self.cluster.brokers:
            n.start_unit()
        (node.dir / "started").touch()
        output = command.communicate(timeout=120)[0]
        self.assertEqual(command.returncode, 80, output)
        self.assertNotEqual(record["epoch"], 0)
        self.assertNotIn("no record", output)

    def test_the_slot_is_freed_after_a_restart_with_an_invalid_file(self):
        self.cluster.use_sidecars()
        self.settle()
        node = self.cluster[1]
        node.sidecar_config.write_text(node.sidecar_config.read_text() + "drain.dedline: 5min\n")
        self.assertEqual(result_of(node.begin_stop())["verdict"], "cleared")
        # The node keeps running, as if no sidecar had seen it down. Only this report can then free the slot.
        self.succeed(node.stepdown("drain", "--record-exit"))
        self.succeed(node.stepdown("drain", "--clear-stale"))
        self.cluster.use_sidecars()
        self.cluster.wait_idle()

    def test_stepdown_restart_that_fails_spares_an_operators_drain(self):
        self.cluster.use_sidecars()
        self.settle()
        node = self.cluster[1]
        self.succeed(node.stepdown("drain", "--wait"))
        self.addCleanup(node.stepdown, "drain", "--undo")
        earlier = node.status()["drain_id"]
        command = self.begin_restart(node, "exit 1")
        output = command.communicate(timeout=300)[0]
        self.assertEqual((command.returncode, node.status()["drain_id"]), (1, earlier), output)
