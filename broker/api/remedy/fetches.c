/* The remedies for Fetch. */
#include "api/remedy/forward.h"
#include "api/remedy/remedy.h"
#include "api/session.h"
#include "base/clock.h"

/* A client that does not know the preferred replica comes back. sarama has learned its address by then, and
 * follows a second redirect. Others request metadata only after an error. */
#define REDIRECTS_MAX 2

static bool may_redirect(const struct api_request *r, const struct moved_partition *p)
{
        if (p->reads_from_followers)
                return remedy_applies(r, REMEDY_RACK_REDIRECT);
        /* The new leader must accept the consumer's epoch. One without epochs may keep its preferred replica
         * for minutes, even after that broker has failed. */
        return p->keeps_epoch && r->header.api_version < FETCH_ENDPOINTS_VERSION && forward_is_open(r->api) &&
               remedy_applies(r, REMEDY_REDIRECT);
}

static bool take_redirect(struct api_request *r, const struct moved_partition *p, int32_t index)
{
        const struct attempt_key key = {ATTEMPT_REDIRECTED, r->net->peer, p->topic, index,
                                        (uint32_t)p->leader_epoch};
        int32_t n = attempts_add(&r->api->attempts, &key, clock_mono_ms()).n;

        return n > 0 && n <= REDIRECTS_MAX;
}

static void on_moved(const struct moved_partition *p, struct fetch_response_partition *out, void *userdata)
{
        struct api_request *r = userdata;

        /* After any other error, the consumer must learn the new epoch, or the leader would reject it too. */
        if (out->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER && may_redirect(r, p) &&
            take_redirect(r, p, out->partition_index)) {
                out->error_code = KAFKA_NONE;
                out->preferred_read_replica = p->leader;
        }
}

void remedy_prepare_fetch(struct api_request *r, struct replica_call *call)
{
        call->keeps_epoch = r->api->env.forwarding_ms > 0 &&
                            r->header.api_version >= FETCH_READ_REPLICA_VERSION &&
                            remedy_applies(r, REMEDY_OLD_EPOCH);
        call->on_moved = on_moved;
}

void remedy_note_queued(struct api *a, struct net_request *net, int16_t key)
{
        const struct api_session *session = *net->session;

        if (key != KEY_FIND_COORDINATOR ||
            !remedy_is_for(REMEDY_END_LONG_POLL, atomic_load(&session->library)))
                return;
        net_request_mark_urgent(net);
        replica_manager_hurry(a->env.replicas, net->connection);
}
