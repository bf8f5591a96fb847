"""ZooKeeper loses its data or is restored, and stepdown recover-metadata rebuilds it from the brokers' disks."""

import json
import os
import shutil
import signal
import stat
from unittest import mock

import cluster as c
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, Load
from test_recovery import RecoveryCase

BACKUP = ".stepdown_metadata"
ACL = {"version": 1, "acls": [{"principal": "User:a", "permissionType": "Allow", "operation": "Read", "host": "*"}]}


class LossCase(RecoveryCase):
    config = {**PATIENT, "offsets.topic.num.partitions": 3, "controlled.shutdown.enable": "false"}

    def zk(self):
        return c.ZooKeeperClient(self.cluster.zookeeper)

    def znode(self, path):
        with self.zk() as zk:
            return json.loads(zk.get(path))

    def await_backups(self, condition=lambda _znodes: True):
        def holds(broker):
            path = self.data(broker.id) / BACKUP
            znodes = json.loads(path.read_text()[9:])["znodes"] if path.exists() else {}
            return f"/brokers/topics/{self.topic}" in znodes and condition(znodes)

        c.wait_for("the backups have the change", lambda: all(holds(b) for b in self.cluster.brokers if b.running()))

    def back_up_zookeeper(self):
        for name in ("data", "log"):
            shutil.copytree(self.cluster.dir / "zk" / name, self.dir / "saved" / name)

    def lose_zookeeper(self):
        """Restores it if back_up_zookeeper() was called."""
        self.cluster.stop_zookeeper()
        for name in ("data", "log"):
            shutil.rmtree(self.cluster.dir / "zk" / name)
            if (self.dir / "saved" / name).exists():
                shutil.move(self.dir / "saved" / name, self.cluster.dir / "zk" / name)
        self.cluster.start_zookeeper()
        with self.zk() as zk:  # their restored sessions would last for minutes
            for broker in zk.children("/brokers/ids") if "brokers" in zk.children("/") else ():
                zk.delete(f"/brokers/ids/{broker}")
            if "controller" in zk.children("/"):
                zk.delete("/controller")

    def stop_all(self):
        for b in self.cluster.brokers:
            if b.running():
                b.signal(signal.SIGTERM)
        c.wait_for("all have stopped", lambda: not any(b.running() for b in self.cluster.brokers))

    def recover(self, *flags, dirs=None, status=0):
        r = self.cluster.client("recover-metadata", "--zookeeper", self.cluster.zookeeper, "--json", *flags,
                                *(dirs or map(self.data, (1, 2, 3))), timeout=300)
        self.assertEqual(r.returncode, status, r.stderr)
        return json.loads(r.stdout)

    def assert_start_fails(self, broker, text):
        with self.assertRaisesRegex(c.ClusterError, text):
            self.cluster[broker].start()


class DataDeleted(LossCase):
    def test_every_acknowledged_record_and_offset_returns_to_clients_that_kept_running(self):
        self.place("busy", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        coordinator = serving_coordinator(self.cluster, "g")
        self.configure_topic({"retention.ms": "123456789"})
        self.await_backups(lambda znodes: "123456789" in str(znodes))
        self.assertEqual(stat.S_IMODE((self.data(1) / BACKUP).stat().st_mode), 0o600)
        before = {path: self.znode(path) for path in ("/brokers/topics/busy", f"/config/topics/{self.topic}")}
        with Load(self.cluster, "busy", 3, rate=200) as load:
            self.lose_zookeeper()
            load.wait_acked(100)
            with GroupLink(coordinator, "g") as link:
                self.assertEqual(link.commit("busy", {0: 42}), 0)
            for b in self.cluster.brokers:
                b.kill()
            self.assert_start_fails(1, "run stepdown recover-metadata")
            self.assertEqual(self.recover()["changes"]["/brokers/topics/busy"], "create")
            with self.zk() as zk:
                self.assertNotIn("brokers", zk.children("/"))
            self.assertEqual(self.recover("--execute")["notices"], [])
            self.assertFalse(self.recover("--execute")["needed"])
            self.start_stopped()
            load.wait_acked(200)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)
        with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
            self.assertEqual(link.committed("busy"), (0, 42))
        self.assertEqual({path: self.znode(path) for path in before}, before)
        self.assert_complete()

    def test_one_copied_directory_is_enough_and_cannot_undo_later_changes(self):
        self.await_backups()
        self.stop_all()
        self.lose_zookeeper()
        copy = shutil.copytree(self.data(2), self.dir / "copy", ignore=shutil.ignore_patterns("*.log", "*index"))
        self.assertIn("No log directory of broker 3", str(self.recover("--execute", dirs=[copy])["notices"]))
        self.start_stopped()
        self.assert_complete()
        self.configure_topic({"retention.ms": "-1"})
        self.assertFalse(self.recover("--execute", dirs=[copy])["needed"])

    def test_a_broker_with_a_newer_backup_than_the_recovered_one_does_not_start(self):
        self.await_backups()
        self.cluster[1].stop()
        self.write()
        self.configure_topic({"retention.ms": "987654321"})
        self.await_backups(lambda znodes: "987654321" in str(znodes))
        self.stop_all()
        self.lose_zookeeper()
        self.recover("--execute", dirs=[self.data(1)])
        self.assert_start_fails(2, f"/config/topics/{self.topic} differs")
        self.assertEqual(self.recover("--execute")["changes"], {f"/config/topics/{self.topic}": "update"})
        self.start(1)
        self.wait_state(leader=-1, awaited_brokers=[3, 2])
        self.start_stopped()
        self.assert_complete()

    def test_without_backups_nothing_expires_and_nothing_is_open(self):
        topic_id = self.znode(f"/brokers/topics/{self.topic}")["topic_id"]
        self.stop_all()
        self.lose_zookeeper()
        (self.data(1) / BACKUP).write_bytes((self.data(1) / BACKUP).read_bytes().replace(b"topics/t", b"topics/u"))
        for broker in (2, 3):
            (self.data(broker) / BACKUP).unlink()
        self.assertIn(f"settings of topic {self.topic} are unknown", str(self.recover("--execute")["notices"]))
        self.assertEqual(self.znode(f"/brokers/topics/{self.topic}")["topic_id"], topic_id)
        self.assertEqual(self.znode(f"/config/topics/{self.topic}")["config"]["retention.ms"], "-1")
        self.assertEqual(self.znode("/kafka-acl/Topic/*")["acls"][0]["permissionType"], "Deny")
        self.start_stopped()
        self.assert_complete()


class OpenZnodes(LossCase):
    def test_the_preview_warns_of_users_and_acls_that_no_password_would_protect(self):
        rules = {"/kafka-acl/Topic/t": ACL, "/config/users/a": {"version": 1, "config": {}}}
        with self.zk() as zk:
            for path, data in rules.items():
                zk.make(path, json.dumps(data).encode())
        self.new_topic()
        self.await_backups(lambda znodes: rules.keys() <= znodes.keys())
        self.stop_all()
        self.lose_zookeeper()
        (self.dir / "digest").write_text("kafka:secret\n")
        with mock.patch.dict(os.environ, STEPDOWN_ZOOKEEPER_DIGEST_FILE=str(self.dir / "digest")):
            self.assertEqual(self.recover()["notices"], [])
        for path in rules:
            with self.zk() as zk:
                zk.make(path, b"{}")  # only the other one remains to be created
            self.assertIn("Any ZooKeeper client can read", str(self.recover()["notices"]), path)
            with self.zk() as zk:
                zk.delete(path)


class Restored(LossCase):
    def test_changes_after_zookeepers_backup_return(self):
        with self.zk() as zk:
            zk.make("/kafka-acl/Topic/revoked", json.dumps(ACL).encode())
            self.back_up_zookeeper()
            zk.delete("/kafka-acl/Topic/revoked")
        self.new_topic()
        self.await_backups()
        self.stop_all()
        self.lose_zookeeper()
        with self.zk() as zk:
            zk.create(f"/admin/delete_topics/{self.topic}")
        self.assert_start_fails(1, "ZooKeeper has gone back in time")
        with self.zk() as zk:
            zk.create("/brokers/ids/9", ephemeral=True)
            self.recover("--execute", "--timeout", "5s", status=75)
            zk.delete("/brokers/ids/9")
            zk.make("/stepdown/recovery", b'{"complete": false}')
        self.assert_start_fails(1, "has not finished")
        self.assertEqual(self.recover("--execute")["changes"][f"/admin/delete_topics/{self.topic}"], "withdraw")
        self.assertEqual(self.znode("/kafka-acl/Topic/revoked")["acls"], [])
        self.start_stopped()
        self.assert_complete()

    def test_without_the_command_no_producer_id_and_no_old_isr_is_used_again(self):
        self.back_up_zookeeper()
        self.stop_all()
        self.start_stopped()
        self.cluster[3].stop()
        for _ in range(6):
            self.write()
        self.stop_all()
        self.lose_zookeeper()
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[2, 1])
        self.start_stopped()
        for _ in range(6):
            self.write()
        self.assert_complete()

    def test_a_running_broker_that_finds_an_old_serial_number_exits(self):
        broker = next(b for b in self.cluster.brokers if b.id != self.cluster.controller().id)

        def set_back():
            with self.zk() as zk:
                zk.set(f"/stepdown/backups/{broker.id}", b"0")
                zk.create("/config/changes/wake")
                zk.delete("/config/changes/wake")
            return not broker.running()

        self.await_backups()
        c.wait_for("it has exited", set_back, interval=1)  # a backup in progress overwrites the number
        self.assertIn("gone back in time while this broker was running", broker.log)
        self.start_stopped()
        self.assert_complete()

    def test_directories_of_another_cluster_are_rejected(self):
        other = self.dir / "other"
        other.mkdir()
        self.assertIn("has no meta.properties", self.recover(dirs=[other], status=1)["message"])
        (other / "meta.properties").write_text("version=0\nbroker.id=1\ncluster.id=another\n")
        self.assertIn("holds another cluster", self.recover("--execute", dirs=[other], status=1)["message"])
        self.assertIn("belongs to cluster another", self.recover(dirs=[self.data(1), other], status=1)["message"])
