"""The ways in which a stopped broker's log directory loses data. Each takes the broker and a random generator."""

import shutil

import kafka_wire


def partition_dirs(broker):
    return sorted(d for d in (broker.dir / "data").iterdir() if d.is_dir() and d.name.rpartition("-")[2].isdigit())


def save_copy(broker):
    """Take the copy that restore() brings back. The broker is stopped or frozen."""
    shutil.copytree(broker.dir / "data", broker.dir / "copy")


def empty(broker, _rng):
    shutil.rmtree(broker.dir / "data")


def restore(broker, _rng):
    shutil.rmtree(broker.dir / "data")
    (broker.dir / "copy").rename(broker.dir / "data")


def delete_partitions(broker, rng):
    found = partition_dirs(broker)
    for directory in rng.sample(found, (len(found) + 1) // 2):
        shutil.rmtree(directory)


def recovery_points(broker):
    file = broker.dir / "data" / "recovery-point-offset-checkpoint"
    rows = [line.split() for line in file.read_text().splitlines()[2:]] if file.exists() else []
    return {f"{topic}-{partition}": int(offset) for topic, partition, offset in rows}


def synced_bytes(segment, recovery_point):
    reader, size = kafka_wire.Reader(segment), 0
    while size + 12 <= len(segment) and reader.i64() < recovery_point:
        size += 12 + len(reader.take(reader.i32()))
    return size


def lose_unsynced_tail(broker, rng):
    """A power failure: each segment ends at a random byte above the checkpointed recovery point."""
    points = recovery_points(broker)
    for directory in partition_dirs(broker):
        for file in sorted(directory.glob("*.log")):
            data = file.read_bytes()
            synced = synced_bytes(data, points.get(directory.name, 0))
            file.write_bytes(data[: rng.randint(synced, len(data))])


DAMAGE = {
    "intact": lambda _broker, _rng: None,
    "empty": empty,
    "deleted-partitions": delete_partitions,
    "old-snapshot": restore,  # copied while the broker ran
    "old-backup": restore,  # copied after a clean stop, with the clean-shutdown marker
    "lost-tail": lose_unsynced_tail,
}
