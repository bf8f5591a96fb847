"""A disk that fails under a broker: its replicas go, their leadership moves, the rest goes on."""

import json
import re
import time
import unittest

import cluster as c
from harness import PATIENT, ClusterCase, Load
from kafka_load import KafkaLoad


class FailedDisk(ClusterCase):
    brokers = 3
    sidecars = False
    config = {**PATIENT, "replica.high.watermark.checkpoint.interval.ms": 500}

    def setUp(self):
        self.fault = self.dir / "io-fault"
        self.fault.unlink(missing_ok=True)
        self.victim = self.cluster[2]
        shim = self.cluster.build / "tests" / "support" / "libio_fault.so"
        if not shim.exists():
            self.skipTest("this build is sanitized: nothing can be preloaded")
        self.victim.env = {"LD_PRELOAD": str(shim), "IO_FAULT": str(self.fault)}
        if self.victim.running():
            self.victim.stop()
        self.start_stopped()

    def place(self, topic, rows):
        super().place(topic, rows)
        self.cluster.wait_in_sync()

    def without_victim(self, topic):
        parts = self.cluster.partitions(topic)
        if not parts:
            return None
        return all(p["leader"] in (1, 3) and 2 not in p["isr"] for p in parts) and parts

    # KIP-112: what nobody is told of stays leader for ever, for the broker itself lives.
    def test_leadership_leaves_a_disk_that_fails_and_nothing_is_lost(self):
        self.place("bad", [[2, 1, 3], [1, 2, 3], [2, 3, 1], [3, 2, 1]])
        self.place("good", [[2, 1, 3]])
        with Load(self.cluster, "bad", partitions=4, rate=1000) as load:
            self.fault.write_text("/bad-")
            parts = c.wait_for("no partition has its leader or an in-sync replica there", lambda: self.without_victim("bad"))
            self.assertTrue(all(sorted(p["isr"]) == [1, 3] for p in parts), parts)
            load.wait_acked(500)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        self.assertEqual([p["leader"] for p in self.cluster.partitions("good")], [2], "what is on a sound disk stays")
        c.wait_for(
            "the broker counts its offline replicas", lambda: (s := self.victim.try_get("/v1/broker")) and s["offline"] == 4
        )
        c.wait_for("so do its metrics", lambda: self.victim.metric("stepdown_offline_replicas") == 4)
        self.assertIn("log-dir-reported", self.victim.log)

        self.fault.unlink()
        self.victim.stop()
        self.victim.start()
        self.cluster.wait_in_sync()
        self.assertTrue(all(sorted(p["isr"]) == [1, 2, 3] for p in self.cluster.partitions("bad")))

    def test_a_report_outlives_the_controller(self):
        self.place("later", [[2, 1, 3], [3, 2, 1]])
        controller = self.cluster.controller()
        if controller is self.victim:
            controller.stop()
            controller.start()
            self.cluster.wait_in_sync()
            controller = self.cluster.controller()
        with Load(self.cluster, "later", partitions=2, rate=500) as load:
            self.fault.write_text("/later-")
            controller.kill(missed=True)
            c.wait_for("the next controller has moved them", lambda: self.moved("later", controller.id))
            controller.start()
            load.wait_acked(200)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)

    def count(self, event, before):
        return self.victim.log.count(event) - before[event]

    def use_dirs(self, *dirs):
        path = self.victim.dir / "broker.yaml"
        value = json.dumps(",".join(map(str, dirs)))
        path.write_text(re.sub(r"(?m)^log\.dirs: .*$", f"log.dirs: {value}", path.read_text()))

    def led_by_victim(self, topic):
        return {p["partition"] for p in self.leaders(2, topic)}

    # KIP-112, KAFKA-10314
    def test_one_of_several_directories_fails(self):
        """While the broker runs, and nobody writes: what is in it is led by others, what is not stays. At the next start
        it is no directory at all: nothing of it is made anew elsewhere. Sound again, everything is back."""
        first, second = self.victim.dir / "data", self.victim.dir / "data-2"
        self.victim.stop()
        self.use_dirs(first, second)
        self.victim.start()
        self.cluster.wait_in_sync()
        self.place("both", [[2, 1, 3]] * 24)
        in_second = {int(d.name.rsplit("-", 1)[1]) for d in second.glob("both-*")}
        self.assertTrue(0 < len(in_second) < 24, in_second)
        with Load(self.cluster, "both", partitions=24, rate=500) as load:
            load.finish()
        self.assertEqual(self.led_by_victim("both"), set(range(24)))

        self.fault.write_text("/data-2/")
        c.wait_for("others lead what is in it", lambda: self.led_by_victim("both") == set(range(24)) - in_second)
        with Load(self.cluster, "both", partitions=24, rate=500) as load:
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        c.wait_for("a metric names it", lambda: self.victim.metric(f'stepdown_log_dir_failed{{dir="{second}"}}') == 1)

        self.fault.unlink()
        self.victim.stop()
        second.rename(second.with_suffix(".aside"))
        second.write_text("")
        self.victim.start()
        c.wait_for("the rest is in sync", lambda: (parts := self.cluster.partitions("both")) and all(
            (2 in p["isr"]) == (p["partition"] not in in_second) for p in parts))
        self.assertFalse([p for p in in_second if (first / f"both-{p}").exists()])

        self.victim.stop()
        second.unlink()
        second.with_suffix(".aside").rename(second)
        self.victim.start()
        self.cluster.wait_in_sync()

    def test_a_full_disk_is_waited_for(self):
        """It is the only one, and nothing can be written to it; but room comes back, and with it everything else."""
        self.place("full", [[2, 1, 3], [1, 2, 3], [2, 3, 1], [3, 2, 1]])
        with Load(self.cluster, "full", partitions=4, rate=1000) as load:
            load.wait_acked(500)
            told = {event: self.victim.log.count(event) for event in ("hw-checkpoint-failed", "follower-append-failed")}
            since = time.monotonic()
            self.fault.write_text(f"full:{self.victim.dir}/data")
            c.wait_for("several checkpoints have failed", lambda: self.count("hw-checkpoint-failed", told) > 3)
            said = c.wait_for("appends have", lambda: self.count("follower-append-failed", told))
            self.assertLessEqual(said, time.monotonic() - since + 1, "not for each partition, which the disk would have to hold")
            self.assertTrue(self.victim.running())
            self.assertEqual(self.victim.try_get("/v1/broker")["offline"], 0)
            self.fault.unlink()
            self.cluster.wait_in_sync()
            load.wait_acked(500)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        c.wait_for("it leads as before", lambda: self.led_by_victim("full") == {0, 2})

    def wait_ended(self):
        c.wait_for("the broker has ended", lambda: not self.victim.running())
        return self.victim.process.wait()

    def test_the_last_directory_fails(self):
        """Nothing here can be served: the broker leaves the cluster, so that others lead at once, and ends as a failed
        service, which whoever watches it sees. It does not start on that disk, and says why."""
        self.place("all", [[2, 1, 3], [1, 2, 3], [2, 3, 1], [3, 2, 1]])
        # A broker that has exited cannot reset an old librdkafka that stale metadata has sent back to it.
        with KafkaLoad(self.cluster, "all", partitions=4, rate=1000) as load:
            self.fault.write_text(f"{self.victim.dir}/data")  # one, or both that another test has made
            self.assertEqual(self.wait_ended(), 1)
            self.assertTrue(c.wait_for("others lead", lambda: self.without_victim("all")))
            load.wait_acked(500)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)
        self.assertIn("every directory of log.dirs has failed", self.victim.log)

        before = len(self.victim.log)
        self.victim.start(wait=False)
        self.assertEqual(self.wait_ended(), 1)
        self.assertIn(f"{self.victim.dir}/data", self.victim.log[before:])
        self.fault.unlink()
        self.victim.start()
        self.cluster.wait_in_sync()

    def moved(self, topic, dead):
        parts = self.cluster.partitions(topic)
        return parts and all(p["leader"] not in (2, dead, -1) for p in parts)


if __name__ == "__main__":
    unittest.main()
