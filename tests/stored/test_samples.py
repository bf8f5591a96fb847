"""Today's programs open what each release has stored, and return the same contents.

The programs get the clock of a sample's capture, so that no lease, transaction or offset has expired.
"""

import http.server
import json
import os
import shutil
import sys
import tarfile
import tempfile
import threading
import time
import unittest
from pathlib import Path

import cluster as c
import contents
import kafka_wire as k
import txn_link
import wrong_clock
from contents import stepdown
from group_link import GroupLink, serving_coordinator
from harness import PATIENT
from kafka_link import Link
from stock_kafka import SLOT_TOPIC, Node, StockKafka, metadata
from zk_client import ZooKeeperClient

sys.path.append(str(c.ROOT / "tests/upgrade"))
import release

VERSIONS = sorted(int(path.name) for path in contents.SAMPLES.iterdir())
CONFIG = PATIENT | {"drain.slot.lease.ms": 86400000, "offsets.topic.num.partitions": 2,
                    "transaction.state.log.num.partitions": 2, "group.consumer.session.timeout.ms": 600000}


def expected_of(version):
    return json.loads((contents.SAMPLES / f"{version}/expected.json").read_text())


def unpack(version, directory):
    with tarfile.open(contents.SAMPLES / f"{version}/stored.tar.xz") as archive:
        archive.extractall(directory, filter="data")


def known_members(actual, expected):
    """@actual without the members that later releases have added to the objects of @expected."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        return {name: known_members(value, expected[name]) for name, value in actual.items() if name in expected}
    if isinstance(actual, list) and isinstance(expected, list) and len(actual) == len(expected):
        return [known_members(*pair) for pair in zip(actual, expected, strict=True)]
    return actual


class Inventory(unittest.TestCase):
    def test_every_release_has_a_sample(self):
        self.assertEqual(VERSIONS, list(range(1, len(VERSIONS) + 1)))
        self.assertIn(release.LAST, [expected_of(version)["commit"] for version in VERSIONS])


class SampleCase(unittest.TestCase):
    maxDiff = None

    def new_directory(self):
        return Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-test-")))

    def assert_includes(self, actual, expected):
        self.assertEqual(known_members(actual, expected), expected)

    def set_clock(self, node, clock):
        """Processes that are killed leave libfaketime's shared memory behind."""
        def clean_up():
            for file in node.dir.glob("*.pid"):
                wrong_clock.clean_up_after(file.read_text())

        node.launcher = ("env", *(f"{name}={value}" for name, value in wrong_clock.environment(clock).items()))
        self.addCleanup(clean_up)


class Relay(http.server.BaseHTTPRequestHandler):
    """Passes a sidecar's queries on to server.broker, and notes them in server.seen."""

    def do_GET(self):
        self.server.seen.append(f"{self.path} {self.headers}")
        status, body = self.server.broker.request("GET", self.path, timeout=60)
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


class Clusters(SampleCase):
    def open(self, version):
        self.expected, self.dir = expected_of(version), self.new_directory()
        self.cluster = cluster = c.Cluster(self.dir)
        unpack(version, self.dir)
        wrong_clock.set_offset(self.dir / "clock", self.expected["captured_s"] - int(time.time()))
        cluster.brokers = [contents.SecuredBroker(cluster, i) for i in (1, 2, 3)]
        for broker in cluster.brokers:
            self.set_clock(broker, self.dir / "clock")
        cluster.share_zookeeper = True
        cluster.start_zookeeper()
        self.addCleanup(cluster.down)
        for broker in cluster.brokers:
            broker.configure(CONFIG)

    def restore_znodes(self):
        """With their versions. A broker's epoch is a transaction ID, so those must not go back either."""
        saved = json.loads((self.dir / "znodes.json").read_text())
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            for path, znode in saved["znodes"].items():
                zk.create(path, znode["data"].encode())
                for _ in range(znode["version"]):
                    zk.set(path, znode["data"].encode())
            while zk.read("/")[1].mzxid < saved["zxid"]:
                zk.set("/", b"")

    def start_without_the_holder(self):
        def knows_every_leader(broker):
            try:
                return all(p["leader"] >= 0 for p in metadata(broker).values())
            except (OSError, EOFError):  # it closes the connection until the controller has sent it the metadata
                return False

        running = self.cluster.brokers[:2]
        for broker in running:
            broker.start(wait=False)
        for broker in running:
            broker.wait_running()
            c.wait_for(f"broker {broker.id} knows every leader", lambda b=broker: knows_every_leader(b))

    def check_backup(self):
        """It alone rebuilds the metadata in an empty ZooKeeper."""
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.create("/lost")
            report = json.loads(stepdown(self.cluster[1], "recover-metadata", "--zookeeper",
                                         f"{self.cluster.zookeeper}/lost", "--execute", "--json",
                                         *(b.dir / "data" for b in self.cluster.brokers),
                                         env=os.environ | {"STEPDOWN_ZOOKEEPER_DIGEST_FILE": ""}))
            recovered = {path: json.loads(zk.get(f"/lost{path}") or "null") for path in self.expected["backup"]}
        self.assertEqual(recovered, self.expected["backup"], report)

    def check_metadata(self, version):
        for group in self.expected["metadata"].get("groups", ()):
            serving_coordinator(self.cluster, group)
        actual, expected = contents.metadata(self.cluster, version), dict(self.expected["metadata"])
        self.assert_includes(actual.pop("stops"), expected.pop("stops"))
        self.assertEqual(actual, expected)

    def check_logs(self):
        cluster, logs, committed = self.cluster, self.expected["logs"], self.expected["committed"]
        for name, (_, end) in self.expected["ends"].items():  # a high watermark waits for the follower
            c.wait_for(f"{name} reaches offset {end}", lambda n=name, e=end: contents.offset_at(cluster, n, -1) >= e)
        self.assertEqual(contents.records(cluster, logs, committed=False), logs)
        self.assertEqual(contents.records(cluster, committed), committed)
        for name, lines in logs.items():
            self.assertEqual([contents.offset_at(cluster, name, end) for end in (-2, -1)], self.expected["ends"][name])
            if name in committed:  # a search would find the markers, which are newer than the records
                continue
            for offset, timestamp in (map(int, line.split()[:2]) for line in lines):
                self.assertEqual(contents.offset_at(cluster, name, timestamp), offset, f"{name} at {timestamp}")

    def check_idempotent_producer(self):
        """A retry of its last batch is a duplicate, and no other producer gets its ID."""
        for name, retry in self.expected["idempotent"]["retries"].items():
            topic, partition = contents.split(name)
            with Link(txn_link.leader(self.cluster, topic, partition), 60) as link:
                response = link.produce(topic, bytes.fromhex(retry["batch"]), partition=partition)
            self.assertEqual((response["error"], response["base_offset"]), (0, retry["offset"]), name)
        self.assertGreater(contents.new_producer(self.cluster)[0], self.expected["idempotent"]["producer"])

    def check_coordinators(self):
        """The member of a group continues, and so does the open transaction."""
        with GroupLink(serving_coordinator(self.cluster, "classic"), "classic") as link:
            self.assertEqual(link.heartbeat(**self.expected["classic_member"]), 0)
        saved, producer = self.expected["open_transaction"], txn_link.Producer(self.cluster, "payments")
        producer.id, producer.epoch = saved["producer"], saved["epoch"]
        self.assertEqual(producer.end(commit=True), 0)
        wanted = {name: [*lines, self.expected["logs"][name][-1]] for name, lines in self.expected["committed"].items()}
        c.wait_for("its records are committed", lambda: contents.records(self.cluster, wanted) == wanted)
        c.wait_for("its offset is committed",
                   lambda: txn_link.stable_offset(self.cluster, "in-transaction", "segments") == (0, saved["offset"]))

    def check_return_of_the_holder(self):
        def replica(broker, name):
            return b"".join(path.read_bytes() for path in sorted((broker.dir / "data" / name).glob("*.log")))

        self.cluster[3].start()
        c.wait_for("the slot is free", lambda: self.cluster.wait_in_sync()["slot_holders"] == [])
        for name in (name for name in self.expected["logs"] if name.startswith("replicated")):
            self.assertEqual(len({replica(broker, name) for broker in self.cluster.brokers}), 1, name)
        # Replication would hide a log that was set aside or truncated.
        self.assertEqual([path for suffix in ("-stray", ".cut", ".damaged")
                          for path in self.dir.glob(f"b?/data/**/*{suffix}")], [])
        for broker in self.cluster.brokers:
            self.assertNotRegex(broker.log, r'"level":"error"|unreadable|records-skipped')

    def check_throttle(self):
        """It ends with its move."""
        broker = self.cluster[1]
        stepdown(broker, "reassign", "--cancel", "--preserve-throttles", "--bootstrap", broker.address)
        admin = contents.AdminClient({"bootstrap.servers": broker.address, "log_level": 0})
        c.wait_for("the throttle has ended",
                   lambda: contents.topics(self.cluster, admin)["moving"]["config"] == {"retention.ms": "-1"})

    def start_sidecar(self, broker, record, settings):
        broker.configure_sidecar({"broker.unit": ""} | settings)
        shutil.copy(self.dir / "records" / record, broker.dir / "sidecar")
        sidecar = broker.start_sidecar()
        self.addCleanup(sidecar.wait)
        self.addCleanup(sidecar.kill)
        c.wait_for("the sidecar is ready", lambda: "sidecar-ready" in (broker.dir / "sidecar.log").read_text())
        return self.expected["records"][record]

    def check_active_drain(self):
        """The sidecar resumes it. No broker may respond, because the drain is for its previous process."""
        broker = self.cluster[1]
        saved = self.start_sidecar(broker, "active-drain.json",
                                   {"admin.endpoints": f"http://127.0.0.1:{c.free_port()}"})
        status = json.loads(stepdown(broker, "drain", "--config", "sidecar.yaml", "--status", "--json"))
        self.assert_includes(status, contents.pick(saved, "drain_id", "broker", "epoch", "reason", "requested_by"))

    def check_last_drain(self):
        """The sidecar renews it."""
        relay = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay))
        relay.broker, relay.seen = self.cluster[3], []
        threading.Thread(target=relay.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(relay.shutdown)
        saved = self.start_sidecar(self.cluster[3], "last-drain.json", {
            "admin.endpoints": f"http://127.0.0.1:{relay.server_port}", "endpoints.refresh": "1s"})
        c.wait_for("the sidecar renews the drain", lambda: any(saved["drain_id"] in query for query in relay.seen))

    def check_stop_record(self):
        """The package was upgraded between ExecStop= and ExecStopPost=."""
        path = self.dir / "records/last-stop.json"
        stepdown(self.cluster[3], "drain", "--config", "sidecar.yaml", "--record-exit", "--result-file", path,
                 env=os.environ | {"INVOCATION_ID": contents.INVOCATION, "SERVICE_RESULT": "success"})
        self.assert_includes(json.loads(path.read_text()),
                             self.expected["records"][path.name] | {"service_result": "success"})

    def check_roll_records(self):
        for name in ("roll-running.json", "roll-done.json"):
            status = stepdown(self.cluster[3], "roll", "--status", "--json", "--state", self.dir / "records" / name,
                              "--host-command", "false")
            self.assert_includes(json.loads(status), self.expected["records"][name])

    def check(self, version):
        self.open(version)
        if "backup" in self.expected:
            self.check_backup()
        self.restore_znodes()
        try:
            self.start_without_the_holder()
            self.check_metadata(version)  # before a consumer makes the cluster create its offsets topic
            self.check_logs()
            self.check_idempotent_producer()
            if "open_transaction" in self.expected:
                self.check_coordinators()
            if version >= 10:
                self.check_throttle()
            self.check_return_of_the_holder()
            self.check_active_drain()
            self.check_last_drain()
            self.check_stop_record()
            self.check_roll_records()
        except Exception:
            for log in sorted(self.dir.glob("b?/*.log")):
                print(f"--- {log} ---\n{log.read_text(errors='replace')[-5000:]}")
            raise

    def test_every_sample_opens_whole(self):
        for version in VERSIONS:
            with self.subTest(version=version):
                try:
                    self.check(version)
                finally:
                    self.doCleanups()


class NodeWithClock(Node):
    def command(self):
        return [*self.launcher, *super().command()]


class OneNode(StockKafka):
    def kafka_settings(self, _node):
        return {"default.replication.factor": 1, "min.insync.replicas": 1, "broker.session.timeout.ms": 60000}


class SlotTopics(SampleCase):
    """One Kafka node serves them all, each as a topic of its own. The other nodes of a sample are down."""

    def create(self, topic):
        settings = [("retention.ms", "-1"), ("message.timestamp.type", "LogAppendTime")]
        with Link(self.node, 120) as link:
            self.assertEqual(link.create([(topic, 1, 1, [], settings)], timeout_ms=100000)[0][1], 0)
        c.wait_for(f"{topic} is known", lambda: (topic, 0) in metadata(self.node))
        return contents.offset_at(self.node.cluster, f"{topic}-0", -1)

    def advance_clock(self, seconds):
        def kafka_has_it():
            with Link(self.node, 60) as link:
                return link.produce("clock", k.batch())["log_append_time"] >= seconds * 1000

        if not kafka_has_it():
            wrong_clock.set_offset(self.clock, seconds - int(time.time()))
            c.wait_for("Kafka's clock has advanced", kafka_has_it)

    def orders_before_the_demotion(self, topic):
        """No command prints them, so they are taken from the last record."""
        values = txn_link.read_committed(self.node.cluster, topic)
        states = [record["state"] for value in values if value and "state" in (record := json.loads(value))]
        return states[-1].get("demoted", {}).get("orders", [])

    def check(self, topic, files, expected):
        self.advance_clock(expected["captured_s"])
        shutil.copytree(files, self.node.dir / f"data/{topic}-0")  # Kafka adopts it when it creates the topic
        end = self.create(topic)
        self.node.configure_sidecar({"drain.slot.topic": topic})
        self.assert_includes(contents.stops_beside_kafka(self.node), expected["stops"])

        # Today's next record must carry everything else over.
        *others, undone = expected["stops"]["holders"]
        orders = self.orders_before_the_demotion(topic)
        stepdown(self.node, "drain", "--config", "sidecar.yaml", "--undo", "--broker", undone["broker"])
        self.assertGreater(contents.offset_at(self.node.cluster, f"{topic}-0", -1), end)
        self.assertEqual(self.orders_before_the_demotion(topic), orders)
        after = contents.stops_beside_kafka(self.node)
        self.assert_includes(after, {"holders": others, "demotions": expected["stops"]["demotions"]})
        self.assert_includes(*([d for d in stops["drains"] if d["drain_id"] != undone["drain_id"]]
                               for stops in (after, expected["stops"])))

    def test_every_sample_opens_whole(self):
        directory = self.new_directory()
        states = sorted((state["captured_s"], version, name, state) for version in VERSIONS
                        for name, state in expected_of(version).get("kafka", {}).items())
        self.clock = directory / "clock"
        wrong_clock.set_offset(self.clock, states[0][0] - 86400 - int(time.time()))  # it only advances
        kafka = OneNode(directory / "kafka")
        self.node = node = NodeWithClock(kafka, 1)
        kafka.brokers = [node]
        node.allocate()
        node.format()
        self.set_clock(node, self.clock)
        self.addCleanup(kafka.down)
        node.start(wait=False)
        node.wait_running(300)
        self.create("clock")
        for _, version, name, expected in states:
            with self.subTest(version=version, state=name):
                unpack(version, directory / str(version))
                self.check(f"{SLOT_TOPIC}-{version}-{name}", directory / f"{version}/kafka/{name}", expected)


if __name__ == "__main__":
    unittest.main()
