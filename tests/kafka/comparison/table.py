"""Runs cells of the table on pairs of hosts, and compares the twins.

The twins must agree on:

- ActiveState, Result, NRestarts, what ExecStopPost= is told, and the status of systemctl;
- which of the unit's own commands ran, and in which order;
- which signals the JVM received, whether it shut down cleanly, and whether it was started again;
- how long a JVM that hangs after SIGTERM lives, to within 60% of the unit's timeout.

If the doctor calls the host protected, the test makes the stop unsafe, and requires that no stop command runs and no
signal arrives. It then makes the stop safe, and the stop must begin within 25 seconds. Every cell ends with such a
stop, which shows that the event has left the protection intact. Two events may take longer, because Stepdown cannot
judge the stop: the restart of a frozen JVM, and a reboot with a secret that the cluster rejects.

If a sandbox setting stops the hook, the doctor must report that instead, and a safe stop must be as without Stepdown.

With the stand-in, a stop is unsafe while one of three fake voters is off. With Kafka, one of the protected broker's
peers is always down, so min.insync.replicas decides; the unprotected node is a cluster by itself.

To repeat some cells, set STEPDOWN_CELLS to a regular expression for SHAPE/EVENT, such as ^forking/reload.
"""

import os
import re
import shutil
import tempfile
import time
import unittest
from pathlib import Path

import cluster as c
from host_cluster import HOSTS, run
from stock_kafka import in_parallel

from .events import EVENTS, stop
from .shapes import SANDBOXES, SHAPES
from .twin import Twin


def play(host, shape, event):
    """Returns whether the host is fit for another cell."""
    host.outcome, host.timings, host.faults, host.remarks = [], [], [], []
    try:
        if host.shape is not shape:
            host.install(shape)
        host.start()
        event(host)
        # Whatever has happened, the doctor must call the host protected, and the next unsafe stop must wait.
        if event is not stop:
            host.start()
            stop(host)
    except c.ClusterError as error:
        host.faults.append(f"{error}; {host.show('SubState', 'StatusText')}")
        return False
    return True


def differences(protected, plain):
    found = [*protected.faults, *(f"without Stepdown: {fault}" for fault in plain.faults)]
    if len(protected.outcome) != len(plain.outcome):
        found.append(f"{protected.outcome} instead of {plain.outcome}")
    for step, (ours, theirs) in enumerate(zip(protected.outcome, plain.outcome, strict=False), 1):
        found += [f"step {step}: {key} is {ours.get(key)} instead of {value}"
                  for key, value in theirs.items() if ours.get(key) != value]
    for ours, theirs in zip(protected.timings, plain.timings, strict=False):
        # The margin allows for a stall, but not for a timeout that is skipped or applied twice.
        if abs(ours - theirs) > 0.6 * plain.cluster.timeout_s:
            found.append(f"Kafka was killed after {ours:.0f} s instead of {theirs:.0f} s")
    return found


def run_lane(cluster, first_host, cells):
    twins = [Twin(cluster, first_host, protected=True), Twin(cluster, first_host + 1, protected=False)]
    results = {}
    for shape, event in cells:
        began = time.monotonic()
        fit = in_parallel(lambda host, s=(SHAPES | SANDBOXES)[shape], e=EVENTS[event]: play(host, s, e), twins)
        found = results[shape, event] = differences(*twins)
        details = [*found, twins[0].journal()] if found else [*twins[0].outcome[:1], *twins[0].remarks]
        print("\n    ".join([f"{'DIFFERS' if found else 'same'} {shape}/{event} ({time.monotonic() - began:.0f} s)",
                             *map(str, details)]), flush=True)
        if not all(fit):
            break
    return results


@unittest.skipIf(run(HOSTS, "check", check=False).returncode, "no test hosts can be booted here")
class TableCase(unittest.TestCase):
    def compare(self, cluster_class, table):
        """@table maps shapes to events. STEPDOWN_CELLS, a regular expression for SHAPE/EVENT, narrows it."""
        wanted = re.compile(os.environ.get("STEPDOWN_CELLS", ""))
        rows = [row for shape, events in table.items()
                if (row := [(shape, event) for event in events if wanted.search(f"{shape}/{event}")])]
        self.assertTrue(rows, "STEPDOWN_CELLS matches no cell")
        directory = Path(tempfile.mkdtemp(prefix="stepdown-comparison-"))
        cluster = cluster_class(directory, c.find_build(), len(rows))
        self.addCleanup(shutil.rmtree, directory, ignore_errors=True)
        self.addCleanup(cluster.down)
        cluster.up()
        lanes = [(host, sum(rows[n::len(cluster.lanes)], [])) for n, host in enumerate(cluster.lanes)]
        for (_, cells), results in zip(lanes, in_parallel(lambda lane: run_lane(cluster, *lane), lanes), strict=True):
            for cell in cells:
                with self.subTest("/".join(cell)):
                    found = results.get(cell, ["not run, because an earlier cell did not finish"])
                    self.assertFalse(found)
