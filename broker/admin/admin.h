/* The admin HTTP listener: the drain API (D1), health, cluster view, metrics.
 *
 * Runs on a thread of its own (libmicrohttpd); a request that the controller answers is suspended meanwhile,
 * so no thread waits. What concerns the whole cluster is answered by the active controller; any other broker
 * answers 307 with the controller's address, or 503 while there is none. Bodies are at most 64 KiB. */
#pragma once

#include <stdint.h>

#include "base/catch_up_core.h"
#include "base/util.h"
#include "http/http_server.h"
#include "zk/znode_health.h"

struct controller;
struct admin;

struct admin_broker_status {       /* of this broker, for GET /v1/broker */
        const char *state;         /* "starting" "running" "draining" "stopping" */
        int64_t epoch;             /* -1: not registered */
        int64_t started_ms;        /* wall clock, of the process: tells one life from the next */
        int64_t abandoned_records; /* see last_records_abandoned(); read after `leaders` */
        int32_t leaders, leaders_rf1, replicas, under_replicated, offline;
        bool in_sync; /* every replica here is in its ISR */
        bool zookeeper_connected, lease_valid;
        bool caught_up; /* as in_sync, but without damaged replicas and those that a reassignment is adding */
        bool fenced;    /* there is no lease, and no ISR confirms this broker as its leader */
        bool counts_stale; /* the replicas could not be counted in time; the numbers are the last known */
        struct health_status health;
        struct catch_up_forecast catch_up;
};

struct admin_env {
        int32_t broker_id;
        const char *zookeeper_connect;
        struct controller *controller;
        /* On the HTTP thread or the controller's; must not block. cluster_id: "" while none is known; the
         * string outlives the admin. */
        const char *(*cluster_id)(void *userdata);
        void (*broker_status)(struct admin_broker_status *ret, void *userdata);
        bool (*is_broker_host)(const char *host, void *userdata); /* of a live broker; may be NULL */
        void *userdata;
};

struct admin_listener {
        const char *host;
        uint16_t port;           /* 0: the kernel's choice */
        int max_connections;     /* 0: the HTTP server's default */
        bool closed;             /* see http_server_options */
        struct http_files files; /* TLS and token; copied */
};

/* -errno, and a sentence in *ret_error (the caller's). The strings of @env must outlive the admin. */
int admin_new(const struct admin_env *env, const struct admin_listener *at, struct admin **ret,
              char **ret_error) must_check;
/* For a listener with TLS that advertises @host: reloads its files when they change, and exports its expiry.
 * Their paths must outlive @a. Call it and admin_free() on @loop. -ENOMEM. */
int admin_watch_certificate(struct admin *a, const char *host, struct loop *loop) must_check;
uint16_t admin_port(const struct admin *a);
/* Read certificate, key, CA and token anew; the old ones stay when that fails. [any thread] */
int admin_reload(struct admin *a, char **ret_error) must_check;
struct admin *admin_free(struct admin *a); /* answers what waits with 503 and joins the thread */
DEFINE_FREEP(struct admin, admin_free)
