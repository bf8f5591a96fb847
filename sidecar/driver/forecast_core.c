#include "driver/forecast_core.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BAR_CELLS 20

static const char *const phase_names[N_FORECAST_PHASES] = {
        [FORECAST_STOPPING] = "stopping", [FORECAST_DOWN] = "down",
        [FORECAST_SILENT] = "silent",     [FORECAST_CATCHING_UP] = "catching_up",
        [FORECAST_SETTLING] = "settling", [FORECAST_LEADERS] = "leaders"};

static bool is_online(const struct cluster_doc *c, int32_t id)
{
        for (size_t i = 0; i < c->brokers.n; i++)
                if (c->brokers.items[i].id == id)
                        return true;
        return false;
}

static enum forecast_phase phase_of(const struct doc_drain *holder)
{
        static const enum forecast_phase phases[N_RETURN_WAITS] = {[RETURN_DONE] = FORECAST_CATCHING_UP,
                                                                   [RETURN_RESPONSE] = FORECAST_SILENT,
                                                                   [RETURN_CATCH_UP] = FORECAST_CATCHING_UP,
                                                                   [RETURN_SETTLING] = FORECAST_SETTLING,
                                                                   [RETURN_LEADERS] = FORECAST_LEADERS};

        if (strcmp(holder->state, "returning") == 0)
                return phases[holder->back.wait];
        return strcmp(holder->state, "down") == 0 ? FORECAST_DOWN : FORECAST_STOPPING;
}

struct forecast forecast_of_broker(const struct cluster_doc *c, int32_t id)
{
        struct forecast f = {.phase = is_online(c, id) ? FORECAST_CATCHING_UP : FORECAST_DOWN,
                             .broker = id,
                             .catch_up = catch_up_from_json(NULL)};

        for (size_t i = 0; i < c->common.holders.n; i++) {
                const struct doc_drain *h = &c->common.holders.items[i];

                if (h->broker != id)
                        continue;
                f.phase = phase_of(h);
                f.settle_left_ms = MAX(h->back.settle_left_ms, INT64_C(0));
                f.leaders_owed = MAX(h->back.leaders_owed, 0);
        }
        for (size_t i = 0; f.phase == FORECAST_STOPPING && i < c->brokers.n; i++)
                if (c->brokers.items[i].id == id)
                        f.leaders = c->brokers.items[i].leaders;
        return f;
}

struct forecast forecast_of_holder(const struct cluster_doc *c, int32_t waiter)
{
        for (size_t i = 0; i < c->common.holders.n; i++)
                if (c->common.holders.items[i].broker != waiter)
                        return forecast_of_broker(c, c->common.holders.items[i].broker);
        return (struct forecast){.phase = FORECAST_NONE};
}

static bool lacks(const struct doc_partition *p, int32_t id)
{
        return p->wait != STOP_WAIT_NEVER && ids_contain(p->replicas.items, (int64_t)p->replicas.n, id) &&
               !ids_contain(p->isr.items, (int64_t)p->isr.n, id);
}

static int32_t count_lacking(const struct doc_risk *risk, int32_t id)
{
        int32_t n = 0;

        for (size_t i = 0; i < risk->listed.n; i++)
                n += lacks(&risk->listed.items[i], id);
        return n;
}

struct forecast forecast_of_risks(const struct cluster_doc *c, const struct check_doc *check)
{
        const struct doc_risk *risk = &check->risks[STOP_UNAVAILABLE];
        int32_t worst = -1, most = 0;

        if (risk->partitions == risk->by_wait[STOP_WAIT_NEVER])
                risk = &check->risks[STOP_BELOW_MIN_ISR];
        for (const struct doc_partition *p = risk->listed.items; p && p < risk->listed.items + risk->listed.n;
             p++)
                for (size_t i = 0; i < p->replicas.n; i++) {
                        int32_t id = p->replicas.items[i];

                        if (id == check->broker || !lacks(p, id))
                                continue;
                        /* A live replica that is catching up ends this partition's wait first. */
                        if (!is_online(c, id) && p->wait != STOP_WAIT_CATCH_UP)
                                return forecast_of_broker(c, id);
                        if (is_online(c, id) && count_lacking(risk, id) > most) {
                                most = count_lacking(risk, id);
                                worst = id;
                        }
                }
        return most > 0 ? forecast_of_broker(c, worst) : (struct forecast){.phase = FORECAST_NONE};
}

void forecast_add_progress(const struct forecast *f, struct progress *p)
{
        if (f->phase != FORECAST_NONE && f->broker < INT32_MAX) {
                p->awaited = f->broker + 1;
                p->left[PROGRESS_LEADERS] = f->leaders;
                p->left[PROGRESS_BACKLOG] = f->catch_up.bytes;
                p->left[PROGRESS_SETTLING] = f->settle_left_ms;
        }
}

int64_t forecast_left_ms(const struct forecast *f)
{
        if (f->phase == FORECAST_SETTLING)
                return f->settle_left_ms;
        return f->phase == FORECAST_CATCHING_UP && f->catch_up.left_ms != CATCH_UP_UNKNOWN
                       ? f->catch_up.left_ms + f->settle_left_ms
                       : CATCH_UP_UNKNOWN;
}

void forecast_detail(const struct forecast *f, char out[FORECAST_TEXT_SIZE])
{
        static const char *const texts[N_FORECAST_PHASES] = {
                [FORECAST_NONE] = "",
                [FORECAST_STOPPING] = "not restarted yet, time unknown",
                [FORECAST_DOWN] = "down, time unknown",
                [FORECAST_SILENT] = "not responding, time unknown"};
        char backlog[CATCH_UP_TEXT_SIZE], settle[32];

        catch_up_time_text(f->settle_left_ms, settle);
        if (f->phase == FORECAST_CATCHING_UP)
                catch_up_text(&f->catch_up, backlog);
        if (f->phase == FORECAST_CATCHING_UP && f->settle_left_ms > 0)
                (void)snprintf(out, FORECAST_TEXT_SIZE, "%s, then %s to settle", backlog, settle);
        else if (f->phase == FORECAST_SETTLING)
                (void)snprintf(out, FORECAST_TEXT_SIZE, "in sync, settling for another %s", settle);
        else if (f->phase == FORECAST_LEADERS)
                (void)snprintf(out, FORECAST_TEXT_SIZE, "in sync, %" PRId32 " leader%s to return",
                               f->leaders_owed, f->leaders_owed == 1 ? "" : "s");
        else
                (void)snprintf(out, FORECAST_TEXT_SIZE, "%s", texts[f->phase] ?: backlog);
}

void forecast_text(const struct forecast *f, char out[FORECAST_TEXT_SIZE])
{
        char detail[FORECAST_TEXT_SIZE];

        out[0] = '\0';
        forecast_detail(f, detail);
        if (f->phase != FORECAST_NONE)
                (void)snprintf(out, FORECAST_TEXT_SIZE, "waiting for broker %" PRId32 ": %.200s", f->broker,
                               detail);
}

struct queue_report forecast_temper_queue(const struct forecast *f, struct queue_report q)
{
        /* Past restarts say nothing of a broker that is down or silent, or that has its own forecast. */
        if (f->phase >= FORECAST_DOWN && f->phase <= FORECAST_SETTLING)
                q.wait_ms = q.total_ms = QUEUE_UNKNOWN;
        return q;
}

void forecast_queue_text(const struct queue_report *q, char out[FORECAST_TEXT_SIZE])
{
        char place[64], wait[32], total[32];

        if (q->position > 0)
                (void)snprintf(place, sizeof(place), "position %" PRId32 " of %" PRId32, q->position,
                               q->length);
        else
                (void)snprintf(place, sizeof(place), "%" PRId32 " stop%s", q->length,
                               q->length == 1 ? "" : "s");
        catch_up_time_text(MAX(q->wait_ms, INT64_C(0)), wait);
        catch_up_time_text(MAX(q->total_ms, INT64_C(0)), total);
        if (q->length == 0)
                out[0] = '\0';
        else if (q->total_ms == QUEUE_UNKNOWN)
                (void)snprintf(out, FORECAST_TEXT_SIZE, "%s in the queue", place);
        else if (q->position == 0)
                (void)snprintf(out, FORECAST_TEXT_SIZE, "%s in the queue, about %s for the whole queue",
                               place, total);
        else
                (void)snprintf(out, FORECAST_TEXT_SIZE,
                               "%s in the queue, about %s until its turn and %s for the whole queue", place,
                               wait, total);
}

void forecast_bar(const struct forecast *f, char out[24])
{
        const struct catch_up_forecast *c = &f->catch_up;
        int done;

        out[0] = '\0';
        if (f->phase != FORECAST_CATCHING_UP || c->bytes <= 0 || c->peak_bytes < c->bytes)
                return;
        done = (int)((double)(c->peak_bytes - c->bytes) / (double)c->peak_bytes * BAR_CELLS);
        (void)snprintf(out, 24, "[--------------------] ");
        memset(out + 1, '#', (size_t)done);
}

json_t *forecast_to_json(const struct forecast *f)
{
        int64_t left_ms = forecast_left_ms(f);

        if (f->phase == FORECAST_NONE)
                return json_null();
        return json_pack("{s:i, s:s, s:o, s:I, s:i, s:o}", "broker", f->broker, "phase",
                         phase_names[f->phase], "left_ms",
                         left_ms == CATCH_UP_UNKNOWN ? json_null() : json_integer(left_ms), "settle_left_ms",
                         (json_int_t)f->settle_left_ms, "leaders_owed", f->leaders_owed, "catch_up",
                         f->phase == FORECAST_CATCHING_UP ? catch_up_to_json(&f->catch_up) : json_null());
}

struct forecast forecast_from_json(const json_t *o)
{
        struct forecast f = {.catch_up = catch_up_from_json(json_object_get(o, "catch_up"))};
        const char *phase;
        json_int_t settle_ms;

        if (json_unpack((json_t *)o, "{s:i, s:s, s:I, s:i}", "broker", &f.broker, "phase", &phase,
                        "settle_left_ms", &settle_ms, "leaders_owed", &f.leaders_owed) < 0 ||
            settle_ms < 0 || settle_ms > INT32_MAX)
                return (struct forecast){.phase = FORECAST_NONE};
        f.settle_left_ms = settle_ms;
        for (enum forecast_phase p = FORECAST_NONE + 1; p < N_FORECAST_PHASES; p++)
                if (strcmp(phase, phase_names[p]) == 0)
                        f.phase = p;
        return f;
}
