/* The snapshot as JSON, from JSON, and as a line. */
#include "drain/drain_status.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/json_get.h"
#include "base/text.h"
#include "io/timestamp.h"
#include "stop/own_exit_core.h"

void format_time_utc(int64_t real_ms, char out[32])
{
        time_t s = (time_t)(real_ms / 1000);
        struct tm tm;
        char text[24];

        (void)gmtime_r(&s, &tm);
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
        (void)snprintf(out, 32, "%s.%03dZ", text, (int)(real_ms % 1000));
}

void drain_status_add_exit(struct stop_status *s, const struct stop_machine *d, const char *failure,
                           int64_t now_ms)
{
        s->exit = drain_exit(d);
        s->closed_exit.text[0] = '\0';
        if (!drain_phase_is_active(d->state) || d->state == DRAIN_UNDOING)
                return;
        own_exit_explain(d, now_ms, &s->closed_exit);
        /* The node has responded at its own address, which says more than the cluster's failure. */
        if (d->broker_silent && d->probe.contact == CONTACT_RESPONDS && !d->probe.is_outside)
                reason_format(&s->closed_exit, "%s", failure);
}

static json_t *count_to_json(int64_t n)
{
        return n == DRAIN_UNKNOWN ? json_null() : json_integer(n);
}

static int64_t records_at_risk(const struct stop_status *s)
{
        if (s->forced.reported)
                return s->forced.records_at_risk;
        return s->unreplicated.is_limit ? s->unreplicated.n : DRAIN_UNKNOWN;
}

static json_t *blocked_to_json(const struct stop_status *s)
{
        json_t *list = json_array();

        for (size_t i = 0; list && i < s->n_blocked; i++)
                (void)json_array_append_new(list, json_pack("{s:s, s:i, s:s}", "topic", s->blocked[i].topic,
                                                            "partition", (int)s->blocked[i].partition,
                                                            "reason", s->blocked[i].reason));
        return list;
}

static json_t *time_to_json(int64_t real_ms)
{
        char text[32];

        if (real_ms == 0)
                return json_null();
        format_time_utc(real_ms, text);
        return json_string(text);
}

static json_t *slot_to_json(const struct slot_info *s)
{
        if (!s->held)
                return json_null();
        return json_pack("{s:i, s:I, s:s, s:s, s:I, s:I}", "broker", (int)s->broker, "epoch",
                         (json_int_t)s->epoch, "drain_id", s->drain_id, "state", s->state, "since_ms",
                         (json_int_t)s->since_ms, "expires_ms", (json_int_t)s->expires_ms);
}

/* A failed set shows as the return value: every value is checked by jansson for NULL. */
static int set(json_t *o, const char *key, json_t *v)
{
        return json_object_set_new(o, key, v) < 0 ? -ENOMEM : 0;
}

static int fill_json(const struct stop_status *s, json_t *o)
{
        const char *verdict = drain_phase_is_ended(s->state) ? drain_phase_name(s->state) : NULL;
        const char *unprotected = drain_status_unprotected(s);
        int bad = 0;

        bad |= set(o, "drain_id", json_string(s->drain_id));
        bad |= set(o, "reason", json_string(s->reason));
        bad |= set(o, "requested_by", json_string(s->requested_by));
        bad |= set(o, "message", json_string(s->message));
        bad |= set(o, "broker", count_to_json(s->broker));
        bad |= set(o, "epoch", count_to_json(s->epoch));
        bad |= set(o, "remaining", count_to_json(s->remaining));
        bad |= set(o, "initial", count_to_json(s->initial));
        bad |= set(o, "moved", json_integer(s->moved));
        bad |= set(o, "leaders", count_to_json(s->leaders));
        bad |= set(o, "rf1_led", json_integer(s->rf1_led));
        bad |= set(o, "blocked_total", json_integer(s->blocked_total));
        bad |= set(o, "controller", count_to_json(s->controller));
        bad |= set(o, "failures", json_integer(s->failures));
        bad |= set(o, "state", json_string(drain_phase_name(s->state)));
        bad |= set(o, "verdict", verdict ? json_string(verdict) : json_null());
        bad |= set(o, "why", json_string(drain_why_name(s->why)));
        bad |= set(o, "intent", json_string(stop_intent_name(s->intent)));
        bad |= set(o, "blocked", blocked_to_json(s));
        bad |= set(o, "affected_topics", affected_topics_to_json(&s->affected));
        bad |= set(o, "slot", slot_to_json(&s->slot));
        bad |= set(o, "rate", json_real((double)s->rate_milli / 1000.0));
        bad |= set(o, "seconds", json_real((double)s->elapsed_ms / 1000.0));
        bad |= set(o, "deadline_in_seconds", json_real((double)s->deadline_in_ms / 1000.0));
        bad |= set(o, "stalled", json_boolean(s->stalled));
        bad |= set(o, "may_extend", json_boolean(s->may_extend));
        bad |= set(o, "before_stop", json_boolean(s->before_stop));
        bad |= set(o, "local_stop", json_boolean(s->local_stop));
        bad |= set(o, "forecast", forecast_to_json(&s->forecast));
        bad |= set(o, "queue", queue_to_json(&s->queue));
        bad |= set(o, "proof", proof_to_json(&s->proof));
        bad |= set(o, "terms", stop_terms_to_json(&s->terms, s->is_held));
        bad |= set(o, "blocked_seconds", json_real((double)s->blocked_ms / 1000.0));
        bad |= set(o, "unprotected", unprotected ? json_string(unprotected) : json_null());
        bad |= set(o, "forced_moves", s->forced.reported ? json_integer(s->forced.count) : json_null());
        bad |= set(o, "records_at_risk", count_to_json(records_at_risk(s)));
        bad |= set(o, "unreplicated_records",
                   s->unreplicated.known ? json_integer(s->unreplicated.n) : json_null());
        bad |= set(o, "wait_exit", s->exit != EXIT_NONE ? json_string(exit_name(s->exit)) : json_null());
        bad |= set(o, "closed_exit", s->closed_exit.text[0] ? json_string(s->closed_exit.text) : json_null());
        bad |= set(o, "started_at", time_to_json(s->started_real_ms));
        bad |= set(o, "ended_at", time_to_json(s->ended_real_ms));
        return bad;
}

json_t *drain_status_to_json(const struct stop_status *s)
{
        json_t *o = json_object();

        if (o && fill_json(s, o) < 0) {
                json_decref(o);
                return NULL;
        }
        return ruling_add_json(
                o, (struct ruling){s->ruling.decision, s->ruling.cause, drain_status_outcome(s).gap});
}

static int read_ms(const json_t *o, const char *key, int64_t *ret)
{
        const json_t *v = json_object_get(o, key);

        if (!json_is_number(v) || json_number_value(v) < -1e12 || json_number_value(v) > 1e12)
                return -EBADMSG;
        *ret = (int64_t)(json_number_value(v) * 1000.0 + (json_number_value(v) < 0 ? -0.5 : 0.5));
        return 0;
}

static int read_time(const json_t *o, const char *key, int64_t *ret)
{
        const json_t *v = json_object_get(o, key);

        if (json_is_string(v))
                return parse_timestamp(json_string_value(v), ret) < 0 ? -EBADMSG : 0;
        *ret = 0;
        return json_is_null(v) ? 0 : -EBADMSG;
}

/* Every member is required. A count may be null if it is @nullable. */
static int32_t read_count(const json_t *o, const char *key, bool nullable, bool *bad)
{
        const json_t *v = json_object_get(o, key);
        json_int_t n = json_integer_value(v);

        if (nullable && json_is_null(v))
                return DRAIN_UNKNOWN;
        *bad |= !json_is_integer(v) || n < INT32_MIN || n > INT32_MAX;
        return (int32_t)n;
}

static const char *read_text(const json_t *o, const char *key, bool *bad)
{
        *bad |= !json_is_string(json_object_get(o, key));
        return json_get_text(o, key);
}

static int read_members(const json_t *o, struct stop_status *s)
{
        const json_t *list = json_object_get(o, "blocked"), *epoch = json_object_get(o, "epoch");
        bool bad = !json_is_array(list) || !(json_is_integer(epoch) || json_is_null(epoch));

        text_copy(s->drain_id, sizeof(s->drain_id), read_text(o, "drain_id", &bad));
        text_copy(s->reason, sizeof(s->reason), read_text(o, "reason", &bad));
        text_copy(s->requested_by, sizeof(s->requested_by), read_text(o, "requested_by", &bad));
        text_copy(s->message, sizeof(s->message), read_text(o, "message", &bad));
        s->epoch = json_get_int(o, "epoch", DRAIN_UNKNOWN);
        s->broker = read_count(o, "broker", true, &bad);
        s->remaining = read_count(o, "remaining", true, &bad);
        s->initial = read_count(o, "initial", true, &bad);
        s->moved = read_count(o, "moved", false, &bad);
        s->leaders = read_count(o, "leaders", true, &bad);
        s->rf1_led = read_count(o, "rf1_led", false, &bad);
        s->blocked_total = read_count(o, "blocked_total", false, &bad);
        s->controller = read_count(o, "controller", true, &bad);
        s->failures = read_count(o, "failures", false, &bad);
        s->n_blocked = MIN(json_array_size(list), (size_t)BLOCKED_MAX);
        for (size_t i = 0; i < s->n_blocked; i++) {
                const json_t *item = json_array_get(list, i);
                struct blocked_partition *b = &s->blocked[i];

                text_copy(b->topic, sizeof(b->topic), read_text(item, "topic", &bad));
                text_copy(b->reason, sizeof(b->reason), read_text(item, "reason", &bad));
                b->partition = read_count(item, "partition", false, &bad);
        }
        return bad ? -EBADMSG : 0;
}

int drain_status_from_json(const json_t *o, struct stop_status *ret)
{
        const char *state = json_string_value(json_object_get(o, "state"));
        const char *why = json_string_value(json_object_get(o, "why"));

        *ret = (struct stop_status){.why = DRAIN_WHY_NONE};
        if (!state || !why || drain_phase_parse(state, &ret->state) < 0)
                return -EBADMSG;
        for (int w = 0; w < N_DRAIN_WHYS; w++)
                if (strcmp(drain_why_name((enum drain_why)w), why) == 0)
                        ret->why = (enum drain_why)w;
        ret->intent = stop_intent_or_undecided(json_string_value(json_object_get(o, "intent")));
        affected_topics_from_json(o, &ret->affected);
        ret->stalled = json_is_true(json_object_get(o, "stalled"));
        ret->before_stop = json_is_true(json_object_get(o, "before_stop"));
        ret->local_stop = json_is_true(json_object_get(o, "local_stop"));
        ret->forecast = forecast_from_json(json_object_get(o, "forecast"));
        ret->queue = queue_from_json(json_object_get(o, "queue"));
        ret->terms = stop_terms_from_json(o, &ret->is_held);
        ret->proof = proof_from_json(o);
        ret->ruling = ruling_from_json(o);
        /* A sidecar that states the gap has judged its verdict, even if it names no ruling. */
        if (json_object_get(o, "gap"))
                ret->ruling = drain_ruling_of_record(ret->state, ret->ruling);
        ret->unreplicated = unreplicated_from_json(o);
        ret->exit = exit_parse(json_get_text(o, "wait_exit"));
        text_copy(ret->closed_exit.text, sizeof(ret->closed_exit.text), json_get_text(o, "closed_exit"));
        /* A stored record may have neither a gap nor this time. */
        if (!json_object_get(o, "gap") && json_is_string(json_object_get(o, "unprotected")))
                ret->ruling.gap = GAP_UNSAFE;
        (void)read_ms(o, "blocked_seconds", &ret->blocked_ms);
        ret->may_extend = json_is_true(json_object_get(o, "may_extend"));
        if (read_members(o, ret) < 0 || slot_from_json(o, &ret->slot) < 0 ||
            read_ms(o, "rate", &ret->rate_milli) < 0 || read_ms(o, "seconds", &ret->elapsed_ms) < 0 ||
            read_ms(o, "deadline_in_seconds", &ret->deadline_in_ms) < 0 ||
            read_time(o, "started_at", &ret->started_real_ms) < 0 ||
            read_time(o, "ended_at", &ret->ended_real_ms) < 0 || forced_moves_from_json(o, &ret->forced) < 0)
                return -EBADMSG;
        drain_status_count_risk(ret);
        return 0;
}

/* --- the line for people --- */

struct line {
        char *text;
        size_t size;
};

static void add(struct line *l, const char *fmt, ...) printf_like(2, 3);

static void add(struct line *l, const char *fmt, ...)
{
        va_list ap;
        size_t len = strlen(l->text);

        va_start(ap, fmt);
        (void)vsnprintf(l->text + len, l->size - len, fmt, ap);
        va_end(ap);
}

/* Who only looks at a drain does not know its deadline. */
static void add_deadline(struct line *l, const struct stop_status *s)
{
        if (s->deadline_in_ms > 0 && !s->is_held)
                add(l, " (deadline in %" PRId64 " s)", s->deadline_in_ms / 1000);
}

/* Who has it, since when, and when it ends at the latest (D3). */
static void add_holder(struct line *l, const struct slot_info *s)
{
        char since[32], until[32];

        if (!s->held)
                return;
        if (s->since_ms == 0) { /* Redpanda reports no times */
                add(l, "held by broker %" PRId32 " (%s)", s->broker, s->state);
                return;
        }
        format_time_utc(s->since_ms, since);
        format_time_utc(s->expires_ms, until);
        add(l, "held by broker %" PRId32 " (%s; taken at %.8s, at most until %.8sZ)", s->broker, s->state,
            since + 11, until + 11);
}

static void add_waiting(struct line *l, const struct stop_status *s)
{
        if (s->ruling.cause == CAUSE_SHUTDOWN_SPREADS) {
                add(l, "Waiting a few seconds: %s", stop_cause_text(s->ruling.cause));
                return;
        }
        /* Kafka's queue does not record why a stop waits, and a free slot is not the reason. */
        if (s->ruling.cause == CAUSE_NONE && s->queue.position > 0 && !s->slot.held) {
                add(l, "Waiting to stop; `stepdown check %" PRId32 "` shows why", s->broker);
                return;
        }
        add(l, "Waiting for the drain slot");
        if (s->slot.held)
                add(l, ", ");
        add_holder(l, &s->slot);
        add_deadline(l, s);
        if (s->message[0] != '\0')
                add(l, "; %s", s->message);
}

/* D4: what is waited for, the first by name (R52). */
static void add_unsafe(struct line *l, const struct stop_status *s)
{
        bool is_explained = s->message[0] || s->blocked_total > 0;
        const char *message = is_explained ? s->message : stop_cause_text(s->ruling.cause) ?: "";

        add(l, "Waiting until it is safe to stop: %s%s", message,
            message[0] && s->blocked_total > 0 ? "; " : "");
        if (s->blocked_total > 0 || !message[0])
                add(l, "%" PRId32 " partition%s would go offline or below min.insync.replicas",
                    s->blocked_total, s->blocked_total == 1 ? "" : "s");
        /* A wait without a limit needs the space for the command that ends it. */
        if (s->leaders >= 0 && !s->is_held)
                add(l, "; %" PRId32 " leader partition%s left", s->leaders, s->leaders == 1 ? "" : "s");
        add_deadline(l, s);
        if (s->n_blocked > 0)
                add(l, "; [%s,%" PRId32 "] %s", s->blocked[0].topic, s->blocked[0].partition,
                    s->blocked[0].reason);
}

static void add_forecast(struct line *l, const struct stop_status *s, const char *before)
{
        char text[FORECAST_TEXT_SIZE], time[32];

        if (s->forecast.phase == FORECAST_NONE)
                return;
        forecast_text(&s->forecast, text);
        catch_up_time_text(s->deadline_in_ms, time);
        add(l, "%s%s", before, text);
        if (s->local_stop && !s->is_held)
                add(l, "; this stop is forced in %s%s", time,
                    s->terms.progress_extends ? " unless something ahead of it makes progress" : "");
}

static void add_way_out(struct line *l, const struct stop_status *s)
{
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._@+-";
        const char *path = s->config_path ?: "";

        add(l, "to stop anyway: stepdown drain --force --reason TEXT");
        /* The operator pastes the command into a shell. */
        if (path[0] && !path[strspn(path, plain)])
                add(l, " --config %s", path);
        else if (path[0])
                add(l, " --config '%s'", strchr(path, '\'') ? "FILE" : path);
}

static void add_outlook(struct line *l, const struct stop_status *s)
{
        struct queue_report report = forecast_temper_queue(&s->forecast, s->queue);
        char queue[FORECAST_TEXT_SIZE];

        /* The forecast says so too, but a wait has none at its start or far back in the queue. */
        if (s->slot.held && strcmp(s->slot.state, "down") == 0)
                report.wait_ms = report.total_ms = QUEUE_UNKNOWN;
        forecast_queue_text(&report, queue);
        if (queue[0] && drain_phase_is_waiting(s->state))
                add(l, "; %s", queue);
        if (s->closed_exit.text[0])
                add(l, "; %.300s", s->closed_exit.text);
        if (s->is_held) {
                add(l, "; deadline.policy is block; ");
                add_way_out(l, s);
        }
}

/* Does something keep it from ending? What is led with one replica does only if it is waited for (L4). */
static bool names_blocked(const struct stop_status *s)
{
        return s->n_blocked > 0 && s->state != DRAIN_CLEARED &&
               (s->remaining > 0 || s->why == DRAIN_WHY_SINGLE);
}

static void add_progress(struct line *l, const struct stop_status *s)
{
        /* Neither a cause nor the terms of the wait are known before the first response. */
        if (s->state == DRAIN_REQUESTING && s->failures == 0 && s->remaining == DRAIN_UNKNOWN) {
                add(l, "Draining: checking whether the broker can stop");
                return;
        }
        if (s->remaining == DRAIN_UNKNOWN)
                add(l, "Draining: waiting for %s",
                    s->why == DRAIN_WHY_DISAGREE     ? "the broker to register"
                    : s->why == DRAIN_WHY_WRONG_HOST ? "a correct configuration"
                                                     : "a controller");
        else
                add(l, "Draining: %" PRId32 " leader partition%s remain%s", s->remaining,
                    s->remaining == 1 ? "" : "s", s->remaining == 1 ? "s" : "");
        add_deadline(l, s);
        if (s->rate_milli > 0)
                add(l, ", %" PRId64 ".%" PRId64 "/s", s->rate_milli / 1000, s->rate_milli % 1000 / 100);
        if (s->stalled)
                add(l, ", stalled");
        if (s->message[0] != '\0')
                add(l, "; %s", s->message);
        if (s->failures > 0)
                add(l, " (retry %d)", s->failures);
        /* Which partition holds it up, as [topic,partition] (R52). */
        if (names_blocked(s))
                add(l, "; [%s,%" PRId32 "] %s", s->blocked[0].topic, s->blocked[0].partition,
                    s->blocked[0].reason);
}

static void add_records_at_risk(struct line *l, const struct stop_status *s)
{
        if (s->forced.count > 0)
                add(l, "; %" PRId64 " forced, records at risk: ", s->forced.count);
        else if (drain_status_outcome(s).gap == GAP_RECORDS_AT_RISK)
                add(l, "; records at risk: ");
        else
                return;
        if (records_at_risk(s) == DRAIN_UNKNOWN)
                add(l, "unknown");
        else
                add(l, "%" PRId64, records_at_risk(s));
}

static void add_verdict(struct line *l, const struct stop_status *s)
{
        switch (s->state) {
        case DRAIN_DRAINED:
                add(l, "Drained: no leader partition remains, %" PRId32 " moved in %" PRId64 ".%" PRId64 " s",
                    s->moved, s->elapsed_ms / 1000, s->elapsed_ms % 1000 / 100);
                break;
        case DRAIN_CLEARED:
                add(l, "Cleared to stop: the broker transfers its %" PRId32 " leader partition%s on SIGTERM",
                    s->remaining, s->remaining == 1 ? "" : "s");
                break;
        case DRAIN_INCOMPLETE:
        case DRAIN_NO_CONTROLLER:
        case DRAIN_SKIPPED:
                add(l, "%s: ",
                    s->state == DRAIN_INCOMPLETE      ? "Drain incomplete"
                    : s->state == DRAIN_NO_CONTROLLER ? "Not drained"
                                                      : "Drain skipped");
                if (s->remaining == DRAIN_UNKNOWN)
                        add(l, "the number of leader partitions is not known");
                else
                        add(l, "%" PRId32 " leader partition%s not moved", s->remaining,
                            s->remaining == 1 ? "" : "s");
                break;
        case DRAIN_LOST:
                add(l, "No longer drained");
                break;
        case DRAIN_CLUSTER_STOP:
                add(l, "The whole cluster stops: nothing is moved");
                break;
        case DRAIN_STALE:
                add(l, "Nothing to drain: the broker has restarted since");
                break;
        case DRAIN_UNKNOWN_BROKER:
                if (s->broker < 0)
                        add(l, "Nothing to drain: this host's broker is not online; `stepdown cluster` shows "
                               "who holds the drain slot");
                else
                        add(l, "Nothing to drain: no broker %" PRId32 " is registered", s->broker);
                break;
        case DRAIN_BROKER_GONE:
                add(l, "The broker ended before it was drained");
                break;
        default:
                add(l, s->why == DRAIN_WHY_UNDO_FAILED ? "Whether the drain is undone is not known"
                                                       : "Drain undone");
                break;
        }
        add_records_at_risk(l, s);
        if (s->state == DRAIN_CLEARED && s->unreplicated.n > 0)
                add(l, "; records that are not replicated yet: %" PRId64, s->unreplicated.n);
        if (s->rf1_led > 0)
                add(l, "; %" PRId32 " with a single replica stay%s", s->rf1_led, s->rf1_led == 1 ? "s" : "");
        if (s->why == DRAIN_WHY_SLOT && s->slot.held) {
                add(l, "; the drain slot was ");
                add_holder(l, &s->slot);
        } else if (s->message[0] != '\0') {
                add(l, "; %s", s->message);
        }
        if (names_blocked(s))
                add(l, "; [%s,%" PRId32 "] %s", s->blocked[0].topic, s->blocked[0].partition,
                    s->blocked[0].reason);
}

void drain_status_line(const struct stop_status *s, char *out, size_t size)
{
        struct line l = {.text = out, .size = size};

        out[0] = '\0';
        if (s->state == DRAIN_IDLE)
                add(&l, s->slot.held ? "No drain; the drain slot is " : "No drain");
        if (s->state == DRAIN_IDLE)
                add_holder(&l, &s->slot);
        else if (s->state == DRAIN_WAITING)
                add_waiting(&l, s);
        else if (s->state == DRAIN_WAITING_SAFE)
                add_unsafe(&l, s);
        else if (s->state == DRAIN_UNDOING)
                add(&l, "Undoing the drain%s%s", s->message[0] ? "; " : "", s->message);
        else if (drain_phase_is_ended(s->state))
                add_verdict(&l, s);
        else
                add_progress(&l, s);
        add_forecast(&l, s, "; ");
        add_outlook(&l, s);
        for (char *c = out; *c; c++)
                if ((unsigned char)*c < ' ')
                        *c = ' ';
}

bool drain_status_stop_waits(const struct stop_status *s)
{
        bool is_delayed = drain_phase_is_waiting(s->state) || s->failures > 0 || s->is_held;
        /* That wait ends within seconds. */
        bool joins_shutdown = s->ruling.cause == CAUSE_SHUTDOWN_SPREADS;

        return s->local_stop && drain_phase_is_active(s->state) && is_delayed && !joins_shutdown;
}

void drain_status_notice(const struct stop_status *s, char *out, size_t size)
{
        struct line l = {.text = out, .size = size};
        char status[DRAIN_LINE_SIZE];

        drain_status_line(s, status, sizeof(status));
        out[0] = '\0';
        if (s->broker >= 0)
                add(&l, "The stop of node %" PRId32 " waits", s->broker);
        else
                add(&l, "The stop of the broker waits");
        add(&l, ", and Ctrl-C does not cancel it. %s", status);
        if (!s->is_held) {
                add(&l, "; ");
                add_way_out(&l, s);
        }
}

void drain_status_live_line(const struct stop_status *s, char *out, size_t size)
{
        char bar[24];

        out[0] = '\0';
        forecast_bar(&s->forecast, bar);
        if (s->forecast.phase >= FORECAST_CATCHING_UP)
                add_forecast(&(struct line){.text = out, .size = size}, s, bar);
        else
                drain_status_line(s, out, size);
}

int drain_status_print_blocked(const struct stop_status *s, struct buf *out)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < s->n_blocked && names_blocked(s); i++)
                r = buf_printf(out, "  [%s,%" PRId32 "] %s\n", s->blocked[i].topic, s->blocked[i].partition,
                               s->blocked[i].reason);
        if (r == 0 && s->n_blocked > 0 && s->remaining > 0 && s->blocked_total > (int32_t)s->n_blocked)
                r = buf_printf(out, "  and %" PRId32 " more\n", s->blocked_total - (int32_t)s->n_blocked);
        return r;
}

bool drain_status_affects_topics(const struct stop_status *s)
{
        if (s->why == DRAIN_WHY_UNDONE || s->state == DRAIN_STALE || s->state == DRAIN_LOST)
                return false;
        return s->affected.known && (s->affected.unavailable[0] || s->affected.unwritable[0]);
}
