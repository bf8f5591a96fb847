"""Three brokers, Stepdown's or Apache Kafka's, on hosts of their own with a delay between all hosts.

network() moves the calling process into a private namespace, which is the host of the clients.
"""

import ctypes
import json
import subprocess
from contextlib import ExitStack, contextmanager

import cluster as c
from host_cluster import CLONE_NEWNET
from kraft_cluster import KraftNode
from rigs.ensemble import Server, UnpinnedCluster, recommended_timers

IDS, CLIENT_HOST = (1, 2, 3), 4
launchers = {CLIENT_HOST: ()}


def address(host):
    return f"192.0.2.{host}"


def ip(host, command):
    subprocess.run([*launchers[host], "ip", *command.split()], check=True)


def set_link(host, state):
    ip(host, f"link set host{host} mtu 9000 txqueuelen 5000 {state}")


@contextmanager
def network(build, round_trip_ms):
    def start(*command):
        process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        process.stdout.readline()
        return process.pid

    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        raise c.ClusterError("cannot create a network namespace: run as root")
    with ExitStack() as stack:
        start("chrt", "1", build / "tests/bench/delay_relay", str(CLIENT_HOST), f"{round_trip_ms * 500:.0f}")
        for host in IDS:
            pid = start("unshare", "--net", "sh", "-c", "echo; exec cat")
            launchers[host] = ("nsenter", f"--net=/proc/{pid}/ns/net")
            ip(CLIENT_HOST, f"link set host{host} netns {pid}")
        for host in launchers:
            ip(host, "link set lo up")
            ip(host, f"address add {address(host)}/24 dev host{host}")
            set_link(host, "up")
        yield


class DistantBroker(c.Broker):
    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.host, self.launcher = address(number), launchers[number]


class DistantNode(DistantBroker, KraftNode):
    def command(self):
        return [*self.launcher, *super().command()]


class DistantCluster(c.Cluster):
    def stepdown(self, *args):
        return self.client(*args, "--bootstrap-server", self.bootstrap)

    def wait_healthy(self):
        """Returns the controller."""
        def controller():
            view = json.loads(self.stepdown("cluster", "--json").stdout or "{}")
            is_whole = len(view.get("brokers", [])) == len(IDS) and not view["under_replicated"] and not view["offline"]
            return is_whole and view["controller"] in IDS and self[view["controller"]]

        return c.wait_for("all brokers are in sync", controller, 180, 0.5)


class Stepdown(DistantCluster):
    """One ZooKeeper server shares the clients' host."""

    broker_class, zookeeper_host = DistantBroker, address(CLIENT_HOST)

    def start_zookeeper(self):
        """With fsync, and with ZooKeeper's usual tick, to which it rounds up every expiry."""
        self.zookeeper = self._zk("start", "--host", self.zookeeper_host, "--tick", "2000")

    def start(self):
        self.up(config={"min.insync.replicas": 2})


class StepdownWithEnsemble(UnpinnedCluster, Stepdown):
    """Each broker's host has a ZooKeeper server, just as each of Kafka's has a controller."""

    def make_servers(self):
        servers = [Server(self.dir / f"zk{i}", i, address(i)) for i in IDS]
        for server in servers:
            server.launcher, server.timers = launchers[server.id], recommended_timers()
        return servers

    def quorum_leader(self):
        return self[self.zookeeper_leader().id]


class Kafka(DistantCluster):
    servers = ()

    def quorum_leader(self):
        return self.wait_healthy()

    def settings(self, node):
        """Each node is a broker and a controller, as in Stepdown."""
        return {"process.roles": "broker,controller", "min.insync.replicas": 2,
                "listeners": f"PLAINTEXT://{node.address},CONTROLLER://{node.host}:9093",
                "controller.quorum.voters": ",".join(f"{i}@{address(i)}:9093" for i in IDS)}

    def start(self):
        self.brokers = [DistantNode(self, i) for i in IDS]
        for node in self.brokers:
            node.format(node)
        for node in self.brokers:
            node.start(wait=False)
