#include "cli/roll/roll_check.h"

#include <errno.h>

#include "base/text.h"
#include "driver/check_facts_core.h"

int roll_forecast_parse(const json_t *body, enum single_replica_policy single, struct roll_forecast *ret)
{
        static const enum roll_result results[] = {
                [RULING_GO] = ROLL_OK, [RULING_WAIT] = ROLL_NOT_YET, [RULING_REJECT] = ROLL_HARM};
        cleanup_with(document_done) struct document d = {0};
        const struct check_doc *c = &d.check;
        struct stop_facts facts;
        struct ruling ruling;
        struct reason why;
        int64_t offline;

        if (document_parse(DRIVER_CHECK, body, &d) < 0 || c->leaders == DOC_UNKNOWN ||
            c->replicas == DOC_UNKNOWN || c->estimate.ms == DOC_UNKNOWN)
                return -EBADMSG;
        facts = check_facts(c);
        /* The roll's drain waits for the slot. */
        ruling = stop_ruling(&facts, (struct stop_policy){.single = single, .ignores_holders = true});
        offline = c->risks[STOP_UNAVAILABLE].by_wait[STOP_WAIT_NEVER];
        *ret = (struct roll_forecast){
                .result = results[ruling.decision],
                .leaders = c->leaders,
                .replicas = c->replicas,
                .single = (int32_t)(offline + c->risks[STOP_SINGLE_REPLICA].partitions),
                .never = (int32_t)(offline + c->risks[STOP_BELOW_MIN_ISR].by_wait[STOP_WAIT_NEVER]),
                .drain_ms = c->estimate.ms,
        };
        /* Any stop may go ahead then, but without the drain that a roll requires. */
        if (ruling.cause == CAUSE_CLUSTER_SHUTDOWN)
                ret->result = ROLL_NOT_YET;
        check_explain(c, ret->result == ROLL_OK ? CAUSE_NONE : ruling.cause, &why);
        text_copy(ret->why, sizeof(ret->why), why.text);
        return 0;
}
