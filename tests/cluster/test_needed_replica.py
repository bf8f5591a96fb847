"""A drained broker serves the partitions that cannot do without it, and stays drained for the others."""

import json
import os
from unittest import mock

import cluster as c
import kafka_wire as k
from kafka_link import Link
from test_transfer import BYSTANDER, LEADER, SUCCESSOR, SuccessorCase


class NeededReplica(SuccessorCase):
    def wait_for_isr(self, *brokers):
        c.wait_for(f"the ISR is {brokers}", lambda: (p := self.cluster.partitions(self.topic))
                   and p[0]["leader"] in brokers and set(p[0]["isr"]) == set(brokers))

    def write(self, broker, acks=-1):
        with Link(self.cluster[broker], 60) as link:
            c.wait_for("a write succeeds", lambda: link.produce(self.topic, k.batch(), acks=acks)["error"] == 0)

    def drained_with(self, *replicas):
        self.place(self.topic, [replicas])
        self.addCleanup(self.undo, SUCCESSOR)
        self.addCleanup(self.start_all)
        self.drain(SUCCESSOR)
        self.wait_drained(SUCCESSOR)

    def start_all(self):
        for broker in self.cluster.brokers:
            if not broker.running():
                broker.start()

    def test_it_rejoins_and_then_leads_until_the_others_return(self):
        self.drained_with(LEADER, SUCCESSOR, BYSTANDER)
        self.cluster[BYSTANDER].kill(missed=True)
        self.write(LEADER)
        self.assertEqual(c.wait_for("a status", lambda: self.drain_status(SUCCESSOR))["ruling"], "wait")
        self.cluster[LEADER].kill(missed=True)
        self.write(SUCCESSOR, acks=1)
        self.start_all()
        self.wait_drained(SUCCESSOR)
        self.wait_for_isr(LEADER, BYSTANDER)

    def test_a_topic_without_a_spare_stays_writable_until_the_stop(self):
        self.drained_with(SUCCESSOR, LEADER)
        self.write(LEADER)
        self.cluster[SUCCESSOR].stop()
        self.wait_for_isr(LEADER)

    def test_an_expiry_ends_neither_the_drain_nor_its_single_replicas(self):
        self.drained_with(SUCCESSOR)
        before = self.drain_status(SUCCESSOR)
        self.cluster[SUCCESSOR].end_session()
        after = c.wait_for("it registers again", lambda: (s := self.drain_status(SUCCESSOR))
                           and s["epoch"] > before["epoch"] and s)
        self.assertEqual(after["drain_id"], before["drain_id"])
        self.write(SUCCESSOR)

    def test_force_ends_the_wait_of_the_last_replica(self):
        self.create()
        self.addCleanup(self.undo, LEADER)
        self.addCleanup(self.start_all)
        self.cluster[SUCCESSOR].kill(missed=True)
        self.wait_for_isr(LEADER)
        with mock.patch.dict(os.environ, SERVICE_RESULT="success", MAINPID=str(self.cluster[LEADER].pid())):
            hook = self.start_client(LEADER, "--force", "--reason", "test")
        self.addCleanup(hook.kill)
        self.assertEqual(json.loads(hook.communicate(timeout=90)[0])["gap"], "unsafe")
