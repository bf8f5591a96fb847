"""Apache Kafka 4.4 on loopback: brokers with default settings, and one separate KRaft controller."""

import subprocess

import cluster as c
from stock_kafka import Node, jars

CONTROLLER_ID = 100


def output_of(*command):
    r = subprocess.run([*map(str, command)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                       timeout=600, check=False)
    if r.returncode != 0:
        raise c.ClusterError(f"{' '.join(r.args)} failed: {(r.stdout + r.stderr)[-2000:]}")
    return r.stdout.strip()


def java():
    return "java", "-cp", f"{jars('4.4')}/*", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"


class KraftNode(Node):
    """It has none of the settings and JVM options with which the tests trade speed for memory and a quick start."""

    def format(self, controller):
        """Write the configuration and format the log directory. The controller goes first."""
        role, listener = ("controller", "CONTROLLER") if self is controller else ("broker", "PLAINTEXT")
        self.allocate()
        self.format_with({
            "node.id": self.id,
            "process.roles": role,
            "listeners": f"{listener}://{self.address}",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"{controller.id}@{controller.address}",
            "log.dirs": self.dir / "data",
        } | self.cluster.settings(self))

    def java(self, *args):
        return [*java(), "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
                "-XX:InitiatingHeapOccupancyPercent=35",
                "-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info", *args]


class KraftCluster(c.Cluster):
    def __init__(self, directory, build=None):
        super().__init__(directory, build)
        self.quorum = KraftNode(self, CONTROLLER_ID)

    def settings(self, _node):
        """What a subclass changes."""
        return {}

    def up(self, brokers=3):
        self.brokers = [KraftNode(self, i + 1) for i in range(brokers)]
        for node in (self.quorum, *self.brokers):
            node.format(self.quorum)
            node.start(wait=False)
        for node in self.brokers:
            node.wait_running()

    def controller(self):
        return self.quorum

    def down(self):
        super().down()
        if self.quorum.running():
            self.quorum.kill()
