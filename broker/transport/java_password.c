#include "transport/java_password.h"

#include <endian.h>
#include <string.h>
#include <unistr.h>

int java_password_encode(const char *password, struct buf *out)
{
        int r = buf_reserve(out, 2); /* so that even an empty password has an address */

        for (size_t at = 0, len = strlen(password); r == 0 && at < len;) {
                uint16_t units[2];
                ucs4_t c;

                at += u8_mbtouc(&c, (const uint8_t *)password + at, len - at);
                for (int i = 0, n = u16_uctomb(units, c, 2); r == 0 && i < n; i++)
                        r = buf_append(out, &(uint16_t){htobe16(units[i])}, 2);
        }
        return r;
}
