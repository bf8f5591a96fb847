#include "drain/terms_core.h"

#include "base/json_get.h"

struct drain_terms drain_terms_of(const struct sidecar_config *c, struct drain_caller caller)
{
        struct drain_terms terms = {.elastic = !caller.has_deadline && !c->deadline_is_set};

        /* Waiting past it would end with SIGKILL. */
        if (caller.has_hard_limit)
                return terms;
        /* A script that states a deadline expects an exit status by then, and can refrain from the stop. */
        if (caller.has_deadline && !caller.is_exec_stop)
                return terms;
        terms.blocks = c->deadline_policy == DRAIN_BLOCK && caller.before_stop;
        /* The user may know of a limit that is not visible here. */
        terms.unlimited = terms.blocks || !c->stop_timeout_is_set;
        return terms;
}

json_t *drain_terms_to_json(struct drain_terms t)
{
        return json_pack("{s:b, s:b, s:b}", "elastic", t.elastic, "unlimited", t.unlimited, "blocks",
                         t.blocks);
}

struct drain_terms drain_terms_from_json(const json_t *parent)
{
        const json_t *o = json_object_get(parent, "terms");
        bool unlimited = json_get_flag(o, "unlimited");

        return (struct drain_terms){.elastic = json_get_flag(o, "elastic"),
                                    .unlimited = unlimited,
                                    .blocks = unlimited && json_get_flag(o, "blocks")};
}
