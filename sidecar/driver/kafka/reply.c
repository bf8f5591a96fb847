/* The replies of step_core.h as messages, drain reports and documents. */
#include <assert.h>
#include <inttypes.h>

#include "base/text.h"
#include "driver/kafka/exposure_core.h"
#include "driver/kafka/kafka.h"
#include "driver/kafka/reply_core.h"

/* --- messages --- */

/* Brokers report the same if a controller is active, and they have lost its address. */
#define NO_KRAFT_CONTROLLER                                                                                  \
        "the brokers find no active controller: start the controllers, or if one is active, see why the "    \
        "brokers cannot reach it"

void kafka_describe_login(const struct kafka_node *n, struct reason *ret)
{
        reason_format(ret,
                      "Stepdown cannot log in to broker %" PRId32
                      " at %.100s:%u, so it cannot count on that broker: %.500s",
                      n->id, n->host, n->port, n->login_failure);
}

/* Why the replica on @n does not count, unless it only has to catch up. */
static bool describe_replica(const struct step *s, const struct kafka_partition *p,
                             const struct kafka_node *n, struct reason *ret)
{
        if (view_is_unlisted(s->view, n))
                reason_format(ret,
                              "broker %" PRId32 " is in sync, but lacks the listener that Stepdown uses: run "
                              "stepdown protect, or correct bootstrap.servers",
                              n->id);
        else if (!n->registered)
                reason_format(ret, "broker %" PRId32 " is offline: start it, or reassign its replicas",
                              n->id);
        else if (n->login_failure && !node_shows_life(n))
                kafka_describe_login(n, ret);
        else if (!node_shows_life(n))
                reason_format(ret,
                              "broker %" PRId32
                              " does not respond at %s:%u: restart it, or make that address "
                              "reachable from this host",
                              n->id, n->host, n->port);
        else if (partition_is_lost(s->view, p, n->id))
                reason_format(ret,
                              "a log directory of broker %" PRId32
                              " is offline: repair it, and restart that broker",
                              n->id);
        else if (n->departing && step_rank(s, n->id) == RANK_LEAVING)
                reason_format(ret, LEAVING_CAUSE, n->id, n->id);
        return ret->text[0];
}

static void describe_replicas(const struct step *s, struct reason *ret)
{
        const struct kafka_view *v = s->view;

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if (p->topic->worst < STOP_BELOW_MIN_ISR || !view_affects(v, p, s->broker))
                        continue;
                for (int32_t i = 0; i < p->m->n_replicas; i++)
                        if (p->m->replicas[i] != s->broker &&
                            !host_stop_includes(&s->request->host, p->m->replicas[i]) &&
                            describe_replica(s, p, view_node(v, p->m->replicas[i]), ret))
                                return;
        }
}

/* A gate's message ends with its own way out. */
static const char *force_advice(const struct step *s)
{
        return s->client->is_gate ? "override the gate" : "use stepdown drain --force";
}

/* Kafka reports a leader that serves no follower exactly as it reports followers that are slow. */
static void describe_own_followers(const struct step *s, struct reason *ret)
{
        const struct kafka_view *v = s->view;

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if (p->m->leader_id != s->broker || !view_is_under_min_isr(v, p) ||
                    !view_holds_up(v, p, s->broker))
                        continue;
                reason_format(
                        ret,
                        "the followers of %s-%" PRId32
                        " are out of sync: wait while they copy; if this broker no longer serves them, %s",
                        p->topic->name, p->m->partition_index, force_advice(s));
                return;
        }
}

static void describe_lag(const struct step *s, enum stop_cause cause, struct reason *ret)
{
        const struct shortfall lack = step_shortfall(s);
        const struct lag *l = cause == CAUSE_UNREPLICATED ? lack.successor : lack.spare;

        if (lag_records(l) == LAG_UNKNOWN)
                reason_format(ret,
                              "broker %" PRId32 " does not report the log end of %s-%" PRId32
                              ": see its log, or %s",
                              l->leader_end < 0 ? l->leader : l->follower, l->topic, l->partition,
                              force_advice(s));
        else if (cause == CAUSE_SPARE_BEHIND)
                reason_format(ret,
                              "%s-%" PRId32 " needs broker %" PRId32
                              ", which is in the ISR but lacks %" PRId64
                              " records: wait, restart that broker if it is stuck, or %s",
                              l->topic, l->partition, l->follower, lag_records(l), force_advice(s));
        else
                reason_format(ret,
                              "its in-sync followers have yet to copy %" PRId64
                              " records, which a leader election would drop (broker %" PRId32 ", %s-%" PRId32
                              "): %s, restart a stuck follower, or %s",
                              MAX(lack.records, lag_records(l)), l->follower, l->topic, l->partition,
                              lag_is_growing(l) ? "slow the producers down" : "wait", force_advice(s));
}

static void describe_quorum(const struct step *s, enum stop_cause cause, struct reason *ret)
{
        const struct kafka_check *c = s->check;
        struct reason fix = {"start the other controllers, or wait until their restarts have ended"};

        /* If the quorum is unknown, a voter that does not count may well be running. */
        for (const struct kafka_node *n = s->view->nodes; n < s->view->nodes + s->view->n_nodes; n++)
                if (n->voter && n->id != s->broker && !c->quorum_unknown && !view_voter_is_alive(s->view, n))
                        reason_format(&fix, "node %" PRId32 " %s", n->id,
                                      n->lost_vote ? LOST_VOTE_TEXT
                                                   : "is down or behind: start it, or wait for it");
        for (const struct kafka_node *n = s->view->nodes; n < s->view->nodes + s->view->n_nodes; n++)
                if (n->caught_up && n->departing && n->id != s->broker && step_rank(s, n->id) == RANK_LEAVING)
                        reason_format(&fix, LEAVING_CAUSE, n->id, n->id);
                else if (n->caught_up && n->login_failure && !node_shows_life(n))
                        kafka_describe_login(n, &fix);
        if (c->quorum == STOP_WAIT_NEVER && cause == CAUSE_QUORUM)
                reason_format(&fix,
                              "a voter was removed: add it again, or the stop goes ahead after ten minutes");
        else if (c->quorum == STOP_WAIT_NEVER)
                reason_format(&fix, "run at least three controllers");
        reason_format(ret,
                      "the controller quorum needs %" PRId32 " of its %" PRId32 " voters, and %" PRId32
                      " would remain: %.600s",
                      c->voters_needed, c->voters, c->voters_left, fix.text);
}

static void describe_doomed(const struct step *s, struct reason *ret)
{
        const char *topic = "";

        for (int risk = STOP_BELOW_MIN_ISR; risk < N_STOP_RISKS; risk++)
                for (size_t i = 0; risk != STOP_SINGLE_REPLICA && i < s->check->sum.n_listed[risk]; i++)
                        if (!topic[0] && s->check->items[risk][i].verdict.wait == STOP_WAIT_NEVER)
                                topic = s->check->items[risk][i].topic;
        reason_format(
                ret,
                "%" PRId32 " partition%s%s%s%s no replica to spare, so every stop of this broker rejects "
                "acks=all writes: add replicas, or lower min.insync.replicas",
                s->check->sum.doomed, s->check->sum.doomed == 1 ? "" : "s",
                topic[0] ? ", first of topic " : "", topic,
                s->check->sum.doomed == 1 ? (topic[0] ? ", has" : " has") : (topic[0] ? ", have" : " have"));
}

static void describe_slot(const struct kafka_round *round, struct reason *ret)
{
        bool is_unusable = round->step.access == SLOT_UNUSABLE;

        reason_format(ret, "%s: %.700s",
                      stop_cause_text(is_unusable ? CAUSE_SLOT_UNUSABLE : CAUSE_SLOT_UNAVAILABLE),
                      step_knows_slot(&round->step) ? stop_cause_text(CAUSE_NO_CONTROLLER)
                                                    : round->slot_trouble.text);
}

static void describe_no_controller(const struct kafka_view *v, struct reason *ret)
{
        const struct kafka_node *named = view_node(v, v->controller);

        if (!v->kraft && !v->migrating && named && node_responds(named))
                reason_format(ret,
                              "%s: broker %" PRId32
                              " has that role but does not act; restore ZooKeeper's quorum, or if there is "
                              "one, force the restart of that broker",
                              stop_cause_text(CAUSE_NO_CONTROLLER), named->id);
        else
                reason_format(ret, "%s",
                              v->kraft ? NO_KRAFT_CONTROLLER : stop_cause_text(CAUSE_NO_CONTROLLER));
}

void kafka_describe(struct kafka *k, enum stop_cause cause, struct reason *ret)
{
        const struct step *s = &k->round->step;
        const struct kafka_node *n = view_node(s->view, s->broker);

        ret->text[0] = '\0';
        switch (cause) {
        case CAUSE_SLOT_UNUSABLE:
        case CAUSE_SLOT_UNAVAILABLE:
                describe_slot(k->round, ret);
                break;
        case CAUSE_QUORUM:
        case CAUSE_TOO_FEW_VOTERS:
                describe_quorum(s, cause, ret);
                break;
        case CAUSE_BROKER_SILENT:
                if (n->login_failure)
                        kafka_describe_login(n, ret);
                else
                        reason_format(ret, "broker %" PRId32 " is registered at %s:%u but does not respond",
                                      n->id, n->host, n->port);
                break;
        case CAUSE_SETTINGS_UNKNOWN:
                reason_format(ret, "%s: %.700s", stop_cause_text(cause),
                              k->round->failures[STEP_ASSESS].why.text);
                break;
        case CAUSE_NO_CONTROLLER:
                describe_no_controller(s->view, ret);
                break;
        case CAUSE_REPLICAS:
                describe_replicas(s, ret);
                if (!ret->text[0])
                        describe_own_followers(s, ret);
                break;
        case CAUSE_UNREPLICATED:
        case CAUSE_SPARE_BEHIND:
                describe_lag(s, cause, ret);
                break;
        case CAUSE_TOO_FEW_REPLICAS:
                describe_doomed(s, ret);
                break;
        case CAUSE_QUORUM_UNKNOWN:
                reason_format(ret,
                              "%s, so the controller quorum cannot be checked: check it with "
                              "kafka-metadata-quorum.sh, and use stepdown drain --force",
                              s->view->migrating
                                      ? "brokers in ZooKeeper mode do not report KRaft controllers"
                                      : "this version of Kafka does not report whether its voters are alive");
                break;
        case CAUSE_SLOTLESS_TURN:
                reason_format(ret, "%s: %.600s", stop_cause_text(cause), k->round->slot_trouble.text);
                break;
        case CAUSE_SLOTLESS_PEER:
        case CAUSE_UNLISTED:
        case CAUSE_ISOLATED:
        case CAUSE_CYCLE:
        case CAUSE_LAST_REPLICA:
        case CAUSE_VOTER_BEHIND:
        case CAUSE_CONTROLLER_STOPPED:
                reason_format(ret, "%s", stop_cause_text(cause));
                break;
        default:
                break;
        }
}

static void describe_gap(struct kafka *k, enum stop_gap gap, struct reason *ret)
{
        static const enum stop_cause detailed[N_STOP_GAPS] = {[GAP_NO_SLOT] = CAUSE_SLOT_UNAVAILABLE,
                                                              [GAP_TOO_FEW_REPLICAS] = CAUSE_TOO_FEW_REPLICAS,
                                                              [GAP_TOO_FEW_VOTERS] = CAUSE_TOO_FEW_VOTERS,
                                                              [GAP_QUORUM_UNKNOWN] = CAUSE_QUORUM_UNKNOWN};

        if (detailed[gap] != CAUSE_NONE)
                kafka_describe(k, detailed[gap], ret);
        else
                reason_format(ret, "%s", stop_gap_text(gap) ?: "");
}

/* --- drains --- */

static void explain_state(struct kafka *k, struct reason *ret)
{
        const struct step *s = &k->round->step;

        if (s->reply.state == CONTROLLER_DRAINING && k->round->deferral.text[0])
                reason_format(ret, "%.400s: slow the producers down, or %s", k->round->deferral.text,
                              force_advice(s));
        else if (s->reply.ruling.decision == RULING_GO && !stop_cause_is_exit(s->reply.ruling.cause))
                describe_gap(k, s->reply.ruling.gap, ret);
        else
                kafka_describe(k, s->reply.ruling.cause, ret);
}

static void explain_wait(struct kafka *k, struct drain_report *report)
{
        const struct step *s = &k->round->step;
        bool for_slot = stop_cause_is_slot(s->reply.ruling.cause);
        struct reason cause, more = {""};

        kafka_describe(k, s->reply.ruling.cause, &cause);
        if (!for_slot && s->access == SLOT_UNUSABLE)
                describe_slot(k->round, &more);
        else if (stop_cause_is_lag(s->reply.ruling.cause) && k->round->lacks_fetch_settings)
                reason_format(&more, "if you have raised replica.fetch.min.bytes, grant DescribeConfigs on "
                                     "the cluster, so that the stop allows for it");
        else if (s->reply.ruling.cause != CAUSE_LAST_REPLICA)
                more = s->closed_exit;
        if (more.text[0])
                reason_format(&report->cause, "%.380s%s%.380s", cause.text, cause.text[0] ? "; " : "",
                              more.text);
        else
                report->cause = cause;
        reason_format(&report->message, "%s",
                      for_slot ? stop_cause_text(s->reply.ruling.cause)
                               : "stopping the broker is not safe yet");
}

static void explain_drain(struct kafka *k, struct drain_report *report)
{
        const struct step *s = &k->round->step;

        if (report->reply.kind == RESPONSE_WAIT)
                explain_wait(k, report);
        else if (report->reply.kind == RESPONSE_DENIED)
                kafka_describe(k, s->reply.ruling.cause, &report->message);
        else if (report->reply.kind == RESPONSE_UNKNOWN_NODE)
                reason_format(&report->message, UNKNOWN_NODE_TEXT, s->broker);
        else if (report->reply.kind == RESPONSE_UNDONE)
                reason_format(&report->message, "the drain was undone");
        else if (report->reply.kind == RESPONSE_STALE)
                reason_format(&report->message, "the broker has restarted since");
        else if (s->reply.kind == REPLY_STATE && s->reply.state != CONTROLLER_CLUSTER_STOP)
                explain_state(k, &report->cause);
        else if (k->request->op == DRIVER_DRAIN_UNDO && step_defers_restore(s))
                reason_format(&report->cause, "%.400s; without a sidecar, repeat the undo then",
                              k->round->deferral.text);
}

static int report_drain(struct kafka *k)
{
        const struct step *s = &k->round->step;
        struct drain_report *report = k->reply->drain;
        const struct record_count *lacking;

        assert(report);
        drain_report_init(report, RESPONSE_NONE);
        report->reply = step_drain_reply(s);
        assert(report->reply.kind != RESPONSE_NONE);
        step_drain_details(s, &report->reply, &report->details);
        explain_drain(k, report);
        /* The client counts from the same reply. A gate keeps no proof. */
        lacking = &report->reply.unreplicated;
        if (lacking->known && !s->client->is_gate) {
                json_decref(k->exposed);
                k->exposed = lacking->n > 0 ? exposure_list(s->view, s->broker) : NULL;
        }
        return 0;
}

/* --- other replies --- */

static json_t *text_json(const char *text)
{
        char valid[sizeof(struct reason)];

        text_copy(valid, sizeof(valid), text);
        return json_string(valid);
}

static int fail(struct kafka *k, enum step_action action)
{
        const struct kafka_failure *f = &k->round->failures[action];

        if (action == STEP_RESTORE && k->request->op != DRIVER_DRAIN_UNDO)
                return kafka_fail(k, -EPERM,
                                  "the replica orders of broker %" PRId32 " are not restored yet: %.500s",
                                  k->round->slot.orders_broker, k->warned.text);
        k->reply->why = f->why;
        return f->error;
}

/* The followers of a slow leader keep leaving the ISR, and no election is planned while they are out. */
static void describe_absent_successor(const struct step *s, struct reason *ret)
{
        const struct kafka_view *v = s->view;

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                for (int32_t i = 0; p->m->leader_id == s->broker && i < p->m->n_replicas; i++) {
                        int32_t id = p->m->replicas[i];
                        bool copies = partition_is_behind(p, id) && node_serves(view_node(v, id)) &&
                                      !partition_is_lost(v, p, id);

                        if (!copies || step_rank(s, id) >= step_rank(s, s->broker))
                                continue;
                        reason_format(ret, "broker %" PRId32 " is not in the ISR of %s-%" PRId32, id,
                                      p->topic->name, p->m->partition_index);
                        return;
                }
        }
}

static json_t *demotion_json(const struct kafka_round *round)
{
        const struct step *s = &round->step;
        const struct kafka_node *n = view_node(s->view, s->broker);
        json_t *body = demotion_progress_json(
                &(struct demotion_progress){s->broker, n ? n->leaders : 0, s->reply.pending},
                &s->slot->demoted.brokers, step_cluster_time(s));
        struct reason cause = round->deferral;

        if (!s->reply.pending)
                describe_absent_successor(s, &cause);
        if (cause.text[0])
                (void)json_object_set_new(body, "cause", text_json(cause.text));
        if (round->forced.n > 0)
                (void)json_object_set_new(body, "forced_moves", json_integer(round->forced.n));
        if (round->forced.n > 0 && round->forced.records != LAG_UNKNOWN)
                (void)json_object_set_new(body, "unreplicated_records", json_integer(round->forced.records));
        return body;
}

static json_t *done_json(struct kafka *k)
{
        const struct step *s = &k->round->step;

        return json_pack("{s:i, s:b, s:o*}", "broker", s->broker, "pending", s->reply.pending, "holder",
                         k->request->op == DRIVER_UPKEEP ? kafka_holder_json(k, s->broker) : NULL);
}

int kafka_reply(struct kafka *k)
{
        const struct step *s = &k->round->step;

        switch (s->reply.kind) {
        case REPLY_ERROR:
                return fail(k, s->reply.failed);
        case REPLY_NO_SLOT:
                describe_slot(k->round, &k->reply->why);
                return s->access == SLOT_UNUSABLE ? -EACCES : -EREMOTEIO;
        case REPLY_NO_CONTROLLER:
                return kafka_fail(k, -EHOSTDOWN, "%s", stop_cause_text(CAUSE_NO_CONTROLLER));
        case REPLY_UNKNOWN_NODE:
                return k->reply->drain ? report_drain(k) : kafka_reject_unknown(k);
        case REPLY_NEEDS_ID:
                return kafka_fail(k, -EDESTADDRREQ,
                                  "cannot determine the broker ID until it responds: set broker.id");
        case REPLY_DEMOTION:
                return worker_respond(k->reply, DRIVER_OK, demotion_json(k->round));
        case REPLY_DEMOTIONS_FULL:
                return kafka_fail(k, -EPERM, DEMOTIONS_FULL);
        case REPLY_ORIGINALS_FULL:
                return kafka_fail(k, -EPERM,
                                  "some leaders stay, because the saved replica orders of the demoted "
                                  "brokers have reached 512 KiB; undo a demotion");
        case REPLY_DONE:
                return k->reply->drain ? report_drain(k) : worker_respond(k->reply, DRIVER_OK, done_json(k));
        default:
                return report_drain(k);
        }
}
