#include "cli/security/security_ask.h"

#include <errno.h>
#include <stdio.h>

#include "wire/error.h"

int security_ask(struct cluster *c, int16_t key, const void *request, void *ret_response)
{
        const struct wire_api *api = wire_api_find(key);
        void *response;
        int r = kafka_admin_ask_controller(&c->kafka, api, api->serve_max, request, NULL, &response);

        if (r == 0)
                memcpy(ret_response, response, wire_struct_size(api->response));
        return r;
}

int security_check(struct cluster *c, int16_t error, struct wire_str message)
{
        if (error == KAFKA_NONE)
                return 0;
        if (error == KAFKA_SECURITY_DISABLED)
                message = wire_str("set authorizer.class.name on the brokers");
        else if (error == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
                message = wire_str("listing needs Describe on the cluster, and changes need Alter");
        else if (message.len <= 0)
                message = wire_str("the broker rejected the request");
        (void)snprintf(c->error, sizeof(c->error), "%s: %.*s", kafka_error_name(error), message.len,
                       message.data);
        return -EPERM;
}
