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

/* One way to decode the files. */
struct reading {
        struct arena strings;
        struct client_settings settings;
        bool valid, ambiguous;
        struct reason why;
};

static void reading_done(struct reading *r)
{
        arena_done(&r->strings);
}

static void read_files(const char *path, bool as_java, struct reading *r)
{
        struct property_file file = {.arena = &r->strings, .read = property_read_text, .as_java = as_java};

        r->valid = client_settings_read(&file, path, getenv("KAFKA_OPTS"), &r->settings, &r->why) == 0;
        r->ambiguous = file.ambiguous;
}

/* The identity takes over the strings of @r. */
static int make_identity(struct reading *r, struct identity **ret)
{
        cleanup_with(identity_unrefp) struct identity *id = NULL;
        const struct client_settings *s = &r->settings;

        if (identity_new(&s->security, &id, &r->why) < 0 ||
            (PROTOCOL_HAS_SASL(id->protocol) && make_sasl(s, &id->sasl, &r->why) < 0))
                return -EINVAL;
        id->strings = r->strings;
        r->strings = (struct arena){0};
        *ret = TAKE_PTR(id);
        return 0;
}

static int add_identity(struct reading *r, const char *path, const struct identity *previous,
                        struct identities *list)
{
        cleanup_with(identity_unrefp) struct identity *id = NULL;
        const struct client_settings *s = &r->settings;

        if (!r->valid)
                return -EINVAL;
        /* The Kerberos library takes another configuration file only from the environment. */
        if (!previous && list->n == 0 && is_set(s->krb5_conf)) {
                if (setenv("KRB5_CONFIG", s->krb5_conf, 1) < 0)
                        return reason_set(&r->why, "out of memory");
        }
        if (make_identity(r, &id) < 0)
                return -EINVAL;
        /* A file that is being rewritten is empty for a moment, and must not switch TLS or SASL off. */
        if (previous && id->protocol != previous->protocol)
                return reason_set(&r->why, "security.protocol in %s changed, which needs a restart", path);
        id->refresh = refresh;
        list->items[list->n++] = TAKE_PTR(id);
        return 0;
}

/* With @previous, an unchanged file installs nothing. A password with an accent means one thing to librdkafka
 * and another to Java, and only the store or the broker knows which is right, so both are installed. */
static int load(const char *path, const struct identity *previous, struct reason *why)
{
        cleanup_with(reading_done) struct reading utf8 = {.why = {"out of memory"}}, java = {0};
        struct identities readings = {0};

        read_files(path, false, &utf8);
        if (utf8.valid && previous && memcmp(utf8.settings.digest, loaded.digest, sizeof(loaded.digest)) == 0)
                return 0;
        if (utf8.valid && utf8.ambiguous && is_regular(path))
                read_files(path, true, &java);
        (void)add_identity(&utf8, path, previous, &readings); /* either reading suffices */
        /* The protocols differ only if the file was being rewritten. */
        if (memcmp(utf8.settings.digest, java.settings.digest, sizeof(loaded.digest)) != 0 &&
            strcmp(utf8.settings.security.protocol ?: "", java.settings.security.protocol ?: "") == 0)
                (void)add_identity(&java, path, previous, &readings);
        if (readings.n == 0) {
                *why = utf8.why;
                return -EINVAL;
        }
        memcpy(loaded.digest, utf8.settings.digest, sizeof(loaded.digest));
        identities_install(&readings, previous != NULL);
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
        if (r <= 0 && identities_renew_stores(&why) < 0)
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
        cleanup_with(reading_done) struct reading r = {.why = {"out of memory"}};

        read_files(path, true, &r);
        if (r.valid && make_identity(&r, ret) == 0)
                return 0;
        *why = r.why;
        return -EINVAL;
}
