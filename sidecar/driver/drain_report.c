#include "driver/drain_report.h"

#include <assert.h>
#include <string.h>

#include "base/text.h"

void drain_report_init(struct drain_report *r, enum response_kind kind)
{
        memset(r, 0, sizeof(*r));
        r->reply = drain_reply_of(kind);
}

void drain_details_add(struct drain_details *d, const char *topic, int32_t partition, const char *reason)
{
        struct blocked_partition *b;

        assert(d->n_blocked <= BLOCKED_MAX);
        if (d->n_blocked == BLOCKED_MAX)
                return;
        b = &d->blocked[d->n_blocked++];
        text_copy(b->topic, sizeof(b->topic), topic);
        b->partition = partition;
        text_copy(b->reason, sizeof(b->reason), reason);
}

void drain_report_complete(struct drain_report *r)
{
        const struct affected_topics *affected = &r->details.affected;

        if (r->reply.kind != RESPONSE_OK)
                return;
        /* A success without a count would pass for a broker that leads nothing. */
        assert(r->reply.remaining >= 0);
        drain_reply_derive_ruling(&r->reply, affected->known && affected->unwritable[0]);
        if (!r->cause.text[0] && r->reply.ruling.decision == RULING_GO)
                reason_format(&r->cause, "%s", stop_gap_text(r->reply.ruling.gap) ?: "");
}
