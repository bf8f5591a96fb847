/* The ACL, SCRAM credential and quota APIs, which any broker serves on its security thread. */
#include "api/guards.h"

#include "api/session.h"
#include "group/successors.h"
#include "security/store.h"
#include "wire/create_acls.h"

struct submission {
        struct security_request request;
        struct api_request *r;
        uint32_t users_version; /* under which its user was last found */
};

static void on_done(const void *response, void *userdata)
{
        api_reply(((struct submission *)userdata)->r, response);
}

static bool is_permitted(void *userdata)
{
        const struct submission *s = userdata;

        return api_authorize(s->r, s->r->handler->operation, THE_CLUSTER) &&
               !session_was_deleted(s->r->session, s->users_version);
}

void api_handle_security(struct api_request *r)
{
        const bool writes = r->handler->operation == ACL_ALTER || r->handler->operation == ACL_ALTER_CONFIGS;
        struct submission *s = arena_alloc(&r->arena, 1, sizeof(*s));
        void *res = api_response_new(r);

        if (!s || !res || !r->api->env.security) {
                api_abort(r);
                return;
        }
        *s = (struct submission){
                .request = {.key = r->header.api_key,
                            .body = r->body,
                            .response = res,
                            .done = on_done,
                            .is_permitted = writes && session_is_revocable(r->session) ? is_permitted : NULL,
                            .userdata = s,
                            .store = r->api->env.security},
                .r = r,
                .users_version = r->session->users_version};
        security_store_submit(&s->request);
}

static bool creates_two_phase_commit(const struct api_request *r)
{
        const struct create_acls_request *req = r->body;

        for (int32_t i = 0; r->header.api_key == KEY_CREATE_ACLS && i < req->creations.n; i++)
                if (req->creations.items[i].operation == ACL_TWO_PHASE_COMMIT)
                        return true;
        return false;
}

static bool may_have_old_broker(struct api_request *r)
{
        cleanup_with(successors_done) struct mixing_brokers able = {};

        /* Before the controller's first report, no broker is known to be new. */
        return successors_observe(&able, r->api->env.metadata) >= 0 || !able.ids || map_count(able.ids) == 0;
}

void api_handle_acls(struct api_request *r)
{
        /* Release 0.8 takes a znode with that operation for malformed, and denies all use of its resource. */
        if (r->api->env.authorizes && creates_two_phase_commit(r) && may_have_old_broker(r))
                api_deny_items(r, KAFKA_UNSUPPORTED_VERSION);
        else if (r->api->env.authorizes)
                api_handle_security(r);
        else if (r->header.api_key == KEY_DESCRIBE_ACLS)
                api_deny(r, KAFKA_SECURITY_DISABLED);
        else
                api_deny_items(r, KAFKA_SECURITY_DISABLED);
}
