#include "kube/scale_gate.h"

#include "base/clock.h"
#include "kube/api_server.h"

/* The webhook has ten seconds. */
#define CALL_MS 4000
#define WALK_MS 5000

struct scale_gate {
        const struct sidecar_config *config;
        struct querier *client;
        struct api_server *api; /* NULL outside a pod */
        struct list requests;
};

struct request {
        struct list node;
        struct scale_gate *gate;
        struct http_request *http;
        struct gate_review review;
        int32_t ordinal; /* that is being checked */
        int64_t last_start_ms;
        struct query *query;
        struct api_call *call;
};

static void check_next(struct request *q);

static int32_t broker_of(const struct request *q)
{
        return (int32_t)MIN((int64_t)q->ordinal + q->gate->config->broker_id_offset, (int64_t)INT32_MAX);
}

static void respond(struct request *q, const struct gate_verdict *verdict)
{
        http_reply_json(q->http, MHD_HTTP_OK, gate_answer(&q->review, verdict));
        (void)query_cancel(q->query);
        (void)api_call_cancel(q->call);
        list_remove(&q->node);
        free(q);
}

static void refuse(struct request *q, const struct controller_result *r)
{
        struct gate_verdict verdict;

        scale_refuse(&q->review, q->gate->config->broker_id_offset, broker_of(q), r, &verdict);
        respond(q, &verdict);
}

static void on_broker(const struct controller_result *r, void *userdata)
{
        struct request *q = userdata;

        if (!scale_broker_is_empty(r)) {
                refuse(q, r);
                return;
        }
        q->ordinal = scale_next_removed(&q->review, q->ordinal);
        check_next(q);
}

static void check_next(struct request *q)
{
        const struct driver_request request = {.op = DRIVER_BROKER, .broker = broker_of(q)};
        const struct query_policy policy = {.last_start_ms = q->last_start_ms,
                                            .election_until_ms = q->last_start_ms};

        if (q->ordinal < 0)
                respond(q, &(struct gate_verdict){.allow = true});
        else if (clock_mono_ms() > q->last_start_ms)
                refuse(q, &(struct controller_result){.message = "the check has taken too long"});
        else if (query_walk(q->gate->client, &request, policy, on_broker, q, &q->query) < 0)
                refuse(q, &(struct controller_result){.message = "the gate cannot send a request"});
}

static void refuse_unlocated(struct request *q, const char *why)
{
        struct gate_verdict verdict;

        scale_refuse_unlocated(why, &verdict);
        respond(q, &verdict);
}

static void on_statefulset(const struct api_reply *r, void *userdata)
{
        struct request *q = userdata;

        if (!r->object) {
                refuse_unlocated(q, r->why.text);
                return;
        }
        scale_locate(&q->review, r->object);
        q->ordinal = scale_next_removed(&q->review, -1);
        check_next(q);
}

static void read_statefulset(struct request *q)
{
        char path[400];

        (void)snprintf(path, sizeof(path), "/apis/apps/v1/namespaces/%s/statefulsets/%s", q->review.namespace,
                       q->review.pod);
        if (!q->gate->api)
                refuse_unlocated(q, "kubernetes.api is not set");
        else if (api_server_call(q->gate->api, "GET", path, NULL, on_statefulset, q, &q->call) < 0)
                refuse_unlocated(q, api_server_error(q->gate->api));
}

bool scale_gate_serve(struct scale_gate *g, struct http_request *r, const struct gate_review *review)
{
        struct request *q;

        if (!scale_removes_brokers(review, g->config->gate_statefulset))
                return false;
        q = malloc(sizeof(*q));
        if (!q) {
                http_reply_json(r, MHD_HTTP_OK, NULL);
                return true;
        }
        *q = (struct request){.gate = g,
                              .http = r,
                              .review = *review,
                              .ordinal = scale_next_removed(review, -1),
                              .last_start_ms = clock_mono_ms() + WALK_MS};
        list_push_back(&g->requests, &q->node);
        http_wait_begin(r);
        if (review->is_scale)
                read_statefulset(q);
        else
                check_next(q);
        return true;
}

int scale_gate_new(struct loop *loop, const struct sidecar_config *config, struct scale_gate **ret)
{
        cleanup_with(freep) struct scale_gate *g = calloc(1, sizeof(*g));
        cleanup_with(freep) char *error = NULL;
        struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!g)
                return -ENOMEM;
        g->config = config;
        list_init(&g->requests);
        driver.call_timeout_ms = CALL_MS;
        driver.limits.connect_ms = MIN(driver.limits.connect_ms, (int64_t)CALL_MS / 2);
        r = querier_new(loop, &driver, &g->client);
        if (r < 0)
                return r;
        (void)!api_server_new(loop, config, &g->api, &error); /* only a Scale needs it */
        *ret = TAKE_PTR(g);
        return 0;
}

struct scale_gate *scale_gate_free(struct scale_gate *g)
{
        if (!g)
                return NULL;
        list_for_each_safe (it, tmp, &g->requests)
                refuse(list_entry(it, struct request, node),
                       &(struct controller_result){.message = "this sidecar is stopping"});
        (void)api_server_free(g->api);
        (void)querier_free(g->client);
        free(g);
        return NULL;
}

int scale_gate_identify(struct scale_gate *g, const struct http_identity *who)
{
        return querier_identify(g->client, who);
}
