/* What `stepdown roll` reads: brokers' and controllers' answers, the API server's, its own state file. */
#include "base/json_get.h"
#include "cli/roll/kube_api.h"
#include "cli/roll/pod_trial_core.h"
#include "cli/roll/roll_check.h"
#include "cli/roll/roll_record.h"
#include "cli/roll/roll_watch.h"
#include "driver/check_facts_core.h"
#include "fuzz.h"

/* Only a current document without partitions at risk is safe by every policy. */
static void check_strictness(const struct check_doc *c)
{
        const struct stop_policy strict = {
                .advisory = true, .single = SINGLE_REFUSE, .one_copy_counts = true};
        const struct stop_facts facts = check_facts(c);
        const struct ruling ruling = stop_ruling(&facts, strict);

        if (ruling.decision != RULING_GO || ruling.cause != CAUSE_NONE)
                return;
        FUZZ_CHECK(c->common.freshness == DOC_CURRENT);
        for (size_t i = 0; i < c->conditions.n; i++)
                FUZZ_CHECK(c->conditions.items[i].cause == CAUSE_CLUSTER_SHUTDOWN ||
                           c->conditions.items[i].cause == CAUSE_LEADERS_RETURNING);
        FUZZ_CHECK(stop_ruling(&facts, (struct stop_policy){.ignores_holders = true}).decision == RULING_GO);
        for (int k = 0; k < N_STOP_RISKS; k++)
                FUZZ_CHECK(c->risks[k].partitions == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
        static struct roll_record record;
        static struct roll_look look;
        json_t *o = json_loadb((const char *)data, len, 0, NULL);
        struct roll_forecast forecast;
        struct document d;
        struct kube_set set;
        struct pod pod;
        int64_t life;
        char *text;

        if (o) {
                if (document_parse(DRIVER_CLUSTER, o, &d) == 0)
                        (void)!roll_read_cluster(&d.cluster, &look);
                document_done(&d);
                if (document_parse(DRIVER_CHECK, o, &d) == 0)
                        check_strictness(&d.check);
                document_done(&d);
                (void)!roll_parse_life(o, 1, &life);
                (void)!roll_forecast_parse(o, SINGLE_REFUSE, &forecast);
                (void)!kube_parse_set(o, &set);
                json_decref(pod_trial_build(o, o));
                (void)pod_trial_judge(403, json_get_text(o, "message"), o);
                if (pod_parse(o, &pod) == 0)
                        (void)(pod_is_at(&pod, "broker-1.x") || pod_is_foreign_host(&pod, pod.revision));
        }
        json_decref(o);
        if (roll_record_parse((const char *)data, len, &record) == 0) {
                text = roll_record_format(&record);
                free(text);
                roll_record_done(&record);
        }
        return 0;
}
