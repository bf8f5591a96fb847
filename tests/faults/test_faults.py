"""Fixed schedules that cover every fault, and proof that the runner's checks detect lost data."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "soak"))

import cluster as c
import network
import txn_link
from faults import FAULTS, PLANNED, plan
from harness import ClusterCase
from ledgers import Compacted, Kept
from loaded_cluster import LoadedCluster
from lost_settings import SETTINGS
from racks import RACKS
from restores import RESTORES
from sickness import SICKNESS
from storage import STORAGE
from tiers import tier
from transactions import Transactions
from workloads import Commits, Idle, Stream, Workload

SEEDS = (1, 11, 14, 3, 15, 30, 45, 67, 70, 87, 1022, 3280, 3321)
SICK_SEEDS = (16, 17, 53, 74, 147, 196)
PLANNED_SEEDS = (2, 3, 9)
RACK_SEEDS = (1, 18, 27)
STORAGE_SEEDS = (22, 207, 19, 34, 43, 72, 434)
SETTINGS_SEEDS = (28, 1, 56, 151)
RESTORE_SEEDS = (918, 1, 2, 11, 269)
STEPS = 3
QUICK = 3  # ./check runs only the first schedules, and ./check --all also the others


class FixedSchedules(unittest.TestCase):
    def test_seeds_cover_every_choice_of_every_fault(self):
        for table, seeds in ((FAULTS, SEEDS), (SICKNESS, SICK_SEEDS), (PLANNED, PLANNED_SEEDS), (RACKS, RACK_SEEDS),
                             (STORAGE, STORAGE_SEEDS), (SETTINGS, SETTINGS_SEEDS), (RESTORES, RESTORE_SEEDS)):
            wanted = {(name, key, value) for name, (_, choices) in table.items() for key in choices
                      for value in choices[key]}
            covered = {(name, *choice) for seed in seeds for name, chosen in plan(seed, STEPS, table)[1]
                       for choice in chosen.items()}
            self.assertEqual(wanted - covered, set(), "find seeds for these with tests/faults/run --list")

    def test_no_acknowledged_record_is_lost_and_the_cluster_heals(self):
        self.run_schedules(SEEDS[:QUICK])

    @tier("release")
    def test_the_other_schedules(self):
        self.run_schedules(SEEDS[QUICK:])

    @tier("release")
    @unittest.skipUnless(os.geteuid() == 0, "mounting a file system needs root")
    def test_one_sick_broker_costs_no_record_and_the_cluster_heals(self):
        self.run_schedules(SICK_SEEDS, "--sick")

    @tier("release")
    def test_planned_operations_lose_no_record_written_with_acks_1(self):
        self.run_schedules(PLANNED_SEEDS, "--planned")

    @tier("release")
    def test_demotions_and_concurrent_stops_keep_every_partition_writable(self):
        self.run_schedules(RACK_SEEDS, "--racks")

    def test_every_replica_returns_what_was_acknowledged(self):
        self.run_schedules(STORAGE_SEEDS[:2], "--storage")

    @tier("release")
    def test_the_other_storage_schedules(self):
        self.run_schedules(STORAGE_SEEDS[2:], "--storage")

    @tier("release")
    def test_erased_settings_and_missed_deletions(self):
        self.run_schedules(SETTINGS_SEEDS, "--settings")

    def test_a_restored_zookeeper_costs_no_record_and_opens_no_access(self):
        self.run_schedules(RESTORE_SEEDS[:1], "--restores")

    @tier("release")
    def test_the_other_restores(self):
        self.run_schedules(RESTORE_SEEDS[1:], "--restores")

    def run_schedules(self, seeds, *flags):
        if why := network.unavailable():
            self.skipTest(why)
        command = [c.ROOT / "tests/faults/run", *flags, "--jobs", "4", "--steps", str(STEPS), *map(str, seeds)]
        r = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
        print(r.stdout, flush=True)
        self.assertEqual(r.returncode, 0, "the failed schedules are listed above")
        self.assertRegex(r.stdout, rf"failed=0 steps={len(seeds) * STEPS} acked=[1-9]\d* lost=0 unverified=0 ")


class Checks(ClusterCase):
    def test_a_false_verdict_and_records_lost_after_they_were_read_are_detected(self):
        loaded = LoadedCluster(self.cluster, (Stream, Idle))
        stream = loaded.workloads[0]
        self.addCleanup(stream.close)
        loaded.start_load()
        with self.assertRaisesRegex(c.ClusterError, "broker 1 is reported as drained, but"):
            loaded.check_drained(self.cluster[1], others_stay=True)

        self.assertEqual(stream.load.finish()["lost"], 0)
        for workload in loaded.workloads:
            workload.topic += "-empty"
            Workload.start(workload)
            c.wait_for("every broker knows the topic", lambda w=workload: self.known_everywhere(w.topic))
            with self.assertRaisesRegex(c.ClusterError, r"lost ([1-9]\d*) of \1 acknowledged records"):
                workload.verify()

    def test_a_lost_commit_is_detected(self):
        commits = Commits(self.cluster)
        commits.last = 5
        commits.start()
        with self.assertRaisesRegex(c.ClusterError, "read offset -1 with error 0 after 5"):
            commits.verify()

    def test_aborted_lost_and_partial_transactions_are_detected(self):
        workload = Transactions(self.cluster)
        workload.stopping.set()
        workload.start()
        producer = txn_link.Producer(self.cluster, "half")
        producer.init()
        producer.transact(workload.topic, [b"0"])
        for attempted, message in ((set(), "aborted transactions were read"), ({0, 1}, "lost 1 of"), ({0}, "in part")):
            workload.attempted = workload.committed = attempted
            with self.assertRaisesRegex(c.ClusterError, message):
                workload.verify()

    def test_a_replica_with_a_missing_or_an_unacknowledged_record_is_detected(self):
        for ledger in (Kept(self.cluster), Compacted(self.cluster)):
            ledger.start()
            ledger.put(b"last", b"value")
            ledger.verify()
            for expected in (ledger.expected[:-1], [*ledger.expected, (b"last", b"lost")]):
                ledger.expected = expected
                with self.assertRaisesRegex(c.ClusterError, "on broker 1 differs"):
                    ledger.verify()

    def known_everywhere(self, topic):
        return all(b"partition 0," in subprocess.check_output(["kcat", "-b", b.address, "-L", "-m", "60", "-t", topic])
                   for b in self.cluster.brokers)


if __name__ == "__main__":
    unittest.main()
