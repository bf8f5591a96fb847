"""Cross operations with states and events on real clusters, and judge every stop. See README.md.

Exit status: 0 if every run passed, 1 if one failed, 2 if none could run.
"""

import argparse
import collections
import dataclasses
import json
import multiprocessing
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

import cluster as c
import judge
import network
from crossing import EVENTS, OPERATIONS, STATES, Case, Crossing, further, pairs

MAX_JOBS = 24  # each needs four addresses below network.CLIENTS
ISOLATED = "STEPDOWN_CROSS_ISOLATED"
worker = {}


def start_worker(jobs):
    # Linux shares the CPUs among sessions. In a single one, the clients of all runs would starve on a busy machine.
    os.setsid()
    worker["job"] = jobs.get()


def run_case(case, rig_class, shared, args):
    """Returns the report and the figures."""
    began, errors = time.monotonic(), []
    directory = Path(tempfile.mkdtemp(prefix="stepdown-cross-", dir=args.dir)).resolve()
    crossing = Crossing(case, rig_class(directory, args.build, shared, worker["job"]), directory)
    try:
        crossing.run()
    except (c.ClusterError, OSError, subprocess.SubprocessError) as e:
        errors.append(judge.Finding("unfinished", str(e)))
    h = crossing.history
    findings = judge.judge(h) + errors
    lines = [f"{'FAILED' if findings else 'ok'} in {time.monotonic() - began:.0f} s: {case}"]
    if lost := h.lost():
        lines[0] += f" lost={len(lost)} unprotected={sum(not stop.is_protected for stop in h.stops)}"
    if findings or args.keep:
        (directory / "stops.json").write_text(json.dumps([dataclasses.asdict(stop) for stop in h.stops], indent=1))
        (directory / "views.log").write_text("".join(f"{view}\n" for view in h.views))
        lines += [*(f"{f.rule}: {f.text}" for f in findings), f"logs: {directory}",
                  f"repeat: {shlex.join([sys.argv[0], '--build', str(args.build), str(case)])}"]
    else:
        shutil.rmtree(directory)
    return "\n    ".join(lines), {
        "runs": 1, "failed": int(bool(findings)), "stops": len(h.stops),
        "unprotected": sum(not stop.is_protected for stop in h.stops),
        "forced": sum(stop.forced < stop.ended for stop in h.stops), "acked": len(h.acknowledged),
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
    began, totals, context = time.monotonic(), collections.Counter(), multiprocessing.get_context("fork")
    jobs = context.SimpleQueue()
    for job in range(args.jobs):
        jobs.put(job)
    network.create_switch()
    with (tempfile.TemporaryDirectory(prefix="stepdown-ensemble-", dir=args.dir) as directory,
          rig_class.shared(Path(directory), args.build) as shared):
        pool = ProcessPoolExecutor(args.jobs, context, start_worker, (jobs,))
        try:
            for done in as_completed([pool.submit(run_case, case, rig_class, shared, args) for case in args.cases]):
                report, figures = done.result()
                print(report, flush=True)
                totals.update(figures)
        except KeyboardInterrupt:  # a terminal does not signal the workers' sessions
            for process in multiprocessing.active_children():
                process.terminate()
            raise
        finally:
            pool.shutdown(cancel_futures=True)
    print("cross:", *(f"{key}={n}" for key, n in totals.items()), f"seconds={time.monotonic() - began:.0f}")
    return 1 if totals["failed"] else 0


def main(rig_class, lists=(OPERATIONS, STATES, EVENTS)):
    """@lists: the operations, states and events that apply to this kind of cluster."""
    args = parse_args(lists)
    if args.list:
        print(*args.cases, sep="\n")
        return 0
    try:
        args.build = c.find_build(args.build).resolve()
        if ISOLATED not in os.environ:
            if why := network.unavailable():
                raise c.ClusterError(why)
            command = [*network.ISOLATE, sys.executable, str(c.SUPPORT / "reaper.py"), sys.executable, *sys.argv]
            os.execvpe(command[0], command, os.environ | {ISOLATED: "1"})
        return run_all(rig_class, args)
    except (c.ClusterError, OSError) as error:
        print(f"cross: {error}", file=sys.stderr)
        return 2
