#include "group/host.h"

#include <assert.h>
#include <errno.h>

#include "base/clock.h"
#include "base/slog.h"
#include "group/group_metrics.h"
#include "wire/error.h"

#define PARK_MS  1000
#define RETRY_MS 1000

void group_part_finish(struct group_part *p, int16_t error)
{
        struct group_request *r = container_of(p->call, struct group_request, call);

        list_remove(&p->node);
        if (error != KAFKA_NONE)
                group_part_refuse(p, error);
        if (--r->unanswered == 0)
                r->done(r);
}

static struct group_part *first_part(const struct list *parts)
{
        return list_empty(parts) ? NULL : list_entry(parts->next, struct group_part, node);
}

static void set_state(struct host *h, enum host_state to)
{
        assert(to == HOST_IDLE || to == h->state + 1);
        assert((to == HOST_IDLE) == !h->shard);
        assert(list_empty(&h->held) && (to == HOST_ACTIVE || list_empty(&h->parked)));
        h->state = to;
}

static void unload(struct host *h)
{
        h->shard = shard_free(h->shard, &h->held);
        list_splice_back(&h->held, &h->parked);
        for (struct group_part *p; (p = first_part(&h->held));)
                group_part_finish(p, KAFKA_NOT_COORDINATOR);
        set_state(h, HOST_IDLE);
}

static void fail(struct host *h, const char *cause)
{
        if (internal_log_status(h->log).serves)
                slog_error("coordinator-failed",
                           "cannot read or write a partition of __consumer_offsets; reloading it",
                           SL_INT("partition", h->partition), SL_STR("cause", cause));
        h->retry_ms = h->env->now_ms + RETRY_MS;
        unload(h);
}

struct host *host_new(struct group_env *env, int32_t partition, struct internal_log *log)
{
        struct host *h = malloc(sizeof(*h));

        if (!h) {
                internal_log_free(log);
                return NULL;
        }
        *h = (struct host){.env = env, .log = log, .partition = partition};
        list_init(&h->parked);
        list_init(&h->held);
        return h;
}

struct host *host_free(struct host *h)
{
        if (!h)
                return NULL;
        unload(h);
        internal_log_free(h->log);
        free(h);
        return NULL;
}

static void release(struct host *h, const struct internal_log_status *status)
{
        struct group_part *p;

        while ((p = first_part(&h->held)) && p->required_offset <= status->high_watermark)
                group_part_finish(p, KAFKA_NONE);
        while ((p = first_part(&h->held)) && p->deadline_ms <= h->env->now_ms)
                group_part_finish(p, KAFKA_COORDINATOR_NOT_AVAILABLE);
        while ((p = first_part(&h->parked)) && p->deadline_ms <= h->env->now_ms)
                group_part_finish(p, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
}

static void start_loading(struct host *h)
{
        h->shard = shard_new(h->env);
        if (!h->shard)
                return;
        h->shard->userdata = h;
        h->load_started_us = clock_mono_us();
        h->replay_offset = h->malformed = 0;
        set_state(h, HOST_LOADING);
}

bool host_refresh(struct host *h)
{
        const struct internal_log_status status = internal_log_status(h->log);

        /* A fenced coordinator rejects heartbeats, so it must not keep timing the members' sessions. */
        if (!status.serves)
                unload(h);
        else if (h->state == HOST_IDLE && h->env->now_ms >= h->retry_ms)
                start_loading(h);
        release(h, &status);
        return status.leads;
}

void host_flush(struct host *h)
{
        struct shard *s = h->shard;
        struct internal_log_status status;
        int16_t error = KAFKA_UNKNOWN_SERVER_ERROR;

        if (!s->failed)
                error = internal_log_append(h->log, (struct record_spec *)s->records.data,
                                            s->records.len / sizeof(struct record_spec));
        status = internal_log_status(h->log);
        if (error != KAFKA_NONE || !status.serves) {
                fail(h, s->failed ? "out of memory" : kafka_error_name(error));
                return;
        }
        shard_clear_records(s);
        for (struct group_part *p; (p = first_part(&s->replies));) {
                list_remove(&p->node);
                p->required_offset = status.end_offset;
                p->deadline_ms = h->env->now_ms + h->env->options.commit_timeout_ms;
                /* A heartbeat reveals nothing that could be lost, and must not wait for a slow follower. */
                if (p->call->key == KEY_HEARTBEAT)
                        group_part_finish(p, KAFKA_NONE);
                else
                        list_push_back(&h->held, &p->node);
        }
        release(h, &status);
}

void host_handle(struct host *h, struct group_part *p)
{
        bool writes = p->call->key == KEY_OFFSET_COMMIT || p->call->key == KEY_OFFSET_DELETE ||
                      p->call->key == KEY_DELETE_GROUPS;

        if (h->state == HOST_IDLE) {
                group_part_finish(p, KAFKA_NOT_COORDINATOR);
        } else if (h->state == HOST_LOADING) {
                p->deadline_ms = h->env->now_ms + PARK_MS;
                list_push_back(&h->parked, &p->node);
        } else if (writes && !internal_log_status(h->log).has_min_isr) {
                group_part_finish(p, KAFKA_COORDINATOR_NOT_AVAILABLE);
        } else {
                shard_handle(h->shard, p);
                host_flush(h);
        }
}

static void on_record(const struct record_batch *b, const struct record *r, void *userdata)
{
        struct host *h = userdata;

        if (!h->shard->failed)
                h->malformed += shard_replay(h->shard, b, r) < 0;
}

static void activate(struct host *h)
{
        int64_t us = clock_mono_us() - h->load_started_us;

        if (h->malformed > 0)
                slog_warning("group-records-skipped",
                             "skipped records in __consumer_offsets that no coordinator wrote",
                             SL_INT("partition", h->partition), SL_INT("records", h->malformed));
        if (map_count(h->shard->groups) > 0)
                slog_info("coordinator-loaded", "this broker now coordinates the groups of a partition",
                          SL_INT("partition", h->partition), SL_INT("groups", map_count(h->shard->groups)),
                          SL_INT("us", us));
        group_metrics_observe_load(us);
        shard_activate(h->shard);
        set_state(h, HOST_ACTIVE);
        internal_log_mark_loaded(h->log);
        for (struct group_part *p; (p = first_part(&h->parked));) {
                list_remove(&p->node);
                host_handle(h, p);
        }
}

void host_load(struct host *h)
{
        int r = internal_log_replay(h->log, &h->replay_offset, on_record, h);

        if (r < 0 || h->shard->failed)
                fail(h, strerror(r < 0 ? -r : ENOMEM));
        else if (r == 0)
                activate(h);
}
