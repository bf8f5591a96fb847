/* The group APIs, which run on the coordinator's loop. */
#include "api/request.h"

#include "api/remedy/forward.h"
#include "api/guards.h"
#include "api/session.h"
#include "group/coordinator.h"
#include "security/store.h"

static void on_done(struct group_request *q)
{
        if (!q->call.failed && forward_group_call(q->userdata, &q->call))
                return;
        if (!q->call.failed)
                filter_groups(q->userdata, &q->call);
        api_reply(q->userdata, q->call.failed ? NULL : q->call.response);
}

/* As Kafka shows it: "/10.0.0.7". */
static struct wire_str client_host(struct group_call *c, const char *peer)
{
        size_t len = strcspn(peer + (*peer == '['), *peer == '[' ? "]" : ":");
        char *host = group_call_alloc(c, len + 2, 1);

        if (host) {
                host[0] = '/';
                memcpy(host + 1, peer + (*peer == '['), len);
        }
        return wire_str(host);
}

static bool may_describe(struct wire_str topic, void *request)
{
        return api_may(request, ACL_DESCRIBE, ACL_TOPIC, topic);
}

void api_handle_group(struct api_request *r)
{
        struct group_request *q = arena_alloc(&r->arena, 1, sizeof(*q));

        if (!q) {
                api_abort(r);
                return;
        }
        q->done = on_done;
        q->userdata = r;
        q->call = (struct group_call){
                .key = r->header.api_key,
                .version = r->header.api_version,
                .request = r->body,
                .client_id = r->header.client_id.len > 0 ? r->header.client_id : wire_str(""),
                .arena = &r->arena,
        };
        q->call.client_host = client_host(&q->call, r->net->peer);
        if (!r->session->unrestricted)
                q->call.rights = (struct topic_rights){r->session->identity.principal,
                                                       security_store_acl_version(r->api->env.security),
                                                       may_describe, r};
        if (q->call.key == KEY_JOIN_GROUP || q->call.key == KEY_SYNC_GROUP)
                r->patience_ms = INT32_MAX; /* they wait for other members */
        if (group_call_prepare(&q->call) < 0) {
                api_abort(r);
                return;
        }
        for (int32_t i = 0; i < q->call.n_parts; i++)
                q->call.parts[i].denied =
                        !api_authorize(r, r->handler->operation, ACL_GROUP, q->call.parts[i].group_id);
        /* The coordinator reports a denied group, for every version. */
        if ((q->call.key == KEY_OFFSET_COMMIT || q->call.key == KEY_OFFSET_FETCH) && q->call.version == 0 &&
            !q->call.parts[0].denied)
                r->api->env.zk_offsets(q, r->api->env.userdata);
        else
                group_coordinator_submit(r->api->env.groups, q);
}
