"""The everyday subcommands, as tests for three brokers of Stepdown or of Apache Kafka. kcat is the other client."""

import json
import os
import pty
import subprocess

import cluster as c
import txn_link
from stock_kafka import metadata


def lines(values):
    return "".join(f"{value}\n" for value in values)


class OnCall:
    def command(self, *args):
        return [self.cluster.build / "sidecar/cli/stepdown", *map(str, args),
                "--bootstrap-server", self.cluster.bootstrap]

    def cli(self, *args, data="", status=0):
        r = subprocess.run(self.command(*args), input=data, capture_output=True, text=True, timeout=180, check=False)
        self.assertEqual(r.returncode, status, r.stderr)
        return r

    def json(self, *args):
        return json.loads(self.cli(*args, "--json").stdout)

    def spawn(self, *args, **streams):
        process = self.enterContext(subprocess.Popen(self.command(*args), **streams))
        self.addCleanup(process.kill)
        return process

    def kcat(self, *args, data=b""):
        return subprocess.check_output(["kcat", "-b", self.cluster.bootstrap, *args], input=data, timeout=120).decode()

    def await_partitions(self, topic, count):
        for broker in self.cluster.brokers:
            c.wait_for("it knows the leaders", lambda b=broker: count == sum(
                name == topic and p["leader"] >= 0 for (name, _), p in metadata(b).items()))

    def create(self, topic, replicas="1:2:3", config="min.insync.replicas=1"):
        r = self.cli("topics", "create", topic, "--replica-assignment-list", replicas, "--config", config)
        self.await_partitions(topic, replicas.count(",") + 1)
        return r

    def test_keys_go_where_the_java_partitioner_puts_them(self):
        data = lines(f"{'é' * (i % 5)}{i}=v={i}" for i in range(300))
        for topic in ("ours", "theirs"):
            self.create(topic, "1,2,3,1,2,3,1")
        self.assertEqual(self.cli("produce", "ours", "--key-separator", "=", data=data[:-1]).stdout,
                         "produced 300 records to ours\n")
        self.kcat("-Pt", "theirs", "-K=", "-X", "partitioner=murmur2", data=data.encode())
        self.assertCountEqual(*(self.kcat("-Ceqt", t, "-f", "%p %k %s\n").splitlines() for t in ("ours", "theirs")))
        self.assertCountEqual(self.cli("consume", "theirs", "--key-separator", "=").stdout.split(), data.split())

    def test_every_codec_is_read_from_any_position(self):
        values = [f"{i:0100}" for i in range(50)]
        for codec in ("gzip", "snappy", "lz4", "zstd"):
            self.create(codec, config=f"compression.type={codec}")
            self.cli("produce", codec, data=lines(values))
            for options, expected in {"": values, "--last 3": values[-3:], "--last 99": values, "--since 1h": values,
                                      "--last 0": [], "--partition 0 --offset 7 --max-messages 2": values[7:9]}.items():
                self.assertEqual(self.cli("consume", codec, *options.split()).stdout.split(), expected, options)

    def test_binary_records_survive_json_and_cannot_control_a_terminal(self):
        self.create("binary")
        self.kcat("-Pt", "binary", "-H", "trace=1", data=b"\x1b[2J\xff")
        self.cli("produce", "binary", "--key-separator", ":", "--tombstones", data="k:\n")
        first, second = map(json.loads, self.cli("consume", "binary", "--json").stdout.splitlines())
        self.assertEqual((first["key"], first["value_base64"], first["headers"]),
                         (None, "G1sySv8=", [{"key": "trace", "value": "1"}]))
        self.assertEqual((second["offset"], second["key"], second["value"]), (1, "k", None))
        reader, terminal = pty.openpty()
        self.addCleanup(os.close, terminal)
        with open(reader, "rb") as screen:
            self.assertEqual(self.spawn("consume", "binary", stdout=terminal).wait(120), 0)
            self.assertEqual(screen.readline(), b"\\x1b[2J\\xff\r\n")

    def test_read_committed(self):
        self.create("txn")
        producer = txn_link.Producer(self.cluster, "on-call")
        self.assertEqual(producer.init(), 0)
        for value, commit in ((b"a", False), (b"b", True), (b"c", False), (b"d", True)):
            producer.transact("txn", [value], commit)
        self.assertEqual(producer.send("txn", b"e"), 0)
        self.assertEqual(self.cli("consume", "txn").stdout, lines("abcde"))
        r = self.cli("consume", "txn", "--read-committed")
        self.assertEqual(r.stdout, lines("bd"))
        self.assertIn("txn-0 has an open transaction at offset 8", r.stderr)

    def test_mistakes_are_named(self):
        self.create("small", config="max.message.bytes=1000")
        self.cli("produce", "small", data=lines(range(1000)))
        for args, data, message in (("produce absent", "x", "does not exist"), ("consume absent", "", "does not exist"),
                                    ("topics delete absent", "", "does not exist"),
                                    ("produce small --partition 1", "x", "partitions 0 to 0"),
                                    ("produce small", "x" * 2000, "exceeds max.message.bytes"),
                                    ("produce small", "x" * (17 << 20), "line 1 is longer"),
                                    ("consume small --partition 0 --offset 1001", "", "from 0 to 1000"),
                                    ("produce small --key-separator :", "k:1000\nx\nk:y\n", "line 2 lacks")):
            self.assertIn(message, self.cli(*args.split(), data=data, status=1).stderr)
        self.assertEqual(self.cli("consume", "small").stdout, lines(range(1001)))

    def test_sizes_offsets_and_disks(self):
        self.create("sized", "1,2")
        self.cli("produce", "sized", "--partition", 1, data=lines(["x" * 1000] * 20))
        size = sum(f.stat().st_size for f in self.cluster[2].dir.glob("*/sized-1/*.log"))
        self.assertEqual([(p["start_offset"], p["end_offset"], p["size_bytes"])
                          for p in self.json("topics", "describe", "sized")["topics"][0]["partitions"]],
                         [(0, 0, 0), (0, 20, size)])
        self.assertRegex(self.cli("topics", "--describe").stdout, r"sized.*isr: 2\tstart: 0\tend: 20\tsize: 20\.\d kB")
        disks = self.json("cluster", "--disks", "--timeout", "30s")["log_dirs"]
        volume = os.statvfs(disks[1]["directory"])
        self.assertEqual([d["broker"] for d in disks], [1, 2, 3])
        self.assertEqual(disks[1]["total_bytes"], volume.f_blocks * volume.f_frsize)
        self.assertGreaterEqual(disks[1]["logs_bytes"], size)

    def test_partition_counts_and_min_isr_warn(self):
        self.assertIn("replication factor of 3", self.create("grown", config="min.insync.replicas=5").stderr)
        for value, warns in ((4, True), (2, False)):
            r = self.cli("configs", "alter", "grown", "--add-config", f"min.insync.replicas={value}")
            self.assertEqual("warning" in r.stderr, warns)
        self.assertEqual(self.cli("partitions", "add", "grown", "--total", 3).stderr, "")
        self.await_partitions("grown", 3)
        self.assertIn("already has 3", self.cli("partitions", "add", "grown", "--total", 3, status=1).stderr)
        self.assertIn("use --total", self.cli("partitions", "add", "grown", "--partitions=4", status=64).stderr)
        self.cli("partitions", "add", "grown", "--partition=4")
        self.await_partitions("grown", 7)

    def test_reassignments_are_listed(self):
        self.create("moved", "1")
        self.cli("produce", "moved", data=lines(["x" * 10000] * 3000))
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "moved", "partition": 0, "replicas": [2]}]}))
        self.cli("reassign", "--reassignment-json-file", plan, "--execute", "--throttle", 1000)
        (row,) = c.wait_for("the new replica exists", lambda: [
            row for row in self.json("reassign", "--list")["reassignments"] if row["remaining_bytes"]])
        self.assertLessEqual(row["remaining_bytes"], row["size_bytes"])
        self.assertRegex(self.cli("reassign", "--list").stdout, r"moved +0 +2,1 +2 +1 +30\.\d MB")
        self.cli("reassign", "--cancel")
        self.assertEqual(self.json("reassign", "--list"), {"reassignments": []})

    def test_z_long_running_commands_outlive_a_broker(self):
        self.create("followed", "3:1:2")
        consumed, watched = (self.cluster.dir / name for name in ("consumed", "watched"))
        with open(consumed, "wb") as records, open(watched, "wb") as views:
            consumer = self.spawn("consume", "followed", "--follow", "--max-messages", 200000, "--timeout", "90s",
                                  stdout=records)
            self.spawn("cluster", "--watch", "--interval", "200ms", stdout=views)
        producer = self.spawn("produce", "followed", "--timeout", "90s", stdin=subprocess.PIPE, text=True)
        producer.stdin.write(lines(range(50000)))
        c.wait_for("both print", lambda: consumed.stat().st_size and "0 offline" in watched.read_text())
        producer.stdin.write(lines(range(50000, 100000)))
        self.crash(self.cluster[3])
        producer.communicate(lines(range(100000, 200000)), 180)
        self.assertEqual((producer.returncode, consumer.wait(180)), (0, 0))
        self.assertTrue(consumed.read_text() == lines(range(200000)), "records are missing, repeated or reordered")
        c.wait_for("the watch shows it", lambda: " 0 under-replicated" not in watched.read_text().split("cluster ")[-1])
