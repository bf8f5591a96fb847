"""Clients that reach a restarted broker before the controller has sent it all metadata."""

import contextlib
import re
import subprocess
import unittest

import cluster as c
from harness import ClusterCase
from kafka_link import Link
from kafka_load import KafkaLoad

UNAVAILABLE = 69


class EarlyClients(ClusterCase):
    sidecars = False

    def setUp(self):
        self.start_stopped()

    def crash_and_restart(self):
        """The old ZooKeeper session keeps the broker unregistered until the test ends that session."""
        self.cluster[1].vanish()
        self.restarted_at = len(self.cluster[1].log)
        self.cluster[1].start(wait=False)
        self.wait_for_event("broker-id-taken")

    def wait_for_event(self, event):
        c.wait_for(f"the broker logs {event}", lambda: event in self.cluster[1].log[self.restarted_at:])

    def let_register(self):
        self.cluster[1].end_session()
        self.cluster[1].wait_running()

    def list_topics(self, *args):
        cli = self.cluster.build / "sidecar/cli/stepdown"
        return [cli, "topics", "list", "--bootstrap", self.cluster[1].address, *args]

    def test_librdkafka_keeps_its_brokers(self):
        """Since 2.10, it discards them all if a Metadata response has topics but no brokers, and may not recover."""
        self.place("loaded", [[1, 2, 3], [2, 3, 1]])
        with KafkaLoad(self.cluster, "loaded", 2, rate=200, debug="metadata") as load:
            self.crash_and_restart()
            self.wait_for_event("metadata-unavailable")
            self.let_register()
            load.wait_acked(200)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["failed"]), (0, 0), totals)
        broker_counts = re.findall(r": (\d+) brokers, 1 topics", load.log_file.read_text(errors="replace"))
        self.assertEqual(set(broker_counts) - {"1", "2"}, {"3"})

    def test_the_cli_waits_for_the_metadata(self):
        self.place("listed", [[1, 2, 3]])
        self.crash_and_restart()
        with subprocess.Popen(self.list_topics("--topic", "listed", "--timeout", "120s"), stdout=subprocess.PIPE,
                              text=True) as cli:
            self.wait_for_event("metadata-unavailable")
            self.let_register()
            self.assertIn("leader: ", cli.communicate(timeout=120)[0])
        self.assertEqual(cli.returncode, 0)

    def test_the_cli_does_not_report_an_empty_cluster(self):
        self.crash_and_restart()
        r = subprocess.run(self.list_topics("--timeout", "5s"), capture_output=True, text=True, check=False)
        self.let_register()
        self.assertEqual((r.returncode, r.stdout), (UNAVAILABLE, ""), r.stderr)
        self.assertIn("has no cluster metadata yet", r.stderr)


class ManyPartitions(ClusterCase):
    brokers = 2
    sidecars = False

    def test_the_first_list_of_topics_is_complete(self):
        """The controller needs two requests for these partitions."""
        controller = self.cluster.controller()
        broker = next(b for b in self.cluster.brokers if b is not controller)
        with Link(controller, 300) as link:
            results = link.create([(f"t{i}", 100, 1, [], []) for i in range(21)], timeout_ms=240000)
        self.assertEqual({r[1] for r in results}, {0})

        def ask():
            with contextlib.suppress(OSError, EOFError), Link(broker) as link:
                return link.metadata(None, version=4)

        broker.stop()
        broker.start(wait=False)
        self.assertEqual(len(c.wait_for("it responds", ask, 240, 0.005)["topics"]), 21)


if __name__ == "__main__":
    unittest.main()
