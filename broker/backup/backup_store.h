/* Reads and writes what backup_core.h decides from. Every function blocks.
 *
 *   /stepdown/backups/ID   the serial number of that broker's backup, in decimal
 *   /stepdown/recovery     {"version": 1, "complete", "id", "read_ms", "digest"}: struct backup_marks
 *
 * The errors are those of zk_admin.h, unless stated. */
#pragma once

#include "backup/backup_core.h"
#include "zk/zk_admin.h"

/* From the log directory @dir. -ENOENT, the errors of backup_parse(), and those of the disk. */
int backup_load(const char *dir, struct backup *ret) must_check;

/* *@ret has the form of a backup's `znodes`. */
int backup_read_znodes(struct zk_admin *z, json_t **ret) must_check;
/* Raises `controller_epoch` and `producer_id` to ZooKeeper's values. */
int backup_read_counters(struct zk_admin *z, struct backup *b) must_check;
/* Current as of the call, as are all later reads. */
int backup_read_marks(struct zk_admin *z, int32_t broker, struct backup_marks *ret) must_check;

/* Creates or replaces a znode. */
int backup_put(struct zk_admin *z, const char *path, const char *data) must_check;
/* *@ret_ms: ZooKeeper's time of the write. */
int backup_write_serial(struct zk_admin *z, int32_t broker, int64_t serial, int64_t *ret_ms) must_check;
int backup_write_recovery(struct zk_admin *z, const struct backup_marks *marks) must_check;
/* Puts the counter above every producer ID that may have been issued, even by a clock that was ahead. */
int backup_raise_producer_ids(struct zk_admin *z, const struct backup *b) must_check;
/* Gives each partition of the topics in @b a state without a leader, in which all replicas are eligible and
 * none is trusted. The controller then waits for all of them, and elects the most complete log. Unless it
 * @replaces, only partitions without a state get one. */
int backup_write_states(struct zk_admin *z, const struct backup *b, bool replaces) must_check;
