"""One broker's lost segments, flipped bits and wrong clock cost no record, and its logs are repaired."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
import unittest
from email.utils import parsedate_to_datetime

import cluster as c
import kafka_wire
import txn_link as t
import wrong_clock
from group_link import OFFSETS_TOPIC, GroupLink, serving_coordinator
from harness import PATIENT, ClusterCase
from kafka_link import Link
from secure_cluster import SecureCluster, reconfigure

RECORDS = [f"{i:0200}" for i in range(400)]
STORAGE_ERROR = 56


def segments(broker, topic):
    return sorted((broker.dir / "data" / f"{topic}-0").glob("*.log"))


def flip(path, position):
    with path.open("r+b") as f:
        byte = os.pread(f.fileno(), 1, position)[0]
        os.pwrite(f.fileno(), bytes([byte ^ 1]), position)


def remove(path):
    for file in path.parent.glob(f"{path.stem}.*"):
        file.unlink()


DAMAGE = {
    "first": lambda files: remove(files[0]),
    "middle": lambda files: remove(files[2]),
    "all-old": lambda files: [remove(path) for path in files[:-1]],
    "truncated": lambda files: os.truncate(files[1], files[1].stat().st_size // 2),
}
FLIPS = {"offset": 7, "length": 10, "epoch": 15, "value": 500}  # positions in a batch


class DamageCase(ClusterCase):
    sidecars = False
    config = {**PATIENT, "log.segment.bytes": 16384, "offsets.topic.num.partitions": 1,
              "transaction.state.log.num.partitions": 1, "log.retention.check.interval.ms": 200,
              "log.flush.offset.checkpoint.interval.ms": 200, "replica.fetch.backoff.ms": 100}

    def setUp(self):
        self.start_stopped()

    def kcat(self, topic, *args, text=""):
        bootstrap = ",".join(b.address for b in self.cluster.brokers if b.running())
        r = subprocess.run(["kcat", "-b", bootstrap, "-t", topic, *args], input=text, text=True,
                           capture_output=True, timeout=90, check=False)
        self.assertEqual(r.returncode, 0, r.stderr)
        return r.stdout.split()

    def fill(self, topic, replicas=(1, 2, 3)):
        self.place(topic, [replicas], min(len(replicas), 2))
        self.kcat(topic, "-P", "-X", "enable.idempotence=true", "-X", "batch.num.messages=10",
                  text="\n".join(RECORDS) + "\n")

    def read(self, topic):
        return self.kcat(topic, "-Ceq", "-X", "check.crcs=true", "-X", "fetch.wait.max.ms=10")

    def stored(self, broker, topic):
        with contextlib.suppress(FileNotFoundError):
            return b"".join(path.read_bytes() for path in segments(broker, topic))
        return None

    def wait_repaired(self, topic, expected):
        c.wait_for(f"every replica of {topic} is as it was",
                   lambda: all(self.stored(b, topic) == expected for b in self.cluster.brokers), interval=0.1)
        c.wait_for("no replica is damaged",
                   lambda: not any(b.metric("stepdown_damaged_replicas") for b in self.cluster.brokers))
        self.cluster.wait_in_sync()

    def events(self, broker, name, **fields):
        lines = [json.loads(line) for line in broker.log.splitlines() if f'"event":"{name}"' in line]
        return [line for line in lines if fields.items() <= line.items()]

    def configure(self, topic, setting):
        r = self.cluster.client("configs", "alter", "--topic", topic, "--add-config", setting,
                                "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stderr)


class FoundAtStartOrByReads(DamageCase):
    def test_segments_lost_during_a_stop_or_a_crash_are_restored(self):
        victim = self.cluster[1]
        for how in ("stop", "kill"):
            topics = {f"{how}-{name}": damage for name, damage in DAMAGE.items()}
            for topic in topics:
                self.fill(topic)
            before = {topic: self.stored(victim, topic) for topic in topics}
            if how == "stop":
                self.assertEqual(victim.stop(), 0)
            else:
                victim.kill(missed=True)
            for topic, damage in topics.items():
                damage(segments(victim, topic))
            victim.start()
            self.elect_preferred()
            for topic in topics:
                self.assertEqual(self.read(topic), RECORDS, topic)
                self.wait_repaired(topic, before[topic])

    def test_old_segments_are_verified_immediately_after_a_crash(self):
        self.fill("crashed")
        victim = self.cluster[3]
        before, path = self.stored(victim, "crashed"), segments(victim, "crashed")[1]
        self.assertEqual(victim.stop(), 0)  # moves the recovery point behind the segment
        victim.start()
        victim.kill(missed=True)
        flip(path, FLIPS["value"])
        victim.start()
        c.wait_for("it notices before its regular pass",
                   lambda: self.events(victim, "log-damaged", dir=str(path.parent)), 40)
        self.wait_repaired("crashed", before)

    def test_a_new_follower_reveals_corruption_on_the_leader(self):
        leader, follower = self.cluster[1], self.cluster[3]
        for name in FLIPS:
            self.fill(f"flip-{name}")
        before = {name: self.stored(leader, f"flip-{name}") for name in FLIPS}
        self.assertEqual(follower.stop(), 0)
        for name, position in FLIPS.items():
            flip(segments(leader, f"flip-{name}")[1], position)
            shutil.rmtree(follower.dir / "data" / f"flip-{name}-0")
        follower.start()
        for name in FLIPS:
            self.wait_repaired(f"flip-{name}", before[name])

    def test_a_consumer_that_reaches_a_corrupt_batch_gets_it_repaired(self):
        self.fill("stuck")
        leader = self.cluster[1]
        before, victim = self.stored(leader, "stuck"), segments(leader, "stuck")[1]
        flip(victim, FLIPS["value"])
        with Link(leader, 60) as link:  # the leader trusts what it has written in the last half second
            c.wait_for("the fetch fails", lambda: link.fetch("stuck", int(victim.stem))["error"] == STORAGE_ERROR)
        c.wait_for("the leader notices", lambda: self.events(leader, "log-damaged", dir=str(victim.parent)), 40)
        self.wait_repaired("stuck", before)

    def test_a_replica_that_cannot_repair_itself_neither_leads_nor_is_in_sync(self):
        self.fill("blocked")
        victim = self.cluster[1]
        before, path = self.stored(victim, "blocked"), segments(victim, "blocked")[1]
        obstacle = path.with_suffix(".log.repair.tmp")
        obstacle.mkdir()
        os.truncate(path, 100)
        self.assertEqual(self.read("blocked"), RECORDS)
        (state,) = self.cluster.partitions("blocked")
        self.assertEqual(sorted(state["isr"]), [2, 3])
        self.assertNotEqual(self.cluster.client("check", 2, "--endpoints", self.cluster.endpoints()).returncode, 0)
        obstacle.rmdir()
        self.wait_repaired("blocked", before)

    def test_aborted_records_stay_hidden_after_a_repair(self):
        self.place("txn", [(1, 2, 3)])
        producer, victim, committed = t.Producer(self.cluster, "txn"), self.cluster[1], []
        self.assertEqual(producer.init(), 0)
        for number in range(8):
            values = [b"%d-%d" % (number, i) + b"." * 3000 for i in range(3)]
            producer.transact("txn", values, commit=number % 2 == 0)
            committed += values if number % 2 == 0 else []
        t.wait_committed(self.cluster, "txn", committed)
        self.assertEqual(victim.stop(), 0)
        remove(segments(victim, "txn")[1])
        victim.start()
        c.wait_for("it is repaired", lambda: self.events(victim, "log-repaired", topic="txn"))
        self.elect_preferred()
        t.wait_committed(self.cluster, "txn", committed)

    def test_a_coordinator_does_not_load_from_a_corrupt_log(self):
        self.fill("consumed")
        old = serving_coordinator(self.cluster, "g")
        with GroupLink(old, "g") as link:
            self.assertEqual(link.commit("consumed", {0: 123}), 0)
        others = [b for b in self.cluster.brokers if b is not old]
        for b in others:  # whichever takes over has to fetch the commit back from the old coordinator
            flip(segments(b, OFFSETS_TOPIC)[0], 70)
        self.assertEqual(old.stop(), 0)
        old.start()
        with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
            self.assertEqual(link.committed("consumed"), (0, 123))
        c.wait_for("its successor is repaired",
                   lambda: any(self.events(b, "log-repaired", topic=OFFSETS_TOPIC) for b in others))


class UnverifiedSuccessor(DamageCase):
    def test_a_drain_prefers_a_verified_replica_and_otherwise_waits(self) -> None:
        victim, rate = self.cluster[2], "log.verify.bytes.per.second"
        self.place("choice", [[1, 2, 3]] * 4, 1)
        self.place("pair", [[1, 2]], 1)
        for topic, partition in (("pair", "0"), *(("choice", p) for p in "0123")):
            self.kcat(topic, "-Pp", partition, "-X", "batch.num.messages=10", text="\n".join(RECORDS) + "\n")
        victim.kill(missed=True)
        reconfigure(victim, {rate: 1})
        self.start_stopped()
        self.assertEqual(victim.stop(), 0)  # a clean restart does not finish the verification
        self.start_stopped()

        c.wait_for("the drain begins", lambda: self.drain(1, deadline_ms=3600000)[0] < 300)
        c.wait_for("the others have moved", lambda: not self.leaders(1, "choice"))
        self.assertEqual(len(self.leaders(3, "choice")), 4)
        c.wait_for("the wait is logged", lambda: any("transfer-unverified" in b.log for b in self.cluster.brokers))
        self.assertEqual(len(self.leaders(1, "pair")), 1)

        victim.kill(missed=True)
        flip(segments(victim, "pair")[1], FLIPS["value"])
        reconfigure(victim, {rate: 100000})
        victim.start()
        self.wait_drained(1)
        self.cluster[1].kill(missed=True)
        self.assertEqual(self.read("pair"), RECORDS)


class FoundInTheBackground(DamageCase):
    config = {**DamageCase.config, "log.verify.interval.ms": 300}

    def test_every_replica_is_repaired_when_each_is_damaged_elsewhere(self):
        self.fill("all")
        before = self.stored(self.cluster[1], "all")
        files = {b.id: segments(b, "all") for b in self.cluster.brokers}
        flip(files[1][-1], FLIPS["value"])
        files[2][0].unlink()
        DAMAGE["truncated"](files[3])
        self.wait_repaired("all", before)
        self.assertEqual(self.read("all"), RECORDS)

    def corrupt_every_copy(self, topic):
        for b in self.cluster.brokers:
            b.freeze()
        for b in self.cluster.brokers:
            flip(segments(b, topic)[0], FLIPS["value"])
        for b in self.cluster.brokers:
            b.signal(signal.SIGCONT)
        c.wait_for("all alert", lambda: all(b.metric("stepdown_unrepairable_replicas") for b in self.cluster.brokers))
        self.cluster.wait_in_sync()

    def test_one_segment_from_a_backup_repairs_every_replica(self):
        self.fill("backed-up")
        broker = self.cluster[2]
        expected, path = self.stored(broker, "backed-up"), segments(broker, "backed-up")[0]
        backup = path.read_bytes()
        self.corrupt_every_copy("backed-up")
        self.assertEqual(broker.stop(), 0)
        path.write_bytes(backup)
        broker.start()
        self.wait_repaired("backed-up", expected)
        self.assertEqual(self.read("backed-up"), RECORDS)

    def test_without_a_sound_copy_everything_stays_until_the_operator_decides(self):
        self.fill("shared")
        damaged = bytearray(self.stored(self.cluster[1], "shared"))
        damaged[FLIPS["value"]] ^= 1
        self.corrupt_every_copy("shared")
        self.assertEqual([self.stored(b, "shared") for b in self.cluster.brokers], [damaged] * 3)
        lost = self.events(self.cluster[1], "log-unrepairable", topic="shared")[0]["to"]
        self.assertEqual(self.kcat("shared", "-Ceq", "-o", str(lost)), RECORDS[lost:])
        with Link(t.leader(self.cluster, "shared"), 60) as link:
            self.assertEqual(link.fetch("shared", 0, version=12)["error"], STORAGE_ERROR)
        self.configure("shared", "unclean.leader.election.enable=true")
        self.assertEqual(self.read("shared"), RECORDS[lost:])
        c.wait_for("none is damaged", lambda: all(self.events(b, "log-repaired", topic="shared")
                                                  for b in self.cluster.brokers))

    def test_a_single_replica_reports_its_lost_start_and_serves_the_rest(self):
        self.fill("alone", [2])
        broker = self.cluster[2]
        self.assertEqual(broker.stop(), 0)
        first, second, *_ = segments(broker, "alone")
        remove(first)
        broker.start()
        (event,) = c.wait_for("the loss is reported", lambda: self.events(broker, "records-lost", topic="alone"))
        self.assertEqual((event["from"], event["to"]), (0, int(second.stem)))
        self.assertEqual(self.read("alone"), RECORDS[int(second.stem):])

    def test_a_lost_end_is_reported_only_if_no_other_replica_has_it(self):
        broker, topics = self.cluster[2], {"end-alone": [2], "end-copied": [2, 1, 3]}
        for topic, replicas in topics.items():
            self.fill(topic, replicas)
        before = self.stored(broker, "end-copied")
        self.assertEqual(broker.stop(), 0)
        for topic in topics:
            newest = segments(broker, topic)[-1]
            os.truncate(newest, newest.stat().st_size - 1)
        broker.start()
        (event,) = c.wait_for("the loss is reported", lambda: self.events(broker, "records-lost", topic="end-alone"))
        self.assertEqual((event["from"], event["to"]), (len(self.read("end-alone")), len(RECORDS)))
        self.assertIn(RECORDS[-1].encode(), (broker.dir / f"data/end-alone-0/{event['from']:020}.cut").read_bytes())
        c.wait_for("the other log is whole", lambda: self.stored(broker, "end-copied") == before)
        self.elect_preferred()
        self.assertEqual(self.events(broker, "records-lost", topic="end-copied"), [])


class FreshCopies(DamageCase):
    config = {**FoundInTheBackground.config, "log.cleaner.backoff.ms": 100}

    def set_aside(self, broker, topic):
        return list((broker.dir / "data").glob(f"{topic}-0.*-stray"))

    def values(self, topic):
        return [value for value in t.read_committed(self.cluster, topic) if value and b"filler" not in value]

    def begin(self, topic):
        self.place(topic, [(1, 2, 3)])
        self.configure(topic, "cleanup.policy=compact,segment.bytes=1024,min.cleanable.dirty.ratio=0,"
                              "delete.retention.ms=0")
        producer = t.Producer(self.cluster, topic)
        self.assertEqual(producer.init(), 0)
        producer.transact(topic, [b"deleted"], key=b"doomed")
        self.assertEqual(producer.send(topic, b"aborted", key=b"open"), 0)
        return producer

    def abort_and_purge(self, topic, producer):
        def purged():
            producer.transact(topic, [b"filler" * 100], key=b"filler")
            logs = [self.stored(b, topic) for b in self.cluster.brokers if b.running()]
            return all(log and b"doomed" not in log for log in logs)

        self.assertEqual(producer.end(False), 0)
        producer.transact(topic, [b"committed"], key=b"kept")
        producer.transact(topic, [None], key=b"doomed")
        c.wait_for("the tombstone is purged", purged, interval=0.2)

    def assert_copied_afresh(self, broker, topic):
        c.wait_for("the log is set aside", lambda: self.events(broker, "replica-set-aside", topic=topic))
        self.cluster.wait_in_sync()
        self.elect_preferred()
        c.wait_for("it returns only the committed record", lambda: self.values(topic) == [b"committed"])
        c.wait_for("the old log is deleted", lambda: not self.set_aside(broker, topic))

    def test_a_replica_that_missed_a_purge_is_copied_afresh(self):
        producer, victim = self.begin("absent"), self.cluster[1]
        self.assertEqual(victim.stop(), 0)
        self.abort_and_purge("absent", producer)
        victim.start()
        self.assert_copied_afresh(victim, "absent")

    def test_a_replica_that_is_damaged_below_a_purge_is_copied_afresh(self):
        victim = self.cluster[1]
        self.abort_and_purge("purged", self.begin("purged"))
        self.assertEqual(victim.stop(), 0)
        flip(segments(victim, "purged")[0], 30)
        victim.start()
        self.assert_copied_afresh(victim, "purged")

    def test_a_log_with_another_topic_id_is_kept_and_replaced(self):
        self.fill("foreign")
        victim = self.cluster[1]
        before = self.stored(victim, "foreign")
        self.assertEqual(victim.stop(), 0)
        (victim.dir / "data/foreign-0/partition.metadata").write_text(f"version: 0\ntopic_id: {'Q' * 22}\n")
        victim.start()
        self.cluster.wait_in_sync()
        self.wait_repaired("foreign", before)
        (kept,) = self.set_aside(victim, "foreign")
        self.assertEqual(b"".join(path.read_bytes() for path in sorted(kept.glob("*.log"))), before)


class OverTls(DamageCase):
    cluster_class = SecureCluster
    config = FoundInTheBackground.config

    def kcat(self, topic, *args, text=""):
        return super().kcat(topic, "-F", self.cluster.admin_config, *args, text=text)

    def test_a_repair_logs_in_as_replication_does(self):
        self.fill("secure")
        before = self.stored(self.cluster[1], "secure")
        DAMAGE["truncated"](segments(self.cluster[1], "secure"))
        self.wait_repaired("secure", before)
        self.assertEqual(self.read("secure"), RECORDS)


class WrongClock(DamageCase):
    config = {**DamageCase.config, "offsets.retention.check.interval.ms": 200}

    def restart_with_own_clock(self, victim):
        clock = self.dir / "clock"
        wrong_clock.set_offset(clock, 0)
        self.assertEqual(victim.stop(), 0)
        victim.env = wrong_clock.environment(clock)
        victim.start()
        return clock

    def await_retention_check(self, victim, name):
        """A whole retention check lies between these two deletions."""
        for witness in (f"expires-{name}-1", f"expires-{name}-2"):
            self.fill(witness, [victim.id])
            self.configure(witness, "retention.ms=1")
            c.wait_for("retention deletes", lambda w=witness: self.stored(victim, w) == b"")

    def test_a_retry_is_recognized_after_a_clock_that_was_behind_is_corrected(self):
        victim = self.cluster[1]
        clock = self.restart_with_own_clock(victim)
        batch = kafka_wire.batch(producer=(77, 0, 0), timestamp=int(time.time() * 1000))

        def send(broker, topic):
            with Link(broker) as link:
                result = link.produce(topic, batch)
            self.assertEqual((result["error"], result["base_offset"]), (0, 0), topic)
            return result

        self.place("once-led", [(1, 2, 3)], 2)
        self.place("once-stamped", [(1, 2, 3)], 2)
        self.configure("once-stamped", "message.timestamp.type=LogAppendTime,retention.ms=-1")
        self.place("once-followed", [(2, 1)], 1)
        self.await_retention_check(victim, "before")  # so it has read ZooKeeper's clock and the settings
        wrong_clock.set_offset(clock, -8 * 86400)
        c.wait_for("its clock is behind", lambda: self.clock_of(victim) < time.time() - 86400)
        send(victim, "once-led")
        send(self.cluster[2], "once-followed")
        stamped = send(victim, "once-stamped")
        self.assertGreater(stamped["log_append_time"], 0)
        wrong_clock.set_offset(clock, 0)
        c.wait_for("its clock is right", lambda: self.clock_of(victim) > time.time() - 86400)
        self.await_retention_check(victim, "after")
        self.assertEqual(self.cluster[2].stop(), 0)
        c.wait_for("it leads", lambda: (p := self.cluster.partitions("once-followed")) and p[0]["leader"] == victim.id)
        send(victim, "once-led")
        send(victim, "once-followed")
        self.assertEqual(send(victim, "once-stamped"), stamped)

    def test_a_clock_ahead_deletes_nothing_and_retention_still_works(self):
        victim = self.cluster[1]
        clock = self.restart_with_own_clock(victim)
        topics = {"led": (1, 2, 3), "followed": (2, 1, 3), "single": (1,)}
        for topic, replicas in topics.items():
            self.fill(topic, replicas)
        self.place(OFFSETS_TOPIC, [(1, 2, 3)])
        with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
            self.assertEqual(link.commit("led", {0: 7}), 0)
        for step in ("jump", "restart"):
            if step == "restart":
                self.assertEqual(victim.stop(), 0)
                victim.start()
                self.elect_preferred()
                c.wait_for("it warns", lambda: self.events(victim, "clock-differs"))
            else:
                wrong_clock.set_offset(clock, 8 * 86400)
                c.wait_for("its clock is ahead", lambda: self.clock_of(victim) > time.time() + 86400)
            self.await_retention_check(victim, step)
            for topic in topics:
                self.assertEqual(self.stored(victim, topic).count(RECORDS[1].encode()), 1, topic)
            with GroupLink(serving_coordinator(self.cluster, "g"), "g") as link:
                self.assertEqual(link.committed("led"), (0, 7))

    def clock_of(self, broker):
        """The admin listener's Date header, in seconds."""
        with contextlib.closing(broker.connect_admin(broker.admin_port, 60)) as connection:
            connection.request("GET", "/livez")
            return parsedate_to_datetime(connection.getresponse().getheader("Date")).timestamp()


if __name__ == "__main__":
    unittest.main()
