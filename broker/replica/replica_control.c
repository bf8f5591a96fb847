/* What the controller orders: LeaderAndIsr, StopReplica, UpdateMetadata. Control thread. */
#include "replica/replica_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "log/log_cut.h"
#include "replica/backlog.h"
#include "replica/erased_replicas.h"
#include "replica/replica_fate.h"
#include "replica/last_records.h"
#include "replica/repairer.h"
#include "wire/error.h"
#include "wire/internal_topics.h"
#include "wire/leader_and_isr.h"
#include "wire/stop_replica.h"
#include "wire/update_metadata.h"

#define LINE_SIZE 1024
#define SAID_MAX  16384

/* --- epochs (R36, F3; §4.2 item 1) --- */

static int16_t check_epochs(struct replica_manager *m, int32_t controller_id, int32_t controller_epoch,
                            int64_t broker_epoch)
{
        int64_t own = atomic_load(&m->broker_epoch);

        if (broker_epoch >= 0 && broker_epoch < own) {
                slog_warning("stale-broker-epoch", "rejected a request with a stale broker epoch",
                             SL_INT("controller", controller_id), SL_INT("request_epoch", broker_epoch),
                             SL_INT("broker_epoch", own));
                stale_refused(STALE_OF_BROKER);
                return KAFKA_STALE_BROKER_EPOCH;
        }
        if (controller_epoch < m->controller_epoch) {
                slog_warning("stale-controller-epoch", "rejected a request with a stale controller epoch",
                             SL_INT("controller", controller_id), SL_INT("request_epoch", controller_epoch),
                             SL_INT("controller_epoch", m->controller_epoch));
                stale_refused(STALE_OF_CONTROLLER);
                return KAFKA_STALE_CONTROLLER_EPOCH;
        }
        m->controller_epoch = controller_epoch;
        m->control_requests++;
        return KAFKA_NONE;
}

struct control_progress replica_manager_control_progress(const struct replica_manager *m)
{
        return (struct control_progress){m->controller_epoch, m->control_requests};
}

/* --- the state-change log (R52, R63) --- */

static void join_ids(const int32_t *ids, int32_t n, char *out, size_t size)
{
        size_t len = 0;

        out[0] = '\0';
        for (int32_t i = 0; i < n && len < size; i++)
                len += (size_t)snprintf(out + len, size - len, "%s%d", i > 0 ? "," : "", ids[i]);
}

static void hand_over_said(struct replica_manager *m)
{
        const char *lines = m->said.len > 0 ? buf_cstr(&m->said) : NULL;

        if (lines)
                m->ops.state_change(m->ops.userdata, lines);
        m->said.len = 0;
}

/* Lines of the same millisecond are handed over together: a write each was a fifth of what a hand-over of a
 * thousand partitions cost. Each request ends with hand_over_said(). */
static void say(struct replica_manager *m, const char *line)
{
        int64_t now_ms = clock_mono_ms();

        if (!m->ops.state_change)
                return;
        if (m->said.len + strlen(line) > SAID_MAX || now_ms != m->said_ms)
                hand_over_said(m);
        m->said_ms = now_ms;
        if (buf_printf(&m->said, "%s%s", m->said.len > 0 ? "\n" : "", line) < 0)
                m->ops.state_change(m->ops.userdata, line); /* no memory to collect it in */
}

static void say_state(struct replica_manager *m, const char *what, struct wire_str topic, int32_t index,
                      const struct partition_assignment *a, int32_t controller, int32_t controller_epoch)
{
        char line[LINE_SIZE], isr[256], replicas[256];

        if (!m->ops.state_change)
                return;
        join_ids(a->isr, a->n_isr, isr, sizeof(isr));
        join_ids(a->replicas, a->n_replicas, replicas, sizeof(replicas));
        (void)snprintf(line, sizeof(line),
                       "Broker %d %s (Leader:%d,ISR:%s,LeaderEpoch:%d,PartitionEpoch:%d,Replicas:%s) from "
                       "controller "
                       "%d epoch %d for partition [%.*s,%d]",
                       m->options.broker_id, what, a->leader, isr, a->leader_epoch, a->partition_epoch,
                       replicas, controller, controller_epoch, topic.len, topic.data, index);
        say(m, line);
}

/* --- LeaderAndIsr --- */

struct order { /* one partition of the request, whatever its version */
        struct wire_str topic;
        int32_t index;
        struct partition_assignment assignment;
        bool is_new; /* it cannot have been here before */
        const struct leader_and_isr_request_partition_state *state;
        struct leader_and_isr_response_partition_error *response;
};

static struct order order_of(struct wire_str topic, const struct uuid *id,
                             const struct leader_and_isr_request_partition_state *s,
                             struct leader_and_isr_response_partition_error *answer)
{
        *answer = (struct leader_and_isr_response_partition_error){.topic_name = topic,
                                                                   .partition_index = s->partition_index};
        return (struct order){
                .topic = topic,
                .index = s->partition_index,
                .assignment =
                        {.topic_id = *id,
                         .leader = s->leader,
                         .leader_epoch = s->leader_epoch,
                         .partition_epoch = s->partition_epoch,
                         .replicas = s->replicas.items,
                         .isr = s->isr.items,
                         .adding_ids = s->adding_replicas.items,
                         .n_replicas = MAX(s->replicas.n, 0),
                         .n_isr = MAX(s->isr.n, 0),
                         .n_adding = MAX(s->adding_replicas.n, 0),
                         /* Apache Kafka's controller marks an unclean election with the recovery state. */
                         .unclean_epoch = s->leader_recovery_state ? s->leader_epoch : s->unclean_epoch},
                .is_new = s->is_new,
                .state = s,
                .response = answer,
        };
}

static size_t count_orders(const struct leader_and_isr_request *req)
{
        size_t n = (size_t)MAX(req->ungrouped_partition_states.n, 0);

        for (int32_t i = 0; i < req->topic_states.n; i++)
                n += (size_t)MAX(req->topic_states.items[i].partition_states.n, 0);
        return n;
}

/* One answer a partition in request order; by topic from v5 on, flat before. */
static int lay_out(const struct leader_and_isr_request *req, int16_t version, struct arena *a,
                   struct order *orders, size_t n_orders, struct leader_and_isr_response *ret)
{
        static const struct uuid no_id;
        struct leader_and_isr_response_partition_error *answers =
                arena_alloc(a, n_orders + 1, sizeof(*answers));
        struct leader_and_isr_response_topic *topics =
                arena_alloc(a, (size_t)MAX(req->topic_states.n, 0) + 1, sizeof(*topics));
        size_t n = 0;

        if (!answers || !topics)
                return -ENOMEM;
        for (int32_t i = 0; i < req->ungrouped_partition_states.n; i++, n++)
                orders[n] = order_of(req->ungrouped_partition_states.items[i].topic_name, &no_id,
                                     &req->ungrouped_partition_states.items[i], &answers[n]);
        for (int32_t i = 0; i < req->topic_states.n; i++) {
                const struct leader_and_isr_request_topic_state *t = &req->topic_states.items[i];

                topics[i].topic_id = t->topic_id;
                topics[i].partition_errors.items = &answers[n];
                topics[i].partition_errors.n = MAX(t->partition_states.n, 0);
                for (int32_t j = 0; j < t->partition_states.n; j++, n++)
                        orders[n] = order_of(t->topic_name, &t->topic_id, &t->partition_states.items[j],
                                             &answers[n]);
        }
        if (version >= 5) {
                ret->topics.items = topics;
                ret->topics.n = MAX(req->topic_states.n, 0);
        } else {
                ret->partition_errors.items = answers;
                ret->partition_errors.n = (int32_t)n_orders;
        }
        return 0;
}

/* What passes is told again to who is to follow. Who is to lead is wanted at once, and another broker may
 * have what is missing here. */
static int16_t creation_error(const struct replica_manager *m, const struct order *o, int r)
{
        bool passes = r == -ENOMEM || r == -ENOSPC || r == -EDQUOT || r == -EMFILE || r == -ENFILE;

        return passes && o->assignment.leader != m->options.broker_id ? KAFKA_UNKNOWN_SERVER_ERROR
                                                                      : KAFKA_STORAGE_ERROR;
}

/* The replica exists from now on even if nobody leads it, so that its high watermark is kept (KAFKA-1647). */
static int16_t find_or_create(struct replica_manager *m, const struct order *o, struct partition **ret)
{
        char name[TOPIC_NAME_SIZE];
        int r;

        *ret = replica_find(m, o->topic, o->index);
        if (*ret)
                return KAFKA_NONE;
        if (!topic_name_valid(o->topic) || o->index < 0)
                return KAFKA_INVALID_TOPIC_EXCEPTION;
        if (!ids_contain(o->assignment.replicas, o->assignment.n_replicas, m->options.broker_id))
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        memcpy(name, o->topic.data, (size_t)o->topic.len);
        name[o->topic.len] = '\0';
        if (!o->is_new && log_manager_lost_logs(m->logs))
                return KAFKA_STORAGE_ERROR; /* it may be on the disk that failed (KAFKA-10314) */
        if (!o->is_new)
                log_manager_recreate(m->logs, name, o->index);
        r = replica_create(m, name, o->index, ret);
        if (r == 0)
                return KAFKA_NONE;
        slog_error("replica-not-created", "the log of a new replica could not be opened",
                   SL_STR("topic", name), SL_INT("partition", o->index), SL_ERR(r));
        return creation_error(m, o, r);
}

static void follow(struct replica_manager *m, struct partition *p, const struct partition_assignment *a)
{
        /* R9: a broker that is about to stop must not earn its way back into the ISR. But where it is in it
         * still, it is needed there: acks=all waits for it (D4). */
        bool wanted = !atomic_load(&m->shutting_down) || ids_contain(a->isr, a->n_isr, m->options.broker_id);
        int32_t leader = wanted ? a->leader : -1;

        fetchers_want(fetchers_of(m->fetchers, p), p, leader, a->leader_epoch);
}

static void report_log(struct replica_manager *m, struct partition *p, const struct order *o)
{
        partition_report_log(p, &o->response->log);
        o->response->log.integrity =
                (int8_t)log_manager_integrity(m->logs, p->topic, p->index, o->state->in_sync_epoch);
        /* A directory that has lost all of its records is no better than none. */
        o->response->log.is_missing =
                (o->response->log.integrity == LOG_DAMAGED && o->response->log.last_epoch < 0 &&
                 !log_manager_is_complete_since(m->logs, o->state->in_sync_epoch)) ||
                log_manager_is_restored(m->logs, p->topic, p->index, o->state->in_sync_epoch);
        /* The report omits the records behind a suspect offset, and another replica may have them. */
        if (o->response->log.integrity == LOG_INTACT &&
            o->response->log.end_offset < partition_log_end_offset(p->log))
                o->response->log.integrity = LOG_UNVERIFIED;
        o->response->log_leader_epoch = o->assignment.leader_epoch;
}

/* A log that should exist is not created before its partition has a leader. After a crash, the empty log
 * would pass for the one that was in sync, although that may be on a volume that is not mounted. */
static bool report_missing_log(struct replica_manager *m, const struct order *o)
{
        char name[TOPIC_NAME_SIZE];
        struct partition_log *log;

        if (!o->state->report_log || o->assignment.leader >= 0 || o->is_new || !topic_name_valid(o->topic) ||
            log_manager_lost_logs(m->logs))
                return false;
        /* No volume is missing, so the broker has crashed before it could create the log. */
        if (log_manager_is_complete_since(m->logs, o->state->in_sync_epoch))
                return false;
        memcpy(name, o->topic.data, (size_t)o->topic.len);
        name[o->topic.len] = '\0';
        if (log_manager_get(m->logs, name, o->index, false, &log) != -ENOENT)
                return false;
        o->response->log =
                (struct log_report){.integrity = LOG_DAMAGED, .last_epoch = -1, .is_missing = true};
        o->response->log_leader_epoch = o->assignment.leader_epoch;
        return true;
}

/* Also when the request's ISR is outdated: the controller does not repeat a cancellation. */
static void update_transfer(struct partition *p, const struct order *o)
{
        int32_t epoch = o->assignment.leader_epoch;
        struct transfer_progress progress;

        if (!o->state->transfers) {
                if (partition_cancel_transfer(p, epoch))
                        replica_check_waiting(p);
                return;
        }
        o->response->log_leader_epoch = epoch;
        /* A replica that has stopped leading accepts nothing more, but cannot tell what its successor has. */
        o->response->transfer = (struct transfer_report){TRANSFER_REPORT_READY, o->state->successor, -1};
        if (!partition_poll_transfer(p, epoch, o->state->successor, clock_mono_ms(), &progress))
                return;
        /* Writes that waited for an earlier successor would fail with the move, and be sent again. */
        if (progress.ready)
                (void)purgatory_check(&p->produce_key);
        o->response->transfer.state = progress.ready ? TRANSFER_REPORT_READY : TRANSFER_REPORT_LAGGING;
        o->response->transfer.missing = progress.missing;
}

/* The partition has a leader. A follower gets back what its start could not find, but a leader cannot. */
static void report_lost_end(struct partition *p, enum partition_outcome outcome, int64_t end_offset)
{
        int64_t committed_end = partition_log_take_committed_end(p->log);

        if (outcome == PARTITION_LEADS && committed_end > end_offset)
                repairer_report_loss(p, end_offset, committed_end);
}

static int16_t carry_out(struct replica_manager *m, const struct order *o)
{
        cleanup_with(partition_unrefp) struct partition *p = NULL;
        struct partition_effects e;
        enum partition_outcome outcome;
        enum replica_role old;
        int16_t error;

        if (report_missing_log(m, o))
                return KAFKA_NONE;
        error = find_or_create(m, o, &p);
        if (error != KAFKA_NONE)
                return error;
        /* A log that could not be deleted from a failed directory is found again when its replica returns. An
         * idle follower writes nothing, so it would join the ISR, and the sound copies could be deleted. */
        if (partition_check_log(p))
                replica_check_waiting(p); /* and partition_apply() rejects it */
        /* D9: before the first client is sent away, or it would be sent back here by our Metadata. */
        metadata_cache_lead(m->metadata, o->topic, o->index, o->assignment.leader,
                            o->assignment.leader_epoch);
        replica_set_aside_foreign(m, p, &o->assignment);
        int64_t end_offset = partition_log_end_offset(p->log);

        error = partition_apply(p, &o->assignment, clock_mono_ms(), &outcome, &old, &e);
        if (error == KAFKA_STALE_CONTROLLER_EPOCH)
                o->response->next_leader_epoch = erased_replica_next_epoch(p, &o->assignment);
        if (error == KAFKA_NONE && o->assignment.leader >= 0)
                report_lost_end(p, outcome, end_offset);
        /* In this order, because the verifier records damage before it clears the other flag. */
        o->response->unverified = atomic_load(&p->unverified);
        o->response->damaged = atomic_load(&p->damaged);
        if (error == KAFKA_NONE && o->state->report_log)
                report_log(m, p, o);
        if (o->assignment.leader == m->options.broker_id)
                update_transfer(p, o);
        if (outcome == PARTITION_UNCHANGED && e.propose)
                replica_perform(m, p, &e);
        if (outcome == PARTITION_REFUSED || outcome == PARTITION_UNCHANGED)
                return error;
        replica_set_topic_id(m, p, &o->assignment.topic_id);
        if (outcome == PARTITION_LEADS)
                fetchers_want(fetchers_of(m->fetchers, p), p, -1, o->assignment.leader_epoch);
        replica_perform(m, p, &e);
        /* R68: who waited for the old role or epoch gets an answer now, before the next partition's turn. */
        replica_check_waiting(p);
        if (outcome == PARTITION_FOLLOWS)
                follow(m, p, &o->assignment);
        return error;
}

/* Leaders first: until a new leader takes over nobody serves its partition, while a follower loses nothing by
 * waiting. */
static void carry_out_all(struct replica_manager *m, const struct leader_and_isr_request *req,
                          struct order *orders, size_t n, bool leaders)
{
        for (size_t i = 0; i < n; i++) {
                const struct order *o = &orders[i];

                if ((o->assignment.leader == m->options.broker_id) != leaders)
                        continue;
                if (!o->state->transfers) /* a poll repeats the state every few milliseconds */
                        say_state(m, "received LeaderAndIsr request", o->topic, o->index, &o->assignment,
                                  req->controller_id, req->controller_epoch);
                o->response->error_code = carry_out(m, o);
                if (o->response->error_code == KAFKA_STALE_CONTROLLER_EPOCH)
                        stale_refused(STALE_OF_LEADER);
                if (o->response->error_code != KAFKA_NONE)
                        say_state(m, kafka_error_name(o->response->error_code), o->topic, o->index,
                                  &o->assignment, req->controller_id, req->controller_epoch);
        }
}

int replica_manager_leader_and_isr(struct replica_manager *m, const struct leader_and_isr_request *req,
                                   int16_t version, struct arena *a, struct leader_and_isr_response *ret)
{
        size_t n = count_orders(req);
        struct order *orders;
        int r;

        *ret = (struct leader_and_isr_response){0};
        ret->error_code = check_epochs(m, req->controller_id, req->controller_epoch, req->broker_epoch);
        if (ret->error_code != KAFKA_NONE)
                return 0;
        orders = arena_alloc(a, n + 1, sizeof(*orders));
        if (!orders)
                return -ENOMEM;
        r = lay_out(req, version, a, orders, n, ret);
        if (r < 0)
                return r;
        for (int32_t i = 0; i < req->live_leaders.n; i++)
                replica_set_endpoint(m, req->live_leaders.items[i].broker_id,
                                     req->live_leaders.items[i].host_name, req->live_leaders.items[i].port);
        for (size_t i = 0; i < n; i++) {
                orders[i].assignment.controller_epoch = req->controller_epoch;
                orders[i].assignment.adding =
                        ids_contain(orders[i].state->adding_replicas.items,
                                    orders[i].state->adding_replicas.n, m->options.broker_id);
        }
        atomic_store(&m->controller_transfers, req->transfers);
        carry_out_all(m, req, orders, n, true);
        carry_out_all(m, req, orders, n, false);
        ret->transfers = true;
        ret->coordinators_loading = atomic_load(&m->n_loading) > 0;
        hand_over_said(m);
        return 0;
}

/* --- StopReplica --- */

struct stop {
        struct wire_str topic;
        int32_t index, leader_epoch;
        bool delete;
};

static void stop_and_answer(struct replica_manager *m, const struct stop_replica_request *req,
                            const struct stop *s, struct stop_replica_response *ret)
{
        struct stop_replica_response_partition_error *e =
                &ret->partition_errors.items[ret->partition_errors.n++];
        char line[LINE_SIZE];

        *e = (struct stop_replica_response_partition_error){.topic_name = s->topic,
                                                            .partition_index = s->index};
        e->error_code = replica_settle(
                m, s->topic, s->index, s->leader_epoch,
                &(struct fate_evidence){.news = s->delete ? NEWS_DELETION_ORDERED : NEWS_STOP_ORDERED});
        (void)snprintf(line, sizeof(line),
                       "Broker %d handled StopReplica request (Delete:%s,LeaderEpoch:%d,Result:%s) from "
                       "controller %d "
                       "epoch %d for partition [%.*s,%d]",
                       m->options.broker_id, s->delete ? "true" : "false", s->leader_epoch,
                       kafka_error_name(e->error_code), req->controller_id, req->controller_epoch,
                       s->topic.len, s->topic.data, s->index);
        say(m, line);
}

static size_t count_stops(const struct stop_replica_request *req)
{
        size_t n = (size_t)MAX(req->ungrouped_partitions.n, 0);

        for (int32_t i = 0; i < req->topics.n; i++)
                n += (size_t)MAX(req->topics.items[i].partition_indexes.n, 0);
        for (int32_t i = 0; i < req->topic_states.n; i++)
                n += (size_t)MAX(req->topic_states.items[i].partition_states.n, 0);
        return n;
}

/* R48: what is listed is stopped; an empty list means nothing. */
static void stop_listed(struct replica_manager *m, const struct stop_replica_request *req,
                        struct stop_replica_response *ret)
{
        for (int32_t i = 0; i < req->ungrouped_partitions.n; i++) {
                const struct stop_replica_request_ungrouped_partition *u =
                        &req->ungrouped_partitions.items[i];

                stop_and_answer(m, req,
                                &(struct stop){u->topic_name, u->partition_index, -1, req->delete_partitions},
                                ret);
        }
        for (int32_t i = 0; i < req->topics.n; i++) {
                const struct stop_replica_request_topic *t = &req->topics.items[i];

                for (int32_t j = 0; j < t->partition_indexes.n; j++)
                        stop_and_answer(m, req,
                                        &(struct stop){t->name, t->partition_indexes.items[j], -1,
                                                       req->delete_partitions},
                                        ret);
        }
        for (int32_t i = 0; i < req->topic_states.n; i++) {
                const struct stop_replica_request_topic_state *t = &req->topic_states.items[i];

                for (int32_t j = 0; j < t->partition_states.n; j++) {
                        const struct stop_replica_request_partition_state *s = &t->partition_states.items[j];

                        stop_and_answer(m, req,
                                        &(struct stop){t->topic_name, s->partition_index, s->leader_epoch,
                                                       s->delete_partition},
                                        ret);
                }
        }
}

int replica_manager_stop_replica(struct replica_manager *m, const struct stop_replica_request *req,
                                 int16_t version, struct arena *a, struct stop_replica_response *ret)
{
        size_t n_replicas = map_count(m->partitions); /* only this thread changes the map */

        (void)version; /* the arrays of other versions are empty */
        *ret = (struct stop_replica_response){0};
        ret->error_code = check_epochs(m, req->controller_id, req->controller_epoch, req->broker_epoch);
        if (ret->error_code != KAFKA_NONE)
                return 0;
        ret->partition_errors.items =
                arena_alloc(a, count_stops(req) + 1, sizeof(*ret->partition_errors.items));
        if (!ret->partition_errors.items)
                return -ENOMEM;
        stop_listed(m, req, ret);
        /* Control requests run one at a time, so no LeaderAndIsr is about to use one of them. */
        if (map_count(m->partitions) < n_replicas)
                replica_drop_unused_configs(m);
        hand_over_said(m);
        return 0;
}

/* --- UpdateMetadata --- */

static void say_metadata(struct replica_manager *m, const struct update_metadata_request *req,
                         struct wire_str topic, const struct update_metadata_request_partition_state *s)
{
        say_state(m, "cached leader info", topic, s->partition_index,
                  &(struct partition_assignment){.leader = s->leader,
                                                 .leader_epoch = s->leader_epoch,
                                                 .partition_epoch = s->zk_version,
                                                 .replicas = s->replicas.items,
                                                 .isr = s->isr.items,
                                                 .n_replicas = s->replicas.n,
                                                 .n_isr = s->isr.n},
                  req->controller_id, req->controller_epoch);
}

/* A follower receives no LeaderAndIsr when its leader changes the ISR. */
static void note_isr(struct replica_manager *m, struct wire_str topic,
                     const struct update_metadata_request_partition_state *s)
{
        cleanup_with(partition_unrefp) struct partition *p = NULL;
        int32_t self = m->options.broker_id;

        if (s->leader != self && ids_contain(s->replicas.items, s->replicas.n, self))
                p = replica_find(m, topic, s->partition_index);
        if (p && partition_note_isr(p, s->leader_epoch, ids_contain(s->isr.items, s->isr.n, self)))
                replica_check_waiting(p);
}

int replica_manager_update_metadata(struct replica_manager *m, const struct update_metadata_request *req,
                                    int16_t version, struct update_metadata_response *ret)
{
        int r;

        *ret = (struct update_metadata_response){.uncopied_records = -1};
        ret->error_code = check_epochs(m, req->controller_id, req->controller_epoch, req->broker_epoch);
        if (ret->error_code != KAFKA_NONE)
                return 0;
        r = erased_replicas_stop(m, req) ?: metadata_cache_apply(m->metadata, req, version);
        if (r < 0)
                return r;
        r = last_records_update(m, req->cluster_stops, &ret->uncopied_records);
        if (r < 0)
                return r;
        if (m->ops.metadata_changed)
                m->ops.metadata_changed(m->ops.userdata);
        ret->coordinators_loading = atomic_load(&m->n_loading) > 0;
        ret->settings_unknown = replica_has_unknown_settings(m);
        ret->followers_stuck = replica_followers_are_stuck(m);
        for (int32_t i = 0; i < req->ungrouped_partition_states.n; i++)
                say_metadata(m, req, req->ungrouped_partition_states.items[i].topic_name,
                             &req->ungrouped_partition_states.items[i]);
        for (int32_t i = 0; i < req->topic_states.n; i++) {
                const struct update_metadata_request_topic_state *t = &req->topic_states.items[i];

                if (wire_str_equal(t->topic_name, TRANSACTIONS_TOPIC))
                        atomic_fetch_add(&m->coordinator_changes, 1);
                for (int32_t j = 0; j < t->partition_states.n; j++) {
                        say_metadata(m, req, t->topic_name, &t->partition_states.items[j]);
                        replica_settle_stray(m, t, &t->partition_states.items[j]);
                        note_isr(m, t->topic_name, &t->partition_states.items[j]);
                }
        }
        hand_over_said(m);
        return 0;
}
