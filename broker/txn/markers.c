/* A job works in rounds: one request to the leader of each remaining partition, then a pause if any failed.
 * Rounds start and end on the job's timer, never inside a connection's callback. */
#include "txn/markers.h"

#include <errno.h>

#include "wire/error.h"
#include "wire/write_txn_markers.h"

#define FIRST_PAUSE_MS INT64_C(5)
#define MAX_PAUSE_MS   INT64_C(250)
#define DELETED_MS     5000 /* a new topic may be missing from this broker's metadata for a moment */
#define REPORT_MS      30000
#define NOT_SENT       KAFKA_LEADER_NOT_AVAILABLE

struct marker_job {
        struct marker_sender *sender;
        struct list node;
        void *owner; /* NULL: cancelled */
        struct write_txn_markers_request_marker marker;
        struct txn_partition_set remaining; /* with the errors of the round */
        struct loop_timer *timer;
        int64_t started_ms, pause_ms;
        int32_t in_flight;
};

static void job_free(struct marker_job *j)
{
        list_remove(&j->node);
        loop_timer_remove(j->timer);
        txn_set_done(&j->remaining);
        free(j);
}

static void end_round(struct marker_job *j)
{
        struct txn_partition_list *l = &j->remaining.list;
        int32_t n = 0;

        for (int32_t i = 0; i < l->n; i++)
                if (l->items[i].error != KAFKA_NONE)
                        l->items[n++] = l->items[i];
        l->n = n;
        j->pause_ms = MIN(MAX(2 * j->pause_ms, FIRST_PAUSE_MS), MAX_PAUSE_MS);
        loop_timer_arm(j->timer, n > 0 ? j->pause_ms : 0, 0);
}

/* A partition that knows a later epoch will never accept this marker. */
static void take_result(struct marker_job *j, struct wire_str topic,
                        const struct txn_partition_result *result)
{
        struct txn_partition *p = txn_list_find(j->remaining.list, topic, result->partition_index);

        if (!p)
                return;
        p->error = result->error_code;
        if (p->error != KAFKA_INVALID_PRODUCER_EPOCH)
                return;
        p->error = KAFKA_NONE;
        slog_warning("txn-marker-superseded",
                     "a partition knows a later epoch of the producer; skipping its marker",
                     SL_STR("topic", p->topic.data), SL_INT("partition", p->index),
                     SL_INT("producer_id", j->marker.producer_id));
}

static void on_response(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct write_txn_markers_response *res = response;
        struct marker_job *j = userdata;

        (void)arena;
        for (int32_t i = 0; r == 0 && res->markers.n == 1 && i < res->markers.items->topics.n; i++) {
                const struct txn_topic_result *t = &res->markers.items->topics.items[i];

                for (int32_t k = 0; k < t->partitions.n; k++)
                        take_result(j, t->name, &t->partitions.items[k]);
        }
        if (--j->in_flight == 0)
                end_round(j);
}

/* Returns the leader, or -1. */
static int32_t locate(const struct marker_job *j, struct txn_partition *p, int64_t now_ms)
{
        struct metadata_cache *m = j->sender->links.metadata;
        struct metadata_leader leader;

        p->error = NOT_SENT;
        if (metadata_cache_leader(m, p->topic, p->index, &leader))
                return leader.leader_id;
        if (now_ms - j->started_ms >= DELETED_MS && !metadata_cache_is_filling(m, now_ms))
                p->error = KAFKA_NONE;
        return -1;
}

/* Sends to the leader of the @first partition, and strikes its partitions from @leaders. */
static void send_to_leader(struct marker_job *j, int32_t *leaders, int32_t first,
                           struct txn_partition_list led, struct arena *a)
{
        struct write_txn_markers_request_marker marker = j->marker;
        int32_t leader = leaders[first];

        for (int32_t i = first; i < j->remaining.list.n; i++)
                if (leaders[i] == leader) {
                        led.items[led.n++] = j->remaining.list.items[i];
                        leaders[i] = -1;
                }
        if (txn_list_to_topics(led, a, &marker.topics.items, &marker.topics.n) == 0 &&
            txn_links_request(&j->sender->links, leader, KEY_WRITE_TXN_MARKERS, 1,
                              &(struct write_txn_markers_request){{&marker, 1}}, on_response, j) == 0)
                j->in_flight++;
}

static void report_delay(struct marker_job *j, int64_t now_ms)
{
        const struct txn_partition *p = j->remaining.list.items;
        int64_t suppressed;

        if (now_ms - j->started_ms >= REPORT_MS && slog_gate_pass(&j->sender->delays, now_ms, &suppressed))
                slog_warning("txn-marker-delayed",
                             "cannot end a transaction, so read_committed consumers are waiting; restore the "
                             "partition's leader and ISR",
                             SL_STR("topic", p->topic.data), SL_INT("partition", p->index),
                             SL_STR("code", kafka_error_name(p->error)), SL_INT("suppressed", suppressed));
}

static void start_round(struct marker_job *j, int64_t now_ms)
{
        cleanup_with(arena_donep) struct arena a = {0};
        const struct txn_partition_list all = j->remaining.list;
        struct txn_partition *led = arena_alloc(&a, (size_t)all.n, sizeof(*led));
        int32_t *leaders = arena_alloc(&a, (size_t)all.n, sizeof(*leaders));

        report_delay(j, now_ms);
        j->marker.coordinator_epoch = j->sender->coordinator_epoch(j->owner);
        txn_list_set_error(all, NOT_SENT);
        for (int32_t i = 0; leaders && i < all.n; i++)
                leaders[i] = locate(j, &all.items[i], now_ms);
        for (int32_t i = 0; j->marker.coordinator_epoch >= 0 && led && leaders && i < all.n; i++)
                if (leaders[i] >= 0)
                        send_to_leader(j, leaders, i, (struct txn_partition_list){led, 0}, &a);
        if (j->in_flight == 0)
                end_round(j);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct marker_job *j = userdata;
        struct marker_sender *s = j->sender;
        void *owner = j->owner;

        if (owner && j->remaining.list.n > 0) {
                start_round(j, loop_now_ms(l));
                return 0;
        }
        job_free(j);
        if (owner)
                s->written(owner);
        return 0;
}

int marker_job_start(struct marker_sender *s, struct txn_producer producer, bool commit,
                     struct txn_partition_list partitions, void *owner, struct marker_job **ret)
{
        struct marker_job *j = calloc(1, sizeof(*j));

        if (!j)
                return -ENOMEM;
        j->sender = s;
        j->owner = owner;
        j->marker = (struct write_txn_markers_request_marker){
                .producer_id = producer.id, .producer_epoch = producer.epoch, .committed = commit};
        j->started_ms = loop_now_ms(s->links.loop);
        list_push_back(&s->jobs, &j->node);
        if (txn_set_add(&j->remaining, partitions) < 0 ||
            loop_add_timer(s->links.loop, on_timer, j, &j->timer) < 0) {
                job_free(j);
                return -ENOMEM;
        }
        loop_timer_arm(j->timer, 0, 0);
        *ret = j;
        return 0;
}

struct marker_job *marker_job_cancel(struct marker_job *j)
{
        if (j)
                j->owner = NULL;
        return NULL;
}

void marker_sender_done(struct marker_sender *s)
{
        txn_links_done(&s->links);
        list_for_each_safe (node, next, &s->jobs)
                job_free(list_entry(node, struct marker_job, node));
}
