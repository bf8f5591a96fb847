/* One step of a drain: wait until the stop is safe, take the slot, check again, and give the verdict.
 *
 *   cleared  the broker holds the slot and its stop is safe; SIGTERM will move its leaders
 *   drained  the same, and both the broker and a peer report that it leads nothing */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "controller/model/stop_check_json.h"
#include "driver/kafka/kafka.h"

#define ANNOUNCE_MS      5000
#define ALL_STOP_MS      10000 /* stops of all brokers within this time are a cluster shutdown */
#define FORCE_WAIT_MS    15000 /* outlasts the election of a leader or a controller */
#define DECLARE_ATTEMPTS 10
#define RESPONDED        1

struct step {
        struct kafka *k;
        const struct drain_ask *ask; /* NULL: only report */
        int64_t began_ms;
        int32_t broker;
        struct kafka_node *node;
        int32_t remaining; /* the most that any source reports */
        bool assessed;
};

static int responded(int r)
{
        return r < 0 ? r : RESPONDED;
}

static bool is_active(const struct drain_ask *ask)
{
        return ask && !ask->renew_only;
}

static bool wants_demotion(const struct step *s)
{
        return !s->ask->before_stop || s->k->drain_on_stop;
}

/* The drain in progress for this broker, whichever client started it. */
static struct slot_drain *own_drain(const struct step *s)
{
        struct slot_drain *h = slot_holder(&s->k->round->slot);

        return h && h->broker == s->broker && h->left_ms == 0 ? h : NULL;
}

static bool is_forced(const struct step *s)
{
        const struct slot_drain *h = own_drain(s);

        return (s->ask->force && !s->ask->hurried) || (h && h->forced) ||
               (s->k->forced_broker == s->broker && clock_mono_ms() < s->k->forced_until_ms);
}

/* --- responses --- */

static void list_partition(json_t *list, const struct kafka_partition *p, const char *reason)
{
        if (json_array_size(list) < KAFKA_LISTED)
                (void)json_array_append_new(list,
                                            json_pack("{s:s, s:i, s:s}", "topic", p->topic->name, "partition",
                                                      p->m->partition_index, "reason", reason));
}

static json_t *blocked_json(const struct step *s)
{
        const struct kafka_view *v = &s->k->round->view;
        int32_t order[ZNODE_MAX_REPLICAS];
        json_t *list = json_array();

        for (int32_t i = 0; i < v->n_partitions; i++) {
                enum demotion step = view_plan_demotion(v, &v->partitions[i], s->broker, order);

                if (step == DEMOTION_NO_REPLICA)
                        list_partition(list, &v->partitions[i], "no_other_in_sync_replica");
                else if (step == DEMOTION_REASSIGNING)
                        list_partition(list, &v->partitions[i], "reassignment_in_progress");
        }
        return list;
}

static json_t *single_replica_json(const struct step *s)
{
        const struct kafka_view *v = &s->k->round->view;
        json_t *list = json_array();

        for (int32_t i = 0; i < v->n_partitions; i++)
                if (v->partitions[i].m->leader_id == s->broker && v->partitions[i].m->replica_nodes.n == 1)
                        list_partition(list, &v->partitions[i], "single_replica");
        return list;
}

/* The epoch also rises when a holder is only fenced for a while. That must not end its drain as stale, so an
 * active client gets back the epoch that it sent. */
static int64_t epoch_for(const struct step *s)
{
        return is_active(s->ask) && s->ask->epoch >= 0 ? s->ask->epoch
                                                       : slot_epoch(&s->k->round->slot, s->broker);
}

static int respond(const struct step *s, const char *state)
{
        struct kafka *k = s->k;
        const struct slot_drain *h = own_drain(s);
        bool moving = h && h->demote && strcmp(state, "cleared") != 0;
        json_t *body = json_pack(
                "{s:i, s:I, s:s, s:s, s:i, s:i, s:i, s:i, s:o, s:o, s:o, s:i}", "broker", s->broker, "epoch",
                (json_int_t)epoch_for(s), "drain_id", h ? h->id : "", "state", state, "leaders_remaining",
                s->remaining, "moved", h && h->demote ? MAX(h->leaders - s->remaining, 0) : 0, "rf1_led",
                view_tally(&k->round->view, s->broker).single, "blocked_total", moving ? s->remaining : 0,
                "blocked", moving ? blocked_json(s) : json_array(), "rf1", single_replica_json(s), "slot",
                kafka_holder_json(k), "controller", k->round->view.controller);

        if (body && s->assessed)
                (void)json_object_set_new(body, "affected_topics", kafka_affected_json(k));
        return responded(worker_respond(k->reply, DRIVER_OK, body));
}

/* The leader count is unknown if the cluster was not queried. */
static int respond_cluster_stop(const struct step *s)
{
        return responded(worker_respond(
                s->k->reply, DRIVER_OK,
                json_pack("{s:i, s:s, s:o}", "broker", s->broker, "state", "cluster_stop",
                          "leaders_remaining",
                          s->k->round->view.topics ? json_integer(s->remaining) : json_null())));
}

/* @cause may be NULL. */
static int respond_wait(const struct step *s, const char *code, const char *message, const char *cause)
{
        struct kafka *k = s->k;
        char text[sizeof(k->reply->why.text)];
        json_t *body;

        text_copy(text, sizeof(text), cause ? cause : "");
        body = json_pack("{s:s, s:s, s:s, s:i, s:o}", "error", code, "message", message, "cause", text,
                         "leaders_remaining", s->remaining, "holder", kafka_holder_json(k));
        if (body && s->assessed)
                (void)json_object_update_new(body, json_pack("{s:o, s:o}", "risks",
                                                             stop_check_summary_json(&k->round->check.sum),
                                                             "affected_topics", kafka_affected_json(k)));
        return responded(worker_respond(k->reply, DRIVER_WAIT, body));
}

/* A drain itself moves the leader of the slot's topic, so one failure is no outage. The wait leaves enough
 * time for another step before the deadline. */
static bool force_has_waited(const struct step *s)
{
        struct kafka *k = s->k;

        if (k->force_waits_until_ms == 0)
                k->force_waits_until_ms = s->began_ms + MIN(s->ask->deadline_ms / 3, (int64_t)FORCE_WAIT_MS);
        return clock_mono_ms() >= k->force_waits_until_ms;
}

/* Without the slot, only an operator's --force lets a broker stop. */
static int respond_without_slot(const struct step *s)
{
        struct reason cause;

        memset(&s->k->round->slot, 0, sizeof(s->k->round->slot));
        if (is_forced(s) && force_has_waited(s))
                return respond(s, "cleared");
        reason_format(&cause, "the drain slot is unavailable: %.600s",
                      s->k->round->access == SLOT_UNREADABLE ? s->k->round->slot_trouble.text
                                                             : "the cluster has no active controller");
        return respond_wait(s, "slot_held", "the drain slot is unavailable", cause.text);
}

/* --- before the slot --- */

/* The declaration also holds for this host if the topic is unavailable. */
static void declare_cluster_stop(struct kafka *k)
{
        int r = -EAGAIN;

        k->declared_stop_until_ms = clock_mono_ms() + KAFKA_OVERRIDE_MS;
        for (int attempt = 0; r == -EAGAIN && attempt < DECLARE_ATTEMPTS; attempt++) {
                r = slot_read(k);
                k->round->slot.cluster_stop_ms = SLOT_NOW;
                if (r == 0 && k->round->access != SLOT_ABSENT)
                        r = slot_write(k, 0, NULL, 0);
        }
        if (r < 0)
                kafka_warn(k, "cannot tell the other brokers' sidecars about the cluster shutdown");
}

/* Brokers that stop at once would take the slot's topic away from a waiting sidecar before its next poll. */
static int join_cluster_stop(const struct step *s)
{
        struct kafka *k = s->k;

        if (!k->noted_stop[0] || strcmp(k->noted_stop, s->ask->drain_id) != 0 || s->ask->hurried ||
            is_forced(s))
                return respond_cluster_stop(s);
        if (k->announce_until_ms == 0)
                k->announce_until_ms = clock_mono_ms() + ANNOUNCE_MS;
        if (clock_mono_ms() >= k->announce_until_ms)
                return respond_cluster_stop(s);
        return respond_wait(s, "slot_held", "the other brokers are learning of the cluster shutdown", NULL);
}

static bool all_brokers_stop(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        int64_t now_ms = slot_node(&k->round->slot, k->request->broker)->stop_ms;
        int stopping = 0;

        for (int32_t i = 0; i < v->n_nodes; i++) {
                bool stops = now_ms - slot_node(&k->round->slot, v->nodes[i].id)->stop_ms <= ALL_STOP_MS;

                if (v->nodes[i].registered && !stops)
                        return false;
                stopping += stops;
        }
        return stopping > 1;
}

/* A broker that will not start again would hold the slot until its lease expires. */
static int note_stop(struct step *s)
{
        struct kafka *k = s->k;
        int r;

        if (!s->ask->before_stop || s->ask->intent != STOP_INTENT_STOP || k->round->access != SLOT_READ ||
            strcmp(k->noted_stop, s->ask->drain_id) == 0)
                return 0;
        slot_node(&k->round->slot, s->broker)->stop_ms = SLOT_NOW;
        r = slot_write(k, 0, NULL, 0);
        if (r < 0)
                return r;
        text_copy(k->noted_stop, sizeof(k->noted_stop), s->ask->drain_id);
        k->announce_until_ms = 0;
        if (!all_brokers_stop(k))
                return 0;
        declare_cluster_stop(k);
        return join_cluster_stop(s);
}

/* A late or resumed request must not start its drain again. */
static int reject_ended(const struct step *s)
{
        const struct slot_drain *past = slot_find(&s->k->round->slot, s->broker, s->ask->drain_id);

        if (past && strcmp(past->verdict, "undone") == 0)
                return responded(
                        worker_reject(s->k->reply, DRIVER_ENDED, "drain_ended", "the drain was undone"));
        if (past && past->left_ms != 0 && (past->restarted || past->ready_ms != 0) &&
            !s->k->request->local_stop)
                return responded(
                        worker_reject(s->k->reply, DRIVER_ENDED, "stale", "the broker has restarted since"));
        return 0;
}

/* A new topic's leader needs a moment, for which the next attempt's read waits. */
static int create_slot(const struct step *s)
{
        struct kafka *k = s->k;
        int r = slot_create(k);

        if (r == 0)
                return kpool_pause(k->pool, 100) < 0
                               ? -ECANCELED
                               : kafka_fail(k, -EAGAIN, "topic " SLOT_TOPIC " is being created");
        k->round->access = SLOT_UNREADABLE;
        k->round->slot_trouble = k->reply->why;
        return r == -EACCES ? r : 0;
}

static int prepare(struct step *s)
{
        struct kafka *k = s->k;
        const struct kafka_view *v = &k->round->view;
        int r = 0;

        if (s->ask->cluster_stop)
                declare_cluster_stop(k);
        if (clock_mono_ms() >= k->declared_stop_until_ms)
                r = kafka_load(k, s->broker);
        s->remaining = view_tally(v, s->broker).leaders;
        if (kafka_cluster_stops(k))
                return join_cluster_stop(s);
        if (r < 0)
                return r;
        s->node = view_node(v, s->broker);
        if (s->node && v->n_nodes == 1)
                return respond_cluster_stop(s);
        r = kafka_settle(k);
        if (r == 0)
                r = reject_ended(s);
        if (r != 0)
                return r;
        if (v->controller_available && !node_is_up(s->node))
                return responded(kafka_reject_unknown(k));
        return k->round->access == SLOT_ABSENT ? create_slot(s) : note_stop(s);
}

/* --- the safety check --- */

static int wait_if_unsafe(struct step *s)
{
        struct reason cause;
        bool blocked = kafka_find_obstacle(s->k, s->node, &cause);

        if (is_forced(s) || (!blocked && s->k->round->check.sum.gate == 0))
                return 0;
        return respond_wait(s, "unsafe", "stopping the broker is not safe yet", blocked ? cause.text : NULL);
}

static int assess(struct step *s)
{
        int r = s->node ? kafka_assess(s->k, s->node) : 0;

        if (r == 0)
                kafka_judge(s->k, s->broker);
        s->assessed = s->node && r == 0;
        s->remaining = MAX(s->remaining, s->k->round->own.leaders);
        return r;
}

/* Near the deadline a demotion moves what it can. A stop that moves nothing has no reason to hurry. */
static bool is_hurried(const struct step *s)
{
        return s->ask->hurried && wants_demotion(s) && s->k->round->view.controller_available;
}

/* --- with the slot --- */

static int64_t lease_for(const struct step *s)
{
        return s->ask->lease_ms > 0 ? MIN(s->ask->lease_ms, s->k->lease_ms) : s->k->lease_ms;
}

static int renew(const struct step *s)
{
        struct slot_drain *h = own_drain(s);

        h->renewed_ms = SLOT_NOW;
        h->lease_ms = MAX(h->lease_ms, lease_for(s));
        if (is_active(s->ask)) {
                h->intent = MAX(h->intent, (int32_t)s->ask->intent);
                h->forced = is_forced(s);
        }
        return slot_write(s->k, 0, NULL, 0);
}

/* A stop falls back to the safety check alone. An operator's drain fails before it takes the slot. */
static int may_demote(const struct step *s)
{
        int r = wants_demotion(s) && s->node->registered ? kafka_check_alter_right(s->k) : 0;

        if (r != -EACCES || !s->ask->before_stop)
                return r < 0 ? r : wants_demotion(s);
        kafka_warn(s->k, "cannot move leaders before the stop; SIGTERM will move them");
        return 0;
}

static int claim(const struct step *s)
{
        struct slot_state *slot = &s->k->round->slot;
        const struct slot_drain *h = slot_holder(slot);
        int r = may_demote(s);
        struct slot_drain d = {.broker = s->broker,
                               .intent = s->ask->intent,
                               .registered = s->node->registered,
                               .demote = r > 0,
                               .forced = is_forced(s),
                               .lease_ms = lease_for(s),
                               .leaders = s->remaining,
                               .replicas = s->node->replicas};
        struct uuid id;

        text_copy(d.id, sizeof(d.id), s->ask->drain_id);
        text_copy(d.reason, sizeof(d.reason), s->ask->reason);
        text_copy(d.requested_by, sizeof(d.requested_by), s->ask->requested_by);
        if (r >= 0 && !d.id[0] && (r = uuid_random(&id)) == 0)
                uuid_format(&id, d.id);
        if (r < 0)
                return r;
        if (h)
                slot_release(slot, h->left_ms != 0 ? NULL : "replaced");
        slot_grant(slot, &d);
        r = slot_write(s->k, 0, NULL, 0);
        /* The verdict needs a view that is newer than the grant. */
        return r < 0 ? r : kafka_fail(s->k, -EAGAIN, "the drain has just started");
}

static int give_verdict(struct step *s, const char *verdict)
{
        struct slot_drain *h = own_drain(s);
        int r = kafka_confirm_peers(s->k, s->node);

        if (r < 0)
                return r;
        kafka_judge(s->k, s->broker);
        if (!(is_hurried(s) && strcmp(verdict, "drained") == 0))
                r = wait_if_unsafe(s);
        if (r != 0)
                return r;
        if (h->ready_ms == 0)
                h->ready_ms = SLOT_NOW;
        h->remaining = s->remaining;
        r = renew(s);
        return r < 0 ? r : respond(s, verdict);
}

/* Kafka rejects the demotion. An operator's drain that has reached no verdict must not keep the slot. */
static int fall_back(struct step *s, int error)
{
        struct kafka *k = s->k;
        const struct slot_drain *h = own_drain(s);
        const struct reason why = k->reply->why;

        if (h && k->round->access == SLOT_READ && s->ask->before_stop) {
                kafka_warn(k, "cannot move leaders before the stop; SIGTERM will move them");
                return give_verdict(s, "cleared");
        }
        if (h && h->ready_ms == 0) {
                slot_release(&k->round->slot, "rejected");
                (void)!slot_write(k, 0, NULL, 0); /* otherwise the lease ends it */
        }
        return kafka_fail(k, error, "%s", why.text);
}

static int demote(struct step *s)
{
        bool ready = true;
        int32_t led = 0;
        int r = kafka_demote(s->k);

        if (r == -EACCES || r == -EPERM)
                return fall_back(s, r);
        if (r != 0)
                return r < 0 ? r : respond(s, "draining");
        if (s->remaining == 0 && s->node->responds)
                r = kafka_probe_leaders(s->k, s->node, &led, &ready);
        if (r < 0)
                return r;
        s->remaining = MAX(s->remaining, led);
        if (s->remaining == 0 && ready && (s->node->responds || !s->node->registered))
                return give_verdict(s, "drained");
        r = renew(s);
        return r < 0 ? r : respond(s, s->remaining > 0 ? "incomplete" : "draining");
}

static int advance(struct step *s)
{
        struct kafka *k = s->k;
        const struct slot_drain *other = slot_holder(&k->round->slot);
        struct slot_drain *h = own_drain(s);
        int r;

        if (k->round->access == SLOT_READ && other && other->broker != s->broker && !s->ask->replace)
                return respond_wait(s, "slot_held", "one broker stops at a time", NULL);
        r = assess(s);
        if (r == 0 && !is_hurried(s))
                r = wait_if_unsafe(s);
        if (r != 0)
                return r;
        if (k->round->access != SLOT_READ || !s->node || !k->round->view.controller_available)
                return respond_without_slot(s);
        if (!h)
                return claim(s);
        if (!h->demote) {
                r = may_demote(s);
                if (r < 0)
                        return r;
                h->demote = r > 0;
        }
        /* A stop that follows a completed drain reports that drain's verdict. */
        return h->demote && (wants_demotion(s) || s->remaining == 0) ? demote(s) : give_verdict(s, "cleared");
}

static int drive(struct step *s)
{
        struct kafka *k = s->k;
        int r;

        if (s->ask->force && !s->ask->hurried) {
                k->forced_broker = s->broker;
                k->forced_until_ms = clock_mono_ms() + KAFKA_OVERRIDE_MS;
        }
        r = prepare(s);
        if (r == 0)
                r = advance(s);
        /* While the cluster responds, a failed write is a reason to wait and not a lost controller. */
        if (r < 0 && r != -EAGAIN && r != -EACCES && r != -ENOMEM && k->round->view.topics &&
            k->round->access == SLOT_UNREADABLE)
                return respond_without_slot(s);
        return r;
}

/* --- after the verdict --- */

/* A demotion is no mask: a new topic or a failover can make the broker a leader again. */
static int hold(struct step *s)
{
        const struct slot_drain *h = own_drain(s);
        int r;

        if (!h || strcmp(h->id, s->ask->drain_id) != 0)
                return 0;
        r = renew(s);
        return r == 0 && h->demote ? MIN(kafka_demote(s->k), 0) : r;
}

static int observe(struct step *s)
{
        struct kafka *k = s->k;
        int r = kafka_load(k, s->broker);

        if (r == 0 && s->ask)
                r = kafka_settle(k);
        if (r < 0)
                return r;
        if (k->round->access == SLOT_UNREADABLE || !k->round->view.controller_available)
                return kafka_fail(k, -EHOSTDOWN, "%s",
                                  k->round->view.controller_available
                                          ? k->round->slot_trouble.text
                                          : "the cluster has no active controller");
        s->node = view_node(&k->round->view, s->broker);
        if (!node_is_up(s->node))
                return kafka_reject_unknown(k);
        s->remaining = view_tally(&k->round->view, s->broker).leaders;
        r = own_drain(s) ? assess(s) : 0;
        if (r == 0 && s->ask)
                r = hold(s);
        return r < 0 ? r : respond(s, kafka_drain_state(k, s->broker));
}

int kafka_drain(struct kafka *k)
{
        const struct driver_request *q = k->request;
        struct step s = {.k = k, .broker = q->broker, .ask = q->ask, .began_ms = clock_mono_ms()};

        if (q->op == DRIVER_DRAIN_POLL && s.ask && !s.ask->drain_id[0])
                s.ask = NULL;
        return MIN(is_active(s.ask) ? drive(&s) : observe(&s), 0);
}
