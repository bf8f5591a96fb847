#include "host/server_core.h"

#include <ctype.h>
#include <string.h>

#include "auth/security_settings.h"
#include "base/properties.h"

/* --- the command line --- */

static const char *after(const char *text, const char *prefix)
{
        return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static bool is_entry_point(const char *word, bool launcher)
{
        return strcmp(word, "kafka.Kafka") == 0 ||
               strcmp(word, "io.confluent.support.metrics.SupportedKafka") == 0 ||
               (launcher && strstr(word, "kafka-server-start"));
}

int server_settings_assign(json_t *settings, const char *assignment)
{
        const char *equals = strchr(assignment, '=');

        return equals ? json_object_setn_new_nocheck(settings, assignment, (size_t)(equals - assignment),
                                                     json_string_nocheck(equals + 1))
                      : 0;
}

json_t *server_command_parse(const json_t *arguments, bool launcher)
{
        json_auto_t *command = json_pack("{s:{}}", "overrides");
        json_t *overrides = json_object_get(command, "overrides");
        const char *previous = "", *value;
        bool entered = false;
        int r = 0;

        for (size_t i = 0; i < json_array_size(arguments); i++) {
                const char *word = json_string_value(json_array_get(arguments, i));

                /* One or two equal signs may precede the JAAS file. */
                if (!entered && (value = after(word, "-Djava.security.auth.login.config=")))
                        r |= json_object_set_new(command, "jaas",
                                                 json_string_nocheck(value + (value[0] == '=')));
                else if (!entered && (value = after(word, "-Djava.security.krb5.conf=")))
                        r |= json_object_set_new(command, "krb5", json_string_nocheck(value));
                else if (!entered && (value = after(word, "-Djavax.net.ssl.trustStore=")))
                        r |= json_object_set_new(command, "truststore", json_string_nocheck(value));
                else if (!entered && (value = after(word, "-Djavax.net.ssl.trustStorePassword=")))
                        r |= json_object_set_new(command, "truststore_password", json_string_nocheck(value));
                else if (!entered)
                        entered = is_entry_point(word, launcher);
                else if (strcmp(previous, "--override") == 0)
                        r |= server_settings_assign(overrides, word);
                else if ((value = after(word, "--override=")))
                        r |= server_settings_assign(overrides, value);
                else if (word[0] != '-' && !json_object_get(command, "properties"))
                        r |= json_object_set_new(command, "properties", json_string_nocheck(word));
                previous = word;
        }
        return r == 0 && json_object_get(command, "properties") ? TAKE_PTR(command) : NULL;
}

char *server_command_path(const json_t *command, const char *path)
{
        const char *cwd = server_setting(command, "cwd", "");
        char *absolute;

        if (path[0] == '/')
                return strdup(path);
        return asprintf(&absolute, "%s/%s", strcmp(cwd, "/") == 0 ? "" : cwd, path) < 0 ? NULL : absolute;
}

/* --- server.properties --- */

int server_settings_parse(const char *text, json_t **ret, struct reason *why)
{
        json_auto_t *settings = json_object();
        cleanup_with(freep) char *decoded = properties_from_latin1(text); /* as Kafka does */
        char *rest = decoded, *key, *value;
        int r;

        if (!decoded)
                return -ENOMEM;
        while ((r = properties_next(&rest, &key, &value)) > 0)
                if (json_object_set_new_nocheck(settings, key, json_string_nocheck(value)) < 0)
                        return -ENOMEM;
        if (r < 0)
                return reason_set(why, "it has a malformed \\u escape; write a backslash as \\\\");
        *ret = TAKE_PTR(settings);
        return 0;
}

const char *server_setting(const json_t *settings, const char *key, const char *absent)
{
        const char *value = json_string_value(json_object_get(settings, key));

        return value ? value : absent;
}

int32_t server_node_id(const json_t *settings)
{
        int64_t id;

        if (properties_int64(server_setting(settings, "node.id", ""), 0, INT32_MAX, &id) == 0 ||
            properties_int64(server_setting(settings, "broker.id", ""), 0, INT32_MAX, &id) == 0)
                return (int32_t)id;
        return -1;
}

/* In a list such as "A:x,B:y", copies what follows @name and @separator. Listener names ignore case. */
static bool find_entry(const char *list, const char *name, const char *separator, char *out, size_t size)
{
        size_t name_len = strlen(name), separator_len = strlen(separator);

        for (struct wire_str s; list_next_item(&list, ',', &s);) {
                const char *end = s.data + s.len, *at = s.data + name_len;

                if ((size_t)s.len < name_len || strncasecmp(s.data, name, name_len) != 0)
                        continue;
                at += strspn(at, " \t");
                if (strncmp(at, separator, separator_len) != 0)
                        continue;
                at += separator_len + strspn(at + separator_len, " \t");
                (void)snprintf(out, size, "%.*s", (int)MAX(end - at, (ptrdiff_t)0), at);
                return true;
        }
        return false;
}

static int derive_listener(const json_t *settings, const char *name, struct server_node *n,
                           struct reason *why)
{
        char protocol[sizeof(n->listener)];
        int known;

        if (properties_trim(name, n->listener, sizeof(n->listener)) < 0)
                return reason_set(why, "inter.broker.listener.name is too long");
        if (!find_entry(server_setting(settings, "listener.security.protocol.map", ""), n->listener, ":",
                        protocol, sizeof(protocol)))
                memcpy(protocol, n->listener, sizeof(protocol));
        known = find_name(security_protocol_names, wire_str(protocol));
        /* A controller only names the brokers' listener, and need not know its protocol. */
        if (known < 0 && n->is_broker)
                return reason_set(why,
                                  "listener.security.protocol.map has no valid protocol for the inter-broker "
                                  "listener %s",
                                  n->listener);
        (void)snprintf(n->protocol, sizeof(n->protocol), "%s", security_protocol_names[MAX(known, 0)]);
        for (char *c = n->listener; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        return 0;
}

/* The advertised name is the one in the broker's certificate and Kerberos principal; "localhost" is not. */
static int derive_address(const json_t *settings, const char *hostname, struct server_node *n,
                          struct reason *why)
{
        char entry[HOST_PORT_SIZE], whole[2 * HOST_PORT_SIZE], host[256];
        uint16_t port;

        if (!find_entry(server_setting(settings, "advertised.listeners", ""), n->listener, "://", entry,
                        sizeof(entry)) &&
            !find_entry(server_setting(settings, "listeners", "PLAINTEXT://:9092"), n->listener, "://", entry,
                        sizeof(entry)))
                return reason_set(why, "listeners has no entry for the inter-broker listener %s",
                                  n->listener);
        (void)snprintf(whole, sizeof(whole), "%s%s", entry[0] == ':' ? hostname : "", entry);
        if (parse_host_port(whole, host, &port) < 0 || port == 0 || strpbrk(host, "${}\"\\ "))
                return reason_set(why, "the inter-broker listener's address '%s' is not a fixed host:port",
                                  entry);
        format_host_port(strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ? hostname : host, port,
                         n->address);
        return 0;
}

int server_node_derive(const json_t *settings, const char *hostname, struct server_node *ret,
                       struct reason *why)
{
        const char *roles = server_setting(settings, "process.roles", "");
        struct server_node n = {.id = server_node_id(settings),
                                .is_broker = !roles[0] || list_has(roles, ',', "broker")};
        int r;

        if (!roles[0] && !json_object_get(settings, "zookeeper.connect"))
                return reason_set(why, "it sets neither process.roles nor zookeeper.connect, so it is not a "
                                       "Kafka node's configuration");
        if (!n.is_broker && !list_has(roles, ',', "controller"))
                return reason_set(why, "process.roles is '%s', but must list broker, controller or both",
                                  roles);
        /* A broker can be asked for its ID; a controller cannot. */
        if (!n.is_broker && n.id < 0)
                return reason_set(why, "node.id is not a number");
        r = derive_listener(
                settings,
                server_setting(settings, "inter.broker.listener.name",
                               server_setting(settings, "security.inter.broker.protocol", "PLAINTEXT")),
                &n, why);
        if (r == 0 && n.is_broker)
                r = derive_address(settings, hostname, &n, why);
        if (r == 0)
                *ret = n;
        return r;
}

bool server_controller_derive(const json_t *settings, const char *hostname, struct server_node *ret)
{
        const char *names = server_setting(settings, "controller.listener.names", "");
        struct server_node n = {.id = server_node_id(settings), .is_controller_listener = true};
        char name[sizeof(n.listener)], id[16], host[256];
        struct reason ignored;
        struct wire_str first;
        uint16_t port;

        if (!list_has(server_setting(settings, "process.roles", ""), ',', "controller") ||
            !list_next_item(&names, ',', &first))
                return false;
        (void)snprintf(name, sizeof(name), "%.*s", first.len, first.data);
        (void)snprintf(id, sizeof(id), "%d", n.id);
        /* Kafka, too, takes a controller listener for plaintext if the map lacks it. */
        if (derive_listener(settings, name, &n, &ignored) < 0)
                return false;
        /* The peers use the voter's address, so that one is in its certificate. */
        if (!(find_entry(server_setting(settings, "controller.quorum.voters", ""), id, "@", n.address,
                         sizeof(n.address)) &&
              parse_host_port(n.address, host, &port) == 0) &&
            derive_address(settings, hostname, &n, &ignored) < 0)
                return false;
        *ret = n;
        return true;
}
