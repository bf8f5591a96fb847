"""The chart's ZooKeeper servers take turns, whatever stops them, while an application writes."""

import concurrent.futures
import contextlib
import re
import threading
import unittest

import cluster as c
from existing_unit import commands
from release_case import is_ready
from secured_case import WITH_HELM, SecuredCase

TIER = "release"
SERVERS = [f"stepdown-zookeeper-{i}" for i in range(3)]


class ZooKeeperCase(SecuredCase):
    def setUp(self):
        super().setUp()
        self.shell(WITH_HELM)
        self.wait_ready(self.namespace, 6)
        self.add_application()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.enterContext(self.writing())
        self.note("installed")

    def server(self, number):
        return self.pods(self.namespace).get(SERVERS[number], {"metadata": {"uid": None}, "status": {}})

    def node_of(self, number):
        return self.server(number)["spec"]["nodeName"]

    def await_no_node(self, number):
        c.wait_for("it has no node", lambda: "Unschedulable" in str(self.server(number)["status"]), 300, 1)

    @contextlib.contextmanager
    def keeping_the_quorum(self):
        counts, done = [], threading.Event()

        def watch():
            while not done.wait(1):
                counts.append(sum(is_ready(pod) for name, pod in self.pods(self.namespace).items() if name in SERVERS))

        watcher = self.pool.submit(watch)
        try:
            yield
        finally:
            done.set()
        watcher.result()
        self.assertEqual(min(counts), 2)

    def metric(self, number, name):
        text = self.shell(f"curl -s --noproxy '*' http://{self.server(number)['status']['podIP']}:7000/metrics").stdout
        return float(re.search(rf"(?m)^{name} (.*)", text)[1])


class Stops(ZooKeeperCase):
    def delete(self, number, *options):
        return self.kubectl("delete", "pod", SERVERS[number], "--wait=false", *options, check=False)

    def delete_all_at_once(self):
        results = list(self.pool.map(self.delete, range(3)))
        self.assertEqual(sorted(r.returncode for r in results), [0, 1, 1], results)
        other = [r.returncode for r in results].index(1)
        self.assertIn("would lose its quorum", self.delete(other).stderr)
        self.assertEqual(self.delete(other, "--now", "--dry-run=server").returncode, 0)
        self.note("deleted one of three")

    def drain_two_nodes(self):
        """A server is not ready yet, so the first drain gets only its broker before the second one begins."""
        absent = next(i for i in range(3) if not is_ready(self.server(i)))
        nodes = [self.node_of(i) for i in range(3) if i != absent]
        drain, uncordon = commands("Drain a node")
        first = self.pool.submit(self.shell, f"node={nodes[0]}\n{drain}")
        c.wait_for("its broker has gone", lambda: "Unschedulable" in str(self.brokers()), 120, 1)
        second = self.pool.submit(self.shell, f"node={nodes[1]}\n{drain}")
        first.result(300)
        self.shell(f"node={nodes[0]}\n{uncordon}")
        self.assertRegex(second.result(300).stderr, "takes its turn after the eviction of|would lose its quorum")
        self.shell(f"node={nodes[1]}\n{uncordon}")
        self.note("drained two nodes")

    def hang(self, number):
        pod = self.server(number)
        task = pod["status"]["containerStatuses"][0]["containerID"].rpartition("/")[2]
        self.assertEqual(sum(self.metric(i, "stepdown_zookeeper_server_leader") for i in range(3)), 1)
        self.assertGreater(self.metric(number, "zk_znode_count"), 20)
        self.plane.ctr("tasks", "kill", "--signal=SIGSTOP", task, node=pod["spec"]["nodeName"])
        self.assertEqual(self.metric(number, "stepdown_zookeeper_server_serving"), 0)
        c.wait_for("the kubelet has restarted it", lambda: "'restartCount': 1" in str(self.server(number)), 200, 2)
        self.wait_ready(self.namespace, 6)
        self.assertEqual(self.metric(number, "stepdown_zookeeper_server_serving"), 1)

    def test_deletions_drains_and_a_hang(self):
        with self.keeping_the_quorum():
            self.delete_all_at_once()
            self.drain_two_nodes()
            self.wait_ready(self.namespace, 6)
            self.hang(1)


class Changes(ZooKeeperCase):
    def test_a_rollback_first_replaces_the_server_that_its_upgrade_has_stranded(self):
        self.kubectl("label", "node", self.node_of(0), self.node_of(2), "pool=new")
        first, brokers = self.server(0)["metadata"]["uid"], self.uids()
        with self.keeping_the_quorum():
            moved = self.values["zookeeper"] | {"nodeSelector": {"pool": "new"}}
            self.upgrade("--timeout=10s", check=False, zookeeper=moved)
            self.await_no_node(1)
            plan = self.shell("manifests/roll streams --dry-run")
            self.assertIn(f"would first replace the outdated pod {SERVERS[0]}", plan.stdout + plan.stderr)
            self.run_helm("rollback", "stepdown", "1", "--timeout=15m")
        self.assertRegex(self.roll_log(), "(?s)deleting the outdated pod stepdown-zookeeper-1.*replacing.*-2")
        self.assertEqual([self.server(i)["spec"].get("nodeSelector") for i in range(3)], [None] * 3)
        self.assertEqual((self.server(0)["metadata"]["uid"], self.uids()), (first, brokers))


class Growth(ZooKeeperCase):
    nodes = 4

    def test_a_new_broker_gets_its_share(self):
        self.save_values(replicas=4)
        self.shell(WITH_HELM + commands("Add a broker on Kubernetes")[0])
        self.assertRegex(self.stepdown("topics", "describe", "orders"), r"(?i)leader:? +3\b")


if __name__ == "__main__":
    unittest.main()
