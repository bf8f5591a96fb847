/* Replication: the rules of replica/partition_fetch.c and partition_follow.c around follower_core. */
#include "replica/follower_core.h"

#include "sim.h"
#include "wire/error.h"

/* --- the leader's side --- */

static int16_t check_reader(const struct sim_broker *b, const struct message *m)
{
        if (b->role == SIM_IDLE)
                return KAFKA_NOT_LEADER_OR_FOLLOWER;
        if (m->leader_epoch >= 0 && m->leader_epoch != b->leader_epoch)
                return m->leader_epoch > b->leader_epoch ? KAFKA_UNKNOWN_LEADER_EPOCH
                                                         : KAFKA_FENCED_LEADER_EPOCH;
        return b->role == SIM_LEADS ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

static int16_t check_history(const struct sim_broker *b, const struct message *m, struct message *answer)
{
        int32_t epoch;
        int64_t end;

        if (m->last_epoch >= 0) {
                epoch_cache_end_offset(&b->log.epochs, m->last_epoch, b->log.end, &epoch, &end);
                if (epoch < 0 || end < 0)
                        return KAFKA_OFFSET_OUT_OF_RANGE;
                if (epoch < m->last_epoch || end < m->offset) {
                        answer->diverging_epoch = epoch;
                        answer->diverging_end = end;
                        return KAFKA_NONE;
                }
        }
        return m->offset < b->log.start || m->offset > b->log.end ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NONE;
}

static int16_t take_progress(struct sim *s, struct sim_broker *b, const struct message *m)
{
        struct leader_fetch f = {.follower_id = m->from,
                                 .offset = m->offset,
                                 .broker_epoch = m->broker_epoch,
                                 .now_ms = broker_now(s, b)};
        struct leader_effects e;

        b->fetched_ms[m->from] = s->now_ms;
        b->leader.may_commit = broker_lease(s, b);
        if (leader_on_fetch(&b->leader, &f, &e) < 0)
                return KAFKA_UNKNOWN_LEADER_EPOCH;
        broker_take_effects(s, b, &e);
        return KAFKA_NONE;
}

void broker_serve_fetch(struct sim *s, struct sim_broker *b, const struct message *m)
{
        struct message answer = {.kind = MSG_FETCHED,
                                 .from = b->id,
                                 .to = m->from,
                                 .call = m->call,
                                 .leader_epoch = m->partition_epoch, /* in which it was asked */
                                 .offset = m->offset,
                                 .diverging_epoch = -1,
                                 .diverging_end = -1};
        bool reads, agrees;

        answer.error = check_reader(b, m);
        reads = answer.error == KAFKA_NONE;
        if (reads)
                answer.error = check_history(b, m, &answer);
        agrees = answer.error == KAFKA_NONE && answer.diverging_epoch < 0;
        if (agrees || (reads && !sim_guarded(s, GUARD_FETCH_HISTORY)))
                answer.error = take_progress(s, b, m);
        answer.hw = b->hw;
        answer.log_start = b->log.start;
        for (int64_t i = m->offset;
             agrees && answer.error == KAFKA_NONE && i < b->log.end && answer.n_records < SIM_BATCH; i++) {
                answer.record_epochs[answer.n_records] = b->log.record_epochs[i];
                answer.values[answer.n_records++] = b->log.values[i];
        }
        sim_send(s, &answer);
}

/* --- the follower's side --- */

/* One fetch at a time; what has no answer is given up and asked again. */
void broker_fetch(struct sim *s, struct sim_broker *b)
{
        bool cuts = sim_guarded(s, GUARD_EPOCH_CUT);
        struct message m = {.kind = MSG_FETCH,
                            .from = b->id,
                            .to = b->leader_id,
                            .call = ++s->calls,
                            .leader_epoch = sim_guarded(s, GUARD_FETCH_EPOCH) ? b->leader_epoch : -1,
                            .partition_epoch = b->leader_epoch,
                            .broker_epoch = b->epoch,
                            .offset = b->log.end,
                            .last_epoch = cuts ? sim_log_last_epoch(&b->log, b->log.end) : -1};

        if (b->role != SIM_FOLLOWS || b->leader_id < 0)
                return;
        b->fetch_call = m.call;
        sim_send(s, &m);
}

static struct follower_log log_state(const struct sim_broker *b)
{
        return (struct follower_log){.start_offset = b->log.start, .end_offset = b->log.end, .hw = b->hw};
}

static bool refuses(struct sim *s, const struct sim_broker *b, int64_t leader_end)
{
        struct follower_log log = log_state(b);
        bool refused = !follower_may_truncate(&log, leader_end, sim_log_last_epoch(&b->log, b->log.end), 0);

        check_that(s, !refused || b->leader_epoch < s->zk.leader_epoch,
                   "a follower refuses the history of a complete leader");
        return refused && sim_guarded(s, GUARD_KEEP);
}

static void restart(struct sim *s, struct sim_broker *b, int64_t offset)
{
        sim_say(s, "B%d starts its log afresh at %lld", b->id, (long long)offset);
        check_truncates(s, b, offset);
        sim_log_restart(&b->log, offset);
        b->hw = offset;
}

static void cut(struct sim *s, struct sim_broker *b, int64_t offset)
{
        sim_say(s, "B%d cuts its log from %lld to %lld", b->id, (long long)b->log.end, (long long)offset);
        check_truncates(s, b, offset);
        sim_log_truncate(&b->log, offset);
        b->hw = MIN(b->hw, b->log.end);
}

static void append(struct sim_broker *b, const struct message *m)
{
        struct follower_log log;

        for (int i = 0; i < m->n_records; i++) {
                if (m->record_epochs[i] < sim_log_last_epoch(&b->log, b->log.end))
                        return; /* -EBADMSG: a history that goes back is none */
                sim_log_append(&b->log, m->record_epochs[i], m->values[i]);
        }
        log = log_state(b);
        b->hw = follower_high_watermark(&log, m->hw);
        sim_log_advance_start(&b->log, MIN(m->log_start, b->hw));
}

/* Out of range: the leader is asked for where its log begins and ends. */
static void find_range(struct sim *s, struct sim_broker *b, const struct message *m)
{
        const struct sim_broker *l = &s->brokers[m->from];
        struct follower_log log = log_state(b);
        int64_t offset;

        if (!l->up || l->role != SIM_LEADS || l->leader_epoch != b->leader_epoch || !broker_lease(s, l))
                return;
        if (refuses(s, b, l->log.end))
                return;
        switch (follower_on_range(&log, l->log.start, l->log.end, &offset)) {
        case FOLLOWER_RANGE_TRUNCATE:
                cut(s, b, offset);
                return;
        case FOLLOWER_RANGE_RESTART:
                restart(s, b, offset);
                return;
        case FOLLOWER_RANGE_REFETCH:
                return;
        }
}

void broker_on_fetched(struct sim *s, struct sim_broker *b, const struct message *m)
{
        struct follower_log log = log_state(b);
        struct follower_answer a = {.error = m->error,
                                    .diverging_epoch = m->diverging_epoch,
                                    .diverging_end_offset = m->diverging_end,
                                    .fetch_offset = m->offset};
        int32_t own_epoch;
        int64_t own_end, offset;

        if (m->call != b->fetch_call && sim_guarded(s, GUARD_ANSWER_CALL))
                return;
        if ((b->role != SIM_FOLLOWS || m->leader_epoch != b->leader_epoch) &&
            sim_guarded(s, GUARD_ANSWER_EPOCH))
                return;
        b->fetch_call = 0;
        switch (follower_on_answer(&log, &a)) {
        case FOLLOWER_APPEND:
                append(b, m);
                return;
        case FOLLOWER_TRUNCATE:
                epoch_cache_end_offset(&b->log.epochs, a.diverging_epoch, b->log.end, &own_epoch, &own_end);
                offset = follower_truncation_offset(&log, a.diverging_epoch, a.diverging_end_offset,
                                                    own_epoch, own_end);
                if (refuses(s, b, offset))
                        return;
                if (offset < log.start_offset)
                        restart(s, b, offset);
                else
                        cut(s, b, offset);
                return;
        case FOLLOWER_FIND_RANGE:
                find_range(s, b, m);
                return;
        case FOLLOWER_IGNORE:
        case FOLLOWER_RETRY_SOON:
        case FOLLOWER_RETRY_LATER:
                return;
        }
}
