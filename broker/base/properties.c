#include "base/properties.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistr.h>

#include "base/parse.h"

#define BLANKS " \t\f"

/* JSON has the same escapes. A surrogate pair takes two. */
static int unescape_unicode(char **from, char **to)
{
        for (int len = 6; len <= 12 && strnlen(*from, 12) >= (size_t)len; len += 6) {
                char quoted[16];
                json_auto_t *j =
                        json_loadb(quoted, (size_t)snprintf(quoted, sizeof(quoted), "\"%.*s\"", len, *from),
                                   JSON_DECODE_ANY, NULL);

                if (!j)
                        continue;
                *to = mempcpy(*to, json_string_value(j), json_string_length(j));
                *from += len;
                return 0;
        }
        return -EINVAL;
}

/* Unescapes up to one of @stops, terminates the word, and returns the stop after moving past it. */
static int read_until(char **text, const char *stops)
{
        static const char letters[] = "tnrf", controls[] = "\t\n\r\f";
        char *from = *text, *to = *text, stop;

        while (!strchr(stops, *from)) {
                if (*from != '\\' || from[1] == '\0') {
                        *to++ = *from++;
                } else if (from[1] == '\r' || from[1] == '\n') {
                        from += 2 + (from[1] == '\r' && from[2] == '\n');
                        from += strspn(from, BLANKS);
                } else if (from[1] != 'u') {
                        *to++ = strchr(letters, from[1]) ? controls[strchr(letters, from[1]) - letters]
                                                         : from[1];
                        from += 2;
                } else if (unescape_unicode(&from, &to) < 0) {
                        return -EINVAL;
                }
        }
        stop = *from;
        while (to > *text && strchr(BLANKS, to[-1]))
                to--;
        *to = '\0';
        *text = from + (stop != '\0');
        return stop;
}

/* Joined files can have a byte order mark at the start of any line. */
static char *skip_to_entry(char *text)
{
        static const char mark[] = "\uFEFF";

        for (;;) {
                text += strspn(text, BLANKS "\r\n");
                if (*text == '#' || *text == '!')
                        text += strcspn(text, "\r\n");
                else if (strncmp(text, mark, strlen(mark)) == 0)
                        text += strlen(mark);
                else
                        return text;
        }
}

int properties_next(char **text, char **ret_key, char **ret_value)
{
        int stop;

        *text = skip_to_entry(*text);
        if (**text == '\0')
                return 0;
        *ret_key = *text;
        stop = read_until(text, BLANKS "=:\r\n");
        *ret_value = strchr(*ret_key, '\0');
        if (stop <= 0 || stop == '\r' || stop == '\n')
                return stop < 0 ? stop : 1;
        *text += strspn(*text, BLANKS);
        if (stop != '=' && stop != ':' && (**text == '=' || **text == ':'))
                *text += 1 + strspn(*text + 1, BLANKS);
        *ret_value = *text;
        return read_until(text, "\r\n") < 0 ? -EINVAL : 1;
}

int properties_trim(const char *value, char *out, size_t size)
{
        size_t n;

        while (*value && (unsigned char)*value <= ' ')
                value++;
        for (n = strlen(value); n > 0 && (unsigned char)value[n - 1] <= ' ';)
                n--;
        if (n >= size)
                return -ERANGE;
        *(char *)mempcpy(out, value, n) = '\0';
        return 0;
}

int properties_int64(const char *value, int64_t min, int64_t max, int64_t *ret)
{
        char text[64];
        int r = properties_trim(value, text, sizeof(text));

        return r < 0 ? r : parse_int64(text + (text[0] == '+' && text[1] != '-'), min, max, ret);
}

int properties_bool(const char *value, bool *ret)
{
        char text[8];

        if (properties_trim(value, text, sizeof(text)) < 0 ||
            (strcasecmp(text, "true") != 0 && strcasecmp(text, "false") != 0))
                return -EINVAL;
        *ret = strcasecmp(text, "true") == 0;
        return 0;
}

char *properties_from_latin1(const char *text)
{
        char *converted = calloc(strlen(text) + 1, 2), *to = converted;

        for (const uint8_t *c = (const uint8_t *)text; to && *c; c++)
                to += u8_uctomb((uint8_t *)to, *c, 2);
        return converted;
}
