/* Watches this broker's log directories and its links to the other brokers, decides its health state
 * (health_core.h) and publishes it in ZooKeeper.
 *
 * The monitor has its own thread, which touches no disk and takes no lock that is held during I/O. Its
 * callbacks run on that thread and must keep to the same rule. */
#pragma once

#include "health/health_core.h"
#include "log/log_manager.h"
#include "zk/zk.h"

struct health_monitor;

struct health_options { /* everything is borrowed */
        int32_t broker_id;
        int64_t timeout_ms;
        const char *listener, *client_id; /* for the probes of other brokers */
        struct zk *zk;
        struct log_manager *logs;
        struct loop *loop; /* not yet running; the monitor starts and stops it */
};

struct health_replicas {
        int32_t offline, damaged;
};

struct health_ops {
        struct health_replicas (*count_replicas)(void *userdata);
        void (*on_round_trip)(int32_t broker_id, int64_t round_trip_us, void *userdata);
        bool (*is_slow_follower)(int32_t broker_id, void *userdata);
        void (*on_disk_error)(void *userdata); /* a probe has failed */
        /* After every decision, which is at least once per tick. @changed: the status differs. */
        void (*on_decided)(const struct health *h, const struct health_status *status, bool changed,
                           void *userdata);
        /* The registered brokers, their reports or health.candidacy have changed. */
        void (*on_cluster)(const struct health_member *members, size_t n, enum candidacy candidacy,
                           void *userdata);
        void *userdata;
};

int health_monitor_new(const struct health_options *o, const struct health_ops *ops,
                       struct health_monitor **ret) must_check;
int health_monitor_start(struct health_monitor *m) must_check;
/* In this order: health_monitor_stop(), zk_free(), loop_free(), health_monitor_free(). Stopping waits for
 * the outstanding disk probes. Both accept NULL. */
void health_monitor_stop(struct health_monitor *m);
struct health_monitor *health_monitor_free(struct health_monitor *m);
DEFINE_FREEP(struct health_monitor, health_monitor_free)

/* The broker has registered in a new session. Any thread. */
void health_monitor_on_registered(struct health_monitor *m);
/* Any thread. */
struct health_status health_monitor_status(struct health_monitor *m);
