#include "controller/model/history_core.h"

#include <assert.h>

#include "controller/model/recovery_core.h"

/* Apache Kafka cannot report, and is elected on trust. */
static bool can_report(const struct election_replica *r)
{
        return r->assigned && r->reports && recovery_reaches(r);
}

enum history_verdict history_judge(const struct election_input *in)
{
        enum history_verdict verdict = HISTORY_KNOWN;
        bool any_registered = false, any_reached = false;

        if (in->reset_epoch > 0)
                return HISTORY_LOST;
        for (int i = 0; !in->has_state && in->may_have_logs && i < in->n_replicas; i++) {
                const struct log_report *log = &in->replicas[i].report;

                any_registered |= in->replicas[i].reports;
                any_reached |= recovery_reaches(&in->replicas[i]);
                /* A new topic must not wait for an offline broker. */
                if (!can_report(&in->replicas[i]))
                        continue;
                if (log->integrity == LOG_UNREPORTED)
                        verdict = HISTORY_REPORTS_DUE;
                else if (log->end_offset > 0 || log->last_epoch >= 0)
                        return HISTORY_LOST;
        }
        /* Their logs may have another topic ID. A partition without a state would raise no alert. */
        return any_registered && !any_reached ? HISTORY_LOST : verdict;
}

void history_reset(const struct election_input *in, struct election_result *ret)
{
        *ret = (struct election_result){
                .kind = ELECTION_LEADERLESS,
                .leader = -1,
                .leader_epoch = MAX(in->reset_epoch, in->has_state ? in->leader_epoch + 1 : 0),
                .is_reset = true,
        };
        for (int i = 0; i < in->n_replicas; i++) {
                const struct election_replica *r = &in->replicas[i];

                if (!r->assigned)
                        continue;
                ret->isr[ret->n_isr++] = r->id;
                /* Without a broker epoch, the next controller does not trust it either. */
                ret->eligibility.replicas[ret->eligibility.n++] = (struct znode_eligible){.id = r->id};
        }
        assert(ret->n_isr > 0);
}
