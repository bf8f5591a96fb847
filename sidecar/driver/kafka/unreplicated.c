/* STEP_COMPARE: the records that a stopping leader has, and that its in-sync followers lack.
 *
 * A follower stays in the ISR for replica.lag.time.max.ms after it last reached the log's end, so it may lack
 * any number of records that were written with acks=1. The log ends are marked when the stop gets its turn.
 * Later records are only counted, because steady writes would otherwise hold the stop for ever. */
#include <string.h>

#include "base/clock.h"
#include "base/map.h"
#include "driver/kafka/kafka.h"

/* Followers that keep up need far less, and the client's next poll would take longer. */
#define PATIENCE_MS 500
#define PAUSE_MS    10
#define KEY_SIZE    272

/* The log ends of one broker's partitions. */
struct marks {
        struct map *ends; /* "TOPIC-PARTITION" -> int64_t */
        struct arena memory;
        int64_t turn, used_ms;
};

static void marks_free(struct marks *m)
{
        if (!m)
                return;
        (void)map_free(m->ends);
        arena_done(&m->memory);
        free(m);
}

struct map *kafka_marks_free(struct map *marks)
{
        map_for_each (struct marks, m, marks)
                marks_free(m);
        return map_free(marks);
}

void kafka_forget_marks(struct kafka *k)
{
        if (k->marks)
                marks_free(map_remove_int(k->marks, k->request->broker));
}

static void format_key(const struct kafka_partition *p, char ret[KEY_SIZE])
{
        (void)snprintf(ret, KEY_SIZE, "%s-%d", p->topic->name, p->m->partition_index);
}

/* A gate revokes a grant that is not used within a minute, so there the marks outlast it. */
static int64_t turn_of(const struct step *s)
{
        const struct slot_drain *h = step_active_drain(s, s->broker);

        return h && !s->client->is_gate ? h->started_ms : 0;
}

static int mark(struct marks *m, const struct offsets_query *led, const int64_t *ends)
{
        int64_t *copy = arena_alloc(&m->memory, (size_t)led->n + 1, sizeof(*copy));
        char key[KEY_SIZE];
        int r = copy ? 0 : -ENOMEM;

        for (int32_t i = 0; r == 0 && i < led->n; i++) {
                copy[i] = ends[i];
                format_key(&led->view->partitions[led->indexes[i]], key);
                r = map_put_str(m->ends, key, &copy[i]);
        }
        return r;
}

/* The marks of this turn. If there are none yet, they are @ends. NULL: out of memory. */
static const struct marks *find_marks(struct kafka *k, const struct offsets_query *led, const int64_t *ends)
{
        const struct step *s = &k->round->step;
        struct marks *m = k->marks ? map_get_int(k->marks, s->broker) : NULL;

        if (!m || m->turn != turn_of(s) || clock_mono_ms() - m->used_ms > EVIDENCE_GAP_MS) {
                kafka_forget_marks(k);
                k->marks = k->marks ?: map_new();
                m = k->marks ? calloc(1, sizeof(*m)) : NULL;
                if (!m || !(m->ends = map_new()) || mark(m, led, ends) < 0 ||
                    map_put_int(k->marks, s->broker, m) < 0) {
                        marks_free(m);
                        return NULL;
                }
                m->turn = turn_of(s);
        }
        m->used_ms = clock_mono_ms();
        return m;
}

/* Raises @copied to the lowest log end of each partition's in-sync followers. The high watermark is that
 * offset too, but it stands still below min.insync.replicas, and a new leader may not report it. */
static int ask_followers(struct kafka *k, const struct offsets_query *led, int64_t *copied)
{
        const struct kafka_view *v = led->view;
        int64_t *lowest = arena_alloc(&k->arena, (size_t)led->n + 1, sizeof(*lowest));
        int64_t *ends = arena_alloc(&k->arena, (size_t)led->n + 1, sizeof(*ends));

        if (!lowest || !ends)
                return -ENOMEM;
        for (int32_t i = 0; i < led->n; i++)
                lowest[i] = INT64_MAX;
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                if (n->id == k->round->step.broker)
                        continue;
                memset(ends, -1, (size_t)led->n * sizeof(*ends));
                if (node_responds(n))
                        (void)!kafka_list_offsets(k, led, n, OFFSETS_LOG_END, ends); /* they stay unknown */
                for (int32_t i = 0; i < led->n; i++)
                        if (partition_has_in_sync(&v->partitions[led->indexes[i]], n->id))
                                lowest[i] = MIN(lowest[i], ends[i]);
        }
        for (int32_t i = 0; i < led->n; i++)
                copied[i] = MAX(copied[i], lowest[i]);
        return 0;
}

/* A partition that the broker no longer serves has no log end, and one that it did not lead has no mark. */
static void count(struct step *s, const struct offsets_query *led, const struct marks *m, const int64_t *ends,
                  const int64_t *copied)
{
        char key[KEY_SIZE];

        s->records_owed = s->records_unreplicated = 0;
        for (int32_t i = 0; i < led->n; i++) {
                int64_t from = MAX(copied[i], INT64_C(0));
                const int64_t *marked;

                format_key(&led->view->partitions[led->indexes[i]], key);
                marked = map_get_str(m->ends, key);
                s->records_unreplicated += MAX(ends[i] - from, INT64_C(0));
                if (marked)
                        s->records_owed += MAX(MIN(*marked, ends[i]) - from, INT64_C(0));
        }
}

/* Its partitions that another replica would take over. */
static int list_led(struct kafka *k, int32_t broker, struct offsets_query *ret)
{
        const struct kafka_view *v = &k->round->view;
        int32_t *indexes = arena_alloc(&k->arena, (size_t)v->n_partitions + 1, sizeof(*indexes));

        if (!indexes)
                return -ENOMEM;
        *ret = (struct offsets_query){.view = v, .indexes = indexes};
        for (int32_t i = 0; i < v->n_partitions; i++) {
                const struct kafka_partition *p = &v->partitions[i];

                if (p->m->leader_id == broker && p->m->n_isr > 1 && strcmp(p->topic->name, k->topic) != 0)
                        indexes[ret->n++] = i;
        }
        return 0;
}

static int compare_once(struct kafka *k, const struct kafka_node *leader, bool asks_followers)
{
        KAFKA_SCRATCH(k);
        struct step *s = &k->round->step;
        struct offsets_query led;
        const struct marks *m;
        int64_t *ends, *copied;
        int r = list_led(k, leader->id, &led);

        ends = r == 0 ? arena_alloc(&k->arena, 2 * (size_t)led.n + 1, sizeof(*ends)) : NULL;
        if (!ends)
                return -ENOMEM;
        memset(ends, -1, 2 * (size_t)led.n * sizeof(*ends));
        copied = ends + led.n;
        r = kafka_list_offsets(k, &led, leader, OFFSETS_LOG_END, ends);
        if (r == 0)
                r = kafka_list_offsets(k, &led, leader, OFFSETS_HIGH_WATERMARK, copied);
        if (r == 0 && asks_followers)
                r = ask_followers(k, &led, copied);
        if (r < 0)
                return r;
        m = find_marks(k, &led, ends);
        if (!m)
                return -ENOMEM;
        count(s, &led, m, ends, copied);
        return 0;
}

int kafka_compare_logs(struct kafka *k, const struct kafka_node *leader)
{
        int64_t until_ms = clock_mono_ms() + PATIENCE_MS;
        const struct step *s = &k->round->step;
        int r = compare_once(k, leader, false);

        for (int64_t pause_ms = PAUSE_MS; r == 0 && s->records_owed > 0; pause_ms *= 2) {
                if (clock_mono_ms() + pause_ms > until_ms)
                        return compare_once(k, leader, true);
                r = kpool_pause(k->pool, pause_ms);
                if (r == 0)
                        r = compare_once(k, leader, false);
        }
        return r;
}
