"""Stops where Stepdown alone cannot tell whether a node of Apache Kafka serves."""

import contextlib
import json
import re
import signal
import socket
import subprocess
import unittest

import cluster as c
import jvm_threads
import kafka_wire
from kafka_link import Link
from stock_kafka import StockKafka, StockKafkaCase, metadata, result_of
from tcp_proxy import PASS, SILENT, Proxy

TIER = "monthly"
BUDGET_S = 6
SETTINGS = {
    "broker.silent.budget": f"{BUDGET_S}s",
    "no.controller.budget": f"{BUDGET_S}s",
    "endpoints.refresh": "2s",
}
PLAIN_LOGIN = (
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="secret" '
    'user_node="secret";'
)


class WitnessCase(StockKafkaCase):
    def sidecar_settings(self, _node):
        return SETTINGS

    def begin_stop(self, node, **options):
        stop = self.cluster[node].begin_stop(**options)
        self.addCleanup(stop.wait)
        self.addCleanup(stop.kill)
        return stop

    def wait_status(self, node, member, text):
        return c.wait_for(
            f"{member} has '{text}'",
            lambda: text in (found := self.cluster[node].status().get(member) or "") and found,
            180,
            0.5,
        )

    def assert_keeps_waiting(self, stop):
        with self.assertRaises(subprocess.TimeoutExpired):
            stop.wait(5 * BUDGET_S)


def peers(node):
    """A listener of their own for the brokers, which Stepdown does not use."""
    listeners = [f"CLIENT://{node.address}", f"PEERS://127.0.0.1:{node.settings['other']}"] if node.is_broker else []
    if "controller" in node.roles:
        listeners.append(f"CONTROLLER://{node.host}:{node.settings['controller']}")
    return {
        "listeners": ",".join(listeners),
        "inter.broker.listener.name": "PEERS",
        "listener.security.protocol.map": "CLIENT:PLAINTEXT,PEERS:PLAINTEXT,CONTROLLER:PLAINTEXT",
    }


class SilentBroker(WitnessCase):
    def lose_node_3(self):
        self.cluster[3].stop()
        c.wait_for("it has left the ISRs", lambda: 3 not in metadata(self.cluster[2])["orders", 0]["isr"])

    def test_a_broker_at_its_connection_limit_waits(self):
        node = self.cluster[1]
        limit = ("configs", "alter", "--entity-type", "brokers", "--entity-name", 1)
        self.succeed(self.cluster.ask(*limit, "--add-config", "max.connections=50"))
        self.addCleanup(self.cluster.ask, *limit, "--delete-config", "max.connections")
        self.lose_node_3()
        node.kill_sidecar()
        with contextlib.ExitStack() as held:
            for _ in range(70):
                held.enter_context(socket.create_connection((node.host, node.settings["kafka"])))
            node.start_sidecar()
            stop = self.begin_stop(1)
            self.wait_status(1, "closed_exit", "only Stepdown's own requests show that")
            self.assert_keeps_waiting(stop)

    def test_a_frozen_broker_goes_although_no_controller_can_fence_it(self):
        self.lose_node_3()
        self.cluster[1].signal(signal.SIGSTOP)
        record = result_of(self.begin_stop(1))
        self.assertEqual((record["wait_exit"], record["gap"]), ("hung", "unsafe"), record)
        self.assertRegex(self.cluster[1].sidecar_log, "exit-evidence-began.*hung")

    def test_without_exits_it_waits_for_the_operator(self):
        self.cluster.use_sidecars(SETTINGS | {"wait.exits": "dead"})
        self.lose_node_3()
        self.cluster[1].signal(signal.SIGSTOP)
        stop = self.begin_stop(1)
        self.wait_status(1, "closed_exit", "wait.exits is dead")
        self.assert_keeps_waiting(stop)


class SlowFollowers(StockKafka):
    """Broker 1's followers reach it through a proxy, and stay in sync for ten minutes without it."""

    layout = dict.fromkeys((1, 2, 3), "broker") | {11: "controller"}

    def launch(self):
        self.proxy = Proxy(lambda: f"127.0.0.1:{self[1].settings['other']}")
        super().launch()

    def down(self):
        super().down()
        self.proxy.close()

    def kafka_settings(self, node):
        settings = peers(node) | {"replica.lag.time.max.ms": 600000}
        if node.id == 1:
            settings["advertised.listeners"] = f"CLIENT://{node.address},PEERS://{self.proxy.address}"
        return settings


class OneController(WitnessCase):
    cluster_class = SlowFollowers

    @classmethod
    def populate(cls):
        cls.cluster.client(
            "topics", "create", "orders", "--replica-assignment-list", "1:2:3", "--bootstrap", cls.cluster.bootstrap
        )
        c.wait_for("the topic exists", lambda: ("orders", 0) in metadata(cls.cluster[1]))

    def write(self, count):
        with Link(self.cluster[1]) as link:
            self.assertEqual(link.produce("orders", kafka_wire.batch([b"x"] * count), acks=1)["error"], 0)

    def keep_slot_off_broker_1(self):
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "__stepdown", "partition": 0, "replicas": [2, 3, 1]}]}))
        self.succeed(self.cluster.ask("reassign", "--reassignment-json-file", plan, "--execute"))
        c.wait_for("it is reordered", lambda: metadata(self.cluster[2])["__stepdown", 0]["replicas"] == [2, 3, 1])
        self.cluster.rebalance()

    def test_a_stop_waits_for_the_records_that_only_the_leader_has(self):
        self.keep_slot_off_broker_1()
        self.addCleanup(self.cluster.proxy.set, PASS)
        self.cluster.proxy.cut()
        self.cluster.proxy.set(SILENT)
        self.write(100)
        stop = self.begin_stop(1)
        self.wait_status(1, "message", "have yet to copy 100 records")
        self.write(7)
        status = c.wait_for(
            "it counts the newer records",
            lambda: (s := self.cluster[1].status())["unreplicated_records"] == 107 and s,
            interval=0.5,
        )
        self.assertIn("have yet to copy 107 records", status["message"])
        self.assertIsNone(stop.poll())
        self.cluster.proxy.set(PASS)
        record = result_of(stop)
        self.assertEqual((record["verdict"], record["unprotected"]), ("cleared", None), record)
        self.cluster[1].stop()
        leader = c.wait_for(
            "another broker leads", lambda: (i := metadata(self.cluster[2])["orders", 0]["leader"]) > 1 and i
        )
        with Link(self.cluster[leader]) as link:
            c.wait_for("it has the records", lambda: link.offset("orders", -1)[2] >= 107)

    def test_a_new_process_uses_the_brokers_that_the_cluster_has_named(self):
        controller = self.cluster[11]
        controller.kill_sidecar()
        controller.configure_sidecar(SETTINGS | {"bootstrap.servers": self.cluster[1].address})
        controller.start_sidecar()
        self.assertIn("only one is configured", controller.stepdown("doctor").stdout)
        known = controller.dir / "sidecar/known-brokers.json"
        c.wait_for("it has saved them", lambda: known.exists() and self.cluster[3].address in known.read_text())
        controller.kill_sidecar()
        self.cluster[1].stop()
        record = result_of(self.begin_stop(11))
        self.assertEqual((record["verdict"], record["wait_exit"]), ("cleared", None), record)

    def test_the_only_controller_stops_after_the_last_broker(self):
        for i in (1, 2, 3):
            self.cluster[i].kill()
        record = result_of(self.begin_stop(11, restart=False))
        self.assertEqual(record["wait_exit"], "outside_cluster", record)

    def test_z_brokers_that_have_lost_their_controller_follow_the_runbook(self):
        controller, port = self.cluster[11], c.free_port()
        controller.stop()
        for node in self.cluster.brokers:
            node.config.write_text(node.config.read_text().replace(f":{controller.settings['controller']}", f":{port}"))
        controller.start()
        stop = self.begin_stop(2)
        self.wait_status(2, "message", "if one is active, see why the brokers cannot reach it")
        status = self.cluster[2].stepdown("drain", "--status").stdout
        advice = re.search("to stop anyway: stepdown (.*) --config", status)
        self.cluster[2].stepdown(*advice[1].split())
        self.assertTrue(result_of(stop)["unprotected"])
        # It serves no broker, and a restart at its old address is the other cure.
        self.assertEqual(result_of(self.begin_stop(11))["wait_exit"], "outside_cluster")


class Debuggable(StockKafka):
    layout, java_options = SlowFollowers.layout, (jvm_threads.AGENT,)

    def kafka_settings(self, _node):
        return {"replica.lag.time.max.ms": 10000}


class OutdatedPeer(WitnessCase):
    cluster_class = Debuggable

    def test_a_peer_that_has_missed_a_registration_does_not_make_a_broker_offline(self):
        self.succeed(self.cluster.ask("topics", "create", "pair", "--replica-assignment-list", "1:3"))
        self.cluster[1].stop()
        c.wait_for("broker 2 has seen that", lambda: metadata(self.cluster[2])["pair", 0]["isr"] == [3])
        with jvm_threads.suspended(self.cluster[2].log_since_start(), "metadata-loader"):
            self.cluster[1].start()
            c.wait_for("it is in sync", lambda: len(metadata(self.cluster[3])["pair", 0]["isr"]) == 2)
            r = self.cluster[1].stepdown("check", 1, "--json")
            self.assertEqual(r.returncode, 80, r)
            self.assertIn("pair", r.stdout)


class ProxiedZooKeeper(StockKafka):
    version, layout, share_zookeeper = "3.9", dict.fromkeys((1, 2, 3)), False

    def launch(self):
        self.proxies = {i: Proxy(lambda: self.zookeeper) for i in self.layout}
        super().launch()

    def down(self):
        super().down()
        for proxy in self.proxies.values():
            proxy.close()

    def kafka_settings(self, node):
        return {"zookeeper.connect": self.proxies[node.id].address}


class ReplacedController(WitnessCase):
    cluster_class = ProxiedZooKeeper

    def test_a_controller_that_has_lost_zookeeper_restarts_once_its_peers_have_dropped_it(self):
        old = self.cluster.controller()
        peer, proxy = next(n for n in self.cluster.brokers if n is not old), self.cluster.proxies[old.id]
        proxy.set(SILENT)
        proxy.cut()
        c.wait_for("it has left the ISRs", lambda: old.id not in metadata(peer)["orders", 0]["isr"], 180, 1)
        self.assertEqual(result_of(self.begin_stop(old.id))["wait_exit"], "outside_cluster")


class ControllersWithLogin(StockKafka):
    layout = {1: "broker"} | dict.fromkeys((11, 12, 13), "controller")

    def kafka_settings(self, _node):
        return {
            "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.mechanism.controller.protocol": "PLAIN",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config": PLAIN_LOGIN,
        }


class ThreeControllers(WitnessCase):
    cluster_class = ControllersWithLogin

    @classmethod
    def populate(cls):
        """No topic is needed."""

    def test_without_a_broker_only_a_controller_without_a_quorum_stops(self):
        self.cluster[1].kill()
        stops = {i: self.begin_stop(i) for i in (11, 12, 13)}
        reports = [self.wait_status(i, "closed_exit", "is active, but no broker can check this stop") for i in stops]
        # A follower keeps naming its leader after that has died.
        follower = next(i for i in stops if f"controller {i} is active" not in reports[-1])
        self.assert_keeps_waiting(stops[follower])
        self.assertEqual([stop.poll() for stop in stops.values()], [None] * 3)
        for i in stops.keys() - {follower}:
            self.cluster[i].kill()
        self.assertEqual(result_of(stops[follower])["wait_exit"], "outside_cluster")


if __name__ == "__main__":
    unittest.main()
