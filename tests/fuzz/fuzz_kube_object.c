/* Any bytes as the stand-alone gate's name rules, as a drain ID, and as every response of the API server. */
#include "fuzz.h"

#include <string.h>

#include "kube/admission_core.h"
#include "kube/fate_core.h"
#include "kube/gate_doctor_core.h"
#include "kube/taint_core.h"

static struct doc_member members[] = {
        {.id = 0, .host = "k-0.kafka.prod.svc", .roles = "broker", .replicas = 1},
        {.id = 1, .host = "10.0.0.1", .roles = "controller"}};
static const struct cluster_doc cluster = {.common.freshness = DOC_CURRENT, .brokers = {members, 2}};

static void admit(const json_t *o, const struct id_rules *rules)
{
        struct admission a = {.review = {.uid = "r", .pod = "k-0", .eviction = true},
                              .policy = {.namespace = "", .probe_pod = "", .rules = *rules}};
        struct gate_verdict v;
        json_t *answer;
        enum admission_action next = admission_on_pods(&a, o);

        if (next == ADMISSION_READ_GATE)
                next = admission_on_gate(&a, o);
        if (next != ADMISSION_ANSWER && admission_on_peers(&a, o) != ADMISSION_ANSWER &&
            admission_on_owner(&a, o, false) != ADMISSION_ANSWER &&
            admission_on_budgets(&a, o) != ADMISSION_ANSWER &&
            admission_on_cluster(&a, &cluster) != ADMISSION_ANSWER)
                FUZZ_CHECK(a.node == 0 || a.node == 1);
        admission_verdict(&a, &v);
        answer = gate_answer(&a.review, &v);
        FUZZ_CHECK(answer && (v.allow || v.message[0]));
        json_decref(answer);
        admission_done(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static struct findings findings;
        cleanup_with(freep) char *text = strndup(size ? (const char *)data : "", size);
        json_auto_t *o = json_loads(text, 0, NULL), *rows = json_array();
        const struct id_rules rules = {"id", id_names_are_valid(text) ? text : "k=0"};
        struct mapping m;
        struct pod_ref ref;

        (void)pods_replace(o, &(struct pod_ref){.uid = "u"});
        if (pod_of_drain(text, &ref))
                FUZZ_CHECK(kube_is_name(ref.name) && !strchr(ref.name, '/'));
        pod_map(
                &(struct pod){
                        .name = "k-0", .namespace = "prod", .hostname = "", .subdomain = "", .address = ""},
                &rules, &cluster, &m);
        FUZZ_CHECK(m.node == 0 || m.result == MAPPING_CONFLICT);
        admit(o, &rules);
        (void)fate_judge(&(struct fate_facts){.set = {200, o}, .pod = {200, o}, .cluster = &cluster});
        FUZZ_CHECK(!taint_find(o, ", "));
        (void)taint_find(o, taint_keys_are_valid(text) ? text : "a,b");
        findings.n = 0;
        gate_doctor_judge_probe(500, text, &findings);
        if (gate_doctor_add_pods(rows, o, &rules, &cluster) == 0)
                gate_doctor_judge_pods(rows, "app=k", &cluster, &findings);
        return 0;
}
