"""Kafka Connect in distributed mode copies a growing file through a topic, with an exactly-once source."""

import unittest

import cluster as c
import txn_link
from clients.kafka_apps import Appender, ApplicationCase, complete_lines
from clients.kafka_connect import WORKER, rest
from secure_cluster import write_properties

TIER = "monthly"


class Distributed(ApplicationCase):
    def setUp(self):
        super().setUp()
        self.compile("FileConnectors.java")
        self.cluster.create_topic("lines", 1, 3)
        self.workers = {}
        for name in ("worker-1", "worker-2"):
            address = f"127.0.0.1:{c.free_port()}"
            settings = WORKER | {"bootstrap.servers": self.cluster.bootstrap, "listeners": f"http://{address}"}
            self.workers[address] = self.launch(name, "org.apache.kafka.connect.cli.ConnectDistributed",
                                                write_properties(self.dir / f"{name}.properties", settings))
        for address in self.workers:
            self.wait_started(address)
        self.source, self.sink = Appender(self.dir / "source.txt"), self.dir / "sink.txt"
        self.source.start()
        self.addCleanup(self.source.finish)

    def wait_started(self, worker):
        self.wait_for(f"{worker} has started", lambda: rest(worker, "GET", "/health"))

    def create(self, worker, name, config):
        self.wait_for(f"the {name} is created", lambda: rest(worker, "PUT", f"/connectors/{name}/config", config))

    def owner(self, connector):
        """The live worker that runs the connector's task, or None. Fails if the task has failed."""
        live = [address for address, worker in self.workers.items() if worker.process]
        status = rest(live[0], "GET", f"/connectors/{connector}/status")
        for task in status["tasks"] if status else []:
            self.assertNotEqual(task["state"], "FAILED", task.get("trace"))
            if task["state"] == "RUNNING" and task["worker_id"] in live:
                return task["worker_id"]
        return None

    def assert_copied(self, lines, when):
        def delivered():
            # A file sink is at-least-once: a task that moves repeats the lines after its last offset commit.
            return list(dict.fromkeys(map(int, complete_lines(self.sink))))

        self.wait_for(f"{lines} lines are copied {when}",
                      lambda: self.owner("source") and self.owner("sink") and len(delivered()) >= lines)
        self.assertEqual(delivered()[:lines], list(range(lines)))
        self.assertEqual(list(map(int, txn_link.read_committed(self.cluster, "lines")))[:lines], list(range(lines)))
        print(f"{lines} lines copied {when}")

    def assert_progress(self, when):
        self.assert_copied(self.source.lines + 100, when)

    def test_every_line_reaches_the_topic_once_and_then_the_sink(self):
        first, second = self.workers
        self.create(first, "source", {"connector.class": "FileConnectors$Source", "file": str(self.source.path),
                                      "topic": "lines", "exactly.once.support": "required"})
        self.create(second, "sink", {"connector.class": "FileConnectors$Sink", "file": str(self.sink),
                                     "topics": "lines"})
        self.assert_progress("at the start")
        self.assertTrue(txn_link.fetch(self.cluster, "lines", 0).batches[0].attributes & txn_link.TRANSACTIONAL)

        for broker in self.cluster.brokers:
            self.restart(broker)
            self.assert_progress(f"after the restart of broker {broker.id}")

        stopped = self.wait_for("the source runs", lambda: self.owner("source"))
        self.workers[stopped].stop()
        self.assert_progress("after the source's worker has stopped")

        self.workers[stopped].start()
        self.wait_started(stopped)
        self.assert_progress("after that worker has rejoined")

        # The survivor must fence the crashed worker's producer and resume from its last committed transaction.
        self.workers[self.wait_for("the source runs", lambda: self.owner("source"))].kill()
        self.assert_progress("after the source's worker has crashed")

        self.source.finish()
        self.assert_copied(self.source.lines, "in total")
        txn_link.wait_committed(self.cluster, "lines", [b"%d" % n for n in range(self.source.lines)])


if __name__ == "__main__":
    unittest.main()
