/* Reads a partition's state back when it is not known: after a conflict, or a write whose reply was lost. */
#include <errno.h>
#include <string.h>

#include "base/slog.h"
#include "controller/engine/controller_internal.h"
#include "controller/engine/recovery.h"
#include "wire/error.h"

static bool is_our_write(const struct controller *c, const struct writer_plan *pl,
                         const struct znode_state *st)
{
        return pl && pl->isr && st->controller_epoch == c->epoch && st->leader == pl->to.leader &&
               st->leader_epoch == pl->to.leader_epoch && st->n_isr == (size_t)pl->to.n_isr &&
               memcmp(st->isr, pl->to.isr, st->n_isr * sizeof(int32_t)) == 0;
}

static void drop_doubt(struct controller *c, struct ctx_partition *p, struct writer_plan *pl, int16_t error)
{
        if (pl && pl->alter)
                alter_finish(c, p, pl->alter, error);
        if (pl)
                writer_plan_drop(c, pl);
        free(pl);
}

/* Somebody else's write, or an older state of ours: start from it. */
static void adopt(struct controller *c, struct ctx_partition *p, struct writer_plan *pl,
                  const struct znode_state *st, const struct zk_stat *stat)
{
        int32_t version = stat->version;
        int32_t *isr = calloc(st->n_isr + 1, sizeof(*isr)), old_leader = p->leader;

        if (!isr) {
                p->doubt = pl;
                writer_push(&c->writer.doubtful, p);
                writer_retry_later(c);
                return;
        }
        memcpy(isr, st->isr, st->n_isr * sizeof(*isr));
        /* Nothing was written: a proposed ISR is still to be. "There is a newer state" would let its leader
         * wait for one that never comes. */
        if (pl && pl->alter && version == p->version)
                alter_requeue(p, TAKE_PTR(pl->alter));
        drop_doubt(c, p, pl, KAFKA_INVALID_UPDATE_VERSION);
        p->has_state = p->dir_made = true;
        p->unreadable = p->lost = false;
        ctx_partition_set_state(&c->ctx, p, st->leader, st->leader_epoch, st->controller_epoch, version, &isr,
                                (int32_t)st->n_isr);
        recovery_on_state_read(p, st, stat->mzxid);
        partition_set_state(
                c, p, p->leader >= 0 && ctx_in_isr(p, p->leader) ? PARTITION_ONLINE : PARTITION_OFFLINE);
        if (st->controller_epoch > c->epoch)
                elector_probe(c); /* a newer controller has written (R34) */
        sender_announce(c, p, old_leader);
        p->again = true;
        writer_release(c, p);
}

static void on_parent_restored(struct controller *c, const struct zk_result *res, void *arg)
{
        (void)c;
        (void)res; /* if it is still missing, the next write of the state fails and repeats this */
        (void)arg;
}

static void restore_parent(struct controller *c, const struct ctx_topic *t)
{
        char path[ZNODE_PATH_SIZE];
        struct zk_op ops[] = {ctl_epoch_check(c), {.type = ZK_OP_CREATE, .path = path}};

        znode_path_partitions(t->name, path);
        if (ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_parent_restored, NULL, NULL) < 0)
                ctl_resign_soon(c, "out of memory for a partition");
}

/* No state znode. When it was to be created, its parent is there but not by us, or not there although we
 * thought so; try the other way. One that somebody has deleted is written as we know it: taken for that of a
 * new partition, it would begin with epoch 0 and with whoever is alive. */
static void on_missing(struct controller *c, struct ctx_partition *p, struct writer_plan *pl)
{
        if (pl && pl->makes_dir && p->lost && !p->topic->deleting)
                restore_parent(c, p->topic);
        if (pl && pl->makes_state)
                p->dir_made = pl->makes_dir;
        drop_doubt(c, p, pl, KAFKA_UNKNOWN_SERVER_ERROR);
        if (p->has_state && !p->unreadable && !p->lost)
                slog_error("partition-znode-malformed",
                           "a partition's state was deleted in ZooKeeper; restoring it",
                           SL_STR("topic", p->topic->name), SL_INT("partition", p->number));
        p->lost = p->renew = p->has_state && !p->unreadable;
        p->has_state = p->lost;
        if (p->unreadable)
                recovery_on_state_missing(c, p);
        p->unreadable = false;
        writer_try_later(c, p);
        writer_release(c, p);
}

void writer_set_unreadable(struct controller *c, struct ctx_partition *p)
{
        p->unreadable = c->writer.unreadable = true;
        slog_error("partition-znode-malformed",
                   "a partition's state cannot be read; no leader is elected until it is repaired",
                   SL_STR("topic", p->topic->name), SL_INT("partition", p->number));
}

/* Somebody has written garbage over a state that we know: during a term nobody else may change it, so what we
 * know is written again, in a new epoch. */
static void write_anew(struct controller *c, struct ctx_partition *p, struct writer_plan *pl, int32_t version)
{
        slog_error("partition-znode-malformed", "a partition's state cannot be read; restoring it",
                   SL_STR("topic", p->topic->name), SL_INT("partition", p->number));
        drop_doubt(c, p, pl, KAFKA_INVALID_UPDATE_VERSION);
        ctx_partition_set_state(&c->ctx, p, p->leader, p->leader_epoch, p->controller_epoch, version, &p->isr,
                                p->n_isr);
        p->renew = p->again = true;
        writer_release(c, p);
}

static void on_garbage(struct controller *c, struct ctx_partition *p, struct writer_plan *pl, int32_t version)
{
        if (p->has_state && !p->unreadable) {
                write_anew(c, p, pl, version);
                return;
        }
        drop_doubt(c, p, pl, KAFKA_UNKNOWN_SERVER_ERROR);
        if (!p->unreadable) {
                writer_set_unreadable(c, p);
                p->has_state = p->dir_made = true;
                ctx_partition_set_state(&c->ctx, p, -1, 0, 0, version, &p->isr, 0);
                partition_set_state(c, p, PARTITION_OFFLINE);
        }
        writer_release(c, p);
}

void writer_read_unreadable(struct controller *c)
{
        struct writer *w = &c->writer;
        bool any = false;

        for (size_t i = 0; w->unreadable && i < c->ctx.n_indexes; i++) {
                struct ctx_partition *p = c->ctx.partitions[i];

                if (!p || !p->unreadable || p->topic->deleting || p->topic->forgotten)
                        continue;
                any = true;
                if (p->in_flight)
                        continue;
                p->in_flight = true;
                ctx_partition_ref(p);
                writer_push(&w->doubtful, p);
        }
        w->unreadable = any;
        if (any)
                writer_pump(c);
}

static void on_read(struct controller *c, const struct zk_result *res, void *arg)
{
        uint32_t index = (uint32_t)(uintptr_t)arg;
        struct ctx_partition *p = ctx_partition(&c->ctx, index);
        struct writer_plan *pl = TAKE_PTR(p->doubt);
        struct znode_state st;
        int r = res->r;

        c->writer.reads--;
        if (r == 0)
                r = znode_state_decode(res->data ? res->data : "", res->data_len, &st);
        if (p->topic->forgotten) {
                drop_doubt(c, p, pl, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
                writer_release(c, p);
        } else if (r == 0 && is_our_write(c, pl, &st)) {
                writer_apply(c, pl, res->stat.version);
                free(pl);
        } else if (r == 0) {
                adopt(c, p, pl, &st, &res->stat);
        } else if (r == -ENOENT) {
                on_missing(c, p, pl);
        } else if (r == -EBADMSG) {
                on_garbage(c, p, pl, res->stat.version);
        } else {
                p->doubt = pl;
                writer_push(&c->writer.doubtful, p);
                writer_retry_later(c);
                return;
        }
        sender_kick_all(c);
        ctl_progress(c);
        writer_pump(c);
}

static void read_drop(void *arg)
{
        (void)arg; /* a number */
}

void writer_pump_reads(struct controller *c)
{
        struct writer *w = &c->writer;
        char path[ZNODE_PATH_SIZE];
        uint32_t index;

        while (w->reads < WRITER_MAX_READS && index_queue_pop(&w->doubtful, &index)) {
                struct ctx_partition *p = ctx_partition(&c->ctx, index);

                ctx_partition_unref(&c->ctx, p); /* being in flight it has another reference */
                znode_path_state(p->topic->name, p->number, path);
                if (ctl_zk_get(c, path, on_read, (void *)(uintptr_t)index, read_drop) < 0) {
                        writer_push(&w->doubtful, p);
                        writer_retry_later(c);
                        return;
                }
                w->reads++;
        }
}

void writer_forget_doubts(struct controller *c)
{
        for (size_t i = 0; i < c->ctx.n_indexes; i++) {
                struct ctx_partition *p = c->ctx.partitions[i];

                if (p && p->doubt)
                        free(p->doubt->isr);
        }
}
