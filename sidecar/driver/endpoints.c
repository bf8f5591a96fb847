/* A small set of base URLs, kept in the order in which they became known. */
#include "driver/endpoints.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/parse.h"

int endpoint_normalise(const char *text, char *out, size_t size)
{
        const char *scheme = "http", *rest = text;
        char host_port[300], host[256];
        uint16_t port;
        size_t len;
        int n;

        if (strncasecmp(text, "http://", 7) == 0) {
                rest = text + 7;
        } else if (strncasecmp(text, "https://", 8) == 0) {
                scheme = "https";
                rest = text + 8;
        }
        len = strlen(rest);
        while (len > 0 && rest[len - 1] == '/')
                len--;
        if (len >= sizeof(host_port))
                return -ENAMETOOLONG;
        memcpy(host_port, rest, len);
        host_port[len] = '\0';
        /* parse_host_port() accepts no path, user or query: such a URL would mean something else than it says
         */
        if (strpbrk(host_port, "/@?#\\ ") || parse_host_port(host_port, host, &port) < 0)
                return -EINVAL;
        n = snprintf(out, size, "%s://%s", scheme, host_port);
        return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

int endpoints_add(struct endpoints *e, const char *text)
{
        char base[320];

        if (endpoint_normalise(text, base, sizeof(base)) < 0)
                return -1;
        for (int i = 0; i < e->n; i++)
                if (strcasecmp(e->base[i], base) == 0)
                        return i;
        if (e->n == ENDPOINTS_MAX)
                return -1;
        memcpy(e->base[e->n], base, sizeof(base));
        e->broker[e->n] = -1;
        return e->n++;
}

int endpoints_parse(struct endpoints *e, const char *list)
{
        cleanup_with(freep) char *copy = strdup(list);
        char *save = NULL;

        if (!copy)
                return -ENOMEM;
        for (char *t = strtok_r(copy, ", ", &save); t; t = strtok_r(NULL, ", ", &save))
                if (endpoints_add(e, t) < 0)
                        return -EINVAL;
        return e->n > 0 ? 0 : -EINVAL;
}

void endpoints_set_broker(struct endpoints *e, int at, int32_t broker)
{
        for (int i = 0; at >= 0 && i < e->n; i++)
                if (e->broker[i] == broker)
                        e->broker[i] = -1; /* it has moved */
        if (at >= 0)
                e->broker[at] = broker;
}

int endpoints_of_broker(const struct endpoints *e, int32_t broker)
{
        for (int i = 0; i < e->n; i++)
                if (broker >= 0 && e->broker[i] == broker)
                        return i;
        return -1;
}

const char *endpoints_get(const struct endpoints *e, int at)
{
        assert(at >= 0 && at < e->n);
        return e->base[at];
}
