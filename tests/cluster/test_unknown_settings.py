"""Settings that cannot be read are unknown: no record is deleted, and no stop is called safe."""

import time
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link
from shared_zookeeper import delete_tree
from zk_client import OPEN, ZooKeeperClient

ADMIN_ONLY = [(16, "world", "anyone")]
MONTH_S = 30 * 86400
NOT_ENOUGH_REPLICAS = 19
NO_SETTINGS = b'{"version":1,"config":{}}'


class UnknownSettings(ClusterCase):
    sidecars = False
    brokers = 2
    config = {**PATIENT, "log.retention.check.interval.ms": 100}

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.place(self.topic, [[1, 2]], min_isr=1)
        self.zk = self.enterContext(ZooKeeperClient(self.cluster.zookeeper, 60))

    def notify(self, entity):
        self.zk.create("/config/changes/config_change_", b'{"version":2,"entity_path":"%s"}' % entity.encode(),
                       sequential=True)

    def wait_for_cause(self, cause):
        c.wait_for(f"the cause is {cause}", lambda: (check := self.cluster.get("/v1/brokers/1/check"))
                   and (check["ruling_cause"] == "settings_unknown") == (cause == "unknown"))

    def check_topic(self, damage, repair):
        self.place(witness := self.topic + "-witness", [[1, 2]], min_isr=1)
        damage(path := f"/config/topics/{self.topic}")
        self.notify(f"topics/{self.topic}")
        self.wait_for_cause("unknown")
        self.assertEqual(self.drain(1)[0], 429)
        check = self.cluster.client("check", 1, "--endpoints", self.cluster.endpoints())
        self.assertEqual(check.returncode, 80)
        self.assertIn("settings_unknown", check.stdout)
        for broker in self.cluster.brokers:
            c.wait_for("it has noticed", lambda broker=broker: any(
                "topic-config-unread" in line and self.topic in line for line in broker.log.splitlines()))
        expired = k.batch(timestamp=int(time.time() - MONTH_S) * 1000)
        with Link(self.cluster[1], 60) as link:
            self.assertEqual(link.produce(self.topic, expired)["error"], 0)
            self.cluster[1].age_log(self.topic, MONTH_S)
            for end in (1, 2):  # a whole pass of retention lies between two deletions
                self.assertEqual(link.produce(witness, expired)["error"], 0)
                self.cluster[1].age_log(witness, MONTH_S)
                c.wait_for("retention has run", lambda end=end: link.offset(witness, -2)[2] == end)
            self.assertEqual(link.offset(self.topic, -2)[2], 0)
            repair(path)  # without a notification, as with zkCli.sh
            self.wait_for_cause("gone")
            c.wait_for("retention applies again", lambda: link.offset(self.topic, -2)[2] == 1)

    def test_a_malformed_znode(self):
        self.check_topic(lambda path: self.zk.set(path, b"{"), lambda path: self.zk.set(path, NO_SETTINGS))

    def test_a_znode_that_has_lost_its_data(self):
        def empty(path):
            self.zk.set(path, None)
            r = self.cluster.client("configs", "alter", self.topic, "--add-config", "max.message.bytes=9999",
                                    "--bootstrap", self.cluster.bootstrap)
            self.assertIn("malformed or missing", r.stderr)

        self.check_topic(empty, lambda path: self.zk.set(path, NO_SETTINGS))

    def wait_marked(self, path):
        folder, _, name = path.rpartition("/")
        c.wait_for("it is marked", lambda: name in self.zk.children(folder))
        self.assertTrue(self.zk.get(path).startswith(b"DELETED, was: {"))

    def restore(self, path):
        self.wait_marked(path)
        self.zk.set(path, self.zk.get(path).removeprefix(b"DELETED, was: "))

    def test_a_deleted_znode(self):
        def delete(path):
            self.zk.delete(path)
            self.wait_marked(path)

        self.check_topic(delete, self.restore)

    def test_a_znode_that_is_deleted_while_all_brokers_are_down(self):
        def delete(path):
            for broker in self.cluster.brokers:
                backup = broker.dir / "data/.stepdown_metadata"
                c.wait_for("it is backed up", lambda b=backup: b.exists() and f'"{path}"' in b.read_text())
            for broker in self.cluster.brokers:
                broker.kill(missed=True)
            self.zk.delete(path)
            self.start_stopped()
            self.wait_marked(path)
            self.cluster.wait_in_sync()
            self.elect_preferred()

        self.check_topic(delete, self.restore)

    def test_a_topic_that_is_erased_by_hand_holds_up_no_stop(self):
        self.zk.delete(f"/config/topics/{self.topic}")
        self.wait_marked(f"/config/topics/{self.topic}")
        self.notify(f"topics/{self.topic}")
        self.wait_for_cause("unknown")
        delete_tree(self.zk, f"/brokers/topics/{self.topic}")
        self.place("after-erasure", [[1, 2]], min_isr=1)
        self.wait_for_cause("gone")

    def test_a_change_does_not_replace_deleted_settings(self):
        self.zk.delete(path := f"/config/topics/{self.topic}")
        r = self.cluster.client("configs", "alter", self.topic, "--add-config", "max.message.bytes=9999",
                                "--bootstrap", self.cluster.bootstrap)
        self.assertIn("malformed or missing", r.stderr)
        self.restore(path)
        self.notify(f"topics/{self.topic}")

    def test_a_topic_that_never_had_a_znode_gets_the_defaults(self):
        self.zk.create("/brokers/topics/by-hand", b'{"version":1,"partitions":{"0":[1,2]}}')
        with Link(self.cluster[1], 60) as link:
            c.wait_for("it is served", lambda: link.produce("by-hand", k.batch(timestamp=1000))["error"] == 0)
            self.cluster[1].age_log("by-hand", MONTH_S)
            c.wait_for("retention has run", lambda: link.offset("by-hand", -2)[2] == 1)
        self.wait_for_cause("gone")

    def test_a_forbidden_znode(self):
        self.check_topic(lambda path: self.zk.set_acl(path, ADMIN_ONLY), lambda path: self.zk.set_acl(path, OPEN))

    def test_a_leader_does_not_commit_alone_on_the_default(self):
        self.zk.set(path := f"/config/topics/{self.topic}", b"{")
        self.addCleanup(self.start_stopped)
        self.addCleanup(self.notify, f"topics/{self.topic}")
        self.addCleanup(self.zk.set, path, NO_SETTINGS)
        self.notify(f"topics/{self.topic}")
        self.cluster[2].kill(missed=True)
        with Link(self.cluster[1], 60) as link:
            c.wait_for("it rejects acks=all",
                       lambda: link.produce(self.topic, k.batch())["error"] == NOT_ENOUGH_REPLICAS)

    def test_settings_that_only_a_restarted_broker_lacks(self):
        restarted = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        restarted.kill(missed=True)
        self.zk.set(path := f"/config/topics/{self.topic}", b"{")
        self.start_stopped()
        self.wait_for_cause("unknown")
        self.zk.set(path, NO_SETTINGS)
        self.notify(f"topics/{self.topic}")
        self.wait_for_cause("gone")

    def test_malformed_defaults(self):
        self.cluster.create_topic("plain", 1, 2)
        self.zk.make("/config/brokers/<default>", b"{")
        self.notify("brokers/<default>")
        self.wait_for_cause("unknown")
        self.zk.set("/config/brokers/<default>", NO_SETTINGS)
        self.notify("brokers/<default>")
        self.wait_for_cause("gone")


if __name__ == "__main__":
    unittest.main()
