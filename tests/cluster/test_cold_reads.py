"""Reads that need the disk delay no other request, and leave the page cache to the logs' tails."""

import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import cluster as c
import kafka_wire as k
import page_cache
from harness import PATIENT, ClusterCase, Load, connect, read_frame
from secure_cluster import reconfigure

MIB = 1 << 20
STORAGE_ERROR = 56
BATCH = k.batch([bytes(8000)])
TRUST_S = 0.5  # for which the broker assumes that pages it has seen are still cached


class DiskCase(ClusterCase):
    sidecars = False

    def send(self, key, version, body):
        s = self.enterContext(connect(self.cluster[1], 60))
        s.sendall(k.frame(key, version, body))
        return s

    def receive(self, s, key, version):
        return k.Reader(read_frame(s)[5 if k.is_flexible(key, version) else 4:], k.is_flexible(key, version))

    def produce(self, topic, batch=BATCH, count=1):
        with connect(self.cluster[1], 60) as s:
            for _ in range(count):
                s.sendall(k.frame(0, 7, k.produce_body(7, [(topic, [(0, batch)])], timeout_ms=60000)))
                read_frame(s)

    def create(self, topic, replicas=(1,)):
        self.place(topic, [replicas], 1)
        self.await_leader(topic)

    def await_leader(self, topic):
        def serves():
            s = self.send(2, 2, k.list_offsets_body(2, [(topic, [(0, -1)])]))
            return k.list_offsets_answer(2, self.receive(s, 2, 2))[0][2] == 0

        c.wait_for(f"broker 1 serves {topic}", serves)

    def begin_fetch(self, *topics, offset=0, limit=MIB, **options):
        parts = [(t, [(0, offset, limit)]) for t in topics]
        return self.send(1, 12, k.fetch_body(12, parts, max_bytes=limit, **options))

    def end_fetch(self, s):
        return {topic: result for topic, _, result in k.fetch_answer(12, self.receive(s, 1, 12))[1]}

    def fetched_offsets(self, s, topic):
        result = self.end_fetch(s)[topic]
        self.assertEqual(result["error"], 0)
        return [int.from_bytes(result["records"][at:at + 8]) for at in range(0, len(result["records"]), len(BATCH))]


class BlockedDisk(DiskCase):
    """One network thread, and a fake disk. The topics `old` and `live` are in different log directories."""

    brokers = 1
    config = {**PATIENT, "num.network.threads": 1, "log.verify.bytes.per.second": 0, "log.retention.ms": -1}

    def setUp(self):
        self.broker, self.fault = self.cluster[1], self.dir / "cold-disk"
        shim = self.cluster.build / "tests/support/libfake_cold_disk.so"
        if not shim.exists():
            self.skipTest("this build is sanitized: nothing can be preloaded")
        self.addCleanup(self.fault.unlink, missing_ok=True)
        if not self.broker.env:
            self.broker.env = {"LD_PRELOAD": str(shim), "COLD_DISK": str(self.fault)}
            reconfigure(self.broker, {"log.dirs": f"{self.broker.dir}/data,{self.broker.dir}/data2"})
            self.restart()
            self.create("old")
            self.create("live")
            self.produce("old", count=4000)
            self.produce("old", k.batch([bytes(8000)], timestamp=int(time.time() * 1000)))
            self.produce("live", k.batch([bytes(8000)], timestamp=int(time.time() * 1000)), 200)
        self.restart()
        self.await_leader("old")
        self.await_leader("live")

    def restart(self):
        self.broker.stop()
        self.broker.start()

    def await_loads(self, n):
        c.wait_for(f"{n} loads wait", lambda: self.broker.metric("stepdown_disk_reads_waiting") >= n)

    def assert_live_traffic_flows(self):
        self.produce("live")
        self.assertEqual(self.fetched_offsets(self.begin_fetch("live", offset=20), "live")[0], 20)

    def check_fetch_waits_alone(self, pattern, **options):
        self.fault.write_text(pattern)
        s = self.begin_fetch("old", offset=1000, **options)
        self.await_loads(1)
        self.assert_live_traffic_flows()
        self.fault.unlink()
        self.assertEqual(self.fetched_offsets(s, "old"), list(range(1000, 1000 + MIB // len(BATCH))))
        self.assertNotIn("log-damaged", self.broker.log)

    def test_a_fetch_without_a_wait_time_still_gets_cold_records(self):
        self.check_fetch_waits_alone("*/old-0/*.log")

    def test_a_long_poll_in_a_session_ends_when_the_index_and_records_are_loaded(self):
        self.check_fetch_waits_alone("*/old-0/*", max_wait=120000, session=(0, 0))

    def test_a_cold_partition_delays_neither_a_warm_one_in_its_fetch_nor_its_own_producers(self):
        self.fault.write_text("*/old-0/*.log")
        results = self.end_fetch(self.begin_fetch("old", "live", max_wait=120000))
        self.assertEqual((results["old"]["error"], results["old"]["records"]), (0, b""))
        self.assertTrue(results["live"]["records"])
        self.produce("old")
        self.assertEqual(self.end_fetch(self.begin_fetch("old", "live"))["old"]["hw"], results["old"]["hw"] + 1)

    def test_a_directory_whose_readers_are_all_blocked_does_not_delay_another(self):
        self.fault.write_text("*/old-0/*")
        for offset in range(100, 700, 100):
            self.begin_fetch("old", offset=offset)
        self.await_loads(6)
        self.assert_live_traffic_flows()
        self.assertGreater(self.broker.metric("stepdown_disk_read_wait_seconds_count"), 0)

    def test_a_search_by_timestamp_waits_alone(self):
        self.fault.write_text("*/old-0/*")
        s = self.send(2, 2, k.list_offsets_body(2, [("old", [(0, 2000)])]))
        self.await_loads(1)
        self.assert_live_traffic_flows()
        self.fault.unlink()
        (_, _, error, _, offset), = k.list_offsets_answer(2, self.receive(s, 2, 2))
        self.assertEqual((error, offset), (0, 4000))

    def test_a_response_whose_pages_are_evicted_while_it_is_sent_waits_alone(self):
        s = self.begin_fetch("old", limit=3900 * len(BATCH))
        s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        size = int.from_bytes(s.recv(4, socket.MSG_WAITALL))
        time.sleep(TRUST_S)
        self.fault.write_text("*/old-0/*.log")
        with ThreadPoolExecutor() as pool:
            rest = pool.submit(s.makefile("rb").read, size)
            self.await_loads(1)
            self.assert_live_traffic_flows()
            self.fault.unlink()
        (_, _, result), = k.fetch_answer(12, k.Reader(rest.result()[5:], True))[1]
        self.assertEqual(len(result["records"]), 3900 * len(BATCH))

    def test_a_file_system_without_a_page_cache_is_read_directly(self):
        self.fault.write_text("uncached:*/old-0/*")
        self.assertEqual(self.fetched_offsets(self.begin_fetch("old", offset=1000), "old")[0], 1000)

    def test_the_error_of_a_load_reaches_the_consumer(self):
        self.fault.write_text("failing:*/old-0/*.log")
        self.assertEqual(self.end_fetch(self.begin_fetch("old", offset=1000))["old"]["error"], STORAGE_ERROR)


class RealDisk(DiskCase):
    brokers = 2
    config = {**PATIENT, "num.replica.fetchers": 3, "log.verify.bytes.per.second": 0, "log.retention.ms": -1}
    count = 6000

    @classmethod
    def setUpClass(cls):
        with mock.patch("tempfile.tempdir", "/var/tmp"):  # the default may be in memory
            super().setUpClass()

    def fill(self, topic, replicas):
        probe = self.dir / "probe"
        probe.write_bytes(bytes(MIB))
        page_cache.evict([probe])
        if page_cache.cached_bytes([probe]) > 0:
            self.skipTest("this file system cannot evict pages")
        self.create(topic, replicas)
        self.produce(topic, count=self.count)

    def files(self, broker_id, topic):
        return list(self.cluster[broker_id].dir.glob(f"data/{topic}-0/0*"))

    def test_a_replay_leaves_little_in_the_cache(self):
        self.fill("replayed", [1])
        page_cache.evict(self.files(1, "replayed"))
        time.sleep(TRUST_S)
        self.assertEqual(self.count_records("replayed"), self.count)
        self.assertLess(page_cache.cached_bytes(self.files(1, "replayed")), 12 * MIB)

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
