#include "cli/recover/disks.h"

#include <errno.h>
#include <string.h>

#include "backup/backup_store.h"
#include "log/meta_properties.h"
#include "zk/znode.h"

struct scan {
        struct disks *disks;
        int32_t broker;
        struct lineage_step last_step;
};

void disks_done(struct disks *d)
{
        struct broker_backup *all = (void *)d->backups.data;

        for (size_t i = 0; i < d->backups.len / sizeof(*all); i++) {
                backup_done(&all[i].backup);
                backup_done(&all[i].rival);
        }
        buf_done(&d->brokers);
        buf_done(&d->replicas);
        buf_done(&d->backups);
}

struct broker_backup *disks_find_backup(const struct disks *d, int32_t broker)
{
        struct broker_backup *all = (void *)d->backups.data;

        for (size_t i = 0; i < d->backups.len / sizeof(*all); i++)
                if (all[i].broker == broker)
                        return &all[i];
        return NULL;
}

static int on_log(const struct surveyed_log *log, void *userdata)
{
        const struct scan *s = userdata;
        const struct found_replica found = {.broker = s->broker, .log = *log, .last_step = s->last_step};

        /* The checkpoint has no checksum, and a damaged one must not use up the epochs. */
        if (log->leader_epoch < ZNODE_MAX_EPOCH / 2)
                s->disks->highest.leader_epoch = MAX(s->disks->highest.leader_epoch, log->leader_epoch);
        return buf_append(&s->disks->replicas, &found, sizeof(found));
}

/* May take the content of @b. */
static int add_backup(struct disks *d, int32_t broker, struct backup *b)
{
        struct broker_backup *known = disks_find_backup(d, broker);

        d->highest.controller_epoch = MAX(d->highest.controller_epoch, b->controller_epoch);
        d->highest.leader_epoch = MAX(d->highest.leader_epoch, b->leader_epoch);
        d->highest.producer_id = MAX(d->highest.producer_id, b->producer_id);
        if (!known && buf_append(&d->backups, &(struct broker_backup){.broker = broker}, sizeof(*known)) < 0)
                return -ENOMEM;
        known = disks_find_backup(d, broker);
        backup_collect(&known->backup, &known->rival, b);
        return 0;
}

int disks_add(struct disks *d, const char *dir, struct reason *why)
{
        cleanup_with(backup_done) struct backup b = {0};
        const int loaded = backup_load(dir, &b);
        struct scan scan = {.disks = d, .broker = meta_properties_broker_id(dir)};
        char cluster_id[sizeof(d->cluster_id)];
        const char *why_foreign;
        int r;

        meta_properties_cluster_id(dir, cluster_id);
        why_foreign = backup_why_foreign(&b.owner, &(struct backup_finder){scan.broker, cluster_id, true});
        if (!why_foreign)
                scan.last_step = b.lineage.head;
        r = log_survey(dir, on_log, &scan);
        if (r < 0)
                return reason_set(why, "cannot read %s: %s", dir, strerror(-r));
        if (scan.broker < 0 || !cluster_id[0])
                return reason_set(why,
                                  "%s has no meta.properties with a broker ID and a cluster ID: name each "
                                  "entry of log.dirs as an argument of its own, and leave out one that has "
                                  "lost this file",
                                  dir);
        if (d->cluster_id[0] && strcmp(d->cluster_id, cluster_id) != 0)
                return reason_set(why,
                                  "%s belongs to cluster %s, but the directories before it to %s: name those "
                                  "of one cluster",
                                  dir, cluster_id, d->cluster_id);
        memcpy(d->cluster_id, cluster_id, sizeof(cluster_id));
        r = loaded;
        if (buf_append(&d->brokers, &scan.broker, sizeof(scan.broker)) < 0)
                return reason_set(why, "out of memory");
        if (why_foreign) {
                reason_format(why, "%s/" BACKUP_FILE " is ignored, because %s", dir, why_foreign);
                return 1;
        }
        if (r == -ENOENT || r == -EBADMSG) {
                reason_format(why, "%s/" BACKUP_FILE " is %s", dir, r == -ENOENT ? "missing" : "damaged");
                return 1;
        }
        if (r == -EPROTONOSUPPORT)
                return reason_set(
                        why, "a later version of Stepdown wrote %s/" BACKUP_FILE ": upgrade this command",
                        dir);
        if (r < 0)
                return reason_set(why, "cannot read %s/" BACKUP_FILE ": %s%s", dir, strerror(-r),
                                  r == -EACCES ? "; run the command as the broker's user" : "");
        return add_backup(d, scan.broker, &b) < 0 ? reason_set(why, "out of memory") : 0;
}
