"""Demotion and concurrent stops on a cluster of either kind with sidecars, and the checks that both must pass."""

import signal
import subprocess
import time

import cluster as c
from fakes.fake_nodes import FakeNodes
from rigs import maintenance as m
from stock_kafka import in_parallel, metadata


def rack_of(node):
    """Brokers 1 and 4 share a rack, 2 and 5, and 3 and 6."""
    return "abc"[(node.id - 1) % 3]


def wait_slot_free(node):
    c.wait_for("the slot is free", lambda: m.ask(node, "cluster").get("slot_holders") == [], 300, 0.3)


def restart_all(nodes, down_s=0):
    """Like `systemctl restart` on every host at once. Returns the waves: sets of brokers that shared the slot."""
    def restart(node):
        record = m.end_stop(m.begin_stop(node))
        if record["verdict"] not in ("cleared", "drained"):
            raise c.ClusterError(f"broker {node.id} was not cleared: {record}")
        began = time.monotonic()
        holders = c.wait_for("the slot is read", lambda: m.ask(node, "cluster").get("slot_holders"))
        node.stop()
        time.sleep(down_s)
        m.start(node)
        node.wait_running(300)
        return began, {h["broker"] for h in holders}

    waves = []
    for _, holders in sorted(in_parallel(restart, nodes)):
        if not waves or not waves[-1] & holders:
            waves.append(set())
        waves[-1] |= holders
    wait_slot_free(nodes[0])
    return waves


class FleetChecks:
    """For a TestCase with brokers 1 to 4 in rack_of(), two of which may stop together, and maintenance.TOPIC."""

    gate_path = "/v1/evictions"

    def gate_settings(self, _directory):
        """Those that make a gate watch pod k-2."""
        raise NotImplementedError

    def run_on(self, broker, *args, status=0):
        r = m.stepdown(self.cluster[broker], *args)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stdout + r.stderr

    def demote(self, broker, *args):
        self.addCleanup(self.run_on, 3, "demote", broker, "--undo")
        return self.run_on(3, "demote", broker, *args)

    def partitions(self, topic=m.TOPIC):
        return [p for (name, _), p in sorted(metadata(self.cluster[3]).items()) if name == topic]

    def layout(self):
        return [(p["replicas"], p["leader"]) for p in self.partitions()]

    def wait_balanced(self):
        return c.wait_for("first replicas lead", lambda: all(r[0] == at for r, at in self.layout()) and self.layout())

    def wait_follows(self, broker, topic=m.TOPIC):
        c.wait_for(f"broker {broker} is an in-sync follower", lambda: all(
            p["leader"] != broker and len(p["isr"]) == 3 for p in self.partitions(topic)), 180, 0.2)

    def add_topic(self, name, assignment):
        def topics(*args):
            self.cluster.client("topics", *args, "--topic", name, "--bootstrap", self.cluster.bootstrap, check=True)

        topics("create", "--replica-assignment-list", assignment)
        self.addCleanup(c.wait_for, "it is deleted", lambda: not self.partitions(name))
        self.addCleanup(topics, "delete")
        c.wait_for("it is known", lambda: all((name, 0) in metadata(b) for b in self.cluster.brokers))

    def begin_stop(self, broker):
        process = m.begin_stop(self.cluster[broker])
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(m.stepdown, self.cluster[broker], "drain", "--undo")
        self.addCleanup(process.kill)  # a hook that blocks would request its drain again
        return process

    def assert_admitted(self, process):
        self.assertIn(m.end_stop(process)["verdict"], ("cleared", "drained"))

    def assert_waits(self, broker, text):
        process = self.begin_stop(broker)
        c.wait_for(f"the stop reports '{text}'",
                   lambda: text in m.stepdown(self.cluster[broker], "drain", "--status").stdout, interval=0.2)
        self.assertIsNone(process.poll())
        return process

    def test_a_demotion_outlasts_a_restart_and_its_end_restores_everything(self):
        before, node = self.wait_balanced(), self.cluster[2]
        self.add_topic("single", "2")
        self.assertIn("still leads 1 partition that", self.demote(2, "--reason", "slow <disk>"))
        self.wait_follows(2)
        self.assertEqual(m.ask(node, "cluster")["slot_holders"], [])
        self.run_on(1, "check", 1)
        self.add_topic("later", "2:3:1")
        self.wait_follows(2, "later")

        restart_all([node])
        self.cluster.client("preferred-election", "--bootstrap", self.cluster.bootstrap)
        self.assertNotIn(2, [p["leader"] for p in self.partitions()])
        self.assertRegex(self.run_on(1, "broker", 2), "broker 2 is demoted; .*reason: slow <disk>")
        self.run_on(1, "demote", 2, "--undo")
        c.wait_for("orders and leaders are restored", lambda: self.layout() == before)

    def test_overlapping_demotions_expire(self):
        before = self.wait_balanced()
        self.demote(1)
        self.demote(2)
        self.wait_follows(1)
        self.wait_follows(2)
        self.demote(1, "--for", "1s")
        self.demote(2, "--for", "3s")
        c.wait_for("orders and leaders are restored", lambda: self.layout() == before)
        self.assertEqual(m.ask(self.cluster[1], "cluster")["demotions"], [])

    def test_a_frozen_broker_is_demoted(self):
        node = self.cluster[1 if self.cluster.controller().id == 4 else 4]
        node.freeze()
        try:
            self.assertIn("it leads no partition", self.demote(node.id))
        finally:
            node.signal(signal.SIGCONT)
        self.wait_follows(node.id)

    def test_a_leaving_broker_counts_as_gone_and_goes_first(self):
        self.demote(2, "--leaving")
        self.assertIn("broker 2 is leaving", self.run_on(1, "check", 1, status=75))
        waiting = self.assert_waits(1, "broker 2 is leaving")
        self.assert_admitted(self.begin_stop(2))
        self.assertIsNone(waiting.poll())

    def test_a_rack_stops_together_and_the_next_waits_for_all_of_it(self):
        self.assert_admitted(self.begin_stop(1))
        self.run_on(4, "check", 4)
        self.assert_admitted(self.begin_stop(4))
        waiting = self.assert_waits(2, "held by broker")
        self.run_on(4, "drain", "--undo")
        self.run_on(2, "check", 2, status=75)
        self.assertIsNone(waiting.poll())
        self.run_on(1, "drain", "--undo")
        self.assert_admitted(waiting)

    def test_brokers_that_share_a_partition_do_not_stop_together_even_if_one_is_leaving(self):
        self.add_topic("misplaced", "1:4:2")
        self.assert_admitted(self.begin_stop(1))
        self.assertIn("[misplaced,0]", self.run_on(4, "check", 4, status=75))
        self.demote(4, "--leaving")
        self.assert_waits(4, "held by broker 1")

    def test_bad_requests_name_their_cause(self):
        self.assertIn("no broker", self.run_on(1, "demote", 99, status=1))
        for args in (("--for", "0"), ("--for", "9000h"), ("--reason", "x" * 256), ("--undo", "--for", "1h")):
            self.assertIn(args[0], self.run_on(1, "demote", 1, *args, status=64))

    def start_gate(self):
        port = c.free_port()
        directory = self.cluster.dir / f"gate-{port}"
        directory.mkdir()
        api = FakeNodes(directory, len(self.cluster.brokers))
        self.addCleanup(api.close)
        settings = api.settings | self.gate_settings(directory) | {
            "gate.leaving.taints": "other, example.com/spot", "gate.listener": f"127.0.0.1:{port}",
            "control.socket": directory / "socket", "state.dir": directory, "http.listener": ""}
        with open(directory / "log", "wb") as log:
            gate = subprocess.Popen(
                [self.cluster.build / "sidecar/stepdown-sidecar", "--config", self.cluster[2].dir / "sidecar.yaml",
                 *(word for key, value in settings.items() for word in ("--set", f"{key}={value}"))], stderr=log)
        self.addCleanup(gate.wait)
        self.addCleanup(gate.kill)
        c.wait_for("the gate is ready", lambda: "sidecar-ready" in (directory / "log").read_text())
        return api, directory / "log", f"https://127.0.0.1:{port}{self.gate_path}"

    def test_the_gate_admits_the_evictions_of_one_rack(self):
        api, _, url = self.start_gate()
        for broker in (1, 4):
            self.addCleanup(self.run_on, broker, "drain", "--undo")
            c.wait_for(f"pod {broker} may go", lambda b=broker: api.evict(url, b)["allowed"], interval=0.5)
        self.assertFalse(api.evict(url, 2)["allowed"])
        self.assertCountEqual([h["broker"] for h in m.ask(self.cluster[2], "cluster")["slot_holders"]], [1, 4])

    def test_the_gate_follows_a_taint_and_keeps_an_operators_demotion(self):
        def reasons():
            return [(d["broker"], d["reason"]) for d in m.ask(self.cluster[1], "cluster").get("demotions") or ()]

        self.demote(2, "--reason", "mine")
        api, log, _ = self.start_gate()
        api.taints = {"node-1": ["example.com/spo"], "node-2": ["unrelated", "example.com/spot"]}
        both = [(2, "mine"), (2, "node node-2 has the taint example.com/spot")]
        c.wait_for("the broker is leaving", lambda: reasons() == both, interval=0.5)
        api.forbidden = True
        c.wait_for("the gate reports the missing right", lambda: "nodes are forbidden" in log.read_text())
        self.assertEqual(reasons(), both)
        api.taints, api.forbidden = {}, False
        c.wait_for("the notice is withdrawn", lambda: reasons() == both[:1], interval=0.5)
