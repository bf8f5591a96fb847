#include "group/regex_view.h"

#include <assert.h>
#include <errno.h>

#include "group/regex.h"

#define SLICE_COST 150000 /* some milliseconds; about 5,000 names for a short pattern */

/* The principal, a NUL and the pattern, in the scratch arena. */
static struct wire_str key_of(struct shard *s, struct wire_str principal, struct wire_str pattern)
{
        int32_t len = principal.len + 1 + pattern.len;
        char *key = shard_scratch(s, (size_t)len, 1);

        if (!key)
                return WIRE_NULL_STR;
        if (principal.len > 0)
                memcpy(key, principal.data, (size_t)principal.len);
        memcpy(key + principal.len + 1, pattern.data, (size_t)pattern.len);
        return (struct wire_str){key, len};
}

static struct regex_view *view_acquire(struct group *g, struct wire_str key, int32_t pattern_len)
{
        struct regex_view *v = find_named(g->consumer->views, key);

        if (!v) {
                v = shard_checked(g->shard, calloc(1, sizeof(*v) + (size_t)key.len));
                if (!v || !shard_put(g->shard, g->consumer->views, key, v)) {
                        free(v);
                        return NULL;
                }
                v->key = (struct wire_str){memcpy(v + 1, key.data, (size_t)key.len), key.len};
                v->pattern = (struct wire_str){v->key.data + key.len - pattern_len, pattern_len};
        }
        v->n_members++;
        return v;
}

/* For each character, the matcher compares all of its states with each other. */
static int64_t cost_of(struct wire_str pattern, struct wire_str name)
{
        const int64_t states = 1 + pattern.len / 64;

        return name.len * states * states;
}

/* A name for which the pattern is too expensive does not match. */
static void match_slice(struct group *g, struct regex_view *v)
{
        const struct catalog *catalog = group_env(g)->catalog;
        const struct catalog_topic *t = catalog_after(catalog, v->serial);
        cleanup_with(regex_freep) struct regex *re = NULL;
        int r = t ? regex_new(v->pattern, &re) : 0;

        for (int64_t cost = 0; re && t && cost < SLICE_COST; t = catalog_after(catalog, v->serial)) {
                r = regex_matches(re, t->name) > 0 ? buf_append(&v->matched, &t->id, sizeof(t->id)) : 0;
                if (r < 0)
                        break;
                cost += cost_of(v->pattern, t->name);
                v->serial = t->serial;
        }
        g->shard->failed |= r == -ENOMEM;
        v->is_behind = t && r != -EINVAL;
        if (v->is_behind)
                group_wake_by(g, group_env(g)->now_ms + 1);
}

void regex_views_continue(struct group *g)
{
        map_for_each (struct regex_view, v, g->consumer->views)
                if (v->is_behind)
                        match_slice(g, v);
}

/* Returns whether the topics differ from those of an earlier evaluation. */
static bool evaluate(struct group *g, struct regex_view *v, const struct topic_rights *rights)
{
        struct shard *s = g->shard;
        struct uuid *ids = (struct uuid *)v->matched.data;
        const size_t n = v->matched.len / sizeof(*ids);
        struct partition_set topics = partition_set_new(s, n);
        size_t n_existing = 0;
        bool changed;

        if (s->failed)
                return false;
        for (size_t i = 0; i < n; i++) {
                const struct catalog_topic *t = catalog_find_id(s->env->catalog, &ids[i]);

                if (!t)
                        continue;
                ids[n_existing++] = t->id;
                if (!rights->may_describe || rights->may_describe(t->name, rights->userdata))
                        topics.items[topics.n++].id = (struct partition_id){t->id, 0};
        }
        v->matched.len = n_existing * sizeof(*ids);
        partition_set_sort(&topics);
        changed = v->catalog_version != 0 && !partition_set_equal(topics, v->topics);
        partition_set_keep(g->shard, &v->topics, topics);
        v->catalog_version = s->env->catalog->version;
        v->rights_version = rights->version;
        g->consumer->catalog_version = 0; /* a first evaluation may find topics that no member has yet */
        return changed;
}

static bool subscribes_by_name(const struct consumer_member *m, const struct catalog_topic *t)
{
        for (int32_t i = 0; t && i < m->metadata.subscribed_topic_names.n; i++)
                if (wire_str_same(m->metadata.subscribed_topic_names.items[i], t->name))
                        return true;
        return false;
}

/* The previous coordinator may have assigned a topic that the member has no right to now. */
static bool target_exceeds_view(const struct group *g, const struct consumer_member *m)
{
        for (int32_t i = 0; i < m->target.n; i++) {
                const struct partition_id id = {m->target.items[i].id.topic, 0};

                if (!partition_set_find(m->view->topics, &id) &&
                    !subscribes_by_name(m, catalog_find_id(group_env(g)->catalog, &id.topic)))
                        return true;
        }
        return false;
}

void regex_view_release(struct group *g, struct consumer_member *m)
{
        struct regex_view *v = TAKE_PTR(m->view);

        assert(!v || v->n_members > 0);
        if (!v || --v->n_members > 0)
                return;
        partition_set_keep(g->shard, &v->topics, (struct partition_set){0});
        buf_done(&v->matched);
        remove_named(g->consumer->views, v->key, v);
        free(v);
}

bool regex_view_refresh(struct group *g, struct consumer_member *m, const struct topic_rights *rights)
{
        struct wire_str pattern = m->metadata.subscribed_topic_regex;
        struct wire_str key = pattern.len > 0 ? key_of(g->shard, rights->principal, pattern) : WIRE_NULL_STR;
        bool is_new = !m->view || !wire_str_same(m->view->key, key), outdated = false;

        if (is_new) {
                regex_view_release(g, m);
                m->view = key.len > 0 ? view_acquire(g, key, pattern.len) : NULL;
        }
        if (!m->view)
                return false;
        m->awaits_view |= is_new;
        if (!m->view->is_behind && m->view->catalog_version != group_env(g)->catalog->version)
                match_slice(g, m->view);
        /* A partial result would take partitions away only to return them. */
        if (m->view->is_behind)
                return false;
        if (m->view->catalog_version != group_env(g)->catalog->version ||
            m->view->rights_version != rights->version)
                outdated = evaluate(g, m->view, rights);
        is_new = m->awaits_view;
        m->awaits_view = false;
        return outdated || (is_new && (m->targeted_here || target_exceeds_view(g, m)));
}
