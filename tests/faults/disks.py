"""The ways in which a broker's log directory loses data, fills up or hangs."""

import contextlib
import errno
import os
import shutil
import subprocess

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
        for file in segments(directory):
            data = file.read_bytes()
            synced = synced_bytes(data, points.get(directory.name, 0))
            file.write_bytes(data[: rng.randint(synced, len(data))])


# Of a stopped broker. Each takes the broker and a random generator.
DAMAGE = {
    "intact": lambda _broker, _rng: None,
    "empty": empty,
    "deleted-partitions": delete_partitions,
    "old-snapshot": restore,  # copied while the broker ran
    "old-backup": restore,  # copied after a clean stop, with the clean-shutdown marker
    "lost-tail": lose_unsynced_tail,
}


def segments(directory):
    return sorted(directory.glob("*.log"))


def remove_segment(file, rng):
    for victim in rng.choice(([file], list(file.parent.glob(f"{file.stem}.*")))):
        victim.unlink(missing_ok=True)


def flip_bit(file, rng):
    """Half of the flips hit the first batch's offset, length, leader epoch or magic, which its CRC leaves out."""
    size = file.stat().st_size
    with file.open("r+b") as f:
        position = rng.randrange(rng.choice((min(17, size), size)))
        byte = os.pread(f.fileno(), 1, position)[0]
        os.pwrite(f.fileno(), bytes([byte ^ 1 << rng.randrange(8)]), position)


def truncate(file, rng):
    os.truncate(file, rng.randrange(file.stat().st_size))


ROT_SEGMENTS = 3
# Of any broker: (the function, the slice of a log's segments from which its victim is chosen)
ROT = {
    "first-segment": (remove_segment, slice(0, 1)),
    "middle-segment": (remove_segment, slice(1, -1)),
    "truncation": (truncate, slice(0, -1)),
    "bit-flip": (flip_bit, slice(None)),
}


def rot(broker, kind, rng):
    """Damages one segment of each log that has ROT_SEGMENTS, and returns their names."""
    damage, candidates = ROT[kind]
    logs = [[f for f in segments(d) if f.stat().st_size] for d in partition_dirs(broker)]
    victims = [rng.choice(files[candidates]) for files in logs if len(files) >= ROT_SEGMENTS]
    for file in victims:
        damage(file, rng)
    return [f"{file.parent.name}/{int(file.stem)}" for file in victims]


def mount(broker):
    """Puts the broker's log directory on an ext4 file system in a file."""
    image, data = broker.dir / "disk.img", broker.dir / "data"
    data.mkdir()
    subprocess.run(["mkfs.ext4", "-q", "-m0", "-N", "40000", image, "96M"], check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["mount", "-o", "loop", image, data], check=True)


@contextlib.contextmanager
def filled(broker):
    ballast = broker.dir / "data" / ".ballast"
    with ballast.open("wb") as f:
        try:
            os.posix_fallocate(f.fileno(), 0, shutil.disk_usage(ballast).total)  # keeps what it could get
        except OSError as e:
            if e.errno != errno.ENOSPC:
                raise
    try:
        yield
    finally:
        ballast.unlink()


@contextlib.contextmanager
def frozen(broker):
    """A process that waits for a frozen file system cannot be killed, so this must always thaw it."""
    try:
        subprocess.run(["fsfreeze", "--freeze", broker.dir / "data"], check=True)
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", broker.dir / "data"], check=False)
