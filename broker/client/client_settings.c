#include "client/client_settings.h"

#include <gnutls/crypto.h>
#include <unistr.h>

#define AT(member) offsetof(struct client_settings, member)

enum origin { PROPERTY, JAAS_OPTION, JAVA_OPTION };

/* Settings besides those of security_setting(). Of the rows for one member and origin, the first that is set
 * wins. A property wins over a JAAS option, and that over a Java system property. */
static const struct row {
        size_t offset;
        enum origin origin;
        const char *name;
} rows[] = {
        {AT(jaas_file), PROPERTY, "stepdown.jaas.file"},
        {AT(jaas_file), JAVA_OPTION, "java.security.auth.login.config"},
        {AT(jaas_sections), PROPERTY, "stepdown.jaas.section"},
        {AT(krb5_conf), PROPERTY, "stepdown.krb5.conf"},
        {AT(krb5_conf), JAVA_OPTION, "java.security.krb5.conf"},

        {AT(kerberos.service), PROPERTY, "sasl.kerberos.service.name"},
        {AT(kerberos.service), JAAS_OPTION, "serviceName"},
        {AT(kerberos.keytab), PROPERTY, "sasl.kerberos.keytab"},
        {AT(kerberos.keytab), JAAS_OPTION, "keyTab"},
        {AT(kerberos.principal), PROPERTY, "sasl.kerberos.principal"},
        {AT(kerberos.principal), JAAS_OPTION, "principal"},
        {AT(kerberos.use_keytab), JAAS_OPTION, "useKeyTab"},
        {AT(kerberos.use_ticket_cache), JAAS_OPTION, "useTicketCache"},
        {AT(kerberos.ticket_cache), JAAS_OPTION, "ticketCache"},

        {AT(oauth.command), PROPERTY, "stepdown.oauthbearer.token.command"},
        {AT(oauth.url), PROPERTY, "sasl.oauthbearer.token.endpoint.url"},
        {AT(oauth.url), JAAS_OPTION, "oauth.token.endpoint.uri"},
        {AT(oauth.token), JAAS_OPTION, "oauth.access.token"},
        {AT(oauth.token_file), JAAS_OPTION, "oauth.access.token.location"},
        {AT(oauth.client_id), PROPERTY, "sasl.oauthbearer.client.credentials.client.id"},
        {AT(oauth.client_id), PROPERTY, "sasl.oauthbearer.client.id"},
        {AT(oauth.client_id), JAAS_OPTION, "clientId"},
        {AT(oauth.client_id), JAAS_OPTION, "oauth.client.id"},
        {AT(oauth.client_secret), PROPERTY, "sasl.oauthbearer.client.credentials.client.secret"},
        {AT(oauth.client_secret), PROPERTY, "sasl.oauthbearer.client.secret"},
        {AT(oauth.client_secret), JAAS_OPTION, "clientSecret"},
        {AT(oauth.client_secret), JAAS_OPTION, "oauth.client.secret"},
        {AT(oauth.scope), PROPERTY, "sasl.oauthbearer.scope"},
        {AT(oauth.scope), JAAS_OPTION, "scope"},
        {AT(oauth.scope), JAAS_OPTION, "oauth.scope"},
        {AT(oauth.audience), JAAS_OPTION, "oauth.audience"},
        {AT(oauth.extensions), PROPERTY, "sasl.oauthbearer.extensions"},
        {AT(oauth.urlencode), PROPERTY, "sasl.oauthbearer.header.urlencode"},
        {AT(oauth.trust.truststore_location), PROPERTY, "https.ca.location"},
        {AT(oauth.trust.truststore_location), JAAS_OPTION, "ssl.truststore.location"},
        {AT(oauth.trust.truststore_location), JAAS_OPTION, "oauth.ssl.truststore.location"},
        {AT(oauth.trust.truststore_password), JAAS_OPTION, "ssl.truststore.password"},
        {AT(oauth.trust.truststore_password), JAAS_OPTION, "oauth.ssl.truststore.password"},
        {AT(oauth.trust.truststore_pem), JAAS_OPTION, "ssl.truststore.certificates"},
};

struct reader {
        struct property_file *file;
        const char *java_options;
        struct client_settings *s;
        bool any, out_of_memory;
};

/* Each value enters the digest together with the setting that received it. */
static void assign(struct reader *r, char **member, const char *value, size_t len)
{
        struct {
                uint8_t before[sizeof(r->s->digest)], value[sizeof(r->s->digest)];
                ptrdiff_t member;
        } link = {.member = (char *)member - (char *)r->s};

        *member = arena_strndup(r->file->arena, value, len);
        memcpy(link.before, r->s->digest, sizeof(link.before));
        r->out_of_memory |= !*member || gnutls_hash_fast(GNUTLS_DIG_SHA256, value, len, link.value) < 0 ||
                            gnutls_hash_fast(GNUTLS_DIG_SHA256, &link, sizeof(link), r->s->digest) < 0;
}

static int assign_property(struct reader *r, char **member, const char *key, struct reason *why)
{
        char *value;
        size_t len;

        if (property_file_get(r->file, key, &value, why) < 0)
                return -EINVAL;
        if (!value)
                return 0;
        value += strspn(value, " \t\r\n");
        for (len = strlen(value); len > 0 && strchr(" \t\r\n", value[len - 1]);)
                len--;
        assign(r, member, value, len);
        return 0;
}

/* The last -DNAME=VALUE. Kafka's scripts split $KAFKA_OPTS at white space, whatever its quotes. */
static struct wire_str java_option(const char *options, struct wire_str name)
{
        struct wire_str found = {0};

        for (size_t len; options && *(options += strspn(options, " \t\r\n")); options += len) {
                len = strcspn(options, " \t\r\n");
                if (len > (size_t)name.len + 2 && strncmp(options, "-D", 2) == 0 &&
                    strncmp(options + 2, name.data, (size_t)name.len) == 0 && options[name.len + 2] == '=')
                        found = (struct wire_str){options + name.len + 3, (int32_t)len - name.len - 3};
        }
        return found;
}

static void assign_java_option(struct reader *r, char **member, const char *name)
{
        struct wire_str value = java_option(r->java_options, wire_str(name));

        if (value.len > 0)
                assign(r, member, value.data, (size_t)value.len);
}

static int assign_rows(struct reader *r, enum origin origin, struct reason *why)
{
        char word[JAAS_WORD_SIZE];

        for (const struct row *row = rows; row < rows + ARRAY_SIZE(rows); row++) {
                char **member = (char **)((char *)r->s + row->offset);

                if (row->origin != origin || is_set(*member))
                        continue;
                if (origin == PROPERTY && assign_property(r, member, row->name, why) < 0)
                        return -EINVAL;
                if (origin == JAAS_OPTION && jaas_option(r->s->security.jaas, "", row->name, word) > 0)
                        assign(r, member, word, strlen(word));
                if (origin == JAVA_OPTION)
                        assign_java_option(r, member, row->name);
        }
        return 0;
}

static int assign_security(struct reader *r, struct reason *why)
{
        for (const struct property *p = r->file->last; p; p = p->earlier) {
                char **member = security_setting(&r->s->security, p->key, true);

                r->any |= member != NULL;
                if (member && !*member && assign_property(r, member, p->key, why) < 0)
                        return -EINVAL;
        }
        return 0;
}

/* Java's default trust store, which applies wherever no other is named. */
static void assign_default_trust(struct reader *r, struct tls_settings *tls)
{
        if (is_set(tls->truststore_location) || is_set(tls->truststore_pem))
                return;
        assign_java_option(r, &tls->truststore_location, "javax.net.ssl.trustStore");
        assign_java_option(r, &tls->truststore_password, "javax.net.ssl.trustStorePassword");
}

/* https.ca.location has no setting for a password, but may name the brokers' trust store. */
static void share_trust_password(const struct tls_settings *brokers, struct tls_settings *endpoint)
{
        if (!endpoint->truststore_password && is_set(endpoint->truststore_location) &&
            strcmp(endpoint->truststore_location, brokers->truststore_location ?: "") == 0)
                endpoint->truststore_password = brokers->truststore_password;
}

/* In a JAAS file, Java replaces ${NAME} with a system property. */
static void assign_jaas_entry(struct reader *r, struct wire_str entry)
{
        cleanup_with(buf_donep) struct buf out = {0};
        const char *at = entry.data, *end = at + entry.len, *open, *close;

        for (; (open = memmem(at, end - at, "${", 2)) && (close = memchr(open, '}', end - open));
             at = close + 1) {
                const struct wire_str name = {open + 2, (int32_t)(close - open - 2)};
                struct wire_str value = java_option(r->java_options, name);

                if (!value.data && wire_str_equal(name, "user.home") && getenv("HOME"))
                        value = wire_str(getenv("HOME"));
                r->out_of_memory |= buf_printf(&out, "%.*s%.*s", (int)((value.data ? open : close + 1) - at),
                                               at, value.len, value.data ?: "") < 0;
        }
        if (buf_append(&out, at, (size_t)(end - at)) < 0)
                r->out_of_memory = true;
        else
                assign(r, &r->s->security.jaas, (const char *)out.data, out.len);
}

static int line_of(const char *text, const char *at)
{
        int line = 1;

        for (; text < at; text++)
                line += *text == '\n';
        return line;
}

static int read_jaas_file(struct reader *r, struct reason *why)
{
        const char *mechanism = r->s->security.mechanism, *path = r->s->jaas_file;
        const char *sections = is_set(r->s->jaas_sections) ? r->s->jaas_sections : "KafkaClient";
        const char *module = !is_set(mechanism) || strcasecmp(mechanism, "GSSAPI") == 0 ? "Krb5Login"
                             : strcasecmp(mechanism, "OAUTHBEARER") == 0                ? "OAuthBearerLogin"
                             : strcasecmp(mechanism, "PLAIN") == 0                      ? "PlainLogin"
                                                                                        : "ScramLogin";
        struct wire_str section, entry;
        int found = 0;
        char *text;

        path = without_file_scheme(path + (*path == '=')); /* Java allows -DNAME==URL */
        if (r->file->read(path, r->file->arena, &text, why) < 0)
                return -EINVAL;
        for (const char *rest = sections; found == 0 && list_next_item(&rest, ',', &section);)
                found = jaas_find_entry(text, section, module, &entry);
        if (found < 0)
                return reason_set(why,
                                  "%s is malformed at line %d; write: KafkaClient { LoginModule required "
                                  "NAME=\"VALUE\"; };",
                                  path, line_of(text, entry.data));
        if (found == 0)
                return reason_set(why,
                                  "%s has no section %s; add it, set stepdown.jaas.section, or set "
                                  "sasl.jaas.config",
                                  path, sections);
        if (u8_check((const uint8_t *)entry.data, (size_t)entry.len))
                return reason_set(why, "%s is not UTF-8 at line %d; save it as UTF-8", path,
                                  line_of(text, entry.data));
        assign_jaas_entry(r, entry);
        return 0;
}

static bool needs_jaas_file(const struct client_settings *s)
{
        int protocol = find_name(security_protocol_names, wire_str(s->security.protocol));

        /* On a broker's host, $KAFKA_OPTS often names a file that has nothing to do with this client. */
        return protocol >= 0 && PROTOCOL_HAS_SASL(protocol) && is_set(s->jaas_file) &&
               !is_set(s->security.jaas) && !is_set(s->security.username) && !is_set(s->kerberos.keytab) &&
               !is_set(s->oauth.command) && !is_set(s->oauth.client_secret);
}

int client_settings_read(struct property_file *f, const char *path, const char *java_options,
                         struct client_settings *ret, struct reason *why)
{
        struct reader r = {.file = f, .java_options = java_options, .s = ret};

        *ret = (struct client_settings){0};
        if (property_file_load(f, path, why) < 0 || assign_security(&r, why) < 0 ||
            assign_rows(&r, PROPERTY, why) < 0 || assign_rows(&r, JAVA_OPTION, why) < 0 ||
            (needs_jaas_file(ret) && read_jaas_file(&r, why) < 0) || assign_rows(&r, JAAS_OPTION, why) < 0)
                return -EINVAL;
        if (ret->security.protocol && !is_set(ret->security.protocol))
                return reason_set(why,
                                  "security.protocol is empty in %s; set it to PLAINTEXT, SSL, "
                                  "SASL_PLAINTEXT or SASL_SSL",
                                  path);
        if (r.any && !is_set(ret->security.protocol))
                return reason_set(
                        why,
                        "%s has TLS or SASL settings but no security.protocol; add one, such as SASL_SSL",
                        path);
        assign_default_trust(&r, &ret->security.tls);
        assign_default_trust(&r, &ret->oauth.trust);
        share_trust_password(&ret->security.tls, &ret->oauth.trust);
        ret->oauth.jaas = ret->security.jaas;
        return r.out_of_memory ? reason_set(why, "out of memory") : 0;
}
