"""The secured release of docs/operating/kubernetes.md: its rendered manifests, its cold starts, and its upgrade."""

import unittest

import cluster as c
import release
from existing_unit import commands
from helm_case import COMMON
from release_case import is_ready
from secured_case import WITH_HELM, WITH_RENDERED_MANIFESTS, SecuredCase

TIER = "release"


class Rendered(SecuredCase):
    def await_roll(self, output):
        self.wait_job(next(word for word in output.split() if "stepdown-roll-" in word))

    def test_the_same_commands_install_it_with_an_application_upgrade_it_and_roll_it_back(self):
        self.install_long_ago(WITH_RENDERED_MANIFESTS)
        first = dict(self.values)
        with self.writing():
            self.save_values(apply=first["apply"] | {"quotas": [{"user": "billing", "producer_byte_rate": 50000000}]})
            self.change_and_renew(WITH_RENDERED_MANIFESTS, self.await_roll)
            self.await_application()
            self.assertIn("50000000", self.kubectl("exec", "stepdown-0", "-c", "broker", "--", "stepdown", "configs",
                                                   "describe", "--entity-type", "users").stdout)
            before, self.values = self.uids(), first
            self.save_values()
            self.await_roll(self.shell(WITH_RENDERED_MANIFESTS).stdout)
            self.wait_brokers(3, replacing=before)
            self.await_application()

    def test_a_cold_start_closes_the_znodes_only_if_some_may_be_open(self):
        def writes_of_cold_start(**values):
            self.upgrade(replicas=0, **values)
            self.wait_brokers(0)
            before = self.last_zxid()
            self.upgrade("--no-hooks", replicas=3)
            self.wait_brokers(3)
            return self.last_zxid() - before

        self.shell(WITH_HELM)
        self.wait_ready(self.namespace, 6)
        self.stepdown("topics", "create", "wide", "--partitions", 500)
        self.assertLess(writes_of_cold_start(), 1000)
        writes_of_cold_start(config={"zookeeper.set.acl": False})
        self.stepdown("topics", "create", "open", "--partitions", 1)
        self.assertGreater(writes_of_cold_start(config={}), 1000)
        self.assert_doctor_is_content()

    def last_zxid(self):
        return int(self.zookeeper_state(0)["Zxid"], 16)


class AbsentServer(SecuredCase):
    def server(self, number):
        return self.pods(self.namespace).get(f"stepdown-zookeeper-{number}", {"metadata": {"uid": None}, "status": {}})

    def servers(self):
        return self.kubectl("get", "pods", "-l", "app.kubernetes.io/name=stepdown-zookeeper",
                            "-o", "jsonpath={.items[*].metadata.uid}").stdout.split()

    def strategy(self):
        return self.plane.get("statefulset", "stepdown-zookeeper", "-n", self.namespace)["spec"]["updateStrategy"]

    def replace_a_hung_server(self):
        pod = self.server(1)
        task = pod["status"]["containerStatuses"][0]["containerID"].rpartition("/")[2]
        self.plane.ctr("tasks", "kill", "--signal=SIGSTOP", task, node=pod["spec"]["nodeName"])
        c.wait_for("it is not ready", lambda: not is_ready(self.server(1)), 120, 1)
        self.kubectl("delete", "pod", "stepdown-zookeeper-1", "--timeout=3m")
        self.wait_ready(self.namespace, 6)

    def place_a_pending_server_by_the_manual(self):
        node = self.server(0)["spec"]["nodeName"]
        cure = self.values["zookeeper"] | {"tolerations": [{"key": "reserved", "operator": "Exists"}]}
        self.kubectl("taint", "node", node, "reserved:NoSchedule")
        self.addCleanup(self.plane.kubectl, "taint", "node", node, "reserved-")
        self.kubectl("delete", "pod", "stepdown-zookeeper-0")
        c.wait_for("it has no node", lambda: "Unschedulable" in str(self.server(0)["status"]), 120, 1)
        before, strategy = self.servers(), self.strategy()
        self.upgrade("--no-hooks")  # it changes no server, so it is accepted
        self.assertIn("stepdown-zookeeper-0 is not ready", self.upgrade(check=False, zookeeper=cure).stderr)
        pause, replace = commands("Change ZooKeeper while a server is down")
        self.shell(pause)
        self.upgrade("--no-hooks", zookeeper=cure)
        self.assertEqual(self.servers(), before)
        self.shell(f"pod=stepdown-zookeeper-0\n{replace}")
        self.kubectl("rollout", "status", "statefulset/stepdown-zookeeper", "--timeout=10m")
        self.assertFalse(set(before) & set(self.servers()))
        self.assertEqual(self.strategy(), strategy)

    def test_no_other_server_stops_until_it_is_back(self):
        self.shell(WITH_HELM)
        self.wait_ready(self.namespace, 6)
        self.add_application()
        with self.writing():
            self.replace_a_hung_server()
            self.place_a_pending_server_by_the_manual()


class FromLastRelease(SecuredCase):
    @classmethod
    def import_images(cls):
        super().import_images()
        cls.last = release.build(release.LAST)
        cls.import_programs(cls.last, "localhost/stepdown:last")

    def roll_to(self, image, script):
        before = self.uids()
        self.shell(script)
        self.assertFalse(before & self.uids())
        self.assert_drained()
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in self.brokers().values()}, {image})
        self.note(f"rolled to {image}")

    def test_the_values_of_its_manual_upgrade_and_roll_back_under_load(self):
        self.save_values(image="localhost/stepdown:last", antiAffinity="required",
                         config={"zookeeper.session.timeout.ms": 6000})
        self.shell(WITH_HELM.replace("manifests/", f"{self.last.parent}/manifests/"))
        self.wait_ready(self.namespace, 6)
        self.add_application()
        with self.writing():
            self.save_values(image=COMMON["image"])
            self.roll_to(COMMON["image"], WITH_HELM)
            self.assert_same_as_template()
            self.roll_to("localhost/stepdown:last", "helm -n streams rollback stepdown --timeout=15m")


if __name__ == "__main__":
    unittest.main()
