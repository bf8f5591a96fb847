"""The driver contract for Stepdown, and for a fake of Redpanda. tests/kafka runs it for Apache Kafka."""

import json
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

import cluster as c
from driver_contract import DriverContract, TopicContract
from harness import PATIENT


def kill_all(processes):
    for process in processes:
        process.kill()
        process.wait()


class Stepdown(TopicContract, unittest.TestCase):
    driver, ids = "stepdown", (1, 2, 3)

    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-contract-")))
        self.cluster = c.Cluster(folder)  # a declared cluster shutdown would outlast its test
        self.build = self.cluster.build
        self.addCleanup(self.cluster.down)
        self.cluster.share_zookeeper = True
        self.cluster.up(sidecars=False, config=PATIENT)
        self.sidecars = []
        self.restart_sidecars()
        self.cluster.create_topic("orders", 6, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()

    def restart_sidecars(self):
        kill_all(self.sidecars)
        for broker in self.cluster.brokers:
            broker.configure_sidecar(self.settings | self.listeners(broker.id))
            (broker.dir / "sidecar.log").unlink(missing_ok=True)
            self.sidecars.append(broker.start_sidecar())
            self.addCleanup(kill_all, self.sidecars)
            c.wait_for("the sidecar listens", lambda b=broker: "sidecar-ready" in (b.dir / "sidecar.log").read_text())

    def pid_of(self, broker):
        return self.cluster[broker].pid()

    def sidecar_pid_of(self, broker):
        return self.cluster[broker].pid("sidecar")

    def page_of(self, _broker):
        return f"http://127.0.0.1:{self.cluster.get_any().admin_port}/"

    def add_topic(self, name, replicas, **config):
        self.cluster.create_topic(name, 3, replicas, **config)
        self.cluster.wait_in_sync()

    def remove_controller(self):
        """Without ZooKeeper, no successor is elected."""
        controller = self.cluster.controller()
        self.cluster.stop_zookeeper()
        controller.kill()
        return self.cluster.get_any().id

    def config_of(self, broker):
        return self.cluster[broker].dir / "sidecar.yaml"

    def take_down(self, broker):
        self.cluster[broker].kill(missed=True)

    def bring_back(self, broker):
        self.cluster[broker].start()

    def test_when_only_the_slot_is_in_the_way(self):
        """Two brokers can be spared, which a KRaft quorum of three never allows."""
        self.cluster.client("configs", "alter", "--topic", "orders", "--add-config", "min.insync.replicas=1",
                            "--bootstrap", self.cluster.bootstrap, check=True)
        self.hold_slot(2)
        self.expect("""
            check            | S     | exit=75 safe=true waits_for_slot=true
            roll_dry_run     | S     | exit=0 result=ok
            page             | S     | Not yet
            sidecar_gate     | S     | allowed=false code=429 cause=slot
            hook             | S     | exit=75 verdict=incomplete why=slot_held unprotected=true
        """, deadline_s=6)

    def test_bootstrap_server_uses_the_controllers_slot(self):
        config = self.cluster.dir / "kafka.yaml"
        config.write_text(json.dumps({"broker.kind": "kafka", "bootstrap.servers": self.cluster[2].address}))
        r = self.cluster.client("drain", "--wait", "--broker", 1, "--socket", "", "--config", config)
        self.assertEqual((r.returncode, "broker.kind: stepdown" in r.stdout), (1, True), r)

        self.succeed_with_bootstrap("drain", "--wait", "--socket", "")
        self.assertEqual([h["broker"] for h in self.cli(1, "cluster")[1]["slot_holders"]], [2])
        self.assertEqual(self.cli(3, "drain")[1]["state"], "waiting_for_slot")
        self.assertNotIn("__stepdown", self.succeed_with_bootstrap("topics", "list"))

    def assert_kafka_form(self):
        cluster, check, broker = (json.loads(self.succeed_with_bootstrap(*args, "--json"))
                                  for args in (["cluster"], ["check", 2], ["broker", 2]))
        self.assertEqual(([b["roles"] for b in cluster["brokers"]], cluster["brokers_down"]), (["broker"] * 3, []))
        self.assertEqual((check["safe"], check["conditions"], broker["roles"]), (True, [], "broker"))
        self.assertTrue(all(d["controller_available"] for d in (cluster, check, broker)))
        return cluster

    def test_queries_with_bootstrap_server_keep_their_members_and_need_no_admin_listener(self):
        self.assertEqual(self.assert_kafka_form()["slot_holders"], [])
        self.assertIsNone(json.loads(self.succeed_with_bootstrap("drains", "--json"))["orders_pending_for"])
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for broker in self.cluster.brokers:
            broker.stop()
            broker.configure({"admin.advertised": f"127.0.0.1:{closed.getsockname()[1]}"})
            broker.start()
            c.wait_for("it is in sync", lambda b=broker: self.cluster.client(
                "broker", b.id, "--bootstrap-server", self.cluster.bootstrap).returncode == 0)
        self.assertIsNone(self.assert_kafka_form()["slot_holders"])
        self.assertIn("drain slot: unknown", self.succeed_with_bootstrap("cluster"))
        self.assertIn("can be stopped", self.succeed_with_bootstrap("check", 2))

    def succeed_with_bootstrap(self, *args):
        r = self.cluster.client(*args, "--bootstrap-server", self.cluster[2].address)
        self.assertEqual(r.returncode, 0, r)
        return r.stdout


class FakeRedpanda(DriverContract, unittest.TestCase):
    driver, ids = "redpanda", (0, 1, 2)
    keeps_history = counts_restarts = forecasts = False

    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-contract-")))
        self.build = c.find_build()
        fake = self.spawn(sys.executable, c.ROOT / "tests/unit/sidecar/fake_redpanda", "{}",
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.admin = [f"http://127.0.0.1:{port}" for port in json.loads(fake.stdout.readline())["ports"]]
        self.pid, self.down, self.sidecars = fake.pid, [], []
        self.restart_sidecars()

    def restart_sidecars(self):
        kill_all(self.sidecars)
        for i in self.ids:
            settings = {"broker.kind": "redpanda", "admin.endpoints": ",".join(self.admin[i:] + self.admin[:i]),
                        "control.socket": f"{self.dir}/{i}.sock", "state.dir": f"{self.dir}/{i}"} | self.listeners(i)
            if self._testMethodName == "test_without_the_broker_itself":  # a dead broker cannot report its ID
                settings["broker.id"] = i
            self.sidecars.append(self.run_sidecar(self.config_of(i), self.settings | settings))

    def pid_of(self, broker):
        return None if broker in self.down else self.pid

    def config_of(self, broker):
        return self.dir / f"{broker}.yaml"

    def set_state(self, **state):
        body = json.dumps(state).encode()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(urllib.request.Request(f"{self.admin[0]}/_state", body, method="PUT")).close()

    def take_down(self, broker):
        self.down = [broker]
        self.set_state(down=self.down)

    def bring_back(self, _broker):
        self.down = []
        self.set_state(down=self.down)

    def remove_controller(self):
        self.set_state(controller=-1)
        return self.ids[0]
