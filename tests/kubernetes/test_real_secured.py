"""The secured release of docs/operating/kubernetes.md: its rendered manifests, its cold starts, and its upgrade."""

import re
import unittest

import cluster as c
import release
from helm_case import COMMON, OPEN
from release_case import ReleaseCase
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

    def test_the_gate_stays_on_when_the_manifests_are_applied_again(self):
        def rejection():
            """Only this webhook fails closed, so its message shows whether the API server reaches the gate."""
            return self.kubectl("scale", "statefulset/stepdown", "--replicas=2", "--dry-run=server", check=False).stderr

        self.shell(WITH_RENDERED_MANIFESTS)
        self.wait_ready(self.namespace, 6)
        self.stepdown("topics", "create", "orders", "--partitions", 1)
        c.wait_for("the gate responds", lambda: "stepdown decommission" in rejection(), 120, 1)
        self.shell(WITH_RENDERED_MANIFESTS)
        self.assertIn("stepdown decommission", rejection())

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
            step = re.search(r"kubectl .* patch .*null}}}'", (c.ROOT / "CHANGELOG.md").read_text())[0]
            self.assertIn(step.replace("streams", self.namespace), self.shell(WITH_HELM, check=False).stderr)
            self.roll_to(COMMON["image"], f"{step}\n{WITH_HELM}")
            self.assert_same_as_template()
            self.roll_to("localhost/stepdown:last", "helm -n streams rollback stepdown --timeout=15m")


class PartsFromLastRelease(ReleaseCase):
    """Releases without security.secretName need one more value."""

    @classmethod
    def import_images(cls):
        super().import_images()
        cls.last = release.build(release.LAST)
        cls.import_programs(cls.last, "localhost/stepdown:last")

    def deploy_last(self):
        self.run_helm("upgrade", "--install", "stepdown", self.last.parent / "manifests/helm/stepdown", "--timeout=15m",
                      "-f", self.values_file(self.values | {"image": "localhost/stepdown:last"}))

    def upgrade_and_return(self, advice, added, go_back):
        del self.values["insecure"]
        self.deploy_last()
        self.wait_brokers(3)
        self.stepdown("topics", "create", "orders", "--partitions", 3, "--replication-factor", 3)
        self.assertIn(advice, self.upgrade(check=False).stderr)
        for change in (lambda: self.upgrade(**added), go_back):
            before = self.uids()
            change()
            self.assertFalse(before & self.uids())
            self.assert_drained()

    def test_an_open_cluster(self):
        self.upgrade_and_return("insecure=true", OPEN, lambda: self.run_helm("rollback", "stepdown", "--timeout=15m"))

    def test_passwords_without_an_admin_token(self):
        """No roll can remove the token again, so the way back is an upgrade that keeps it."""
        self.put_secret("users", {"broker": "one"})
        self.put_secret("admin", {"token": "two"})
        self.values |= {"sasl": {"secretName": "users"}}
        self.upgrade_and_return("set admin.secretName", {"admin": {"secretName": "admin"}}, self.deploy_last)


if __name__ == "__main__":
    unittest.main()
