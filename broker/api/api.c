/* The path of a frame to its handler, and of the response back. */
#include "api/request.h"

#include <errno.h>
#include <stdio.h>

#include "api/remedy/failover_wait.h"
#include "api/remedy/forward.h"
#include "api/guards.h"
#include "api/remedy/relay.h"
#include "api/to_controller.h"
#include "api/remedy/remedy.h"
#include "api/session.h"
#include "api/surveys.h"
#include "api/throttle.h"
#include "api/transactions.h"
#include "base/clock.h"
#include "base/slog.h"
#include "base/zalloc.h"
#include "replica/replica_manager.h"
#include "wire/str_copy.h"

/* What a request may allocate while it is decoded: counts are bounded by the frame, but structs are larger
 * than their bytes on the wire, names of one byte by a factor of sixteen. */
#define DECODE_FACTOR           32
#define DECODE_MIN_BYTES        ((size_t)64 * 1024)
#define REQUEST_ARENA_MAX_BYTES ((size_t)512 * 1024 * 1024) /* with the response that is built in it */

/* What an array element of a request typically costs until the response has left: decoded, in its handler,
 * and in the response. On the wire it may take two bytes. */
#define ENTRY_BYTES 256
/* More entries would keep a network thread busy for too long, and go to the bulk thread. */
#define INLINE_MAX_ENTRIES ((size_t)16384)
#define INLINE_SHARE       8 /* of one request's memory, as several network threads may be at work */

/* Of requests without records, half a million partitions. */
#define SHORT_MAX_BYTES ((size_t)16 * 1024 * 1024)

#define TOO_MUCH_MEMORY                                                                                      \
        "a request or its response needs more memory than one request may use; send smaller requests or "    \
        "raise memory.limit.bytes"

/* Only records make a request large: everything else that long is a mistake, or an attempt to keep the loop
 * busy. The controller's requests are as long as the cluster is large. */
static bool may_be_long(const struct api_handler *h)
{
        return h->key == KEY_PRODUCE || h->when == API_ON_CONTROL_LOOP;
}

static const struct api_handler *find_handler(int16_t key)
{
        for (size_t i = 0; i < api_n_handlers; i++)
                if (api_handlers[i].key == key)
                        return &api_handlers[i];
        return NULL;
}

static struct api_request *api_request_free(struct api_request *r)
{
        if (!r)
                return NULL;
        arena_done(&r->arena);
        arena_done(&r->denied.arena);
        free(r);
        return NULL;
}
DEFINE_FREEP(struct api_request, api_request_free)

/* A hostile or broken peer comes back at once, for ever: it must not fill the journal. */
static void report_refusal(struct api *a, const struct net_request *net, const char *what,
                           const struct wire_request_header *h)
{
        char client[128];
        int64_t suppressed;

        wire_str_copy(client, sizeof(client), h->client_id);
        if (slog_gate_pass(&a->refusals, clock_mono_ms(), &suppressed))
                slog_warning("request-refused", what, SL_INT("request", net->id), SL_STR("peer", net->peer),
                             SL_STR("client", client), SL_INT("api_key", h->api_key),
                             SL_INT("api_version", h->api_version), SL_INT("bytes", net->frame.len),
                             SL_INT("suppressed", suppressed));
}

static struct net_request *request_end(struct api_request *r)
{
        struct net_request *net = r->net;
        int64_t us = clock_mono_us() - net->received_us;

        if (r->arena.exceeded || r->denied.arena.exceeded)
                report_refusal(r->api, net, TOO_MUCH_MEMORY, &r->header);
        metric_observe_us(&r->api->latency[r->handler - api_handlers], us);
        api_trace_end(r, us);
        (void)api_request_free(r);
        return net;
}

int api_encode(struct api_request *r, const void *response, struct buf *out, struct wire_gaps *gaps)
{
        int e;

        if (!gaps) /* a fetch response has its own limits */
                buf_init(out, r->api->request_max_bytes);
        if (response && r->denied.n > 0)
                response = wire_split_merge(&r->denied, response);
        e = response ? wire_encode_response_around(r->desc->response, r->header.api_version,
                                                   r->header.correlation_id, response, out, gaps)
                     : -ENOMEM;

        if (e == -EMSGSIZE)
                report_refusal(r->api, r->net, TOO_MUCH_MEMORY, &r->header);
        else if (e < 0 && response)
                slog_error("response-encode-failed", "cannot encode a response; closing the connection",
                           SL_INT("request", r->net->id), SL_STR("api", r->desc->name),
                           SL_INT("version", r->header.api_version), SL_STR("peer", r->net->peer), SL_ERR(e));
        if (e < 0) {
                buf_done(out);
                api_abort(r);
        }
        return e;
}

void api_reply(struct api_request *r, const void *response)
{
        struct buf out = {0};

        if (api_encode(r, response, &out, NULL) == 0)
                net_request_reply(request_end(r), &out);
}

void api_reply_parts(struct api_request *r, struct buf *out, const struct net_parts *parts)
{
        net_request_reply_parts(request_end(r), out, parts);
}

void api_reply_nothing(struct api_request *r)
{
        net_request_done(request_end(r));
}

void api_abort(struct api_request *r)
{
        net_request_abort(request_end(r));
}

void *api_response_new(struct api_request *r)
{
        void *p = arena_alloc(&r->arena, 1, wire_struct_size(r->desc->response));

        if (p)
                wire_init(r->desc->response, p);
        return p;
}

/* What a request takes of the heap beside its frame, until it is answered. */
static void charge_memory(struct api_request *r, const struct arena *arena)
{
        net_request_charge(r->net,
                           sizeof(*r->net) + sizeof(*r) + arena->held_bytes + r->denied.arena.held_bytes);
}

struct api_input api_take_input(struct api_request *r)
{
        struct api_input in = {.frame = net_request_take_frame(r->net), .arena = r->arena};

        /* Whoever takes it lets the request wait, and keeps a copy of about what was decoded. */
        charge_memory(r, &in.arena);
        arena_init(&r->arena, r->api->request_max_bytes);
        r->body = NULL;
        return in;
}

bool api_is_abandoned(const struct api_request *r)
{
        return r->shed || net_request_abandoned(r->net);
}

void api_yield(struct api_request *r, void (*fn)(void *userdata), void *userdata)
{
        size_t bytes = r->yielded ? 0 : r->entries * ENTRY_BYTES;

        r->yielded = true;
        if (bytes <= r->net->frame.len + DECODE_MIN_BYTES) {
                net_request_charge(r->net, bytes);
        } else if (!net_request_reserve(r->net, MIN(bytes, r->api->request_max_bytes / 2))) {
                report_refusal(
                        r->api, r->net,
                        "queued.max.request.bytes is exhausted; interrupting a request with many entries",
                        &r->header);
                r->shed = true;
                fn(userdata);
                return;
        }
        net_request_yield(r->net, fn, userdata);
}

static void run_on_control_loop(void *userdata)
{
        api_control_enqueue(userdata);
}

static void refuse(struct api *a, struct net_request *net, const char *what,
                   const struct wire_request_header *h)
{
        report_refusal(a, net, what, h);
        net_request_abort(net);
}

/* The controller's requests grow with the cluster, and a broker that rejected them could not work at all. */
static size_t max_bytes_of(const struct api *a, const struct api_handler *h)
{
        return h->when == API_ON_CONTROL_LOOP ? MIN(2 * a->request_max_bytes, REQUEST_ARENA_MAX_BYTES)
                                              : a->request_max_bytes;
}

static size_t max_entries_of(const struct api *a, const struct api_handler *h, bool on_bulk_thread)
{
        size_t most = a->request_max_bytes / ENTRY_BYTES;

        if (h->when == API_ON_CONTROL_LOOP) /* they must not wait behind clients' requests either */
                return SIZE_MAX;
        if (!on_bulk_thread)
                return MIN(most / INLINE_SHARE, INLINE_MAX_ENTRIES);
        /* Without a memory limit, SHORT_MAX_BYTES is bound enough for those that it applies to. */
        return a->env.memory_limit_bytes > 0 || may_be_long(h) ? most : SIZE_MAX;
}

static void authorize_and_handle(struct api_request *r)
{
        r->arena.limit_bytes = max_bytes_of(r->api, r->handler);
        r->denied = (struct wire_split){.api = r->desc, .version = r->header.api_version};
        arena_init(&r->denied.arena, r->api->request_max_bytes);
        if (!rights_check_passes(r) || !r->handler->guard(r))
                return;
        charge_memory(r, &r->arena);
        if (r->handler->when == API_ON_CONTROL_LOOP) {
                r->task = (struct loop_task){.fn = run_on_control_loop, .userdata = r};
                loop_post_task(r->api->env.control_loop, &r->task);
        } else if (r->handler->when != API_ON_CONTROLLER || !forward_to_controller(r)) {
                r->handler->handle(r);
        }
}

static int decode_body(struct api_request *r, size_t header_len, size_t max_entries)
{
        const struct buf *frame = &r->net->frame;
        size_t left = max_entries;
        int e;

        arena_init(&r->arena,
                   MIN(DECODE_FACTOR * frame->len + DECODE_MIN_BYTES, max_bytes_of(r->api, r->handler)));
        r->body = arena_alloc(&r->arena, 1, wire_struct_size(r->desc->request));
        if (!r->body)
                return -ENOMEM;
        e = wire_decode_bounded(r->desc->request, r->header.api_version, frame->data + header_len,
                                frame->len - header_len, &r->arena, &left, r->body);
        r->entries = max_entries - left;
        return e;
}

static const char *decode_problem(const struct api_request *r, int e)
{
        if (e == -E2BIG || r->arena.exceeded)
                return TOO_MUCH_MEMORY;
        return e == -ENOMEM ? "out of memory for a request; closing the connection"
                            : "malformed request body; closing the connection";
}

static void dispatch_on_bulk_thread(struct net_request *net, void *userdata);

/* The request is known and its version served: decode the body and hand it on. */
static void dispatch(struct api *a, struct net_request *net, const struct wire_request_header *h,
                     size_t header_len, const struct wire_api *desc, const struct api_handler *handler,
                     bool on_bulk_thread)
{
        cleanup_with(api_request_freep) struct api_request *r = zalloc(sizeof(*r));
        int e;

        if (!r) {
                net_request_abort(net);
                return;
        }
        r->api = a;
        r->net = net;
        r->header = *h;
        r->desc = desc;
        r->handler = handler;
        r->listener = api_listener_of(net);
        r->session = *net->session;
        api_trace_begin(r);
        e = decode_body(r, header_len, max_entries_of(a, handler, on_bulk_thread));
        if (!on_bulk_thread && (e == -E2BIG || (e >= 0 && api_is_large_survey(r))))
                net_request_offload(net, dispatch_on_bulk_thread);
        else if (e < 0)
                refuse(a, net, decode_problem(r, e), h);
        else
                authorize_and_handle(TAKE_PTR(r));
}

static void dispatch_on_bulk_thread(struct net_request *net, void *userdata)
{
        struct wire_request_header h = {0};
        size_t header_len = 0;

        if (wire_decode_request_header(net->frame.data, net->frame.len, &h, &header_len) < 0) {
                net_request_abort(net); /* cannot be: route() has decoded it before */
                return;
        }
        dispatch(userdata, net, &h, header_len, wire_api_find(h.api_key), find_handler(h.api_key), true);
}

static void wait_turn(struct api *a, struct net_request *net, int16_t key)
{
        net_request_wait_turn(net);
        remedy_note_queued(a, net, key);
}

/* A transactional Produce may wait for its coordinator, and one with acks=0 for a leadership transfer. The
 * producer's next one must not overtake it. */
static bool runs_in_turn(const struct api_handler *handler, const struct wire_request_header *h,
                         const struct net_request *net, size_t header_len)
{
        if (handler->key == KEY_PRODUCE)
                return ((const struct api_session *)*net->session)->produces_in_turn ||
                       api_produce_is_transactional(h, net->frame.data + header_len,
                                                    net->frame.len - header_len);
        return handler->when == API_IN_TURN;
}

static void route(struct api *a, struct net_request *net)
{
        const char *objection;
        struct wire_request_header h = {0};
        const struct api_handler *handler;
        const struct wire_api *desc;
        size_t header_len = 0;

        if (wire_decode_request_header(net->frame.data, net->frame.len, &h, &header_len) < 0) {
                refuse(a, net, "malformed request header; closing the connection", &h);
                return;
        }
        desc = wire_api_find(h.api_key);
        handler = find_handler(h.api_key);
        if (!desc || !handler) {
                refuse(a, net, "unsupported API key; closing the connection", &h);
                return;
        }
        if (h.api_version < desc->serve_min || h.api_version > desc->serve_max) {
                /* Not parsed, and answered in a form every client reads: it asks again with what we know. */
                if (h.api_key == KEY_API_VERSIONS)
                        api_reply_unsupported_api_versions(net, h.correlation_id);
                else
                        refuse(a, net, "unsupported API version; closing the connection", &h);
                return;
        }
        if (net->frame.len > SHORT_MAX_BYTES && !may_be_long(handler)) {
                refuse(a, net, "request exceeds the size limit of its API; closing the connection", &h);
                return;
        }
        objection = session_objection(net, h.api_key);
        if (objection)
                refuse(a, net, objection, &h);
        else if (runs_in_turn(handler, &h, net, header_len) && !net_request_is_next(net))
                wait_turn(a, net, h.api_key);
        else if (!rights_check_defers(a, net, h.api_key))
                dispatch(a, net, &h, header_len, desc, handler, false);
}

void api_on_request(struct net_request *net, void *userdata)
{
        if (session_begin(userdata, net))
                route(userdata, net);
}

static bool is_number(struct wire_str s)
{
        for (int32_t i = 0; i < s.len; i++)
                if (s.data[i] < '0' || s.data[i] > '9')
                        return false;
        return s.len > 0;
}

bool api_is_of_broker(const struct buf *frame)
{
        static const char fetcher[] = "broker-";
        struct wire_request_header h = {0};
        size_t header_len;

        if (wire_decode_request_header(frame->data, frame->len, &h, &header_len) < 0)
                return false;
        return wire_str_equal(h.client_id, API_FORWARD_CLIENT_ID) ||
               wire_str_equal(h.client_id, "controller") ||
               is_number(h.client_id) || /* what Apache Kafka's controller and its brokers call themselves */
               (h.client_id.len >= (int32_t)strlen(fetcher) &&
                memcmp(h.client_id.data, fetcher, strlen(fetcher)) == 0);
}

int api_new(const struct api_env *env, struct api **ret)
{
        cleanup_with(api_freep) struct api *a = calloc(1, sizeof(*a));

        if (!a)
                return -ENOMEM;
        a->env = *env;
        a->request_max_bytes = env->memory_limit_bytes > 0
                                       ? MIN((size_t)env->memory_limit_bytes / 4, REQUEST_ARENA_MAX_BYTES)
                                       : REQUEST_ARENA_MAX_BYTES;
        a->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        list_init(&a->control_queue);
        a->control_paused = true;
        a->attempts.lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        forward_metrics_register();
        session_metrics_register();
        guard_metrics_register();
        throttle_metrics_register();
        a->latency = calloc(api_n_handlers, sizeof(*a->latency));
        a->labels = calloc(api_n_handlers, sizeof(*a->labels));
        a->failover_wait = failover_wait_new(env->control_loop, env->metadata);
        if (!a->latency || !a->labels || !a->failover_wait || auto_create_init(&a->auto_create) < 0 ||
            relay_new(env->control_loop, env->metadata, &a->relay) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < api_n_handlers; i++) {
                const struct wire_api *d = wire_api_find(api_handlers[i].key);

                (void)snprintf(a->labels[i], sizeof(a->labels[i]), "api=\"%s\"", d ? d->name : "unknown");
                a->latency[i] = (struct metric){.type = METRIC_T_HISTOGRAM,
                                                .name = "stepdown_request_seconds",
                                                .help = "Time from a request's last byte to its response",
                                                .labels = a->labels[i]};
                metrics_register(&a->latency[i]);
        }
        *ret = TAKE_PTR(a);
        return 0;
}

struct api *api_free(struct api *a)
{
        if (!a)
                return NULL;
        api_control_drop(a);
        relay_free(a->relay);
        failover_wait_free(a->failover_wait);
        for (size_t i = 0; a->latency && a->labels && i < api_n_handlers; i++)
                if (a->latency[i].name)
                        metrics_unregister(&a->latency[i]);
        auto_create_done(&a->auto_create);
        (void)pthread_mutex_destroy(&a->attempts.lock);
        (void)pthread_mutex_destroy(&a->lock);
        free(a->latency);
        free(a->labels);
        free(a);
        return NULL;
}
