"""Replays, verification and replication leave the page cache to the logs' tails."""

import signal
import time
import unittest
from pathlib import Path
from unittest import mock

import cluster as c
import kafka_wire as k
import page_cache
from harness import PATIENT, Load
from kafka_link import Link
from rigs.disk_case import BATCH, MIB, TRUST_S, DiskCase
from secure_cluster import reconfigure


class RealDisk(DiskCase):
    brokers = 2
    config = {**PATIENT, "num.replica.fetchers": 3, "log.verify.bytes.per.second": 0, "log.retention.ms": -1}
    count = 6000

    @classmethod
    def setUpClass(cls):
        with mock.patch("tempfile.tempdir", "/var/tmp"):  # the default may be in memory
            super().setUpClass()

    def require_eviction(self):
        probe = self.dir / "probe"
        probe.write_bytes(bytes(MIB))
        page_cache.evict([probe])
        if page_cache.cached_bytes([probe]) > 0:
            self.skipTest("this file system cannot evict pages")

    def fill(self, topic, replicas):
        self.require_eviction()
        self.create(topic, replicas)
        self.produce(topic, count=self.count)

    def files(self, broker_id, topic):
        return list(self.cluster[broker_id].dir.glob(f"data/{topic}-0/0*"))

    def test_a_replay_reads_each_page_only_to_send_it(self):
        """The kernel would protect pages that were read twice, at the expense of the logs' tails."""
        def copied():
            threads = Path(f"/proc/{self.cluster[1].pid()}/task").iterdir()
            return sum(int((t / "io").read_text().split()[1]) for t in threads
                       if (t / "comm").read_text().startswith("disk-read"))

        self.fill("replayed", [1])
        page_cache.evict(self.files(1, "replayed"))
        time.sleep(TRUST_S)
        before = copied()
        self.assertEqual(self.count_records("replayed"), self.count)
        self.assertIn(copied() - before, range(1, self.count * len(BATCH) // 10))

    def test_the_last_page_of_a_paused_log_is_cached_on_each_replica(self):
        self.require_eviction()
        self.create("paused", [1, 2])
        self.produce("paused")
        logs = list(self.dir.rglob("data/paused-0/*.log"))
        self.assertEqual(len(logs), 2)
        page_cache.evict(logs)
        c.wait_for("both pages are back", lambda: all(page_cache.cached_bytes([log]) > 0 for log in logs))

    def fill_wide(self, topic, partitions, batches, batch):
        self.place(topic, [[1]] * partitions, 1)

        def all_lead():
            s = self.send(2, 2, k.list_offsets_body(2, [(topic, [(p, -1) for p in range(partitions)])]))
            return not any(answer[2] for answer in k.list_offsets_answer(2, self.receive(s, 2, 2)))

        c.wait_for("broker 1 serves the topic", all_lead)
        for _ in range(batches):
            body = k.produce_body(7, [(topic, [(p, batch) for p in range(partitions)])], timeout_ms=60000)
            self.receive(self.send(0, 7, body), 0, 7)

    def test_a_wide_fetch_copies_no_more_than_4_mib_unless_it_asks_for_more(self):
        partitions, batch = 200, k.batch([bytes(30_000)])  # too small to be sent from the file
        self.fill_wide("copied", partitions, 1, batch)

        def sent(**options):
            body = k.fetch_body(12, [("copied", [(p, 0, MIB) for p in range(partitions)])], max_bytes=50 * MIB,
                                **options)
            parts = k.fetch_answer(12, self.receive(self.send(1, 12, body), 1, 12))[1]
            return sum(len(part["records"]) for _, _, part in parts)

        c.wait_for("all records are cached", lambda: sent(min_bytes=partitions * len(batch)) == partitions * len(batch))
        self.assertIn(sent(), range(1, 4 * MIB + 2 * len(batch)))

    def test_a_client_that_keeps_its_order_gets_every_partition_of_a_copied_response(self):
        partitions, batch = 200, k.batch([bytes(30_000)])  # too small to be sent from the file
        self.fill_wide("ordered", partitions, 1, batch)
        body = k.fetch_body(12, [("ordered", [(p, 0, MIB) for p in range(partitions)])], max_bytes=50 * MIB)
        served = set()

        def all_were_served():
            with self.send(1, 12, body) as s:
                now = {p for _, p, part in k.fetch_answer(12, self.receive(s, 1, 12))[1] if part["records"]}
            self.assertLess(len(now), partitions)
            served.update(now)
            return len(served) == partitions

        c.wait_for("every partition was served", all_were_served)

    def test_a_wide_replay_reads_little_more_than_it_sends(self):
        self.require_eviction()
        partitions, batches, batch = 60, 10, k.batch([bytes(100_000)])
        self.fill_wide("wide", partitions, batches, batch)
        page_cache.evict(self.cluster[1].dir.glob("data/wide-*/*.log"))
        time.sleep(TRUST_S)
        pid = self.cluster[1].pid()
        before, offsets, sent = page_cache.bytes_read(pid), dict.fromkeys(range(partitions), 0), 0
        while wanted := [(p, offset, MIB) for p, offset in offsets.items() if offset < batches]:
            with self.send(1, 12, k.fetch_body(12, [("wide", wanted)], max_bytes=2 * MIB)) as s:
                parts = k.fetch_answer(12, self.receive(s, 1, 12))[1]
            self.assertTrue(any(part["records"] for _, _, part in parts))
            for _, p, part in parts:
                offsets[p] += len(part["records"]) // len(batch)
                sent += len(part["records"])
            self.assertLess(page_cache.bytes_read(pid) - before, 1.2 * sent + 6 * MIB)
        self.assertEqual(sent, partitions * batches * len(batch))
        self.assertGreater(page_cache.bytes_read(pid) - before, sent / 2)

    def test_the_verifier_leaves_little_in_the_cache(self):
        self.fill("verified", [1])
        broker = self.cluster[1]
        broker.stop()
        page_cache.evict(self.files(1, "verified"))
        config = broker.dir / "broker.yaml"
        before = config.read_text()
        reconfigure(broker, {"log.verify.bytes.per.second": 1 << 30, "log.verify.interval.ms": 1000})
        broker.start()
        c.wait_for("a pass has ended", lambda: broker.metric("stepdown_log_verify_passes_total") > 0)
        self.assertGreaterEqual(broker.metric("stepdown_log_verified_bytes_total"), self.count * len(BATCH))
        broker.stop()
        cached = page_cache.cached_bytes(self.files(1, "verified"))
        config.write_text(before)
        self.start_stopped()
        self.assertLess(cached, 12 * MIB)

    def test_a_follower_writes_behind_and_keeps_only_its_tail_cached(self):
        self.fill("followed", [1, 2])
        c.wait_for("the follower has released its pages",
                   lambda: page_cache.cached_bytes(self.files(2, "followed")) < 12 * MIB, 20)
        self.assertEqual(self.cluster[2].log_bytes("followed"), self.count * len(BATCH))

    def test_a_follower_still_releases_its_pages_after_a_truncation(self):
        self.require_eviction()
        self.place("cut", [[2, 1]], 1)
        self.cluster.wait_in_sync()
        successor, leader = self.cluster.brokers
        large = k.batch([bytes(100 * len(BATCH))])
        with Link(leader, 60) as link:
            c.wait_for("broker 2 leads", lambda: link.offset("cut", -1)[0] == 0)
            successor.freeze()
            for _ in range(self.count // 100):
                self.assertEqual(link.produce("cut", large, acks=1)["error"], 0)
        leader.freeze()
        leader.end_session()
        successor.signal(signal.SIGCONT)
        self.await_leader("cut")
        leader.signal(signal.SIGCONT)
        self.cluster.wait_in_sync(120)  # its ZooKeeper client may need 40 s to notice the end of its session
        self.produce("cut", large, self.count // 200)
        c.wait_for("the follower has released its pages",
                   lambda: page_cache.cached_bytes(self.files(2, "cut")) < 12 * MIB, 20)

    def test_several_fetcher_threads_catch_up_from_a_cold_disk(self):
        self.place("spread", [[1, 2]] * 12, 1)
        with Load(self.cluster, "spread", partitions=12, size=2000) as load:
            self.cluster[2].stop()
            load.wait_acked(4000)
            page_cache.evict(self.cluster[1].dir.glob("data/spread-*/*.log"))
            self.start_stopped()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0))
        self.assertEqual(self.cluster[2].log_bytes("spread"), self.cluster[1].log_bytes("spread"))
        threads = [t for t in Path(f"/proc/{self.cluster[2].pid()}/task").iterdir()
                   if (t / "comm").read_text().startswith("replication")]
        written = [int((t / "io").read_text().split("wchar:")[1].split()[0]) for t in threads]
        self.assertEqual([n > MIB for n in written], [True] * 3)


if __name__ == "__main__":
    unittest.main()
