/* /brokers/topics and /admin/delete_topics: read after an election and whenever they change; the end of
 * loading. */
#include <errno.h>
#include <string.h>

#include "base/replica_assignment.h"
#include "base/slog.h"
#include "controller/drain/drains.h"
#include "controller/engine/controller_internal.h"
#include "controller/drain/drain_history.h"
#include "controller/drain/leader_return.h"
#include "controller/topics/topic_admin.h"
#include "controller/watchers.h"

static void on_topics(struct controller *c, const struct zk_result *res, void *arg);
static void on_deletions(struct controller *c, const struct zk_result *res, void *arg);
static void read_doomed(struct controller *c);

static void resign_for_memory(struct controller *c)
{
        ctl_resign_soon(c, "out of memory while reading the cluster's state");
}

static void read_topics(struct controller *c)
{
        c->topics_reading = true;
        c->topics_again = false;
        if (ctl_zk_children(c, ZNODE_TOPICS, WATCH_TOPICS, on_topics, NULL) < 0)
                resign_for_memory(c);
}

static void read_deletions(struct controller *c)
{
        c->deletions_reading = true;
        c->deletions_again = false;
        if (ctl_zk_children(c, ZNODE_DELETE_TOPICS, WATCH_DELETIONS, on_deletions, NULL) < 0)
                resign_for_memory(c);
}

void loader_on_topics_changed(struct controller *c)
{
        if (c->topics_reading)
                c->topics_again = true;
        else if (c->state == CTL_ACTIVE)
                read_topics(c);
}

void loader_on_deletions_changed(struct controller *c)
{
        if (c->deletions_reading)
                c->deletions_again = true;
        else if (c->state == CTL_ACTIVE)
                read_deletions(c);
}

/* --- all there is has been read --- */

static void announce_everything(struct controller *c)
{
        for (size_t i = 0; i < c->ctx.n_indexes; i++) {
                struct ctx_partition *p = c->ctx.partitions[i];

                if (!p)
                        continue;
                for (uint16_t k = 0; k < p->n_slots; k++) {
                        /* KAFKA-3143: also for those whose broker died while nobody was controller. */
                        replica_set_state(c, p, &p->slots[k],
                                          p->slots[k].broker->alive ? REPLICA_ONLINE : REPLICA_OFFLINE);
                        if (p->slots[k].broker->sender && !p->topic->doomed)
                                sender_push_lai(p->slots[k].broker->sender, p);
                }
                if (p->topic->doomed)
                        continue;
                sender_announce_metadata(c, p);
                writer_mark(c, p, WRITER_NORMAL);
        }
}

static void go_on_with_deletions(struct controller *c)
{
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.topics, &cursor, NULL, NULL, &v))
                if (((struct ctx_topic *)v)->doomed)
                        deletion_begin(c, v);
}

/* Metadata and LeaderAndIsr of what is known go out before elections change it (KAFKA-4443); a controller
 * that died between a write and its requests has left brokers behind that need both (S3's open end). */
static void activate(struct controller *c)
{
        ctl_set_state(c, CTL_ACTIVE);
        drain_history_active(c);
        drain_resume_all(c);
        announce_everything(c);
        reassign_load(c);
        go_on_with_deletions(c);
        atomic_store(&c->active, true);
        slog_notice("controller-active", "loaded the cluster state", SL_INT("epoch", c->epoch),
                    SL_INT("brokers", c->ctx.n_alive), SL_INT("partitions", c->ctx.n_partitions));
        sender_kick_all(c);
        writer_pump(c);
        read_deletions(c);
        /* KAFKA-840: what tools have asked for while nobody was controller. */
        tool_znode_read(c, WATCH_ELECTIONS);
        tool_znode_read(c, WATCH_REASSIGNMENTS);
        log_dirs_on_changed(c);
        rebalance_start(c);
        roster_tick(c);
        leader_return_active(c);
        slot_settle_soon(c);
        ctl_progress(c);
}

/* A topic that the controller before us was deleting must not come to life again: its replicas would be made
 * anew, and clients write to them, until its deletion is found. */
static void on_doomed(struct controller *c, const struct zk_result *res, void *arg)
{
        (void)arg;
        if (ctl_outcome_unknown(res->r)) {
                read_doomed(c);
                return;
        }
        for (size_t i = 0; res->r == 0 && i < res->n_children && !c->o.delete_topic_disabled; i++) {
                struct ctx_topic *t = ctx_topic(&c->ctx, res->children[i]);

                if (t)
                        t->doomed = true;
        }
        c->topics_reading = false;
        activate(c);
        if (c->topics_again)
                read_topics(c);
}

static void read_doomed(struct controller *c)
{
        if (ctl_zk_children(c, ZNODE_DELETE_TOPICS, N_CTL_WATCHES, on_doomed, NULL) < 0)
                resign_for_memory(c);
}

/* --- topics --- */

static void load_done(struct controller *c)
{
        if (c->state == CTL_LOADING) {
                read_doomed(c);
                return;
        }
        c->topics_reading = false;
        reassign_load(c);
        deletion_progress(c);
        read_deletions(c); /* one that was asked for while its topic was being read */
        if (c->topics_again)
                read_topics(c);
}

void loader_on_topic_vanished(struct controller *c, struct ctx_topic *t)
{
        slog_warning("topic-vanished", "a topic was removed in ZooKeeper by another client",
                     SL_STR("topic", t->name));
        topic_set_deleting(c, t);
        for (int32_t i = 0; i < t->n_partitions; i++)
                if (t->partitions[i])
                        sender_announce_metadata(c, t->partitions[i]);
        deletion_forget_topic(c, t);
        sender_kick_all(c);
}

static int forget_missing(struct controller *c, const struct zk_result *res)
{
        cleanup_with(map_freep) struct map *present = map_new();
        size_t cursor = 0;
        void *v;

        if (!present)
                return -ENOMEM;
        for (size_t i = 0; i < res->n_children; i++)
                if (map_set(present, res->children[i], strlen(res->children[i]), c, NULL) < 0)
                        return -ENOMEM;
        while (map_next(c->ctx.topics, &cursor, NULL, NULL, &v)) {
                struct ctx_topic *t = v;

                if (!map_get_str(present, t->name) && !t->deleting)
                        loader_on_topic_vanished(c, t);
        }
        return 0;
}

/* Anybody may make a znode. Brokers refuse such a topic, and a name that is too long cannot even be sent. */
static bool legal_name(const char *name)
{
        char error[ASSIGNMENT_TEXT_SIZE];

        if (topic_name_check(name, strlen(name), error) == 0)
                return true;
        slog_warning("topic-znode-ignored", "a znode under /brokers/topics is not a valid topic",
                     SL_STR("why", error));
        return false;
}

static int collect(struct controller *c, const struct zk_result *res, char ***ret_names, size_t *ret_n)
{
        char **names = calloc(res->n_children + 1, sizeof(*names));
        size_t n = 0, n_known = 0;

        if (!names)
                goto fail;
        for (size_t i = 0; i < res->n_children; i++) {
                const bool is_known = ctx_topic(&c->ctx, res->children[i]) != NULL;

                n_known += is_known;
                if (is_known || !legal_name(res->children[i]))
                        continue;
                names[n] = strdup(res->children[i]);
                if (!names[n++])
                        goto fail;
        }
        if (n_known < map_count(c->ctx.topics) && forget_missing(c, res) < 0)
                goto fail;
        *ret_names = names;
        *ret_n = n;
        return 0;
fail:
        for (size_t i = 0; names && i < n; i++)
                free(names[i]);
        free(names);
        return -ENOMEM;
}

static void on_topics(struct controller *c, const struct zk_result *res, void *arg)
{
        char **names;
        size_t n;

        (void)arg;
        if (ctl_outcome_unknown(res->r)) {
                read_topics(c);
                return;
        }
        if (res->r != 0) {
                ctl_resign_soon(c, "/brokers/topics cannot be read");
                return;
        }
        if (collect(c, res, &names, &n) < 0 || loader_start(c, names, n, load_done) < 0)
                resign_for_memory(c);
}

/* --- deletions --- */

/* One that stayed would take the next topic of its name with it. */
static void on_request_deleted(struct controller *c, const struct zk_result *res, void *arg)
{
        (void)arg;
        if (ctl_outcome_unknown(res->r))
                loader_on_deletions_changed(c);
}

/* Asked for a topic that is not there: the request goes. */
static void delete_request(struct controller *c, const char *topic)
{
        char path[ZNODE_PATH_SIZE];
        struct zk_op ops[] = {ctl_epoch_check(c), {.type = ZK_OP_DELETE, .path = path, .version = -1}};

        znode_path_delete_topic(topic, path);
        if (ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_request_deleted, NULL, NULL) < 0)
                resign_for_memory(c);
}

static void on_deletions(struct controller *c, const struct zk_result *res, void *arg)
{
        (void)arg;
        if (ctl_outcome_unknown(res->r)) {
                read_deletions(c);
                return;
        }
        c->deletions_reading = false;
        for (size_t i = 0; res->r == 0 && i < res->n_children; i++) {
                struct ctx_topic *t = ctx_topic(&c->ctx, res->children[i]);

                if (c->o.delete_topic_disabled) {
                        slog_warning("topic-deletion-refused",
                                     "ignoring a topic deletion request: delete.topic.enable is false",
                                     SL_STR("topic", res->children[i]));
                        delete_request(c, res->children[i]);
                } else if (t) {
                        deletion_begin(c, t);
                } else if (c->loads == 0 && !c->topics_reading) {
                        delete_request(c, res->children[i]);
                }
        }
        if (c->deletions_again)
                read_deletions(c);
}

/* --- loading --- */

static void on_roster_known(void *arg)
{
        read_topics(arg);
}

static void on_demotions_known(void *arg)
{
        roster_load(arg, on_roster_known);
}

static void on_slot_known(void *arg)
{
        demotion_load(arg, on_demotions_known);
}

static void on_brokers_known(void *arg)
{
        struct controller *c = arg;

        if (c->state == CTL_LOADING)
                slot_load(c, on_slot_known, c);
}

void loader_load_all(struct controller *c)
{
        drain_history_load(c); /* answered before what is asked for later */
        if (brokers_refresh_then(c, on_brokers_known, c, true) < 0)
                resign_for_memory(c);
}
