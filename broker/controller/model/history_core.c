#include "controller/model/history_core.h"

#include <assert.h>

#include "controller/model/recovery_core.h"

/* Apache Kafka and the first release cannot report, and are elected on trust. */
static bool can_report(const struct election_replica *r)
{
        return r->assigned && r->reports && recovery_reaches(r);
}

static bool any_can_report(const struct election_input *in)
{
        for (int i = 0; i < in->n_replicas; i++)
                if (can_report(&in->replicas[i]))
                        return true;
        return false;
}

bool history_is_unknown(const struct election_input *in)
{
        return in->has_state ? in->reset_epoch > 0 : in->may_have_logs && any_can_report(in);
}

void history_reset(const struct election_input *in, struct election_result *ret)
{
        *ret = (struct election_result){
                .kind = ELECTION_LEADERLESS,
                .leader = -1,
                .leader_epoch = in->has_state ? MAX(in->reset_epoch, in->leader_epoch + 1) : 0,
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

bool history_is_empty(const struct election_input *in)
{
        if (in->leader >= 0 || in->leader_epoch > 0 || !any_can_report(in))
                return false;
        /* A new topic must not wait for an offline broker. Should that one have records, it keeps them:
         * see epoch_of_found_partition(), and the event truncation-refused. */
        for (int i = 0; i < in->n_replicas; i++) {
                const struct log_report *log = &in->replicas[i].report;
                bool is_unused =
                        log->integrity != LOG_UNREPORTED && log->end_offset == 0 && log->last_epoch < 0;

                if (can_report(&in->replicas[i]) && !is_unused)
                        return false;
        }
        return true;
}
