"""Runs many clusters concurrently on one private network, each from a process of its own."""

import multiprocessing
import os
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

import cluster as c
import network

MAX_JOBS = 24  # each needs four addresses below network.CLIENTS
ISOLATED = "STEPDOWN_CROSS_ISOLATED"
worker = {}


def isolate():
    """Restarts this program in a network namespace, unless that has happened."""
    if ISOLATED not in os.environ:
        if why := network.unavailable():
            raise c.ClusterError(why)
        command = [*network.ISOLATE, sys.executable, str(c.SUPPORT / "reaper.py"), sys.executable, *sys.argv]
        os.execvpe(command[0], command, os.environ | {ISOLATED: "1"})


def start_worker(jobs):
    # Linux shares the CPUs among sessions. In a single one, the clients of all runs would starve on a busy machine.
    os.setsid()
    c.own_ports.clear()  # every worker has inherited the same ones
    worker["job"] = jobs.get()


def run_one(action, case, rig_class, shared, args):
    directory = Path(tempfile.mkdtemp(prefix="stepdown-cross-", dir=args.dir)).resolve()
    return case, action(case, rig_class(directory, args.build, shared, worker["job"]), directory, args)


def results(action, cases, rig_class, args):
    """Yields each case with the result of action(case, rig, directory, args). @args has jobs, dir and build."""
    context = multiprocessing.get_context("fork")
    jobs = context.SimpleQueue()
    for job in range(args.jobs):
        jobs.put(job)
    network.create_switch()
    with (tempfile.TemporaryDirectory(prefix="stepdown-ensemble-", dir=args.dir) as directory,
          rig_class.shared(Path(directory), args.build) as shared):
        pool = ProcessPoolExecutor(args.jobs, context, start_worker, (jobs,))
        try:
            for done in as_completed([pool.submit(run_one, action, case, rig_class, shared, args) for case in cases]):
                yield done.result()
        except KeyboardInterrupt:  # a terminal does not signal the workers' sessions
            for process in multiprocessing.active_children():
                process.terminate()
            raise
        finally:
            pool.shutdown(cancel_futures=True)
