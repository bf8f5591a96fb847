"""What the tests of the commands that move replicas share."""

import json
import subprocess
from collections import Counter

import cluster as c
from harness import ClusterCase
from zk_client import ZooKeeperClient


class MoveCase(ClusterCase):
    brokers = 4
    sidecars = False

    def run_json(self, *args, status=0, bootstrap=None):
        r = self.cluster.client(*args, "--json", "--bootstrap", bootstrap or self.cluster.bootstrap, timeout=300)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return json.loads(r.stdout)

    def fill(self, topic, partition=0):
        """Writes 8 MB."""
        subprocess.run(["kcat", "-b", self.cluster.bootstrap, "-P", "-t", topic, "-p", str(partition)],
                       input=(b"x" * 9999 + b"\n") * 800, check=True, timeout=120)

    def partitions(self, topic=None):
        return c.wait_for("the controller responds", lambda: self.cluster.partitions(topic))

    def replicas(self, topic=None):
        return Counter(b for p in self.partitions(topic) for b in p["replicas"])

    def throttled(self):
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            parents = ("/config/brokers", "/config/topics")
            return {name for parent in parents for name in zk.children(parent)
                    if b"throttled" in (zk.get(f"{parent}/{name}") or b"")}

    def kill(self, broker):
        self.cluster[broker].kill(missed=True)
        self.cluster.wait_brokers(sum(b.running() for b in self.cluster.brokers))

    def assert_nothing_lost(self, load):
        load.wait_acked(200)
        totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
