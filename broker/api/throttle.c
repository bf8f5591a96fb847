#include "api/throttle.h"

#include "api/remedy/forward.h"
#include "api/guards.h"
#include "api/session.h"
#include "base/clock.h"
#include "security/store.h"
#include "wire/fetch.h"
#include "wire/produce.h"

/* In a mixed cluster, the sidecars of Kafka brokers keep their drain slot here. */
#define SLOT_TOPIC     "__stepdown"
#define LOG_INTERVAL_S 10

METRIC_HISTOGRAM(throttle_time, "stepdown_quota_throttle_seconds",
                 "Pauses imposed on clients that exceeded a quota");

void throttle_metrics_register(void)
{
        metrics_register(&throttle_time);
}

static bool any_quota(const struct api_request *r)
{
        return r->api->env.security && security_store_has_quotas(r->api->env.security);
}

static struct quota_verdict charge(struct api_request *r, enum quota_kind kind, size_t bytes)
{
        const struct quota_client client = {
                kind, wire_str(r->session->identity.principal.data + strlen("User:")), r->header.client_id};

        return security_store_charge(r->api->env.security, &client, bytes);
}

static void pause_client(struct api_request *r, int32_t throttle_ms)
{
        int64_t now_ms, suppressed;

        if (throttle_ms == 0)
                return;
        now_ms = clock_mono_ms();
        r->throttled_until_ms = now_ms + throttle_ms;
        net_request_mute(r->net, r->throttled_until_ms);
        metric_observe_us(&throttle_time, (int64_t)throttle_ms * 1000);
        if (slog_gate_pass(&r->api->throttles, now_ms / LOG_INTERVAL_S, &suppressed))
                slog_info("client-throttled", "a client exceeds its quota",
                          SL_STR("principal", r->session->identity.principal.data),
                          SL_STR("client", r->client), SL_STR("api", r->desc->name),
                          SL_INT("throttle_ms", throttle_ms), SL_INT("suppressed", suppressed));
}

int32_t throttle_left_ms(const struct api_request *r)
{
        return r->throttled_until_ms == 0 ? 0
                                          : (int32_t)MAX(r->throttled_until_ms - clock_mono_ms(), INT64_C(1));
}

/* A drain must not wait for a quota. The old leader has already charged the writes that it forwards. */
static bool produce_is_exempt(struct api_request *r)
{
        const struct produce_request *req = r->body;

        return api_is_relay(r) ||
               (req->topic_data.n == 1 && wire_str_equal(req->topic_data.items->name, SLOT_TOPIC));
}

void throttle_produce(struct api_request *r)
{
        if (any_quota(r) && !produce_is_exempt(r) && !forward_empties_connection(r))
                pause_client(r, charge(r, QUOTA_PRODUCE, r->net->frame.len).throttle_ms);
}

static bool fetch_is_exempt(struct api_request *r, const struct fetch_request *req)
{
        /* A throttled follower would leave the ISR. guard_fetch() has verified that it is a broker. */
        if (req->replica_id >= 0 || req->replica_state.replica_id >= 0)
                return true;
        /* Log repairs and drains use no fetch session, which could cover topics that the request omits. */
        return req->session_epoch == -1 &&
               ((req->replica_id == -2 && api_is_broker(r)) ||
                (req->topics.n == 1 && wire_str_equal(req->topics.items->topic, SLOT_TOPIC)));
}

bool throttle_admit_fetch(struct api_request *r, struct fetch_request *req)
{
        struct wire_str *id = &r->header.client_id;
        struct quota_verdict verdict;

        if (!any_quota(r) || fetch_is_exempt(r, req))
                return true;
        verdict = charge(r, QUOTA_FETCH, 0);
        if (verdict.burst_bytes == 0)
                return true;
        /* Reconnecting must not evade the pause. Later fetches have had theirs, and denying them could starve
         * one of several consumers that share the quota. */
        if (!atomic_exchange(&r->session->fetch_metered, true) && verdict.throttle_ms > 0) {
                pause_client(r, verdict.throttle_ms);
                api_reply(r, &(struct fetch_response){.throttle_time_ms = verdict.throttle_ms});
                return false;
        }
        /* The response is charged when the frame is gone. */
        id->len = MIN(id->len, QUOTA_NAME_MAX_BYTES);
        id->data = id->len > 0 ? arena_strndup(&r->arena, id->data, (size_t)id->len) : "";
        if (!id->data) {
                api_abort(r);
                return false;
        }
        r->metered = true;
        /* A larger response would earn a pause that is longer than the client's request timeout. */
        req->max_bytes = MIN(req->max_bytes, verdict.burst_bytes);
        req->min_bytes = MIN(req->min_bytes, verdict.burst_bytes);
        return true;
}

void throttle_fetched(struct api_request *r, struct fetch_response *res)
{
        size_t bytes = 0;

        if (!r->metered)
                return;
        for (int32_t i = 0; i < res->responses.n; i++)
                for (int32_t k = 0; k < res->responses.items[i].partitions.n; k++)
                        bytes += (size_t)MAX(res->responses.items[i].partitions.items[k].records.len, 0);
        res->throttle_time_ms = charge(r, QUOTA_FETCH, bytes).throttle_ms;
        pause_client(r, res->throttle_time_ms);
}
