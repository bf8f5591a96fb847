"""Judges stops from outside, by what clients, processes, exit statuses and stop records show.

The module is pure and knows no kind of broker: fill in a History, and call judge(). All times are seconds on one
clock. No rule takes slowness for a fault before the cluster has been left alone for History.patience_s.
Only what the test has staged excuses harm: never enter a failure because a broker has reported one.
"""

import collections
import math
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

ALL = -1  # acks
NO_LEADER = -1
STALL_S = 4  # any process may stall for a little less, so its knowledge may be this old
HANDOVER = "last-handover.json"
TIMELESS_RULES = ("committed-loss", "duplicate", "reordered")  # no stall of any length explains these

Partition = tuple[str, int]


class Write(NamedTuple):
    partition: Partition
    number: int
    broker: int | None  # the leader that responded, if that is known
    acks: int
    sent: float
    answered: float = math.inf


class Placement(NamedTuple):
    leader: int
    replicas: Collection[int]
    isr: Collection[int]
    min_isr: int


class View(NamedTuple):
    """One Metadata response."""

    time: float
    partitions: dict[Partition, Placement]


@dataclass
class Span:
    broker: int | None
    began: float
    ended: float = math.inf

    def covers(self, time: float) -> bool:
        return self.began <= time < self.ended


@dataclass
class BadLink(Span):
    """The broker copies slowly or not at all from this leader."""

    leader: int = NO_LEADER
    known: float = math.inf  # the brokers have had the time to find it broken


@dataclass
class Command(Span):
    name: str = "stop"
    status: int | None = None
    is_way_out: bool = False  # an undo, or the repetition of a command after the repairs


@dataclass
class Stop(Command):
    """It ends with its verdict: when the hook releases the broker, or else when the broker writes its record."""

    record: dict[str, Any] = field(default_factory=dict)
    exited: float = math.inf
    drain_began: float = math.inf  # if a roll drained the broker before the hook ran
    forced: float = math.inf  # when the operator took the way out
    signalled: float = math.inf
    has_hook: bool = True
    other_accounts: dict[str, dict[str, Any]] = field(default_factory=dict)  # by source, in the form of a record

    @property
    def is_protected(self) -> bool:
        return claims_protection(self.record)

    @property
    def accounts(self) -> dict[str, dict[str, Any]]:
        return {"its record": self.record} | self.other_accounts


@dataclass
class History:
    acknowledged: list[Write] = field(default_factory=list)
    rejected: list[Write] = field(default_factory=list)  # with NOT_ENOUGH_REPLICAS
    found: set[tuple[Partition, int]] | None = None  # what a new consumer read at the end
    logs: dict[Partition, list[int]] = field(default_factory=dict)  # the same in its order
    retries: collections.Counter[tuple[Partition, int]] = field(default_factory=collections.Counter)  # not idempotent
    views: list[View] = field(default_factory=list)
    stops: list[Stop] = field(default_factory=list)
    commands: list[Command] = field(default_factory=list)
    absences: list[Span] = field(default_factory=list)  # from a process's exit until the next one serves
    failures: list[Span] = field(default_factory=list)  # a crash until it is noticed; an expiry until it is over
    slowdowns: list[Span] = field(default_factory=list)  # slow or broken links, and throttles
    bad_links: list[BadLink] = field(default_factory=list)  # of a slowdown that spares the other links
    loads: list[Span] = field(default_factory=list)  # acks=all fills the links, which only slows a catch-up
    zookeeper_outages: list[Span] = field(default_factory=list)  # each is also a failure of every broker
    drains: list[Span] = field(default_factory=list)  # while the operator has reason to believe in one
    demotions: list[Span] = field(default_factory=list)
    shutdowns: list[Span] = field(default_factory=list)  # from the declaration until a newer process serves
    checkpoints: list[float] = field(default_factory=list)  # every replica had all earlier records
    is_healthy: bool = False  # the test has done nothing but planned operations
    patience_s: float = 45

    def down(self, time: float) -> set[int | None]:
        return brokers_at(self.absences, time)

    def crashed(self, time: float) -> set[int | None]:
        return {a.broker for a in self.absences if a.began <= time and a.broker in brokers_at(self.failures, a.began)}

    def longest_absence_s(self) -> float:
        """Of a broker that is back. One that was failing when it exited has been away since that failure began."""
        return max((a.ended - min(s.began for s in (a, *self.failures) if s.broker == a.broker and s.covers(a.began))
                    for a in self.absences if a.ended < math.inf), default=0)

    def calm_for(self, time: float) -> float:
        """For how long nothing had happened to the cluster."""
        if brokers_at(self.failures + self.slowdowns, time):
            return 0
        spans = self.absences + self.failures + self.slowdowns + self.drains + self.stops + self.commands
        changes = [t for s in spans for t in (s.began, s.ended)] + [stop.forced for stop in self.stops]
        # On full links, a follower that returns needs up to three times as long to catch up as it was away.
        changes += [min(time, s.ended + 3 * (s.ended - s.began)) for s in self.absences + self.failures
                    if s.ended <= time and brokers_at(self.loads, s.ended)]
        return time - max((t for t in changes if t <= time), default=time)

    def calm_views(self) -> list[View]:
        return [view for view in self.views if self.calm_for(view.time) > self.patience_s]

    def written(self, began: float, ended: float = math.inf) -> set[Partition]:
        return {w.partition for w in self.acknowledged if w.acks == ALL and began <= w.sent <= ended}

    def placement(self, partition: Partition, time: float) -> Placement:
        return next((v for v in reversed(self.views) if v.time <= time), self.views[0]).partitions[partition]

    def lost(self) -> list[Write]:
        return [w for w in self.acknowledged if self.found is not None and (w.partition, w.number) not in self.found]


class Finding(NamedTuple):
    rule: str
    text: str


def brokers_at(spans: list[Span], time: float) -> set[int | None]:
    return {span.broker for span in spans if span.covers(time)}


def during(spans: Iterable[Span], began: float, ended: float) -> list[Span]:
    return [span for span in spans if span.began <= ended and began <= span.ended]


def claims_protection(record: dict[str, Any]) -> bool:
    """Every other gap outranks that of a single replica, so a stop with that one claims to protect all the rest."""
    has_failed = record.get("verdict") in ("incomplete", "no-controller", "skipped", "aborted", "lost")
    return record.get("unprotected", "no record") is None or (record.get("gap") == "single_replica" and not has_failed)


def names(partitions: Collection[Partition]) -> str:
    return ", ".join(f"{topic}-{number}" for topic, number in sorted(partitions))


# --- records ---


def has_led(h: History, broker: int | None, partition: Partition, began: float, ended: float) -> bool:
    return (any(began <= v.time <= ended and v.partitions[partition].leader == broker for v in h.views)
            or any(began <= w.sent <= ended and (w.broker, w.partition) == (broker, partition) for w in h.acknowledged))


def cause_of_loss(h: History, write: Write) -> Span | None:
    """The failure or the stop that answers for a lost acks=1 record."""
    # Once a later record is committed, this one is safe or already lost, whatever happens next.
    commits = [w.answered for w in h.acknowledged
               if w.acks == ALL and w.partition == write.partition and w.sent > write.answered]
    copied = min((t for t in h.checkpoints + commits if t > write.sent), default=math.inf)
    failures = [f for f in h.failures if write.sent <= f.ended and f.began < copied]
    stops = [s for s in h.stops if write.sent <= s.exited and min(s.began, s.drain_began) < copied]
    own_stop = next((s for s in stops if s.broker == write.broker), None)
    covered_from = min(own_stop.began, own_stop.drain_began) if own_stop else math.inf
    # A stop must report its broker's failure during the drain, but cannot know what an earlier one cost.
    if earlier := [f for f in failures if f.broker == write.broker and f.began < covered_from]:
        return earlier[0]
    # Such a stop claims no transfer, so its successor may never have had the record.
    if own_stop and not own_stop.is_protected and own_stop.record.get("records_at_risk") is None:
        return own_stop
    # A successor may have received the record and then failed. It cannot have if the first leader failed before.
    handed_over_by = min((f.began for f in failures if f.broker == write.broker), default=math.inf)
    is_reported = own_stop and own_stop.record.get("records_at_risk")  # then the successor's stop need not count it
    for other in failures + [s for s in stops if not s.is_protected and not is_reported]:
        if other.broker != write.broker and has_led(h, other.broker, write.partition, write.sent,
                                                    min(other.ended, handed_over_by)):
            return other
    return own_stop


def lost_records(h: History) -> Iterator[Finding]:
    causes = [(w, None if w.acks == ALL else cause_of_loss(h, w)) for w in h.lost()]
    for (broker, acks), n in collections.Counter((w.broker, w.acks) for w, cause in causes if not cause).items():
        yield Finding("committed-loss" if acks == ALL else "unexplained-loss",
                      f"{n} records that broker {broker} acknowledged with acks={acks} are lost")
    for stop in h.stops:
        for source, record in stop.accounts.items():
            lost, at_risk = [w.partition for w, cause in causes if cause is stop], record.get("records_at_risk")
            if source == HANDOVER:  # it begins at SIGTERM, and the hook reports the leaders that moved before
                led = {w.partition for w in h.acknowledged
                       if w.broker == stop.broker and stop.signalled <= w.sent <= stop.exited}
                lost = [partition for partition in lost if partition in led]
            text = f"the stop of broker {stop.broker} lost {len(lost)} records of {names(set(lost))}, but {source}"
            if lost and claims_protection(record):
                yield Finding("protected-loss", f"{text} calls it protected")
            elif at_risk is not None and len(lost) > at_risk:
                yield Finding("understated-risk", f"{text} reports {at_risk} at risk")


def misplaced_records(h: History) -> Iterator[Finding]:
    for partition, log in h.logs.items():
        copies = collections.Counter(log)  # in the order of the first copies
        if extra := [number for number, n in copies.items() if n > 1 + h.retries[partition, number]]:
            yield Finding("duplicate", f"{names([partition])} has too many copies of the records {extra[:5]}")
        writes = {w.number: w for w in h.acknowledged if w.partition == partition}
        latest_sent = -math.inf
        for write in (writes[number] for number in copies if number in writes):
            if write.answered < latest_sent:
                yield Finding("reordered", f"in {names([partition])}, record {write.number} follows one that was "
                                           "sent after its acknowledgement")
                break
            latest_sent = max(latest_sent, write.sent)


# --- availability ---


def is_writable(p: Placement, down: Collection[int | None]) -> bool:
    return p.leader not in (NO_LEADER, *down) and len(set(p.isr) - set(down)) >= p.min_isr


def is_servable(p: Placement, down: Collection[int | None], crashed: Collection[int | None]) -> bool:
    """Enough replicas run, and the others can copy from one that is known to have every record."""
    running = set(p.replicas) - set(down)
    # A crash may have cost a log its tail, so an election rightly waits for the replicas that are down.
    doubted = set(crashed) if p.leader == NO_LEADER and len(running) < len(p.replicas) else set()
    return bool(set(p.isr) & running - doubted) and len(running) >= p.min_isr


def outages_after(h: History, stop: Stop) -> dict[Partition, float]:
    """When each partition was first proven unwritable while the broker was down. A slow write proves nothing."""
    until = min([a.ended for a in h.absences if a.broker == stop.broker and a.ended > stop.exited]
                + [s.began if s.began > stop.exited else min(s.ended, s.forced)  # the later verdict answers from then
                   for s in h.stops if s.ended > stop.ended], default=math.inf)
    # A write can wait for seconds before it is rejected, so both ends must fall within the stop's absence.
    proofs = [(w.sent, w.partition) for w in h.rejected if stop.exited <= w.sent and w.answered < until]
    # A leader commits nothing while its ISR has a broker that has exited.
    proofs += [(v.time, name) for v in h.views if stop.exited + STALL_S <= v.time < until
               for name, p in v.partitions.items() if len(p.replicas) > 1
               and (stop.broker in p.isr or not is_writable(p, {stop.broker}))
               and name not in h.written(stop.exited, v.time)]
    return {name: time for time, name in sorted(proofs, reverse=True)}


def answers_for_outage(h: History, stop: Stop, partition: Partition, time: float) -> bool:
    p, down, crashed = h.placement(partition, stop.ended), h.down(stop.ended), h.crashed(stop.ended)
    # single.replica.policy accepts the outage of a partition with one replica.
    could_serve = stop.broker in set(p.replicas) - down and len(p.replicas) > 1 and is_servable(p, down, crashed)
    failures = [f for f in h.failures if f.began <= time + STALL_S and f.ended > stop.began]
    if any(outage.covers(stop.ended - STALL_S) and outage.covers(time) for outage in h.zookeeper_outages):
        failures = []  # the verdict knew of the outage, in which no session can expire
    # A released stop is not called back, and its verdict may be a moment old, but no older than its request.
    overtaken = any(f.broker in set(p.replicas) - {stop.broker} - (h.down(stop.began) & down)
                    and f.ended > stop.ended - STALL_S for f in failures)
    was_behind = (stop.broker not in h.placement(partition, min(stop.began, stop.drain_began)).isr
                  or any(f.broker == stop.broker for f in failures))
    # Of two replicas that are both catching up, the partition needs only one.
    replaceable = was_behind and is_servable(p, down | {stop.broker}, crashed)
    return could_serve and not overtaken and not replaceable


def harmful_stops(h: History) -> Iterator[Finding]:
    for stop in h.stops:
        sources = [source for source, record in stop.accounts.items() if claims_protection(record)]
        if not sources or brokers_at(h.shutdowns, stop.began):
            continue
        if harmed := [name for name, time in outages_after(h, stop).items() if answers_for_outage(h, stop, name, time)]:
            yield Finding("protected-outage", f"the stop of broker {stop.broker} left {names(harmed)} unwritable, "
                                              f"but is protected according to {', '.join(sources)}")


def ousted_replicas(h: History) -> Iterator[Finding]:
    """While bad links are all that happens, a leader must keep the followers whose links to it work."""
    began = min((link.began for link in h.bad_links), default=math.inf)
    until = min((s.began for s in h.failures + h.stops + h.commands if s.ended > began), default=math.inf)
    for write in (w for w in h.rejected if began <= w.sent < until - STALL_S):
        p = h.placement(write.partition, began)
        unable = {link.broker for link in h.bad_links if link.leader == p.leader} | h.down(began)
        if is_writable(p, unable):
            yield Finding("needless-outage", f"{names([write.partition])} rejects acks=all, although its replicas "
                                             f"{sorted(set(p.isr) - unable)} were in sync and reach their leader")


def shrinks_under_load(h: History) -> Iterator[Finding]:
    """Producers that wait for the followers cannot outrun them, so load alone must remove none from an ISR."""
    for load in h.loads:
        until = min([load.ended, *(s.began for s in h.failures + h.slowdowns + h.stops + h.commands
                                   if s.ended > load.began)])
        if shrunk := {name for v in h.views if load.began <= v.time < until - STALL_S
                      for name, p in v.partitions.items() if set(h.placement(name, load.began).isr) - set(p.isr)}:
            yield Finding("needless-shrink", f"the ISR of {names(shrunk)} shrank under load, without a fault or a stop")


def stalling_moves(h: History) -> Iterator[Finding]:
    """A leader commits nothing while its ISR has a follower that cannot reach it."""
    for link in h.bad_links:
        until = min([link.ended, *(f.began for f in h.failures + h.shutdowns)])
        seen = [(name, v.time) for v in h.views if link.known <= v.time < until for name, p in v.partitions.items()
                if p.leader == link.leader != h.placement(name, link.known).leader and link.broker in p.isr]
        first = dict(reversed(seen))
        # For a moment, Metadata can show the new leader beside the old ISR.
        if stalled := {name for name, time in seen if time - first[name] > STALL_S}:
            yield Finding("needless-stall", f"{names(stalled)} moved to broker {link.leader}, which waits for "
                                            f"broker {link.broker} across a link that was long broken")


def unserved(h: History, view: View, since: float) -> set[Partition]:
    """The partitions that the running brokers could serve, but that have taken no acks=all write."""
    if brokers_at(h.shutdowns, view.time):
        return set()
    down, crashed = h.down(view.time), h.crashed(view.time)
    return {name for name, p in view.partitions.items() if is_servable(p, down, crashed)} - h.written(since, view.time)


def wrongly_led(h: History, view: View) -> set[Partition]:
    """The partitions that a drained or demoted broker leads although another could."""
    barred, down = brokers_at(h.drains + h.demotions, view.time), h.down(view.time)
    return {name for name, p in view.partitions.items() if p.leader in barred and set(p.isr) - barred - down}


def lasting_faults(h: History) -> Iterator[Finding]:
    for view in h.calm_views():
        if partitions := unserved(h, view, view.time - h.patience_s):
            yield Finding("lasting-outage", f"the running brokers could serve {names(partitions)}, but do not")
        if partitions := wrongly_led(h, view):
            yield Finding("silent-leader", f"a drained or demoted broker leads {names(partitions)}")


# --- waits and verdicts ---


def endless_waits(h: History) -> Iterator[Finding]:
    for view in h.calm_views():
        replicas = {broker for p in view.partitions.values() for broker in p.replicas}
        awaited = h.down(view.time) & replicas | brokers_at(h.drains, view.time)
        for wait in (w for w in h.stops + h.commands if w.covers(view.time)):
            if isinstance(wait, Stop) and wait.forced < view.time:
                yield Finding("no-way-out", f"the stop of broker {wait.broker} still waits after its way out")
            elif not awaited - {wait.broker}:
                yield Finding("endless-wait", f"`{wait.name}` on broker {wait.broker} waits without a cause")


def begins_in_staged_outage(h: History, stop: Stop) -> bool:
    """All its replicated partitions are offline already, because the test keeps their whole ISRs down."""
    hosted = [p for view in [v for v in h.views if v.time <= stop.began][-1:] for p in view.partitions.values()
              if stop.broker in p.replicas and len(p.replicas) > 1]
    absent = brokers_at(h.absences, stop.began) & brokers_at(h.absences, stop.ended)
    return bool(hosted) and all(p.leader == NO_LEADER and set(p.isr) <= absent for p in hosted)


def has_staged_reason(h: History, stop: Stop) -> bool:
    """Whether the test has done something that this stop could not wait out."""
    began = min(stop.began, stop.drain_began) - STALL_S
    if not stop.has_hook or brokers_at(h.shutdowns, stop.began):  # these wait only for seconds
        began = min([began, *(s.began for s in h.shutdowns if s.covers(stop.began))])  # from the declaration
        others = [s for s in h.absences + h.drains if s.broker != stop.broker]
        return not h.is_healthy and bool(during(h.failures + h.slowdowns + others, began, stop.ended))
    # The way out of one stop also takes the drain slot from another.
    if any(began <= s.forced <= stop.ended for s in h.stops) or begins_in_staged_outage(h, stop):
        return True
    # A stop that continues a drain also reports what a failure has cost that drain.
    started = max((a.ended for a in h.absences if a.broker == stop.broker and a.ended <= stop.began), default=-math.inf)
    drains = [c.began for c in h.commands if c.name in ("drain", "roll", "decommission")]
    return any(f.broker == stop.broker for f in during(h.failures, max(started, min([began, *drains])), stop.ended))


def wrong_results(h: History) -> Iterator[Finding]:
    ended = [s for s in h.stops if s.status is not None]
    unprotected = [s for s in ended if not s.is_protected]
    is_healthy = h.is_healthy and not h.failures
    for stop in ended:
        alarms = "; ".join(f"{source}: {record.get('unprotected', 'missing')}"
                           for source, record in stop.accounts.items() if not claims_protection(record))
        if is_healthy and alarms:
            yield Finding("false-alarm", f"the stop of broker {stop.broker} in a healthy cluster is unprotected "
                                         f"({alarms})")
        elif not stop.is_protected and not has_staged_reason(h, stop):
            yield Finding("needless-risk", f"the stop of broker {stop.broker} could have waited, but is unprotected "
                                           f"({alarms})")
    for command in h.commands:
        if command.status and (command.is_way_out or is_healthy):
            yield Finding("no-way-out" if command.is_way_out else "false-alarm",
                          f"`{command.name}` on broker {command.broker} exited with status {command.status}")
        if command.name == "roll" and command.status == 0 and any(command.covers(s.began) for s in unprotected):
            yield Finding("silent-roll", "a roll exited with status 0 after an unprotected stop")


def judge(h: History) -> list[Finding]:
    rules = (lost_records, misplaced_records, harmful_stops, ousted_replicas, shrinks_under_load, stalling_moves,
             lasting_faults, endless_waits, wrong_results)
    return list(dict.fromkeys(finding for rule in rules for finding in rule(h)))
