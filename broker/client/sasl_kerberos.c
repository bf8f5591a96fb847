/* With a keytab, tickets are kept in a private cache in memory. The Kerberos library gets new ones from the
 * keytab, which it reads again each time, when half of their lifetime has passed. */
#include "client/sasl_kerberos.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <pthread.h>
#include <sasl/sasl.h>

#include "base/portable.h"
#include "base/text.h"

#define ROUNDS_MAX       5
#define CALLBACK(id, fn) ((sasl_callback_t){(id), (int (*)(void))(void (*)(void))(fn), NULL})

struct kerberos_login {
        struct sasl_login base;
        struct kerberos_settings settings;
        bool uses_keytab;
        char cache[48];
};

struct conversation {
        gss_cred_id_t credential;
        sasl_conn_t *conn;
        const char *token;
        unsigned token_len;
};

/* Held while the libraries run, never while waiting for a broker. One login thus fetches the tickets that
 * the others need, and a silent KDC holds one request. */
static pthread_mutex_t library_lock = PTHREAD_MUTEX_INITIALIZER;

static bool is_true(const char *option)
{
        return is_set(option) && (strcasecmp(option, "true") == 0 || strcasecmp(option, "yes") == 0);
}

static int verify_file(void *context, const char *path, sasl_verify_type_t type)
{
        (void)context;
        return type == SASL_VRFY_PLUGIN && strstr(path, "/libgssapiv2.") ? SASL_OK : SASL_CONTINUE;
}

static int discard_log(void *context, int level, const char *message)
{
        (void)context, (void)level, (void)message;
        return SASL_OK;
}

/* Kafka accepts no authorization ID other than the principal. */
static int get_empty_user(void *context, int id, const char **ret, unsigned *ret_len)
{
        (void)context, (void)id;
        *ret = "";
        if (ret_len)
                *ret_len = 0;
        return SASL_OK;
}

static int load_plugin(struct reason *why)
{
        static sasl_callback_t callbacks[4];

        if (callbacks[0].id == SASL_CB_LIST_END) {
                cleanup_with(freep) char *plugins = portable_sasl_directory();

                if (plugins)
                        (void)sasl_set_path(SASL_PATH_TYPE_PLUGIN, plugins); /* a failure shows below */
                callbacks[0] = CALLBACK(SASL_CB_VERIFYFILE, verify_file);
                callbacks[1] = CALLBACK(SASL_CB_LOG, discard_log);
                callbacks[2] = CALLBACK(SASL_CB_USER, get_empty_user);
                if (sasl_client_init(callbacks) != SASL_OK)
                        return reason_set(why, "cannot initialize Cyrus SASL");
        }
        if (!sasl_global_listmech() || find_name(sasl_global_listmech(), wire_str("GSSAPI")) < 0)
                return reason_set(why, "Cyrus SASL has no plugin for GSSAPI; install "
                                       "libsasl2-modules-gssapi-mit (Debian) or cyrus-sasl-gssapi (RHEL)");
        return 0;
}

static int explain(const struct kerberos_login *k, OM_uint32 major, OM_uint32 minor, struct reason *why)
{
        gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
        OM_uint32 ignored, more = 0;

        (void)gss_display_status(&ignored, minor ?: major, minor ? GSS_C_MECH_CODE : GSS_C_GSS_CODE,
                                 GSS_C_NO_OID, &more, &text);
        reason_format(why, "cannot get a Kerberos ticket: %.*s; %s", (int)MIN(text.length, (size_t)400),
                      text.value ? (const char *)text.value : "",
                      k->uses_keytab ? "check keyTab, principal and krb5.conf"
                                     : "run kinit, or use a keytab");
        (void)gss_release_buffer(&ignored, &text);
        return -EINVAL;
}

static int acquire(const struct kerberos_login *k, bool from_keytab, gss_cred_id_t *ret, struct reason *why)
{
        const struct kerberos_settings *s = &k->settings;
        gss_OID_set_desc only_kerberos = {1, (gss_OID)gss_mech_krb5};
        gss_key_value_element_desc elements[2];
        gss_key_value_set_desc store = {0, elements};
        gss_name_t name = GSS_C_NO_NAME;
        OM_uint32 major = GSS_S_COMPLETE, minor = 0, ignored;

        if (from_keytab || is_set(s->ticket_cache))
                elements[store.count++] =
                        (gss_key_value_element_desc){"ccache", from_keytab ? k->cache : s->ticket_cache};
        if (from_keytab)
                elements[store.count++] = (gss_key_value_element_desc){
                        "client_keytab",
                        is_set(s->keytab) ? without_file_scheme(s->keytab) : "/etc/krb5.keytab"};
        if (is_set(s->principal))
                major = gss_import_name(&minor, &(gss_buffer_desc){strlen(s->principal), s->principal},
                                        (gss_OID)GSS_KRB5_NT_PRINCIPAL_NAME, &name);
        if (major == GSS_S_COMPLETE)
                major = gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &only_kerberos, GSS_C_INITIATE,
                                              store.count > 0 ? &store : GSS_C_NO_CRED_STORE, ret, NULL,
                                              NULL);
        (void)gss_release_name(&ignored, &name);
        return major == GSS_S_COMPLETE ? 0 : explain(k, major, minor, why);
}

/* 1: complete; 0: the broker must send another token. */
static int outcome_of(int result, const struct conversation *c, struct reason *why)
{
        char detail[500];

        if (result == SASL_OK || result == SASL_CONTINUE)
                return result == SASL_OK;
        text_copy(detail, sizeof(detail), c->conn ? sasl_errdetail(c->conn) : "out of memory");
        return reason_set(why, "Kerberos failed: %s; check sasl.kerberos.service.name and krb5.conf", detail);
}

static int begin(const struct kerberos_login *k, struct sasl_channel *ch, struct conversation *c)
{
        /* Kafka has no security layer, which a strength of 0 excludes. */
        const sasl_security_properties_t no_layer = {0};
        int r = -ENOENT;

        /* Java's order: the ticket cache, then the keytab. */
        if (!k->uses_keytab || is_true(k->settings.use_ticket_cache))
                r = acquire(k, false, &c->credential, &ch->why);
        if (r < 0 && k->uses_keytab)
                r = acquire(k, true, &c->credential, &ch->why);
        if (r < 0)
                return r;
        r = sasl_client_new(k->settings.service, ch->host, NULL, NULL, NULL, 0, &c->conn);
        if (r == SASL_OK)
                r = sasl_setprop(c->conn, SASL_SEC_PROPS, &no_layer);
        if (r == SASL_OK)
                r = sasl_setprop(c->conn, SASL_GSS_CREDS, c->credential);
        if (r == SASL_OK)
                r = sasl_client_start(c->conn, "GSSAPI", NULL, &c->token, &c->token_len, NULL);
        return outcome_of(r, c, &ch->why);
}

/* Without @challenge, the first step. */
static int step(const struct kerberos_login *k, struct sasl_channel *ch, const struct wire_bytes *challenge,
                struct conversation *c)
{
        int r;

        ch->stall = "Kerberos timed out; check that the KDC in krb5.conf and the name servers respond";
        pthread_mutex_lock(&library_lock);
        if (ch->cancelled)
                r = reason_set(&ch->why, "the login was cancelled");
        else if (!challenge)
                r = begin(k, ch, c);
        else
                r = outcome_of(sasl_client_step(c->conn, (const char *)challenge->data,
                                                MAX(challenge->len, 0), NULL, &c->token, &c->token_len),
                               c, &ch->why);
        pthread_mutex_unlock(&library_lock);
        ch->stall = NULL;
        return r;
}

static void conversation_done(struct conversation *c)
{
        OM_uint32 ignored;

        sasl_dispose(&c->conn);
        (void)gss_release_cred(&ignored, &c->credential);
}

static void forget_tickets(const struct kerberos_login *k)
{
        krb5_context context;
        krb5_ccache cache;

        if (!k->uses_keytab || krb5_init_context(&context) != 0)
                return;
        if (krb5_cc_resolve(context, k->cache, &cache) == 0)
                (void)krb5_cc_destroy(context, cache); /* at worst, they stay until they expire */
        krb5_free_context(context);
}

static int run_kerberos(struct sasl_login *self, struct sasl_channel *ch)
{
        const struct kerberos_login *k = container_of(self, struct kerberos_login, base);
        cleanup_with(conversation_done) struct conversation c = {0};
        struct wire_bytes challenge;
        int done = 0, r = 0;

        for (int round = 0; r == 0 && done == 0; round++) {
                done = round < ROUNDS_MAX
                               ? step(k, ch, round > 0 ? &challenge : NULL, &c)
                               : reason_set(&ch->why, "the broker does not end the GSSAPI exchange");
                r = done < 0 ? done
                             : ch->exchange(ch,
                                            (struct wire_bytes){(const uint8_t *)(c.token ?: ""),
                                                                (int32_t)c.token_len},
                                            &challenge);
        }
        /* After the broker's key has changed, a cached ticket would be rejected until it expires. */
        if (r == -EACCES) {
                pthread_mutex_lock(&library_lock);
                forget_tickets(k);
                pthread_mutex_unlock(&library_lock);
        }
        return r;
}

static void kerberos_free(struct sasl_login *self)
{
        struct kerberos_login *k = container_of(self, struct kerberos_login, base);

        forget_tickets(k);
        free(k);
}

int sasl_kerberos_new(const struct kerberos_settings *s, struct sasl_login **ret, struct reason *why)
{
        cleanup_with(freep) struct kerberos_login *k = calloc(1, sizeof(*k));

        if (!k)
                return reason_set(why, "out of memory");
        if (!is_set(s->service))
                return reason_set(why, "Kerberos needs sasl.kerberos.service.name, which is usually kafka");
        *k = (struct kerberos_login){
                .base = {"GSSAPI", run_kerberos, kerberos_free},
                .settings = *s,
                .uses_keytab = is_set(s->use_keytab) ? is_true(s->use_keytab) : is_set(s->keytab),
        };
        (void)snprintf(k->cache, sizeof(k->cache), "MEMORY:stepdown-%p", (void *)k);
        if (k->uses_keytab && is_set(s->keytab) && !is_true(s->use_ticket_cache) && s->keytab[0] == '/' &&
            access(s->keytab, R_OK) < 0)
                return reason_set(why, "cannot read the keytab %s: %s", s->keytab, strerror(errno));
        if (load_plugin(why) < 0)
                return -EINVAL;
        *ret = &TAKE_PTR(k)->base;
        return 0;
}
