"""Planned restarts on a cluster of either kind with sidecars, and the checks that both kinds must pass."""

import json
import os
import signal
import subprocess
import time
from unittest import mock

import cluster as c
from stock_kafka import metadata

TOPIC, PARTITIONS = "orders", 12
SETTLE_S = 8


def command(node, verb, *args):
    return [str(a) for a in (node.build / "sidecar/cli/stepdown", verb, "--config", node.dir / "sidecar.yaml", *args)]


def stepdown(node, *args):
    return subprocess.run(command(node, *args), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300,
                          check=False)


def ask(node, *args):
    return json.loads(stepdown(node, *args, "--json").stdout or "{}")


def begin_stop(node, *args):
    """What ExecStop= runs."""
    env = os.environ | {"SERVICE_RESULT": "success", "MAINPID": str(node.pid())}
    return subprocess.Popen(command(node, "drain", "--wait", "--json", "--restart", "--result-file",
                                    node.dir / "last-stop.json", *args),
                            env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)


def end_stop(process):
    return json.loads(process.communicate(timeout=600)[0])


def start(node):
    """ExecStart= and ExecStartPost=."""
    node.start(wait=False)
    stepdown(node, "drain", "--clear-stale")


def leaders_owed(viewer, node):
    return [key for key, p in metadata(viewer).items() if p["replicas"][0] == node.id != p["leader"]]


def throttle(cluster, nodes, bytes_per_second):
    """As kafka-reassign-partitions does. Only Apache Kafka applies it to a restarted broker."""
    def alter(entity, name, key, value):
        settings = ",".join(f"{side}.replication.throttled.{key}={value}" for side in ("leader", "follower"))
        cluster.client("configs", "alter", entity, name, "--add-config", settings, "--bootstrap", nodes[0].address,
                       check=True)

    alter("--topic", TOPIC, "replicas", "*")
    for node in nodes:
        alter("--broker", node.id, "rate", bytes_per_second)


def write(nodes, megabytes):
    subprocess.run(["kcat", "-P", "-b", ",".join(n.address for n in nodes), "-t", TOPIC, "-X", "batch.size=65536",
                    "-X", "sticky.partitioning.linger.ms=0"],
                   input=(b"x" * 990 + b"\n") * int(megabytes * 1000), check=True, timeout=300)


class ReturnChecks:
    """For a TestCase whose cluster has TOPIC, a settling time of SETTLE_S, and a wait for leaders."""

    def wait_holder(self, viewer, *waits):
        def holder():
            asked = time.monotonic()
            found = [h for h in ask(viewer, "cluster").get("slot_holders") or () if h.get("waits_for") in waits]
            return found and (asked, found[0])

        return c.wait_for(f"the holder waits for {waits}", holder, 180, 0.2)

    def test_the_next_stop_waits_until_the_last_broker_has_settled_and_leads(self):
        first, second, viewer = self.cluster[3], self.cluster[2], self.cluster[1]
        end_stop(begin_stop(first))
        waiting = begin_stop(second)
        self.addCleanup(stepdown, second, "drain", "--undo")
        first.stop()
        start(first)
        self.wait_holder(viewer, "settling")
        first.freeze()
        try:
            self.wait_holder(viewer, "response")
        finally:
            first.signal(signal.SIGCONT)

        asked, holder = self.wait_holder(viewer, "settling")
        self.assertGreater(holder["leaders_owed"], 0)
        self.assertIn(end_stop(waiting)["verdict"], ("cleared", "drained"))
        self.assertGreaterEqual(time.monotonic(), asked + holder["settle_left_ms"] / 1000)
        self.assertEqual(leaders_owed(first, first), [])

    def test_a_roll_ends_with_every_leader_back(self):
        node = self.cluster[3]
        requested, restarted = node.dir / "requested", node.dir / "restarted"
        roll = subprocess.Popen(
            command(node, "roll", "--brokers", node.id, "--state", node.dir / "roll.json", "--verdict", "",
                    "--host-command", "sh -c", "--restart",
                    f"touch {requested}; until [ -e {restarted} ]; do sleep 0.1; done"),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(roll.kill)
        c.wait_for("the roll restarts it", lambda: requested.exists() or roll.poll() is not None)
        node.stop()
        start(node)
        restarted.touch()
        output = roll.communicate(timeout=300)[0]
        self.assertEqual(roll.returncode, 0, output)
        self.assertEqual(leaders_owed(node, node), [])
        self.assertIn("broker 3: in sync, settling for another", output)
        self.assertIn("settling", output)


class ForecastChecks:
    """For a TestCase whose cluster has TOPIC."""

    def wait_forecast(self, node, phase, state=None, meanwhile=lambda: None):
        def status():
            meanwhile()
            forecast = ask(node, "drain", "--status").get("forecast") or {}
            found = forecast.get("phase"), (forecast.get("catch_up") or {}).get("state")
            return found == (phase, state) and forecast

        return c.wait_for(f"the forecast is {phase}, {state}", status, 180, 0.5)

    def limit_catch_up(self, _behind, bytes_per_second):
        throttle(self.cluster, self.cluster.brokers, bytes_per_second)
        self.addCleanup(throttle, self.cluster, self.cluster.brokers, 10**12)

    def check_other_views(self, _waiter, _behind):
        """Called while the catch-up is moving."""

    def test_a_wait_has_a_forecast_that_is_unknown_then_measured_then_stalled(self):
        # Only a stop with a deadline says when it is forced.
        self.enterContext(mock.patch.dict(os.environ, STEPDOWN_SIDECAR_DEADLINE_POLICY="proceed"))
        viewer, waiter, behind = self.cluster.brokers
        self.limit_catch_up(behind, 500_000)
        end_stop(begin_stop(behind))
        behind.stop()
        write([viewer, waiter], 120)
        waiting = begin_stop(waiter)
        self.addCleanup(waiting.communicate)
        self.addCleanup(stepdown, waiter, "drain", "--undo")
        self.assertIsNone(self.wait_forecast(waiter, "down")["left_ms"])

        start(behind)
        forecast = self.wait_forecast(waiter, "catching_up", "moving")
        self.assertEqual(forecast["broker"], behind.id)
        self.assertTrue(30e6 < forecast["catch_up"]["bytes"] < 130e6, forecast)
        measured = r"\d+ MB behind, about \d+ (s|minutes)"
        self.assertRegex(stepdown(waiter, "drain", "--status").stdout,
                         f"waiting for broker 3: {measured}.*; this stop is forced in 2\\d minutes")
        self.assertRegex(stepdown(waiter, "check", waiter.id, "--forecast", "--deadline", "25min").stdout,
                         f"waiting for broker 3: {measured}.*; a stop would be forced in 25 minutes")
        self.assertNotIn("would be forced", stepdown(waiter, "check", waiter.id).stdout)
        self.assertRegex(stepdown(viewer, "broker", behind.id).stdout, r"forecast: \d+ MB behind")
        self.check_other_views(waiter, behind)

        # Without the slot, the safety check makes it wait for the same broker.
        stepdown(behind, "drain", "--undo")
        forecast = self.wait_forecast(waiter, "catching_up", "stalled", lambda: write([viewer, waiter], 2))
        self.assertEqual((forecast["broker"], forecast["left_ms"]), (behind.id, None))
