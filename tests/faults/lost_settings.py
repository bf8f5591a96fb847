"""Faults after which a broker could apply settings that were never in force, or serve a deleted topic.

The rules of faults.py apply.
"""

import contextlib
import json
import time

import cluster as c
from ledgers import DAY_MS, Kept, Ledger
from loaded_cluster import POLL_S, require
from shared_zookeeper import delete_tree
from storage import StorageFaults, append
from zk_client import ZooKeeperClient

ERASED_S = 2  # twenty passes of retention
ABSENCES = ("stop", "kill", "expiry")

# Method of SettingsFaults: (weight, {parameter: choices})
SETTINGS = {
    "erase_settings": (6, {"layer": ("topic", "broker", "cluster"), "away": ("none", *ABSENCES),
                           "then": ("notify", "alter")}),
    "erase_topic": (1, {}),
    "missed_deletion": (3, {"away": ABSENCES}),
    "excessive_minimum": (1, {}),
    "move_offline_partition": (1, {}),
}


class Overdue(Ledger):
    """One record, which the default retention would delete."""

    topic, settings = "overdue", {"retention_ms": -1}

    def start(self):
        super().start()
        self.put(b"old", self.unique(b"old"), age_ms=8 * DAY_MS)


class SettingsFaults(StorageFaults):
    def set_retention(self, layer, keeps):
        """One layer at a time keeps the overdue record."""
        key = "retention.ms" if layer == "topic" else "log.retention.ms"
        for target in dict.fromkeys(entity(layer, broker)[1] for broker in self.cluster.brokers):
            self.command("configs", "alter", *target,
                         *(("--add-config", f"{key}=-1") if keeps else ("--delete-config", key)))

    def wait_backed_up(self, path):
        """A znode that no broker has recorded leaves no trace."""
        def has_it(broker):
            backup = broker.dir / "data/.stepdown_metadata"
            return backup.exists() and "retention" in json.loads(backup.read_text()[9:])["znodes"].get(path, "")

        c.wait_for(f"the backups have {path}", lambda: all(map(has_it, self.cluster.brokers)), 60, POLL_S)

    @contextlib.contextmanager
    def absence(self, broker, by):
        if by == "none":
            yield
            return
        with self.interrupted(broker, "running" if by == "expiry" else by):
            if by == "expiry":
                broker.end_session()
            self.cluster.wait_brokers(len(self.cluster.brokers) - 1)
            yield

    # --- the faults ---

    def erase_settings(self, layer, away, then):
        (broker,) = self.choose("one")
        name, target = entity(layer, broker)
        if layer != "topic":
            self.set_retention(layer, True)
            self.set_retention("topic", False)
        self.wait_backed_up(path := f"/config/{name}")
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            before = zk.get(path)
            with self.absence(broker, away):
                zk.delete(path)
                if then == "notify":
                    zk.create("/config/changes/config_change_",
                              json.dumps({"version": 2, "entity_path": name}).encode(), sequential=True)
                else:
                    key = "max.message.bytes" if layer == "topic" else "leader.replication.throttled.rate"
                    self.command("configs", "alter", *target, "--add-config", f"{key}=99999999", check=False)
            time.sleep(ERASED_S)
            self.loaded.expect_healthy()
            folder, _, child = path.rpartition("/")
            c.wait_for(f"{path} is marked", lambda: child in zk.children(folder), 60, POLL_S)
            zk.set(path, before)
        if layer != "topic":
            self.set_retention("topic", True)
            self.set_retention(layer, False)
        self.expect_protected_restart()

    def erase_topic(self):
        """Its logs stay, without settings that anyone could repair. Another topic's znode is put back."""
        for is_watched in True, False:
            self.cluster.create_topic(topic := f"erased{next(self.kept.numbers)}", self.brokers, self.brokers)
            controller = self.cluster.controller()
            with (ZooKeeperClient(self.cluster.zookeeper, 60) as zk,
                  contextlib.nullcontext() if is_watched else self.interrupted(controller, "running")):
                delete_tree(zk, f"/brokers/topics/{topic}")
                zk.delete(f"/config/topics/{topic}")
                if not is_watched:
                    controller.end_session()
        self.cluster.wait_brokers(self.brokers)
        self.cluster.wait_in_sync()
        self.expect_protected_restart()
        self.restore_topic(self.kept)

    def restore_topic(self, ledger):
        """Without its partition state, so the epochs begin again."""
        self.cluster.wait_in_sync()
        ledger.verify()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            assignment = zk.get(path := f"/brokers/topics/{ledger.topic}")
            delete_tree(zk, path)
            c.wait_for("the topic has vanished", lambda: not self.cluster.partitions(ledger.topic), 60, POLL_S)
            self.rename_in_history(ledger.topic)
            zk.create(path, assignment)
        c.wait_for("the topic is back", lambda: self.cluster.partitions(ledger.topic), 60, POLL_S)
        ledger.put(b"restored", ledger.unique(b"restored"))

    def missed_deletion(self, away):
        (broker,) = self.choose("one")
        self.kept.verify()  # its markers must not reach the new topic
        with self.absence(broker, away):
            self.command("topics", "delete", Kept.topic)
            self.rename_in_history(Kept.topic)
            self.kept.create_topic()
        self.cluster.wait_in_sync()
        self.kept.start()  # only now, because its clients would wait for a frozen broker

    def excessive_minimum(self):
        """The leader lowers min.insync.replicas to the replication factor, so only a stop ends the writes."""
        with self.temporary_topic(2, min_insync_replicas=3) as (topic, leader):
            append(leader, topic, b"accepted")
            _, record = self.loaded.run_drain(leader, "--before-stop")
            require(record.get("unprotected"), f"a stop that ends all writes is recorded as {record}")
            self.loaded.terminate(leader)
            leader.start()

    def move_offline_partition(self):
        """Its recovery needs log reports from replicas that were added while it had no leader, and are empty."""
        with self.temporary_topic(1, unclean_leader_election_enable="true") as (topic, leader):
            offset, plan = append(leader, topic, b"before"), self.cluster.dir / "move.json"
            target = next(b for b in self.cluster.brokers if b is not leader)
            plan.write_text(json.dumps(
                {"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": [target.id]}]}))
            with self.absence(leader, "kill"):
                self.command("reassign", "--manual-assignment-json-file", plan, "--execute")
            require(append(target, topic, b"after") > offset, "the move has lost a record")

    def expect_protected_restart(self):
        (broker,) = self.choose("one")
        self.loaded.stop(broker)
        broker.start()


def entity(layer, broker):
    """Its name in ZooKeeper, and for `stepdown configs`."""
    return {"topic": (f"topics/{Overdue.topic}", ("--topic", Overdue.topic)),
            "broker": (f"brokers/{broker.id}", ("--broker", broker.id)),
            "cluster": ("brokers/<default>", ("--broker-defaults",))}[layer]
