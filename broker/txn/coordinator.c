/* Routes requests, notices and timers to the shards, and performs their effects. */
#include "txn/coordinator.h"

#include <errno.h>

#include "base/clock.h"
#include "replica/internal_host.h"
#include "txn/markers.h"
#include "txn/shard.h"
#include "txn/txn_metrics.h"
#include "wire/error.h"
#include "wire/internal_topics.h"

#define COMMIT_TIMEOUT_MS 5000
/* Longer than a leader waits for a marker's replication, so that a retry does not overtake its original. */
#define MARKER_TIMEOUT_MS 15000
#define VERIFY_TIMEOUT_MS 6000

struct txn_coordinator {
        struct txn_env env;
        struct internal_hosts hosts;
        struct marker_sender markers;
        struct txn_verifier verifier;
        struct loop_timer *timer;
        int64_t timer_ms;
};

static struct txn_coordinator *coordinator_of(const struct internal_host *h)
{
        return container_of(h->all, struct txn_coordinator, hosts);
}

static void begin_event(struct txn_coordinator *c)
{
        c->env.now_ms = c->hosts.now_ms = clock_mono_ms();
        c->env.real_ms = clock_retention_start_ms();
        c->env.doubt_ms = MAX(c->env.real_ms - clock_expiry_ms(), INT64_C(0));
}

static void end_event(struct txn_coordinator *c)
{
        int64_t due_ms = MIN(timer_wheel_next_ms(&c->env.timers), internal_hosts_due_ms(&c->hosts, true));

        txn_metrics_publish(&c->env, internal_hosts_count_loading(&c->hosts));
        if (due_ms == INT64_MAX || (loop_timer_armed(c->timer) && c->timer_ms <= due_ms))
                return;
        c->timer_ms = due_ms;
        loop_timer_arm(c->timer, MAX(due_ms - c->env.now_ms, INT64_C(0)), 0);
}

/* --- a shard's effects --- */

static void finish(struct host_wait *w, int16_t error)
{
        struct txn_op *op = container_of(w, struct txn_op, wait);

        if (error != KAFKA_NONE)
                op->error = error;
        if (--op->request->unanswered == 0)
                op->request->done(op->request);
}

static void start_markers(struct internal_host *h, int64_t high_watermark)
{
        struct txn_shard *s = h->shard;

        list_for_each_safe (node, next, &s->decided) {
                struct txn *t = list_entry(node, struct txn, decided_node);

                if (t->required_offset > high_watermark)
                        return;
                if (marker_job_start(&coordinator_of(h)->markers, t->producer, t->state == TXN_PREPARE_COMMIT,
                                     t->partitions.list, t, &t->markers) < 0) {
                        internal_host_fail(h, "out of memory");
                        return;
                }
                list_remove(node);
        }
}

static void note_written(struct txn_shard *s, int64_t end_offset)
{
        list_for_each_safe (node, next, &s->written) {
                list_entry(node, struct txn, written_node)->required_offset = end_offset;
                list_remove(node);
        }
}

static void flush(struct internal_host *h)
{
        struct txn_shard *s = h->shard;
        struct internal_log_status status;
        int16_t error = KAFKA_UNKNOWN_SERVER_ERROR;

        if (!s->failed)
                error = internal_log_append(h->log, NULL, (struct record_spec *)s->records.data,
                                            s->records.len / sizeof(struct record_spec));
        status = internal_log_status(h->log);
        if (error != KAFKA_NONE || !status.serves) {
                internal_host_fail(h, s->failed ? "out of memory" : kafka_error_name(error));
                return;
        }
        txn_shard_clear_records(s);
        note_written(s, status.end_offset);
        list_for_each_safe (node, next, &s->replies) {
                struct txn_op *op = list_entry(node, struct txn_op, wait.node);
                const struct txn *t = txn_shard_find(s, op->id);

                list_remove(node);
                /* The records of other IDs do not concern it. */
                if (op->error == TXN_NEEDS_PRODUCER_ID || (t && t->required_offset <= status.high_watermark))
                        finish(&op->wait, KAFKA_NONE);
                else
                        internal_host_hold(h, &op->wait, COMMIT_TIMEOUT_MS);
        }
        start_markers(h, status.high_watermark);
}

static int32_t coordinator_epoch(void *txn)
{
        const struct internal_host *h = ((struct txn *)txn)->shard->userdata;
        const struct internal_log_status status = internal_log_status(h->log);

        return status.serves ? status.leader_epoch : -1;
}

static void on_markers_written(void *txn)
{
        struct txn *t = txn;
        struct internal_host *h = t->shard->userdata;
        struct txn_coordinator *c = coordinator_of(h);

        begin_event(c);
        t->markers = NULL;
        txn_complete(t);
        flush(h);
        end_event(c);
}

/* --- a shard in its host --- */

static void *new_shard(struct internal_host *h)
{
        struct txn_shard *s = txn_shard_new(h->all->env);

        if (s)
                s->userdata = h;
        return s;
}

static void free_shard(void *shard, struct list *unanswered)
{
        struct txn_shard *s = shard;

        map_for_each (struct txn, t, s->by_id)
                t->markers = marker_job_cancel(t->markers);
        txn_shard_free(s, unanswered);
}

static int replay(void *shard, const struct record_batch *b, const struct record *r)
{
        return record_batch_is_control(b) ? 0 : txn_shard_replay(shard, r);
}

static void activate(struct internal_host *h, int64_t load_us)
{
        struct txn_shard *s = h->shard;

        if (h->malformed > 0)
                slog_warning("txn-records-skipped",
                             "skipped records in __transaction_state that no coordinator wrote",
                             SL_INT("partition", h->partition), SL_INT("records", h->malformed));
        if (map_count(s->by_id) > 0)
                slog_info("txn-coordinator-loaded",
                          "this broker now coordinates the transactions of a partition",
                          SL_INT("partition", h->partition), SL_INT("ids", map_count(s->by_id)),
                          SL_INT("us", load_us));
        txn_shard_activate(s);
        note_written(s, internal_log_status(h->log).end_offset);
}

static void handle(struct internal_host *h, struct host_wait *w)
{
        struct txn_op *op = container_of(w, struct txn_op, wait);

        if (txn_shard_appends(h->shard, op) && !internal_log_status(h->log).has_min_isr) {
                finish(w, KAFKA_COORDINATOR_NOT_AVAILABLE);
                return;
        }
        txn_shard_handle(h->shard, op);
        flush(h);
}

static const struct internal_host_ops host_ops = {
        .topic = TRANSACTIONS_TOPIC,
        .shard_new = new_shard,
        .shard_free = free_shard,
        .replay = replay,
        .activate = activate,
        .handle = handle,
        .finish = finish,
        .replicated = start_markers,
};

/* --- events --- */

static int on_timer(struct loop *l, void *userdata)
{
        struct txn_coordinator *c = userdata;

        (void)l;
        begin_event(c);
        internal_hosts_poll(&c->hosts, true);
        for (struct txn_shard *s; (s = txn_run_timer(&c->env));)
                flush(s->userdata);
        end_event(c);
        return 0;
}

static void on_notified(void *hosts)
{
        struct txn_coordinator *c = container_of(hosts, struct txn_coordinator, hosts);

        begin_event(c);
        internal_hosts_take_notices(&c->hosts);
        end_event(c);
}

static int16_t list_all(struct txn_coordinator *c, struct txn_op *op)
{
        if (internal_hosts_count_loading(&c->hosts) > 0)
                return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        map_for_each (struct internal_host, h, c->hosts.by_partition)
                txn_shard_list(h->shard, op);
        op->described = arena_alloc(op->arena, (size_t)op->n_described + 1, sizeof(*op->described));
        op->n_described = 0;
        op->covered = arena_alloc(op->arena, map_count(c->hosts.by_partition) + 1, sizeof(*op->covered));
        if (!op->described || !op->covered)
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        map_for_each (struct internal_host, h, c->hosts.by_partition) {
                txn_shard_list(h->shard, op);
                if (internal_log_status(h->log).serves)
                        op->covered[op->n_covered++] = h->partition;
        }
        return KAFKA_NONE;
}

static void route(struct txn_coordinator *c, struct txn_op *op)
{
        int32_t n = c->hosts.n_partitions;
        struct internal_host *h;

        if (op->error != KAFKA_NONE) {
                finish(&op->wait, KAFKA_NONE);
        } else if (op->kind == TXN_LIST) {
                finish(&op->wait, list_all(c, op));
        } else if (op->id.len <= 0) {
                finish(&op->wait, KAFKA_INVALID_REQUEST);
        } else {
                h = n > 0 ? internal_hosts_find(&c->hosts, internal_topic_partition_for(op->id, n)) : NULL;
                if (h)
                        internal_host_submit(h, &op->wait);
                else
                        finish(&op->wait, KAFKA_NOT_COORDINATOR);
        }
}

static void on_request(void *userdata)
{
        struct txn_request *r = userdata;
        struct txn_coordinator *c = r->coordinator;

        begin_event(c);
        r->unanswered = r->n_ops + 1;
        for (int32_t i = 0; i < r->n_ops; i++) {
                r->ops[i].request = r;
                route(c, &r->ops[i]);
        }
        end_event(c);
        if (--r->unanswered == 0)
                r->done(r);
}

void txn_coordinator_submit(struct txn_coordinator *c, struct txn_request *r)
{
        r->coordinator = c;
        r->task = (struct loop_task){.fn = on_request, .userdata = r};
        loop_post_task(c->hosts.loop, &r->task);
}

struct internal_hosts *txn_coordinator_hosts(struct txn_coordinator *c)
{
        return &c->hosts;
}

struct txn_verifier *txn_coordinator_verifier(struct txn_coordinator *c)
{
        return &c->verifier;
}

int txn_coordinator_new(struct loop *loop, const struct txn_options *o, const char *client_id,
                        struct replica_manager *replicas, struct metadata_cache *metadata,
                        struct txn_coordinator **ret)
{
        struct txn_coordinator *c = calloc(1, sizeof(*c));
        int r;

        if (!c)
                return -ENOMEM;
        c->env.options = *o;
        timer_wheel_init(&c->env.timers, clock_mono_ms());
        c->markers = (struct marker_sender){.links = {loop, metadata, client_id, MARKER_TIMEOUT_MS, NULL},
                                            .coordinator_epoch = coordinator_epoch,
                                            .written = on_markers_written};
        c->verifier = (struct txn_verifier){.links = {loop, metadata, client_id, VERIFY_TIMEOUT_MS, NULL},
                                            .n_partitions = &c->hosts.n_partitions};
        list_init(&c->markers.jobs);
        list_init(&c->verifier.running);
        r = internal_hosts_init(&c->hosts, &host_ops, &c->env, replicas, loop, on_notified);
        if (r == 0)
                r = loop_add_timer(loop, on_timer, c, &c->timer);
        if (r < 0) {
                txn_coordinator_free(c);
                return r;
        }
        txn_metrics_register();
        *ret = c;
        return 0;
}

struct txn_coordinator *txn_coordinator_free(struct txn_coordinator *c)
{
        if (!c)
                return NULL;
        internal_hosts_done(&c->hosts);
        marker_sender_done(&c->markers);
        txn_verifier_done(&c->verifier);
        loop_timer_remove(c->timer);
        free(c);
        return NULL;
}
