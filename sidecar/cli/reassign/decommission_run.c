#include "cli/reassign/decommission_run.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/parse.h"
#include "cli/kafka/elect_leaders.h"
#include "cli/kafka/hidden_topics.h"
#include "cli/kafka/partition_choice.h"
#include "cli/kafka/successors.h"
#include "cli/reassign/move_show.h"
#include "cli/reassign/reassign_throttle.h"
#include "wire/error.h"

#define POLL_US    500000
#define MEASURE_MS 3000 /* between two queries of the bytes that remain */

struct run {
        struct decommission *d;
        bool until_offline, throttled, saw_replicas;
        size_t last_moving; /* reassignments in progress at the previous poll; SIZE_MAX: unknown */
        uint64_t last_plan; /* its digest at that poll */
        struct move_progress progress;
        int64_t measured_ms;
};

void decommission_print(const struct decommission *d, const char *fmt, ...)
{
        char line[1024];
        va_list ap;

        va_start(ap, fmt);
        (void)vsnprintf(line, sizeof(line), fmt, ap);
        va_end(ap);
        (void)fflush(stdout);
        /* Not through stderr's stream, which --json collects into its error message. */
        (void)dprintf(d->c->o->json ? STDERR_FILENO : STDOUT_FILENO, "%s\n", line);
}

/* --- polling --- */

static void add_address(struct decommission *d, const struct metadata_response_broker *b)
{
        size_t len = strlen(d->bootstrap);
        char host[256], address[HOST_PORT_SIZE];

        if (b->host.len <= 0 || len + 1 + sizeof(address) > sizeof(d->bootstrap))
                return;
        (void)snprintf(host, sizeof(host), "%.*s", (int)b->host.len, b->host.data);
        format_host_port(host, (uint16_t)b->port, address);
        (void)snprintf(d->bootstrap + len, sizeof(d->bootstrap) - len, "%s%s", len > 0 ? "," : "", address);
}

/* The controller comes first: its metadata lags the least. */
static void learn_brokers(struct decommission *d, const struct metadata_response *m)
{
        d->bootstrap[0] = '\0';
        for (int controller = 1; controller >= 0; controller--)
                for (int32_t i = 0; i < m->brokers.n; i++)
                        if ((m->brokers.items[i].node_id == m->controller_id) == controller)
                                add_address(d, &m->brokers.items[i]);
        d->c->kafka.bootstrap = d->bootstrap;
}

/* Fetches the cluster's state and plans. Frees all that the cluster's arenas hold. */
static int decommission_poll(struct decommission *d)
{
        struct reassign_moving *moving = NULL;
        struct metadata_response *m = NULL;
        struct cluster *c = d->c;
        int r;

        arena_done(&c->arena);
        arena_done(&c->kafka.arena);
        c->error[0] = '\0';
        r = cluster_moving(c, &moving, &d->in.n_moving);
        if (r == 0)
                r = cluster_metadata(c, NULL, &m);
        if (r != 0)
                return r;
        if (!cluster_is_live(m, m->controller_id)) { /* a broker that has just started lists no topics */
                (void)snprintf(c->error, sizeof(c->error), "the cluster has no active controller");
                return -EAGAIN;
        }
        learn_brokers(d, m);
        d->in.moving = moving;
        d->in.metadata = m;
        d->in.has_started = d->started > 0;
        return decommission_plan(&c->arena, &d->in, &d->plan);
}

bool decommission_is_online(const struct decommission *d)
{
        for (int32_t i = 0; i < d->in.n_leaving; i++)
                if (cluster_is_live(d->in.metadata, d->in.leaving[i]))
                        return true;
        return false;
}

static int measure(struct decommission *d, struct reassign_size *ret)
{
        return reassign_size_ask_with(d->c, &d->plan.moves, &d->plan.before, d->in.moving, d->in.n_moving,
                                      d->in.metadata, ret);
}

int decommission_prepare(struct decommission *d, struct reassign_size *ret)
{
        struct cluster *c = d->c;
        int r = decommission_poll(d);

        if (r == 0 && d->in.topic && !cluster_topic(d->in.metadata, d->in.topic))
                return cli_fail(CLI_FAILED, c->verb,
                                "topic %s does not exist, or ACLs hide it: see stepdown topics list",
                                d->in.topic);
        if (r == 0 && !d->in.topic)
                r = hidden_topics_check(c, d->in.metadata);
        if (r == 0)
                r = measure(d, ret);
        if (r != 0)
                return cluster_fail(c, r);
        /* With reassignments in progress this is a resume, which must still remove their throttle. */
        if (d->plan.too_few_brokers && d->in.n_moving == d->plan.unrelated)
                return cli_fail(CLI_FAILED, c->verb, "%s", d->plan.problem);
        return reassign_size_require_space(c, ret, true) < 0 ? cli_fail(CLI_FAILED, c->verb, "%s", c->error)
                                                             : CLI_OK;
}

int decommission_require_progress(const struct decommission *d)
{
        if (d->plan.blocked == 0 && d->plan.stalled == 0)
                return CLI_OK;
        return cli_fail(d->plan.too_few_brokers ? CLI_FAILED : CLI_INCOMPLETE, d->c->verb, "%s",
                        d->plan.problem);
}

static void print_progress(struct run *run)
{
        struct decommission *d = run->d;
        struct reassign_size size;

        if (d->plan.unrelated == 0 && clock_mono_ms() - run->measured_ms >= MEASURE_MS) {
                run->progress.bytes = measure(d, &size) == 0 && size.unknown == 0 ? size.bytes : 0;
                run->measured_ms = clock_mono_ms();
        }
        move_progress_show(&run->progress, &d->plan, d->in.n_moving);
}

/* --- changing the cluster --- */

static int start_moves(struct decommission *d)
{
        struct metadata_response *kafka = NULL;
        int r = d->plan.shortened.n > 0 ? successors_metadata(d->c, &kafka) : 0;
        /* Apache Kafka would go on waiting for the replica that the new target lacks, for good. So those
         * moves are cancelled, and the next plan begins from the original replicas. */
        const struct znode_partition_list *moves = kafka ? &d->plan.shortened : &d->plan.moves;
        struct reassign_result *results = arena_alloc(&d->c->arena, moves->n, sizeof(*results));
        size_t before = d->started;

        if (r < 0 || !results)
                return r ?: -ENOMEM;
        r = kafka || d->in.factor > 0 ? reassign_kafka_alter(d->c, moves, kafka != NULL, results)
                                      : reassign_kafka_move(d->c, moves, results);
        if (r < 0)
                return r;
        for (size_t i = 0; i < moves->n; i++)
                d->started += results[i].error == KAFKA_NONE;
        if (d->started > before || (d->in.n_moving > 0 && !kafka))
                return 0; /* the next plan includes the rejected ones */
        (void)snprintf(d->c->error, sizeof(d->c->error), "cannot reassign partition %.249s-%d: %.200s",
                       moves->items[0].topic, moves->items[0].partition,
                       results[0].message ? results[0].message : kafka_error_name(results[0].error));
        return -EPROTO;
}

static int set_throttle(struct run *run)
{
        struct decommission *d = run->d;
        int r = reassign_throttle_set_online(d->c, &d->plan.moves, &d->plan.before, d->rate, d->in.metadata);
        size_t len = strlen(d->c->error);

        if (r == -EPROTO)
                (void)snprintf(d->c->error + len, sizeof(d->c->error) - len,
                               "; omit --throttle if the controller is an Apache Kafka broker");
        run->throttled |= r == 0;
        return r;
}

static int advance(struct run *run)
{
        struct decommission *d = run->d;
        struct reassign_size size;
        int r = 0;

        if (d->plan.unrelated > 0) /* throttle rates are per broker, so that reassignment owns them */
                return 0;
        /* A partition that has just completed may still count twice, and would be evened out for nothing. */
        if (decommission_is_rebalance(&d->in) && d->in.factor == 0 && d->in.n_moving > 0)
                d->plan.moves.n = d->plan.before.n = 0;
        if (d->plan.moves.n > 0)
                r = measure(d, &size) ?: reassign_size_require_space(d->c, &size, false);
        if (r == 0 && d->rate > 0 && (d->plan.moves.n > 0 || !run->throttled))
                r = set_throttle(run);
        if (r < 0 || d->plan.moves.n == 0)
                return r;
        run->last_moving = SIZE_MAX; /* small partitions complete before the next poll */
        return start_moves(d);
}

/* A rebalance moves replicas from any broker. If it saw no move and was given no rate, no throttle is its
 * own. */
static int clear_throttle(struct run *run, bool *ret_was)
{
        struct decommission *d = run->d;
        int32_t *all = arena_alloc(&d->c->arena, d->plan.n_shares + 1, sizeof(*all));

        if (!all)
                return -ENOMEM;
        if (!decommission_is_rebalance(&d->in))
                return reassign_throttle_clear_from(d->c, d->in.leaving, d->in.n_leaving, NULL,
                                                    d->in.metadata, ret_was);
        if (d->rate == 0 && !run->saw_replicas)
                return 0;
        for (size_t i = 0; i < d->plan.n_shares; i++)
                all[i] = d->plan.shares[i].id;
        return reassign_throttle_clear_from(d->c, all, (int32_t)d->plan.n_shares, d->in.topic, d->in.metadata,
                                            ret_was);
}

/* Even leaders are part of a rebalance's result, so it is finished only when the metadata shows them. */
static int return_leaders(struct decommission *d)
{
        cleanup_with(znode_partitions_done) struct znode_partition_list chosen = {0};
        const struct elect_leaders_response *elected;
        int r;

        if (d->plan.misled == 0)
                return 1;
        r = d->in.topic ? partitions_choose(d->in.metadata, d->in.topic, -1, &chosen) : 0;
        if (r == 0)
                r = elect_leaders(d->c, ELECT_PREFERRED, d->in.topic ? &chosen : NULL, &elected);
        if (r < 0)
                return r;
        (void)snprintf(
                d->c->error, sizeof(d->c->error),
                "the replicas are in place, but %zu partition(s) are not led by their preferred replica: "
                "stepdown preferred-election reports why",
                d->plan.misled);
        return -EBUSY;
}

/* 1: finished. 0: in progress. -EBUSY: nothing can progress. Other errors are those of the requests. */
static int act(struct run *run)
{
        struct decommission *d = run->d;
        const struct elect_leaders_response *elected;
        bool throttled = false;
        int r;

        /* A topic that has needed no move has no throttle to remove, and need not wait for other topics. */
        if (d->plan.moves.n > 0 || (d->in.n_moving > 0 && (!d->in.topic || run->saw_replicas)))
                return advance(run);
        move_progress_close(&run->progress);
        r = d->in.n_moving > 0 ? 0 : clear_throttle(run, &throttled);
        if (r < 0)
                return r;
        run->saw_replicas |= throttled;
        if (d->plan.remaining > 0 || (run->until_offline && decommission_is_online(d))) {
                (void)snprintf(d->c->error, sizeof(d->c->error), "%.511s",
                               d->plan.remaining > 0 ? d->plan.problem
                                                     : "the stop command succeeded, but a broker is still "
                                                       "registered: check that it stops");
                return -EBUSY;
        }
        if (decommission_is_rebalance(&d->in))
                return return_leaders(d);
        /* A reassignment keeps a leader that stays, even if it is no longer the preferred replica. A
         * preferred replica that cannot lead is no reason to fail. */
        if (run->saw_replicas || decommission_is_online(d))
                r = elect_leaders(d->c, ELECT_PREFERRED, NULL, &elected);
        return r < 0 ? r : 1;
}

static uint64_t digest_of(const struct znode_partition_list *l)
{
        uint64_t digest = l->n;

        for (size_t i = 0; i < l->n; i++)
                for (size_t k = 0; k < l->items[i].n_replicas; k++)
                        digest = (digest * 31 + (uint32_t)l->items[i].partition) * 31 +
                                 (uint32_t)l->items[i].replicas[k];
        return digest;
}

/* Metadata lists both the old and the new replicas for a moment after a reassignment completes. A plan is
 * trusted only if none completed since the previous poll. A rebalance depends on every count, so its plan
 * must also be the same as then. */
static bool is_settled(struct run *run)
{
        const struct decommission *d = run->d;
        uint64_t plan =
                decommission_is_rebalance(&d->in) && d->in.n_moving == 0 ? digest_of(&d->plan.moves) : 0;
        bool settled = run->last_moving == d->in.n_moving && run->last_plan == plan;

        run->last_moving = d->in.n_moving;
        run->last_plan = plan;
        return settled;
}

static int give_up(struct run *run, int r)
{
        const struct cluster *c = run->d->c;
        int status;

        move_progress_close(&run->progress);
        status = cluster_fail(c, r);
        (void)fprintf(stderr, "stepdown %s: run the same command again to resume\n", c->verb);
        if (r == -EBUSY)
                return CLI_INCOMPLETE;
        return r == -EPROTO || r == -ENOSPC ? CLI_FAILED : status;
}

int decommission_run(struct decommission *d, bool until_offline)
{
        struct run run = {.d = d,
                          .until_offline = until_offline,
                          .last_moving = SIZE_MAX,
                          .progress.fd = d->c->o->json ? STDERR_FILENO : STDOUT_FILENO};
        int64_t failing_since_ms = 0;

        for (;; (void)usleep(POLL_US)) {
                int r = decommission_poll(d);

                if (r == 0) {
                        const bool settled = is_settled(&run);

                        run.saw_replicas |= d->plan.remaining > 0;
                        if (settled || !d->plan.too_few_brokers)
                                print_progress(&run);
                        if (!settled)
                                continue;
                        r = act(&run);
                }
                if (r > 0)
                        return CLI_OK;
                /* Elections, restarts and deleted topics cause errors that pass. */
                if (r == 0)
                        failing_since_ms = 0;
                else if (failing_since_ms == 0)
                        failing_since_ms = clock_mono_ms();
                else if (clock_mono_ms() - failing_since_ms >= d->c->o->timeout_ms)
                        return give_up(&run, r);
        }
}
