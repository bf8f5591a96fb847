"""Adds the sample of a release: tests/support/python tests/stored/capture.py FORMAT_VERSION=COMMIT...

It builds the commit, runs a workload on its programs, and writes samples/FORMAT_VERSION. Extend the workload when a
release stores something new. The programs run in a namespace with the host name localhost and a made-up boot ID.
"""

import io
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import uuid
import zlib
from pathlib import Path

sys.path.extend(str(Path(__file__).resolve().parents[1] / folder) for folder in ("support", "upgrade"))

import cluster as c
import contents
import kafka_wire as k
import release
import txn_link
from contents import stepdown
from group_link import GroupLink, serving_coordinator
from harness import PATIENT
from kafka_link import Link
from stock_kafka import SLOT_TOPIC, StockKafka, metadata
from zk_client import ZooKeeperClient

BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
CODECS = ("gzip", "snappy", "lz4", "zstd")
CENTURY_MS = 100 * 365 * 86400000
CONFIG = PATIENT | {"controlled.shutdown.enable": "false", "log.cleaner.backoff.ms": 100,
                    "log.flush.offset.checkpoint.interval.ms": 500, "drain.slot.lease.ms": 86400000}
COORDINATORS = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2,
                "group.initial.rebalance.delay.ms": 0, "group.consumer.session.timeout.ms": 60000}
# A secret, a lock, and megabytes of zeros.
NOT_KEPT = (".session", ".lock", ".stepdown_reserve")


class Sample:
    def __init__(self, version, commit):
        self.version, self.files = version, {}
        self.commit = release.run("git", "-C", c.ROOT, "rev-parse", commit).decode().strip()
        self.build = release.build(self.commit)
        self.expected = {"commit": self.commit}
        program = self.build / "sidecar/cli/stepdown"
        if not program.exists():  # format version 1 has it in another place
            program.parent.mkdir(parents=True, exist_ok=True)
            program.symlink_to(self.build / "broker/cli/stepdown")

    def keep(self, name, path):
        """A directory is kept with everything in it."""
        if path.is_dir():
            self.files[name] = None, path.stat().st_mtime
            for child in path.iterdir():
                if child.name not in NOT_KEPT:
                    self.keep(f"{name}/{child.name}", child)
        else:
            self.files[name] = path.read_bytes(), path.stat().st_mtime

    def keep_record(self, name, path):
        self.keep(f"records/{name}", path)
        self.expected.setdefault("records", {})[name] = json.loads(self.files[f"records/{name}"][0])

    def save(self):
        expected = json.dumps(self.expected, indent=1) + "\n"
        private = [str(c.ROOT), tempfile.gettempdir() + "/", *os.environ["SAMPLE_REAL_HOST"].split()]
        for name, (data, _) in (self.files | {"expected.json": (expected.encode(), 0)}).items():
            for text in private:
                if len(text) > 4 and text != "localhost" and text.encode() in (data or b""):
                    raise c.ClusterError(f"{name} contains {text}, which belongs to this machine")
        directory = contents.SAMPLES / str(self.version)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "expected.json").write_text(expected)
        with tarfile.open(directory / "stored.tar.xz", "w:xz") as archive:
            for name, (data, mtime) in sorted(self.files.items()):
                info = tarfile.TarInfo(name)
                info.mtime, info.size = int(mtime), len(data or b"")
                info.type, info.mode = (tarfile.DIRTYPE, 0o755) if data is None else (tarfile.REGTYPE, 0o600)
                archive.addfile(info, io.BytesIO(data or b""))


def run_hook(node, reason, *args):
    """What ExecStop= runs."""
    env = os.environ | {"SERVICE_RESULT": "success", "MAINPID": str(node.pid()), "INVOCATION_ID": contents.INVOCATION}
    stepdown(node, "drain", "--config", "sidecar.yaml", "--wait", "--reason", reason, "--result-file", "last-stop.json",
             *args, env=env)


class Workload:
    """On three Stepdown brokers. At the end, 1 has stopped cleanly, 2 was killed, and 3 is down and holds the slot.

    Most partitions have one replica, so that no copy can make up for a log that does not open.
    """

    def __init__(self, sample, cluster):
        self.sample, self.cluster, self.version = sample, cluster, sample.version
        self.written, self.hidden = {}, set()  # {partition: [(offset, timestamp, key, value)]}, and the uncommitted
        self.timestamp = int(time.time() - 3600) * 1000

    def admin(self, *args):
        return stepdown(self.cluster[1], *args, "--bootstrap", self.cluster[1].address)

    def create(self, topic, rows=((1,), (2,)), **config):
        settings = [(key.replace("_", "."), str(value)) for key, value in ({"retention_ms": -1} | config).items()]
        with Link(self.cluster.controller(), 60) as link:
            [(_, error, message)] = link.create([(topic, -1, -1, list(enumerate(rows)), settings)], timeout_ms=50000)
        assert error == 0, message
        self.written |= {f"{topic}-{partition}": [] for partition in range(len(rows))}

    def ask_leader(self, name, request):
        """@request(link, topic, partition) returns a tuple that begins with an error code."""
        topic, partition = contents.split(name)

        def attempt():
            with Link(txn_link.leader(self.cluster, topic, partition), 60) as link:
                return request(link, topic, partition)

        error, *result = txn_link.settled(f"the leader of {name} responds", attempt)
        assert error == 0, (name, error)
        return result

    def write(self, name, pairs, gzip=False, producer=(-1, -1, -1), transaction=None):
        """Produces one batch of (key, value). Returns it and its offset."""
        first = self.timestamp = self.timestamp + 1000
        body = b"".join(k.record(value, key, i, i) for i, (key, value) in enumerate(pairs))
        batch = k.batch(records=zlib.compress(body, wbits=31) if gzip else body, n=len(pairs), timestamp=first,
                        max_timestamp=first + len(pairs) - 1, producer=producer,
                        attributes=gzip | (txn_link.TRANSACTIONAL if transaction else 0))

        def produce(link, topic, partition):
            response = link.produce(topic, batch, partition=partition, transactional_id=transaction)
            return response["error"], response["base_offset"]

        [offset] = self.ask_leader(name, produce)
        self.written[name] += [(offset + i, first + i, *pair) for i, pair in enumerate(pairs)]
        return batch, offset

    def write_segments(self):
        self.create("segments", segment_bytes=1024, index_interval_bytes=200)
        for name in ("segments-0", "segments-1"):
            for i in range(12):
                self.write(name, [(None, b"%d" % i * 150), (b"key", b"")], gzip=i % 4 == 3)

            def delete_prefix(link, topic, partition):
                r = link.ask(21, 1, txn_link.topic_list(topic, [k.i32(partition) + k.i64(9)]) + k.i32(50000))
                return (r.i32(), r.i32(), r.string(), r.i32(), r.i32(), r.i64(), r.i16())[-1:]

            self.ask_leader(name, delete_prefix)
            del self.written[name][:9]

    def write_compressed(self):
        """The release compresses these itself. The large batch has several blocks."""
        for i, codec in enumerate(CODECS):
            self.create(f"codec.{codec}", [(1 + i % 2,)], compression_type=codec)
            for size in (1, 8000):
                self.write(f"codec.{codec}-0", [(b"k%d" % n, b"value %d " % n * size) for n in range(3)])

    def write_compacted(self):
        """The last segments have unique keys, so a further compaction would remove nothing."""
        self.create("compacted", cleanup_policy="compact", segment_bytes=1024, min_cleanable_dirty_ratio=0.001,
                    delete_retention_ms=CENTURY_MS)
        for name in ("compacted-0", "compacted-1"):
            for i in range(10):
                self.write(name, [(b"k%d" % (i % 3), b"%d" % i * 150), (b"once%d" % i, b"v")], gzip=i % 2 == 1)
            self.write(name, [(b"k0", None)])
            for i in range(3):
                self.write(name, [(b"last%d" % i, b"x" * 800)])
            self.written[name] = sorted({record[2]: record for record in self.written[name]}.values())

    def write_idempotent(self):
        self.create("idempotent", segment_bytes=1024)
        producer, epoch = contents.new_producer(self.cluster)
        retries = {}
        for name in ("idempotent-0", "idempotent-1"):
            for i in range(6):
                batch, offset = self.write(name, [(None, b"%d" % i * 200)], producer=(producer, epoch, i))
            retries[name] = {"batch": batch.hex(), "offset": offset}
        self.sample.expected["idempotent"] = {"producer": producer, "retries": retries}

    def write_transactions(self):
        self.create("transactions", segment_bytes=1024)
        producer = txn_link.Producer(self.cluster, "payments")
        assert producer.init(timeout_ms=900000) == 0
        for sequence, outcome in enumerate(("committed", "aborted", "committed", "aborted", "committed", "open")):
            for partition in (0, 1):
                name = f"transactions-{partition}"
                assert producer.add("transactions", partition) == 0
                _, offset = self.write(name, [(outcome.encode(), b"%d" % sequence * 300)], transaction="payments",
                                       producer=(producer.id, producer.epoch, sequence))
                if outcome != "committed":
                    self.hidden.add((name, offset))
            assert producer.add_group("in-transaction") == 0
            assert producer.commit_offset("in-transaction", "segments", 10 + sequence) == 0
            assert outcome == "open" or producer.end(outcome == "committed") == 0
        self.sample.expected["open_transaction"] = {"producer": producer.id, "epoch": producer.epoch, "offset": 15}

    def write_groups(self):
        with GroupLink(serving_coordinator(self.cluster, "offsets-only"), "offsets-only") as link:
            assert link.commit("segments", {0: 11, 1: 12}) == link.commit("segments", {1: 13}) == 0
        with GroupLink(serving_coordinator(self.cluster, "classic"), "classic") as link:
            generation, member = link.join_alone("replicated")
            assert link.commit("replicated", {0: 1}, generation, member) == 0
        self.sample.expected["classic_member"] = {"generation": generation, "member": member}
        with Link(serving_coordinator(self.cluster, "consumer"), 60) as link:
            null, topics = k.string(None, True), k.array([k.string("replicated", True)], True)
            r = link.ask(68, 0, k.string("consumer", True) + k.string("", True) + k.i32(0) + null + null + k.i32(600000)
                         + topics + null + k.array([], True) + k.TAGS)
            assert (r.i32(), r.i16())[1] == 0
        if self.version >= 10:  # a classic member, so that the group has both protocols
            with GroupLink(serving_coordinator(self.cluster, "consumer"), "consumer") as link:
                assert link.ask(11, 0, link.join_request("replicated")).i16() == 0

    def write_settings(self):
        self.admin("configs", "alter", "--broker", 1, "--add-config", "message.max.bytes=2000000")
        self.admin("configs", "alter", "--broker-defaults", "--add-config", "log.retention.ms=999999999")
        self.admin("configs", "alter", "--topic", "replicated", "--add-config", "max.message.bytes=123456")
        (self.cluster[1].dir / "password").write_text(contents.PASSWORD + "\n")
        self.admin("users", "set", "alice", "--password-file", "password")
        self.admin("users", "set", "bob@example.com", "--password-file", "password", "--mechanism", "SCRAM-SHA-512")
        for rule in ("--topic segments", "--topic codec. --prefixed", "--topic codec.lz4 --deny", "--group *",
                     "--topic compacted --host 192.0.2.1", "--transactional-id payments", "--cluster"):
            self.admin("acls", "add", "--principal", "User:alice", "--operation", "Describe", *rule.split())
        if self.version >= 3:
            for i, entity in enumerate(("--user alice", "--client app/1", "--user alice --client app",
                                        "--user-defaults")):
                self.admin("configs", "alter", *entity.split(), "--add-config", f"producer_byte_rate={10 ** 8 + i}")
        if self.version >= 10:
            for rule in ("Describe --topic empty --host 127.0.0.0/8", "TwoPhaseCommit --transactional-id payments"):
                self.admin("acls", "add", "--principal", "User:alice", "--operation", *rule.split())

    def start_a_move(self):
        """It cannot finish before broker 3 stops."""
        self.create("moving", [(1,)])
        for _ in range(8):
            self.write("moving-0", [(None, bytes(900000))])
        plan = {"partitions": [{"topic": "moving", "partition": 0, "replicas": [1, 3]}]}
        (self.cluster[1].dir / "plan.json").write_text(json.dumps(plan))
        self.admin("reassign", "--reassignment-json-file", "plan.json", "--execute", "--throttle", 1024)

    def roll(self):
        """The roll's restart command waits until this function has restarted the broker."""
        node, request = self.cluster[3], self.cluster[3].dir / "restart"
        command = contents.command_line(
            node, "roll", "--config", "sidecar.yaml", "--brokers", 3, "--state", "roll.json", "--reason", "a roll",
            "--host-command", "sh -c", "--verdict", "cat last-stop.json",
            "--restart", "touch restart; while [ -e restart ]; do sleep 0.1; done")
        with subprocess.Popen(command, cwd=node.dir, stdin=subprocess.DEVNULL) as roll:
            try:
                c.wait_for("the roll restarts the broker", request.exists)
                self.sample.keep_record("roll-running.json", node.dir / "roll.json")
                run_hook(node, "a roll")
                node.stop()
                node.start()
                request.unlink()
                assert roll.wait(300) == 0
            finally:
                request.unlink(missing_ok=True)
                roll.kill()
        self.sample.keep_record("roll-done.json", node.dir / "roll.json")

    def holders(self):
        """From the znode, because the first releases do not report them."""
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            return [contents.pick(h, *contents.HOLDER) for h in json.loads(zk.get("/stepdown/drain_slot"))["holders"]]

    def wait_slot_free(self):
        c.wait_for("the slot is free", lambda: self.cluster.wait_in_sync() and not self.holders())

    def stop_third_broker(self):
        node = self.cluster[3]
        self.wait_slot_free()
        if self.version >= 10:
            self.start_a_move()
        run_hook(node, "a new disk")
        self.sample.keep_record("last-stop.json", node.dir / "last-stop.json")
        path = node.dir / "sidecar/last-drain.json"
        c.wait_for("the sidecar has saved the drain", lambda: "a new disk" in read(path))
        self.sample.keep_record("last-drain.json", path)
        node.stop()
        self.cluster.wait_brokers(2)

    def leave_a_waiting_drain(self):
        node = self.cluster[1]
        path = node.dir / "sidecar/active-drain.json"
        command = contents.command_line(node, "drain", "--config", "sidecar.yaml", "--wait", "--deadline", "1h",
                                        "--reason", "waits for the slot")
        with subprocess.Popen(command, cwd=node.dir, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as drain:
            try:
                c.wait_for("the drain knows its broker", lambda: json.loads(read(path) or "{}").get("epoch", -1) >= 0)
                self.sample.keep_record("active-drain.json", path)
            finally:
                for broker in self.cluster.brokers:  # a sidecar would also end the session of the killed broker
                    os.kill(broker.pid("sidecar"), signal.SIGKILL)
                drain.kill()

    def describe(self):
        """The records are those that were written. The rest is what the release reports."""
        cluster, expected = self.cluster, self.sample.expected
        expected["logs"] = {name: [contents.record_line(*record) for record in records]
                            for name, records in self.written.items()}
        expected["committed"] = {name: [contents.record_line(*r) for r in records if (name, r[0]) not in self.hidden]
                                 for name, records in self.written.items() if name.startswith("transactions")}
        c.wait_for("the release returns what was written",
                   lambda: contents.records(cluster, expected["logs"], committed=False) == expected["logs"])
        assert contents.records(cluster, expected["committed"]) == expected["committed"]
        expected["ends"] = {name: [contents.offset_at(cluster, name, end) for end in (-2, -1)] for name in self.written}
        c.wait_for("the drains are saved",
                   lambda: (h := cluster.get("/v1/drains"))["saved"] and h["drains"][0]["verdict"])
        expected["metadata"] = contents.metadata(cluster, self.version)
        expected["metadata"]["stops"]["holders"] = self.holders()

    def znodes(self):
        """{path: {data, version}} of the persistent znodes, parents first, and the last transaction ID."""
        found = {}

        def visit(zk, path):
            data, stat = zk.read(path)
            if not stat.owner:
                found[path] = {"data": data.decode(), "version": stat.version}
                for child in zk.children(path):
                    visit(zk, f"{path}/{child}")

        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            for name in sorted(set(zk.children("/")) - {"zookeeper"}):
                visit(zk, f"/{name}")
            zk.set("/", b"")
            return {"zxid": zk.read("/")[1].mzxid, "znodes": found}

    def await_backups(self):
        wanted = contents.backed_up({path: znode["data"] for path, znode in self.znodes()["znodes"].items()})

        def has_everything(broker):
            text = read(broker.dir / "data/.stepdown_metadata")
            return text and contents.backed_up(json.loads(text[9:])["znodes"]) == wanted

        c.wait_for("the backups are current", lambda: all(has_everything(self.cluster[i]) for i in (1, 2)))
        if self.version >= 10:  # a recovery ends a reassignment, and keeps both its old and its new replicas
            wanted["/brokers/topics/moving"]["adding_replicas"] = {}
        self.sample.expected["backup"] = wanted

    def run(self):
        cluster = self.cluster
        self.create("replicated", [(3, 1, 2), (1, 2, 3), (2, 3, 1)], min_insync_replicas=2)
        for step in (self.roll, self.undo_a_drain, self.write_logs, self.stop_third_broker):
            for partition in range(3):  # in another leader epoch each time
                self.write(f"replicated-{partition}", [(None, step.__name__.encode())])
            step()
        self.write("replicated-0", [(None, b"without broker 3")])
        if self.version >= 3:
            stepdown(cluster[2], "demote", 2, "--reason", "a slow disk", "--config", "sidecar.yaml")
        self.leave_a_waiting_drain()
        self.describe()
        if self.version >= 4:
            self.await_backups()
        c.wait_for("the deleted prefix is in a checkpoint",
                   lambda: "segments 1 9" in read(cluster[2].dir / "data/log-start-offset-checkpoint"))
        cluster[2].kill()
        cluster[1].stop()
        self.sample.expected["captured_s"] = int(time.time()) + 1
        self.sample.files["znodes.json"] = json.dumps(self.znodes(), indent=1).encode(), time.time()
        for broker in cluster.brokers:
            self.sample.keep(f"b{broker.id}/data", broker.dir / "data")

    def undo_a_drain(self):
        self.wait_slot_free()
        stepdown(self.cluster[2], "drain", "--config", "sidecar.yaml", "--wait", "--reason", "a change of mind")
        stepdown(self.cluster[2], "drain", "--config", "sidecar.yaml", "--undo")

    def write_logs(self):
        self.write_segments()
        self.write_compressed()
        self.write_compacted()
        self.write_idempotent()
        self.create("empty", [(1,)])
        self.create("deleted")
        self.write("deleted-0", [(None, b"deleted")])
        self.admin("topics", "delete", "--topic", "deleted")
        del self.written["deleted-0"], self.written["deleted-1"]
        if self.version >= 2:
            self.write_settings()
            self.write_groups()
            self.write_transactions()


def read(path):
    return path.read_text() if path.exists() else ""


def capture_cluster(sample, directory):
    cluster = c.Cluster(directory, sample.build)
    if sample.version >= 2:
        cluster.broker_class = contents.SecuredBroker
    try:
        config = CONFIG | (COORDINATORS if sample.version >= 2 else {})
        cluster.up(3, True, config | (contents.REMEMBERED if sample.version >= 10 else {}), {"broker.unit": ""})
        c.wait_for("the sidecars listen", lambda: all((b.dir / "sidecar.sock").exists() for b in cluster.brokers))
        Workload(sample, cluster).run()
    finally:
        cluster.down()


class Racks(StockKafka):
    layout = {1: "broker,controller", 2: "broker", 3: "broker", 4: "broker"}

    def kafka_settings(self, node):
        return {"broker.rack": "abcc"[node.id - 1], "broker.session.timeout.ms": 60000}


def capture_slot_topic(sample, kafka):
    """Keeps the topic twice: during a drain that has reordered replicas, and with two brokers that may stop."""
    settings = {"drain.slot.lease": "24h"} | ({"drain.slot.max.unavailable": 2} if sample.version >= 3 else {})
    for node in kafka.brokers:
        node.build = sample.build
        node.configure_sidecar(settings)

    def run(broker, verb, *args):
        stepdown(kafka[broker], verb, "--config", "sidecar.yaml", *args)

    def keep(name, holders):
        stops = contents.stops_beside_kafka(kafka[1])
        assert sorted(h["broker"] for h in stops["holders"]) == holders, stops
        sample.expected.setdefault("kafka", {})[name] = {"captured_s": int(time.time()) + 1, "stops": stops}
        leader = kafka[metadata(kafka[1])[SLOT_TOPIC, 0]["leader"]]
        [segment] = (leader.dir / f"data/{SLOT_TOPIC}-0").glob("*.log")
        sample.keep(f"kafka/{name}/{segment.name}", segment)

    def undo(broker):
        run(broker, "drain", "--undo")

        def is_idle():
            stops = contents.stops_beside_kafka(kafka[1])
            return not stops["holders"] and stops["orders_pending_for"] is None

        c.wait_for("the slot is free", is_idle, interval=0.3)

    kafka.use_sidecars(settings)
    run(2, "drain", "--wait", "--reason", "a change of mind")
    undo(2)
    run(3, "drain", "--wait", "--reason", "a new disk")
    keep("one-holder", [3])
    undo(3)
    if sample.version >= 3:
        run(2, "demote", 2, "--reason", "a slow disk")
        for broker in (3, 4):
            run_hook(kafka[broker], "a whole rack", "--restart")
        keep("two-holders", [3, 4])
        run(3, "drain", "--undo")
        undo(4)
        run(2, "demote", 2, "--undo")
    for node in kafka.brokers:
        node.kill_sidecar()
    force = ["--force"] if "--force" in stepdown(kafka[1], "topics", "--help") else []  # since release 0.9
    stepdown(kafka[1], "topics", "delete", "--topic", SLOT_TOPIC, *force, "--bootstrap", kafka[1].address)
    c.wait_for("the topic is deleted", lambda: all((SLOT_TOPIC, 0) not in metadata(node) for node in kafka.brokers))


def main():
    if len(sys.argv) < 2 or not all("=" in argument for argument in sys.argv[1:]):
        sys.exit(__doc__)
    if "SAMPLE_REAL_HOST" not in os.environ:
        host = f"{socket.gethostname()} {BOOT_ID.read_text()}"
        os.execvpe("unshare", ["unshare", "--map-root-user", "--uts", "--mount", sys.executable, *sys.argv],
                   os.environ | {"SAMPLE_REAL_HOST": host, "USER": "root", "LOGNAME": "root"})
    socket.sethostname("localhost")
    samples = [Sample(int(version), commit) for version, commit in (argument.split("=") for argument in sys.argv[1:])]
    directory = Path(tempfile.mkdtemp(prefix="stepdown-sample-"))
    print(f"the logs are in {directory} until the capture succeeds", flush=True)
    with tempfile.NamedTemporaryFile("w", buffering=1) as boot_id:
        print(uuid.uuid4(), file=boot_id)
        release.run("mount", "--bind", boot_id.name, BOOT_ID)
    for sample in samples:
        capture_cluster(sample, directory / str(sample.version))
    kafka = Racks(directory / "kafka", samples[0].build)
    try:
        kafka.launch()
        with Link(kafka[1], 120) as link:
            rows = [(1, 2, 3), (2, 4, 1), (3, 1, 2), (4, 2, 1)]
            assert link.create([("orders", -1, -1, list(enumerate(rows)), [])], timeout_ms=100000)[0][1] == 0
        for sample in samples:
            if sample.version >= 2:  # the first has no driver for Kafka
                capture_slot_topic(sample, kafka)
            sample.save()
    finally:
        kafka.down()
    shutil.rmtree(directory)


if __name__ == "__main__":
    main()
