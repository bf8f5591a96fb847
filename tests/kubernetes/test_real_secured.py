"""The secured release of docs/operating/kubernetes.md: its rendered manifests, its cold starts, and upgrades to it."""

import subprocess
import unittest

import cluster as c
import release
from helm_case import COMMON
from secured_case import WITH_HELM, WITH_RENDERED_MANIFESTS, SecuredCase

TIER = "release"


class Rendered(SecuredCase):
    def test_the_same_commands_install_it_and_renew_its_certificate(self):
        self.install_long_ago(WITH_RENDERED_MANIFESTS)
        with self.writing():
            self.change_and_renew(WITH_RENDERED_MANIFESTS, lambda output: self.wait_job(
                next(word for word in output.split() if "stepdown-roll-" in word)))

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
        self.assertGreater(writes_of_cold_start(config={"zookeeper.session.timeout.ms": 6000}), 1000)
        self.assert_doctor_is_content()

    def last_zxid(self):
        return int(self.zookeeper_state(0)["Zxid"], 16)


class DeletedServers(SecuredCase):
    def server(self, number):
        return self.pods(self.namespace).get(f"stepdown-zookeeper-{number}", {"metadata": {"uid": None}})

    def log(self, number):
        return self.shell(f"kubectl -n streams logs stepdown-zookeeper-{number}", check=False).stdout

    def delete_and_await_hooks(self, *numbers):
        self.kubectl("delete", "pod", "--wait=false", *(f"stepdown-zookeeper-{number}" for number in numbers))
        c.wait_for("the last one waits", lambda: "stops when both others are ready" in self.log(numbers[-1]), 60, 1)

    def wait_replaced(self, servers):
        c.wait_for("the pods are replaced", lambda: all(
            self.server(number)["metadata"]["uid"] not in (None, pod["metadata"]["uid"])
            for number, pod in servers.items()), 300, 1)

    def test_every_wait_ends_and_one_server_has_each_volume(self):
        self.shell(WITH_HELM)
        self.wait_ready(self.namespace, 6)
        self.add_application()
        before = {number: self.server(number) for number in (0, 1)}
        with self.writing():
            self.delete_and_await_hooks(0, 1)
            self.kubectl("delete", "pod", "stepdown-zookeeper-1", "--force", "--grace-period=0")
            c.wait_for("its successor waits", lambda: "released the volume" in self.log(1), 60, 1)
            self.wait_replaced(before)
            self.wait_ready(self.namespace, 6)

        self.kubectl("cordon", self.server(0)["spec"]["nodeName"])
        self.addCleanup(self.plane.kubectl, "uncordon", self.server(0)["spec"]["nodeName"])
        self.kubectl("delete", "pod", "stepdown-zookeeper-0")
        before = {2: self.server(2)}
        self.delete_and_await_hooks(2)
        self.shell(self.log(2).split("To stop it anyway: ")[1].splitlines()[0].replace("kubectl", "kubectl -n streams"),
                   check=False)  # the container may end before the command does
        self.wait_replaced(before)


class FromChart07(SecuredCase):
    @classmethod
    def import_images(cls):
        super().import_images()
        cls.import_programs(release.build(release.EIGHTH), "localhost/stepdown:eighth")

    def upgrade_from_07(self, **values):
        """Returns what Helm prints, and the kinds of the brokers' anti-affinity."""
        previous = self.client.dir / "previous"
        previous.mkdir()
        archive = subprocess.check_output(["git", "-C", c.ROOT, "archive", release.EIGHTH, "manifests/helm/stepdown"])
        subprocess.run(["tar", "-x", "-C", previous], input=archive, check=True)
        del self.values["antiAffinity"]
        self.save_values(image="localhost/stepdown:eighth", **values)
        self.shell(WITH_HELM.replace("manifests/", "previous/manifests/"))
        self.wait_ready(self.namespace, 6)
        self.add_application()
        before = self.uids()
        with self.writing():
            self.save_values(image=COMMON["image"])
            output = self.shell(WITH_HELM).stdout
            self.assertFalse(before & self.uids())
            self.assert_drained()
        self.assertEqual(len({pod["spec"]["nodeName"] for pod in self.brokers().values()}), 3)
        return output, list(self.brokers()["stepdown-0"]["spec"]["affinity"]["podAntiAffinity"])

    def test_min_nodes_still_keeps_the_brokers_apart(self):
        _, kinds = self.upgrade_from_07(minNodes=3)
        self.assertEqual(kinds, ["requiredDuringSchedulingIgnoredDuringExecution"])
        before = self.uids()
        self.upgrade(antiAffinity="required")
        self.assertEqual(self.uids(), before)

    def test_without_min_nodes_helm_says_how_to_keep_them_apart(self):
        output, _ = self.upgrade_from_07()
        self.assertRegex(output, "(?s)WARNING: a node drain .* set antiAffinity=required")


if __name__ == "__main__":
    unittest.main()
