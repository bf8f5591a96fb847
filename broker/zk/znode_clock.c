/* See znode_clock.h. Pure. */
#include "zk/znode_clock.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"

#define TIME_MAX_MS (INT64_C(1) << 50) /* so that sums of times cannot overflow */

void znode_clock_encode(const struct znode_clock *c, char out[ZNODE_CLOCK_SIZE])
{
        assert(c->host[0] != '\0' && !strchr(c->host, ' '));
        (void)snprintf(out, ZNODE_CLOCK_SIZE, "%s %" PRId64, c->host, c->time_ms);
}

int znode_clock_decode(const char *s, size_t len, struct znode_clock *ret)
{
        char text[ZNODE_CLOCK_SIZE] = "";
        struct znode_clock c = {0};
        size_t host_len;
        char *time;

        if (len > 0)
                memcpy(text, s, MIN(len, sizeof(text) - 1));
        host_len = strcspn(text, " ");
        if (host_len == 0 || host_len >= sizeof(c.host) || text[host_len] != ' ')
                return -EBADMSG;
        memcpy(c.host, text, host_len);
        time = text + host_len + 1;
        time[strcspn(time, " ")] = '\0';
        if (parse_int64(time, 0, TIME_MAX_MS, &c.time_ms) < 0)
                return -EBADMSG;
        *ret = c;
        return 0;
}
