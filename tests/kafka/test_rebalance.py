"""`stepdown rebalance` takes Apache Kafka 4.4 from three brokers to four, under steady load."""

import json
import subprocess
import unittest
from collections import Counter

import cluster as c
from kafka_link import Link
from kafka_load import KafkaLoad
from stock_kafka import StockKafka, StockKafkaCase, metadata

TIER = "monthly"
PARTITIONS = 1000
# librdkafka sends one request per partition, and each waits for its replicas. Four JVMs on two cores serve few.
WRITTEN = ",".join(map(str, range(0, PARTITIONS, 41)))


class FourBrokers(StockKafka):
    layout = StockKafka.layout | {4: "broker"}


class Rebalance(StockKafkaCase):
    cluster_class = FourBrokers

    @classmethod
    def populate(cls):
        rows = ",".join(":".join(str((p + i) % 3 + 1) for i in range(3)) for p in range(PARTITIONS))
        cls.cluster.client("topics", "create", "orders", "--replica-assignment-list", rows, "--config",
                           "min.insync.replicas=2", "--bootstrap", cls.cluster.bootstrap, "--timeout", "3min",
                           check=True, timeout=240)

    def setUp(self):
        def is_served(node):
            with Link(node) as link:
                led = [key[1] for key, p in metadata(node).items() if p["leader"] == node.id]
                return all(link.offset("orders", -1, partition=p)[0] == 0 for p in led)

        c.wait_for("all partitions are known", lambda: len(metadata(self.cluster[4])) == PARTITIONS, 180, 0.5)
        c.wait_for("all have leaders", lambda: all(map(is_served, self.cluster.brokers)), 180, 0.5)

    def run_json(self, *args):
        result = self.cluster.client(*args, "--json", "--bootstrap", self.cluster.bootstrap, timeout=400)
        return json.loads(self.succeed(result))

    def assert_even(self, factor):
        def counts():
            partitions = metadata(self.cluster[4]).values()
            return (Counter(b for p in partitions for b in p["replicas"]), Counter(p["leader"] for p in partitions))

        wanted = tuple(dict.fromkeys((1, 2, 3, 4), PARTITIONS * n // 4) for n in (factor, 1))
        c.wait_for("a broker shows even counts", lambda: counts() == wanted, 20, 0.5)

    def test_one_command_evens_out_a_thousand_partitions(self):
        with KafkaLoad(self.cluster, "orders", rate=500, only=WRITTEN, linger=200) as load:
            load.wait_acked(5000, timeout=120)
            print(f"before the rebalance: {load.stats()}")
            self.assertEqual(self.run_json("rebalance")["copies"]["replicas"], PARTITIONS * 3 // 4)
            self.run_json("rebalance", "--execute", "--throttle", 5_000_000)
            self.assert_even(3)
            print(f"after it: {load.stats()}")
            for entity in (("--topic", "orders"), *(("--broker", node.id) for node in self.cluster.brokers)):
                c.wait_for("no throttle remains", lambda e=entity: "throttled" not in self.succeed(
                    self.cluster.ask("configs", "describe", *e)), 20, 0.5)
            self.run_json("rebalance", "--topic", "orders", "--replication-factor", 2, "--execute")
            self.assert_even(2)
            load.wait_acked(1000)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), totals)


class LostDestination(StockKafkaCase):
    cluster_class = FourBrokers

    def run_command(self, *args):
        return self.cluster.client(*args, "--bootstrap", self.cluster.bootstrap, timeout=180)

    def test_its_decommission_ends_the_move(self):
        self.succeed(self.run_command("topics", "create", "bulk", "--replica-assignment-list", "1:2:3"))
        subprocess.run(["kcat", "-b", self.cluster.bootstrap, "-Pt", "bulk"], input=(b"x" * 9999 + b"\n") * 800,
                       check=True, timeout=120)
        plan = self.cluster[4].dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "bulk", "partition": 0, "replicas": [1, 2, 4]}]}))
        self.succeed(self.run_command("reassign", "--execute", "--throttle", 1000, "--reassignment-json-file", plan))
        self.cluster[4].kill()
        c.wait_for("the move is stalled", lambda: "4, which is offline" in self.run_command("rebalance").stderr, 120, 1)
        self.succeed(self.run_command("decommission", 4))
        self.assertCountEqual(metadata(self.cluster[1])["bulk", 0]["replicas"], [1, 2, 3])
        for entity in (("--topic", "bulk"), ("--broker", 1)):
            c.wait_for("no throttle remains", lambda e=entity: "throttled" not in self.succeed(
                self.run_command("configs", "describe", *e)), 20, 0.5)


if __name__ == "__main__":
    unittest.main()
