/* Processes, their sessions at ZooKeeper and the lease that follows from them: broker/session.c,
 * zk/zk_session.c, zk/registration.c. */
#include <string.h>

#include "sim.h"

int64_t broker_now(const struct sim *s, const struct sim_broker *b)
{
        return s->now_ms * b->clock_per_mille / 1000 + b->clock_ahead_ms;
}

/* Two thirds of the session timeout after what ZooKeeper has confirmed was sent. */
bool broker_lease(const struct sim *s, const struct sim_broker *b)
{
        return !sim_guarded(s, GUARD_LEASE) || (b->registered && broker_now(s, b) < b->lease_until_ms);
}

bool broker_serves(const struct sim *s, const struct sim_broker *b)
{
        return broker_lease(s, b) || !sim_guarded(s, GUARD_CONFIRM) ||
               leader_is_confirmed(&b->leader, broker_now(s, b));
}

/* Sent now and answered at another step, or answered now. */
void session_ping(struct sim *s, struct sim_broker *b)
{
        if (!b->registered || s->now_ms < s->zk.unreachable_until_ms)
                return;
        if (b->ping_sent_ms < 0) {
                b->ping_sent_ms = broker_now(s, b);
                return;
        }
        if (s->zk.registered[b->id] == b->epoch) {
                s->zk.heard_ms[b->id] = s->now_ms;
                b->lease_until_ms = b->ping_sent_ms + SIM_SESSION_MS * 2 / 3;
        }
        b->ping_sent_ms = -1;
}

void session_close(struct sim *s, struct sim_broker *b)
{
        sim_say(s, "the session of B%d ends", b->id);
        s->zk.registered[b->id] = 0;
}

void session_expire(struct sim *s, struct sim_broker *b)
{
        if (s->zk.registered[b->id] && s->now_ms - s->zk.heard_ms[b->id] > SIM_SESSION_MS)
                session_close(s, b);
}

/* Nobody counts on what it had: it is not eligible, and known to be away. */
static bool take_new_disk(struct sim *s, struct sim_broker *b)
{
        const struct sim_controller *c = &s->controllers[s->active];

        if (c->brokers[b->id].alive || c->in_flight)
                return false;
        b->new_disk = false;
        if (s->zk.isr & SIM_ID(b->id) || eligible_find(&s->zk.eligibility, b->id))
                return true;
        s->disks_lost = true;
        sim_log_truncate(&b->log, b->log.start + sim_random(s, (uint32_t)(b->log.end - b->log.start) + 1));
        b->hw = MIN(b->hw, b->log.end);
        sim_say(s, "B%d has %lld messages left", b->id, (long long)b->log.end);
        return true;
}

/* The broker hears that its session is gone, gives up what it led, and opens another at a later step. */
void session_open(struct sim *s, struct sim_broker *b)
{
        if ((b->registered && s->zk.registered[b->id] == b->epoch) || s->now_ms < s->zk.unreachable_until_ms)
                return;
        if (b->registered) {
                sim_say(s, "B%d hears that its session is gone", b->id);
                b->registered = false;
                if (b->role == SIM_LEADS && sim_guarded(s, GUARD_STEP_DOWN))
                        broker_idle(b);
                return;
        }
        if (s->zk.registered[b->id])
                return; /* of its earlier life: waited for */
        if (b->new_disk && !take_new_disk(s, b))
                return;
        b->registered = true;
        b->epoch = s->zk.registered[b->id] = ++s->zk.zxid;
        epoch_history_add(&b->history, b->epoch);
        log_continuity_extend(&b->continuity);
        s->zk.heard_ms[b->id] = s->now_ms;
        b->ping_sent_ms = -1;
        b->lease_until_ms = broker_now(s, b) + SIM_SESSION_MS * 2 / 3;
        sim_say(s, "B%d registers, epoch %lld", b->id, (long long)b->epoch);
}

/* The log survives, but for an epoch that has no data yet; the high watermark is that of an older checkpoint.
 */
void process_kill(struct sim *s, struct sim_broker *b)
{
        sim_say(s, "B%d is killed", b->id);
        broker_idle(b);
        b->up = b->paused = b->registered = false;
        b->hw = MAX(b->log.start, (int64_t)sim_random(s, (uint32_t)b->hw + 1));
        b->leader_id = b->leader_epoch = b->partition_epoch = -1;
        b->controller_epoch = b->seen_controller = 0;
        b->fetch_call = 0;
        if (sim_guarded(s, GUARD_CLEAN_STOP))
                b->continuity = (struct log_continuity){0};
        memset(b->waiting, 0, sizeof(b->waiting));
        (void)epoch_cache_truncate_from_end(&b->log.epochs, b->log.end);
}

void process_start(struct sim *s, struct sim_broker *b)
{
        sim_say(s, "B%d starts", b->id);
        b->up = true;
        b->clock_ahead_ms = sim_random(s, 100000);
}

void process_lose_disk(struct sim *s, struct sim_broker *b)
{
        if (!b->up || s->zk.isr & SIM_ID(b->id))
                return;
        process_kill(s, b);
        session_close(s, b);
        b->new_disk = true;
}
