#include "transport/java_password.h"

static uint32_t next_character(const uint8_t **text)
{
        const uint8_t *at = (*text)++;
        int more = at[0] >= 0xf8 ? 0 : (at[0] >= 0xc2) + (at[0] >= 0xe0) + (at[0] >= 0xf0);
        uint32_t c = more > 0 ? at[0] & (0x3f >> more) : at[0];

        for (int i = 1; i <= more; i++) {
                if ((at[i] & 0xc0) != 0x80)
                        return at[0];
                c = c << 6 | (at[i] & 0x3f);
        }
        *text += more;
        return c;
}

static int append_unit(struct buf *out, uint32_t unit)
{
        return buf_append(out, (uint8_t[]){(uint8_t)(unit >> 8), (uint8_t)unit}, 2);
}

int java_password_encode(const char *password, struct buf *out)
{
        int r = buf_reserve(out, 2); /* so that even an empty password has an address */

        for (const uint8_t *at = (const uint8_t *)password; r == 0 && *at;) {
                uint32_t c = next_character(&at);

                if (c > 0xffff)
                        r = append_unit(out, 0xd800 | (c - 0x10000) >> 10);
                if (r == 0)
                        r = append_unit(out, c > 0xffff ? 0xdc00 | (c & 0x3ff) : c);
        }
        return r;
}
