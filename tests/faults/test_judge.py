"""For each rule of the judge, histories that break it and similar ones that do not."""

import unittest

from judge import ALL, NO_LEADER, Command, History, Placement, Span, Stop, View, Write, judge

P = ("orders", 0)
PROTECTED = {"unprotected": None, "records_at_risk": 0}


def unprotected(at_risk=None):
    return {"unprotected": "a reason", "records_at_risk": at_risk}


def view(time, leader=1, isr=(1, 2, 3), replicas=(1, 2, 3), min_isr=2):
    return View(time, {P: Placement(leader, replicas, isr, min_isr)})


def stop(record=PROTECTED, broker=1, **more):
    """It begins at 10, is released at 20, and the broker exits at 21."""
    return Stop(broker, 10, 20, status=0, record=record, exited=21, **more)


def write(sent, broker=1, acks=ALL, number=0):
    return Write(P, number, broker, acks, sent)


class Case(unittest.TestCase):
    usual = {}

    def expect(self, *rules, **changes):
        self.assertEqual([finding.rule for finding in judge(History(**self.usual | changes))], list(rules))


class Records(Case):
    usual = {"acknowledged": [write(5, acks=1, number=n) for n in range(3)], "found": {(P, 0)}, "stops": [stop()]}

    def test_a_protected_stop_loses_nothing(self):
        self.expect("protected-loss")
        self.expect(found={(P, n) for n in range(3)})

    def test_an_unprotected_stop_loses_at_most_what_it_reports(self):
        for at_risk in (0, 1):
            self.expect("understated-risk", stops=[stop(unprotected(at_risk))])
        for record in (unprotected(2), unprotected(None), {}):
            self.expect(stops=[stop(record)])

    def test_a_stop_answers_for_its_brokers_failure_only_once_the_drain_has_begun(self):
        self.expect("protected-loss", failures=[Span(1, 12, 18)])
        self.expect(failures=[Span(1, 7, 9)])
        self.expect("protected-loss", failures=[Span(1, 7, 9)], stops=[stop(drain_began=6)])

    def test_a_failure_excuses_neither_later_nor_replicated_records(self):
        self.expect("protected-loss", failures=[Span(1, 2, 4)])
        self.expect("unexplained-loss", failures=[Span(1, 7, 9)], checkpoints=[6])

    def test_another_brokers_failure_excuses_only_if_it_had_taken_over(self):
        self.expect(failures=[Span(2, 15, 18)], views=[view(14, leader=2)])
        self.expect("protected-loss", failures=[Span(2, 15, 18)], views=[view(14, leader=3)])
        self.expect("protected-loss", failures=[Span(1, 12, 18), Span(2, 12, 18)], views=[view(17, leader=2)])

    def test_a_successor_does_not_answer_for_records_whose_transfer_is_unknown(self):
        successor, views = stop(unprotected(0), broker=2), [view(14, leader=2)]
        self.expect(stops=[stop(unprotected()), successor], views=views)
        self.expect("understated-risk", stops=[stop(), successor], views=views)

    def test_a_report_covers_only_its_own_broker(self):
        self.expect("unexplained-loss", stops=[stop(unprotected(), broker=2)])

    def test_nothing_excuses_a_record_with_acks_all(self):
        self.expect("unexplained-loss", acknowledged=[write(5, number=1)], failures=[Span(1, 7, 9)],
                    stops=[stop(unprotected())])


class Outages(Case):
    usual = {"stops": [stop()], "absences": [Span(3, 0), Span(1, 21, 30)], "views": [view(9, 2, (1, 2))],
             "rejected": [write(22, 2)]}

    def test_a_stop_that_ends_writes_must_be_unprotected(self):
        self.expect("protected-outage")
        self.expect(stops=[stop(unprotected())])
        self.expect(rejected=[write(19, 2), write(31, 2)])

    def test_metadata_proves_an_outage_unless_it_may_be_stale(self):
        self.expect("protected-outage", rejected=[], views=[view(9), view(26, NO_LEADER, (1,))])
        self.expect(rejected=[], views=[view(9), view(24, NO_LEADER, (1,))])
        self.expect(rejected=[], views=[view(9), view(26, NO_LEADER, (1,))], acknowledged=[write(23, 2)])

    def test_a_replica_outside_the_isr_is_needed_unless_another_can_catch_up(self):
        self.expect("protected-outage", views=[view(9, 2, (2,))])
        self.expect(views=[view(9, 2, (2,))], absences=[Span(1, 21)])

    def test_a_replica_that_catches_up_does_not_replace_one_in_sync(self):
        self.expect("protected-outage", absences=[Span(1, 21)])

    def test_a_stop_does_not_answer_for_what_it_could_not_serve(self):
        self.expect(absences=[Span(2, 0), Span(3, 0)])
        self.expect(views=[view(9, NO_LEADER, (3,))])
        self.expect(views=[view(9, 1, (1,), (1,), 1)])

    def test_a_released_stop_is_not_called_back(self):
        self.expect(failures=[Span(3, 19, 20)])
        self.expect("protected-outage", failures=[Span(3, 11, 12)])
        self.expect("protected-outage", failures=[Span(1, 12, 19)])

    def test_a_shutdown_excuses_only_until_a_broker_starts(self):
        self.expect(shutdowns=[Span(None, 1, 15)])
        self.expect("protected-outage", shutdowns=[Span(None, 1, 8)])


class LastingFaults(Case):
    usual = {"drains": [Span(1, 0)], "views": [view(60, 2, (2,))], "acknowledged": [write(59, 2)]}

    def test_running_brokers_serve_what_they_can(self):
        self.expect(absences=[Span(3, 5)])
        self.expect("lasting-outage", absences=[Span(3, 5)], acknowledged=[write(4), write(59, acks=1)])
        self.expect(absences=[Span(3, 30)], acknowledged=[])
        self.expect(absences=[Span(3, 5), Span(1, 5)], acknowledged=[])
        self.expect(slowdowns=[Span(None, 0)], acknowledged=[])

    def test_only_a_replica_that_has_crashed_may_wait_for_another_before_it_leads(self):
        leaderless = {"views": [view(60, NO_LEADER, (2, 3))], "acknowledged": []}
        self.expect("lasting-outage", **leaderless, absences=[Span(2, 1, 5), Span(3, 0)])
        self.expect(**leaderless, absences=[Span(2, 1, 5), Span(3, 0)], failures=[Span(2, 1, 2)])
        self.expect("lasting-outage", **leaderless, absences=[Span(2, 1, 5)], failures=[Span(2, 1, 2)])

    def test_a_drained_or_demoted_broker_leads_only_what_no_other_can(self):
        self.expect("silent-leader", views=[view(60)])
        self.expect("silent-leader", views=[view(60)], drains=[], demotions=[Span(1, 0)], failures=[Span(1, 1, 2)])
        self.expect(views=[view(60, 1, (1,))])
        self.expect(views=[view(60)], drains=[Span(1, 0, 5)])


class Waits(Case):
    usual = {"stops": [Stop(1, 0)], "views": [view(60)], "acknowledged": [write(59)]}

    def test_a_wait_ends_with_its_cause(self):
        self.expect("endless-wait", absences=[Span(3, 0, 10)])
        self.expect("endless-wait", stops=[], commands=[Command(1, 0, name="roll")])
        self.expect(absences=[Span(3, 0, 30)])
        self.expect(absences=[Span(3, 0)])
        self.expect(drains=[Span(3, 0)])

    def test_a_retired_broker_is_no_cause(self):
        self.expect("endless-wait", absences=[Span(4, 0)])

    def test_the_way_out_works_although_the_cause_remains(self):
        self.expect("no-way-out", absences=[Span(3, 0)], stops=[Stop(1, 0, forced=5)])
        self.expect(absences=[Span(3, 0)], stops=[Stop(1, 0, 6, forced=5)])


class Results(Case):
    def test_a_command_may_decline_but_its_advice_must_work(self):
        self.expect(commands=[Command(1, 0, 1, "roll", 80), Command(1, 2, 3, "roll", 0, is_way_out=True)])
        self.expect("no-way-out", commands=[Command(1, 2, 3, "roll", 80, is_way_out=True)])

    def test_everything_succeeds_in_a_healthy_cluster(self):
        self.expect(is_healthy=True, stops=[stop()])
        self.expect("false-alarm", is_healthy=True, stops=[stop(unprotected())])
        self.expect("false-alarm", is_healthy=True, stops=[stop({})])
        self.expect("false-alarm", is_healthy=True, commands=[Command(1, 0, 1, "roll", 80)])

    def test_a_roll_fails_after_an_unprotected_stop(self):
        self.expect("silent-roll", stops=[stop(unprotected())], commands=[Command(1, 0, 30, "roll", 0)])
        self.expect(stops=[stop(unprotected())], commands=[Command(1, 0, 30, "roll", 80)])


if __name__ == "__main__":
    unittest.main()
