/* One question to the broker serves every /readyz that comes meanwhile; it has less time than a kubelet
 * gives. */
#include "probes.h"

#include <errno.h>
#include <string.h>

#include "http/http_server.h"
#include "http/renewal.h"
#include "monitor/monitor.h"

#define READY_MS 800  /* a probe's own limit is one second by default */
#define WAIT_MAX 1024 /* more than there are connections */

struct probes {
        const struct sidecar_config *config;
        struct http_server *server;
        struct renewal renewal;
        struct drain_run *run;
        struct protection *protection;
        struct monitor *monitor; /* NULL: no status page */
        struct querier *client;
        struct query *call; /* GET /v1/broker, while somebody waits for it */
        struct http_request *waiting[WAIT_MAX];
        size_t n_waiting;
};

/* --- readiness --- */

static const char *why_not_ready(const struct broker_answer *b, int32_t wanted)
{
        if (wanted >= 0 && b->broker != wanted)
                return "the local admin endpoint belongs to another broker";
        if (b->fenced)
                return "fenced: no confirmed ZooKeeper session";
        if (b->epoch == DRAIN_UNKNOWN && !b->no_epochs)
                return "not registered";
        if (strcmp(b->state, "running") != 0)
                return b->state;
        if (b->in_sync)
                return NULL;
        return b->fault[0] ? b->fault : "catching up: some local replicas are not in sync";
}

static void answer_ready(struct http_request *r, const char *why)
{
        if (why) /* it can name a partition */
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "not_ready",
                                 r->may_read ? why : "the broker is not ready; send the token to see why");
        else
                http_reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "status", "ready"));
}

static void answer_all(struct probes *p, const char *why)
{
        for (size_t i = 0; i < p->n_waiting; i++)
                answer_ready(p->waiting[i], why);
        p->n_waiting = 0;
}

static void on_broker(const struct controller_result *res, void *userdata)
{
        struct probes *p = userdata;

        if (res->broker)
                answer_all(p, why_not_ready(res->broker, drain_run_status(p->run)->broker));
        else
                answer_all(p, res->message[0] ? res->message : "the broker is not responding");
}

static void get_readyz(struct http_request *r)
{
        struct probes *p = r->owner;
        const struct driver_request request = {.op = DRIVER_OWN_STATUS,
                                               .endpoint = drain_run_broker_base(p->run),
                                               .broker = drain_run_status(p->run)->broker};

        /* A probe that relies on this parameter must not take an unverified gate for a verified one. */
        if (http_query(r, "verified")) {
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_request",
                                 "/readyz has no parameter verified; run stepdown-sidecar --verify-gate");
                return;
        }
        /* The gate is ready as soon as it can respond, because Kafka's repair needs it. */
        if (sidecar_is_gate(p->config)) {
                answer_ready(r, NULL);
                return;
        }
        if (p->n_waiting == WAIT_MAX ||
            (!p->call && query_send(p->client, &request, on_broker, p, &p->call) < 0)) {
                answer_ready(r, "cannot query the broker: out of memory");
                return;
        }
        http_wait_begin(r);
        p->waiting[p->n_waiting++] = r;
}

/* --- the others --- */

static void get_livez(struct http_request *r)
{
        http_reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "status", "alive"));
}

static void get_status(struct http_request *r)
{
        struct probes *p = r->owner;
        const struct stop_status *st = drain_run_status(p->run);
        const char *format = http_query(r, "format");
        char line[512];
        struct buf text;

        if (!format || strcmp(format, "json") == 0) {
                http_reply_json(r, MHD_HTTP_OK, drain_status_to_json(st));
                return;
        }
        if (strcmp(format, "text") != 0) {
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_request", "format must be json or text");
                return;
        }
        buf_init(&text, 0);
        drain_status_line(st, line, sizeof(line));
        if (buf_printf(&text, "%s\n", line) < 0 || drain_status_print_blocked(st, &text) < 0) {
                buf_done(&text);
                http_reply_error(r, MHD_HTTP_INTERNAL_SERVER_ERROR, "out_of_memory", "out of memory");
                return;
        }
        http_reply_text(r, MHD_HTTP_OK, "text/plain; charset=utf-8", &text);
}

/* It never starts an examination, so that no client of this listener can put load on the cluster. */
static void get_protection(struct http_request *r)
{
        const struct findings *f = protection_findings(((struct probes *)r->owner)->protection);

        if (f)
                http_reply_json(r, findings_are_protected(f) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE,
                                r->may_read ? findings_to_json(f)
                                            : json_pack("{s:b}", "protected", findings_are_protected(f)));
        else
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "not_examined",
                                 "the first examination has not finished");
}

static void get_monitor(struct http_request *r)
{
        monitor_serve(((struct probes *)r->owner)->monitor, r);
}

static const struct http_route routes[] = {
        {"GET", "/livez", HTTP_OPEN, get_livez},
        {"GET", "/readyz", HTTP_OPEN, get_readyz},
        {"GET", "/status", HTTP_READS, get_status},
        {"GET", "/protection", HTTP_OPEN, get_protection},
        {"GET", "/metrics", HTTP_OPEN, http_reply_metrics},
        MONITOR_ROUTES(get_monitor),
};

/* --- life --- */

static struct http_files files_of(const struct sidecar_config *c)
{
        /* The stand-alone gate has a token already, and no admin API. */
        bool has_own = sidecar_is_gate(c) && !c->admin_token_file[0];

        return (struct http_files){.prefix = "http",
                                   .cert = c->http_cert_file,
                                   .key = c->http_key_file,
                                   .token = has_own ? c->gate_token_file : c->admin_token_file};
}

int probes_check(const struct sidecar_config *config, char **ret_error)
{
        struct http_files files = files_of(config);

        *ret_error = NULL;
        return config->http_listener[0] != '\0' ? http_files_check(&files, ret_error) : 0;
}

int probes_new(struct loop *loop, const struct sidecar_config *config, struct drain_run *run,
               struct protection *protection, struct probes **ret, char **ret_error)
{
        cleanup_with(probes_freep) struct probes *p = calloc(1, sizeof(*p));
        struct http_server_options o = {
                .loop = loop,
                .owner = p,
                .routes = routes,
                .n_routes = ARRAY_SIZE(routes),
                .files = files_of(config),
                .closed = sidecar_has_credentials(config),
        };
        struct driver_config driver = sidecar_config_driver(config);
        char host[256];
        int r;

        *ret_error = NULL;
        if (!p)
                return -ENOMEM;
        p->config = config;
        p->run = run;
        p->protection = protection;
        o.host = host;
        r = sidecar_config_listener(config->http_listener, host, &o.port);
        if (r < 0)
                return r;
        driver.call_timeout_ms = READY_MS;
        r = querier_new(loop, &driver, &p->client);
        renewal_begin(&p->renewal, &o.files);
        if (r == 0)
                r = monitor_new(loop, config, &p->monitor);
        if (r == 0)
                r = http_server_new(&o, &p->server, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(p);
        return 0;
}

struct probes *probes_free(struct probes *p)
{
        if (!p)
                return NULL;
        answer_all(p, "the sidecar is stopping");
        (void)monitor_free(p->monitor);
        (void)http_server_free(p->server);
        (void)querier_free(p->client);
        free(p);
        return NULL;
}

int probes_identify(struct probes *p, const struct http_identity *who)
{
        return querier_identify(p->client, who);
}

int probes_reload(struct probes *p, char **ret_error)
{
        return http_server_reload(p->server, ret_error);
}

void probes_renew(struct probes *p)
{
        struct http_files files = files_of(p->config);

        renewal_check(&p->renewal, &files, p->server);
}
