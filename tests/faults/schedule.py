"""Runs schedules, inside the network namespace that `run` created: schedule.py MODE STEPS

For each input line [SEED, DIRECTORY], it writes steps.log and result.json there. It then prints a line if the schedule
passed and it can run another. Otherwise it exits, with status 1 after a failure.
"""

import contextlib
import json
import os
import signal
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

import cluster as c
from controller_history import History
from faults import FAULTS, PLANNED, SESSION_S, Faults, describe, plan
from ledgers import Compacted, Kept
from life import Elections
from loaded_cluster import LoadedCluster, require
from lost_settings import SETTINGS, Overdue, SettingsFaults
from network import NamespacedCluster
from pauses import JUDGES, PAUSES, PausableCluster, Pauses
from racks import RACKS, RackedCluster, RackFaults
from restores import RESTORES, Orders, RestoredCluster, RestoreFaults
from sickness import SICKNESS, Sickness, VulnerableCluster
from storage import LEDGERS, STORAGE, StorageCluster, StorageFaults
from transactions import Transactions
from workloads import MIN_ISR, Commits, Idle, LeaderAcks, Stream

WORKLOADS = (Stream, Idle, Commits, Transactions)
# mode: (table of steps, their class, the cluster's class, workloads)
MODES = {
    "faults": (FAULTS, Faults, NamespacedCluster, WORKLOADS),
    "sick": (SICKNESS, Sickness, VulnerableCluster, WORKLOADS),
    "planned": (PLANNED, Faults, NamespacedCluster, (*WORKLOADS, LeaderAcks)),
    "pauses": (PAUSES, Pauses, PausableCluster, JUDGES),
    "racks": (RACKS, RackFaults, RackedCluster, WORKLOADS),
    "storage": (STORAGE, StorageFaults, StorageCluster, LEDGERS),
    "settings": (SETTINGS, SettingsFaults, StorageCluster, (Kept, Compacted, Overdue)),
    "restores": (RESTORES, RestoreFaults, RestoredCluster, (Orders,)),
}


def broker_config(broker):
    return {
        "zookeeper.session.timeout.ms": SESSION_S * 1000,
        "replica.lag.time.max.ms": 4000,
        "replica.high.watermark.checkpoint.interval.ms": 500,
        "log.flush.offset.checkpoint.interval.ms": 3000,
        "offsets.topic.num.partitions": 2,
        "transaction.state.log.num.partitions": 2,
        "min.insync.replicas": MIN_ISR,
        "log.segment.bytes": 32768,
        "state.change.log": str(broker.dir / "state-change.log"),  # outside the disk that faults damage
    }


def note(text):
    print(datetime.now(UTC).strftime("%H:%M:%S.%f")[:-3], text, flush=True)


class Schedule:
    def __init__(self, directory, mode):
        self.table, self.faults_class, cluster_class, workloads = MODES[mode]
        self.cluster = cluster_class(directory)
        self.loaded = LoadedCluster(self.cluster, workloads)
        self.failures, self.steps, self.leader_changes = [], 0, 0

    @contextlib.contextmanager
    def recording_failure(self):
        try:
            yield
        except (c.ClusterError, OSError, subprocess.SubprocessError) as e:
            note(f"FAILED: {e}")
            if not self.failures:
                self.save_state()
            self.failures.append(str(e))

    def save_state(self):
        state = {b.id: b.try_get("/v1/broker") for b in self.cluster.brokers}
        state["cluster"] = self.cluster.get("/v1/partitions")
        (self.cluster.dir / "state.json").write_text(json.dumps(state))

    def check_history(self):
        elections = Elections(self.cluster, "state-change.log")
        elections.read()
        self.leader_changes = elections.changes()
        if self.faults_class.has_one_history:
            wrong = elections.doubles + History(self.cluster).wrong
        else:  # a broker that cannot notice a restore may reuse an epoch for a state without a leader
            wrong = [double for double in elections.doubles if "by -1" not in double]
        require(not wrong, f"invalid leadership history: {wrong[:3]}")

    def run(self, seed, length):
        brokers, steps = plan(seed, length, self.table, self.faults_class.brokers)
        self.cluster.up(brokers, config=broker_config)
        self.loaded.start_load()
        faults = self.faults_class(self.loaded, seed, lambda text: note("  " + text))
        with self.recording_failure():
            for name, parameters in steps:
                note(describe(name, parameters))
                faults.run_step(name, parameters)
                self.steps += 1
        note("verify")
        for check in (*(w.verify for w in self.loaded.workloads), self.check_history):
            with self.recording_failure():
                check()

    def figures(self):
        workloads = self.loaded.workloads
        return {
            "steps": self.steps,
            "acked": sum(w.acked for w in workloads),
            "lost": sum(w.lost or 0 for w in workloads),
            "unverified": int(any(w.lost is None for w in workloads)),
            "verdicts": len(self.loaded.verdicts),
            "concurrent": self.loaded.concurrent,
            "leader_changes": self.leader_changes,
            **{key: n for w in workloads for key, n in w.figures.items()},
        }


def main(mode, length):
    if len(Path("/proc/net/route").read_text().splitlines()) > 1:
        sys.exit("schedule.py needs an empty network namespace: use tests/faults/run")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that a frozen disk is thawed
    responses = os.dup(1)
    for line in sys.stdin:
        seed, directory = json.loads(line)
        with open(Path(directory, "steps.log"), "ab") as log:
            os.dup2(log.fileno(), 1)
            os.dup2(log.fileno(), 2)
        schedule = Schedule(Path(directory), mode)
        with contextlib.closing(schedule.loaded):
            schedule.run(seed, int(length))
        Path(directory, "result.json").write_text(json.dumps(schedule.figures()))
        if schedule.failures or not schedule.cluster.prepare_for_next():
            return 1 if schedule.failures else 0
        os.write(responses, b"ready\n")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
