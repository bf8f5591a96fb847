#include "drain/active_drain.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "stop/plan_core.h"

#define FILE_BYTES 16384

int active_drain_write(const char *path, const struct active_drain *a)
{
        json_auto_t *o = stop_request_to_json(&a->request);
        cleanup_with(freep) char *text = NULL;

        if (json_object_update_new(o, json_pack("{s:i, s:I, s:I}", "broker", (int)a->broker, "started_ms",
                                                (json_int_t)a->request.started_real_ms, "deadline_ms",
                                                (json_int_t)a->deadline_real_ms)) == 0)
                text = json_dumps(o, JSON_COMPACT);
        return text ? fs_write_atomic(path, text, strlen(text)) : -ENOMEM;
}

int active_drain_read(const char *path, struct active_drain *ret)
{
        cleanup_with(json_decrefp) json_t *o = NULL;
        cleanup_with(buf_donep) struct buf b = {0};
        json_int_t epoch, started, deadline;
        enum stop_intent intent;
        const char *id;
        int broker, r;

        buf_init(&b, FILE_BYTES);
        r = fs_read_file(path, FILE_BYTES, &b);
        if (r < 0)
                return r;
        o = json_loadb((const char *)b.data, b.len, JSON_REJECT_DUPLICATES, NULL);
        if (!o || json_unpack(o, "{s:s, s:i, s:I, s:I, s:I}", "drain_id", &id, "broker", &broker, "epoch",
                              &epoch, "started_ms", &started, "deadline_ms", &deadline) < 0)
                return -EBADMSG;
        intent = stop_intent_or_undecided(json_string_value(json_object_get(o, "intent")));
        (void)json_object_del(o, "intent"); /* a saved drain may have none */
        if (stop_request_from_json(o, &ret->request))
                return -EBADMSG;
        ret->broker = broker;
        ret->deadline_real_ms = deadline;
        ret->request.terms.intent = intent;
        ret->request.started_real_ms = started;
        ret->request.terms.deadline_ms = 0;
        /* After a reboot, the service and its host would no longer be stopping. */
        ret->request.host = HOST_STAYS;
        if (stop_is_local(&ret->request))
                ret->request.caller = BY_SUPERVISOR;
        ret->request.main_pid = 0;
        return 0;
}

int64_t active_drain_left_ms(const struct active_drain *a, int64_t now_real_ms)
{
        return a->deadline_real_ms - MAX(now_real_ms, a->request.started_real_ms);
}

int active_drain_remove(const char *path)
{
        return unlink(path) == 0 || errno == ENOENT ? 0 : -errno;
}
