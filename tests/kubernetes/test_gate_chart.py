"""The stand-alone gate's chart: its presets, its settings as the program reads them, and bad values."""

import base64
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

import cluster as c
import rendering
from certificates import Authority
from kubelet_runner import find

CHART = c.ROOT / "manifests" / "helm" / "stepdown-gate"
LEAST = {"image": "stepdown", "preset": "strimzi", "cluster": "c", "kafka": {"bootstrap": "kafka:9092"}}

EVERYTHING = {
    "monitoring": {"enabled": True},
    "leavingTaints": ["a"],
    "networkPolicy": {"enabled": True, "webhookFrom": [{"ipBlock": {"cidr": "10.0.0.0/28"}}]},
    "podDisruptionBudget": {"minAvailable": 1},
    "hostNetwork": True,
    "podAnnotations": {"team": "events"},
    "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}},
    "topologySpreadConstraints": [{"maxSkew": 2}],
}


def template(values, *options):
    command = ["helm", "template", "g", CHART, "--namespace", "prod", "--values", "-", *options]
    return subprocess.run(command, input=json.dumps(LEAST | values), capture_output=True, text=True, check=False)


@unittest.skipUnless(shutil.which("helm"), "helm is not on PATH: run tests/support/setup kubernetes")
class Chart(unittest.TestCase):
    def render(self, *options, **values):
        r = template(values, *options)
        self.assertEqual(r.returncode, 0, r.stderr)
        documents = [d for d in yaml.safe_load_all(r.stdout) if d]
        annotations = find(documents, "Deployment", "g")["spec"]["template"]["metadata"]["annotations"]
        self.files = {k.removeprefix("stepdown/"): v for k, v in annotations.items() if k.startswith("stepdown/")}
        self.config = yaml.safe_load(self.files["sidecar.yaml"])
        self.webhooks = find(documents, "ValidatingWebhookConfiguration", "g.prod")["webhooks"]
        self.secret = {
            k: base64.b64decode(v).decode() for k, v in find(documents, "Secret", "g-webhook")["data"].items()
        }
        return documents

    def check_config(self, extra=None):
        """Runs the program's own check on the files that a pod would see."""
        with tempfile.TemporaryDirectory() as name:
            root = Path(name)
            authority = Authority(root)
            cert, key = authority.issue("user")
            files = (
                self.files
                | {f"webhook/{k}": v for k, v in self.secret.items()}
                | {
                    "user.crt": cert.read_text(),
                    "user.key": key.read_text(),
                    "cluster-ca.crt": authority.cert.read_text(),
                    "sasl.jaas.config": 'org.apache.kafka.common.security.scram.ScramLoginModule required username="u" '
                    'password="p";',
                }
            )
            (root / "webhook").mkdir()
            for path, text in files.items():
                (root / path).write_text(re.sub("/etc/(stepdown|kafka-client|kafka-ca)", name, text))
            command = [c.find_build() / "sidecar/stepdown-sidecar", "--check-config", "--config", root / "sidecar.yaml"]
            r = subprocess.run(
                command + (["--set", extra] if extra else []), capture_output=True, text=True, check=False
            )
            return r.stdout + r.stderr

    def test_only_leaving_taints_give_the_right_to_read_nodes(self):
        self.assertNotIn("ClusterRole", [d["kind"] for d in self.render()])
        documents = self.render(leavingTaints=["a.example/spot", "b"])
        self.assertEqual(find(documents, "ClusterRole", "g.prod")["rules"][0]["resources"], ["nodes"])
        self.assertEqual(self.config["gate.leaving.taints"], "a.example/spot,b")
        self.assertNotIn("gate.leaving.taints", self.check_config())
        self.assertIn("leave out values and effects", self.check_config("gate.leaving.taints=a:NoSchedule"))

    def test_the_exits_can_be_limited(self):
        self.render(waitExits="dead")
        self.assertEqual(self.config["wait.exits"], "dead")
        self.assertNotIn("wait.exits", self.check_config())

    def test_each_preset_selects_its_pods_and_gives_a_valid_configuration(self):
        for preset, selector, label, names in (
            ("strimzi", "strimzi.io/cluster=c,strimzi.io/kind=Kafka,strimzi.io/name=c-kafka", "", "*=0"),
            (
                "bitnami",
                "app.kubernetes.io/instance=c,app.kubernetes.io/part-of=kafka,"
                "app.kubernetes.io/component in (broker,controller-eligible)",
                "",
                "broker=100,controller=0",
            ),
            ("confluent", "app in (c,kraftcontroller),type in (kafka,kraftcontroller)", "", "kraftcontroller=9990,c=0"),
            ("koperator", "app=kafka,kafka_cr=c", "brokerId", ""),
        ):
            with self.subTest(preset):
                self.render(preset=preset)
                self.assertEqual(
                    [self.config[f"gate.{k}"] for k in ("selector", "id.label", "id.names")], [selector, label, names]
                )
                self.assertEqual(self.check_config(), "configuration is valid\n")

    def test_a_selector_replaces_the_presets_for_the_gate_and_for_deletions(self):
        selector = {
            "matchExpressions": [
                {"key": "a", "operator": "Exists"},
                {"key": "b", "operator": "DoesNotExist"},
                {"key": "c", "operator": "NotIn", "values": ["x", "y"]},
            ]
        }
        self.render(selector=selector, podPattern="k-[0-9]+", nodeId={"names": ""})
        self.assertEqual((self.config["gate.selector"], self.config["gate.id.names"]), ("a,!b,c notin (x,y)", ""))
        self.assertEqual([w.get("objectSelector") for w in self.webhooks], [None, None, selector, selector])

    def test_a_strimzi_user_needs_no_client_properties(self):
        for authentication in ("tls", "scram-sha-512"):
            self.render(kafka=LEAST["kafka"] | {"strimziUser": "u", "strimziAuthentication": authentication})
            self.assertIn("SSL", self.files["client.properties"])
            self.assertEqual(self.check_config(), "configuration is valid\n")

    def test_the_api_server_proves_itself_by_token_or_certificate(self):
        self.render()
        self.assertEqual(self.webhooks[0]["clientConfig"]["service"]["path"], f"/v1/admissions/{self.secret['token']}")
        self.assertIn("must authenticate the API server", self.check_config("gate.token.file="))
        self.render(webhook={"clientCA": self.secret["ca.crt"]})
        self.assertEqual(self.webhooks[0]["clientConfig"]["service"]["path"], "/v1/admissions")
        self.assertNotIn("gate.token.file", self.config)
        self.assertEqual(self.check_config(), "configuration is valid\n")

    def test_a_gate_that_only_warns_never_fails_a_request(self):
        for mode, policies in (("enforce", ["Fail", "Ignore"]), ("warn", ["Ignore"])):
            self.render(mode=mode, failurePolicy="Fail", deletions=True)
            self.assertEqual([w["failurePolicy"] for w in self.webhooks], policies * 2)

    def test_it_fails_closed_for_the_names_of_kafkas_pods(self):
        for values, names in (
            ({"preset": "strimzi"}, ["c-kafka-0", "c-pool-a-1000"]),
            ({"preset": "bitnami"}, ["c-kafka-broker-0", "c-controller-12"]),
            ({"preset": "confluent"}, ["c-3", "kraftcontroller-0"]),
            ({"preset": "confluent", "kraftController": "quorum"}, ["c-3", "quorum-0"]),
            ({"preset": "koperator"}, ["c-0-x7k2p", "c-controller-3-x7k2p"]),
            ({"podPattern": "a|b"}, ["a", "b"]),
        ):
            self.render(**values)
            pattern, others = self.config["gate.pod.pattern"], ["db-0", "c-entity-operator-5d8f7c9b64-x7k2p", "ab"]
            self.assertEqual([name for name in names + others if re.search(pattern, name)], names)
            self.assertEqual([w["failurePolicy"] for w in self.webhooks], ["Fail", "Ignore"] * 2)
            closed, rest = (w["matchConditions"][-1]["expression"] for w in self.webhooks[:2])
            self.assertIn(pattern, closed)
            self.assertEqual(rest, f"!{closed}")

    def test_aks_is_asked_not_to_edit_the_webhooks(self):
        for own in ({}, {"cert-manager.io/inject-ca-from": "prod/g"}):
            found = find(self.render(webhook={"annotations": own}), "ValidatingWebhookConfiguration", "g.prod")
            self.assertEqual(found["metadata"]["annotations"], own | {"admissions.enforcer/disabled": "true"})

    def test_every_namespaced_object_names_its_namespace(self):
        for d in self.render(**EVERYTHING):
            cluster_wide = d["kind"].startswith(("Cluster", "Validating"))
            self.assertEqual(d["metadata"].get("namespace"), None if cluster_wide else "prod", d["kind"])

    def test_with_an_own_certificate_and_token_every_rendering_is_the_same(self):
        webhook = {"secretName": "mine", "caBundle": "PEM", "token": "a" * 40}
        self.assertEqual(self.render(webhook=webhook), self.render(webhook=webhook))

    def test_by_default_nothing_of_the_gate_blocks_a_drain(self):
        documents = self.render()
        self.assertNotIn("PodDisruptionBudget", [d["kind"] for d in documents])
        self.assertNotIn("emptyDir", json.dumps(documents))

    def test_the_platform_values_reach_the_gate_and_its_verification(self):
        documents = self.render(**EVERYTHING)
        deployment = find(documents, "Deployment", "g")["spec"]
        before, after = (d["spec"] for d in documents if d["kind"] == "Job")
        for pod in (deployment["template"], before["template"], after["template"]):
            self.assertEqual(pod["metadata"]["annotations"]["team"], "events")
            self.assertEqual((pod["spec"]["hostNetwork"], pod["spec"]["dnsPolicy"]), (True, "ClusterFirstWithHostNet"))
            self.assertEqual(pod["spec"]["affinity"], EVERYTHING["affinity"])
        self.assertEqual(deployment["template"]["spec"]["topologySpreadConstraints"], [{"maxSkew": 2}])
        self.assertEqual(deployment["strategy"]["rollingUpdate"]["maxSurge"], 0)
        self.assertEqual(find(documents, "PodDisruptionBudget", "g")["spec"]["minAvailable"], 1)
        webhook = find(documents, "NetworkPolicy", "g")["spec"]["ingress"][0]
        self.assertEqual(webhook, {"ports": [{"port": 9443}], "from": EVERYTHING["networkPolicy"]["webhookFrom"]})
        rules = find(documents, "PrometheusRule", "g")["spec"]["groups"][0]["rules"]
        self.assertEqual(['job="prod/g"' in rule["expr"] for rule in rules], [True] * 3)

    def test_a_required_anti_affinity_leaves_room_for_the_verification_and_for_an_upgrade(self):
        required = "requiredDuringSchedulingIgnoredDuringExecution"
        selector = {"matchLabels": {"app.kubernetes.io/name": "stepdown-gate"}}
        affinity = {"podAntiAffinity": {required: [{"topologyKey": "zone", "labelSelector": selector}]}}
        for replicas, surge in ((2, 0), (1, 1)):
            deployment = find(self.render(affinity=affinity, replicas=replicas), "Deployment", "g")["spec"]
            (term,) = deployment["template"]["spec"]["affinity"]["podAntiAffinity"][required]
            no_job = {"key": "stepdown/verifies", "operator": "DoesNotExist"}
            self.assertEqual(term["labelSelector"], selector | {"matchExpressions": [no_job]})
            self.assertEqual(deployment["strategy"]["rollingUpdate"]["maxSurge"], surge)

    def test_an_upgrade_is_verified_first_unless_it_only_warns(self):
        def hooks(**values):
            jobs = (d for d in self.render(**values) if d["kind"] == "Job")
            return {hook for job in jobs for hook in job["metadata"]["annotations"]["helm.sh/hook"].split(",")}

        self.assertEqual(hooks(), {"pre-upgrade", "post-install", "post-upgrade", "test"})
        self.assertEqual(hooks(mode="warn"), {"test"})

    def test_an_upgrade_renders_what_an_installation_does(self):
        """test_real_gate_release.py compares both with a cluster's."""
        self.assertEqual(*(rendering.objects(template(EVERYTHING, *options).stdout)
                           for options in ((), ("--is-upgrade",))))

    def test_it_checks_deletions_and_fails_closed_unless_told_otherwise(self):
        for values, checked in (({}, True), ({"deletions": None, "failurePolicy": ""}, True),
                                ({"deletions": False}, False)):
            self.render(**values)
            self.assertEqual((self.config["gate.deletions"], len(self.webhooks)), (checked, 4 if checked else 2))
            self.assertEqual((self.config["gate.failure.policy"], self.webhooks[0]["failurePolicy"]), ("fail", "Fail"))

    def test_only_a_gate_that_fails_closed_needs_the_names_of_a_selectors_pods(self):
        selector = {"matchLabels": {"app": "kafka"}}
        self.assertIn("selector needs podPattern", template({"selector": selector}).stderr)
        for way_out in ({"mode": "warn"}, {"failurePolicy": "Ignore"}):
            self.render(selector=selector, **way_out)
            self.assertEqual(self.check_config(), "configuration is valid\n")

    def test_bad_values_and_settings_are_explained(self):
        for values, message in (
            ({"image": ""}, "set image"),
            ({"cluster": ""}, "set cluster"),
            ({"preset": ""}, "or selector"),
            ({"preset": "strimsi"}, "strimzi"),
            ({"kafka": {}}, "set kafka.bootstrap"),
            ({"podPattern": "("}, "missing closing )"),
            ({"deletion": True}, "deletion"),
            ({"preset": "bitnami", "kafka": {"bootstrap": "k:1", "strimziUser": "u"}}, "needs the strimzi preset"),
            ({"webhook": {"secretName": "mine"}}, "needs webhook.caBundle"),
        ):
            with self.subTest(values):
                self.assertIn(message, template(values).stderr)
        self.render()
        for setting, message in (
            ("gate.id.names=broker", "SUFFIX=OFFSET"),
            ("gate.namespace=", "gate.namespace"),
            ("gate.listener=", "needs gate.listener"),
            ("gate.statefulset=a/b", "exclude each other"),
            ("broker.kind=stepdown", "gate.selector applies only to Apache Kafka"),
        ):
            self.assertIn(message, self.check_config(setting))


if __name__ == "__main__":
    unittest.main()
