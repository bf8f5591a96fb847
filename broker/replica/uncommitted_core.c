#include "replica/uncommitted_core.h"

#include <assert.h>

void uncommitted_on_append(struct uncommitted *u, int64_t hw, int64_t end_offset, int64_t bytes,
                           bool is_acks_all)
{
        assert(u->older.end_offset <= u->newer.end_offset && u->newer.end_offset < end_offset);
        if (u->older.end_offset <= hw)
                *u = (struct uncommitted){.older = u->newer};
        u->newer.end_offset = end_offset;
        if (is_acks_all)
                u->newer.bytes.queued += bytes;
        else
                u->newer.bytes.unprotected += bytes;
}

static void add_span(const struct uncommitted_span *s, int64_t follower_end, struct copying_backlog *sum)
{
        if (s->end_offset <= follower_end)
                return;
        sum->queued += s->bytes.queued;
        sum->unprotected += s->bytes.unprotected;
}

void uncommitted_add_to(const struct uncommitted *u, int64_t follower_end, struct copying_backlog *sum)
{
        add_span(&u->older, follower_end, sum);
        add_span(&u->newer, follower_end, sum);
}

bool uncommitted_is_unbounded(const struct uncommitted *u, int64_t follower_end)
{
        struct copying_backlog lacked = {0};

        uncommitted_add_to(u, follower_end, &lacked);
        return lacked.unprotected > lacked.queued;
}
