/* Judges a schedule by what clients and operators see: acknowledgements, rejections, leaders, verdicts and
 * the final logs. Only what the schedule has staged excuses harm. README.md lists the rules. */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "world.h"

#define WRITES_MAX      (PARTITIONS_MAX * LOG_MAX * 2)
#define MOMENT_MS       1500  /* a broker's knowledge of another may be this old */
#define LINK_NOTICED_MS 13000 /* the health reports have named a broken link by then */
#define LAG_NOTICED_MS  3000
#define AFTERMATH_MS    65000 /* a failure can still move leaders this long after it has ended */
#define RECOVERY_MS     20000 /* a session has expired, and a small log has been copied */
#define HEALTHY_STOP_MS 2000
#define BUSY_STOP_MS    15000

struct write {
        int64_t at_ms;
        /* The last change of leader that left it behind. */
        struct left_behind {
                int64_t at_ms;
                int32_t from, to, better; /* `better` had it and could have led; or 0 */
                int32_t successor;        /* `from` had not learned that this broker had replaced it; or 0 */
                bool had_leader;          /* `from` was still serving the partition */
                bool was_outside_isr;     /* `to` */
        } left;
        int32_t partition;
        int32_t lone_leader; /* which acknowledged it below min.insync.replicas; or 0 */
        bool is_acks_all, is_acknowledged;
};

static struct write writes[WRITES_MAX];
static int32_t n_writes;
static struct placement placements[PARTITIONS_MAX];
static int32_t last_leaders[PARTITIONS_MAX], successors[PARTITIONS_MAX][BROKERS_MAX + 1];
static int64_t committed_ms[PARTITIONS_MAX], rejected_since_ms[PARTITIONS_MAX], false_cause_since_ms;
static int64_t replaced_ms[PARTITIONS_MAX][BROKERS_MAX + 1]; /* when each broker last ceased to lead */
static char violation[256];

void judge_reset(void)
{
        n_writes = 0;
        failover_reset();
        violation[0] = '\0';
        false_cause_since_ms = NEVER;
        memset(placements, 0, sizeof(placements));
        memset(last_leaders, 0, sizeof(last_leaders));
        memset(successors, 0, sizeof(successors));
        memset(replaced_ms, 0, sizeof(replaced_ms));
        memset(committed_ms, 0, sizeof(committed_ms));
        memset(rejected_since_ms, 0, sizeof(rejected_since_ms));
}

const char *judge_violation(void)
{
        return violation[0] ? violation : NULL;
}

void judge_fail(const char *rule, const char *format, ...)
{
        va_list arguments;
        int used;

        if (violation[0])
                return;
        used = snprintf(violation, sizeof(violation), "%s: ", rule);
        va_start(arguments, format);
        (void)vsnprintf(violation + used, sizeof(violation) - (size_t)used, format, arguments);
        va_end(arguments);
        trace("VIOLATION %s", violation);
}

const struct placement *judge_placement(int32_t partition)
{
        return &placements[partition];
}

/* --- what the schedule has staged --- */

#define for_each_fault(f)                                                                                    \
        for (const struct fault *(f) = world.faults; (f) < world.faults + world.n_faults; (f)++)
#define for_each_operation(o)                                                                                \
        for (const struct operation *(o) = world.operations; (o) < world.operations + world.n_operations;    \
             (o)++)

static bool overlaps(const struct fault *f, int64_t from_ms, int64_t until_ms)
{
        return f->began_ms <= until_ms && f->ended_ms >= from_ms;
}

/* Since when the brokers can have noticed the fault. The restart of a broker clears the reports about its
 * links. */
static int64_t link_broke_ms(const struct fault *f)
{
        int64_t started_ms = MAX(world.brokers[f->broker].started_ms, world.brokers[f->other].started_ms);

        return f->kind == FAULT_CUT_LINK || f->kind == FAULT_BLOCK_LINK ? MAX(f->began_ms, started_ms)
                                                                        : f->began_ms;
}

/* One broken link is no failure of a broker, but two can isolate it. */
static bool has_failed(int32_t broker, int64_t from_ms, int64_t until_ms)
{
        int links = 0;

        for_each_fault (f) {
                if (!overlaps(f, from_ms, until_ms))
                        continue;
                if (f->kind <= FAULT_ISOLATE && f->broker == broker)
                        return true;
                links += f->kind == FAULT_ISOLATE ||
                         ((f->kind == FAULT_CUT_LINK || f->kind == FAULT_BLOCK_LINK) &&
                          (f->broker == broker || f->other == broker));
        }
        return links > 1;
}

static bool has_failed_lately(int32_t broker, int64_t at_ms)
{
        return has_failed(broker, at_ms - AFTERMATH_MS, at_ms);
}

/* Whether a link of @broker has been broken or slow lately. */
static bool has_bad_link(int32_t broker)
{
        for_each_fault (f)
                if (overlaps(f, time_ms - AFTERMATH_MS, time_ms) && f->kind >= FAULT_ISOLATE &&
                    f->kind <= FAULT_LAG &&
                    (f->kind == FAULT_ISOLATE || f->broker == broker ||
                     (f->kind != FAULT_LAG && f->other == broker)))
                        return true;
        return false;
}

/* The stop of @broker that was under way at some time from @from_ms to @at_ms, or NULL. */
static const struct operation *stop_of(int32_t broker, int64_t from_ms, int64_t at_ms)
{
        for_each_operation (o)
                if (o->kind <= OPERATION_DRAIN && o->subject->id == broker && o->began_ms <= at_ms &&
                    from_ms <= o->ended_ms)
                        return o;
        return NULL;
}

/* It is in the ISR, and the schedule has done nothing to it. */
static bool is_sound(int32_t partition, int32_t broker)
{
        for_each_operation (o)
                if (o->kind <= OPERATION_DECLARE && o->subject->id == broker && o->began_ms <= time_ms)
                        return false;
        return ids_contain(placements[partition].isr, placements[partition].n_isr, broker) &&
               ids_contain(world.partitions[partition].replicas, world.partitions[partition].n_replicas,
                           broker) &&
               !has_failed_lately(broker, time_ms) && !has_bad_link(broker);
}

static bool is_demoted(int32_t broker)
{
        return broker == world.demoted ||
               (world.operations[0].kind == OPERATION_DEMOTE && world.operations[0].subject->id == broker);
}

/* --- writes --- */

int32_t judge_on_append(int32_t broker, int32_t partition, bool is_acks_all)
{
        assert(n_writes < WRITES_MAX);
        writes[n_writes] =
                (struct write){.partition = partition, .at_ms = time_ms, .is_acks_all = is_acks_all};
        if (is_acks_all)
                rejected_since_ms[partition] = 0;
        if (broker != placements[partition].leader)
                writes[n_writes].left = (struct left_behind){.from = broker,
                                                             .to = placements[partition].leader,
                                                             .successor = successors[partition][broker],
                                                             .at_ms = time_ms,
                                                             .had_leader = true};
        return n_writes++;
}

void judge_on_ack(int32_t number, int32_t lone_leader)
{
        struct write *w = &writes[number];

        if (w->is_acks_all && !w->is_acknowledged)
                committed_ms[w->partition] = time_ms;
        if (!w->is_acknowledged)
                w->lone_leader = lone_leader;
        w->is_acknowledged = true;
}

/* Whether the flood @f outruns a broker that led @partition until a demotion, just before the verdict on @o.
 * Where the links are saturated, it outruns every broker. */
static bool outruns_demoted(const struct fault *f, const struct operation *o, int32_t partition)
{
        for_each_broker (b) {
                bool is_demoted = b->id == world.demoted;

                for_each_operation (other)
                        is_demoted |= other->kind == OPERATION_DEMOTE && other->subject == b;
                if (is_demoted && (b->id == f->broker || world.is_saturated) &&
                    replaced_ms[partition][b->id] > o->verdict_ms - MOMENT_MS)
                        return true;
        }
        return false;
}

/* Whether only what the verdict knew of can have harmed @partition while its broker is down. */
static bool answers_for_outage(const struct operation *o, int32_t partition)
{
        if (!o->is_protected || o->kind == OPERATION_SHUTDOWN || o->exited_ms > time_ms ||
            o->restarted_ms <= time_ms || has_failed_lately(o->subject->id, o->verdict_ms) ||
            !o->was_in_isr[partition])
                return false;
        for_each_fault (f) {
                /* Nobody knows that a broker has lost ZooKeeper until its session expires. */
                int64_t hidden_since_ms = f->kind == FAULT_EXPIRE ? o->verdict_ms - SESSION_MS
                                                                  : MAX(o->began_ms, o->verdict_ms - 5000);

                if (f->kind < FAULT_FAILOVER && f->began_ms <= time_ms && f->began_ms > hidden_since_ms)
                        return false;
                if (fault_is_active(f) &&
                    link_broke_ms(f) > MAX(f->began_ms, o->verdict_ms - LINK_NOTICED_MS))
                        return false;
                /* A broker that led when the flood began had no backlog, so nothing showed its slow link. */
                if (fault_is_active(f) && f->is_flood && !f->was_follower[partition] &&
                    f->began_ms > o->verdict_ms - 5000)
                        return false;
                /* Nor has one that a demotion has just replaced. It must catch up after the flood. */
                if (overlaps(f, o->verdict_ms, time_ms) && f->is_flood && outruns_demoted(f, o, partition))
                        return false;
                /* A leader fetches from nobody, so the roll call cannot notice that it could not. */
                if (fault_is_active(f) && f->kind == FAULT_BLOCK_LINK &&
                    f->broker == o->first_leader[partition] && o->subject->id != f->broker &&
                    f->began_ms > o->verdict_ms - LINK_NOTICED_MS)
                        return false;
        }
        for_each_operation (other)
                if (other != o && other->kind <= OPERATION_SIGTERM && other->began_ms <= time_ms &&
                    !other->is_protected && (other->signalled_ms != 0 || other->is_forced))
                        return false;
        return true;
}

static void note_outage(int32_t partition)
{
        for_each_operation (o)
                if (answers_for_outage(o, partition))
                        judge_fail("protected-outage",
                                   "the protected stop of broker %d has left partition %d unwritable",
                                   (int)o->subject->id, (int)partition);
        if (world.n_faults == 0 && world.n_operations == 1)
                judge_fail("needless-outage", "partition %d is unwritable without a fault", (int)partition);
}

/* Whether @broker has had the time and the means to join an ISR. A drain does not prevent that. */
static bool could_be_in_sync(int32_t broker)
{
        for_each_fault (f) {
                bool is_hit = f->broker == broker || f->kind >= FAULT_ISOLATE;

                if ((is_hit && overlaps(f, time_ms - RECOVERY_MS, time_ms)) || f->kind == FAULT_LAG)
                        return false;
        }
        for_each_operation (o)
                if (o->subject->id == broker && o->signalled_ms != 0 &&
                    o->restarted_ms > time_ms - RECOVERY_MS)
                        return false;
        return world.brokers[broker].runs && time_ms - world.brokers[broker].started_ms > RECOVERY_MS &&
               !world.is_saturated;
}

void judge_on_too_few_replicas(int32_t leader, int32_t partition)
{
        int32_t n_fit = 0;

        rejected_since_ms[partition] = rejected_since_ms[partition] ?: time_ms;
        for (int32_t i = 0; i < world.partitions[partition].n_replicas; i++)
                n_fit += could_be_in_sync(world.partitions[partition].replicas[i]);
        if (time_ms - rejected_since_ms[partition] > RECOVERY_MS && could_be_in_sync(leader) &&
            n_fit >= world.min_isr)
                judge_fail("idle-spare",
                           "partition %d rejects acks=all although %d of its replicas are sound",
                           (int)partition, (int)n_fit);
        note_outage(partition);
}

/* --- leaders --- */

static bool has_record(int32_t broker, int32_t partition, int32_t offset, int32_t number)
{
        const struct replica *r = &world.brokers[broker].replicas[partition];

        return offset < r->end && r->log[offset].number == number;
}

/* Whether the controller has had the means to know that @follower was not copying from @leader. */
static bool is_known_to_lag(int32_t follower, int32_t leader)
{
        bool is_planned = stop_of(leader, time_ms, time_ms) && !has_bad_link(leader);

        /* A failover needs no such knowledge, and failover.c judges it. */
        if (has_failed_lately(leader, time_ms))
                return false;
        for_each_fault (f) {
                int64_t age_ms = fault_is_active(f) ? time_ms - link_broke_ms(f) : 0;

                if (f->kind != FAULT_LOSE_HOST && fault_breaks_link(f, follower, leader) &&
                    age_ms >= LINK_NOTICED_MS && !has_failed(follower, f->began_ms, time_ms) &&
                    !has_failed(leader, f->began_ms - AFTERMATH_MS, link_broke_ms(f) + LINK_NOTICED_MS))
                        return true;
                if (f->kind == FAULT_LAG && f->broker == follower && is_planned && age_ms >= LAG_NOTICED_MS)
                        return true;
        }
        return false;
}

/* The controller knows which followers keep up, but not how far behind each of the others is. */
static bool keeps_up(int32_t follower, int32_t partition, const struct replica *leader)
{
        int32_t end = world.brokers[follower].replicas[partition].end;

        return end >= leader->end || time_ms - writes[leader->log[end].number].at_ms < LAG_NOTICED_MS;
}

static void note_left_records(int32_t partition, int32_t from, int32_t to)
{
        const struct replica *r = &world.brokers[from].replicas[partition];

        for (int32_t offset = r->end - 1;
             offset >= 0 && !has_record(to, partition, offset, r->log[offset].number); offset--) {
                struct write *w = &writes[r->log[offset].number];

                w->left.from = from;
                w->left.to = to;
                w->left.at_ms = time_ms;
                w->left.had_leader = r->m.role == ROLE_LEADER;
                w->left.was_outside_isr =
                        !ids_contain(placements[partition].isr, placements[partition].n_isr, to);
                w->left.better = 0;
                for_each_broker (b)
                        if (b->id != from && has_record(b->id, partition, offset, r->log[offset].number) &&
                            (failover_could_save(partition, b, offset) ||
                             (is_sound(partition, b->id) && is_known_to_lag(to, from) &&
                              keeps_up(b->id, partition, r))))
                                w->left.better = b->id;
        }
}

static bool has_long_been_absent(int32_t broker)
{
        for_each_fault (f)
                if (f->kind <= FAULT_LOSE_HOST && f->broker == broker && fault_is_active(f) &&
                    time_ms - f->began_ms > MOMENT_MS)
                        return f->kind == FAULT_FREEZE ? world.brokers[broker].process.is_frozen
                                                       : !world.brokers[broker].runs;
        return false;
}

/* A write to ZooKeeper that a pause of the controller has held up carries out an old decision. It takes a
 * round trip, and one more after a reconnection. */
static bool may_be_delayed_write(void)
{
        for_each_fault (f)
                if ((f->kind == FAULT_FREEZE || f->kind == FAULT_EXPIRE) && f->ended_ms != NEVER &&
                    time_ms - f->ended_ms <= (f->kind == FAULT_EXPIRE ? 4 : 2) * world.zk_latency_ms + 10)
                        return true;
        return false;
}

void judge_on_placement(int32_t partition, const struct placement *to)
{
        int32_t from = placements[partition].leader;

        if (to->leader > 0 && last_leaders[partition] > 0 && to->leader != last_leaders[partition]) {
                note_left_records(partition, last_leaders[partition], to->leader);
                successors[partition][last_leaders[partition]] = to->leader;
                replaced_ms[partition][last_leaders[partition]] = time_ms;
        }
        if (from > 0 && to->leader > 0 && to->leader != from &&
            world.brokers[from].replicas[partition].m.role == ROLE_LEADER &&
            !has_failed_lately(from, time_ms) && has_long_been_absent(to->leader) && !may_be_delayed_write())
                judge_fail("needless-stall",
                           "partition %d has moved from broker %d, which served it, to broker %d, which does "
                           "not run",
                           (int)partition, (int)from, (int)to->leader);
        /* Followers cannot join an ISR while there is no leader. Other rules judge that time. */
        if (from <= 0)
                rejected_since_ms[partition] = 0;
        failover_on_placement(partition, to);
        placements[partition] = *to;
        if (to->leader > 0)
                last_leaders[partition] = to->leader;
        else
                note_outage(partition);
}

/* --- operations --- */

/* Whether the status says that a successor is catching up, although each possible one has every record. */
static bool blames_complete_successor(const struct drain_status *s)
{
        for (const struct drain_blocked *b = s->blocked; b < s->blocked + s->n_blocked; b++) {
                int32_t end = world.brokers[s->broker_id].replicas[b->partition].end;
                bool are_complete = b->reason == DRAIN_REASON_SUCCESSOR_LAGS;

                for (int32_t i = 0; i < b->n_isr; i++)
                        are_complete &= world.brokers[b->isr[i]].replicas[b->partition].end == end;
                if (are_complete)
                        return true;
        }
        return false;
}

void judge_on_drain_status(const struct operation *o, const struct drain_status *s)
{
        if (o != world.operations)
                return;
        false_cause_since_ms = blames_complete_successor(s) ? MIN(false_cause_since_ms, time_ms) : NEVER;
        if (time_ms - LINK_NOTICED_MS - LINK_NOTICED_MS > false_cause_since_ms)
                judge_fail("false-cause",
                           "the stop of broker %d waits for a successor to catch up that has every record",
                           (int)s->broker_id);
}

/* A broker without replicas releases the drain slot as soon as it is down. */
static bool has_replicas(int32_t broker)
{
        for_each_partition (p)
                if (ids_contain(world.partitions[p].replicas, world.partitions[p].n_replicas, broker))
                        return true;
        return false;
}

void judge_on_verdict(const struct operation *o)
{
        int64_t limit_ms = world.is_saturated ? BUSY_STOP_MS : HEALTHY_STOP_MS;
        bool has_hurt_brokers = false;

        for_each_fault (f)
                has_hurt_brokers |= f->kind < FAULT_FAILOVER && f->began_ms <= time_ms;
        for_each_operation (other)
                if (!has_hurt_brokers && has_replicas(other->subject->id) && other->subject != o->subject &&
                    o->kind == OPERATION_STOP && other->kind == OPERATION_STOP &&
                    other->verdict_ms <= time_ms && other->restarted_ms > time_ms)
                        judge_fail("two-stops", "broker %d stops while broker %d is away",
                                   (int)o->subject->id, (int)other->subject->id);
        if (world.n_faults > 0 || world.n_operations > 1)
                return;
        /* Under saturation, the operator's force or the deadline may come before the limit. */
        if (!o->is_protected && !(world.is_saturated && (o->is_forced || o->kind == OPERATION_TIMED_STOP)))
                judge_fail("false-alarm", "the %s of broker %d in a healthy cluster is unprotected",
                           operation_names[o->kind], (int)o->subject->id);
        if (time_ms - o->began_ms > limit_ms)
                judge_fail("needless-wait", "the %s of broker %d in a healthy cluster has taken %d ms",
                           operation_names[o->kind], (int)o->subject->id, (int)(time_ms - o->began_ms));
}

void judge_on_failed_election(int32_t partition)
{
        int32_t preferred = world.partitions[partition].replicas[0];

        if (is_sound(partition, preferred) && !is_demoted(preferred))
                judge_fail("false-cause",
                           "the election of partition %d calls its sound replica %d unavailable",
                           (int)partition, (int)preferred);
}

void judge_on_demotion_done(const struct operation *o)
{
        for_each_partition (p)
                for_each_broker (b)
                        if (placements[p].leader == o->subject->id && is_sound(p, b->id) &&
                            !is_demoted(b->id))
                                judge_fail("silent-leader",
                                           "the demotion of broker %d has ended, but it leads partition %d",
                                           (int)o->subject->id, (int)p);
}

/* --- the end --- */

bool judge_is_whole(void)
{
        for_each_partition (p) {
                const struct placement *at = &placements[p];

                if (at->leader <= 0 || at->n_isr != world.partitions[p].n_replicas ||
                    committed_ms[p] < time_ms - MOMENT_MS || time_ms - world.repaired_ms < 2 * MOMENT_MS ||
                    world.brokers[at->leader].replicas[p].m.role != ROLE_LEADER)
                        return false;
                for (int32_t i = 0; i < at->n_isr; i++)
                        if (!ids_contain(world.partitions[p].replicas, at->n_isr, at->isr[i]))
                                return false;
        }
        return true;
}

static void judge_loss(const struct write *w)
{
        /* After a stop that has left a partition offline, its election can follow the restart. */
        const struct operation *stop =
                stop_of(w->left.from, w->left.had_leader ? w->left.at_ms : w->at_ms, w->left.at_ms);
        /* If that successor fails, `from` is a follower in the failover, which `better` judges. */
        bool has_excuse = has_failed_lately(w->left.from, w->left.at_ms) ||
                          (w->left.successor && w->left.successor != w->left.to &&
                           has_failed_lately(w->left.successor, w->left.at_ms));

        if (w->is_acks_all)
                judge_fail("committed-loss", "a record of partition %d with acks=all is lost",
                           (int)w->partition);
        else if (w->lone_leader && w->left.was_outside_isr)
                judge_fail("uncopied-loss",
                           "broker %d was elected from outside the ISR of partition %d, without a record "
                           "that broker %d had acknowledged",
                           (int)w->left.to, (int)w->partition, (int)w->lone_leader);
        else if (w->left.better)
                judge_fail("needless-loss",
                           "broker %d has replaced broker %d in partition %d without a record that broker %d "
                           "had",
                           (int)w->left.to, (int)w->left.from, (int)w->partition, (int)w->left.better);
        else if (!has_excuse && stop && (stop->kind == OPERATION_STOP || stop->kind == OPERATION_DRAIN))
                judge_fail("forced-loss",
                           "the %s of broker %d, which could have waited, has lost a record of partition %d",
                           operation_names[stop->kind], (int)w->left.from, (int)w->partition);
        else if (!has_excuse && (!stop || stop->is_protected))
                judge_fail(stop ? "protected-loss" : "unexplained-loss",
                           "broker %d has replaced broker %d in partition %d without a record",
                           (int)w->left.to, (int)w->left.from, (int)w->partition);
}

void judge_logs(void)
{
        static bool is_found[WRITES_MAX];

        if (judge_violation())
                return;
        memset(is_found, 0, (size_t)n_writes);
        for_each_partition (p) {
                const struct replica *r = &world.brokers[placements[p].leader].replicas[p];

                for (int32_t offset = 0; offset < r->end; offset++)
                        is_found[r->log[offset].number] = true;
        }
        for (int32_t number = 0; number < n_writes; number++)
                if (writes[number].is_acknowledged && !is_found[number])
                        judge_loss(&writes[number]);
}
