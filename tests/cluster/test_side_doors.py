"""What a client without credentials gets from the HTTP listeners of a cluster with logins or ACLs."""

import http.client
import json
import re
import subprocess
import unittest

import cluster as c
import kafka_wire as k
from browser import PageChecks
from certificates import Authority
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, ClusterCase
from kafka_link import Link
from secure_cluster import jaas, reconfigure
from zk_client import ZooKeeperClient

TOPIC, GROUP = "merger-talks", "legal-team"
OPEN = {"/", "/status.css", "/status.js", "/livez", "/readyz", "/protection", "/metrics"}


def anonymous(port, method, path, headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request(method, path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def is_ready(port):
    try:
        return anonymous(port, "GET", "/readyz")[0] == 200
    except ConnectionRefusedError:
        return False


class SideDoors(PageChecks, ClusterCase):
    sidecars = False
    config = PATIENT | {"authorizer.class.name": "AclAuthorizer", "super.users": "User:ANONYMOUS",
                        "group.lag.interval.ms": 200, "offsets.topic.num.partitions": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic(TOPIC, 1, 3)
        with Link(cls.cluster[cls.cluster.partitions(TOPIC)[0]["leader"]], 60) as link:
            link.produce(TOPIC, k.batch([b"x"] * 7))
        cls.coordinator = serving_coordinator(cls.cluster, GROUP)
        with GroupLink(cls.coordinator, GROUP) as link:
            c.wait_for("the group commits", lambda: link.commit(TOPIC, {0: 0}) == 0)
        c.wait_for("the lag is exported", lambda: f'topic="{TOPIC}"' in cls.coordinator.request("GET", "/metrics")[1])

    def walk(self, port):
        """Takes the routes from the listener itself, so that a new one is tested too."""
        paths = re.findall(r"/[^ ,]*", json.loads(anonymous(port, "GET", "/unknown")[1])["message"])
        self.assertGreater(len(set(paths) - OPEN), 4)
        for path in paths:
            for method in ("GET", "HEAD", "PUT", "DELETE", "POST", "OPTIONS"):
                for headers in ({}, {"Authorization": "Bearer wrong"}):
                    status, text = anonymous(port, method, path.replace("{id}", "2"), headers)
                    self.assertNotRegex(text, f"{TOPIC}|{GROUP}", (method, path))
                    if path not in OPEN or method not in ("GET", "HEAD"):
                        self.assertIn(status, (401, 405), (method, path))

    def test_a_broker_serves_only_its_probes_and_metrics_without_names(self):
        for broker in self.cluster.brokers:
            self.walk(broker.admin_port)
            self.assertEqual(anonymous(broker.admin_port, "GET", "/livez")[0], 200)
        self.assertRegex(anonymous(self.coordinator.admin_port, "GET", "/metrics")[1], r"\nstepdown_group_members 0\n")

    def test_the_nameless_lag_counts_a_group_whose_consumer_has_stopped(self):
        self.cluster.create_topic("abandoned", 1, 3)
        kcat = ["kcat", "-b", self.cluster.bootstrap]
        subprocess.run([*kcat, "-Pt", "abandoned"], input=b"x\n", check=True, timeout=60)
        subprocess.run([*kcat, "-Xauto.offset.reset=earliest", "-eqG", "stopped", "abandoned"], check=True, timeout=120)
        subprocess.run([*kcat, "-Pt", "abandoned"], input=b"x\n" * 50, check=True, timeout=60)
        c.wait_for("the lag is exported", lambda: "\nstepdown_group_lag 50\n" in anonymous(
            self.coordinator.admin_port, "GET", "/metrics")[1])

    def test_so_does_its_sidecar(self):
        broker, port = self.cluster[1], c.free_port()
        broker.configure_sidecar({"http.listener": f"127.0.0.1:{port}"})
        broker.start_sidecar()
        c.wait_for("it listens, and reads the broker's state", lambda: is_ready(port))
        self.walk(port)
        self.assertEqual(anonymous(port, "GET", "/status", broker.credentials())[0], 200)

    def test_a_query_needs_the_token_and_says_so(self):
        where = ("cluster", "--endpoints", self.cluster.endpoints())
        self.assertEqual(self.cluster.client(*where).returncode, 0)
        r = self.cluster.client(*where, env={"STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE": ""})
        self.assertEqual(r.returncode, 1)
        self.assertIn("STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE", r.stderr)
        for command in "topics list", "roll --dry-run --host-command true", "drain --status --broker 1":
            r = self.cluster.client(*command.split(), env={"STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE": "",
                                                           "STEPDOWN_ENDPOINTS": self.cluster.endpoints()})
            self.assertIn("STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE", r.stderr, command)
        for command in "cluster", "check 1", "broker 1":  # the Kafka listeners do not show a drain
            r = self.cluster.client(*command.split(), "--bootstrap-server", self.cluster.bootstrap,
                                    env={"STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE": ""})
            self.assertEqual((r.returncode, r.stdout), (1, ""), command)
            self.assertIn("STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE", r.stderr, command)

    def test_a_broker_does_not_start_with_an_open_admin_listener(self):
        broker = self.cluster.broker_class(self.cluster, 9)
        broker.configure(self.config)
        reconfigure(broker, {"admin.token.file": None})
        with self.assertRaisesRegex(c.ClusterError, "admin.listener is open to anyone: set admin.token.file"):
            broker.start()

    def test_a_sidecar_with_credentials_does_not_start_with_an_open_gate(self):
        certificate, key = Authority(self.dir).issue("gate")[:2]
        settings = {"broker.id": 1, "admin.token.file": self.cluster.token_file(), "gate.listener": ":9443",
                    "gate.statefulset": "a/b", "gate.tls.cert.file": certificate, "gate.tls.key.file": key}
        for more, status in (({}, 78), ({"gate.token.file": self.cluster.token_file()}, 0)):
            r = subprocess.run([self.cluster.build / "sidecar/stepdown-sidecar", "--check-config",
                                *(f"--set={key}={value}" for key, value in (settings | more).items())],
                               capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual((r.returncode, "gate.token.file or" in r.stderr), (status, status != 0), r.stderr)

    def test_the_status_page_asks_for_the_token_on_any_broker(self):
        self.start_browser(self.dir, 800)
        self.addCleanup(self.browser.quit)
        for broker in self.cluster.brokers:
            self.browser.get(f"http://127.0.0.1:{broker.admin_port}/")
            self.wait_text("#problem", "requires the bearer token")
            self.browser.find_element("css selector", "#login input").send_keys(self.cluster.token_file().read_text())
            self.wait_text("#groups", f"{GROUP}\t{TOPIC}\t0\t7")
            self.assertFalse(self.browser.find_element("id", "login").is_displayed())


class LoginsWithoutAnAuthorizer(ClusterCase):
    brokers, sidecars, config = 1, False, PATIENT

    def test_queries_and_drains_need_the_token(self):
        broker, token = self.cluster[1], self.cluster.token_file()
        self.assertEqual(anonymous(broker.admin_port, "GET", "/v1/cluster")[0], 200)
        broker.stop()
        reconfigure(broker, {"listeners": f"SASL_PLAINTEXT://{broker.address}", "sasl.enabled.mechanisms": "PLAIN",
                             "sasl.mechanism.inter.broker.protocol": "PLAIN",
                             "sasl.jaas.config": jaas("broker", users=["broker"])})
        broker.start(wait=False)
        self.assertNotEqual(broker.process.wait(60), 0)
        self.assertIn("admin.listener is open to anyone: set admin.token.file", broker.log)
        reconfigure(broker, {"admin.token.file": str(token)})
        broker.start(wait=False)
        headers = {"Authorization": f"Bearer {token.read_text().strip()}"}
        c.wait_for("it is ready", lambda: is_ready(broker.admin_port))
        c.wait_for("it accepts the token",
                   lambda: anonymous(broker.admin_port, "GET", "/v1/cluster", headers)[0] == 200)
        for method, path in ("GET", "/v1/cluster"), ("PUT", "/v1/brokers/1/drain"):
            self.assertEqual(anonymous(broker.admin_port, method, path)[0], 401, path)


class FirstBrokerIsOpen(ClusterCase):
    brokers, sidecars, config = 1, False, PATIENT

    def test_a_secured_broker_joins_only_once_that_is_mended(self):
        first, second = self.cluster[1], c.Broker(self.cluster, 2)
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            c.wait_for("the cluster has stored its settings", lambda: zk.get("/config/brokers/-1"))
        self.cluster.brokers.append(second)
        second.configure(SideDoors.config)
        second.start(wait=False)
        self.assertNotEqual(second.process.wait(60), 0)
        self.assertIn("the cluster's brokers allow everything", second.log)
        first.stop()
        first.configure(SideDoors.config)
        first.start()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            c.wait_for("the cluster remembers it", lambda: b"AclAuthorizer" in zk.get("/config/brokers/-1"))
        second.start()
        self.cluster.wait_brokers(2)


if __name__ == "__main__":
    unittest.main()
