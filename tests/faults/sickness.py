"""Faults that leave one broker running but sick: damaged logs, a wrong clock, a full or frozen disk, and one-way
network partitions. The rules of faults.py apply."""

import random
import time

import cluster as c
import disks
import network
import wrong_clock
from controller_history import History
from faults import Faults
from group_link import serving_coordinator
from loaded_cluster import POLL_S, require
from workloads import MIN_ISR, Commits, Stream

ROLES = ("controller", "coordinator", "any")
CLOCK_STEP_S = 8 * 86400  # more than the default retention
CONFIG = {
    "broker.health.timeout.ms": 4000,
    "log.verify.interval.ms": 3000,
    "log.verify.bytes.per.second": 1 << 26,
    "log.retention.check.interval.ms": 500,
    "offsets.retention.check.interval.ms": 500,
    "log.cleaner.backoff.ms": 86400000,  # the replicas are compared byte by byte
}

# Method of Sickness: (weight, {parameter: choices})
SICKNESS = {
    "damage": (8, {"role": ROLES, "kind": tuple(disks.ROT), "when": ("running", "stopped", "crashed")}),
    "clock_jump": (2, {"role": ROLES, "direction": ("ahead", "back"), "then": ("continue", "restart")}),
    "full_disk": (2, {"role": ROLES}),
    "frozen_disk": (2, {"role": ROLES}),
    "one_way": (3, {"role": ROLES, "drop": ("its-packets", "connections-to-it", "its-connections")}),
}


class VulnerableBroker(network.NamespacedBroker):
    """It has a file system and a clock of its own. The mount disappears with the schedule's mount namespace."""

    def configure(self, extra):
        super().configure({**extra, **CONFIG})
        disks.mount(self)
        self.set_clock(0)
        self.env = wrong_clock.environment(self.dir / "clock")

    def set_clock(self, offset_s):
        wrong_clock.set_offset(self.dir / "clock", offset_s)


class VulnerableCluster(network.NamespacedCluster):
    broker_class = VulnerableBroker


class Sickness(Faults):
    def __init__(self, loaded, seed, note):
        super().__init__(loaded, seed, note)
        for topic in {p["topic"] for p in c.wait_for("the partitions are listed", self.cluster.partitions)}:
            r = self.cluster.client("configs", "alter", "--topic", topic, "--add-config", "segment.bytes=4096",
                                    "--bootstrap", self.cluster.bootstrap)
            require(r.returncode == 0, f"cannot make the segments of {topic} small: {r.stderr}")

    def choose_role(self, role):
        if role == "any":
            return self.choose("one")[0]
        broker = self.cluster.controller() if role == "controller" else serving_coordinator(self.cluster, Commits.group)
        self.note(f"broker {broker.id}, controller {self.cluster.controller().id}")
        return broker

    def settle_leaders(self):
        """Returns the partitions once no leadership that an earlier step moved is still due to return."""
        r = self.cluster.client("preferred-election", "--bootstrap", self.cluster.bootstrap)
        require(r.returncode == 0, r.stdout + r.stderr)

        def settled():
            listed = self.cluster.partitions()
            return listed and all(p["leader"] == p["replicas"][0] for p in listed) and listed

        return c.wait_for("the preferred replicas lead", settled, 60, POLL_S)

    def expect_stepped_down(self, victim, state, copies=()):
        """Clients continue without the victim as a leader. It stays in the ISRs of the partitions that it @copies."""

        def has_stepped_down():
            view = self.cluster.get("/v1/partitions")
            return view and view["controller"] != victim.id and all(
                p["leader"] != victim.id and (victim.id in p["isr"]) == ((p["topic"], p["partition"]) in copies)
                and len(p["isr"]) >= MIN_ISR for p in view["partition_list"])

        c.wait_for(f"broker {victim.id} steps down", has_stepped_down, 60, POLL_S)
        self.loaded.expect_progress()
        health = c.wait_for("its health is known", lambda: self.cluster.get(f"/v1/brokers/{victim.id}"))["health"]
        require(health["state"] == state, f"broker {victim.id} is {state}, but is reported as {health}")
        for broker in self.cluster.brokers:
            self.check_verdict(broker, victim, copies)

    def expect_new_topic_led(self):
        """A topic that is created in ZooKeeper waits for log reports, which a sick replica may never send."""
        topic, row = f"found{len(self.loaded.verdicts)}", ":".join(str(b.id) for b in self.cluster.brokers)
        r = self.cluster.client("topics", "create", topic, "--replica-assignment-list", row,
                                "--zookeeper", self.cluster.zookeeper)
        require(r.returncode == 0, r.stdout + r.stderr)
        has_state = any(f"/{topic}/" in path for path in History(self.cluster).states)
        require(has_state, f"the command has returned before {topic} has a leader: {r.stderr}")
        c.wait_for(f"{topic} has a leader", lambda: (p := self.cluster.partitions(topic)) and not p[0]["offline"],
                   60, POLL_S)

    def check_verdict(self, broker, victim, copies):
        """Compare `stepdown check` with ZooKeeper's transaction log."""
        r = self.cluster.client("check", broker.id, "--endpoints", self.cluster.endpoints())
        require(r.returncode == 0 or broker is not victim, f"the sick broker's own stop is held up: {r.stdout}")
        gone = {broker.id} if copies else {broker.id, victim.id}
        for path, state in History(self.cluster).states.items():
            harmless = broker.id not in state["isr"] or len(set(state["isr"]) - gone) >= MIN_ISR
            require(r.returncode != 0 or harmless, f"the stop of broker {broker.id} is called safe: {path} is {state}")
        self.loaded.verdicts.append("safe" if r.returncode == 0 else "unsafe")

    # --- the faults ---

    def damage(self, role, kind, when):
        """Damages every log of one broker that is long enough, the internal topics included."""
        broker = self.choose_role(role)
        c.wait_for("the logs have old segments",
                   lambda: any(len(disks.segments(d)) >= disks.ROT_SEGMENTS for b in self.cluster.brokers
                               for d in disks.partition_dirs(b) if d.name.startswith(Stream.topic)), 60, POLL_S)
        if when == "stopped":
            self.loaded.stop(broker)
        elif when == "crashed":
            broker.kill(missed=True)
        self.note(f"damaged: {disks.rot(broker, kind, random.Random(self.rng.random()))}")
        if when != "running":
            broker.start()

    def clock_jump(self, role, direction, then):
        broker = self.choose_role(role)
        broker.set_clock(CLOCK_STEP_S if direction == "ahead" else -CLOCK_STEP_S)
        time.sleep(2)
        if then == "restart":
            self.loaded.stop(broker)
            broker.start()
            time.sleep(1)
        self.loaded.expect_healthy()
        broker.set_clock(0)

    def full_disk(self, role):
        with disks.filled(broker := self.choose_role(role)):
            self.expect_stepped_down(broker, "disk_full")

    def frozen_disk(self, role):
        with disks.frozen(broker := self.choose_role(role)):
            self.expect_stepped_down(broker, "disk_hung")
            self.expect_new_topic_led()

    def one_way(self, role, drop):
        """ZooKeeper and the clients still reach the broker."""
        broker = self.choose_role(role)
        peers = [b for b in self.cluster.brokers if b is not broker]
        # It can still fetch from the leaders that it knows, but the controller cannot notify it of new ones.
        followed = {(p["topic"], p["partition"]) for p in self.settle_leaders()
                    if broker.id in p["isr"] and p["leader"] != broker.id}
        with {"its-packets": lambda: network.dropping([(broker, peer.host) for peer in peers]),
              "connections-to-it": lambda: network.blocking([(peer, broker) for peer in peers]),
              "its-connections": lambda: network.blocking([(broker, peer) for peer in peers])}[drop]():
            self.expect_stepped_down(broker, "isolated", followed if drop == "connections-to-it" else ())
