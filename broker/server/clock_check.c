/* See clock_check.h. One chain of ZooKeeper operations runs per session: write, survey the other brokers if
 * need be, pause, write. */
#include "server/clock_check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/metrics.h"
#include "base/parse.h"
#include "base/slog.h"
#include "server/clock_check_core.h"
#include "zk/znode_clock.h"
#include "zk/znode_slot.h"

#define PATH_SIZE      64
#define UNCONFIRMED_MS 10000
#define INTERVAL_MS    60000
#define RETRY_MS       1000

METRIC_GAUGE(
        offset, "stepdown_clock_offset_seconds",
        "How far this broker's clock is ahead of ZooKeeper's, or of the other hosts' if those are earlier");

struct clock_checker {
        struct zk *zk;
        struct loop *loop;
        struct metadata_cache *metadata;
        int32_t broker_id;
        char path[PATH_SIZE];
        struct znode_clock own;
        struct reference_clock check;
        struct buf unread; /* int32_t: the brokers that the survey has yet to read; the last is being read */
        bool running;      /* an operation of the chain is outstanding */
        bool has_limit, warned, warned_unconfirmed;
        struct slog_gate failures;
};

static void on_written(const struct zk_result *res, void *userdata);

static void on_paused(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;
        char text[ZNODE_CLOCK_SIZE];

        c->own.time_ms = clock_real_ms();
        znode_clock_encode(&c->own, text);
        c->running = !zk_session_has_ended(res->r) &&
                     zk_set(c->zk, c->loop, c->path, text, -1, on_written, c) == 0;
}

static void pause_for(struct clock_checker *c, int64_t delay_ms)
{
        c->running = zk_delay(c->zk, c->loop, delay_ms, on_paused, c) == 0;
}

static void on_failure(struct clock_checker *c, int r)
{
        int64_t suppressed;

        if (zk_session_has_ended(r)) {
                c->running = false;
                return;
        }
        if (!c->has_limit && slog_gate_pass(&c->failures, clock_mono_ms(), &suppressed))
                slog_warning("clock-unchecked",
                             "cannot write or read " ZNODE_CLOCK
                             "; retention by time and compaction wait for it",
                             SL_ERR(r), SL_INT("suppressed", suppressed));
        pause_for(c, c->has_limit ? INTERVAL_MS : RETRY_MS);
}

/* --- the result --- */

static int64_t own_origin_ms(void)
{
        return clock_real_ms() - clock_boot_ms();
}

static void conclude(struct clock_checker *c)
{
        const int64_t own_ms = own_origin_ms(), limit_ms = reference_clock_limit(&c->check, own_ms);
        const bool differs = llabs(own_ms - c->check.origin_ms) > CLOCK_TOLERANCE_MS;
        const bool unconfirmed = c->check.has_other_host && !reference_clock_is_confirmed(&c->check, own_ms);

        clock_limit_expiry(limit_ms);
        c->has_limit = true;
        metric_set(&offset,
                   (own_ms - (unconfirmed ? c->check.witness_origin_ms : c->check.origin_ms)) / 1000);
        metrics_register(&offset);
        if (differs && !c->warned)
                slog_warning("clock-differs",
                             "this broker's clock differs from ZooKeeper's; data expires by the earlier one. "
                             "Check the time synchronization of both hosts",
                             SL_INT("offset_ms", own_ms - c->check.origin_ms));
        if (unconfirmed && !c->warned_unconfirmed)
                slog_warning("clock-unconfirmed",
                             "no broker on another host confirms the time, so data expires late. Correct the "
                             "clocks, start such a broker, or move all replicas off those that are gone",
                             SL_INT("delay_ms", MIN(own_ms, c->check.origin_ms) - limit_ms));
        c->warned = differs;
        c->warned_unconfirmed = unconfirmed;
        pause_for(c, unconfirmed ? UNCONFIRMED_MS : INTERVAL_MS);
}

/* --- the survey --- */

struct search {
        int32_t broker_id;
        bool has_replica;
};

static void find_replica(const struct metadata_partition *p, void *userdata)
{
        struct search *s = userdata;

        for (int32_t i = 0; i < p->n_replicas; i++)
                s->has_replica |= p->replicas[i] == s->broker_id;
}

/* A broker is retired if it is offline and has no replicas, which only complete metadata can show. */
static bool is_member(const struct clock_checker *c, int32_t broker_id)
{
        struct search s = {.broker_id = broker_id};
        struct metadata_broker broker;

        if (metadata_cache_is_filling(c->metadata, clock_mono_ms()) ||
            !metadata_cache_broker(c->metadata, c->broker_id, &broker) ||
            metadata_cache_broker(c->metadata, broker_id, &broker))
                return true;
        metadata_cache_each(c->metadata, find_replica, &s);
        return s.has_replica;
}

static int32_t last_unread(const struct clock_checker *c)
{
        int32_t id;

        memcpy(&id, c->unread.data + c->unread.len - sizeof(id), sizeof(id));
        return id;
}

static void on_read(const struct zk_result *res, void *userdata);

static void read_next(struct clock_checker *c)
{
        char path[PATH_SIZE];

        if (c->unread.len == 0 || reference_clock_is_confirmed(&c->check, own_origin_ms())) {
                conclude(c);
                return;
        }
        (void)snprintf(path, sizeof(path), ZNODE_CLOCK "/%d", last_unread(c));
        c->running = zk_get(c->zk, c->loop, path, NULL, on_read, c) == 0;
}

static void on_read(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;
        struct znode_clock theirs;

        /* A failed read does not show that there is no other host. */
        if (res->r < 0 && res->r != -ENOENT) {
                on_failure(c, res->r);
                return;
        }
        if (res->r == 0 && znode_clock_decode(res->data, res->data_len, &theirs) == 0 &&
            strcmp(theirs.host, c->own.host) != 0)
                reference_clock_on_witness(&c->check, theirs.time_ms, clock_boot_ms(),
                                           c->check.has_other_host || is_member(c, last_unread(c)));
        c->unread.len -= sizeof(int32_t);
        read_next(c);
}

static void on_listed(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;
        int r = res->r;

        c->unread.len = 0;
        for (size_t i = 0; r == 0 && i < res->n_children; i++) {
                int32_t id;

                if (parse_int32(res->children[i], 0, INT32_MAX, &id) == 0 && id != c->broker_id)
                        r = buf_append(&c->unread, &id, sizeof(id));
        }
        if (r < 0) {
                on_failure(c, r);
                return;
        }
        reference_clock_begin_survey(&c->check);
        read_next(c);
}

/* --- publishing --- */

static void on_created(const struct zk_result *res, void *userdata)
{
        if (res->r == 0 || res->r == -EEXIST)
                on_paused(res, userdata);
        else
                on_failure(userdata, res->r);
}

static void create(struct clock_checker *c, const struct zk_result *previous, const char *path, zk_fn next)
{
        c->running = !zk_session_has_ended(previous->r) &&
                     zk_create(c->zk, c->loop, path, "", false, false, next, c) == 0;
}

static void on_parent_created(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;

        create(c, res, c->path, on_created);
}

static void on_root_created(const struct zk_result *res, void *userdata)
{
        create(userdata, res, ZNODE_CLOCK, on_parent_created);
}

static void on_written(const struct zk_result *res, void *userdata)
{
        struct clock_checker *c = userdata;

        if (res->r == -ENOENT) {
                /* Under an Apache Kafka controller, no other broker creates the root. */
                create(c, res, ZNODE_STEPDOWN, on_root_created);
                return;
        }
        if (res->r < 0) {
                on_failure(c, res->r);
                return;
        }
        reference_clock_on_reading(&c->check, res->stat.mtime_ms, clock_boot_ms());
        if (reference_clock_is_confirmed(&c->check, own_origin_ms()))
                conclude(c);
        else
                c->running = zk_children(c->zk, c->loop, ZNODE_CLOCK, NULL, on_listed, c) == 0;
}

/* Brokers that cannot read the boot ID count as one host. */
static void read_host(char out[ZNODE_CLOCK_HOST_SIZE])
{
        cleanup_with(closep) int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);

        memset(out, 0, ZNODE_CLOCK_HOST_SIZE);
        if (fd < 0 || fs_pread_full(fd, out, ZNODE_CLOCK_HOST_SIZE - 1, 0) < 0 || out[0] == '\0' ||
            strchr(out, ' '))
                (void)snprintf(out, ZNODE_CLOCK_HOST_SIZE, "unknown");
}

void clock_checker_on_session(struct clock_checker *c)
{
        if (!c->running)
                on_paused(&(const struct zk_result){0}, c);
}

int clock_checker_new(struct zk *zk, struct loop *loop, int32_t broker_id, struct metadata_cache *metadata,
                      struct clock_checker **ret)
{
        struct clock_checker *c = calloc(1, sizeof(*c));

        if (!c)
                return -ENOMEM;
        *c = (struct clock_checker){.zk = zk, .loop = loop, .metadata = metadata, .broker_id = broker_id};
        (void)snprintf(c->path, sizeof(c->path), ZNODE_CLOCK "/%d", broker_id);
        read_host(c->own.host);
        clock_limit_expiry(CLOCK_ORIGIN_UNKNOWN);
        *ret = c;
        return 0;
}

struct clock_checker *clock_checker_free(struct clock_checker *c)
{
        if (c)
                buf_done(&c->unread);
        free(c);
        return NULL;
}
