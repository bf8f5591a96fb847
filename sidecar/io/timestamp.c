#include "io/timestamp.h"

#include <errno.h>
#include <string.h>
#include <time.h>

int parse_timestamp(const char *text, int64_t *ret_ms)
{
        struct tm tm = {0};
        const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
        int64_t offset_s;

        if (rest && *rest == '.')
                rest += 1 + strspn(rest + 1, "0123456789");
        rest = rest ? strptime(rest, "%z", &tm) : NULL;
        if (!rest || *rest)
                return -EINVAL;
        offset_s = tm.tm_gmtoff; /* timegm() resets it */
        *ret_ms = (timegm(&tm) - offset_s) * 1000;
        return 0;
}
