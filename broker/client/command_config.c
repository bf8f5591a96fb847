#include "client/command_config.h"

#include <pthread.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/slog.h"
#include "client/client_settings.h"
#include "client/identity.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
        char *path; /* NULL: it cannot be read twice */
        uint8_t digest[sizeof((struct client_settings){0}.digest)];
} loaded; /* lock */

static int make_sasl(const struct client_settings *s, struct sasl_login **ret, struct reason *why)
{
        const char *mechanism = s->security.mechanism;

        /* GSSAPI is Kafka's default, but a password shows that the mechanism was forgotten. */
        if (!is_set(mechanism) &&
            (is_set(s->kerberos.service) || strstr(s->security.jaas ?: "", "Krb5LoginModule")))
                mechanism = "GSSAPI";
        if (is_set(mechanism) && strcasecmp(mechanism, "GSSAPI") == 0)
                return sasl_kerberos_new(&s->kerberos, ret, why);
        if (is_set(mechanism) && strcasecmp(mechanism, "OAUTHBEARER") == 0)
                return sasl_oauth_new(&s->oauth, ret, why);
        return sasl_password_new(&s->security, ret, why);
}

/* A pipe cannot be read twice. */
static bool is_regular(const char *path)
{
        struct stat st;

        return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

static void refresh(void);

static int read_settings(const char *path, struct arena *strings, struct client_settings *ret,
                         struct reason *why)
{
        struct property_file file = {.arena = strings, .read = property_read_text};

        return client_settings_read(&file, path, getenv("KAFKA_OPTS"), ret, why);
}

/* The identity takes over @strings, which @s points into. */
static int make_identity(const struct client_settings *s, struct arena *strings, struct identity **ret,
                         struct reason *why)
{
        cleanup_with(identity_unrefp) struct identity *id = NULL;

        reason_format(why, "out of memory");
        if (identity_new(&s->security, &id, why) < 0 ||
            (PROTOCOL_HAS_SASL(id->protocol) && make_sasl(s, &id->sasl, why) < 0))
                return -EINVAL;
        id->strings = *strings;
        *strings = (struct arena){};
        *ret = TAKE_PTR(id);
        return 0;
}

/* With @previous, an unchanged file installs nothing. */
static int load(const char *path, const struct identity *previous, struct reason *why)
{
        cleanup_with(arena_donep) struct arena strings = {};
        cleanup_with(identity_unrefp) struct identity *id = NULL;
        struct client_settings s;

        if (read_settings(path, &strings, &s, why) < 0)
                return -EINVAL;
        if (previous && memcmp(s.digest, loaded.digest, sizeof(loaded.digest)) == 0)
                return 0;
        /* The Kerberos library takes another configuration file only from the environment. */
        if (!previous && is_set(s.krb5_conf) && setenv("KRB5_CONFIG", s.krb5_conf, 1) < 0)
                return reason_set(why, "out of memory");
        if (make_identity(&s, &strings, &id, why) < 0)
                return -EINVAL;
        /* A file that is being rewritten is empty for a moment, and must not switch TLS or SASL off. */
        if (previous && id->protocol != previous->protocol)
                return reason_set(why, "security.protocol in %s changed, which needs a restart", path);
        id->refresh = refresh;
        memcpy(loaded.digest, s.digest, sizeof(loaded.digest));
        identity_install(TAKE_PTR(id), previous != NULL);
        return 1;
}

static void refresh(void)
{
        static struct slog_gate gate;
        cleanup_with(identity_unrefp) struct identity *id = NULL;
        struct reason why = {"out of memory"};
        int64_t suppressed;
        int r;

        pthread_mutex_lock(&lock);
        id = identity_get();
        r = loaded.path ? load(loaded.path, id, &why) : 0;
        if (r > 0)
                slog_notice("client-settings-reloaded", "new connections use the changed client settings");
        else if (r < 0 && slog_gate_pass(&gate, clock_mono_ms(), &suppressed))
                slog_error("client-settings-reload-failed", "keeping the previous client settings",
                           SL_STR("why", why.text));
        if (r <= 0 && identity_renew_stores(id, &why) < 0)
                slog_error("tls-reload-failed", "keeping the previous certificates",
                           SL_STR("listener", "outgoing"), SL_STR("why", why.text));
        pthread_mutex_unlock(&lock);
}

int command_config_load(const char *path, struct reason *why)
{
        int r;

        path = path ? path : getenv("STEPDOWN_COMMAND_CONFIG");
        if (!is_set(path))
                return 0;
        pthread_mutex_lock(&lock);
        r = load(path, NULL, why);
        if (r >= 0) {
                free(loaded.path);
                loaded.path = is_regular(path) ? strdup(path) : NULL;
        }
        pthread_mutex_unlock(&lock);
        return MIN(r, 0);
}

int command_config_read(const char *path, struct identity **ret, struct reason *why)
{
        cleanup_with(arena_donep) struct arena strings = {};
        struct client_settings s;

        return read_settings(path, &strings, &s, why) < 0 ? -EINVAL : make_identity(&s, &strings, ret, why);
}
