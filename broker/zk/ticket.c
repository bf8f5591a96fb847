#include "zk/ticket.h"

#include <errno.h>
#include <stdio.h>

#include "base/json_get.h"

json_t *ticket_to_json(const struct ticket *t)
{
        json_auto_t *password = json_array();

        for (size_t i = 0; i < sizeof(t->password); i++)
                if (json_array_append_new(password, json_integer(t->password[i])) < 0)
                        return NULL;
        return json_pack("{s:I, s:O, s:i, s:s, s:b}", "session", (json_int_t)t->session, "password", password,
                         "timeout_ms", t->timeout_ms, "servers", t->servers, "uses_digest",
                         (int)t->uses_digest);
}

int ticket_from_json(const json_t *o, struct ticket *ret)
{
        const json_t *password = json_object_get(o, "password");
        const char *servers = json_get_text(o, "servers");
        int64_t timeout_ms = json_get_int(o, "timeout_ms", 0);
        struct ticket t = {.session = json_get_int(o, "session", 0),
                           .timeout_ms = (int32_t)timeout_ms,
                           .uses_digest = json_get_flag(o, "uses_digest")};

        if (t.session == 0 || timeout_ms <= 0 || timeout_ms > INT32_MAX ||
            strlen(servers) >= sizeof(t.servers))
                return -EBADMSG;
        for (size_t i = 0; i < sizeof(t.password); i++) {
                if (!json_is_integer(json_array_get(password, i)))
                        return -EBADMSG;
                t.password[i] = (uint8_t)json_integer_value(json_array_get(password, i));
        }
        (void)snprintf(t.servers, sizeof(t.servers), "%s", servers);
        *ret = t;
        return 0;
}

int ticket_server(const struct ticket *t, int index, struct addrinfo **ret)
{
        const struct addrinfo numeric = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                         .ai_socktype = SOCK_STREAM};
        char list[sizeof(t->servers)], *rest = list, *host = NULL, *colon;

        memcpy(list, t->servers, sizeof(list));
        for (int i = 0; i <= index; i++)
                host = strsep(&rest, ",");
        if (!host)
                return -ENOENT;
        colon = strrchr(host, ':');
        if (!colon)
                return -EBADMSG;
        *colon = '\0';
        return getaddrinfo(host, colon + 1, &numeric, ret) == 0 ? 0 : -EBADMSG;
}
