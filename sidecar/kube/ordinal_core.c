#include "kube/ordinal_core.h"

#include <stdckdint.h>

#include "base/text.h"

enum admission_action ordinal_begin(struct admission *a)
{
        int32_t ordinal = gate_broker(&a->review, a->policy.statefulset);

        a->verdict.allow = ordinal < 0 || ckd_add(&a->node, ordinal, a->policy.id_offset);
        if (a->verdict.allow) {
                a->outcome = ADMISSION_FOREIGN;
                return ADMISSION_ANSWER;
        }
        return a->review.dry_run || a->policy.single != SINGLE_IGNORE ? ADMISSION_CHECK : ADMISSION_LOOK;
}

static enum admission_action conclude(struct admission *a, const struct controller_result *r, bool give_up)
{
        const struct gate_heard heard = {.broker = a->node,
                                         .result = admission_is_silence(a, r) ? NULL : r,
                                         .patience_over = give_up,
                                         .single = a->policy.single};
        bool only_observes = a->policy.warn_only || a->review.dry_run;

        if (a->review.dry_run)
                gate_decide_dry(&heard, &a->verdict);
        else
                gate_decide(&heard, &a->verdict);
        reason_format(&a->why, "%s", a->verdict.message);
        if (a->verdict.allow)
                a->outcome = ADMISSION_CLEARED;
        else
                a->outcome = only_observes ? ADMISSION_WARNED : ADMISSION_WAITS;
        return ADMISSION_ANSWER;
}

enum admission_action ordinal_on_reply(struct admission *a, enum admission_action action,
                                       const struct controller_result *r, bool give_up)
{
        struct gate_verdict forbidden;

        if (admission_is_silence(a, r) || r->reply.kind != RESPONSE_OK || a->review.dry_run)
                return conclude(a, r, give_up);
        /* The check serves only single.replica.policy. The drain rules on everything else. */
        if (action == ADMISSION_CHECK)
                return gate_single_forbids(&r->doc->check, a->policy.single, &forbidden)
                               ? admission_defer(a, forbidden.message)
                               : ADMISSION_LOOK;
        if (action != ADMISSION_LOOK || gate_next(&r->reply) == GATE_ANSWER)
                return conclude(a, r, give_up);
        text_copy(a->previous, sizeof(a->previous), r->reply.drain_id);
        return gate_next(&r->reply) == GATE_RENEW ? ADMISSION_RENEW : ADMISSION_DRAIN;
}
