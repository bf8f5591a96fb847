#include "cli/roll/roll_check.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "cli/common/admin_ask.h"

struct tally {
        int64_t waits; /* partitions that would be worse off, and would not if one waited */
        int64_t never;
        const json_t *example;
};

/* The controller counts them all and lists a hundred; what is beyond the list counts by its totals. */
static void count(const json_t *risk, struct tally *t)
{
        const json_t *list = json_object_get(risk, "list"), *p;
        int64_t total = admin_int(risk, "partitions"), already = admin_int(risk, "already");
        int64_t never = admin_int(json_object_get(risk, "goes_away"), "never"), waits = 0;
        size_t i;

        json_array_foreach(list, i, p)
        {
                if (admin_flag(p, "already") || strcmp(admin_text(p, "goes_away"), "never") == 0)
                        continue;
                waits++;
                t->example = t->example ? t->example : p;
        }
        if (total > (int64_t)json_array_size(list))
                waits = MAX(waits, total - already - never);
        t->waits += waits;
        t->never += never;
}

static void say_unsafe(const struct tally *t, char *out, size_t size)
{
        (void)snprintf(out, size,
                       "%" PRId64
                       " partition%s would be offline or below min.insync.replicas, e.g. [%.100s,%" PRId64
                       "]",
                       t->waits, t->waits == 1 ? "" : "s", admin_text(t->example, "topic"),
                       admin_int(t->example, "partition"));
}

/* A risk that concerns no partition and that waiting can remove; NULL if there is none. */
static const json_t *find_condition(const json_t *body)
{
        const json_t *conditions = json_object_get(body, "conditions");

        for (size_t i = 0; i < json_array_size(conditions); i++)
                if (strcmp(admin_text(json_array_get(conditions, i), "goes_away"), "never") != 0)
                        return json_array_get(conditions, i);
        return NULL;
}

int roll_forecast_parse(const json_t *body, bool refuse_single, struct roll_forecast *ret)
{
        const json_t *risks = json_object_get(body, "risks"), *budget = json_object_get(body, "budget");
        const json_t *estimate = json_object_get(body, "estimate");
        struct tally t = {0};
        int64_t offline;

        if (!json_is_object(risks) || !json_is_object(estimate) ||
            !json_is_integer(json_object_get(body, "leaders")))
                return -EBADMSG;
        count(json_object_get(risks, "unavailable"), &t);
        offline = t.never + admin_int(json_object_get(risks, "single_replica"), "partitions");
        count(json_object_get(risks, "below_min_isr"), &t);
        *ret = (struct roll_forecast){
                .leaders = (int32_t)admin_int(body, "leaders"),
                .replicas = (int32_t)admin_int(body, "replicas"),
                .single = (int32_t)offline,
                .never = (int32_t)t.never,
                .drain_ms = admin_int(estimate, "ms"),
        };
        if (json_is_false(json_object_get(body, "zookeeper_available"))) {
                ret->result = ROLL_NOT_YET;
                (void)snprintf(ret->why, sizeof(ret->why), "the controller cannot reach ZooKeeper");
        } else if (refuse_single && ret->single > 0) {
                ret->result = ROLL_HARM;
                (void)snprintf(ret->why, sizeof(ret->why),
                               "%" PRId32 " partitions have their only replica on this broker", ret->single);
        } else if (strcmp(admin_text(budget, "why"), "too_short") == 0) {
                ret->result = ROLL_HARM;
                (void)snprintf(ret->why, sizeof(ret->why),
                               "its drain would take about %" PRId64 " s, longer than --deadline allows",
                               (ret->drain_ms + 999) / 1000);
        } else if (find_condition(body)) {
                ret->result = ROLL_NOT_YET;
                text_copy(ret->why, sizeof(ret->why), admin_text(find_condition(body), "message"));
        } else if (t.waits > 0) {
                ret->result = ROLL_NOT_YET;
                say_unsafe(&t, ret->why, sizeof(ret->why));
        }
        return 0;
}
