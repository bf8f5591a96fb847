#include "health/monitor.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/metrics.h"
#include "base/slog.h"
#include "base/text.h"
#include "health/health_reports.h"
#include "health/disk_probe.h"
#include "health/isolation_core.h"
#include "health/peer_probes.h"

#define CAUSE_ROOM (2 * HEALTH_CAUSE_SIZE) /* text_copy() shortens it without splitting a character */

METRIC_GAUGE(stepped_down, "stepdown_broker_stepped_down",
             "1 while this broker has given up its leadership because it is unhealthy");
METRIC_GAUGE(unreachable, "stepdown_unreachable_brokers",
             "Registered brokers that do not respond to this one");
METRIC_GAUGE(slow_followers, "stepdown_slow_followers",
             "Followers that hold this broker's producers back, or have left ISRs for that");

struct health_monitor {
        struct health_options o;
        struct health_ops ops;
        bool running, stopped;
        struct loop_timer *timer;
        struct loop_task registered_task;
        atomic_bool registered_posted;
        struct health_reports *health_reports;
        struct peer_probes *peers;
        struct disk_probe **disks; /* by entry of log.dirs */
        size_t n_disks;
        struct health health;
        struct health_report report;
        struct health_peers accusers; /* brokers that reported this one as unreachable at the last tick */
        struct {
                struct metric metric;
                char label[48];
        } gauges[N_HEALTH_STATES];
        pthread_mutex_t lock;
        struct health_status status; /* written under the lock */
};

/* What the probes have found, and the first directory that is to blame for each state. */
struct findings {
        struct health_facts facts;
        const char *dirs[N_HEALTH_STATES];
        struct health_replicas replicas;
        bool complete; /* every directory has been probed, or its probe has timed out */
};

/* --- facts --- */

static void blame_dir(struct findings *f, enum health_state state, bool applies, const char *dir)
{
        if (applies && !f->dirs[state])
                f->dirs[state] = dir;
}

static void examine_disks(struct health_monitor *m, struct findings *f)
{
        f->complete = true;
        for (size_t i = 0; i < m->n_disks; i++) {
                const char *dir = log_manager_dir(m->o.logs, i);
                struct disk_state d = disk_probe_state(m->disks[i]);
                bool failed = log_manager_dir_failed(m->o.logs, i);

                blame_dir(f, HEALTH_DISK_FAILED, failed, dir);
                if (failed) /* it serves nothing, so its other faults do not matter */
                        continue;
                blame_dir(f, HEALTH_DISK_HUNG, d.wait_ticks >= HEALTH_TIMEOUT_TICKS, dir);
                blame_dir(f, HEALTH_DISK_FULL, d.full, dir);
                blame_dir(f, HEALTH_DISK_SLOW, d.slow, dir);
                f->facts.disk_wait_ticks = MAX(f->facts.disk_wait_ticks, d.wait_ticks);
                f->complete &= d.probed || d.wait_ticks > 0;
                if (d.error < 0)
                        m->ops.on_disk_error(m->ops.userdata);
        }
        f->replicas = m->ops.count_replicas(m->ops.userdata);
        f->facts.disk_full = f->dirs[HEALTH_DISK_FULL];
        f->facts.disk_slow = f->dirs[HEALTH_DISK_SLOW];
        f->facts.disk_failed = f->dirs[HEALTH_DISK_FAILED] || f->replicas.offline > 0;
        f->facts.damaged_replicas = f->replicas.damaged;
}

/* Acknowledging a report proves that this broker is alive, so that the link itself must be broken. A process
 * that resumes after a pause finds such reports too; it waits one tick for their authors to withdraw them. */
static void acknowledge(struct health_monitor *m, const struct health_member *members, size_t n, bool tick)
{
        struct health_peers accusers = {0}, acknowledged = {0};

        for (size_t i = 0; i < n; i++) {
                if (!health_peers_contain(&members[i].report.unreachable, m->o.broker_id))
                        continue;
                health_peers_add(&accusers, members[i].id);
                if (health_peers_contain(tick ? &m->accusers : &m->report.acknowledged, members[i].id))
                        health_peers_add(&acknowledged, members[i].id);
        }
        m->report.acknowledged = acknowledged;
        if (tick)
                m->accusers = accusers;
}

static void examine_peers(struct health_monitor *m, struct findings *f, bool tick)
{
        size_t n;
        const struct health_member *members = health_reports_members(m->health_reports, &n);

        acknowledge(m, members, n, tick);
        m->report.unreachable.n = 0;
        f->facts.best_peer = N_HEALTH_STATES;
        for (size_t i = 0; i < n; i++)
                if (peer_probes_unreachable(m->peers, &members[i]))
                        health_peers_add(&m->report.unreachable, members[i].id);
                else if (members[i].id != m->o.broker_id)
                        f->facts.best_peer = MIN(f->facts.best_peer, members[i].report.status.state);
        f->facts.isolation = (enum isolation)MAX(isolation_judge(members, n, m->o.broker_id), 0);
}

static void examine_followers(struct health_monitor *m, struct health_peers *ret_slow)
{
        size_t n;
        const struct health_member *members = health_reports_members(m->health_reports, &n);

        for (const struct health_member *b = members; b < members + n; b++) {
                int64_t round_trip_us = peer_probes_round_trip_us(m->peers, b);

                if (round_trip_us >= 0)
                        m->ops.on_round_trip(b->id, round_trip_us, m->ops.userdata);
                if (!m->ops.is_slow_follower(b->id, m->ops.userdata))
                        continue;
                health_peers_add(ret_slow, b->id);
                if (!health_peers_contain(&m->status.slow_followers, b->id))
                        slog_warning("follower-limits-producers",
                                     "a slow follower holds producers back, and will leave the ISR if the "
                                     "minimum allows; check its link, its disk, and moves or consumers that "
                                     "share them",
                                     SL_INT("follower", b->id));
        }
}

/* --- the cause --- */

static void describe_links(const struct health_report *r, char out[CAUSE_ROOM])
{
        const struct health_peers *peers = r->unreachable.n > 0 ? &r->unreachable : &r->acknowledged;
        int used = snprintf(out, CAUSE_ROOM, "%s broker%s",
                            r->unreachable.n > 0 ? "no response from" : "not reachable from",
                            peers->n == 1 ? "" : "s");

        for (int32_t i = 0; i < peers->n && used < HEALTH_CAUSE_SIZE; i++)
                used += snprintf(out + used, (size_t)(CAUSE_ROOM - used), "%s %d", i ? "," : "",
                                 peers->ids[i]);
}

static void describe(const struct health_monitor *m, const struct findings *f, char out[CAUSE_ROOM])
{
        static const char *const faults[N_HEALTH_STATES] = {[HEALTH_DISK_SLOW] = "is slow",
                                                            [HEALTH_DISK_FAILED] = "has failed",
                                                            [HEALTH_DISK_FULL] = "is full",
                                                            [HEALTH_DISK_HUNG] = "does not respond"};
        enum health_state state = m->health.state;

        if (m->health.recovering)
                (void)snprintf(out, CAUSE_ROOM, "the fault is gone; waiting to see that it does not return");
        else if (f->dirs[state])
                (void)snprintf(out, CAUSE_ROOM, "log directory %s %s", f->dirs[state], faults[state]);
        else if (state == HEALTH_ISOLATED)
                describe_links(&m->report, out);
        else if (state == HEALTH_DISK_FAILED)
                (void)snprintf(out, CAUSE_ROOM, "replicas offline after I/O errors: %d", f->replicas.offline);
        else if (state == HEALTH_REPLICAS_DAMAGED)
                (void)snprintf(out, CAUSE_ROOM, "replicas with missing or corrupt records: %d",
                               f->replicas.damaged);
        else /* a slow disk keeps its cause between slow probes */
                (void)snprintf(out, CAUSE_ROOM, "%s", state == HEALTH_DISK_SLOW ? m->status.cause : "");
}

/* --- deciding --- */

static void set_status(struct health_monitor *m, const struct health_status *to)
{
        pthread_mutex_lock(&m->lock);
        m->status = *to;
        pthread_mutex_unlock(&m->lock);
        for (int i = HEALTH_HEALTHY; i < N_HEALTH_STATES; i++)
                metric_set(&m->gauges[i].metric, i == (int)to->state);
        metric_set(&stepped_down, to->stepped_down);
        metric_set(&unreachable, m->report.unreachable.n);
        metric_set(&slow_followers, to->slow_followers.n);
}

static void log_change(const struct health_status *from, const struct health_status *to)
{
        if (to->state > HEALTH_HEALTHY &&
            (to->state != from->state || to->stepped_down != from->stepped_down))
                slog_warning("broker-unhealthy",
                             to->stepped_down ? "this broker is unhealthy and steps down"
                                              : "this broker is unhealthy",
                             SL_STR("state", health_state_name(to->state)), SL_STR("cause", to->cause));
        else if (to->state == HEALTH_HEALTHY && from->state > HEALTH_HEALTHY)
                slog_notice("broker-healthy", "this broker is healthy again",
                            SL_STR("previous", health_state_name(from->state)));
}

static void announce_cluster(struct health_monitor *m)
{
        size_t n;
        const struct health_member *members = health_reports_members(m->health_reports, &n);

        m->ops.on_cluster(members, n, m->health.candidacy, m->ops.userdata);
}

static void decide(struct health_monitor *m, bool tick)
{
        const struct health_status before = m->status;
        struct health_status *now = &m->report.status;
        enum candidacy candidacy = m->health.candidacy;
        struct findings f = {0};
        char cause[CAUSE_ROOM];

        examine_disks(m, &f);
        if (!f.complete)
                return;
        examine_peers(m, &f, tick);
        health_step(&m->health, &f.facts, tick);
        describe(m, &f, cause);
        *now = (struct health_status){.state = m->health.state, .stepped_down = m->health.stepped_down};
        text_copy(now->cause, sizeof(now->cause), cause);
        examine_followers(m, &now->slow_followers);
        set_status(m, now);
        health_reports_publish(m->health_reports, &m->report);
        if (candidacy != m->health.candidacy)
                announce_cluster(m);
        m->ops.on_decided(&m->health, now,
                          now->state != before.state || strcmp(now->cause, before.cause) != 0,
                          m->ops.userdata);
        log_change(&before, now);
}

static int on_tick(struct loop *l, void *userdata)
{
        struct health_monitor *m = userdata;
        size_t n;
        const struct health_member *members = health_reports_members(m->health_reports, &n);

        (void)l;
        for (size_t i = 0; i < m->n_disks; i++)
                if (!log_manager_dir_failed(m->o.logs, i))
                        disk_probe_tick(m->disks[i]);
        peer_probes_tick(m->peers, members, n, m->o.broker_id);
        decide(m, true);
        health_reports_retry(m->health_reports);
        return 0;
}

static void on_probe_changed(void *userdata)
{
        struct health_monitor *m = userdata;

        if (!m->stopped)
                decide(m, false);
}

static void on_health_reports_read(void *userdata)
{
        decide(userdata, false);
        announce_cluster(userdata);
}

static void on_registered(void *userdata)
{
        struct health_monitor *m = userdata;

        atomic_store(&m->registered_posted, false);
        health_reports_read(m->health_reports);
}

/* --- life --- */

static void register_metrics(struct health_monitor *m)
{
        for (int i = HEALTH_HEALTHY; i < N_HEALTH_STATES; i++) {
                (void)snprintf(m->gauges[i].label, sizeof(m->gauges[i].label), "state=\"%s\"",
                               health_state_name((enum health_state)i));
                m->gauges[i].metric = (struct metric){.type = METRIC_T_GAUGE,
                                                      .name = "stepdown_broker_health",
                                                      .help = "1 for this broker's health state",
                                                      .labels = m->gauges[i].label};
                metrics_register(&m->gauges[i].metric);
        }
        metrics_register(&stepped_down);
        metrics_register(&unreachable);
        metrics_register(&slow_followers);
}

static int new_disk_probes(struct health_monitor *m)
{
        size_t n = 0;
        int r = 0;

        while (log_manager_dir(m->o.logs, n))
                n++;
        m->disks = calloc(n + 1, sizeof(struct disk_probe *));
        if (!m->disks)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < n; i++) {
                r = disk_probe_new(m->o.loop, log_manager_dir(m->o.logs, i),
                                   log_manager_dir_space(m->o.logs, i), on_probe_changed, m, &m->disks[i]);
                m->n_disks += r == 0;
        }
        return r;
}

static int64_t tick_ms(const struct health_monitor *m)
{
        return m->o.timeout_ms / HEALTH_TIMEOUT_TICKS;
}

int health_monitor_new(const struct health_options *o, const struct health_ops *ops,
                       struct health_monitor **ret)
{
        cleanup_with(health_monitor_freep) struct health_monitor *m = malloc(sizeof(*m));
        int r;

        if (!m)
                return -ENOMEM;
        *m = (struct health_monitor){.o = *o,
                                     .ops = *ops,
                                     .registered_task = {.fn = on_registered, .userdata = m},
                                     .lock = PTHREAD_MUTEX_INITIALIZER};
        r = health_reports_new(o->zk, o->loop, o->broker_id, o->listener, on_health_reports_read, m,
                               &m->health_reports);
        if (r == 0)
                r = peer_probes_new(o->loop, o->client_id, tick_ms(m), on_probe_changed, m, &m->peers);
        if (r == 0)
                r = new_disk_probes(m);
        if (r == 0)
                r = loop_add_timer(o->loop, on_tick, m, &m->timer);
        if (r < 0)
                return r;
        register_metrics(m);
        *ret = TAKE_PTR(m);
        return 0;
}

int health_monitor_start(struct health_monitor *m)
{
        int r;

        loop_timer_arm(m->timer, 0, tick_ms(m));
        r = loop_thread_start(m->o.loop);
        m->running = r == 0;
        return r;
}

void health_monitor_stop(struct health_monitor *m)
{
        if (!m || m->stopped)
                return;
        if (m->running) {
                loop_stop(m->o.loop);
                loop_thread_join(m->o.loop);
        }
        m->stopped = true;
        m->timer = loop_timer_remove(m->timer);
        m->peers = peer_probes_free(m->peers);
        if (m->health_reports)
                health_reports_close(m->health_reports);
        for (size_t i = 0; i < m->n_disks; i++)
                disk_probe_stop(m->disks[i]);
}

struct health_monitor *health_monitor_free(struct health_monitor *m)
{
        if (!m)
                return NULL;
        health_monitor_stop(m);
        for (int i = HEALTH_HEALTHY; i < N_HEALTH_STATES; i++)
                metrics_unregister(&m->gauges[i].metric);
        for (size_t i = 0; i < m->n_disks; i++)
                disk_probe_free(m->disks[i]);
        free(m->disks);
        health_reports_free(m->health_reports);
        free(m);
        return NULL;
}

void health_monitor_on_registered(struct health_monitor *m)
{
        if (!atomic_exchange(&m->registered_posted, true))
                loop_post_task(m->o.loop, &m->registered_task);
}

struct health_status health_monitor_status(struct health_monitor *m)
{
        struct health_status status;

        pthread_mutex_lock(&m->lock);
        status = m->status;
        pthread_mutex_unlock(&m->lock);
        return status;
}
