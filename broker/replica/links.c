/* Feeds link_core.h with the followers' fetch sessions, and shows its results to the health monitor. */
#include "base/clock.h"
#include "replica/fetch_session_internal.h"

void fetch_session_note_request(struct fetch_session *s, const struct fetch_op *op)
{
        struct replica_manager *m = op->m;

        /* An early request was sent before the follower had the previous response. */
        if (op->link && !op->early) {
                pthread_mutex_lock(&m->links_lock);
                link_on_fetch(
                        op->link, &s->response,
                        (struct link_limits){.lag_max_ms = m->options.replica_lag_time_max_ms,
                                             .response_bytes = m->options.replica_fetch_response_max_bytes},
                        clock_mono_us());
                pthread_mutex_unlock(&m->links_lock);
        }
        s->response = (struct link_response){0};
}

void fetch_session_note_response(struct fetch_session *s, const struct fetch_op *op)
{
        bool has_new_replica = false;
        int64_t bytes = 0;

        if (!op->link)
                return;
        for (size_t i = 0; i < op->n_parts; i++) {
                has_new_replica |= op->parts[i]->state.is_new_replica && op->parts[i]->read_n > 0;
                bytes += (int64_t)op->parts[i]->read_n;
        }
        s->response = link_on_send(op->link, bytes, clock_mono_us());
        s->response.may_be_throttled = has_new_replica;
}

void replica_manager_set_round_trip(struct replica_manager *m, int32_t broker_id, int64_t round_trip_us)
{
        struct link *k = links_get(&m->links, broker_id);

        if (k)
                k->round_trip_us = round_trip_us;
}

bool replica_manager_is_slow_follower(struct replica_manager *m, int32_t broker_id)
{
        const struct link *k = links_get(&m->links, broker_id);

        return k && link_is_notably_slow(k, m->options.replica_lag_time_max_ms, clock_mono_ms());
}
