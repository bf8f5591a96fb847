/* One table says which event a state of the drain is, with its MESSAGE_ID; they never change. */
#include "drain/drain_record.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/json_get.h"
#include "base/parse.h"
#include "base/slog.h"
#include "base/systemd_jobs.h"
#include "host/unit.h"
#include "host/unit_core.h"
#include "io/timestamp.h"

#define PROGRESS_MS  5000
#define START_MS     300000 /* Kafka can recover its logs for minutes before it rejects a setting */
#define RECORD_BYTES (1024 * 1024)

struct event {
        const char *name, *message_id;
        enum slog_level level;
};

static const struct event started = {"drain-started", "e65a6138633e42d792b161764de8b4ca", SLOG_INFO};
static const struct event waiting = {"drain-waiting", "3d6f0c5b8e7a4f21b94c62d0a17e58f3", SLOG_NOTICE};
static const struct event progress = {"drain-progress", "f85079cc2e1a474e810e7f05488e4f7c", SLOG_INFO};
static const struct event incomplete = {"drain-incomplete", "96ae9017b12e4e2aad9041a8ccfa8bdb", SLOG_WARNING};
static const struct event nothing = {"drain-nothing", "126fdaa0ea25484faf0c8eff43bea8a8", SLOG_INFO};
static const struct event drained = {"drain-drained", "a822beb5e105403793173c2b7e09658f", SLOG_INFO};
static const struct event cleared = {"drain-cleared", "7c1d5e0a9b6f4c3e8d2a41f07be95c63", SLOG_INFO};
static const struct event gone = {"drain-broker-gone", "5f4ec7e8a1a742b4bd6be687950f0ef5", SLOG_WARNING};
static const struct event cancelled = {"drain-cancelled", "b3c7f87b42654e3ba5c8b3d76d7c2895", SLOG_NOTICE};
static const struct event lost = {"drain-lost", "0df9e0b0d0124af486fdeee2fea53946", SLOG_WARNING};
static const struct event stalled = {"drain-stalled", "49bd21f9dcb94b0ca7dd1b4d88dcee48", SLOG_WARNING};
static const struct event skipped = {"drain-skipped", "8d48079f4b1349dda9a23fe0b831d23f", SLOG_NOTICE};

static const struct event *const endings[N_DRAIN_PHASES] = {
        [DRAIN_DRAINED] = &drained,   [DRAIN_INCOMPLETE] = &incomplete,  [DRAIN_NO_CONTROLLER] = &incomplete,
        [DRAIN_STALE] = &nothing,     [DRAIN_UNKNOWN_BROKER] = &nothing, [DRAIN_BROKER_GONE] = &gone,
        [DRAIN_ABORTED] = &cancelled, [DRAIN_SKIPPED] = &skipped,        [DRAIN_CLUSTER_STOP] = &nothing,
        [DRAIN_LOST] = &lost,         [DRAIN_CLEARED] = &cleared,
};

static void emit(const struct event *e, const struct stop_status *s)
{
        char line[DRAIN_LINE_SIZE];

        drain_status_line(s, line, sizeof(line));
        if (e->level <= slog_level_now())
                slog_emit(e->level, e->name, line,
                          (const struct slog_field[]){
                                  SL_MESSAGE_ID(e->message_id),
                                  SL_STR("drain_id", s->drain_id),
                                  SL_INT("broker", s->broker),
                                  SL_INT("broker_epoch", s->epoch),
                                  SL_STR("drain_state", drain_phase_name(s->state)),
                                  SL_STR("drain_why", drain_why_name(s->why)),
                                  SL_INT("leaders_remaining", s->remaining), /* -1: not known */
                                  SL_INT("leaders_moved", s->moved),
                                  SL_INT("leaders_rf1", s->rf1_led),
                                  SL_INT("blocked_total", s->blocked_total),
                                  SL_INT("elapsed_ms", s->elapsed_ms),
                                  SL_STR("reason", s->reason),
                                  SL_STR("requested_by", s->requested_by),
                                  {.key = NULL},
                          });
}

static bool has_new_cause(const struct drain_record *r, const struct stop_status *s, int64_t now_ms)
{
        if (!drain_phase_is_waiting(s->state) || s->ruling.cause == CAUSE_NONE || s->ruling.cause == r->cause)
                return false;
        return r->cause == CAUSE_NONE || now_ms - r->cause_ms >= PROGRESS_MS;
}

void drain_record_change(struct drain_record *r, const struct stop_status *s, enum drain_phase from)
{
        int64_t now_ms = clock_mono_ms();

        if (s->state == DRAIN_REQUESTING && !drain_phase_is_active(from)) {
                *r = (struct drain_record){.progress_ms = now_ms, .remaining = DRAIN_UNKNOWN};
                emit(&started, s);
        } else if (s->state != from && endings[s->state]) {
                if (drain_status_affects_topics(s))
                        slog_warning("drain-affects-topics",
                                     "topics are unavailable or reject acks=all while this broker is stopped",
                                     SL_STR("drain_id", s->drain_id), SL_INT("broker", s->broker),
                                     SL_INT("omitted", s->affected.omitted),
                                     SL_STR("unavailable", s->affected.unavailable),
                                     SL_STR("unwritable", s->affected.unwritable));
                if (drain_status_unprotected(s))
                        slog_warning("stop-unprotected", "the broker stops without protection",
                                     SL_STR("drain_id", s->drain_id), SL_INT("broker", s->broker),
                                     SL_STR("gap", stop_gap_name(drain_status_outcome(s).gap)),
                                     SL_STR("why", drain_status_unprotected(s)));
                emit(endings[s->state], s);
        } else if (has_new_cause(r, s, now_ms)) {
                r->cause = s->ruling.cause;
                r->cause_ms = now_ms;
                emit(&waiting, s);
        } else if ((s->state == DRAIN_DRAINING || s->state == DRAIN_CONFIRMING) &&
                   s->remaining != r->remaining && now_ms - r->progress_ms >= PROGRESS_MS) {
                r->progress_ms = now_ms;
                r->remaining = s->remaining;
                emit(&progress, s);
        }
        if (s->stalled && !r->stalled)
                emit(&stalled, s);
        r->stalled = s->stalled;
}

/* --- the result file --- */

static int write_object(const char *path, const json_t *o)
{
        cleanup_with(freep) char *text =
                json_dumps(o, JSON_INDENT(2) | JSON_PRESERVE_ORDER | JSON_REAL_PRECISION(12));
        cleanup_with(buf_donep) struct buf b = {0};
        int r;

        buf_init(&b, RECORD_BYTES);
        if (!text)
                return -ENOMEM;
        r = buf_append_str(&b, text);
        if (r == 0)
                r = buf_append(&b, "\n", 1);
        return r < 0 ? r : fs_write_atomic(path, b.data, b.len);
}

/* A member from the environment, absent when it is. */
static int set_env(json_t *o, const char *key, const char *variable)
{
        const char *value = getenv(variable);
        char text[256];

        if (!value)
                return 0;
        text_copy(text, sizeof(text), value);
        return json_object_set_new(o, key, json_string(text)) < 0 ? -ENOMEM : 0;
}

/* No record is better than that of another stop, which may say "drained"; and without it there may be room
 * for this one. */
static int replace(const char *path, const json_t *o)
{
        int r = write_object(path, o);

        if (r == 0 || unlink(path) < 0)
                return r;
        return write_object(path, o);
}

/* It exists while a hook runs, and holds the unit's invocation. */
static void marker_path(const char *path, char ret[PATH_MAX])
{
        (void)snprintf(ret, PATH_MAX, "%s.pending", path);
}

int drain_record_begin(const char *path)
{
        cleanup_with(json_decrefp) json_t *o = json_object();
        char marker[PATH_MAX];

        marker_path(path, marker);
        return o ? set_env(o, "invocation_id", "INVOCATION_ID") ?: write_object(marker, o) : -ENOMEM;
}

int drain_record_write_json(const char *path, json_t *status)
{
        if (!json_is_object(status))
                return -EINVAL;
        return set_env(status, "invocation_id", "INVOCATION_ID") ?: replace(path, status);
}

int drain_record_write(const char *path, const struct stop_status *s)
{
        cleanup_with(json_decrefp) json_t *o = drain_status_to_json(s);

        return o ? drain_record_write_json(path, o) : -ENOMEM;
}

static json_t *read_object(const char *path)
{
        cleanup_with(closep) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        cleanup_with(freep) char *text = fd < 0 ? NULL : malloc(RECORD_BYTES);
        ssize_t len = text ? read(fd, text, RECORD_BYTES) : -1;
        json_t *o = len > 0 ? json_loadb(text, (size_t)len, 0, NULL) : NULL;

        if (!json_is_object(o)) {
                json_decref(o);
                return NULL;
        }
        return o;
}

int drain_record_read(const char *path, struct stop_status *ret)
{
        cleanup_with(json_decrefp) json_t *o = read_object(path);
        int r = o ? drain_status_from_json(o, ret) : -ENOENT;

        if (r == 0)
                ret->ruling = drain_ruling_of_record(ret->state, ret->ruling);
        return r;
}

static json_t *no_drain(const char *why, const char *unprotected)
{
        enum stop_gap gap = stop_outcome_of(&(struct stop_evidence){.ending = ENDING_UNKNOWN}).gap;
        json_t *o = json_pack("{s:s, s:s, s:s, s:s}", "verdict", "none", "why", why, "gap",
                              stop_gap_name(gap), "unprotected", unprotected);

        if (o && set_env(o, "invocation_id", "INVOCATION_ID") < 0) {
                json_decref(o);
                return NULL;
        }
        return o;
}

static bool is_of_this_invocation(const json_t *o)
{
        const char *invocation = getenv("INVOCATION_ID");

        return invocation && json_has_text(o, "invocation_id", invocation);
}

/* A broker that is killed, or that exits after it has served for a while, has stopped without a drain. */
static bool start_has_failed(const char *path)
{
        const char *result = getenv("SERVICE_RESULT") ?: "success", *code = getenv("EXIT_CODE") ?: "exited";
        struct systemd_start start;
        int32_t status = 0;
        struct stat st;

        if (strcmp(result, "success") == 0)
                return false;
        start = systemd_own_start();
        if (start.known && !start.was_active)
                return true;
        /* Without systemd's word, the end of the previous invocation stands in for the start. */
        if (!start.known)
                start.age_ms =
                        stat(path, &st) == 0 ? clock_real_ms() - st.st_mtime * INT64_C(1000) : START_MS;
        /* A JVM or a shell reports a signal as a status above 128. */
        if (strcmp(code, "exited") != 0 || parse_int32(getenv("EXIT_STATUS") ?: "", 1, 128, &status) < 0)
                return false;
        return start.age_ms < START_MS;
}

int drain_record_none(const char *path, const char *why)
{
        cleanup_with(json_decrefp) json_t *o = no_drain(why, "the stop hook failed");
        char now[32];

        format_time_utc(clock_real_ms(), now);
        if (!o || json_object_set_new(o, "ended_at", json_string(now)) < 0)
                return -ENOMEM;
        return replace(path, o);
}

int64_t drain_record_unprotected_ms(const char *path)
{
        cleanup_with(json_decrefp) json_t *o = read_object(path);
        int64_t ended_ms;

        if (!json_is_string(json_object_get(o, "unprotected")) ||
            parse_timestamp(json_get_text(o, "ended_at"), &ended_ms) < 0)
                return 0;
        return ended_ms;
}

static int add_exit(json_t *o)
{
        char now[32];

        format_time_utc(clock_real_ms(), now);
        if (json_object_set_new(o, "recorded_at", json_string(now)) < 0)
                return -ENOMEM;
        return set_env(o, "service_result", "SERVICE_RESULT") ?: set_env(o, "exit_code", "EXIT_CODE") ?: set_env(o, "exit_status", "EXIT_STATUS");
}

/* Removes the marker. Returns whether the hook of this invocation has begun to wait. */
static bool hook_has_begun(const char *path)
{
        cleanup_with(json_decrefp) json_t *o = NULL;
        char marker[PATH_MAX];

        marker_path(path, marker);
        o = read_object(marker);
        (void)unlink(marker);
        return is_of_this_invocation(o);
}

/* A hook that systemd cannot execute leaves no marker. systemd finds a unit by its invocation too. */
static enum hook_outcome find_hook_outcome(bool has_begun)
{
        const char *invocation = getenv("INVOCATION_ID");
        json_auto_t *unit = NULL;
        struct reason ignored;

        if (!invocation || unit_load(invocation, &unit, &ignored) < 0)
                return unit_hook_outcome(NULL, has_begun, false);
        return unit_hook_outcome(unit, has_begun, access(unit_hook_program(unit), X_OK) == 0);
}

/* systemd has continued with the stop, whatever the hook was waiting for. */
static json_t *record_dead_hook(const char *message)
{
        cleanup_with(freep) struct stop_status *s = calloc(1, sizeof(*s));
        cleanup_with(json_decrefp) json_t *o = NULL;

        if (!s)
                return NULL;
        s->state = DRAIN_SKIPPED;
        s->why = DRAIN_WHY_TERMINATED;
        s->ruling.gap = GAP_UNCHECKED;
        s->before_stop = s->local_stop = true;
        s->epoch = s->broker = s->controller = s->remaining = s->initial = s->leaders = DRAIN_UNKNOWN;
        s->ended_real_ms = clock_real_ms();
        text_copy(s->message, sizeof(s->message), message);
        drain_record_change(&(struct drain_record){0}, s, DRAIN_IDLE);
        o = drain_status_to_json(s);
        return o && set_env(o, "invocation_id", "INVOCATION_ID") == 0 ? TAKE_PTR(o) : NULL;
}

bool drain_record_is_of(const char *path, const char *invocation)
{
        cleanup_with(json_decrefp) json_t *o = read_object(path);

        return json_has_text(o, "invocation_id", invocation) ||
               json_has_text(json_object_get(o, "failed_start"), "invocation_id", invocation);
}

int drain_record_no_hook(const char *path)
{
        cleanup_with(json_decrefp) json_t *o =
                record_dead_hook("the unit stopped, and no hook left a record; run stepdown doctor as root");

        (void)json_object_del(o, "invocation_id"); /* it is the caller's */
        return o ? replace(path, o) : -ENOMEM;
}

int drain_record_exit(const char *path)
{
        cleanup_with(json_decrefp) json_t *o = read_object(path);
        bool has_verdict = json_get_text(o, "verdict")[0] && !json_has_text(o, "verdict", "none");
        bool has_begun = hook_has_begun(path);
        enum hook_outcome hook;
        json_t *start;

        if (is_of_this_invocation(o))
                return add_exit(o) ?: write_object(path, o);
        hook = find_hook_outcome(has_begun);
        /* The operator now needs to know how the broker last stopped. */
        if (has_verdict && hook == HOOK_NOT_DUE && start_has_failed(path)) {
                start = json_object();
                if (json_object_set_new(o, "failed_start", start) < 0)
                        return -ENOMEM;
                return set_env(start, "invocation_id", "INVOCATION_ID") ?: add_exit(start) ?: write_object(path, o);
        }
        /* The record of an earlier stop must not pass for this one's, even if that cannot be written. */
        (void)unlink(path);
        json_decref(o);
        if (hook == HOOK_DIED)
                o = record_dead_hook("the stop hook died without a verdict; run stepdown doctor as root");
        else if (hook == HOOK_LOST_RECORD)
                o = no_drain("not_recorded",
                             "the stop hook could not write its record; read the unit's journal");
        else
                o = no_drain("no_drain", "the broker exited without the stop hook");
        return o ? add_exit(o) ?: write_object(path, o) : -ENOMEM;
}
