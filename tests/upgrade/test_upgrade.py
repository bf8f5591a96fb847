"""A loaded cluster of the last release is upgraded one broker at a time, and one broker is rolled back."""

import json
import os
import signal
import sys
import unittest
from pathlib import Path

sys.path.extend(str(Path(__file__).resolve().parents[1] / folder) for folder in ("faults", "soak"))

import cluster as c
import release
from controller_history import History
from harness import ClusterCase
from loaded_cluster import LoadedCluster
from secure_cluster import reconfigure
from transactions import Transactions
from workloads import Commits, Idle, Stream
from zk_client import ZooKeeperClient


class RollingUpgrade(ClusterCase):
    config = ClusterCase.config | {"log.retention.ms": -1}

    @classmethod
    def cluster_class(cls, directory):
        class ReleasedBroker(c.Broker):
            def __init__(self, cluster, number):
                super().__init__(cluster, number)
                self.build = cls.old

        class ReleasedCluster(c.Cluster):
            broker_class = ReleasedBroker

        return ReleasedCluster(directory)

    @classmethod
    def setUpClass(cls):
        try:
            cls.old = release.build(release.LAST)
        except release.NoHistoryError as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()
        cls.new = cls.cluster.build

    def setUp(self):
        self.loaded = LoadedCluster(self.cluster, (Stream, Idle, Commits, Transactions))
        for workload in self.loaded.workloads:
            self.addCleanup(workload.close)
        self.loaded.start_load()
        self.reasons, self.records = [], {}

    def assert_runs(self, broker, build):
        self.assertTrue(Path(f"/proc/{broker.pid()}/exe").samefile(build / "broker/stepdown-broker"))

    def restart(self, broker, build, controller):
        """Restart the broker and its sidecar as `build`, drained by a controller of the build `controller`."""
        self.assert_runs(self.cluster.controller(), controller)
        self.reasons.append(f"restart {len(self.reasons) + 1}")
        self.loaded.stop(broker, "--reason", self.reasons[-1])
        os.kill(broker.pid("sidecar"), signal.SIGTERM)
        c.wait_for("the sidecar exits", lambda: not broker.pid("sidecar"))
        self.loaded.expect_progress()
        broker.build = build
        broker.start_sidecar()
        broker.start()
        self.assert_runs(broker, build)
        self.loaded.expect_healthy()
        self.check_drain_records()

    def check_drain_records(self):
        """Every drain is on record, unchanged, whichever version wrote the record and whichever reads it."""

        def stored():
            body = self.cluster.get("/v1/drains")
            return body and body["saved"] and all(d["verdict"] for d in body["drains"]) and body["drains"]

        drains = c.wait_for("the drain records are stored", stored)
        self.assertEqual([(d["reason"], d["verdict"]) for d in reversed(drains)],
                         [(reason, "drained") for reason in self.reasons])
        for d in drains:
            record = [d[key] for key in ("broker", "epoch", "requested_by", "started_ms", "ended_ms", "moved")]
            self.assertEqual(record, self.records.setdefault(d["drain_id"], record))

    def elect_controller(self, broker):
        """The other brokers are paused, so they cannot win."""
        others = [b for b in self.cluster.brokers if b is not broker]
        for other in others:
            other.freeze()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.delete("/controller")
            c.wait_for("a controller is elected", lambda: zk.get("/controller"))
        for other in others:
            other.signal(signal.SIGCONT)
        c.wait_for("every broker knows the controller", lambda: all(
            (b.try_get("/v1/cluster") or {}).get("controller") == broker.id for b in self.cluster.brokers))
        self.loaded.expect_healthy()
        self.check_drain_records()

    def retention(self, broker):
        r = self.cluster.client("configs", "describe", "--broker", broker.id, "--all", "--json",
                                "--bootstrap", broker.address)
        rows = json.loads(r.stdout or "{}").get("configs", ())
        return next((row["value"] for row in rows if row["key"] == "log.retention.ms"), None)

    def crash(self, broker):
        broker.kill(missed=True)
        self.loaded.expect_progress()
        broker.start()
        self.loaded.expect_healthy()

    def test_upgrade_and_rollback_lose_no_record(self):
        old, new = self.old, self.new
        last = self.cluster.controller()
        first, second = (b for b in self.cluster.brokers if b is not last)

        # An old controller manages a new broker, whose file has lost a key that only the old brokers know.
        reconfigure(first, {"log.retention.ms": None})
        self.restart(first, new, controller=old)
        c.wait_for("it keeps the cluster's retention", lambda: self.retention(first) == "-1")
        self.restart(first, new, controller=old)
        self.crash(first)

        # A new controller manages old brokers.
        self.elect_controller(first)
        self.restart(second, old, controller=new)
        self.crash(second)
        self.restart(second, new, controller=new)
        self.restart(last, new, controller=new)

        # The old version opens the log directory and the znodes that the new version wrote.
        self.restart(second, old, controller=new)
        self.assertNotIn("metadata-backup-unreadable", second.log)
        self.elect_controller(second)
        self.restart(last, new, controller=old)
        self.restart(second, new, controller=old)

        for workload in self.loaded.workloads:
            workload.verify()
            self.assertGreater(workload.acked, 0)
            print(f"upgrade: topic={workload.topic} acked={workload.acked} lost={workload.lost}")
        self.assertEqual(History(self.cluster).wrong, [])


if __name__ == "__main__":
    unittest.main()
