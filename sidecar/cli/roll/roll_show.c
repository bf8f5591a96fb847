#include "cli/roll/roll_show.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "base/text.h"
#include "cli/common/admin_ask.h"
#include "cli/common/json_out.h"
#include "cli/common/terminal.h"
#include "cli/roll/roll_failover_core.h"
#include "drain/drain_status.h"

#define ROWS_BESIDE 6 /* lines of a terminal that the table leaves free */

/* @who: a broker is named; @count: a number of partitions is. */
static const struct {
        const char *text;
        bool who, count;
} troubles[N_ROLL_TROUBLES] = {
        [ROLL_NO_TROUBLE] = {"the cluster is healthy", false, false},
        [ROLL_NO_CONTROLLER] = {"no controller is responding", false, false},
        [ROLL_BROKER_GONE] = {"went offline outside this rolling restart", true, false},
        [ROLL_OTHER_DRAIN] = {"is being drained by another client", true, false},
        [ROLL_OFFLINE] = {"offline", false, true},
        [ROLL_UNDER_REPLICATED] = {"not in sync", false, true},
        [ROLL_UNSAFE] = {"cannot be stopped safely", true, false},
        [ROLL_DRAIN_FAILED] = {"could not transfer its leadership", true, false},
        [ROLL_COMMAND_FAILED] = {"could not be restarted: the command failed", true, false},
        [ROLL_UNCLEAN_STOP] = {"was not stopped cleanly", true, false},
        [ROLL_NOT_BACK] = {"did not rejoin the cluster", true, false},
        [ROLL_NOT_RESTARTED] = {"was not restarted by the restart command", true, false},
        [ROLL_BEHIND] = {"is online, but its replicas are not catching up", true, false},
        [ROLL_INTERRUPTED] = {"interrupted", false, false},
        [ROLL_SLOW] = {"is slower than before the rolling restart", true, false},
        [ROLL_LAGGING] = {"the consumer groups have not caught up", false, false},
        [ROLL_PROBE_FAILED] = {"the probe failed", false, false},
};

static void append(char *out, size_t size, const char *fmt, ...) printf_like(3, 4);

static void append(char *out, size_t size, const char *fmt, ...)
{
        size_t len = strlen(out);
        va_list ap;

        va_start(ap, fmt);
        (void)vsnprintf(out + len, size - len, fmt, ap);
        va_end(ap);
}

void roll_mention_reassignment(const struct roll *r, char *out, size_t size)
{
        if (r->reassigning > 0)
                append(out, size,
                       "; a reassignment of %" PRId32 " partition%s is running: see stepdown reassign --list",
                       r->reassigning, r->reassigning == 1 ? "" : "s");
}

void roll_describe_trouble(const struct roll *r, char *out, size_t size)
{
        const char *text = troubles[r->trouble].text;
        bool awaits_isr = r->trouble == ROLL_UNDER_REPLICATED || r->trouble == ROLL_BEHIND;

        if (troubles[r->trouble].who)
                (void)snprintf(out, size, "broker %" PRId32 " %s", r->who, text);
        else if (troubles[r->trouble].count)
                (void)snprintf(out, size, "%" PRId32 " %s %s", r->count,
                               r->count == 1 ? "partition is" : "partitions are", text);
        else
                (void)snprintf(out, size, "%s", text);
        for (int32_t i = 0; r->trouble != ROLL_NO_TROUBLE && i < r->n; i++)
                if (r->brokers[i].now.fault[0])
                        append(out, size, "; broker %" PRId32 " is unhealthy (%s)", r->brokers[i].id,
                               r->brokers[i].now.fault);
        if (awaits_isr || r->trouble == ROLL_UNSAFE)
                roll_mention_reassignment(r, out, size);
}

/* The probe's own reason has the figures. */
static void describe_end(const struct roll_record *r, char *out, size_t size)
{
        const char *measured = json_get_text(r->probe, "why");

        if (r->roll.trouble >= ROLL_SLOW && r->roll.trouble <= ROLL_PROBE_FAILED && measured[0])
                text_copy(out, size, measured);
        else if (roll_failover_is_planned(&r->roll, clock_mono_ms()))
                text_copy(out, size, ROLL_FAILOVER_TEXT);
        else
                roll_describe_trouble(&r->roll, out, size);
}

void roll_describe_broker(const struct roll_broker *b, const struct roll_note *n, char *out, size_t size)
{
        char time[32];

        out[0] = '\0';
        if (b->elsewhere) {
                append(out, size, "restarted externally since the rolling restart began");
                return;
        }
        if (n->drain_ms >= 0) {
                admin_format_ms(n->drain_ms, time);
                append(out, size, "%" PRId32 " leadership%s moved in %s", n->moved, n->moved == 1 ? "" : "s",
                       time);
        }
        if (n->away_ms >= 0) {
                admin_format_ms(n->away_ms, time);
                append(out, size, "%saway %s", out[0] ? ", " : "", time);
        }
        if (n->behind_ms >= 0) {
                admin_format_ms(n->behind_ms, time);
                append(out, size, "%sin sync %s later", out[0] ? ", " : "", time);
        }
        if (n->stall_ms > 0) {
                admin_format_ms(n->stall_ms, time);
                append(out, size, "%slongest write stall %s", out[0] ? ", " : "", time);
        }
        if (n->verdict[0])
                append(out, size, "%sits stop: %s", out[0] ? ", " : "", n->verdict);
}

static int32_t count_phase(const struct roll *r, enum roll_phase from, enum roll_phase to)
{
        int32_t n = 0;

        for (int32_t i = 0; i < r->n; i++)
                n += r->brokers[i].ours && r->brokers[i].phase >= from && r->brokers[i].phase <= to;
        return n;
}

/* --- the table --- */

static void put_line(struct roll_show *s, int width, const char *text)
{
        printf("%.*s\n", terminal_fit(text, width), text);
        s->drawn++;
}

static void erase(struct roll_show *s)
{
        if (s->drawn > 0)
                printf("\033[%dA\r\033[J", s->drawn);
        s->drawn = 0;
}

static void format_row(const struct roll_record *r, int32_t i, const char *detail, char *out, size_t size)
{
        const struct roll_broker *b = &r->roll.brokers[i];
        char text[300];

        if (b->phase == ROLL_DONE)
                roll_describe_broker(b, &r->notes[i], text, sizeof(text));
        else
                (void)snprintf(text, sizeof(text), "%s", detail);
        (void)snprintf(out, size, "  %4" PRId32 "  %-24.60s  %-10s  %s", b->id, r->notes[i].host,
                       roll_phase_name(b->phase), text);
}

static void draw(struct roll_show *s, const struct roll_record *r)
{
        const struct roll *roll = &r->roll;
        const struct winsize w = terminal_size(STDOUT_FILENO);
        char line[700], text[300], time[32];
        bool all;

        all = count_phase(roll, ROLL_WAITING, ROLL_DONE) + ROWS_BESIDE <= w.ws_row;
        admin_format_ms(clock_real_ms() - r->started_real_ms, time);
        (void)snprintf(
                line, sizeof(line),
                "rolling restart: %" PRId32 " done, %" PRId32 " in progress, %" PRId32 " pending, elapsed %s",
                count_phase(roll, ROLL_DONE, ROLL_DONE), count_phase(roll, ROLL_DRAINING, ROLL_RETURNING),
                count_phase(roll, ROLL_WAITING, ROLL_WAITING), time);
        put_line(s, w.ws_col, line);
        for (int32_t i = 0; i < roll->n; i++) {
                const struct roll_broker *b = &roll->brokers[i];

                if (!b->ours || (!all && (b->phase == ROLL_DONE || b->phase == ROLL_WAITING)))
                        continue;
                format_row(r, i, s->details[i], line, sizeof(line));
                put_line(s, w.ws_col, line);
        }
        if (roll->trouble != ROLL_NO_TROUBLE && !roll_failover_is_planned(roll, clock_mono_ms())) {
                roll_describe_trouble(roll, text, sizeof(text));
                (void)snprintf(line, sizeof(line), "%s: %s", roll->state == ROLL_GOING ? "waiting" : "ending",
                               text);
                put_line(s, w.ws_col, line);
        }
}

void roll_show_table(struct roll_show *s, const struct roll_record *r)
{
        if (s->mode != ROLL_SHOW_LIVE)
                return;
        erase(s);
        draw(s, r);
        (void)fflush(stdout);
}

/* --- the summary of a probed roll --- */

static json_t *stalls_json(const struct roll_record *r)
{
        json_t *list = json_array();

        for (int32_t i = 0; i < r->roll.n; i++)
                if (r->roll.brokers[i].phase == ROLL_DONE)
                        (void)json_array_append_new(
                                list, json_pack("{s:i, s:o?}", "broker", r->roll.brokers[i].id, "stall_ms",
                                                r->notes[i].stall_ms > 0 ? json_integer(r->notes[i].stall_ms)
                                                                         : NULL));
        return list;
}

static void print_stalls(const struct roll_record *r)
{
        if (count_phase(&r->roll, ROLL_DONE, ROLL_DONE) > 0)
                printf("broker  longest write stall\n");
        for (int32_t i = 0; i < r->roll.n; i++) {
                char time[32] = "unknown";

                if (r->notes[i].stall_ms > 0)
                        admin_format_ms(r->notes[i].stall_ms, time);
                if (r->roll.brokers[i].phase == ROLL_DONE)
                        printf("%6" PRId32 "  %19s\n", r->roll.brokers[i].id, time);
        }
}

/* --- events --- */

static void print_json_event(const struct roll_record *r, int32_t id, const char *text)
{
        char now[32], why[300];
        json_t *o;

        format_time_utc(clock_real_ms(), now);
        o = json_pack("{s:s, s:s, s:s}", "time", now, "roll", r->id, "state", roll_state_name(r->roll.state));
        for (int32_t i = 0; o && i < r->roll.n; i++)
                if (r->roll.brokers[i].id == id) {
                        (void)json_object_set_new(o, "broker", json_integer(id));
                        (void)json_object_set_new(o, "phase",
                                                  json_string(roll_phase_name(r->roll.brokers[i].phase)));
                }
        if (o && r->roll.trouble != ROLL_NO_TROUBLE) {
                describe_end(r, why, sizeof(why));
                (void)json_object_set_new(o, "trouble", json_string(roll_trouble_name(r->roll.trouble)));
                (void)json_object_set_new(o, "explanation", json_string(why));
        }
        if (o && r->probe && roll_is_over(&r->roll))
                (void)json_object_set_new(o, "restarts", stalls_json(r));
        if (o)
                (void)json_object_set_new(o, "message", json_string(text));
        json_out_print(o);
}

void roll_show_event(struct roll_show *s, const struct roll_record *r, int32_t id, const char *text)
{
        time_t now = (time_t)(clock_real_ms() / 1000);
        char clock[16] = "";
        struct tm tm;

        if (s->mode == ROLL_SHOW_JSON) {
                print_json_event(r, id, text);
        } else {
                erase(s);
                if (localtime_r(&now, &tm))
                        (void)strftime(clock, sizeof(clock), "%H:%M:%S", &tm);
                if (id == ROLL_UNKNOWN)
                        printf("%s %s\n", clock, text);
                else
                        printf("%s broker %" PRId32 ": %s\n", clock, id, text);
                if (s->mode == ROLL_SHOW_LIVE)
                        draw(s, r);
        }
        (void)fflush(NULL); /* whichever stream JSON goes to */
}

void roll_show_end(struct roll_show *s, const struct roll_record *r)
{
        int32_t done = count_phase(&r->roll, ROLL_DONE, ROLL_DONE),
                all = count_phase(&r->roll, ROLL_WAITING, ROLL_DONE);
        char text[500], why[300], time[32];

        erase(s);
        admin_format_ms(r->ended_real_ms - r->started_real_ms, time);
        describe_end(r, why, sizeof(why));
        if (r->probe && s->mode != ROLL_SHOW_JSON)
                print_stalls(r);
        if (r->roll.state == ROLL_COMPLETE)
                (void)snprintf(text, sizeof(text), "complete: %" PRId32 " broker%s in %s", done,
                               done == 1 ? "" : "s", time);
        else
                (void)snprintf(text, sizeof(text), "%s: %s; %" PRId32 " of %" PRId32 " brokers are done",
                               roll_state_name(r->roll.state), why, done, all);
        roll_show_event(&(struct roll_show){.mode = s->mode == ROLL_SHOW_LIVE ? ROLL_SHOW_LINES : s->mode}, r,
                        ROLL_UNKNOWN, text);
}

void roll_show_record(const struct roll_record *r, bool json)
{
        char line[700], why[300], started[32];

        if (json) {
                json_out_print(roll_record_to_json(r));
                return;
        }
        format_time_utc(r->started_real_ms, started);
        describe_end(r, why, sizeof(why));
        printf("rolling restart %s, begun %s: %s%s%s\n", r->id, started, roll_state_name(r->roll.state),
               r->roll.trouble != ROLL_NO_TROUBLE ? ": " : "", r->roll.trouble != ROLL_NO_TROUBLE ? why : "");
        for (int32_t i = 0; i < r->roll.n; i++) {
                if (!r->roll.brokers[i].ours)
                        continue;
                format_row(r, i, "", line, sizeof(line));
                printf("%s\n", line);
        }
}
