#include "auth/sasl.h"

#include <gnutls/crypto.h>
#include <sasl/sasl.h>
#include <sasl/saslplug.h>

#define NAME                      "stepdown"
#define CALLBACK(id, fn, context) ((sasl_callback_t){(id), (int (*)(void))(void (*)(void))(fn), (context)})

struct sasl_exchange {
        sasl_conn_t *conn;
        sasl_callback_t callbacks[4];
        enum sasl_mechanism mechanism;
        bool started;
        char user[SASL_USER_MAX_BYTES + 1];
        struct sasl_users users;
};

/* The library passes no per-connection context to a credential plugin. */
static _Thread_local struct sasl_exchange *stepping;

static bool take_user(struct sasl_exchange *x, const char *user, size_t len)
{
        if (len == 0 || len >= sizeof(x->user) || memchr(user, '\0', len))
                return false;
        *(char *)mempcpy(x->user, user, len) = '\0';
        return true;
}

/* Supplies a stored credential in the format of RFC 5803. */
static int look_up_scram(void *context, sasl_server_params_t *p, unsigned flags, const char *user,
                         unsigned len)
{
        struct sasl_exchange *x = stepping;
        struct scram_credential c;
        char text[SCRAM_TEXT_SIZE];

        (void)context;
        if (x->mechanism == SASL_PLAIN || flags & SASL_AUXPROP_AUTHZID)
                return SASL_OK;
        if (!take_user(x, user, len) || !x->users.find_scram(x->users.userdata, x->user, x->mechanism, &c))
                return SASL_NOUSER;
        (void)snprintf(text, sizeof(text), "%s$%d:%s$%s:%s", sasl_mechanism_names[x->mechanism], c.iterations,
                       c.salt, c.stored_key, c.server_key);
        return p->utils->prop_set(p->propctx, "*authPassword", text, (int)strlen(text));
}

static int init_plugin(const sasl_utils_t *utils, int max_version, int *ret_version,
                       sasl_auxprop_plug_t **ret, const char *name)
{
        static sasl_auxprop_plug_t plugin = {.auxprop_lookup = look_up_scram, .name = (char *)NAME};

        (void)utils, (void)max_version, (void)name;
        *ret_version = SASL_AUXPROP_PLUG_VERSION;
        *ret = &plugin;
        return SASL_OK;
}

static bool is_password(const char *expected, const char *password, unsigned len)
{
        return len > 0 && strlen(expected) == len && gnutls_memcmp(expected, password, len) == 0;
}

static int check_plain(sasl_conn_t *conn, void *context, const char *user, const char *password, unsigned len,
                       struct propctx *properties)
{
        struct sasl_exchange *x = context;
        char expected[JAAS_WORD_SIZE];

        (void)conn, (void)properties;
        if (!take_user(x, user, strlen(user)) ||
            jaas_option(x->users.plain_jaas, "user_", user, expected) <= 0)
                return SASL_BADAUTH;
        return is_password(expected, password, len) ? SASL_OK : SASL_BADAUTH;
}

/* Cyrus SASL 2.1.28 leaks its copy of a name that exceeds its buffer, so such a name must not reach it. */
static int copy_name(sasl_conn_t *conn, void *context, const char *name, unsigned len, unsigned flags,
                     const char *realm, char *out, unsigned out_max, unsigned *ret_len)
{
        (void)conn, (void)context, (void)flags, (void)realm;
        if (len >= out_max)
                return SASL_BUFOVER;
        memmove(out, name, len);
        out[len] = '\0';
        *ret_len = len;
        return SASL_OK;
}

/* The system's SASL configuration and user databases must not admit anybody. */
static int get_option(void *context, const char *plugin, const char *option, const char **ret,
                      unsigned *ret_len)
{
        (void)context, (void)plugin;
        *ret = strcmp(option, "auxprop_plugin") == 0   ? NAME
               : strcmp(option, "pwcheck_method") == 0 ? "auxprop"
                                                       : NULL;
        if (*ret && ret_len)
                *ret_len = (unsigned)strlen(*ret);
        return *ret ? SASL_OK : SASL_FAIL;
}

static int verify_file(void *context, const char *path, sasl_verify_type_t type)
{
        (void)context;
        return type == SASL_VRFY_PLUGIN && (strstr(path, "/libplain.") || strstr(path, "/libscram."))
                       ? SASL_OK
                       : SASL_CONTINUE;
}

static int discard_log(void *context, int level, const char *message)
{
        (void)context, (void)level, (void)message;
        return SASL_OK;
}

int sasl_library_init(unsigned mechanisms, struct reason *why)
{
        static sasl_callback_t callbacks[4];

        if (callbacks[0].id == SASL_CB_LIST_END) {
                callbacks[0] = CALLBACK(SASL_CB_GETOPT, get_option, NULL);
                callbacks[1] = CALLBACK(SASL_CB_VERIFYFILE, verify_file, NULL);
                callbacks[2] = CALLBACK(SASL_CB_LOG, discard_log, NULL);
                if (sasl_server_init(callbacks, NAME) != SASL_OK ||
                    sasl_auxprop_add_plugin(NAME, init_plugin) != SASL_OK)
                        return reason_set(why, "cannot initialize Cyrus SASL");
        }
        for (int m = 0; m <= SASL_SCRAM_SHA_512; m++)
                if (mechanisms & 1U << m &&
                    (!sasl_global_listmech() ||
                     find_name(sasl_global_listmech(), wire_str(sasl_mechanism_names[m])) < 0))
                        return reason_set(
                                why,
                                "Cyrus SASL has no plugin for %s; install libsasl2-modules 2.1.28 or later",
                                sasl_mechanism_names[m]);
        return 0;
}

struct sasl_exchange *sasl_exchange_serve(enum sasl_mechanism m, const struct sasl_users *users)
{
        struct sasl_exchange *x = malloc(sizeof(*x));

        if (!x)
                return NULL;
        *x = (struct sasl_exchange){.mechanism = m, .users = *users};
        x->callbacks[0] = CALLBACK(SASL_CB_SERVER_USERDB_CHECKPASS, check_plain, x);
        x->callbacks[1] = CALLBACK(SASL_CB_CANON_USER, copy_name, NULL);
        return sasl_server_new("kafka", NAME, NULL, NULL, NULL, x->callbacks, SASL_SUCCESS_DATA, &x->conn) ==
                               SASL_OK
                       ? x
                       : sasl_exchange_free(x);
}

struct sasl_exchange *sasl_exchange_free(struct sasl_exchange *x)
{
        if (x)
                sasl_dispose(&x->conn);
        free(x);
        return NULL;
}

int sasl_exchange_step(struct sasl_exchange *x, struct wire_bytes token, struct wire_bytes *ret)
{
        const char *mechanism = sasl_mechanism_names[x->mechanism], *out = NULL;
        unsigned in_len = MAX(token.len, 0), out_len = 0;
        cleanup_with(freep) char *in = calloc(1, in_len + 1); /* the library reads the terminator */
        int r;

        if (!in || in_len == 0)
                return -EACCES;
        memcpy(in, token.data, in_len);
        if (x->mechanism != SASL_PLAIN && strlen(in) != in_len)
                return -EACCES;
        stepping = x;
        r = x->started ? sasl_server_step(x->conn, in, in_len, &out, &out_len)
                       : sasl_server_start(x->conn, mechanism, in, in_len, &out, &out_len);
        x->started = true;
        *ret = (struct wire_bytes){(const uint8_t *)out, (int32_t)out_len};
        return r == SASL_CONTINUE ? 0 : r == SASL_OK && x->user[0] ? 1 : -EACCES;
}

const char *sasl_exchange_user(const struct sasl_exchange *x)
{
        return x->user;
}
