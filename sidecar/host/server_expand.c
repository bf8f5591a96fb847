#include "host/server_expand.h"

#include <string.h>

#include "client/config_providers.h"

#define ADVERTISED "advertised.listeners"

static const char *const node_keys[] = {"process.roles",
                                        "inter.broker.listener.name",
                                        "security.inter.broker.protocol",
                                        "listener.security.protocol.map",
                                        ADVERTISED,
                                        "listeners",
                                        "node.id",
                                        "broker.id",
                                        "zookeeper.connect",
                                        "sasl.mechanism.inter.broker.protocol"};

static int borrow_settings(const json_t *settings, struct property_file *f)
{
        const char *key;
        json_t *value;

        json_object_foreach((json_t *)settings, key, value)
        {
                struct property *p = arena_alloc(f->arena, 1, sizeof(*p));

                if (!p)
                        return -ENOMEM;
                *p = (struct property){key, json_string_value(value), f->last};
                f->last = p;
        }
        return 0;
}

static bool is_derivable(const json_t *settings)
{
        struct server_node node;
        struct reason ignored;

        return server_node_derive(settings, "localhost", &node, &ignored) == 0;
}

int server_settings_expand(const json_t *settings, const json_t *environment, const json_t *command,
                           json_t **ret, struct reason *why)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        json_auto_t *copy = json_copy((json_t *)settings), *no_variables = json_object();
        struct property_file f = {.arena = &arena,
                                  .read = property_read_text,
                                  .environment = environment ?: no_variables,
                                  .directory = server_setting(command, "cwd", "")};
        struct reason first = {""}, later;

        if (!copy || !no_variables || borrow_settings(settings, &f) < 0)
                return reason_set(why, "out of memory");
        for (size_t i = 0; i < ARRAY_SIZE(node_keys); i++) {
                char *value;

                if (property_file_get(&f, node_keys[i], &value, first.text[0] ? &later : &first) < 0 ||
                    !value)
                        continue;
                if (json_object_set_new(copy, node_keys[i], json_string_nocheck(value)) < 0)
                        return reason_set(why, "out of memory");
        }
        /* The address serves only to bootstrap, for which the one that Kafka listens on may do. */
        if (!is_derivable(copy) && strstr(server_setting(copy, ADVERTISED, ""), "${") &&
            json_object_get(copy, "listeners"))
                (void)json_object_del(copy, ADVERTISED);
        if (first.text[0] && !is_derivable(copy))
                return reason_set(why, "%.600s%s", first.text,
                                  environment ? "" : " (Kafka's environment is known only while it runs)");
        *ret = TAKE_PTR(copy);
        return 0;
}
