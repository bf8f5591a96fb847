#include "auth/jaas.h"

#include <errno.h>

#define BLANKS " \t\r\n\f"

static const char *skip_blanks(const char *at)
{
        for (;;) {
                const char *end;

                at += strspn(at, BLANKS);
                if (at[0] == '/' && at[1] == '/')
                        at += strcspn(at, "\r\n");
                else if (at[0] == '/' && at[1] == '*' && (end = strstr(at + 2, "*/")))
                        at = end + 2;
                else
                        return at;
        }
}

static bool take_char(const char **text, char c)
{
        if (**text != c)
                return false;
        *text = skip_blanks(*text + 1);
        return true;
}

/* Java's escapes. @at points behind the backslash. */
static char unescape(const char **at)
{
        static const char letters[] = "abfnrtv", controls[] = "\a\b\f\n\r\t\v";
        const char *letter = strchr(letters, **at);
        int digits = **at <= '3' ? 3 : 2, code = 0;

        if (**at < '0' || **at > '7') {
                (*at)++;
                return *(letter ? &controls[letter - letters] : *at - 1);
        }
        for (; digits > 0 && **at >= '0' && **at <= '7'; digits--)
                code = 8 * code + *(*at)++ - '0';
        return (char)code;
}

/* Reads a quoted word, or a bare one up to one of @stops, and the white space around it. */
static bool read_word(const char **text, const char *stops, char out[JAAS_WORD_SIZE])
{
        const char *at = skip_blanks(*text);
        char quote = *at == '"' || *at == '\'' ? *at++ : '\0';
        size_t n = 0;

        for (; *at && (quote ? *at != quote : !strchr(stops, *at)); n++) {
                if (n + 1 == JAAS_WORD_SIZE)
                        return false;
                out[n] = *at++;
                if (quote && out[n] == '\\' && *at)
                        out[n] = unescape(&at);
        }
        out[n] = '\0';
        if (quote ? *at++ != quote : n == 0)
                return false;
        *text = skip_blanks(at);
        return true;
}

int jaas_begin_entry(const char **text, char module[JAAS_WORD_SIZE])
{
        char flag[JAAS_WORD_SIZE];

        return read_word(text, BLANKS "=;", module) && read_word(text, BLANKS "=;", flag) ? 0 : -EINVAL;
}

int jaas_next_option(const char **text, char name[JAAS_WORD_SIZE], char value[JAAS_WORD_SIZE])
{
        if (**text == '\0' || take_char(text, ';'))
                return 0;
        if (!read_word(text, BLANKS "=;", name) || **text != '=')
                return -EINVAL;
        (*text)++;
        return read_word(text, BLANKS "=;", value) ? 1 : -EINVAL;
}

int jaas_option(const char *jaas, const char *prefix, const char *name, char value[JAAS_WORD_SIZE])
{
        char key[JAAS_WORD_SIZE], text[JAAS_WORD_SIZE];
        bool found = false;
        int r;

        if (!jaas || !*jaas)
                return 0;
        for (r = jaas_begin_entry(&jaas, key); r >= 0 && (r = jaas_next_option(&jaas, key, text)) > 0;)
                if (strncmp(key, prefix, strlen(prefix)) == 0 && strcmp(key + strlen(prefix), name) == 0) {
                        memcpy(value, text, strlen(text) + 1);
                        found = true;
                }
        return r < 0 || jaas[strspn(jaas, ";" BLANKS)] ? -EINVAL : found;
}

/* Reads up to the closing brace. Leaves *ret alone if the section is empty. */
static int read_entries(const char **text, const char *module_part, struct wire_str *ret)
{
        char word[JAAS_WORD_SIZE], value[JAAS_WORD_SIZE];

        for (bool settled = false; !take_char(text, '}');) {
                const char *start = *text;
                int r = jaas_begin_entry(text, word);
                bool fits = r == 0 && strstr(word, module_part);

                while (r >= 0 && (r = jaas_next_option(text, word, value)) > 0)
                        continue;
                if (r < 0)
                        return r;
                if (!settled && (fits || !ret->data))
                        *ret = (struct wire_str){start, (int32_t)(*text - start)};
                settled |= fits;
        }
        return 0;
}

int jaas_find_entry(const char *file, struct wire_str section, const char *module_part, struct wire_str *ret)
{
        char name[JAAS_WORD_SIZE];

        *ret = (struct wire_str){0};
        for (file = skip_blanks(file); *file;) {
                struct wire_str entry = {0};

                if (!read_word(&file, BLANKS "{};", name) || !take_char(&file, '{') ||
                    read_entries(&file, module_part, &entry) < 0 || !take_char(&file, ';')) {
                        *ret = (struct wire_str){file, 0};
                        return -EINVAL;
                }
                if (wire_str_equal(section, name))
                        *ret = entry;
        }
        return ret->data != NULL;
}
