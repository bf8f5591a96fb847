#include "group/successors.h"

#include "base/slog.h"
#include "replica/metadata_cache.h"
#include "wire/internal_topics.h"

void successors_done(struct mixing_brokers *b)
{
        b->ids = map_free(b->ids);
}

int32_t successors_observe(struct mixing_brokers *b, struct metadata_cache *metadata)
{
        int32_t capacity = metadata_cache_brokers(metadata, NULL, 0), n, old = -1;
        cleanup_with(freep) struct metadata_broker *live = calloc((size_t)capacity + 1, sizeof(*live));

        if (!b->ids)
                b->ids = map_new();
        n = live && b->ids ? metadata_cache_brokers(metadata, live, capacity) : -1;
        if (n < 0) {
                successors_done(b); /* it could have missed a broker's rollback */
                return -1;
        }
        for (int32_t i = 0; i < MIN(n, capacity); i++) {
                map_remove_int(b->ids, live[i].id);
                if (live[i].is_after_0_8)
                        (void)!map_put_int(b->ids, live[i].id, b); /* else it stays unknown */
                else
                        old = live[i].id;
        }
        return old;
}

static enum successors report(enum successors verdict, int32_t broker, int64_t now_ms)
{
        static struct slog_gate gate;
        int64_t suppressed;

        if (slog_gate_pass(&gate, now_ms, &suppressed))
                slog_warning("group-migration-blocked",
                             "a group cannot have members of both protocols until this broker is online with "
                             "Stepdown 0.9 or later",
                             SL_INT("broker", broker), SL_INT("suppressed", suppressed));
        return verdict;
}

enum successors successors_judge(struct mixing_brokers *b, struct metadata_cache *metadata, int32_t partition,
                                 int64_t now_ms)
{
        int32_t id = successors_observe(b, metadata), n = 0;

        /* Any live broker counts, because a reassignment or the topic's growth can make it a replica. */
        if (id >= 0)
                return report(SUCCESSORS_OLD, id, now_ms);
        for (; (id = metadata_cache_replica(metadata, wire_str(OFFSETS_TOPIC), partition, n)) >= 0; n++)
                if (!b->ids || !map_get_int(b->ids, id))
                        return report(SUCCESSORS_UNKNOWN, id, now_ms);
        return n > 0 ? SUCCESSORS_MIX : SUCCESSORS_UNKNOWN;
}
