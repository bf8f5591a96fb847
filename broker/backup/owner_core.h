/* Whether a backup belongs to the broker in whose log directory it lies. Pure.
 *
 * The backup is a hidden file, so it survives when an operator empties a directory with a wildcard. Its
 * serial number is meaningful only for the broker and the cluster that wrote it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct backup_owner {
        int32_t broker_id;
        char cluster_id[128]; /* "": the owner is unknown, as in the backups of format versions 3 and 4 */
};

struct backup_finder {
        int32_t broker_id;
        const char *cluster_id; /* from meta.properties; "": no log directory has one */
        bool has_logs;
};

/* Why @finder must ignore a backup of @owner, as a static text, or NULL. */
const char *backup_why_foreign(const struct backup_owner *owner, const struct backup_finder *finder);
