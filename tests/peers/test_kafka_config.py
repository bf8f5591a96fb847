"""Apache Kafka 3.9's configuration keys, its properties file, its dynamic defaults and its racks."""

import json
import re
import subprocess
import time
import unittest

import cluster as c
import kafka_peer
from harness import PATIENT, ClusterCase
from kafka import KafkaProducer

TIER = "monthly"


def documented_keys(main_class, only_dynamic=False):
    """Keys and defaults from the HTML that Kafka's manual is built from."""
    html = subprocess.run(["java", "-cp", f"{kafka_peer.jars()}/*", main_class], capture_output=True, text=True,
                          timeout=120, check=True).stdout
    if only_dynamic:
        html = "".join(item for item in html.split("<li>") if re.search("<td>(per-broker|cluster-wide)</td>", item))
    pairs = re.findall(r'">([\w.]+)</a></h4>.*?<th>Default:</th><td>(.*?)(?: \(.*?\))?</td>', html, re.S)
    return {key: "" if value == '""' else value for key, value in pairs}


class KafkaConfig(ClusterCase):
    brokers = 1
    sidecars = False
    config = PATIENT | {"broker.rack": "a"}

    @classmethod
    def setUpClass(cls):
        try:
            kafka_peer.jars()
        except kafka_peer.Missing as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()

    def stepdown(self, *args):
        r = self.cluster.client(*args, "--bootstrap-server", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        return r.stdout

    def check(self, settings):
        path = self.dir / "server.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return subprocess.run([self.cluster.build / "broker/stepdown-broker", "--check-config", "--config", path],
                              capture_output=True, text=True, timeout=60, check=False)

    def test_every_broker_key_is_classified_and_valid_at_its_default(self):
        keys = documented_keys("kafka.server.KafkaConfig")
        self.assertGreater(len(keys), 280)
        r = self.check({k: v for k, v in keys.items() if v != "null"} | {"broker.id": 1, "zookeeper.connect": "z:1"})
        self.assertEqual(r.returncode, 0, r.stderr[-3000:])
        r = self.check(dict.fromkeys(keys, ""))
        self.assertEqual(re.findall(r".*(?:unknown key|does not know it|too many).*", r.stderr), [])

    def test_an_ignored_key_is_dynamic_if_it_is_in_kafka(self):
        keys = documented_keys("kafka.server.KafkaConfig", only_dynamic=True)
        notices = self.check(dict.fromkeys(keys, "1") | {"broker.id": 1, "zookeeper.connect": "z:1"}).stderr
        ignored = re.findall(r'"config-key-ignored".*"key":"(.*?)"', notices)
        self.assertGreater(len(ignored), 25)
        self.stepdown("configs", "alter", "--broker", 9, "--add-config",
                      ",".join(f"{key}={keys[key]}" for key in ignored))

    def test_every_topic_key_is_valid_at_its_default(self):
        keys = documented_keys("org.apache.kafka.storage.internals.log.LogConfig")
        self.assertGreater(len(keys), 30)
        self.stepdown("topics", "create", "defaults", "--replica-assignment-list", 1,
                      "--config", ",".join(f"{key}={value}" for key, value in keys.items()))
        rows = c.wait_for("the topic is known", lambda: json.loads(self.cluster.client(
            "configs", "describe", "--topic", "defaults", "--json",
            "--bootstrap", self.cluster[1].address).stdout).get("configs"))
        self.assertEqual({row["key"]: row["value"] for row in rows}, keys)

    def test_stepdown_replaces_kafka_on_its_file_and_keeps_its_defaults_and_rack(self):
        kafka = kafka_peer.KafkaBroker(self.cluster, 2)
        self.cluster.brokers.append(kafka)
        admin_port = c.free_port()
        kafka.configure(PATIENT | {"log.cleaner.enable": "true", "log.cleaner.dedupe.buffer.size": 1 << 21,
                                   "broker.rack": "b", "log.retention.check.interval.ms": 50, "log.retention.hours": 1,
                                   "admin.listener": f"127.0.0.1:{admin_port}"})
        kafka.start()
        self.cluster[1].stop()
        self.cluster[1].start()

        def created():
            """Kafka is the controller now, and rejects a mixture of brokers with and without a rack."""
            return self.cluster.client("topics", "create", "spread", "--partitions", 2, "--replication-factor", 2,
                                       "--bootstrap", kafka.address).returncode == 0

        c.wait_for("Kafka places a topic", created)
        subprocess.run(["java", "-cp", f"{kafka_peer.jars()}/*", "kafka.admin.ConfigCommand", "--bootstrap-server",
                        kafka.address, "--alter", "--broker-defaults", "--add-config", "log.retention.ms=-1"],
                       capture_output=True, timeout=120, check=True)
        for topic, config in (("kept", "retention.bytes=-2"), ("witness", "retention.ms=1")):
            self.stepdown("topics", "create", topic, "--replica-assignment-list", 2, "--config", config)
        kafka.stop()

        ours = c.Broker(self.cluster, 2)
        (ours.dir / "ports.json").write_text(json.dumps(kafka.settings | {"admin": admin_port}))
        self.cluster.brokers[-1] = ours
        ours.start(config=kafka.config)
        self.cluster.wait_in_sync()
        self.assertEqual([b["rack"] for b in self.cluster.get("/v1/cluster")["brokers"]], ["a", "b"])
        self.produce_old("kept")
        ours.age_log("kept", 30 * 86400)
        for _ in range(2):
            self.produce_old("witness")
            c.wait_for("retention has run", lambda: self.count_records("witness") == 0)
        self.assertEqual(self.count_records("kept"), 1)

    def produce_old(self, topic):
        producer = KafkaProducer(bootstrap_servers=self.cluster.bootstrap, api_version_auto_timeout_ms=60000)
        producer.send(topic, b"x", timestamp_ms=int(time.time() - 30 * 86400) * 1000).get(60)
        producer.close()


if __name__ == "__main__":
    unittest.main()
