"""A cluster under load, the operator's commands on it, and the checks that apply whatever the fault."""

import json
import subprocess
import time

import cluster as c
from controller_history import History
from judge import Placement, is_writable
from stop_outcome import is_protected
from workloads import MIN_ISR

POLL_S = 0.1


def require(condition, message):
    if not condition:
        raise c.ClusterError(message)


class LoadedCluster:
    def __init__(self, cluster, workloads):
        self.cluster = cluster
        self.workloads = [workload(cluster) for workload in workloads]
        self.verdicts = []
        self.admitted = set()  # brokers that may stop at any moment
        self.concurrent = 0  # verdicts while there was another

    def start_load(self):
        for workload in self.workloads:
            workload.start()
        self.expect_healthy()

    def close(self):
        for workload in self.workloads:
            workload.close()
        self.cluster.down()

    def run_drain(self, broker, *flags):
        """Run the drain as ExecStop= does, with the broker's own version of the client. Returns its record too."""
        file = broker.dir / "last-stop.json"
        file.unlink(missing_ok=True)
        r = subprocess.run(
            [*broker.launcher, broker.build / "sidecar/cli/stepdown", "drain", "--wait", "--deadline", "90s",
             "--config", broker.dir / "sidecar.yaml", "--result-file", file, *flags],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=150, check=False)
        return r, json.loads(file.read_text()) if file.exists() else {}

    def drain(self, broker, *flags, verdicts=("drained",)):
        r, record = self.run_drain(broker, *flags)
        verdict = record.get("verdict")
        require(verdict in verdicts and r.returncode == 0,
                f"the drain of broker {broker.id} returned {verdict} with status {r.returncode}, "
                f"expected {' or '.join(verdicts)}: {(r.stdout + r.stderr)[-500:]}")
        require(is_protected(record, verdicts), f"the drain of broker {broker.id} is unprotected: {record}")
        if verdict == "drained":
            self.check_drained(broker, others_stay="cluster-stop" not in verdicts)
        self.verdicts.append(verdict)

    def check_drained(self, broker, others_stay):
        """Compare the verdict with ZooKeeper's transaction log instead of trusting the controller."""
        gone = self.admitted | {broker.id}
        self.concurrent += others_stay and len(gone) > 1
        for path, p in self.placements().items():
            require(is_writable(p, gone) if others_stay else p.leader != broker.id,
                    f"broker {broker.id} is reported as drained, but {path} is {p}")

    def placements(self):
        """Unlike Metadata, the log is never stale, so a verdict can be judged before the broker stops."""
        return {path: Placement(state["leader"], (), state["isr"], MIN_ISR)
                for path, state in History(self.cluster).states.items()}

    def terminate(self, broker):
        status = broker.stop()
        require(status == 0, f"broker {broker.id} exited with status {status} after SIGTERM")

    def stop(self, broker, *flags, verdicts=("drained",), sigterm_after_s=0):
        self.drain(broker, *flags, verdicts=verdicts)
        self.admitted.add(broker.id)
        time.sleep(sigterm_after_s)
        self.terminate(broker)
        self.admitted.discard(broker.id)

    def expect_progress(self):
        for workload in self.workloads:
            workload.expect_progress()

    def expect_healthy(self):
        """Without further commands, every replica catches up, the drain slot is released and clients are served."""
        for broker in self.cluster.brokers:
            require(broker.running(), f"broker {broker.id} exited with status {broker.process.returncode}")
            require(broker.pid("sidecar"), f"the sidecar of broker {broker.id} exited")
        c.wait_for("every broker has a ZooKeeper lease", self.leases_are_valid, 60, POLL_S)
        self.cluster.wait_in_sync(interval=POLL_S)
        c.wait_for("the drain slot is free", self.slot_is_free, 60, POLL_S)
        self.expect_progress()
        self.expect_identical_replicas()
        c.wait_for("no broker is sick or damaged", self.none_is_sick, 60, POLL_S)
        self.cluster.wait_in_sync(interval=POLL_S)
        for workload in self.workloads:
            workload.on_healthy()

    def leases_are_valid(self):
        """Without ZooKeeper, brokers keep serving and report the last known state, which may look healthy."""
        return all((b.try_get("/v1/broker") or {}).get("lease_valid") for b in self.cluster.brokers)

    def none_is_sick(self):
        """Released brokers report no health."""
        reports = [b.try_get("/v1/broker") for b in self.cluster.brokers]
        return all(r and r.get("health", {}).get("state") in (None, "healthy", "disk_slow") for r in reports)

    def slot_is_free(self):
        status = self.cluster.get("/v1/brokers/1/drain")
        return status and status["slot"] is None

    def expect_identical_replicas(self):
        """ISR membership is only a claim. Every replica's segments must hold the same bytes."""
        topics = {workload.topic for workload in self.workloads if workload.has_identical_files}
        for p in c.wait_for("the controller lists the partitions", self.cluster.partitions, 60, POLL_S):
            if p["topic"] in topics:
                name = f"{p['topic']}-{p['partition']}"
                dirs = [self.cluster[i].dir / "data" / name for i in p["replicas"]]
                size = max(map(len, c.wait_for(f"{name} is read", lambda dirs=dirs: read_logs(dirs))))
                c.wait_for(f"the replicas of {name} are identical", lambda d=dirs, s=size: same_logs(d, s), 30, POLL_S)


def read_logs(directories):
    try:
        return [b"".join(f.read_bytes() for f in sorted(d.glob("*.log"))) for d in directories]
    except FileNotFoundError:  # a truncation or a repair removed the segment
        return None


def same_logs(directories, size):
    """The logs grow while they are read. Each must reach @size, and they must agree as far as all of them go."""
    logs = read_logs(directories)
    shortest = min(map(len, logs)) if logs else -1
    return shortest >= size and len({log[:shortest] for log in logs}) == 1
