"""A broker whose ZooKeeper session expires during a stop is still running, and still has to be drained."""

import json

import cluster as c
from harness import DrainCase


class SessionExpiry(DrainCase):
    def expire_session(self, broker):
        epoch = broker.try_get("/v1/broker")["epoch"]
        broker.end_session()
        c.wait_for("it registers again", lambda: broker.try_get("/v1/broker")["epoch"] > epoch)

    def test_a_waiting_drain_continues_in_the_new_broker_epoch(self):
        self.cluster.create_topic("t", 6, 3, min_insync_replicas=2)
        self.cluster.wait_in_sync()
        holder, waiter = (b for b in self.cluster.brokers if b is not self.cluster.controller())
        self.drain(holder.id)
        self.wait_drained(holder.id)
        client = self.start_client(waiter.id)
        c.wait_for("it waits", lambda: self.drain_status(waiter.id)["state"] == "waiting_for_slot")
        self.expire_session(waiter)
        self.undo(holder.id)
        result = json.loads(client.communicate(timeout=90)[0])
        self.assertEqual((result["verdict"], result["epoch"]), ("drained", waiter.try_get("/v1/broker")["epoch"]))
