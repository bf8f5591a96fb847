/* Produce (0), Fetch (1), ListOffsets (2), DeleteRecords (21), OffsetForLeaderEpoch (23), DescribeLogDirs
 * (35): the replica manager's requests. */
#include "api/request.h"

#include <errno.h>
#include <string.h>

#include "api/remedy/forward.h"
#include "api/guards.h"
#include "api/remedy/remedy.h"
#include "api/session.h"
#include "api/throttle.h"
#include "api/transactions.h"
#include "log/cache_load.h"
#include "log/segment.h"
#include "replica/metadata_cache.h"
#include "replica/replica_manager.h"
#include "wire/describe_log_dirs.h"
#include "wire/fetch.h"
#include "wire/list_offsets.h"
#include "wire/offset_for_leader_epoch.h"
#include "wire/produce.h"

static void reply_with(struct api_request *r, struct replica_response *res)
{
        if (res)
                api_reply(r, res->body);
        else
                api_abort(r);
        (void)replica_response_free(res);
}

static void finish_produce(struct api_request *r, struct replica_response *res)
{
        if (res && res->failed) {
                struct produce_response *body = (struct produce_response *)res->body;

                strays_note_produce(r, body);
                api_translate_hints(r, body->node_endpoints.items, &body->node_endpoints.n);
        }
        if (!r->silent) {
                if (res)
                        ((struct produce_response *)res->body)->throttle_time_ms = throttle_left_ms(r);
                reply_with(r, res);
                return;
        }
        (void)atomic_fetch_sub(&r->session->n_silent, 1);
        /* acks=0 has no response; closing the connection is the only way to tell of a failure (R46). */
        if (!res || res->failed || r->denied.n > 0)
                api_abort(r);
        else
                api_reply_nothing(r);
        (void)replica_response_free(res);
}

/* A producer with acks=0 requests metadata when its connection ends. What it has sent until then is still
 * read and forwarded. */
static void on_forwarded(struct api_request *r, struct replica_response *res)
{
        if (r->silent)
                net_request_end_output(r->net);
        finish_produce(r, res);
}

static void on_produced(struct replica_response *res, void *userdata)
{
        if (!res || !forward_produce(userdata, res, on_forwarded))
                finish_produce(userdata, res);
}

#define MIN_PART_BYTES 4096 /* fewer are copied */

static size_t count_records(const struct fetch_response *body)
{
        size_t n = 0;

        for (int32_t i = 0; i < body->responses.n; i++)
                for (int32_t j = 0; j < body->responses.items[i].partitions.n; j++)
                        n += body->responses.items[i].partitions.items[j].records.len > 0;
        return n;
}

static void free_response(void *userdata)
{
        (void)replica_response_free(userdata);
}

/* A slow client's records may have left the page cache since the fetch found them there. If they come back
 * corrupt, the connection is closed, and the client's next fetch finds the damage. */
static int load_if_cold(const struct net_part *rest, void (*resume)(void *), void *conn)
{
        struct cache_miss miss;
        int r = segment_loan_prepare(rest->userdata, rest->position, &miss);

        if (r <= 0)
                return r;
        r = cache_load_start(&miss, resume, conn);
        return r < 0 ? r : 1;
}

/* What the encoder has left out, with the files of those that are not in memory. */
static struct net_parts parts_of(struct replica_response *res, const struct wire_gaps *gaps,
                                 struct net_part *items)
{
        struct segment_loan *loan = res->loans;

        for (size_t i = 0; i < gaps->n; i++) {
                const struct wire_gap *g = &gaps->items[i];

                items[i] = (struct net_part){.at = g->at, .len = g->len, .data = g->data};
                if (g->data)
                        continue;
                items[i].fd = loan->fd;
                items[i].load_if_cold = load_if_cold;
                items[i].userdata = loan;
                items[i].position = loan++->position;
        }
        return (struct net_parts){.items = items,
                                  .n = gaps->n,
                                  .held_bytes = res->records.cap + res->arena.held_bytes,
                                  .release = free_response,
                                  .userdata = res};
}

/* Room for all records of the answer, should the encoder leave every one out. */
static int make_room(struct replica_response *res, struct wire_gaps *gaps, struct net_part **ret_items)
{
        gaps->max = count_records(res->body);
        gaps->items = arena_alloc(&res->arena, gaps->max, sizeof(*gaps->items));
        *ret_items = arena_alloc(&res->arena, gaps->max, sizeof(**ret_items));
        return gaps->items && *ret_items ? 0 : -ENOMEM;
}

/* Records go from where they are to the socket. */
static void on_fetched(struct replica_response *res, void *userdata)
{
        struct api_request *r = userdata;
        struct wire_gaps gaps = {.min_len = MIN_PART_BYTES};
        struct net_part *items = NULL;
        struct fetch_response *body =
                res && make_room(res, &gaps, &items) == 0 ? (struct fetch_response *)res->body : NULL;
        struct net_parts parts;
        struct buf out = {0};

        if (res && res->failed)
                strays_note_fetch(r, res->body);
        if (body) {
                api_translate_hints(r, body->node_endpoints.items, &body->node_endpoints.n);
                guard_note_fetch_session(r, body->session_id);
                throttle_fetched(r, body);
        }
        if (api_encode(r, body, &out, &gaps) < 0) {
                (void)replica_response_free(res);
                return;
        }
        parts = parts_of(res, &gaps, items);
        api_reply_parts(r, &out, &parts);
}

static void on_answered(struct replica_response *res, void *userdata)
{
        reply_with(userdata, res);
}

static bool is_abandoned(void *userdata)
{
        const struct api_request *r = userdata;

        return api_is_abandoned(r);
}

static bool is_hurried(void *userdata)
{
        const struct api_request *r = userdata;

        return net_request_delays_urgent(r->net);
}

static size_t response_room(void *userdata)
{
        const struct api_request *r = userdata;

        return net_response_room(r->net);
}

static struct replica_call call_of(struct api_request *r, replica_done_fn fn)
{
        return (struct replica_call){
                .version = r->header.api_version,
                .trace_id = r->net->id,
                .on_done = fn,
                .is_abandoned = is_abandoned,
                .response_room = response_room,
                .is_hurried = is_hurried,
                .connection = r->net->connection,
                .userdata = r,
        };
}

static bool should_pause(void *userdata)
{
        const struct api_request *r = userdata;

        return net_request_should_yield(r->net);
}

static void pause_produce(void (*resume)(void *op), void *op, void *userdata)
{
        api_yield(userdata, resume, op);
}

static void drop_input(void *userdata)
{
        struct api_input in = api_take_input(userdata);

        api_input_done(&in);
}

static bool suspend_produce(void *userdata)
{
        const struct api_request *r = userdata;

        /* A request that was shed has no memory to wait with. */
        return !r->shed && net_request_suspend(r->net);
}

/* Only acks=all waits for the followers. A relay's connection carries the requests of many clients. */
static bool is_paced_by_followers(struct api_request *r)
{
        const struct produce_request *req = r->body;

        return req->acks == -1 && !api_is_relay(r);
}

static enum pressure pressure_of(const struct api_request *r)
{
        if (net_request_meets_congestion(r->net))
                return PRESSURE_QUEUE;
        return net_request_waits_constantly(r->net) ? PRESSURE_WAITS : PRESSURE_NONE;
}

static void drop_paced_input(void *userdata)
{
        const struct api_request *r = userdata;

        net_request_set_pending(r->net, r->net->frame.len);
        drop_input(userdata);
}

static void produce_guarded(struct api_request *r, const struct txn_guard *guards)
{
        struct replica_call call = call_of(r, on_produced);

        if (r->silent)
                (void)atomic_fetch_add(&r->session->n_silent, 1);
        call.guards = guards;
        call.should_pause = should_pause;
        call.pause = pause_produce;
        if (!guards) /* a verification lives in the input's arena, and may still be its caller's */
                call.on_appended = is_paced_by_followers(r) ? drop_paced_input : drop_input;
        if (is_paced_by_followers(r)) {
                call.suspend = suspend_produce;
                call.pressure = pressure_of(r);
        }
        replica_manager_produce(r->api->env.replicas, r->body, &call);
}

/* Transactions and leader hints go by name. The name of an unknown ID stays empty. */
static int resolve_topic_ids(struct api_request *r, struct produce_request *req)
{
        for (int32_t i = 0; i < req->topic_data.n; i++) {
                struct produce_request_topic *t = &req->topic_data.items[i];
                char name[TOPIC_NAME_SIZE];

                if (!metadata_cache_topic_name(r->api->env.metadata, &t->topic_id, name))
                        continue;
                t->name = wire_str(arena_strndup(&r->arena, name, strlen(name)));
                if (!t->name.data)
                        return -ENOMEM;
        }
        return 0;
}

void api_handle_produce(struct api_request *r)
{
        const struct produce_request *req = r->body;
        struct api_session *session = r->session;

        if (r->header.api_version >= PRODUCE_TOPIC_ID_VERSION && resolve_topic_ids(r, r->body) < 0) {
                api_abort(r);
                return;
        }
        r->silent = req->acks == 0;
        throttle_produce(r);
        if (req->transactional_id.len > 0) {
                api_guard_produce(r, produce_guarded);
                return;
        }
        produce_guarded(r, NULL);
        if (atomic_load(&session->n_silent) > 0)
                session->produces_in_turn = true;
}

/* The call may have answered, and @r be gone, when it returns; the input is ours. */
void api_handle_fetch(struct api_request *r)
{
        struct replica_manager *m = r->api->env.replicas;
        struct replica_call call = call_of(r, on_fetched);
        struct fetch_request *req = r->body;
        struct api_input in = api_take_input(r);

        remedy_prepare_fetch(r, &call);
        call.may_lend = true;
        r->patience_ms = req->max_wait_ms;
        if (throttle_admit_fetch(r, req))
                replica_manager_fetch(m, req, &call);
        api_input_done(&in);
}

struct listing {
        struct api_request *request;
        struct offset_listing offsets;
};

static void list_some_offsets(void *userdata);

static void resume_listing(void *userdata)
{
        struct listing *l = userdata;

        api_yield(l->request, list_some_offsets, l);
}

static void list_some_offsets(void *userdata)
{
        struct listing *l = userdata;
        struct api_request *r = l->request;

        if (api_is_abandoned(r)) {
                api_abort(r);
                return;
        }
        while (replica_manager_list_next_offset(r->api->env.replicas, &l->offsets)) {
                if (l->offsets.miss.log) {
                        if (cache_load_start(&l->offsets.miss, resume_listing, l) < 0)
                                api_abort(r);
                        return;
                }
                if (net_request_should_yield(r->net)) {
                        api_yield(r, list_some_offsets, l);
                        return;
                }
        }
        strays_note_listing(r, l->offsets.response);
        api_reply(r, l->offsets.response);
}

void api_handle_list_offsets(struct api_request *r)
{
        struct listing *l = arena_alloc(&r->arena, 1, sizeof(*l));

        if (l)
                *l = (struct listing){.request = r,
                                      .offsets = {.request = r->body,
                                                  .version = r->header.api_version,
                                                  .response = api_response_new(r)}};
        if (!l || !l->offsets.response || offset_listing_begin(&l->offsets, &r->arena) < 0)
                api_abort(r);
        else
                list_some_offsets(l);
}

void api_handle_delete_records(struct api_request *r)
{
        struct replica_call call = call_of(r, on_answered);

        replica_manager_delete_records(r->api->env.replicas, r->body, &call);
}

void api_handle_offset_for_leader_epoch(struct api_request *r)
{
        struct offset_for_leader_epoch_response *res = api_response_new(r);

        atomic_store(&r->session->has_validated, true);
        if (!res || replica_manager_offset_for_leader_epoch(r->api->env.replicas, r->body,
                                                            r->header.api_version, &r->arena, res) < 0)
                api_abort(r);
        else
                api_reply(r, res);
}

void api_handle_describe_log_dirs(struct api_request *r)
{
        struct describe_log_dirs_response *res = api_response_new(r);

        if (!res || replica_manager_describe_log_dirs(r->api->env.replicas, r->body, &r->arena, res) < 0)
                api_abort(r);
        else
                api_reply(r, res);
}
