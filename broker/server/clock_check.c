/* See clock_check.h. One chain of ZooKeeper operations runs per session: write, pause, write. */
#include "server/clock_check.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/slog.h"
#include "server/clock_check_core.h"
#include "zk/znode_slot.h"

#define ZNODE_CLOCK ZNODE_STEPDOWN "/clock"
#define INTERVAL_MS 60000
#define RETRY_MS    1000

METRIC_GAUGE(offset, "stepdown_clock_offset_seconds", "How far this broker's clock is ahead of ZooKeeper's");

struct clock_checker {
        struct zk *zk;
        struct loop *loop;
        struct reference_clock check;
        bool running; /* an operation of the chain is outstanding */
        bool warned;
        struct slog_gate failures;
};

static void on_written(const struct zk_result *res, void *userdata);

static void on_paused(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;

        c->running = !zk_session_has_ended(res->r) &&
                     zk_set(c->zk, c->loop, ZNODE_CLOCK, "", -1, on_written, c) == 0;
}

static void pause_for(struct clock_checker *c, int64_t delay_ms)
{
        c->running = zk_delay(c->zk, c->loop, delay_ms, on_paused, c) == 0;
}

static void on_created(const struct zk_result *res, void *userdata)
{
        if (res->r == 0 || res->r == -EEXIST || zk_session_has_ended(res->r))
                on_paused(res, userdata);
        else
                pause_for(userdata, RETRY_MS);
}

/* Under an Apache Kafka controller, no other broker creates the parent. */
static void on_parent_created(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;

        c->running = !zk_session_has_ended(res->r) &&
                     zk_create(c->zk, c->loop, ZNODE_CLOCK, "", false, false, on_created, c) == 0;
}

static void take_reading(struct clock_checker *c, int64_t zookeeper_ms)
{
        int64_t offset_ms;
        bool wrong;

        reference_clock_on_reading(&c->check, zookeeper_ms, clock_boot_ms());
        clock_limit_expiry(c->check.origin_ms);
        offset_ms = clock_real_ms() - clock_boot_ms() - c->check.origin_ms;
        metric_set(&offset, offset_ms / 1000);
        metrics_register(&offset);
        wrong = llabs(offset_ms) > CLOCK_TOLERANCE_MS;
        if (wrong && !c->warned)
                slog_warning("clock-differs",
                             "this broker's clock differs from ZooKeeper's; data expires by the earlier one. "
                             "Check "
                             "the time synchronization of both hosts",
                             SL_INT("offset_ms", offset_ms));
        c->warned = wrong;
}

static void on_written(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;
        int64_t suppressed;

        if (zk_session_has_ended(res->r)) {
                c->running = false;
        } else if (res->r == -ENOENT) {
                c->running = zk_create(c->zk, c->loop, ZNODE_STEPDOWN, "", false, false, on_parent_created,
                                       c) == 0;
        } else if (res->r == 0) {
                take_reading(c, res->stat.mtime_ms);
                pause_for(c, INTERVAL_MS);
        } else {
                if (!c->check.known && slog_gate_pass(&c->failures, clock_mono_ms(), &suppressed))
                        slog_warning("clock-unchecked",
                                     "cannot write " ZNODE_CLOCK
                                     "; retention by time and compaction wait for it",
                                     SL_ERR(res->r), SL_INT("suppressed", suppressed));
                pause_for(c, c->check.known ? INTERVAL_MS : RETRY_MS);
        }
}

void clock_checker_on_session(struct clock_checker *c)
{
        if (!c->running)
                on_paused(&(const struct zk_result){0}, c);
}

int clock_checker_new(struct zk *zk, struct loop *loop, struct clock_checker **ret)
{
        struct clock_checker *c = calloc(1, sizeof(*c));

        if (!c)
                return -ENOMEM;
        *c = (struct clock_checker){.zk = zk, .loop = loop};
        clock_limit_expiry(CLOCK_ORIGIN_UNKNOWN);
        *ret = c;
        return 0;
}

struct clock_checker *clock_checker_free(struct clock_checker *c)
{
        free(c);
        return NULL;
}
