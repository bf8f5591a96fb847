/* Emptying a log so that it can be copied afresh, without destroying its records.
 *
 * The segment files get hard links in `<topic>-<partition>.<32 hex digits>-stray` beside the log, a name that
 * Apache Kafka also uses for replicas that it keeps but does not serve. They then leave the log newest first,
 * so a crash leaves a shorter log for which the same decision is taken again. */
#pragma once

#include "log/partition_log.h"

/* Keeps the records until partition_log_drop_set_aside(). If earlier ones are still kept, the log is an
 * unfinished copy and is just emptied. The same happens if the links cannot be made, so the caller must know
 * of a sound copy. Needs the partition's lock. -EIO: the log has failed. */
int partition_log_set_aside(struct partition_log *l) must_check;
/* The same for a log with another topic's ID, which it loses. No replica is known to have these records, so
 * they stay until an operator removes @ret_dir. -errno, and nothing is emptied if they cannot be kept. */
int partition_log_set_aside_foreign(struct partition_log *l, char ret_dir[4096]) must_check;

/* Whether records of partition_log_set_aside() are still kept. Any thread. */
bool partition_log_has_set_aside(const struct partition_log *l);
/* Deletes them if the new copy @is_complete, or if the disk is too full for both. Long. Any thread. */
void partition_log_drop_set_aside(struct partition_log *l, bool is_complete);
