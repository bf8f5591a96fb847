/* The drain slot; see the header. Pure. */
#include "controller/model/slot_core.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "controller/model/relapse_core.h"

bool slot_in_shutdown(const struct znode_slot *s)
{
        return s->shutdown != SHUTDOWN_OFF;
}

bool slot_advance_shutdown(struct znode_slot *s, enum shutdown_event event)
{
        enum shutdown_phase before = s->shutdown;

        s->shutdown = shutdown_next(before, event);
        return s->shutdown != before;
}

struct slot_holder *slot_holder_of(struct znode_slot *s, int32_t broker)
{
        for (size_t i = 0; i < s->n_holders; i++)
                if (s->holders[i].broker == broker)
                        return &s->holders[i];
        return NULL;
}

static bool has_drain(const struct slot_holder *h)
{
        return h->state == SLOT_DRAINING || h->suspended;
}

bool slot_drains_process(const struct slot_holder *h, int64_t process)
{
        return h && has_drain(h) && process <= h->epoch;
}

static int64_t process_of(const struct slot_peer *p)
{
        return p->first_epoch ?: p->epoch;
}

const struct slot_holder *slot_ahead_of(const struct znode_slot *s, int32_t broker)
{
        for (size_t i = 0; i < s->n_holders; i++)
                if (s->holders[i].broker == broker && s->holders[i].concurrent)
                        return NULL;
        return s->n_holders > 1 && !slot_in_shutdown(s) && s->holders[0].broker != broker ? &s->holders[0]
                                                                                          : NULL;
}

/* A roll takes the slot from all holders if the one that it is shown is down, so one that still runs comes
 * first. */
const struct slot_holder *slot_shown_to(const struct znode_slot *s, int32_t broker)
{
        const struct slot_holder *shown = s->n_holders > 0 ? s->holders : NULL;

        for (const struct slot_holder *h = s->holders; shown && h < s->holders + s->n_holders; h++)
                if (h->concurrent && h->state == SLOT_DRAINING &&
                    (h->broker == broker || shown->state != SLOT_DRAINING))
                        shown = h;
        return shown;
}

const struct slot_waiter *slot_waiter_of(const struct znode_slot *s, int32_t broker)
{
        for (size_t i = 0; i < s->n_waiting; i++)
                if (s->waiting[i].broker == broker)
                        return &s->waiting[i];
        return NULL;
}

bool slot_id_is_over(const struct znode_slot *s, int32_t broker, int64_t named_epoch, const char *drain_id)
{
        for (size_t i = 0; i < s->n_ended; i++)
                if (s->ended[i].broker == broker && s->ended[i].epoch >= named_epoch &&
                    strcmp(s->ended[i].drain_id, drain_id) == 0)
                        return true;
        return false;
}

static const struct slot_peer *peer_of(const struct slot_peer *peers, size_t n, int32_t id)
{
        for (size_t i = 0; i < n; i++)
                if (peers[i].id == id)
                        return &peers[i];
        return NULL;
}

/* Cut between two characters: half of one would make the whole znode unreadable to the next controller. */
static void cut_text(char *out, size_t size, const char *text)
{
        size_t n = text ? strnlen(text, size) : 0;

        if (n == size) {
                n--;
                while (n > 0 && ((unsigned char)text[n] & 0xc0) == 0x80)
                        n--;
        }
        if (n > 0)
                memcpy(out, text, n);
        out[n] = '\0';
}

static void copy_text(char out[ZNODE_SLOT_TEXT_SIZE], const char *text)
{
        cut_text(out, ZNODE_SLOT_TEXT_SIZE, text);
}

/* The oldest is forgotten when there is no room. */
static void note_end(struct znode_slot *s, const struct slot_holder *h, enum slot_end how, const char *note,
                     const struct slot_now *now)
{
        struct slot_ended *e;

        if (slot_id_is_over(s, h->broker, h->epoch, h->drain_id))
                return;
        if (s->n_ended == ZNODE_SLOT_MAX_ENDED)
                memmove(&s->ended[0], &s->ended[1], --s->n_ended * sizeof(s->ended[0]));
        e = &s->ended[s->n_ended++];
        *e = (struct slot_ended){.broker = h->broker, .epoch = h->epoch, .at_ms = now->wall_ms, .how = how};
        copy_text(e->drain_id, h->drain_id);
        copy_text(e->note, note);
}

static void remove_holder(struct znode_slot *s, size_t i)
{
        s->n_holders--;
        memmove(&s->holders[i], &s->holders[i + 1], (s->n_holders - i) * sizeof(s->holders[0]));
        if (s->n_holders == 0)
                (void)slot_advance_shutdown(s, SHUTDOWN_ENDED);
}

static void remove_waiter(struct znode_slot *s, int32_t broker)
{
        for (size_t i = 0; i < s->n_waiting; i++) {
                if (s->waiting[i].broker != broker)
                        continue;
                s->n_waiting--;
                memmove(&s->waiting[i], &s->waiting[i + 1], (s->n_waiting - i) * sizeof(s->waiting[0]));
                return;
        }
}

/* A shorter lease is for those who may lose interest (L8); a broker that went down comes back when it can. */
static int64_t lease_of(const struct slot_holder *h, const struct slot_now *now)
{
        return h->state == SLOT_DRAINING && h->terms.lease_ms > 0 ? MIN(h->terms.lease_ms, now->lease_ms)
                                                                  : now->lease_ms;
}

static void lease_anew(struct slot_holder *h, const struct slot_now *now)
{
        h->until_ms = now->mono_ms + lease_of(h, now);
        h->expires_ms = now->wall_ms + lease_of(h, now);
}

/* --- asking --- */

bool slot_raise_intent(struct znode_slot *s, int32_t broker, enum stop_intent intent)
{
        struct slot_holder *h = slot_holder_of(s, broker);
        struct slot_waiter *w = (struct slot_waiter *)slot_waiter_of(s, broker);

        if (h && h->state == SLOT_DRAINING && h->terms.intent < intent)
                h->terms.intent = intent;
        else if (w && w->intent < intent)
                w->intent = intent;
        else
                return false;
        return true;
}

bool slot_limit_differs(const struct slot_holder *h, const struct stop_terms *t)
{
        return t->deadline_ms > 0 &&
               stop_deadline_forces(t->at_limit) != stop_deadline_forces(h->terms.at_limit);
}

bool slot_set_limit(struct znode_slot *s, int32_t broker, const struct stop_terms *t)
{
        struct slot_holder *h = slot_holder_of(s, broker);

        if (!h || h->state != SLOT_DRAINING || !slot_limit_differs(h, t))
                return false;
        h->terms.at_limit = t->at_limit;
        h->terms.deadline_ms = t->deadline_ms;
        return true;
}

static void note_waiter(struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        struct slot_waiter *w = (struct slot_waiter *)slot_waiter_of(s, a->broker);

        if (w && (w->epoch != a->epoch || now->mono_ms - w->last_ms > SLOT_PATIENCE_MS)) {
                remove_waiter(s, a->broker);
                w = NULL;
        }
        if (!w) {
                if (s->n_waiting == ZNODE_SLOT_MAX_WAITING)
                        return; /* it waits all the same, only unnamed */
                w = &s->waiting[s->n_waiting++];
                *w = (struct slot_waiter){.broker = a->broker,
                                          .epoch = a->epoch,
                                          .since_ms = now->wall_ms,
                                          .intent = a->terms.intent,
                                          .asked_ms = now->mono_ms};
        }
        w->last_ms = now->mono_ms;
        copy_text(w->drain_id, a->drain_id);
}

/* When @broker asked to stop, in the life it is in now; false: it did not, or no longer does. */
static bool asks_to_stop(struct znode_slot *s, int32_t broker, int64_t epoch, const struct slot_now *now,
                         int64_t *ret_ms)
{
        const struct slot_holder *h = slot_holder_of(s, broker);
        const struct slot_waiter *w = slot_waiter_of(s, broker);

        if (h && h->state == SLOT_DRAINING && h->epoch == epoch) {
                *ret_ms = h->asked_ms;
                return h->terms.intent == STOP_INTENT_STOP;
        }
        if (!w || w->epoch != epoch || now->mono_ms - w->last_ms > SLOT_PATIENCE_MS)
                return false;
        *ret_ms = w->asked_ms;
        return w->intent == STOP_INTENT_STOP;
}

static enum shutdown_finding find_shutdown(struct znode_slot *s, const struct slot_peer *peers, size_t n,
                                           bool some_missing, const struct slot_now *now)
{
        struct shutdown_tally tally = {0};

        shutdown_add(&tally, &(struct shutdown_node){.has_replicas = some_missing});
        for (size_t i = 0; i < n && tally.staying == 0; i++) {
                struct shutdown_node node = {.serves = true};

                node.stops = asks_to_stop(s, peers[i].id, peers[i].epoch, now, &node.asked_ms);
                shutdown_add(&tally, &node);
        }
        for (const struct slot_holder *h = s->holders; h < s->holders + s->n_holders; h++)
                shutdown_add(&tally,
                             &(struct shutdown_node){.expected_back = h->state == SLOT_RETURNING ||
                                                                      h->terms.intent != STOP_INTENT_STOP,
                                                     .stops = h->state == SLOT_DOWN,
                                                     .asked_ms = h->asked_ms});
        return shutdown_judge(&tally);
}

struct queue_facts slot_queue(struct znode_slot *s, int32_t broker, const struct slot_peer *peers,
                              size_t n_peers, const struct slot_now *now)
{
        const struct slot_waiter *own = slot_waiter_of(s, broker);

        return (struct queue_facts){
                .length = (int32_t)s->n_waiting,
                .position = own ? (int32_t)(own - s->waiting) + 1 : 0,
                .nodes = (int32_t)n_peers,
                .held = s->n_holders > 0,
                .held_ms = s->n_holders > 0 ? now->wall_ms - s->holders[s->n_holders - 1].since_ms : 0,
                .all_stopping = find_shutdown(s, peers, n_peers, false, now) != SHUTDOWN_NONE};
}

bool slot_may_share(const struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        const struct slot_waiter *own = slot_waiter_of(s, a->broker);
        struct join_facts f = {.leaving = a->sharing.leaving,
                               .same_rack = a->sharing.rack && a->sharing.rack[0],
                               .shares_host = host_stop_is_shared(&a->host),
                               .max_holders = a->sharing.max_holders};

        for (const struct slot_holder *h = s->holders; h < s->holders + s->n_holders; h++) {
                if (h->broker == a->broker)
                        continue;
                if (host_stop_includes(&a->host, h->broker)) {
                        f.host_has_turn = true;
                        continue;
                }
                f.holders++;
                f.same_rack = f.same_rack && strcmp(h->rack, a->sharing.rack) == 0;
        }
        /* They cannot return before this broker has stopped. The ruling still judges the host's safety. */
        if (f.host_has_turn && f.holders == 0)
                return true;
        f.overtakes =
                s->n_waiting > 0 && queue_overtakes(own ? own->asked_ms : now->mono_ms, s->waiting->asked_ms);
        /* A rack says nothing about where the replicas really are, so only the check makes a stop safe. */
        return f.holders > 0 && a->sharing.safe && ruling_may_join(&f);
}

static bool must_yield(const struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        int64_t left_ms = a->terms.deadline_ms > 0 ? MAX(a->terms.deadline_ms - now->wall_ms, INT64_C(1)) : 0;
        int32_t ahead = 0;

        if (a->skips_queue || a->sharing.leaving)
                return false;
        /* A script that has asked only once is not waiting for its turn. */
        for (size_t i = 0; i < s->n_waiting && s->waiting[i].broker != a->broker; i++)
                ahead += s->waiting[i].last_ms > s->waiting[i].asked_ms;
        return queue_must_yield(ahead, now->mono_ms - s->last_held_ms, a->terms.at_limit, left_ms);
}

static enum stop_cause find_holders_cause(const struct znode_slot *s, const struct slot_holder *own,
                                          const struct slot_ask *a, const struct slot_now *now)
{
        /* A second restart may be what its return needs. Once it is in sync, it has had its turn. */
        if (own->state != SLOT_RETURNING || own->synced_ms == 0 || a->beside)
                return CAUSE_NONE;
        /* Its host is half stopped, so the turn is not over. */
        for (const struct slot_holder *h = s->holders; h < s->holders + s->n_holders; h++)
                if (h->state != SLOT_RETURNING && host_stop_includes(&a->host, h->broker))
                        return CAUSE_NONE;
        /* Others may have joined since, and rely on it. */
        if (s->n_holders > 1 && !a->sharing.safe)
                return CAUSE_SLOT_HELD;
        return must_yield(s, a, now) ? CAUSE_QUEUED : CAUSE_NONE;
}

static enum stop_cause find_slot_cause(const struct znode_slot *s, const struct slot_ask *a,
                                       const struct slot_now *now)
{
        bool only_leaders = true;

        if (slot_in_shutdown(s))
                return CAUSE_CLUSTER_SHUTDOWN;
        for (const struct slot_holder *h = s->holders; h < s->holders + s->n_holders; h++) {
                if (h->broker == a->broker)
                        return find_holders_cause(s, h, a, now);
                only_leaders = only_leaders && h->waits_for == RETURN_LEADERS;
        }
        if (a->beside || slot_may_share(s, a, now))
                return CAUSE_NONE;
        if (s->n_holders > 0)
                return only_leaders ? CAUSE_LEADERS_RETURNING : CAUSE_SLOT_HELD;
        return must_yield(s, a, now) ? CAUSE_QUEUED : CAUSE_NONE;
}

struct stop_facts slot_facts(const struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        enum stop_cause cause = find_slot_cause(s, a, now);
        struct stop_facts facts = a->facts;

        if (cause != CAUSE_NONE)
                facts.cure[cause] = STOP_WAIT_DRAINED;
        host_stop_add_facts(&a->host, &facts);
        return facts;
}

static struct ruling rule(const struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        const struct stop_facts facts = slot_facts(s, a, now);

        return stop_ruling(&facts, (struct stop_policy){.forced = a->forced, .ignores_holders = a->replace});
}

static enum slot_verdict grant(struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        const struct slot_waiter *w = slot_waiter_of(s, a->broker);
        struct slot_holder *h = slot_holder_of(s, a->broker);
        int64_t asked_ms = w ? w->asked_ms : now->mono_ms;
        enum stop_intent intent = w ? MAX(w->intent, a->terms.intent) : a->terms.intent;
        bool concurrent = slot_may_share(s, a, now);
        bool admits_rack = a->sharing.max_holders > 1 && !host_stop_is_shared(&a->host);

        if (!h) {
                if (s->n_holders == ZNODE_SLOT_MAX_HOLDERS)
                        return SLOT_FULL;
                h = &s->holders[s->n_holders++];
        }
        *h = (struct slot_holder){.broker = a->broker,
                                  .epoch = a->epoch,
                                  .state = SLOT_DRAINING,
                                  .terms = a->terms,
                                  .concurrent = concurrent,
                                  .since_ms = now->wall_ms,
                                  .leaders = a->leaders,
                                  .asked_ms = asked_ms,
                                  .missing = -1};
        h->terms.intent = intent;
        copy_text(h->drain_id, a->drain_id);
        copy_text(h->reason, a->reason);
        copy_text(h->rack, admits_rack ? a->sharing.rack : NULL);
        copy_text(h->host, a->address);
        copy_text(h->requested_by, a->requested_by);
        lease_anew(h, now);
        znode_slot_add_due(s, a->broker);
        relapse_end_wait(s, a->broker); /* a roll must not wait for a crash that it may be curing */
        remove_waiter(s, a->broker);
        return SLOT_GRANTED;
}

/* Recorded with who did it and why. */
static void evict_all(struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now)
{
        char note[ZNODE_SLOT_TEXT_SIZE], by[81], why[121];

        cut_text(by, sizeof(by), a->requested_by);
        cut_text(why, sizeof(why), a->reason);
        (void)snprintf(note, sizeof(note), "taken over for broker %d by %s: %s", (int)a->broker, by, why);
        while (s->n_holders > 0) {
                note_end(s, &s->holders[0], SLOT_END_REPLACED, note, now);
                remove_holder(s, 0);
        }
}

/* The holder itself asks again. */
static enum slot_verdict take_again(struct znode_slot *s, struct slot_holder *own, const struct slot_ask *a,
                                    const struct slot_now *now, const struct slot_holder **ret_holder)
{
        bool same_life = own->epoch == a->epoch && own->state == SLOT_DRAINING;
        /* A drain outlives its broker's session, and must still report what that has cost. */
        bool continues = same_life || strcmp(own->drain_id, a->drain_id) == 0;
        int64_t forced_moves = own->forced_moves, records_at_risk = own->records_at_risk;
        enum slot_verdict verdict;
        struct ruling ruling;

        if (same_life && (slot_in_shutdown(s) || strcmp(own->drain_id, a->drain_id) == 0)) {
                lease_anew(own, now);
                return SLOT_GRANTED;
        }
        if (same_life && !a->replace) {
                *ret_holder = own;
                return SLOT_HELD;
        }
        ruling = rule(s, a, now);
        if (!same_life && ruling.decision != RULING_GO) {
                if (!stop_cause_is_slot(ruling.cause))
                        return SLOT_UNSAFE; /* back, or undone, and not yet fit to go again */
                note_waiter(s, a, now);
                return SLOT_HELD;
        }
        note_end(s, own, same_life ? SLOT_END_REPLACED : SLOT_END_RETURNED, a->reason, now);
        verdict = grant(s, a, now);
        if (continues) {
                own->forced_moves = forced_moves;
                own->records_at_risk = records_at_risk;
        }
        return verdict;
}

void slot_count_forced(struct znode_slot *s, int32_t broker, int64_t missing)
{
        struct slot_holder *h = slot_holder_of(s, broker);

        if (!h)
                return;
        h->forced_moves++;
        if (missing < 0 || h->records_at_risk < 0)
                h->records_at_risk = -1; /* a partial sum would pass for the whole */
        else
                h->records_at_risk += missing;
}

static void declare_shutdown(struct znode_slot *s, const struct slot_peer *peers, size_t n)
{
        if (!slot_advance_shutdown(s, SHUTDOWN_DECLARED))
                return;
        for (size_t i = 0; i < s->n_holders; i++)
                s->holders[i].before_shutdown = true;
        s->shutdown_epoch = 0;
        for (size_t i = 0; i < n; i++)
                s->shutdown_epoch = MAX(s->shutdown_epoch, peers[i].epoch);
}

enum slot_verdict slot_take(struct znode_slot *s, const struct slot_ask *a, const struct slot_peer *peers,
                            size_t n_peers, const struct slot_now *now, const struct slot_holder **ret_holder)
{
        struct slot_holder *own = slot_holder_of(s, a->broker);
        struct ruling ruling;

        *ret_holder = NULL;
        if (slot_id_is_over(s, a->broker, a->named_epoch, a->drain_id))
                return SLOT_OVER;
        if (a->cluster_stop)
                declare_shutdown(s, peers, n_peers);
        if (own)
                return take_again(s, own, a, now, ret_holder);
        note_waiter(s, a, now);
        if (find_shutdown(s, peers, n_peers, a->some_missing, now) == SHUTDOWN_DETECTED)
                declare_shutdown(s, peers, n_peers);
        ruling = rule(s, a, now);
        if (ruling.decision == RULING_GO) {
                if (a->replace && !slot_in_shutdown(s))
                        evict_all(s, a, now);
                return grant(s, a, now);
        }
        if (!stop_cause_is_slot(ruling.cause))
                return SLOT_UNSAFE;
        *ret_holder = s->n_holders > 0 ? s->holders : NULL;
        return SLOT_HELD;
}

/* --- what happens by itself --- */

static bool set_holder_state(struct slot_holder *h, enum slot_state to, const struct slot_now *now)
{
        h->suspended = to == SLOT_DOWN && h->state == SLOT_DRAINING;
        h->state = to;
        h->missing = -1;
        h->undone = false;
        h->synced_ms = 0;
        h->waits_for = RETURN_DONE;
        lease_anew(h, now);
        return true;
}

bool slot_follow_return(struct slot_holder *h, const struct slot_peer *p, const struct slot_now *now)
{
        struct return_facts facts = {
                .responds = !p->silent, .in_sync = p->missing == 0, .leaders_owed = p->leaders_owed};
        struct return_policy policy = now->back;
        struct return_progress progress;

        /* Rolls, evictions and systemd declare a restart, and retry while the slot is held. A script that
         * declares none may request its next drain only once, as soon as this broker is in sync. */
        if (policy.leaders_ms < 0)
                policy.leaders_ms = h->terms.intent == STOP_INTENT_RESTART ? SLOT_LEADERS_MS : 0;
        /* An operator undoes a drain to free the slot, and a broker that kept running has nothing to prove.
         */
        if (h->undone)
                facts.leaders_owed = 0;
        if (!facts.responds || !facts.in_sync) {
                h->synced_ms = 0;
        } else {
                h->synced_ms = h->synced_ms ?: now->mono_ms;
                facts.in_sync_ms = now->mono_ms - h->synced_ms;
                h->until_ms = now->mono_ms + now->lease_ms; /* the policy limits this wait */
        }
        progress = return_judge(&facts, &policy);
        h->waits_for = (int32_t)progress.wait;
        h->settle_left_ms = progress.settle_left_ms;
        h->leaders_owed = progress.leaders_owed;
        /* No wait makes a broker serve that has stepped down. */
        return progress.wait == RETURN_DONE || p->stepped_down;
}

/* True: something is to be written. *ret_over: it does not hold the slot any more. */
static bool settle_holder(struct znode_slot *s, struct slot_holder *h, const struct slot_peer *p,
                          const struct slot_now *now, bool *ret_over)
{
        /* Only its ZooKeeper session has ended, and the process is still going to stop. */
        if (p && p->epoch > h->epoch && slot_drains_process(h, process_of(p))) {
                h->epoch = p->epoch;
                return set_holder_state(h, SLOT_DRAINING, now);
        }
        if (p && p->epoch > h->epoch) { /* D2: a newer life ends the drain */
                note_end(s, h, SLOT_END_RETURNED, "its broker has started again", now);
                h->epoch = p->epoch;
                *ret_over = slot_in_shutdown(s); /* the cluster is being started again: nothing to wait for */
                return set_holder_state(h, SLOT_RETURNING, now);
        }
        if (!p)
                return h->state != SLOT_DOWN && set_holder_state(h, SLOT_DOWN, now);
        if (h->state == SLOT_DOWN) /* its registration was gone for a moment only */
                return set_holder_state(h, SLOT_RETURNING, now);
        if (h->state == SLOT_RETURNING && slot_follow_return(h, p, now)) {
                *ret_over = true;
                return true;
        }
        if (h->state == SLOT_RETURNING && p->missing >= 0 && (h->missing < 0 || p->missing < h->missing)) {
                h->missing = p->missing; /* it gets on: it keeps the slot */
                h->until_ms = now->mono_ms + now->lease_ms;
        }
        return false;
}

/* What people read in ZooKeeper lags a renewal by a quarter of the lease at most. */
static bool refresh_expiry(struct slot_holder *h, const struct slot_now *now)
{
        int64_t expires_ms = now->wall_ms + (h->until_ms - now->mono_ms);

        if (expires_ms - h->expires_ms < lease_of(h, now) / 4)
                return false;
        h->expires_ms = expires_ms;
        return true;
}

static bool settle_waiting(struct znode_slot *s, const struct slot_peer *peers, size_t n,
                           const struct slot_now *now)
{
        bool changed = false;

        for (size_t i = 0; i < s->n_waiting;) {
                const struct slot_waiter *w = &s->waiting[i];
                const struct slot_peer *p = peer_of(peers, n, w->broker);

                if (p && p->epoch == w->epoch && now->mono_ms - w->last_ms <= SLOT_PATIENCE_MS) {
                        i++;
                        continue;
                }
                remove_waiter(s, w->broker);
                changed = true;
        }
        return changed;
}

/* A broker that has been started is meant to serve, however its last process ended. */
static bool shutdown_is_over(struct znode_slot *s, const struct slot_peer *peers, size_t n)
{
        for (size_t i = 0; slot_in_shutdown(s) && i < n; i++) {
                const struct slot_holder *h = slot_holder_of(s, peers[i].id);

                if (process_of(&peers[i]) > (h ? MIN(h->epoch, s->shutdown_epoch) : s->shutdown_epoch))
                        return true;
        }
        return false;
}

bool slot_settle(struct znode_slot *s, const struct slot_peer *peers, size_t n_peers,
                 const struct slot_now *now)
{
        bool changed = settle_waiting(s, peers, n_peers, now), ends = shutdown_is_over(s, peers, n_peers);

        if (s->n_holders > 0)
                s->last_held_ms = now->mono_ms;

        for (size_t i = 0; i < s->n_holders;) {
                struct slot_holder *h = &s->holders[i];
                bool over = false;

                changed |= settle_holder(s, h, peer_of(peers, n_peers, h->broker), now, &over);
                /* The shutdown let it skip the safety check, so it must request its stop again. */
                if (ends && !h->before_shutdown) {
                        over |= h->state == SLOT_DRAINING;
                        h->suspended = false;
                }
                if (!over && now->mono_ms >= h->until_ms) {
                        note_end(s, h, SLOT_END_EXPIRED, "its lease ran out", now);
                        over = changed = true;
                }
                if (over) {
                        remove_holder(s, i);
                        continue;
                }
                changed |= refresh_expiry(h, now);
                i++;
        }
        if (ends)
                (void)slot_advance_shutdown(s, SHUTDOWN_ENDED);
        return changed || ends;
}

bool slot_release_empty(struct znode_slot *s, int32_t broker, const struct slot_now *now)
{
        const struct slot_holder *h = slot_holder_of(s, broker);

        if (!h || h->state != SLOT_DOWN || slot_in_shutdown(s))
                return false;
        /* No new kind of end: a controller of release 0.8 would reject the whole znode. */
        note_end(s, h, SLOT_END_RETURNED, "its broker is stopped and hosts no replicas", now);
        remove_holder(s, (size_t)(h - s->holders));
        znode_slot_remove_due(s, broker);
        return true;
}

void slot_requeue(struct znode_slot *s, int32_t broker, const struct slot_now *now)
{
        const struct slot_holder *h = slot_holder_of(s, broker);

        assert(h && h->state == SLOT_DRAINING);
        note_waiter(s,
                    &(struct slot_ask){
                            .broker = broker, .epoch = h->epoch, .drain_id = h->drain_id, .terms = h->terms},
                    now);
        remove_holder(s, (size_t)(h - s->holders));
}

bool slot_needs_missing(const struct znode_slot *s)
{
        for (size_t i = 0; i < s->n_holders; i++)
                if (s->holders[i].state != SLOT_DRAINING)
                        return true;
        return false;
}

/* Who waits asks again and again: only by the end of its id does it hear that it need not. */
static bool undo_waiting(struct znode_slot *s, int32_t broker, const char *note, const struct slot_now *now)
{
        const struct slot_waiter *w = slot_waiter_of(s, broker);
        struct slot_holder gone = {.broker = broker};
        bool named = w && w->drain_id[0] != '\0';

        if (named) {
                gone.epoch = w->epoch;
                copy_text(gone.drain_id, w->drain_id);
                note_end(s, &gone, SLOT_END_UNDONE, note, now);
        }
        remove_waiter(s, broker);
        return named;
}

bool slot_undo(struct znode_slot *s, int32_t broker, const char *note, const struct slot_now *now)
{
        bool waited = undo_waiting(s, broker, note, now);
        bool calls_off = slot_in_shutdown(s), changed = waited || calls_off;

        /* One undo calls a cluster shutdown off for every broker that still runs. An earlier drain of another
         * broker continues. */
        for (struct slot_holder *h = s->holders; h < s->holders + s->n_holders; h++) {
                if (!has_drain(h) || (h->broker != broker && (!calls_off || h->before_shutdown)))
                        continue;
                note_end(s, h, SLOT_END_UNDONE, note, now);
                (void)set_holder_state(h, h->suspended ? SLOT_DOWN : SLOT_RETURNING, now);
                h->undone = changed = true;
        }
        (void)slot_advance_shutdown(s, SHUTDOWN_ENDED);
        return changed;
}

/* --- another controller's slot --- */

void slot_adopt(struct znode_slot *s, int64_t age_ms, const struct slot_now *now)
{
        for (size_t i = 0; i < s->n_holders; i++) {
                struct slot_holder *h = &s->holders[i];

                h->missing = -1;
                h->asked_ms = now->mono_ms - h->asked_ago_ms - age_ms;
                lease_anew(h, now);
        }
        for (size_t i = 0; i < s->n_waiting; i++) {
                s->waiting[i].asked_ms = now->mono_ms - s->waiting[i].asked_ago_ms - age_ms;
                s->waiting[i].last_ms = now->mono_ms;
        }
}

void slot_set_ages(struct znode_slot *s, const struct slot_now *now)
{
        for (size_t i = 0; i < s->n_holders; i++)
                s->holders[i].asked_ago_ms = MAX(now->mono_ms - s->holders[i].asked_ms, INT64_C(0));
        for (size_t i = 0; i < s->n_waiting; i++)
                s->waiting[i].asked_ago_ms = MAX(now->mono_ms - s->waiting[i].asked_ms, INT64_C(0));
}

void slot_renew(struct znode_slot *s, int32_t broker, const struct slot_now *now)
{
        struct slot_holder *h = slot_holder_of(s, broker);

        if (h && h->state == SLOT_DRAINING)
                h->until_ms = now->mono_ms + lease_of(h, now);
}

void slot_touch_waiter(struct znode_slot *s, int32_t broker, const struct slot_now *now)
{
        struct slot_waiter *w = (struct slot_waiter *)slot_waiter_of(s, broker);

        if (w)
                w->last_ms = now->mono_ms;
}
