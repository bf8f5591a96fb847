#include "api/to_controller.h"

#include "controller/controller.h"

bool forward_is_permitted(const struct api_request *r)
{
        const struct api_env *e = &r->api->env;

        /* The controller sees only this broker's login, and a broker that is cut off misses revocations. */
        return !wire_str_equal(r->header.client_id, API_FORWARD_CLIENT_ID) &&
               (!e->authorizes || e->has_lease(e->userdata));
}

static bool is_never_refused(const void *response)
{
        (void)response;
        return false;
}

/* Without a response the outcome is unknown, and the connection closes as the controller's own would have. */
static void on_controller_response(const void *response, void *userdata)
{
        api_reply(userdata, response);
}

bool forward_to_controller(struct api_request *r)
{
        const struct api_env *e = &r->api->env;
        struct controller_location where;

        if (!forward_is_permitted(r) || controller_locate(e->controller, &where) < 0 ||
            where.id == e->broker_id)
                return false;
        e->ask_controller(r->header.api_key, r->header.api_version, r->body, is_never_refused,
                          on_controller_response, r, e->userdata);
        return true;
}
