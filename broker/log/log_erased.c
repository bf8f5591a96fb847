#include "log/log_erased.h"

#include <limits.h>

#include "log/log_damage_internal.h"

bool partition_log_is_erased(const struct partition_log *l)
{
        return l->is_erased;
}

void partition_log_set_erased(struct partition_log *l, bool is_erased)
{
        char path[PATH_MAX];

        if (l->is_erased == is_erased || log_path(l, LOG_ERASED_MARK, path) < 0)
                return;
        l->is_erased = is_erased;
        if (!is_erased)
                (void)unlink(path); /* the next start repeats this */
        else if (partition_log_end_offset(l) > 0)
                log_create_empty_file(path);
}
