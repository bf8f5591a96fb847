"""A change of the brokers' defaults reaches the topics that they host, and costs nothing for those that have left."""

import json
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link

DELETE_TOPICS = 20
MESSAGE_TOO_LARGE = 10


class DefaultSettings(ClusterCase):
    sidecars, config, brokers = False, PATIENT, 2

    def command(self, *args):
        r = self.cluster.client(*args, "--bootstrap", self.cluster[1].address)
        self.assertEqual(r.returncode, 0, r.stderr)

    def await_limit(self, topic, limit, partition=0):
        def error(size):
            return link.produce(topic, k.batch([b"x" * size]), partition=partition)["error"]

        with Link(self.cluster[2], 60) as link:
            c.wait_for(f"{topic} accepts {limit} bytes",
                       lambda: (error(limit - 100), error(limit)) == (0, MESSAGE_TOO_LARGE))

    def set_default(self, limit):
        self.command("configs", "alter", "--broker-defaults", "--add-config", f"message.max.bytes={limit}")

    def reassign(self, topic, partition, replicas):
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": partition, "replicas": replicas}]}))
        self.command("reassign", "--reassignment-json-file", plan, "--execute")
        directory = self.cluster[2].dir / "data" / f"{topic}-{partition}"
        c.wait_for("the replica has moved", lambda: directory.exists() == (2 in replicas))
        c.wait_for("the reassignment is complete", lambda: self.cluster.client(
            "reassign", "--reassignment-json-file", plan, "--verify", "--bootstrap", self.cluster[1].address,
        ).returncode == 0)

    def test_deleted_topics_are_not_read_again(self):
        names = [f"deleted{i}" for i in range(500)]
        with Link(self.cluster.controller(), 300) as link:
            results = link.create([(name, -1, -1, [(0, [2])], []) for name in names], timeout_ms=280000)
            self.assertEqual({result[1] for result in results}, {0})
            link.ask(DELETE_TOPICS, 1, k.array([k.string(name) for name in names]) + k.i32(280000))
        data = self.cluster[2].dir / "data"
        c.wait_for("the replicas are deleted", lambda: not any((data / f"{name}-0").exists() for name in names), 300)
        self.place("kept", [[2]], min_isr=1)
        backup = data / ".stepdown_metadata"
        c.wait_for("the backup is current", lambda: backup.exists() and "/topics/kept" in backup.read_text(), 300)

        before = self.cluster[2].metric("stepdown_zk_request_seconds_count")
        # Reads of all topics are in order, so the second change applies only when the first has been read whole.
        for limit in (1000, 2000):
            self.set_default(limit)
            self.await_limit("kept", limit)
        self.assertLess(self.cluster[2].metric("stepdown_zk_request_seconds_count") - before, len(names))

    def test_a_topic_is_followed_while_it_has_a_replica_and_when_one_returns(self):
        self.place("moved", [[2], [2]], min_isr=1)
        self.reassign("moved", 0, [1])
        self.set_default(3000)
        self.await_limit("moved", 3000, partition=1)
        self.reassign("moved", 1, [1])
        self.command("configs", "alter", "moved", "--add-config", "max.message.bytes=4000")
        self.reassign("moved", 1, [2])
        self.await_limit("moved", 4000, partition=1)


if __name__ == "__main__":
    unittest.main()
