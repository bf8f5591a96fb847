#include "client/config_providers.h"

#include "auth/security_settings.h"
#include "base/fs.h"
#include "base/properties.h"
#include "base/text.h"

#define FILE_MAX_BYTES ((size_t)1024 * 1024)
#define REFERENCES_MAX 256 /* each may read a file */

/* ${PROVIDER:KEY} or ${PROVIDER:PATH:KEY} */
struct reference {
        const char *provider, *path, *key;
        struct arena *scratch; /* holds the file that it names, until the value has been copied */
};

int property_read_text(const char *path, struct arena *arena, char **ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf content = {0};
        int r = fs_read_text(path, FILE_MAX_BYTES, &content);

        if (r < 0)
                return reason_set(why, "cannot read %s: %s", path, fs_text_error(r));
        *ret = arena_strndup(arena, (const char *)content.data, content.len);
        return *ret ? 0 : reason_set(why, "out of memory");
}

static int load(struct property_file *f, const char *path, bool is_latin1, struct reason *why)
{
        char *text, *key, *value;
        int r = f->read(path, f->arena, &text, why);

        if (r < 0)
                return r;
        if (is_latin1) {
                cleanup_with(freep) char *converted = properties_from_latin1(text);

                text = converted ? arena_strndup(f->arena, converted, strlen(converted)) : NULL;
                if (!text)
                        return reason_set(why, "out of memory");
        }
        for (f->last = NULL; (r = properties_next(&text, &key, &value)) > 0;) {
                struct property *p = arena_alloc(f->arena, 1, sizeof(*p));

                if (!p)
                        return reason_set(why, "out of memory");
                *p = (struct property){key, value, f->last};
                f->last = p;
        }
        return r < 0 ? reason_set(why, "%s has a malformed \\u escape; write a backslash as \\\\", path) : 0;
}

int property_file_load(struct property_file *f, const char *path, struct reason *why)
{
        return load(f, path, false, why);
}

static const char *find_raw(const struct property_file *f, const char *key)
{
        for (const struct property *p = f->last; p; p = p->earlier)
                if (strcmp(p->key, key) == 0)
                        return p->value;
        return NULL;
}

/* @name: a file in the directory @path, or NULL. Returns NULL if memory runs out. */
static const char *locate(const struct property_file *f, const char *path, const char *name, struct buf *out)
{
        if (path[0] != '/' && f->directory && buf_printf(out, "%s/", f->directory) < 0)
                return NULL;
        return buf_printf(out, "%s%s%s", path, name ? "/" : "", name ?: "") < 0 ? NULL : buf_cstr(out);
}

static int from_file(struct property_file *f, const struct reference *ref, const char **ret,
                     struct reason *why)
{
        struct property_file other = {.arena = ref->scratch, .read = f->read};
        cleanup_with(buf_donep) struct buf path = {0};

        if (!locate(f, ref->path, NULL, &path))
                return reason_set(why, "out of memory");
        if (load(&other, buf_cstr(&path), strcmp(ref->provider, SERVER_PROPERTIES_PROVIDER) == 0, why) < 0)
                return -EINVAL;
        *ret = find_raw(&other, ref->key);
        return *ret ? 0 : reason_set(why, "%s has no key %s", ref->path, ref->key);
}

static int from_directory(const struct property_file *f, const struct reference *ref, const char **ret,
                          struct reason *why)
{
        cleanup_with(buf_donep) struct buf path = {0};
        char *text;

        if (!locate(f, ref->path, ref->key, &path))
                return reason_set(why, "out of memory");
        if (f->read(buf_cstr(&path), ref->scratch, &text, why) < 0)
                return -EINVAL;
        for (size_t n = strlen(text); n > 0 && strchr("\r\n", text[n - 1]); n--)
                text[n - 1] = '\0';
        *ret = text;
        return 0;
}

/* Sets *ret to NULL if the text is no reference: as in Kafka, it then stays as it is. */
static int resolve(struct property_file *f, const struct reference *ref, const char **ret, struct reason *why)
{
        static const char *const usual_names[] = {"file", "env", "dir", "directory", NULL};
        const char *class, *simple;
        char class_key[256];

        *ret = NULL;
        if (!list_has(find_raw(f, "config.providers") ?: "", ',', ref->provider))
                return find_name(usual_names, wire_str(ref->provider)) < 0
                               ? 0
                               : reason_set(why,
                                            "add %s to config.providers, and set config.providers.%s.class",
                                            ref->provider, ref->provider);
        (void)snprintf(class_key, sizeof(class_key), "config.providers.%s.class", ref->provider);
        class = find_raw(f, class_key);
        if (!class)
                return reason_set(why, "set %s", class_key);
        simple = strrchr(class, '.') ? strrchr(class, '.') + 1 : class;
        if (strcmp(simple, "EnvVarConfigProvider") == 0) {
                *ret = f->environment ? json_string_value(json_object_get(f->environment, ref->key))
                                      : getenv(ref->key);
                return *ret ? 0 : reason_set(why, "the environment variable %s is not set", ref->key);
        }
        if (strcmp(simple, "FileConfigProvider") != 0 && strcmp(simple, "DirectoryConfigProvider") != 0)
                return reason_set(why,
                                  "the Java class %s cannot be used; put the value in a file and use "
                                  "FileConfigProvider",
                                  class);
        if (!is_set(ref->path))
                return reason_set(why, "write the reference as ${%s:PATH:KEY}", ref->provider);
        return simple[0] == 'F' ? from_file(f, ref, ret, why) : from_directory(f, ref, ret, why);
}

/* @inner: the text between the braces. */
static int resolve_text(struct property_file *f, struct arena *scratch, const char *inner, size_t len,
                        const char **ret, struct reason *why)
{
        cleanup_with(freep) char *copy = strndup(inner, len);
        char *rest = copy;
        struct reference ref = {.provider = strsep(&rest, ":"), .scratch = scratch};

        *ret = NULL;
        if (!copy)
                return reason_set(why, "out of memory");
        if (!rest)
                return 0;
        if (++f->n_references > REFERENCES_MAX)
                return reason_set(why, "the settings have more than %d references to providers",
                                  REFERENCES_MAX);
        if (strchr(rest, ':'))
                ref.path = strsep(&rest, ":");
        ref.key = rest;
        return resolve(f, &ref, ret, why);
}

int property_file_get(struct property_file *f, const char *key, char **ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf out = {.ceiling = FILE_MAX_BYTES};
        const char *at = find_raw(f, key), *open, *close, *value;
        struct reason cause;
        int r = 0;

        *ret = NULL;
        if (!at)
                return 0;
        for (; r == 0 && (open = strstr(at, "${")) && (close = strchr(open, '}')); at = close + 1) {
                cleanup_with(arena_donep) struct arena scratch = {0};

                if (resolve_text(f, &scratch, open + 2, (size_t)(close - open - 2), &value, &cause) < 0)
                        return reason_set(why, "%.100s: %.600s", key, cause.text);
                r = buf_printf(&out, "%.*s%s", (int)((value ? open : close + 1) - at), at, value ?: "");
        }
        if (r == 0 && buf_append_str(&out, at) == 0 && buf_cstr(&out))
                *ret = arena_strndup(f->arena, buf_cstr(&out), out.len);
        if (!*ret)
                return reason_set(why, "%.100s: the value is too long", key);
        return text_is_utf8(*ret) ? 0
                                  : reason_set(why,
                                               "%.100s: the value is not UTF-8; in a properties file, write "
                                               "other characters than ASCII as \\uXXXX",
                                               key);
}
