"""Serving while ZooKeeper is unreachable, and after it was restored from a backup."""

import shutil
import signal
import time

import cluster as c
import kafka_wire as k
from harness import PATIENT, Load
from kafka_link import Link
from test_recovery import RecoveryCase
from tiers import tier

NONE, NOT_LEADER, TIMED_OUT = 0, 6, 7
SESSION_S = 15  # the confirmation of an idle partition then survives a stall of 3 s


class OutageCase(RecoveryCase):
    config = {**PATIENT, "zookeeper.session.timeout.ms": SESSION_S * 1000}

    def begin_outage(self):
        self.cluster.stop_zookeeper()
        c.wait_for("all leases have expired",
                   lambda: not any(b.request("GET", "/v1/broker")[1]["lease_valid"] for b in self.cluster.brokers))

    def readiness(self):
        return [b.request("GET", "/readyz")[0] for b in self.cluster.brokers]


class Serve(OutageCase):
    @staticmethod
    def config(broker):
        return {**OutageCase.config, "broker.rack": f"rack{broker.id}",
                "replica.selector.class": "RackAwareReplicaSelector"}

    def test_clients_continue_until_the_leader_loses_a_follower(self):
        self.place("idle", [[1, 2, 3]])
        self.place("single", [[1]])
        self.place("busy", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        self.cluster.wait_in_sync()
        follower = self.enterContext(Link(self.cluster[2]))
        with Load(self.cluster, "busy", 3, rate=200) as load, Link(self.cluster[1]) as link:
            self.begin_outage()
            until = time.monotonic() + SESSION_S * 2 / 3  # outlasts every confirmation from before
            while time.monotonic() < until:
                load.wait_acked(50)
                self.assertEqual(link.fetch("idle", 0)["error"], NONE)
                self.assertEqual(follower.fetch("idle", 0, rack="rack2")["hw"], 0)
            self.assertEqual(self.readiness(), [200] * 3)
            self.assertEqual(self.cluster.client("check", 2, "--endpoints", self.cluster.endpoints()).returncode, 75)
            self.assert_complete()  # a new idempotent producer and a new consumer
            self.assertEqual(link.produce("idle", k.batch(), acks=1)["error"], NONE)
            self.assertEqual(link.fetch("idle", 0)["hw"], 1)
            c.wait_for("the follower serves it", lambda: follower.fetch("idle", 0, rack="rack2")["records"])

            self.cluster[2].freeze()
            try:
                self.assertIn(link.produce("idle", k.batch(), acks=1, timeout_ms=200)["error"], (TIMED_OUT, NOT_LEADER))
                c.wait_for("the leader fences itself", lambda: link.fetch("idle", 0)["error"] == NOT_LEADER)
                c.wait_for("it is not ready", lambda: self.cluster[1].request("GET", "/readyz")[0] == 503)
                self.assertEqual(link.produce("single", k.batch(), acks=1)["error"], NONE)
            finally:
                self.cluster[2].signal(signal.SIGCONT)
            c.wait_for("it resumes without ZooKeeper", lambda: link.fetch("idle", 0)["hw"] == 2)
            self.cluster[1].freeze()
            try:
                c.wait_for("the follower stops serving", lambda: not follower.fetch("idle", 0, rack="rack2")["records"])
            finally:
                self.cluster[1].signal(signal.SIGCONT)
            self.cluster.start_zookeeper()
            self.cluster.wait_in_sync()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        self.assertEqual([b.id for b in self.cluster.brokers if "zookeeper-restored" in b.log], [])


class Fence(OutageCase):
    config = {**PATIENT, "zookeeper.session.timeout.ms": 8000, "zookeeper.outage.policy": "fence"}

    def test_reads_and_writes_stop_with_the_lease(self):
        self.begin_outage()
        with Link(self.cluster[3]) as link:
            self.assertEqual(link.produce(self.topic, k.batch())["error"], NOT_LEADER)
            self.assertEqual(link.fetch(self.topic, 0)["error"], NOT_LEADER)
        self.assertEqual(self.readiness(), [503] * 3)


@tier("monthly")
class Restore(OutageCase):
    config = {**PATIENT, "zookeeper.session.timeout.ms": 8000}

    def test_brokers_name_the_cause_and_serve_until_the_recovery_ends_them(self):
        zookeeper = self.cluster.dir / "zk"
        for name in ("data", "log"):
            shutil.copytree(zookeeper / name, self.dir / "backup" / name)
        self.assertEqual(self.cluster[3].stop(), 0)  # the backup still names it as the leader
        self.write()
        with c.ZooKeeperClient(self.cluster.zookeeper) as zk:  # the restored server must not catch up
            for i in range(100):
                zk.create(f"/later-{i}")
        self.place("later", [[1, 2]])  # both brokers read its configuration, and so see those transactions
        self.cluster.stop_zookeeper()
        for name in ("data", "log"):
            shutil.rmtree(zookeeper / name)
            (self.dir / "backup" / name).rename(zookeeper / name)
        self.cluster.start_zookeeper()
        for b in self.cluster.brokers[:2]:
            c.wait_for("it reports the restore", lambda b=b: b.metric("stepdown_zookeeper_restored") == 1)
            self.assertIn("restored from a backup", b.log)
        self.assert_complete()
        r = self.cluster.client("recover-metadata", "--zookeeper", self.cluster.zookeeper, "--execute",
                                *map(self.data, (1, 2, 3)))
        self.assertEqual(r.returncode, 0, r.stderr)
        c.wait_for("they have exited", lambda: not any(b.running() for b in self.cluster.brokers))
        self.assertEqual([b.process.wait() for b in self.cluster.brokers[:2]], [1, 1])  # so systemd restarts them
        self.start(1, 2)
        self.wait_state(leader=-1, awaited_brokers=[3])
        self.start_stopped()
        self.assert_complete()
