"""The controller killed, paused past its session, and cut off from ZooKeeper, at any moment of a drain, a reassignment
and a topic deletion, under load.

Each run is decided by a seed of its own, which is printed: STEPDOWN_SEED=N STEPDOWN_RUNS=1 repeats it (the moment of the
fault and what it hits; not the scheduling of processes). Without STEPDOWN_RUNS: each fault with each operation once,
with fixed seeds, and one run with a random one. The whole loop: STEPDOWN_RUNS=200.

What must hold is checked against ZooKeeper's own transaction log, which has every write in order.
"""

import contextlib
import itertools
import json
import os
import random
import signal
import threading
import time
import unittest

import cluster as c
import tcp_proxy
from controller_history import History
from harness import ClusterCase, Load
from zk_client import ZooKeeperClient, ZooKeeperError

TIER = "release"
RUNS = int(os.environ.get("STEPDOWN_RUNS", "0"))
SEED = int(os.environ.get("STEPDOWN_SEED", "0"))
FAULTS, OPERATIONS = ("kill", "pause", "depose", "silence", "refuse"), ("drain", "reassign", "delete")
PARTITIONS = 12


class ProxiedCluster(c.Cluster):
    """Each broker reaches ZooKeeper through a proxy of its own."""

    proxies = None

    def zookeeper_for(self, broker):
        self.proxies = self.proxies or {}
        self.proxies[broker.id] = tcp_proxy.Proxy(lambda: self.zookeeper)
        return self.proxies[broker.id].address

    def down(self):
        super().down()
        for p in (self.proxies or {}).values():
            p.close()


class Watch(threading.Thread):
    """Asks all brokers how the drain stands, all the time, and remembers who said "0 remaining" and when (I16)."""

    def __init__(self, case):
        super().__init__(daemon=True)
        self.case, self.target, self.claims, self.ended = case, None, [], False

    def run(self):
        while not self.ended:
            for b in self.case.cluster.brokers:
                target = self.target
                if target:
                    self.ask(b, *target)
            time.sleep(0.005)

    def ask(self, b, drained, drain_id):
        before = time.time()
        try:
            status, s = b.request("GET", f"/v1/brokers/{drained}/drain", timeout=0.3)
        except (OSError, c.ClusterError):
            return
        if status == 200 and s.get("drain_id") == drain_id and s["leaders_remaining"] == 0 and not s.get("error"):
            self.claims.append((before, time.time(), drained, b.id, s["state"]))


class ControllerFaults(ClusterCase):
    brokers = 4
    sidecars = False
    cluster_class = ProxiedCluster
    config = {
        **ClusterCase.config,
        "zookeeper.session.timeout.ms": 4000,  # its end is waited for in most runs
        "replica.lag.time.max.ms": 2000,
        "controlled.shutdown.max.retries": 1,
    }

    # --- what ZooKeeper has ---
    def zk(self):
        return ZooKeeperClient(self.cluster.zookeeper)

    def znode(self, path):
        with self.zk() as z:
            data = z.get(path)
        return json.loads(data) if data else None

    def epoch(self):
        return self.znode("/controller_epoch")

    def session(self, b):
        """In which @b is registered."""
        with self.zk() as z:
            return z.session_of(f"/brokers/ids/{b.id}")

    def controller(self):
        """As ZooKeeper has it: the last one may not have heard yet that it is none any more, and answer."""
        return self.cluster[c.wait_for("there is a controller", lambda: self.znode("/controller"))["brokerid"]]

    def make_znode(self, path, data):
        with self.zk() as z:
            try:
                z.make(path, data)
            except ZooKeeperError:
                pass  # it is there: what was asked for before is under way

    # --- operations: each begins something and returns what to wait for ---
    def begin_drain(self, n, rng):
        drained = rng.choice(self.cluster.brokers)
        ids = (f"run-{n}-{i}" for i in itertools.count())
        drain_id, session = next(ids), self.session(drained)
        self.watch.target = (drained.id, drain_id)

        def put():
            nonlocal drain_id, session
            for b in self.cluster.brokers:
                if b is not self.stopped and b.running():
                    try:
                        status, body = b.request("PUT", f"/v1/brokers/{drained.id}/drain", {"drain_id": drain_id}, timeout=2)
                        # A drain ends with its broker's registration (D2), of which a fault is not the only end. Nothing else ends one.
                        if status == 410 and self.session(drained) != session:
                            drain_id, session = next(ids), self.session(drained)
                            self.watch.target = (drained.id, drain_id)
                        return status == 200 and body
                    except (OSError, c.ClusterError):
                        continue
            return None

        def ended():
            s = put()
            return s and s["state"] == "drained" and s["leaders_remaining"] == 0

        def undo():
            self.watch.target = None
            c.wait_for("the drain is undone", lambda: self.ask_controller("DELETE", f"/v1/brokers/{drained.id}/drain")[0] == 200)

        threading.Thread(target=put, daemon=True).start()
        return "drained", ended, undo

    def begin_reassign(self, n, rng):
        del n
        wanted = {str(p): rng.sample([b.id for b in self.cluster.brokers], 3) for p in range(PARTITIONS)}
        request = {"version": 1, "partitions": [{"topic": "moved", "partition": int(p), "replicas": r} for p, r in wanted.items()]}
        threading.Thread(target=self.make_znode, args=("/admin/reassign_partitions", json.dumps(request).encode()), daemon=True).start()

        def ended():
            if self.znode("/admin/reassign_partitions") is not None:
                return False
            t = self.znode("/brokers/topics/moved")
            if t.get("adding_replicas") or t.get("removing_replicas"):
                return False
            if t["partitions"] != wanted:  # refused: the broker the fault hit was not alive when it was read
                self.refused += 1
                self.make_znode("/admin/reassign_partitions", json.dumps(request).encode())
                return False
            return True

        return "reassigned", ended, lambda: None

    def begin_delete(self, n, rng):
        del rng
        topic = f"gone-{n}"
        self.cluster.create_topic(topic, PARTITIONS, 3)
        threading.Thread(target=self.make_znode, args=(f"/admin/delete_topics/{topic}", b""), daemon=True).start()

        def ended():
            return (self.znode(f"/brokers/topics/{topic}") is None
                    and not any(list((b.dir / "data").glob(f"{topic}-{'[0-9]' * d}")) for d in (1, 2) for b in self.cluster.brokers))

        return "deleted", ended, lambda: None

    # --- faults: until another is controller, and a moment longer ---
    def replaced(self, before):
        c.wait_for("another controller is elected", lambda: self.epoch() > before, 30)

    def fenced(self, b):
        """How many of its writes @b has seen refused since it was started."""
        return int(b.metric("stepdown_controller_fenced_total"))

    def fault_kill(self, victim, before, rng):
        self.n_fenced += self.fenced(victim)
        victim.kill()
        if rng.random() < 0.5:
            self.replaced(before)
        victim.start(wait=False)
        victim.wait_running()

    def fault_pause(self, victim, before, rng):
        victim.signal(signal.SIGSTOP)
        self.stopped = victim
        try:
            self.replaced(before)
            time.sleep(rng.uniform(0, 0.5))
        finally:
            victim.signal(signal.SIGCONT)
            self.stopped = None

    def fault_depose(self, victim, before, rng):
        """Replaced while it is paused, but its session lives on: nothing but the epoch refuses what it has begun."""
        del rng
        victim.signal(signal.SIGSTOP)
        self.stopped = victim
        z = self.zk()
        try:
            with contextlib.suppress(ZooKeeperError):  # it has lost its session by itself
                z.delete("/controller")
            self.replaced(before)
        finally:
            z.close()
            victim.signal(signal.SIGCONT)
            self.stopped = None

    def cut(self, victim, before, rng, mode):
        proxy = self.cluster.proxies[victim.id]
        if mode == tcp_proxy.REFUSE:
            proxy.cut()
        else:
            proxy.set(mode)
        try:
            self.replaced(before)
            time.sleep(rng.uniform(0, 0.5))
        finally:
            proxy.set(tcp_proxy.PASS)

    def fault_silence(self, victim, before, rng):
        self.cut(victim, before, rng, tcp_proxy.SILENT)

    def fault_refuse(self, victim, before, rng):
        self.cut(victim, before, rng, tcp_proxy.REFUSE)

    # --- a run ---
    def one(self, n, seed, fault=None, operation=None):
        rng = random.Random(seed)
        chosen = rng.choice(FAULTS), rng.choice(OPERATIONS)
        fault, operation = fault or chosen[0], operation or chosen[1]
        moment = rng.choice((0, 0.01, 0.05, 0.2, 0.5)) * rng.random()
        began = time.monotonic()
        before, victim = self.epoch(), self.controller()
        done, ended, undo = getattr(self, "begin_" + operation)(n, rng)
        time.sleep(moment)  # the phase is what is random here, not a wait for a result
        getattr(self, "fault_" + fault)(victim, before, rng)
        c.wait_for(f"it is {done} (seed {seed})", ended, interval=0.05)
        undo()
        self.cluster.wait_brokers(self.brokers)
        self.cluster.wait_in_sync()
        self.load.wait_acked(20)
        s = self.load.stats()
        self.assertEqual((s["lost_so_far"], s["out_of_order"], s["failed"]), (0, 0, 0), (seed, s))
        print(f"run {n} seed {seed}: {fault} {moment * 1000:.0f} ms into {operation}, {time.monotonic() - began:.1f} s", flush=True)

    def plan(self):
        if RUNS or SEED:
            first = SEED or random.randrange(1 << 30)
            return [(first + i, None, None) for i in range(RUNS or 1)]
        fixed = [(i, f, o) for i, (f, o) in enumerate((f, o) for f in FAULTS for o in OPERATIONS)]
        return [*fixed, (random.randrange(1 << 30), None, None)]

    # KAFKA-532
    def test_there_is_one_controller_and_what_it_began_is_ended(self):
        self.stopped, self.refused, self.n_fenced = None, 0, 0
        self.cluster.create_topic("load", PARTITIONS, 3, min_insync_replicas=2)
        self.cluster.create_topic("moved", PARTITIONS, 3)
        self.cluster.wait_in_sync()
        self.watch = Watch(self)
        self.watch.start()
        with Load(self.cluster, "load", PARTITIONS, rate=200) as self.load:
            for n, (seed, fault, operation) in enumerate(self.plan()):
                self.one(n, seed, fault, operation)
            totals = self.load.finish()
        self.watch.ended = True
        self.watch.join()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        self.check_history()

    def check_history(self):
        h = History(self.cluster)
        too_low = [claim for claim in self.watch.claims if h.led_throughout(claim[2], claim[0] - 0.001, claim[1] + 0.02)]
        logs = "".join(b.log for b in self.cluster.brokers)
        print(f"{len(h.epochs)} controllers, {h.n_writes} states written, {len(self.watch.claims)} times 0 remaining; refused: "
              f"{self.n_fenced + sum(map(self.fenced, self.cluster.brokers))} writes of replaced controllers, "
              f"{logs.count('stale-controller-epoch')} of their requests, {self.refused} reassignments to a dead broker", flush=True)
        self.assertEqual(h.wrong[:3], [])
        self.assertEqual(too_low[:3], [])
        self.assertGreater(h.n_writes, 100)


if __name__ == "__main__":
    unittest.main()
