/* Which brokers respond. A broker stays registered until its session expires, which is many seconds after its
 * process has died or frozen, and partitions that moved to it would be unavailable for that long. A broker
 * that leaves a request unanswered is therefore marked as silent, and every planned move first confirms that
 * its successor has just responded. */
#include "base/slog.h"
#include "controller/engine/controller_internal.h"

#define ASKED_MS  400  /* for a small request; the drain waits meanwhile */
#define RECENT_MS 500  /* a response this old still shows that the broker runs */
#define SILENT_MS 1000 /* for any other; a big LeaderAndIsr on a busy host takes some hundred */

void voice_ask_all(struct controller *c, const struct ctx_broker *except)
{
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                struct ctx_broker *b = v;

                if (b == except || !b->alive || !b->sender || b->voice == VOICE_SILENT)
                        continue;
                b->voice = VOICE_ASKED;
                b->asked_ms = loop_now_ms(c->loop);
                sender_ping(b->sender);
        }
}

bool voice_confirm(struct controller *c, const struct ctx_broker *b)
{
        if (!b->sender || (b->heard_ms != 0 && loop_now_ms(c->loop) - b->heard_ms <= RECENT_MS))
                return true;
        sender_ping(b->sender);
        return false;
}

/* Damage is reported once, and @b could not take over while it was unheard. */
static void revisit_damaged_leaders(struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; i < b->n_hosted; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                const struct ctx_slot *leader = ctx_slot(p, p->leader);

                if (leader && leader->damaged)
                        writer_mark(c, p, WRITER_URGENT);
        }
}

void voice_heard(struct controller *c, struct ctx_broker *b)
{
        enum broker_voice was = b->voice;

        b->heard_ms = loop_now_ms(c->loop);
        if (was == VOICE_HEARD)
                return;
        b->voice = VOICE_HEARD;
        revisit_damaged_leaders(c, b);
        if (was == VOICE_SILENT)
                slog_notice("broker-answers", "a broker is responding again and may receive leadership",
                            SL_INT("broker", b->id));
        c->events->broker_responds(c);
}

void voice_check(struct controller *c)
{
        int64_t now_ms = loop_now_ms(c->loop);
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                struct ctx_broker *b = v;
                bool asked = b->voice == VOICE_ASKED;
                int64_t since_ms = asked                   ? b->asked_ms
                                   : b->alive && b->sender ? sender_waits_since_ms(b->sender)
                                                           : 0;

                if (since_ms == 0 || b->voice == VOICE_SILENT ||
                    now_ms - since_ms < (asked ? ASKED_MS : SILENT_MS))
                        continue;
                b->voice = VOICE_SILENT;
                slog_warning("broker-silent",
                             "a registered broker is not responding; drains transfer no leadership to it",
                             SL_INT("broker", b->id), SL_INT("silent_ms", now_ms - since_ms));
        }
}
