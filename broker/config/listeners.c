#include "config/listeners.h"

#include <ctype.h>
#include <stdarg.h>

#include "base/parse.h"
#include "config/config.h"

#define ENTRY_SIZE      400
#define OVERRIDE_PREFIX "listener.name."

int listener_parse_address(const char *s, struct listener *ret)
{
        int64_t port;

        if (s[0] != ':')
                return parse_host_port(s, ret->host, &ret->port);
        if (parse_int64(s + 1, 0, UINT16_MAX, &port) < 0)
                return -EINVAL;
        *ret = (struct listener){.port = (uint16_t)port};
        return 0;
}

static size_t name_length(const char *s)
{
        size_t n = 0;

        while (isalnum((unsigned char)s[n]) || s[n] == '_' || s[n] == '-')
                n++;
        return n < sizeof(((struct named_listener *)0)->name) ? n : 0;
}

int listener_parse(const char *s, struct listener *ret)
{
        size_t n = name_length(s);

        return n > 0 && strncmp(s + n, "://", 3) == 0 ? listener_parse_address(s + n + 3, ret) : -EINVAL;
}

/* The listener whose name @text starts with, if @next follows it. */
static struct named_listener *find(struct listeners *all, const char *text, char next)
{
        size_t n = name_length(text);

        for (size_t i = 0; text[n] == next && i < all->n; i++)
                if (strlen(all->items[i].name) == n && strncasecmp(all->items[i].name, text, n) == 0)
                        return &all->items[i];
        return NULL;
}

static bool next_entry(const char **list, char out[ENTRY_SIZE])
{
        struct wire_str entry;

        if (!list_next_item(list, ',', &entry))
                return false;
        (void)snprintf(out, ENTRY_SIZE, "%.*s", entry.len, entry.data);
        return true;
}

static int find_protocol(const char *map, const char *name)
{
        char entry[ENTRY_SIZE];

        while (next_entry(&map, entry)) {
                size_t n = name_length(entry);

                if (n == strlen(name) && strncasecmp(entry, name, n) == 0)
                        return find_name(security_protocol_names,
                                         wire_str(entry + n + strspn(entry + n, ": ")));
        }
        return find_name(security_protocol_names, wire_str(name));
}

static void name_host(const struct broker_config *c, struct listener *l)
{
        if (!l->host[0])
                memcpy(l->host, c->default_host, sizeof(l->host));
}

struct problems {
        char **error;
        bool found; /* even if there was no memory for the text */
};

static void report(struct problems *p, const char *fmt, ...) printf_like(2, 3);

/* Listeners share settings, so the same problem can occur for several of them. */
static void report(struct problems *p, const char *fmt, ...)
{
        struct reason line;
        va_list ap;

        va_start(ap, fmt);
        (void)vsnprintf(line.text, sizeof(line.text), fmt, ap);
        va_end(ap);
        p->found = true;
        if (!*p->error || !strstr(*p->error, line.text))
                (void)config_problem(p->error, "%s", line.text);
}

static void read_protocol(const struct broker_config *c, struct named_listener *l, struct problems *p)
{
        int protocol = find_protocol(c->listener_protocol_map, l->name);

        if (protocol >= 0)
                l->protocol = (enum security_protocol)protocol;
        else
                report(p,
                       "listener.security.protocol.map: add %s:PROTOCOL, with PLAINTEXT, "
                       "SSL, SASL_PLAINTEXT or SASL_SSL",
                       l->name);
}

/* A listener with an invalid address or protocol keeps its name, so that references to it are no errors. */
static void read_bound(const struct broker_config *c, struct listeners *all, struct problems *p)
{
        char entry[ENTRY_SIZE];

        for (const char *list = c->listeners; next_entry(&list, entry);) {
                struct named_listener l = {.settings = c->security};
                size_t n = name_length(entry);

                if (listener_parse(entry, &l.bound) < 0) {
                        report(p, "listeners: '%s' is not of the form PLAINTEXT://host:port", entry);
                        l.bound = (struct listener){.host = "invalid"};
                }
                if (n == 0 || strncmp(entry + n, "://", 3) != 0)
                        continue;
                if (find(all, entry, ':') || all->n == LISTENERS_MAX) {
                        report(p, "listeners: '%s': specify at most %d listeners, each with a different name",
                               entry, LISTENERS_MAX);
                        continue;
                }
                for (size_t i = 0; i < n; i++)
                        l.name[i] = (char)toupper((unsigned char)entry[i]);
                read_protocol(c, &l, p);
                /* As in Kafka (KIP-684), only its own override makes a SASL listener request certificates. */
                if (l.protocol == PROTOCOL_SASL_SSL)
                        l.settings.tls.client_auth = NULL;
                l.advertised = l.bound;
                name_host(c, &l.advertised);
                all->items[all->n++] = l;
        }
        if (all->n == 0 && !p->found)
                report(p, "listeners is empty; specify PLAINTEXT://host:port");
}

static void read_advertised(const struct broker_config *c, struct listeners *all, struct problems *p)
{
        bool named[LISTENERS_MAX] = {0};
        char entry[ENTRY_SIZE];

        for (const char *list = c->advertised_listeners; next_entry(&list, entry);) {
                struct named_listener *l = find(all, entry, ':');
                struct listener address;
                const char *problem = NULL;

                if (l)
                        named[l - all->items] = true;
                if (listener_parse(entry, &address) < 0) {
                        problem = "is not of the form PLAINTEXT://host:port";
                } else if (!l) {
                        problem = "must use a name from listeners";
                } else {
                        name_host(c, &address);
                        l->advertised = address;
                        if (listener_is_wildcard(&address))
                                problem = "is not a routable address; specify a host";
                }
                if (problem)
                        report(p, "advertised.listeners: '%s' %s", entry, problem);
        }
        for (const struct named_listener *l = all->items; l < all->items + all->n; l++)
                if (!named[l - all->items] && listener_is_wildcard(&l->advertised))
                        report(p,
                               "listeners: '%s' listens on every address; set "
                               "advertised.listeners to the address that clients and brokers "
                               "should use, such as %s://this-host.example:%u",
                               c->listeners, l->name, l->bound.port);
}

static void read_inter_broker(const struct broker_config *c, struct listeners *all, struct problems *p)
{
        const char *name =
                is_set(c->inter_broker_listener) ? c->inter_broker_listener : c->inter_broker_protocol;
        struct named_listener *l = is_set(name)  ? find(all, name, '\0')
                                   : all->n == 1 ? all->items
                                                 : find(all, "PLAINTEXT", '\0');
        char entry[ENTRY_SIZE];

        if (is_set(c->inter_broker_listener) && is_set(c->inter_broker_protocol))
                report(p, "set either inter.broker.listener.name or security.inter.broker.protocol");
        if (l) {
                all->inter_broker = (size_t)(l - all->items);
                l->accepts_brokers = true;
        } else {
                report(p, "set inter.broker.listener.name to a name from listeners, such as %s",
                       all->items->name);
        }
        if (is_set(c->drain_slot_listener) && !find(all, c->drain_slot_listener, '\0'))
                report(p, "set drain.slot.listener to a name from listeners, such as %s", all->items->name);
        for (const char *list = c->inter_broker_accepted; next_entry(&list, entry);) {
                l = find(all, entry, '\0');
                if (l)
                        l->accepts_brokers = true;
                else
                        report(p, "inter.broker.accepted.listener.names: '%s' is not a name from listeners",
                               entry);
        }
}

static void read_overrides(const struct buf *pairs, struct listeners *all, struct problems *p)
{
        for (size_t at = 0; at < pairs->len;) {
                char *key = (char *)pairs->data + at, *value = key + strlen(key) + 1, **member;
                struct named_listener *l = find(all, key + strlen(OVERRIDE_PREFIX), '.');

                at += strlen(key) + strlen(value) + 2;
                if (!l) {
                        report(p, "%s: write " OVERRIDE_PREFIX "NAME.KEY with a name from listeners", key);
                        continue;
                }
                member = security_setting(&l->settings, key + strlen(OVERRIDE_PREFIX) + strlen(l->name) + 1,
                                          false);
                if (member)
                        *member = value;
                else
                        report(p, "unknown key '%s'; the man page lists what a listener can override", key);
        }
}

static void read_sasl(struct named_listener *l, struct problems *p)
{
        char entry[ENTRY_SIZE];
        bool listed = false;

        for (const char *list = l->settings.enabled_mechanisms; next_entry(&list, entry); listed = true) {
                int m = find_name(sasl_mechanism_names, wire_str(entry));

                if (m < 0) {
                        report(p,
                               "sasl.enabled.mechanisms: '%s' is not supported; use PLAIN, "
                               "SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER",
                               entry);
                        continue;
                }
                if (m == SASL_PLAIN && !strstr(security_jaas(&l->settings, SASL_PLAIN), "user_"))
                        report(p,
                               "listener %s enables PLAIN but has no users; add "
                               "user_NAME=\"PASSWORD\" to its sasl.jaas.config",
                               l->name);
                l->mechanisms |= 1U << m;
        }
        if (!listed)
                report(p, "listener %s uses SASL; set sasl.enabled.mechanisms, for example to SCRAM-SHA-512",
                       l->name);
        for (int m = 0; m < N_SASL_MECHANISMS; m++)
                if (parse_duration_ms(l->settings.mechanism_reauth_ms[m] ?: l->settings.max_reauth_ms, 1,
                                      &l->max_reauth_ms[m]) < 0 ||
                    l->max_reauth_ms[m] > INT32_MAX)
                        report(p,
                               "connections.max.reauth.ms must be a duration of at most 24 days, such as 1h");
}

/* With an SSL listener to apply to, the broker-wide value has a purpose, and the SASL_SSL listeners are often
 * meant for clients without certificates. Without one, it only suggests a protection that does not exist. */
static void check_client_auth(const struct broker_config *c, const struct listeners *all, struct problems *p)
{
        const char *value = c->security.tls.client_auth;

        if (!is_set(value) || strcasecmp(value, "required") != 0)
                return;
        for (const struct named_listener *l = all->items; l < all->items + all->n; l++)
                if (l->protocol == PROTOCOL_SSL && l->settings.tls.client_auth == value) /* no override */
                        return;
        for (const struct named_listener *l = all->items; l < all->items + all->n; l++) {
                char name[sizeof(l->name)];

                if (l->protocol != PROTOCOL_SASL_SSL || l->settings.tls.client_auth)
                        continue;
                for (size_t i = 0; i < sizeof(name); i++)
                        name[i] = (char)tolower((unsigned char)l->name[i]);
                report(p,
                       "ssl.client.auth=required applies to no listener, because %s uses SASL_SSL: "
                       "set " OVERRIDE_PREFIX
                       "%s.ssl.client.auth to required, or remove ssl.client.auth if its "
                       "clients need no certificate",
                       l->name, name);
        }
}

int listeners_resolve(const struct broker_config *c, struct listeners *ret, char **error)
{
        struct problems p = {.error = error};
        struct reason why;

        *ret = (struct listeners){0};
        read_bound(c, ret, &p);
        if (ret->n > 0) {
                read_advertised(c, ret, &p);
                read_inter_broker(c, ret, &p);
                read_overrides(&c->listener_overrides, ret, &p);
                check_client_auth(c, ret, &p);
        }
        for (struct named_listener *l = ret->items; l < ret->items + ret->n; l++) {
                if (security_settings_check(&l->settings, &why) < 0)
                        report(&p, "%s", why.text);
                if (PROTOCOL_HAS_SASL(l->protocol))
                        read_sasl(l, &p);
        }
        return p.found ? -EINVAL : 0;
}

bool listener_requires_login(const struct named_listener *l)
{
        const char *client_auth = l->settings.tls.client_auth;

        return PROTOCOL_HAS_SASL(l->protocol) || (l->protocol == PROTOCOL_SSL && is_set(client_auth) &&
                                                  strcasecmp(client_auth, "required") == 0);
}

bool listeners_are_restricted(const struct broker_config *c)
{
        bool has_remote = false, has_open = false;

        /* ACLs restrict anonymous clients too. */
        if (is_set(c->authorizer))
                return true;
        for (const struct named_listener *l = c->named.items; l < c->named.items + c->named.n; l++) {
                bool is_remote = !listener_is_loopback(&l->bound), is_open = !listener_requires_login(l);

                /* Anyone on the network can already read and delete everything. */
                if (is_remote && is_open)
                        return false;
                has_remote |= is_remote;
                has_open |= is_open;
        }
        /* An open listener on loopback admits no other host, so it counts only if no listener does. */
        return has_remote || (c->named.n > 0 && !has_open);
}
