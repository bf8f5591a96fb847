#include "base/text.h"

#include <string.h>
#include <unistr.h>

#include "base/util.h"

#define WRAP_COLUMNS 80

bool text_is_utf8(const char *text)
{
        return !u8_check((const uint8_t *)text, strlen(text));
}

void text_copy(char *out, size_t size, const char *text)
{
        size_t len = strnlen(text, size);
        bool utf8 = text_is_utf8(text);

        if (len == size)
                for (len--; len > 0 && utf8 && ((unsigned char)text[len] & 0xc0) == 0x80;)
                        len--; /* not in the middle of a character */
        for (size_t i = 0; i < len; i++) {
                unsigned char c = (unsigned char)text[i];

                out[i] = (char)(c < 0x20 || c == 0x7f ? ' ' : c >= 0x80 && !utf8 ? '?' : text[i]);
        }
        out[len] = '\0';
        /* Terminals obey U+0080 to U+009F too. */
        for (char *c = strchr(out, 0xc2); c; c = strchr(c + 1, 0xc2))
                if ((unsigned char)c[1] >= 0x80 && (unsigned char)c[1] <= 0x9f)
                        c[0] = c[1] = ' ';
}

void text_print_lines(FILE *to, const char *indent, const char *text)
{
        for (size_t len; *text; text += len + (text[len] == '\n')) {
                cleanup_with(freep) char *line = NULL;

                len = strcspn(text, "\n");
                line = strndup(text, len);
                if (line)
                        text_copy(line, len + 1, line);
                (void)fprintf(to, "%s%s\n", len > 0 ? indent : "", line ?: "out of memory");
        }
}

int text_columns(const char *text, size_t len)
{
        int n = 0;

        for (size_t i = 0; i < len; i++)
                n += ((unsigned char)text[i] & 0xc0) != 0x80;
        return n;
}

/* A synopsis's "[--option VALUE]" counts as one word if it fits in @room. */
static size_t word_length(const char *text, int room)
{
        size_t len = text[0] == '[' ? strcspn(text, "]\n") : 0;

        len += strcspn(text + len, " \n");
        return text_columns(text, len) <= room ? len : strcspn(text, " \n");
}

void text_print_wrapped(FILE *to, int column, int indent, const char *text)
{
        bool first = true;

        for (text += strspn(text, " \n"); *text; text += strspn(text, " \n")) {
                size_t len = word_length(text, WRAP_COLUMNS - (first ? column : indent));
                int width = text_columns(text, len);

                if (!first && column + 1 + width > WRAP_COLUMNS) {
                        (void)fprintf(to, "\n%*s", indent, "");
                        column = indent;
                } else if (!first) {
                        (void)fputc(' ', to);
                        column++;
                }
                (void)fwrite(text, 1, len, to);
                column += width;
                text += len;
                first = false;
        }
        (void)fputc('\n', to);
}
