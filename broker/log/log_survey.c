#include "log/log_survey.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "log/checkpoint.h"
#include "log/log_manager_internal.h"
#include "log/partition_log_internal.h"

/* -ENOTDIR for a file. The missing rights to read one must not pass for a log without records. */
static int describe(const char *dir, const char *name, struct surveyed_log *log)
{
        cleanup_with(epoch_cache_donep) struct epoch_cache epochs = {0};
        char path[PATH_MAX];
        int r;

        (void)snprintf(path, sizeof(path), "%s/%s/" EPOCH_CHECKPOINT, dir, name);
        log->leader_epoch = checkpoint_read_epochs(path, &epochs) == 0 ? epoch_cache_latest(&epochs) : -1;
        (void)snprintf(path, sizeof(path), "%s/%s/" PARTITION_METADATA, dir, name);
        r = log_read_topic_id_file(path, &log->topic_id);
        return r == -ENOENT || r == -EBADMSG ? 0 : r;
}

int log_survey(const char *dir, int (*fn)(const struct surveyed_log *log, void *userdata), void *userdata)
{
        struct dirent **entries = NULL;
        int n = scandir(dir, &entries, NULL, alphasort), r = n < 0 ? -errno : 0;

        for (int i = 0; i < n; i++) {
                struct surveyed_log log = {0};

                if (r == 0 && manager_split_name(entries[i]->d_name, log.topic, &log.partition))
                        r = describe(dir, entries[i]->d_name, &log) ?: fn(&log, userdata);
                r = r == -ENOTDIR ? 0 : r;
                free(entries[i]);
        }
        free(entries);
        return r;
}
