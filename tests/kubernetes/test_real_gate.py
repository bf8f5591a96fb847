"""The stand-alone gate's chart on real Kubernetes, in front of real Apache Kafka under load."""

import contextlib
import http.client
import json
import os
import re
import signal
import ssl
import time
import unittest
import urllib.request
from base64 import b64decode
from pathlib import Path

import cluster as c
from certificates import Authority
from control_plane import why_not
from existing_unit import commands
from gate_case import GATE, WEBHOOK, GateCase
from kafka_pods import (
    NAMESPACE,
    Background,
    Bitnami,
    Strimzi,
    is_ready,
)
from stock_kafka import in_parallel

TIER = "monthly"


@unittest.skipIf(why_not(), why_not())
class StrimziPods(GateCase):
    shape_class, section = Strimzi, "Strimzi with TLS"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # What the operator makes of a Kafka and a KafkaUser.
        cls.shell(
            f"kubectl -n {NAMESPACE} create secret generic stepdown-gate --from-file=user.crt --from-file=user.key\n"
            f"kubectl -n {NAMESPACE} create secret generic my-cluster-cluster-ca-cert --from-file=ca.crt"
        )

    def test_all_pods_evicted_at_once_go_one_at_a_time(self):
        self.check_mapping()
        self.check_evicting_all()

    def test_after_helm_uninstall_they_all_go_together(self):
        self.assertEqual(self.evict_all_without_gate().most_down, 4)

    def test_of_a_deletion_and_an_eviction_only_one_wins(self):
        race = [(self.api.evict, "my-cluster-dual-0"), (self.api.delete, "my-cluster-data-11")]
        before = {pod: self.uids()[pod] for _, pod in race}
        with self.load():
            rejections = in_parallel(lambda entry: self.until_allowed(*entry), race)
            self.wait_replaced(before)
        self.assertIn("holds the drain slot", "".join(r.message for r in rejections[0] + rejections[1]))

    def is_cleared_in_a_dry_run(self, pod):
        response = self.api.evict(pod, "?dryRun=All")
        return response.ok and not response.warning

    def test_without_a_replica_only_kafkas_ready_pods_are_held_until_the_protection_is_lifted(self):
        pod, broken = "my-cluster-dual-0", "my-cluster-data-11"
        self.kubectl("run", "database-0", "--image=localhost/pause:1")
        self.upgrade("mode=enforce", replicas=0)
        self.assertEqual((self.api.evict(pod).status, self.api.delete(pod).status), (500, 500))
        self.assertTrue(self.api.evict("database-0").ok)
        with self.broken(broken):
            self.kubectl("delete", "pod", broken, "--dry-run=server")
        self.plane.kubectl("delete", "validatingwebhookconfiguration", WEBHOOK)
        c.wait_for("the protection is lifted", lambda: self.is_cleared_in_a_dry_run(pod))
        self.upgrade("mode=enforce")

    def test_a_pod_that_the_pattern_misses_is_reported_and_still_checked(self):
        self.force_upgrade("podPattern=my-cluster-(dual|quorum)-[0-9]+")
        self.assertIn("my-cluster-data-11 does not match", self.failures()["failure_policy"])
        with self.broken("my-cluster-dual-0"):
            self.assertEqual(self.api.evict("my-cluster-data-11").status, 429)

    def test_the_doctor_warns_of_a_gate_that_fails_open(self):
        self.upgrade("failurePolicy=Ignore")
        webhooks = self.plane.get("validatingwebhookconfiguration", WEBHOOK)["webhooks"]
        self.assertEqual({w["failurePolicy"] for w in webhooks}, {"Ignore"})
        self.assertRegex(self.doctor().stdout, "warning +failure_policy")

    def test_applying_the_rendered_chart_again_changes_nothing(self):
        self.shell(f"helm get values stepdown-gate -n {NAMESPACE} -o yaml >values.yaml")
        self.uninstall()
        prepare, apply = commands("With helm template")
        self.shell(prepare + apply)
        self.addCleanup(self.shell, apply.replace("kubectl apply", "kubectl delete"))
        self.wait_gate()
        gates = set(self.api.pods(GATE))
        with Background(lambda: self.assertIn("probe has reached", self.probe().message)):
            self.shell(apply * 2)
            self.check_mapping()
        self.assertEqual(set(self.api.pods(GATE)), gates)

    def test_a_ca_that_is_added_under_any_name_is_trusted_without_a_restart(self):
        def publish(files):
            self.shell(
                f"kubectl -n {NAMESPACE} create secret generic my-cluster-cluster-ca-cert --from-file={files} "
                "--dry-run=client -o json | kubectl replace -f -"
            )

        self.addCleanup(publish, "ca.crt")
        successor = f"ca.crt={Authority(self.dir, 'successor').cert}"
        publish(successor)
        self.force_upgrade("podLabels.restarted=once")
        self.assertIn("credentials", self.failures())
        publish(f"{successor},ca-2026-01-01T00-00-00Z.crt=ca.crt")
        c.wait_for("the gate trusts the brokers", lambda: self.is_cleared_in_a_dry_run("my-cluster-dual-0"), 180, 1)

    def post(self, gate, body, token=None, length=None):
        """A request that bypasses the API server."""
        secret = self.plane.get("secret", "stepdown-gate-webhook", "-n", NAMESPACE)["data"]
        context = ssl.create_default_context(cadata=b64decode(secret["ca.crt"]).decode())
        context.check_hostname = False
        link = http.client.HTTPSConnection(
            self.api.pods(GATE)[gate]["status"]["podIP"], 9443, timeout=60, context=context
        )
        with contextlib.closing(link):
            link.request(
                "POST",
                "/v1/admissions" + (f"/{b64decode(secret['token']).decode()}" if token is None else token),
                body,
                {"Content-Length": length or len(body)},
            )
            response = link.getresponse()
            return response.status, json.load(response)

    @staticmethod
    def review(pod, padding=0):
        request = {
            "uid": "r",
            "resource": {"resource": "pods"},
            "subResource": "eviction",
            "operation": "CREATE",
            "name": pod,
            "namespace": NAMESPACE,
            "object": {"padding": "x" * padding},
        }
        return json.dumps({"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "request": request})

    def clear_stop(self, gate, pod):
        """The gate gives its verdict, but the API server does not learn of it."""
        c.wait_for("the stop is cleared", lambda: self.post(gate, self.review(pod))[1]["response"]["allowed"], 60, 1)

    def test_only_the_api_server_and_valid_reviews_start_a_drain(self):
        gate, review = min(self.api.pods(GATE)), self.review("my-cluster-dual-0")
        for token in ("", "/", "/" + "a" * 40):
            self.assertEqual(self.post(gate, review, token)[0], 401)
        for body in ("", "[", "{}", review[:-9], review.replace("my-cluster", "x" * 300)):
            self.assertEqual(self.post(gate, body)[0], 400)
        self.assertEqual(self.post(gate, "", length=300000)[0], 413)
        self.assertEqual(self.post(gate, "", "/wrong", length=70000)[0], 413)
        self.assertTrue(self.post(gate, self.review("other", 200000))[1]["response"]["allowed"])
        self.assertTrue(self.api.evict("my-cluster-dual-0", "?dryRun=All").ok)
        self.assertEqual(self.overview()["slot_holders"], [])

    def test_the_gate_is_restricted_and_reports_a_slot_that_an_operator_can_release(self):
        label = "pod-security.kubernetes.io/enforce=restricted"
        violations = self.kubectl("label", "--dry-run=server", "namespace", NAMESPACE, label).stderr
        self.assertRegex(violations, r"my-cluster-data-11 \(and 3 other pods\)")
        self.assertNotIn("stepdown-gate", violations)
        gate = min(self.api.pods(GATE))
        self.clear_stop(gate, "my-cluster-data-11")
        address = f"http://{self.api.pods(GATE)[gate]['status']['podIP']}:9645"
        token = self.kubectl("-n", NAMESPACE, "get", "secret", "stepdown-gate-webhook", "-o",
                             "go-template={{ base64decode .data.token }}").stdout

        def read(path):
            request = urllib.request.Request(f"{address}/{path}", headers={"Authorization": f"Bearer {token}"})
            with self.api.opener.open(request, timeout=60) as response:
                return response.read().decode()

        for path, text in (
            ("", "<title>"),
            ("v1/cluster", "eviction of pod my-cluster-data-11"),
            ("metrics", 'stepdown_gate_decisions_total{outcome="cleared"} 1'),
        ):
            # The gate serves a cluster document for two seconds before it reads the next.
            c.wait_for(f"/{path} shows {text}", lambda path=path, text=text: text in read(path), 30, 0.5)
        self.kubectl("exec", gate, "--", "stepdown", "drain", "--undo", "--broker", 11)
        self.assertEqual(self.overview()["slot_holders"], [])

    def test_a_decision_outlives_its_replica_and_a_restart_that_no_replica_saw(self):
        self.upgrade("failurePolicy=Fail,config.gate\\.lease=10min")
        gate, first, second = min(self.api.pods(GATE)), "my-cluster-dual-2", "my-cluster-dual-0"
        before = self.uids()
        with self.load():
            self.clear_stop(gate, first)
            os.kill(self.gate_pids()[gate], signal.SIGKILL)
            rejection = c.wait_for(
                "a replica responds", lambda: (r := self.api.evict(second)).status != 500 and r, 60, 0.5
            )
            self.assertIn("node 2 holds the drain slot", rejection.message)
            self.wait_gate()
            # The gate neither sees the node down nor is asked, because the API server applies the override itself.
            pids = self.gate_pids().values()
            self.kubectl("annotate", "pod", first, "stepdown/allow-stop=true")
            self.upgrade("failurePolicy=Fail", replicas=0)
            self.assertFalse([pid for pid in pids if Path(f"/proc/{pid}").exists()])
            self.assertEqual((self.api.evict(second).status, self.api.delete(second).status), (500, 500))
            self.assertTrue(self.api.delete(first).ok)
            c.wait_for(
                "its replacement is ready",
                lambda: self.uids().get(first) != before[first] and (p := self.pods().get(first)) and is_ready(p),
                300,
                1,
            )
            self.upgrade("failurePolicy=Fail")
            self.wait_idle()
        (drain, *_) = json.loads(self.stepdown("drains", "--json").stdout)["drains"]
        self.assertEqual((drain["broker"], drain["verdict"], self.uids()[second]), (2, "cleared", before[second]))

    def test_a_replica_that_dies_during_a_request_follows_the_failure_policy(self):
        pod = "my-cluster-quorum-5"
        before = {pod: self.uids()[pod]}
        for policy, status in (("Fail", 500), ("Ignore", 201)):
            self.upgrade(f"failurePolicy={policy}")
            pids = self.gate_pids().values()

            def kill(_, pids=pids):
                c.wait_for("a request waits", lambda: any(map(has_unread_request, pids)), 30)
                for pid in pids:
                    os.kill(pid, signal.SIGKILL)

            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            response, _ = in_parallel(lambda work: work(pod), [self.api.evict, kill])
            self.assertEqual(response.status, status, response.message)
        self.wait_replaced(before)

    def test_the_doctor_and_the_rejection_name_each_fault(self):
        pod = "my-cluster-dual-0"
        self.kubectl("patch", "role", "stepdown-gate", "--type=json", "-p", '[{"op": "remove", "path": "/rules/0"}]')
        self.assertIn("is forbidden", self.failures()["pods"])
        self.assertIn("is forbidden", self.api.evict(pod).message)
        self.uninstall()
        self.setUp()
        self.force_upgrade("cluster=my-cluster,selector.matchLabels.app=other,podPattern=my-cluster-.+-[0-9]+")
        self.assertEqual(self.failures(), {"pods": "no running pod matches app=other"})
        self.plane.kubectl("delete", "validatingwebhookconfiguration", WEBHOOK)
        self.assertEqual(self.failures()["webhook"], "a test eviction did not reach the gate")
        self.uninstall()
        self.setUp()
        cert, key = self.authority.issue("stranger")
        self.kubectl(
            "create", "secret", "generic", "stranger", f"--from-file=user.crt={cert}", f"--from-file=user.key={key}"
        )
        self.force_upgrade("kafka.strimziUser=stranger")
        self.assertIn("ACL", self.failures()["rights"])
        self.assertRegex(self.api.evict(pod).message, "cannot be checked.*ACL")
        self.force_upgrade("kafka.strimziUser=,failurePolicy=Fail,config.no\\.controller\\.budget=1s")
        self.assertIn("credentials", self.failures())
        self.assertEqual([self.api.evict(pod).status for _ in range(2)], [429, 429])
        print(self.doctor().stdout, self.api.evict(pod).message)
        before = {pod: self.uids()[pod]}
        self.force_upgrade("failurePolicy=Ignore")
        self.until_allowed(self.api.evict, pod)
        c.wait_for("an Event reports it", lambda: "gate.failure.policy" in "".join(self.events("StopUnchecked")))
        self.wait_replaced(before)


def has_unread_request(pid):
    """Whether a connection to the process's port 9443 holds bytes."""
    rows = [
        line.split() for name in ("tcp", "tcp6") for line in Path(f"/proc/{pid}/net/{name}").read_text().splitlines()
    ]
    return any(row[1].endswith(f":{9443:04X}") and row[3] == "01" and int(row[4].split(":")[1], 16) for row in rows)


@unittest.skipIf(why_not(), why_not())
class BitnamiPods(GateCase):
    shape_class, section = Bitnami, "Other clusters"

    def test_all_pods_evicted_at_once_go_one_at_a_time(self):
        self.check_mapping()
        self.check_evicting_all()

    def test_the_budgets_alone_let_partitions_fall_below_min_isr(self):
        self.assertEqual(self.evict_all_without_gate().smallest_isr, 1)

    def test_a_healthy_eviction_passes_at_the_first_attempt(self):
        for pod in ("events-kafka-broker-0", "events-kafka-controller-1"):
            c.wait_for(
                "the budgets are whole",
                lambda: all(b["status"]["disruptionsAllowed"] for b in self.plane.get("pdb", "-n", NAMESPACE)["items"]),
            )
            before, began = {pod: self.uids()[pod]}, time.monotonic()
            response = self.api.evict(pod)
            print(f"{pod}: admitted in {time.monotonic() - began:.2f} s")
            self.assertTrue(response.ok, response.message)
            self.wait_replaced(before)

    def test_a_rolling_update_waits_for_a_broker_that_is_down(self):
        before, down = self.uids(), "events-kafka-broker-0"
        with self.load():
            with self.broken(down):
                self.kubectl("rollout", "restart", "statefulset/events-kafka-controller")
                c.wait_for(
                    "the update is rejected",
                    lambda: [
                        m
                        for m in self.events("StopRejected")
                        if re.match("deletion: without node 2, .* broker 100 is offline", m)
                    ],
                    120,
                    1,
                )
                self.assertEqual(self.uids() | {down: before[down]}, before)
                self.assertTrue(self.api.delete(down).ok)  # a repair
            self.wait_replaced(before)

    def test_a_node_that_starts_in_a_terminating_pod_does_not_make_a_stop_safe(self):
        doomed, other = "events-kafka-broker-0", "events-kafka-controller-0"
        with self.broken(doomed):
            before = {doomed: self.uids()[doomed]}
            signalled = self.shape.data / doomed / "signalled"
            signalled.unlink(missing_ok=True)
            self.kubectl("delete", "pod", doomed, "--wait=false", "--grace-period=600")
            c.wait_for("the start script has swallowed SIGTERM", signalled.exists)
        c.wait_for("Kafka calls the stop safe", lambda: self.stepdown("check", 0, check=False).returncode == 0, 300, 1)
        response = self.api.delete(other)
        self.kubectl("exec", doomed, "--", "/bin/sh", "-c", "kill 1")  # the kubelet does not shorten its wait
        self.assertIn(f"pod {doomed} is terminating", response.message)
        self.wait_replaced(before)

    def test_a_node_taint_marks_its_brokers_as_leaving(self):
        def leaving():
            return {d["broker"] for d in self.overview().get("demotions", ()) if d["leaving"]}

        self.stepdown("acls", "add", "--principal", "User:CN=stepdown-gate", "--operation", "Alter", "--cluster")
        self.upgrade("leavingTaints={example.com/spot}")
        self.plane.kubectl("taint", "nodes", "--all", "example.com/spot:PreferNoSchedule")
        c.wait_for("every broker is leaving", lambda: leaving() == {0, 1, 2, 100}, 120, 1)
        self.plane.kubectl("taint", "nodes", "--all", "example.com/spot-")
        c.wait_for("the notices are withdrawn", lambda: self.overview().get("demotions") == [], 120, 1)

    def test_a_wrong_offset_is_a_conflict_and_warn_mode_only_reports(self):
        pod = "events-kafka-broker-0"
        self.force_upgrade("nodeId.names=*=0")
        self.assertIn("node 100 by its host, but node 0 by its name", self.failures()["mapping"])
        self.assertIn("node 100 by its host, but node 0 by its name", self.api.evict(pod).message)
        self.upgrade("nodeId.names=,mode=warn")
        self.assertEqual(list(self.failures()), ["mode"])
        before = self.uids()
        with self.broken(pod):
            response = self.api.delete("events-kafka-controller-0")
            self.assertTrue(response.ok)
            self.assertRegex(response.warning, "Stepdown would reject this: node 0 cannot stop yet: .*min.insync")
        self.wait_replaced({name: before[name] for name in (pod, "events-kafka-controller-0")})
        self.assertTrue(self.events("StopWouldBeRejected"))

    def test_z_scaling_to_zero_and_deleting_the_namespace_are_not_blocked(self):
        self.upgrade("failurePolicy=Fail")
        self._cleanups.clear()
        self.kubectl("scale", "statefulset/events-kafka-controller", "--replicas=0")
        c.wait_for("one pod is left", lambda: list(self.pods()) == ["events-kafka-broker-0"], 180, 1)
        self.upgrade("failurePolicy=Fail", replicas=0)
        self.plane.kubectl("delete", "namespace", NAMESPACE, "--wait=false")
        c.wait_for("the namespace is deleted", lambda: not self.plane.get("namespace", NAMESPACE), 300, 1)


if __name__ == "__main__":
    unittest.main()
