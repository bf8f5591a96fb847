#include "zk/znode_roster.h"

#include <errno.h>
#include <inttypes.h>

#include "base/json_get.h"
#include "base/properties.h"
#include "base/replication_core.h"
#include "zk/znode.h"
#include "zk/znode_json.h"

static const char *const presence_names[N_PRESENCES] = {
        [PRESENCE_SERVING] = "serving",
        [PRESENCE_WITHDRAWN] = "withdrawn",
        [PRESENCE_OFFLINE] = "offline",
};

int znode_roster_encode(const struct znode_roster *z, int64_t written_ms, struct buf *out)
{
        int r = buf_printf(out, "{\"version\":1,\"controller_epoch\":%d,", z->controller_epoch);

        if (r == 0)
                r = z->min_isr == REPLICATION_UNSET
                            ? buf_append_str(out, ZNODE_MIN_ISR_UNSET)
                            : buf_printf(out, "\"min_insync_replicas\":%d", z->min_isr);
        r = r ?: buf_append_str(out, ",\"brokers\":[");
        for (int32_t i = 0; r == 0 && i < z->roster.n; i++) {
                const struct roster_entry *e = &z->roster.items[i];

                r = buf_printf(out, "%s{\"broker\":%d,\"rack\":", i > 0 ? "," : "", e->broker)
                            ?: znode_put_string(out, e->rack);
                if (r == 0)
                        r = buf_printf(out, ",\"presence\":\"%s\",\"age_ms\":%" PRId64 ",\"spare\":%s}",
                                       presence_names[e->presence], written_ms - e->since_ms,
                                       e->is_spare ? "true" : "false");
        }
        return r ?: buf_append_str(out, "]}");
}

static int decode_entry(const json_t *o, int64_t written_ms, struct roster *roster)
{
        struct roster_entry e = {.rack = json_get_text(o, "rack"), .is_spare = json_get_flag(o, "spare")};
        int64_t age_ms;

        while (e.presence < N_PRESENCES && !json_has_text(o, "presence", presence_names[e.presence]))
                e.presence++;
        if (e.presence == N_PRESENCES ||
            znode_int32(json_object_get(o, "broker"), 0, INT32_MAX, &e.broker) < 0 ||
            znode_int64(json_object_get(o, "age_ms"), 0, INT64_MAX / 4, &age_ms) < 0)
                return -EBADMSG;
        e.since_ms = written_ms - age_ms;
        return roster_put(roster, &e);
}

int znode_roster_decode(const char *s, size_t len, int64_t written_ms, struct znode_roster *ret)
{
        struct znode_roster z = {0};
        json_auto_t *o = NULL;
        const json_t *brokers;
        int r = znode_parse(s, len, false, false, &o);

        if (r < 0)
                return r;
        brokers = json_object_get(o, "brokers");
        if (json_get_int(o, "version", 0) != 1 || !json_is_array(brokers))
                return -EBADMSG;
        r = znode_int32(json_object_get(o, "controller_epoch"), 0, INT32_MAX, &z.controller_epoch)
                    ?: znode_int32(json_object_get(o, "min_insync_replicas"), 1, INT32_MAX, &z.min_isr);
        if (json_get_flag(o, "min_insync_unset"))
                z.min_isr = REPLICATION_UNSET;
        for (size_t i = 0; r == 0 && i < json_array_size(brokers); i++)
                r = decode_entry(json_array_get(brokers, i), written_ms, &z.roster);
        if (r < 0)
                roster_done(&z.roster);
        else
                *ret = z;
        return r;
}

int32_t znode_roster_min_isr(const struct znode_config *config, int32_t fallback)
{
        const char *text = znode_config_get(config, "min.insync.replicas");
        int64_t value;

        return text && properties_int64(text, 1, INT32_MAX, &value) == 0 ? (int32_t)value : fallback;
}

int32_t znode_roster_factor(const struct znode_config *remembered, int32_t own)
{
        const char *text = znode_config_get(remembered, "default.replication.factor");
        int64_t value;

        return own == REPLICATION_UNSET && text && properties_int64(text, 1, INT16_MAX, &value) == 0
                       ? (int32_t)value
                       : own;
}
