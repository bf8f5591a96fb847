#include "core/request_core.h"

#include <string.h>

#include "base/json_get.h"
#include "base/text.h"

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

static struct drain_terms merge_terms(const struct stop_request *r, const struct stop_request *next)
{
        /* Only the service knows its platform's limit. An operator who follows its stop therefore neither
         * lifts its block nor frees it of that limit. */
        if (next->local_stop)
                return next->terms;
        if (r->local_stop)
                return r->terms;
        /* Each operator's command ends at its own deadline, and the drain serves the more patient one. */
        return (struct drain_terms){.elastic = r->terms.elastic || next->terms.elastic,
                                    .unlimited = r->terms.unlimited || next->terms.unlimited,
                                    .blocks = r->terms.blocks || next->terms.blocks,
                                    .declines = r->terms.declines && next->terms.declines};
}

void stop_request_merge(struct stop_request *r, const struct stop_request *next)
{
        r->terms = merge_terms(r, next);
        proof_merge(&r->proof, &next->proof);
        /* The service's job can change: `systemctl start` turns a stop that waits into a restart. */
        if (r->local_stop && next->local_stop)
                r->intent = next->intent;
        else if (!r->local_stop || !next->terms.declines)
                r->intent = MAX(r->intent, next->intent);
        /* Only the service's own job says whether the broker returns. */
        if (next->local_stop)
                r->keeps_disk = next->keeps_disk;
        else if (!r->local_stop)
                r->keeps_disk &= next->keeps_disk;
        r->host = MAX(r->host, next->host);
        r->deadline_ms = next->deadline_ms;
        r->replace |= next->replace;
        r->unattended |= next->unattended;
        r->force |= next->force;
        r->cluster_stop |= next->cluster_stop;
        /* A drain that an operator has requested moves the leaders, unless it only forces a waiting stop. */
        r->before_stop &= next->before_stop || next->force;
        if (next->replace && next->reason[0])
                memcpy(r->reason, next->reason, sizeof(r->reason));
        if (next->local_stop) {
                r->local_stop = true;
                r->main_pid = next->main_pid;
                memcpy(r->invocation_id, next->invocation_id, sizeof(r->invocation_id));
        }
}

json_t *stop_request_to_json(const struct stop_request *r)
{
        return json_pack(
                "{s:s, s:s, s:s, s:s, s:s, s:o, s:I, s:I, s:b, s:b, s:b, s:b, s:b, s:I, s:s, s:o, s:b}",
                "drain_id", r->drain_id, "reason", r->reason, "requested_by", r->requested_by, "intent",
                stop_intent_name(r->intent), "host", host_scope_name(r->host), "terms",
                drain_terms_to_json(r->terms), "epoch", (json_int_t)r->epoch, "deadline_ms",
                (json_int_t)r->deadline_ms, "replace", r->replace, "force", r->force, "cluster_shutdown",
                r->cluster_stop, "before_stop", r->before_stop, "local_stop", r->local_stop, "main_pid",
                (json_int_t)r->main_pid, "invocation_id", r->invocation_id, "proof", proof_to_json(&r->proof),
                "unattended", r->unattended);
}

const char *stop_request_from_json(const json_t *o, struct stop_request *ret)
{
        struct stop_request r = {.terms = drain_terms_from_json(o),
                                 .proof = proof_from_json(o),
                                 .epoch = json_get_int(o, "epoch", DRAIN_UNKNOWN),
                                 .deadline_ms = MAX(json_get_int(o, "deadline_ms", 0), INT64_C(0)),
                                 .replace = json_get_flag(o, "replace"),
                                 .force = json_get_flag(o, "force"),
                                 .cluster_stop = json_get_flag(o, "cluster_shutdown"),
                                 .before_stop = json_get_flag(o, "before_stop"),
                                 .local_stop = json_get_flag(o, "local_stop"),
                                 .unattended = json_get_flag(o, "unattended"),
                                 .main_pid = json_get_int(o, "main_pid", 0)};
        struct host_stop host;

        if (stop_intent_parse(json_string_value(json_object_get(o, "intent")), &r.intent) < 0)
                return "bad_intent";
        if (host_stop_parse(json_string_value(json_object_get(o, "host")), NULL, NULL, &host) < 0)
                return "bad_host";
        r.host = host.scope;
        text_copy(r.drain_id, sizeof(r.drain_id), json_get_text(o, "drain_id"));
        text_copy(r.invocation_id, sizeof(r.invocation_id), json_get_text(o, "invocation_id"));
        stop_request_describe(&r, json_get_text(o, "reason"), json_get_text(o, "requested_by"));
        *ret = r;
        return NULL;
}

json_t *drain_terms_to_json(struct drain_terms t)
{
        return json_pack("{s:b, s:b, s:b, s:b}", "elastic", t.elastic, "unlimited", t.unlimited, "blocks",
                         t.blocks, "declines", t.declines);
}

struct drain_terms drain_terms_from_json(const json_t *parent)
{
        const json_t *o = json_object_get(parent, "terms");
        bool unlimited = json_get_flag(o, "unlimited");

        return (struct drain_terms){.elastic = json_get_flag(o, "elastic"),
                                    .unlimited = unlimited,
                                    .blocks = unlimited && json_get_flag(o, "blocks"),
                                    .declines = json_get_flag(o, "declines")};
}
