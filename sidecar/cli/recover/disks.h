/* What the log directories of stopped brokers say about their cluster. */
#pragma once

#include "base/reason.h"
#include "cli/recover/recover_core.h"

/* Of one directory's backup; zeroed without one. */
struct disk_marks {
        int64_t serial, recovery_id;
};

/* Zero it. */
struct disks {
        char cluster_id[256];
        struct buf brokers;   /* int32_t, one per directory */
        struct buf replicas;  /* struct found_replica */
        struct backup newest; /* with the highest counters of all backups and logs */
        int32_t newest_broker;
        struct buf marks; /* struct disk_marks, parallel to `brokers` */
};

/* Returns 0, or 1 with a warning in @why, or -errno with the error in @why. */
int disks_add(struct disks *d, const char *dir, struct reason *why) must_check;
void disks_done(struct disks *d);
