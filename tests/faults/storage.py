"""Faults after which replicas that are in sync could differ in content. The rules of faults.py apply."""

import contextlib
import os
import random
import signal
import struct
import time

import cluster as c
import disks
import kafka_wire as k
import network
from faults import Faults
from kafka_link import Link
from ledgers import Aged, Compacted, Kept
from loaded_cluster import POLL_S, read_logs, require
from workloads import REPLICAS

LEDGERS = (Kept, Compacted, Aged)
CONFIG = {
    "log.cleaner.backoff.ms": 100,
    "log.cleaner.dedupe.buffer.size": 1 << 20,
    "log.retention.check.interval.ms": 100,
    "log.flush.offset.checkpoint.interval.ms": 300,
    "log.verify.interval.ms": 2000,  # after the cleaner and retention, as with the defaults
    "log.verify.bytes.per.second": 1 << 26,
    "replica.fetch.backoff.ms": 100,
    "leader.forwarding.ms": 0,
}
# Kind of file: its patterns in a partition's directory or in the log directory
FILES = {
    "segment": ("*.log",),
    "index": ("*.index", "*.timeindex"),
    "txnindex": ("*.txnindex",),
    "checksum": ("*.txnsum", "*.sum", "purge-state"),
    "snapshot": ("*.snapshot",),
    "epochs": ("leader-epoch-checkpoint",),
    "topic-id": ("partition.metadata",),
    "checkpoint": ("*-offset-checkpoint", ".stepdown_inventory"),
}
MARKS = ("*-gaps", "*.first", ".kafka_cleanshutdown", "meta.properties")
HARM = {"flip": disks.flip_bit, "truncate": disks.truncate, "remove": lambda file, _rng: file.unlink()}

# Method of StorageFaults: (weight, {parameter: choices})
STORAGE = {
    "long_absence": (2, {"by": ("stop", "kill")}),
    "old_snapshot": (2, {"since": ("purge", "topic-recreated")}),
    "damage_files": (8, {"kind": tuple(FILES), "harm": ("flip", *HARM), "when": ("running", "stop", "kill")}),
    "lose_marks": (1, {"by": ("stop", "kill")}),
    "flip_timestamp": (1, {}),
    "flip_offset": (1, {}),
    "crash_during_repair": (3, {"topic": (Kept.topic, Compacted.topic)}),
    "damage_lone_replica": (1, {"batch": ("first", "last")}),
}


class StorageBroker(network.NamespacedBroker):
    def configure(self, extra):
        super().configure({**extra, **CONFIG})


class StorageCluster(network.NamespacedCluster):
    broker_class = StorageBroker


def log_dir(broker, topic):
    return broker.dir / "data" / f"{topic}-0"


@contextlib.contextmanager
def silently(file):
    """A storage fault leaves the modification time as it was."""
    before = file.stat()
    yield
    with contextlib.suppress(FileNotFoundError):
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def change_header(directory, value, position, change):
    """Applies @change to the 64-bit field at @position of the batch that holds @value."""
    file = next(f for f in disks.segments(directory) if value in f.read_bytes())
    data, start = file.read_bytes(), 0
    while (end := start + 12 + struct.unpack_from(">i", data, start + 8)[0]) <= data.index(value):
        start = end
    (field,) = struct.unpack_from(">q", data, start + position)
    with silently(file), file.open("r+b") as f:
        os.pwrite(f.fileno(), struct.pack(">q", change(field)), start + position)


def append(broker, topic, value):
    """Returns its offset."""
    with Link(broker, 60) as link:
        return c.wait_for(f"{topic} accepts a record",
                          lambda: (r := link.produce(topic, k.batch([value])))["error"] == 0 and r)["base_offset"]


def clear_top_bit(number):
    return number ^ 1 << number.bit_length() - 1


class StorageFaults(Faults):
    brokers = REPLICAS

    def __init__(self, loaded, seed, note):
        super().__init__(loaded, seed, note)
        self.kept, self.compacted, self.aged = loaded.workloads
        self.kept.rng.seed(seed)
        self.compacted.rng.seed(seed)

    def take_down(self, broker, by):
        if by == "kill":
            broker.kill(missed=True)
        else:
            self.loaded.terminate(broker)

    @contextlib.contextmanager
    def interrupted(self, broker, by):
        """The broker does not touch its files during the body."""
        if by == "running":
            broker.freeze()
            yield
            broker.signal(signal.SIGCONT)
        else:
            self.take_down(broker, by)
            yield
            broker.start()

    @contextlib.contextmanager
    def inside_transactions(self):
        self.kept.begin()
        self.compacted.begin()
        yield
        self.kept.end()
        self.compacted.end()

    def compact_until_gone(self, text):
        def gone():
            self.compacted.roll()
            logs = read_logs([log_dir(b, Compacted.topic) for b in self.cluster.brokers if b.running()])
            return logs and not any(text in log for log in logs)

        c.wait_for(f"compaction removes {text}", gone, 60, 3 * POLL_S)

    def purge(self):
        """Later transactions replace the last ones, so that their markers expire as well as the tombstone."""
        for _ in range(2):
            self.compacted.expect_progress()
        self.compact_until_gone(self.compacted.doomed)

    def expect_verified(self, broker):
        """The next fault must not hit another broker while this one has undiscovered damage."""
        passes = broker.metric("stepdown_log_verify_passes_total")
        c.wait_for("a verification ends", lambda: broker.metric("stepdown_log_verify_passes_total") > passes, 60, 0.3)

    def rename_in_history(self, topic):
        """The check for two leaders in one epoch goes by name, and a new topic begins with epoch 0 again."""
        old, new = f"[{topic},", f"[{next(self.kept.numbers):0{len(topic)}},"
        for broker in self.cluster.brokers:
            with (broker.dir / "state-change.log").open("r+b") as f:
                os.pwrite(f.fileno(), f.read().replace(old.encode(), new.encode()), 0)

    @contextlib.contextmanager
    def temporary_topic(self, replicas, **settings):
        """Yields its name and its leader. No stop is protected while it exists."""
        self.cluster.create_topic(topic := f"temporary{next(self.kept.numbers)}", 1, replicas, **settings)
        yield topic, self.cluster[self.cluster.partitions(topic)[0]["leader"]]
        self.command("topics", "delete", topic)

    def command(self, *arguments, check=True):
        r = self.cluster.client(*arguments, "--bootstrap", self.cluster.controller().address)
        require(r.returncode == 0 or not check, f"{arguments}: {r.stderr}")

    # --- the faults ---

    def damage_lone_replica(self, batch):
        """No other replica hides it if a start destroys records, or gives them up silently."""
        values = [self.kept.unique(b"lone").ljust(1000) for _ in range(20)]
        with self.temporary_topic(1, segment_bytes=1 << 20, retention_ms=-1) as (topic, broker):
            offsets = [append(broker, topic, value) for value in values]
            with self.interrupted(broker, "stop"):
                victim = values[0 if batch == "first" else -1]
                change_header(log_dir(broker, topic), victim, 9, lambda field: field ^ 1)  # ends with the magic byte
            if append(broker, topic, b"next") <= offsets[-1]:
                require(batch == "last", "a start has cut the log far from its end")
                c.wait_for("the loss is reported", lambda: broker.metric("stepdown_log_lost_offsets_total"), 60, POLL_S)
            kept = b"".join(f.read_bytes() for f in log_dir(broker, topic).iterdir() if f.suffix in (".log", ".cut"))
            require(all(value in kept for value in values), "a start has destroyed synced records")

    def long_absence(self, by):
        (broker,) = self.choose("one")
        with self.inside_transactions():
            self.take_down(broker, by)
        self.purge()
        broker.start()

    def old_snapshot(self, since):
        (broker,) = self.choose("one")
        with self.inside_transactions(), self.interrupted(broker, "running"):
            disks.save_copy(broker)
        if since == "purge":
            self.purge()
        else:
            self.kept.verify()  # its markers must not reach the new topic
            r = self.cluster.client("topics", "delete", Kept.topic, "--bootstrap", self.cluster.bootstrap)
            require(r.returncode == 0, r.stderr)
            c.wait_for("the topic is deleted", lambda: not self.cluster.partitions(Kept.topic) and not any(
                log_dir(b, Kept.topic).exists() for b in self.cluster.brokers), 60, POLL_S)
            self.rename_in_history(Kept.topic)
            self.kept.start()
        with self.interrupted(broker, "stop"):
            disks.restore(broker, self.rng)

    def damage_files(self, kind, harm, when):
        """One file per pattern in each directory, the internal topics included."""
        (broker,), rng = self.choose("one"), random.Random(self.rng.random())
        with self.inside_transactions(), self.interrupted(broker, when):
            for directory in (broker.dir / "data", *disks.partition_dirs(broker)):
                for pattern in FILES[kind]:
                    files = [f for f in sorted(directory.glob(pattern)) if f.stat().st_size]
                    if kind == "segment" and harm != "flip" and when == "running":
                        files = files[:-1]  # losing the file that is being written takes the replica offline
                    for file in rng.sample(files, min(len(files), 1)):
                        self.note(f"{harm} {file.relative_to(broker.dir)}")
                        with silently(file):
                            HARM[harm](file, rng)
        if when == "running":  # most of these files are read only by a start
            self.loaded.expect_healthy()
            self.take_down(broker, "stop")
            broker.start()
        self.expect_verified(broker)

    def lose_marks(self, by):
        (broker,) = self.choose("one")
        with self.inside_transactions(), self.interrupted(broker, by):
            for file in [f for pattern in MARKS for f in (broker.dir / "data").rglob(pattern)]:
                file.unlink()

    def flip_timestamp(self):
        (broker,) = self.choose("one")
        with self.interrupted(broker, "stop"):
            change_header(log_dir(broker, Aged.topic), self.aged.expected[-1][1], 35, clear_top_bit)
        self.expect_verified(broker)

    def flip_offset(self):
        """The newer of two values seems to be the older one."""
        (broker,), values = self.choose("one"), [self.compacted.unique(b"value") for _ in range(2)]
        self.compacted.roll()
        for value in values:
            self.compacted.put(b"flipped", value)
        self.compacted.compare(broker)
        with self.interrupted(broker, "running"):
            change_header(log_dir(broker, Compacted.topic), values[1], 0, clear_top_bit)
        self.compact_until_gone(values[0])

    def crash_during_repair(self, topic):
        """The kill follows the replacement of a damaged segment, by its repair or by a fresh copy."""
        (broker,), ledger = self.choose("one"), self.kept if topic == Kept.topic else self.compacted
        for _ in range(40 if ledger is self.kept else 0):  # so that rebuilding its indexes takes a moment
            ledger.roll()
        ledger.expect_progress()
        ledger.roll()
        if ledger is self.compacted:
            self.purge()
        ledger.compare(broker)
        with self.interrupted(broker, "stop"):
            files = disks.segments(log_dir(broker, topic))
            aborts = [f.with_suffix(".log") for f in sorted(files[0].parent.glob("*.txnindex")) if f.stat().st_size]
            file = aborts[-1] if ledger is self.kept else files[0]
            damaged = file.open("r+b")
            with silently(file):
                os.pwrite(damaged.fileno(), bytes(4), 17)  # the first batch's CRC

        def replaced():
            with contextlib.suppress(FileNotFoundError):
                return not os.path.samestat(file.stat(), os.fstat(damaged.fileno()))
            return True

        with damaged:
            c.wait_for(f"{file.name} is replaced", replaced, 60, 0.001)
        time.sleep(self.rng.choice((0, 0, 0.01)))
        broker.process.kill()
        broker.process.wait()
        broker.end_session()
        broker.start()
