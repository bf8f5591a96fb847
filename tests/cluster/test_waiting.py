"""What becomes of requests that wait for followers, or for records, while the cluster changes around them (R64–R76).

A broker that is stopped with SIGSTOP stays registered and in sync for a while: whoever writes with acks=all waits for it.
"""

import json
import signal
import time
import unittest

import cluster as c
import kafka_wire as k
from harness import ClusterCase
from kafka_link import Link
from processes import rss_kib

NONE, NOT_LEADER, TIMED_OUT = 0, 6, 7
ANSWERED_MS = 10000  # time enough for a follower that runs, though it may get no processor for a while


class WaitingCase(ClusterCase):
    sidecars = False

    def setUp(self):
        self.leader = self.cluster.controller()
        self.other, self.follower = (b for b in self.cluster.brokers if b is not self.leader)
        self.addCleanup(self.cluster.wait_in_sync)
        self.addCleanup(self.follower.signal, signal.SIGCONT)

    def topic(self, rows, min_isr=1):
        name = self._testMethodName[5:45]
        self.place(name, [[b.id for b in row] for row in rows], min_isr)
        with Link(self.leader) as link:
            for p, row in enumerate(rows):  # every follower has fetched, and is waited for from now on
                if row[0] is self.leader:
                    self.assertEqual(link.produce(name, k.batch(), partition=p)["error"], NONE)
        # who was silent or drained a moment ago may have been left out at first
        c.wait_for("all are in sync", lambda: self.isr(name) == [sorted(b.id for b in row) for row in rows])
        return name

    def write(self, topic, partitions=(0,), timeout_ms=60000):
        """Send a request with acks=all and leave it there."""
        link = Link(self.leader, timeout=30)
        self.addCleanup(link.s.close)
        waited = self.waited()
        link.send(0, 9, k.produce_body(9, [(topic, [(p, k.batch()) for p in partitions])], timeout_ms=timeout_ms))
        c.wait_for("the request waits, or has", lambda: self.waited() > waited)
        return link

    def answers(self, link, topic):
        _, reader = link.receive(0, 9)
        answers, _ = k.produce_answer(9, reader)
        return {partition: a[0] for (name, partition), a in answers.items() if name == topic}

    def waiting(self):
        return self.leader.metric('stepdown_purgatory_waiting{purgatory="produce"}')

    def waited(self):
        """How many requests have ever had to wait. One that waits is counted as such only until it is answered."""
        return self.waiting() + self.leader.metric('stepdown_purgatory_hold_seconds_count{purgatory="produce"}')

    def isr(self, topic):
        return [sorted(p["isr"]) for p in self.cluster.partitions(topic)]


class InSync(WaitingCase):
    """The follower that is stopped stays in the ISR for as long as a test lasts."""

    config = {"zookeeper.session.timeout.ms": 60000, "replica.lag.time.max.ms": 60000, "slow.request.ms": 250}

    def test_a_leader_that_changes_answers_at_once(self):
        t = self.topic([[self.leader, self.other, self.follower]])
        self.follower.freeze()
        link = self.write(t)
        self.drain(self.leader.id)
        self.addCleanup(self.undo, self.leader.id)
        begin = time.monotonic()
        self.assertEqual(self.answers(link, t)[0]["error"], NOT_LEADER)  # R68
        self.assertLess(time.monotonic() - begin, 20)

    def test_who_times_out_is_told_of_each_partition(self):
        t = self.topic([[self.leader, self.follower], [self.leader, self.other]])
        row = 'stepdown_purgatory_completed_total{purgatory="produce",outcome="expired"}'
        expired = self.leader.metric(row)
        self.follower.freeze()
        answers = self.answers(self.write(t, (0, 1), timeout_ms=ANSWERED_MS), t)
        self.assertEqual({p: (a["error"], a["base_offset"]) for p, a in answers.items()}, {0: (TIMED_OUT, 1), 1: (NONE, 1)})  # R65, R69
        self.assertEqual(self.leader.metric(row), expired + 1)
        self.assertEqual(self.waiting(), 0)

    def test_the_log_says_which_request_was_late_and_why(self):
        # R72. At most one event of a kind a second is logged, and other requests may be slow, too.
        # A request that lasts less than that second could be logged by each kind in turn, and never by both.
        t = self.topic([[self.leader, self.follower]])
        self.follower.freeze()

        def told():
            self.answers(self.write(t, timeout_ms=1100), t)
            events = [json.loads(line) for line in self.leader.log.splitlines() if '"request"' in line]
            late = {e["request"]: e for e in events if e["event"] == "produce-timed-out" and e["topic"] == t}
            both = [(late[e["request"]], e) for e in events if e["event"] == "request-slow" and e["request"] in late]
            return both[0] if both else None

        late, slow = c.wait_for("one of them is told of twice", told)
        self.assertEqual((late["partition"], late["behind"]), (0, str(self.follower.id)))
        self.assertEqual((slow["api"], slow["client"], slow["correlation_id"]), ("Produce", "test", 1))

    def test_a_partition_that_moves_away_answers_at_once(self):
        # KAFKA-9198: its old leader gets a StopReplica and nothing else
        t = self.topic([[self.leader, self.follower]])
        self.follower.freeze()
        link = self.write(t)
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": t, "partition": 0, "replicas": [self.other.id]}]}))
        r = self.cluster.client("reassign", "--manual-assignment-json-file", plan, "--execute", "--bootstrap", self.leader.address)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertEqual(self.answers(link, t)[0]["error"], NOT_LEADER)
        c.wait_for("it has moved", lambda: self.cluster.partitions(t)[0]["leader"] == self.other.id)

    def test_fetches_of_many_silent_partitions_leave_nothing_behind(self):
        # KAFKA-664, 1616: what was satisfied stayed on the lists of partitions in which nothing happens
        n = 1000
        t = self.topic([[self.other]] + [[self.leader]] * n)
        readers = [Link(self.leader) for _ in range(3)]
        with Link(self.leader) as writer:
            for end in range(1, 151):
                body = k.fetch_body(11, [(t, [(p, end if p == 1 else 1, 1 << 20) for p in range(1, n + 1)])], max_wait=60000)
                for r in readers:
                    r.send(1, 11, body)
                self.assertEqual(writer.produce(t, k.batch(), partition=1)["error"], NONE)
                for r in readers:
                    r.receive(1, 11)
                if end == 50:
                    before = rss_kib(self.leader.pid())
        self.assertLess(rss_kib(self.leader.pid()) - before, 4096)
        for r in readers:
            r.s.close()


class OutOfSync(WaitingCase):
    """It leaves the ISR soon, but not so soon that others leave it who only get no processor for a while."""

    config = {"zookeeper.session.timeout.ms": 60000, "replica.lag.time.max.ms": 8000}

    def test_an_isr_that_shrinks_lets_it_go(self):
        t = self.topic([[self.leader, self.other, self.follower]])
        self.follower.freeze()
        answer = self.answers(self.write(t), t)[0]
        self.assertEqual((answer["error"], answer["base_offset"]), (NONE, 1))  # R74
        self.assertEqual(self.isr(t), [sorted((self.leader.id, self.other.id))])

    def test_an_isr_that_is_too_small_until_it_grows_again(self):
        t = self.topic([[self.leader, self.other, self.follower]], min_isr=3)
        self.follower.freeze()
        link = self.write(t)
        c.wait_for("it has left the ISR", lambda: len(self.isr(t)[0]) == 2)
        self.assertEqual(self.waiting(), 1)  # R66
        self.follower.signal(signal.SIGCONT)
        self.assertEqual(self.answers(link, t)[0]["error"], NONE)  # R74
        self.assertEqual(len(self.isr(t)[0]), 3)


if __name__ == "__main__":
    unittest.main()
