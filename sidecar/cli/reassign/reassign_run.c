/* What `stepdown reassign` does: print a plan, start it, tell how far it is, cancel it.
 *
 * Over Kafka's protocol the controller answers for each partition; through ZooKeeper the list is written for
 * it to find. */
#include "cli/reassign/reassign_run.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/common/json_out.h"
#include "cli/kafka/partition_choice.h"
#include "cli/reassign/reassign_kafka.h"
#include "cli/reassign/reassign_plan.h"
#include "cli/reassign/reassign_size.h"
#include "cli/reassign/reassign_throttle.h"
#include "cli/kafka/successors.h"
#include "cli/kafka/zk_cluster.h"
#include "wire/error.h"

#define DOING "reassignment"

static int refuse(const char *sentence)
{
        return cli_fail(CLI_FAILED, "reassign", "%s", sentence);
}

static void print_document(const struct znode_partition_list *l)
{
        cleanup_with(buf_donep) struct buf text = {0};

        if (znode_partitions_encode(l, &text) == 0 && buf_cstr(&text))
                puts((const char *)text.data);
}

static json_t *document_json(const struct znode_partition_list *l)
{
        cleanup_with(buf_donep) struct buf text = {0};

        return znode_partitions_encode(l, &text) == 0 ? json_loadb((const char *)text.data, text.len, 0, NULL)
                                                      : NULL;
}

/* --- results, one a partition --- */

static json_t *result_json(const struct znode_partition *p, const char *result, const char *error,
                           const char *message)
{
        json_t *j = json_pack("{s:s, s:i}", "topic", p->topic, "partition", (int)p->partition);

        if (p->replicas)
                (void)json_object_set_new(j, "replicas", json_of_ids(p->replicas, (int32_t)p->n_replicas));
        if (result)
                (void)json_object_set_new(j, "result", json_string(result));
        if (error)
                (void)json_object_set_new(j, "error", json_string(error));
        if (message)
                (void)json_object_set_new(j, "message", json_string(message));
        return j;
}

/* Those of @l that did (or did not) get what was asked for, as "[t,0], [t,1]". */
static size_t print_those(const struct znode_partition_list *l, const struct reassign_result *results,
                          bool failed, const char *sentence)
{
        size_t n = 0;

        for (size_t i = 0; i < l->n; i++)
                if ((results[i].error != KAFKA_NONE) == failed)
                        printf("%s[%s,%d]", n++ > 0 ? ", " : sentence, l->items[i].topic,
                               l->items[i].partition);
        if (n > 0)
                putchar('\n');
        return n;
}

static void print_results(const struct reassign *x, json_t *results)
{
        json_t *all = json_pack("{s:o, s:I}", "partitions", results, "skipped", (json_int_t)x->skipped);
        json_t *before = json_array();

        for (size_t i = 0; i < x->before.n; i++)
                (void)json_array_append_new(before, result_json(&x->before.items[i], NULL, NULL, NULL));
        (void)json_object_set_new(all, "before", before);
        if (x->rate > 0)
                (void)json_object_set_new(all, "throttle", json_integer(x->rate));
        if (x->cleared)
                (void)json_object_set_new(all, "throttle", json_string(x->cleared));
        json_out_print(all);
}

/* @done and @undone: the old tool's sentences. */
static int report(const struct reassign *x, const struct reassign_result *results, const char *word,
                  const char *done, const char *undone)
{
        int status = x->skipped > 0 ? CLI_FAILED : CLI_OK;
        json_t *list = json_array();

        for (size_t i = 0; i < x->list.n; i++) {
                const struct znode_partition *p = &x->list.items[i];
                bool failed = results[i].error != KAFKA_NONE;
                const char *error = failed ? kafka_error_name(results[i].error) : NULL;

                (void)json_array_append_new(list, result_json(p, failed ? "failed" : word, error,
                                                              failed ? results[i].message : NULL));
                if (!failed)
                        continue;
                status = CLI_FAILED;
                (void)fprintf(stderr, "stepdown reassign: [%s,%d]: %s%s%s\n", p->topic, p->partition, error,
                              results[i].message ? ": " : "", results[i].message ? results[i].message : "");
        }
        if (x->o->where.json) {
                print_results(x, list);
                return status;
        }
        json_decref(list);
        (void)print_those(&x->list, results, false, done);
        (void)print_those(&x->list, results, true, undone);
        return status;
}

static int no_results(struct reassign *x, int r)
{
        if (r == -EBUSY)
                return cli_fail(CLI_INCOMPLETE, "reassign", "%s", x->c->error);
        return r == -EPROTO || r == -ENOSPC ? refuse(x->c->error) : cluster_fail(x->c, r);
}

/* --- plan --- */

static int plan(struct reassign *x)
{
        char error[JSON_FILE_TEXT_SIZE];
        int r;

        r = cluster_moving(x->c, &x->moving, &x->n_moving);
        if (r == 0)
                r = cluster_metadata(x->c, NULL, &x->m);
        if (r == 0) /* a new plan keeps the replication factor that a running move is about to give */
                r = reassign_moving_apply(&x->c->arena, x->moving, x->n_moving, MOVING_TARGET, x->m);
        if (r != 0)
                return no_results(x, r);
        if (x->o->topics_file) {
                r = reassign_spread(&x->topics, x->m, x->brokers, x->n_brokers, &x->list, &x->skipped, error);
                if (r < 0)
                        return r == -EINVAL ? refuse(error) : cluster_fail(x->c, r);
        }
        /* The way back, and what must be copied, are measured from the replicas that have the records. */
        if (reassign_moving_apply(&x->c->arena, x->moving, x->n_moving, MOVING_ORIGIN, x->m) < 0)
                return cluster_fail(x->c, -ENOMEM);
        x->skipped += partitions_drop_unknown(&x->list, x->m, DOING);
        partitions_sort(&x->list);
        if (x->list.n == 0)
                return refuse("there is no partition to reassign");
        return reassign_check_brokers(&x->list, x->m, error) < 0 ? refuse(error) : CLI_OK;
}

static int print_plan(struct reassign *x)
{
        struct reassign_size size;
        json_t *j;
        int r;

        r = reassign_current(&x->list, x->m, &x->before);
        if (r == 0)
                r = reassign_size_ask(x->c, &x->list, &x->before, x->m, &size);
        if (r < 0)
                return cluster_fail(x->c, r);
        if (x->o->generate) {
                puts("Current partition replica assignment");
                print_document(&x->before);
                puts("\nProposed partition reassignment configuration");
        } else {
                puts("This is a dry run (Use --execute to do the actual reassignment. The following is the "
                     "replica "
                     "assignment. Save it for the status check option.");
        }
        print_document(&x->list);
        if (x->o->where.json) {
                j = document_json(&x->list);
                (void)json_object_set_new(j, "copies", reassign_size_json(&size, x->rate));
                json_out_print(j);
        } else { /* not among what is to be saved */
                (void)fflush(stdout);
                reassign_size_print(&size, x->rate, stderr);
        }
        return x->skipped > 0 ? CLI_FAILED : CLI_OK;
}

/* --- execute --- */

/* What any controller works on now, whoever asked for it. */
static int list_moving(struct reassign *x, struct znode_partition_list *ret)
{
        int r = x->c->zk ? zk_cluster_submitted(x->c->zk, ZNODE_REASSIGN, ret) : 0;

        return r < 0 ? r : reassign_kafka_list(x->c, ret);
}

static int in_progress(const struct znode_partition_list *now)
{
        (void)fprintf(stderr, "Partition reassignment currently in progress for ");
        partitions_print(now, stderr);
        (void)fprintf(stderr, ". Aborting operation\n");
        return CLI_FAILED;
}

/* The way back, before anything is changed. */
static void print_before(const struct reassign *x)
{
        puts("Current replica assignment. Save it to go back with --manual-assignment-json-file.");
        print_document(&x->before);
        (void)fflush(stdout);
}

static int refuse_second(struct reassign *x)
{
        struct znode_partition_list now = {0};
        int r, status = CLI_OK;

        if (x->o->additional)
                return CLI_OK;
        r = reassign_kafka_list(x->c, &now);
        if (r < 0)
                return no_results(x, r);
        if (now.n > 0)
                status = in_progress(&now);
        znode_partitions_done(&now);
        return status;
}

static int require_space(struct reassign *x)
{
        struct reassign_size size;
        int r = reassign_size_ask_with(x->c, &x->list, &x->before, x->moving, x->n_moving, x->m, &size);

        if (r == 0)
                r = reassign_size_require_space(x->c, &size, true);
        return r < 0 ? no_results(x, r) : CLI_OK;
}

/* Before the first byte is copied; those who do not ask for it leave everything as it is. */
static int set_throttle(struct reassign *x)
{
        bool set, is_kafka;
        int r;

        if (x->rate == 0)
                return CLI_OK;
        x->throttled = true; /* a part of it, when this fails */
        r = reassign_throttle_set(x->c, &x->list, &x->before, x->rate, &set);
        if (r < 0)
                return no_results(x, r);
        if (!set) {
                x->throttled = false;
                x->rate = 0;
                puts("No data to copy: no throttle is set");
                return CLI_OK;
        }
        /* A Stepdown controller removes the throttle itself. */
        if (successors_identify_controller(x->c, &is_kafka) < 0 || is_kafka)
                puts("Warning: You must run --verify periodically, until the reassignment completes, to "
                     "ensure the throttle is removed.");
        printf("The inter-broker throttle limit was set to %" PRId64 " B/s\n", x->rate);
        (void)fflush(stdout);
        return CLI_OK;
}

static int execute_by_kafka(struct reassign *x, struct reassign_result *results)
{
        int status, r;

        status = refuse_second(x) ?: require_space(x);
        if (status != CLI_OK)
                return status;
        print_before(x);
        status = set_throttle(x);
        if (status != CLI_OK)
                return status;
        r = reassign_kafka_alter(x->c, &x->list, false, results);
        return r < 0 ? no_results(x, r) : CLI_OK;
}

static int execute_by_zookeeper(struct reassign *x)
{
        struct znode_partition_list now = {0};
        int r, status;

        print_before(x);
        r = zk_cluster_submitted(x->c->zk, ZNODE_REASSIGN,
                                 &now); /* the throttle of another move is its own */
        status = r < 0       ? cluster_fail(x->c, r)
                 : now.n > 0 ? in_progress(&now)
                             : (require_space(x) ?: set_throttle(x));
        znode_partitions_done(&now);
        if (status != CLI_OK)
                return status;
        r = successors_require(x->c, CHANGE_TO_ASSIGNED, &x->list);
        if (r < 0)
                return no_results(x, r);
        r = zk_cluster_submit(x->c->zk, ZNODE_REASSIGN, &x->list, x->c->error);
        if (r != -EEXIST)
                return r < 0 ? cluster_fail(x->c, r) : CLI_OK;
        r = zk_cluster_submitted(x->c->zk, ZNODE_REASSIGN, &now);
        status = r < 0 ? cluster_fail(x->c, r) : in_progress(&now);
        znode_partitions_done(&now);
        return status;
}

/* A throttle without a move would hold back the next one. */
static void take_throttle_back(struct reassign *x)
{
        struct znode_partition_list now = {0};
        bool was;
        int r;

        r = list_moving(x, &now);
        if (r == 0 && now.n == 0)
                r = reassign_throttle_clear(x->c, &x->list, x->m, &was);
        znode_partitions_done(&now);
        if (r < 0)
                (void)fprintf(
                        stderr,
                        "stepdown reassign: the throttle may still be set: run --verify to remove it\n");
}

static bool is_any_started(const struct reassign *x, const struct reassign_result *results)
{
        for (size_t i = 0; i < x->list.n; i++)
                if (results[i].error == KAFKA_NONE)
                        return true;
        return false;
}

static int execute(struct reassign *x)
{
        struct reassign_result *results = arena_alloc(&x->c->arena, x->list.n + 1, sizeof(*results));
        int status;

        if (!results || reassign_current(&x->list, x->m, &x->before) < 0)
                return cluster_fail(x->c, -ENOMEM);
        status = x->c->zk ? execute_by_zookeeper(x) : execute_by_kafka(x, results);
        if (x->throttled && (status != CLI_OK || !is_any_started(x, results)))
                take_throttle_back(x);
        if (status != CLI_OK)
                return status;
        return report(x, results, "started", "Successfully started reassignment of partitions ",
                      "Failed to reassign partitions ");
}

/* --- verify --- */

static const char *state_of(const struct reassign *x, const struct znode_partition *p,
                            const struct znode_partition_list *moving)
{
        const struct metadata_response_topic *t = cluster_topic(x->m, p->topic);
        const struct metadata_response_partition *now = t ? cluster_partition(t, p->partition) : NULL;

        if (partitions_find(moving, p->topic, p->partition))
                return "is still in progress";
        if (now && (size_t)MAX(now->replica_nodes.n, 0) == p->n_replicas &&
            memcmp(now->replica_nodes.items, p->replicas, p->n_replicas * sizeof(*p->replicas)) == 0)
                return "completed successfully";
        return "failed";
}

/* A throttle is for a move: with the last one it goes. */
static int end_throttle(struct reassign *x, bool moving)
{
        bool was = false, keep = moving || x->o->preserve_throttles;
        int r = keep ? reassign_throttle_find(x->c, &x->list, &was)
                     : reassign_throttle_clear(x->c, &x->list, x->m, &was);

        if (r < 0)
                return no_results(x, r);
        if (was)
                x->cleared = keep ? "kept" : "removed";
        return CLI_OK;
}

static int print_states(struct reassign *x, const struct znode_partition_list *moving)
{
        json_t *list = json_array(), *all = json_pack("{s:o}", "partitions", list);
        int status = CLI_OK, ended;

        puts("Status of partition reassignment:");
        for (size_t i = 0; i < x->list.n; i++) {
                const struct znode_partition *p = &x->list.items[i];
                const char *state = state_of(x, p, moving);

                if (state[0] == 'f')
                        status = CLI_FAILED;
                else if (state[0] == 'i' && status == CLI_OK)
                        status = CLI_INCOMPLETE;
                printf("Reassignment of partition [%s,%d] %s\n", p->topic, p->partition, state);
                (void)json_array_append_new(list, result_json(p,
                                                              state[0] == 'f'   ? "failed"
                                                              : state[0] == 'i' ? "in-progress"
                                                                                : "completed",
                                                              NULL, NULL));
        }
        ended = end_throttle(x, moving->n > 0);
        if (x->cleared)
                (void)json_object_set_new(all, "throttle", json_string(x->cleared));
        if (x->o->where.json)
                json_out_print(all);
        else
                json_decref(all);
        return status == CLI_OK ? ended : status;
}

static int verify(struct reassign *x)
{
        struct znode_partition_list moving = {0};
        int r, status;

        /* What moves is asked before what is: a partition that finishes in between then counts as in
         * progress, never as failed. */
        r = list_moving(x, &moving);
        if (r == 0)
                r = cluster_metadata(x->c, NULL, &x->m);
        partitions_sort(&x->list);
        partitions_sort(&moving);
        status = r < 0 ? no_results(x, r) : print_states(x, &moving);
        znode_partitions_done(&moving);
        return status;
}

/* --- cancel --- */

/* Is something in progress that was not just cancelled? */
static int moves_on(struct reassign *x, bool *ret)
{
        struct znode_partition_list now = {0};
        int r = reassign_kafka_list(x->c, &now);

        *ret = false;
        for (size_t i = 0; r == 0 && i < now.n; i++)
                *ret = *ret || !partitions_find(&x->list, now.items[i].topic, now.items[i].partition);
        znode_partitions_done(&now);
        return r;
}

static int end_throttle_of_cancelled(struct reassign *x)
{
        bool was = false, moving = false;
        int r;

        r = reassign_throttle_find(x->c, &x->list, &was);
        if (r == 0 && was)
                r = moves_on(x, &moving);
        if (r == 0 && was)
                r = cluster_metadata(x->c, NULL, &x->m);
        if (r < 0)
                return no_results(x, r);
        return was ? end_throttle(x, moving) : CLI_OK;
}

static int cancel(struct reassign *x)
{
        struct reassign_result *results;
        int r = 0, status, ended;

        if (!x->o->manual_file)
                r = reassign_kafka_list(x->c, &x->list);
        if (r < 0)
                return no_results(x, r);
        if (x->list.n == 0 && !x->o->where.json) {
                puts("No reassignment is in progress");
                return CLI_OK;
        }
        partitions_sort(&x->list);
        results = arena_alloc(&x->c->arena, x->list.n + 1, sizeof(*results));
        r = results ? 0 : -ENOMEM;
        if (r == 0 && x->list.n > 0)
                r = reassign_kafka_alter(x->c, &x->list, true, results);
        if (r < 0)
                return no_results(x, r);
        for (size_t i = 0; i < x->list.n; i++) {
                if (results[i].error != KAFKA_NO_REASSIGNMENT_IN_PROGRESS)
                        continue;
                results[i].error = KAFKA_NONE; /* it was over by itself: what was asked for is so */
                (void)fprintf(stderr, "No reassignment of partition [%s,%d] is in progress\n",
                              x->list.items[i].topic, x->list.items[i].partition);
        }
        ended = end_throttle_of_cancelled(x);
        status = report(x, results, "cancelled", "Successfully cancelled reassignment of partitions ",
                        "Failed to cancel reassignment of partitions ");
        return status == CLI_OK ? ended : status;
}

int reassign_run(struct reassign *x)
{
        int status;

        if (x->mode == MODE_VERIFY)
                return verify(x);
        if (x->mode == MODE_CANCEL)
                return cancel(x);
        status = plan(x);
        if (status != CLI_OK)
                return status;
        return x->mode == MODE_EXECUTE ? execute(x) : print_plan(x);
}
