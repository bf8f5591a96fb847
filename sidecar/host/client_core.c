#include "host/client_core.h"

#include <ctype.h>
#include <string.h>

#include "auth/security_settings.h"
#include "base/config.h"
#include "base/json_get.h"
#include "base/properties.h"
#include "client/config_providers.h"

#define PROVIDER SERVER_PROPERTIES_PROVIDER
#define KEY_SIZE 384

static const char *const tls_keys[] = {"ssl.truststore.type",
                                       "ssl.truststore.location",
                                       "ssl.truststore.password",
                                       "ssl.truststore.certificates",
                                       "ssl.keystore.type",
                                       "ssl.keystore.location",
                                       "ssl.keystore.password",
                                       "ssl.key.password",
                                       "ssl.keystore.certificate.chain",
                                       "ssl.keystore.key",
                                       "ssl.endpoint.identification.algorithm",
                                       NULL};
static const char *const sasl_keys[] = {"sasl.jaas.config",
                                        "sasl.kerberos.service.name",
                                        "sasl.oauthbearer.token.endpoint.url",
                                        "sasl.oauthbearer.scope",
                                        "sasl.oauthbearer.header.urlencode",
                                        "sasl.oauthbearer.client.credentials.client.id",
                                        "sasl.oauthbearer.client.credentials.client.secret",
                                        NULL};

struct writer {
        const struct client_source *from;
        struct buf *out, *shown;
        struct reason *why;
        char mechanism[64]; /* in lower case */
        bool refers;        /* a value refers to server.properties */
        int error;
};

static int escape(struct buf *out, const char *text)
{
        int r = 0;

        for (const char *c = text; *c; c++) {
                if (*c == '\n' || *c == '\r')
                        r |= buf_append_str(out, *c == '\n' ? "\\n" : "\\r");
                else
                        r |= buf_printf(out, "%s%c", *c == '\\' || (c == text && *c == ' ') ? "\\" : "", *c);
        }
        return r;
}

static void put(struct writer *w, const char *key, const char *value, bool hidden)
{
        if ((buf_printf(w->out, "%s=", key) | escape(w->out, value) | buf_append_str(w->out, "\n") |
             buf_printf(w->shown, "%s=", key) | escape(w->shown, hidden ? "[hidden]" : value) |
             buf_append_str(w->shown, "\n")) < 0)
                w->error = -ENOMEM;
}

static void put_path(struct writer *w, const char *key, const char *path)
{
        cleanup_with(freep) char *absolute = server_command_path(w->from->command, path);

        if (absolute)
                put(w, key, absolute, false);
        else
                w->error = -ENOMEM;
}

/* Kafka prefers a listener's setting to the general one. A JAAS entry counts only with both prefixes. */
static const char *find_setting(const struct writer *w, const char *key, char found[KEY_SIZE])
{
        const char *listener = w->from->node->listener, *value;

        (void)snprintf(found, KEY_SIZE, "listener.name.%s.%s.%s", listener, w->mechanism, key);
        value = server_setting(w->from->settings, found, NULL);
        if (value || strcmp(key, "sasl.jaas.config") == 0)
                return value;
        (void)snprintf(found, KEY_SIZE, "listener.name.%s.%s", listener, key);
        if (!json_object_get(w->from->settings, found))
                (void)snprintf(found, KEY_SIZE, "%s", key);
        return server_setting(w->from->settings, found, NULL);
}

/* If a reference "${NAME:REST}" to a provider of @class begins at @at, returns REST; else NULL. */
static const char *reference_to(const struct writer *w, const char *at, const char *class)
{
        char key[KEY_SIZE];
        int name_len;

        if (strncmp(at, "${", 2) != 0)
                return NULL;
        name_len = (int)strcspn(at + 2, "$:}");
        (void)snprintf(key, sizeof(key), "config.providers.%.*s.class", name_len, at + 2);
        if (at[2 + name_len] != ':' || !strstr(server_setting(w->from->settings, key, ""), class) ||
            !strchr(at, '}'))
                return NULL;
        return at + 3 + name_len;
}

/* The sidecar has neither Kafka's environment nor its working directory, so the values of variables are
 * copied, and the paths in references are made absolute. */
static int expand_variables(const struct writer *w, const char *text, struct buf *out)
{
        char variable[KEY_SIZE];
        int r = 0;

        for (const char *at = text; r == 0 && *at; at++) {
                const char *path = reference_to(w, at, "FileConfigProvider")
                                           ?: reference_to(w, at, "DirectoryConfigProvider");
                const char *name = reference_to(w, at, "EnvVarConfigProvider"), *value;

                if (path && path[0] != '/') {
                        r = buf_printf(out, "%.*s%s/", (int)(path - at), at,
                                       json_get_text(w->from->command, "cwd"));
                        at = path - 1;
                        continue;
                }
                if (!name) {
                        r = buf_append(out, at, 1);
                        continue;
                }
                name += name[0] == ':';
                (void)snprintf(variable, sizeof(variable), "%.*s", (int)strcspn(name, "}"), name);
                value = server_setting(w->from->environment, variable, NULL);
                if (!value)
                        return reason_set(w->why,
                                          "it uses the variable %s, which only a running Kafka can supply; "
                                          "start Kafka, or use --command-config",
                                          variable);
                r = buf_append_str(out, value);
                at = strchr(at, '}');
        }
        return r == 0 && !buf_cstr(out) ? -ENOMEM : r;
}

static void copy_setting(struct writer *w, const char *key)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char found[KEY_SIZE];
        const char *value = find_setting(w, key, found);
        bool secret = config_key_is_secret(key);
        int r;

        if (!value)
                return;
        /* A provider does not expand what it returns, and does not see --override. */
        if ((secret || strstr(key, "certificate")) && !strstr(value, "${") && !strpbrk(w->from->path, ":}") &&
            !json_object_get(json_object_get(w->from->command, "overrides"), found)) {
                r = buf_printf(&text, "${" PROVIDER ":%s:%s}", w->from->path, found);
                w->refers = true;
                secret = false;
        } else {
                r = expand_variables(w, value, &text);
        }
        if (r < 0 || !buf_cstr(&text))
                w->error = r < 0 ? r : -ENOMEM;
        else if (strstr(key, ".location") && text.len > 0 && text.data[0] != '$')
                put_path(w, key, buf_cstr(&text));
        else
                put(w, key, buf_cstr(&text), secret);
}

static void copy_sasl(struct writer *w)
{
        const char *setting = w->from->node->is_controller_listener ? "sasl.mechanism.controller.protocol"
                                                                    : "sasl.mechanism.inter.broker.protocol";
        const char *name = server_setting(w->from->settings, setting, "GSSAPI");
        const char *jaas = json_get_text(w->from->command, "jaas"),
                   *krb5 = json_get_text(w->from->command, "krb5");
        char text[KEY_SIZE];

        if (properties_trim(name, w->mechanism, sizeof(w->mechanism)) < 0) {
                w->error = reason_set(w->why, "%s is too long", setting);
                return;
        }
        put(w, "sasl.mechanism", w->mechanism, false);
        for (char *c = w->mechanism; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        for (const char *const *key = sasl_keys; *key; key++)
                copy_setting(w, *key);
        if (krb5[0])
                put_path(w, "stepdown.krb5.conf", krb5);
        if (find_setting(w, "sasl.jaas.config", text))
                return;
        if (!jaas[0]) {
                w->error = reason_set(
                        w->why, "it has no %s, and no running Kafka names a JAAS file; use --command-config",
                        text);
                return;
        }
        put_path(w, "stepdown.jaas.file", jaas);
        (void)snprintf(text, sizeof(text), "%s.KafkaServer,KafkaServer", w->from->node->listener);
        put(w, "stepdown.jaas.section", text, false);
}

/* The JVM's trust store applies to the brokers and to the token endpoint, unless they have their own. */
static void copy_default_trust(struct writer *w, bool has_tls)
{
        const char *store = json_get_text(w->from->command, "truststore");
        const char *password = json_get_text(w->from->command, "truststore_password");
        char found[KEY_SIZE];
        const char *own = find_setting(w, "ssl.truststore.location", found)
                                  ?: find_setting(w, "ssl.truststore.certificates", found);
        const char *jaas = find_setting(w, "sasl.jaas.config", found) ?: "";
        bool brokers_have_own = has_tls && is_set(own);
        /* https.ca.location would override the options of an entry that is in another file. */
        bool endpoint_uses_it = strstr(jaas, "OAuthBearerLoginModule") && !strstr(jaas, "ssl.truststore.");
        /* It has a password only if it is also ssl.truststore.location. */
        bool endpoint_can_open_it = !password[0] || !brokers_have_own || strcmp(own, store) == 0;

        if (!store[0] || strcmp(store, "NONE") == 0)
                return;
        if (!brokers_have_own && (has_tls || endpoint_uses_it)) {
                put_path(w, "ssl.truststore.location", store);
                put(w, "ssl.truststore.password", password, true);
        }
        if (endpoint_uses_it && endpoint_can_open_it)
                put_path(w, "https.ca.location", store);
}

/* Those of the broker, for the references that were copied, and one for server.properties. */
static void declare_providers(struct writer *w)
{
        const char *own = server_setting(w->from->settings, "config.providers", ""), *key;
        char list[KEY_SIZE];
        json_t *value;

        if (!w->refers && !own[0])
                return;
        (void)snprintf(list, sizeof(list), "%s%s" PROVIDER, own, own[0] ? "," : "");
        put(w, "config.providers", list, false);
        put(w, "config.providers." PROVIDER ".class",
            "org.apache.kafka.common.config.provider.FileConfigProvider", false);
        json_object_foreach(w->from->settings, key, value)
        {
                if (strncmp(key, "config.providers.", 17) == 0 && !strstr(key, ".param.") &&
                    !strpbrk(key, " \t\r\n\\=:"))
                        put(w, key, json_string_value(value), false);
        }
}

int client_derive(const struct client_source *from, struct buf *out, struct buf *shown, struct reason *why)
{
        struct writer w = {.from = from, .out = out, .shown = shown, .why = why};
        const char *protocol = from->node->protocol;

        if (strcmp(protocol, "PLAINTEXT") == 0)
                return 0;
        put(&w, "security.protocol", protocol, false);
        for (const char *const *key = tls_keys; strstr(protocol, "SSL") && *key; key++)
                copy_setting(&w, *key);
        if (strstr(protocol, "SASL"))
                copy_sasl(&w);
        copy_default_trust(&w, strstr(protocol, "SSL"));
        declare_providers(&w);
        return w.error == 0 && (!buf_cstr(out) || !buf_cstr(shown)) ? -ENOMEM : w.error;
}

/* Another port is another listener, which need not accept the broker's credentials or use its protocol. */
bool client_fits_servers(const struct server_node *node, const char *servers)
{
        const char *port = strrchr(node->address, ':');
        struct wire_str first;

        if (!port || !list_next_item(&servers, ',', &first))
                return true;
        return (size_t)first.len >= strlen(port) &&
               memcmp(first.data + first.len - strlen(port), port, strlen(port)) == 0;
}
