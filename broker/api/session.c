#include "api/session.h"

#include <arpa/inet.h>
#include <assert.h>

#include "base/clock.h"
#include "base/parse.h"
#include "principal/mapping.h"
#include "principal/validator.h"
#include "security/store.h"
#include "transport/subject.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

METRIC_COUNTER(failures, "stepdown_authentication_failures_total",
               "Failed SASL logins, and certificates that no rule maps");

void session_metrics_register(void)
{
        metrics_register(&failures);
}

void api_free_session(void *session)
{
        struct api_session *s = session;

        sasl_exchange_free(s->exchange);
        free((char *)s->identity.principal.data);
        free((char *)s->identity.alias.data);
        free(s);
}

static void set_host(struct acl_identity *who, const char *peer)
{
        struct in6_addr v6;
        size_t used = 0;

        (void)snprintf(who->host, sizeof(who->host), "%.*s",
                       (int)strcspn(peer + (*peer == '['), *peer == '[' ? "]%" : ":"), peer + (*peer == '['));
        if (inet_pton(AF_INET6, who->host, &v6) != 1)
                return;
        if (IN6_IS_ADDR_V4MAPPED(&v6))
                inet_ntop(AF_INET, v6.s6_addr + 12, who->host, sizeof(who->host));
        else
                for (int i = 0; i < 8; i++)
                        used += (size_t)snprintf(who->host + used, sizeof(who->host) - used, "%s%x",
                                                 i ? ":" : "", ntohs(v6.s6_addr16[i]));
}

static char *principal_of(const char *user)
{
        char *principal;

        return asprintf(&principal, "User:%s", user) < 0 ? NULL : principal;
}

/* Re-authentication must not change the principal. */
static int identify(struct api *a, struct api_session *s, const char *user)
{
        cleanup_with(freep) char *principal = principal_of(user);

        if (!principal)
                return -ENOMEM;
        if (!s->identity.principal.data) {
                s->unrestricted = !a->env.authorizes || list_has(a->env.super_users, ';', principal);
                s->identity.principal = wire_str(TAKE_PTR(principal));
        } else if (!wire_str_equal(s->identity.principal, principal)) {
                return -EACCES;
        }
        s->state = SESSION_AUTHENTICATED;
        return 0;
}

static void report_failure(struct api *a, struct net_request *net, const char *why, const char *user)
{
        int64_t suppressed;

        metric_add(&failures, 1);
        if (slog_gate_pass(&a->failed_logins, clock_mono_ms(), &suppressed))
                slog_warning("authentication-failed", why, SL_STR("user", user),
                             SL_STR("listener", api_listener_of(net)->name), SL_STR("peer", net->peer),
                             SL_INT("suppressed", suppressed));
}

static void reject(struct api *a, struct net_request *net, const char *why, const char *user)
{
        report_failure(a, net, why, user);
        net_request_make_last(net);
}

/* Before 2.6.1, librdkafka repeats its 32-byte SCRAM nonce in the final message. */
static const char *failure_cause(struct wire_bytes token)
{
        static const char start[] = "c=biws,r=";
        const size_t n = strlen(start), nonce = 32;

        if (token.len > (int32_t)(n + 2 * nonce) && memcmp(token.data, start, n) == 0 &&
            memcmp(token.data + n, token.data + n + nonce, nonce) == 0)
                return "Authentication failed: invalid SCRAM nonce; upgrade to librdkafka 2.6.1 or later, or "
                       "use PLAIN";
        return "Authentication failed: wrong user name or password for this SASL mechanism";
}

static int step_password(struct api *a, struct net_request *net, struct wire_bytes token, struct buf *out)
{
        struct api_session *s = *net->session;
        struct wire_bytes answer;
        int r = sasl_exchange_step(s->exchange, token, &answer);

        if (r < 0 || (answer.len > 0 && buf_append(out, answer.data, (size_t)answer.len) < 0) ||
            (r == 1 && identify(a, s, sasl_exchange_user(s->exchange)) < 0)) {
                s->problem = failure_cause(token);
                report_failure(a, net, s->problem, sasl_exchange_user(s->exchange));
                r = -EACCES;
        }
        if (r != 0)
                s->exchange = sasl_exchange_free(s->exchange);
        return r;
}

/* RFC 7628 reports a failure in a challenge, and ends the exchange when the client has acknowledged that. */
static int step_bearer(struct api *a, struct net_request *net, struct wire_bytes message, struct buf *out,
                       int64_t *lifetime_ms)
{
        struct api_session *s = *net->session;
        struct token_verdict verdict;
        int r;

        if (s->problem)
                return -EACCES;
        r = validator_check(api_listener_of(net)->validator, message, &verdict);
        if (r == 0 && identify(a, s, verdict.user) == 0) {
                /* A session must not outlive its token, or the provider could never withdraw access. */
                if (*lifetime_ms == 0 || verdict.lifetime_ms < *lifetime_ms)
                        *lifetime_ms = verdict.lifetime_ms;
                return 1;
        }
        s->problem = verdict.problem ?: "re-authentication must not change the user";
        report_failure(a, net, s->problem, verdict.user);
        return r == -EAGAIN ? r : buf_append_str(out, "{\"status\":\"invalid_token\"}");
}

/* Appends the server's token to @out. 0: the client must send another; 1: complete; -EAGAIN: undecided. */
static int step(struct api *a, struct net_request *net, struct wire_bytes token, struct buf *out)
{
        struct api_session *s = *net->session;
        int64_t lifetime_ms;
        int r;

        assert(s->state == SESSION_EXCHANGING || s->state == SESSION_EXCHANGING_RAW);
        assert(!s->exchange == (s->mechanism == SASL_OAUTHBEARER));
        assert(net->listener);
        lifetime_ms = api_listener_of(net)->max_reauth_ms[s->mechanism];
        r = s->exchange ? step_password(a, net, token, out) : step_bearer(a, net, token, out, &lifetime_ms);
        if (r < 0) {
                s->state = SESSION_NEW;
                net_request_make_last(net);
        } else if (r == 1) {
                s->expires_ms = lifetime_ms > 0 ? net->received_us / 1000 + lifetime_ms : 0;
                net_request_authenticated(net);
        }
        return r;
}

/* After SaslHandshake v0, tokens travel without Kafka headers. */
static void step_raw(struct api *a, struct net_request *net)
{
        cleanup_with(buf_donep) struct buf out = {0};
        uint32_t length = 0;

        if (buf_append(&out, &length, sizeof(length)) < 0 ||
            step(a, net, (struct wire_bytes){net->frame.data, (int32_t)net->frame.len}, &out) < 0) {
                net_request_abort(net);
                return;
        }
        length = htonl((uint32_t)(out.len - sizeof(length)));
        memcpy(out.data, &length, sizeof(length));
        net_request_reply(net, &out);
}

static int identify_by_certificate(struct api *a, struct api_session *s, struct net_request *net)
{
        const struct tls_subject *subject = net->subject;
        cleanup_with(freep) char *user = NULL;
        int r = principal_mapping_apply(api_listener_of(net)->mapping, subject->name, &user);

        /* Treating the client as ANONYMOUS, or by its subject, could give it rights that the rules withhold.
         */
        if (r < 0) {
                reject(a, net,
                       r == -ENOENT ? "no rule in ssl.principal.mapping.rules matches the certificate's "
                                      "subject; add one, or DEFAULT"
                                    : "cannot evaluate ssl.principal.mapping.rules for the certificate's "
                                      "subject; simplify the patterns",
                       subject->name);
                return r;
        }
        r = identify(a, s, user);
        if (r < 0 || !subject->legacy_name || strcmp(user, subject->name) != 0)
                return r;
        /* ACLs and super.users that were written for format version 2 must keep their effect. That version
         * had no rules, so a name that a rule has changed gets no alias. */
        s->identity.alias = wire_str(principal_of(subject->legacy_name));
        if (!s->identity.alias.data)
                return -ENOMEM;
        s->unrestricted = s->unrestricted || list_has(a->env.super_users, ';', s->identity.alias.data);
        return 0;
}

/* Before the ACLs are loaded the connection is closed, because clients treat a denial as final. */
static struct api_session *session_new(struct api *a, struct net_request *net)
{
        cleanup_with(freep) struct api_session *s = calloc(1, sizeof(*s));

        if (!s || (a->env.security && !security_store_is_ready(a->env.security)))
                return NULL;
        set_host(&s->identity, net->peer);
        if (api_listener_of(net)->mechanisms == 0 &&
            (net->subject ? identify_by_certificate(a, s, net) : identify(a, s, "ANONYMOUS")) < 0)
                api_free_session(TAKE_PTR(s));
        return TAKE_PTR(s);
}

bool session_begin(struct api *a, struct net_request *net)
{
        struct api_session *s = *net->session;

        if (!s)
                *net->session = s = session_new(a, net);
        if (!s)
                net_request_abort(net);
        else if (s->state == SESSION_EXCHANGING_RAW)
                step_raw(a, net);
        else
                return true;
        return false;
}

/* NULL unless it has logged in with SCRAM. */
static struct security_store *store_of_user(const struct api_session *s)
{
        return SASL_SCRAM_BITS & 1U << s->mechanism ? s->users.userdata : NULL;
}

static const char *user_of(const struct api_session *s)
{
        return s->identity.principal.data + strlen("User:");
}

bool session_is_revocable(const struct api_session *s)
{
        struct security_store *store = store_of_user(s);

        return !s->unrestricted || (store && !security_store_is_own_account(store, user_of(s), s->mechanism));
}

bool session_was_deleted(const struct api_session *s, uint32_t users_version)
{
        struct security_store *store = store_of_user(s);

        return store && security_store_has_deleted(store, user_of(s), s->mechanism, users_version);
}

static bool is_deleted(struct api_session *s)
{
        struct security_store *store = store_of_user(s);
        uint32_t version = store ? security_store_users_version(store) : 0;

        if (version == s->users_version)
                return false;
        if (session_was_deleted(s, s->users_version))
                return true;
        s->users_version = version;
        return false;
}

const char *session_objection(const struct net_request *net, int16_t key)
{
        struct api_session *s = *net->session;

        if (key == KEY_API_VERSIONS || key == KEY_SASL_HANDSHAKE || key == KEY_SASL_AUTHENTICATE)
                return NULL;
        if (s->state != SESSION_AUTHENTICATED)
                return "this listener requires SASL: check the client's security.protocol; closing the "
                       "connection";
        if (s->expires_ms > 0 && net->received_us / 1000 >= s->expires_ms)
                return "the client did not re-authenticate within connections.max.reauth.ms, or before its "
                       "token expired; closing the connection";
        /* Its ACLs may remain, and a consumer keeps its connection for good. */
        if (is_deleted(s))
                return "the user's SCRAM credential was deleted; closing the connection";
        return NULL;
}

static int16_t begin_exchange(struct api_request *r, int mechanism)
{
        struct api_session *s = r->session;

        if (r->listener->mechanisms == 0 || s->state == SESSION_EXCHANGING)
                return KAFKA_ILLEGAL_SASL_STATE;
        if (mechanism < 0 || !(r->listener->mechanisms & 1U << mechanism) ||
            (s->identity.principal.data && mechanism != (int)s->mechanism))
                return KAFKA_UNSUPPORTED_SASL_MECHANISM;
        s->mechanism = (enum sasl_mechanism)mechanism;
        s->users =
                (struct sasl_users){r->listener->plain_jaas, security_store_find_scram, r->api->env.security};
        if (SASL_SCRAM_BITS & 1U << mechanism && r->api->env.security)
                s->users_version = security_store_users_version(r->api->env.security);
        if (mechanism != SASL_OAUTHBEARER) {
                s->exchange = sasl_exchange_serve(s->mechanism, &s->users);
                if (!s->exchange)
                        return KAFKA_UNKNOWN_SERVER_ERROR;
        }
        s->state = r->header.api_version == 0 ? SESSION_EXCHANGING_RAW : SESSION_EXCHANGING;
        return KAFKA_NONE;
}

void api_handle_sasl_handshake(struct api_request *r)
{
        const struct sasl_handshake_request *req = r->body;
        struct wire_str names[N_SASL_MECHANISMS];
        struct sasl_handshake_response res = {
                begin_exchange(r, find_name(sasl_mechanism_names, req->mechanism)), {names, 0}};

        for (int m = 0; m < N_SASL_MECHANISMS; m++)
                if (r->listener->mechanisms & 1U << m)
                        names[res.mechanisms.n++] = wire_str(sasl_mechanism_names[m]);
        if (res.error_code != KAFKA_NONE && r->listener->mechanisms != 0)
                reject(r->api, r->net,
                       "the client's SASL mechanism is not in sasl.enabled.mechanisms, or its handshake is "
                       "out of order",
                       "");
        api_reply(r, &res);
}

void api_handle_sasl_authenticate(struct api_request *r)
{
        struct sasl_authenticate_response res = {.error_message = WIRE_NULL_STR};
        const struct sasl_authenticate_request *req = r->body;
        cleanup_with(buf_donep) struct buf token = {0};
        int e = r->session->state == SESSION_EXCHANGING ? step(r->api, r->net, req->auth_bytes, &token)
                                                        : -EPROTO;

        if (e == -EAGAIN) {
                api_abort(r); /* clients retry after a disconnection, but not after an error code */
                return;
        }
        if (e < 0) {
                res.error_code = e == -EPROTO ? KAFKA_ILLEGAL_SASL_STATE : KAFKA_SASL_AUTHENTICATION_FAILED;
                res.error_message = wire_str(e == -EPROTO ? "send SaslHandshake first" : r->session->problem);
        } else {
                res.auth_bytes = (struct wire_bytes){token.data, (int32_t)token.len};
        }
        if (e == 1 && r->header.api_version > 0 && r->session->expires_ms > 0)
                res.session_lifetime_ms = r->session->expires_ms - r->net->received_us / 1000;
        api_reply(r, &res);
}
