"""The transactions and replays of a long run. Like the other clients in traffic.py, they work with Apache Kafka too."""

import collections
import signal
import subprocess

import cluster as c
from traffic import Keyed, Round


class Transacting(Keyed):
    """Commits one transaction and abandons another. A read_committed consumer must find each commit whole, once."""

    topic, records = "transactions", 20

    def __init__(self, cluster, seed):
        super().__init__(cluster, seed)
        self.committed, self.attempted = set(), set()

    def transact(self, commit):
        self.number += 1
        command = ["kcat", "-b", self.cluster.bootstrap, "-t", self.topic, "-P", "-K:", "-X", "transactional.id=soak"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as kcat:
            try:
                # kcat reads its input in blocks, so only padding makes it send the records before the input ends.
                kcat.stdin.writelines(f"{key}:{self.number} {'x' * 500}\n" for key in range(self.records))
                kcat.stdin.flush()
                if commit:
                    self.attempted.add(self.number)
                    kcat.stdin.close()
                else:
                    self.ended.wait(2)
                    kcat.send_signal(signal.SIGKILL)
                if kcat.wait(300) == 0:
                    self.committed.add(self.number)
            finally:
                kcat.kill()

    def wrong(self):
        lines = self.kcat("-C", "-o", "beginning", "-e", "-q", "-f", "%s\n").splitlines()
        found = collections.Counter(int(line.split()[0]) for line in lines)
        if aborted := found.keys() - self.attempted:
            raise c.ClusterError(f"aborted transactions were read: {sorted(aborted)[:5]}")
        return {number: found[number] for number in self.committed | found.keys() if found[number] != self.records}

    def round(self):
        self.transact(commit=False)
        self.transact(commit=True)
        if self.number in self.committed:  # so no earlier transaction is open
            c.wait_for("every committed transaction is read whole", lambda: not self.wrong(), 120, 1)
        self.ended.wait(15)


class Replays(Round):
    """Reads the main topic from its beginning, which the page cache no longer holds."""

    def __init__(self, cluster, seed):
        super().__init__(cluster, seed)
        self.records = self.not_started = 0

    def round(self):
        if self.ended.wait(self.rng.uniform(30, 120)):
            return
        # kcat takes only an empty response for the end of a partition, and a long poll always finds new records.
        kcat = subprocess.run(
            ["kcat", "-b", self.cluster.bootstrap, "-t", "orders", "-C", "-o", "beginning", "-e", "-E", "-q",
             "-f", "%p %o\n", "-X", "check.crcs=true", "-X", "auto.offset.reset=earliest",
             "-X", "fetch.wait.max.ms=1"],
            capture_output=True, text=True, timeout=900, check=False)
        # kcat gives up, before it has read anything, if the first broker that it asks has no metadata yet.
        if kcat.returncode and not kcat.stdout and "Failed to query metadata" in kcat.stderr:
            self.not_started += 1
            print(f"a replay did not start: {kcat.stderr.strip().splitlines()[-1]}", flush=True)
        elif kcat.returncode:
            raise c.ClusterError(f"kcat exited with {kcat.returncode}: {kcat.stderr[-1000:]}")
        lines = kcat.stdout.splitlines()
        last = {}
        for partition, offset in (map(int, line.split()) for line in lines):
            if offset <= last.get(partition, -1):
                raise c.ClusterError(f"offset {offset} of partition {partition} followed {last[partition]}")
            last[partition] = offset
        self.records += len(lines)
