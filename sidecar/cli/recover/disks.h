/* What the log directories of stopped brokers say about their cluster. */
#pragma once

#include "base/reason.h"
#include "cli/recover/recover_core.h"
#include "cli/recover/source_core.h"

/* Zero it. */
struct disks {
        char cluster_id[256];
        struct buf brokers;    /* int32_t, one per directory */
        struct buf replicas;   /* struct found_replica */
        struct buf backups;    /* struct broker_backup, for the brokers that have one */
        struct backup highest; /* only the counters, of all backups and logs */
};

/* Returns 0, or 1 with a warning in @why, or -errno with the error in @why. */
int disks_add(struct disks *d, const char *dir, struct reason *why) must_check;
/* NULL if that broker has none. */
struct broker_backup *disks_find_backup(const struct disks *d, int32_t broker);
void disks_done(struct disks *d);
