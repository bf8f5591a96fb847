#include "zk/znode_health.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "zk/znode_json.h"

static const char *const state_names[N_HEALTH_STATES] = {
        [HEALTH_UNKNOWN] = "unknown",         [HEALTH_HEALTHY] = "healthy",
        [HEALTH_DISK_SLOW] = "disk_slow",     [HEALTH_REPLICAS_DAMAGED] = "replicas_damaged",
        [HEALTH_DISK_FAILED] = "disk_failed", [HEALTH_DISK_FULL] = "disk_full",
        [HEALTH_ISOLATED] = "isolated",       [HEALTH_DISK_HUNG] = "disk_hung",
};

const char *health_state_name(enum health_state s)
{
        return state_names[s];
}

static int put_peers(struct buf *out, const char *key, const struct health_peers *peers)
{
        int r = buf_printf(out, ",\"%s\":", key);

        return r < 0 ? r : znode_put_ids(out, peers->ids, (size_t)peers->n);
}

int znode_health_encode(const struct health_report *report, struct buf *out)
{
        const struct health_status *s = &report->status;
        int r = buf_printf(out, "{\"version\":1,\"state\":\"%s\",\"stepped_down\":%s,\"cause\":",
                           health_state_name(s->state), s->stepped_down ? "true" : "false");

        if (r >= 0)
                r = znode_put_string(out, s->cause);
        if (r >= 0)
                r = put_peers(out, "unreachable", &report->unreachable);
        if (r >= 0)
                r = put_peers(out, "acknowledged", &report->acknowledged);
        if (r >= 0 && s->slow_followers.n > 0)
                r = put_peers(out, "slow_followers", &s->slow_followers);
        return r < 0 ? r : buf_append_str(out, "}");
}

static int take_peers(const json_t *list, struct health_peers *ret)
{
        if (list && !json_is_array(list))
                return -EBADMSG;
        for (size_t i = 0; i < MIN(json_array_size(list), ARRAY_SIZE(ret->ids)); i++)
                if (znode_int32(json_array_get(list, i), 0, INT32_MAX, &ret->ids[ret->n++]) < 0)
                        return -EBADMSG;
        return 0;
}

static int take_status(const json_t *o, struct health_status *ret)
{
        const char *state = json_string_value(json_object_get(o, "state")),
                   *cause = json_string_value(json_object_get(o, "cause"));

        for (int i = HEALTH_HEALTHY; state && i < N_HEALTH_STATES; i++)
                if (strcmp(state, state_names[i]) == 0)
                        ret->state = (enum health_state)i;
        ret->stepped_down = health_is_sick(ret->state) && json_is_true(json_object_get(o, "stepped_down"));
        text_copy(ret->cause, sizeof(ret->cause), cause ? cause : "");
        return ret->state == HEALTH_UNKNOWN ? -EBADMSG : 0;
}

int znode_health_decode(const char *s, size_t len, struct health_report *ret)
{
        cleanup_with(json_decrefp) json_t *o = NULL;
        struct health_report report = {0};
        int r = znode_parse(s, len, false, false, &o);

        if (r >= 0)
                r = take_status(o, &report.status);
        if (r >= 0)
                r = take_peers(json_object_get(o, "unreachable"), &report.unreachable);
        if (r >= 0)
                r = take_peers(json_object_get(o, "acknowledged"), &report.acknowledged);
        if (r >= 0)
                r = take_peers(json_object_get(o, "slow_followers"), &report.status.slow_followers);
        if (r < 0)
                return r;
        *ret = report;
        return 0;
}
