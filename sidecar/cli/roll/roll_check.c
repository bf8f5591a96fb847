#include "cli/roll/roll_check.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "driver/check_verdict_core.h"

static void explain(const struct check_doc *c, const struct check_verdict *v, struct roll_forecast *f)
{
        char example[160] = "";

        if (v->example)
                (void)snprintf(example, sizeof(example), ", e.g. [%.100s,%" PRId32 "]", v->example->topic,
                               v->example->partition);
        if (v->cause == CHECK_STALE)
                text_copy(f->why, sizeof(f->why),
                          c->common.freshness == DOC_NO_ZOOKEEPER ? "the controller cannot reach ZooKeeper"
                                                                  : "the cluster has no active controller");
        else if (v->cause == CHECK_SINGLE_REPLICA)
                (void)snprintf(f->why, sizeof(f->why),
                               "%" PRId32 " partitions have their only replica on this broker", f->single);
        else if (v->cause == CHECK_BUDGET)
                (void)snprintf(f->why, sizeof(f->why),
                               "its drain would take about %" PRId64 " s, longer than --deadline allows",
                               (f->drain_ms + 999) / 1000);
        else if (v->cause == CHECK_CONDITION)
                text_copy(f->why, sizeof(f->why), v->condition->message);
        else if (v->cause == CHECK_PARTITIONS)
                (void)snprintf(f->why, sizeof(f->why),
                               "%" PRId64 " partition%s would be offline or below min.insync.replicas%s",
                               v->avoidable, v->avoidable == 1 ? "" : "s", example);
}

int roll_forecast_parse(const json_t *body, bool refuse_single, struct roll_forecast *ret)
{
        static const enum roll_result results[] = {
                [CHECK_SAFE] = ROLL_OK, [CHECK_WAIT] = ROLL_NOT_YET, [CHECK_HARM] = ROLL_HARM};
        cleanup_with(document_done) struct document d = {0};
        const struct check_doc *c = &d.check;
        struct check_verdict v;

        if (document_parse(DRIVER_CHECK, body, &d) < 0 || c->leaders == DOC_UNKNOWN ||
            c->replicas == DOC_UNKNOWN || c->estimate.ms == DOC_UNKNOWN)
                return -EBADMSG;
        v = check_judge(c, (struct check_policy){.single_replica_counts = refuse_single, .rolling = true});
        *ret = (struct roll_forecast){
                .result = results[v.level],
                .leaders = c->leaders,
                .replicas = c->replicas,
                .single = (int32_t)v.single,
                .never = (int32_t)v.never,
                .drain_ms = c->estimate.ms,
        };
        explain(c, &v, ret);
        return 0;
}
