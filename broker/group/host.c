#include "group/host.h"

#include <errno.h>

#include "base/slog.h"
#include "group/group_metrics.h"
#include "group/pending.h"
#include "wire/internal_topics.h"

void group_part_finish(struct group_part *p, int16_t error)
{
        struct group_request *r = container_of(p->call, struct group_request, call);

        if (error != KAFKA_NONE)
                group_part_refuse(p, error);
        if (--r->unanswered == 0)
                r->done(r);
}

static void finish(struct host_wait *w, int16_t error)
{
        group_part_finish(container_of(w, struct group_part, wait), error);
}

void group_host_flush(struct internal_host *h)
{
        struct shard *s = h->shard;
        int16_t error = KAFKA_UNKNOWN_SERVER_ERROR;
        const struct record_spec *records = (struct record_spec *)s->records.data;
        size_t n = s->records.len / sizeof(*records);
        bool wrote = n > 0;

        if (!s->failed)
                error = s->indivisible ? internal_log_append_atomic(h->log, records, n)
                                       : internal_log_append(h->log, s->transaction, records, n);
        if (error != KAFKA_NONE || !internal_log_status(h->log).serves) {
                internal_host_fail(h, s->failed ? "out of memory" : kafka_error_name(error));
                return;
        }
        shard_clear_records(s);
        while (!list_empty(&s->replies)) {
                struct group_part *p = list_entry(s->replies.next, struct group_part, wait.node);

                list_remove(&p->wait.node);
                /* Unless it ends a silence, a heartbeat reveals nothing that could be lost, and must not wait
                 * for a slow follower. */
                if (p->call->key == KEY_HEARTBEAT && !wrote)
                        group_part_finish(p, KAFKA_NONE);
                else
                        internal_host_hold(h, &p->wait, s->env->options.commit_timeout_ms);
        }
}

static int16_t write_marker(struct internal_host *h, struct group_part *p)
{
        const struct marker_write *w = p->call->request;
        int16_t error = internal_log_append_marker(h->log, w);

        if (error == KAFKA_NONE) {
                pending_end(h->shard, w->marker.producer_id, w->marker.commit);
                shard_reply(h->shard, p, KAFKA_NONE);
        }
        return error;
}

static int16_t check_write(struct internal_host *h, const struct group_call *c)
{
        const struct group_request *r = container_of(c, struct group_request, call);

        if (c->key != KEY_OFFSET_COMMIT && c->key != KEY_OFFSET_DELETE && c->key != KEY_DELETE_GROUPS &&
            c->key != KEY_WRITE_TXN_MARKERS)
                return KAFKA_NONE;
        if (!internal_log_status(h->log).has_min_isr)
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        return c->transaction ? internal_log_guard_error(h->log, c->transaction, &r->guard) : KAFKA_NONE;
}

static void handle(struct internal_host *h, struct host_wait *w)
{
        struct group_part *p = container_of(w, struct group_part, wait);
        int16_t error = check_write(h, p->call);

        if (error == KAFKA_NONE && p->call->key == KEY_WRITE_TXN_MARKERS)
                error = write_marker(h, p);
        else if (error == KAFKA_NONE)
                shard_handle(h->shard, p);
        if (error == KAFKA_NONE)
                group_host_flush(h);
        else
                group_part_finish(p, error);
}

static void *new_shard(struct internal_host *h)
{
        struct shard *s = shard_new(h->all->env);

        if (s)
                s->userdata = h;
        return s;
}

static void free_shard(void *shard, struct list *unanswered)
{
        shard_free(shard, unanswered);
}

static int replay(void *shard, const struct record_batch *b, const struct record *r)
{
        struct shard *s = shard;
        int e = shard_replay(s, b, r);

        return s->failed ? -ENOMEM : e;
}

static void activate(struct internal_host *h, int64_t load_us)
{
        struct shard *s = h->shard;

        if (h->malformed > 0)
                slog_warning("group-records-skipped",
                             "skipped records in __consumer_offsets that no coordinator wrote",
                             SL_INT("partition", h->partition), SL_INT("records", h->malformed));
        if (map_count(s->groups) > 0)
                slog_info("coordinator-loaded", "this broker now coordinates the groups of a partition",
                          SL_INT("partition", h->partition), SL_INT("groups", map_count(s->groups)),
                          SL_INT("us", load_us));
        group_metrics_observe_load(load_us);
        shard_activate(s);
}

const struct internal_host_ops group_host_ops = {
        .topic = OFFSETS_TOPIC,
        .shard_new = new_shard,
        .shard_free = free_shard,
        .replay = replay,
        .activate = activate,
        .handle = handle,
        .finish = finish,
};
