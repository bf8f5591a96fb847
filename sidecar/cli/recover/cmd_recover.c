/* stepdown recover-metadata: rebuilds ZooKeeper's content from the brokers' log directories. */
#include <errno.h>
#include <inttypes.h>

#include "backup/backup_store.h"
#include "backup/leftover_core.h"
#include "base/json_get.h"
#include "base/text.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"
#include "cli/kafka/cluster.h"
#include "cli/recover/difference.h"
#include "cli/recover/disks.h"
#include "cli/recover/fence.h"
#include "cli/recover/states.h"

#define VERB "recover-metadata"

struct options {
        struct cluster_options where;
        bool execute;
        int32_t from_broker;
};

struct recovery {
        struct cluster cluster;
        struct disks disks;
        struct fence fence;
        bool zookeeper_is_empty;

        /* From the last reading of ZooKeeper. */
        struct backup_marks marks;
        struct backup present;
        struct source_input sources;
        struct source source;
        struct recover_plan plan;
        json_t *changes;   /* path -> "create", "update" or "withdraw" */
        json_t *contested; /* names of partitions */
        json_t *apart;     /* see struct states */
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"zookeeper", CLI_STRING, AT(where.zookeeper), "HOST:PORT,…[/CHROOT]",
         "the brokers' zookeeper.connect", 0, 0},
        {"execute", CLI_FLAG, AT(execute), NULL, "write the changes instead of previewing them", 0, 0},
        {"from-broker", CLI_INT32, AT(from_broker), "ID",
         "if histories have diverged, keep that of this broker", 0, INT32_MAX},
        {"timeout", CLI_DURATION_MS, AT(where.timeout_ms), "TIME", "request timeout (default 30s)", 0, 0},
        {"json", CLI_FLAG, AT(where.json), NULL, "print one JSON document", 0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "previewed or recovered, or ZooKeeper has lost nothing"},
        {CLI_FAILED,
         "histories have diverged, a directory is unreadable or foreign, or ZooKeeper rejected a write"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "a broker is still registered"},
        {0, NULL},
};

static void recovery_done(struct recovery *r)
{
        cluster_close(&r->cluster);
        disks_done(&r->disks);
        recover_plan_done(&r->plan);
        fence_done(&r->fence);
        backup_marks_done(&r->marks);
        backup_done(&r->present);
        json_decref(r->apart);
        json_decref(r->contested);
        json_decref(r->changes);
}

/* --- reading --- */

static int read_disks(struct disks *d, char **dirs, int n)
{
        for (int i = 0; i < n; i++) {
                struct reason why, clean;
                int r = disks_add(d, dirs[i], &why);

                if (r == 0)
                        continue;
                text_copy(clean.text, sizeof(clean.text), why.text);
                if (cli_fail(r, VERB, "%s%s", r > 0 ? "warning: " : "", clean.text) < 0)
                        return CLI_FAILED;
        }
        return CLI_OK;
}

static int check_cluster_id(struct recovery *r)
{
        char id[ZNODE_SMALL_SIZE] = "";
        struct zk_value v;
        int e = zk_admin_get(r->cluster.zk, ZNODE_CLUSTER_ID, &r->cluster.arena, &v);

        r->zookeeper_is_empty = e == -ENOENT;
        if (e < 0)
                return e == -ENOENT ? CLI_OK : cluster_fail(&r->cluster, e);
        /* The command must never overwrite another cluster's metadata. */
        if (znode_cluster_id_decode(v.data, v.len, id) < 0 || strcmp(id, r->disks.cluster_id) != 0)
                return cli_fail(CLI_FAILED, VERB,
                                "ZooKeeper holds another cluster than these directories: correct "
                                "--zookeeper. If a broker with an empty disk has started a new cluster "
                                "there, stop it, and empty its log.dirs and ZooKeeper again");
        return CLI_OK;
}

/* Returns whether a backup proves that ZooKeeper has lost something. */
static int judge_backups(struct recovery *r)
{
        struct broker_backup *all = (void *)r->disks.backups.data;
        int e = backup_read_marks(r->cluster.zk, &r->marks);
        bool has_loss = false;

        r->sources.backups = all;
        r->sources.n_backups = r->disks.backups.len / sizeof(*all);
        for (size_t i = 0; e == 0 && i < r->sources.n_backups; i++) {
                int64_t serial = 0;

                e = backup_read_serial(r->cluster.zk, all[i].broker, &serial);
                all[i].standing = backup_judge_both(&all[i].backup, &all[i].rival, serial, &r->marks);
                if (r->zookeeper_is_empty)
                        all[i].standing = ZOOKEEPER_BEHIND;
                has_loss |= backup_proves_loss(all[i].standing);
        }
        return e ?: has_loss;
}

static int add_change(struct recovery *r, const char *path, const char *action)
{
        return json_object_set_new(r->changes, path, json_string(action)) < 0 ? -ENOMEM : 0;
}

/* The controller would carry out old requests, and delete replicas or a topic that was created again. */
static int plan_requests(struct recovery *r)
{
        char path[ZNODE_PATH_SIZE];
        const char *topic;
        struct zk_value v;
        json_t *unused;
        int e = zk_admin_get(r->cluster.zk, ZNODE_REASSIGN, &r->cluster.arena, &v);

        if (e == 0)
                e = add_change(r, ZNODE_REASSIGN, "withdraw");
        e = e == -ENOENT ? 0 : e;
        json_object_foreach(r->present.deleting, topic, unused)
        {
                znode_path_delete_topic(topic, path);
                if (e == 0 && !json_object_get(r->plan.deleting, topic))
                        e = add_change(r, path, "withdraw");
        }
        json_object_foreach(r->plan.deleting, topic, unused)
        {
                znode_path_delete_topic(topic, path);
                if (e == 0 && !json_object_get(r->present.deleting, topic))
                        e = add_change(r, path, "create");
        }
        return e;
}

/* The broker has run once with the replica's log directory, and once without it on another branch. */
static bool is_apart(const struct recovery *r, const struct found_replica *f)
{
        const struct broker_backup *b = disks_find_backup(&r->disks, f->broker);

        return b && lineage_excludes(&b->backup.lineage, &f->last_step);
}

static int find_apart(struct recovery *r)
{
        const struct found_replica *all = (void *)r->disks.replicas.data;

        (void)json_object_clear(r->apart);
        for (const struct found_replica *f = all; f < all + r->disks.replicas.len / sizeof(*f); f++) {
                char path[ZNODE_PATH_SIZE];

                if (!is_apart(r, f))
                        continue;
                znode_path_state(f->log.topic, f->log.partition, path);
                if ((!json_object_get(r->apart, path) &&
                     json_object_set_new(r->apart, path, json_array()) < 0) ||
                    json_array_append_new(json_object_get(r->apart, path), json_integer(f->broker)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The chosen history has only moved the replica away, and the other one may have committed records to it. */
static bool may_hold_records(const struct recovery *r, const struct found_replica *f, const json_t *znodes)
{
        const bool is_rejected =
                source_rejects(&r->source, f->broker) || (r->sources.choice != NO_CHOICE && is_apart(r, f));
        cleanup_with(znode_topic_done) struct znode_topic t = {0};
        char path[ZNODE_PATH_SIZE];
        const char *text;
        int e;

        if (!is_rejected || uuid_is_zero(&f->log.topic_id))
                return false;
        znode_path_topic(f->log.topic, path);
        text = json_get_text(znodes, path);
        e = znode_topic_decode(text, strlen(text), &t);
        return e == -ENOMEM || (e == 0 && uuid_equal(&t.id, &f->log.topic_id));
}

static void mark_leftovers(struct recovery *r, const struct backup *source)
{
        struct found_replica *all = (void *)r->disks.replicas.data;

        for (const struct broker_backup *b = r->sources.backups;
             b < r->sources.backups + r->sources.n_backups; b++) {
                /* A backup that the operator has decided against may have topics that the source never had.
                 */
                const json_t *later = backup_includes(source, &b->backup) ? source->znodes : NULL;

                for (struct found_replica *f = all; f < all + r->disks.replicas.len / sizeof(*f); f++)
                        if (f->broker == b->broker && !may_hold_records(r, f, source->znodes))
                                f->is_leftover = leftover_is_proven(
                                        &(struct replica_directory){f->broker, f->log.topic, f->log.partition,
                                                                    f->log.topic_id},
                                        &b->backup, later);
        }
}

static struct states states_of(const struct recovery *r)
{
        return (struct states){r->cluster.zk,
                               &r->source,
                               r->plan.znodes,
                               r->disks.highest.controller_epoch,
                               r->disks.highest.leader_epoch,
                               r->apart};
}

static int plan_content(struct recovery *r)
{
        const struct backup *source = r->source.from ? &r->source.from->backup : &r->present;
        const bool has_backup = r->sources.n_backups > 0;
        const struct recover_input in = {.backup = has_backup ? source->znodes : NULL,
                                         .deleting = has_backup ? source->deleting : NULL,
                                         .present = r->present.znodes,
                                         .zookeeper_is_empty = r->zookeeper_is_empty,
                                         .brokers = (const void *)r->disks.brokers.data,
                                         .n_brokers = (int32_t)(r->disks.brokers.len / sizeof(int32_t)),
                                         .replicas = (void *)r->disks.replicas.data,
                                         .n_replicas = r->disks.replicas.len / sizeof(struct found_replica)};
        const char *path;
        json_t *data;
        int e;

        mark_leftovers(r, source);
        e = recover_plan_make(&in, &r->plan);
        json_object_foreach(r->plan.znodes, path, data)
        {
                const json_t *old = json_object_get(r->present.znodes, path);

                if (e == 0 && !json_equal(old, data))
                        e = add_change(r, path, old ? "update" : "create");
        }
        return e ?: plan_requests(r);
}

/* Call judge_backups() first. -EDOM: the operator has to choose. */
static int make_plan(struct recovery *r)
{
        int e = backup_read_znodes(r->cluster.zk, &r->present) ?: backup_read_deleting(r->cluster.zk, &r->present)
                        ?: backup_read_counters(r->cluster.zk, &r->disks.highest);
        struct states states;

        recover_plan_done(&r->plan);
        (void)json_object_clear(r->changes);
        lineage_assign(&r->present.lineage, &r->marks.lineage);
        r->sources.present = &r->present;
        r->sources.zookeeper_is_empty = r->zookeeper_is_empty;
        e = e ?: source_choose(&r->sources, &r->source);
        if (e < 0 || r->source.diverged)
                return e ?: -EDOM;
        e = plan_content(r) ?: find_apart(r);
        states = states_of(r);
        e = e ?: states_find_contested(&states, r->contested);
        return e == 0 && json_array_size(r->contested) > 0 ? -EDOM : e;
}

/* --- reporting --- */

/* It shows no data, because some znodes hold credentials. */
static void print_plan(const struct recovery *r)
{
        char text[1024];
        const char *path;
        json_t *value;

        if (r->source.from)
                printf("The backup of broker %" PRId32 " %s.\n", r->source.from->broker,
                       r->sources.choice == NO_CHOICE ? "includes all others" : "was chosen");
        else if (r->sources.n_backups > 0)
                puts("The topics, settings, users and ACLs in ZooKeeper stay.");
        json_object_foreach(r->changes, path, value)
        {
                text_copy(text, sizeof(text), path);
                printf("  %-8s %s\n", json_string_value(value), text);
        }
        puts("Running brokers exit. Epochs and producer IDs advance, and each partition elects its most "
             "complete\n"
             "replica. Not recovered: demotions, the drain history, and offsets that consumers stored in "
             "ZooKeeper.");
        if (r->source.has_branch)
                puts("Some brokers may have run on a restored ZooKeeper. Records that they accepted with "
                     "acks=1 can be "
                     "lost.");
        for (size_t i = 0; i < json_array_size(r->plan.notices); i++)
                text_print_lines(stdout, "Notice: ", json_string_value(json_array_get(r->plan.notices, i)));
        (void)fflush(stdout);
}

static int report_divergence(const struct recovery *r)
{
        if (r->source.diverged)
                difference_print(&r->source);
        else
                puts("Both histories may have acknowledged records in these partitions:");
        for (size_t i = 0; i < json_array_size(r->contested); i++)
                text_print_lines(stdout, "  ", json_string_value(json_array_get(r->contested, i)));
        difference_print_brokers(&r->source);
        (void)fflush(stdout);
        return cli_fail(
                CLI_FAILED, VERB,
                "two histories have diverged, so nothing was changed: compare them in the output, and "
                "choose one with --from-broker ID");
}

/* --- writing --- */

static int write_changes(struct recovery *r)
{
        const char *path;
        json_t *action;

        json_object_foreach(r->changes, path, action)
        {
                const char *data = json_string_value(json_object_get(r->plan.znodes, path));
                int e = strcmp(json_string_value(action), "withdraw") != 0
                                ? backup_put(r->cluster.zk, path, data ?: "")
                                : zk_admin_multi(
                                          r->cluster.zk,
                                          &(struct zk_op){.type = ZK_OP_DELETE, .path = path, .version = -1},
                                          1);

                if (e < 0)
                        return e;
        }
        return 0;
}

static int write_cluster_id(struct recovery *r)
{
        json_auto_t *o = json_pack("{s:s, s:s}", "version", "1", "id", r->disks.cluster_id);
        cleanup_with(freep) char *text = json_dumps(o, JSON_COMPACT);

        return text ? backup_put(r->cluster.zk, ZNODE_CLUSTER_ID, text) : -ENOMEM;
}

/* A broker that had checked ZooKeeper just before the fence may have become the controller. -EBUSY. */
static int check_no_controller(struct recovery *r, int32_t written_epoch)
{
        struct backup now = {0};
        int e = fence_await_no_brokers(&r->fence) ?: backup_read_counters(r->cluster.zk, &now);

        return e == 0 && now.controller_epoch > written_epoch ? -EBUSY : e;
}

/* The cluster ID comes last, so that a second run after an interruption still knows that ZooKeeper was empty.
 */
static int write_plan(struct recovery *r)
{
        const int32_t epoch = r->disks.highest.controller_epoch + BACKUP_EPOCH_MARGIN;
        const struct states states = states_of(r);
        struct zk_admin *zk = r->cluster.zk;
        char text[ZNODE_SMALL_SIZE];

        (void)znode_epoch_encode(epoch, text);
        return backup_put(zk, ZNODE_CONTROLLER_EPOCH, text) ?: write_changes(r) ?:
                backup_raise_producer_ids(zk, &r->disks.highest) ?: states_write(&states) ?:
                check_no_controller(r, epoch) ?: write_cluster_id(r) ?: fence_complete(&r->fence, &r->source, &r->marks);
}

/* @has_loss: without proof of one, the command must not stop a cluster that may be healthy. */
static int execute(struct recovery *r, bool has_loss)
{
        int e = (has_loss ? 0 : fence_await_no_brokers(&r->fence)) ?: fence_raise(&r->fence);

        if (e < 0)
                return e;
        /* Brokers may have made changes until they exited. */
        e = fence_await_no_brokers(&r->fence) ?: MIN(judge_backups(r), 0) ?: make_plan(r);
        if (e == -EBUSY || e == -EDOM)
                return fence_withdraw(&r->fence) ?: e;
        if (e == 0)
                print_plan(r);
        return e ?: write_plan(r);
}

/* --- the command --- */

static int report_failure(struct recovery *r, int e)
{
        if (e == -EDOM)
                return report_divergence(r);
        if (e == -EPERM)
                return cli_fail(CLI_FAILED, VERB,
                                "%s; set STEPDOWN_ZOOKEEPER_DIGEST_FILE to the brokers' password file",
                                zk_admin_error(r->cluster.zk));
        if (e == -EBUSY)
                return cli_fail(
                        CLI_INCOMPLETE, VERB,
                        "broker %s is still registered: stop all brokers, wait until their sessions have "
                        "expired, and run the command again",
                        r->fence.broker[0] ? r->fence.broker : "(unknown)");
        return cluster_fail(&r->cluster, e);
}

static int recover(struct recovery *r, const struct options *o)
{
        int has_loss = judge_backups(r), e = MIN(has_loss, 0);
        /* A second run with old directories must not undo later changes. */
        bool needed = has_loss > 0 || r->marks.recovering || r->sources.n_backups == 0;

        if (e == 0 && needed)
                e = make_plan(r);
        if (e == 0 && needed && o->execute && r->plan.creates_access_rules && cluster_may_open_secrets())
                return cli_fail(CLI_USAGE, VERB, CLUSTER_OPEN_SECRETS);
        if (e == 0 && needed && o->execute)
                e = execute(r, has_loss);
        if (e < 0)
                return report_failure(r, e);
        if (needed && !o->execute)
                print_plan(r);
        if (!needed)
                puts("ZooKeeper has everything that these directories know of. There is nothing to recover.");
        else
                puts(o->execute ? "Recovered. Start all brokers."
                                : "This was a preview. Add --execute to write it.");
        if (o->where.json)
                json_out_print(json_pack("{s:b, s:b, s:O, s:o}", "needed", needed, "executed",
                                         needed && o->execute, "changes", r->changes, "notices",
                                         json_incref(r->plan.notices) ?: json_array()));
        return CLI_OK;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        cleanup_with(recovery_done) struct recovery r = {
                .changes = json_object(), .contested = json_array(), .apart = json_object()};
        struct options o = {.where = CLUSTER_DEFAULTS, .from_broker = NO_CHOICE};
        int n, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        if (!o.where.zookeeper || n == 0)
                return cli_usage(self, "specify --zookeeper and the brokers' log directories");
        status = read_disks(&r.disks, argv + 1, n);
        if (status == CLI_OK && o.from_broker != NO_CHOICE && !disks_find_backup(&r.disks, o.from_broker))
                return cli_fail(CLI_FAILED, VERB,
                                "no directory has a backup of broker %" PRId32
                                ": add its log directories, or "
                                "correct --from-broker",
                                o.from_broker);
        if (status == CLI_OK)
                status = cluster_open(&r.cluster, self->name, &o.where);
        if (status == CLI_OK)
                status = check_cluster_id(&r);
        r.fence = (struct fence){.zk = r.cluster.zk, .timeout_ms = o.where.timeout_ms};
        r.sources.choice = o.from_broker;
        return status == CLI_OK ? recover(&r, &o) : status;
}

const struct cli_verb cli_verb_recover_metadata = {
        .name = VERB,
        .synopsis = "--zookeeper HOST:PORT DIR... [--execute] [OPTIONS]",
        .summary = "rebuild ZooKeeper's metadata from the brokers' disks",
        .details = "Run it when ZooKeeper has lost its data or was restored from a backup. Running brokers "
                   "exit.\n"
                   "Name every broker's log directories, or copies of them without the segment files.",
        .examples = "stepdown recover-metadata --zookeeper zk1:2181 logs1 logs2 logs3  # preview",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
