/* The queries: a Kafka cluster in the documents of the admin API. They write only if asked for upkeep. */
#include <inttypes.h>
#include <string.h>

#include "base/compare.h"
#include "base/json_get.h"
#include "base/parse.h"
#include "base/text.h"
#include "controller/model/stop_check_json.h"
#include "driver/kafka/kafka.h"
#include "driver/kafka/reply_core.h"

#define ESTIMATE_BASE_MS    2000
#define ESTIMATE_PER_SECOND 500

/* --- parts --- */

static json_t *holder_json(const struct step *s, const struct slot_drain *h)
{
        const struct return_progress back = step_return_of(s, h);

        return return_add_json(json_pack("{s:i, s:I, s:s, s:s, s:I, s:I, s:s, s:s, s:s, s:s}", "broker",
                                         h->broker, "epoch", (json_int_t)h->epoch, "drain_id", h->id, "state",
                                         step_holder_stage(s, h), "since_ms", (json_int_t)h->started_ms,
                                         "expires_ms", (json_int_t)h->renewed_ms + h->lease_ms, "reason",
                                         h->reason, "requested_by", h->requested_by, "intent",
                                         stop_intent_name(h->intent), "host", h->address),
                               &back);
}

json_t *kafka_holder_json(struct kafka *k, int32_t broker)
{
        const struct slot_drain *h = step_shown_holder(&k->round->step, broker);

        return h ? holder_json(&k->round->step, h) : json_null();
}

static const char *drain_state(struct kafka *k, int32_t broker)
{
        return controller_state_name(step_state_of(&k->round->step, broker));
}

/* The risks of a stop that concern no partition. */
static json_t *conditions_json(struct kafka *k, const struct stop_facts *facts)
{
        static const char *const names[N_STOP_CAUSES] = {
                [CAUSE_VOTER_BEHIND] = "voter_behind",
                [CAUSE_NO_CONTROLLER] = "controller_unavailable",
                [CAUSE_QUORUM] = "controller_quorum",
                [CAUSE_QUORUM_UNKNOWN] = "controller_quorum",
                [CAUSE_TOO_FEW_VOTERS] = "controller_quorum",
                [CAUSE_BROKER_SILENT] = "broker_silent",
                [CAUSE_UNREPLICATED] = "unreplicated",
                [CAUSE_SPARE_BEHIND] = "spare_behind",
                [CAUSE_SLOT_UNAVAILABLE] = "drain_slot_unavailable",
                [CAUSE_SLOT_UNUSABLE] = "drain_slot_unavailable",
        };
        cleanup_with(json_decrefp) json_t *list = json_array();

        for (enum stop_cause cause = CAUSE_NONE; cause < N_STOP_CAUSES; cause++) {
                struct reason why, valid;

                if (!names[cause] || facts->cure[cause] == STOP_WAIT_NOTHING)
                        continue;
                kafka_describe(k, cause, &why);
                text_copy(valid.text, sizeof(valid.text), why.text);
                if (json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s}", "name", names[cause],
                                                          "message", valid.text, "goes_away",
                                                          stop_wait_name(facts->cure[cause]), "cause",
                                                          stop_cause_name(cause))) < 0)
                        return NULL;
        }
        return TAKE_PTR(list);
}

static json_t *partition_json(const struct kafka_partition *p)
{
        return json_pack("{s:s, s:i, s:i, s:o, s:o}", "topic", p->topic->name, "partition",
                         p->m->partition_index, "leader", p->m->leader_id, "isr",
                         json_of_ids(partition_isr(p), p->m->n_isr), "replicas",
                         json_of_ids(p->m->replicas, p->m->n_replicas));
}

static json_t *holders_json(const struct step *s)
{
        cleanup_with(json_decrefp) json_t *list = json_array();

        if (!step_knows_slot(s))
                return json_null();
        slot_for_each_holder (h, s->slot)
                if (step_holds(s, h) && json_array_append_new(list, holder_json(s, h)) < 0)
                        return NULL;
        return TAKE_PTR(list);
}

static json_t *demotions_json(const struct step *s)
{
        return step_knows_slot(s) ? demotions_to_json(&s->slot->demoted.brokers, step_cluster_time(s))
                                  : json_null();
}

/* In the form of a Stepdown broker's health. NULL if there is no fault. */
static json_t *health_json(const struct kafka_tally *t)
{
        if (t->lost == 0)
                return NULL;
        return json_pack("{s:s, s:o}", "state", "log_directory_offline", "cause",
                         json_sprintf("%" PRId32
                                      " replicas are offline; repair the disk, and restart the broker",
                                      t->lost));
}

/* Adds the members that the cluster, broker and check documents share, and responds. */
static int respond(struct kafka *k, json_t *body)
{
        const struct kafka_view *v = &k->round->view;
        const struct queue_report queue = step_queue(&k->round->step);

        if (json_object_update_new(body, json_pack("{s:o, s:i, s:b, s:o, s:o, s:b}", "queue",
                                                   queue_to_json(&queue), "controller", v->controller,
                                                   "controller_available", v->controller_available,
                                                   "slot_holders", holders_json(&k->round->step), "demotions",
                                                   demotions_json(&k->round->step), "cluster_shutdown",
                                                   step_cluster_stops(&k->round->step))) < 0)
                json_decref(TAKE_PTR(body));
        return worker_respond(k->reply, DRIVER_OK, body);
}

static json_t *epoch_json(struct kafka *k, int32_t broker)
{
        return step_knows_slot(&k->round->step) ? json_integer(slot_node_of(&k->round->slot, broker).epoch)
                                                : json_null();
}

int kafka_reject_unknown(struct kafka *k)
{
        return worker_refuse(k->reply, RESPONSE_UNKNOWN_NODE, UNKNOWN_NODE_TEXT, k->request->broker);
}

/* --- a broker's own view --- */

static int respond_own(struct kafka *k, int32_t broker, const char *state, const struct kafka_tally *t,
                       bool in_sync)
{
        return worker_respond(k->reply, DRIVER_OK,
                              json_pack("{s:i, s:s, s:i, s:i, s:b, s:b, s:b, s:b, s:o*}", "broker", broker,
                                        "state", state, "leaders", t->leaders, "leaders_rf1", t->single,
                                        "in_sync", in_sync, "fenced", 0, "no_epochs", 1, "on_this_host",
                                        broker == k->local_id, "health", health_json(t)));
}

/* A controller serves no Metadata, so the quorum speaks for it. */
static int report_unregistered(struct kafka *k, int32_t broker)
{
        int r = kafka_load_view(k, broker);
        const struct kafka_node *n = view_node(&k->round->view, broker);
        const struct kafka_tally tally = view_tally(&k->round->view, broker);

        if (r < 0)
                return r;
        if (k->round->view.controller_available && view_is_unlisted(&k->round->view, n))
                return kafka_fail(k, -EDESTADDRREQ, "%s", stop_cause_text(CAUSE_UNLISTED));
        if (!node_is_up(n)) {
                bool is_controller = n && n->voter && !node_is_broker(n);

                r = kafka_fail(k, -EHOSTDOWN, "%s %" PRId32 " is %s", is_controller ? "controller" : "broker",
                               broker,
                               is_controller ? "offline, or behind the active controller" : "not registered");
                kafka_probe_outsider(k);
                return r;
        }
        r = node_is_broker(n) ? 0 : kafka_check_controller_expiry(k);
        if (r < 0)
                return r;
        return respond_own(k, broker, node_is_broker(n) ? "starting" : "running", &tally, !node_is_broker(n));
}

/* The cluster knows no such node, while the broker at this host's address is running. */
static bool is_mistaken_id(const struct kafka *k, int32_t broker)
{
        const struct kafka_view *v = &k->round->view;

        if (!k->request->local_stop || !v->controller_available || v->migrating)
                return false;
        return !view_node(v, broker) && node_is_up(view_node(v, k->local_id));
}

static int report_registered(struct kafka *k, const struct kafka_node *n)
{
        const struct kafka_address at = kafka_address_of(k, n);
        struct kafka_tally own;
        int r = kafka_check_expiry(k, n);

        if (r < 0)
                return r;
        k->reply->probe.contact = CONTACT_UNKNOWN;
        r = kafka_load_own_status(k, n, &own);
        if (r == 0)
                return respond_own(k, n->id, "running", &own, own.behind == 0 && own.lost == 0);
        /* If a broker on this host has just responded, only its advertised address may be at fault. */
        if (!k->round->local_responds || k->local_id >= 0)
                kafka_probe_own(k, &at, (struct node_probe){.contact = k->reply->probe.contact});
        return r;
}

int kafka_report_own(struct kafka *k)
{
        int32_t broker = k->request->broker;
        const struct kafka_node *n;
        struct metadata_response m;
        struct kafka_tally own;
        int r = kafka_bootstrap(k, &m);

        if (r < 0) {
                kafka_probe_own(k, &k->addresses[0], k->round->first_address);
                return r;
        }
        if (broker < 0 && k->local_id < 0)
                return kafka_fail(k, -EDESTADDRREQ, "%s",
                                  k->local_why.text[0] ? k->local_why.text
                                                       : "the first bootstrap server does not respond");
        /* The caller rejects a stop whose configuration names another host's broker. */
        if (broker < 0 || (k->request->local_stop && k->local_id >= 0 && view_node(&k->round->view, broker)))
                broker = k->local_id;
        n = view_node(&k->round->view, broker);
        if (!n) {
                shared_own_forget();
                r = report_unregistered(k, broker);
                if (r != -EHOSTDOWN || !is_mistaken_id(k, broker))
                        return r;
                own = view_tally(&k->round->view, k->local_id);
                return respond_own(k, k->local_id, "running", &own, own.behind == 0 && own.lost == 0);
        }
        return report_registered(k, n);
}

/* --- the cluster --- */

static bool is_serving(const struct kafka_node *n)
{
        return node_is_broker(n) ? n->registered : n->caught_up;
}

static json_t *roles_json(const struct kafka_node *n)
{
        return json_string(!n->voter ? "broker" : node_is_broker(n) ? "broker,controller" : "controller");
}

static json_t *node_json(struct kafka *k, const struct kafka_node *n)
{
        const char *state = drain_state(k, n->id);
        json_t *rack = n->rack[0] ? json_string(n->rack) : NULL;
        bool is_unresponsive = n->registered && !node_responds(n) && !n->login_failure;

        return json_pack("{s:i, s:o, s:s, s:i, s:s, s:o, s:b, s:s, s:i, s:i, s:o*, s:o*}", "id", n->id,
                         "epoch", epoch_json(k, n->id), "host", n->host, "port", (int)n->port, "admin", "",
                         "roles", roles_json(n), "draining", strcmp(state, "none") != 0, "drain_state", state,
                         "leaders", n->leaders, "replicas", n->replicas, "rack", rack, "unresponsive",
                         is_unresponsive ? json_true() : NULL);
}

/* NULL if there is no ZooKeeper. A controller responds from memory, so its response says nothing about that.
 * A roll polls too often to ask, and its checks notice an outage. */
static json_t *zookeeper_json(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        enum zookeeper_state state;

        if (v->kraft || v->stepdown || k->request->upkeep)
                return NULL;
        state = kafka_zookeeper_state(k, kafka_home(k));
        return state == ZOOKEEPER_UNKNOWN ? json_null() : json_boolean(state == ZOOKEEPER_SERVES);
}

/* Empty if there is no ZooKeeper, and NULL if that is unknown. `kraft` proves nothing: it also holds after a
 * DescribeQuorum without a response, and during a migration while some brokers still need ZooKeeper. */
static const char *zookeeper_connect(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *home = kafka_home(k);
        struct api_versions_response versions;

        if (!home || kafka_ask_versions(k, home, &versions) < 0)
                return v->kraft && v->controller_available ? "" : NULL;
        return versions_offer(&versions, KEY_DESCRIBE_QUORUM)
                       ? ""
                       : kafka_broker_setting(k, home, "zookeeper.connect");
}

/* Without the list of reassignments, the counts are missing, and so unknown. */
static json_t *add_reassignments(struct kafka *k, json_t *body)
{
        const struct kafka_view *v = &k->round->view;
        int32_t reassigning = 0, in_transit = 0;

        if (!k->request->with_reassignments || !v->controller_available)
                return body;
        /* A reassignment whose replicas are all in sync completes immediately. */
        if (json_get_int(body, "under_replicated", 0) > 0 && kafka_load_reassignments(k) < 0)
                return body;
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                reassigning += p->reassignment != NULL;
                in_transit += p->reassignment && partition_is_in_transit(v, p);
        }
        (void)json_object_set_new(body, "reassigning", json_integer(reassigning));
        (void)json_object_set_new(body, "in_transit", json_integer(in_transit));
        return body;
}

int kafka_report_cluster(struct kafka *k)
{
        cleanup_with(json_decrefp) json_t *up = json_array(), *down = json_array(), *list = json_array();
        bool with_partitions = k->request->op == DRIVER_UNDER_REPLICATED;
        const struct kafka_view *v = &k->round->view;
        bool only_addresses = k->request->host.scope != HOST_STAYS;
        int32_t ids[KAFKA_NODES_MAX], under_replicated = 0;
        int r = only_addresses ? 0 : kafka_sample_visible(k);
        json_t *body;

        if (r < 0)
                return r;
        for (int32_t i = 0; i < v->n_nodes; i++)
                ids[i] = v->nodes[i].id;
        qsort(ids, (size_t)v->n_nodes, sizeof(*ids), compare_int32);
        for (int32_t i = 0; i < v->n_nodes; i++) {
                const struct kafka_node *n = view_node(v, ids[i]);

                r |= is_serving(n) ? json_array_append_new(up, node_json(k, n))
                                   : json_array_append_new(down, json_integer(n->id));
        }
        for (int32_t i = 0; i < v->n_partitions; i++) {
                if (!partition_is_under_replicated(&v->partitions[i]))
                        continue;
                under_replicated++;
                if (with_partitions)
                        r |= json_array_append_new(list, partition_json(&v->partitions[i]));
        }
        if (r < 0)
                return -ENOMEM;
        body = json_pack("{s:s, s:i, s:i, s:i, s:i, s:O, s:O, s:O*, s:o*, s:s*}", "cluster_id", v->cluster_id,
                         "topics", v->n_topics, "partitions", v->n_partitions, "under_replicated",
                         under_replicated, "offline", v->offline, "brokers", up, "brokers_down", down,
                         "partition_list", with_partitions ? list : NULL, "zookeeper_available",
                         only_addresses ? NULL : zookeeper_json(k), "zookeeper_connect",
                         only_addresses ? zookeeper_connect(k) : NULL);
        return respond(k, add_reassignments(k, body));
}

static json_t *catching_up_json(const struct kafka_view *v, int32_t broker)
{
        json_t *list = json_array();

        for (int32_t i = 0; i < v->n_partitions && json_array_size(list) < KAFKA_LISTED; i++)
                if (partition_is_behind(&v->partitions[i], broker) &&
                    !partition_is_lost(v, &v->partitions[i], broker))
                        (void)json_array_append_new(list, partition_json(&v->partitions[i]));
        return list;
}

/* A roll may be the only client, so it must not move on before the slot is free and the orders restored. */
static bool awaits_upkeep(struct kafka *k, int32_t broker)
{
        struct slot_state *s = &k->round->slot;

        return k->request->upkeep &&
               (!step_knows_slot(&k->round->step) || slot_held_by(s, broker) ||
                (s->has_orders && s->orders_broker == broker && !k->round->step.restore_failed));
}

int kafka_report_broker(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const struct slot_drain *h;
        const struct kafka_node *n;
        char address[HOST_PORT_SIZE];
        struct kafka_tally t;
        int r = kafka_sample_visible(k);

        if (r < 0)
                return r;
        n = view_node(v, k->request->broker);
        if (!n)
                return kafka_reject_unknown(k);
        r = kafka_is_in_sync(k, n);
        if (r < 0)
                return r;
        t = view_tally(v, n->id);
        h = step_shown_holder(&k->round->step, n->id);
        format_host_port(n->host, n->port, address);
        return respond(
                k, json_pack("{s:i, s:b, s:o, s:s, s:o, s:b, s:i, s:i, s:i, s:i, s:i, s:i, s:b, s:i, s:o, "
                             "s:o*, s:{s:s, s:s, s:i}}",
                             "broker", n->id, "registered", is_serving(n), "epoch", epoch_json(k, n->id),
                             "address", address, "roles", roles_json(n), "is_controller",
                             n->id == v->controller, "leaders", n->leaders, "leaders_rf1", t.single,
                             "preferred", t.preferred, "preferred_elsewhere", t.preferred_elsewhere,
                             "replicas", t.replicas, "in_sync", t.replicas - t.behind - t.lost, "caught_up",
                             r > 0 && t.lost == 0 && !awaits_upkeep(k, n->id), "catching_up_total", t.behind,
                             "catching_up", catching_up_json(v, n->id), "health", health_json(&t), "drain",
                             "state", drain_state(k, n->id), "drain_id", h && h->broker == n->id ? h->id : "",
                             "moved",
                             h && h->broker == n->id && h->demote ? MAX(h->leaders - t.leaders, 0) : 0));
}

/* Finds out whether a stop could use the slot. A user who only runs checks need not have the right to create
 * it. */
static int try_slot(struct kafka *k)
{
        struct step *s = &k->round->step;
        const struct kafka_partition *p = view_slot_partition(s->view);
        int r = 0;

        if (s->access == SLOT_READ)
                r = slot_verify(k);
        else if (s->access == SLOT_ABSENT && s->view->controller_available && s->view->n_nodes > 1)
                r = slot_create(k, true);
        if (r == 0 && s->access == SLOT_READ && p && view_is_under_min_isr(s->view, p))
                r = kafka_fail(k, -EREMOTEIO, "topic %s has too few in-sync replicas; start their brokers",
                               k->topic);
        if (r == -ENOMEM || r == -ECANCELED)
                return r;
        if (r < 0 && !(s->access == SLOT_ABSENT && r == -EACCES)) {
                k->round->slot_trouble = k->reply->why;
                s->access = r == -EACCES || r == -EPERM ? SLOT_UNUSABLE : SLOT_UNAVAILABLE;
        }
        return 0;
}

static int reject_absent(struct kafka *k, const struct kafka_node *n)
{
        int r;

        if (!k->round->view.controller_available)
                return kafka_fail(k, -EHOSTDOWN, "%s", stop_cause_text(CAUSE_NO_CONTROLLER));
        if (!n && k->round->view.migrating) {
                kafka_describe(k, CAUSE_QUORUM_UNKNOWN, &k->reply->why);
                return -EACCES;
        }
        r = kafka_reject_unknown(k);
        if (r < 0 || !n || !view_stores_data(&k->round->view, n))
                return r;
        return json_object_set_new(k->reply->body, "has_replicas", json_true()) < 0 ? -ENOMEM : 0;
}

static json_t *budget_json(int64_t budget_ms, int64_t estimate_ms, const struct stop_facts *facts)
{
        const char *why = estimate_ms > budget_ms      ? "too_short"
                          : stop_waits_for_slot(facts) ? "another_drain"
                                                       : "";

        return json_pack("{s:I, s:b, s:s}", "ms", (json_int_t)budget_ms, "suffices", !why[0], "why", why);
}

int kafka_report_check(struct kafka *k)
{
        const struct stop_check *sum = &k->round->check.sum;
        struct kafka_view *v = &k->round->view;
        struct step *s = &k->round->step;
        struct kafka_node *n = view_node(v, k->request->broker);
        struct stop_facts facts = step_facts(s);
        int64_t estimate_ms;
        json_t *body;
        int r;

        if (facts.cure[CAUSE_UNLISTED] != STOP_WAIT_NOTHING)
                return kafka_fail(k, -EACCES, "%s", stop_cause_text(CAUSE_UNLISTED));
        if (!n || (!node_is_up(n) && facts.cure[CAUSE_VOTER_BEHIND] == STOP_WAIT_NOTHING))
                return reject_absent(k, n);
        if (k->request->whole_rack)
                view_group_rack(v, n);
        r = kafka_assess(k, n);
        if (r == 0)
                r = try_slot(k);
        if (r == 0 && s->view_age == VIEW_FRESH) {
                r = kafka_confirm_peers(k, n) ?: kafka_compare_logs(k);
                step_done(s, STEP_COMPARE, r == 0 ? STEP_OK : STEP_FAILED);
        }
        if (r < 0)
                return r;
        qsort(v->group, (size_t)v->n_group, sizeof(*v->group), compare_int32);
        step_judge(s);
        facts = step_facts(s);
        estimate_ms = ESTIMATE_BASE_MS + (int64_t)sum->leaders * 1000 / ESTIMATE_PER_SECOND;
        body = json_pack("{s:i, s:o, s:i, s:s, s:o, s:{s:I, s:s}, s:s*, s:o*}", "broker", n->id, "epoch",
                         epoch_json(k, n->id), "replicas",
                         sum->partitions - sum->by_risk[STOP_SINGLE_REPLICA], "drain_state",
                         drain_state(k, n->id), "conditions", conditions_json(k, &facts), "estimate", "ms",
                         (json_int_t)estimate_ms, "source", "default", "rack",
                         v->n_group > 0 && !v->group_is_host ? n->rack : NULL, "brokers",
                         v->n_group > 0 ? json_of_ids(v->group, v->n_group) : NULL);
        if (k->request->budget_ms > 0)
                (void)json_object_set_new(body, "budget",
                                          budget_json(k->request->budget_ms, estimate_ms, &facts));
        return respond(k, stop_check_add_json(body, sum, &facts));
}

/* --- the history --- */

static json_t *time_json(int64_t ms)
{
        return ms > 0 ? json_integer(ms) : json_null();
}

static json_t *drain_json(const struct slot_drain *d)
{
        bool ready = d->ready_ms != 0, drained = ready && d->demote && d->remaining == 0;

        return json_pack("{s:s, s:i, s:I, s:s, s:s, s:s?, s:I, s:o, s:o, s:o, s:i, s:i, s:i, s:o, s:s?}",
                         "drain_id", d->id, "broker", d->broker, "epoch", (json_int_t)d->epoch, "reason",
                         d->reason, "requested_by", d->requested_by, "verdict",
                         d->verdict[0] ? d->verdict : NULL, "started_ms", (json_int_t)d->started_ms,
                         "drained_ms", time_json(drained ? d->ready_ms : 0), "cleared_ms",
                         time_json(drained ? 0 : d->ready_ms), "ended_ms", time_json(d->ended_ms), "leaders",
                         d->leaders, "replicas", d->replicas, "moved",
                         ready && d->demote ? MAX(d->leaders - d->remaining, 0) : 0, "remaining",
                         ready ? json_integer(d->remaining) : json_null(), "gap", d->gap[0] ? d->gap : NULL);
}

int kafka_report_drains(struct kafka *k)
{
        const struct slot_state *s = &k->round->slot;
        cleanup_with(json_decrefp) json_t *list = json_array();
        int r = 0;

        for (int32_t i = 0; r == 0 && i < s->n_drains; i++)
                if ((k->request->broker < 0 || s->drains[i].broker == k->request->broker) &&
                    json_array_append_new(list, drain_json(&s->drains[i])) < 0)
                        r = -ENOMEM;
        if (r < 0)
                return r;
        return worker_respond(k->reply, DRIVER_OK,
                              json_pack("{s:O, s:b, s:o}", "drains", list, "saved", 1, "orders_pending_for",
                                        s->has_orders ? json_integer(s->orders_broker) : json_null()));
}
