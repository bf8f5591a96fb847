/* A cluster, a pod and an admission for the tests of the stand-alone gate's decisions. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "kube/admission_core.h"

#define assert_contains(text, part) assert_string_equal(strstr((text), (part)) ? (part) : (text), (part))
#define READY                       "'conditions':[{'type':'Ready','status':'True'}],"
#define RUNNING                     "'containerStatuses':[{'state':{'waiting':{}}},{'state':{'running':{}}}]"

static json_t *documents; /* all that a test has parsed */
static struct admission a;
static struct doc_member members[3];
static struct doc_drain holder;
static struct cluster_doc cluster;

/* JSON with single quotes. */
static printf_like(1, 2) json_t *parse(const char *format, ...)
{
        char text[2048];
        va_list args;
        json_t *o;

        va_start(args, format);
        (void)vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        for (char *c = strchr(text, '\''); c; c = strchr(c, '\''))
                *c = '"';
        o = json_loads(text, 0, NULL);
        assert_int_equal(json_array_append_new(documents, o), 0);
        return o;
}

static json_t *pod_list(const char *name, const char *metadata, const char *status)
{
        return parse("{'items':[{'metadata':{%s'name':'%s','namespace':'prod','uid':'u1'},"
                     "'spec':{'subdomain':'kafka','nodeName':'n'},'status':{'podIP':'10.0.0.1',%s}}]}",
                     metadata, name, status);
}

static void given(const char *pod, bool deletion)
{
        admission_done(&a);
        a = (struct admission){
                .review = {.namespace = "prod", .user = "admin", .eviction = !deletion, .deletion = deletion},
                .policy = {.namespace = "prod",
                           .probe_pod = "probe",
                           .rules = {"id", "broker=100, controller=0"}}};
        (void)snprintf(a.review.pod, sizeof(a.review.pod), "%s", pod);
}

static int set_up(void **state)
{
        static int32_t down = 2;

        (void)state;
        documents = json_array();
        members[0] =
                (struct doc_member){.id = 0, .host = "k-controller-0.kafka.prod.svc", .roles = "controller"};
        members[1] = (struct doc_member){
                .id = 100, .host = "k-broker-0.kafka.prod.svc", .roles = "broker", .replicas = 9};
        members[2] =
                (struct doc_member){.id = 101, .host = "lb.example.com", .roles = "broker", .replicas = 8};
        cluster = (struct cluster_doc){.common = {.freshness = DOC_CURRENT, .holders = {&holder, 0}},
                                       .brokers = {members, 3},
                                       .down = {&down, 1}};
        given("k-broker-0", false);
        return 0;
}

static int tear_down(void **state)
{
        (void)state;
        admission_done(&a);
        json_decref(documents);
        return 0;
}

static enum admission_action read_pod(const char *metadata, const char *status)
{
        const json_t *list = pod_list(a.review.pod, metadata, status);
        enum admission_action next;

        assert_int_equal(admission_begin(&a), ADMISSION_READ_POD);
        next = admission_on_pods(&a, list);
        return next == ADMISSION_READ_PEERS ? admission_on_peers(&a, list) : next;
}

static enum admission_action read_cluster(const char *pod, const char *status)
{
        given(pod, true);
        assert_int_equal(read_pod("", status), ADMISSION_READ_CLUSTER);
        return admission_on_cluster(&a, &cluster);
}

static void assert_answer(enum admission_action action, enum admission_outcome outcome, const char *why)
{
        struct gate_verdict v;

        assert_int_equal(action, ADMISSION_ANSWER);
        assert_contains(a.why.text, why);
        assert_int_equal(a.outcome, outcome);
        admission_verdict(&a, &v);
        assert_int_equal(v.allow, outcome != ADMISSION_WAITS);
        assert_int_equal(v.code, 429);
        if (a.gap != GAP_NONE)
                assert_contains(v.message, GATE_UNPROTECTED);
        if (outcome >= ADMISSION_WAITS)
                assert_contains(v.message, why);
        if (outcome == ADMISSION_WAITS)
                assert_contains(v.message, "run kubectl -n prod ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
