/* See repairer.h. An attempt takes one partition and rewrites one damaged segment (log/log_repair.h), or
 * reindexes its transactions (log/log_reindex.h). Each timer callback does one bounded step of it. */
#include "replica/repairer.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "client/kclient.h"
#include "log/log_reindex.h"
#include "log/log_repair.h"
#include "replica/damage.h"
#include "replica/partition_internal.h"
#include "replica/repair_core.h"
#include "replica/replica_internal.h"
#include "wire/fetch.h"

#define FETCH_BYTES        (1 << 20)
#define FETCH_TIMEOUT_MS   10000
#define VERSION_WITH_NAMES 12
#define VERSION_WITH_IDS   13
#define FIRST_PAUSE_MS     INT64_C(250)
#define MAX_PAUSE_MS       INT64_C(30000)
#define PEERS_MAX          64

METRIC_COUNTER(repaired_bytes, "stepdown_log_repaired_bytes_total",
               "Bytes fetched from other replicas to repair logs");
METRIC_COUNTER(lost_offsets, "stepdown_log_lost_offsets_total",
               "Damaged offsets given up because no replica has them");
METRIC_GAUGE(damaged, "stepdown_damaged_replicas", "Local replicas that lack records or hold corrupt ones");
METRIC_GAUGE(unrepairable, "stepdown_unrepairable_replicas",
             "Damaged replicas whose missing records no other replica has");

struct repairer {
        struct replica_manager *m;
        struct loop *loop;
        struct loop_timer *timer;
        struct loop_task wake_task;
        atomic_bool wake_posted;
        bool stopped;
        /* The attempt in progress. */
        struct partition *p;    /* a reference; NULL: none */
        struct log_repair *job; /* either this or the next */
        struct log_reindex *reindex;
        struct uuid topic_id;
        int32_t leader_id, leader_epoch; /* when it began */
        int32_t peers[PEERS_MAX];
        int n_peers, peer;      /* index of the one that is asked, or that supplied last */
        struct kclient *client; /* to that one */
        /* The search for a copy. */
        struct log_missing missing;
        struct repair_survey survey;
        int n_asked;
        bool probing; /* the replica returned nothing; a read of the next offset tells whether its log ends
                         there */
};

int32_t replica_manager_n_damaged(const struct replica_manager *m)
{
        return atomic_load(&m->n_damaged);
}

bool replica_manager_is_damaged(struct replica_manager *m, const char *topic, int32_t partition)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, wire_str(topic), partition);

        return p && atomic_load(&p->damaged);
}

/* --- ending an attempt --- */

static void disconnect(struct repairer *r)
{
        if (r->client)
                kclient_free_later(TAKE_PTR(r->client));
}

static void end_attempt(struct repairer *r)
{
        disconnect(r);
        r->job = log_repair_free(r->job);
        r->reindex = log_reindex_free(r->reindex);
        pthread_mutex_lock(&r->p->lock);
        partition_update_damage(r->p);
        pthread_mutex_unlock(&r->p->lock);
        r->p = partition_unref(r->p);
        loop_timer_arm(r->timer, 0, 0);
}

/* Later segments get their turn. The pause grows with the work that was wasted, which bounds the disk load of
 * damage that cannot be repaired. */
static void postpone(struct repairer *r)
{
        struct partition_repair *state = &r->p->repair;
        int64_t now_ms = clock_mono_ms();

        state->from_offset = r->job ? log_repair_end_offset(r->job) : 0;
        state->pause_ms = MIN(MAX(2 * state->pause_ms, FIRST_PAUSE_MS), MAX_PAUSE_MS);
        state->due_ms = now_ms + MAX(state->pause_ms, 4 * state->work_ms);
        end_attempt(r);
}

static void fail(struct repairer *r, int error)
{
        if (error != -ESTALE)
                slog_warning("log-repair-failed", "cannot write a repaired segment; retrying",
                             SL_STR("topic", r->p->topic), SL_INT("partition", r->p->index), SL_ERR(error));
        postpone(r);
}

static void succeed(struct repairer *r)
{
        r->p->repair.pause_ms = 0;
        r->p->repair.due_ms = clock_mono_ms(); /* behind the other damaged partitions */
        end_attempt(r);
}

/* --- when no replica has a copy --- */

void repairer_report_loss(const struct partition *p, int64_t from, int64_t to)
{
        metric_add(&lost_offsets, to - from);
        slog_error("records-lost", "no replica has these records; the log continues without them",
                   SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_INT("from", from),
                   SL_INT("to", to));
}

static void report_no_copy(const struct repairer *r)
{
        if (!r->p->repair.no_copy)
                slog_error("log-unrepairable",
                           "no replica has a sound copy of these records, and reads stop there. Restore the "
                           "segment "
                           "file, delete the records before offset `to`, or set "
                           "unclean.leader.election.enable on the topic to skip them",
                           SL_STR("topic", r->p->topic), SL_INT("partition", r->p->index),
                           SL_INT("from", r->missing.from), SL_INT("to", r->missing.to));
        r->p->repair.no_copy = true;
}

static enum repair_verdict judge_locked(const struct repairer *r, int64_t *ret_start)
{
        struct partition *p = r->p;
        struct repair_case c = {.from = r->missing.from,
                                .to = r->missing.to,
                                .is_lost_start = r->missing.is_lost_start,
                                .accepts_loss = p->unclean_enabled};
        enum repair_verdict verdict;

        if (!p->log || partition_log_start_offset(p->log) > c.from)
                return REPAIR_WAIT; /* deleted meanwhile; the next attempt sees that */
        c.log_start = partition_log_start_offset(p->log);
        verdict = repair_decide(&c, &r->survey, ret_start);
        if (verdict != REPAIR_DELETED && verdict != REPAIR_START_LATER)
                return verdict;
        if (partition_log_advance_start(p->log, *ret_start, p->hw) < 0)
                return REPAIR_WAIT; /* for the high watermark */
        partition_changed(p);
        return verdict;
}

static void judge(struct repairer *r)
{
        enum repair_verdict verdict;
        int64_t start = 0;

        pthread_mutex_lock(&r->p->lock);
        verdict = judge_locked(r, &start);
        pthread_mutex_unlock(&r->p->lock);
        if (verdict == REPAIR_KEEP)
                report_no_copy(r);
        if (verdict == REPAIR_SKIP || verdict == REPAIR_START_LATER)
                repairer_report_loss(r->p, r->missing.from, r->missing.to);
        if (verdict == REPAIR_SKIP) {
                log_repair_skip(r->job);
                loop_timer_arm(r->timer, 0, 0);
        } else if (verdict == REPAIR_WAIT || verdict == REPAIR_KEEP) {
                postpone(r);
        } else {
                succeed(r);
        }
}

/* --- asking the other replicas --- */

static void on_fetched(int error, const void *response, struct arena *arena, void *userdata);

static int connect_peer(struct repairer *r)
{
        const struct replica_options *o = &r->m->options;
        char id[64];
        const struct kclient_options options = {.client_id = id,
                                                .max_response_bytes =
                                                        (size_t)o->largest_batch_bytes + FETCH_BYTES,
                                                .fail_fast = true};
        struct replica_endpoint e;

        if (r->client)
                return 0;
        if (!replica_endpoint_of(r->m, r->peers[r->peer], &e))
                return -EHOSTUNREACH;
        (void)snprintf(id, sizeof(id), "broker-%d-repair", o->broker_id);
        return kclient_new(r->loop, e.host, e.port, &options, &r->client);
}

static int send_fetch(struct repairer *r)
{
        struct fetch_request_partition partition;
        struct fetch_request_topic topic = {.topic = wire_str(r->p->topic),
                                            .topic_id = r->topic_id,
                                            .partitions = {.items = &partition, .n = 1}};
        struct fetch_request req;

        wire_init(&fetch_request_wire, &req);
        wire_init_struct(&fetch_request_partition_wire, &partition);
        partition.partition = r->p->index;
        partition.fetch_offset = r->missing.from + r->probing;
        partition.partition_max_bytes = FETCH_BYTES;
        partition.repairs = true;
        partition.repairing_broker = r->m->options.broker_id;
        req.replica_id = DEBUGGING_CONSUMER_ID;
        req.topics.items = &topic;
        req.topics.n = 1;
        /* By ID if possible: a new topic of the same name has the same offsets and leader epochs. */
        return kclient_request(r->client, wire_api_find(KEY_FETCH),
                               uuid_is_zero(&r->topic_id) ? VERSION_WITH_NAMES : VERSION_WITH_IDS, &req,
                               FETCH_TIMEOUT_MS, on_fetched, r);
}

static void note_no_copy(struct repairer *r, int16_t error, int64_t log_start)
{
        repair_survey_add(&r->survey, r->missing.from, error, log_start);
        disconnect(r);
        r->peer = (r->peer + 1) % r->n_peers;
        r->probing = false;
        r->n_asked++;
}

static void ask_next_peer(struct repairer *r)
{
        while (r->n_asked < r->n_peers) {
                if (connect_peer(r) == 0 && send_fetch(r) == 0)
                        return;
                note_no_copy(r, KAFKA_NETWORK_EXCEPTION, -1);
        }
        judge(r);
}

static const struct fetch_response_partition *only_partition(const struct fetch_response *response)
{
        if (!response || response->error_code != KAFKA_NONE || response->responses.n != 1 ||
            response->responses.items[0].partitions.n != 1)
                return NULL;
        return &response->responses.items[0].partitions.items[0];
}

static void rebuild_epochs(struct repairer *r)
{
        int result = -ESTALE;

        pthread_mutex_lock(&r->p->lock);
        if (r->p->log)
                result = partition_log_rebuild_epochs(r->p->log);
        pthread_mutex_unlock(&r->p->lock);
        fail(r, result < 0 ? result : -ESTALE); /* the next attempt has the right epochs */
}

static void copy_afresh(struct repairer *r, const char *cause)
{
        struct partition *p = r->p;
        int result = -ESTALE;

        pthread_mutex_lock(&p->lock);
        /* The consent of a replaced leader says nothing about the present ISR. */
        if (p->role == REPLICA_FOLLOWER && p->leader_epoch == r->leader_epoch &&
            r->peers[r->peer] == r->leader_id)
                result = partition_set_aside(p, cause);
        pthread_mutex_unlock(&p->lock);
        if (result < 0) {
                fail(r, result);
                return;
        }
        fetchers_restart(fetchers_of(r->m->fetchers, p), p);
        p->repair = (struct partition_repair){0};
        succeed(r);
}

static void report_no_fresh_copy(const struct repairer *r)
{
        if (!r->p->repair.no_copy)
                slog_error("log-needs-fresh-copy",
                           "a compacted log is damaged, and no sound leader can replace it. Start the other "
                           "replicas, or set unclean.leader.election.enable on the topic to patch it, which "
                           "can bring back deleted keys and aborted records",
                           SL_STR("topic", r->p->topic), SL_INT("partition", r->p->index));
        r->p->repair.no_copy = true;
}

static enum copy_verdict judge_source(const struct repairer *r, const struct source_report *source)
{
        struct partition *p = r->p;
        int64_t now_ms = clock_mono_ms();
        int64_t since_ms = p->repair.waiting_since_ms > 0 ? p->repair.waiting_since_ms : now_ms;
        struct copied_log log = {0};
        enum copy_verdict verdict;

        pthread_mutex_lock(&p->lock);
        if (p->log)
                log = partition_copied_log(p);
        pthread_mutex_unlock(&p->lock);
        verdict = copy_decide_repair(&log, source, r->missing.from, now_ms - since_ms);
        if (verdict == COPY_WAIT)
                p->repair.waiting_since_ms = since_ms;
        if (verdict == COPY_WAIT && now_ms - since_ms >= FRESH_COPY_PATIENCE_MS)
                report_no_fresh_copy(r);
        return verdict;
}

static void on_records(struct repairer *r, const struct fetch_response_partition *a)
{
        enum copy_verdict verdict = judge_source(r, &a->source);
        int supplied = verdict == COPY_APPEND
                               ? log_repair_supply(r->job, a->records.data, (size_t)a->records.len)
                               : 0;

        if (verdict == COPY_AFRESH) {
                copy_afresh(r, "it is damaged where tombstones or markers were purged");
        } else if (verdict == COPY_WAIT) { /* the records exist, so they must not be given up */
                note_no_copy(r, KAFKA_NONE, -1);
                ask_next_peer(r);
        } else if (supplied == -EILSEQ) {
                rebuild_epochs(r);
        } else if (supplied < 0) {
                fail(r, supplied);
        } else if (supplied > 0) {
                metric_add(&repaired_bytes, a->records.len);
                loop_timer_arm(r->timer, 0, 0);
        } else if (copy_may_replace(&a->source)) {
                copy_afresh(r, "it is damaged, and the leader's records do not fit into it");
        } else { /* corrupt, of another history, or with a gap of its own */
                note_no_copy(r, KAFKA_CORRUPT_MESSAGE, -1);
                ask_next_peer(r);
        }
}

static void on_fetched(int error, const void *response, struct arena *arena, void *userdata)
{
        struct repairer *r = userdata;
        const struct fetch_response_partition *a = only_partition(error == 0 ? response : NULL);
        bool is_first_read = a && a->error_code == KAFKA_NONE && !r->probing;

        (void)arena;
        if (r->stopped)
                return;
        if (is_first_read && a->records.len > 0) {
                on_records(r, a);
                return;
        }
        if (is_first_read)
                r->probing = true;
        else if (a)
                note_no_copy(r, a->error_code, a->log_start_offset);
        else
                note_no_copy(r, KAFKA_NETWORK_EXCEPTION, -1);
        ask_next_peer(r);
}

/* --- steps --- */

/* Returns 1 when the attempt has succeeded. */
static int install(struct repairer *r)
{
        struct partition *p = r->p;
        int result = -ESTALE;

        pthread_mutex_lock(&p->lock);
        if (p->log && p->role != REPLICA_OFFLINE) {
                result = r->job ? log_repair_swap(r->job) : log_reindex_commit(r->reindex);
                if (r->job && result == 0)
                        result = 1;
                partition_changed(p); /* a fetch that waits at the damage, or for the last stable offset */
        }
        pthread_mutex_unlock(&p->lock);
        replica_check_waiting(p);
        return result;
}

static void step(struct repairer *r)
{
        int64_t began_ms = clock_mono_ms();
        int result = r->job ? log_repair_step(r->job, &r->missing) : log_reindex_step(r->reindex);

        r->p->repair.work_ms += clock_mono_ms() - began_ms;
        if (r->job && result == LOG_REPAIR_MISSING) {
                r->survey = (struct repair_survey){0};
                r->n_asked = 0;
                r->probing = false;
                ask_next_peer(r);
                return;
        }
        if (result > 0)
                result = install(r);
        if (result < 0)
                fail(r, result);
        else if (result > 0)
                succeed(r);
        else
                loop_timer_arm(r->timer, 0, 0);
}

/* --- beginning an attempt --- */

/* Returns 1 with a job. Without a role the replica does not know its assignment, and so not whom to ask. */
static int begin_locked(struct repairer *r)
{
        struct partition *p = r->p;
        int result;

        if (!p->log || (p->role != REPLICA_LEADER && p->role != REPLICA_FOLLOWER) ||
            p->n_replicas > PEERS_MAX)
                return 0;
        r->topic_id = p->topic_id;
        r->leader_id = p->leader_id;
        r->leader_epoch = p->leader_epoch;
        r->n_peers = r->peer = 0;
        for (int32_t i = 0; i < p->n_replicas; i++)
                if (p->replicas[i] != p->env->broker_id)
                        r->peers[r->n_peers++] = p->replicas[i];
        for (int i = 0; i < r->n_peers; i++)
                if (r->peers[i] == p->leader_id) /* first, because only it can offer a fresh copy */
                        r->peer = i;
        result = log_repair_begin(p->log, p->repair.from_offset, &r->job);
        if (result == 0)
                result = log_reindex_begin(p->log, &r->reindex);
        if (result == 0 && p->repair.from_offset > 0) {
                p->repair.from_offset = 0;
                result = log_repair_begin(p->log, 0, &r->job);
        }
        return result;
}

/* The damaged partition whose turn is next, with a reference; NULL if there is none. Also counts those
 * without a copy. */
static struct partition *next_damaged(const struct replica_snapshot *s)
{
        struct partition *next = NULL;
        int64_t n_no_copy = 0;

        for (size_t i = 0; i < s->n; i++) {
                struct partition *p = s->items[i];

                if (!atomic_load(&p->damaged)) {
                        p->repair = (struct partition_repair){0};
                        continue;
                }
                n_no_copy += p->repair.no_copy;
                if (!next || p->repair.due_ms < next->repair.due_ms)
                        next = p;
        }

        metric_set(&unrepairable, n_no_copy);
        return next ? partition_ref(next) : NULL;
}

static void begin_attempt(struct repairer *r, int64_t now_ms)
{
        cleanup_with(partition_unrefp) struct partition *p = NULL;
        struct replica_snapshot s;
        int result;

        if (replica_snapshot(r->m, &s) < 0) {
                loop_timer_arm(r->timer, FIRST_PAUSE_MS, 0);
                return;
        }
        p = next_damaged(&s);
        replica_snapshot_free(&s);
        if (p && p->repair.due_ms > now_ms)
                loop_timer_arm(r->timer, p->repair.due_ms - now_ms, 0);
        if (!p || p->repair.due_ms > now_ms)
                return;
        r->p = TAKE_PTR(p);
        r->p->repair.work_ms = 0;
        pthread_mutex_lock(&r->p->lock);
        result = begin_locked(r);
        pthread_mutex_unlock(&r->p->lock);
        if (result > 0) {
                loop_timer_arm(r->timer, 0, 0);
        } else if (result < 0) {
                fail(r, result);
        } else {
                r->p->repair.due_ms = now_ms + FIRST_PAUSE_MS;
                end_attempt(r);
        }
}

static int on_timer(struct loop *l, void *userdata)
{
        struct repairer *r = userdata;

        assert(!r->p == (!r->job && !r->reindex) && !(r->job && r->reindex));
        if (r->p)
                step(r);
        else
                begin_attempt(r, loop_now_ms(l));
        return 0;
}

/* --- life --- */

static void on_wake(void *userdata)
{
        struct repairer *r = userdata;

        atomic_store(&r->wake_posted, false);
        metric_set(&damaged, replica_manager_n_damaged(r->m));
        if (!r->stopped && !r->p) /* else the end of the attempt looks for the next */
                loop_timer_arm(r->timer, 0, 0);
}

void repairer_wake(struct repairer *r)
{
        if (!atomic_exchange(&r->wake_posted, true))
                loop_post_task(r->loop, &r->wake_task);
}

int repairer_new(struct replica_manager *m, struct loop *loop, struct repairer **ret)
{
        cleanup_with(freep) struct repairer *r = calloc(1, sizeof(*r));

        if (!r || loop_add_timer(loop, on_timer, r, &r->timer) < 0)
                return -ENOMEM;
        r->m = m;
        r->loop = loop;
        r->wake_task = (struct loop_task){.fn = on_wake, .userdata = r};
        metrics_register(&repaired_bytes);
        metrics_register(&lost_offsets);
        metrics_register(&damaged);
        metrics_register(&unrepairable);
        *ret = TAKE_PTR(r);
        return 0;
}

void repairer_stop(struct repairer *r)
{
        r->stopped = true;
        r->client = kclient_free(r->client);
        if (r->p)
                end_attempt(r);
        loop_timer_disarm(r->timer);
}

struct repairer *repairer_free(struct repairer *r)
{
        free(r);
        return NULL;
}
