#include "monitor/monitor.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/list.h"
#include "driver/documents.h"
#include "http/status_files.h"
#include "monitor/cluster_metrics.h"

#define QUERY_MS        30000
#define SHARED_MS       2000
#define CHECK_SHARED_MS 5000 /* a check reads the settings of every topic on the broker */

/* A query in progress, or its result. */
struct shared_query {
        struct list node;
        struct monitor *monitor;
        enum driver_op op;
        int32_t broker;
        struct query *call; /* NULL: the result is here */
        struct buf waiting; /* of struct http_request * */
        int64_t expires_ms;
        unsigned status;
        struct buf body; /* with status 0: why the cluster did not respond */
};

struct monitor {
        const struct sidecar_config *config;
        struct querier *driver;
        struct loop_timer *timer;
        struct list queries;
        struct document cluster; /* the last one; zeroed if the cluster is unreadable */
};

static void respond(const struct shared_query *q, struct http_request *r)
{
        cleanup_with(buf_donep) struct buf copy = {0};

        if (q->body.len == 0 || buf_append(&copy, q->body.data, q->body.len - 1) < 0)
                http_reply_json(r, MHD_HTTP_OK, NULL);
        else if (q->status == 0)
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "unavailable", (const char *)q->body.data);
        else
                http_reply_text(r, q->status, "application/json", &copy);
}

static void finish(struct shared_query *q, int status, const char *text)
{
        struct http_request **waiting = (void *)q->waiting.data;

        q->call = NULL;
        q->expires_ms = clock_mono_ms() + (q->op == DRIVER_CHECK ? CHECK_SHARED_MS : SHARED_MS);
        q->status = (unsigned)status;
        (void)!buf_append(&q->body, text, strlen(text) + 1); /* respond() reports an empty body */
        for (size_t i = 0; i < q->waiting.len / sizeof(struct http_request *); i++)
                respond(q, waiting[i]);
        buf_done(&q->waiting);
}

static void query_free(struct shared_query *q)
{
        if (q->call) {
                (void)query_cancel(q->call);
                finish(q, 0, "the sidecar is stopping");
        }
        list_remove(&q->node);
        buf_done(&q->body);
        free(q);
}

static void on_reply(const struct controller_result *reply, void *userdata)
{
        struct shared_query *q = userdata;

        if (q->op == DRIVER_CLUSTER) {
                cluster_metrics_set(reply->doc ? &reply->doc->cluster : NULL);
                document_move(&q->monitor->cluster, reply->doc);
        }
        finish(q, reply->http_status, reply->raw->error < 0 ? reply->message : reply->raw->body);
}

/* The query whose result is pending or still fresh, or else a new one. NULL if out of memory. */
static struct shared_query *find_or_start(struct monitor *m, enum driver_op op, int32_t broker)
{
        const struct driver_request request = {.op = op,
                                               .broker = broker,
                                               .monitoring = true,
                                               .background = op != DRIVER_CHECK,
                                               .with_reassignments = op == DRIVER_CLUSTER};
        struct shared_query *q;

        list_for_each_safe (it, tmp, &m->queries) {
                q = list_entry(it, struct shared_query, node);
                if (!q->call && q->expires_ms <= clock_mono_ms())
                        query_free(q);
                else if (q->op == op && q->broker == broker)
                        return q;
        }
        q = malloc(sizeof(*q));
        if (!q)
                return NULL;
        *q = (struct shared_query){.monitor = m, .op = op, .broker = broker};
        if (query_send(m->driver, &request, on_reply, q, &q->call) < 0) {
                free(q);
                return NULL;
        }
        list_push_back(&m->queries, &q->node);
        return q;
}

static void serve_query(struct monitor *m, struct http_request *r, enum driver_op op, int32_t broker)
{
        struct shared_query *q = find_or_start(m, op, broker);

        if (q && !q->call)
                respond(q, r);
        else if (q && buf_append(&q->waiting, &r, sizeof(struct http_request *)) == 0)
                http_wait_begin(r);
        else
                http_reply_json(r, MHD_HTTP_OK, NULL);
}

/* Only the IDs of known nodes cause a query, so that clients cannot bypass the shared results. */
static void serve_for_node(struct monitor *m, struct http_request *r, enum driver_op op)
{
        const struct cluster_doc *c = &m->cluster.cluster;

        for (size_t i = 0; i < c->brokers.n; i++)
                if (c->brokers.items[i].id == r->id) {
                        serve_query(m, r, op, r->id);
                        return;
                }
        if (m->cluster.json)
                http_reply_error(r, MHD_HTTP_NOT_FOUND, "unknown_broker",
                                 "no broker or controller with this ID is online");
        else
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "unavailable",
                                 "the cluster's nodes are unknown; see /v1/cluster");
}

void monitor_serve(struct monitor *m, struct http_request *r)
{
        if (!m)
                http_reply_error(r, MHD_HTTP_NOT_FOUND, "no_such_path",
                                 "this listener has a status page only with broker.kind: kafka and a "
                                 "monitor.interval above 0; Stepdown brokers serve it on admin.listener");
        else if (strcmp(r->path, "/") == 0)
                http_reply_status_page(r);
        else if (strcmp(r->path, "/status.css") == 0)
                http_reply_status_style(r);
        else if (strcmp(r->path, "/status.js") == 0)
                http_reply_status_script(r);
        else if (strcmp(r->path, "/v1/cluster") == 0)
                serve_query(m, r, DRIVER_CLUSTER, m->config->broker_id);
        else if (strcmp(r->path, "/v1/drains") == 0)
                serve_query(m, r, DRIVER_DRAINS, -1);
        else
                serve_for_node(m, r, strstr(r->path, "/check") ? DRIVER_CHECK : DRIVER_CATCH_UP);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct monitor *m = userdata;

        (void)l;
        if (!find_or_start(m, DRIVER_CLUSTER, m->config->broker_id))
                cluster_metrics_set(NULL);
        return 0;
}

int monitor_new(struct loop *loop, const struct sidecar_config *config, struct monitor **ret)
{
        struct driver_config driver = sidecar_config_driver(config);
        struct monitor *m;
        int r;

        *ret = NULL;
        if (config->broker_kind != BROKER_KAFKA || config->monitor_interval_ms == 0)
                return 0;
        m = calloc(1, sizeof(*m));
        if (!m)
                return -ENOMEM;
        m->config = config;
        list_init(&m->queries);
        driver.call_timeout_ms = QUERY_MS;
        r = querier_new(loop, &driver, &m->driver);
        if (r == 0)
                r = loop_add_timer(loop, on_timer, m, &m->timer);
        if (r < 0) {
                (void)monitor_free(m);
                return r;
        }
        loop_timer_arm(m->timer, 0, config->monitor_interval_ms);
        *ret = m;
        return 0;
}

struct monitor *monitor_free(struct monitor *m)
{
        if (!m)
                return NULL;
        list_for_each_safe (it, tmp, &m->queries)
                query_free(list_entry(it, struct shared_query, node));
        (void)loop_timer_remove(m->timer);
        (void)querier_free(m->driver);
        document_done(&m->cluster);
        free(m);
        return NULL;
}
