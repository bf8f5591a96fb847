"""Divides the jobs among machines. The result depends only on the tree, so the shards never overlap."""

import collections
from dataclasses import replace

from stages import Phase, with_builds

CPUS, SLOTS = 2, 6  # of the machine on which the durations were recorded


def estimate_s(table):
    """A phase lasts as long as its longest job, its share of the pool or its CPU time, whichever is longest."""
    phases = collections.defaultdict(list)
    for stage in table:
        phases[stage.phase] += stage.jobs
    total = 0
    for phase, members in phases.items():
        slots = 1 if phase is Phase.ALONE else SLOTS
        pool_s = sum(job.expected.wall_s * min(job.slots, slots) / slots for job in members)
        longest_s = max((job.expected.wall_s for job in members if job.slots), default=0)
        total += max(pool_s, longest_s, sum(job.expected.cpu_s for job in members) / CPUS)
    return total


def split(selected, count):
    """Returns @count lists of stages. Each has the builds that its jobs need."""
    def stages_of(jobs):
        parts = [replace(stage, jobs=[job for job in stage.jobs if job in jobs]) for stage in selected]
        return with_builds(selected, [stage for stage in parts if stage.jobs])

    needed = {name for stage in selected for name in stage.needs}
    jobs = [job for stage in selected if stage.name not in needed for job in stage.jobs]
    shards = [set() for _ in range(count)]
    for job in sorted(jobs, key=lambda job: -job.expected.wall_s):
        min(shards, key=lambda shard: estimate_s(stages_of(shard | {job}))).add(job)
    result = [stages_of(shard) for shard in shards]
    # A stage without jobs fails, and must not disappear.
    result[0] += [stage for stage in selected if not stage.jobs]
    return result
