#include "controller/topics/throttles.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/replica_assignment.h"
#include "base/slog.h"
#include "controller/model/config_core.h"
#include "controller/topics/topic_admin.h"
#include "wire/error.h"

/* Tools set a throttle just before their move, and its lists may reach the controller after a small one. */
#define GRACE_MS      3000
#define PAUSE_MS      2000 /* after a failure */
#define RESOURCES_MAX 1000 /* per removal */

/* --- which throttles belong to a move --- */

static void note(struct throttle_store *s, const char *topic)
{
        s->topics = s->topics ?: map_new();
        if (s->topics && map_put_str(s->topics, topic, s) == 0) /* without memory, the throttle stays */
                s->has_changed = true;
}

static void drop(struct throttle_store *s, const char *topic)
{
        s->has_changed |= s->topics && map_remove_str(s->topics, topic);
}

static bool has_move_throttle(const struct controller *c, const struct ctx_topic *t)
{
        const struct ctx_partition *first = ctx_topic_partition(t, 0);

        if (t->throttle == THROTTLED_ALL)
                return first && throttled_list_may_overflow(t->n_partitions, first->n_slots, c->o.broker_id);
        return t->throttle == THROTTLED_SOME;
}

void throttles_on_move(struct controller *c, struct ctx_topic *t)
{
        struct throttle_store *s = &c->topics->throttles;

        if (has_move_throttle(c, t))
                note(s, t->name);
        if (t->deleting && t->throttle == THROTTLED_NONE)
                return; /* it must not delay the removal, nor claim rates that were set for another move */
        t->moved = s->any_moved = true;
        s->keeps_rates = false;
        s->remove_ms = loop_now_ms(c->loop) + GRACE_MS;
}

static bool sets_throttle(const struct incremental_alter_configs_request_resource *in)
{
        static const char part[] = ".replication.throttled.";

        for (int32_t i = 0; i < in->configs.n; i++) {
                const struct wire_str name = in->configs.items[i].name;

                if (in->configs.items[i].config_operation != CONFIG_DELETE && name.len > 0 &&
                    memmem(name.data, (size_t)name.len, part, strlen(part)))
                        return true;
        }
        return false;
}

void throttles_on_change(struct controller *c, const struct incremental_alter_configs_request_resource *in)
{
        struct throttle_store *s = &c->topics->throttles;
        char name[TOPIC_NAME_FOLDED_SIZE];
        struct ctx_topic *t;

        if (!sets_throttle(in))
                return;
        s->remove_ms = loop_now_ms(c->loop) + GRACE_MS;
        if (in->resource_type != CONFIG_SCOPE_TOPIC) {
                s->keeps_rates |=
                        list_empty(&c->moving); /* during a move, it only changes that move's rate */
                return;
        }
        (void)snprintf(name, sizeof(name), "%.*s", (int)in->resource_name.len, in->resource_name.data);
        t = ctx_topic(&c->ctx, name);
        for (int32_t i = 0; t && i < t->n_partitions; i++)
                if (t->partitions[i] && list_linked(&t->partitions[i]->moving))
                        return;
        if (t)
                t->moved = false;
        drop(s, name);
}

/* A throttle may also be set during the move. */
static void note_moved(struct controller *c, struct throttle_store *s, bool is_over)
{
        map_for_each (struct ctx_topic, t, c->ctx.topics) {
                if (t->moved && has_move_throttle(c, t))
                        note(s, t->name);
                t->moved &= !is_over;
        }
        s->any_moved = !is_over;
}

/* --- the znode --- */

static void on_read(struct controller *c, const struct zk_result *res, void *arg)
{
        struct throttle_store *s = &c->topics->throttles;
        json_auto_t *doc = res->r == 0 && res->data ? json_loadb(res->data, res->data_len, 0, NULL) : NULL;
        const json_t *topics = json_object_get(doc, "topics");
        bool had_changed = s->has_changed;

        (void)arg;
        s->is_busy = false;
        s->is_loaded = !ctl_outcome_unknown(res->r);
        s->exists = res->r != -ENOENT;
        /* A znode that cannot be read proves no throttle to be a move's, so they all stay. */
        for (size_t i = 0; i < json_array_size(topics); i++)
                if (json_is_string(json_array_get(topics, i)))
                        note(s, json_string_value(json_array_get(topics, i)));
        s->has_changed = had_changed;
        s->remove_ms = loop_now_ms(c->loop) + GRACE_MS;
}

static void on_written(struct controller *c, const struct zk_result *res, void *arg)
{
        struct throttle_store *s = &c->topics->throttles;

        (void)arg;
        s->is_busy = false;
        s->exists = res->r != -ENOENT;
        if (res->r == 0)
                return;
        s->has_changed = true;
        s->retry_ms = loop_now_ms(c->loop) + PAUSE_MS;
        if (ctl_multi_failed_at(res) == 0)
                ctl_resign_soon(c,
                                "a write of the throttled topics was fenced: another controller was elected");
}

/* If the names do not fit in a znode, only this controller knows them. */
static void save(struct controller *c, struct throttle_store *s)
{
        json_auto_t *names = json_array(), *doc = NULL;
        cleanup_with(freep) char *text = NULL;
        struct zk_op ops[] = {
                ctl_epoch_check(c),
                {.type = s->exists ? ZK_OP_SET : ZK_OP_CREATE, .path = ZNODE_THROTTLES, .version = -1}};
        const void *name;
        size_t len;

        for (size_t at = 0; s->topics && map_next(s->topics, &at, &name, &len, NULL);)
                (void)json_array_append_new(names, json_stringn(name, len));
        doc = json_pack("{s:i, s:O}", "version", 1, "topics", names);
        ops[1].data = text = json_dumps(doc, JSON_COMPACT);
        s->is_busy = text && ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_written, NULL, NULL) == 0;
        s->has_changed = !s->is_busy;
        if (!s->is_busy)
                s->retry_ms = loop_now_ms(c->loop) + PAUSE_MS;
}

/* --- the removal --- */

struct removal {
        struct controller *c;
        int32_t epoch;
        struct incremental_alter_configs_request req;
        struct incremental_alter_configs_request_config keys[2];
        struct incremental_alter_configs_request_resource resources[RESOURCES_MAX];
        char names[RESOURCES_MAX][TOPIC_NAME_FOLDED_SIZE];
};

static void add_resource(struct removal *x, enum config_scope scope, const char *name, size_t len)
{
        int32_t at = x->req.resources.n;

        if (at == RESOURCES_MAX)
                return;
        (void)snprintf(x->names[at], sizeof(x->names[at]), "%.*s", (int)len, name);
        x->resources[x->req.resources.n++] = (struct incremental_alter_configs_request_resource){
                (int8_t)scope, wire_str(x->names[at]), {x->keys, 2}};
}

static void on_removed(const struct incremental_alter_configs_response *res, void *userdata)
{
        cleanup_with(freep) struct removal *x = userdata;
        struct controller *c = x->c;
        struct throttle_store *s = &c->topics->throttles;
        bool of_topics = x->resources[0].resource_type == CONFIG_SCOPE_TOPIC;

        if (!ctl_is_active(c) || c->epoch != x->epoch)
                return;
        s->is_busy = false;
        for (int32_t i = 0; i < x->req.resources.n; i++) {
                int16_t error =
                        i < res->responses.n ? res->responses.items[i].error_code : KAFKA_REQUEST_TIMED_OUT;

                /* Any other error is a damaged znode, which is reported elsewhere, and which no retry mends.
                 */
                if (error == KAFKA_REQUEST_TIMED_OUT || error == KAFKA_NOT_CONTROLLER) {
                        s->remove_ms = loop_now_ms(c->loop) + PAUSE_MS;
                        return;
                }
        }
        if (s->any_moved) /* a new move has claimed what is left */
                return;
        s->keeps_rates |= !of_topics;
        for (int32_t i = 0; of_topics && i < x->req.resources.n; i++)
                drop(s, x->names[i]);
        if (of_topics)
                slog_notice("throttle-removed",
                            "removed the replication throttle of reassignments that have ended",
                            SL_INT("topics", x->req.resources.n));
}

static bool are_rates_needed(const struct controller *c, const struct throttle_store *s)
{
        map_for_each (struct ctx_topic, t, c->ctx.topics) {
                bool is_ending = has_move_throttle(c, t) && map_get_str(s->topics, t->name);

                if (!t->deleting && !is_ending && (t->throttle != THROTTLED_NONE || t->settings_unknown))
                        return true;
        }
        return false;
}

static struct removal *removal_new(struct controller *c, const char *leader_key, const char *follower_key)
{
        struct removal *x = calloc(1, sizeof(*x));

        if (!x)
                return NULL;
        x->c = c;
        x->epoch = c->epoch;
        x->req.resources.items = x->resources;
        x->keys[0] = (struct incremental_alter_configs_request_config){wire_str(leader_key), CONFIG_DELETE,
                                                                       WIRE_NULL_STR};
        x->keys[1] = (struct incremental_alter_configs_request_config){wire_str(follower_key), CONFIG_DELETE,
                                                                       WIRE_NULL_STR};
        return x;
}

/* Takes @x, which may be NULL. Returns whether it has anything to remove. */
static bool removal_submit(struct removal *x)
{
        if (!x || x->req.resources.n == 0) {
                free(x);
                return false;
        }
        x->c->topics->throttles.is_busy = true;
        controller_alter_configs(x->c, &x->req, false, on_removed, x);
        return true;
}

/* The znodes also name the brokers that are offline and have no replicas. */
static void on_brokers(struct controller *c, const struct zk_result *res, void *arg)
{
        struct throttle_store *s = &c->topics->throttles;
        struct removal *x;

        (void)arg;
        s->is_busy = false;
        if (ctl_outcome_unknown(res->r) || loop_now_ms(c->loop) < s->remove_ms)
                return; /* in the second case, a new move is being prepared */
        x = removal_new(c, "leader.replication.throttled.rate", "follower.replication.throttled.rate");
        for (size_t i = 0; x && res->r == 0 && i < res->n_children; i++)
                if (strcmp(res->children[i], ZNODE_DEFAULT_ENTITY) != 0)
                        add_resource(x, CONFIG_SCOPE_BROKER, res->children[i], strlen(res->children[i]));
        if (x && !removal_submit(x))
                s->keeps_rates = true;
}

static void remove_lists(struct controller *c, struct throttle_store *s)
{
        struct removal *x = removal_new(c, THROTTLED_LEADERS_KEY, THROTTLED_FOLLOWERS_KEY);
        char topic[TOPIC_NAME_FOLDED_SIZE];
        const void *name;
        size_t len;

        for (size_t at = 0; x && map_next(s->topics, &at, &name, &len, NULL);) {
                const struct ctx_topic *t;

                (void)snprintf(topic, sizeof(topic), "%.*s", (int)len, (const char *)name);
                t = ctx_topic(&c->ctx, topic);
                if (t && !t->deleting && has_move_throttle(c, t))
                        add_resource(x, CONFIG_SCOPE_TOPIC, name, len);
                else
                        s->has_changed |= map_remove(s->topics, name, len) != NULL;
        }
        (void)removal_submit(x);
}

/* The rates first: while a list remains, a tool or a successor can tell that the removal is incomplete. */
static void remove_next(struct controller *c, struct throttle_store *s)
{
        if (s->keeps_rates || are_rates_needed(c, s))
                remove_lists(c, s);
        else
                s->is_busy = ctl_zk_children(c, ZNODE_CONFIG_BROKERS, N_CTL_WATCHES, on_brokers, NULL) == 0;
}

void throttles_tick(struct controller *c)
{
        struct throttle_store *s = &c->topics->throttles;
        int64_t now_ms = loop_now_ms(c->loop);

        if (!ctl_is_active(c) || s->is_busy || !ctl_lease(c))
                return;
        if (!list_empty(&c->moving))
                s->remove_ms = now_ms + GRACE_MS;
        if (s->any_moved)
                note_moved(c, s, now_ms >= s->remove_ms);
        if (!s->is_loaded)
                s->is_busy = ctl_zk_get(c, ZNODE_THROTTLES, on_read, NULL, NULL) == 0;
        else if (s->has_changed && now_ms >= s->retry_ms)
                save(c, s);
        else if (s->topics && map_count(s->topics) > 0 && now_ms >= s->remove_ms)
                remove_next(c, s);
}

void throttles_forget(struct controller *c)
{
        (void)map_free(c->topics->throttles.topics);
        c->topics->throttles = (struct throttle_store){0};
}
