"""Reads that need the disk delay no other request."""

import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import cluster as c
import kafka_wire as k
from harness import PATIENT
from rigs.disk_case import BATCH, MIB, TRUST_S, DiskCase
from secure_cluster import reconfigure

STORAGE_ERROR = 56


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

    def loads_begun(self):
        return sum(map(self.broker.metric, ("stepdown_disk_read_wait_seconds_count", "stepdown_disk_reads_waiting")))

    def test_a_slow_consumer_gets_cold_records_although_each_load_is_evicted(self):
        for _ in range(6):
            before = self.loads_begun()
            self.fault.write_text("*/old-0/*.log")
            parts = [(topic, [(0, 0, MIB)]) for topic in ("old", "live")]
            s = self.send(1, 12, k.fetch_body(12, parts, max_bytes=4 * MIB))
            c.wait_for("a load has begun", lambda before=before: self.loads_begun() > before)
            self.fault.unlink()
            results = self.end_fetch(s)
            if results["old"]["records"] and results["live"]["records"]:
                return
            c.wait_for("the load has ended", lambda: self.broker.metric("stepdown_disk_reads_waiting") == 0)
            time.sleep(TRUST_S)
        self.fail("the cached partition ended every fetch")

    def test_a_slow_consumer_waits_for_an_evicted_load_although_another_has_survived(self):
        self.create("other")
        self.produce("other", count=10)
        topics = ("old", "other", "live")
        for topic in topics:  # opens its files
            self.assertTrue(self.end_fetch(self.begin_fetch(topic))[topic]["records"])
        time.sleep(1 + TRUST_S)
        body = k.fetch_body(12, [(topic, [(0, 0, MIB)]) for topic in topics], max_bytes=8 * MIB)
        self.fault.write_text("*/o*-0/*.log")
        self.assertFalse(self.end_fetch(self.send(1, 12, body))["other"]["records"])
        self.fault.unlink()
        c.wait_for("the loads have ended", lambda: self.broker.metric("stepdown_disk_reads_waiting") == 0)
        time.sleep(TRUST_S)
        self.fault.write_text("*/old-0/*.log")
        s = self.send(1, 12, body)
        self.await_loads(1)
        self.fault.unlink()
        self.assertTrue(all(result["records"] for result in self.end_fetch(s).values()))

    def test_a_partition_that_was_cold_once_does_not_queue_behind_a_cold_one(self):
        self.create("once")
        self.assertTrue((self.broker.dir / "data/once-0").exists() and (self.broker.dir / "data/old-0").exists())
        self.produce("once", count=10)
        time.sleep(TRUST_S)
        self.fault.write_text("*/once-0/*.log")
        s = self.begin_fetch("once")
        self.await_loads(1)
        self.fault.write_text("*/old-0/*.log")
        self.assertTrue(self.end_fetch(s)["once"]["records"])
        time.sleep(1 + TRUST_S)  # for which the broker assumes that it is still cold
        self.assertTrue(self.end_fetch(self.begin_fetch("old", "once"))["once"]["records"])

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
        (_, _, result), = k.fetch_answer(12, k.answer(1, 12, rest.result())[1])[1]
        self.assertEqual(len(result["records"]), 3900 * len(BATCH))

    def test_a_file_system_without_a_page_cache_is_read_directly(self):
        self.fault.write_text("uncached:*/old-0/*")
        self.assertEqual(self.fetched_offsets(self.begin_fetch("old", offset=1000), "old")[0], 1000)

    def test_the_error_of_a_load_reaches_the_consumer(self):
        self.fault.write_text("failing:*/old-0/*.log")
        self.assertEqual(self.end_fetch(self.begin_fetch("old", offset=1000))["old"]["error"], STORAGE_ERROR)


if __name__ == "__main__":
    unittest.main()
