"""The first year of a secured release, by the manual's commands. The application sees no error and loses nothing."""

import contextlib
import shutil
import unittest

import cluster as c
from existing_unit import commands
from release_case import is_ready
from secured_case import WITH_HELM, SecuredCase

TIER = "monthly"
SERVERS = [f"stepdown-zookeeper-{i}" for i in range(3)]


class Year(SecuredCase):
    nodes = 5

    def test_a_year_under_load(self):
        self.kubectl("cordon", "node-4", "node-5")
        self.install_long_ago(WITH_HELM)
        with self.writing():
            for server in SERVERS:
                with self.drained(self.node_of(server)):
                    if server == SERVERS[0]:
                        self.change_zookeeper_without_its_first_server()
            self.change_and_renew(WITH_HELM)
            self.change_admin_password()
            self.upgrade_image()
            self.scale_up()
            self.back_up_zookeeper()
            self.lose_node_and_its_volumes()
        self.assert_closed()
        self.assert_doctor_is_content()

    def node_of(self, pod):
        return self.pods(self.namespace).get(pod, {"spec": {}})["spec"].get("nodeName")

    def wait_settled(self, brokers=3):
        def is_settled():
            status = self.plane.get("statefulset", "stepdown-zookeeper", "-n", self.namespace)["status"]
            return status.get("updatedReplicas") == status.get("availableReplicas") == 3

        c.wait_for("ZooKeeper is up to date", is_settled, 600, 2)
        self.wait_ready(self.namespace, 3 + brokers)
        self.assertEqual(len(set(map(self.node_of, SERVERS))), 3)
        self.assertEqual(len(set(map(self.node_of, self.brokers()))), brokers)

    @contextlib.contextmanager
    def drained(self, node):
        self.kubectl("drain", node, "--delete-emptydir-data", "--timeout=5m")
        c.wait_for("a broker and a server wait for a node", lambda: sum(
            "Unschedulable" in str(pod["status"]) for pod in self.pods(self.namespace).values()) == 2, 120, 1)
        yield
        self.kubectl("uncordon", node)
        self.wait_settled()
        self.note(f"drained {node}")

    def change_zookeeper_without_its_first_server(self):
        self.save_values(zookeeper=self.values["zookeeper"] | {"podLabels": {"team": "streams"}})
        self.upgrade("--timeout=60s", check=False)  # its Job continues when the node is back
        self.shell("stepdown acls add --principal User:audit --operation Read --topic orders "
                   f"--bootstrap {self.client.bootstrap} --command-config credentials/client.properties")
        self.assertCountEqual([self.zookeeper_state(i)["Mode"] for i in (1, 2)], ["leader", "follower"])

    def change_admin_password(self):
        def logs_in(settings):
            command = f"stepdown topics list --bootstrap {self.client.bootstrap} --command-config {settings}"
            return self.shell(command, check=False).returncode == 0

        shutil.copy(self.client.dir / "credentials/client.properties", self.client.dir / "previous.properties")
        self.assertIn("undoes this change", self.shell(
            "kubectl -n streams exec -i stepdown-0 -c broker -- stepdown users set admin <billing.password").stderr)
        self.shell(*commands("Change a Secret"))
        c.wait_for("the new password works", lambda: logs_in("credentials/client.properties"), 200, 2)
        self.assertFalse(logs_in("previous.properties"))
        self.note("changed the password of admin")

    def upgrade_image(self):
        before = self.uids()
        self.save_values(image="localhost/stepdown:next")
        self.shell(WITH_HELM)
        self.assertFalse(before & self.uids())
        self.assert_drained()
        self.note("upgraded")

    def scale_up(self):
        before = self.uids()
        self.kubectl("uncordon", "node-4")
        self.save_values(replicas=4)
        self.shell(WITH_HELM)
        self.wait_settled(4)
        self.assertLess(before, self.uids())
        self.note("scaled up")

    def back_up_zookeeper(self):
        self.shell(*commands("Back up the chart's ZooKeeper"))
        home = self.client.dir / "restored"
        self.shell(f"""mkdir -p {home}/{{data,log}}/version-2
            tar -xf zookeeper.tar -C {home}/data/version-2; mv {home}/data/version-2/log.* {home}/log/version-2""")
        address = self.plane.run(c.SUPPORT / "zookeeper", "start", "--dir", home).stdout.strip()
        self.assertIn("orders", self.shell(f"stepdown topics list --zookeeper {address}").stdout)
        self.plane.run(c.SUPPORT / "zookeeper", "stop", "--dir", home)
        self.note("read a backup of ZooKeeper")

    def lose_node_and_its_volumes(self):
        node = self.node_of(SERVERS[1])
        pods = {name: pod["metadata"]["uid"] for name, pod in self.pods(self.namespace).items()
                if pod["spec"]["nodeName"] == node and pod["status"]["phase"] == "Running"}
        self.assertEqual(len(pods), 2)
        self.enterContext(self.plane.node_lost(node))
        for task in self.plane.ctr("tasks", "list", "--quiet", node=node).stdout.split():
            self.plane.ctr("tasks", "kill", "--all", "--signal=SIGKILL", task, node=node, check=False)
        self.kubectl("uncordon", "node-5")
        self.shell(f"node={node}\n{commands('A lost node')[0]}")
        c.wait_for("its pods run elsewhere", lambda: all(
            (pod := self.pods(self.namespace).get(name)) and pod["metadata"]["uid"] != uid and is_ready(pod)
            for name, uid in pods.items()), 400, 2)
        self.wait_settled(4)
        self.note("replaced a lost node")

        self.create_volumes(self.namespace, pods, "-empty")
        for pod in pods:
            self.shell(f"pod={pod}\n{commands('A lost volume')[0]}")
        self.wait_settled(4)
        for pod in pods:
            self.assertTrue(any((self.dir / "volumes" / self.namespace / f"{pod}-empty").iterdir()))
        self.note("replaced two volumes")


if __name__ == "__main__":
    unittest.main()
