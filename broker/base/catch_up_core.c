#include "base/catch_up_core.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SPACING_MS 1500 /* more frequent samples would shorten the series */
#define LONGEST_MS INT64_C(8640000000)

static const char *const state_names[N_CATCH_UP_STATES] = {"measuring", "moving", "stalled", "done"};
static const struct catch_up_forecast unknown = {CATCH_UP_MEASURING, CATCH_UP_UNKNOWN, CATCH_UP_UNKNOWN,
                                                 CATCH_UP_UNKNOWN, false};

void backlog_add(struct backlog *b, int64_t records, double record_bytes)
{
        b->replicas++;
        b->unknown |= records == CATCH_UP_UNKNOWN;
        if (record_bytes > 0) {
                b->bytes += (double)records * record_bytes;
                b->record_bytes_sum += record_bytes;
                b->sized++;
        } else {
                b->unsized_records += (double)records;
        }
}

int64_t backlog_bytes(const struct backlog *b)
{
        double unsized = b->sized > 0 ? b->unsized_records * b->record_bytes_sum / b->sized : 0;

        if (b->unknown || (b->unsized_records > 0 && b->sized == 0))
                return CATCH_UP_UNKNOWN;
        /* A replica that has every record is still not in sync until its leader says so. */
        return MAX((int64_t)MIN(b->bytes + unsized, 1e18), (int64_t)(b->replicas > 0));
}

static void add_sample(struct catch_up *c, int64_t bytes, int64_t now_ms)
{
        /* After a pause the old samples may belong to another catch-up. */
        if (c->n > 0 && now_ms - c->samples[c->n - 1].ms > CATCH_UP_STALL_MS)
                *c = (struct catch_up){.reassignment = c->reassignment};
        c->peak_bytes = MAX(c->peak_bytes, bytes);
        if (c->n > 0 && now_ms - c->samples[c->n - 1].ms < SPACING_MS)
                return;
        if (c->n == CATCH_UP_SAMPLES)
                memmove(c->samples, c->samples + 1, (size_t)--c->n * sizeof(*c->samples));
        c->samples[c->n].ms = now_ms;
        c->samples[c->n++].bytes = bytes;
}

/* No sample of the last CATCH_UP_STALL_MS is below the one before them. */
static bool is_stalled(const struct catch_up *c, int64_t now_ms)
{
        int64_t least = INT64_MAX;

        for (int i = c->n - 1; i >= 0; i--) {
                if (now_ms - c->samples[i].ms >= CATCH_UP_STALL_MS)
                        return least >= c->samples[i].bytes;
                least = MIN(least, c->samples[i].bytes);
        }
        return false;
}

/* By least squares. CATCH_UP_UNKNOWN unless the line falls. */
static int64_t fit_left_ms(const struct catch_up *c, int64_t bytes, int64_t now_ms)
{
        double mean_ms = 0, mean_bytes = 0, covariance = 0, variance = 0, per_ms, fitted;

        for (int i = 0; i < c->n; i++) {
                mean_ms += (double)(c->samples[i].ms - now_ms) / c->n;
                mean_bytes += (double)(c->samples[i].bytes - bytes) / c->n;
        }
        for (int i = 0; i < c->n; i++) {
                double ms = (double)(c->samples[i].ms - now_ms) - mean_ms;

                covariance += ms * ((double)(c->samples[i].bytes - bytes) - mean_bytes);
                variance += ms * ms;
        }
        if (covariance >= 0)
                return CATCH_UP_UNKNOWN;
        per_ms = -covariance / variance;
        fitted = (double)bytes + mean_bytes + per_ms * mean_ms;
        /* The line evens out bursts. If it lies far below the backlog, the catch-up has slowed down. */
        return (int64_t)MIN(MAX(fitted, (double)bytes / 2) / per_ms, (double)LONGEST_MS);
}

void catch_up_select(struct catch_up *c, bool reassignment)
{
        if (c->reassignment != reassignment)
                *c = (struct catch_up){.reassignment = reassignment};
}

struct catch_up_forecast catch_up_note(struct catch_up *c, int64_t bytes, int64_t now_ms)
{
        struct catch_up_forecast f = unknown;

        assert(bytes >= CATCH_UP_UNKNOWN);
        f.reassignment = c->reassignment;
        if (bytes == CATCH_UP_UNKNOWN)
                return f;
        if (bytes == 0) {
                memset(c, 0, sizeof(*c));
                return (struct catch_up_forecast){.state = CATCH_UP_DONE};
        }
        add_sample(c, bytes, now_ms);
        f.bytes = bytes;
        f.peak_bytes = c->peak_bytes;
        if (now_ms - c->samples[0].ms < CATCH_UP_MEASURE_MS)
                return f;
        f.left_ms = is_stalled(c, now_ms) ? CATCH_UP_UNKNOWN : fit_left_ms(c, bytes, now_ms);
        if (f.left_ms != CATCH_UP_UNKNOWN)
                f.state = CATCH_UP_MOVING;
        else if (now_ms - c->samples[0].ms >= CATCH_UP_STALL_MS)
                f.state = CATCH_UP_STALLED;
        return f;
}

struct catch_up_forecast catch_up_aged(struct catch_up_forecast f, int64_t age_ms)
{
        if (f.state == CATCH_UP_MOVING)
                f.left_ms = MAX(f.left_ms - age_ms, INT64_C(1));
        return f;
}

void catch_up_time_text(int64_t ms, char out[32])
{
        int64_t s = MAX((ms + 500) / 1000, INT64_C(1));

        if (s < 120)
                (void)snprintf(out, 32, "%" PRId64 " s", s);
        else if (s < 7200)
                (void)snprintf(out, 32, "%" PRId64 " minutes", (s + 30) / 60);
        else
                (void)snprintf(out, 32, "%" PRId64 " hours", (s + 1800) / 3600);
}

static void bytes_text(int64_t bytes, char out[32])
{
        static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
        double value = (double)bytes;
        size_t unit = 0;

        for (; value >= 999.5 && unit + 1 < ARRAY_SIZE(units); unit++)
                value /= 1000;
        (void)snprintf(out, 32, "%.*f %s", unit > 0 && value < 9.95, value, units[unit]);
}

void catch_up_text(const struct catch_up_forecast *f, char out[CATCH_UP_TEXT_SIZE])
{
        const char *behind = f->reassignment ? "of a reassignment to copy" : "behind";
        char bytes[32] = "an unknown amount", time[32];

        if (f->bytes != CATCH_UP_UNKNOWN)
                bytes_text(f->bytes, bytes);
        catch_up_time_text(f->left_ms, time);
        if (f->state == CATCH_UP_DONE)
                (void)snprintf(out, CATCH_UP_TEXT_SIZE, "caught up");
        else if (f->state == CATCH_UP_MOVING)
                (void)snprintf(out, CATCH_UP_TEXT_SIZE, "%s %s, about %s", bytes, behind, time);
        else
                (void)snprintf(out, CATCH_UP_TEXT_SIZE, "%s %s, %s", bytes, behind,
                               f->state == CATCH_UP_STALLED ? "stalled" : "time unknown");
}

static json_t *number_json(int64_t n)
{
        return n == CATCH_UP_UNKNOWN ? json_null() : json_integer(n);
}

json_t *catch_up_to_json(const struct catch_up_forecast *f)
{
        char text[CATCH_UP_TEXT_SIZE];

        catch_up_text(f, text);
        return json_pack("{s:s, s:o, s:o, s:o, s:b, s:s}", "state", state_names[f->state], "bytes",
                         number_json(f->bytes), "peak_bytes", number_json(f->peak_bytes), "left_ms",
                         number_json(f->left_ms), "reassignment", f->reassignment, "text", text);
}

static int64_t number_of(const json_t *o, const char *key, int64_t max)
{
        const json_t *v = json_object_get(o, key);

        return json_is_integer(v) && json_integer_value(v) >= 0 && json_integer_value(v) <= max
                       ? json_integer_value(v)
                       : CATCH_UP_UNKNOWN;
}

struct catch_up_forecast catch_up_from_json(const json_t *o)
{
        const char *state = json_string_value(json_object_get(o, "state"));

        for (enum catch_up_state s = 0; state && s < N_CATCH_UP_STATES; s++) {
                const struct catch_up_forecast f = {s, number_of(o, "bytes", INT64_MAX),
                                                    number_of(o, "peak_bytes", INT64_MAX),
                                                    number_of(o, "left_ms", LONGEST_MS),
                                                    json_is_true(json_object_get(o, "reassignment"))};

                if (strcmp(state, state_names[s]) == 0 &&
                    (f.left_ms != CATCH_UP_UNKNOWN) == (s == CATCH_UP_MOVING || s == CATCH_UP_DONE))
                        return f;
        }
        return unknown;
}
