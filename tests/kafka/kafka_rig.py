"""Apache Kafka with sidecars, for the crossings of tests/faults. Its rig.py describes the methods.

STEPDOWN_KAFKA=3.9 selects ZooKeeper mode. STEPDOWN_BARE=1 runs without sidecars and stop hooks.
"""

import contextlib
import json
import os
import signal
import tempfile

import cluster as c
import network
from crossing import EVENTS, OPERATIONS, STATES
from kafka_link import Link
from rig import MAX_BROKERS, SESSION_S, SIDECAR_CONFIG, NamespacedRig
from stock_kafka import REBALANCE_S, SLOT_TOPIC, Node, StockKafka, in_parallel, metadata

VERSION = os.environ.get("STEPDOWN_KAFKA", "4.4")
IS_KRAFT, IS_BARE = VERSION == "4.4", "STEPDOWN_BARE" in os.environ
CONTROLLER_ID = 11
# The KRaft controller takes ZooKeeper's place, and does not fail. Only stops have an equivalent without Stepdown.
# Kafka writes no record of a stop by SIGTERM alone.
LISTS = (("stop", "restart", "shutdown") if IS_BARE else tuple(name for name in OPERATIONS if name != "sigterm"),
         tuple(state for state in STATES if not (IS_BARE and state in ("drained", "queued"))),
         tuple(event for event in EVENTS if event not in ("expire-all", "zookeeper-down")
               and not (IS_KRAFT and event.endswith("controller")) and not (IS_BARE and event.startswith("restart"))))


class Broker(network.NamespacedBroker, Node):
    roles = "broker" if IS_KRAFT else None
    pid, start_sidecar = c.Broker.pid, c.Broker.start_sidecar

    def command(self):
        return [*self.launcher, *super().command()]


class Controller(Node):
    roles, host = "controller", network.ZOOKEEPER


class Kafka(StockKafka, network.NamespacedCluster):
    version, heap, java_options = VERSION, "256m", ("-Xverify:none",)
    is_bare, rebalance_s = IS_BARE, REBALANCE_S

    def kafka_settings(self, _node):
        session = "broker.session.timeout.ms" if IS_KRAFT else "zookeeper.session.timeout.ms"
        return {session: SESSION_S * 1000, "broker.heartbeat.interval.ms": 500, "replica.fetch.max.bytes": 20000,
                "auto.create.topics.enable": "false"}

    @property
    def servers(self):
        return [node for node in self.brokers if node.is_broker]

    def create(self, size):
        self.brokers = [Broker(self, i + 1) for i in range(size)] + [Controller(self, CONTROLLER_ID)] * IS_KRAFT
        if not IS_KRAFT:
            self.start_zookeeper()
        for node in self.brokers:
            node.allocate()
        in_parallel(Node.format, self.brokers)
        for node in self.servers:
            node.configure_sidecar(SIDECAR_CONFIG)
        if self.is_bare:
            self.remove_hooks()

    def remove_hooks(self):
        """A stand-in for the command lets every stop go ahead."""
        command = self.dir / "bare/sidecar/cli/stepdown"
        command.parent.mkdir(parents=True)
        command.write_text(f'#!/bin/sh\n[ "$1" = drain ] || exec "{self.build}/sidecar/cli/stepdown" "$@"\n')
        command.chmod(0o755)
        for node in self.servers:
            node.build = self.dir / "bare"

    def reset(self):
        """Starts what is down, and removes what the previous run has left."""
        for node in (n for n in self.brokers if not n.running()):
            node.start(wait=False)
        for node in self.brokers:
            node.wait_running(300)
        for topic in {topic for topic, _ in metadata(self[1])} - {SLOT_TOPIC}:
            self.ask("topics", "delete", topic)
        c.wait_for("the topics are deleted",
                   lambda: all(topic == SLOT_TOPIC for n in self.servers for topic, _ in metadata(n)), interval=0.3)
        if self.is_bare:
            return
        for node in self.servers:
            if node.pid("sidecar"):
                node.stepdown("drain", "--undo")
                node.stepdown("demote", node.id, "--undo")
            else:
                node.start_sidecar()
        c.wait_for("the slot's topic exists", lambda: metadata(self[1]), 120, 0.3)
        self.wait_idle()

    def destroy(self):
        self.down()
        for node in self.servers:
            node.unplug()

    def listed_by(self, node):
        with Link(node) as link:
            return link.metadata([])["brokers"]


class KafkaRig(NamespacedRig):
    cluster_class = Kafka
    patience_s = 75  # Kafka takes up to 45 seconds to remove a follower from the ISR
    has_handover = False
    cluster = None  # a process keeps it for its next run of the same size, because JVMs start slowly

    @staticmethod
    @contextlib.contextmanager
    def shared(directory, _build):
        try:
            yield directory
        finally:
            for file in directory.glob("*/*/*.pid"):
                if c.alive(pid := int(file.read_text()), str(directory)):
                    os.kill(pid, signal.SIGKILL)
                    c.wait_for("the process exits", lambda pid=pid: not c.alive(pid, str(directory)))

    def __init__(self, directory, build, shared, job):
        self.dir, self.build, self.parent, self.job = directory, build, shared, job

    def up(self, brokers, _controller_id):
        kept, KafkaRig.cluster = KafkaRig.cluster, None
        if kept and len(kept.servers) != brokers:
            kept = kept.destroy()
        cluster = kept or self.cluster_class(tempfile.mkdtemp(dir=self.parent), self.build)
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(cluster.destroy)
            if not kept:
                cluster.host_offset = self.job * MAX_BROKERS
                cluster.create(brokers)
            cluster.reset()
            on_failure.pop_all()
        KafkaRig.cluster, self.brokers = cluster, cluster.servers
        return self.brokers

    def close(self):
        for log in self.cluster.dir.glob("b*/*.log") if self.cluster else ():
            (self.dir / f"{log.parent.name}-{log.name}").write_bytes(log.read_bytes())

    def controller(self):
        """No KRaft broker has that role, so any can play its part in the plan."""
        return self.cluster.servers[-1] if IS_KRAFT else self.cluster.controller()

    def start(self, broker):
        broker.start_unit()
        broker.wait_running(300)

    def can_record(self):
        running = {node.id: node for node in self.cluster.servers if node.running()}
        with contextlib.suppress(OSError, EOFError, KeyError):
            slots = [metadata(node)[SLOT_TOPIC, 0] for node in running.values()]
            return all(p["leader"] in running and len(running.keys() & p["isr"]) >= 2 for p in slots)
        return False

    def drain_history(self):
        if self.cluster.is_bare:
            return []
        return c.wait_for("the drains are listed", lambda: "drains" in (
            listed := json.loads(self.cluster.ask("drains", "--json").stdout)) and listed, interval=0.3)["drains"]

    def wait_listing(self, what, brokers, condition):
        def agreed():
            with contextlib.suppress(OSError, EOFError):
                return all(condition(b, b.id in self.cluster.listed_by(peer)) for b in brokers
                           for peer in self.cluster.servers if peer not in brokers and peer.running())
            return False

        c.wait_for(what, agreed, 120, 0.3)

    def wait_missed(self, brokers):
        self.wait_listing("the brokers are fenced", brokers, lambda _, is_listed: not is_listed)

    @contextlib.contextmanager
    def cut_off(self, brokers):
        with network.dropping([(b, network.ZOOKEEPER) for b in brokers]):
            yield
        self.wait_listing("the brokers are back", brokers, lambda b, is_listed: is_listed or not b.running())
