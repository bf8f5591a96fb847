"""The faults, and the schedule that a seed selects from them.

A fault starts from a healthy cluster and returns with every process started and the network whole. It damages at
most one broker's disk (min ISR - 1), so no fault excuses the loss of an acknowledged record.

Sleeps here set the length or the moment of a fault. They never wait for a result.
"""

import contextlib
import os
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import cluster as c
import disks
import network
from life import Life
from loaded_cluster import require
from workloads import REPLICAS

SESSION_S = 6
SECONDS = {"short": SESSION_S / 4, "long": SESSION_S + 1.5}
CLEAN_STOP_DAMAGE = tuple(name for name in disks.DAMAGE if name != "lost-tail")

# Method of Faults: (weight, {parameter: choices})
FAULTS = {
    "stop": (2, {"by": ("drain", "sigterm"), "disk": CLEAN_STOP_DAMAGE}),
    "restart": (2, {"count": ("one", "two", "all")}),
    "shutdown": (4, {"by": ("flag", "stopping-all"), "disk": CLEAN_STOP_DAMAGE}),
    "shutdown_one_stays_down": (1, {"by": ("flag", "stopping-all")}),
    "kill": (6, {"count": ("one", "two", "all"), "pace": ("together", "in-turn"), "disk": tuple(disks.DAMAGE)}),
    "io_errors": (1, {"scope": ("topic", "disk")}),
    "reassign": (2, {"during": ("nothing", "kill")}),
    "zookeeper_outage": (2, {"by": ("freeze", "restart", "network"), "length": tuple(SECONDS)}),
    "partition": (3, {"lose": ("zookeeper", "one-broker", "brokers", "both"), "length": tuple(SECONDS)}),
    "disturb": (1, {"event": ("pause", "lose_session", "move_controller")}),
}
# Steps in which no broker fails, so that no record may be lost whatever its acks setting.
PLANNED = {
    "stop": (2, {"by": ("drain", "sigterm"), "disk": ("intact",)}),
    "restart": (2, {"count": ("one", "two", "all")}),
    "reassign": (2, {"during": ("nothing",)}),
    "drain_and_undo": (2, {"controller": ("stays", "moves")}),
}


def plan(seed, length, table=FAULTS, brokers=None):
    """The number of brokers, and the steps as (fault, parameters)."""
    rng = random.Random(seed)
    names = rng.choices(list(table), [weight for weight, _ in table.values()], k=length)
    steps = [(name, {key: rng.choice(values) for key, values in table[name][1].items()}) for name in names]
    return brokers or REPLICAS + ("reassign" in names or rng.random() < 0.25), steps


def describe(name, parameters):
    return " ".join([name, *(f"{key}={value}" for key, value in parameters.items())])


def concurrently(action, brokers):
    with ThreadPoolExecutor(len(brokers)) as pool:
        list(pool.map(action, brokers))


class Faults:
    brokers = None  # the seed decides
    has_one_history = True  # in ZooKeeper

    def __init__(self, loaded, seed, note):
        self.loaded, self.cluster, self.note = loaded, loaded.cluster, note
        self.rng = random.Random(f"{seed}-faults")
        self.life = Life(self.cluster, seed)

    def run_step(self, name, parameters):
        getattr(self, name)(**parameters)
        self.loaded.expect_healthy()

    def choose(self, count):
        brokers = self.cluster.brokers
        chosen = self.rng.sample(brokers, {"one": 1, "two": 2, "all": len(brokers)}[count])
        self.note(f"brokers {[b.id for b in chosen]}, controller {self.cluster.controller().id}")
        return chosen

    def choose_victim(self, stop_order):
        """Prefer the broker that stops last: it may be the last ISR member."""
        return self.rng.choice((stop_order[-1], self.rng.choice(stop_order)))

    def start(self, brokers):
        for broker in self.rng.sample(brokers, len(brokers)):
            self.note(f"start broker {broker.id}")
            broker.start(wait=False)
            time.sleep(self.rng.choice((0, 0.2, 1)))
        for broker in brokers:
            broker.wait_running()

    def save_copy(self, broker, disk):
        if disk == "old-backup":
            self.loaded.stop(broker)
            disks.save_copy(broker)
            broker.start()
        else:
            broker.freeze()
            disks.save_copy(broker)
            broker.signal(signal.SIGCONT)
        self.loaded.expect_healthy()

    @contextlib.contextmanager
    def outage(self, brokers, disk):
        """The body stops the brokers. Afterwards, damage the disk of one and start them in a random order."""
        victim = self.choose_victim(brokers)
        if disks.DAMAGE[disk] is disks.restore:
            self.save_copy(victim, disk)
        yield
        self.note(f"disk of broker {victim.id}: {disk}")
        # File sizes vary between runs and must not affect the later choices.
        disks.DAMAGE[disk](victim, random.Random(self.rng.random()))
        self.start(brokers)

    def stop_cluster(self, brokers, by):
        if by == "stopping-all":
            # The first drain may complete before the last request arrives.
            concurrently(lambda b: self.loaded.stop(b, verdicts=("cluster-stop", "drained")), brokers)
            return
        self.loaded.drain(brokers[0], "--cluster-shutdown", verdicts=("cluster-stop",))
        for broker in brokers:
            self.loaded.stop(broker, verdicts=("cluster-stop",))
            time.sleep(self.rng.choice((0, 0.5)))

    # --- the faults ---

    def stop(self, by, disk):
        (broker,) = self.choose("one")
        with self.outage([broker], disk):
            if by == "drain":
                self.loaded.drain(broker)
            self.loaded.terminate(broker)
            self.loaded.expect_progress()

    def restart(self, count):
        def restart_one(broker):
            self.loaded.stop(broker, "--restart")
            broker.start()

        concurrently(restart_one, self.choose(count))

    def drain_and_undo(self, controller):
        with ThreadPoolExecutor(1) as pool:
            drained = pool.submit(self.life.drain_and_return)
            if controller == "moves":
                time.sleep(self.rng.uniform(0, 0.05))
                self.life.move_controller()
            drained.result()
        self.cluster.wait_in_sync()
        self.life.elect_preferred()

    def shutdown(self, by, disk):
        brokers = self.choose("all")
        with self.outage(brokers, disk):
            self.stop_cluster(brokers, by)

    def shutdown_one_stays_down(self, by):
        brokers = self.choose("all")
        absent = self.choose_victim(brokers)
        self.stop_cluster(brokers, by)
        self.start([b for b in brokers if b is not absent])
        self.loaded.expect_progress()
        self.start([absent])

    def kill(self, count, pace, disk):
        brokers = self.choose(count)
        with self.outage(brokers, disk):
            leaves_proof = self.rng.random() < 0.7  # otherwise they return while their old sessions last
            for broker in brokers:
                if leaves_proof or pace == "in-turn":
                    broker.kill()
                else:
                    broker.vanish()
                if pace == "in-turn":
                    time.sleep(self.rng.uniform(0.1, 0.8))

    def io_errors(self, scope):
        topic = self.loaded.workloads[0].topic
        replicas = c.wait_for("partitions are listed", lambda: self.cluster.partitions(topic))[0]["replicas"]
        broker = self.cluster[self.rng.choice(sorted(replicas))]
        self.note(f"broker {broker.id}")
        shim, trigger = self.cluster.build / "tests/support/libio_fault.so", broker.dir / "io-fault"
        require(shim.exists(), f"{shim} is missing: build it, without sanitizers")
        self.loaded.stop(broker)
        broker.env = {"LD_PRELOAD": str(shim), "IO_FAULT": str(trigger)}
        broker.start()
        broker.env = {}
        self.loaded.expect_healthy()

        def noticed():
            return not broker.running() or (broker.try_get("/v1/broker") or {}).get("offline")

        trigger.write_text(f"/b{broker.id}/data/" + (f"{topic}-" if scope == "topic" else ""))
        c.wait_for(f"broker {broker.id} takes its replicas offline", noticed, 60, 0.1)
        self.loaded.expect_progress()
        broker.process.terminate()  # it may have exited already, having lost its only log directory
        status = broker.process.wait(60)
        require(status in (0, 1), f"broker {broker.id} exited with status {status} after I/O errors")
        trigger.unlink()
        self.start([broker])

    def reassign(self, during):
        def meanwhile():
            if during == "kill":
                self.kill("one", "together", "intact")

        self.life.reassign(self.rng.choice(self.loaded.workloads).topic, REPLICAS, meanwhile)

    def zookeeper_outage(self, by, length):
        with contextlib.ExitStack() as repair:
            if by == "network":
                repair.enter_context(network.dropping([(b, network.ZOOKEEPER) for b in self.cluster.brokers]))
            elif by == "freeze":
                c.freeze(self.cluster.zookeeper_pid())
                repair.callback(os.kill, self.cluster.zookeeper_pid(), signal.SIGCONT)
            else:
                self.cluster.stop_zookeeper()
                repair.callback(self.cluster.start_zookeeper)
            time.sleep(SECONDS[length])
            self.loaded.expect_progress()

    def partition(self, lose, length):
        """Clients still reach the isolated broker, so it can wrongly acknowledge their writes."""
        broker, *others = self.choose("all")
        peers = {"zookeeper": [], "one-broker": others[:1]}.get(lose, others)
        routes = [(broker, peer.host) for peer in peers] + [(peer, broker.host) for peer in peers]
        if lose in ("zookeeper", "both"):
            routes.append((broker, network.ZOOKEEPER))
        with network.dropping(routes):
            time.sleep(SECONDS[length])

    def disturb(self, event):
        getattr(self.life, event)()
