/* stepdown recover-metadata: rebuilds ZooKeeper's content from the brokers' log directories. */
#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "backup/backup_store.h"
#include "base/clock.h"
#include "base/json_get.h"
#include "base/text.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"
#include "cli/kafka/cluster.h"
#include "cli/recover/disks.h"
#include "zk/zk_auth.h"

#define VERB    "recover-metadata"
#define POLL_US 200000

struct options {
        struct cluster_options where;
        bool execute;
};

struct recovery {
        struct cluster cluster;
        struct disks disks;
        struct backup_marks marks;
        bool zookeeper_is_empty;
        json_t *present;
        struct recover_plan plan;
        json_t *changes; /* path -> "create", "update" or "withdraw" */
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"zookeeper", CLI_STRING, AT(where.zookeeper), "HOST:PORT,…[/CHROOT]",
         "the brokers' zookeeper.connect", 0, 0},
        {"execute", CLI_FLAG, AT(execute), NULL, "write the changes instead of previewing them", 0, 0},
        {"timeout", CLI_DURATION_MS, AT(where.timeout_ms), "TIME", "request timeout (default 30s)", 0, 0},
        {"json", CLI_FLAG, AT(where.json), NULL, "print one JSON document", 0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "previewed or recovered, or ZooKeeper has lost nothing"},
        {CLI_FAILED,
         "a directory is unreadable or belongs to another cluster, or ZooKeeper rejected a write"},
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
        json_decref(r->present);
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

/* Returns 1 if a recovery is needed. A second run with old directories must not undo later changes. */
static int is_needed(struct recovery *r)
{
        const int32_t *brokers = (const void *)r->disks.brokers.data;
        const struct disk_marks *own = (const void *)r->disks.marks.data;
        bool needed = r->zookeeper_is_empty || !r->disks.newest.znodes;

        for (size_t i = 0; i < r->disks.brokers.len / sizeof(*brokers); i++) {
                struct backup b = r->disks.newest;
                enum backup_standing standing;
                int e = backup_read_marks(r->cluster.zk, brokers[i], &r->marks);

                if (e < 0)
                        return e;
                b.serial = own[i].serial;
                standing = backup_judge(&b, &r->marks);
                /* A broker that has stayed down since the last recovery is ahead of its serial number for
                 * that reason. */
                if (own[i].recovery_id < b.recovery_id && standing == ZOOKEEPER_BEHIND)
                        continue;
                needed |= standing == ZOOKEEPER_RECOVERING || standing == ZOOKEEPER_BEHIND;
        }
        return needed;
}

static int add_change(struct recovery *r, const char *path, const char *action)
{
        return json_object_set_new(r->changes, path, json_string(action)) < 0 ? -ENOMEM : 0;
}

/* The controller would carry out these old requests, and delete replicas or a topic that was created again.
 */
static int find_old_requests(struct recovery *r)
{
        char **topics = NULL, path[ZNODE_PATH_SIZE];
        struct zk_value v;
        size_t n = 0;
        int e = zk_admin_get(r->cluster.zk, ZNODE_REASSIGN, &r->cluster.arena, &v);

        if (e == 0)
                e = add_change(r, ZNODE_REASSIGN, "withdraw");
        if (e == 0 || e == -ENOENT)
                e = zk_admin_children(r->cluster.zk, ZNODE_DELETE_TOPICS, &r->cluster.arena, &topics, &n);
        for (size_t i = 0; e == 0 && i < n; i++) {
                znode_path_delete_topic(topics[i], path);
                e = add_change(r, path, "withdraw");
        }
        return e == -ENOENT ? 0 : e;
}

static int make_plan(struct recovery *r)
{
        int e = backup_read_znodes(r->cluster.zk, &r->present);
        const struct recover_input in = {.backup = r->disks.newest.znodes,
                                         .present = r->present,
                                         .zookeeper_is_empty = r->zookeeper_is_empty,
                                         .brokers = (const void *)r->disks.brokers.data,
                                         .n_brokers = (int32_t)(r->disks.brokers.len / sizeof(int32_t)),
                                         .replicas = (void *)r->disks.replicas.data,
                                         .n_replicas = r->disks.replicas.len / sizeof(struct found_replica),
                                         .protects_znodes = zk_auth_digest()[0] != '\0'};
        const char *path;
        json_t *data;

        if (e == 0)
                e = backup_read_counters(r->cluster.zk, &r->disks.newest);
        if (e == 0)
                e = recover_plan_make(&in, &r->plan);
        json_object_foreach(r->plan.znodes, path, data)
        {
                const json_t *old = json_object_get(r->present, path);

                if (e == 0 && !json_equal(old, data))
                        e = add_change(r, path, old ? "update" : "create");
        }
        return e ?: find_old_requests(r);
}

/* --- writing --- */

/* A restored ZooKeeper lists the brokers of that time until their sessions expire. -EBUSY. */
static int await_no_brokers(struct recovery *r)
{
        int64_t until_ms = clock_mono_ms() + r->cluster.o->timeout_ms;

        for (;;) {
                char **ids;
                size_t n = 0;
                int e = zk_admin_children(r->cluster.zk, ZNODE_BROKER_IDS, &r->cluster.arena, &ids, &n);

                if (e < 0 || n == 0)
                        return e == -ENOENT ? 0 : e;
                if (clock_mono_ms() >= until_ms)
                        return cli_fail(-EBUSY, VERB,
                                        "broker %s is still registered: stop all brokers, wait until their "
                                        "sessions have expired, and run the command again",
                                        ids[0]);
                (void)usleep(POLL_US);
        }
}

static int write_changes(struct recovery *r)
{
        const char *path;
        json_t *action;

        json_object_foreach(r->changes, path, action)
        {
                const char *data = json_string_value(json_object_get(r->plan.znodes, path));
                int e = data ? backup_put(r->cluster.zk, path, data)
                             : zk_admin_multi(
                                       r->cluster.zk,
                                       &(struct zk_op){.type = ZK_OP_DELETE, .path = path, .version = -1}, 1);

                if (e < 0)
                        return e;
        }
        return 0;
}

static int write_counters(struct recovery *r)
{
        struct backup b = r->disks.newest;
        char epoch[ZNODE_SMALL_SIZE];
        int e;

        b.znodes = r->plan.znodes;
        (void)znode_epoch_encode(b.controller_epoch + BACKUP_EPOCH_MARGIN, epoch);
        e = backup_put(r->cluster.zk, ZNODE_CONTROLLER_EPOCH, epoch);
        if (e == 0)
                e = backup_raise_producer_ids(r->cluster.zk, &b);
        return e ?: backup_write_states(r->cluster.zk, &b, true);
}

static int write_cluster_id(struct recovery *r)
{
        json_auto_t *o = json_pack("{s:s, s:s}", "version", "1", "id", r->disks.cluster_id);
        cleanup_with(freep) char *text = json_dumps(o, JSON_COMPACT);

        return text ? backup_put(r->cluster.zk, ZNODE_CLUSTER_ID, text) : -ENOMEM;
}

/* No broker registers between the two marks. The cluster ID comes last, so that a second run after an
 * interruption still knows that ZooKeeper was empty. */
static int execute(struct recovery *r)
{
        const struct backup *b = &r->disks.newest;
        struct backup_marks marks = {
                .recovering = true,
                .recovery_id = MAX(MAX(b->recovery_id, r->marks.recovery_id) + 1, clock_real_ms()),
                .recovered_ms = b->read_ms,
                .recovered_digest = b->znodes ? backup_digest(b->znodes) : -1};
        int e = await_no_brokers(r);

        if (e == 0)
                e = MIN(zk_admin_create_chroot(r->cluster.zk), 0);
        if (e == 0)
                e = backup_write_recovery(r->cluster.zk, &marks);
        if (e == 0)
                e = await_no_brokers(r);
        if (e == 0)
                e = write_changes(r);
        if (e == 0)
                e = write_counters(r);
        if (e == 0)
                e = write_cluster_id(r);
        marks.recovering = false;
        return e ?: backup_write_recovery(r->cluster.zk, &marks);
}

/* --- the command --- */

/* It shows no data, because some znodes hold credentials. */
static void print_plan(const struct recovery *r)
{
        time_t seconds = (time_t)(r->disks.newest.read_ms / 1000);
        char when[32] = "", text[1024];
        const char *path;
        json_t *value;
        struct tm tm;

        if (r->disks.newest.znodes && gmtime_r(&seconds, &tm) &&
            strftime(when, sizeof(when), "%FT%TZ", &tm) > 0)
                printf("The newest backup is that of broker %" PRId32 ", from %s.\n", r->disks.newest_broker,
                       when);
        json_object_foreach(r->changes, path, value)
        {
                text_copy(text, sizeof(text), path);
                printf("  %-8s %s\n", json_string_value(value), text);
        }
        puts("Epochs and producer IDs advance, and each partition elects its most complete replica.\n"
             "Not recovered: demotions, the drain history, and offsets that consumers stored in ZooKeeper.");
        for (size_t i = 0; i < json_array_size(r->plan.notices); i++)
                text_print_lines(stdout, "Notice: ", json_string_value(json_array_get(r->plan.notices, i)));
        (void)fflush(stdout);
}

static int recover(struct recovery *r, const struct options *o)
{
        int needed = is_needed(r), e = needed > 0 ? make_plan(r) : needed;

        if (e == 0 && needed)
                print_plan(r);
        if (e == 0 && needed && o->execute)
                e = execute(r);
        if (e == -EPERM)
                return cli_fail(CLI_FAILED, VERB,
                                "%s; set STEPDOWN_ZOOKEEPER_DIGEST_FILE to the brokers' password file",
                                zk_admin_error(r->cluster.zk));
        if (e < 0)
                return e == -EBUSY ? CLI_INCOMPLETE : cluster_fail(&r->cluster, e);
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
        cleanup_with(recovery_done) struct recovery r = {.changes = json_object()};
        struct options o = {.where = CLUSTER_DEFAULTS};
        int n, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        if (!o.where.zookeeper || n == 0)
                return cli_usage(self, "specify --zookeeper and the brokers' log directories");
        status = read_disks(&r.disks, argv + 1, n);
        if (status == CLI_OK)
                status = cluster_open(&r.cluster, self->name, &o.where);
        if (status == CLI_OK)
                status = check_cluster_id(&r);
        return status == CLI_OK ? recover(&r, &o) : status;
}

const struct cli_verb cli_verb_recover_metadata = {
        .name = VERB,
        .synopsis = "--zookeeper HOST:PORT DIR... [--execute] [OPTIONS]",
        .summary = "rebuild ZooKeeper's metadata from the brokers' disks",
        .details =
                "Run it when ZooKeeper has lost its data or was restored from a backup, while all brokers "
                "are\n"
                "stopped. Name every broker's log directories, or copies of them without the segment files.",
        .examples = "stepdown recover-metadata --zookeeper zk1:2181 logs1 logs2 logs3  # preview",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
