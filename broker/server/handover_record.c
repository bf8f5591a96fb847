/* One JSON object with the members that the sidecar's record has (docs/reference/admin-api.md); see the
 * header. */
#include "server/handover_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"

#define FILE_NAME "last-handover.json"

/* Quotes and what ends a line would end the JSON. */
static void copy_plain(char *out, size_t size, const char *s)
{
        size_t n = 0;

        for (; *s && n + 1 < size; s++)
                out[n++] = *s < ' ' || *s > '~' || *s == '"' || *s == '\\' ? ' ' : *s;
        out[n] = '\0';
}

void handover_record_begin(struct handover_record *r, const char *reason, int32_t leaders)
{
        *r = (struct handover_record){.started_real_ms = clock_real_ms(),
                                      .started_mono_ms = clock_mono_ms(),
                                      .leaders = leaders,
                                      .evidence.records_at_risk = leaders > 0 ? -1 : 0};
        copy_plain(r->reason, sizeof(r->reason), reason);
}

void handover_record_trouble(struct handover_record *r, const char *why)
{
        copy_plain(r->trouble, sizeof(r->trouble), why);
}

void handover_record_consequence(struct handover_record *r, const char *what)
{
        copy_plain(r->consequence, sizeof(r->consequence), what);
}

static void format_utc(int64_t real_ms, char out[32])
{
        time_t seconds = (time_t)(real_ms / 1000);
        struct tm tm;
        char text[24];

        (void)gmtime_r(&seconds, &tm);
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
        (void)snprintf(out, 32, "%s.%03dZ", text, (int)(real_ms % 1000));
}

static int print(const struct handover_record *r, const struct handover_end *e, struct buf *out)
{
        int64_t took_ms = clock_mono_ms() - r->started_mono_ms;
        const struct stop_outcome outcome = stop_outcome_of(&r->evidence);
        const char *why = r->consequence[0]                     ? r->consequence
                          : r->evidence.ending == ENDING_FAILED ? r->trouble
                                                                : "";
        char started[32], ended[32], at_risk[24] = "null", gap[40] = "null";
        char unprotected[sizeof(r->consequence) + 2] = "null";

        if (outcome.gap != GAP_NONE) {
                (void)snprintf(gap, sizeof(gap), "\"%s\"", stop_gap_name(outcome.gap));
                (void)snprintf(unprotected, sizeof(unprotected), "\"%s\"",
                               why[0] ? why : stop_gap_text(outcome.gap));
        }
        if (outcome.records_at_risk >= 0)
                (void)snprintf(at_risk, sizeof(at_risk), "%" PRId64, outcome.records_at_risk);
        format_utc(r->started_real_ms, started);
        format_utc(r->started_real_ms + took_ms, ended);
        return buf_printf(out,
                          "{\n  \"broker\": %" PRId32 ",\n  \"epoch\": %" PRId64 ",\n  \"verdict\": \"%s\",\n"
                          "  \"why\": \"%s\",\n  \"reason\": \"%s\",\n"
                          "  \"requested_by\": \"controlled-shutdown\",\n  \"initial\": %" PRId32
                          ",\n  \"moved\": %" PRId32 ",\n  \"remaining\": %" PRId32
                          ",\n  \"forced_moves\": %" PRId64 ",\n  \"records_at_risk\": %s"
                          ",\n  \"seconds\": %" PRId64 ".%03d,\n  \"started_at\": \"%s\",\n"
                          "  \"ended_at\": \"%s\",\n  \"gap\": %s,\n  \"unprotected\": %s\n}\n",
                          e->broker, e->epoch, e->verdict, why, r->reason, r->leaders,
                          r->leaders > e->leaders_left ? r->leaders - e->leaders_left : 0, e->leaders_left,
                          r->evidence.forced_moves, at_risk, took_ms / 1000, (int)(took_ms % 1000), started,
                          ended, gap, unprotected);
}

void handover_record_end(const struct handover_record *r, const struct handover_end *e)
{
        cleanup_with(freep) char *path = NULL;
        cleanup_with(buf_donep) struct buf out = {0};
        const char *dir = e->log_dirs + strspn(e->log_dirs, " ,");
        int len = (int)strcspn(dir, ","), result;

        while (len > 0 && dir[len - 1] == ' ')
                len--;
        buf_init(&out, 0);
        if (asprintf(&path, "%.*s/" FILE_NAME, len, dir) < 0) {
                path = NULL;
                return;
        }
        result = print(r, e, &out);
        if (result == 0)
                result = fs_write_atomic(path, out.data, out.len);
        if (result < 0)
                slog_warning("handover-not-recorded", "cannot write the controlled shutdown record",
                             SL_STR("path", path), SL_ERR(result));
}
