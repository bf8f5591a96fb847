"""All that the crossings know about Stepdown's brokers. For another kind of cluster, replace the class Rig.

A rig's brokers have the members of cluster.Broker that concern processes, and a sidecar.yaml in their directory.
"""

import contextlib
import json
import time
from datetime import datetime

import cluster as c
import network
from ensemble import EnsembleCluster
from zk_client import ZooKeeperClient

MAX_BROKERS = 4
SESSION_S = 6
# As in units/examples. Small fetches let a follower on a slow link advance steadily.
BROKER_CONFIG = {"zookeeper.session.timeout.ms": SESSION_S * 1000, "min.insync.replicas": 2,
                 "replica.fetch.max.bytes": 20000}
SIDECAR_CONFIG = {"deadline.policy": "block", "shutdown.detect": False, "broker.unit": ""}


class ChrootedCluster(network.NamespacedCluster):
    servers = ()

    def start_zookeeper(self):
        with ZooKeeperClient(self.servers[0], 60) as zk:
            zk.create(f"/{self.dir.name}")

    def zookeeper_for(self, _broker):
        return f"{','.join(self.servers)}/{self.dir.name}"


class Ensemble(EnsembleCluster, network.NamespacedCluster):
    pass


class Rig:
    patience_s = 45  # longer than any timer that a sound cluster waits for
    has_handover = True  # without one, an election can lose acks=1 records in flight, so only bursts use that

    @staticmethod
    @contextlib.contextmanager
    def shared(directory, build):
        """Starts what all runs share. Each rig receives the value."""
        ensemble = Ensemble(directory, build)
        try:
            ensemble.start_zookeeper()
            yield [server.address for server in ensemble.servers]
        finally:
            ensemble.stop_zookeeper()

    def __init__(self, directory, build, shared, job):
        """@job numbers the rigs that exist at the same time."""
        self.cluster = ChrootedCluster(directory, build)
        self.cluster.servers, self.cluster.host_offset = shared, job * MAX_BROKERS
        self.broken_link = ()

    def up(self, brokers):
        self.cluster.up(brokers, True, BROKER_CONFIG, SIDECAR_CONFIG)
        return self.cluster.brokers

    def close(self):
        self.cluster.down()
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

    def slow_links(self, bytes_per_second):
        return network.slowing(self.cluster.brokers, bytes_per_second)

    def block_link(self, follower, leader):
        self.broken_link = (follower, leader)
        return network.blocking([(follower, leader)])

    def unreachable(self, broker):
        return network.unreachable(broker)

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

    def expiries(self):
        """(broker ID, began, ended) of every lost session, because an overloaded machine causes some too.

        The end of a broken link that steps down as isolated has failed in the same way.
        """
        for broker in self.cluster.brokers:
            yield from ((broker.id, at - SESSION_S, at) for at in times_of(broker, "zk-session-over"))
        for broker in self.broken_link:
            yield from ((broker.id, at, at + SESSION_S) for at in times_of(broker, "broker-unhealthy"))


def times_of(broker, event):
    """On the monotonic clock."""
    return [datetime.fromisoformat(json.loads(line)["time"]).timestamp() - time.time() + time.monotonic()
            for line in broker.log.split("\n")[:-1] if f'"event":"{event}"' in line]
