"""The two clusters behind the table. Odd hosts get `stepdown protect`; each one's twin is the next host."""

import zipfile
from pathlib import Path

import cluster as c
from host_cluster import run
from kafka_hosts import JAVA, KafkaHosts
from kafka_schema import call
from secure_cluster import write_properties
from stock_kafka import SLOT_TOPIC, in_parallel, metadata

from .fake_cluster import SWITCH, FakeCluster

HERE = Path(__file__).parent
PASSWORDS = {"first": "first-secret", "second": "second-secret"}
MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"


def login(user):
    return f'username="{user}" password="{user}-secret"'


class SaslHosts(KafkaHosts):
    """The brokers, and so Stepdown, log in with a password from server.properties."""

    def settings(self, i):
        own, users = self.address(i), " ".join(f'user_{user}="{secret}"' for user, secret in PASSWORDS.items())
        listeners = f"PLAINTEXT://{own}:9092,PEERS://{own}:9094"
        return super().settings(i) | {
            "listeners": f"{listeners},CONTROLLER://{own}:9093", "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PEERS:SASL_PLAINTEXT",
            "inter.broker.listener.name": "PEERS", "sasl.enabled.mechanisms": "PLAIN",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "listener.name.peers.plain.sasl.jaas.config": f"{MODULE} {login('first')} {users};"}

    def drain_peer(self, i, *args):
        client = write_properties(self.dir / f"peer-{i}.properties", {
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.jaas.config": f"{MODULE} {login('first')};"})
        self.stepdown("drain", 3, "--socket", "", "--bootstrap-server", self.peer_of(i), "--command-config", client,
                      *args)


class StandIns(SaslHosts):
    """Every host has a fake cluster to itself, so all rows run concurrently."""

    java_command = "env PYTHONPATH=/opt/stand-in /opt/stand-in/java -S -mstand_in_jvm"
    timeout_s = 10

    def __init__(self, directory, build, rows):
        super().__init__(directory, build)
        self.ids, self.fakes = list(range(1, 2 * rows + 1)), {}
        self.lanes = self.ids[::2]

    def add_kafka(self, image):
        run("install", "-D", "-t", image / "opt/stand-in", HERE / "stand_in_jvm.py")
        (image / "opt/stand-in/java").symlink_to("/usr/bin/python3")

    def settings(self, i):
        voters = f"1@{self.address(i)}:9093,2@{SWITCH}:9093,3@{SWITCH}:9193"
        return super().settings(i) | {"node.id": 1, "controller.quorum.voters": voters,
                                      "fake.cluster": self.fakes[i].setting}

    def start_nodes(self):
        self.fakes = {i: FakeCluster(self.address(i), PASSWORDS) for i in self.ids}
        in_parallel(self.configure, self.ids)

    def peer_of(self, i):
        return f"{SWITCH}:{self.fakes[i].ports[3]}"

    def is_in_sync(self, i):
        return 1 in self.fakes[i].online()

    def set_safe(self, i, safe):
        self.fakes[i].third_runs = safe


class RealKafka(SaslHosts):
    """Broker 1 is protected, and node 3 is its controller and peer. Broker 4 stays down, so min.insync.replicas decides
    whether a stop is safe, and no JVM has to start for that. The twin, node 2, is a cluster by itself, because its
    crashes would otherwise change what the doctor reports."""

    java_command = " ".join([*JAVA, "-javaagent:/opt/hang.jar=/var/lib/kafka/hang", *(
        f"-Dorg.slf4j.simpleLogger.log.{name}=info"
        for name in ("kafka.server.BrokerServer", "org.apache.kafka.common.utils.internals.LoggingSignalHandler"))])
    timeout_s = 20
    spare_hosts = 1
    lanes = (1,)

    def __init__(self, directory, build, _rows):
        super().__init__(directory, build)
        self.peer = self.nodes[2]

    def add_kafka(self, image):
        super().add_kafka(image)
        run("javac", "--release", "17", "-d", self.dir, HERE / "Hang.java")  # the hosts run Debian's Java
        with zipfile.ZipFile(image / "opt/hang.jar", "w") as jar:
            jar.writestr("META-INF/MANIFEST.MF", "Premain-Class: Hang\n")
            jar.write(self.dir / "Hang.class", "Hang.class")

    def settings(self, i):
        voter = 2 if i == 2 else 3
        settings = super().settings(i) | {"controller.quorum.voters": f"{voter}@{self.address(voter)}:9093"}
        broker = {"process.roles": "broker", "listeners": settings["advertised.listeners"]}
        return settings if i == voter else settings | broker

    def start_nodes(self):
        def create(name, settings):
            self.stepdown("topics", "create", name, "--replica-assignment-list", "3:1:4", "--config", settings,
                          "--bootstrap-server", self.peer.address)

        self.configure(2)
        self.format(2)
        in_parallel(self.install_kafka, (1, 3, 4))
        self.wait_in_sync()
        in_parallel(lambda i: self.exec(i, "systemctl", "stop", "kafka"), (1, 4))
        create("orders", "min.insync.replicas=1")
        create(SLOT_TOPIC, "min.insync.replicas=1,retention.ms=-1,message.timestamp.type=LogAppendTime")

    def peer_of(self, _i):
        return f"{self.address(3)}:9094"

    def is_in_sync(self, i):
        return i == 2 or all(i in p["isr"] for p in metadata(self.peer).values())

    def set_safe(self, i, safe):
        if i == 2:
            return
        topic, key = {"ResourceType": 2, "ResourceName": "orders"}, "min.insync.replicas"
        wanted = "1" if safe else "2"

        def value(node):
            response = call(node, "DescribeConfigs", 4, {"Resources": [topic | {"ConfigurationKeys": [key]}]})
            return response["Results"][0]["Configs"][0]["Value"]

        call(self.peer, "IncrementalAlterConfigs", 1,
             {"Resources": [topic | {"Configs": [{"Name": key, "Value": wanted}]}]})
        if not safe:
            c.wait_for(f"{key} is {wanted}", lambda: value(self.peer) == value(self.nodes[0]) == wanted)
