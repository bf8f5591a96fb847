#include "stop/request_core.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/json_get.h"
#include "base/text.h"
#include "stop/plan_core.h"

struct stop_request stop_request_of_drain(const char *drain_id)
{
        struct stop_request r = {.epoch = DRAIN_UNKNOWN};

        text_copy(r.drain_id, sizeof(r.drain_id), drain_id);
        return r;
}

void stop_request_describe(struct stop_request *r, const char *reason, const char *requested_by)
{
        text_copy(r->reason, sizeof(r->reason), reason ?: "");
        text_copy(r->requested_by, sizeof(r->requested_by), requested_by ?: "");
}

void stop_request_describe_command(struct stop_request *r, const char *reason, const char *command, int pid)
{
        stop_request_describe(r, reason, command);
        /* Its undo must spare a drain that the same command has begun earlier. */
        if (r->caller == BY_TURN)
                (void)snprintf(r->requested_by, sizeof(r->requested_by), "%.200s (pid %d)", command, pid);
}

/* --- a second caller --- */

static enum stop_intent merge_intent(const struct stop_request *r, const struct stop_request *next)
{
        /* The service's job can change: `systemctl start` turns a stop that waits into a restart. */
        if (stop_is_local(r) && stop_is_local(next))
                return next->terms.intent;
        /* That caller's restart may never come, and the service's stop does. */
        if (stop_is_local(r) && stop_may_withdraw(next))
                return r->terms.intent;
        return MAX(r->terms.intent, next->terms.intent);
}

static struct stop_terms merge_terms(const struct stop_request *r, const struct stop_request *next)
{
        /* Only the service knows its platform's limit. An operator who follows its stop therefore neither
         * lifts its block nor frees it of that limit. */
        struct stop_terms t = stop_is_local(next) ? next->terms : r->terms;

        /* Each operator's command ends at its own deadline, and the drain serves the more patient one. */
        if (!stop_is_local(r) && !stop_is_local(next)) {
                t.at_limit = MAX(t.at_limit, next->terms.at_limit);
                t.platform_ms = MAX(t.platform_ms, next->terms.platform_ms);
                t.progress_extends |= next->terms.progress_extends;
        }
        /* An operator's decision lasts. A policy may have been changed since the drain began. */
        t.force = r->terms.force == FORCE_BY_OPERATOR ? FORCE_BY_OPERATOR : next->terms.force;
        t.intent = merge_intent(r, next);
        t.deadline_ms = r->terms.deadline_ms;
        return t;
}

void stop_request_merge(struct stop_request *r, const struct stop_request *next)
{
        bool was_local = stop_is_local(r);

        assert(r->caller < N_STOP_CALLERS && next->caller < N_STOP_CALLERS);
        r->terms = merge_terms(r, next);
        r->caller = stop_is_local(next) ? next->caller : MAX(r->caller, next->caller);
        proof_merge(&r->proof, &next->proof);
        r->host = MAX(r->host, next->host);
        r->replace |= next->replace;
        r->cluster_stop |= next->cluster_stop;
        /* A drain that an operator has requested moves the leaders, unless it only forces a waiting stop. */
        r->before_stop &= next->before_stop || next->terms.force == FORCE_BY_OPERATOR;
        if ((next->replace || next->terms.force == FORCE_BY_OPERATOR) && next->reason[0])
                memcpy(r->reason, next->reason, sizeof(r->reason));
        /* Only the service's own job says whether the broker returns. */
        if (stop_is_local(next)) {
                r->keeps_disk = next->keeps_disk;
                r->main_pid = next->main_pid;
                memcpy(r->invocation_id, next->invocation_id, sizeof(r->invocation_id));
        } else if (!was_local) {
                r->keeps_disk &= next->keeps_disk;
        }
}

/* --- the released JSON --- */

json_t *stop_terms_to_json(const struct stop_terms *t, bool is_held)
{
        assert(t->at_limit != LIMIT_NONE);
        return json_pack("{s:b, s:b, s:b, s:b}", "elastic", t->progress_extends, "unlimited",
                         t->platform_ms == STOP_UNLIMITED, "blocks", is_held, "declines",
                         t->at_limit == LIMIT_WITHDRAWS);
}

struct stop_terms stop_terms_from_json(const json_t *parent, bool *ret_is_held)
{
        const json_t *o = json_object_get(parent, "terms");
        bool is_unlimited = json_get_flag(o, "unlimited");

        *ret_is_held = is_unlimited && json_get_flag(o, "blocks");
        return (struct stop_terms){.at_limit = json_get_flag(o, "declines") ? LIMIT_WITHDRAWS : LIMIT_STOPS,
                                   .progress_extends = json_get_flag(o, "elastic"),
                                   .platform_ms = is_unlimited ? STOP_UNLIMITED : 0};
}

json_t *stop_request_to_json(const struct stop_request *r)
{
        struct stop_terms t = r->terms;

        t.at_limit = stop_limit_of(r);
        return json_pack(
                "{s:s, s:s, s:s, s:s, s:s, s:o, s:I, s:I, s:b, s:b, s:b, s:b, s:b, s:I, s:s, s:o, s:b}",
                "drain_id", r->drain_id, "reason", r->reason, "requested_by", r->requested_by, "intent",
                stop_intent_name(t.intent), "host", host_scope_name(r->host), "terms",
                stop_terms_to_json(&t, r->terms.at_limit == LIMIT_NONE), "epoch", (json_int_t)r->epoch,
                "deadline_ms", (json_int_t)t.deadline_ms, "replace", r->replace, "force",
                t.force == FORCE_BY_OPERATOR, "cluster_shutdown", r->cluster_stop, "before_stop",
                r->before_stop, "local_stop", stop_is_local(r), "main_pid", (json_int_t)r->main_pid,
                "invocation_id", r->invocation_id, "proof", proof_to_json(&r->proof), "unattended",
                stop_is_unattended(r));
}

/* The format names no caller. Those that it cannot tell apart differ only in their terms, which it has. */
static enum stop_caller caller_from_json(const json_t *o, const struct stop_terms *t)
{
        if (json_get_flag(o, "local_stop"))
                return BY_SERVICE;
        if (t->at_limit == LIMIT_WITHDRAWS)
                return BY_TURN;
        if (json_get_flag(o, "unattended"))
                return BY_SUPERVISOR;
        return json_get_flag(o, "before_stop") ? BY_SCRIPT : BY_OPERATOR;
}

const char *stop_request_from_json(const json_t *o, struct stop_request *ret)
{
        bool is_held;
        struct stop_request r = {.terms = stop_terms_from_json(o, &is_held),
                                 .proof = proof_from_json(o),
                                 .epoch = json_get_int(o, "epoch", DRAIN_UNKNOWN),
                                 .replace = json_get_flag(o, "replace"),
                                 .cluster_stop = json_get_flag(o, "cluster_shutdown"),
                                 .before_stop = json_get_flag(o, "before_stop"),
                                 .main_pid = json_get_int(o, "main_pid", 0)};
        struct host_stop host;

        if (stop_intent_parse(json_string_value(json_object_get(o, "intent")), &r.terms.intent) < 0)
                return "bad_intent";
        if (host_stop_parse(json_string_value(json_object_get(o, "host")), NULL, NULL, &host) < 0)
                return "bad_host";
        r.caller = caller_from_json(o, &r.terms);
        r.terms.at_limit = is_held ? LIMIT_NONE : stop_caller_limit(r.caller);
        r.terms.force = json_get_flag(o, "force") ? FORCE_BY_OPERATOR : FORCE_NONE;
        r.terms.deadline_ms = MAX(json_get_int(o, "deadline_ms", 0), INT64_C(0));
        r.host = host.scope;
        text_copy(r.drain_id, sizeof(r.drain_id), json_get_text(o, "drain_id"));
        text_copy(r.invocation_id, sizeof(r.invocation_id), json_get_text(o, "invocation_id"));
        stop_request_describe(&r, json_get_text(o, "reason"), json_get_text(o, "requested_by"));
        *ret = r;
        return NULL;
}
