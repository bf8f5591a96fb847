#include "replica/filling_core.h"

/* Apache Kafka reports no backlog, and may send nothing after an ambiguous request. */
#define UNREPORTED_WAIT_MS 10000

static bool is_last_by_size(const struct filling *f, int64_t n_partitions)
{
        /* Only Stepdown splits the list, and always at this size. */
        const bool may_be_split = n_partitions == UPDATE_METADATA_MAX_PARTITIONS;
        /* A newly elected controller may send only the brokers first. */
        const bool may_precede_topics = n_partitions == 0 && f->expects_topics;

        return !may_be_split && !may_precede_topics;
}

void filling_note_update(struct filling *f, int8_t backlog, int64_t n_partitions, int64_t now_ms)
{
        const bool is_reported = backlog != BACKLOG_UNREPORTED;

        f->is_complete |= is_reported ? backlog == BACKLOG_NONE : is_last_by_size(f, n_partitions);
        f->expects_topics |= n_partitions > 0;
        if (is_reported)
                f->assumed_ms = 0;
        else if (n_partitions > 0 || f->assumed_ms == 0)
                f->assumed_ms = now_ms + UNREPORTED_WAIT_MS;
}

bool filling_is_complete(const struct filling *f, int64_t now_ms)
{
        return f->is_complete || (f->assumed_ms > 0 && now_ms >= f->assumed_ms);
}
