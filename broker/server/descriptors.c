#include "server/descriptors.h"

#include <sys/resource.h>

#include "base/slog.h"
#include "log/file_cache.h"

#define USUAL_LIMIT 1024 /* assumed if the limit cannot be read */

static struct descriptor_shares shares; /* like the limit, they belong to the process */

static int64_t open_files_limit(void)
{
        struct rlimit l;

        if (getrlimit(RLIMIT_NOFILE, &l) < 0)
                return USUAL_LIMIT;
        return (int64_t)MIN(l.rlim_cur, (rlim_t)INT64_MAX);
}

const struct descriptor_shares *descriptors_budget(const struct broker_config *c, int network_threads,
                                                   bool tls)
{
        const struct descriptor_demand d = {.limit = open_files_limit(),
                                            .max_connections = c->max_connections,
                                            .network_threads = network_threads,
                                            .tls = tls};

        shares = descriptors_divide(&d);
        descriptors_note_connections(0);
        if (shares.clients < d.max_connections)
                slog_warning("max-connections-lowered",
                             "max.connections does not fit the limit of open files, so fewer clients can "
                             "connect; raise the limit (LimitNOFILE=) or lower max.connections",
                             SL_INT("max_connections", d.max_connections),
                             SL_INT("effective", shares.clients), SL_INT("open_files_limit", d.limit),
                             SL_INT("needed", descriptors_needed(&d)));
        return &shares;
}

void descriptors_note_connections(int connections)
{
        size_t max = (size_t)descriptors_for_logs(&shares, connections);

        if (max != file_cache_max())
                file_cache_set_max(max);
}
