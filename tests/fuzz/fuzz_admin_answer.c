/* Any bytes as what a broker's admin listener answers to the sidecar. What is believed is within the bounds
 * that the drain counts with, and every text ends within its array. */
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "driver/documents.h"
#include "driver/forecast_core.h"
#include "host/unit_core.h"

static void check_drain(int status, const json_t *json)
{
        static struct drain_report report;
        const struct drain_reply *a = &report.reply;
        const struct drain_details *d = &report.details;
        int32_t broker = (int32_t)json_integer_value(json_object_get(json, "broker"));

        document_parse_drain(status, json, broker, &report);
        drain_report_complete(&report);
        FUZZ_CHECK(a->state < N_CONTROLLER_DRAIN_STATES && d->n_blocked <= BLOCKED_MAX);
        FUZZ_CHECK(a->remaining >= (a->kind == RESPONSE_OK ? 0 : DRAIN_UNKNOWN));
        FUZZ_CHECK(a->moved >= 0 && a->rf1_led >= 0 && a->blocked_total >= 0);
        FUZZ_CHECK(memchr(a->drain_id, 0, sizeof(a->drain_id)));
        for (size_t i = 0; i < d->n_blocked; i++)
                FUZZ_CHECK(memchr(d->blocked[i].topic, 0, sizeof(d->blocked[i].topic)) &&
                           d->blocked[i].partition >= 0);
}

static void check_others(const json_t *json)
{
        struct document d;
        const struct refusal_doc r = document_parse_refusal(DRIVER_DENIED, json);

        for (enum driver_op op = 0; op < N_DRIVER_OPS; op++) {
                if (document_parse(op, json, &d) == 0 && op == DRIVER_OWN_STATUS)
                        FUZZ_CHECK(d.own.broker >= 0 &&
                                   d.own.leaders >= (d.own.no_epochs ? DRAIN_UNKNOWN : 0) &&
                                   memchr(d.own.state, 0, sizeof(d.own.state)));
                document_done(&d);
        }
        FUZZ_CHECK(memchr(r.code, 0, sizeof(r.code)) && memchr(r.message, 0, sizeof(r.message)));
}

static void check_affected(const json_t *json)
{
        static struct affected_topics t;
        cleanup_with(json_decrefp) json_t *o = NULL;

        affected_topics_from_json(json, &t);
        o = affected_topics_to_json(&t);
        FUZZ_CHECK(t.known ? json_is_object(o) && t.omitted >= 0 : json_is_null(o));
}

static void check_forecast(const char *text, size_t size)
{
        cleanup_with(json_decrefp) json_t *o = json_loadb(text, size, 0, NULL);
        struct forecast f = forecast_from_json(o);
        char line[FORECAST_TEXT_SIZE], bar[24];

        forecast_text(&f, line);
        forecast_bar(&f, bar);
        FUZZ_CHECK((line[0] != '\0') == (f.phase != FORECAST_NONE) && (!bar[0] || strlen(bar) == 23));
        FUZZ_CHECK(forecast_left_ms(&f) >= CATCH_UP_UNKNOWN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        json_auto_t *json = document_load((const char *)data, size);
        char *text = malloc(size + 1);
        int64_t ms;

        if (!text)
                return 0;
        if (size > 0)
                memcpy(text, data, size);
        text[size] = '\0';
        check_drain(DRIVER_OK, json);
        check_drain(DRIVER_WAIT, json);
        check_others(json);
        check_affected(json);
        check_forecast(text, size);
        if (unit_parse_span(text, &ms) == 0)
                FUZZ_CHECK(ms > 0);
        free(text);
        return 0;
}
