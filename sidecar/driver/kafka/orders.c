/* The requests that reorder replicas and elect leaders, and the test that the leaders have moved. */
#include <inttypes.h>
#include <string.h>

#include "base/slog.h"
#include "driver/kafka/kafka.h"
#include "driver/kafka/step_internal.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/describe_log_dirs.h"
#include "wire/elect_leaders.h"
#include "wire/error.h"
#include "wire/list_offsets.h"

#define ELECTION_ROUNDS 8 /* for one batch; the next step plans the rest again */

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
                                                  "; check that all its brokers are registered, and uncordon "
                                                  "any cordoned log directory of theirs (%.*s)",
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
static int elect(struct kafka *k, const struct succession *list, int32_t n)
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
                const struct kafka_partition *p = list[i].partition;

                if (i == 0 || p->topic != list[i - 1].partition->topic)
                        topics[req.topic_partitions.n++] = (struct elect_leaders_request_topic_partitions){
                                wire_str(p->topic->name), {&indexes[i], 0}};
                topics[req.topic_partitions.n - 1].partitions.n++;
                indexes[i] = p->m->partition_index;
        }
        r = kafka_ask_controller(k, KEY_ELECT_LEADERS, &req, &res);
        return r < 0 ? r : kafka_error(k, res.error_code, "ElectLeaders", "Alter", NULL);
}

/* Moves the elections that are not @unfit from @rest to @held, and requests them. */
static int elect_fit(struct kafka *k, const struct lags *unfit, struct order_batch *rest,
                     struct order_batch *held)
{
        int32_t first = held->n_elections, kept = 0;

        for (const struct succession *e = rest->elections; e < rest->elections + rest->n_elections; e++)
                if (followers_find(&k->round->view, unfit, e->partition))
                        rest->elections[kept++] = *e;
                else
                        held->elections[held->n_elections++] = *e;
        rest->n_elections = kept;
        return elect(k, held->elections + first, held->n_elections - first);
}

/* Gives the partitions of the @unfit successors the orders that the view shows. It overwrites @b. */
static int take_back(struct kafka *k, const struct lags *unfit, struct order_batch *b)
{
        const struct kafka_view *v = &k->round->view;
        int32_t n = 0;

        for (const struct replica_order *o = b->orders; o < b->orders + b->n_orders; o++) {
                const struct kafka_partition *p = view_partition(v, wire_str(o->topic), o->partition);

                if (!followers_find(v, unfit, p))
                        continue;
                b->orders[n] = *o;
                b->orders[n++].before = p->m->replicas;
        }
        return n > 0 ? reorder(k, b->orders, n, true) : 0;
}

/* Elects each successor as soon as it is caught up, so that none waits for another with an ageing mark. */
static int elect_in_rounds(struct kafka *k, struct order_batch *b, bool restore)
{
        struct order_batch *rest = arena_alloc(&k->arena, 1, sizeof(*rest));
        struct lags unfit = {0};
        int r = 0, undone;

        if (!rest)
                return -ENOMEM;
        *rest = *b;
        b->n_elections = 0;
        for (int i = 0; r == 0 && i < ELECTION_ROUNDS && rest->n_elections > 0; i++) {
                r = kafka_find_unfit(k, rest, &unfit);
                if (r < 0 || unfit.n == (size_t)rest->n_elections)
                        break;
                r = elect_fit(k, &unfit, rest, b);
        }
        if (r == 0 && unfit.n > 0)
                kafka_report_unfit(k, &unfit);
        undone = restore ? 0 : take_back(k, &unfit, rest);
        return r < 0 ? r : undone;
}

int kafka_apply(struct kafka *k, struct order_batch *b, bool restore)
{
        struct lags unfit = {0};
        /* Kafka's own rebalance elects the first replica. STEP_MAY_RESTORE has checked a restoration. */
        int r = b->n_orders > 0 && !restore ? kafka_find_unfit(k, b, &unfit) : 0;

        if (r == 0 && unfit.n > 0) {
                followers_defer(&k->round->view, &unfit, b);
                if (b->n_elections == 0)
                        kafka_report_unfit(k, &unfit);
        }
        if (r == 0 && b->n_orders > 0)
                r = reorder(k, b->orders, b->n_orders, restore);
        /* A reordering can take seconds, so the elections need log ends of their own. */
        return r < 0 ? r : elect_in_rounds(k, b, restore);
}

int kafka_revert(struct kafka *k, const struct order_batch *b)
{
        return reorder(k, b->orders, b->n_orders, true);
}

static int assign_slot(struct kafka *k, const int32_t *replicas, int32_t n)
{
        struct alter_partition_reassignments_request_partition partition = {0, {(int32_t *)replicas, n}};
        struct alter_partition_reassignments_request_topic topic = {wire_str(k->topic), {&partition, 1}};
        struct alter_partition_reassignments_request req = {.timeout_ms = (int32_t)k->timeout_ms,
                                                            .allow_replication_factor_change = true,
                                                            .topics = {&topic, 1}};
        int r = send_reorder(k, &req);

        if (r == 0)
                slog_notice("slot-topic-moved", "replacing the offline replicas of the drain slot's topic",
                            SL_STR("topic", k->topic));
        return r;
}

/* Kafka rejects an assignment that names a broker whose log directories are all cordoned (KIP-1066), or one
 * that was unregistered, even if it has the replica already. An offline broker may be either. */
static bool accepts_replicas(struct kafka *k, const struct kafka_node *n)
{
        struct describe_log_dirs_request_topic none;
        const struct describe_log_dirs_request req = {.topics = {&none, 0}};
        struct describe_log_dirs_response res;

        if (!node_responds(n) || kafka_ask_blocking(k, KAFKA_DISKS, n, KEY_DESCRIBE_LOG_DIRS, &req, &res) < 0)
                return false;
        for (int32_t i = 0; i < res.results.n; i++)
                if (res.results.items[i].error_code == KAFKA_NONE && !res.results.items[i].is_cordoned)
                        return true;
        return false;
}

/* Queries only the brokers that a plan names, because the request can block on a disk. */
static bool plan_around_unfit(struct kafka *k)
{
        struct step *s = &k->round->step;
        int32_t unfit[KAFKA_NODES_MAX], n_unfit = 0;

        for (;;) {
                int32_t n_before = n_unfit;

                for (int32_t i = 0; i < s->n_slot_replicas && n_unfit < KAFKA_NODES_MAX; i++)
                        if (!accepts_replicas(k, view_node(s->view, s->slot_replicas[i])))
                                unfit[n_unfit++] = s->slot_replicas[i];
                if (n_unfit == n_before)
                        return n_unfit > 0;
                if (!step_plan_repair(s, unfit, n_unfit))
                        return false;
        }
}

int kafka_move_slot(struct kafka *k, const int32_t *replicas, int32_t n)
{
        const struct step *s = &k->round->step;
        int r = assign_slot(k, replicas, n);
        const struct reason why = k->reply->why;

        if (r != -EPERM)
                return r;
        if (plan_around_unfit(k))
                return assign_slot(k, s->slot_replicas, s->n_slot_replicas);
        k->reply->why = why;
        return r;
}

int kafka_check_alter_right(struct kafka *k)
{
        return reorder(k, NULL, 0, false);
}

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

                if (p->m->n_replicas < 2 || !partition_is_on(p, subject) || !partition_is_on(p, to) ||
                    (to != subject && p->m->leader_id != to))
                        continue;
                if (p->topic != last)
                        topics[req->topics.n++] = (struct list_offsets_request_topic){
                                wire_str(p->topic->name), {partitions, 0}};
                last = p->topic;
                topics[req->topics.n - 1].partitions.n++;
                *partitions++ = (struct list_offsets_request_partition){p->m->partition_index, -1, -1, 1};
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

static int32_t count_requested(const struct list_offsets_request *req)
{
        int32_t n = 0;

        for (int32_t i = 0; i < req->topics.n; i++)
                n += req->topics.items[i].partitions.n;
        return n;
}

/* Any other result, or none, leaves open whether the broker still serves the partition. */
static int32_t count_denials(const struct list_offsets_response *res)
{
        return count_results(res, KAFKA_NOT_LEADER_OR_FOLLOWER) +
               count_results(res, KAFKA_UNKNOWN_TOPIC_OR_PARTITION) +
               count_results(res, KAFKA_REPLICA_NOT_AVAILABLE) + count_results(res, KAFKA_STORAGE_ERROR);
}

int kafka_probe_leaders(struct kafka *k, const struct kafka_node *n, int32_t *ret_led, bool *ret_ready)
{
        const struct kafka_view *v = &k->round->view;

        *ret_led = 0;
        *ret_ready = true;
        for (int32_t i = 0; i < v->n_nodes; i++) {
                KAFKA_SCRATCH(k);
                const struct kafka_node *to = &v->nodes[i];
                struct list_offsets_request req;
                struct list_offsets_response res;
                int r;

                if (!node_responds(to))
                        continue;
                r = build_probe(k, n->id, to->id, &req);
                if (r == 0 && req.topics.n == 0)
                        continue;
                if (r == 0)
                        r = kafka_ask(k, to, KEY_LIST_OFFSETS, &req, &res);
                if (r < 0)
                        return r;
                if (to == n)
                        *ret_led = MAX(count_requested(&req) - count_denials(&res), 0);
                /* The topic may have been deleted since the view. */
                else if (count_results(&res, KAFKA_NONE) +
                                 count_results(&res, KAFKA_UNKNOWN_TOPIC_OR_PARTITION) <
                         count_requested(&req))
                        *ret_ready = false;
        }
        return 0;
}
