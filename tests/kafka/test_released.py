"""Sidecars of the last release beside those of this one, on one Apache Kafka cluster."""

import json
import subprocess
import sys
import unittest

import cluster as c
import turns
from fakes.fake_nodes import TOKEN, FakeNodes
from stock_kafka import Node, StockKafkaCase, metadata, result_of

sys.path.append(str(c.ROOT / "tests/upgrade"))
import release

TIER = "release"


class Released(StockKafkaCase):
    @classmethod
    def setUpClass(cls):
        try:
            cls.released = release.build(release.LAST)
        except release.NoHistoryError as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()

    @classmethod
    def populate(cls):
        """The released sidecar creates the slot's topic, and leaves a drain and its replica orders there."""
        super().populate()
        cls.old, cls.new = cls.cluster[1], cls.cluster[2]
        cls.old.build = cls.released
        cls.orders = cls.cluster.orders()
        cls.old.configure_sidecar({})
        cls.old.stepdown("drain", "--wait", "--reason", "by the previous release").check_returncode()

    def setUp(self):
        pass

    def assert_excludes(self, first, second):
        self.assertEqual(result_of(first.begin_stop())["verdict"], "cleared")
        stop = second.begin_stop()
        c.wait_for("the holder is named", lambda: (second.wait_state("waiting_for_slot")["slot"] or {}).get("broker")
                   == first.id)
        first.stop()
        self.assertIsNone(stop.poll())
        first.start_unit()
        self.assertEqual(result_of(stop)["verdict"], "cleared")
        self.succeed(second.stepdown("drain", "--undo"))

    def test_they_share_one_slot(self):
        history = json.loads(self.cluster.ask("drains", "--json").stdout)
        newest = history["drains"][0]
        self.assertEqual((newest["reason"], newest["verdict"], history["orders_pending_for"]),
                         ("by the previous release", None, 1))
        self.succeed(self.cluster.client("drain", "--undo", "--broker", 1, "--bootstrap-server", self.new.address))
        c.wait_for("this release restores its orders", lambda: self.cluster.orders() == self.orders)

        self.cluster.use_sidecars()
        self.settle()
        self.assert_excludes(self.old, self.new)
        self.assert_excludes(self.new, self.old)

        self.assertEqual(json.loads(self.succeed(self.new.stepdown("drain", "--wait", "--json")))["verdict"], "drained")
        for node in self.cluster.brokers:
            node.kill_sidecar()
        self.succeed(self.old.stepdown("drain", "--undo", "--broker", self.new.id))
        c.wait_for("the previous release restores the orders", lambda: self.cluster.orders() == self.orders)

    def out_of_sync(self):
        """A node's metadata can be behind, so a replica counts if any node lists it in the ISR."""
        views = [{(key, replica) for key, p in metadata(node).items() for replica in p["replicas"]
                  if replica not in p["isr"]} for node in self.cluster.brokers]
        return {replica for _, replica in set.intersection(*views)}

    def test_they_take_turns_when_all_restart(self):
        for build in (self.cluster.build, self.released):  # each version is in the majority once
            self.cluster[3].build = build
            self.cluster.use_sidecars()
            self.settle()
            turns.assert_take_turns(self, self.cluster.brokers, "cleared", Node.start_unit, self.out_of_sync)
            self.cluster.wait_idle()

    def start_gate(self, build, name):
        """Returns a function that evicts a pod. The API server is a fake."""
        directory, address = self.cluster.dir / name, f"127.0.0.1:{c.free_port()}"
        directory.mkdir()
        api = FakeNodes(directory, len(self.cluster.brokers))
        self.addCleanup(api.close)
        settings = api.settings | {
            "broker.kind": "kafka", "bootstrap.servers": self.cluster.bootstrap, "broker.unit": "",
            "control.socket": directory / "socket", "state.dir": directory, "gate.listener": address,
            "gate.selector": "app=k", "gate.namespace": "prod", "gate.id.names": "k=0",
            "gate.token.file": directory / "token"}
        config = directory / "gate.yaml"
        config.write_text("".join(f"{key}: {json.dumps(str(value))}\n" for key, value in settings.items()))
        with open(directory / "log", "wb") as log:
            gate = subprocess.Popen([build / "sidecar/stepdown-sidecar", "--config", config], stderr=log)
        self.addCleanup(gate.wait)
        self.addCleanup(gate.kill)
        c.wait_for("the gate is ready", lambda: "sidecar-ready" in (directory / "log").read_text())
        return lambda pod: api.evict(f"https://{address}/v1/admissions/{TOKEN}", pod)

    def test_with_their_gates_only_one_pod_goes(self):
        old, new = self.start_gate(self.released, "old-gate"), self.start_gate(self.cluster.build, "new-gate")
        self.succeed(self.old.stepdown("drain", "--undo"))
        for first, second in ((old, new), (new, old)):
            c.wait_for("pod 1 may go", lambda first=first: first(1)["allowed"], 120, 0.5)
            response = second(2)
            self.assertFalse(response["allowed"], response)
            self.assertIn("node 1 holds the drain slot", response["status"]["message"])
            self.succeed(self.cluster.client("drain", "--undo", "--broker", 1, "--bootstrap-server", self.new.address))
