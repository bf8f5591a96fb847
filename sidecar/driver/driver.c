#include "driver/driver.h"

#include <stdio.h>

#include "driver/api_json.h"

const struct driver_ops *driver_of(enum broker_kind kind)
{
        return kind == BROKER_KAFKA      ? kafka_driver
               : kind == BROKER_REDPANDA ? redpanda_driver
                                         : stepdown_driver;
}

bool driver_has(enum broker_kind kind, enum driver_cap cap)
{
        return driver_of(kind)->caps & cap;
}

int driver_open(struct loop *loop, const struct driver_config *config, struct driver **ret)
{
        const struct driver_ops *ops = driver_of(config->kind);

        return ops->open(ops, loop, config, ret);
}

struct driver *driver_close(struct driver *d)
{
        if (d)
                d->ops->close(d);
        return NULL;
}

int driver_identify(struct driver *d, const struct http_identity *who)
{
        return d->ops->identify(d, who);
}

int driver_call(struct driver *d, const struct driver_request *request, http_reply_fn fn, void *userdata,
                struct driver_call **ret)
{
        return d->ops->call(d, request, fn, userdata, ret);
}

struct driver_call *driver_cancel(struct driver_call *call)
{
        if (call)
                call->driver->ops->cancel(call);
        return NULL;
}

void driver_explain(const struct http_reply *reply, char *out, size_t size)
{
        const char *url = reply->url ? reply->url : "";
        char code[64], message[256];

        if (reply->error < 0) {
                (void)snprintf(out, size, "%.150s%s%s", url, url[0] ? ": " : "", reply->detail);
                return;
        }
        api_parse_refusal(reply->body, reply->body_len, code, message);
        if (reply->status == DRIVER_OK)
                (void)snprintf(out, size, "%.150s%sunexpected response", url, url[0] ? ": " : "");
        else if (url[0])
                (void)snprintf(out, size, "%.150s: HTTP %d %.256s", url, reply->status,
                               message[0] ? message : reply->body);
        else
                (void)snprintf(out, size, "%s", message);
}
