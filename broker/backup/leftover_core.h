/* Tells which partition directories of a broker are *leftovers*: replicas that its backup once assigned to
 * it, and that were moved away or deleted later. A recovery must not take one for a replica that is too new
 * for the backups. Pure. */
#pragma once

#include "backup/backup_core.h"

#define RETIRED_MAX 1000 /* the oldest are forgotten */

/* Call it before @changes (content_core.h) are applied to @b, the backup of @broker. It adds to `retired` the
 * topics that have gone without this broker, which therefore keeps their directories. -ENOMEM. */
int leftover_note_retired(struct backup *b, int32_t broker, json_t *changes) must_check;

struct replica_directory {
        int32_t broker;
        const char *topic;
        int32_t partition;
        struct uuid topic_id; /* zero: not stored */
};

/* @own: the backup of that broker. @later: znodes that descend from it, or NULL. */
bool leftover_is_proven(const struct replica_directory *d, const struct backup *own, const json_t *later);
