/* What the handlers of the admin listener share. Internal to admin/. */
#pragma once

#include "admin/admin.h"
#include "stop/host_stop_core.h"
#include "base/metrics.h"
#include "http/renewal.h"

struct admin {
        struct admin_env env;
        struct http_server *server;
        struct http_files files;
        struct renewal renewal;
        struct loop_timer *renewal_timer; /* NULL without TLS */
        struct metric expiry;
        int n_large; /* requests for what grows with the cluster, under way; HTTP thread */
};

extern const struct http_route admin_routes[];
extern const size_t admin_n_routes;

static inline struct admin *admin_of(const struct http_request *r)
{
        return r->owner;
}

/* 307 to the active controller, or 503 when none is known. */
void admin_reply_to_controller(struct http_request *r);

/* "host:port"; with TLS "https://host:port". */
void admin_format_address(const char *host, uint16_t port, bool tls, char out[300]);

/* Adds the members slot_holders, demotions and cluster_shutdown to @o. */
struct slot_view;
void admin_set_slot(json_t *o, const struct slot_view *slot);

/* The value of a member `health`. NULL: out of memory. */
json_t *admin_health_json(const struct health_status *h);

/* See http_server_options. */
bool admin_allows_origin(void *admin, const char *origin);

/* handlers */
/* Reads the query parameters of host_stop_core.h. If they are invalid, it responds and returns false. */
bool admin_take_host(struct http_request *r, struct host_stop *ret);
void admin_put_drain(struct http_request *r);
void admin_get_drain(struct http_request *r);
void admin_delete_drain(struct http_request *r);
void admin_put_demotion(struct http_request *r);
void admin_get_demotion(struct http_request *r);
void admin_delete_demotion(struct http_request *r);
void admin_get_check(struct http_request *r);
void admin_get_broker_info(struct http_request *r);
void admin_get_drains(struct http_request *r);
void admin_get_cluster(struct http_request *r);
void admin_get_partitions(struct http_request *r);
void admin_get_broker(struct http_request *r);
void admin_get_page(struct http_request *r);
void admin_get_livez(struct http_request *r);
void admin_get_readyz(struct http_request *r);
