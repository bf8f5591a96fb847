/* DRIVER_CATCH_UP. Each call takes one sample: the records between the follower's log end and the leader's,
 * weighted by each topic's mean record size. Comparing the sizes of the logs would not work,
 * because a follower that is behind still has old segments that its leader has deleted. */
#include <string.h>

#include "base/catch_up_core.h"
#include "base/clock.h"
#include "base/map.h"
#include "driver/kafka/kafka.h"
#include "wire/describe_log_dirs.h"

#define SIZES_AGAIN_MS 10000

/* What the driver remembers of a broker that is catching up. */
struct tracked {
        struct catch_up series;
        struct map *record_bytes; /* topic name -> double */
        int64_t sized_ms;
};

struct sample {
        struct kafka *k;
        const struct kafka_view *view;
        const struct kafka_node *node;
        struct lags awaited;
};

static void tracked_free(struct tracked *t)
{
        if (!t)
                return;
        map_for_each (double, bytes, t->record_bytes)
                free(bytes);
        (void)map_free(t->record_bytes);
        free(t);
}

struct map *kafka_backlogs_free(struct map *backlogs)
{
        map_for_each (struct tracked, t, backlogs)
                tracked_free(t);
        return map_free(backlogs);
}

static struct tracked *find_tracked(struct kafka *k, int32_t broker)
{
        struct tracked *t;

        k->backlogs = k->backlogs ?: map_new();
        t = k->backlogs ? map_get_int(k->backlogs, broker) : NULL;
        if (t || !k->backlogs)
                return t;
        t = calloc(1, sizeof(*t));
        if (t && (t->record_bytes = map_new()) && map_put_int(k->backlogs, broker, t) == 0)
                return t;
        tracked_free(t);
        return NULL;
}

/* A size is kept once it is known, because a new one would look like progress or like a setback. */
static void learn_record_size(const struct sample *s, struct tracked *t,
                              const struct describe_log_dirs_response_topic *topic)
{
        const struct kafka_partition *p = NULL;
        double bytes = 0, records = 0, *mean;

        for (int32_t i = 0; i < topic->partitions.n; i++) {
                const struct describe_log_dirs_response_partition *log = &topic->partitions.items[i];
                const struct kafka_partition *found =
                        view_partition(s->view, topic->name, log->partition_index);
                const struct lag *l = found ? followers_find(s->view, &s->awaited, found) : NULL;

                if (!l || log->is_future_key || l->follower_start < 0 || l->follower_end <= l->follower_start)
                        continue;
                p = found;
                bytes += (double)log->partition_size;
                records += (double)(l->follower_end - l->follower_start);
        }
        mean = p && bytes > 0 ? malloc(sizeof(*mean)) : NULL;
        if (mean)
                *mean = bytes / records;
        if (mean && map_put_str(t->record_bytes, p->topic->name, mean) < 0)
                free(mean);
}

/* Only the broker that is behind reports sizes, so that a forecast cannot occupy a healthy one's threads. */
static void learn_record_sizes(struct sample *s, struct tracked *t)
{
        struct describe_log_dirs_response res;
        bool needed = false;

        for (const struct lag *l = s->awaited.items; l < s->awaited.items + s->awaited.n; l++)
                needed |= l->follower_end > 0 && !map_get_str(t->record_bytes, l->topic);
        if (!needed || clock_mono_ms() - t->sized_ms < SIZES_AGAIN_MS)
                return;
        t->sized_ms = clock_mono_ms();
        if (kafka_read_offsets(s->k, LAG_FOLLOWER_START, &s->awaited) < 0 ||
            kafka_ask_blocking(s->k, KAFKA_DISKS, s->node, KEY_DESCRIBE_LOG_DIRS,
                               &(struct describe_log_dirs_request){.topics.n = -1}, &res) < 0)
                return;
        for (int32_t i = 0; i < res.results.n; i++)
                for (int32_t j = 0; j < res.results.items[i].topics.n; j++)
                        learn_record_size(s, t, &res.results.items[i].topics.items[j]);
}

/* A request that fails leaves its offsets unknown, and with them the sum. */
static int64_t measure(struct sample *s, struct tracked *t)
{
        struct backlog sum = {0};

        if (kafka_read_offsets(s->k, LAG_FOLLOWER_END, &s->awaited) < 0)
                return CATCH_UP_UNKNOWN;
        learn_record_sizes(s, t);
        if (kafka_read_offsets(s->k, LAG_LEADER_END, &s->awaited) < 0)
                return CATCH_UP_UNKNOWN;
        for (const struct lag *l = s->awaited.items; l < s->awaited.items + s->awaited.n; l++) {
                const double *size = map_get_str(t->record_bytes, l->topic);

                backlog_add(&sum, lag_records(l) == LAG_UNKNOWN ? CATCH_UP_UNKNOWN : lag_records(l),
                            size ? *size : 0);
        }
        return backlog_bytes(&sum);
}

int kafka_report_catch_up(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *n = view_node(v, k->request->broker);
        struct sample s = {.k = k, .view = v, .node = n};
        struct catch_up_forecast f;
        struct tracked *t;
        struct lags in_isr;
        int r;

        if (!n)
                return kafka_reject_unknown(k);
        t = find_tracked(k, n->id);
        if (!t)
                return -ENOMEM;
        /* Without the list, replicas that are being added count too. */
        if (v->controller_available)
                (void)!kafka_load_reassignments(k);
        r = kafka_find_lag(k, n->id, &in_isr);
        if (r == 0)
                r = followers_copying(v, n->id, &in_isr, &k->arena, &s.awaited);
        if (r < 0)
                return r;
        catch_up_select(&t->series,
                        s.awaited.n > 0 &&
                                partition_is_adding(&v->partitions[s.awaited.items[0].index], n->id));
        f = catch_up_note(&t->series,
                          v->controller_available && n->registered ? measure(&s, t) : CATCH_UP_UNKNOWN,
                          clock_mono_ms());
        if (f.state == CATCH_UP_DONE)
                tracked_free(map_remove_int(k->backlogs, n->id));
        return worker_respond(k->reply, DRIVER_OK,
                              json_pack("{s:i, s:o}", "broker", n->id, "catch_up", catch_up_to_json(&f)));
}
