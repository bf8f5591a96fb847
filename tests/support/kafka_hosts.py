"""Three Apache Kafka 4.4 nodes (KRaft, combined roles), each under an ordinary kafka.service on a test host."""

import json
import os
import shutil

import cluster as c
from host_cluster import HostsCluster, run
from secure_cluster import write_properties
from stock_kafka import CLUSTER_ID, JVM, SETTINGS, in_parallel, is_idle, jars

JAVA = ("/usr/bin/java", *JVM, "-cp", "/opt/kafka/*")
UNIT = f"""[Unit]
Description=Apache Kafka
[Service]
User=kafka
ExecStart={" ".join(JAVA)} kafka.Kafka /etc/kafka/server.properties
SuccessExitStatus=143
StateDirectory=kafka
"""


class Host:
    def __init__(self, number, address):
        self.id, self.address = number, f"{address}:9092"


class KafkaHosts(HostsCluster):
    spare_hosts = 0  # they boot, but get no node

    def __init__(self, directory, build):
        super().__init__(directory, build, 3)
        self.nodes = [Host(i, self.address(i)) for i in self.ids]

    def up(self):
        image = self.dir / "image"
        self.add_programs(image)
        self.add_kafka(image)
        self.hosts("up", "--count", len(self.ids) + self.spare_hosts, "--layer", image, *self.host_options)
        self._enter_switch()
        self.start_nodes()

    def start_nodes(self):
        in_parallel(self.install_kafka, self.ids)
        self.wait_in_sync()

    def add_programs(self, image):
        run("meson", "install", "-C", self.build, "--no-rebuild", "--quiet", env={**os.environ, "DESTDIR": str(image)})

    def add_kafka(self, image):
        shutil.copytree(jars("4.4"), image / "opt/kafka")

    def settings(self, i):
        own = self.address(i)
        return SETTINGS | {
            "node.id": i, "process.roles": "broker,controller", "log.dirs": "/var/lib/kafka/data",
            "listeners": f"PLAINTEXT://:9092,CONTROLLER://{own}:9093", "advertised.listeners": f"PLAINTEXT://{own}:9092",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(f"{n}@{self.address(n)}:9093" for n in self.ids)}

    def write_unit(self, i):
        (self.root(i) / "etc/systemd/system/kafka.service").write_text(UNIT)

    def configure(self, i):
        (self.root(i) / "etc/kafka").mkdir()
        write_properties(self.root(i) / "etc/kafka/server.properties", self.settings(i))
        self.exec(i, "sh", "-ec", "id kafka || useradd --system kafka; install -d -o kafka /var/lib/kafka")

    def install_kafka(self, i):
        self.configure(i)
        self.write_unit(i)
        self.format(i)
        self.exec(i, "sh", "-ec", "systemctl daemon-reload; systemctl start kafka")

    def java(self, i, *args):
        return self.exec(i, "setpriv", "--reuid=kafka", "--regid=kafka", "--clear-groups", *JAVA, *args).stdout

    def format(self, i, *options):
        self.java(i, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", "/etc/kafka/server.properties",
                  *options)

    def add_sidecar(self, i):
        return self.exec(i, "stepdown", "protect").stdout

    def result(self, i, name="kafka"):
        path = self.root(i) / "var/lib/stepdown" / name / "last-stop.json"
        return json.loads(path.read_text()) if path.exists() else None

    def stepdown(self, *args, check=True):
        return run(self.build / "sidecar/cli/stepdown", *args, check=check)

    def query(self, verb):
        return json.loads(self.stepdown(verb, "--json", "--bootstrap-server", self.bootstrap, check=False).stdout)

    def create_topic(self, name, partitions):
        self.stepdown("topics", "create", name, "--partitions", partitions, "--replication-factor", 3,
                      "--bootstrap", self.bootstrap)

    def wait_in_sync(self):
        def settled():
            v = self.query("cluster")
            return is_idle(v) and sum("broker" in b["roles"] for b in v["brokers"]) == len(self.ids)

        c.wait_for("all brokers are in sync", settled, 300, 0.5)

    def restart(self, i):
        self.exec(i, "systemctl", "restart", "kafka")

    def down(self):
        self.hosts("down", check=False)
