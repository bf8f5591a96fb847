/* Demotion: Kafka has no request that moves a leader to a chosen replica, so the driver reorders the replicas
 * and elects the first. Kafka keeps a new order for good, so each one is saved before it is changed. */
#include <inttypes.h>
#include <string.h>

#include "base/slog.h"
#include "driver/kafka/kafka.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/elect_leaders.h"
#include "wire/error.h"
#include "wire/list_offsets.h"

#define BATCH           1000
#define ZOOKEEPER_BATCH 100 /* its controller takes about 40 ms per partition */
#define SAVE_ATTEMPTS   3

/* Both lists are sorted by topic, because a request may name a topic only once. */
struct batch {
        struct replica_order orders[BATCH];
        const struct kafka_partition *elections[BATCH];
        int32_t n_orders, n_elections, limit;
};

static struct batch *batch_new(struct kafka *k)
{
        struct batch *b = arena_alloc(&k->arena, 1, sizeof(*b));

        if (b)
                b->limit = k->round->view.kraft ? BATCH : ZOOKEEPER_BATCH;
        return b;
}

static bool batch_is_full(const struct batch *b)
{
        return b->n_orders == b->limit || b->n_elections == b->limit;
}

/* --- requests --- */

static int read_reorder_results(struct kafka *k, const struct alter_partition_reassignments_response *res)
{
        int r = kafka_error(k, res->error_code, "AlterPartitionReassignments", "Alter", NULL);

        for (int32_t i = 0; r == 0 && i < res->responses.n; i++) {
                const struct alter_partition_reassignments_response_topic *t = &res->responses.items[i];

                for (int32_t p = 0; r == 0 && p < t->partitions.n; p++) {
                        int16_t code = t->partitions.items[p].error_code;
                        struct wire_str said = t->partitions.items[p].error_message;

                        if (code == KAFKA_INVALID_REPLICA_ASSIGNMENT)
                                return kafka_fail(k, -EPERM,
                                                  "Kafka rejected the replica order of %.*s-%" PRId32
                                                  "; uncordon its brokers' log directories (%.*s)",
                                                  t->name.len, t->name.data,
                                                  t->partitions.items[p].partition_index, MAX(said.len, 0),
                                                  said.len > 0 ? said.data : "");
                        if (code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
                                r = kafka_error(k, code, "AlterPartitionReassignments", "Alter", NULL);
                }
        }
        return r;
}

/* Version 1 rejects a change of size, which catches some reassignments that began after the view. */
static int send_reorder(struct kafka *k, struct alter_partition_reassignments_request *req)
{
        struct alter_partition_reassignments_response res;
        int r = kafka_ask_controller(k, KEY_ALTER_PARTITION_REASSIGNMENTS, req, &res);

        if (r == -EINVAL) { /* version 0 cannot encode the guard */
                req->allow_replication_factor_change = true;
                r = kafka_ask_controller(k, KEY_ALTER_PARTITION_REASSIGNMENTS, req, &res);
        }
        return r < 0 ? r : read_reorder_results(k, &res);
}

static int reorder(struct kafka *k, const struct replica_order *orders, int32_t n, bool restore)
{
        struct alter_partition_reassignments_request_partition *partitions =
                arena_alloc(&k->arena, (size_t)n + 1, sizeof(*partitions));
        struct alter_partition_reassignments_request_topic *topics =
                arena_alloc(&k->arena, (size_t)n + 1, sizeof(*topics));
        struct alter_partition_reassignments_request req = {.timeout_ms = (int32_t)k->timeout_ms,
                                                            .topics.items = topics};

        if (!partitions || !topics)
                return -ENOMEM;
        for (int32_t i = 0; i < n; i++) {
                const struct replica_order *o = &orders[i];

                if (i == 0 || strcmp(o->topic, orders[i - 1].topic) != 0)
                        topics[req.topics.n++] = (struct alter_partition_reassignments_request_topic){
                                wire_str(o->topic), {&partitions[i], 0}};
                topics[req.topics.n - 1].partitions.n++;
                partitions[i] = (struct alter_partition_reassignments_request_partition){
                        o->partition, {(int32_t *)(restore ? o->before : o->after), o->n}};
        }
        return send_reorder(k, &req);
}

/* A partition's own error needs no handling: the next view shows whether its leader has moved. */
static int elect(struct kafka *k, const struct kafka_partition *const *list, int32_t n)
{
        struct elect_leaders_request_topic_partitions *topics =
                arena_alloc(&k->arena, (size_t)n + 1, sizeof(*topics));
        int32_t *indexes = arena_alloc(&k->arena, (size_t)n + 1, sizeof(*indexes));
        struct elect_leaders_request req = {.topic_partitions.items = topics,
                                            .timeout_ms = (int32_t)k->timeout_ms};
        struct elect_leaders_response res;
        int r;

        if (!topics || !indexes)
                return -ENOMEM;
        for (int32_t i = 0; i < n; i++) {
                if (i == 0 || list[i]->topic != list[i - 1]->topic)
                        topics[req.topic_partitions.n++] = (struct elect_leaders_request_topic_partitions){
                                wire_str(list[i]->topic->name), {&indexes[i], 0}};
                topics[req.topic_partitions.n - 1].partitions.n++;
                indexes[i] = list[i]->m->partition_index;
        }
        r = kafka_ask_controller(k, KEY_ELECT_LEADERS, &req, &res);
        return r < 0 ? r : kafka_error(k, res.error_code, "ElectLeaders", "Alter", NULL);
}

static int apply(struct kafka *k, const struct batch *b, bool restore)
{
        int r = b->n_orders > 0 ? reorder(k, b->orders, b->n_orders, restore) : 0;

        return r == 0 && b->n_elections > 0 ? elect(k, b->elections, b->n_elections) : r;
}

int kafka_check_alter_right(struct kafka *k)
{
        return reorder(k, NULL, 0, false);
}

/* --- demotion --- */

static int plan_demotion(struct kafka *k, int32_t broker, struct batch *b)
{
        const struct kafka_view *v = &k->round->view;
        int32_t order[ZNODE_MAX_REPLICAS];

        for (int32_t i = 0; i < v->n_partitions && !batch_is_full(b); i++) {
                const struct kafka_partition *p = &v->partitions[i];
                enum demotion step = view_plan_demotion(v, p, broker, order);
                int32_t n = p->m->replica_nodes.n, *after;

                if ((step == DEMOTION_ELECT || step == DEMOTION_REORDER) && p->m->leader_id == broker)
                        b->elections[b->n_elections++] = p;
                if (step != DEMOTION_REORDER)
                        continue;
                after = arena_alloc(&k->arena, (size_t)n, sizeof(*after));
                if (!after)
                        return -ENOMEM;
                b->orders[b->n_orders++] =
                        (struct replica_order){.topic = p->topic->name,
                                               .topic_id = p->topic->id,
                                               .partition = p->m->partition_index,
                                               .n = n,
                                               .before = p->m->replica_nodes.items,
                                               .after = memcpy(after, order, (size_t)n * sizeof(*after))};
        }
        return 0;
}

/* Kafka does not fence these requests. A client that stalled until its drain was over must revert its own
 * batch, because no other client would. */
static int revert_if_ended(struct kafka *k, const struct batch *b, int64_t started_ms)
{
        const struct slot_drain *h;

        if (b->n_orders == 0 || slot_read(k) < 0 || k->round->access != SLOT_READ)
                return 0;
        h = slot_holder(&k->round->slot);
        if (h && h->started_ms == started_ms)
                return 0;
        if (reorder(k, b->orders, b->n_orders, true) < 0)
                kafka_warn(k, "cannot revert the replica orders of a drain that has ended");
        return kafka_fail(k, -EAGAIN, "the drain ended while it moved leaders");
}

int kafka_demote(struct kafka *k)
{
        struct slot_state *s = &k->round->slot;
        struct slot_drain *h = slot_holder(s);
        struct batch *b = batch_new(k);
        int r = b ? kafka_load_reassignments(k) : -ENOMEM, reverted;

        if (r == 0)
                r = plan_demotion(k, h->broker, b);
        if (r < 0 || (b->n_orders == 0 && b->n_elections == 0))
                return r;
        /* Changing the same partitions would make another broker's saved orders unrecognizable. */
        if (s->has_orders && s->orders_broker != h->broker)
                return k->round->restore_failed ? kafka_fail(k, -EPERM,
                                                             "the replica orders of broker %" PRId32
                                                             " are not restored yet: %.500s",
                                                             s->orders_broker, k->warned.text)
                                                : 1;
        if (!s->has_orders && b->n_orders > 0) {
                s->has_orders = true;
                s->orders_broker = h->broker;
                s->orders_from = k->round->slot_end;
        }
        s->orders_done = 0;
        h->renewed_ms = SLOT_NOW;
        r = slot_write(k, 0, b->orders, (size_t)b->n_orders);
        if (r < 0)
                return r;
        r = apply(k, b, false);
        reverted = revert_if_ended(k, b, h->started_ms);
        return reverted < 0 ? reverted : r < 0 ? r : 1;
}

/* --- restoring --- */

static int compare_partitions(const struct replica_order *a, const struct replica_order *b)
{
        int order = strcmp(a->topic, b->topic);

        return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int newest_first(const void *x, const void *y)
{
        const struct replica_order *a = x, *b = y;
        int order = compare_partitions(a, b);

        return order != 0 ? order : b->sequence - a->sequence;
}

/* Follows the @n changes of one partition back from its present order. An order that already looks restored
 * is written anyway, because Metadata may lag behind the controller. NULL: another client has changed it. */
static const struct replica_order *find_original(const struct kafka_partition *p,
                                                 const struct replica_order *changes, int32_t n)
{
        const int32_t *order = p->m->replica_nodes.items;
        const struct replica_order *found = NULL;

        for (int32_t i = 0; i < n && !p->reassignment; i++) {
                const struct replica_order *c = &changes[i];
                size_t size = (size_t)c->n * sizeof(*order);

                if (c->n == p->m->replica_nodes.n && uuid_equal(&c->topic_id, &p->topic->id) &&
                    (memcmp(order, c->after, size) == 0 || memcmp(order, c->before, size) == 0)) {
                        found = c;
                        order = c->before;
                }
        }
        return found;
}

/* Returns the index of the first change that the batch does not cover. */
static int32_t plan_restore(struct kafka *k, const struct replica_order *changes, int32_t n, struct batch *b)
{
        int32_t at = MIN(k->round->slot.orders_done, n), broker = k->round->slot.orders_broker, end;

        for (; at < n && !batch_is_full(b); at = end) {
                const struct kafka_partition *p =
                        view_partition(&k->round->view, wire_str(changes[at].topic), changes[at].partition);
                const struct replica_order *original;

                for (end = at + 1; end < n && compare_partitions(&changes[at], &changes[end]) == 0;)
                        end++;
                original = p ? find_original(p, &changes[at], end - at) : NULL;
                if (p && !original)
                        slog_warning("replica-order-kept",
                                     "the partition was reassigned after the drain, so its replica order is "
                                     "not restored",
                                     SL_STR("topic", changes[at].topic),
                                     SL_INT("partition", changes[at].partition));
                if (!original)
                        continue;
                b->orders[b->n_orders++] = *original;
                if (original->before[0] == broker && partition_has_in_sync(p, broker))
                        b->elections[b->n_elections++] = p;
        }
        return at;
}

/* Kafka rejects any order for a partition on a cordoned directory, including the one that it has. */
static void drop_unchanged(const struct kafka_view *v, struct batch *b)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < b->n_orders; i++) {
                const struct replica_order *o = &b->orders[i];
                const int32_t *order =
                        view_partition(v, wire_str(o->topic), o->partition)->m->replica_nodes.items;

                if (memcmp(order, o->before, (size_t)o->n * sizeof(*order)) != 0)
                        b->orders[kept++] = *o;
        }
        b->n_orders = kept;
}

/* Several clients may restore at once. Each keeps the furthest progress, so that none undoes another's. */
static int save_progress(struct kafka *k, int32_t done, int32_t total)
{
        struct slot_state *s = &k->round->slot;
        int64_t from = s->orders_from, newest_ms = s->drains[0].started_ms;
        int r = -EAGAIN;

        for (int attempt = 0; r == -EAGAIN && attempt < SAVE_ATTEMPTS; attempt++) {
                if (attempt > 0 && (slot_read(k) < 0 || !s->has_orders || s->orders_from != from ||
                                    s->drains[0].started_ms != newest_ms))
                        break;
                s->orders_done = done < total ? MAX(s->orders_done, done) : 0;
                s->has_orders = done < total;
                r = slot_write(k, 0, NULL, 0);
                if (r == 0 && attempt > 0)
                        return -EAGAIN; /* the view is now older than the state */
        }
        return r;
}

int kafka_restore(struct kafka *k)
{
        cleanup_with(buf_donep) struct buf saved = {0};
        struct batch *b = batch_new(k);
        int r = b ? slot_read_orders(k, &saved) : -ENOMEM;
        struct replica_order *changes = (void *)saved.data;
        int32_t n = (int32_t)(saved.len / sizeof(*changes)), done;

        /* A hidden topic would pass for a deleted one. */
        if (r == 0)
                r = kafka_check_all_visible(k);
        if (r == 0)
                r = kafka_load_reassignments(k);
        if (r < 0)
                return r;
        if (n > 0)
                qsort(changes, (size_t)n, sizeof(*changes), newest_first);
        done = plan_restore(k, changes, n, b);
        r = apply(k, b, true);
        if (r == -EPERM) {
                drop_unchanged(&k->round->view, b);
                r = apply(k, b, true);
        }
        return r < 0 ? r : save_progress(k, done, n);
}

/* --- verification --- */

/* ListOffsets for the replicated partitions of @subject that @to leads, or all of them if @to is @subject. */
static int build_probe(struct kafka *k, int32_t subject, int32_t to, struct list_offsets_request *req)
{
        const struct kafka_view *v = &k->round->view;
        size_t room = (size_t)(to == subject ? view_node(v, to)->replicas : view_node(v, to)->leaders) + 1;
        struct list_offsets_request_partition *partitions = arena_alloc(&k->arena, room, sizeof(*partitions));
        struct list_offsets_request_topic *topics = arena_alloc(&k->arena, room, sizeof(*topics));
        const struct kafka_topic *last = NULL;

        if (!partitions || !topics)
                return -ENOMEM;
        *req = (struct list_offsets_request){.replica_id = -1, .topics.items = topics};
        for (int32_t i = 0; i < v->n_partitions; i++) {
                const struct kafka_partition *p = &v->partitions[i];

                if (p->m->replica_nodes.n < 2 || !partition_is_on(p, subject) || !partition_is_on(p, to) ||
                    (to != subject && p->m->leader_id != to))
                        continue;
                if (p->topic != last)
                        topics[req->topics.n++] = (struct list_offsets_request_topic){
                                wire_str(p->topic->name), {partitions, 0}};
                last = p->topic;
                topics[req->topics.n - 1].partitions.n++;
                *partitions++ = (struct list_offsets_request_partition){p->m->partition_index, -1, -1};
        }
        return 0;
}

static int32_t count_results(const struct list_offsets_response *res, int16_t code)
{
        int32_t n = 0;

        for (int32_t i = 0; i < res->topics.n; i++)
                for (int32_t p = 0; p < res->topics.items[i].partitions.n; p++)
                        n += res->topics.items[i].partitions.items[p].error_code == code;
        return n;
}

int kafka_probe_leaders(struct kafka *k, const struct kafka_node *n, int32_t *ret_led, bool *ret_ready)
{
        const struct kafka_view *v = &k->round->view;

        *ret_led = 0;
        *ret_ready = true;
        for (int32_t i = 0; i < v->n_nodes; i++) {
                const struct kafka_node *to = &v->nodes[i];
                struct list_offsets_request req;
                struct list_offsets_response res;
                int r;

                if (!to->responds)
                        continue;
                r = build_probe(k, n->id, to->id, &req);
                if (r == 0 && req.topics.n == 0)
                        continue;
                if (r == 0)
                        r = kafka_ask(k, to, KEY_LIST_OFFSETS, &req, &res);
                if (r < 0)
                        return r;
                if (to == n)
                        *ret_led = count_results(&res, KAFKA_NONE) +
                                   count_results(&res, KAFKA_OFFSET_NOT_AVAILABLE);
                else if (count_results(&res, KAFKA_NOT_LEADER_OR_FOLLOWER) +
                                 count_results(&res, KAFKA_OFFSET_NOT_AVAILABLE) >
                         0)
                        *ret_ready = false;
        }
        return 0;
}
