#include "cli/reassign/decommission_run.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/parse.h"
#include "cli/kafka/elect_leaders.h"
#include "cli/reassign/reassign_throttle.h"
#include "wire/error.h"

#define POLL_US   500000
#define REPEAT_MS 30000 /* an unchanged progress line is repeated at this interval */

struct run {
        struct decommission *d;
        bool until_offline, throttled, saw_replicas;
        size_t last_moving; /* reassignments in progress at the previous poll; SIZE_MAX: unknown */
        char line[700];
        int64_t line_ms;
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

int decommission_poll(struct decommission *d)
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
        return decommission_plan(&c->arena, &d->in, &d->plan);
}

bool decommission_is_online(const struct decommission *d)
{
        for (int32_t i = 0; i < d->in.n_leaving; i++)
                if (cluster_is_live(d->in.metadata, d->in.leaving[i]))
                        return true;
        return false;
}

static void print_progress(struct run *run)
{
        const struct decommission_plan *p = &run->d->plan;
        char line[sizeof(run->line)], waiting[80] = "";

        if (p->unrelated > 0)
                (void)snprintf(waiting, sizeof(waiting), "; waiting for %zu other reassignment(s)",
                               p->unrelated);
        (void)snprintf(line, sizeof(line), "partitions remaining: %zu (%zu moving)%s%s%s", p->remaining,
                       run->d->in.n_moving - p->unrelated, waiting, p->problem[0] ? "; " : "", p->problem);
        if (strcmp(line, run->line) == 0 && clock_mono_ms() - run->line_ms < REPEAT_MS)
                return;
        memcpy(run->line, line, sizeof(line));
        run->line_ms = clock_mono_ms();
        decommission_print(run->d, "%s", line);
}

/* --- changing the cluster --- */

static int start_moves(struct decommission *d)
{
        const struct znode_partition_list *moves = &d->plan.moves;
        struct reassign_result *results = arena_alloc(&d->c->arena, moves->n, sizeof(*results));
        size_t before = d->started;
        int r = results ? reassign_kafka_move(d->c, moves, results) : -ENOMEM;

        if (r < 0)
                return r;
        for (size_t i = 0; i < moves->n; i++)
                d->started += results[i].error == KAFKA_NONE;
        if (d->started > before || d->in.n_moving > 0)
                return 0; /* the next plan includes the rejected ones */
        (void)snprintf(d->c->error, sizeof(d->c->error), "cannot reassign partition %.249s-%d: %.200s",
                       moves->items[0].topic, moves->items[0].partition,
                       results[0].message ? results[0].message : kafka_error_name(results[0].error));
        return -EPROTO;
}

static int advance(struct run *run)
{
        struct decommission *d = run->d;

        if (d->plan.unrelated > 0) /* throttle rates are per broker, so that reassignment owns them */
                return 0;
        if (d->rate > 0 && (d->plan.moves.n > 0 || !run->throttled)) {
                int r = reassign_throttle_set_online(d->c, &d->plan.moves, &d->plan.before, d->rate,
                                                     d->in.metadata);

                if (r == -EPROTO) {
                        size_t len = strlen(d->c->error);

                        (void)snprintf(d->c->error + len, sizeof(d->c->error) - len,
                                       "; omit --throttle if the controller is an Apache Kafka broker");
                }
                if (r < 0)
                        return r;
                run->throttled = true;
        }
        if (d->plan.moves.n == 0)
                return 0;
        run->last_moving = SIZE_MAX; /* small partitions complete before the next poll */
        return start_moves(d);
}

/* 1: finished. 0: in progress. -EBUSY: nothing can progress. Other errors are those of the requests. */
static int act(struct run *run)
{
        struct decommission *d = run->d;
        const struct elect_leaders_response *elected;
        bool throttled = false;
        int r;

        if (d->plan.moves.n > 0 || d->in.n_moving > 0)
                return advance(run);
        r = reassign_throttle_clear_from(d->c, d->in.leaving, d->in.n_leaving, d->in.metadata, &throttled);
        if (r < 0)
                return r;
        run->saw_replicas |= throttled;
        if (d->plan.remaining > 0 || (run->until_offline && decommission_is_online(d))) {
                (void)snprintf(d->c->error, sizeof(d->c->error), "%s",
                               d->plan.remaining > 0 ? d->plan.problem
                                                     : "the stop command succeeded, but a broker is still "
                                                       "registered: check that it stops");
                return -EBUSY;
        }
        /* A reassignment keeps a leader that stays, even if it is no longer the preferred replica. A
         * preferred replica that cannot lead is no reason to fail. */
        if (run->saw_replicas || decommission_is_online(d))
                r = elect_leaders(d->c, ELECT_PREFERRED, NULL, &elected);
        return r < 0 ? r : 1;
}

/* Metadata lists both the old and the new replicas for a moment after a reassignment completes. A plan is
 * trusted only if none completed since the previous poll. */
static bool is_settled(struct run *run)
{
        bool settled = run->last_moving == run->d->in.n_moving;

        run->last_moving = run->d->in.n_moving;
        return settled;
}

static int give_up(const struct decommission *d, int r)
{
        int status = cluster_fail(d->c, r);

        (void)fprintf(stderr, "stepdown decommission: run the same command again to resume\n");
        if (r == -EBUSY)
                return CLI_INCOMPLETE;
        return r == -EPROTO ? CLI_FAILED : status;
}

int decommission_run(struct decommission *d, bool until_offline)
{
        struct run run = {.d = d, .until_offline = until_offline, .last_moving = SIZE_MAX};
        int64_t failing_since_ms = 0;

        for (;; (void)usleep(POLL_US)) {
                int r = decommission_poll(d);

                if (r == 0) {
                        run.saw_replicas |= d->plan.remaining > 0;
                        print_progress(&run);
                        if (!is_settled(&run))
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
                        return give_up(d, r);
        }
}
