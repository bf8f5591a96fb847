"""A reassignment must not take brokers out of a Kubernetes Service."""

import json

import cluster as c
import kafka_wire as k
from harness import ClusterCase
from kafka_link import Link


class Readiness(ClusterCase):
    sidecars = False

    def test_a_broker_stays_ready_while_it_copies_an_added_replica(self):
        self.place("growing", [[1, 2]])
        self.cluster.wait_in_sync()
        batch = k.batch([b"x" * 100_000])
        with Link(self.cluster[1]) as link:
            for _ in range(100):
                self.assertEqual(link.produce("growing", batch)["error"], 0)
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "growing", "partition": 0, "replicas": [1, 2, 3]}]}))
        r = self.cluster.client("reassign", "--manual-assignment-json-file", plan, "--execute", "--throttle", "10000",
                                "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        target = self.cluster[3]
        c.wait_for("the copy has begun", lambda: target.log_bytes("growing") > 0)
        self.assertEqual(target.request("GET", "/readyz")[0], 200)
        self.assertFalse(target.try_get("/v1/broker")["in_sync"])
