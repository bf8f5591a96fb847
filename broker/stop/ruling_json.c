#include "stop/ruling_json.h"

#include <string.h>

static const char *const decision_names[N_RULING_DECISIONS] = {
        [RULING_GO] = "go", [RULING_WAIT] = "wait", [RULING_REJECT] = "reject"};

json_t *ruling_add_json(json_t *object, struct ruling r)
{
        json_t *members = json_pack("{s:s?, s:s?, s:s?}", "ruling", decision_names[r.decision],
                                    "ruling_cause", stop_cause_name(r.cause), "gap", stop_gap_name(r.gap));

        if (json_object_update_new(object, members) == 0)
                return object;
        json_decref(object);
        return NULL;
}

static enum ruling_decision parse_decision(const char *name)
{
        for (enum ruling_decision d = RULING_GO; name && d < N_RULING_DECISIONS; d++)
                if (strcmp(name, decision_names[d]) == 0)
                        return d;
        return RULING_WAIT;
}

static bool is_stated(const json_t *member)
{
        return member && !json_is_null(member);
}

struct ruling ruling_from_json(const json_t *o)
{
        const json_t *decision = json_object_get(o, "ruling"), *cause = json_object_get(o, "ruling_cause"),
                     *gap = json_object_get(o, "gap");

        return (struct ruling){is_stated(decision) ? parse_decision(json_string_value(decision))
                                                   : RULING_NONE,
                               is_stated(cause) ? stop_cause_parse(json_string_value(cause)) : CAUSE_NONE,
                               is_stated(gap) ? stop_gap_parse(json_string_value(gap)) : GAP_NONE};
}
