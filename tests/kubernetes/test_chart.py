"""The Helm chart's output: equal to the kustomize overlays, valid for the API, and clear about bad values."""

import base64
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

import cluster as c
import rendering
from existing_unit import commands, first_block
from kubelet_runner import find, load_manifests
from rendering import OWN_GATE

CHART = c.ROOT / "manifests" / "helm" / "stepdown"
LIKE_OVERLAYS = {"image": "stepdown", "zookeeper": {"connect": "zookeeper:2181"}, "insecure": True}
ALERTS = (c.ROOT / "docs" / "monitoring" / "alerts.yaml").read_text(encoding="utf-8")
EVERYTHING = {
    "image": "stepdown",
    "zookeeper": {"image": "stepdown-zookeeper"},
    "tls": {"secretName": "tls"},
    "sasl": {"secretName": "users"},
    "admin": {"secretName": "admin"},
    "external": {"domain": "kafka.example"},
    "racks": {"nodeLabel": "rack"},
    "monitoring": {"enabled": True, "rules": ALERTS},
}


def template(values, namespace="default", *options):
    values = values | {"evictionGate": OWN_GATE | values.get("evictionGate", {})}
    command = ["helm", "template", "x", CHART, "--namespace", namespace, "--values", "-", *options]
    return subprocess.run(command, input=json.dumps(values), capture_output=True, text=True, check=False)


def comparable(documents):
    """Objects by kind and name, without what Helm and kustomize must do differently."""
    objects = {}
    for d in documents:
        kind, metadata = d["kind"], d["metadata"]
        # The overlays have manifests/roll.
        if "helm.sh/hook" in metadata.get("annotations", {}) or metadata["name"].startswith("stepdown-upgrade"):
            continue
        metadata.pop("namespace", None)
        if kind == "ConfigMap":
            objects["settings"] = {name: yaml.safe_load(text) for name, text in d["data"].items()}
            continue
        if kind == "StatefulSet":
            metadata.pop("annotations", None)
            pod = d["spec"]["template"]
            for name in ("broker.yaml", "sidecar.yaml"):
                if text := pod["metadata"]["annotations"].pop(f"stepdown/{name}", None):
                    objects.setdefault("settings", {})[name] = yaml.safe_load(text)
            # The base keeps a preference for the overlays that remove the requirement.
            pod["spec"]["affinity"]["podAntiAffinity"].pop("preferredDuringSchedulingIgnoredDuringExecution", None)
            # An overlay may have put a certificate for the pod's name on the admin listener.
            broker = pod["spec"]["containers"][0]
            broker["env"] = [e for e in broker["env"] if e["name"] not in ("POD_IP", "STEPDOWN_ADMIN_ADVERTISED")]
            # Kustomize cannot generate the gate's token.
            pod["spec"]["volumes"] = [v for v in pod["spec"]["volumes"] if v["name"] not in ("config", "gate-token")]
            # It has no container that watches the gate's Secret either.
            (sidecar,) = pod["spec"]["initContainers"] = [x for x in pod["spec"]["initContainers"]
                                                          if x["name"] != "secrets-watch"]
            for key in ("env", "volumeMounts"):
                sidecar[key] = [item for item in sidecar[key] if "/etc/stepdown-gate-token" not in str(item)]
        elif kind == "NetworkPolicy":  # no value accepts an open overlay, so it limits its clients instead
            for rule in d["spec"]["ingress"]:
                rule["ports"] = [port for port in rule["ports"] if port["port"] != 9092]
            d["spec"]["ingress"] = [rule for rule in d["spec"]["ingress"] if rule["ports"]]
        elif kind == "RoleBinding":
            d["subjects"][0].pop("namespace", None)
        elif kind == "ValidatingWebhookConfiguration":
            for hook in d["webhooks"]:
                hook["clientConfig"].pop("caBundle", None)
                service = hook["clientConfig"]["service"]
                service["path"] = "/".join(service["path"].split("/")[:3])
                hook["namespaceSelector"]["matchLabels"].pop("stepdown/eviction-gate", None)
        if kind != "Secret":  # manifests/gate-certificate creates it for the overlay
            objects[kind, metadata["name"]] = by_name(d)
    return objects


def by_name(value):
    """Kustomize patches reorder lists of named items."""
    if isinstance(value, dict):
        return {key: by_name(item) for key, item in value.items()}
    if isinstance(value, list):
        named = all(isinstance(item, dict) and "name" in item for item in value)
        return [by_name(item) for item in (sorted(value, key=lambda item: item["name"]) if named else value)]
    return value


@unittest.skipUnless(shutil.which("helm"), "helm is not on PATH: run tests/support/setup kubernetes")
class Chart(unittest.TestCase):
    maxDiff = None

    def render(self, values, namespace="default"):
        r = template(values, namespace)
        self.assertEqual(r.returncode, 0, r.stderr)
        return [d for d in yaml.safe_load_all(r.stdout) if d]

    def test_every_namespaced_object_names_its_namespace(self):
        for d in self.render(EVERYTHING, "prod"):
            cluster_wide = d["kind"].startswith(("Cluster", "Validating"))
            self.assertEqual(d["metadata"].get("namespace"), None if cluster_wide else "prod", d["kind"])

    def test_one_secret_implies_all_security_and_other_values_override_their_parts(self):
        def settings_and_secrets(**values):
            pod = self.pod({"security": {"secretName": "all"}, "tls": {}, "sasl": {}, "admin": {}, **values})
            return (yaml.safe_load(pod["metadata"]["annotations"]["stepdown/broker.yaml"]),
                    {v["name"]: v.get("secret") for v in pod["spec"]["volumes"]})

        settings, secrets = settings_and_secrets()
        self.assertEqual((settings["super.users"], settings["zookeeper.set.acl"]), ("User:broker;User:admin", True))
        self.assertEqual({secrets[name]["secretName"] for name in ("tls", "admin-token", "zookeeper-digest")}, {"all"})
        self.assertEqual([item["key"] for item in secrets["users"]["items"]], ["broker", "admin"])
        settings, secrets = settings_and_secrets(
            sasl={"secretName": "users"}, tls={"issuerRef": {"name": "ca"}},
            config={"super.users": "User:broker2", "zookeeper.set.acl": False})
        self.assertEqual((settings["super.users"], settings["zookeeper.set.acl"]), ("User:broker2;User:broker", False))
        self.assertEqual((secrets["users"], secrets["tls"]["secretName"]), ({"secretName": "users"}, "stepdown-tls"))

    def test_a_cluster_without_logins_needs_an_explicit_choice(self):
        tls, required = {"tls": {"secretName": "a"}}, {"ssl.client.auth": "required"}
        external = {"external": {"domain": "a.example", "insecure": True}}
        for values, is_accepted in (
            ({}, False),
            (tls, False),
            (external, False),
            ({"config": required}, False),
            (tls | {"config": {"ssl.client.auth": "requested"}}, False),
            (tls | {"config": required | {"listener.name.ssl.ssl.client.auth": "none"}}, False),
            (tls | external | {"config": {"listener.name.ssl.ssl.client.auth": "required"}}, False),
            (tls | {"config": {"listener.name.ssl.ssl.client.auth": "required"}}, True),
            (tls | external | {"config": required}, True),
            ({"sasl": {"secretName": "a"}}, True),
            ({"security": {"secretName": "a"}}, True),
            ({"insecure": True}, True),
        ):
            with self.subTest(values):
                r = template({"image": "x", "zookeeper": {"image": "z"}, "admin": {"secretName": "a"}} | values)
                self.assertEqual(r.returncode == 0, is_accepted, r.stderr)
                if not is_accepted:
                    self.assertRegex(r.stderr, "set security.secretName .* insecure=true")

    def test_the_root_of_a_shared_ensemble_stays_open(self):
        for connect, closes in (("zk:2181", False), ("zk:2181/", False), ("zk:2181/kafka", True), ("", True)):
            pod = self.pod({"security": {"secretName": "all"}, "zookeeper": {"connect": connect, "image": "zk"}})
            self.assertEqual("CLOSES_ZNODES" in str(pod["spec"]["initContainers"][1]["env"]), closes, connect)

    def templates(self, **values):
        """Of the brokers and of ZooKeeper."""
        documents = self.render(EVERYTHING | values)
        return [find(documents, "StatefulSet", name)["spec"]["template"] for name in ("stepdown", "stepdown-zookeeper")]

    def test_no_pod_depends_on_the_number_of_brokers(self):
        for choice in (None, "required", "preferred"):
            self.assertEqual(*(self.templates(antiAffinity=choice, replicas=replicas) for replicas in (3, 6)))

    def test_pods_share_a_node_only_on_request(self):
        def zookeeper(choice):
            return {"zookeeper": {"image": "z", "antiAffinity": choice}}

        for values, expected in (({}, [True, True]), ({"antiAffinity": None, "minNodes": None}, [True, True]),
                                 ({"antiAffinity": "preferred"}, [False, False]),
                                 (zookeeper("preferred"), [True, False]),
                                 ({"antiAffinity": "preferred"} | zookeeper("required"), [False, True])):
            self.assertEqual(["requiredDuringScheduling" in str(pod) for pod in self.templates(**values)], expected)

    def test_an_upgrade_renders_what_an_installation_does(self):
        """test_real_upgrades.py compares both with a cluster's."""
        self.assertEqual(*(rendering.objects(template(EVERYTHING, "prod", *options).stdout)
                           for options in ((), ("--is-upgrade",))))

    def test_the_manual_renders_the_same_objects_every_time(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "manifests").symlink_to(c.ROOT / "manifests")
        (directory / "values.yaml").write_text(first_block("kubernetes.md", "yaml"))
        script = 'kubectl() { [ "$*" != "apply -f -" ] || cat >rendered.yaml; }\n' + commands(
            "A secured cluster on Kubernetes")[1]
        env = os.environ | {"PATH": f"{c.find_build().resolve()}/sidecar/cli:{os.environ['PATH']}"}

        def render():
            subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=directory, env=env, check=True,
                           stdout=subprocess.DEVNULL)
            return (directory / "rendered.yaml").read_text()

        self.assertEqual(text := render(), render())
        self.assertIn(base64.b64encode((directory / "credentials/gate/ca.crt").read_bytes()).decode(), text)

    def test_the_budget_allows_concurrent_stops_only_behind_the_gate(self):
        for gate, budget in ((True, 3), (False, 1)):
            values = {"config": {"drain.slot.max.unavailable": 3}, "evictionGate": {"enabled": gate}}
            documents = self.render(LIKE_OVERLAYS | values)
            self.assertEqual(find(documents, "PodDisruptionBudget", "stepdown")["spec"]["maxUnavailable"], budget)

    def test_the_gate_has_a_token_even_in_an_open_cluster(self):
        token = "a" * 24
        documents = self.render(LIKE_OVERLAYS | {"evictionGate": {"token": token}})
        hooks = next(d for d in documents if d["kind"] == "ValidatingWebhookConfiguration")["webhooks"]
        self.assertEqual({hook["clientConfig"]["service"]["path"] for hook in hooks}, {f"/v1/evictions/{token}"})
        self.assertEqual(find(documents, "Secret", "stepdown-gate-token")["data"], {"token": "YWFh" * 8})
        self.assertIn("STEPDOWN_SIDECAR_GATE_TOKEN_FILE", json.dumps(find(documents, "StatefulSet", "stepdown")))

    def test_with_an_admin_token_the_scraper_has_it_too(self):
        documents = self.render(LIKE_OVERLAYS | {"security": {"secretName": "s"}, "monitoring": {"enabled": True}})
        admin, _ = find(documents, "PodMonitor", "stepdown")["spec"]["podMetricsEndpoints"]
        self.assertEqual(admin["authorization"], {"credentials": {"name": "s", "key": "token"}})

    def test_every_container_that_checks_the_gate_has_its_token(self):
        cases = ({"security": {"secretName": "s"}}, 4), ({}, 3)
        for values, count in cases:
            pods = [d["spec"]["template"]["spec"] for d in self.render(LIKE_OVERLAYS | values)
                    if d["kind"] in ("Job", "StatefulSet")]
            readers = [str(x) for pod in pods for x in pod["containers"] + pod.get("initContainers", [])
                       if "GATE_LISTENER" in str(x)]
            self.assertEqual([text.count("/etc/stepdown-gate-token") for text in readers], [2] * count)
            self.assertTrue(all("stepdown-gate-token" in str(pod["volumes"]) for pod in pods))

    def test_leaving_taints_give_the_right_to_read_pods_and_nodes(self):
        documents = self.render(LIKE_OVERLAYS | {"evictionGate": {"leavingTaints": ["a", "b"]}})
        rules = [rule for d in documents if d["metadata"]["name"] in ("stepdown", "stepdown-racks-default")
                 for rule in d.get("rules", ())]
        self.assertCountEqual([resource for rule in rules for resource in rule["resources"]],
                              ["statefulsets", "namespaces", "events", "pods", "nodes"])
        self.assertIn('"STEPDOWN_SIDECAR_GATE_LEAVING_TAINTS", "value": "a,b"', json.dumps(documents))

    def test_it_matches_the_overlays(self):
        for overlay, values in (
            ("eviction-gate", {}),
            ("native", {"events": False, "evictionGate": {"enabled": False}}),
        ):
            with self.subTest(overlay):
                expected = comparable(load_manifests(c.ROOT / "manifests" / "rendered" / f"{overlay}.yaml"))
                actual = comparable(self.render({**LIKE_OVERLAYS, **values}))
                self.assertEqual(set(actual), set(expected))
                for key in expected:
                    self.assertEqual(actual[key], expected[key], key)

    def test_two_namespaces_share_no_cluster_wide_name(self):
        kinds = {"ClusterRole", "ClusterRoleBinding", "ValidatingWebhookConfiguration"}
        a, b = (
            {(d["kind"], d["metadata"]["name"]) for d in self.render(EVERYTHING, n) if d["kind"] in kinds} for n in "ab"
        )
        self.assertEqual(({kind for kind, _ in a}, a & b), (kinds, set()))

    def test_the_monitor_names_ports_that_exist_and_the_rules_are_unchanged(self):
        documents = self.render(EVERYTHING)
        pod = find(documents, "StatefulSet", "stepdown")["spec"]["template"]["spec"]
        ports = {p["name"] for x in pod["containers"] + pod["initContainers"] for p in x.get("ports", ())}
        self.assertLess(
            {e["port"] for e in find(documents, "PodMonitor", "stepdown")["spec"]["podMetricsEndpoints"]}, ports
        )
        self.assertEqual(find(documents, "PrometheusRule", "stepdown")["spec"], yaml.safe_load(ALERTS))

    def test_large_numbers_stay_integers(self):
        pod = self.pod({"config": {"log.retention.bytes": 107374182400}})
        self.assertIn("log.retention.bytes: 107374182400\n", pod["metadata"]["annotations"]["stepdown/broker.yaml"])

    def test_the_network_policy_allows_the_ports_of_an_existing_ensemble(self):
        documents = self.render({**LIKE_OVERLAYS, "zookeeper": {"connect": "a:2281,[::1]:2282/kafka"}})
        ports = {p["port"] for p in find(documents, "NetworkPolicy", "stepdown")["spec"]["egress"][0]["ports"]}
        self.assertEqual(ports, {53, 5353, 2281, 2282, 9092, 9644})

    def test_further_egress_rules_are_appended(self):
        rule = {"ports": [{"port": 7443}]}
        documents = self.render({**LIKE_OVERLAYS, "networkPolicy": {"extraEgress": [rule]}})
        self.assertEqual(find(documents, "NetworkPolicy", "stepdown")["spec"]["egress"][-1], rule)

    def pod(self, values, name="stepdown"):
        return find(self.render(EVERYTHING | values), "StatefulSet", name)["spec"]["template"]

    def test_a_pod_carries_its_own_settings(self):
        pod = self.pod({"config": {"num.partitions": 2}})
        self.assertIn("num.partitions: 2\n", pod["metadata"]["annotations"]["stepdown/broker.yaml"])
        self.assertEqual([v["name"] for v in pod["spec"]["volumes"] if "configMap" in v], [])

    def test_values_that_concern_no_pod_leave_its_template_alone(self):
        values = {"replicas": 5, "roll": {"automatic": False}, "storage": {"size": "1Ti"}}
        self.assertEqual(self.pod(values), self.pod({}))

    def test_the_only_job_is_the_roll_unless_the_cluster_is_stopped_or_manual(self):
        """`kubectl apply` would run any other, and the hook of an uninstallation shuts the cluster down."""
        for values, jobs in (({}, ["roll"]), ({"roll": {"automatic": None}}, ["roll"]),
                             ({"roll": {"automatic": False}}, []), ({"replicas": 0}, [])):
            self.assertCountEqual([d["metadata"]["name"].split("-")[1] for d in self.render(EVERYTHING | values)
                                   if d["kind"] == "Job"], jobs)

    def test_every_changed_job_has_another_name(self):
        """`kubectl apply` cannot change one."""
        before, after = ({d["metadata"]["name"] for d in self.render(EVERYTHING | {"image": image})
                          if d["kind"] == "Job"} for image in "ab")
        self.assertEqual(before & after, set())

    def test_placement_values_reach_the_brokers_and_zookeeper(self):
        spread = {"maxSkew": 2, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}
        terms = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "rack"}]}
        placement = {"priorityClassName": "high", "affinity": {"podAntiAffinity": terms}}
        values = placement | {"topologySpreadConstraints": [spread],
                              "podLabels": {"a": "b", "app.kubernetes.io/name": "x"}}
        for name in ("stepdown", "stepdown-zookeeper"):
            pod = self.pod(values | {"antiAffinity": "required", "zookeeper": values | {"image": "z"}}, name)
            (rules,) = pod["spec"]["affinity"]["podAntiAffinity"].values()
            self.assertEqual(rules.pop()["topologyKey"], "kubernetes.io/hostname")
            (constraint,) = pod["spec"]["topologySpreadConstraints"]
            selector = constraint.pop("labelSelector")["matchLabels"]
            self.assertEqual(({key: pod["spec"][key] for key in placement}, constraint), (placement, spread))
            self.assertEqual(selector["app.kubernetes.io/name"], name)
            self.assertEqual(pod["metadata"]["labels"], selector | {"a": "b"})
        self.assertEqual(self.pod({"topologySpreadConstraints": []})["spec"]["topologySpreadConstraints"], [])

    def test_extra_volumes_and_variables_reach_every_reader_of_the_settings(self):
        extra = {"extraEnv": [{"name": "A", "value": "b"}], "extraVolumes": [{"name": "x", "emptyDir": {}}],
                 "extraVolumeMounts": [{"name": "x", "mountPath": "/x"}]}
        readers = []
        for d in self.render(LIKE_OVERLAYS | extra):
            if d["kind"] in ("StatefulSet", "Job"):
                pod = d["spec"]["template"]["spec"]
                self.assertIn(extra["extraVolumes"][0], pod["volumes"])
                readers += [x["name"] for x in pod["containers"] + pod.get("initContainers", [])
                            if extra["extraEnv"][0] in x["env"] and extra["extraVolumeMounts"][0] in x["volumeMounts"]]
        self.assertCountEqual(readers, ["broker", "sidecar", "secrets-watch", "roll"])

    def test_a_key_that_the_chart_also_sets_is_accepted_if_it_takes_effect(self):
        pod = self.pod({"config": {"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
                                   "inter.broker.listener.name": "SASL_SSL"}})
        self.assertIn({"name": "STEPDOWN_SASL_ENABLED_MECHANISMS", "value": "PLAIN,SCRAM-SHA-512"},
                      pod["spec"]["containers"][0]["env"])

    def test_a_key_that_the_chart_overrides_is_reported(self):
        for values, report in (
            ({}, None),
            ({"config": {"broker.rack": "b"}}, "broker.rack in config"),
            ({"config": {"ssl.key.location": "/b"}}, "ssl.key.location in config"),
            ({"config": {"sasl.enabled.mechanisms": "PLAIN"}}, "sasl.enabled.mechanisms in config"),
            ({"sidecarConfig": {"stop.timeout": "1h"}}, "stop.timeout in sidecarConfig"),
        ):
            brokers = next(d for d in yaml.safe_load_all(template(EVERYTHING | values).stdout)
                           if d and (d["kind"], d["metadata"]["name"]) == ("StatefulSet", "stepdown"))
            self.assertEqual(brokers["metadata"]["annotations"].get("stepdown/overridden-keys"), report)

    def test_a_parent_chart_sets_labels_annotations_and_resources_everywhere(self):
        limits = {"limits": {"cpu": "3"}}
        parent = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(CHART, parent / "charts/stepdown")
        (parent / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "parent", "version": "1.0.0"}))
        (parent / "values.yaml").write_text(json.dumps({"stepdown": EVERYTHING | {
            "evictionGate": OWN_GATE,
            "enabled": True, "commonLabels": {"team": "a"}, "serviceAccount": {"annotations": {"role": "b"}},
            "resources": limits, "sidecarResources": limits, "roll": {"resources": limits},
            "zookeeper": {"image": "z", "resources": limits}}}))
        cpus = []
        for d in filter(None, yaml.safe_load_all(subprocess.check_output(["helm", "template", parent]))):
            self.assertEqual(d["metadata"]["labels"]["team"], "a")
            if d["kind"] == "ServiceAccount":
                self.assertEqual(d["metadata"]["annotations"], {"role": "b"})
            if pod := d.get("spec", {}).get("template"):
                self.assertEqual(pod["metadata"]["labels"]["team"], "a")
                self.assertNotIn("team", str(d["spec"].get("selector")))
                cpus += [x["resources"]["limits"]["cpu"]
                         for x in pod["spec"]["containers"] + pod["spec"].get("initContainers", [])]
        self.assertEqual(cpus, ["3"] * 7)

    def test_the_value_apply_reaches_its_job_unchanged_and_restarts_no_broker(self):
        def render(values):
            return {d["kind"] + d["metadata"]["name"][:14]: d
                    for d in filter(None, yaml.safe_load_all(template(EVERYTHING | values).stdout))}

        wanted = {"topics": {"a": {"configs": {"retention.ms": 2592000000}}, "b": {}}, "acls": [], "quotas": [],
                  "users": {"c": {"password-file": "login/c"}}}
        before, after = render({}), render({"apply": wanted | {"allowDeletion": ["a"]}})
        self.assertEqual(after.keys() - before.keys(), {"Jobstepdown-apply", "ConfigMapstepdown-apply"})
        self.assertEqual(after["StatefulSetstepdown"]["spec"], before["StatefulSetstepdown"]["spec"])
        data = after["ConfigMapstepdown-apply"]["data"]
        self.assertEqual((yaml.safe_load(data["apply.yaml"]), data["allow-deletion"]), (wanted, "a"))
        self.assertIn("2592000000\n", data["apply.yaml"])

    def test_bad_values_are_explained(self):
        for values, message in (
            ({"image": ""}, "--set image="),
            ({"zookeeper": {}}, "set zookeeper.image"),
            ({"replica": 3}, "replica"),
            ({"minNodes": 3}, "minNodes has been replaced by antiAffinity and zookeeper.antiAffinity"),
            ({"podSecurityContext": None}, "podSecurityContext is missing"),
            ({"sidecarResources": None}, "sidecarResources is missing"),
            ({"roll": None}, "roll.resources is missing"),
            ({"external": {"serviceType": "NodePort", "firstNodePort": None}}, "external.firstNodePort is missing"),
            ({"replicas": "three"}, "replicas"),
            ({"replicas": 2}, "default.replication.factor in config exceeds replicas (2)"),
            ({"config": {"listeners": "SSL://:1"}}, "use tls, sasl and external"),
            ({"external": {"serviceType": "Nodeport"}}, "LoadBalancer"),
            ({"external": {"domain": "a.example"}}, "external.insecure=true"),
            ({"external": {"serviceType": "NodePort"}, "tls": {"secretName": "a"}}, "external.insecure=true"),
            ({"external": {"domain": "a.example"}, "sasl": {"secretName": "a"}}, "external.insecure=true"),
            ({"apply": {"users": {"a": {"password-file": "a.password"}}}}, "SECRET/KEY"),
            ({"apply": {"users": {"broker": {"password-file": "a/b"}}}}, "must not have the user broker"),
            ({"roll": {"automatik": True}}, "automatik"),
            ({"affinity": {"nodeAfinity": {}}}, "nodeAfinity"),
            ({"zookeeper": {"connect": "a", "priorityClass": "x"}}, "priorityClass"),
            ({"evictionGate": {"caBundle": ""}}, "set evictionGate.caBundle"),
            ({"evictionGate": {"secretName": ""}}, "-f credentials/gate/values.yaml"),
            ({"evictionGate": {"token": ""}}, "-f credentials/gate/values.yaml"),
            ({"config": {"authorizer.class.name": "AclAuthorizer"}}, "set admin.secretName"),
            ({"sasl": {"secretName": "a"}}, "set admin.secretName"),
            ({"tls": {"secretName": "a"}, "config": {"ssl.client.auth": "required"}}, "set admin.secretName"),
            ({"monitoring": {"rules": "alerts.yaml"}}, "--set-file"),
        ):
            with self.subTest(values):
                r = template({**LIKE_OVERLAYS, **values})
                self.assertNotEqual(r.returncode, 0)
                self.assertIn(message, r.stderr)


if __name__ == "__main__":
    unittest.main()
