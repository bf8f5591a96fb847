#include "base/text.h"

#include <jansson.h>
#include <string.h>

#include "base/util.h"

static bool is_utf8(const char *text)
{
        cleanup_with(json_decrefp) json_t *o = json_string(text); /* refuses anything else */

        return o != NULL;
}

void text_copy(char *out, size_t size, const char *text)
{
        size_t len = strnlen(text, size);
        bool utf8 = is_utf8(text);

        if (len == size)
                for (len--; len > 0 && utf8 && ((unsigned char)text[len] & 0xc0) == 0x80;)
                        len--; /* not in the middle of a character */
        for (size_t i = 0; i < len; i++) {
                unsigned char c = (unsigned char)text[i];

                out[i] = (char)(c < 0x20 || c == 0x7f ? ' ' : c >= 0x80 && !utf8 ? '?' : text[i]);
        }
        out[len] = '\0';
}

size_t text_bom_length(const char *text, size_t len)
{
        return len >= 3 && strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}
