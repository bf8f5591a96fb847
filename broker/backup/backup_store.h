/* Reads and writes what backup_core.h decides from. Every function blocks.
 *
 *   /stepdown/backups/ID   the serial number of that broker's backup, in decimal
 *   /stepdown/lineage      {"version": 1, "head", "change", "digest", "writers"}: struct lineage. Its member
 *                          "recent" is optional.
 *   /stepdown/recovery     {"version": 1, "complete", "id", "digests", "chosen"}: struct backup_marks. Format
 *                          version 3 has one "digest" instead of "digests".
 *
 * The errors are those of zk_admin.h, unless stated. */
#pragma once

#include "backup/content_core.h"
#include "mirror/mirror_core.h"

#define BACKUP_FOREIGN_FILE BACKUP_FILE ".foreign"

/* From the log directory @dir. -ENOENT, the errors of backup_parse(), and those of the disk. */
int backup_load(const char *dir, struct backup *ret) must_check;
/* Renames it to BACKUP_FOREIGN_FILE. The errors are those of the disk. */
int backup_set_aside(const char *dir) must_check;

/* Replaces `znodes`, also on failure. */
int backup_read_znodes(struct zk_admin *z, struct backup *b) must_check;

/* Notes in @changes how the mirror differs from @znodes, which equalled it at its clock @since. With 0, it
 * compares everything. It does not block. */
int backup_read_changes(const struct mirror_core *cache, uint64_t since, json_t *znodes,
                        const struct content_index *ix, json_t *changes) must_check;

/* Replaces `deleting`. Call it last, so that no request applies to a topic that was created again after it.
 */
int backup_read_deleting(struct zk_admin *z, struct backup *b) must_check;
/* Raises `controller_epoch` and `producer_id` to ZooKeeper's values. */
int backup_read_counters(struct zk_admin *z, struct backup *b) must_check;
/* Replaces *@m, which starts zeroed. Current as of the call, as are all later reads. */
int backup_read_marks(struct zk_admin *z, struct backup_marks *m) must_check;
/* 0 if ZooKeeper has none. */
int backup_read_serial(struct zk_admin *z, int32_t broker, int64_t *ret) must_check;

/* Creates or replaces a znode. */
int backup_put(struct zk_admin *z, const char *path, const char *data) must_check;
/* -ESTALE: ZooKeeper's number is no longer @judged. */
int backup_write_serial(struct zk_admin *z, int32_t broker, int64_t judged, int64_t serial) must_check;
/* Writes `lineage` and `recent`. -ESTALE: another client has done so since `lineage_version`. */
int backup_write_lineage(struct zk_admin *z, const struct backup_marks *m) must_check;
/* Puts the counter above every producer ID that may have been issued, even by a clock that was ahead. */
int backup_raise_producer_ids(struct zk_admin *z, const struct backup *b) must_check;
