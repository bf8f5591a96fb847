"""The images as a developer runs them, under containerd. Pods, DNAT rules and host aliases stand in for the
containers, the published ports and the name server of a container engine."""

import contextlib
import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path

import yaml

import cluster as c
import downloads
from control_plane import IMAGES, NODE_ADDRESS, ControlPlane, why_not

TIER = "monthly"
BENCH = c.ROOT / "tests/bench"
DEV = "localhost/stepdown-dev:test"
COMPOSE = yaml.safe_load((c.ROOT / "manifests/compose/compose.yaml").read_text())["services"]


def health_check():
    with tarfile.open(IMAGES / "stepdown-dev.tar") as archive:
        [image] = json.load(archive.extractfile("manifest.json"))
        form, script = json.load(archive.extractfile(image["Config"]))["config"]["Healthcheck"]["Test"]
    assert form == "CMD-SHELL", form
    return ["sh", "-c", script]


def variables(values):
    return [{"name": name, "value": value} for name, value in values.items()]


@unittest.skipIf(why_not(), why_not())
class Images(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.addClassCleanup(shutil.rmtree, cls.dir, ignore_errors=True)
        cls.plane = ControlPlane(cls.dir / "k", c.find_build())
        cls.addClassCleanup(cls.plane.down)
        cls.plane.up()
        for image in "stepdown", "stepdown-dev":
            cls.plane.import_built_image(image)
        cls.plane.run("sysctl", "net.ipv4.conf.pods0.route_localnet=1")
        c.wait_for("pods can be created", lambda: cls.plane.get("serviceaccount", "default"), 120, 0.5)

    def create(self, name, container, **spec):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
               "spec": {"restartPolicy": "Never", "securityContext": {"runAsNonRoot": True},
                        "automountServiceAccountToken": False, "containers": [{"name": name, **container}], **spec}}
        (path := self.dir / f"{name}.json").write_text(json.dumps(pod))
        self.plane.kubectl("create", "-f", path)
        self.addCleanup(self.plane.kubectl, "delete", "pod", name, "--ignore-not-found")

    def status(self, name):
        return self.plane.get("pod", name)["status"]

    def container(self, name):
        return self.status(name).get("containerStatuses", [{}])[0]

    def logs(self, name):
        return self.plane.kubectl("logs", name).stdout

    def exit_code(self, name):
        return c.wait_for(f"{name} has exited", lambda: self.container(name).get("state", {}).get("terminated"),
                          180, 0.5)["exitCode"]

    def inside(self, name, script):
        return self.plane.kubectl("exec", name, "--", "bash", "-euo", "pipefail", "-c", script, timeout=600).stdout

    def start_cluster(self, name, mapped, container=None, **spec):
        """@mapped has the host's port for each port of the container. Returns the container's address."""
        probe = {"exec": {"command": health_check()}, "periodSeconds": 1, "timeoutSeconds": 10}
        self.create(name, {"image": DEV, "readinessProbe": probe, **(container or {})}, **spec)
        c.wait_for("the health check passes", lambda: self.container(name).get("ready"), 240, 0.5)
        address = self.status(name)["podIP"]
        rules = "".join(f"ip daddr 127.0.0.1 tcp dport {outer} dnat to {address}:{inner};"
                        for inner, outer in mapped.items())
        self.plane.run("nft", f"""table ip ports {{}}; delete table ip ports; table ip ports {{
            chain out {{ type nat hook output priority -100; {rules} }};
            chain back {{ type nat hook postrouting priority 100; ip daddr {address} ip saddr 127.0.0.1 masquerade; }};
        }}""")
        return address

    def on_host(self, script):
        return self.plane.run("env", f"PATH={c.find_build()}/sidecar/cli:/usr/bin", "bash", "-euo", "pipefail", "-c",
                              script).stdout

    @contextlib.contextmanager
    def application(self, name, command, bootstrap):
        """Fails on leaving if it has seen an error, or does not consume a record that was acknowledged."""
        out = self.dir / f"{name}.out"

        def events(kind):
            return set(re.findall(rf"(?m)^{kind} \d+ (.*)\n", out.read_text()))

        with out.open("w") as file:
            process = subprocess.Popen(self.plane.enter("timeout", "900", *command, name, bootstrap, name), stdout=file,
                                       stderr=subprocess.DEVNULL)
        self.addClassCleanup(process.wait)  # it ends with the namespaces
        self.addClassCleanup(self.plane.holder.kill)
        c.wait_for(f"{name} consumes", lambda: events("consumed"), 180)
        before = len(events("acked"))
        yield
        during = len(events("acked"))
        c.wait_for(f"{name} still writes", lambda: len(events("acked")) > during + 20, 180)
        acked = events("acked")
        c.wait_for(f"{name} has consumed every record", lambda: acked <= events("consumed"), 180)
        self.assertEqual(events("error"), set())
        self.assertGreater(during, before)
        print(f"{name}: {len(acked)} records acknowledged and consumed", flush=True)

    def test_clients_on_other_ports_write_and_read_through_a_roll(self):
        self.start_cluster("rolled", {9092: 19092, 9093: 19093, 9094: 19094},
                           {"env": variables({"STEPDOWN_DEV_ADVERTISED": "localhost:19092"})})
        self.inside("rolled", "for t in java confluent-kafka; do stepdown topics create $t --partitions 6; done")
        java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{downloads.kafka_jars('--4.4')}/*", BENCH / "PacedApp.java"]
        librdkafka = [sys.executable, "-B", BENCH / "paced_app.py"]
        with (self.application("java", java, "localhost:19092"),
              self.application("confluent-kafka", librdkafka, "localhost:19092")):
            self.assertIn("complete: 3 brokers", self.inside("rolled", "stepdown dev roll"))
        self.assertEqual(self.inside("rolled", "cat /proc/[0-9]*/stat | grep -c ') Z ' || true"), "0\n")

    def test_the_compose_example_serves_both_networks_and_keeps_its_data(self):
        service, volume = COMPOSE["kafka"], self.dir / "volume"
        volume.mkdir()
        volume.chmod(0o1777)  # an engine copies that mode from the image
        container = {"args": service["command"], "securityContext": {"readOnlyRootFilesystem": True},
                     "volumeMounts": [{"name": "data", "mountPath": service["volumes"][0].partition(":")[2]}]}
        spec = {"hostname": service["hostname"], "volumes": [{"name": "data", "hostPath": {"path": str(volume)}}]}
        same_ports = {port: port for port in range(9092, 9095)}
        self.start_cluster("first", same_ports, container, **spec)
        self.on_host("stepdown topics create kept; seq 100 | stepdown produce kept")
        self.plane.kubectl("exec", "first", "--", "sh", "-c", "kill -TERM 1", check=False)  # the exit may interrupt it
        self.assertEqual(self.exit_code("first"), 0)
        self.assertIn("The cluster is stopped", self.logs("first"))

        aliases = [{"ip": self.start_cluster("second", same_ports, container, **spec), "hostnames": ["kafka"]}]
        self.create("reader", {"image": DEV, "command": COMPOSE["reader"]["entrypoint"]}, hostAliases=aliases)
        self.create("consumer", {"image": DEV, "command": ["stepdown", "consume", "kept", "--bootstrap=kafka:29092"]},
                    hostAliases=aliases)
        self.assertEqual((self.exit_code("reader"), self.exit_code("consumer")), (0, 0))
        self.assertIn("kept", self.logs("reader"))
        self.assertCountEqual(re.findall(r"(?m)^\d+$", self.logs("consumer")), map(str, range(1, 101)))

    def test_a_variable_that_the_image_chooses_is_rejected_with_the_alternative(self):
        self.create("wrong", {"image": DEV, "env": variables({"STEPDOWN_ADVERTISED_LISTENERS": "HOST://kafka:9092"})})
        self.assertEqual(self.exit_code("wrong"), 1)
        self.assertRegex(self.logs("wrong"), "remove STEPDOWN_ADVERTISED_LISTENERS.*set STEPDOWN_DEV_ADVERTISED")

    def test_the_ordinary_image_starts_from_variables_and_names_the_wrong_ones(self):
        self.plane.run(c.SUPPORT / "zookeeper", "start", "--dir", self.dir / "zk", "--host", NODE_ADDRESS, "--port",
                       2181, "--no-sync")
        for name in "stepdown", "stepdown-bootstrap", "kafka":
            self.plane.kubectl("create", "service", "clusterip", name, "--tcp=9092")
        self.create("single", {"image": "localhost/stepdown:test", "env": variables({
            "STEPDOWN_BROKER_ID": "1", "STEPDOWN_ZOOKEEPER_CONNECT": f"{NODE_ADDRESS}:2181",
            "STEPDOWN_LOG_RETENTION_HOUR": "1", "KAFKA_NUM_PARTITIONS": "2"}),
            "readinessProbe": {"exec": {"command": ["stepdown", "cluster"]}, "periodSeconds": 1, "timeoutSeconds": 10}})
        c.wait_for("the broker serves", lambda: self.container("single").get("ready"), 180, 0.5)
        self.assertIn("STEPDOWN_BOOTSTRAP_SERVICE_HOST=", self.inside("single", "env"))
        self.inside("single", "stepdown topics create t; echo x | stepdown produce t")
        warned = [json.loads(line) for line in self.logs("single").splitlines() if "config-variable-ignored" in line]
        self.assertCountEqual([w["variable"] for w in warned], ["STEPDOWN_LOG_RETENTION_HOUR", "KAFKA_NUM_PARTITIONS"])


if __name__ == "__main__":
    unittest.main()
