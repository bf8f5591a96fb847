/* How a broker applies the controller's requests, after broker/replica/replica_control.c. */
#include <assert.h>
#include <string.h>

#include "replica/follower_report_core.h"
#include "wire/error.h"
#include "wire/leader_and_isr.h"
#include "wire/stop_replica.h"
#include "wire/update_metadata.h"
#include "world.h"

typedef struct leader_and_isr_request_partition_state order;
typedef struct leader_and_isr_response_partition_error order_result;

static int16_t check_epochs(struct broker *b, int32_t controller_epoch, int64_t broker_epoch)
{
        if (broker_epoch >= 0 && broker_epoch < b->epoch)
                return KAFKA_STALE_BROKER_EPOCH;
        if (controller_epoch < b->controller_epoch)
                return KAFKA_STALE_CONTROLLER_EPOCH;
        b->controller_epoch = controller_epoch;
        return KAFKA_NONE;
}

/* --- LeaderAndIsr --- */

static void lead(struct broker *b, const order *o)
{
        struct replica *r = &b->replicas[o->partition_index];
        struct leader_effects e;
        int failed = leader_begin(&r->m.leader,
                                  &(struct leader_start){.self = b->id,
                                                         .epoch = o->leader_epoch,
                                                         .partition_epoch = o->partition_epoch,
                                                         .min_isr = world.min_isr,
                                                         .replicas = o->replicas.items,
                                                         .n_replicas = o->replicas.n,
                                                         .isr = o->isr.items,
                                                         .n_isr = o->isr.n,
                                                         .links = &b->links,
                                                         .lag_max_ms = LAG_MAX_MS,
                                                         .leo = r->end,
                                                         .hw = r->hw,
                                                         .now_ms = time_ms,
                                                         .unprotected_end = r->m.copied_unprotected_end,
                                                         .was_leader = r->m.role == ROLE_LEADER,
                                                         .may_commit = zk_lease_valid(b->zk)},
                                  &e);

        assert(!failed);
        (void)failed;
        replica_set_role(b, o->partition_index, ROLE_LEADER);
        replica_perform(b, o->partition_index, &e);
}

static int16_t apply(struct broker *b, const order *o)
{
        struct replica_state_in_memory *m = &b->replicas[o->partition_index].m;
        bool is_new = o->leader_epoch > m->leader_epoch || m->role == ROLE_NONE;

        if (!ids_contain(o->replicas.items, o->replicas.n, b->id))
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (o->leader_epoch < m->leader_epoch ||
            (o->leader_epoch == m->leader_epoch && o->partition_epoch < m->partition_epoch) ||
            (!is_new && o->leader != m->leader_id))
                return KAFKA_STALE_CONTROLLER_EPOCH;
        if (!is_new && o->partition_epoch == m->partition_epoch)
                return KAFKA_NONE;
        m->leader_id = o->leader;
        m->leader_epoch = o->leader_epoch;
        m->partition_epoch = o->partition_epoch;
        m->unclean_epoch = MAX(m->unclean_epoch, o->unclean_epoch);
        if (o->leader == b->id) {
                lead(b, o);
        } else if (is_new) {
                m->fetches =
                        o->leader >= 0 && (!b->is_stopping || ids_contain(o->isr.items, o->isr.n, b->id));
                replica_set_role(b, o->partition_index, ROLE_FOLLOWER);
        }
        return KAFKA_NONE;
}

static void update_transfer(struct broker *b, const order *o, order_result *out)
{
        struct replica_state_in_memory *m = &b->replicas[o->partition_index].m;
        struct transfer_progress progress = {.ready = true, .missing = -1};

        if (!o->transfers) {
                if (m->leader_epoch == o->leader_epoch)
                        transfer_cancel(&m->transfer);
                replica_perform(b, o->partition_index, &(struct leader_effects){0});
                return;
        }
        if (m->role == ROLE_LEADER && m->leader_epoch == o->leader_epoch)
                progress = transfer_poll(&m->transfer, &m->leader, o->successor, time_ms);
        out->log_leader_epoch = o->leader_epoch;
        out->transfer =
                (struct transfer_report){progress.ready ? TRANSFER_REPORT_READY : TRANSFER_REPORT_LAGGING,
                                         o->successor, progress.missing};
}

static void carry_out(struct broker *b, const order *o, order_result *out)
{
        const struct replica *r = &b->replicas[o->partition_index];

        out->partition_index = o->partition_index;
        out->error_code = apply(b, o);
        if (out->error_code == KAFKA_NONE && o->report_log) {
                out->log = (struct log_report){
                        .integrity = o->in_sync_epoch > b->crashed_epoch ? LOG_INTACT : LOG_UNVERIFIED,
                        .last_epoch = replica_last_epoch(r),
                        .end_offset = r->end,
                        .high_watermark = r->hw};
                out->log_leader_epoch = o->leader_epoch;
        }
        if (o->leader == b->id)
                update_transfer(b, o, out);
}

static void serve_leader_and_isr(struct broker *b, const struct leader_and_isr_request *req, struct arena *a,
                                 struct leader_and_isr_response *res)
{
        const struct leader_and_isr_request_topic_state *topic = req->topic_states.items;
        struct leader_and_isr_response_topic *out;

        res->transfers = true;
        res->error_code = check_epochs(b, req->controller_epoch, req->broker_epoch);
        if (res->error_code != KAFKA_NONE || req->topic_states.n <= 0)
                return;
        assert(req->topic_states.n == 1);
        world.topic_id = topic->topic_id;
        out = WIRE_NEW(a, leader_and_isr_response_topic, 1);
        out->topic_id = topic->topic_id;
        out->partition_errors.n = topic->partition_states.n;
        out->partition_errors.items =
                WIRE_NEW(a, leader_and_isr_response_partition_error, (size_t)out->partition_errors.n);
        for (int32_t i = 0; i < out->partition_errors.n; i++)
                carry_out(b, &topic->partition_states.items[i], &out->partition_errors.items[i]);
        res->topics.items = out;
        res->topics.n = 1;
}

/* --- StopReplica --- */

static int16_t stop_replica(struct broker *b, const struct stop_replica_request_partition_state *s)
{
        struct replica *r = &b->replicas[s->partition_index];

        if (s->leader_epoch >= 0 && s->leader_epoch < r->m.leader_epoch)
                return KAFKA_FENCED_LEADER_EPOCH;
        replica_set_role(b, s->partition_index, ROLE_NONE);
        if (r->m.leader_epoch >= 0 && s->leader_epoch > r->m.leader_epoch) {
                r->m.leader_epoch = s->leader_epoch;
                r->m.leader_id = r->m.partition_epoch = -1;
        }
        if (s->delete_partition) {
                trace("deletes its log of partition %d", (int)s->partition_index);
                replica_forget(r);
                r->hw = r->end = 0;
        }
        return KAFKA_NONE;
}

static void serve_stop_replica(struct broker *b, const struct stop_replica_request *req, struct arena *a,
                               struct stop_replica_response *res)
{
        const struct stop_replica_request_topic_state *topic = req->topic_states.items;

        res->error_code = check_epochs(b, req->controller_epoch, req->broker_epoch);
        if (res->error_code != KAFKA_NONE || req->topic_states.n <= 0)
                return;
        res->partition_errors.n = topic->partition_states.n;
        res->partition_errors.items =
                WIRE_NEW(a, stop_replica_response_partition_error, (size_t)res->partition_errors.n);
        for (int32_t i = 0; i < res->partition_errors.n; i++)
                res->partition_errors.items[i] = (struct stop_replica_response_partition_error){
                        topic->topic_name, topic->partition_states.items[i].partition_index,
                        stop_replica(b, &topic->partition_states.items[i])};
}

/* --- UpdateMetadata --- */

static void report_followers(struct broker *b, int64_t roll_call, struct arena *a,
                             struct follower_report *ret)
{
        struct follower_tally t;
        int32_t draining = -1;
        int r = 0;

        for_each_broker (other)
                if (b->draining[other->id])
                        draining = other->id;
        follower_tally_init(&t, &(struct sighting_poll){roll_call, copying_limit_ms(0), time_ms}, draining);
        for (enum tally_pass pass = 0; pass < N_TALLY_PASSES; pass++)
                for_each_partition (p)
                        if (b->replicas[p].m.role == ROLE_LEADER)
                                r = r
                                            ?: follower_tally_add(&t, pass, &world.topic_id, p,
                                                                  &b->replicas[p].m.leader,
                                                                  &b->replicas[p].m.window.uncommitted);
        r = r ?: follower_tally_report(&t, a, ret);
        assert(r == 0);
        if (follower_tally_awaits_fetches(&t))
                lanes_wake(b);
        follower_tally_done(&t);
}

static int64_t count_uncopied(const struct broker *b)
{
        int64_t n = 0;

        for_each_partition (p)
                if (b->replicas[p].m.role == ROLE_LEADER)
                        n += MAX(b->replicas[p].m.transfer.unprotected_end - b->replicas[p].hw, INT64_C(0));
        return n;
}

static void serve_update_metadata(struct broker *b, const struct update_metadata_request *req,
                                  struct arena *a, struct update_metadata_response *res)
{
        res->error_code = check_epochs(b, req->controller_epoch, req->broker_epoch);
        if (res->error_code != KAFKA_NONE)
                return;
        memset(b->draining, 0, sizeof(b->draining));
        for (int32_t i = 0; i < req->live_brokers.n; i++)
                b->draining[req->live_brokers.items[i].id] = req->live_brokers.items[i].draining;
        b->cluster_stops = req->cluster_stops;
        if (b->cluster_stops)
                res->uncopied_records = count_uncopied(b);
        if (req->roll_call > 0)
                report_followers(b, req->roll_call, a, &res->followers);
}

void control_serve(struct broker *b, const struct wire_api *api, int16_t version, const struct buf *request,
                   struct buf *out)
{
        cleanup_with(arena_donep) struct arena a = {0};
        void *req = arena_alloc(&a, 1, wire_struct_size(api->request));
        void *res = arena_alloc(&a, 1, wire_struct_size(api->response));
        int r = wire_decode(api->request, version, request->data, request->len, &a, req);

        assert(r == 0);
        wire_init(api->response, res);
        if (api == wire_api_find(KEY_LEADER_AND_ISR))
                serve_leader_and_isr(b, req, &a, res);
        else if (api == wire_api_find(KEY_STOP_REPLICA))
                serve_stop_replica(b, req, &a, res);
        else
                serve_update_metadata(b, req, &a, res);
        r = wire_encode(api->response, version, res, out);
        assert(r == 0);
        (void)r;
}
