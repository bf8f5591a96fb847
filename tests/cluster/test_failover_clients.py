"""What the surviving brokers do for their clients after a crash, and after a lost host."""

import concurrent.futures
import itertools
import socket
import time
import unittest

import cluster as c
import kafka_wire as k
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, ClusterCase, is_closed
from kafka_link import Link

DISCONNECTS = "stepdown_net_lost_host_disconnects_total"


class Case(ClusterCase):
    sidecars = False
    config = {**PATIENT, "offsets.topic.num.partitions": 1, "num.network.threads": 1}

    def prepare(self, victim, third_follows=True):
        """The survivor leads partition 0 of both topics, and the victim partition 1 of `shared`."""
        self.victim = victim
        self.survivor, self.third = (b for b in self.cluster.brokers if b is not victim)
        a, b = self.survivor.id, self.third.id
        self.place("shared", [[a, b], [victim.id, a], [b, a]])
        if third_follows:
            self.place("followed", [[victim.id, b]])
            self.producer("followed", broker=victim)
        self.place("apart", [[a, b]])
        self.producer(broker=victim, partition=1)

    def link(self, software="librdkafka 2.10.0", broker=None):
        link = self.enterContext(GroupLink(broker or self.survivor, "g"))
        link.ask(18, 3, b"".join(k.string(word, True) for word in software.split()) + k.TAGS)
        return link

    def producer(self, topic="shared", software="librdkafka 2.10.0", broker=None, partition=0):
        link = self.link(software, broker)
        c.wait_for("a write succeeds", lambda: link.produce(topic, k.batch(), partition=partition)["error"] == 0)
        return link

    def lose_host(self):
        """A frozen process closes no connection either."""
        self.victim.freeze()
        self.addCleanup(self.victim.kill)
        self.victim.end_session()

    def assert_open(self, link):
        self.assertEqual(link.ask(18, 0, b"").i16(), 0)

    def assert_stays_open(self, link):
        """For longer than a probe and a turn take."""
        link.s.settimeout(3)
        self.assertFalse(is_closed(link.s))

    def crash(self, broker):
        logged = len(self.survivor.log)
        broker.kill()
        c.wait_for("the connection breaks", lambda: "fetch-failed" in self.survivor.log[logged:], interval=0.01)

    def crash_and_fall_silent(self):
        self.crash(self.victim)
        silent = self.enterContext(socket.create_server((self.victim.host, self.victim.settings["kafka"])))
        self.victim.end_session()
        return silent


class Crash(Case):
    def test_responses_that_name_the_dead_broker_wait_for_half_a_second(self):
        self.prepare(serving_coordinator(self.cluster, "g"))
        first, second = self.link(), self.link()
        questions = (lambda: first.metadata(["shared"])["topics"][0]["partitions"][1]["leader"], second.coordinator)
        began = time.monotonic()
        self.crash(self.victim)  # without a sidecar, no failover follows
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for named, at in pool.map(lambda ask: (ask(), time.monotonic()), questions):
                self.assertEqual(named, self.victim.id)
                self.assertGreater(at - began, 0.49)


class Failover(Case):
    def test_librdkafka_finds_the_dead_broker_listed_for_one_second(self):
        self.prepare(self.cluster[self.cluster.controller().id % 3 + 1])
        link, began = self.link(), time.monotonic()
        self.crash(self.victim)
        self.victim.end_session()
        c.wait_for("it is omitted", lambda: self.victim.id not in link.metadata(["shared"])["brokers"], interval=0.02)
        self.assertGreater(time.monotonic() - began, 0.99)


class LostHost(Case):
    def test_only_connections_that_gain_are_ended(self):
        self.prepare(self.cluster.controller())
        last = self.producer()  # the least recently active connection is checked last
        spared = [*(self.producer(software=name) for name in ("apache-kafka-java 4.4", "librdkafka 2.8", "sarama 1")),
                  self.producer("apart"), self.link(), member := self.producer(), silent := self.producer()]
        member.heartbeat(1, "m")
        silent.send(0, 9, k.produce_body(9, [("shared", [(0, k.batch())])], acks=0))
        silent.produce("shared", k.batch())
        ended = [last, consumer := self.link("kgo 1"), *(self.producer() for _ in range(100))]
        consumer.fetch("shared", 0)
        began = time.monotonic()
        self.lose_host()
        self.assertTrue(all(is_closed(link.s) for link in ended))
        self.assertGreater(time.monotonic() - began, 1.3)  # the probe, and then at most 250 per second
        for link in spared:
            self.assert_open(link)
        self.assertEqual(self.survivor.metric(DISCONNECTS), len(ended))


class SeveralDepartures(Case):
    def test_the_expiry_of_a_live_broker_does_not_hide_a_lost_host(self):
        self.prepare(self.cluster[3])
        link = self.producer()
        self.lose_host()
        self.third.end_session()
        self.assertTrue(is_closed(link.s))


class Pipelined(Case):
    def test_exactly_the_acknowledged_records_are_stored(self):
        self.prepare(self.cluster[3])
        link, body = self.producer(), k.produce_body(9, [("shared", [(0, k.batch())])], acks=1)
        end, deadline = link.produce("shared", k.batch())["base_offset"] + 1, time.monotonic() + 60
        self.lose_host()
        for sent in itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.count()):
            link.send(0, 9, body)
            if sent >= 20:
                if not link.s.recv(1, socket.MSG_PEEK):
                    break
                link.receive(0, 9)
                end += 1
        self.assertEqual(self.survivor.metric(DISCONNECTS), 1)
        with Link(self.survivor, 60) as again:
            self.assertEqual(again.produce("shared", k.batch())["base_offset"], end)


class Disabled(Case):
    @staticmethod
    def config(broker):
        return Case.config | {"lost.host.disconnect.enable": broker.id != 1}

    def test_the_key_keeps_the_connections(self):
        self.prepare(self.cluster[3])
        kept, ended = self.producer(), self.producer(broker=self.third, partition=2)
        self.lose_host()
        self.assertTrue(is_closed(ended.s))  # the turn of broker 1 would have been earlier
        self.assert_open(kept)


class OtherDepartures(Case):
    def test_a_stop_and_a_crash_do_not_count_even_if_the_host_then_falls_silent(self):
        self.prepare(self.cluster[3])
        link = self.producer()
        with self.crash_and_fall_silent():
            self.assert_stays_open(link)
        self.start_stopped()
        self.elect_preferred()
        self.victim.stop()
        self.assert_stays_open(link)


class CrashOfAStranger(Case):
    def test_a_broker_that_followed_nothing_cannot_rule_out_a_crash(self):
        self.prepare(self.cluster[3], third_follows=False)
        link = self.producer(broker=self.third, partition=2)
        self.crash_and_fall_silent()
        self.assert_stays_open(link)


class SecondCrash(Case):
    def test_a_crash_counts_as_one_while_an_earlier_alarm_suppresses_holds(self):
        self.prepare(self.cluster[self.cluster.controller().id % 3 + 1])
        if self.third is self.cluster.controller():
            self.survivor, self.third = self.third, self.survivor
        link = self.producer(partition=0 if self.survivor.id < self.third.id else 2)
        self.crash(self.third)
        self.crash_and_fall_silent()
        self.assert_stays_open(link)


if __name__ == "__main__":
    unittest.main()
