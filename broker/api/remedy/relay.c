#include "api/remedy/relay.h"

#include <errno.h>
#include <string.h>

#include "base/map.h"
#include "client/kclient.h"
#include "replica/metadata_cache.h"

#define TIMEOUT_MS   4000 /* clients wait for five seconds or more */
#define RETRY_MS     10
#define MAX_INFLIGHT 64

struct relay {
        struct loop *loop;
        struct metadata_cache *metadata;
        struct map *peers;    /* by broker ID */
        struct list retrying; /* of struct relay_call */
        struct loop_timer *timer;
};

struct peer {
        struct metadata_broker broker;
        struct kclient *client;
};

static int connect_to(struct relay *r, const struct metadata_broker *b, struct kclient **ret)
{
        const struct kclient_options o = {
                .client_id = RELAY_CLIENT_ID, .max_inflight = MAX_INFLIGHT, .fail_fast = true};
        struct peer *p = map_get_int(r->peers, b->id);
        int e = 0;

        if (!p) {
                p = calloc(1, sizeof(*p));
                if (!p || map_put_int(r->peers, b->id, p) < 0) {
                        free(p);
                        return -ENOMEM;
                }
        }
        if (p->client && (p->broker.port != b->port || strcmp(p->broker.host, b->host) != 0))
                kclient_free_later(TAKE_PTR(p->client));
        p->broker = *b;
        if (!p->client)
                e = kclient_new(r->loop, b->host, (uint16_t)b->port, &o, &p->client);
        *ret = p->client;
        return e;
}

static void start(void *userdata);

static int on_timer(struct loop *l, void *userdata)
{
        struct relay *r = userdata;
        struct list due = LIST_INIT(due);

        (void)l;
        list_splice_back(&due, &r->retrying);
        list_for_each_safe (it, next, &due) {
                list_remove(it);
                start(list_entry(it, struct relay_call, node));
        }
        return 0;
}

static void retry(struct relay_call *c)
{
        struct relay *r = c->relay;

        if (loop_now_ms(r->loop) >= c->retry_until_ms ||
            (!r->timer && loop_add_timer(r->loop, on_timer, r, &r->timer) < 0)) {
                c->on_end(c);
                return;
        }
        list_push_back(&r->retrying, &c->node);
        if (!loop_timer_armed(r->timer))
                loop_timer_arm(r->timer, RETRY_MS, 0);
}

/* After a failure the request may have been applied, so it is not repeated. */
static void on_answer(int e, const void *response, struct arena *arena, void *userdata)
{
        struct relay_call *c = userdata;

        (void)arena;
        if (e == 0 && c->on_response(c, response) == RELAY_RETRY)
                retry(c);
        else
                c->on_end(c);
}

static void start(void *userdata)
{
        struct relay_call *c = userdata;
        struct relay *r = c->relay;
        struct metadata_leader leader;
        struct kclient *client;

        if (c->retry_until_ms == 0)
                c->retry_until_ms = loop_now_ms(r->loop) + TIMEOUT_MS;
        /* Without a live leader this is no planned change, and the client's own retries are the remedy. The
         * leader is this broker itself if the transfer was cancelled. */
        if (!metadata_cache_leader(r->metadata, c->topic, c->partition, &leader) || !leader.alive ||
            connect_to(r, &leader.broker, &client) < 0 ||
            kclient_request(client, wire_api_find(c->key), c->version, c->body, TIMEOUT_MS, on_answer, c) < 0)
                c->on_end(c);
}

void relay_send(struct relay *r, struct relay_call *c)
{
        c->relay = r;
        c->retry_until_ms = 0;
        c->task = (struct loop_task){.fn = start, .userdata = c};
        loop_post_task(r->loop, &c->task);
}

int relay_new(struct loop *l, struct metadata_cache *metadata, struct relay **ret)
{
        cleanup_with(freep) struct relay *r = calloc(1, sizeof(*r));

        if (!r)
                return -ENOMEM;
        *r = (struct relay){.loop = l, .metadata = metadata, .peers = map_new()};
        if (!r->peers)
                return -ENOMEM;
        list_init(&r->retrying);
        *ret = TAKE_PTR(r);
        return 0;
}

struct relay *relay_free(struct relay *r)
{
        if (!r)
                return NULL;
        map_for_each (struct peer, p, r->peers) {
                kclient_free(p->client);
                free(p);
        }
        list_for_each_safe (it, next, &r->retrying) {
                struct relay_call *c = list_entry(it, struct relay_call, node);

                c->on_end(c);
        }
        map_free(r->peers);
        loop_timer_remove(r->timer);
        free(r);
        return NULL;
}
