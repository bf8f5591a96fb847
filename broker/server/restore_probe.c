/* A second ZooKeeper session that tells a restored server from an unreachable one; see the header. */
#include "server/restore_probe.h"

#include <errno.h>

#include "backup/backup_store.h"
#include "base/metrics.h"
#include "base/slog.h"
#include "zk/zk.h"

/* The broker's own session gets at least this long to reach a server that the probe has reached. */
#define MIN_WAIT_MS INT64_C(10000)
#define POLL_MS     1000

METRIC_GAUGE(restored, "stepdown_zookeeper_restored",
             "1 while ZooKeeper rejects this broker because its data is older than what the broker has seen");

struct restore_probe {
        struct restore_probe_options o;
        struct loop_timer *timer;
        struct zk *session;
        bool was_connected; /* at the previous check */
        bool has_detected;
        bool is_reading; /* the callback then frees a probe without a timer */
};

static void stop(struct restore_probe *p)
{
        loop_timer_disarm(p->timer);
        p->session = zk_free(p->session);
        p->was_connected = p->has_detected = false;
}

static void on_recovery_read(const struct zk_result *res, void *userdata)
{
        cleanup_with(backup_marks_done) struct backup_marks marks = {0};
        struct restore_probe *p = userdata;

        p->is_reading = false;
        if (!p->timer) {
                free(p);
                return;
        }
        if (res->r < 0 || !res->data || !p->has_detected)
                return;
        backup_marks_parse(res->data, res->data_len, &marks);
        if (!marks.recovering)
                p->o.on_recovery(marks.recovery_id, p->o.userdata);
}

static int on_check(struct loop *l, void *userdata)
{
        struct restore_probe *p = userdata;
        const struct zk_options o = {
                .connect = p->o.connect, .session_timeout_ms = p->o.session_timeout_ms, .event_loop = l};
        bool connected = p->session && zk_is_connected(p->session);

        if (connected && p->has_detected && !p->is_reading)
                p->is_reading = zk_get(p->session, l, ZNODE_RECOVERY, NULL, on_recovery_read, p) == 0;
        if (connected && p->was_connected && !p->has_detected) {
                slog_error("zookeeper-restored",
                           "ZooKeeper accepts new sessions but rejects this broker's: it was probably "
                           "restored from a backup. Run stepdown recover-metadata",
                           SL_STR("zookeeper", p->o.connect));
                metric_set(&restored, 1);
                p->has_detected = true;
                loop_timer_arm(p->timer, POLL_MS, POLL_MS);
                p->o.on_restored(p->o.userdata);
                return 0;
        }
        if (!connected && (p->was_connected || !p->session)) {
                p->session = zk_free(p->session);
                (void)!zk_new(&o, &p->session); /* retried at the next check */
        }
        p->was_connected = connected;
        return 0;
}

void restore_probe_set_disconnected(struct restore_probe *p, bool disconnected)
{
        int64_t interval_ms = MAX(p->o.session_timeout_ms, MIN_WAIT_MS);

        stop(p);
        metric_set(&restored, 0);
        if (disconnected)
                loop_timer_arm(p->timer, p->o.session_timeout_ms, interval_ms);
}

int restore_probe_new(struct loop *loop, const struct restore_probe_options *o, struct restore_probe **ret)
{
        cleanup_with(freep) struct restore_probe *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        p->o = *o;
        r = loop_add_timer(loop, on_check, p, &p->timer);
        if (r < 0)
                return r;
        metrics_register(&restored);
        *ret = TAKE_PTR(p);
        return 0;
}

struct restore_probe *restore_probe_free(struct restore_probe *p)
{
        if (!p)
                return NULL;
        stop(p);
        (void)loop_timer_remove(TAKE_PTR(p->timer));
        if (!p->is_reading)
                free(p);
        return NULL;
}
