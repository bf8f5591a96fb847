/* R72: what is told of a request when it ends. Every line about it has its number, field "request"; client
 * and correlation id are what the client's own log calls it. */
#include "api/request.h"

#include "base/clock.h"
#include "wire/str_copy.h"

#define REQUEST_FIELDS(r, us)                                                                                \
        SL_INT("request", (r)->net->id), SL_STR("api", (r)->desc->name),                                     \
                SL_INT("version", (r)->header.api_version), SL_STR("client", (r)->client),                   \
                SL_INT("correlation_id", (r)->header.correlation_id), SL_STR("peer", (r)->net->peer),        \
                SL_INT("us", us)

void api_trace_begin(struct api_request *r)
{
        /* the frame may be gone before the answer */
        wire_str_copy(r->client, sizeof(r->client), r->header.client_id);
}

void api_trace_end(struct api_request *r, int64_t us)
{
        struct api *a = r->api;
        int64_t suppressed;

        slog_debug("request-ended", "request completed", REQUEST_FIELDS(r, us));
        if (us / 1000 - r->patience_ms < a->env.slow_request_ms ||
            !slog_gate_pass(&a->slow, clock_mono_ms(), &suppressed))
                return;
        slog_notice("request-slow", "slow request", REQUEST_FIELDS(r, us), SL_INT("suppressed", suppressed));
}
