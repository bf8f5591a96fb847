#include "kube/scale_gate.h"

#include "base/clock.h"

/* The webhook has ten seconds. */
#define CALL_MS 4000
#define WALK_MS 5000

struct scale_gate {
        const struct sidecar_config *config;
        struct querier *client;
        struct list requests;
};

struct request {
        struct list node;
        struct scale_gate *gate;
        struct http_request *http;
        struct gate_review review;
        struct ordinals unchecked;
        int64_t last_start_ms;
        struct query *query;
};

static void check_next(struct request *q);

static int32_t broker_of(const struct request *q)
{
        return (int32_t)MIN((int64_t)q->unchecked.first + q->gate->config->broker_id_offset,
                            (int64_t)INT32_MAX);
}

static void respond(struct request *q, const struct gate_verdict *verdict)
{
        http_reply_json(q->http, MHD_HTTP_OK, gate_answer(&q->review, verdict));
        (void)query_cancel(q->query);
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
        q->unchecked.first++;
        check_next(q);
}

static void check_next(struct request *q)
{
        const struct driver_request request = {.op = DRIVER_BROKER, .broker = broker_of(q)};
        const struct query_policy policy = {.last_start_ms = q->last_start_ms,
                                            .election_until_ms = q->last_start_ms};

        if (q->unchecked.first == q->unchecked.end)
                respond(q, &(struct gate_verdict){.allow = true});
        else if (clock_mono_ms() > q->last_start_ms)
                refuse(q, &(struct controller_result){.message = "the check has taken too long"});
        else if (query_walk(q->gate->client, &request, policy, on_broker, q, &q->query) < 0)
                refuse(q, &(struct controller_result){.message = "the gate cannot send a request"});
}

bool scale_gate_serve(struct scale_gate *g, struct http_request *r, const struct gate_review *review)
{
        const struct ordinals removed = scale_removed(review, g->config->gate_statefulset);
        struct request *q;

        if (removed.first == removed.end)
                return false;
        q = malloc(sizeof(*q));
        if (!q) {
                http_reply_json(r, MHD_HTTP_OK, NULL);
                return true;
        }
        *q = (struct request){.gate = g,
                              .http = r,
                              .review = *review,
                              .unchecked = removed,
                              .last_start_ms = clock_mono_ms() + WALK_MS};
        list_push_back(&g->requests, &q->node);
        http_wait_begin(r);
        check_next(q);
        return true;
}

int scale_gate_new(struct loop *loop, const struct sidecar_config *config, struct scale_gate **ret)
{
        cleanup_with(freep) struct scale_gate *g = calloc(1, sizeof(*g));
        struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!g)
                return -ENOMEM;
        g->config = config;
        list_init(&g->requests);
        driver.call_timeout_ms = CALL_MS;
        driver.limits.connect_ms = MIN(driver.limits.connect_ms, (int64_t)CALL_MS / 2);
        r = querier_new(loop, &driver, &g->client);
        if (r == 0)
                *ret = TAKE_PTR(g);
        return r;
}

struct scale_gate *scale_gate_free(struct scale_gate *g)
{
        if (!g)
                return NULL;
        list_for_each_safe (it, tmp, &g->requests)
                refuse(list_entry(it, struct request, node),
                       &(struct controller_result){.message = "this sidecar is stopping"});
        (void)querier_free(g->client);
        free(g);
        return NULL;
}

int scale_gate_identify(struct scale_gate *g, const struct http_identity *who)
{
        return querier_identify(g->client, who);
}
