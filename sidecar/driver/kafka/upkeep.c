/* What happens to the drain slot after it is granted. Any client that may write performs these steps.
 *
 *   held --(seen down, or its host reports a restart)--> left --(back in sync)--> released
 *   held, left --(undo, --force of another broker, lease expiry)--> released
 *
 * Being in sync alone must not release the slot, because that also holds just before SIGTERM. */
#include <string.h>

#include "base/clock.h"
#include "driver/kafka/kafka.h"

#define TOPIC_BROKERS 3 /* an idle sidecar creates the topic only when it can have all its replicas */

static void note_cluster_stop(struct kafka *k)
{
        int64_t since_ms = k->round->slot.cluster_stop_ms;

        /* The last brokers to stop can no longer read the topic. */
        if (k->round->access != SLOT_UNREADABLE)
                k->seen_stop_until_ms =
                        since_ms == 0 ? 0 : clock_mono_ms() + since_ms + KAFKA_OVERRIDE_MS - clock_real_ms();
}

bool kafka_cluster_stops(const struct kafka *k)
{
        return clock_mono_ms() < MAX(k->declared_stop_until_ms, k->seen_stop_until_ms);
}

/* Loads the view, and finds out whether a holder that has left is back. */
static int load_view(struct kafka *k, int32_t subject)
{
        const struct slot_drain *h = slot_holder(&k->round->slot);
        int r;

        if (!h || h->left_ms == 0)
                return kafka_load_view(k, subject);
        r = kafka_load_view(k, h->broker);
        if (r == 0)
                r = kafka_is_in_sync(k, view_node(&k->round->view, h->broker));
        k->round->holder_is_back = r > 0 && !kafka_holder_is_down(k, h);
        return MIN(r, 0);
}

/* The slot comes first. A write then succeeds only if the state has not changed since before the view. */
int kafka_load(struct kafka *k, int32_t subject)
{
        int r = slot_read(k);

        note_cluster_stop(k);
        return r < 0 ? r : load_view(k, subject);
}

bool kafka_holder_is_down(struct kafka *k, const struct slot_drain *h)
{
        const struct kafka_node *n = view_node(&k->round->view, h->broker);

        return !n || !(h->registered ? n->registered : n->caught_up);
}

static int64_t expiry_of(const struct slot_drain *h)
{
        return h->renewed_ms + h->lease_ms;
}

/* What has happened to the holder but is not recorded yet. Queries and upkeep must agree on it. */
enum change { UNCHANGED, DEPARTED, RETURNED, EXPIRED };

static enum change change_of(struct kafka *k, const struct slot_drain *h)
{
        if (h->left_ms == 0 && kafka_holder_is_down(k, h))
                return DEPARTED; /* which restarts the lease */
        if (k->round->holder_is_back)
                return RETURNED;
        return clock_real_ms() >= expiry_of(h) ? EXPIRED : UNCHANGED;
}

static void apply_change(struct kafka *k, enum change change)
{
        if (change == DEPARTED)
                slot_note_departure(&k->round->slot, k->lease_ms);
        else if (change != UNCHANGED)
                slot_release(&k->round->slot, change == EXPIRED ? "expired" : NULL);
        k->round->holder_is_back = false;
}

int kafka_load_history(struct kafka *k)
{
        int r = slot_read(k);
        const struct slot_drain *h = slot_holder(&k->round->slot);

        if (r < 0 || !h)
                return r;
        /* A departure or a return shows only in the view, but the record and the clock show an expiry. This
         * changes only the report: the slot is released by kafka_settle(), which has a view. */
        if (load_view(k, -1) == 0)
                apply_change(k, change_of(k, h));
        else if (clock_real_ms() >= expiry_of(h))
                apply_change(k, EXPIRED);
        return r;
}

struct slot_drain *kafka_holder(struct kafka *k)
{
        struct slot_drain *h = slot_holder(&k->round->slot);
        enum change change = h ? change_of(k, h) : UNCHANGED;

        return change == RETURNED || change == EXPIRED ? NULL : h;
}

static int settle_holder(struct kafka *k, const struct slot_drain *h)
{
        enum change change = change_of(k, h);
        int64_t not_before_ms = change == EXPIRED ? expiry_of(h) : 0;

        if (change == UNCHANGED)
                return 0;
        apply_change(k, change);
        return slot_write(k, not_before_ms, NULL, 0);
}

static bool must_restore(struct kafka *k)
{
        struct slot_state *s = &k->round->slot;

        return s->has_orders && (!slot_holder(s) || slot_holder(s)->broker != s->orders_broker);
}

/* A failure here must not block a stop that needs only the slot. round->access shows a failed write. */
int kafka_settle(struct kafka *k)
{
        const struct slot_drain *h = slot_holder(&k->round->slot);
        int r;

        if (k->round->access != SLOT_READ || !k->round->view.controller_available)
                return 0;
        r = h ? settle_holder(k, h) : 0;
        if (r < 0)
                return r == -EAGAIN || r == -EACCES ? r : 0;
        r = must_restore(k) ? kafka_restore(k) : 0;
        if (r < 0 && r != -EAGAIN) {
                k->round->restore_failed = true;
                kafka_warn(k, "cannot restore the replica orders yet");
        }
        return r == -EAGAIN ? r : 0;
}

static int respond_done(struct kafka *k, bool pending)
{
        return worker_respond(k->reply, DRIVER_OK,
                              json_pack("{s:i, s:s, s:b}", "broker", k->request->broker, "state", "none",
                                        "pending", pending));
}

static int require_slot(struct kafka *k)
{
        if (k->round->access != SLOT_UNREADABLE)
                return 0;
        return kafka_fail(k, -EREMOTEIO, "the drain slot is unavailable: %.600s",
                          k->round->slot_trouble.text);
}

int kafka_upkeep(struct kafka *k)
{
        struct kafka_round *round = k->round;
        const struct slot_drain *h;
        int r = slot_read(k), registered = 0;

        note_cluster_stop(k);
        if (r == 0)
                r = require_slot(k);
        if (r < 0)
                return r;
        for (int32_t i = 0; i < round->view.n_nodes; i++)
                registered += round->view.nodes[i].registered;
        if (round->access == SLOT_ABSENT ? registered < TOPIC_BROKERS
                                         : !slot_holder(&round->slot) && !round->slot.has_orders)
                return respond_done(k, false);
        r = kafka_load(k, -1);
        if (r == 0)
                r = round->access == SLOT_ABSENT ? slot_create(k) : kafka_settle(k);
        if (r == 0)
                r = require_slot(k);
        if (r < 0)
                return r;
        h = slot_holder(&round->slot);
        return respond_done(k, (must_restore(k) && !round->restore_failed) ||
                                       (h && (h->broker == k->request->broker || h->broker == k->local_id)));
}

/* Returns whether the shared state changed. */
static bool end_overrides(struct kafka *k)
{
        bool declared = k->round->slot.cluster_stop_ms != 0;

        k->declared_stop_until_ms = k->seen_stop_until_ms = k->forced_until_ms = k->force_waits_until_ms = 0;
        k->round->slot.cluster_stop_ms = 0;
        for (int32_t i = 0; i < k->round->slot.n_nodes; i++)
                k->round->slot.nodes[i].stop_ms = 0;
        return declared;
}

int kafka_restarted(struct kafka *k)
{
        struct slot_drain *h;
        int32_t broker = k->request->broker;
        bool changed;
        int r;

        if (broker < 0 && k->local_id < 0)
                k->next_address = 0;
        r = slot_read(k);
        changed = end_overrides(k);
        if (r == 0)
                r = require_slot(k);
        if (r < 0)
                return r;
        h = slot_holder(&k->round->slot);
        broker = broker >= 0 ? broker : k->local_id;
        if (h && broker < 0)
                return kafka_fail(k, -EDESTADDRREQ,
                                  "cannot determine the broker ID until it responds: set broker.id");
        if (h && h->broker == broker && !h->restarted) {
                if (h->left_ms == 0)
                        slot_note_departure(&k->round->slot, k->lease_ms);
                h->restarted = changed = true;
        }
        r = changed ? slot_write(k, 0, NULL, 0) : 0;
        return r < 0 ? r : respond_done(k, false);
}

int kafka_undo(struct kafka *k)
{
        struct slot_state *s = &k->round->slot;
        int32_t broker = k->request->broker;
        int r = kafka_load(k, broker);
        const struct slot_drain *h = slot_holder(s);
        bool changed = end_overrides(k), holds = h && h->broker == broker;

        if (r == 0)
                r = require_slot(k);
        if (r < 0)
                return r;
        if (!holds && k->round->view.controller_available && !view_node(&k->round->view, broker))
                return kafka_reject_unknown(k);
        if (holds)
                slot_release(s, "undone");
        r = changed || holds ? slot_write(k, 0, NULL, 0) : 0;
        if (r == 0 && s->has_orders && s->orders_broker == broker) {
                r = kafka_restore(k);
                if (r == 0 && s->has_orders)
                        return kafka_fail(k, -EAGAIN, "more replica orders remain to be restored");
        }
        return r < 0 ? r : respond_done(k, false);
}
