#include "stop/queue_core.h"

#include <assert.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/json_get.h"
#include "base/util.h"

#define TIME_MAX_MS INT32_MAX /* 24 days; it keeps products of a time and a count from overflowing */

bool queue_must_yield(int32_t ahead, int64_t free_ms, enum at_limit at_limit, int64_t left_ms)
{
        assert(ahead >= 0);
        if (ahead == 0)
                return false;
        /* A stop near its deadline would go ahead without the slot while another broker holds it, which is
         * worse than being unfair. A caller that withdraws has no such excuse. */
        if (stop_deadline_forces(at_limit) && left_ms > 0 && left_ms <= QUEUE_URGENT_MS)
                return false;
        return free_ms < QUEUE_FIRST_MS + (int64_t)(ahead - 1) * QUEUE_NEXT_MS;
}

bool queue_overtakes(int64_t arrived_ms, int64_t first_arrived_ms)
{
        return arrived_ms - first_arrived_ms > QUEUE_OVERTAKE_MS;
}

void queue_add_turn(struct queue_facts *f, int64_t granted_ms, int64_t back_ms)
{
        if (f->n_turns < QUEUE_SAMPLES && granted_ms > 0 && back_ms > granted_ms)
                f->turns_ms[f->n_turns++] = MIN(back_ms - granted_ms, (int64_t)TIME_MAX_MS);
}

struct queue_report queue_forecast(struct queue_facts f)
{
        struct queue_report r = {.known = true,
                                 .all_stopping = f.all_stopping,
                                 .length = f.length,
                                 .position = f.position,
                                 .nodes = f.nodes,
                                 .turn_ms = QUEUE_UNKNOWN,
                                 .wait_ms = QUEUE_UNKNOWN,
                                 .total_ms = QUEUE_UNKNOWN};
        int32_t ahead = f.position > 0 ? f.position - 1 : f.length;
        int64_t holder_ms = 0;

        assert(f.position >= 0 && f.position <= f.length);
        if (f.n_turns == 0)
                return r;
        /* A turn is estimated by the median, because one broker's long maintenance says nothing about the
         * others. */
        qsort(f.turns_ms, (size_t)f.n_turns, sizeof(*f.turns_ms), compare_int64);
        r.turn_ms = f.turns_ms[f.n_turns / 2];
        /* Stops that leave the slot free are waiting for something else, such as a broker that is down. */
        if (!f.held && f.length > 0)
                return r;
        /* A holder that is this late may have failed, and then the past predicts nothing. */
        if (f.held && f.held_ms > 2 * r.turn_ms + QUEUE_FIRST_MS)
                return r;
        if (f.held && f.held_ms < r.turn_ms)
                holder_ms = r.turn_ms - MAX(f.held_ms, INT64_C(0));
        r.wait_ms = holder_ms + ahead * r.turn_ms;
        r.total_ms = holder_ms + f.length * r.turn_ms;
        return r;
}

static json_t *time_json(int64_t ms)
{
        return ms == QUEUE_UNKNOWN ? json_null() : json_integer(ms);
}

json_t *queue_to_json(const struct queue_report *r)
{
        if (!r->known)
                return json_null();
        return json_pack("{s:o, s:i, s:i, s:b, s:o, s:o, s:o}", "position",
                         r->position > 0 ? json_integer(r->position) : json_null(), "length", r->length,
                         "nodes", r->nodes, "all_stopping", r->all_stopping, "turn_ms", time_json(r->turn_ms),
                         "wait_ms", time_json(r->wait_ms), "total_ms", time_json(r->total_ms));
}

static int32_t read_number(const json_t *o, const char *key)
{
        int64_t n = json_get_int(o, key, QUEUE_UNKNOWN);

        return n >= 0 && n <= TIME_MAX_MS ? (int32_t)n : QUEUE_UNKNOWN;
}

struct queue_report queue_from_json(const json_t *o)
{
        const struct queue_report r = {.known = true,
                                       .all_stopping = json_get_flag(o, "all_stopping"),
                                       .length = read_number(o, "length"),
                                       .position = MAX(read_number(o, "position"), 0),
                                       .nodes = read_number(o, "nodes"),
                                       .turn_ms = read_number(o, "turn_ms"),
                                       .wait_ms = read_number(o, "wait_ms"),
                                       .total_ms = read_number(o, "total_ms")};

        return r.nodes >= 0 && r.position <= r.length ? r : (struct queue_report){0};
}
