"""Creates the topics of a benchmark. Each partition has a replica on every broker."""

import cluster as c


def wait_until_created(cluster: c.Cluster, topic: str, partitions: int) -> None:
    """Otherwise the first round would also measure the creation of the logs."""
    c.wait_for(f"every broker has created {topic}", lambda: all(
        len(list((b.dir / "data").glob(f"{topic}-*"))) == partitions for b in cluster.brokers))


def create(cluster: c.Cluster, topic: str, partitions: int, *placement: object) -> None:
    """@placement has the options of `stepdown topics create` that choose the replicas."""
    r = cluster.client("topics", "create", topic, *placement, "--config", "min.insync.replicas=2",
                       "--bootstrap-server", cluster.bootstrap)
    if r.returncode != 0:
        raise c.ClusterError(r.stderr)
    wait_until_created(cluster, topic, partitions)
