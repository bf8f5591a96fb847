#include "replica/uncommitted_core.h"

#include <assert.h>

static void forget_committed(struct uncommitted *u, int64_t hw)
{
        int kept = 0;

        for (int i = 0; i < u->n_spans; i++)
                if (u->spans[i].end_offset > hw)
                        u->spans[kept++] = u->spans[i];
        u->n_spans = kept;
}

static bool begins_span(const struct uncommitted *u, int64_t usual_bytes)
{
        const struct copying_backlog *last;

        /* A single span that every write extends would never be passed by the high watermark. */
        if (u->n_spans < 2)
                return true;
        last = &u->spans[u->n_spans - 1].bytes;
        return u->n_spans < UNCOMMITTED_SPANS &&
               last->queued + last->unprotected >= usual_bytes / UNCOMMITTED_SPANS;
}

void uncommitted_on_append(struct uncommitted *u, int64_t hw, int64_t end_offset, int64_t bytes,
                           bool is_acks_all, int64_t usual_bytes)
{
        struct uncommitted_span *last;

        assert(u->n_spans == 0 || u->spans[u->n_spans - 1].end_offset < end_offset);
        forget_committed(u, hw);
        if (begins_span(u, usual_bytes))
                u->spans[u->n_spans++] = (struct uncommitted_span){0};
        last = &u->spans[u->n_spans - 1];
        last->end_offset = end_offset;
        if (is_acks_all)
                last->bytes.queued += bytes;
        else
                last->bytes.unprotected += bytes;
}

void uncommitted_add_to(const struct uncommitted *u, int64_t follower_end, struct copying_backlog *sum)
{
        for (const struct uncommitted_span *s = u->spans; s < u->spans + u->n_spans; s++) {
                if (s->end_offset <= follower_end)
                        continue;
                sum->queued += s->bytes.queued;
                sum->unprotected += s->bytes.unprotected;
        }
}

bool uncommitted_is_unbounded(const struct uncommitted *u, int64_t follower_end)
{
        struct copying_backlog lacked = {0};

        uncommitted_add_to(u, follower_end, &lacked);
        return lacked.unprotected > lacked.queued;
}
