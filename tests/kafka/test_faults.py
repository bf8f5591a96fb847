"""Seeded runs in which all three brokers request a stop or a drain while one process is killed or frozen.

STEPDOWN_KAFKA_RUNS sets the number of runs, and STEPDOWN_SEED the first seed. Each run checks, independently of the
driver, that no two brokers hold a verdict together, that every verdict is true, and that every replica order is
restored.
"""

import json
import math
import os
import random
import signal
import threading
import time

import cluster as c
from stock_kafka import SLOT_TOPIC, StockKafka, StockKafkaCase, in_parallel, metadata

TIER = "release"
RUNS = int(os.environ.get("STEPDOWN_KAFKA_RUNS", "50"))
FIRST_SEED = int(os.environ.get("STEPDOWN_SEED") or random.randrange(1 << 30))
# A verdict rests on responses from before it. They may be this old if a process stalls.
EVIDENCE_S = 4


class QuickKafka(StockKafka):
    def kafka_settings(self, _node):
        return {"broker.session.timeout.ms": 6000, "broker.heartbeat.interval.ms": 500}


class Run:
    def __init__(self, case, seed):
        self.case, self.cluster, rng = case, case.cluster, random.Random(seed)
        self.victim_kind = rng.choice(["sidecar", "slot leader", "controller"])
        self.action = rng.choice(["kill", "freeze"])
        self.delay_s, self.length_s = rng.uniform(0, 5), rng.uniform(2, 10)
        self.pick = rng.choice(self.cluster.brokers)
        self.plans = {n.id: (rng.uniform(0, 1), rng.random() < 0.7, rng.random() < 0.15) for n in self.cluster.brokers}
        self.victim, self.began, self.ended = None, math.inf, math.inf
        self.lock = threading.Lock()
        self.held, self.verdicts = [], []

    def choose_victim(self):
        if self.victim_kind == "controller":
            return self.cluster.controller()
        if self.victim_kind == "slot leader":
            return self.cluster[metadata(self.pick)[SLOT_TOPIC, 0]["leader"]]
        holders = self.cluster.overview().get("slot_holders")
        return self.cluster[holders[0]["broker"]] if holders else self.pick

    def disturb(self):
        """The sleeps are the schedule; no result depends on them."""
        time.sleep(self.delay_s)
        with self.lock:  # not during a planned restart
            node = self.choose_victim()
            on_sidecar = self.victim_kind == "sidecar"
            pid = node.sidecar.pid if on_sidecar else node.pid()
            if not on_sidecar:
                self.victim, self.began = node, time.time()
            os.kill(pid, signal.SIGKILL if self.action == "kill" else signal.SIGSTOP)
            time.sleep(self.length_s)
            self.ended = time.time()
            if self.action == "freeze":
                os.kill(pid, signal.SIGCONT)
            elif on_sidecar:
                node.kill_sidecar()
                node.start_sidecar()
            else:
                node.process.wait()
                node.start_unit()

    def check_verdict(self, node, record, at):
        if node is not self.victim and self.began + EVIDENCE_S < at < self.ended:
            self.case.fail(f"broker {node.id} got a verdict while broker {self.victim.id} was out: {record}")
        try:
            view = metadata(node)
        except (OSError, EOFError):
            view = None
        if self.victim:  # the fault itself changes leaders and ISRs
            return
        self.case.assertTrue(all(len(set(p["isr"]) - {node.id}) >= 2 for p in view.values()), (record, view))
        if record["verdict"] == "drained":
            self.case.assertNotIn(node.id, [p["leader"] for p in view.values()], record)

    def request(self, node):
        delay_s, demote, restart = self.plans[node.id]
        time.sleep(delay_s)
        r = node.stepdown("drain", "--wait", "--json", "--restart", "--deadline", "4min",
                          *([] if demote else ["--before-stop"]))
        at, record = time.time(), json.loads(r.stdout)
        self.verdicts.append(record["verdict"])
        if node is self.victim and record["verdict"] in ("unknown-broker", "stale", "broker-gone"):
            return
        self.case.assertEqual(record["verdict"], "drained" if demote else "cleared", record)
        self.check_verdict(node, record, at)
        if restart and self.lock.acquire(blocking=False):
            try:
                if not self.victim:
                    node.stop()
                    node.start_unit()
                    self.held.append((at, time.time(), node))
                    node.wait_running(180)
                    return
            finally:
                self.lock.release()
        time.sleep(0.7)  # long enough for a second holder to show
        self.held.append((at, time.time(), node))
        c.wait_for("the undo succeeds", lambda: node.stepdown("drain", "--undo").returncode == 0, 180, 0.5)

    def execute(self):
        orders = self.cluster.orders()
        in_parallel(lambda node: self.request(node) if node else self.disturb(), [None, *self.cluster.brokers])
        # A holder that is taken down loses the slot when it is back.
        spans = sorted((start, min(end, self.began) if node is self.victim and start < self.began else end)
                       for start, end, node in self.held)
        for (_, end), (start, _) in zip(spans, spans[1:], strict=False):
            self.case.assertLessEqual(end, start, "two brokers held a verdict together")
        self.cluster.wait_idle()
        c.wait_for("every order is restored", lambda: self.cluster.orders() == orders, 60, 0.2)


class Faults(StockKafkaCase):
    cluster_class = QuickKafka

    def sidecar_settings(self, _node):
        return {"endpoints.refresh": "2s"}

    def test_seeded_faults(self):
        for seed in range(FIRST_SEED, FIRST_SEED + RUNS):
            run, began = Run(self, seed), time.monotonic()
            print(f"STEPDOWN_SEED={seed}: {run.action} the {run.victim_kind}: ", end="", flush=True)
            run.execute()
            print(*run.verdicts, f"in {time.monotonic() - began:.0f} s", flush=True)
            self.cluster.rebalance()
