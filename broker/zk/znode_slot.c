#include "zk/znode_slot.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "zk/znode_json.h"

static const char *const state_names[N_SLOT_STATES] = {
        [SLOT_DRAINING] = "draining", [SLOT_DOWN] = "down", [SLOT_RETURNING] = "returning"};
static const char *const end_names[N_SLOT_ENDS] = {[SLOT_END_RETURNED] = "returned",
                                                   [SLOT_END_UNDONE] = "undone",
                                                   [SLOT_END_EXPIRED] = "expired",
                                                   [SLOT_END_REPLACED] = "replaced"};

const char *slot_state_name(enum slot_state s)
{
        return state_names[s];
}

const char *slot_end_name(enum slot_end e)
{
        return end_names[e];
}

static void time_text(int64_t wall_ms, char out[32])
{
        time_t s = (time_t)(wall_ms / 1000);
        struct tm tm;

        if (!gmtime_r(&s, &tm) || strftime(out, 32, "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
                (void)snprintf(out, 32, "?");
}

void slot_holder_text(const struct slot_holder *h, char out[SLOT_HOLDER_TEXT_SIZE])
{
        char since[32], until[32];

        time_text(h->since_ms, since);
        time_text(h->expires_ms, until);
        (void)snprintf(out, SLOT_HOLDER_TEXT_SIZE,
                       "broker %d (epoch %lld, %s since %s, at most until %s, drain id %s)", (int)h->broker,
                       (long long)h->epoch, state_names[h->state], since, until, h->drain_id);
}

bool znode_slot_remove_due(struct znode_slot *s, int32_t broker)
{
        for (size_t i = 0; i < s->n_due; i++)
                if (s->due[i] == broker) {
                        s->n_due--;
                        memmove(&s->due[i], &s->due[i + 1], (s->n_due - i) * sizeof(s->due[0]));
                        return true;
                }
        return false;
}

void znode_slot_add_due(struct znode_slot *s, int32_t broker)
{
        if (!znode_slot_remove_due(s, broker) && s->n_due == ZNODE_SLOT_MAX_DUE)
                znode_slot_remove_due(s, s->due[0]);
        s->due[s->n_due++] = broker;
}

/* --- writing --- */

static int put_text(struct buf *out, const char *key, const char *value)
{
        int r = buf_printf(out, ",\"%s\":", key);

        return r < 0 ? r : znode_put_string(out, value);
}

static int put_number(struct buf *out, const char *key, int64_t value)
{
        return buf_printf(out, ",\"%s\":%lld", key, (long long)value);
}

static int put_intent(struct buf *out, enum stop_intent intent)
{
        return intent == STOP_INTENT_STOP ? 0 : put_text(out, "intent", stop_intent_name(intent));
}

static int put_holder(const struct slot_holder *h, struct buf *out)
{
        bool may_decline = h->terms.deadline_ms > 0 && !stop_deadline_forces(h->terms.at_limit);
        int r = buf_printf(out, "{\"broker\":%d,\"epoch\":%lld", (int)h->broker, (long long)h->epoch);

        r = r < 0 ? r : put_text(out, "drain_id", h->drain_id);
        r = r < 0 ? r : put_text(out, "state", state_names[h->state]);
        r = r < 0 ? r : put_number(out, "since_ms", h->since_ms);
        r = r < 0 ? r : put_number(out, "expires_ms", h->expires_ms);
        r = r < 0 ? r
                  : put_number(out, "deadline_ms",
                               h->terms.deadline_ms + (may_decline ? STOP_WITHDRAWAL_MS : 0));
        if (may_decline)
                r = r < 0 ? r : buf_append_str(out, ",\"may_decline\":true");
        if (h->terms.lease_ms > 0)
                r = r < 0 ? r : put_number(out, "lease_ms", h->terms.lease_ms);
        if (h->forced_moves > 0) {
                r = r < 0 ? r : put_number(out, "forced_moves", h->forced_moves);
                r = r < 0 ? r : put_number(out, "records_at_risk", h->records_at_risk);
        }
        r = r < 0 ? r : put_number(out, "leaders", h->leaders);
        r = r < 0 ? r : put_number(out, "asked_ago_ms", h->asked_ago_ms);
        r = r < 0 ? r : put_text(out, "reason", h->reason);
        r = r < 0 ? r : put_text(out, "requested_by", h->requested_by);
        r = r < 0 ? r : put_intent(out, h->terms.intent);
        if (h->rack[0])
                r = r < 0 ? r : put_text(out, "rack", h->rack);
        if (h->host[0])
                r = r < 0 ? r : put_text(out, "host", h->host);
        if (h->before_shutdown)
                r = r < 0 ? r : buf_append_str(out, ",\"before_shutdown\":true");
        if (h->suspended)
                r = r < 0 ? r : buf_append_str(out, ",\"suspended\":true");
        if (h->concurrent)
                r = r < 0 ? r : buf_append_str(out, ",\"concurrent\":true");
        return r < 0 ? r : buf_append_str(out, "}");
}

static int put_waiter(const struct slot_waiter *w, struct buf *out)
{
        int r = buf_printf(out, "{\"broker\":%d,\"epoch\":%lld,\"since_ms\":%lld,\"asked_ago_ms\":%lld",
                           (int)w->broker, (long long)w->epoch, (long long)w->since_ms,
                           (long long)w->asked_ago_ms);

        r = r < 0 ? r : put_intent(out, w->intent);
        return r < 0 ? r : buf_append_str(out, "}");
}

static int put_ended(const struct slot_ended *e, struct buf *out)
{
        int r = buf_printf(out, "{\"broker\":%d,\"epoch\":%lld", (int)e->broker, (long long)e->epoch);

        r = r < 0 ? r : put_text(out, "drain_id", e->drain_id);
        r = r < 0 ? r : put_text(out, "how", end_names[e->how]);
        r = r < 0 ? r : put_number(out, "at_ms", e->at_ms);
        r = r < 0 ? r : put_text(out, "note", e->note);
        return r < 0 ? r : buf_append_str(out, "}");
}

static int put_failure(const struct slot_failure *f, struct buf *out)
{
        return buf_printf(out, "{\"broker\":%d,\"count\":%lld,\"at_ms\":%lld,\"delays_return\":%s}",
                          (int)f->broker, (long long)f->count, (long long)f->at_ms,
                          f->delays_return ? "true" : "false");
}

int znode_slot_encode(const struct znode_slot *s, struct buf *out)
{
        int r = buf_printf(out, "{\"version\":1,\"cluster_stop\":%s,%s\"holders\":[",
                           s->shutdown != SHUTDOWN_OFF ? "true" : "false",
                           s->shutdown == SHUTDOWN_PROVEN ? "\"records_copied\":true," : "");

        for (size_t i = 0; r >= 0 && i < s->n_holders; i++) {
                r = i ? buf_append_str(out, ",") : 0;
                r = r < 0 ? r : put_holder(&s->holders[i], out);
        }
        r = r < 0 ? r : buf_append_str(out, "],\"waiting\":[");
        for (size_t i = 0; r >= 0 && i < s->n_waiting; i++) {
                r = i ? buf_append_str(out, ",") : 0;
                r = r < 0 ? r : put_waiter(&s->waiting[i], out);
        }
        r = r < 0 ? r : buf_append_str(out, "],\"ended\":[");
        for (size_t i = 0; r >= 0 && i < s->n_ended; i++) {
                r = i ? buf_append_str(out, ",") : 0;
                r = r < 0 ? r : put_ended(&s->ended[i], out);
        }
        r = r < 0 ? r : buf_append_str(out, "],\"leadership_due\":[");
        for (size_t i = 0; r >= 0 && i < s->n_due; i++)
                r = buf_printf(out, "%s%d", i ? "," : "", (int)s->due[i]);
        for (size_t i = 0; r >= 0 && i < s->n_failures; i++) {
                r = buf_append_str(out, i ? "," : "],\"failures\":[");
                r = r < 0 ? r : put_failure(&s->failures[i], out);
        }
        r = r < 0 ? r : buf_append_str(out, "]");
        if (s->shutdown != SHUTDOWN_OFF)
                r = r < 0 ? r : put_number(out, "shutdown_epoch", s->shutdown_epoch);
        r = r < 0 ? r : buf_append_str(out, "}");
        return r < 0 ? r : 0;
}

/* --- reading --- */

static int take_text(const json_t *o, const char *key, char out[ZNODE_SLOT_TEXT_SIZE])
{
        const json_t *v = json_object_get(o, key);

        if (!v)
                return 0;
        if (!json_is_string(v) || json_string_length(v) >= ZNODE_SLOT_TEXT_SIZE)
                return -EBADMSG;
        memcpy(out, json_string_value(v), json_string_length(v) + 1);
        return 0;
}

static int take_number(const json_t *o, const char *key, int64_t min, int64_t max, int64_t *ret)
{
        const json_t *v = json_object_get(o, key);

        return v ? znode_int64(v, min, max, ret) : 0;
}

/* One of @names; the first when the member is missing. */
static int take_name(const json_t *o, const char *key, const char *const *names, int n, int *ret)
{
        const json_t *v = json_object_get(o, key);

        *ret = 0;
        if (!v)
                return 0;
        for (int i = 0; json_is_string(v) && i < n; i++)
                if (strcmp(names[i], json_string_value(v)) == 0) {
                        *ret = i;
                        return 0;
                }
        return -EBADMSG;
}

#define MAX_MS INT64_C(1000000000000000) /* sums of a few of them do not overflow */

/* Who an entry is about. */
static int take_who(const json_t *o, int32_t *ret_broker, int64_t *ret_epoch)
{
        int r = znode_int32(json_object_get(o, "broker"), 0, INT32_MAX, ret_broker);

        return r < 0 ? r : znode_int64(json_object_get(o, "epoch"), -1, INT64_MAX, ret_epoch);
}

static int take_holder(const json_t *o, struct slot_holder *h)
{
        int64_t leaders = 0;
        int state, r;

        h->missing = -1;
        h->before_shutdown = json_is_true(json_object_get(o, "before_shutdown"));
        h->suspended = json_is_true(json_object_get(o, "suspended"));
        h->concurrent = json_is_true(json_object_get(o, "concurrent"));
        h->terms.intent = stop_intent_or_undecided(json_string_value(json_object_get(o, "intent")));
        r = take_who(o, &h->broker, &h->epoch);
        r = r < 0 ? r : take_text(o, "drain_id", h->drain_id);
        r = r < 0 ? r : take_name(o, "state", state_names, N_SLOT_STATES, &state);
        r = r < 0 ? r : take_number(o, "since_ms", 0, MAX_MS, &h->since_ms);
        r = r < 0 ? r : take_number(o, "expires_ms", 0, MAX_MS, &h->expires_ms);
        r = r < 0 ? r : take_number(o, "deadline_ms", 0, MAX_MS, &h->terms.deadline_ms);
        r = r < 0 ? r : take_number(o, "lease_ms", 0, MAX_MS, &h->terms.lease_ms);
        r = r < 0 ? r : take_number(o, "forced_moves", 0, INT32_MAX, &h->forced_moves);
        if (h->forced_moves > 0)
                r = r < 0 ? r : take_number(o, "records_at_risk", -1, INT64_MAX, &h->records_at_risk);
        r = r < 0 ? r : take_number(o, "leaders", 0, INT32_MAX, &leaders);
        r = r < 0 ? r : take_number(o, "asked_ago_ms", 0, MAX_MS, &h->asked_ago_ms);
        r = r < 0 ? r : take_text(o, "rack", h->rack);
        r = r < 0 ? r : take_text(o, "host", h->host);
        r = r < 0 ? r : take_text(o, "reason", h->reason);
        r = r < 0 ? r : take_text(o, "requested_by", h->requested_by);
        if (r < 0)
                return r;
        h->terms.at_limit = LIMIT_STOPS;
        if (json_is_true(json_object_get(o, "may_decline")) && h->terms.deadline_ms > STOP_WITHDRAWAL_MS) {
                h->terms.at_limit = LIMIT_WITHDRAWS;
                h->terms.deadline_ms -= STOP_WITHDRAWAL_MS;
        }
        h->state = (enum slot_state)state;
        h->leaders = (int32_t)leaders;
        return 0;
}

static int take_waiter(const json_t *o, struct slot_waiter *w)
{
        int r = take_who(o, &w->broker, &w->epoch);

        w->intent = stop_intent_or_undecided(json_string_value(json_object_get(o, "intent")));
        r = r < 0 ? r : take_number(o, "since_ms", 0, MAX_MS, &w->since_ms);
        return r < 0 ? r : take_number(o, "asked_ago_ms", 0, MAX_MS, &w->asked_ago_ms);
}

static int take_ended(const json_t *o, struct slot_ended *e)
{
        int how, r;

        r = take_who(o, &e->broker, &e->epoch);
        r = r < 0 ? r : take_text(o, "drain_id", e->drain_id);
        r = r < 0 ? r : take_name(o, "how", end_names, N_SLOT_ENDS, &how);
        r = r < 0 ? r : take_number(o, "at_ms", 0, MAX_MS, &e->at_ms);
        r = r < 0 ? r : take_text(o, "note", e->note);
        if (r < 0)
                return r;
        e->how = (enum slot_end)how;
        return 0;
}

static int take_due(const json_t *list, struct znode_slot *s)
{
        int32_t broker;

        if (!list) {
                for (size_t i = 0; i < s->n_ended; i++)
                        znode_slot_add_due(s, s->ended[i].broker);
                for (size_t i = 0; i < s->n_holders; i++)
                        znode_slot_add_due(s, s->holders[i].broker);
                return 0;
        }
        for (size_t i = 0; i < json_array_size(list) && i < ZNODE_SLOT_MAX_DUE; i++) {
                if (znode_int32(json_array_get(list, i), 0, INT32_MAX, &broker) < 0)
                        return -EBADMSG;
                znode_slot_add_due(s, broker);
        }
        return json_is_array(list) ? 0 : -EBADMSG;
}

static int take_failures(const json_t *list, struct znode_slot *s)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_array_size(list) && i < ZNODE_SLOT_MAX_FAILURES; i++) {
                const json_t *o = json_array_get(list, i);
                struct slot_failure *f = &s->failures[s->n_failures++];

                f->delays_return = json_is_true(json_object_get(o, "delays_return"));
                r = znode_int32(json_object_get(o, "broker"), 0, INT32_MAX, &f->broker);
                r = r < 0 ? r : znode_int64(json_object_get(o, "count"), 1, INT32_MAX, &f->count);
                r = r < 0 ? r : take_number(o, "at_ms", 0, MAX_MS, &f->at_ms);
        }
        return r;
}

static int take_all(const json_t *o, struct znode_slot *s)
{
        const json_t *holders = json_object_get(o, "holders"), *waiting = json_object_get(o, "waiting"),
                     *ended = json_object_get(o, "ended"), *item;
        int64_t version = 0;
        size_t i;
        int r = 0;

        if (znode_int64(json_object_get(o, "version"), 1, 1, &version) < 0 ||
            (holders && !json_is_array(holders)) || (waiting && !json_is_array(waiting)) ||
            (ended && !json_is_array(ended)))
                return -EBADMSG;
        if (json_is_true(json_object_get(o, "cluster_stop")))
                s->shutdown = json_is_true(json_object_get(o, "records_copied")) ? SHUTDOWN_PROVEN
                                                                                 : SHUTDOWN_COPYING;
        for (i = 0; r >= 0 && s->n_holders < ARRAY_SIZE(s->holders) && (item = json_array_get(holders, i));
             i++)
                r = take_holder(item, &s->holders[s->n_holders++]);
        for (i = 0; r >= 0 && s->n_waiting < ARRAY_SIZE(s->waiting) && (item = json_array_get(waiting, i));
             i++)
                r = take_waiter(item, &s->waiting[s->n_waiting++]);
        for (i = 0; r >= 0 && s->n_ended < ARRAY_SIZE(s->ended) && (item = json_array_get(ended, i)); i++)
                r = take_ended(item, &s->ended[s->n_ended++]);
        if (s->shutdown != SHUTDOWN_OFF)
                r = r < 0 ? r : take_number(o, "shutdown_epoch", 0, INT64_MAX, &s->shutdown_epoch);
        r = r < 0 ? r : take_failures(json_object_get(o, "failures"), s);
        return r < 0 ? r : take_due(json_object_get(o, "leadership_due"), s);
}

void znode_slot_clear(struct znode_slot *s)
{
        s->shutdown = SHUTDOWN_OFF;
        s->shutdown_epoch = s->last_held_ms = 0;
        s->n_holders = s->n_waiting = s->n_ended = s->n_due = s->n_failures = 0;
}

struct znode_slot *znode_slot_new(void)
{
        struct znode_slot *s = malloc(sizeof(*s));

        if (s)
                znode_slot_clear(s);
        return s;
}

void znode_slot_copy(struct znode_slot *to, const struct znode_slot *from)
{
        to->shutdown = from->shutdown;
        to->shutdown_epoch = from->shutdown_epoch;
        to->last_held_ms = from->last_held_ms;
        to->n_holders = from->n_holders;
        to->n_waiting = from->n_waiting;
        to->n_ended = from->n_ended;
        to->n_due = from->n_due;
        to->n_failures = from->n_failures;
        memcpy(to->holders, from->holders, from->n_holders * sizeof(*from->holders));
        memcpy(to->waiting, from->waiting, from->n_waiting * sizeof(*from->waiting));
        memcpy(to->ended, from->ended, from->n_ended * sizeof(*from->ended));
        memcpy(to->due, from->due, from->n_due * sizeof(*from->due));
        memcpy(to->failures, from->failures, from->n_failures * sizeof(*from->failures));
}

int znode_slot_decode(const char *s, size_t len, struct znode_slot *ret)
{
        cleanup_with(json_decrefp) json_t *o = NULL;
        cleanup_with(freep) struct znode_slot *got = calloc(1, sizeof(*got));
        int r = got ? znode_parse(s, len, false, false, &o) : -ENOMEM;

        r = r < 0 ? r : take_all(o, got);
        if (r < 0)
                return r;
        *ret = *got;
        return 0;
}
