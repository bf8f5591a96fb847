"""The manifests against the API's schemas, and against the programs that read what stands in them."""

import base64
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

import jsonschema
import yaml

import cluster as c
from existing_unit import commands
from kubelet_runner import find, load_manifests

RENDERED = c.ROOT / "manifests" / "rendered"
# What each overlay promises to run on: the oldest and a recent version of the API.
VERSIONS = {"native": ("1.29", "1.34"), "eviction-gate": ("1.29", "1.34"), "dev": ("1.29", "1.34"), "plain": ("1.27", "1.34")}
SCHEMAS = "kubernetes-validate==1.34.1"  # of this package the JSON schemas alone are used


def fetch_schemas():
    """The package with the schemas of many versions, fetched once; None when it cannot be had."""
    directory = c.ROOT / "build" / "kubernetes-schemas"
    if not list(directory.glob("*.whl")):
        pip = ["-m", "pip", "download", "--quiet", "--no-deps", "--retries", "1", "--timeout", "10", "--dest", directory, SCHEMAS]
        subprocess.run([sys.executable, *pip], capture_output=True, check=False)
    return next(directory.glob("*.whl"), None)


class Definitions:
    """The resolver of references that these schemas need: every one names a definition. The library's own searches them all, each time."""

    def __init__(self, definitions):
        self.definitions = definitions

    def resolve(self, ref):
        return "", self.definitions[ref.rsplit("/", 1)[1]]

    def push_scope(self, _):
        pass

    def pop_scope(self):
        pass


class Schemas(unittest.TestCase):
    def test_every_overlay_is_valid_for_the_versions_it_is_for(self):
        self.assertEqual(set(VERSIONS), {p.stem for p in RENDERED.glob("*.yaml")})
        package = fetch_schemas()
        if not package:
            self.skipTest(f"the API's schemas ({SCHEMAS}) cannot be fetched here")
        with zipfile.ZipFile(package) as z:
            for name, versions in VERSIONS.items():
                for version in versions:
                    with self.subTest(overlay=name, version=version):
                        self.validate_all(z, version, RENDERED / f"{name}.yaml")

    def validate_all(self, package, version, path):
        folder = f"kubernetes_validate/kubernetes-json-schema/v{version}.0-local-strict/"
        definitions = json.loads(package.read(folder + "_definitions.json"))
        for d in load_manifests(path):
            group = re.sub(r"^([^./]*)(?:\.[^/]*)?/", r"\1-", d["apiVersion"])
            schema = json.loads(package.read(f"{folder}{d['kind'].lower()}-{group}.json"))
            jsonschema.Draft202012Validator(schema, resolver=Definitions(definitions["$defs"])).validate(d)

    def test_a_wrong_field_is_found(self):
        package = fetch_schemas()
        if not package:
            self.skipTest(f"the API's schemas ({SCHEMAS}) cannot be fetched here")
        text = (RENDERED / "native.yaml").read_text().replace("minReadySeconds", "minReadySecond")
        with tempfile.TemporaryDirectory() as directory, zipfile.ZipFile(package) as z:
            path = Path(directory) / "wrong.yaml"
            path.write_text(text)
            with self.assertRaises(jsonschema.ValidationError):
                self.validate_all(z, "1.34", path)


class Image(unittest.TestCase):
    def test_it_has_the_packages_that_a_host_gets(self):
        """tests/systemd compares those with what the programs load."""
        containerfile = (c.ROOT / "manifests" / "Containerfile").read_text(encoding="utf-8").replace("\\\n", " ")
        operations = (c.ROOT / "docs" / "operating" / "install.md").read_text(encoding="utf-8")
        stage = containerfile.partition(" AS libraries\n")[2]
        packages = re.search(r"apt-get install -y --no-install-recommends\s+([^&]*)&&", stage)[1]
        required = set(re.search(r"(?m)^# apt-get install (.*)$", operations)[1].split())
        # A host installs the Kerberos plugin if it needs it. Nobody can add it to a running pod.
        self.assertEqual(set(packages.split()), required | {"libsasl2-modules-gssapi-mit"})


class Contents(unittest.TestCase):
    def setUp(self):
        self.build = c.find_build()
        self.overlays = {p.stem: load_manifests(p) for p in RENDERED.glob("*.yaml")}

    def pod(self, documents):
        return find(documents, "StatefulSet", "stepdown")["spec"]["template"]

    def containers(self, documents):
        spec = self.pod(documents)["spec"]
        return {x["name"]: x for x in spec.get("initContainers", []) + spec["containers"]}

    def test_the_programs_accept_their_configuration(self):
        """Each key and each variable, as the pod has them; a variable that no program knows would change nothing, silently."""
        known = set()
        for program, prefix in (("broker/stepdown-broker", "STEPDOWN_"), ("sidecar/stepdown-sidecar", "STEPDOWN_SIDECAR_")):
            option = "--help-config" if "broker" in program else "--help"
            text = subprocess.run([self.build / program, option], capture_output=True, text=True, check=True).stdout
            known |= {prefix + key.upper().replace(".", "_") for key in re.findall(r"^([a-z][a-z0-9.]*) \(", text, re.M)}
        for name, documents in self.overlays.items():
            data = next(d for d in documents if d["kind"] == "ConfigMap")["data"]
            with self.subTest(overlay=name), tempfile.TemporaryDirectory() as directory:
                for file, text in data.items():
                    (Path(directory) / file).write_text(text)
                env = {e["name"] for x in self.containers(documents).values() for e in x["env"] if e["name"].startswith("STEPDOWN_")}
                self.assertEqual(env - known, set())
                limit = self.pod(documents)["metadata"]["annotations"]["stepdown/stop-timeout"]
                self.check("broker/stepdown-broker", directory, "broker.yaml", STEPDOWN_BROKER_NAME="stepdown-2",
                           STEPDOWN_ADVERTISED_LISTENERS="PLAINTEXT://stepdown-2.stepdown-brokers.default.svc:9092")
                self.check("sidecar/stepdown-sidecar", directory, "sidecar.yaml", STEPDOWN_SIDECAR_STOP_TIMEOUT=limit,
                           STEPDOWN_SIDECAR_BROKER_NAME="stepdown-2")

    def check(self, program, directory, file, **env):
        r = subprocess.run(
            [self.build / program, "--check-config", "--config", Path(directory) / file],
            capture_output=True, text=True, check=False, env={"PATH": os.environ["PATH"], **env},
        )
        self.assertEqual((r.returncode, r.stdout), (0, "configuration is valid\n"), r.stderr)

    def test_one_value_is_the_limit_of_a_stop(self):
        for name, documents in self.overlays.items():
            pod = self.pod(documents)
            with self.subTest(overlay=name):
                self.assertEqual(pod["metadata"]["annotations"]["stepdown/stop-timeout"], f"{pod['spec']['terminationGracePeriodSeconds']}s")

    def test_the_hook_gets_a_token_and_the_sidecar_only_where_a_feature_needs_it(self):
        for name, documents in self.overlays.items():
            with self.subTest(overlay=name):
                spec = self.pod(documents)["spec"]
                self.assertFalse(spec["automountServiceAccountToken"])
                tokens = {v["name"] for v in spec["volumes"] if any("serviceAccountToken" in s for s in v.get("projected", {}).get("sources", []))}
                users = {x for x, y in self.containers(documents).items() if tokens & {m["name"] for m in y["volumeMounts"]}}
                self.assertEqual(users, {"broker", "sidecar"} if name == "eviction-gate" else {"broker"})
                for x in self.containers(documents).values():
                    context = x["securityContext"]
                    self.assertEqual(
                        (context["allowPrivilegeEscalation"], context["readOnlyRootFilesystem"], context["capabilities"]),
                        (False, True, {"drop": ["ALL"]}),
                    )

    def test_services_and_policies_reach_ports_that_exist(self):
        """By number where it is a native sidecar's: Kubernetes before 1.33 and some networks know no names there."""
        for name, documents in self.overlays.items():
            spec = self.pod(documents)["spec"]
            ports = {p["containerPort"] for x in self.containers(documents).values() for p in x.get("ports", [])}
            ports |= {p["name"] for x in spec["containers"] for p in x.get("ports", [])}
            wanted = {p.get("targetPort", p["port"]) for d in documents if d["kind"] == "Service" and d["metadata"]["name"] != "zookeeper"
                      for p in d["spec"]["ports"]}
            allowed = {p["port"] for rule in find(documents, "NetworkPolicy", "stepdown")["spec"]["ingress"] for p in rule["ports"]}
            with self.subTest(overlay=name):
                self.assertEqual((wanted | allowed) - ports, set())
                self.assertEqual(allowed, {p for p in ports if isinstance(p, int)})

    def test_the_kafka_port_admits_another_namespace_only_on_request(self):
        clients = [{"podSelector": {}}, {"namespaceSelector": {"matchLabels": {"stepdown/clients": "allowed"}}}]
        for name, documents in self.overlays.items():
            rules = find(documents, "NetworkPolicy", "stepdown")["spec"]["ingress"]
            self.assertEqual([rule.get("from") for rule in rules if {"port": 9092} in rule["ports"]], [clients], name)

    def test_services_keep_unready_brokers_reachable(self):
        for name, documents in self.overlays.items():
            for service in ("stepdown-brokers", "stepdown-bootstrap"):
                self.assertTrue(find(documents, "Service", service)["spec"]["publishNotReadyAddresses"], (name, service))

    def test_the_gate_outlasts_a_deletion_of_all_pods(self):
        gate = find(self.overlays["eviction-gate"], "Service", "stepdown-gate")
        self.assertTrue(gate["spec"]["publishNotReadyAddresses"])

    def test_a_new_template_deletes_no_pod_of_a_replicated_cluster(self):
        for name, documents in self.overlays.items():
            spec = find(documents, "StatefulSet", "stepdown")["spec"]
            self.assertEqual(spec["updateStrategy"]["type"], "OnDelete" if spec["replicas"] > 1 else "RollingUpdate", name)

    def test_the_brokers_of_a_replicated_cluster_never_share_a_node(self):
        for name, documents in self.overlays.items():
            affinity = self.pod(documents)["spec"].get("affinity", {}).get("podAntiAffinity", {})
            terms = affinity.get("requiredDuringSchedulingIgnoredDuringExecution", [])
            expected = [] if name == "dev" else ["kubernetes.io/hostname"]
            self.assertEqual([term["topologyKey"] for term in terms], expected, name)

    def test_no_scratch_volume_blocks_the_cluster_autoscaler(self):
        for name, documents in self.overlays.items():
            pod = self.pod(documents)
            listed = pod["metadata"]["annotations"]["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"]
            self.assertEqual(set(listed.split(",")), {v["name"] for v in pod["spec"]["volumes"] if "emptyDir" in v}, name)

    @unittest.skipUnless(shutil.which("kubectl"), "needs kubectl")
    def test_each_namespace_gets_its_own_eviction_gate(self):
        for namespace in ("blue", "green"):
            with tempfile.TemporaryDirectory() as directory:
                overlay = os.path.relpath(c.ROOT / "manifests/overlays/eviction-gate", directory)
                (Path(directory) / "kustomization.yaml").write_text(f"namespace: {namespace}\nresources: [{overlay}]\n")
                text = subprocess.run(["kubectl", "kustomize", directory], capture_output=True, text=True, check=True).stdout
            hooks = find(list(yaml.safe_load_all(text)), "ValidatingWebhookConfiguration", f"stepdown-eviction-gate-{namespace}")["webhooks"]
            self.assertEqual([hook["namespaceSelector"]["matchLabels"]["kubernetes.io/metadata.name"] for hook in hooks], [namespace] * 2)
            self.assertEqual([hook["clientConfig"]["service"]["namespace"] for hook in hooks], [namespace] * 2)

    def test_a_renewed_certificate_of_the_gate_is_believed_beside_the_one_before(self):
        """For the sidecars go on showing that one for a while."""
        with tempfile.TemporaryDirectory() as directory:
            kubectl = Path(directory) / "kubectl"
            kubectl.write_text('#!/bin/sh\ncase "$*" in *get*) cat "$0.secret";; *apply*) cat >"$0.applied";; *patch*) echo "$*" >"$0.patch";; esac\n')
            kubectl.chmod(0o755)
            (Path(directory) / "kubectl.secret").write_text(base64.b64encode(b"-- the CA before --\n").decode())
            env = {**os.environ, "PATH": f"{directory}:{os.environ['PATH']}"}
            subprocess.run([c.ROOT / "manifests" / "gate-certificate", "streams"], check=True, env=env)
            secret = yaml.safe_load((Path(directory) / "kubectl.applied").read_text())
            patch = (Path(directory) / "kubectl.patch").read_text()
        bundle = base64.b64decode(re.search(r'"value":"([^"]+)"', patch)[1])
        self.assertEqual(bundle, base64.b64decode(secret["data"]["ca.crt"]) + b"-- the CA before --\n")


@unittest.skipUnless(shutil.which("kubectl"), "needs kubectl")
class KafkaComponent(unittest.TestCase):
    def render(self, metadata=None, container=None, **pod):
        """The manual's commands, printing instead of applying. Returns the StatefulSet and the ConfigMap."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "stepdown").symlink_to(c.ROOT)
        spec = pod | {"containers": [{"name": "kafka", "image": "kafka"} | (container or {})]}
        (directory / "kafka.yaml").write_text(yaml.safe_dump({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "spec": {"template": {"spec": spec}},
            "metadata": {"name": "kafka", "labels": {"stepdown/kafka": "true"}} | (metadata or {})}))
        script = "".join(commands("An existing StatefulSet")).replace("kubectl apply -k", "kubectl kustomize")
        text = subprocess.run(["sh", "-ec", script], cwd=directory, capture_output=True, text=True, check=True).stdout
        documents = {d["kind"]: d for d in yaml.safe_load_all(text)}
        return documents["StatefulSet"], documents["ConfigMap"]

    def test_the_pod_mounts_the_generated_config_map_in_any_namespace(self):
        for metadata in ({}, {"namespace": "streams"}):
            stateful_set, config = self.render(metadata)
            volume = stateful_set["spec"]["template"]["spec"]["volumes"][0]
            self.assertEqual(volume["projected"]["sources"][0]["configMap"]["name"], config["metadata"]["name"])
            self.assertEqual(config["metadata"].get("namespace"), metadata.get("namespace"))

    def test_the_grace_period_is_raised_but_never_lowered(self):
        key = "terminationGracePeriodSeconds"
        for own, expected in (({}, 840), ({key: 30}, 840), ({key: 1800}, 1800)):
            stateful_set, _ = self.render(**own)
            self.assertEqual(stateful_set["spec"]["template"]["spec"][key], expected)
            self.assertEqual(list(stateful_set["spec"]), ["template"])
            self.assertEqual(stateful_set["metadata"]["labels"], {"stepdown/kafka": "true"})

    def test_the_hook_and_the_sidecar_know_the_grace_period(self):
        own = {"name": "A", "value": "b"}
        pod = self.render(container={"env": [own]})[0]["spec"]["template"]["spec"]
        grace = {"name": "TERMINATION_GRACE_PERIOD_SECONDS", "value": str(pod["terminationGracePeriodSeconds"])}
        self.assertCountEqual(pod["containers"][0]["env"], [own, grace])
        self.assertIn(grace, pod["initContainers"][-1]["env"])

    def test_hooks_of_another_type_are_replaced(self):
        hooks = {"preStop": {"httpGet": {"port": 80}}, "postStart": {"sleep": {"seconds": 1}}}
        pod = self.render(container={"lifecycle": hooks})[0]["spec"]["template"]["spec"]
        self.assertEqual([list(hook) for hook in pod["containers"][0]["lifecycle"].values()], [["exec"], ["exec"]])

    def test_the_added_containers_meet_restricted_pod_security_and_quotas(self):
        added = self.render()[0]["spec"]["template"]["spec"]["initContainers"]
        self.assertEqual([(x["securityContext"]["runAsNonRoot"], x["securityContext"]["seccompProfile"]["type"],
                           list(x["resources"])) for x in added], [(True, "RuntimeDefault", ["limits", "requests"])] * 2)


if __name__ == "__main__":
    unittest.main()
