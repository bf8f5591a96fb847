#include "stop/return_core.h"

#include <assert.h>

struct return_progress return_judge(const struct return_facts *facts, const struct return_policy *policy)
{
        struct return_progress p = {.settle_left_ms = policy->settle_ms, .leaders_owed = facts->leaders_owed};

        assert(facts->in_sync_ms >= 0 && facts->leaders_owed >= 0);
        /* A frozen broker stays in its ISRs for seconds, so being in sync does not prove that it serves. */
        if (!facts->responds || !facts->in_sync) {
                p.wait = facts->responds ? RETURN_CATCH_UP : RETURN_RESPONSE;
                return p;
        }
        if (facts->in_sync_ms < policy->settle_ms) {
                p.settle_left_ms -= facts->in_sync_ms;
                p.wait = RETURN_SETTLING;
                return p;
        }
        p.settle_left_ms = 0;
        /* Uneven leadership is no danger, so an election that keeps failing must not block other stops. */
        p.wait = facts->leaders_owed > 0 && facts->in_sync_ms - policy->settle_ms < policy->leaders_ms
                         ? RETURN_LEADERS
                         : RETURN_DONE;
        return p;
}

const char *return_wait_name(enum return_wait wait)
{
        static const char *const names[N_RETURN_WAITS] = {[RETURN_RESPONSE] = "response",
                                                          [RETURN_CATCH_UP] = "catch_up",
                                                          [RETURN_SETTLING] = "settling",
                                                          [RETURN_LEADERS] = "leaders"};

        return names[wait];
}

json_t *return_add_json(json_t *holder, const struct return_progress *p)
{
        /* Without memory the members are missing, which readers take as unknown. */
        if (p->wait != RETURN_DONE)
                (void)json_object_update_new(holder, json_pack("{s:s, s:I, s:i}", "waits_for",
                                                               return_wait_name(p->wait), "settle_left_ms",
                                                               (json_int_t)p->settle_left_ms, "leaders_owed",
                                                               p->leaders_owed));
        return holder;
}
