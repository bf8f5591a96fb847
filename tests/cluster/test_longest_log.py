"""After a leader's crash, the member of the ISR with the longest log leads, wherever it is in the assignment."""

import signal

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link

RECORDS = 20


class Crash(ClusterCase):
    sidecars = False
    config = PATIENT

    def setUp(self):
        self.start_stopped()
        self.topic = self.id().rpartition(".")[2]

    def write_ahead_of(self, leader, lagging, complete):
        """Leaves `lagging` frozen. Only the fetch that it had already sent can bring it a record."""
        self.place(self.topic, [[leader.id, lagging.id, complete.id]], min_isr=2)
        with Link(leader, 60) as link:
            c.wait_for("every replica copies", lambda: link.produce(self.topic, k.batch())["error"] == 0)
        lagging.freeze()
        self.addCleanup(lagging.signal, signal.SIGCONT)

        def size(broker):
            return (broker.dir / "data" / f"{self.topic}-0" / f"{0:020}.log").stat().st_size

        with Link(leader, 60) as link:
            for offset in range(1, RECORDS):
                answer = link.produce(self.topic, k.batch(), acks=1)
                self.assertEqual((answer["error"], answer["base_offset"]), (0, offset))
                c.wait_for("the other follower has the record", lambda: size(complete) == size(leader))
        leader.kill()

    def assert_leads_with_every_record(self, broker):
        with Link(broker, 60) as link:
            c.wait_for("it serves every record", lambda: link.offset(self.topic, -1)[::2] == (0, RECORDS))

    def roles(self):
        controller = self.cluster.controller()
        return controller, *(b for b in self.cluster.brokers if b is not controller)

    def test_a_lagging_follower_is_passed_over(self):
        complete, leader, lagging = self.roles()
        self.write_ahead_of(leader, lagging, complete)
        lagging.signal(signal.SIGCONT)
        leader.end_session()
        self.assert_leads_with_every_record(complete)

    def test_a_new_controller_compares_the_logs_too(self):
        leader, lagging, complete = self.roles()
        self.write_ahead_of(leader, lagging, complete)
        lagging.signal(signal.SIGCONT)
        leader.end_session()
        self.assert_leads_with_every_record(complete)

    def test_a_frozen_follower_does_not_hold_the_failover_up(self):
        complete, leader, frozen = self.roles()
        self.write_ahead_of(leader, frozen, complete)
        leader.end_session()
        row, = c.wait_for("a new leader",
                          lambda: [p for p in self.cluster.partitions(self.topic) if p["leader"] != leader.id])
        self.assertEqual((row["leader"], sorted(row["isr"])), (complete.id, sorted([complete.id, frozen.id])))
        frozen.signal(signal.SIGCONT)
        self.assert_leads_with_every_record(complete)
