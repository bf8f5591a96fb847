"""All that the crossings know about Stepdown's brokers. For another kind of cluster, replace the class Rig.

A rig's brokers have the members of cluster.Broker that concern processes, and a sidecar.yaml in their directory.
"""

import contextlib
from pathlib import Path

import cluster as c
import network
from rigs.ensemble import EnsembleCluster, Server
from zk_client import ZooKeeperClient

MAX_BROKERS = 4
SESSION_S = 6
# As in units/examples. Small fetches let a follower on a slow link advance steadily.
BROKER_CONFIG = {"zookeeper.session.timeout.ms": SESSION_S * 1000, "min.insync.replicas": 2,
                 "replica.fetch.max.bytes": 20000}
SIDECAR_CONFIG = {"broker.unit": ""}


def prioritize(server):
    """Among hundreds of busy sessions, ZooKeeper would get too little CPU time to serve them. This needs root."""
    with contextlib.suppress(OSError):
        Path(f"/proc/{server.process.pid}/autogroup").write_text("-12")


class ChrootedCluster(network.NamespacedCluster):
    servers = ()

    def start_zookeeper(self):
        with ZooKeeperClient(self.servers[0], 60) as zk:
            zk.create(f"/{self.dir.name}")

    def zookeeper_for(self, _broker):
        return f"{','.join(self.servers)}/{self.dir.name}"

    def launch(self, size, controller_id, config):
        """The controller starts first, so that no election decides which role meets which broker ID."""
        self.start_zookeeper()
        self.brokers = [self.broker_class(self, i + 1) for i in range(size)]
        for broker in self.brokers:
            broker.configure(config)
        self[controller_id].start()
        self.controller()
        for broker in self.brokers:
            broker.configure_sidecar(SIDECAR_CONFIG)
            if broker.id != controller_id:
                broker.start()
            broker.start_sidecar()
        self.wait_brokers(size)
        c.wait_for("all know the controller", lambda: all(b.try_get("/v1/cluster") for b in self.brokers))


class Ensemble(EnsembleCluster, network.NamespacedCluster):
    pass


class NamespacedRig:
    """What is the same for every kind of broker in a network namespace."""

    brokers = ()

    def slow_links(self, bytes_per_second, followers=None):
        return network.slowing(self.brokers, bytes_per_second, followers)

    def delay_links(self, broker, round_trip_ms):
        return network.delaying(broker, self.brokers, round_trip_ms)

    def block_link(self, follower, leader):
        return network.blocking([(follower, leader)])

    def cut_link(self, one, other):
        return network.dropping([(one, other.host), (other, one.host)])

    def unreachable(self, broker):
        return network.unreachable(broker)

    def pids(self):
        """The processes whose stall disturbs a run."""
        return [broker.process.pid for broker in self.brokers]

    def ping_zookeeper(self):
        """Returns when a write has completed, or if the rig has no running ZooKeeper to ask."""


class Rig(NamespacedRig):
    config = BROKER_CONFIG
    is_zookeeper_down = False
    patience_s = 45  # longer than any timer that a sound cluster waits for
    has_handover = True  # without one, an election can lose acks=1 records in flight, so only bursts use that

    @staticmethod
    @contextlib.contextmanager
    def shared(directory, build):
        """Starts what all runs share. Each rig receives the value."""
        ensemble = Ensemble(directory, build)
        try:
            ensemble.start_zookeeper()
            for server in ensemble.servers:
                prioritize(server)
            yield {server.address: server.process.pid for server in ensemble.servers}
        finally:
            ensemble.stop_zookeeper()

    def __init__(self, directory, build, shared, job):
        """@job numbers the rigs that exist at the same time."""
        self.cluster = ChrootedCluster(directory, build)
        self.cluster.servers, self.cluster.host_offset = list(shared), job * MAX_BROKERS
        self.zookeeper_pids, self.own_zookeeper = list(shared.values()), None

    def use_own_zookeeper(self):
        """Before up(), for a run that calls without_zookeeper()."""
        self.own_zookeeper = Server(self.cluster.dir / "zk", 1, network.ZOOKEEPER)
        self.own_zookeeper.configure([])
        self.cluster.servers = [self.own_zookeeper.address]
        self.start_own_zookeeper()

    def start_own_zookeeper(self):
        self.own_zookeeper.start()
        prioritize(self.own_zookeeper)
        self.zookeeper_pids = [self.own_zookeeper.process.pid]
        c.wait_for("ZooKeeper serves", self.own_zookeeper.mode, interval=0.3)

    def up(self, size, controller_id):
        self.cluster.launch(size, controller_id, self.config)
        self.brokers = self.cluster.brokers
        return self.brokers

    def pids(self):
        return super().pids() + self.zookeeper_pids

    def ping_zookeeper(self):
        if not self.is_zookeeper_down:
            with contextlib.suppress(OSError, EOFError), ZooKeeperClient(self.cluster.servers[0], 10):
                pass  # a new session is a write

    def close(self):
        self.cluster.down()
        if self.own_zookeeper:
            self.own_zookeeper.kill()
        for broker in self.cluster.brokers:
            broker.unplug()

    def controller(self):
        return self.cluster.controller()

    def start(self, broker):
        """As its unit does. Returns when the broker serves."""
        broker.start()

    def can_record(self):
        """Whether the store of drains and demotions works. An undo rightly fails without it."""
        return True

    def drain_history(self):
        return c.wait_for("the drains are listed", lambda: self.cluster.get("/v1/drains"))["drains"]

    def wait_sessions(self, what, brokers, condition):
        with ZooKeeperClient(self.cluster.servers[0], 60) as zk:
            c.wait_for(what, lambda: all(condition(b, zk.session_of(f"/{self.cluster.dir.name}/brokers/ids/{b.id}"))
                                         for b in brokers), interval=0.3)

    def wait_missed(self, brokers):
        self.wait_sessions("the ZooKeeper sessions end", brokers, lambda _, session: not session)

    @contextlib.contextmanager
    def cut_off(self, brokers):
        """They cannot renew their sessions, but still reach clients and each other."""
        with network.dropping([(b, network.ZOOKEEPER) for b in brokers]):
            yield
        self.wait_sessions("the brokers register again", brokers, lambda b, session: session or not b.running())

    @contextlib.contextmanager
    def without_zookeeper(self):
        self.is_zookeeper_down = True
        self.own_zookeeper.kill()
        yield
        self.start_own_zookeeper()
        self.is_zookeeper_down = False
        c.wait_for("the brokers have sessions again", lambda: all(
            (b.try_get("/v1/broker") or {}).get("lease_valid") for b in self.brokers if b.running()), interval=0.3)
