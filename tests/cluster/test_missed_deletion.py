"""A topic is deleted, and created again, while one of its brokers is offline."""

import json
import signal
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link
from tcp_proxy import PASS
from test_sessions import NOT_LEADER, SessionCase
from zk_client import ZooKeeperClient


class MissedDeletion(ClusterCase):
    sidecars = False
    config = PATIENT

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.zk = self.enterContext(ZooKeeperClient(self.cluster.zookeeper, 60))
        self.controller = self.cluster.controller()
        self.away = next(b for b in self.cluster.brokers if b is not self.controller)
        self.orders = f"/stepdown/deleted/{self.away.id}"
        self.place(self.topic, [[self.away.id, self.controller.id]] * 2, min_isr=1)
        with Link(self.away, 60) as link:
            for partition in (0, 1):
                c.wait_for("it has the old records", lambda partition=partition: link.produce(
                    self.topic, k.batch([b"old"] * 5), partition=partition)["error"] == 0)

    def delete(self):
        self.cluster.wait_brokers(2)
        r = self.cluster.client("topics", "delete", self.topic, "--bootstrap", self.controller.address)
        self.assertEqual(r.returncode, 0, r.stderr)
        self.assertNotIn(self.topic, self.zk.children("/brokers/topics"))

    def wait_for_orders(self):
        self.cluster.wait_brokers(3)
        c.wait_for("the orders are carried out", lambda: not self.zk.children(self.orders))

    def check_new_topic(self, come_back):
        self.delete()
        # The second partition has no other replica from which the broker could copy it afresh.
        self.zk.create(f"/config/topics/{self.topic}", b'{"version":1,"config":{}}')
        self.zk.create(f"/brokers/topics/{self.topic}", json.dumps(
            {"version": 1, "partitions": {"0": [self.away.id, self.controller.id], "1": [self.away.id]}}).encode())
        c.wait_for("it has a leader", lambda: self.leaders(self.controller.id, self.topic))
        come_back()
        self.wait_for_orders()
        self.cluster.wait_in_sync()
        with Link(self.away, 60) as link:
            c.wait_for("it leads", lambda: link.offset(self.topic, -1, partition=1)[0] == 0)
            self.assertEqual(link.offset(self.topic, -1, partition=1)[2], 0)
        self.assertEqual(self.count_records(self.topic), 0)
        self.assertEqual(list(self.away.dir.glob("data/*-stray")), [])

    def test_a_restarted_broker_serves_no_old_record(self):
        self.away.kill(missed=True)
        self.check_new_topic(self.away.start)

    def test_a_broker_whose_session_expired_serves_no_old_record(self):
        self.away.freeze()
        self.away.end_session()
        self.check_new_topic(lambda: self.away.signal(signal.SIGCONT))

    def test_a_broker_whose_session_expired_stops_listing_deleted_topics(self):
        self.place("elsewhere", [[self.controller.id]], min_isr=1)
        self.away.freeze()
        self.away.end_session()
        self.delete()
        self.cluster.client("topics", "delete", "elsewhere", "--bootstrap", self.controller.address, check=True)
        self.away.signal(signal.SIGCONT)
        self.wait_for_orders()
        self.assertFalse((self.away.dir / f"data/{self.topic}-0").exists())
        with Link(self.away, 60) as link:
            for topic in (self.topic, "elsewhere"):
                self.assertEqual(link.offset(topic, -1)[0], 3)  # UNKNOWN_TOPIC_OR_PARTITION

    def test_an_order_for_a_topic_that_still_exists_or_for_another_id_deletes_nothing(self):
        self.away.kill(missed=True)
        for topic_id in (json.loads(self.zk.get(f"/brokers/topics/{self.topic}"))["topic_id"], "B" * 21 + "A"):
            self.zk.create(f"{self.orders}/{topic_id}.{self.topic}")
        self.away.start()
        self.wait_for_orders()
        self.cluster.wait_in_sync()
        self.assertEqual(self.count_records(self.topic), 10)


class OnlyTopic(ClusterCase):
    sidecars = False
    brokers = 2
    config = PATIENT

    def test_it_is_created_again_with_the_same_replication_factor(self):
        controller = self.cluster.controller()
        self.cluster.create_topic("only", 1, 2)
        next(b for b in self.cluster.brokers if b is not controller).kill(missed=True)
        self.cluster.wait_brokers(1)
        for command in (("delete", "only"), ("create", "only", "--replication-factor", 2)):
            r = self.cluster.client("topics", *command, "--bootstrap", controller.address)
            self.assertEqual(r.returncode, 0, r.stderr)


class CutOff(SessionCase):
    def test_an_unregistered_broker_stops_serving_a_topic_that_can_be_deleted(self):
        for broker in (self.plain_broker(), self.cluster.controller()):
            self.topic(topic := f"single{broker.id}", [[broker.id]])
            with Link(broker, 60) as link:
                def write(topic=topic):
                    return link.produce(topic, k.batch())["error"]

                c.wait_for("it serves", lambda: write() == 0)
                self.proxies[broker.id].cut()
                c.wait_for("it has resigned", lambda: write() == NOT_LEADER)
                self.assertEqual(self.registration(broker), 0)
                c.wait_for("it reports that", lambda b=broker: (b.try_get("/v1/broker") or {}).get("fenced"))
                self.proxies[broker.id].set(PASS)
                c.wait_for("it serves again", lambda: write() == 0)


class SurvivingSession(SessionCase):
    settings = PATIENT

    def test_a_broker_that_has_resigned_registers_again(self):
        broker = self.plain_broker()
        self.topic("single", [[broker.id]])
        self.proxies[broker.id].cut()
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.delete(f"/brokers/ids/{broker.id}")
        c.wait_for("it has resigned", lambda: "session-expired-unheard" in broker.log)
        self.proxies[broker.id].set(PASS)
        with Link(broker, 60) as link:
            c.wait_for("it serves again", lambda: link.produce("single", k.batch())["error"] == 0)


if __name__ == "__main__":
    unittest.main()
