#include "controller/topics/deletion_orders.h"

#include <errno.h>
#include <stdio.h>

#include "base/slog.h"
#include "zk/znode_deleted.h"

#define RETRY_ORDER_MS 1000
#define NO_FOLDER_MS   30000

struct order {
        struct uuid topic_id;
        int32_t broker;
};

static void count_as_deleted(struct controller *c, struct ctx_topic *t, int32_t broker)
{
        for (int32_t i = 0; i < t->n_partitions; i++) {
                struct ctx_slot *s = t->partitions[i] ? ctx_slot(t->partitions[i], broker) : NULL;

                if (!s || s->state != REPLICA_DELETION_INELIGIBLE)
                        continue;
                replica_set_state(c, t->partitions[i], s, REPLICA_DELETION_STARTED);
                replica_set_state(c, t->partitions[i], s, REPLICA_DELETION_SUCCESSFUL);
        }
}

static void on_registration(struct controller *c, const struct zk_result *res, void *arg)
{
        cleanup_with(freep) struct order *o = arg;
        struct ctx_topic *t = ctx_topic_by_id(&c->ctx, &o->topic_id);

        if (!t || !t->deleting)
                return;
        /* A broker that has registered meanwhile may have read its orders too early. It gets StopReplica. */
        if (res->r != -ENOENT) {
                t->order_after_ms = loop_now_ms(c->loop) + RETRY_ORDER_MS;
                return;
        }
        t->order_after_ms = 0;
        count_as_deleted(c, t, o->broker);
        ctl_progress(c);
}

static void on_stored(struct controller *c, const struct zk_result *res, void *arg)
{
        cleanup_with(freep) struct order *o = arg;
        struct ctx_topic *t = ctx_topic_by_id(&c->ctx, &o->topic_id);
        char path[ZNODE_PATH_SIZE];

        if (!t)
                return;
        znode_path_broker(o->broker, path);
        if ((res->r == 0 || res->r == -EEXIST) && ctl_zk_get(c, path, on_registration, o, free) == 0) {
                TAKE_PTR(o);
                return;
        }
        t->order_after_ms = loop_now_ms(c->loop) + (res->r == -ENOENT ? NO_FOLDER_MS : RETRY_ORDER_MS);
        (void)snprintf(path, sizeof(path), ZNODE_DELETED_FOLDER, o->broker);
        if (ctl_multi_failed_at(res) == 0)
                ctl_resign_soon(c, "a deletion order was fenced: another controller was elected");
        else if (res->r == -ENOENT) /* it would ignore the order, and keep the logs under the topic's name */
                slog_notice("topic-deletion-waits",
                            "a deletion waits for an offline broker that may run Apache Kafka; "
                            "start it, or create this znode if it will never return",
                            SL_STR("topic", t->name), SL_INT("broker", o->broker), SL_STR("path", path));
}

void deletion_order(struct controller *c, struct ctx_topic *t, int32_t broker)
{
        char id[UUID_TEXT_SIZE], path[ZNODE_PATH_SIZE];
        const struct zk_op ops[] = {ctl_epoch_check(c), {.type = ZK_OP_CREATE, .path = path}};
        struct order *o =
                loop_now_ms(c->loop) >= t->order_after_ms && ctl_lease(c) ? malloc(sizeof(*o)) : NULL;

        if (!o)
                return;
        *o = (struct order){t->id, broker};
        uuid_format(&t->id, id);
        (void)snprintf(path, sizeof(path), ZNODE_DELETED_ORDER, broker, id, t->name);
        if (ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_stored, o, free) == 0)
                t->order_after_ms = INT64_MAX;
        else
                free(o);
}
