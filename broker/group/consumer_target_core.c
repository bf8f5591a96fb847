/* Resolves the subscriptions of a KIP-848 group and computes its target assignment. */
#include "group/assignor.h"
#include "group/regex_view.h"
#include "wire/cursor.h"

struct subscribed_topic {
        const struct catalog_topic *topic;
        struct buf subscribers; /* of int32_t */
        int32_t last_subscriber;
        int32_t *owners;
};

struct plan {
        struct group *group;
        struct consumer_member **members;
        int32_t n_members;
        struct map *topics; /* topic ID -> struct subscribed_topic */
};

static void plan_done(struct plan *p)
{
        map_for_each (struct subscribed_topic, t, p->topics)
                buf_done(&t->subscribers);
        map_free(p->topics);
}

static void subscribe(struct plan *p, int32_t member, const struct catalog_topic *topic)
{
        struct shard *s = p->group->shard;
        struct subscribed_topic *t;

        if (!topic)
                return;
        t = map_get(p->topics, &topic->id, sizeof(topic->id));
        if (!t) {
                t = shard_scratch(s, 1, sizeof(*t));
                if (!t || !shard_put(s, p->topics,
                                     (struct wire_str){(const char *)&topic->id, sizeof(topic->id)}, t))
                        return;
                *t = (struct subscribed_topic){.topic = topic, .last_subscriber = NO_OWNER};
        }
        if (t->last_subscriber != member)
                s->failed |= buf_append(&t->subscribers, &member, sizeof(member)) < 0;
        t->last_subscriber = member;
}

static void subscribe_by_regex(struct plan *p, int32_t member)
{
        const struct consumer_member *m = p->members[member];
        const struct partition_set topics =
                m->view && m->view->catalog_version != 0 ? m->view->topics : m->target;

        for (int32_t i = 0; i < topics.n; i++)
                subscribe(p, member,
                          catalog_find_id(group_env(p->group)->catalog, &topics.items[i].id.topic));
}

/* Static members sort by instance ID, so that the range assignor is stable across their restarts. */
static int compare_members(const void *left, const void *right)
{
        const struct consumer_member *a = *(struct consumer_member *const *)left,
                                     *b = *(struct consumer_member *const *)right;
        int order = wire_str_compare(a->metadata.instance_id, b->metadata.instance_id);

        return order != 0 ? order : wire_str_compare(a->id, b->id);
}

static bool plan_init(struct plan *p, struct group *g)
{
        struct shard *s = g->shard;

        *p = (struct plan){.group = g, .topics = shard_checked(s, map_new())};
        p->members = shard_scratch(s, map_count(g->consumer->members), sizeof(*p->members));
        if (s->failed)
                return false;
        map_for_each (struct consumer_member, m, g->consumer->members)
                p->members[p->n_members++] = m;
        qsort(p->members, (size_t)p->n_members, sizeof(*p->members), compare_members);
        for (int32_t i = 0; i < p->n_members; i++) {
                const struct member_metadata_value *v = &p->members[i]->metadata;

                for (int32_t k = 0; k < v->subscribed_topic_names.n; k++)
                        subscribe(p, i, catalog_find(s->env->catalog, v->subscribed_topic_names.items[k]));
                if (v->subscribed_topic_regex.len > 0)
                        subscribe_by_regex(p, i);
        }
        return !s->failed;
}

/* Stored, and independent of order. Topic IDs are random, which makes a sum of products a good hash. */
static int64_t hash_topics(const struct plan *p)
{
        uint64_t hash = 0;

        map_for_each (struct subscribed_topic, t, p->topics)
                hash += load_be64(t->topic->id.bytes) +
                        (load_be64(t->topic->id.bytes + 8) | 1) * (uint64_t)t->topic->n_partitions;
        return (int64_t)hash;
}

const char *consumer_assignor(const struct consumer *c)
{
        int32_t lead = 0;

        map_for_each (struct consumer_member, m, c->members)
                lead += wire_str_equal(m->metadata.server_assignor, "range") -
                        wire_str_equal(m->metadata.server_assignor, "uniform");
        return lead > 0 ? "range" : "uniform";
}

static void note_previous_owners(struct plan *p)
{
        for (int32_t i = 0; i < p->n_members; i++)
                for (int32_t k = 0; k < p->members[i]->target.n; k++) {
                        const struct partition_id *id = &p->members[i]->target.items[k].id;
                        struct subscribed_topic *t = map_get(p->topics, &id->topic, sizeof(id->topic));

                        if (t && id->partition >= 0 && id->partition < t->topic->n_partitions)
                                t->owners[id->partition] = i;
                }
}

static bool run_assignor(struct plan *p)
{
        struct shard *s = p->group->shard;
        struct assignor_topic *topics = shard_scratch(s, map_count(p->topics), sizeof(*topics));
        int32_t *loads = shard_scratch(s, (size_t)p->n_members, sizeof(*loads));
        size_t n = 0;

        map_for_each (struct subscribed_topic, t, p->topics) {
                t->owners = shard_scratch(s, (size_t)t->topic->n_partitions, sizeof(*t->owners));
                if (s->failed)
                        return false;
                for (int32_t i = 0; i < t->topic->n_partitions; i++)
                        t->owners[i] = NO_OWNER;
                topics[n++] = (struct assignor_topic){t->topic->n_partitions,
                                                      (int32_t)(t->subscribers.len / sizeof(int32_t)),
                                                      (int32_t *)t->subscribers.data, t->owners};
        }
        if (s->failed)
                return false;
        note_previous_owners(p);
        if (strcmp(consumer_assignor(p->group->consumer), "range") == 0)
                assign_range(topics, n);
        else
                assign_uniform(topics, n, loads, p->n_members);
        return true;
}

static void store_targets(struct plan *p)
{
        struct shard *s = p->group->shard;
        struct partition_set *sets = shard_scratch(s, (size_t)p->n_members, sizeof(*sets));

        if (!sets)
                return;
        map_for_each (struct subscribed_topic, t, p->topics)
                for (int32_t i = 0; i < t->topic->n_partitions; i++)
                        sets[t->owners[i]].n++;
        for (int32_t i = 0; i < p->n_members; i++)
                sets[i] = partition_set_new(s, (size_t)sets[i].n);
        if (s->failed)
                return;
        map_for_each (struct subscribed_topic, t, p->topics)
                for (int32_t i = 0; i < t->topic->n_partitions; i++) {
                        struct partition_set *set = &sets[t->owners[i]];

                        set->items[set->n++].id = (struct partition_id){t->topic->id, i};
                }
        for (int32_t i = 0; i < p->n_members; i++) {
                p->members[i]->targeted_here = true;
                partition_set_sort(&sets[i]);
                if (!partition_set_equal(sets[i], p->members[i]->target))
                        consumer_store_target(p->group, p->members[i], sets[i]);
        }
}

void consumer_update_target(struct group *g)
{
        cleanup_with(plan_done) struct plan p = {0};
        struct consumer *c = g->consumer;
        uint64_t version = group_env(g)->catalog->version;

        if ((c->target_epoch == c->epoch && c->catalog_version == version) || !plan_init(&p, g))
                return;
        c->catalog_version = version;
        if (hash_topics(&p) != c->topics_hash) {
                if (c->target_epoch == c->epoch)
                        consumer_raise_epoch(g, "subscribed topics changed", wire_str(""));
                consumer_store(g, RECORD_GROUP_EPOCH, WIRE_NULL_STR,
                               &(struct group_epoch_value){c->epoch, hash_topics(&p)});
        }
        if (c->target_epoch == c->epoch || !run_assignor(&p))
                return;
        store_targets(&p);
        consumer_store(g, RECORD_TARGET_EPOCH, WIRE_NULL_STR, &(struct target_epoch_value){c->epoch});
}

void consumer_subscriptions(struct group *g, struct map *names)
{
        cleanup_with(plan_done) struct plan p = {0};

        if (plan_init(&p, g))
                map_for_each (struct subscribed_topic, t, p.topics)
                        shard_put(g->shard, names, t->topic->name, g);
}
