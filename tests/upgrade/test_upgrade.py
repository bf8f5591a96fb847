"""A loaded cluster of each release is upgraded one broker at a time, and one broker is rolled back."""

import os
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.extend(str(Path(__file__).resolve().parents[1] / folder) for folder in ("faults", "soak"))

import cluster as c
import release
import txn_link
from controller_history import History
from group_link import OFFSETS_TOPIC, GroupLink, serving_coordinator
from harness import ClusterCase
from kafka import KafkaConsumer, TopicPartition
from loaded_cluster import LoadedCluster
from tiers import tier
from transactions import Transactions
from workloads import Commits, Idle, Stream
from zk_client import ZooKeeperClient


class UpgradeCase(ClusterCase):
    commit = release.FIRST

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
            cls.old = release.build(cls.commit)
        except release.NoHistoryError as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()
        cls.new = cls.cluster.build


class GroupUpgradeCase(UpgradeCase):
    brokers = 2
    sidecars = False
    config = {**UpgradeCase.config, "controlled.shutdown.enable": "false"}

    def kcat(self, *args, data=b""):
        return subprocess.check_output(["kcat", "-b", self.cluster.bootstrap, *args], input=data, timeout=90)

    def upgrade(self, broker):
        broker.stop()
        broker.build = self.new
        self.start_stopped()

    def assert_commits(self):
        def committed():
            with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
                return link.commit("t", {0: 1}) == 0 and link.committed("t") == (0, 1)

        c.wait_for("the group commits", committed)
        c.wait_for("its offsets are replicated",
                   lambda: {len(p["isr"]) for p in self.cluster.partitions(OFFSETS_TOPIC) or []} == {2})


class GroupsDuringUpgrade(GroupUpgradeCase):
    def test_assign_keeps_working_and_groups_start_after_the_last_broker(self):
        self.cluster.create_topic("t", 1, 2)
        self.kcat("-P", "-t", "t", data=b"v")
        self.upgrade(self.cluster[1])
        for broker in self.cluster.brokers:
            with GroupLink(broker, "g") as link:
                self.assertEqual(c.wait_for("it names a coordinator", link.coordinator), broker.id)
                self.assertEqual(link.committed("t"), (0, -1))
        consumer = KafkaConsumer(bootstrap_servers=self.cluster[1].address, group_id="g", api_version=(2, 5),
                                 auto_offset_reset="earliest", enable_auto_commit=False, consumer_timeout_ms=90000)
        consumer.assign([TopicPartition("t", 0)])
        self.assertEqual(next(consumer).value, b"v")
        consumer.close()
        self.assertFalse(self.cluster.partitions(OFFSETS_TOPIC))
        self.upgrade(self.cluster[2])
        self.assert_commits()


class AutoCreatedOffsetsTopic(GroupUpgradeCase):
    def test_it_is_adopted_despite_foreign_records(self):
        self.cluster.create_topic("t", 1, 2)
        self.kcat("-P", "-t", OFFSETS_TOPIC, data=b"not an offset")
        for broker in self.cluster.brokers:
            self.upgrade(broker)
        self.assert_commits()


@tier("release")
class OffsetsWithTopicIds(GroupUpgradeCase):
    commit, brokers = release.SECOND, 1

    def test_each_version_reads_what_the_other_committed(self):
        broker = self.cluster[1]
        self.cluster.create_topic("t", 3, 1)
        for step, successor in enumerate((self.new, self.old, self.new)):
            with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
                self.assertEqual(link.commit("t", {step: 10 + step}), 0)
            broker.stop()
            broker.build = successor
            self.start_stopped()
            with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
                for partition in range(step + 1):
                    self.assertEqual(link.committed("t", partition), (0, 10 + partition))
        self.assertNotIn("group-records-skipped", broker.log)


class TransactionsDuringUpgrade(GroupUpgradeCase):
    def test_they_start_after_the_last_broker_and_markers_that_the_release_stored_are_indexed(self):
        first, second = self.cluster.brokers
        self.place("t", [[2, 1]], min_isr=1)
        self.upgrade(first)

        def refused():
            with self.assertRaises(ConnectionError):
                txn_link.coordinator(self.cluster, "id", source=first)
            return "coordinator-refused" in first.log

        c.wait_for("the coordinator is refused", refused)
        self.assertRegex(first.log, r'"event":"coordinator-refused".*"peer":"127\.0\.0\.1:\d+","client":"')
        self.upgrade(second)
        producer = txn_link.Producer(self.cluster, "id")
        self.assertEqual(producer.init(), 0)
        producer.transact("t", [b"aborted"], commit=False)
        txn_link.wait_committed(self.cluster, "t", [])
        self.cluster.wait_in_sync()

        second.stop()
        second.build = self.old
        self.start_stopped()
        producer.transact("t", [b"committed"])
        producer.transact("t", [b"aborted"], commit=False)
        self.assertEqual(producer.send("t", b"open"), 0)
        self.upgrade(second)
        self.elect_preferred()
        c.wait_for("broker 2 leads", lambda: txn_link.leader(self.cluster, "t") is second)
        self.assertEqual(txn_link.read_committed(self.cluster, "t"), [b"committed"])
        self.assertEqual(producer.end(False), 0)
        txn_link.wait_committed(self.cluster, "t", [b"committed"])


class RollingUpgrade(UpgradeCase):
    workloads: tuple[type, ...] = (Stream, Idle)

    def setUp(self):
        self.loaded = LoadedCluster(self.cluster, self.workloads)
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

    def crash(self, broker):
        broker.kill(missed=True)
        self.loaded.expect_progress()
        broker.start()
        self.loaded.expect_healthy()

    def test_upgrade_and_rollback_lose_no_record(self):
        old, new = self.old, self.new
        last = self.cluster.controller()
        first, second = (b for b in self.cluster.brokers if b is not last)

        # An old controller manages a new broker.
        self.restart(first, new, controller=old)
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
        self.elect_controller(second)
        self.restart(last, new, controller=old)
        self.restart(second, new, controller=old)

        for workload in self.loaded.workloads:
            workload.verify()
            self.assertGreater(workload.acked, 0)
            print(f"upgrade: topic={workload.topic} acked={workload.acked} lost={workload.lost}")
        self.assertEqual(History(self.cluster).wrong, [])


@tier("release")
class RollingUpgradeFromSecondRelease(RollingUpgrade):
    commit = release.SECOND
    workloads = (Stream, Idle, Commits, Transactions)


@tier("release")
class RollingUpgradeFromThirdRelease(RollingUpgradeFromSecondRelease):
    commit = release.THIRD


@tier("release")
class RollingUpgradeFromFourthRelease(RollingUpgradeFromSecondRelease):
    commit = release.FOURTH


@tier("release")
class RollingUpgradeFromFifthRelease(RollingUpgradeFromSecondRelease):
    commit = release.FIFTH


@tier("release")
class RollingUpgradeFromSixthRelease(RollingUpgradeFromSecondRelease):
    commit = release.SIXTH


@tier("release")
class RollingUpgradeFromSeventhRelease(RollingUpgradeFromSecondRelease):
    commit = release.SEVENTH


class RollingUpgradeFromEighthRelease(RollingUpgradeFromSecondRelease):
    commit = release.EIGHTH


if __name__ == "__main__":
    unittest.main()
