#include "server/missed_deletions.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/no_memory.h"
#include "base/slog.h"
#include "server/vanished_topics.h"
#include "zk/znode_deleted.h"

#define RETRY_MS 200
#define ID_LEN   (UUID_TEXT_SIZE - 1)

/* One listing of the folder, and its orders. */
struct round {
        struct server *server;
        int64_t broker_epoch;
        size_t n_open;
        bool must_repeat;
        char folder[48];
};

struct order {
        struct round *round;
        struct uuid id;
        char topic[TOPIC_NAME_SIZE], path[ZNODE_PATH_SIZE];
};

/* Without the orders, a deleted topic's records could be served under a new topic. */
static void need(bool succeeded)
{
        if (!succeeded)
                no_memory_exit("deletion orders");
}

static bool is_current(const struct round *r)
{
        return r->server->state < SERVER_STOPPING && atomic_load(&r->server->broker_epoch) == r->broker_epoch;
}

static void on_delay(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct round *r = userdata;

        if (res->r == 0 && is_current(r))
                missed_deletions_apply(r->server);
}

static void on_step_done(const struct zk_result *res, void *userdata)
{
        struct round *r = userdata;

        r->must_repeat |= res->r == -ECONNRESET || res->r == -ETIMEDOUT || res->r == -ENOMEM ||
                          zk_session_has_ended(res->r);
        if (res->r == -EPERM)
                slog_warning("deletion-order-failed",
                             "a znode ACL keeps this broker from deleting the logs of topics that were "
                             "deleted while it was offline; repair the ACL, and restart the broker",
                             SL_STR("path", r->folder));
        if (--r->n_open > 0)
                return;
        if (is_current(r) && r->must_repeat) {
                need(zk_delay(r->server->zk, r->server->control_loop, RETRY_MS, on_delay, r) == 0);
                return;
        }
        if (is_current(r))
                api_control_resume(
                        r->server->api); /* which now rejects requests for an earlier broker epoch */
        free(r);
}

static void settle(const struct order *o, bool is_deleted)
{
        struct server *s = o->round->server;
        int r = is_deleted ? replica_manager_delete_topic(s->replicas, o->topic, &o->id) : 0;

        if (is_deleted)
                slog_notice("deletion-order",
                            "deleting the replicas of a topic that was deleted while this broker was offline",
                            SL_STR("topic", o->topic));
        /* The order stays for a log directory that has failed, and may come back. */
        if (r < 0)
                on_step_done(&(struct zk_result){.r = r}, o->round);
        else
                need(zk_delete(s->zk, s->control_loop, o->path, -1, on_step_done, o->round) == 0);
}

static void on_topic(const struct zk_result *res, void *userdata)
{
        cleanup_with(znode_topic_done) struct znode_topic topic = {0};
        cleanup_with(freep) struct order *o = userdata;
        int r = res->r ?: znode_topic_decode(res->data ?: "", res->data_len, &topic);
        /* A recovery or an operator has called the deletion off, and these logs may be the last copy. */
        bool is_revived = r == 0 && uuid_equal(&topic.id, &o->id);

        if (is_current(o->round) && (r == 0 || r == -ENOENT))
                settle(o, !is_revived);
        else
                on_step_done(&(struct zk_result){.r = r}, o->round);
}

/* The request is read before the topic, because the controller removes both in one transaction. */
static void on_request(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct order *o = userdata;
        struct server *s = o->round->server;
        char path[ZNODE_PATH_SIZE];

        znode_path_topic(o->topic, path);
        if (!is_current(o->round) || (res->r < 0 && res->r != -ENOENT))
                on_step_done(res, o->round);
        else if (res->r == 0)
                settle(o, true);
        else
                need(zk_get(s->zk, s->control_loop, path, NULL, on_topic, TAKE_PTR(o)) == 0);
}

static void begin_order(struct round *r, const char *name)
{
        cleanup_with(freep) struct order *o = malloc(sizeof(*o));
        char id[UUID_TEXT_SIZE], path[ZNODE_PATH_SIZE];

        need(o);
        (void)snprintf(id, sizeof(id), "%.*s", ID_LEN, name);
        if (strlen(name) <= ID_LEN || uuid_parse(id, &o->id) < 0 ||
            !topic_name_valid(wire_str(name + ID_LEN + 1)))
                return;
        o->round = r;
        (void)snprintf(o->topic, sizeof(o->topic), "%s", name + ID_LEN + 1);
        (void)snprintf(o->path, sizeof(o->path), "%s/%s", r->folder, name);
        znode_path_delete_topic(o->topic, path);
        r->n_open++;
        need(zk_exists(r->server->zk, r->server->control_loop, path, NULL, on_request, TAKE_PTR(o)) == 0);
}

static void on_orders(const struct zk_result *res, void *userdata)
{
        struct round *r = userdata;
        struct server *s = r->server;

        if (res->r == -ENOENT && is_current(r)) {
                need(zk_create(s->zk, s->control_loop, r->folder, NULL, false, false, on_step_done, r) == 0);
                return;
        }
        for (size_t i = 0; res->r == 0 && i < res->n_children && is_current(r); i++)
                begin_order(r, res->children[i]);
        on_step_done(res, r);
}

/* Only a broker with a replica gets an order, but each one lists the topic to its clients. */
static void on_topics(const struct zk_result *res, void *userdata)
{
        struct round *r = userdata;

        if (res->r == 0 && is_current(r))
                vanished_topics_forget(r->server, res);
        on_step_done(res, r);
}

void missed_deletions_apply(struct server *s)
{
        struct round *r = malloc(sizeof(*r));

        need(r);
        *r = (struct round){.server = s, .broker_epoch = atomic_load(&s->broker_epoch), .n_open = 1};
        (void)snprintf(r->folder, sizeof(r->folder), ZNODE_DELETED_FOLDER, s->config->broker_id);
        if (s->first_epoch > 0) {
                r->n_open++;
                need(zk_children(s->zk, s->control_loop, ZNODE_TOPICS, NULL, on_topics, r) == 0);
        }
        need(zk_children(s->zk, s->control_loop, r->folder, NULL, on_orders, r) == 0);
}
