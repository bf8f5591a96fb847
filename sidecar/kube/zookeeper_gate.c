#include "kube/zookeeper_gate.h"

#include "base/clock.h"
#include "kube/api_server.h"
#include "kube/zookeeper_turn_core.h"

#define REVIEW_MS 8000 /* after ten seconds, the API server allows the stop */

struct zookeeper_gate {
        const struct sidecar_config *config;
        struct loop *loop;
        struct api_server *api;
        struct list reviews;
};

struct review {
        struct list node;
        struct zookeeper_gate *gate;
        struct http_request *http;
        struct loop_timer *deadline;
        struct api_call *call;
        struct zookeeper_turn turn;
};

static void advance(struct review *q);

static void respond(struct review *q)
{
        http_reply_json(q->http, MHD_HTTP_OK, gate_answer(&q->turn.review, &q->turn.verdict));
        (void)loop_timer_remove(q->deadline);
        (void)api_call_cancel(q->call);
        list_remove(&q->node);
        free(q);
}

static void give_up(struct review *q, const char *why)
{
        turn_give_up(&q->turn, why);
        respond(q);
}

static int on_deadline(struct loop *, void *userdata)
{
        give_up(userdata, "the API server responds too slowly");
        return 0;
}

static void on_reply(const struct api_reply *r, void *userdata)
{
        struct review *q = userdata;

        turn_on_result(&q->turn, &(struct turn_result){r->status, r->object, r->why.text}, clock_real_ms());
        advance(q);
}

static void advance(struct review *q)
{
        struct turn_request request = {0};

        if (q->turn.step == TURN_RESPOND)
                respond(q);
        else if (turn_next_request(&q->turn, clock_real_ms(), &request) < 0)
                give_up(q, "out of memory");
        else if (api_server_call(q->gate->api, request.method, request.path, request.body, on_reply, q,
                                 &q->call) < 0)
                give_up(q, api_server_error(q->gate->api));
        json_decref(request.body);
}

bool zookeeper_gate_serve(struct zookeeper_gate *g, struct http_request *r, const struct gate_review *review)
{
        struct zookeeper_turn turn;
        struct review *q;

        if (!turn_begin(review, g->config->gate_statefulset, g->config->gate_zookeeper, &turn))
                return false;
        q = malloc(sizeof(*q));
        if (!q) {
                http_reply_json(r, MHD_HTTP_OK, NULL);
                return true;
        }
        *q = (struct review){.gate = g, .http = r, .turn = turn};
        list_push_back(&g->reviews, &q->node);
        http_wait_begin(r);
        if (loop_add_timer(g->loop, on_deadline, q, &q->deadline) < 0) {
                give_up(q, "out of memory");
                return true;
        }
        loop_timer_arm(q->deadline, REVIEW_MS, 0);
        advance(q);
        return true;
}

int zookeeper_gate_new(struct loop *loop, const struct sidecar_config *config, struct zookeeper_gate **ret,
                       char **ret_error)
{
        cleanup_with(freep) struct zookeeper_gate *g = malloc(sizeof(*g));
        int r;

        if (!g)
                return -ENOMEM;
        *g = (struct zookeeper_gate){.config = config, .loop = loop};
        list_init(&g->reviews);
        r = api_server_new(loop, config, &g->api, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(g);
        return 0;
}

struct zookeeper_gate *zookeeper_gate_free(struct zookeeper_gate *g)
{
        if (!g)
                return NULL;
        list_for_each_safe (it, tmp, &g->reviews)
                give_up(list_entry(it, struct review, node), "this sidecar is stopping");
        (void)api_server_free(g->api);
        free(g);
        return NULL;
}
