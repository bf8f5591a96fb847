"""A cluster that takes over another one's ZooKeeper cannot tell it from a new server."""

import tempfile
import unittest

import cluster as c
import zk_txnlog
from zk_client import READ_ONLY, ZooKeeperClient


class Sharing(unittest.TestCase):
    def start(self):
        cluster = c.Cluster(self.enterContext(tempfile.TemporaryDirectory()))
        cluster.share_zookeeper = True
        cluster.start_zookeeper()
        self.addCleanup(cluster.down)
        return cluster

    def server_is_reused_after(self, action):
        first = self.start()
        server = (first.dir / "zk").resolve()
        action(first)
        first.down()
        second = self.start()
        with ZooKeeperClient(second.zookeeper, 60) as zk:
            self.assertEqual(zk.children("/"), ["zookeeper"])
            zk.create("/mine")
        self.assertEqual([op.path for txn in zk_txnlog.read(second.dir / "zk/log") for op in txn.ops], ["/mine"])
        reused = (second.dir / "zk").resolve() == server
        second.down()
        return reused

    def test_znodes_and_the_transaction_log_do_not_carry_over(self):
        def write(cluster):
            with ZooKeeperClient(cluster.zookeeper, 60) as zk:
                zk.make("/a/b/c")
            # ZooKeeper closes the connection after it has responded.
            c.wait_for("the client is gone", lambda: cluster.shared_zookeeper.status("Connections") == 1)

        self.assertTrue(self.server_is_reused_after(write))

    def test_a_server_that_cannot_be_proven_clean_is_replaced(self):
        def protect(cluster):
            with ZooKeeperClient(cluster.zookeeper, 60) as zk:
                zk.make("/a/b")
                zk.set_acl("/a", READ_ONLY)

        def stay_connected(cluster):
            self.addCleanup(ZooKeeperClient(cluster.zookeeper, 60).close)

        def pause(cluster):
            c.freeze(cluster.zookeeper_pid())

        for action in (protect, stay_connected, pause, c.Cluster.stop_zookeeper):
            with self.subTest(action.__name__):
                self.assertFalse(self.server_is_reused_after(action))

    def test_concurrent_clusters_have_different_servers(self):
        self.assertNotEqual(self.start().zookeeper, self.start().zookeeper)


if __name__ == "__main__":
    unittest.main()
