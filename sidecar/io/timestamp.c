#include "io/timestamp.h"

#include <ctype.h>
#include <errno.h>
#include <time.h>

int parse_timestamp(const char *text, int64_t *ret_ms)
{
        struct tm tm = {0};
        const char *at = strptime(text, "%Y-%m-%d", &tm);
        int day = tm.tm_mday;
        int64_t ms = 0;

        if (at && (*at == 'T' || *at == ' '))
                at = strptime(at + 1, "%H:%M", &tm);
        if (at && *at == ':')
                at = strptime(at + 1, "%S", &tm);
        if (at && *at == '.')
                for (int scale = 100; isdigit((unsigned char)*++at); scale /= 10)
                        ms += (*at - '0') * scale;
        if (at && *at)
                at = strptime(at, "%z", &tm);
        ms -= tm.tm_gmtoff * 1000; /* timegm() resets it */
        ms += timegm(&tm) * 1000;
        /* timegm() moves a day that the month lacks into the next month. */
        if (!at || *at || tm.tm_mday != day)
                return -EINVAL;
        *ret_ms = ms;
        return 0;
}
