/* See segment_verify.h. */
#include "log/segment_verify.h"

#include <errno.h>

int segment_walk_verified(struct segment_walk *w, int64_t from, int64_t to, struct batch_meta *ret)
{
        int r = batch_cursor_next_with_marker(&w->cursor, ret);

        if (r <= 0)
                return r;
        if (ret->base_offset < from || ret->last_offset >= to)
                return -EBADMSG;
        r = batch_cursor_check_crc(&w->cursor, ret);
        return r < 0 ? r : 1;
}
