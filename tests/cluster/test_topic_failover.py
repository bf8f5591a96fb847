"""A topic change that the controller has stored is reported as a success, even if the controller then resigns."""

import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

import cluster as c
from harness import ClusterCase
from zk_client import ZooKeeperClient


class TopicFailover(ClusterCase):
    sidecars = False

    def run_during_failover(self, stored, *args):
        """A paused broker keeps the request pending until the controller has been replaced."""
        self.start_stopped()
        controller = self.cluster.controller()
        paused = next(b for b in self.cluster.brokers if b is not controller)
        with ThreadPoolExecutor() as pool, ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            epoch = zk.get("/controller_epoch")
            paused.freeze()
            try:
                pending = pool.submit(self.cluster.client, *args, "--bootstrap", controller.address)
                c.wait_for("the change is in ZooKeeper", lambda: stored(zk))
                zk.delete("/controller")
                c.wait_for("a new controller is elected", lambda: zk.get("/controller_epoch") != epoch)
            finally:
                paused.signal(signal.SIGCONT)
            r = pending.result()
        self.assertEqual(r.returncode, 0, r.stderr)

    def test_create_add_partitions_and_delete_succeed(self):
        path = "/brokers/topics/t"
        self.run_during_failover(lambda zk: zk.get(path), "topics", "create", "t", "--replica-assignment-list", "1:2:3")
        self.run_during_failover(lambda zk: b'"1":' in zk.get(path), "partitions", "add", "t", "--partition", 1)
        c.wait_for("the topic has two partitions", lambda: len(self.cluster.partitions("t") or ()) == 2)
        self.run_during_failover(lambda zk: zk.children("/admin/delete_topics"), "topics", "delete", "t")
        c.wait_for("the topic is deleted", lambda: self.cluster.partitions() == [])


if __name__ == "__main__":
    unittest.main()
