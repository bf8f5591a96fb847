/* DRIVER_EXAMINE: sends the requests that a stop would send, or their harmless twins, and changes nothing. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "driver/check_facts_core.h"
#include "driver/kafka/kafka.h"
#include "wire/error.h"

#define ABSENT_MS (3 * STEP_PRESENCE_MS)
#define RENEWAL_S (14 * INT64_C(86400))
/* Bits of Metadata's topic_authorized_operations. */
#define MAY_READ  (1 << 3)
#define MAY_WRITE (1 << 4)

enum result { UNKNOWN, OK, WARNING, FAILED };

struct finding {
        enum result result;
        struct reason message;
        const char *fix;
        bool is_outage;
};

struct exam {
        struct kafka *k;
        struct step *step;
        struct kafka_node *node; /* NULL: not known to be online */
        int slot_error, view_error;
        struct reason view_why;
        bool connected, has_view, can_judge;
};

#define conclude(f, result_, fix_, ...)                                                                      \
        (reason_format(&(f)->message, __VA_ARGS__), (f)->fix = (fix_), (void)((f)->result = (result_)))

static bool is_denial(int r)
{
        return r == -EACCES || r == -EPERM;
}

/* A short-lived certificate is usually renewed when a third of its time is left. */
static void examine_certificate(struct kafka *k, struct finding *f)
{
        const struct kafka_address *at = &k->addresses[k->next_address];
        struct validity v;
        int64_t left_s;

        if (!kafka_read_certificate(k, at, &v))
                return;
        left_s = v.until_s - clock_real_ms() / 1000;
        if (left_s >= 0 && left_s < MIN(RENEWAL_S, (v.until_s - v.from_s) / 3))
                conclude(f, WARNING,
                         "renew it, and restart the brokers while they can still rejoin each other",
                         "a certificate of %s:%u expires within %" PRId64 " hour%s", at->host, at->port,
                         left_s / 3600 + 1, left_s < 3600 ? "" : "s");
}

static void examine_credentials(struct exam *e, struct finding *f)
{
        struct kafka *k = e->k;

        e->slot_error = slot_read(k);
        e->connected = e->slot_error == 0 || e->slot_error == -EACCES;
        if (e->slot_error < 0)
                k->round->slot_trouble = k->reply->why;
        e->step->broker = k->request->broker >= 0 ? k->request->broker : k->local_id;
        if (e->connected)
                conclude(f, OK, "", "a bootstrap server accepts the connection");
        else
                conclude(f, FAILED, "start Kafka, or correct bootstrap.servers and client.properties", "%s",
                         k->reply->why.text);
        if (e->connected)
                examine_certificate(k, f);
}

static void examine_brokers(struct exam *e, struct finding *f)
{
        const struct kafka_view *v = e->step->view;
        const char *fix = "make the brokers' advertised addresses reachable from this host";
        int registered = 0;

        if (!e->connected)
                return;
        e->view_error = kafka_load_view(e->k, e->step->broker);
        e->view_why = e->k->reply->why;
        e->has_view = e->view_error == 0;
        if (!e->has_view && !is_denial(e->view_error)) {
                conclude(f, FAILED, fix, "%s", e->view_why.text);
                return;
        }
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                registered += n->registered;
                if (n->login_failure) {
                        struct reason why;

                        kafka_describe_login(n, &why);
                        conclude(f, FAILED, "make the trusted CAs and the credentials valid for every broker",
                                 "%s", why.text);
                        return;
                }
                if (n->registered && !node_responds(n)) {
                        conclude(f, FAILED, fix,
                                 "broker %" PRId32 " does not respond at %s:%u, so its replicas do not count",
                                 n->id, n->host, n->port);
                        return;
                }
        }
        /* A gate's one address is a Service, behind which are all brokers. */
        if (e->k->n_configured == 1 && registered > 1 && !e->k->client.is_gate)
                conclude(f, WARNING, "add other brokers to bootstrap.servers",
                         "all %d online brokers respond, but only one is configured, so a stop may be "
                         "unable to reach the cluster while that one is down",
                         registered);
        else
                conclude(f, OK, "", "all %d online brokers respond", registered);
}

static void examine_controller(struct exam *e, struct finding *f)
{
        const struct kafka_view *v = e->step->view;

        if (!e->has_view)
                return;
        if (!v->controller_available)
                conclude(f, FAILED, "start the controllers, or ZooKeeper",
                         "no active controller responds, so a stop would wait");
        /* Without ZooKeeper a controller still responds from memory, but can move no leader. */
        else if (v->n_topics > 0 && kafka_probe_store(e->k, NULL, v->topics[0].name) < 0)
                conclude(f, FAILED, "restore ZooKeeper's quorum; until then, a stop waits", "%s",
                         e->k->reply->why.text);
        else
                conclude(f, OK, "", "an active controller responds");
        e->can_judge = f->result == OK;
        f->is_outage = !e->can_judge;
        for (const struct kafka_node *n = v->nodes; e->can_judge && n < v->nodes + v->n_nodes; n++)
                if (n->lost_vote)
                        conclude(f, WARNING,
                                 "follow \"Replace a voter's disk\" in the manual; until then, other voters' "
                                 "stops may wait",
                                 "node %" PRId32 " has lost its vote with its disk, and only observes",
                                 n->id);
}

static void examine_node(struct exam *e, struct finding *f)
{
        const struct kafka_view *v = e->step->view;
        int32_t id = e->step->broker;
        bool is_behind;

        if (!e->has_view || !v->controller_available)
                return;
        if (view_is_unlisted(v, view_node(v, id))) {
                conclude(f, FAILED, "run stepdown protect, or correct bootstrap.servers",
                         "node %" PRId32 " is in sync, but lacks the listener that Stepdown uses", id);
                return;
        }
        is_behind = step_facts(e->step).cure[CAUSE_VOTER_BEHIND] != STOP_WAIT_NOTHING;
        e->node = is_behind || node_is_up(view_node(v, id)) ? view_node(v, id) : NULL;
        /* Its stop would wait, so it is protected. */
        if (is_behind)
                conclude(f, WARNING, "repeat the check; if it stays behind, see its log",
                         "node %" PRId32 " is a voter that is behind the active controller", id);
        else if (e->node && view_tally(v, id).lost > 0)
                conclude(f, WARNING, "repair the disk, and restart the broker",
                         "node %" PRId32
                         " has an offline log directory, so stops of its peers may wait in vain",
                         id);
        else if (e->node && node_is_broker(e->node) && !e->node->registered)
                conclude(f, WARNING, "repeat the check; if it stays unregistered, see its log",
                         "node %" PRId32 " votes, but is not registered as a broker", id);
        else if (e->node)
                conclude(f, OK, "", "node %" PRId32 " is online", id);
        else if (view_node(v, id) && view_node(v, id)->voter)
                conclude(f, FAILED, "start the node", "node %" PRId32 " is a voter that is offline", id);
        else if (id < 0)
                conclude(f, FAILED, "set broker.id", "cannot determine the node ID: %.600s",
                         e->k->local_why.text[0] ? e->k->local_why.text
                                                 : "the first bootstrap server does not respond");
        else if (v->migrating && !view_node(v, id))
                conclude(f, FAILED, "check the quorum with kafka-metadata-quorum.sh before each stop",
                         "node %" PRId32
                         " is no broker, and brokers in ZooKeeper mode do not report controllers",
                         id);
        else
                conclude(f, FAILED, "start the node, or correct broker.id",
                         "no broker or controller with ID %" PRId32 " is online", id);
}

/* Metadata reports the rights on a topic that does not exist yet, too. */
static int check_slot_rights(struct kafka *k)
{
        struct metadata_request_topic topic = {.name = wire_str(k->topic)};
        const struct metadata_request req = {.topics = {&topic, 1},
                                             .include_topic_authorized_operations = true};
        struct metadata_response res;
        int r = kafka_ask(k, k->round->via, KEY_METADATA, &req, &res);
        int32_t rights;

        if (r < 0)
                return r;
        rights = res.topics.n == 1 ? res.topics.items->topic_authorized_operations : INT32_MIN;
        if (rights == INT32_MIN)
                return kafka_fail(k, -ENODATA, "Kafka does not report the rights on topic %s", k->topic);
        if (!(rights & MAY_READ))
                return kafka_error(k, KAFKA_TOPIC_AUTHORIZATION_FAILED, "Fetch", "Read", k->topic);
        return rights & MAY_WRITE
                       ? 0
                       : kafka_error(k, KAFKA_TOPIC_AUTHORIZATION_FAILED, "Produce", "Write", k->topic);
}

static void examine_rights(struct exam *e, struct finding *f)
{
        struct kafka *k = e->k;
        int r = e->view_error;

        if (!(e->node && e->can_judge) && !is_denial(r))
                return;
        k->reply->why = e->view_why;
        if (r == 0)
                r = kafka_assess(k, e->node);
        if (r == 0) {
                step_judge(e->step);
                r = check_slot_rights(k);
        }
        if (is_denial(r))
                conclude(f, FAILED, "grant the ACL, or use another user", "%s", k->reply->why.text);
        /* A stop could not judge its safety either, and would wait until its deadline. */
        else if (!e->step->judged)
                conclude(f, FAILED, "check that broker's log, and repeat the check", "%s",
                         k->reply->why.text);
        else if (r < 0)
                conclude(f, UNKNOWN, "", "%s", k->reply->why.text);
        else if (k->client.drain_on_stop && is_denial(kafka_check_alter_right(k)))
                conclude(f, WARNING, "grant the ACL, or set stop.mode: clear", "%s", k->reply->why.text);
        else
                conclude(f, OK, "", "the user has every right that a stop needs");
}

static int32_t count_brokers(const struct kafka_view *v)
{
        int32_t brokers = 0;

        for (int32_t i = 0; i < v->n_nodes; i++)
                brokers += node_is_broker(&v->nodes[i]);
        return brokers;
}

static bool slot_has_replica_down(const struct kafka_view *v)
{
        const struct kafka_partition *p = view_slot_partition(v);

        for (int32_t i = 0; p && i < p->m->n_replicas; i++) {
                const struct kafka_node *n = view_node(v, p->m->replicas[i]);

                if (!n->registered && !view_is_unlisted(v, n))
                        return true;
        }
        return false;
}

static void examine_slot_replicas(struct exam *e, struct finding *f)
{
        const struct kafka_view *v = e->step->view;
        const struct kafka_partition *p = view_slot_partition(v);
        const struct kafka_node *retired = NULL;

        for (int32_t i = 0; p && i < p->m->n_replicas; i++) {
                const struct kafka_node *n = view_node(v, p->m->replicas[i]);

                if (!n->registered && !view_stores_data(v, n) && !slot_held_by(e->step->slot, n->id))
                        retired = n;
        }
        /* Without the slot, stops take turns only by the clock. */
        if (p && view_is_under_min_isr(v, p))
                conclude(
                        f, FAILED,
                        "start the brokers that hold its replicas, or reassign it to brokers that are online",
                        "topic %s has too few in-sync replicas, so no stop can take the slot", e->k->topic);
        else if (retired)
                conclude(f, WARNING,
                         "reassign it, or let the sidecars do so with the ACL Alter on the cluster",
                         "topic %s has a replica on broker %" PRId32
                         ", which is offline and has no other partition",
                         e->k->topic, retired->id);
        else if (p && p->m->n_replicas < MIN(count_brokers(v), 3))
                conclude(f, WARNING, "reassign it to three brokers",
                         "topic %s has too few replicas (%" PRId32
                         "), so one stop can make the slot unavailable",
                         e->k->topic, p->m->n_replicas);
        else
                conclude(f, OK, "", "topic %s %s", e->k->topic,
                         p ? "holds the drain slot" : "can be created");
}

static const char *slot_fix(int error, const char *why)
{
        if (is_denial(error))
                return "repair the slot's topic; until then, nodes can stop at the same time";
        /* Kafka has one error code for too few brokers, and only its text mentions cordons (KIP-1066). */
        if (strstr(why, "cordon"))
                return "clear cordoned.log.dirs on one broker until the topic exists, and start any broker "
                       "that is offline";
        return "start the brokers that are offline, or ZooKeeper";
}

static void examine_slot(struct exam *e, struct finding *f)
{
        struct kafka *k = e->k;
        int r;

        if (!e->connected)
                return;
        if (e->step->view->stepdown) {
                conclude(f, FAILED, "set broker.kind: stepdown and admin.endpoints",
                         "the controller is a Stepdown broker, which keeps the drain slot itself");
                return;
        }
        f->is_outage =
                e->slot_error == 0 && !e->step->slot_is_damaged && slot_has_replica_down(e->step->view);
        if (!step_knows_slot(e->step)) {
                conclude(f, FAILED, "make the slot's topic readable", "%s", k->round->slot_trouble.text);
                return;
        }
        if (!e->can_judge)
                return;
        k->slot_topic_verified = false; /* a setting may have changed */
        r = e->step->access == SLOT_READ ? slot_verify(k) : slot_create(k, true);
        f->is_outage &= !is_denial(r);
        if (r < 0)
                conclude(f, FAILED, slot_fix(r, k->reply->why.text), "%s", k->reply->why.text);
        else
                examine_slot_replicas(e, f);
}

static void examine_layout(struct exam *e, struct finding *f)
{
        struct layout_flaw flaw;
        struct stop_facts facts;

        if (!e->step->judged)
                return;
        facts = step_facts(e->step);
        flaw = layout_judge(&facts);
        f->result = flaw.fails ? FAILED : WARNING;
        f->fix = flaw.fix;
        if (flaw.cause == CAUSE_NONE)
                conclude(f, OK, "", "there are enough replicas and controllers for this node to stop");
        else if (flaw.cause == CAUSE_SINGLE_REPLICA)
                reason_format(&f->message,
                              "%" PRId32 " partitions have a single replica and go offline with this broker",
                              e->step->check->sum.by_risk[STOP_SINGLE_REPLICA]);
        else
                kafka_describe(e->k, flaw.cause, &f->message);
}

static void examine_controlled_shutdown(struct exam *e, struct finding *f)
{
        const char *enabled;

        if (!e->node)
                return;
        if (!e->node->registered || e->k->client.drain_on_stop) {
                conclude(f, OK, "", "the stop does not rely on Kafka's controlled shutdown");
                return;
        }
        enabled = kafka_broker_setting(e->k, e->node, "controlled.shutdown.enable");
        if (!enabled)
                conclude(f, UNKNOWN, "",
                         "reading the broker's settings needs the optional ACL DescribeConfigs on the "
                         "cluster");
        else if (strcmp(enabled, "false") == 0)
                conclude(f, WARNING, "set controlled.shutdown.enable=true, or stop.mode: drain",
                         "controlled shutdown is disabled, so SIGTERM moves no leaders");
        else
                conclude(f, OK, "", "Kafka moves the leaders on SIGTERM");
}

static void examine_elections(struct exam *e, struct finding *f)
{
        const char *rebalance = e->node && e->node->registered
                                        ? kafka_broker_setting(e->k, e->node, "auto.leader.rebalance.enable")
                                        : NULL;
        bool is_off = rebalance && strcmp(rebalance, "false") == 0;
        bool returns_leaders = e->k->client.back.leaders_ms > 0;

        if (e->k->client.drain_on_stop)
                conclude(f, OK, "", "Stepdown moves the leaders before and after a stop (stop.mode: drain)");
        else if (returns_leaders && is_off)
                conclude(f, WARNING, "set drain.slot.leaders.wait: 0, unless you want these elections",
                         "auto.leader.rebalance.enable is false, but Stepdown elects a restarted broker, "
                         "which can drop the last acks=1 records");
        else if (returns_leaders)
                conclude(f, OK, "",
                         "Stepdown elects a restarted broker, which can drop the last acks=1 records; "
                         "drain.slot.leaders.wait: 0 leaves that to Kafka");
        else
                conclude(f, OK, "", "Stepdown holds none; %s returns a restarted broker's leaders",
                         is_off ? "only your own preferred election" : "Kafka's rebalance");
}

/* The newest report stands in for the time if no broker's clock is known. */
static void examine_sidecars(struct exam *e, struct finding *f)
{
        const struct step *s = e->step;
        int64_t now_ms = step_cluster_time(s);
        char missing[256] = "";

        if (!e->has_view || !step_knows_slot(s))
                return;
        /* With three brokers any sidecar creates the topic, so its absence shows that there is none. */
        if (s->access == SLOT_ABSENT && count_brokers(s->view) < 3) {
                conclude(f, UNKNOWN, "", "topic %s does not exist yet", e->k->topic);
                return;
        }
        for (int32_t i = 0; i < s->slot->n_nodes; i++)
                now_ms = MAX(now_ms, s->slot->nodes[i].seen_ms);
        for (const struct kafka_node *n = s->view->nodes; n < s->view->nodes + s->view->n_nodes; n++) {
                int64_t seen_ms = slot_node_of(s->slot, n->id).seen_ms;

                if (n->id != s->broker && (seen_ms == 0 || now_ms - seen_ms > ABSENT_MS))
                        (void)snprintf(missing + strlen(missing), sizeof(missing) - strlen(missing),
                                       "%s%" PRId32, missing[0] ? ", " : "", n->id);
        }
        if (missing[0])
                conclude(f, WARNING, "install or upgrade the sidecar there, with the same drain.slot.topic",
                         "no sidecar has reported for these nodes in the last 30 minutes: %s", missing);
        else
                conclude(f, OK, "", "every other node has a sidecar");
}

static bool is_forced(const struct exam *e)
{
        const struct slot_drain *h = e->has_view ? step_active_drain(e->step, e->step->broker) : NULL;

        return h && h->forced && step_holds(e->step, h);
}

int kafka_examine(struct kafka *k)
{
        static const char *const results[] = {
                [UNKNOWN] = "unknown", [OK] = "ok", [WARNING] = "warning", [FAILED] = "failed"};
        static const struct {
                const char *name;
                void (*run)(struct exam *e, struct finding *f);
        } tests[] = {
                {"credentials", examine_credentials}, {"brokers", examine_brokers},
                {"controller", examine_controller},   {"node", examine_node},
                {"rights", examine_rights},           {"slot", examine_slot},
                {"layout", examine_layout},           {"controlled_shutdown", examine_controlled_shutdown},
                {"elections", examine_elections},     {"sidecars", examine_sidecars},
        };
        cleanup_with(json_decrefp) json_t *list = json_array();
        struct exam e = {.k = k, .step = &k->round->step};
        struct queue_report queue = {0};

        for (size_t i = 0; i < ARRAY_SIZE(tests); i++) {
                struct finding f = {UNKNOWN, {"not tested because of an earlier failure"}, "", false};
                char message[sizeof(f.message.text)];

                e.step->now_ms = clock_mono_ms();
                tests[i].run(&e, &f);
                text_copy(message, sizeof(message), f.message.text);
                if (json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:b}", "name", tests[i].name,
                                                          "result", results[f.result], "message", message,
                                                          "fix", f.fix, "outage", f.is_outage)) < 0)
                        return -ENOMEM;
        }
        step_note_shutdown(e.step);
        if (e.has_view)
                queue = step_queue(e.step);
        return worker_respond(k->reply, DRIVER_OK,
                              json_pack("{s:i, s:O, s:o, s:b, s:b}", "broker", e.step->broker, "findings",
                                        list, "queue", queue_to_json(&queue), "cluster_shutdown",
                                        step_cluster_stops(e.step), "forced", is_forced(&e)));
}
