"""Upgrades of the broker's chart that roll by themselves (release_case.py)."""

import unittest

import cluster as c
from helm_case import MANIFESTS
from release_case import BROKERS, OWN_ZOOKEEPER, ROLL, ReleaseCase, is_ready
from tiers import tier

TIER = "monthly"
TYPO = {"log.retention.hour": 72}
# The configuration is valid, but the broker cannot create this directory.
FAILS_AT_RUN_TIME = [{"name": "STEPDOWN_LOG_DIRS", "value": "/proc/data"}]


class UpgradeCase(ReleaseCase):
    def roll_by(self, **values):
        before = self.uids()
        self.upgrade(**values)
        self.assertFalse(before & self.uids())
        self.assert_drained()
        self.note(f"rolled for {values}")

    def reject_typo(self):
        before = self.uids()
        r = self.upgrade(check=False, config=TYPO)
        self.assertNotEqual(r.returncode, 0)
        self.assertIn("log.retention.hour", r.stdout + r.stderr)
        self.assertEqual(self.uids(), before)
        self.assert_up_to_date()
        self.note("rejected a typo")

    def delete_all_pods(self):
        before = self.uids()
        self.kubectl("delete", "pod", "-l", BROKERS, "--wait=false")
        self.wait_brokers(3, replacing=before)
        self.assert_drained()
        self.note("deleted all pods")


@tier("commit")
class UpgradeAndDeletion(UpgradeCase):
    dns_cache_s = 2  # CI has no time for more

    def test_an_upgrade_and_the_deletion_of_all_pods_take_turns(self):
        self.install()
        self.assert_same_as_template()
        loads = self.start_loads()
        self.roll_by(config={"num.partitions": 2})
        self.assert_same_as_template()
        self.delete_all_pods()
        self.assert_no_loss(loads)


class Life(UpgradeCase):
    def test_a_release_loses_nothing_from_installation_to_reinstallation(self):
        self.import_zookeeper()
        self.install(**OWN_ZOOKEEPER)
        loads = self.start_loads()

        self.roll_by(image="localhost/stepdown:next")
        self.roll_by(config={"num.partitions": 2})
        self.reject_typo()
        before = self.uids()
        self.upgrade(networkPolicy={"extraEgress": [{"ports": [{"port": 7443}]}]})
        self.assertEqual(self.uids(), before)
        self.fail_at_run_time_and_roll_back()
        self.assert_no_loss([loads.pop()])  # the next step kills a broker, which may lose writes with acks=1
        self.upgrade_while_a_broker_is_down()
        loads.append(self.start_load("acks-1-after-the-crash", "1"))
        self.delete_all_pods()
        self.grow_and_shrink()
        self.assertEqual([load.stats()["failed"] for load in loads], [0, 0])

        self.run_helm("uninstall", "stepdown")
        self.note("uninstalling")
        c.wait_for("the brokers are gone", lambda: not self.brokers(), 200, 1)
        self.note([(stop["verdict"], stop["unprotected"]) for stop in self.stops()])
        self.install()
        self.assert_no_loss(loads, writes_may_fail=True)

    def configuration(self, pod):
        return self.kubectl("exec", pod, "-c", "broker", "--", "cat", "/etc/stepdown/broker.yaml").stdout

    def fail_at_run_time_and_roll_back(self):
        before = self.uids()
        self.note("upgrading to a revision that fails at run time")
        r = self.upgrade(check=False, extraEnv=FAILS_AT_RUN_TIME, config={"num.partitions": 7})
        self.note("the upgrade has failed")
        self.assertNotEqual(r.returncode, 0)
        self.assertRegex(r.stdout + r.stderr, "the new pod fails to start: container broker exited .*/proc/data")
        untouched = [name for name, pod in self.brokers().items() if pod["metadata"]["uid"] in before]
        self.assertEqual(len(untouched), 2)
        self.assertIn("num.partitions: 2", self.configuration(untouched[0]))

        self.run_helm("rollback", "stepdown")
        self.assert_up_to_date()
        self.assertEqual(len(before & self.uids()), 2)
        self.wait_brokers(3)
        self.note("rolled back")

    def upgrade_while_a_broker_is_down(self):
        """No other broker stops until it has been repaired."""
        data = self.dir / "volumes" / self.namespace / "stepdown-1/data"
        self.signal("stepdown-1", "SIGSTOP")  # otherwise it could exit over its directory before it is killed
        data.chmod(0)
        self.signal("stepdown-1", "SIGKILL")
        c.wait_for("the pod is not ready", lambda: not is_ready(self.brokers()["stepdown-1"]), 60, 1)
        before = self.uids()
        self.assertIn("broker 1: the new pod fails", self.upgrade(check=False, config={"num.partitions": 3}).stderr)
        self.assertEqual(len(before & self.uids()), 2)
        data.chmod(0o755)
        self.wait_brokers(3)
        self.upgrade(config={"num.partitions": 3})
        self.assertFalse(before & self.uids())
        self.assert_up_to_date()
        self.note("upgraded while a broker was down")

    def grow_and_shrink(self):
        before = self.uids()
        self.upgrade(replicas=5)
        self.wait_brokers(5)
        self.stepdown("topics", "create", "wide", "--partitions", 5, "--replication-factor", 3)
        for refused in (self.run_helm("rollback", "stepdown", check=False), self.upgrade(check=False, replicas=3),
                        self.kubectl("scale", "statefulset/stepdown", "--replicas=3", check=False)):
            self.assertIn("stepdown decommission 3,4", refused.stderr)
        self.run_advice(refused)
        self.upgrade(replicas=3)
        self.wait_brokers(3)
        self.assertEqual(self.uids(), before)
        self.note("scaled to 5 and back")


class Interruptions(UpgradeCase):
    def start_slow_roll(self, partitions):
        """Returns when Helm has timed out, and the roll has replaced a pod."""
        before = self.uids()
        self.values |= {"config": {"num.partitions": partitions}}
        r = self.upgrade("--timeout=25s", check=False, roll={"args": ["--pause", "20s"]})
        self.assertRegex(r.stderr, "post-upgrade")
        c.wait_for("a pod has been replaced", lambda: self.uids() - before, 200, 1)

    def test_a_roll_survives_a_timeout_and_its_own_eviction(self):
        self.install()
        loads, before = self.start_loads(), self.uids()
        self.start_slow_roll(2)
        self.kubectl("drain", "node-1", "--pod-selector", ROLL)
        self.kubectl("uncordon", "node-1")
        self.kubectl("wait", "job", "-l", ROLL, "--for=condition=complete", "--timeout=400s")
        self.wait_brokers(3, replacing=before)
        self.assert_drained()
        self.assert_no_loss(loads)

    def test_a_second_upgrade_and_a_rollback_converge(self):
        self.install()
        loads = self.start_loads()
        self.start_slow_roll(2)
        self.upgrade(config={"num.partitions": 3})
        self.assert_up_to_date()
        self.start_slow_roll(4)
        self.run_helm("rollback", "stepdown", 1)
        self.assert_up_to_date()
        self.assertEqual(len(self.plane.get("jobs", "-n", self.namespace)["items"]), 1)
        self.assert_drained()
        self.assert_no_loss(loads)

    def test_the_jobs_run_despite_anti_affinity_and_a_volume_that_the_upgrade_creates(self):
        apart = {"topologyKey": "kubernetes.io/hostname",
                 "labelSelector": {"matchLabels": {"app.kubernetes.io/name": "stepdown"}}}
        self.install(replicas=1, config={"default.replication.factor": 1, "min.insync.replicas": 1},
                     affinity={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}})
        self.upgrade(podLabels={"team": "streams"})
        typo = self.upgrade(check=False, roll={"automatic": False}, config=self.values["config"] | TYPO)
        self.assertIn("log.retention.hour", typo.stderr)
        self.upgrade(roll={"automatic": False}, extraVolumes=[{"name": "later", "configMap": {"name": "later"}}],
                     extraVolumeMounts=[{"name": "later", "mountPath": "/later"}],
                     sidecarConfig={"admin.token.file": "/later/token"})

    def test_an_upgrade_repairs_a_release_that_never_started(self):
        self.run_helm("install", "stepdown", self.chart, "-f",
                      self.values_file(self.values | {"extraEnv": FAILS_AT_RUN_TIME}))
        c.wait_for("the pods exist", lambda: len(self.brokers()) == 3, 60, 1)
        self.upgrade()
        self.assert_up_to_date()
        self.wait_brokers(3)


class Rendered(UpgradeCase):
    """`helm template` and `kubectl apply`."""

    def apply(self, outcome="complete", **values):
        """Returns the log of the roll, once it has ended."""
        self.values |= values | {"evictionGate": {"enabled": False}}
        job = self.apply_rendered(self.values)
        return self.wait_job(job, outcome) if job else ""

    def test_a_revert_to_the_revision_that_helm_has_rolled_repairs_a_pod(self):
        """Helm keeps that revision's finished Job, which `kubectl apply` would not run again."""
        self.install(config={}, evictionGate={"enabled": False})
        self.upgrade()
        self.apply(outcome="failed", config=TYPO)
        self.kubectl("delete", "pod", "stepdown-1")
        self.apply(config={})
        self.wait_brokers(3)

    def test_rendered_manifests_roll(self):
        self.apply()
        self.wait_brokers(3)
        loads = self.start_loads()
        for config in ({"num.partitions": 2}, {}):
            before = self.uids()
            self.apply(config=config)
            self.assertFalse(before & self.uids())
            self.assert_drained()
        self.assert_no_loss(loads)

    def test_reverting_a_typo_replaces_the_pod_that_it_broke(self):
        self.apply(config={})
        self.wait_brokers(3)
        self.assertIn("log.retention.hour", self.apply(config=TYPO, outcome="failed"))
        before = self.uids()
        self.kubectl("delete", "pod", "stepdown-1")
        self.apply(config={})
        self.wait_brokers(3)
        self.assertEqual(len(before & self.uids()), 2)

    def test_a_manual_roll_replaces_the_broken_pod_that_deleted_ones_wait_for(self):
        self.apply(roll={"automatic": False})
        self.wait_brokers(3)
        loads, before = self.start_loads(), self.uids()
        self.apply(config=TYPO)
        self.kubectl("delete", "pod", "-l", BROKERS, "--wait=false")
        c.wait_for("a new pod crashes", lambda: "log.retention.hour'" in str(self.brokers()), 200, 1)
        self.apply(config={})
        self.roll(self.namespace)
        self.wait_brokers(3, replacing=before)
        self.assertEqual([stop["verdict"] for stop in self.stops()], ["drained"] * 3)
        self.assert_no_loss(loads)

    def test_a_manual_roll_checks_the_configuration_first(self):
        self.apply(roll={"automatic": False})
        self.wait_brokers(3)
        before = self.uids()
        self.apply(config=TYPO)
        r = self.plane.run(MANIFESTS / "roll", self.namespace, env=self.env, check=False)
        self.assertEqual(r.returncode, 64, r.stdout + r.stderr)
        self.assertIn("log.retention.hour", r.stdout + r.stderr)
        self.assertEqual(self.uids(), before)

        self.signal("stepdown-1", "SIGKILL")
        c.wait_for("the container is back with its own settings", lambda: is_ready(pod := self.brokers()["stepdown-1"])
                   and pod["status"]["containerStatuses"][0]["restartCount"] == 1, 120, 1)


class Secrets(UpgradeCase):
    def test_a_terminating_pod_gets_a_changed_token(self):
        def curl(pod, *options):
            return self.kubectl("exec", pod, "-c", "broker", "--", "curl", "-s", *options).stdout

        self.put_secret("admin", {"token": "first"})
        self.install(admin={"secretName": "admin"})
        self.assertIn("upgrade with replicas=0 first", self.upgrade(check=False, admin={}).stderr)
        self.stepdown("topics", "create", "orders", "--partitions", 3, "--replication-factor", 3)
        self.stepdown("drain", "--wait")  # the other two must wait for the drain slot
        before = self.uids()
        self.kubectl("delete", "pod", "stepdown-1", "stepdown-2", "--wait=false")
        c.wait_for("both hooks wait", lambda: all(
            "drain-waiting" in self.kubectl("logs", f"stepdown-{i}", "-c", "sidecar").stdout for i in (1, 2)), 90, 1)
        self.put_secret("admin", {"token": "second"})
        c.wait_for("every broker rejects the previous token", lambda: all(
            "unauthorized" in curl(pod, "-X", "DELETE", "-H", "Authorization: Bearer first",
                                   "http://127.0.0.1:9644/v1/brokers/99/drain") for pod in self.brokers()), 120, 2)
        self.kubectl("delete", "pod", "stepdown-0", "--wait=false")
        self.wait_brokers(3, replacing=before)
        self.assert_drained()

    def test_the_pods_restore_the_credentials_that_a_replacement_has_removed(self):
        def in_use():
            return self.plane.get("secret", "stepdown-in-use", "-n", self.namespace).get("data")

        self.put_secret("users", {"broker": "one"})
        self.put_secret("digest", {"digest": "kafka:two"})
        self.put_secret("admin", {"token": "three"})
        self.install(sasl={"secretName": "users"}, admin={"secretName": "admin"},
                     zookeeper=self.values["zookeeper"] | {"secretName": "digest"})
        before = in_use()
        self.assertCountEqual(before, ["broker", "digest"])
        self.put_secret("users", {"broker": "ignored"})
        self.kubectl("patch", "secret", "stepdown-in-use", "-p", '{"data": null}')
        c.wait_for("the credentials are back", lambda: in_use() == before, 120, 1)


class Quotas(UpgradeCase):
    def test_a_pod_that_would_be_rejected_fails_the_roll_with_the_reason(self):
        self.install()
        before, larger = self.uids(), {"limits": {"memory": "1Gi"}, "requests": {"cpu": "10m", "memory": "64Mi"}}
        self.put("ResourceQuota", "team", spec={"hard": {"limits.memory": "2Gi"}})
        self.assertRegex(self.upgrade(check=False, resources=larger).stderr, "would not admit .* exceeded quota")
        self.assertEqual(self.uids(), before)
        self.assertRegex(self.upgrade(check=False, resources=larger, roll={"checkAdmission": False}).stderr,
                         "does not create the new pod: FailedCreate: .* exceeded quota")
        self.upgrade()
        self.wait_brokers(3)
        self.assertEqual(len(before & self.uids()), 2)


if __name__ == "__main__":
    unittest.main()
