"""The sidecar and the gate before a fake of a large Kafka cluster. tests/bench/large_cluster measures their cost."""

import json
import time
import unittest

import cluster as c
from rigs.large_fleet import LargeFleet

SIZE = (40, 400, 100)  # a download is reused for 14 s, or for 0.9 s by the first waiter


class LargeCluster(unittest.TestCase):
    def fleet(self, *size, **options):
        fleet = self.enterContext(LargeFleet(*size, **options))
        return fleet, fleet.kafka

    def test_a_stop_is_not_cleared_by_the_view_that_its_sidecar_remembers(self):
        fleet, kafka = self.fleet(20, 1500, 100)
        fleet.sidecar(10)
        self.assertEqual(fleet.run(10, "drain", "--wait", "--before-stop", "--restart").returncode, 0)
        fleet.run(10, "drain", "--undo")
        kafka.lagging = {11}
        kafka.add_topic("late", [(10, 11, 12)])
        stop = fleet.begin_stop(10)
        self.assertEqual(fleet.await_place(10), 1)
        self.assertEqual(json.loads(fleet.run(1, "cluster", "--json").stdout)["slot_holders"], [])
        kafka.set_lagging()
        self.assertEqual(stop.wait(120), 0)

    def test_queries_and_probes_share_their_downloads(self):
        fleet, kafka = self.fleet(*SIZE)
        fleet.sidecar(10, {"monitor.interval": "100ms"})
        c.wait_for("the sidecar has recorded its presence", lambda: kafka.records)
        before, reads, began = kafka.downloads, kafka.requests["DescribeQuorum"], time.monotonic()
        c.wait_for("the monitor has read the cluster five times",
                   lambda: fleet.get(10, "/readyz") and kafka.requests["DescribeQuorum"] >= reads + 5, interval=0.2)
        # The cluster's view and the broker's own expire separately, and the doctor checks once after the start.
        self.assertLessEqual(kafka.downloads - before, 6 + 2 * (time.monotonic() - began) / 14)

    def test_a_queue_advances_without_the_sidecar_of_its_holder(self):
        fleet, _kafka = self.fleet(*SIZE)
        self.assertEqual(fleet.begin_stop(10).wait(120), 0)
        stops = {}
        for node in (11, 12):
            fleet.sidecar(node)
            stops[node] = fleet.begin_stop(node)
            self.assertEqual(fleet.await_place(node), node - 10)
        for node, stop in stops.items():
            self.assertIsNone(stop.poll())
            fleet.run(node - 1, "drain", "--clear-stale")
            self.assertEqual(stop.wait(120), 0)

    def test_a_stop_outlasts_a_slot_that_cannot_be_written(self):
        fleet, kafka = self.fleet(*SIZE)
        kafka.rejects_writes = True
        stop = fleet.begin_stop(10)
        c.wait_for("the stop has tried repeatedly", lambda: kafka.requests["Produce"] >= 3)
        self.assertIsNone(stop.poll())
        kafka.rejects_writes = False
        self.assertEqual(stop.wait(120), 0)

    def test_settings_that_take_longer_to_read_than_an_admission_may(self):
        fleet, kafka = self.fleet(3, 3000, 1, zookeeper_read_s=0.004)
        _, evict = fleet.gate()
        c.wait_for("the eviction is admitted", lambda: evict(2)["allowed"], 180, 1)
        self.assertEqual(kafka.largest_batch, 100)

    def test_a_verdict_reads_the_settings_again(self):
        fleet, kafka = self.fleet(5, 0, 0)
        kafka.add_topic("t", [(3, 4, 5)], {"min.insync.replicas": "1"})
        kafka.set_lagging(5)
        fleet.sidecar(4)
        self.assertEqual(fleet.begin_stop(4).wait(120), 0)
        fleet.run(4, "drain", "--undo")
        kafka.configs["t"] = {}
        fleet.begin_stop(4)
        self.assertEqual(fleet.await_place(4), 1)

    def test_a_hung_disk_neither_hides_the_cluster_nor_keeps_its_pod(self):
        fleet, kafka = self.fleet(*SIZE)
        kafka.hung_disks = {5}
        self.assertEqual(len(json.loads(fleet.run(1, "cluster", "--json").stdout)["brokers"]), 43)
        _, evict = fleet.gate()
        c.wait_for("the eviction is admitted", lambda: evict(5)["allowed"], 180, 5)

    def test_a_broker_with_an_observer_is_ready_and_releases_the_slot(self):
        fleet, kafka = self.fleet(4, 1, 4)
        placement = {"version": 2, "replicas": [{"count": 2}, {"count": 1}], "observers": [{"count": 1}]}
        kafka.add_topic("observed", [(1, 2, 3, 4)], {"confluent.placement.constraints": json.dumps(placement)})
        fleet.sidecar(4)
        self.assertEqual(fleet.get(4, "/v1/cluster")["under_replicated"], 0)
        c.wait_for("the broker is ready", lambda: fleet.get(4, "/readyz"))
        self.assertEqual(fleet.begin_stop(4).wait(120), 0)
        fleet.run(4, "drain", "--clear-stale")
        self.assertEqual(fleet.begin_stop(1).wait(120), 0)

    def test_a_query_outlives_the_broker_that_it_reads_from(self):
        fleet, kafka = self.fleet(4, 1, 12)
        kafka.exits_at_download = True
        self.assertEqual(json.loads(fleet.run(1, "cluster", "--json").stdout)["partitions"], 12)
        self.assertEqual(len(kafka.exited), 1)

    def test_a_distrusted_broker_is_not_reported_as_dead(self):
        fleet, _kafka = self.fleet(4, 1, 12, tls=True, distrusted=[4])
        _, evict = fleet.gate()
        response = c.wait_for("the gate names its own fault", lambda: "log in to broker 4" in str(r := evict(2)) and r)
        self.assertFalse(response["allowed"])
        self.assertIn("certificate", response["status"]["message"])
