"""Cross operations with states and events on real clusters, and judge every stop. See README.md.

Exit status: 0 if every run passed, 1 if one failed, 2 if none could run,
3 if none failed but the machine disturbed one.
"""

import argparse
import collections
import dataclasses
import json
import pickle
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

import cluster as c
import judge
import rig_pool
from crossing import EVENTS, OPERATIONS, OWN_STATES, Case, Crossing, further, pairs
from rig_pool import MAX_JOBS


def outcome_of(findings, disturbance):
    """A stall is a failure that the history lacks, so most rules prove nothing after one."""
    if any(not disturbance or finding.rule in judge.TIMELESS_RULES for finding in findings):
        return "FAILED"
    return "DISTURBED" if disturbance else "ok"


def run_case(case, rig, directory, args):
    """Returns the report and the figures."""
    began, errors = time.monotonic(), []
    crossing = Crossing(case, rig, directory)
    try:
        crossing.run()
    except (c.ClusterError, OSError, subprocess.SubprocessError) as e:
        errors.append(judge.Finding("unfinished", str(e)))
    h = crossing.history
    findings = judge.judge(h) + errors
    outcome = outcome_of(findings, disturbance := crossing.stalls.disturbance)
    lines = [f"{outcome} in {time.monotonic() - began:.0f} s: {case}", *([disturbance] if disturbance else [])]
    if lost := h.lost():
        lines[0] += f" lost={len(lost)} unprotected={sum(not stop.is_protected for stop in h.stops)}"
    if findings or args.keep:
        (directory / "stops.json").write_text(json.dumps([dataclasses.asdict(stop) for stop in h.stops], indent=1))
        (directory / "views.log").write_text("".join(f"{view}\n" for view in h.views))
        (directory / "history.pickle").write_bytes(pickle.dumps(h))
        lines += [*(f"{f.rule}: {f.text}" for f in findings), f"logs: {directory}",
                  f"repeat: {shlex.join([sys.argv[0], '--build', str(args.build), str(case)])}"]
    else:
        shutil.rmtree(directory)
    return "\n    ".join(lines), {
        "runs": 1, "passed": int(outcome == "ok"), "failed": int(outcome == "FAILED"),
        "disturbed": int(outcome == "DISTURBED"), "stops": len(h.stops),
        "accounts": sum(len(stop.accounts) for stop in h.stops),
        "unprotected": sum(not stop.is_protected for stop in h.stops),
        "forced": sum(stop.forced < stop.ended for stop in h.stops), "acked": len(h.acknowledged),
        "forwarded": crossing.stale_producer.forwarded if crossing.stale_producer else 0,
        "lost": len(h.lost()), "unverified": int(h.found is None), "missed": int(crossing.missed)}


def parse_args(lists):
    def case(text):
        *triple, seed = text.split(":")
        if not all(value in values for value, values in zip(triple, lists, strict=True)):
            raise ValueError(text)
        return Case(*triple, int(seed))

    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("cases", nargs="*", type=case, metavar="OPERATION:STATE:EVENT:SEED")
    p.add_argument("--pairs", action="store_true", help="cover every pair of values from two lists")
    p.add_argument("--triples", type=int, default=0, metavar="N", help="run N cases that --pairs leaves out")
    p.add_argument("--seed", type=int, default=1, help="selects those cases [1]")
    for name, values in zip(("operation", "state", "event"), lists, strict=True):
        p.add_argument(f"--{name}", action="append", choices=values, help="use only this value; repeatable")
    p.add_argument("--jobs", type=int, default=1, metavar="N", help="cases that run concurrently [1]")
    p.add_argument("--list", action="store_true", help="print the cases without running them")
    p.add_argument("--keep", action="store_true", help="keep the logs of runs that pass, too")
    p.add_argument("--dir", type=Path, help="parent of the clusters' directories, such as /dev/shm")
    p.add_argument("--build", type=Path, help="build directory (default: $STEPDOWN_BUILD or build/)")
    args = p.parse_args()
    if not 1 <= args.jobs <= MAX_JOBS or args.triples < 0:
        p.error(f"--jobs must be from 1 to {MAX_JOBS}, and --triples cannot be negative")
    if args.build and not (args.build / "broker/stepdown-broker").exists():
        p.error(f"{args.build} contains no build")
    chosen = [only or values for only, values in zip((args.operation, args.state, args.event), lists, strict=True)]
    args.cases += (pairs(args.seed, *chosen) if args.pairs else []) + further(args.seed, args.triples, *chosen)
    if not args.cases:
        p.error("name a case, or use --pairs or --triples")
    args.cases.sort(key=lambda case: case.brokers)  # a rig may keep its cluster for the next run of the same size
    return args


def run_all(rig_class, args):
    began, totals, disturbed = time.monotonic(), collections.Counter(), []
    for case, (report, figures) in rig_pool.results(run_case, args.cases, rig_class, args):
        print(report, flush=True)
        totals.update(figures)
        disturbed += [case] * figures["disturbed"]
    if disturbed:
        print("repeat on a quieter machine:", *disturbed)
    print("cross:", *(f"{key}={n}" for key, n in totals.items()), f"seconds={time.monotonic() - began:.0f}")
    return 1 if totals["failed"] else 3 if disturbed else 0


def main(rig_class, lists=(OPERATIONS, OWN_STATES, EVENTS)):
    """@lists: the operations, states and events that apply to this kind of cluster."""
    args = parse_args(lists)
    if args.list:
        print(*args.cases, sep="\n")
        return 0
    try:
        args.build = c.find_build(args.build).resolve()
        rig_pool.isolate()
        return run_all(rig_class, args)
    except (c.ClusterError, OSError) as error:
        print(f"cross: {error}", file=sys.stderr)
        return 2
