/* A Java properties file as a configuration source. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/config_loader.h"
#include "base/properties.h"
#include "base/text.h"

#define MAX_SETTINGS  2000
#define KEY_MAX_BYTES 255

static bool is_ascii(const char *from, const char *to)
{
        while (from < to && (uint8_t)*from < 0x80)
                from++;
        return from == to;
}

/* Lines are counted in a copy, because parsing in place overwrites line ends. */
int config_read_properties(struct loader *l, char *text)
{
        cleanup_with(freep) char *original = strdup(text);
        size_t line = 1, counted = 0;
        char *rest = text;

        if (!original)
                return -ENOMEM;
        for (size_t n = 0;; n++) {
                cleanup_with(freep) char *origin = NULL;
                char *key = NULL, *value;
                int r = properties_next(&rest, &key, &value);

                if (r == 0)
                        return 0;
                for (; text + counted < key; counted++)
                        line += original[counted] == '\n' ||
                                (original[counted] == '\r' && original[counted + 1] != '\n');
                if (r < 0)
                        return loader_fail(l, "%s:%zu: malformed \\u escape; write a backslash as \\\\",
                                           l->path, line);
                if (!text_is_utf8(key) || !text_is_utf8(value))
                        return loader_fail(l,
                                           "%s:%zu: not UTF-8; write other characters than ASCII as \\uXXXX",
                                           l->path, line);
                /* Either reading of such a password would lock some clients out, and only after the start. */
                if (strstr(key, "sasl.jaas.config") &&
                    !is_ascii(original + (key - text), original + (rest - text)))
                        return loader_fail(
                                l,
                                "%s:%zu: Kafka and Java clients read characters outside ASCII differently; "
                                "write them as \\uXXXX, here and in the properties of those clients",
                                l->path, line);
                if (n == MAX_SETTINGS || strlen(key) > KEY_MAX_BYTES)
                        return loader_fail(l, "%s:%zu: the limits are %d settings and %d bytes per key",
                                           l->path, line, MAX_SETTINGS, KEY_MAX_BYTES);
                if (asprintf(&origin, "%s:%zu", l->path, line) < 0) {
                        origin = NULL;
                        return -ENOMEM;
                }
                r = loader_take(l, origin, line, key, value);
                if (r < 0)
                        return r;
        }
}
