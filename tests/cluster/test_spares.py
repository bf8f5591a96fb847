"""A stop relies only on replicas that their leader has seen copying since the stop was requested.

Broker 2 hangs in a write, so it stays in the ISRs and responds to the controller, but fetches nothing.
"""

import json
import signal

import cluster as c
import kafka_wire as k
from harness import PATIENT, DrainCase
from kafka_link import Link
from test_transfer import BYSTANDER, LEADER, SUCCESSOR, SuccessorCase
from zk_client import ZooKeeperClient


class Spares(SuccessorCase):
    config = {**SuccessorCase.config, "num.replica.fetchers": 1}

    def setUp(self):
        super().setUp()
        for broker in self.cluster.brokers:
            self.addCleanup(self.undo, broker.id)
        self.addCleanup(self.start_all)

    def start_all(self):
        for broker in self.cluster.brokers:
            if not broker.running():
                broker.start()

    def create_on_all(self):
        self.place(self.topic, [[LEADER, SUCCESSOR, BYSTANDER]])
        self.cluster.wait_in_sync()

    def ruling(self, broker):
        return self.ask_controller("GET", f"/v1/brokers/{broker}/check")[1]

    def assert_waits_for_the_spare(self, request):
        """A broker that stalls adds a cause of its own, but no response may let the stop go ahead."""
        def names_the_spare():
            body = request()
            self.assertEqual(body["ruling"], "wait", body)
            return body["ruling_cause"] == "spare_behind" and f"needs broker {SUCCESSOR}" in json.dumps(body) and body

        return c.wait_for("the response names the spare", names_the_spare)

    def test_only_the_lagging_broker_may_stop(self):
        self.create_on_all()
        self.write_ahead_of_successor()
        self.assert_waits_for_the_spare(lambda: self.ruling(BYSTANDER))
        self.assert_waits_for_the_spare(lambda: self.ruling(LEADER))
        c.wait_for("the slow broker may stop", lambda: self.ruling(SUCCESSOR)["ruling"] == "go")
        refusal = self.assert_waits_for_the_spare(lambda: self.drain(BYSTANDER)[1])
        self.assertEqual(refusal["error"], "unsafe")
        self.fault.unlink()
        c.wait_for("the stop may go ahead", lambda: self.drain(BYSTANDER)[1].get("ruling") == "go")

    def drained_bystander(self):
        self.create_on_all()
        c.wait_for("the drain begins", lambda: self.drain(BYSTANDER)[0] == 200)
        self.wait_drained(BYSTANDER)

    def test_a_finished_drain_is_no_evidence(self):
        self.drained_bystander()
        self.write_ahead_of_successor()
        status = self.assert_waits_for_the_spare(lambda: self.drain_status(BYSTANDER))
        self.assertEqual(status["isr_needed"], 1)
        self.assertNotEqual(status["state"], "drained")
        self.fault.unlink()
        self.wait_drained(BYSTANDER)

    def test_sigterm_after_a_finished_drain_reports_the_spare(self):
        self.drained_bystander()
        self.write_ahead_of_successor()
        broker = self.cluster[BYSTANDER]
        broker.signal(signal.SIGTERM)
        c.wait_for("the broker has stopped", lambda: not broker.running())
        self.assertTrue(json.loads((broker.dir / "data" / "last-handover.json").read_text())["unprotected"])

    def test_a_stop_keeps_waiting_when_the_leader_and_the_controller_fail_too(self):
        self.create_on_all()
        self.cluster[SUCCESSOR].kill(missed=True)
        with Link(self.cluster[LEADER], 60) as link:
            c.wait_for("a write succeeds", lambda: link.produce(self.topic, k.batch())["error"] == 0)
        self.cluster[BYSTANDER].kill(missed=True)
        self.fault.write_text(f"full:/{self.topic}-0/00000000000000000000.log")
        self.cluster[SUCCESSOR].start()
        self.assertEqual(self.drain(SUCCESSOR)[0], 429)
        self.cluster[LEADER].kill(missed=True)
        c.wait_for("the partition is offline", lambda: self.leader() == -1)
        self.assertEqual(self.drain(SUCCESSOR)[0], 429)
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            epoch = zk.get("/controller_epoch")
            zk.delete("/controller")
            c.wait_for("there is a new controller", lambda: zk.get("/controller_epoch") != epoch)
        self.cluster.controller()
        self.assertEqual(self.drain(SUCCESSOR)[0], 429)


class BatchedReplication(DrainCase):
    sidecars = False
    config = {**PATIENT, "replica.fetch.min.bytes": 65536, "replica.fetch.wait.max.ms": 50000,
              "zookeeper.outage.policy": "fence"}

    def test_a_check_does_not_wait_for_the_batch(self):
        self.place("t", [[1, 2, 3], [2, 3, 1]])
        self.cluster.wait_in_sync()
        with Link(self.cluster[1], 60) as link:
            self.assertEqual(link.produce("t", k.batch(), acks=1)["error"], 0)
        c.wait_for("the stop is safe", lambda: (self.cluster.get("/v1/brokers/3/check") or {}).get("safe"), 20)
