/* The life of a shard, and the dispatch of its events. */
#include "group/classic.h"
#include "group/consumer.h"
#include "group/migration.h"
#include "group/offsets.h"
#include "group/pending.h"
#include "group/requests.h"
#include "group/silence.h"

static const struct {
        int16_t (*handle)(struct shard *s, struct group *g, struct group_part *p);
        bool allows_empty_id; /* old clients commit offsets under the group "" */
        bool moves_members;
} handlers[] = {
        [KEY_OFFSET_COMMIT] = {handle_commit, true},
        [KEY_OFFSET_FETCH] = {handle_fetch, true},
        [KEY_JOIN_GROUP] = {handle_join, false, true},
        [KEY_HEARTBEAT] = {handle_heartbeat, false, true},
        [KEY_LEAVE_GROUP] = {handle_leave, false, true},
        [KEY_SYNC_GROUP] = {handle_sync, false},
        [KEY_DESCRIBE_GROUPS] = {handle_describe, true},
        [KEY_DELETE_GROUPS] = {handle_delete, true},
        [KEY_OFFSET_DELETE] = {handle_offset_delete, false},
        [KEY_CONSUMER_GROUP_HEARTBEAT] = {handle_consumer_heartbeat, false, true},
        [KEY_CONSUMER_GROUP_DESCRIBE] = {handle_consumer_describe, false},
};

struct shard *shard_new(struct group_env *env)
{
        struct shard *s = calloc(1, sizeof(*s));
        struct list none = LIST_INIT(none);

        if (!s)
                return NULL;
        *s = (struct shard){.env = env, .groups = map_new(), .transactions = map_new()};
        list_init(&s->replies);
        return s->groups && s->transactions ? s : shard_free(s, &none);
}

struct shard *shard_free(struct shard *s, struct list *unanswered)
{
        if (!s)
                return NULL;
        pending_free(s);
        map_for_each (struct group, g, s->groups) {
                classic_free(g);
                consumer_free(g);
                offsets_free(g);
                silence_free(g);
                group_free_if_unused(g);
        }
        list_splice_back(unanswered, &s->replies);
        shard_clear_records(s);
        map_free(s->groups);
        free(s);
        return NULL;
}

void shard_activate(struct shard *s)
{
        map_for_each (struct group, g, s->groups) {
                if (g->consumer)
                        consumer_activate(g);
                silence_activate(g);
                migration_resume(g);
        }
}

void shard_handle(struct shard *s, struct group_part *p)
{
        struct group *g = find_named(s->groups, p->group_id);
        int16_t error = KAFKA_INVALID_GROUP_ID;

        /* A group that Apache Kafka stored under a longer ID keeps working. */
        if (p->group_id.len == 0 ? handlers[p->call->key].allows_empty_id
                                 : g || p->group_id.len <= GROUP_NAME_MAX_BYTES)
                error = handlers[p->call->key].handle(s, g, p);
        if (error != REPLY_DEFERRED)
                shard_reply(s, p, error);
        g = find_named(s->groups, p->group_id);
        if (g && handlers[p->call->key].moves_members)
                migration_try_downgrade(g);
        group_free_if_unused(g);
}

struct shard *shard_run_timer(struct group_env *env)
{
        struct wheel_timer *t = timer_wheel_take_due(&env->timers, env->now_ms);
        struct group *g;
        struct shard *s;

        if (!t)
                return NULL;
        g = container_of(t, struct group, timer);
        if (g->classic)
                classic_on_timer(g);
        if (g->consumer)
                consumer_on_timer(g);
        migration_try_downgrade(g);
        silence_on_timer(g);
        s = g->shard;
        group_free_if_unused(g);
        return s;
}
