#include "backup/owner_core.h"

#include <string.h>

const char *backup_why_foreign(const struct backup_owner *owner, const struct backup_finder *finder)
{
        const bool is_named = owner->cluster_id[0] != '\0', has_joined = finder->cluster_id[0] != '\0';

        /* ZooKeeper has a serial number per broker, so another broker's proves no loss. */
        if (is_named && owner->broker_id != finder->broker_id)
                return "another broker wrote it";
        if (is_named && has_joined && strcmp(owner->cluster_id, finder->cluster_id) != 0)
                return "a broker of another cluster wrote it";
        /* A broker stores the cluster ID before its first backup. If only meta.properties was deleted, the
         * backup must still keep the logs from an outdated ZooKeeper. */
        if (!has_joined && !finder->has_logs)
                return "the log directories have been emptied";
        return NULL;
}
