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
        writer_wake_when_due(c, p);
        return true;
}
