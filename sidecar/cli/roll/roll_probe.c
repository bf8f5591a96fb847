#include "cli/roll/roll_probe.h"

#include <inttypes.h>
#include <string.h>

#include "auth/security_settings.h"
#include "base/clock.h"
#include "base/json_get.h"
#include "cli/roll/probe_lag.h"
#include "cli/roll/probe_traffic.h"

#define LAG_PERIOD_MS 2000
#define NEWS_MS       30000
#define BASELINE_MS   (2 * PROBE_WINDOW_MS + 500) /* the first writes to a new topic are slow */

struct roll_probe {
        const struct roll_options *options;
        struct roll_record *record;
        struct probe_traffic *traffic;
        bool restarted[ROLL_BROKERS_MAX]; /* of roll.brokers: since the last passed measurement */

        /* One measurement, which lasts while the roll awaits the probe. */
        bool measuring;
        int64_t began_ms, news_ms;
        struct probe_lag *lag;
        bool lag_is_old; /* that request began before this measurement */
        int64_t next_lag_ms, first_lags_ms;
        json_t *first_lags; /* NULL: none yet */
        json_t *keeping_up; /* an object with the groups that have been seen to keep up */
        bool lag_passes;
        struct reason lag_why;
};

static bool has_baseline(const struct roll_probe *p)
{
        return json_is_object(json_object_get(p->record->probe, "baseline_us"));
}

/* The broker that restarted last, or ROLL_UNKNOWN. */
static int32_t suspect(const struct roll_probe *p)
{
        const json_t *last = json_object_get(p->record->probe, "last");

        return json_is_integer(last) ? (int32_t)json_integer_value(last) : ROLL_UNKNOWN;
}

/* --- groups --- */

/* NULL: all groups that have members. */
static json_t *groups_to_read(const struct roll_probe *p)
{
        const char *list = p->options->probe_groups, *name;
        json_t *names = list || has_baseline(p) ? json_array() : NULL, *ignored;

        for (struct wire_str item; list && list_next_item(&list, ',', &item);)
                (void)json_array_append_new(names, json_stringn(item.data, (size_t)item.len));
        if (!p->options->probe_groups)
                json_object_foreach(json_object_get(p->record->probe, "groups"), name, ignored)(void)
                        json_array_append_new(names, json_string(name));
        return names;
}

static int64_t member(const json_t *lags, const char *group, const char *key)
{
        return json_integer_value(json_object_get(json_object_get(lags, group), key));
}

static void judge_lags(struct roll_probe *p, json_t *lags, int64_t now_ms)
{
        /* Before the roll, a group that is behind is merely left out, unless the operator has named it. */
        bool required = has_baseline(p) || p->options->probe_groups;
        const char *group;
        json_t *value;

        if (!p->first_lags) {
                p->first_lags = json_incref(lags);
                p->first_lags_ms = now_ms;
        }
        p->lag_passes = true;
        json_object_foreach(lags, group, value)
        {
                int64_t lag = member(lags, group, "lag");
                bool has_rate =
                        json_object_get(p->first_lags, group) && member(p->first_lags, group, "lag") >= 0;

                if (probe_group_keeps_up(lag,
                                         member(lags, group, "end") - member(p->first_lags, group, "end"),
                                         has_rate ? now_ms - p->first_lags_ms : 0))
                        (void)json_object_set_new(p->keeping_up, group, json_integer(lag));
                if (json_object_get(p->keeping_up, group) || (!required && now_ms > p->first_lags_ms))
                        continue;
                p->lag_passes = false;
                if (lag < 0)
                        reason_format(&p->lag_why, "the lag of group %.200s is unknown", group);
                else
                        reason_format(&p->lag_why, "group %.200s is %" PRId64 " records behind", group, lag);
        }
}

static void watch_groups(struct roll_probe *p, int64_t now_ms)
{
        json_auto_t *lags = NULL, *groups = NULL;
        struct reason cause;
        int r = p->lag ? probe_lag_collect(p->lag, &lags, &cause) : -EINPROGRESS;

        if (r != -EINPROGRESS) {
                p->lag = probe_lag_free(p->lag);
                p->next_lag_ms = p->lag_is_old ? 0 : now_ms + LAG_PERIOD_MS;
                if (r == 0 && !p->lag_is_old)
                        judge_lags(p, lags, now_ms);
                else if (!p->lag_is_old)
                        reason_format(&p->lag_why, "cannot read the groups' lag: %.400s", cause.text);
        }
        if (p->lag || p->lag_passes || now_ms < p->next_lag_ms)
                return;
        groups = groups_to_read(p);
        p->lag_is_old = false;
        if (probe_lag_start(json_get_text(p->record->probe, "bootstrap"), groups, &p->lag) < 0)
                reason_format(&p->lag_why, "cannot read the groups' lag: no thread can be started");
}

/* --- latency --- */

static json_t *baseline_of(const struct roll_probe *p, int32_t broker)
{
        char key[12];

        (void)snprintf(key, sizeof(key), "%" PRId32, broker);
        return json_object_get(json_object_get(p->record->probe, "baseline_us"), key);
}

/* Leaves out the brokers that serve nothing until their own restart. */
static int32_t read_brokers(const struct roll_probe *p, struct probe_reading ret[PROBE_BROKERS_MAX])
{
        int32_t all = probe_traffic_read(p->traffic, ret), n = 0;

        for (int32_t i = 0; i < all; i++) {
                const struct roll_broker *b = roll_find(&p->record->roll, ret[i].broker);
                const json_t *baseline = baseline_of(p, ret[i].broker);
                int64_t baseline_us =
                        json_is_integer(baseline) ? json_integer_value(baseline) : PROBE_UNKNOWN;

                if (b && b->phase == ROLL_WAITING && (b->now.stepped_down || !b->now.registered))
                        continue;
                ret[n] = ret[i];
                ret[n++].baseline_us = has_baseline(p) ? MIN(baseline_us, (int64_t)INT32_MAX) : ret[i].us;
        }
        return n;
}

static void describe_slow(const struct probe_reading *r, struct reason *ret)
{
        if (r->us < 0)
                reason_format(ret, "broker %" PRId32 " has not served the probe for %d s in a row%s%s",
                              r->broker, PROBE_WINDOW_MS / 1000, r->failure[0] ? ": " : "", r->failure);
        else if (r->baseline_us < 0)
                reason_format(ret, "broker %" PRId32 " takes %.1f ms (limit %.1f ms)", r->broker,
                              (double)r->us / 1000, (double)r->limit_us / 1000);
        else
                reason_format(ret,
                              "broker %" PRId32 " takes %.1f ms (before the roll %.1f ms, limit %.1f ms)",
                              r->broker, (double)r->us / 1000, (double)r->baseline_us / 1000,
                              (double)r->limit_us / 1000);
}

/* -ENOMEM. */
static int keep_baseline(struct roll_probe *p, const struct probe_reading *readings, int32_t n)
{
        json_auto_t *baseline = json_object();
        char key[12];
        int r = json_object_set(p->record->probe, "groups", p->keeping_up);

        for (int32_t i = 0; r == 0 && i < n; i++) {
                (void)snprintf(key, sizeof(key), "%" PRId32, readings[i].broker);
                r = json_object_set_new(baseline, key, json_integer(readings[i].us));
        }
        return r < 0 || json_object_set(p->record->probe, "baseline_us", baseline) < 0 ? -ENOMEM : 0;
}

/* --- the measurement --- */

static void describe_pass(const struct roll_probe *p, const char *when, const struct probe_reading *readings,
                          int32_t n, struct reason *ret)
{
        int64_t low_us = INT64_MAX, high_us = 0;
        size_t groups = json_object_size(p->keeping_up);

        for (int32_t i = 0; i < n; i++) {
                low_us = MIN(low_us, readings[i].us);
                high_us = MAX(high_us, readings[i].us);
        }
        reason_format(ret, "probe: %s: %.1f to %.1f ms per write and read; %zu group%s up", when,
                      (double)low_us / 1000, (double)high_us / 1000, groups,
                      groups == 1 ? " keeps" : "s keep");
}

/* The roll's trouble, with a description in any case. */
static enum roll_trouble judge(struct roll_probe *p, int32_t *ret_who, struct reason *ret_text)
{
        struct probe_reading readings[PROBE_BROKERS_MAX];
        int32_t n = read_brokers(p, readings);
        const struct probe_reading *slow =
                probe_find_slow(readings, n, p->options->probe_slack_ms, suspect(p));
        const char *trouble = probe_traffic_trouble(p->traffic);
        bool first = !has_baseline(p);

        *ret_who = ROLL_UNKNOWN;
        /* What cannot be measured never counts as normal. */
        if (trouble[0] || n == 0) {
                reason_format(ret_text, "%s", trouble[0] ? trouble : "no broker is online");
                return ROLL_PROBE_FAILED;
        }
        if (slow) {
                *ret_who = slow->broker;
                describe_slow(slow, ret_text);
                return slow->us < 0 ? ROLL_PROBE_FAILED : ROLL_SLOW;
        }
        if (!p->lag_passes) {
                *ret_text = p->lag_why;
                return ROLL_LAGGING;
        }
        if (first && clock_mono_ms() - p->began_ms < BASELINE_MS) {
                reason_format(ret_text, "the measurement before the roll is not complete");
                return ROLL_PROBE_FAILED;
        }
        if (first && keep_baseline(p, readings, n) < 0) {
                reason_format(ret_text, "out of memory");
                return ROLL_PROBE_FAILED;
        }
        describe_pass(p, first ? "before the roll" : "back to normal", readings, n, ret_text);
        return ROLL_NO_TROUBLE;
}

static void begin_measurement(struct roll_probe *p, int64_t now_ms)
{
        probe_traffic_restart(p->traffic);
        json_decref(TAKE_PTR(p->first_lags));
        json_decref(p->keeping_up);
        p->keeping_up = json_object();
        p->lag_is_old = true;
        p->lag_passes = false;
        p->next_lag_ms = 0;
        p->began_ms = now_ms;
        p->news_ms = now_ms + BASELINE_MS + LAG_PERIOD_MS;
        reason_format(&p->lag_why, "the groups' lag has not been read yet");
}

/* A restart's stall includes the return of its leaders, so it is measured until the probe passes. */
static void note_stalls(struct roll_probe *p)
{
        int64_t taken_ms = probe_traffic_take_stall_ms(p->traffic), stall_ms = MAX(taken_ms, INT64_C(1));

        for (int32_t i = 0; i < p->record->roll.n; i++) {
                const struct roll_broker *b = &p->record->roll.brokers[i];

                if (b->phase != ROLL_DONE)
                        p->restarted[i] = b->phase != ROLL_WAITING;
                if (!p->restarted[i])
                        continue;
                p->record->notes[i].stall_ms = MAX(p->record->notes[i].stall_ms, stall_ms);
                (void)json_object_set_new(p->record->probe, "last", json_integer(b->id));
        }
}

bool roll_probe_update(struct roll_probe *p, struct reason *ret_news)
{
        struct roll *roll = &p->record->roll;
        int64_t now_ms = clock_mono_ms();
        bool was_measuring = p->measuring;
        enum roll_trouble trouble;
        struct reason text;
        int32_t who;

        note_stalls(p);
        p->measuring = roll_awaits_probe(roll);
        if (!p->measuring)
                return false;
        if (!was_measuring)
                begin_measurement(p, now_ms);
        watch_groups(p, now_ms);
        trouble = judge(p, &who, &text);
        roll_on_probe(roll, trouble, who, now_ms);
        if (trouble == ROLL_NO_TROUBLE) {
                memset(p->restarted, 0, sizeof(p->restarted));
                p->measuring = false;
                *ret_news = text;
                return true;
        }
        if (roll->state != ROLL_GOING)
                (void)json_object_set_new(p->record->probe, "why", json_string(text.text));
        if (now_ms < p->news_ms)
                return false;
        p->news_ms = now_ms + NEWS_MS;
        reason_format(ret_news, "probe: waiting: %.600s", text.text);
        return true;
}

int roll_probe_new(struct loop *loop, const struct roll_options *o, struct roll_record *record,
                   struct roll_probe **ret)
{
        cleanup_with(freep) struct roll_probe *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        p->options = o;
        p->record = record;
        (void)json_object_del(record->probe, "why");
        r = probe_traffic_new(loop, json_get_text(record->probe, "bootstrap"), o->probe_topic, &p->traffic);
        if (r == 0)
                *ret = TAKE_PTR(p);
        return r;
}

struct roll_probe *roll_probe_free(struct roll_probe *p)
{
        if (!p)
                return NULL;
        (void)probe_traffic_free(p->traffic);
        (void)probe_lag_free(p->lag);
        json_decref(p->first_lags);
        json_decref(p->keeping_up);
        free(p);
        return NULL;
}
