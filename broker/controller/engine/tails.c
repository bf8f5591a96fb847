#include "controller/engine/tails.h"

#include "controller/engine/moves.h"

static void request_reports(struct controller *c, struct ctx_partition *p, const struct election_input *in)
{
        for (uint16_t i = 0; i < p->n_slots; i++) {
                const struct ctx_slot *s = &p->slots[i];

                assert(in->replicas[i].id == s->broker_id);
                /* LeaderAndIsr would restart a follower that its drain has stopped. */
                if (!tail_is_compared(in, &in->replicas[i]) || (s->broker->drain && s->stop_sent))
                        continue;
                sender_request_tail(s->broker->sender, p);
                c->writer.polled++;
        }
}

static void watch(struct controller *c, struct ctx_partition *p)
{
        struct writer *w = &c->writer;

        writer_push(&w->comparing, p);
        if (loop_timer_armed(w->tail_timer) && w->tail_due_ms <= p->tail_wait.until_ms)
                return;
        w->tail_due_ms = p->tail_wait.until_ms;
        loop_timer_arm(w->tail_timer, MAX(w->tail_due_ms - loop_now_ms(c->loop), INT64_C(0)), 0);
}

bool tails_are_awaited(struct controller *c, struct ctx_partition *p, const struct election_input *in,
                       const struct election_result *to)
{
        bool was_open = p->tail_wait.is_open;

        if (p->leader < 0)
                return false; /* a recovery has its own reports */
        if (to->leader < 0 || to->leader == p->leader || moves_is_planned(c, p, to->kind)) {
                ctx_partition_forget_reports(p); /* a leader that has recovered makes them outdated */
                return false;
        }
        if (!tail_wait_continues(&p->tail_wait, in, loop_now_ms(c->loop)))
                return false;
        if (!was_open)
                request_reports(c, p, in);
        watch(c, p);
        return true;
}

static int on_timer(struct loop *l, void *userdata)
{
        struct controller *c = userdata;
        struct writer *w = &c->writer;
        uint32_t index;

        for (size_t left = w->comparing.count; left > 0 && index_queue_pop(&w->comparing, &index); left--) {
                struct ctx_partition *p = ctx_partition(&c->ctx, index);

                if (p->tail_wait.is_open && p->tail_wait.until_ms <= loop_now_ms(l))
                        writer_mark(c, p, WRITER_URGENT);
                else if (p->tail_wait.is_open)
                        watch(c, p);
                ctx_partition_unref(&c->ctx, p);
        }
        return 0;
}

int tails_init(struct controller *c)
{
        return loop_add_timer(c->loop, on_timer, c, &c->writer.tail_timer);
}
