"""Topics with a known placement, and lean_client as an idempotent producer for them."""

import itertools

import cluster as c
import new_topics
from kraft_cluster import output_of

PRODUCER_IDS = itertools.count(10**12)  # far above those that a cluster assigns


def create(cluster: c.Cluster, topic: str, leaders: list[int]) -> None:
    """Each partition has a replica on all three brokers."""
    assignment = ",".join(":".join(str(1 + (leader - 1 + i) % 3) for i in range(3)) for leader in leaders)
    new_topics.create(cluster, topic, len(leaders), "--replica-assignment-list", assignment)


def produce(build: object, topic: str, targets: list[str], **options: object) -> dict[str, float]:
    """Returns the client's figures. A target is ADDRESS/FIRST_PARTITION+PARTITIONS."""
    flags = [word for key, value in options.items() for word in (f"--{key.replace('_', '-')}", value)]
    output = output_of(f"{build}/tests/bench/lean_client", "produce", "--topic", topic,
                       "--producer-id", next(PRODUCER_IDS), *flags, *targets)
    return {key: float(value) for key, value in (word.split("=") for word in output.split())}
