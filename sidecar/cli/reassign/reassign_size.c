#include "cli/reassign/reassign_size.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/replica_assignment.h"
#include "cli/common/admin_ask.h"
#include "cli/common/table.h"
#include "cli/kafka/partition_choice.h"
#include "wire/describe_log_dirs.h"
#include "wire/error.h"

#define MAX_VERSION   4
#define WAIT_MS       5000
#define SPARE_PERCENT 5 /* of a broker's disks, for the writes that arrive during the move */

struct sizing {
        struct cluster *c;
        const struct znode_partition_list *wanted, *before;
        const struct metadata_response *m;
        const struct reassign_moving *moving;
        size_t n_moving;
        int64_t *bytes; /* of each partition; -1: not known */
        struct reassign_size *out;
        size_t cap;
};

static bool is_there(const struct znode_partition *p, int32_t broker)
{
        return ids_contain(p->replicas, (int64_t)p->n_replicas, broker);
}

/* Replicas that are new where they go. */
static size_t count_new(const struct sizing *s, size_t at)
{
        const struct znode_partition *to = &s->wanted->items[at];
        size_t n = 0;

        for (size_t i = 0; i < to->n_replicas; i++)
                n += !is_there(&s->before->items[at], to->replicas[i]);
        return n;
}

/* --- brokers --- */

static struct reassign_load *load_of(const struct sizing *s, int32_t broker)
{
        for (size_t i = 0; i < s->out->n_loads; i++)
                if (s->out->loads[i].broker == broker)
                        return &s->out->loads[i];
        return NULL;
}

static int add_load(struct sizing *s, int32_t broker)
{
        struct reassign_load *loads;

        if (load_of(s, broker))
                return 0;
        if (s->out->n_loads == s->cap) {
                s->cap = MAX(s->cap * 2, (size_t)16);
                loads = arena_alloc(&s->c->arena, s->cap, sizeof(*loads));
                if (!loads)
                        return -ENOMEM;
                if (s->out->n_loads > 0)
                        memcpy(loads, s->out->loads, s->out->n_loads * sizeof(*loads));
                s->out->loads = loads;
        }
        s->out->loads[s->out->n_loads++] = (struct reassign_load){.broker = broker, .free_bytes = -1};
        return 0;
}

static int by_broker(const void *a, const void *b)
{
        const struct reassign_load *x = a, *y = b;

        return (x->broker > y->broker) - (x->broker < y->broker);
}

static int add_loads(struct sizing *s)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < s->wanted->n; i++) {
                const struct znode_partition *from = &s->before->items[i], *to = &s->wanted->items[i];

                if (count_new(s, i) == 0)
                        continue;
                for (size_t k = 0; r == 0 && k < from->n_replicas; k++)
                        r = add_load(s, from->replicas[k]);
                for (size_t k = 0; r == 0 && k < to->n_replicas; k++)
                        r = add_load(s, to->replicas[k]);
        }
        return r;
}

/* --- the question --- */

static int fill_request(const struct sizing *s, struct describe_log_dirs_request *req)
{
        struct arena *a = &s->c->arena;

        wire_init(&describe_log_dirs_request_wire, req);
        req->topics.n = 0;
        req->topics.items = arena_alloc(a, s->wanted->n + 1, sizeof(*req->topics.items));
        if (!req->topics.items)
                return -ENOMEM;
        for (size_t i = 0, run; i < s->wanted->n; i += run) {
                struct describe_log_dirs_request_topic *t = &req->topics.items[req->topics.n];

                run = partitions_run(s->wanted, i);
                t->topic = wire_str(s->wanted->items[i].topic);
                t->partitions.n = 0;
                t->partitions.items = arena_alloc(a, run, sizeof(int32_t));
                if (!t->partitions.items)
                        return -ENOMEM;
                for (size_t k = i; k < i + run; k++)
                        if (count_new(s, k) > 0)
                                t->partitions.items[t->partitions.n++] = s->wanted->items[k].partition;
                req->topics.n += t->partitions.n > 0;
        }
        return 0;
}

/* --- the answers --- */

static void take_topic(struct sizing *s, struct reassign_load *load,
                       const struct describe_log_dirs_response_topic *t)
{
        char name[TOPIC_NAME_FOLDED_SIZE];

        if (t->name.len < 0 || t->name.len >= (int32_t)sizeof(name))
                return;
        (void)snprintf(name, sizeof(name), "%.*s", (int)t->name.len, t->name.data);
        for (int32_t i = 0; i < t->partitions.n; i++) {
                const struct describe_log_dirs_response_partition *p = &t->partitions.items[i];
                const struct znode_partition *found = partitions_find(s->wanted, name, p->partition_index);
                size_t at = found ? (size_t)(found - s->wanted->items) : 0;

                if (!found || p->is_future_key)
                        continue;
                if (is_there(&s->before->items[at],
                             load->broker)) /* what lags is smaller than the leader's */
                        s->bytes[at] = MAX(s->bytes[at], p->partition_size);
                else if (is_there(found, load->broker)) /* a running move has copied so much */
                        load->in_bytes -= p->partition_size;
        }
}

static bool is_same_volume(const struct describe_log_dirs_response *res, int32_t a, int32_t b)
{
        return res->results.items[a].total_bytes == res->results.items[b].total_bytes &&
               res->results.items[a].usable_bytes == res->results.items[b].usable_bytes;
}

/* Several directories may be on one volume, which then is counted once. */
static bool is_new_volume(const struct describe_log_dirs_response *res, int32_t at)
{
        for (int32_t i = 0; i < at; i++)
                if (is_same_volume(res, i, at))
                        return false;
        return res->results.items[at].usable_bytes >= 0;
}

static int by_size_descending(const void *a, const void *b)
{
        int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

        return (x < y) - (x > y);
}

/* A broker gives each new replica to the directory with the fewest, whatever its free space, and in any
 * order. So it has room only until a volume that gets the largest ones is full. @res lists all its replicas.
 */
static int limit_to_first_full_volume(struct sizing *s, struct reassign_load *load,
                                      const struct describe_log_dirs_response *res)
{
        struct {
                int64_t has, gets;
        } *dirs = arena_alloc(&s->c->arena, (size_t)res->results.n + 1, sizeof(*dirs));
        int64_t *sums = arena_alloc(&s->c->arena, s->wanted->n + 1, sizeof(*sums));
        size_t n_new = 0;

        if (!dirs || !sums)
                return -ENOMEM;
        for (int32_t i = 0; i < res->results.n; i++) {
                dirs[i].has = res->results.items[i].usable_bytes < 0 ? INT32_MAX : 0; /* it has failed */
                for (int32_t k = 0; k < res->results.items[i].topics.n; k++)
                        dirs[i].has += res->results.items[i].topics.items[k].partitions.n;
        }
        for (size_t at = 0; at < s->wanted->n; at++) {
                int32_t fewest = 0;

                if (!is_there(&s->wanted->items[at], load->broker) ||
                    is_there(&s->before->items[at], load->broker))
                        continue;
                for (int32_t i = 1; i < res->results.n; i++)
                        if (dirs[i].has + dirs[i].gets < dirs[fewest].has + dirs[fewest].gets)
                                fewest = i;
                dirs[fewest].gets++;
                sums[n_new++] = MAX(s->bytes[at], INT64_C(0));
        }
        qsort(sums, n_new, sizeof(*sums), by_size_descending);
        for (size_t i = 1; i < n_new; i++)
                sums[i] += sums[i - 1];
        for (int32_t i = 0; i < res->results.n; i++) {
                int64_t gets = 0;

                for (int32_t k = 0; k < res->results.n; k++)
                        gets += is_same_volume(res, i, k) ? dirs[k].gets : 0;
                if (gets > 0 && sums[gets - 1] > 0 && res->results.items[i].usable_bytes >= 0)
                        load->free_bytes =
                                (int64_t)MIN((double)load->free_bytes,
                                             (double)res->results.items[i].usable_bytes /
                                                     (double)sums[gets - 1] * (double)sums[n_new - 1]);
        }
        return 0;
}

static void take_answer(struct sizing *s, struct reassign_load *load,
                        const struct describe_log_dirs_response *res)
{
        for (int32_t i = 0; i < res->results.n; i++) {
                for (int32_t k = 0; k < res->results.items[i].topics.n; k++)
                        take_topic(s, load, &res->results.items[i].topics.items[k]);
                if (!is_new_volume(res, i))
                        continue;
                load->free_bytes = MAX(load->free_bytes, INT64_C(0)) + res->results.items[i].usable_bytes;
                load->n_volumes++;
                load->total_bytes += res->results.items[i].total_bytes;
        }
}

/* The second pass needs the sizes from the first. */
static int ask_pass(struct sizing *s, const struct describe_log_dirs_request *req, bool is_second)
{
        struct kafka_admin *k = &s->c->kafka;

        for (int32_t i = 0; i < s->m->brokers.n; i++) {
                const struct metadata_response_broker *b = &s->m->brokers.items[i];
                struct reassign_load *load = load_of(s, b->node_id);
                void *response;
                int r;

                if (!load || (is_second && load->n_volumes < 2))
                        continue;
                r = kafka_admin_ask_broker(k, b, wire_api_find(KEY_DESCRIBE_LOG_DIRS), MAX_VERSION, req,
                                           &response);
                if (r == 0 && is_second)
                        r = limit_to_first_full_volume(s, load, response);
                else if (r == 0)
                        take_answer(s, load, response);
                if (r == -ENOMEM)
                        return r;
                if (r == 0)
                        continue;
                load->free_bytes = -1;
                (void)snprintf(s->out->why, sizeof(s->out->why), "%.390s", k->error);
        }
        return 0;
}

static int ask_all(struct sizing *s)
{
        struct kafka_admin *k = &s->c->kafka;
        struct describe_log_dirs_request req;
        int64_t timeout_ms = k->timeout_ms;
        int r = fill_request(s, &req);

        k->timeout_ms = MIN(timeout_ms, (int64_t)WAIT_MS);
        if (r == 0)
                r = ask_pass(s, &req, false);
        if (r == 0)
                r = ask_pass(s, &(struct describe_log_dirs_request){.topics.n = -1}, true);
        k->timeout_ms = timeout_ms;
        return r;
}

static void add_up(struct sizing *s)
{
        for (size_t i = 0; i < s->wanted->n; i++) {
                const struct znode_partition *to = &s->wanted->items[i];
                const struct metadata_response_topic *t = cluster_topic(s->m, to->topic);
                const struct metadata_response_partition *p = t ? cluster_partition(t, to->partition) : NULL;
                struct reassign_load *leader = p ? load_of(s, p->leader_id) : NULL;
                const struct reassign_moving *m =
                        reassign_moving_find(s->moving, s->n_moving, to->topic, to->partition);
                int64_t bytes = MAX(s->bytes[i], INT64_C(0));
                size_t n = count_new(s, i);

                s->out->replicas += n;
                s->out->unknown += s->bytes[i] < 0 ? n : 0;
                if (leader)
                        leader->out_bytes += bytes * (int64_t)n;
                for (size_t k = 0; k < to->n_replicas; k++) {
                        struct reassign_load *load = is_there(&s->before->items[i], to->replicas[k])
                                                             ? NULL
                                                             : load_of(s, to->replicas[k]);

                        if (!load)
                                continue;
                        load->in_bytes += bytes;
                        load->receives |= !m || !ids_contain(m->adding, (int64_t)m->n_adding, load->broker);
                }
        }
        for (size_t i = 0; i < s->out->n_loads; i++) {
                s->out->loads[i].in_bytes = MAX(s->out->loads[i].in_bytes, INT64_C(0));
                s->out->bytes += s->out->loads[i].in_bytes;
        }
}

static int measure(struct sizing *s)
{
        int r;

        *s->out = (struct reassign_size){0};
        s->bytes = arena_alloc(&s->c->arena, s->wanted->n + 1, sizeof(*s->bytes));
        if (!s->bytes)
                return -ENOMEM;
        for (size_t i = 0; i < s->wanted->n; i++)
                s->bytes[i] = -1;
        r = add_loads(s);
        if (s->out->n_loads > 0)
                qsort(s->out->loads, s->out->n_loads, sizeof(*s->out->loads), by_broker);
        if (r == 0 && s->out->n_loads > 0)
                r = ask_all(s);
        if (r == 0)
                add_up(s);
        return r;
}

int reassign_size_ask(struct cluster *c, const struct znode_partition_list *wanted,
                      const struct znode_partition_list *before, const struct metadata_response *m,
                      struct reassign_size *ret)
{
        return reassign_size_ask_with(c, wanted, before, NULL, 0, m, ret);
}

/* A copy of @l, with @side of each running move that it does not name. Sorted. */
static int join(struct sizing *s, const struct znode_partition_list *l, enum moving_side side,
                struct znode_partition_list *ret)
{
        struct arena *a = &s->c->arena;

        *ret = (struct znode_partition_list){
                .items = arena_alloc(a, l->n + s->n_moving + 1, sizeof(*l->items))};
        if (!ret->items)
                return -ENOMEM;
        for (; ret->n < l->n; ret->n++)
                ret->items[ret->n] = l->items[ret->n];
        for (size_t i = 0; i < s->n_moving; i++) {
                const struct reassign_moving *m = &s->moving[i];
                struct znode_partition p = {.topic = (char *)m->topic, .partition = m->partition};

                if (partitions_find(l, m->topic, m->partition))
                        continue;
                p.replicas = arena_alloc(a, m->n_replicas + 1, sizeof(*p.replicas));
                if (!p.replicas)
                        return -ENOMEM;
                p.n_replicas = reassign_moving_side(m, side, p.replicas);
                ret->items[ret->n++] = p;
        }
        partitions_sort(ret);
        return 0;
}

int reassign_size_ask_with(struct cluster *c, const struct znode_partition_list *wanted,
                           const struct znode_partition_list *before, const struct reassign_moving *moving,
                           size_t n_moving, const struct metadata_response *m, struct reassign_size *ret)
{
        struct znode_partition_list to, from;
        struct sizing s = {.c = c,
                           .wanted = &to,
                           .before = &from,
                           .m = m,
                           .moving = moving,
                           .n_moving = n_moving,
                           .out = ret};
        int r = join(&s, wanted, MOVING_TARGET, &to);

        if (r == 0)
                r = join(&s, before, MOVING_ORIGIN, &from);
        return r < 0 ? r : measure(&s);
}

/* Nothing is credited for the replicas that leave, because they may be deleted last. A disk that is nearly
 * full still takes a small replica, or else no broker could be replaced. */
static bool would_fill(const struct reassign_load *l)
{
        int64_t spare = MIN(l->total_bytes / 100 * SPARE_PERCENT, l->free_bytes / 2);

        return l->receives && l->free_bytes >= 0 && l->in_bytes > l->free_bytes - spare;
}

int reassign_size_require_space(struct cluster *c, const struct reassign_size *s, bool warns)
{
        bool is_unknown = s->unknown > 0;
        char bytes[32], room[32];

        for (size_t i = 0; i < s->n_loads; i++) {
                const struct reassign_load *l = &s->loads[i];

                is_unknown |= l->receives && l->free_bytes < 0;
                if (!would_fill(l))
                        continue;
                format_bytes(l->in_bytes, bytes);
                format_bytes(l->free_bytes, room);
                (void)snprintf(
                        c->error, sizeof(c->error),
                        "the move would fill the disk of broker %d, which would receive %s and has %s free: "
                        "add disk space or brokers, shorten the retention, or move fewer replicas",
                        l->broker, bytes, room);
                return -ENOSPC;
        }
        if (is_unknown && warns)
                (void)fprintf(stderr,
                              "stepdown %s: warning: cannot verify that the copies fit on the disks: %s\n",
                              c->verb, s->why[0] ? s->why : "a broker reports no sizes");
        return 0;
}

/* --- what is said --- */

int64_t reassign_size_ms(const struct reassign_size *s, int64_t rate)
{
        int64_t most = 0;

        for (size_t i = 0; i < s->n_loads; i++)
                most = MAX(most, MAX(s->loads[i].in_bytes, s->loads[i].out_bytes));
        return (int64_t)((double)most * 1000 / (double)rate);
}

void reassign_size_print(const struct reassign_size *s, int64_t rate, FILE *to)
{
        char bytes[32], room[32], time[32];

        if (s->replicas == 0) {
                (void)fprintf(to, "No data to copy: no broker receives a new replica.\n");
                return;
        }
        format_bytes(s->bytes, bytes);
        if (s->unknown == s->replicas)
                (void)fprintf(to, "Data to copy: %zu replicas of unknown size: %s\n", s->replicas,
                              s->why[0] ? s->why : "no broker reports them");
        else
                (void)fprintf(to, "Data to copy: %s%s, %zu replica%s.\n", s->unknown > 0 ? "more than " : "",
                              bytes, s->replicas, s->replicas == 1 ? "" : "s");
        if (s->unknown > 0 && s->unknown < s->replicas)
                (void)fprintf(to, "The size of %zu of them is unknown: %s\n", s->unknown,
                              s->why[0] ? s->why : "no broker reports them");
        if (rate > 0 && s->unknown < s->replicas) {
                admin_format_ms(reassign_size_ms(s, rate), time);
                (void)fprintf(to, "With the throttle, copying takes at least %s.\n", time);
        }
        for (size_t i = 0; i < s->n_loads; i++) {
                const struct reassign_load *l = &s->loads[i];

                if (!would_fill(l))
                        continue;
                format_bytes(l->in_bytes, bytes);
                format_bytes(l->free_bytes, room);
                (void)fprintf(to, "Broker %d lacks disk space: it would receive %s and has %s free.\n",
                              l->broker, bytes, room);
        }
}

json_t *reassign_size_json(const struct reassign_size *s, int64_t rate)
{
        json_t *brokers = json_array();
        json_t *j = json_pack("{s:I, s:I, s:I, s:o}", "bytes", (json_int_t)s->bytes, "replicas",
                              (json_int_t)s->replicas, "replicas_of_unknown_size", (json_int_t)s->unknown,
                              "brokers", brokers);

        for (size_t i = 0; i < s->n_loads; i++) {
                const struct reassign_load *l = &s->loads[i];
                json_t *o = json_pack("{s:i, s:I, s:I}", "broker", (int)l->broker, "gets_bytes",
                                      (json_int_t)l->in_bytes, "sends_bytes", (json_int_t)l->out_bytes);

                (void)json_object_set_new(o, "free_bytes",
                                          l->free_bytes < 0 ? json_null() : json_integer(l->free_bytes));
                (void)json_array_append_new(brokers, o);
        }
        if (rate > 0)
                (void)json_object_set_new(j, "at_least_ms", json_integer(reassign_size_ms(s, rate)));
        return j;
}
