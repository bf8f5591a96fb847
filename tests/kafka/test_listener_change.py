"""Kafka's procedure for securing a running cluster, on protected hosts under load: open a TLS listener, move the
clients, move the brokers, and close the plaintext listener. Each step of the brokers is a restart of all hosts."""

import json
import os
import shutil
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import cluster as c
from certificates import Authority
from kafka_hosts import KafkaHosts
from kafka_load import KafkaLoad
from secure_cluster import write_properties
from stock_kafka import in_parallel, is_idle

TIER = "monthly"


class ListenerChange(unittest.TestCase):
    def setUp(self):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-listeners-"))
        self.cluster = cl = KafkaHosts(directory, c.find_build())
        self.addCleanup(shutil.rmtree, directory, ignore_errors=True)
        self.addCleanup(cl.down)
        cl.up()
        self.ca = Authority(directory)
        for i in cl.ids:
            cert, key = self.ca.issue(f"node-{i}", names=f"IP:{cl.address(i)}")
            (cl.root(i) / "etc/kafka/key.pem").write_text(key.read_text() + cert.read_text())
            shutil.copy(self.ca.cert, cl.root(i) / "etc/kafka/ca.pem")
        in_parallel(cl.add_sidecar, cl.ids)
        cl.create_topic("orders", 6)
        cl.create_topic("secured", 6)

    def configure(self, i, listeners, inter_broker):
        own = self.cluster.address(i)
        advertised = ",".join(f"{name}://{own}:{port}" for name, port in listeners.items())
        write_properties(self.cluster.root(i) / "etc/kafka/server.properties", self.cluster.settings(i) | {
            "listeners": f"{advertised},CONTROLLER://{own}:9093", "advertised.listeners": advertised,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            "inter.broker.listener.name": inter_broker,
            "ssl.keystore.type": "PEM", "ssl.keystore.location": "/etc/kafka/key.pem",
            "ssl.truststore.type": "PEM", "ssl.truststore.location": "/etc/kafka/ca.pem"})

    def restart_all(self, listeners, inter_broker):
        """All restarts are requested together, so only the hooks keep them apart."""
        cl = self.cluster

        def show(i, name):
            return cl.exec(i, "systemctl", "show", "-P", name, "kafka").stdout.strip()

        def settled():
            view = json.loads(cl.exec(1, "stepdown", "cluster", "--json", check=False).stdout)
            return is_idle(view) and len(view["brokers"]) == 3

        before = {i: show(i, "InvocationID") for i in cl.ids}
        for i in cl.ids:
            self.configure(i, listeners, inter_broker)
            cl.exec(i, "systemctl", "restart", "--no-block", "kafka")
        try:
            c.wait_for("all nodes have restarted", lambda: all(show(i, "InvocationID") != before[i] for i in cl.ids),
                       600, 2)
        except c.ClusterError:
            print(*(show(i, "StatusText") for i in cl.ids), sep="\n")
            raise
        c.wait_for("all brokers are in sync", settled, 300, 2)
        for i, invocation in before.items():
            record = cl.result(i)
            self.assertEqual((record["invocation_id"], record["verdict"], record["unprotected"]),
                             (invocation, "cleared", None), record)
        print(f"{list(listeners)}, brokers on {inter_broker}: waits of", [cl.result(i)["seconds"] for i in cl.ids],
              flush=True)

    def finish(self, load):
        load.wait_acked(200)
        totals = load.finish()
        print(totals, flush=True)
        self.assertEqual((totals["lost"], totals["failed"]), (0, 0), totals)

    def test_no_stop_is_forced_or_unsafe_and_no_write_fails(self):
        cl, both = self.cluster, {"PLAINTEXT": 9092, "SSL": 9094}
        with KafkaLoad(cl, "orders", rate=100) as load:
            self.restart_all(both, "PLAINTEXT")
            self.finish(load)
        client = write_properties(cl.dir / "tls.properties",
                                  {"security.protocol": "SSL", "ssl.ca.location": self.ca.cert})
        with mock.patch.dict(os.environ, STEPDOWN_COMMAND_CONFIG=str(client)):
            load = KafkaLoad(cl, "secured", rate=100, bootstrap=cl.bootstrap.replace(":9092", ":9094"))
        with load:
            self.restart_all(both, "SSL")
            # The sidecars follow the inter-broker listener only when told to.
            for i in cl.ids:
                cl.add_sidecar(i)
                self.assertNotIn(":9092", (cl.root(i) / "etc/stepdown/sidecar.yaml").read_text())
            self.restart_all({"SSL": 9094}, "SSL")
            self.finish(load)
        for i in cl.ids:
            cl.exec(i, "stepdown", "doctor")
