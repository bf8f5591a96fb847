/* Has the writer decide a partition again when its wait is due: that of a failover (tails.h) or of a planned
 * move (moves.h). One timer serves all partitions. */
#include "controller/engine/controller_internal.h"

#define NOT_WAITING INT64_MAX

/* A pending move is not decided again before the failover that replaces it. */
static int64_t due_ms_of(const struct ctx_partition *p)
{
        if (p->tail_wait.is_open)
                return p->tail_wait.until_ms;
        return p->move.state == MOVE_NONE ? NOT_WAITING : p->move.due_ms;
}

void writer_wake_when_due(struct controller *c, struct ctx_partition *p)
{
        struct writer *w = &c->writer;
        const int64_t due_ms = due_ms_of(p);

        if (due_ms == NOT_WAITING)
                return;
        writer_push(&w->waiting, p);
        if (loop_timer_armed(w->wake_timer) && w->wake_ms <= due_ms)
                return;
        w->wake_ms = due_ms;
        loop_timer_arm(w->wake_timer, MAX(due_ms - loop_now_ms(c->loop), INT64_C(0)), 0);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct controller *c = userdata;
        struct writer *w = &c->writer;
        uint32_t index;

        for (size_t left = w->waiting.count; left > 0 && index_queue_pop(&w->waiting, &index); left--) {
                struct ctx_partition *p = ctx_partition(&c->ctx, index);

                if (due_ms_of(p) <= loop_now_ms(l))
                        writer_mark(c, p, WRITER_URGENT);
                else
                        writer_wake_when_due(c, p);
                ctx_partition_unref(&c->ctx, p);
        }
        return 0;
}

int writer_wake_init(struct controller *c)
{
        return loop_add_timer(c->loop, on_timer, c, &c->writer.wake_timer);
}
