/* The admin listener as a whole: its server, and the way to the controller. */
#include "admin/admin.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "admin/http.h"
#include "controller/controller.h"

#define RENEWAL_MS 10000

void admin_format_address(const char *host, uint16_t port, bool tls, char out[300])
{
        (void)snprintf(out, 300, strchr(host, ':') ? "%s[%s]:%u" : "%s%s:%u", tls ? "https://" : "", host,
                       port);
}

void admin_reply_to_controller(struct http_request *r)
{
        const struct admin *a = admin_of(r);
        struct controller_location where;
        char address[300];

        r->retry_after_s = 1;
        if (controller_locate(a->env.controller, &where) < 0 || where.admin_host[0] == '\0') {
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "no_controller",
                                 "no active controller is known; retry");
                return;
        }
        if (where.id == a->env.broker_id) {
                http_reply_error(
                        r, MHD_HTTP_SERVICE_UNAVAILABLE, "controller_loading",
                        "this broker was just elected controller and is loading the cluster state; retry");
                return;
        }
        admin_format_address(where.admin_host, where.admin_port, where.admin_tls, address);
        if (asprintf(&r->location, "%s%s%s", where.admin_tls ? "" : "http://", address, http_target(r)) < 0)
                r->location = NULL;
        http_reply_json(r, MHD_HTTP_TEMPORARY_REDIRECT,
                        json_pack("{s:s, s:s, s:i}", "error", "not_controller", "message",
                                  "another broker is the controller; see Location", "controller",
                                  (int)where.id));
}

static const char *cluster_id_of(void *admin)
{
        const struct admin *a = admin;

        return a->env.cluster_id(a->env.userdata);
}

int admin_new(const struct admin_env *env, const struct admin_listener *at, struct admin **ret,
              char **ret_error)
{
        cleanup_with(admin_freep) struct admin *a = calloc(1, sizeof(*a));
        const struct http_server_options o = {
                .host = at->host,
                .port = at->port,
                .max_connections = at->max_connections,
                .owner = a,
                .routes = admin_routes,
                .n_routes = admin_n_routes,
                .files = at->files,
                .closed = at->closed,
                .cluster_id = cluster_id_of,
                .allows_origin = admin_allows_origin,
        };
        int r;

        *ret_error = NULL;
        if (!a)
                return -ENOMEM;
        a->env = *env;
        a->files = at->files;
        renewal_begin(&a->renewal, &a->files);
        r = http_server_new(&o, &a->server, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(a);
        return 0;
}

static int on_renewal_timer(struct loop *, void *userdata)
{
        struct admin *a = userdata;

        renewal_check(&a->renewal, &a->files, a->server);
        return 0;
}

static int64_t read_expiry(void *server)
{
        return http_server_expiry_s(server);
}

int admin_watch_certificate(struct admin *a, const char *host, struct loop *loop)
{
        int r = loop_add_timer(loop, on_renewal_timer, a, &a->renewal_timer);

        if (r < 0)
                return r;
        (void)snprintf(a->renewal.host, sizeof(a->renewal.host), "%s", host);
        loop_timer_arm(a->renewal_timer, RENEWAL_MS, RENEWAL_MS);
        a->expiry = (struct metric){.type = METRIC_T_CALLBACK,
                                    .name = "stepdown_tls_certificate_expiry_timestamp_seconds",
                                    .help = "When the listener's certificate chain expires",
                                    .labels = "listener=\"admin.listener\"",
                                    .read = read_expiry,
                                    .userdata = a->server};
        metrics_register(&a->expiry);
        return 0;
}

uint16_t admin_port(const struct admin *a)
{
        return http_server_port(a->server);
}

int admin_reload(struct admin *a, char **ret_error)
{
        return http_server_reload(a->server, ret_error);
}

struct admin *admin_free(struct admin *a)
{
        if (!a)
                return NULL;
        if (a->renewal_timer)
                metrics_unregister(&a->expiry);
        (void)loop_timer_remove(a->renewal_timer);
        (void)http_server_free(a->server);
        free(a);
        return NULL;
}
