"""A change costs each broker a number of ZooKeeper requests that does not grow with the unaffected znodes."""

import json
import signal
import statistics
import unittest

from kafka.admin import KafkaAdminClient, NewPartitions

import cluster as c
import wrong_clock
from harness import PATIENT, ClusterCase
from kafka_link import Link
from zk_client import ZooKeeperClient

TIER = "release"
ACL = {"version": 1, "acls": [{"principal": "User:a", "permissionType": "Allow", "operation": "Read", "host": "*"}]}
AUTHORIZER = {
    "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
    "super.users": "User:ANONYMOUS",
}


def settings(**values):
    return json.dumps({"version": 1, "config": {k.replace("_", "."): v for k, v in values.items()}}).encode()


class BackupCase(ClusterCase):
    sidecars, config = False, PATIENT | AUTHORIZER

    def setUp(self):
        self.zk = self.enterContext(ZooKeeperClient(self.cluster.zookeeper, 60))

    def await_backups(self, path, text="", brokers=None):
        def holds(broker):
            file = broker.dir / "data/.stepdown_metadata"
            znodes = json.loads(file.read_text()[9:])["znodes"] if file.exists() else {}
            return path not in znodes if text is None else path in znodes and text in znodes[path]

        c.wait_for(f"the backups have {path}", lambda: all(map(holds, brokers or self.cluster.brokers)), 300)

    def create(self, *names, broker=1):
        with Link(self.cluster.controller(), 300) as link:
            results = link.create([(name, -1, -1, [(0, [broker])], []) for name in names], timeout_ms=280000)
        self.assertEqual({result[1] for result in results}, {0})
        self.await_backups(f"/brokers/topics/{names[-1]}")

    def command(self, *args):
        r = self.cluster.client(*args, "--bootstrap", self.cluster[1].address)
        self.assertEqual(r.returncode, 0, r.stderr)


class Cost(BackupCase):
    def requests(self):
        return [b.metric("stepdown_zk_request_seconds_count") for b in self.cluster.brokers]

    def samples(self, change):
        """What five changes cost brokers 2 and 3, which neither serve the request nor host the topics."""
        found = []
        for i in range(5):
            before = self.requests()
            change(i)
            found.append(sum(self.requests()[1:]) - sum(before[1:]))
        return found

    def grow_to(self, topics):
        # The client sends no pings, so a connection would not outlast the creations and samples in between.
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            present = len(zk.children("/brokers/topics"))
        for first in range(present, topics, 500):
            names = [f"t{i}" for i in range(first, min(first + 500, topics))]
            with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
                for name in names[::5]:
                    zk.create(f"/kafka-acl/Topic/{name}", json.dumps(ACL).encode())
                    zk.create(f"/config/users/{name}", settings(producer_byte_rate="1000000"))
                for name in names[::25]:
                    zk.make(f"/config/users/{name}/clients/c", settings(producer_byte_rate="1000000"))
            self.create(*names)

    def costs(self, topics):
        def alter(i):
            self.command("configs", "alter", "t5", "--add-config", f"retention.ms={topics}00{i}")
            self.await_backups("/config/topics/t5", f"{topics}00{i}")

        def allow(i):
            self.command("acls", "add", "--principal", f"User:u{topics}-{i}", "--operation", "Read", "--topic", "t5")
            self.await_backups("/kafka-acl/Topic/t5", f"u{topics}-{i}")

        def limit(i):
            self.command("configs", "alter", "--user", "t5", "--add-config", f"consumer_byte_rate={topics}00{i}")
            self.await_backups("/config/users/t5", f"{topics}00{i}")

        self.grow_to(topics)
        changes = {"create": lambda i: self.create(f"new-{topics}-{i}"), "alter": alter, "acl": allow, "user": limit}
        return {name: self.samples(change) for name, change in changes.items()}

    def test_ten_times_the_topics_cost_at_most_half_as_much_again(self):
        self.zk.make("/kafka-acl/Topic")
        few, many = self.costs(500), self.costs(5000)
        print(f"requests with 500 topics: {few}; with 5,000: {many}")
        # Timing decides whether a broker needs one pass or two, and the first change finds the new ACLs and users.
        for name in few:
            self.assertLessEqual(min(many[name]), 1.5 * statistics.median(few[name]), (name, few, many))
            self.assertLess(statistics.median(many[name]), 500, (name, many))


class Notifications(BackupCase):
    brokers = 1

    def allow(self, user):
        self.command("acls", "add", "--principal", f"User:{user}", "--operation", "Read", "--topic", "t")
        self.await_backups("/kafka-acl/Topic/t", user)

    def limit(self, rate):
        self.command("configs", "alter", "--user", "u", "--add-config", f"producer_byte_rate={rate}")

    def test_expired_ones_are_deleted_and_the_others_are_not_read(self):
        broker, clock = self.cluster[1], self.dir / "clock"
        self.allow("first")
        self.limit(1000)
        broker.stop()
        for _ in range(300):
            self.zk.create("/kafka-acl-changes/acl_changes_", b"Topic:t", sequential=True)
        broker.start()
        self.allow("second")
        before = broker.metric("stepdown_zk_request_seconds_count")
        self.allow("third")
        self.limit(2000)  # which is served after the purge that follows the previous request
        self.assertLess(broker.metric("stepdown_zk_request_seconds_count") - before, 300)
        self.assertEqual(len(self.zk.children("/kafka-acl-changes")), 303)

        broker.stop()
        wrong_clock.set_offset(clock, 1000)
        broker.env = wrong_clock.environment(clock)
        broker.start()
        self.addCleanup(wrong_clock.clean_up_after, broker.pid())
        self.allow("fourth")
        self.limit(3000)
        for parent in ("/kafka-acl-changes", "/config/changes"):
            c.wait_for(f"{parent} is empty", lambda parent=parent: not self.zk.children(parent))


class Completeness(BackupCase):
    def edit(self, topic, retention):
        self.zk.set(f"/config/topics/{topic}", settings(retention_ms=retention))

    def test_a_notification_that_was_deleted_unread_makes_brokers_read_everything(self):
        self.create("missed")
        for b in self.cluster.brokers:
            c.freeze(b.pid())
        try:
            self.edit("missed", "1234567")
            self.zk.create("/config/changes/gone")
            self.zk.delete("/config/changes/gone")
        finally:
            for b in self.cluster.brokers:
                b.signal(signal.SIGCONT)
        self.await_backups("/config/topics/missed", "1234567")

    def test_an_edit_without_a_notification_spreads_from_the_broker_that_finds_it(self):
        self.create("edited")
        self.edit("edited", "2345678")
        self.cluster[3].stop()
        self.cluster[3].start()
        self.await_backups("/config/topics/edited", "2345678", [self.cluster[3]])
        self.create("after-edit")
        self.await_backups("/config/topics/edited", "2345678")

    def test_a_change_that_is_recorded_without_its_paths_is_not_undone(self):
        self.create("older")
        self.edit("older", "3456789")
        lineage = json.loads(self.zk.get("/stepdown/lineage"))
        del lineage["recent"]
        self.zk.set("/stepdown/lineage", json.dumps(lineage | {"digest": lineage["digest"] + 1}).encode())
        self.create("after-older")
        self.await_backups("/config/topics/older", "3456789")

    def test_reassigned_grown_and_recreated_topics_are_followed(self):
        self.create("moved")
        plan = self.dir / "plan.json"
        for replicas in ([2], [2, 1]):
            plan.write_text(json.dumps({"partitions": [{"topic": "moved", "partition": 0, "replicas": replicas}]}))
            self.command("reassign", "--reassignment-json-file", plan, "--execute")
            self.await_backups("/brokers/topics/moved", json.dumps({"0": replicas}, separators=(",", ":")))
            self.await_backups("/brokers/topics/moved", '"adding_replicas":{}')
        admin = KafkaAdminClient(bootstrap_servers=self.cluster[1].address, api_version_auto_timeout_ms=30000)
        self.addCleanup(admin.close)
        admin.create_partitions({"moved": NewPartitions(2)})
        self.await_backups("/brokers/topics/moved", '"1":[')
        self.command("topics", "delete", "moved")
        self.await_backups("/brokers/topics/moved", None)
        self.await_backups("/config/topics/moved", None)
        self.create("moved", broker=3)
        self.await_backups("/brokers/topics/moved", '"0":[3]')

    def test_an_acl_notification_in_kafkas_spelling_is_followed(self):
        self.create("kafka")
        self.command("acls", "add", "--principal", "User:old", "--operation", "Write", "--transactional-id", "x")
        self.await_backups("/kafka-acl/TransactionalId/x", "User:old")
        self.zk.set("/kafka-acl/TransactionalId/x", json.dumps(ACL).encode())
        self.zk.create("/kafka-acl-changes/acl_changes_", b"TRANSACTIONAL_ID:x", sequential=True)
        self.await_backups("/kafka-acl/TransactionalId/x", "User:a")

    def test_prefixed_acls_and_quotas_of_a_users_client_are_followed(self):
        for user in ("first", "second"):
            self.command("acls", "add", f"--principal=User:{user}", "--operation=Read", "--topic", "p", "--prefixed")
            self.await_backups("/kafka-acl-extended/prefixed/Topic/p", user)
        self.command("configs", "alter", "--user", "u", "--add-config", "producer_byte_rate=1000")
        self.await_backups("/config/users/u", "1000")
        for rate in ("2000", "3000"):
            self.command("configs", "alter", "--user=u", "--client=c", "--add-config", f"producer_byte_rate={rate}")
            self.await_backups("/config/users/u/clients/c", rate)


if __name__ == "__main__":
    unittest.main()
