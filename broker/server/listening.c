#include "server/listening.h"

#include <ctype.h>
#include <netdb.h>

#include "auth/sasl.h"
#include "base/listen_address.h"
#include "base/slog.h"
#include "client/login.h"
#include "client/sasl_login.h"
#include "principal/mapping.h"
#include "principal/validator.h"
#include "zk/zk_auth.h"

#define RELOAD_INTERVAL_MS 10000

static int prepare_login(struct listening *l, const struct broker_config *c, struct reason *why)
{
        const struct named_listener *own = broker_config_inter_broker(c);
        int m = find_name(sasl_mechanism_names, wire_str(c->inter_broker_mechanism));
        struct security_settings s = own->settings;

        s.protocol = (char *)security_protocol_names[own->protocol];
        s.mechanism = c->inter_broker_mechanism;
        if (PROTOCOL_HAS_SASL(own->protocol) && (m < 0 || !(own->mechanisms & 1U << m)))
                return reason_set(why, "set sasl.mechanism.inter.broker.protocol to one of: %s",
                                  s.enabled_mechanisms);
        if (PROTOCOL_HAS_SASL(own->protocol))
                sasl_find_scram_account(&s, &l->own_account);
        return login_configure(&s, why);
}

/* An operator may expect the broker-wide value to apply to SASL_SSL listeners too. */
static void warn_of_client_auth(const struct broker_config *c, const struct named_listener *n)
{
        const char *value = c->security.tls.client_auth;
        char name[sizeof(n->name)], setting[160];

        if (n->settings.tls.client_auth || !is_set(value) || strcasecmp(value, "none") == 0)
                return;
        for (size_t i = 0; i < sizeof(name); i++)
                name[i] = (char)tolower((unsigned char)n->name[i]);
        (void)snprintf(setting, sizeof(setting), "listener.name.%s.ssl.client.auth=%s", name, value);
        slog_warning("client-auth-not-applied",
                     "ssl.client.auth does not apply to SASL_SSL listeners, so clients need no certificate "
                     "here; add the setting to apply it, or set that key to none",
                     SL_STR("listener", n->name), SL_STR("setting", setting));
}

static int prepare_listener(struct open_listener *o, const struct named_listener *n, struct reason *why)
{
        const struct security_settings *s = &n->settings;

        if (n->mechanisms != 0 && sasl_library_init(n->mechanisms, why) < 0)
                return -EINVAL;
        if (n->protocol == PROTOCOL_SSL &&
            principal_mapping_new(is_set(s->mapping_rules) ? s->mapping_rules : "DEFAULT", &o->api.mapping,
                                  why) < 0)
                return -EINVAL;
        if (PROTOCOL_HAS_TLS(n->protocol) && tls_context_new(&s->tls, true, &o->tls, why) < 0)
                return -EINVAL;
        return n->mechanisms & 1U << SASL_OAUTHBEARER ? validator_new(n->name, s, &o->api.validator, why) : 0;
}

int listening_prepare(struct listening *l, const struct broker_config *c, struct reason *why)
{
        l->config = &c->named;
        for (size_t i = 0; i < c->named.n; i++) {
                const struct named_listener *n = &c->named.items[i];
                struct reason cause = {"out of memory"};

                l->items[i].api = (struct api_listener){.name = n->name,
                                                        .secondary = i != c->named.inter_broker,
                                                        .clients_only = !n->accepts_brokers,
                                                        .mechanisms = n->mechanisms,
                                                        .plain_jaas = security_jaas(&n->settings, SASL_PLAIN),
                                                        .max_reauth_ms = n->max_reauth_ms};
                l->uses_scram |= (n->mechanisms & SASL_SCRAM_BITS) != 0;
                warn_of_client_auth(c, n);
                if (prepare_listener(&l->items[i], n, &cause) < 0)
                        return reason_set(why, "listener %s: %.680s", n->name, cause.text);
        }
        return prepare_login(l, c, why) < 0
                       ? -EINVAL
                       : zk_auth_configure(c->zookeeper_digest_file, c->zookeeper_set_acl, why);
}

static struct tls_demands demands_on(const struct listening *l, size_t i)
{
        const struct named_listener *n = &l->config->items[i];
        const char *client_auth = n->settings.tls.client_auth;
        bool is_between_brokers = i == l->config->inter_broker;

        return (struct tls_demands){.host = n->advertised.host,
                                    .shares_trust_store = is_between_brokers,
                                    .as_server = true,
                                    .as_client = is_between_brokers && is_set(client_auth) &&
                                                 strcasecmp(client_auth, "none") != 0};
}

int listening_check_certificates(const struct listening *l, struct reason *why)
{
        for (size_t i = 0; i < l->config->n; i++) {
                const struct tls_demands d = demands_on(l, i);
                /* The outgoing context has the same certificate, and also knows the system's CAs. */
                struct tls_context *tls = d.shares_trust_store ? login_tls_context() : l->items[i].tls;
                struct reason cause;

                if (!tls || tls_context_check(tls, &d, &cause) == 0)
                        continue;
                /* Brokers could not connect to each other. What clients verify is unknown. */
                if (d.shares_trust_store)
                        return reason_set(why, "listener %s: %.680s", l->items[i].api.name, cause.text);
                slog_warning("tls-certificate-invalid",
                             "clients that verify this listener's certificate cannot connect",
                             SL_STR("listener", l->items[i].api.name), SL_STR("why", cause.text));
        }
        return 0;
}

static void reload(struct tls_context *tls, const char *name, struct tls_demands d, bool force)
{
        struct reason why = {"out of memory"};
        int r = tls ? tls_context_reload(tls, force ? NULL : &d, &why) : 0;

        if (r < 0)
                slog_error("tls-reload-failed", "keeping the previous certificates", SL_STR("listener", name),
                           SL_STR("why", why.text));
        else if (r > 0)
                slog_notice("tls-reloaded", "new connections use the reloaded certificates",
                            SL_STR("listener", name));
}

void listening_reload(struct listening *l, bool force)
{
        reload(login_tls_context(), "outgoing", demands_on(l, l->config->inter_broker), force);
        for (size_t i = 0; i < l->config->n; i++)
                reload(l->items[i].tls, l->items[i].api.name, demands_on(l, i), force);
}

static int on_reload_timer(struct loop *loop, void *userdata)
{
        (void)loop;
        listening_reload(userdata, false);
        return 0;
}

static int64_t read_expiry(void *tls)
{
        return tls_context_expiry_s(tls);
}

static int watch_certificate(struct listening *l, struct open_listener *o, struct loop *loop)
{
        int r = l->reload_timer ? 0 : loop_add_timer(loop, on_reload_timer, l, &l->reload_timer);

        if (r < 0)
                return r;
        loop_timer_arm(l->reload_timer, RELOAD_INTERVAL_MS, RELOAD_INTERVAL_MS);
        (void)snprintf(o->label, sizeof(o->label), "listener=\"%s\"", o->api.name);
        o->expiry = (struct metric){.type = METRIC_T_CALLBACK,
                                    .name = "stepdown_tls_certificate_expiry_timestamp_seconds",
                                    .help = "When the listener's certificate chain expires",
                                    .labels = o->label,
                                    .read = read_expiry,
                                    .userdata = o->tls};
        metrics_register(&o->expiry);
        return 0;
}

/* False if another server has the port, or if the host lacks the numeric @address. */
static bool can_bind(const char *address, uint16_t port)
{
        cleanup_with(closep) int fd = -1;
        struct addrinfo *found;
        bool bound;

        if (listen_address(address, port, &found) < 0)
                return false;
        fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                bind(fd, found->ai_addr, found->ai_addrlen) == 0;
        freeaddrinfo(found);
        return bound;
}

/* Clients resolve "localhost" to either loopback address, and not all of them try the other one, so that name
 * binds both. The second socket uses up one of @spare_sockets. Returns the port, or -errno. */
static int bind_listener(struct net_server *net, const struct listener *l,
                         const struct net_listener_options *o, size_t *spare_sockets)
{
        int port;

        if (strcmp(l->host, "localhost") != 0 || *spare_sockets == 0 || !can_bind("127.0.0.1", l->port))
                return net_server_listen(net, l->host, l->port, o);
        port = net_server_listen(net, "127.0.0.1", l->port, o);
        if (port < 0 || !can_bind("::1", (uint16_t)port))
                return port;
        --*spare_sockets;
        return net_server_listen(net, "::1", (uint16_t)port, o);
}

int listening_open(struct listening *l, struct net_server *net, struct loop *control_loop)
{
        size_t spare_sockets = NET_LISTENERS_MAX - l->config->n;

        for (size_t i = 0; i < l->config->n; i++) {
                const struct named_listener *n = &l->config->items[i];
                struct open_listener *o = &l->items[i];
                int port = bind_listener(net, &n->bound,
                                         &(struct net_listener_options){o->tls, n->mechanisms != 0, &o->api},
                                         &spare_sockets);

                if (port < 0)
                        return port;
                o->bound_port = (uint16_t)port;
                o->advertised_port = n->advertised.port != 0 ? n->advertised.port : (uint16_t)port;
                if (o->tls && watch_certificate(l, o, control_loop) < 0)
                        return -ENOMEM;
                if (!listener_requires_login(n) && !listener_is_loopback(&n->bound))
                        slog_warning("listener-unauthenticated",
                                     "anyone who can reach this listener can use it; enable SASL or set "
                                     "ssl.client.auth to required",
                                     SL_STR("listener", n->name));
        }
        return own_address_new(control_loop, &l->config->items[l->config->inter_broker],
                               l->items[l->config->inter_broker].advertised_port, &l->own_address);
}

void listening_done(struct listening *l)
{
        l->reload_timer = loop_timer_remove(l->reload_timer);
        l->own_address = own_address_free(l->own_address);
        for (struct open_listener *o = l->items; o < l->items + LISTENERS_MAX; o++) {
                if (o->expiry.name)
                        metrics_unregister(&o->expiry);
                o->tls = tls_context_free(o->tls);
                o->api.validator = validator_free(o->api.validator);
                o->api.mapping = principal_mapping_free(o->api.mapping);
        }
}
