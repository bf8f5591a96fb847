"""./demo --bad-config: every broker is restarted with a configuration that keeps it from starting."""

import json
import threading
import time

import cluster as c

BAD_LINE = "num.network.threads: many\n"
DEADLINE_S = 35
# drain.reserve shortens the default deadline from 25 minutes, so that the demo can outlast it.
SIDECAR_SETTINGS = {"drain.reserve": f"{1800 - DEADLINE_S}s"}


def require(condition, failure):
    if not condition:
        raise c.ClusterError(failure)


class BadConfig:
    def __init__(self, demo):
        self.demo, self.cluster = demo, demo.cluster
        self.leaders = {b["id"]: b["leaders"] for b in self.cluster.get("/v1/cluster")["brokers"]}
        self.began = time.monotonic()
        self.failed, self.finished = [], []

    def run(self):
        good = {path: path.read_text() for path in map(self.cluster.broker_config, self.cluster.ids)}
        self.demo.note(f"all brokers: restarting concurrently with the invalid setting '{BAD_LINE.strip()}'")
        for path, text in good.items():
            path.write_text(text + BAD_LINE)
        for i in self.cluster.ids:
            threading.Thread(target=self.bring_up, args=(i, self.cluster.restart), daemon=True).start()
        self.watch("all brokers: restarting", "a broker fails to start", lambda: self.failed)
        down = self.failed[0]
        self.demo.note(f"broker {down}: cannot start; the others must outlast their deadline of {DEADLINE_S} s")
        self.outlast_deadline(down)

        self.demo.note(f"repairing the configuration of all brokers, and starting broker {down}")
        for path, text in good.items():
            path.write_text(text)
        self.bring_up(down, self.cluster.start)
        self.watch("repaired", "all restarts finish", lambda: len(self.finished) == len(self.cluster.ids))
        for i in self.cluster.ids:
            require(not self.cluster.last_drain(i)["unprotected"], f"the stop of broker {i} was unprotected")

    def bring_up(self, i, action):
        try:
            action(i)
        except c.ClusterError:
            self.failed.append(i)
            return
        self.demo.report_return(i, self.leaders[i], self.began, self.cluster.last_drain(i))
        self.finished.append(i)

    def watch(self, phase, what, condition):
        def done():
            self.demo.view(phase)
            require(len(self.failed) <= 1, f"more than one start failed: brokers {self.failed}")
            return condition()

        c.wait_for(what, done, 120, 0.5)

    def outlast_deadline(self, down):
        phase, others = f"broker {down} is down", [i for i in self.cluster.ids if i != down]

        def blocked_s(i):
            return json.loads(self.cluster.drain_status(i, "--json"))["blocked_seconds"]

        self.watch(phase, "the deadline has passed", lambda: all(blocked_s(i) > DEADLINE_S + 2 for i in others))
        acked = c.wait_for("the producer reports", self.demo.load.stats)["acked"]
        self.watch(phase, "the others accept writes", lambda: self.demo.load.stats().get("acked", 0) > acked)
        require(self.cluster.get("/v1/cluster")["offline"] == 0, "partitions are offline")
        for i in others:
            status = self.cluster.drain_status(i).splitlines()[0]
            require(f"held by broker {down}" in status, f"broker {i} does not report why it waits: {status}")
            self.demo.note(f"broker {i}: still serving. {status}")
