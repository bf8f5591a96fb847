#include "controller/topics/roster.h"

#include "controller/topics/topic_admin.h"

#define WRITE_RETRY_MS 2000

static enum presence presence_of(const struct ctx_broker *b)
{
        if (!b || !b->alive)
                return PRESENCE_OFFLINE;
        return standing_allows(conditions_of_broker(b), USE_GETS_REPLICAS, 0) ? PRESENCE_SERVING
                                                                              : PRESENCE_WITHDRAWN;
}

static bool keeps_replicas(const struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; b && i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (!p->topic->deleting && !p->slots[b->hosted[i].slot].removing)
                        return true;
        }
        return false;
}

static bool hosts_only_deleted_topics(const struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; b && i < b->n_hosted; i++)
                if (!ctx_partition(&c->ctx, b->hosted[i].partition)->topic->deleting)
                        return false;
        return b && b->n_hosted > 0;
}

static int observe(struct controller *c, int32_t broker)
{
        const struct ctx_broker *b = ctx_broker(&c->ctx, broker);
        const struct roster_facts facts = {
                .broker = broker,
                .rack = b ? b->info.rack : NULL,
                .presence = presence_of(b),
                .keeps_replicas = keeps_replicas(c, b),
                .hosts_deleted_topic = hosts_only_deleted_topics(c, b),
                .cluster_has_topics = map_count(c->ctx.topics) > 0,
                .now_ms = loop_now_ms(c->loop),
                .max_absence_ms = c->o.slot_lease_ms,
        };

        return roster_observe(&c->topics->roster.stored.roster, &facts);
}

const struct roster *roster_current(struct controller *c)
{
        const struct roster *roster = &c->topics->roster.stored.roster;

        for (int32_t i = roster->n; i-- > 0;) /* backwards, because the entry may be removed */
                if (observe(c, roster->items[i].broker) < 0)
                        return NULL;
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (b->alive && !roster_find(roster, b->id) && observe(c, b->id) < 0)
                        return NULL;
        c->topics->roster.is_all_online = (size_t)roster->n == c->ctx.n_alive;
        return roster;
}

bool roster_misses_a_broker(const struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (!roster_find(&c->topics->roster.stored.roster, b->id) && keeps_replicas(c, b))
                        return true;
        return false;
}

bool controller_expects_no_broker(const struct controller *c)
{
        return c->topics->roster.is_all_online;
}

static void on_written(struct controller *c, const struct zk_result *res, void *arg)
{
        struct roster_store *s = &c->topics->roster;

        (void)arg;
        s->is_writing = false;
        s->exists = res->r != -ENOENT;
        if (res->r == 0) {
                roster_tick(c);
                return;
        }
        s->stored.roster.has_changed = true;
        s->retry_ms = loop_now_ms(c->loop) + WRITE_RETRY_MS;
        if (ctl_multi_failed_at(res) == 0)
                ctl_resign_soon(c, "a roster write was fenced: another controller was elected");
}

/* Only controllers write the znode, one write at a time, so the epoch check orders the writes. */
static void save(struct controller *c, struct roster_store *s)
{
        cleanup_with(buf_donep) struct buf text = {0};
        struct zk_op ops[] = {
                ctl_epoch_check(c),
                {.type = s->exists ? ZK_OP_SET : ZK_OP_CREATE, .path = ZNODE_ROSTER, .version = -1}};

        s->stored.controller_epoch = c->epoch;
        s->stored.min_isr = c->defaults.min_isr;
        if (znode_roster_encode(&s->stored, loop_now_ms(c->loop), &text) == 0)
                ops[1].data = buf_cstr(&text);
        s->is_writing = ops[1].data && ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_written, NULL, NULL) == 0;
        s->stored.roster.has_changed = !s->is_writing;
}

void roster_tick(struct controller *c)
{
        struct roster_store *s = &c->topics->roster;

        if (!ctl_is_active(c) || !roster_current(c) || s->is_writing || loop_now_ms(c->loop) < s->retry_ms)
                return;
        if ((s->stored.roster.has_changed || s->stored.controller_epoch != c->epoch ||
             s->stored.min_isr != c->defaults.min_isr) &&
            ctl_lease(c))
                save(c, s);
}

static void on_read(struct controller *c, const struct zk_result *res, void *arg)
{
        struct roster_store *s = &c->topics->roster;
        int r = res->r;

        (void)arg;
        if (ctl_outcome_unknown(r)) {
                roster_load(c, s->loaded);
                return;
        }
        s->exists = r != -ENOENT;
        if (r == 0) {
                const int64_t age_ms = MAX(c->elected_zk_ms - res->stat.mtime_ms, INT64_C(0));

                r = znode_roster_decode(res->data ?: "", res->data_len, loop_now_ms(c->loop) - age_ms,
                                        &s->stored);
        }
        if (r == -ENOMEM) {
                ctl_resign_soon(c, "out of memory while reading the roster");
                return;
        }
        /* A cluster without a controller would be worse than one that places replicas on online brokers. */
        if (r < 0 && r != -ENOENT)
                slog_warning("roster-malformed",
                             "cannot read the roster in ZooKeeper; brokers that are offline now get no new "
                             "replicas",
                             SL_ERR(r));
        s->loaded(c);
}

void roster_load(struct controller *c, ctl_drop_fn loaded)
{
        c->topics->roster.loaded = loaded;
        if (ctl_zk_get(c, ZNODE_ROSTER, on_read, NULL, NULL) < 0)
                ctl_resign_soon(c, "out of memory while reading the roster");
}

void roster_forget(struct controller *c)
{
        struct roster_store *s = &c->topics->roster;

        roster_done(&s->stored.roster);
        s->is_writing = false;
        s->is_all_online = false;
        s->retry_ms = 0;
}
