/* Eligible replicas and leader recovery; see the header. Pure. */
#include "controller/model/recovery_core.h"

#include <assert.h>

#include "controller/model/conditions.h"

#define for_each_replica(r, in)                                                                              \
        for (const struct election_replica *(r) = (in)->replicas; (r) < (in)->replicas + (in)->n_replicas;   \
             (r)++)

static bool in_isr(const struct election_input *in, const struct election_replica *r)
{
        return ids_contain(in->isr, in->n_isr, r->id);
}

/* --- eligibility --- */

/* Mirrors leader_effective_min_isr() on @leader. */
static bool may_commit(const struct election_input *in, int32_t leader, int n_isr)
{
        int32_t min_isr = 0, staying = 0;

        for_each_replica (r, in) {
                staying += r->assigned && !r->leaving;
                if (r->id == leader)
                        min_isr = r->min_isr;
        }
        return leader >= 0 && n_isr >= MIN(min_isr, staying);
}

static bool is_eligible(const struct election_input *in, const struct election_replica *r)
{
        return r->assigned &&
               (in_isr(in, r) || (r->eligible && !r->leaving && !may_commit(in, in->leader, in->n_isr)));
}

const struct election_replica *recovery_eligible_successor(const struct election_input *in)
{
        const struct election_replica *best = NULL;

        if (in->has_uncopied) /* it would discard acknowledged records */
                return NULL;
        for_each_replica (r, in) {
                if (r->id == in->leader || !r->alive || r->bounced || r->sick || r->draining)
                        continue;
                if (in_isr(in, r))
                        return NULL; /* it may also hold the acks=1 records */
                /* Only the process that was in sync is known to still have every committed record. */
                if (is_eligible(in, r) && r->broker_epoch == r->in_sync_epoch && r->voice == VOICE_HEARD &&
                    (!best || r->leaders < best->leaders))
                        best = r;
        }
        return best;
}

bool eligibility_outdated(const struct election_input *in)
{
        for_each_replica (r, in)
                if (r->eligible && !is_eligible(in, r))
                        return true;
        return false;
}

void eligibility_update(const struct election_input *in, struct election_result *result)
{
        bool frozen = !result->new_history && !may_commit(in, result->leader, result->n_isr);
        struct znode_eligibility *e = &result->eligibility;

        e->n = 0;
        /* A leader from outside the ISR has none of those records. */
        e->has_uncopied = in->has_uncopied && frozen &&
                          (result->leader < 0 || ids_contain(in->isr, in->n_isr, result->leader));
        e->unclean_epoch = result->kind == ELECTION_UNCLEAN ? result->leader_epoch : in->unclean_epoch;
        for_each_replica (r, in) {
                bool member = r->assigned && ids_contain(result->isr, result->n_isr, r->id);

                if (!member && !(frozen && !r->leaving && is_eligible(in, r)))
                        continue;
                assert(e->n < ARRAY_SIZE(e->replicas));
                /* Without a leader the ISR may hold brokers that have restarted since. */
                e->replicas[e->n++] = (struct znode_eligible){
                        .id = r->id,
                        .broker_epoch = member && result->leader >= 0 ? r->broker_epoch : r->in_sync_epoch};
        }
}

/* --- comparing logs --- */

struct survey {
        const struct election_input *in;
        int64_t committed; /* the highest reported high watermark */
        int32_t highest_epoch;
        bool stale; /* a log is newer than the partition state: ZooKeeper was restored from a backup */
        int n_eligible;
};
typedef bool (*replica_filter)(const struct survey *s, const struct election_replica *r);

static bool has_reported(const struct election_replica *r)
{
        return r->alive && r->report.integrity != LOG_UNREPORTED;
}

bool recovery_reaches(const struct election_replica *r)
{
        return has_reported(r) || (r->alive && !election_is_unresponsive(r));
}

static struct survey survey_of(const struct election_input *in)
{
        struct survey s = {.in = in, .highest_epoch = in->leader_epoch};

        for_each_replica (r, in) {
                s.n_eligible += is_eligible(in, r);
                if (!has_reported(r))
                        continue;
                assert(in->leader < 0); /* otherwise the log could have changed since */
                s.committed = MAX(s.committed, r->report.high_watermark);
                s.highest_epoch = MAX(s.highest_epoch, r->report.last_epoch);
                s.stale = s.stale || r->report.last_epoch >= in->leader_epoch;
        }
        return s;
}

static bool eligible(const struct survey *s, const struct election_replica *r)
{
        return is_eligible(s->in, r);
}

static bool isr_member(const struct survey *s, const struct election_replica *r)
{
        return r->assigned && in_isr(s->in, r);
}

static bool any_replica(const struct survey *s, const struct election_replica *r)
{
        return isr_member(s, r) || (r->assigned && !r->leaving);
}

/* The partition has no leader, so any reservation weighs less. */
static bool is_electable(const struct election_replica *r)
{
        return standing_allows(conditions_of_replica(r), USE_LEADS, ~0U);
}

static bool can_lead(const struct survey *s, const struct election_replica *r)
{
        return any_replica(s, r) && is_electable(r);
}

/* A drained replica may have stopped following hours ago. */
static bool can_be_forced(const struct survey *s, const struct election_replica *r)
{
        /* Its reassignment would finish at once and delete every record, which only the operator may decide.
         */
        bool has_copied_nothing = r->adding && has_reported(r) && r->report.end_offset == 0;

        return can_lead(s, r) && !r->draining && (!has_copied_nothing || s->in->unclean_by_hand);
}

/* An empty log that no second eligible replica confirms may be a new disk whose broker has crashed since. */
static bool may_be_complete(const struct survey *s, const struct election_replica *r)
{
        if (s->stale || !eligible(s, r) || r->report.end_offset < s->committed)
                return false;
        return r->report.integrity == LOG_INTACT ||
               (r->report.integrity == LOG_UNVERIFIED && (r->report.end_offset > 0 || s->n_eligible > 1));
}

static bool trusted(const struct survey *s, const struct election_replica *r)
{
        return can_lead(s, r) && may_be_complete(s, r) && r->report.integrity == LOG_INTACT;
}

static bool is_better(const struct survey *s, const struct election_replica *a,
                      const struct election_replica *b)
{
        const struct log_report *x = &a->report, *y = &b->report;

        if (x->last_epoch != y->last_epoch && MIN(x->last_epoch, y->last_epoch) >= 0 &&
            MIN(x->end_offset, y->end_offset) >= s->committed)
                return x->last_epoch > y->last_epoch;
        if (x->end_offset != y->end_offset)
                return x->end_offset > y->end_offset;
        if (a->sick != b->sick && a->draining == b->draining)
                return b->sick;
        return (b->draining && !a->draining) || (b->leaving && !a->leaving);
}

/* NULL if no replica that passes @filter has reported. Ties follow the assignment order. */
static const struct election_replica *best_log(const struct survey *s, replica_filter filter)
{
        const struct election_replica *best = NULL;

        for_each_replica (r, s->in)
                if (has_reported(r) && filter(s, r) && (!best || is_better(s, r, best)))
                        best = r;
        return best;
}

/* A replica that is not eligible may hold an uncommitted record of a later epoch in place of a committed one,
 * so it wins only if its log continues that of @best. */
static const struct election_replica *longest_extension(const struct survey *s,
                                                        const struct election_replica *best)
{
        for_each_replica (r, s->in)
                if (has_reported(r) && can_lead(s, r) && r->report.integrity != LOG_DAMAGED &&
                    r->report.last_epoch == best->report.last_epoch &&
                    r->report.end_offset > best->report.end_offset)
                        best = r;
        return best;
}

/* Apache Kafka's brokers cannot report; they are elected on trust, as Kafka elects them. */
static const struct election_replica *first_without_reports(const struct survey *s, replica_filter filter)
{
        const struct election_replica *first = NULL;

        for_each_replica (r, s->in)
                if (!r->reports && can_lead(s, r) && filter(s, r) &&
                    (!first || (first->leaving && !r->leaving)))
                        first = r;
        return first;
}

/* --- deciding --- */

static bool elect(const struct election_replica *r, enum recovery_verdict verdict, struct recovery *ret)
{
        if (!r)
                return false;
        ret->verdict = is_electable(r) ? verdict : RECOVERY_WAITING;
        ret->leader = is_electable(r) ? r : NULL;
        ret->awaited[0] = r->id;
        ret->n_awaited = !is_electable(r);
        return true;
}

static bool await_reports(const struct survey *s, replica_filter filter, struct recovery *ret)
{
        for_each_replica (r, s->in)
                if (recovery_reaches(r) && r->reports && !has_reported(r) && filter(s, r))
                        ret->awaited[ret->n_awaited++] = r->id;
        ret->verdict = RECOVERY_REPORTS_DUE;
        return ret->n_awaited > 0;
}

static bool await_brokers(const struct survey *s, replica_filter filter, struct recovery *ret)
{
        for_each_replica (r, s->in)
                if ((!recovery_reaches(r) || (!is_electable(r) && !r->reports)) && filter(s, r))
                        ret->awaited[ret->n_awaited++] = r->id;
        ret->verdict = RECOVERY_WAITING;
        return ret->n_awaited > 0;
}

/* A broker that has started without its volume looks like one with a new or restored disk, and only an
 * operator knows which it is. Any other leader would use the offsets on that volume again. */
static bool await_volumes(const struct survey *s, replica_filter filter, struct recovery *ret)
{
        /* After a restore of ZooKeeper, the state does not tell whose log matters. */
        for_each_replica (r, s->in)
                if (!s->stale && filter(s, r) && has_reported(r) && r->report.is_missing)
                        ret->awaited[ret->n_awaited++] = r->id;
        ret->verdict = RECOVERY_WAITING;
        return ret->n_awaited > 0;
}

/* Any leader from outside the ISR would discard acknowledged records, and use their offsets again. */
static bool keep_uncopied(const struct survey *s, const struct election_replica *intact, struct recovery *ret)
{
        const struct election_replica *member = best_log(s, isr_member);

        if (await_reports(s, isr_member, ret) || await_brokers(s, isr_member, ret) ||
            await_volumes(s, isr_member, ret))
                return true;
        /* @intact has every committed record, and so has a better log. */
        return intact && member && may_be_complete(s, member) && is_better(s, member, intact) &&
               elect(member, RECOVERY_COMPARED, ret);
}

static void decide_safely(const struct survey *s, struct recovery *ret)
{
        const struct election_replica *best = best_log(s, trusted);

        if (s->in->has_uncopied && !(best && isr_member(s, best)) && keep_uncopied(s, best, ret))
                return;
        /* Without that mark too: the last leader may be of a release that sets none. */
        if (best && !isr_member(s, best) && await_reports(s, isr_member, ret))
                return;
        if (elect(best, RECOVERY_TRUSTED, ret) || await_reports(s, any_replica, ret) ||
            elect(first_without_reports(s, isr_member), RECOVERY_TRUSTED, ret) ||
            await_brokers(s, eligible, ret))
                return;
        best = best_log(s, may_be_complete);
        if (elect(best ? longest_extension(s, best) : NULL, RECOVERY_COMPARED, ret))
                return;
        if (!best_log(s, eligible)) /* no evidence of a loss that would justify a leader from outside */
                return;
        if (!elect(first_without_reports(s, eligible), RECOVERY_TRUSTED, ret) &&
            !await_volumes(s, eligible, ret) && !await_brokers(s, any_replica, ret))
                (void)elect(best_log(s, any_replica), RECOVERY_SALVAGED, ret);
}

static void decide_by_force(const struct survey *s, struct recovery *ret)
{
        const struct election_replica *best = best_log(s, may_be_complete);
        const struct election_replica *unknown = first_without_reports(s, can_be_forced);

        best = best && is_electable(best) ? longest_extension(s, best) : best_log(s, can_be_forced);
        if (unknown && (!best || best->report.end_offset == 0))
                best = unknown;
        (void)elect(best, RECOVERY_FORCED, ret); /* without a candidate the wait continues */
}

void recovery_decide(const struct election_input *in, struct recovery *ret)
{
        const struct survey s = survey_of(in);

        *ret = (struct recovery){.highest_epoch = s.highest_epoch};
        decide_safely(&s, ret);
        if (ret->verdict == RECOVERY_WAITING && in->unclean)
                decide_by_force(&s, ret);
        assert(!ret->leader == (ret->verdict <= RECOVERY_WAITING));
        assert(!ret->leader || (can_lead(&s, ret->leader) && ret->n_awaited == 0));
}
