"""What topics ask of their logs, on a running cluster: compaction and syncs, through kills."""

import random
import subprocess
import unittest

import cluster as c
from harness import PATIENT, ClusterCase, Load

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


class Logs(ClusterCase):
    sidecars = False
    config = {**PATIENT, "log.cleaner.backoff.ms": 200, "log.flush.offset.checkpoint.interval.ms": 300}

    def setUp(self):
        self.start_stopped()

    def write(self, topic, records, codec):
        lines = "".join(f"{k}:{v}\n" for k, v in records)
        subprocess.run(
            ["kcat", "-b", self.cluster.bootstrap, "-m", "60", "-P", "-t", topic, "-K:", "-z", codec, "-X", "acks=all"],
            input=lines, text=True, check=True, timeout=90,
        )

    def read(self, topic):
        out = subprocess.run(
            ["kcat", "-b", self.cluster.bootstrap, "-m", "60", "-C", "-t", topic, "-e", "-q", "-K:"],
            capture_output=True, text=True, check=True, timeout=90,
        ).stdout
        return [line.split(":") for line in out.splitlines()]

    def test_the_newest_value_of_each_key_stays(self):
        self.cluster.create_topic(
            "states", 1, 3, cleanup_policy="compact", segment_bytes=20000, min_cleanable_dirty_ratio=0.01
        )
        want = {}
        for i, codec in enumerate(CODECS):
            records = [(f"key{random.randrange(20)}", f"{i}-{n}") for n in range(2000)]
            self.write("states", records, codec)
            want.update(records)
        c.wait_for("every replica is compacted", lambda: all(0 < b.log_bytes("states") < 45000 for b in self.cluster.brokers))
        self.assertEqual(dict(self.read("states")), want)
        # A compaction exchanges one segment after the other: the sizes may say so in its midst.
        c.wait_for("little more than that is left", lambda: len(self.read("states")) < 5000)

        victim = self.cluster.brokers[self.cluster.partitions("states")[0]["leader"] - 1]
        victim.kill(missed=True)
        c.wait_for("another leads", lambda: (p := self.cluster.partitions("states")) and p[0]["leader"] not in (victim.id, -1))
        self.write("states", [("key0", "last")], "none")
        want["key0"] = "last"
        self.assertEqual(dict(self.read("states")), want)
        victim.start()
        self.cluster.wait_in_sync()
        self.assertEqual(dict(self.read("states")), want)


    def test_synced_records_are_acknowledged_by_all(self):
        """flush.messages=1: each in-sync replica syncs before the next acknowledgement, and many records share one."""
        r = self.cluster.client("topics", "create", "--topic", "each", "--partitions", 1, "--replication-factor", 3,
                                "--config", "flush.messages=1,min.insync.replicas=2", "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stderr)
        with Load(self.cluster, "each", partitions=1, rate=500) as load:
            load.wait_acked(1000)
            self.cluster.brokers[self.cluster.partitions("each")[0]["leader"] - 1].kill(missed=True)
            load.wait_acked(500)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)


class RareCheckpoints(ClusterCase):
    brokers = 1
    sidecars = False
    config = Logs.config | {"log.flush.offset.checkpoint.interval.ms": "1d"}
    write, read = Logs.write, Logs.read

    def test_compaction_does_not_wait_for_a_checkpoint(self):
        # After an early pass, the dirty ratio can be exactly the default of 0.5, which starts no second one.
        self.cluster.create_topic("states", 1, 1, cleanup_policy="compact", segment_bytes=1024,
                                  min_cleanable_dirty_ratio=0.01)
        for i in range(4):
            self.write("states", [("key", str(i) * 800)], "none")
        c.wait_for("only the active and the last closed segment have a record", lambda: len(self.read("states")) == 2)


if __name__ == "__main__":
    unittest.main()
