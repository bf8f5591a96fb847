"""ZooKeeper loses its data or is restored, and stepdown recover-metadata rebuilds it from the brokers' disks."""

import json
import os
import shutil
import signal
import stat

import cluster as c
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, Load
from secure_cluster import reconfigure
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
        self.assert_start_fails(2, "recovered without this broker's backup")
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
        for path in rules:
            with self.zk() as zk:
                zk.make(path, b"{}")  # only the other one remains to be created
            r = self.cluster.client("recover-metadata", "--zookeeper", self.cluster.zookeeper, "--execute",
                                    *map(self.data, (1, 2, 3)), env={"STEPDOWN_ZOOKEEPER_DIGEST_FILE": None})
            self.assertEqual(r.returncode, 64, path)
            self.assertIn("any ZooKeeper client could read", r.stderr)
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
            write = zk.set if "recovery" in zk.children("/stepdown") else zk.create
            write("/stepdown/recovery", b'{"complete": false}')
        self.assert_start_fails(1, "has not finished")
        self.assertEqual(self.recover("--execute")["changes"][f"/admin/delete_topics/{self.topic}"], "withdraw")
        self.assertEqual(self.znode("/kafka-acl/Topic/revoked")["acls"], [])
        self.start_stopped()
        self.assert_complete()

    def test_with_equal_metadata_no_producer_id_and_no_old_isr_is_used_again(self):
        self.back_up_zookeeper()
        self.stop_all()
        self.start_stopped()
        self.cluster[3].stop()
        for _ in range(6):
            self.write()
        self.stop_all()
        self.lose_zookeeper()
        self.assert_start_fails(3, "ZooKeeper has gone back in time")
        self.assertEqual(self.recover("--execute")["changes"], {})
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[2, 1])
        self.start_stopped()
        for _ in range(6):
            self.write()
        self.assert_complete()

    def test_a_running_broker_that_finds_an_old_serial_number_exits(self):
        broker = next(b for b in self.cluster.brokers if b.id != self.cluster.controller().id)
        self.await_backups()
        with self.zk() as zk:  # each change starts a backup, which must not overwrite the number
            zk.create("/config/changes/wake")
            zk.set(f"/stepdown/backups/{broker.id}", b"0")
            zk.create("/config/changes/wake-again")
        c.wait_for("it has exited", lambda: not broker.running())
        self.assertIn("gone back in time while this broker was running", broker.log)
        self.assert_start_fails(broker.id, "ZooKeeper has gone back in time")
        self.recover("--execute")
        c.wait_for("the others have exited", lambda: not any(b.running() for b in self.cluster.brokers))
        self.start_stopped()
        self.assert_complete()

    def test_directories_of_another_cluster_are_rejected(self):
        other = self.dir / "other"
        other.mkdir()
        self.assertIn("has no meta.properties", self.recover(dirs=[other], status=1)["message"])
        (other / "meta.properties").write_text("version=0\nbroker.id=1\ncluster.id=another\n")
        self.assertIn("holds another cluster", self.recover("--execute", dirs=[other], status=1)["message"])
        self.assertIn("belongs to cluster another", self.recover(dirs=[self.data(1), other], status=1)["message"])


class Branches(LossCase):
    """Broker 3 is down from ZooKeeper's backup until after the restore, which it therefore cannot notice."""

    def retention(self):
        return self.znode(f"/config/topics/{self.topic}")["config"].get("retention.ms")

    def set_retention(self, ms):
        self.configure_topic({"retention.ms": ms, "min.insync.replicas": "2"})
        self.await_backups(lambda znodes: ms in znodes[f"/config/topics/{self.topic}"])

    def start_broker_3_on_a_restore(self, changes=True):
        self.await_backups()
        for broker in (1, 2):
            self.cluster[broker].stop()
            self.wait_left_isr(broker)
        self.cluster[3].stop()
        self.back_up_zookeeper()
        self.start(2, 1)
        if changes:
            self.set_retention("987654321")
        self.write()
        self.stop_all()
        self.lose_zookeeper()
        self.start(3)
        self.wait_state(leader=3)

    def restart_and_compare(self):
        c.wait_for("broker 3 has exited", lambda: not self.cluster[3].running())
        self.start_stopped()
        self.assert_complete()
        c.wait_for("the logs are equal", lambda: len({self.segment(b).read_bytes() for b in (1, 2, 3)}) == 1)

    def test_its_later_backup_and_its_longer_log_do_not_win(self):
        self.start_broker_3_on_a_restore()
        self.kcat("-P", "-X", "acks=1", text="uncommitted\n" * 200)
        self.assert_start_fails(1, "run stepdown recover-metadata")
        self.assertEqual(self.recover("--execute")["changes"], {f"/config/topics/{self.topic}": "update"})
        self.restart_and_compare()
        self.assertEqual(self.retention(), "987654321")

    def test_it_does_not_win_if_its_directory_is_left_out(self):
        self.start_broker_3_on_a_restore()
        self.kcat("-P", "-X", "acks=1", text="uncommitted\n" * 200)
        self.recover("--execute", dirs=[self.data(1), self.data(2)])
        self.assertEqual(sorted(self.znode(f"/brokers/topics/{self.topic}/partitions/0/state")["isr"]), [1, 2])
        self.restart_and_compare()

    def test_a_reassignment_to_it_deletes_no_records_without_a_choice(self):
        self.start_broker_3_on_a_restore(changes=False)
        plan = [{"topic": self.topic, "partition": 0, "replicas": [3]}]
        (self.dir / "plan.json").write_text(json.dumps({"partitions": plan}))
        self.cli("reassign", "--reassignment-json-file", self.dir / "plan.json", "--execute")
        self.wait_state(replicas=[3])
        self.assertIn("diverged", self.recover("--execute", status=1)["message"])
        self.recover("--execute", "--from-broker", "1")
        self.restart_and_compare()

    def test_the_operator_chooses_between_changes_and_the_other_backup_is_kept(self):
        self.start_broker_3_on_a_restore()
        self.set_retention("123456789")
        r = self.cluster.client("recover-metadata", "--zookeeper", self.cluster.zookeeper, "--execute",
                                *map(self.data, (1, 2, 3)))
        self.assertEqual(r.returncode, 1)
        self.assertRegex(r.stdout, r"broker \d .*987654321.*\n +ZooKeeper .*123456789")
        self.assertIn("--from-broker", r.stderr)
        self.assertEqual((self.retention(), self.cluster[3].running()), ("123456789", True))
        self.assertIn("no directory has a backup of broker 7", self.recover("--from-broker", "7", status=1)["message"])
        self.recover("--execute", "--from-broker", "1")
        self.restart_and_compare()
        self.assertEqual(self.retention(), "987654321")
        self.await_backups(lambda znodes: "987654321" in znodes[f"/config/topics/{self.topic}"])
        self.assertIn("123456789", "".join(f.read_text() for f in self.data(3).glob(f"{BACKUP}.[0-9]*")))


class MissingDiskCase(LossCase):
    """A broker that has run since ZooKeeper's backup starts on the restore without the disk that shows it."""

    def log_dirs(self, broker, *dirs):
        reconfigure(self.cluster[broker], {"log.dirs": ",".join(map(str, dirs))})

    def serial(self, directory):
        return json.loads((directory / BACKUP).read_text()[9:])["serial"] if (directory / BACKUP).exists() else 0

    def run_until_the_serial_has_caught_up(self, broker, directory, lost):
        self.log_dirs(broker, directory)
        while self.serial(directory) <= self.serial(lost):
            self.start(broker)
            self.await_a_backup_in(directory)
            self.cluster[broker].stop()

    def await_a_backup_in(self, directory):
        c.wait_for("it has a backup", lambda: self.serial(directory))


class EmptyDisk(MissingDiskCase):
    def test_a_start_with_an_empty_disk_does_not_hide_the_restore(self):
        self.await_backups()
        self.stop_all()
        self.back_up_zookeeper()
        self.start(3, 2, 1)
        self.configure_topic({"retention.ms": "987654321"})
        self.await_backups(lambda znodes: "987654321" in znodes[f"/config/topics/{self.topic}"])
        self.stop_all()
        self.lose_zookeeper()
        self.run_until_the_serial_has_caught_up(1, self.dir / "empty", self.data(1))
        self.log_dirs(1, self.data(1))
        self.assert_start_fails(1, "ZooKeeper has gone back in time")
        changes = self.recover("--execute", dirs=[self.data(1)])["changes"]
        self.assertEqual(changes, {f"/config/topics/{self.topic}": "update"})
        self.start_stopped()
        self.assert_complete()


class SplitDisks(MissingDiskCase):
    def test_each_log_directory_belongs_to_its_own_history(self):
        other = self.dir / "other"
        self.await_backups()
        self.shut_down()
        self.back_up_zookeeper()
        self.log_dirs(3, other)
        self.start(3, 2, 1)
        self.write()
        self.await_a_backup_in(other)
        self.stop_all()
        self.lose_zookeeper()
        self.run_until_the_serial_has_caught_up(3, self.data(3), other)
        self.start(3)
        self.wait_state(leader=3)
        self.undo(3)  # the restored shutdown would reject acks=1 below min.insync.replicas
        self.kcat("-P", "-X", "acks=1", text="uncommitted\n" * 200)
        self.cluster[3].stop()
        shutil.rmtree(other / f"{self.topic}-0")
        self.log_dirs(3, self.data(3), other)
        self.assert_start_fails(3, "ZooKeeper has gone back in time")
        self.recover("--execute", dirs=[other, *map(self.data, (1, 2, 3))])
        self.start_stopped()
        self.assert_complete()


class MovedReplicas(LossCase):
    def test_a_second_run_deletes_no_records_that_were_written_after_the_first(self):
        self.new_topic((3, 2), min_isr=1)
        self.await_backups()
        self.cluster[3].stop()
        plan = [{"topic": self.topic, "partition": 0, "replicas": [1]}]
        (self.dir / "plan.json").write_text(json.dumps({"partitions": plan}))
        self.cli("reassign", "--reassignment-json-file", self.dir / "plan.json", "--execute")
        self.wait_state(replicas=[1])
        path = f"/brokers/topics/{self.topic}"
        self.await_backups(lambda znodes: json.loads(znodes[path])["partitions"] == {"0": [1]})
        self.write()
        self.stop_all()
        self.lose_zookeeper()
        self.recover("--execute", dirs=[self.data(3)])
        self.start(3)
        c.wait_for("broker 3 leads", lambda: self.cluster.client(
            "unclean-election", "--topic", self.topic, "--partition", "0",
            env={**os.environ, "STEPDOWN_BOOTSTRAP": self.cluster[3].address}).returncode == 0)
        self.kcat("-P", text="after the first run\n")

        self.assertIn("diverged", self.recover("--execute", status=1)["message"])
        self.recover("--execute", "--from-broker", "1")
        c.wait_for("broker 3 has exited", lambda: not self.cluster[3].running())
        self.start(1, 2, 3)
        self.wait_state(replicas=[1, 3], leader=1)
        self.assert_complete()
        c.wait_for("broker 3 keeps its records", lambda: "truncation-refused" in self.cluster[3].log)
        self.assertIn(b"after the first run", self.segment(3).read_bytes())


class EarlierTopics(LossCase):
    config = {**LossCase.config, "auto.create.topics.enable": "false"}

    def delete(self, topic):
        self.cli("topics", "delete", topic)
        c.wait_for("it is deleted", lambda: self.cluster.partitions(topic) == [])

    def test_old_directories_and_old_states_add_no_partition(self):
        self.place("again", [[1, 3]] * 3, 1)
        self.await_backups(lambda znodes: "/brokers/topics/again" in znodes)
        self.back_up_zookeeper()
        self.cluster[3].stop()
        plan = [{"topic": "again", "partition": p, "replicas": [1]} for p in range(3)]
        (self.dir / "plan.json").write_text(json.dumps({"partitions": plan}))
        self.cli("reassign", "--reassignment-json-file", self.dir / "plan.json", "--execute")
        c.wait_for("it has moved", lambda: all(p["replicas"] == [1] for p in self.cluster.partitions("again")))
        self.delete("again")
        self.place("again", [[2]], 1)
        self.start(3)
        topic_id = self.znode("/brokers/topics/again")["topic_id"]
        self.await_backups(lambda znodes: topic_id in znodes.get("/brokers/topics/again", ""))
        self.stop_all()
        self.lose_zookeeper()
        self.assertIn("again-2 of broker 3 is left over", str(self.recover("--execute")["notices"]))
        self.start_stopped()
        self.assertEqual([p["replicas"] for p in self.cluster.partitions("again")], [[2]])
        self.cli("partitions", "add", "again", "--total", 3, "--replica-assignment-list", "2,2")
        c.wait_for("broker 2 leads", lambda: [p["leader"] for p in self.cluster.partitions("again")] == [2] * 3)

    def test_a_log_whose_deletion_order_is_lost_is_named(self):
        self.write()
        self.await_backups()
        old_id = self.znode(path := f"/brokers/topics/{self.topic}")["topic_id"]
        self.cluster[3].stop()
        self.delete(self.topic)
        self.cli("topics", "create", self.topic, "--replica-assignment-list", "1:3")
        for broker in (1, 2):
            c.wait_for("the backup has the new topic", lambda b=broker: old_id not in json.loads(
                (self.data(b) / BACKUP).read_text()[9:])["znodes"].get(path, old_id))
        self.stop_all()
        self.lose_zookeeper()
        self.assertIn("A new topic has its name, so move it away", str(self.recover("--execute")["notices"]))
        (self.data(3) / f"{self.topic}-0").rename(self.dir / "moved-away")
        self.start_stopped()
        self.cluster.wait_in_sync()
        self.assertEqual(self.count_records(self.topic), 0)

    def test_an_unfinished_deletion_is_completed(self):
        self.cluster[3].stop()
        with self.zk() as zk:
            zk.delete("/stepdown/deleted/3")  # as for a Kafka broker, which the deletion waits for
            zk.create(f"/admin/delete_topics/{self.topic}")
        c.wait_for("a backup has the request",
                   lambda: self.topic in json.loads((self.data(1) / BACKUP).read_text()[9:])["deleting"])
        self.stop_all()
        self.lose_zookeeper()
        self.assertIn(f"Topic {self.topic} was being deleted", str(self.recover("--execute")["notices"]))
        self.start_stopped()
        c.wait_for("it is deleted", lambda: not self.segment(3).exists() and self.cluster.partitions(self.topic) == [])
