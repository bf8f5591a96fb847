"""Another program removes, replaces or restores a topic's znodes, so no broker is told to delete the topic."""

import contextlib
import json
import signal
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link
from shared_zookeeper import delete_tree
from zk_client import ZooKeeperClient

NEW_ELECTIONS = 'stepdown_controller_elections_total{kind="new"}'


class ErasedTopics(ClusterCase):
    sidecars = False
    config = PATIENT
    leaders_may_move = False

    def setUp(self):
        self.zk = self.enterContext(ZooKeeperClient(self.cluster.zookeeper, 60))
        self.controller = self.cluster.controller()
        self.replicas = [b for b in self.cluster.brokers if b is not self.controller]
        self.topic = self.id().rpartition(".")[2]
        self.path, self.acked = f"/brokers/topics/{self.topic}", 0
        for name in self.topic, f"{self.topic}-other":
            self.place(name, [[b.id for b in self.replicas]] * 2, min_isr=1)
            c.wait_for("it is served", lambda name=name: self.write(name))
        self.assignment = self.zk.get(self.path)

    def write(self, topic=None):
        """Whether a replica accepts a record. Its offset must show that the earlier ones are still there."""
        topic = topic or self.topic
        for broker in self.replicas:
            with contextlib.suppress(ConnectionRefusedError), Link(broker, 60) as link:
                if (r := link.produce(topic, k.batch(), acks=-1, partition=1))["error"] != 0:
                    continue
                if topic == self.topic:
                    self.assertGreaterEqual(r["base_offset"], self.acked)
                    self.acked = r["base_offset"] + 1
                return True
        return False

    def wait_stopped(self):
        c.wait_for("it rejects writes", lambda: not self.write())
        if self.leaders_may_move:
            c.wait_for("the other topic is served", lambda: self.write(f"{self.topic}-other"))
        else:
            self.assertTrue(self.write(f"{self.topic}-other"))

    def wait_served(self):
        c.wait_for("it is served again", self.write)
        self.cluster.wait_in_sync()

    def wait_leaders(self, leaders):
        def knows(broker):
            with contextlib.suppress(EOFError), Link(broker, 60) as link:  # it closes until it has all metadata
                return [p["leader"] for p in link.metadata([self.topic])["topics"][0]["partitions"]] == leaders
            return False

        c.wait_for(f"the replicas know the leaders {leaders}", lambda: all(map(knows, self.replicas)))

    def copy(self, path):
        return [(path, self.zk.get(path) or b""),
                *(znode for child in self.zk.children(path) for znode in self.copy(f"{path}/{child}"))]

    def without_id(self):
        return json.dumps({"version": 1, "partitions": json.loads(self.assignment)["partitions"]}).encode()

    def erase(self):
        delete_tree(self.zk, self.path)
        self.wait_stopped()

    def restore(self, znodes):
        self.controller.freeze()  # or it would create the states first
        for path, data in znodes:
            self.zk.create(path, data)
        self.controller.signal(signal.SIGCONT)
        self.wait_served()

    def change_leader(self):
        """The first replica stays offline, and misses a record."""
        self.leaders_may_move = True
        self.replicas[0].stop()
        c.wait_for("the second replica leads", self.write)

    @contextlib.contextmanager
    def failover(self):
        self.controller.freeze()
        yield
        self.controller.kill(missed=True)
        self.controller.start()

    def test_erased_between_two_controllers(self):
        with self.failover():
            delete_tree(self.zk, self.path)
        self.wait_stopped()
        self.zk.create(self.path, self.assignment)
        self.wait_served()

    def test_restored_with_its_first_states(self):
        znodes = self.copy(self.path)
        self.erase()
        self.restore(znodes)

    def test_restored_after_a_leader_change(self):
        old = self.copy(self.path)
        self.change_leader()
        self.replicas[0].start()
        self.wait_served()
        for znodes in self.copy(self.path), old, old[:1]:
            self.erase()
            self.restore(znodes)

    def test_restored_with_a_leader_that_lacks_records(self):
        self.change_leader()
        self.erase()
        self.replicas[0].start()
        self.restore([(self.path, self.assignment)])

    def test_restored_after_all_replicas_have_restarted(self):
        self.change_leader()
        self.erase()
        self.replicas[1].kill(missed=True)
        for broker in self.replicas:
            broker.start()
        self.restore([(self.path, self.assignment)])

    def test_a_log_of_the_first_epoch_does_not_lead_before_the_comparison(self):
        self.erase()
        self.restore([(self.path, self.assignment)])
        self.assertNotIn(0, [p["leader_epoch"] for p in self.cluster.partitions(self.topic) if p["partition"] == 1])

    def test_a_first_replica_without_records_never_leads(self):
        """The second partition is forgotten at first, and added afterwards."""
        self.erase()
        row, znode = [self.controller.id, *(b.id for b in self.replicas)], json.loads(self.assignment)
        self.zk.create(self.path, json.dumps(znode | {"partitions": {"0": row}}).encode())
        self.wait_leaders([self.controller.id])
        started_empty = self.controller.metric(NEW_ELECTIONS)
        self.zk.set(self.path, json.dumps(znode | {"partitions": {"0": row, "1": row}}).encode())
        self.wait_served()
        self.assertEqual(self.controller.metric(NEW_ELECTIONS), started_empty)
        self.assertGreater(started_empty, 0)

    def test_a_topic_that_is_new_in_zookeeper_appears_whole_and_begins_at_epoch_0(self):
        """Producers would misplace keys, and clients would stall if it were created again with a lower epoch."""
        topic, slow = f"{self.topic}-new", self.replicas[0]
        slow.freeze()
        self.addCleanup(slow.signal, signal.SIGCONT)
        self.zk.create(f"{self.path}-new", json.dumps(
            {"version": 1, "partitions": {"0": [self.controller.id], "1": [slow.id, 99]}}).encode())
        with Link(self.controller, 60) as link:
            seen = c.wait_for("it appears", lambda: link.metadata([topic])["topics"][0]["partitions"])
        self.assertEqual(len(seen), 2)
        slow.signal(signal.SIGCONT)
        c.wait_for("it is served", lambda: self.write(topic))
        self.assertEqual(json.loads(self.zk.get(f"{self.path}-new/partitions/1/state"))["leader_epoch"], 0)
        delete_tree(self.zk, f"{self.path}-new")  # broker 99 would never be in sync

    def test_the_commands_that_write_to_zookeeper_wait_for_the_first_leaders(self):
        slow = self.replicas[0]
        self.addCleanup(slow.signal, signal.SIGCONT)
        for topic, is_frozen in ("prompt", False), ("late", True):
            if is_frozen:
                slow.freeze()
            for p, command in enumerate((("topics", "create", topic), ("partitions", "add", topic, "--partition", 1))):
                r = self.cluster.client(*command, "--zookeeper", self.cluster.zookeeper, "--replica-assignment-list",
                                        slow.id, "--timeout", "5s" if is_frozen else "30s")
                self.assertEqual((r.returncode, "no leader yet" in r.stderr), (0, is_frozen), r.stderr)
                if not is_frozen:
                    state = json.loads(self.zk.get(f"/brokers/topics/{topic}/partitions/{p}/state"))
                    self.assertEqual(state["leader"], slow.id)

    def test_restored_before_any_broker_has_noticed(self):
        self.change_leader()
        self.replicas[0].start()
        self.wait_served()
        before = max(p["leader_epoch"] for p in self.cluster.partitions(self.topic))
        with self.failover():
            delete_tree(self.zk, self.path)
            self.zk.create(self.path, self.assignment)
        c.wait_for("the leader epochs continue", lambda: any(
            p["leader_epoch"] > before for p in self.cluster.partitions(self.topic) or []))
        self.wait_served()

    def test_only_the_partition_states_are_erased(self):
        delete_tree(self.zk, f"{self.path}/partitions")
        self.change_leader()
        self.replicas[0].start()
        self.wait_served()

    def test_a_wrong_assignment_deletes_no_log(self):
        """Not even on a broker that never saw the topic vanish, or after further writes of the znode."""
        self.change_leader()
        self.erase()
        wrong = json.loads(self.assignment) | {"partitions": {p: [self.controller.id] for p in "01"}}
        self.zk.create(self.path, json.dumps(wrong).encode())
        for _ in range(2):
            self.zk.set(self.path, json.dumps(wrong).encode())
        self.replicas[1].kill(missed=True)
        for broker in self.replicas:
            broker.start()
        self.wait_leaders([self.controller.id] * 2)
        c.wait_for("each reports its log", lambda: all("stray-replica-kept" in b.log for b in self.replicas))
        delete_tree(self.zk, self.path)
        self.wait_leaders([])
        self.assertTrue(all((b.dir / f"data/{self.topic}-1").exists() for b in self.replicas))
        self.restore([(self.path, self.assignment)])

    def test_the_states_of_a_replacement_elect_no_stale_replica(self):
        with Link(self.replicas[0], 60) as link:  # an empty log has no ID, and would serve the replacement
            c.wait_for("the other partition has a record", lambda: link.produce(self.topic, k.batch())["error"] == 0)
        self.change_leader()
        self.erase()
        self.replicas[0].start()
        self.cluster.wait_in_sync()
        self.zk.create(self.path, self.without_id())
        self.wait_leaders([-1, -1])
        self.zk.set(self.path, self.assignment)
        self.wait_served()

    def test_replaced_by_a_smaller_topic_between_two_controllers(self):
        with self.failover():
            delete_tree(self.zk, self.path)
            self.zk.create(self.path, json.dumps({"version": 1, "partitions": {"0": [self.controller.id]}}).encode())
        self.wait_stopped()

    def test_a_lost_topic_id_is_written_back(self):
        """KAFKA-14190"""
        with self.failover():
            self.zk.set(self.path, self.without_id())
        self.wait_stopped()
        c.wait_for("the way out is logged", lambda: "restore the topic" in self.cluster.controller().log)
        self.zk.set(self.path, self.assignment)
        self.wait_served()


if __name__ == "__main__":
    unittest.main()
