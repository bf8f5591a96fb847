"""The life of the gate's Helm release on real Kubernetes with one node, beside a fake of Kafka."""

import contextlib
import socket
import ssl
import sys
import unittest

import cluster as c
from certificates import Authority
from control_plane import NODE_ADDRESS
from gate_case import CHART, import_programs
from kafka_pods import Background, is_ready
from rendering import assert_same_as_template
from sites import SET, FakeSite, Idle, SiteCase

sys.path.append(str(c.ROOT / "tests/upgrade"))
import release

TIER = "monthly"


class ReleaseCase(SiteCase):
    nodes = 1

    def setUp(self):
        self.site = self.add_site(FakeSite)
        self.site.create()

    def upgrade(self, options, **keywords):
        return self.site.helm(f"upgrade stepdown-gate {CHART} --reuse-values {options}", **keywords)

    def webhooks(self):
        return self.plane.get("validatingwebhookconfiguration", f"stepdown-gate.{self.site.namespace}")["webhooks"]

    def policy(self):
        return {
            w["name"].split(".")[0]: w["failurePolicy"] for w in self.webhooks() if not w["name"].startswith("other")
        }

    def doctor(self):
        return self.site.kubectl("exec", "deployment/stepdown-gate", "--", "stepdown", "doctor", check=False).stdout

    def assert_same_as_template(self):
        assert_same_as_template(self, lambda *args: self.site.helm(" ".join(map(str, args))).stdout, "stepdown-gate",
                                CHART, self.site.dir)

    def stop_gate(self):
        self.site.kubectl("scale", "deployment/stepdown-gate", "--replicas=0")
        c.wait_for("the gate is down", lambda: not self.site.gates())


class Release(ReleaseCase):
    def setUp(self):
        super().setUp()
        self.site.install()

    def test_it_renders_the_same_whatever_is_installed(self):
        self.assert_same_as_template()
        self.upgrade("--no-hooks --set failurePolicy=Ignore,deletions=false")
        self.assertEqual(self.policy(), {"evictions": "Ignore"})
        self.assert_same_as_template()
        self.site.helm(f"upgrade stepdown-gate {CHART} --no-hooks {self.site.values()}")
        self.assertEqual(self.policy(), {"evictions": "Fail", "deletions": "Fail"})
        self.assert_same_as_template()

    def test_a_gate_that_is_down_blocks_neither_other_pods_nor_its_own_repair(self):
        self.add_pod("postgres-0", {})
        self.stop_gate()
        self.assertEqual((self.site.evict(f"{SET}-1").status, self.site.delete(1).status), (500, 500))
        self.assertTrue(self.site.evict("postgres-0").ok)
        self.site.kubectl("scale", "deployment/stepdown-gate", "--replicas=2")
        self.site.wait_gate()

    def test_wrong_values_fail_the_upgrade_and_change_nothing(self):
        self.assertEqual(self.policy(), {"evictions": "Fail", "deletions": "Fail"})
        before = self.webhooks(), {pod["metadata"]["uid"] for pod in self.site.gates()}
        for value, cause in (
            ("kafka.bootstrap=10.79.0.1:9", "failed credentials"),
            ("cluster=other", "no running pod"),
            ("selector.matchLabels.app=other,podPattern=other", "no running pod"),
        ):
            upgrade = self.upgrade(f"--wait --set {value}", check=False)
            self.assertNotEqual(upgrade.returncode, 0)
            self.assertIn(cause, self.site.kubectl("logs", "-l", "stepdown/verifies", "--tail=-1").stdout)
            self.assertEqual((self.webhooks(), {pod["metadata"]["uid"] for pod in self.site.gates()}), before)
            self.site.kubectl("delete", "jobs", "--all")
        self.upgrade("--wait --set podLabels.changed=once")
        self.site.helm("test stepdown-gate")

    def test_warn_mode_takes_effect_during_an_outage_without_a_new_replica(self):
        self.site.hold(0)
        self.site.held |= {1, 2}
        self.site.restart_gate()
        self.assertEqual(self.site.evict(f"{SET}-1").status, 429)
        self.plane.kubectl("cordon", "node-1")
        self.addCleanup(self.plane.kubectl, "uncordon", "node-1")
        self.upgrade("--set mode=warn")
        c.wait_for("the eviction passes", lambda: self.site.evict(f"{SET}-1").ok, 60, 1)

    def test_the_only_node_can_be_drained(self):
        self.site.kubectl("annotate", "pod", f"{SET}-1", f"{SET}-2", "stepdown/allow-stop=true")
        self.addCleanup(self.plane.kubectl, "uncordon", "node-1")
        self.plane.kubectl("drain", "node-1", "--timeout=300s")
        self.assertFalse([pod for pod in self.site.gates() if is_ready(pod)])

    def test_a_forced_deletion_passes_with_and_without_a_replica(self):
        self.site.hold(0)
        self.assertEqual(self.site.delete(1, "?gracePeriodSeconds=5").status, 429)
        self.assertIn("the deletion is forced", self.site.delete(1, "?gracePeriodSeconds=0").warning)
        self.stop_gate()
        self.assertEqual(self.site.delete(2).status, 500)
        person = ("--grace-period=29", "--as=system:admin", "--as-group=system:masters")
        self.assertIn("failed calling", self.site.kubectl("delete", "pod", f"{SET}-2", *person, check=False).stderr)
        platform = ("--as=system:serviceaccount:karpenter:karpenter", "--as-group=system:masters")
        self.site.kubectl("delete", "pod", f"{SET}-2", "--grace-period=29", "--wait=false", *platform)

    def add_pod(self, name, spec, labels=None):
        metadata = {"name": name, "labels": labels or {}}
        self.site.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": Idle().pod_spec(0) | spec})

    def broker_labels(self):
        return self.site.pods[0]["metadata"]["labels"] | {"app.kubernetes.io/component": "broker"}

    def test_a_gate_that_cannot_read_pods_blocks_neither_other_pods_nor_a_forced_deletion(self):
        self.add_pod("web", {})
        self.site.kubectl("patch", "role/stepdown-gate", "--type=json", '-p=[{"op": "remove", "path": "/rules/0"}]')
        c.wait_for("it has lost the right", lambda: "403" in self.site.evict(f"{SET}-1", "?dryRun=All").warning)
        self.assertEqual((self.site.evict(f"{SET}-1").status, self.site.delete(1).status), (429, 429))
        self.assertTrue(self.site.evict("web").ok)
        self.assertIn("the deletion is forced", self.site.delete(1, "?gracePeriodSeconds=0").warning)

    def test_a_failed_pod_that_has_been_replaced_does_not_fail_the_verification(self):
        failing = {"name": "kafka", "image": "localhost/idle:test", "command": ["/bin/sh", "-c", "exit 1"]}
        name = "events-old-controller-1"
        self.add_pod(name, {"restartPolicy": "Never", "containers": [failing]}, self.broker_labels())
        self.site.kubectl("wait", f"pod/{name}", "--for=jsonpath={.status.phase}=Failed", "--timeout=120s")
        self.site.helm("test stepdown-gate")

    def test_without_a_controller_a_serving_broker_goes_only_by_the_way_out(self):
        self.site.hang(1)
        self.site.hang(2)
        c.wait_for("the quorum is lost", lambda: not self.site.kafka.has_quorum())

        def is_blocked_for_long():
            self.assertEqual(self.site.evict(f"{SET}-0").status, 429)
            return self.site.seconds("stepdown_gate_stop_blocked_seconds") >= 90

        self.plane.kubectl("cordon", "node-1")
        self.addCleanup(self.plane.kubectl, "uncordon", "node-1")
        warning = c.wait_for("a hung voter goes", lambda: self.site.delete(2).warning, 300, 3)
        self.assertIn("waiting protects no client", warning)
        c.wait_for("the serving broker has waited", is_blocked_for_long, 300, 3)
        self.site.shell(self.site.evict(f"{SET}-0").message.partition("unchecked, run ")[2])
        self.assertTrue(self.site.evict(f"{SET}-0").ok)

    def serve_expired_certificate(self):
        """A TLS listener that only shakes hands. Returns its address and its CA."""
        authority = Authority(self.site.dir)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue("broker", days=-1, names=f"IP:{NODE_ADDRESS}"))
        listener = self.enterContext(socket.create_server((NODE_ADDRESS, 0)))
        listener.settimeout(1)

        def shake_hands():
            with contextlib.suppress(OSError), listener.accept()[0] as connection:
                connection.settimeout(10)
                context.wrap_socket(connection, server_side=True).close()

        self.enterContext(Background(shake_hands))
        return f"{NODE_ADDRESS}:{listener.getsockname()[1]}", authority.cert.read_text()

    def test_with_an_expired_certificate_a_pod_goes_only_by_the_way_out(self):
        address, ca = self.serve_expired_certificate()
        files = {"client.properties": "security.protocol=SSL\nssl.ca.location=/etc/kafka-client/ca.crt\n", "ca.crt": ca}
        self.site.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "tls"}, "stringData": files})
        self.upgrade(f"--no-hooks --set kafka.secretName=tls,kafka.bootstrap={address}")
        self.site.kubectl("rollout", "status", "deployment/stepdown-gate", "--timeout=300s")

        def advice():
            message = self.site.delete(2, "?dryRun=All").warning
            return "Kafka loads a renewed one only when it restarts" in message

        c.wait_for("only new replicas respond", lambda: len(self.site.gates()) == 2 and advice(), 300, 1)
        rejection = self.site.delete(2)
        self.assertEqual(rejection.status, 429)
        self.site.shell(rejection.message.partition("unchecked, run ")[2])
        self.assertTrue(self.site.delete(2).ok)

    def test_a_deletion_that_is_not_retried_is_reported_and_the_advice_works(self):
        self.site.hold(0)
        operator = ("--as=system:serviceaccount:operators:kafka", "--as-group=system:masters")
        rejection = self.site.kubectl("delete", "pod", f"{SET}-2", *operator, check=False).stderr
        self.assertIn("below min.insync.replicas", rejection)
        self.site.release(0)
        (advice,) = c.wait_for("an Event reports it", lambda: self.site.events("StopNotRetried"), 300, 1)
        self.assertGreater(self.site.seconds("stepdown_gate_stop_unretried_seconds"), 0)
        self.site.shell(advice.partition("; run ")[2])
        c.wait_for("the alert ends", lambda: self.site.seconds("stepdown_gate_stop_unretried_seconds") == 0, 120, 1)

    def test_the_way_out_of_a_rejection_works(self):
        self.site.hold(0)
        self.site.shell(self.site.evict(f"{SET}-1").message.partition("unchecked, run ")[2])
        self.assertIn("did not check", self.site.evict(f"{SET}-1").warning)

    def test_a_leftover_webhook_does_not_block_a_new_namespace_of_that_name(self):
        self.plane.kubectl("delete", "namespace", self.site.namespace, "--timeout=300s")
        self.site.create()
        self.assertEqual(self.policy(), {"evictions": "Fail", "deletions": "Fail"})
        self.assertTrue(self.site.evict(f"{SET}-1").ok and self.site.delete(2).ok)


class FromLastRelease(ReleaseCase):
    @classmethod
    def setUpClass(cls):
        try:
            build = release.build(release.LAST)
        except release.NoHistoryError as e:
            raise unittest.SkipTest(str(e)) from e
        super().setUpClass()
        import_programs(cls.plane, build, cls.dir / "old", "localhost/stepdown:old")
        cls.old_chart = build.parent / "manifests/helm/stepdown-gate"

    def assert_protects_with(self, image):
        self.site.kubectl("rollout", "status", "deployment/stepdown-gate", "--timeout=300s")
        self.site.wait_gate()
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in self.site.gates()}, {image})
        self.assertEqual(self.policy(), {"evictions": "Fail", "deletions": "Fail"})
        self.assertRegex(self.doctor(), "ok +scope")
        self.site.hold(0)
        self.assertEqual((self.site.evict(f"{SET}-1").status, self.site.delete(1).status), (429, 429))
        self.site.release(0)
        self.site.wait_healthy()

    def test_reused_values_upgrade_and_roll_back(self):
        self.site.install("--set image=localhost/stepdown:old", self.old_chart)
        self.upgrade("--wait --set image=localhost/stepdown:test")
        self.assert_protects_with("localhost/stepdown:test")
        self.site.helm("rollback stepdown-gate --wait")
        self.assert_protects_with("localhost/stepdown:old")


if __name__ == "__main__":
    unittest.main()
