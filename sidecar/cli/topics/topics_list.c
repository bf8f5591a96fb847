#include "cli/topics/topics_list.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/properties.h"
#include "base/replica_assignment.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/kafka/config_change.h"
#include "cli/kafka/moving.h"
#include "cli/topics/topic_extents.h"
#include "wire/error.h"

#define MOVING_WAIT_MS INT64_C(5000)

struct listing {
        const struct topics_list_options *o;
        const struct metadata_response *m;
        const struct topic_extents *extents;
        struct reassign_moving *moving;
        size_t n_moving;
        int64_t *min_isrs; /* of each topic in `m`, with under_min_isr */
};

/* The replicas without those that a reassignment is adding. */
static int32_t factor_of(const struct listing *l, const struct metadata_response_topic *t,
                         const struct metadata_response_partition *p)
{
        const struct reassign_moving *moving;
        char name[TOPIC_NAME_FOLDED_SIZE];

        (void)snprintf(name, sizeof(name), "%.*s", (int)t->name.len, t->name.data);
        moving = reassign_moving_find(l->moving, l->n_moving, name, p->partition_index);
        return moving ? (int32_t)(moving->n_replicas - moving->n_adding) : p->replica_nodes.n;
}

static bool is_all_in_sync(const struct metadata_response *m)
{
        for (const struct metadata_response_topic *t = m->topics.items;
             t && t < m->topics.items + m->topics.n; t++)
                for (int32_t i = 0; i < t->partitions.n; i++)
                        if (t->partitions.items[i].isr_nodes.n < t->partitions.items[i].replica_nodes.n)
                                return false;
        return true;
}

/* This list is needed most when the controller is not. Without its response every replica counts. */
static void ask_moving(struct cluster *c, struct listing *l)
{
        int64_t timeout_ms = c->kafka.timeout_ms;

        if (is_all_in_sync(l->m) || !cluster_is_live(l->m, l->m->controller_id))
                return;
        c->kafka.timeout_ms = MIN(timeout_ms, MOVING_WAIT_MS);
        if (cluster_moving(c, &l->moving, &l->n_moving) < 0)
                l->n_moving = 0;
        c->kafka.timeout_ms = timeout_ms;
}

/* An empty list must mean that all is well, so a minimum that cannot be read is an error. */
static int ask_min_isrs(struct cluster *c, struct listing *l)
{
        const size_t n = (size_t)l->m->topics.n;
        const char **names = arena_alloc(&c->arena, n + 1, sizeof(*names));
        struct wire_str *values = arena_alloc(&c->arena, n + 1, sizeof(*values));
        int r;

        l->min_isrs = arena_alloc(&c->arena, n + 1, sizeof(*l->min_isrs));
        if (!names || !values || !l->min_isrs)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const struct wire_str name = l->m->topics.items[i].name;

                names[i] = arena_strndup(&c->arena, name.data, (size_t)name.len);
                if (!names[i])
                        return -ENOMEM;
        }
        r = config_topics_get(c, names, n, "min.insync.replicas", values);
        for (size_t i = 0; r == 0 && i < n; i++) {
                char text[24];

                (void)snprintf(text, sizeof(text), "%.*s", (int)MAX(values[i].len, 0), values[i].data ?: "");
                if (properties_int64(text, 1, INT32_MAX, &l->min_isrs[i]) < 0) {
                        (void)snprintf(
                                c->error, sizeof(c->error),
                                "cannot read min.insync.replicas of topic %s, which needs DescribeConfigs",
                                names[i]);
                        r = -EPERM;
                }
        }
        return r;
}

static bool has_filter(const struct topics_list_options *o)
{
        return o->under_replicated || o->under_min_isr || o->unavailable;
}

static bool is_wanted(const struct listing *l, const struct metadata_response_topic *t,
                      const struct metadata_response_partition *p)
{
        const struct topics_list_options *o = l->o;
        bool under = p->isr_nodes.n < factor_of(l, t, p);
        bool unavailable = p->leader_id < 0 || !cluster_is_live(l->m, p->leader_id);
        /* A rising replication factor raises the minimum only when its replicas have been added. */
        bool is_growing = !under && factor_of(l, t, p) < p->replica_nodes.n;

        if (!has_filter(o))
                return true;
        return (o->under_replicated && under) || (o->unavailable && unavailable) ||
               (o->under_min_isr &&
                (unavailable || (!is_growing && p->isr_nodes.n < l->min_isrs[t - l->m->topics.items])));
}

static void print_ids(const char *label, const int32_t *ids, int32_t n)
{
        printf("\t%s: ", label);
        for (int32_t i = 0; i < n; i++)
                printf("%s%d", i ? "," : "", ids[i]);
}

static void print_offset(const char *label, int64_t offset)
{
        if (offset < 0)
                printf("\t%s: -", label);
        else
                printf("\t%s: %" PRId64, label, offset);
}

static void print_extent(struct extent e)
{
        char size[32] = "-";

        if (e.size_bytes >= 0)
                format_bytes(e.size_bytes, size);
        print_offset("start", e.start_offset);
        print_offset("end", e.end_offset);
        printf("\tsize: %s", size);
}

static void print_partition(const struct topic_extents *extents, const struct metadata_response_topic *t,
                            const struct metadata_response_partition *p)
{
        printf("topic: %.*s\tpartition: %d\tleader: ", (int)t->name.len, t->name.data, p->partition_index);
        if (p->leader_id < 0)
                printf("none");
        else
                printf("%d", p->leader_id);
        print_ids("replicas", p->replica_nodes.items, p->replica_nodes.n);
        print_ids("isr", p->isr_nodes.items, p->isr_nodes.n);
        if (extents->starts)
                print_extent(topic_extents_get(extents, t->name, p));
        putchar('\n');
}

static json_t *partition_json(const struct topic_extents *extents, struct wire_str topic,
                              const struct metadata_response_partition *p)
{
        json_t *o = json_pack("{s:i, s:i, s:i}", "partition", (int)p->partition_index, "leader",
                              (int)p->leader_id, "leader_epoch", (int)p->leader_epoch);

        (void)json_object_set_new(o, "replicas", json_of_ids(p->replica_nodes.items, p->replica_nodes.n));
        (void)json_object_set_new(o, "isr", json_of_ids(p->isr_nodes.items, p->isr_nodes.n));
        if (extents->starts) {
                const struct extent e = topic_extents_get(extents, topic, p);

                (void)json_object_set_new(o, "start_offset", json_out_count(e.start_offset));
                (void)json_object_set_new(o, "end_offset", json_out_count(e.end_offset));
                (void)json_object_set_new(o, "size_bytes", json_out_count(e.size_bytes));
        }
        return o;
}

/* Its partitions are not known to whoever answered. */
static bool is_failed(const struct metadata_response_topic *t)
{
        return t->error_code != KAFKA_NONE && t->error_code != KAFKA_LEADER_NOT_AVAILABLE;
}

static json_t *topic_json(const struct listing *l, const struct metadata_response_topic *t)
{
        json_t *list = json_array(), *topic;
        char id[UUID_TEXT_SIZE];

        uuid_format(&t->topic_id, id);
        for (int32_t i = 0; i < t->partitions.n; i++)
                if (is_wanted(l, t, &t->partitions.items[i]))
                        (void)json_array_append_new(
                                list, partition_json(l->extents, t->name, &t->partitions.items[i]));
        topic = json_pack("{s:o, s:s}", "topic", json_out_str(t->name), "id", id);
        if (is_failed(t))
                (void)json_object_set_new(topic, "error", json_string(kafka_error_name(t->error_code)));
        (void)json_object_set_new(topic, "partitions", list);
        return topic;
}

static void print_json(const struct listing *l)
{
        json_t *list = json_array();

        for (int32_t i = 0; i < l->m->topics.n; i++)
                (void)json_array_append_new(list, topic_json(l, &l->m->topics.items[i]));
        json_out_print(json_pack("{s:o}", "topics", list));
}

static void print_topic(const struct listing *l, const struct metadata_response_topic *t)
{
        bool is_shown = !has_filter(l->o);
        char id[UUID_TEXT_SIZE];

        for (int32_t i = 0; i < t->partitions.n && !is_shown; i++)
                is_shown = is_wanted(l, t, &t->partitions.items[i]);
        uuid_format(&t->topic_id, id);
        if (l->o->heading && is_shown)
                printf("topic: %.*s\tid: %s\tpartitions: %d\treplication factor: %d\n", (int)t->name.len,
                       t->name.data, id, t->partitions.n,
                       t->partitions.n > 0 ? factor_of(l, t, &t->partitions.items[0]) : 0);
        for (int32_t i = 0; i < t->partitions.n; i++)
                if (is_wanted(l, t, &t->partitions.items[i]))
                        print_partition(l->extents, t, &t->partitions.items[i]);
}

static void print_failed(const struct metadata_response_topic *t)
{
        (void)fprintf(stderr, "stepdown topics: topic %.*s cannot be described: %s\n", (int)t->name.len,
                      t->name.data, kafka_error_name(t->error_code));
}

int topics_list(struct cluster *c, const struct topics_list_options *o)
{
        cleanup_with(topic_extents_done) struct topic_extents extents = {0};
        struct listing l = {.o = o, .extents = &extents};
        struct metadata_response *m;
        int status = CLI_OK, r;

        r = cluster_metadata(c, o->topic, &m);
        if (r < 0)
                return cluster_fail(c, r);
        if (o->topic && !cluster_topic(m, o->topic))
                return cli_fail(CLI_FAILED, "topics", "topic %s doesn't exist!", o->topic);
        r = o->heading && !c->zk ? topic_extents_ask(c, m, &extents) : 0;
        l.m = m;
        if (r == 0 && o->under_min_isr)
                r = ask_min_isrs(c, &l);
        if (r < 0)
                return cluster_fail(c, r);
        if (o->under_replicated || o->under_min_isr || (o->heading && !o->json))
                ask_moving(c, &l);
        if (o->json)
                print_json(&l);
        else if (m->topics.n == 0)
                puts("no topics exist!");
        for (int32_t i = 0; i < m->topics.n; i++) {
                const struct metadata_response_topic *t = &m->topics.items[i];

                if (is_failed(t)) {
                        print_failed(t);
                        status = CLI_FAILED;
                } else if (!o->json) {
                        print_topic(&l, t);
                }
        }
        return status;
}
