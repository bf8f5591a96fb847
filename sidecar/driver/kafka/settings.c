/* In ZooKeeper mode, a broker reads ZooKeeper once for each topic of a DescribeConfigs request, on one
 * request thread. So the topics are requested in batches, and the driver remembers what it has read.
 *
 * A verdict reads every setting again, the oldest first. If that takes more than REREAD_MS, it accepts the
 * remaining readings of the last minute: otherwise no retry of an eviction could finish in time. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/map.h"
#include "base/parse.h"
#include "driver/kafka/kafka.h"
#include "wire/describe_configs.h"
#include "wire/error.h"

#define BATCH_TOPICS 100
#define REREAD_MS    2000
#define VERDICT_MS   60000
#define REMEMBER_MS  600000
#define MIN_ISR      "min.insync.replicas"
#define UNCLEAN      "unclean.leader.election.enable"
#define PLACEMENT    "confluent.placement.constraints"

/* Of a topic, or of a broker's defaults. */
struct reading {
        int64_t read_ms; /* 0: never */
        struct uuid topic_id;
        int32_t min_isr;
        bool inherits, uncapped, elects_cleanly;
        struct placement placement;
};

struct wanted {
        struct kafka_topic *topic;
        struct reading *reading;
};

/* --- what the driver remembers --- */

struct map *kafka_readings_free(struct map *readings)
{
        map_for_each (struct reading, r, readings)
                free(r);
        return map_free(readings);
}

static bool is_younger(const struct reading *r, int64_t age_ms)
{
        return r->read_ms != 0 && clock_mono_ms() - r->read_ms < age_ms;
}

static void forget_old_readings(struct kafka *k)
{
        size_t cursor = 0, len;
        const void *key;
        void *r;

        while (k->readings && map_next(k->readings, &cursor, &key, &len, &r))
                if (!is_younger(r, REMEMBER_MS))
                        free(map_remove(k->readings, key, len));
}

/* Adds an empty one if there is none. NULL if out of memory. */
static struct reading *reading_of(struct kafka *k, const char *name)
{
        struct reading *r;

        k->readings = k->readings ?: map_new();
        r = k->readings ? map_get_str(k->readings, name) : NULL;
        if (r || !k->readings)
                return r;
        r = calloc(1, sizeof(*r));
        if (r && map_put_str(k->readings, name, r) == 0)
                return r;
        free(r);
        return NULL;
}

/* No topic's name has a space. */
static struct reading *reading_of_broker(struct kafka *k, const char *what, const struct kafka_node *n)
{
        char name[32];

        (void)snprintf(name, sizeof(name), "%s %" PRId32, what, n->id);
        return reading_of(k, name);
}

static bool is_for_verdict(const struct kafka *k)
{
        return k->round->step.view_age == VIEW_FRESH;
}

/* --- requests --- */

static int32_t sum_counts(const json_t *constraints)
{
        int32_t sum = 0;

        for (size_t i = 0; i < json_array_size(constraints); i++) {
                json_int_t count =
                        json_integer_value(json_object_get(json_array_get(constraints, i), "count"));

                sum += count > 0 && count <= ZNODE_MAX_REPLICAS ? (int32_t)count : 0;
        }
        return sum;
}

static struct placement parse_placement(struct wire_str text)
{
        cleanup_with(json_decrefp) json_t *o = json_loadb(text.data, (size_t)text.len, 0, NULL);
        const struct placement p = {sum_counts(json_object_get(o, "replicas")),
                                    sum_counts(json_object_get(o, "observers"))};

        return p.replicas > 0 ? p : (struct placement){0};
}

/* If the broker does not know the topic, the reading is empty. */
static int parse_result(struct kafka *k, const struct describe_configs_response_result *result,
                        const struct wanted *w)
{
        struct reading r = {.read_ms = clock_mono_ms(), .topic_id = w->topic->id};
        char text[16] = "";

        *w->reading = (struct reading){0};
        if (result->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
                return 0;
        if (result->error_code != KAFKA_NONE)
                return kafka_error(k, result->error_code, "DescribeConfigs", "DescribeConfigs",
                                   w->topic->name);
        for (int32_t i = 0; i < result->configs.n; i++) {
                const struct describe_configs_response_config *c = &result->configs.items[i];

                if (wire_str_equal(c->name, MIN_ISR) && c->value.len > 0) {
                        (void)snprintf(text, sizeof(text), "%.*s", c->value.len, c->value.data);
                        r.inherits = c->config_source != SOURCE_TOPIC;
                } else if (wire_str_equal(c->name, UNCLEAN)) {
                        r.elects_cleanly = wire_str_equal(c->value, "false");
                } else if (wire_str_equal(c->name, PLACEMENT) && c->value.len > 0) {
                        r.placement = parse_placement(c->value);
                }
        }
        if (parse_int32(text, 1, INT32_MAX, &r.min_isr) < 0)
                return kafka_fail(k, -EBADMSG, "Kafka reports no " MIN_ISR " for topic %s", w->topic->name);
        *w->reading = r;
        return 0;
}

static int read_batch(struct kafka *k, const struct kafka_node *at, const struct wanted *batch, int32_t n)
{
        KAFKA_SCRATCH(k);
        struct describe_configs_request_resource resources[BATCH_TOPICS];
        struct wire_str keys[] = {wire_str(MIN_ISR), wire_str(UNCLEAN), wire_str(PLACEMENT)};
        struct describe_configs_response res;
        int r;

        for (int32_t i = 0; i < n; i++)
                resources[i] = (struct describe_configs_request_resource){
                        CONFIG_ENTITY_TOPIC, wire_str(batch[i].topic->name), {keys, ARRAY_SIZE(keys)}};
        r = kafka_ask_blocking(k, KAFKA_STORE, at, KEY_DESCRIBE_CONFIGS,
                               &(struct describe_configs_request){.resources = {resources, n}}, &res);
        /* The results need not be in the order of the request. */
        for (int32_t i = 0; r == 0 && i < n; i++) {
                int32_t found = 0;

                while (found < res.results.n &&
                       !wire_str_equal(res.results.items[found].resource_name, batch[i].topic->name))
                        found++;
                if (found >= res.results.n)
                        return kafka_fail(k, -EBADMSG, "the DescribeConfigs response lacks topics");
                r = parse_result(k, &res.results.items[found], &batch[i]);
        }
        return r;
}

static int compare_ages(const void *a, const void *b)
{
        const struct wanted *x = a, *y = b;

        if (x->reading->read_ms != y->reading->read_ms)
                return x->reading->read_ms < y->reading->read_ms ? -1 : 1;
        return (x->topic > y->topic) - (x->topic < y->topic);
}

typedef bool (*wanted_fn)(const struct kafka *k, const struct kafka_partition *p, int32_t broker);

/* Lists the topics with a wanted partition, the oldest reading first. Returns their number. */
static int32_t list_wanted(struct kafka *k, wanted_fn is_wanted, int32_t broker, struct wanted **ret)
{
        const struct kafka_view *v = &k->round->view;
        struct wanted *list = arena_alloc(&k->arena, (size_t)v->n_topics, sizeof(*list));
        int32_t n = 0;

        if (!list)
                return -ENOMEM;
        forget_old_readings(k);
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if ((n > 0 && list[n - 1].topic == p->topic) || !is_wanted(k, p, broker))
                        continue;
                list[n] = (struct wanted){p->topic, reading_of(k, p->topic->name)};
                if (!list[n].reading)
                        return -ENOMEM;
                if (!uuid_equal(&list[n].reading->topic_id, &p->topic->id))
                        *list[n].reading = (struct reading){0};
                n++;
        }
        qsort(list, (size_t)n, sizeof(*list), compare_ages);
        *ret = list;
        return n;
}

static int read_topics(struct kafka *k, const struct wanted *list, int32_t n, bool for_verdict)
{
        int64_t reread_until_ms = clock_mono_ms() + REREAD_MS;
        const struct kafka_node *home = kafka_home(k);
        int r = 0;

        for (int32_t at = 0; r == 0 && at < n; at += BATCH_TOPICS) {
                /* The first batch also shows that the broker can reach ZooKeeper. */
                bool rereads = for_verdict && (at == 0 || clock_mono_ms() < reread_until_ms);

                if (!rereads && is_younger(list[at].reading, for_verdict ? VERDICT_MS : REMEMBER_MS))
                        break;
                if (!home)
                        return kafka_fail(k, -EHOSTUNREACH, "no broker responds");
                r = read_batch(k, home, list + at, MIN(n - at, BATCH_TOPICS));
                k->round->store_responds = r == 0;
        }
        return r;
}

/* --- min.insync.replicas --- */

/* A leader enforces its own default, which can differ between brokers. One topic without a setting reveals
 * it, and needs no right on the cluster. */
static int load_default(struct kafka *k, struct kafka_topic *sample, struct kafka_node *n)
{
        const struct wanted w = {sample, reading_of_broker(k, "default", n)};
        int r;

        if (!w.reading)
                return -ENOMEM;
        if (is_for_verdict(k) || !w.reading->inherits) {
                r = kafka_probe_store(k, n, sample->name) ?: read_batch(k, n, &w, 1);
                if (r < 0)
                        return r;
        }
        if (w.reading->read_ms == 0)
                return kafka_fail(k, -EREMOTEIO, "the brokers disagree about the settings of topic %s",
                                  sample->name);
        /* A restarted KRaft broker can keep the setting of a deleted topic with the same name. Waiting does
         * not end that, so the default that another broker has reported stands in for its own. */
        n->min_isr = w.reading->inherits ? w.reading->min_isr : sample->min_isr;
        return 0;
}

static int load_cap(struct kafka *k, struct kafka_node *n)
{
        KAFKA_SCRATCH(k);
        struct reading *known = reading_of_broker(k, "version", n);
        struct api_versions_response res;

        if (!known)
                return -ENOMEM;
        if (is_for_verdict(k) || known->read_ms == 0) {
                int r = kafka_ask_versions(k, n, &res);

                if (r < 0)
                        return r;
                *known =
                        (struct reading){.read_ms = clock_mono_ms(), .uncapped = !versions_cap_min_isr(&res)};
        }
        n->min_isr_uncapped = known->uncapped;
        return 0;
}

/* Brokers of different versions disagree only about a minimum that exceeds the number of replicas. */
static bool caps_matter(const struct kafka_view *v)
{
        int32_t highest_default = 0;

        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++)
                highest_default = MAX(highest_default, n->min_isr);
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                if ((p->topic->inherits ? highest_default : p->topic->min_isr) > p->m->n_replicas)
                        return true;
        return false;
}

static int load_brokers(struct kafka *k, struct kafka_topic *sample)
{
        struct kafka_view *v = &k->round->view;
        int r = 0;

        for (struct kafka_node *n = v->nodes; sample && r == 0 && n < v->nodes + v->n_nodes; n++)
                if (node_responds(n) && n->replicas > 0)
                        r = load_default(k, sample, n);
        if (r < 0 || !caps_matter(v))
                return r;
        for (struct kafka_node *n = v->nodes; r == 0 && n < v->nodes + v->n_nodes; n++)
                if (node_responds(n) && n->replicas > 0)
                        r = load_cap(k, n);
        return r;
}

static bool needs_min_isr(const struct kafka *k, const struct kafka_partition *p, int32_t broker)
{
        if (broker >= 0 && view_affects(&k->round->view, p, broker))
                return true;
        if (broker < 0 || k->round->reads_all_lagging)
                return partition_is_under_replicated(p);
        /* Every stop must write to the slot's topic, wherever its replicas are. */
        return partition_is_under_replicated(p) && strcmp(p->topic->name, k->topic) == 0;
}

/* The metadata of the stopping broker may be outdated. A topic counts as deleted only if the broker that has
 * listed it no longer knows it either. */
static int read_unknown_topics(struct kafka *k, const struct wanted *list, int32_t n)
{
        const struct kafka_node *source = k->round->via;
        int r = 0;

        if (!is_for_verdict(k) || !source || source == kafka_home(k))
                return 0;
        for (int32_t at = 0; r == 0 && at < n;) {
                struct wanted batch[BATCH_TOPICS];
                int32_t count = 0;

                for (; at < n && count < BATCH_TOPICS; at++)
                        if (list[at].reading->read_ms == 0)
                                batch[count++] = list[at];
                r = count > 0 ? read_batch(k, source, batch, count) : 0;
        }
        return r;
}

/* A restarted KRaft broker can keep the setting of a deleted topic with the same name, and its successors
 * enforce their own. So a topic's own setting needs a second broker's word, and the stricter one counts. */
static int confirm_settings(struct kafka *k, const struct wanted *list, int32_t n)
{
        const struct kafka_node *peer = k->round->via;

        if (!k->round->view.kraft || !is_for_verdict(k) || !peer || peer == kafka_home(k))
                return 0;
        for (int32_t at = 0; at < n;) {
                struct reading second[BATCH_TOPICS], *first[BATCH_TOPICS];
                struct wanted batch[BATCH_TOPICS];
                int32_t count = 0;
                int r;

                for (; at < n && count < BATCH_TOPICS; at++) {
                        if (list[at].reading->inherits || list[at].reading->read_ms == 0)
                                continue;
                        first[count] = list[at].reading;
                        batch[count] = (struct wanted){list[at].topic, &second[count]};
                        count++;
                }
                r = count > 0 ? read_batch(k, peer, batch, count) : 0;
                if (r < 0)
                        return r;
                for (int32_t i = 0; i < count; i++)
                        first[i]->min_isr = MAX(first[i]->min_isr, second[i].min_isr);
        }
        return 0;
}

int kafka_load_min_isr(struct kafka *k, int32_t broker)
{
        struct kafka_topic *sample = NULL;
        struct wanted *list = NULL;
        int32_t n = list_wanted(k, needs_min_isr, broker, &list);
        int r = n > 0 ? read_topics(k, list, n, is_for_verdict(k)) : n;

        if (r == 0 && broker >= 0)
                r = confirm_settings(k, list, n);
        if (r < 0 || n == 0)
                return r;
        /* Every broker is asked about the sample, so all must know it. */
        for (const struct wanted *w = list; w < list + n; w++) {
                if (w->reading->inherits) {
                        sample = w->topic;
                        break;
                }
        }
        r = broker >= 0 ? read_unknown_topics(k, list, n) : 0;
        if (r < 0)
                return r;
        for (const struct wanted *w = list; w < list + n; w++) {
                /* Outside a verdict, a topic that the broker does not know yet has the defaults. */
                w->topic->inherits = w->reading->inherits || w->reading->read_ms == 0;
                w->topic->min_isr = MAX(w->reading->min_isr, 1);
                w->topic->placement = w->reading->placement;
                w->topic->elects_cleanly = w->reading->elects_cleanly;
        }
        return load_brokers(k, sample);
}

/* --- observers --- */

/* A placement assigns observers by rack, and last. */
static bool may_have_observer(const struct kafka *k, const struct kafka_partition *p, int32_t broker)
{
        int32_t last;

        (void)broker;
        if (p->m->n_isr >= p->m->n_replicas)
                return false;
        last = p->m->replicas[p->m->n_replicas - 1];
        return !partition_has_in_sync(p, last) && view_node(&k->round->view, last)->rack[0];
}

void kafka_load_placements(struct kafka *k)
{
        const struct reason why = k->reply->why;
        struct wanted *list = NULL;
        int32_t n;

        /* Apache Kafka has no observers, and a report about it must not depend on ZooKeeper. */
        if (!k->round->view.kraft && !k->round->view.confluent)
                return;
        n = list_wanted(k, may_have_observer, -1, &list);
        if (read_topics(k, list, n, false) < 0)
                k->reply->why = why;
        for (int32_t i = 0; i < n; i++)
                list[i].topic->placement = list[i].reading->placement;
}
