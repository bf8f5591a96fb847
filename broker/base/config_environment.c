#include "base/config_environment.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/slog.h"
#include "base/text.h"

#define KEY_SIZE 128

enum config_variable_fault {
        VARIABLE_SOUND,       /* it sets a key, or is not meant for this program */
        VARIABLE_UNKNOWN,     /* .key is the nearest one, or NULL */
        VARIABLE_UNSUPPORTED, /* see .why */
        VARIABLE_OF_KAFKA,    /* it sets .key in a Kafka image */
};

struct config_variable {
        enum config_variable_fault fault;
        const char *key, *why;
};

char *config_variable_name(const char *prefix, const char *key)
{
        char *name;

        if (asprintf(&name, "%s%s", prefix, key) < 0)
                return NULL;
        for (char *c = name + strlen(prefix); *c; c++)
                *c = *c == '.' || *c == '-' ? '_' : (char)toupper((unsigned char)*c);
        return name;
}

static const char *after(const char *name, const char *prefix)
{
        return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

static void spell_as_key(const char *words, char ret[KEY_SIZE])
{
        (void)snprintf(ret, KEY_SIZE, "%s", words);
        for (char *c = ret; *c; c++)
                *c = *c == '_' ? '.' : (char)tolower((unsigned char)*c);
}

/* Kubernetes describes each Service of a namespace to its pods, under the name of the Service. */
static bool describes_a_service(const char *name, const char *value)
{
        return fnmatch("*_@(SERVICE_HOST|SERVICE_PORT?(_*)|PORT_+([0-9])_@(TCP|UDP|SCTP)*)", name,
                       FNM_EXTMATCH) == 0 ||
               (fnmatch("*_PORT", name, 0) == 0 && strstr(value, "://"));
}

static bool belongs_to_another_program(const struct config_environment *e, const char *words)
{
        char pattern[256];

        (void)snprintf(pattern, sizeof(pattern), "@(%s)", e->others ?: "");
        return fnmatch(pattern, words, FNM_EXTMATCH) == 0;
}

static const struct config_row *find_row(const struct config_environment *e, const char *key)
{
        for (const struct config_row *row = e->rows; row < e->rows + e->n_rows; row++) {
                char spelled[KEY_SIZE];

                spell_as_key(row->key, spelled);
                if (fnmatch(spelled, key, 0) == 0)
                        return row;
        }
        return NULL;
}

static bool sets(const struct config_environment *e, const char *name, const struct config_row *row)
{
        cleanup_with(freep) char *right = config_variable_name(e->prefix, row->key);

        return !right || strcmp(name, right) == 0;
}

static struct config_variable judge_unknown(const struct config_environment *e, const char *key)
{
        struct config_variable v = {.fault = VARIABLE_UNKNOWN};
        size_t best = SIZE_MAX;

        for (size_t i = 0; i < e->n_rows; i++)
                if (e->rows[i].type != CONFIG_PREFIXED)
                        config_nearer(key, e->rows[i].key, &best, &v.key);
        return v;
}

/* Sets @key to the name's spelling as a key, unless the variable is sound. */
static struct config_variable judge(const struct config_environment *e, const char *name, const char *value,
                                    char key[KEY_SIZE])
{
        const char *own = after(name, e->prefix), *why = NULL;
        const char *kafkas = e->dialect ? after(name, "KAFKA_CFG_") ?: after(name, "KAFKA_") : NULL;
        enum config_key_class kind = CONFIG_KEY_UNKNOWN;
        const struct config_row *row;

        if ((!own && !kafkas) || describes_a_service(name, value) ||
            (own && belongs_to_another_program(e, own)))
                return (struct config_variable){VARIABLE_SOUND, NULL, NULL};
        spell_as_key(own ?: kafkas, key);
        row = find_row(e, key);
        /* An underscore in a listener's name could not be told from a dot. */
        if (row && row->type == CONFIG_PREFIXED)
                return (struct config_variable){VARIABLE_UNSUPPORTED, NULL,
                                                "put this key into the configuration file"};
        if (row && kafkas)
                return (struct config_variable){VARIABLE_OF_KAFKA, row->key, NULL};
        if (row && sets(e, name, row))
                return (struct config_variable){VARIABLE_SOUND, row->key, NULL};
        if (e->dialect && !row)
                kind = e->dialect->classify(key, value, &why);
        if (kind == CONFIG_KEY_IGNORED || kind == CONFIG_KEY_REJECTED)
                return (struct config_variable){VARIABLE_UNSUPPORTED, NULL, why};
        /* Kafka's scripts have variables of their own, such as KAFKA_HEAP_OPTS. */
        if (kind == CONFIG_KEY_HARMLESS || kafkas)
                return (struct config_variable){VARIABLE_SOUND, NULL, NULL};
        return judge_unknown(e, key);
}

static void warn(const struct config_environment *e, const char *name, const char *key,
                 struct config_variable v)
{
        cleanup_with(freep) char *right = v.key ? config_variable_name(e->prefix, v.key) : NULL;
        char why[512];

        if (v.fault == VARIABLE_UNSUPPORTED)
                (void)snprintf(why, sizeof(why), "it is not supported: %s", v.why);
        else if (right && v.fault == VARIABLE_OF_KAFKA)
                (void)snprintf(why, sizeof(why), "Stepdown does not read Kafka's variables; use %s", right);
        else if (right)
                (void)snprintf(why, sizeof(why), "the key is unknown; did you mean %s?", right);
        else
                text_copy(why, sizeof(why), "the key is unknown; --help-config lists the valid ones");
        slog_warning("config-variable-ignored", "this environment variable has no effect",
                     SL_STR("variable", name), SL_STR("key", key), SL_STR("why", why));
}

void config_environment_warn(const struct config_environment *e)
{
        for (char **entry = environ; *entry; entry++) {
                const char *equals = strchr(*entry, '=');
                cleanup_with(freep) char *name = equals ? strndup(*entry, (size_t)(equals - *entry)) : NULL;
                char key[KEY_SIZE];
                struct config_variable v =
                        name ? judge(e, name, equals + 1, key) : (struct config_variable){0};

                if (v.fault != VARIABLE_SOUND)
                        warn(e, name, key, v);
        }
}
