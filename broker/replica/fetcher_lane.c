/* A lane of a fetcher: a connection to the leader and a fetch session on it (KIP-227).
 *
 * The first request names every partition, those after it what has changed; answers say only what has news.
 * One request always waits at the leader. When there is something to tell it meanwhile, a second one goes
 * out, for which a leader of ours ends the wait of the first. So a request costs what happened, not how many
 * partitions are followed, and one that is new is fetched at once. */
#include "replica/fetcher_internal.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "replica/fetch_session.h"
#include "replica/metadata_failover.h"
#include "wire/fetch.h"

#define VERSION_WITH_IDS 17
#define VERSION_WITH_NAMES                                                                                   \
        12 /* the newest that goes without topic ids; has LastFetchedEpoch (KAFKA-10554)                     \
            */
#define FIRST_BACKOFF_MS      10 /* LeaderAndIsr reaches the leader and us at about the same time */
#define CONNECTION_BACKOFF_MS 50
#define RETRY_MS              100 /* out of memory, or nobody knows where the leader listens */
#define NO_SESSION_EPOCH      (-1)
#define MAX_IN_FLIGHT         2
#define PROBE_BYTES           4096
#define START_WAIT_MS         20 /* of a fetch while a log start offset is being stored */
#define IDLE_WAIT_MAX_MS      INT64_C(10000)

struct fetch_left {
        struct partition *p; /* a reference */
        struct uuid topic_id;
};

struct sent { /* a request in flight */
        struct fetch_lane *lane;
        uint32_t number, generation;
};

/* --- the session --- */

static void drop_left(struct fetch_lane *lane)
{
        for (size_t i = 0; i < lane->n_left; i++)
                (void)partition_unref(lane->left[i].p);
        lane->n_left = 0;
}

void fetch_lane_forget(struct fetch_lane *lane, struct fetch_entry *e)
{
        e->known = false;
        if (lane->n_left == lane->left_cap) {
                size_t cap = MAX(lane->left_cap * 2, (size_t)16);
                struct fetch_left *left = reallocarray(lane->left, cap, sizeof(*left));

                if (!left) {
                        lane->must_begin = true;
                        return;
                }
                lane->left = left;
                lane->left_cap = cap;
        }
        lane->left[lane->n_left++] =
                (struct fetch_left){.p = partition_ref(e->p), .topic_id = e->position.topic_id};
}

static void forget_all(struct list *l)
{
        list_for_each (it, l)
                list_entry(it, struct fetch_entry, node)->known = false;
}

/* Begin a new session with the next request. What is under way belongs to the old one. */
static void begin_anew(struct fetch_lane *lane, int64_t pause_ms)
{
        lane->generation++;
        if (lane->session_id != 0)
                lane->lost_id = lane->session_id;
        lane->session_id = 0;
        lane->must_begin = false;
        forget_all(&lane->ready);
        forget_all(&lane->members);
        list_for_each_safe (it, next, &lane->members) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (pause_ms > 0)
                        fetch_entry_delay(e, pause_ms);
                else
                        fetch_entry_ready(e);
        }
        drop_left(lane);
}

/* A new connection may reach Apache Kafka instead of the broker that issued the session id. Older Stepdown
 * leaders issue ids that Kafka cannot look up, so those are dropped; the leader evicts the idle session. */
static void drop_unportable_session(struct fetch_lane *lane)
{
        if (lane->client && kclient_connected(lane->client))
                return;
        if (lane->session_id < -FETCH_SESSION_ID_MAX)
                begin_anew(lane, 0);
        if (lane->lost_id < -FETCH_SESSION_ID_MAX)
                lane->lost_id = 0;
}

/* --- a request --- */

static bool awaits_start(const struct fetch_entry *e)
{
        return e->position.stored_start_offset < e->position.log_start_offset;
}

/* Take the position of each partition; those that follow somebody else by now leave. Returns how many stay.
 */
static size_t take_positions(struct fetch_lane *lane)
{
        size_t n = 0;

        list_for_each_safe (it, next, &lane->ready) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (!fetch_entry_position(e)) {
                        fetch_entry_drop(e);
                        continue;
                }
                if (!fetch_entry_sync(e)) {
                        fetch_entry_delay(e, lane->f->owner->m->options.replica_fetch_backoff_ms);
                        continue;
                }
                if (awaits_start(e)) {
                        lane->awaits_starts = true;
                        replica_starts_request(lane->f->owner->m);
                }
                if (uuid_is_zero(&e->position.topic_id) && !lane->by_name) {
                        lane->by_name = true;
                        lane->must_begin |= lane->session_id != 0;
                }
                e->probing = e->leader_hw < 0 && fetch_entry_is_throttled(e);
                n++;
        }
        return n;
}

static bool same_topic(const struct fetch_entry *a, const struct fetch_entry *b)
{
        return uuid_equal(&a->position.topic_id, &b->position.topic_id) &&
               strcmp(a->p->topic, b->p->topic) == 0;
}

static void fill_partition(const struct fetch_entry *e, struct fetch_request_partition *out)
{
        int32_t most = e->f->owner->m->options.replica_fetch_max_bytes;

        out->partition = e->p->index;
        out->current_leader_epoch = e->epoch; /* always (F2, §2.5) */
        out->fetch_offset = e->position.offset;
        out->last_fetched_epoch = e->position.last_epoch;
        out->log_start_offset = e->position.stored_start_offset;
        out->partition_max_bytes = e->probing ? MIN(most, PROBE_BYTES) : most;
}

/* Neighbours of the same topic share an entry. LeaderAndIsr brings partitions by topic, so runs are long. */
static int fill_ready(struct fetch_lane *lane, size_t n, struct arena *a, struct fetch_request *req)
{
        struct fetch_request_partition *partitions = WIRE_NEW(a, fetch_request_partition, n);
        struct fetch_request_topic *topics = WIRE_NEW(a, fetch_request_topic, n);
        const struct fetch_entry *before = NULL;
        size_t i = 0;

        if (!partitions || !topics)
                return -ENOMEM;
        req->topics.items = topics;
        list_for_each (it, &lane->ready) {
                const struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (!before || !same_topic(e, before)) {
                        topics[req->topics.n].topic = wire_str(e->p->topic);
                        topics[req->topics.n].topic_id = e->position.topic_id;
                        topics[req->topics.n++].partitions.items = &partitions[i];
                }
                topics[req->topics.n - 1].partitions.n++;
                fill_partition(e, &partitions[i++]);
                before = e;
        }
        return 0;
}

/* The partition that this connection knows by this name or id, if it is one of ours. */
static struct fetch_entry *find_entry(struct fetch_lane *lane, struct wire_str topic, const struct uuid *id,
                                      int32_t index)
{
        struct replica_manager *m = lane->f->owner->m;
        struct partition *p = NULL;
        struct fetch_entry *e;

        pthread_rwlock_rdlock(&m->map_lock);
        if (!lane->by_name)
                p = replica_find_id_locked(m, id, index);
        else if (topic.len > 0)
                p = replica_find_locked(m, topic.data, (size_t)topic.len, index);
        pthread_rwlock_unlock(&m->map_lock);
        if (!p)
                return NULL;
        e = fetchers_of(m->fetchers, p) == lane->f->owner ? p->fetch : NULL;
        (void)partition_unref(p); /* the entry has one */
        return e && e->f == lane->f && e->lane == lane->id ? e : NULL;
}

/* Who has come back meanwhile stays. */
static int fill_left(struct fetch_lane *lane, struct arena *a, struct fetch_request *req)
{
        struct fetch_request_forgotten_topic *topics =
                WIRE_NEW(a, fetch_request_forgotten_topic, lane->n_left);
        int32_t *indexes = arena_alloc(a, lane->n_left + 1, sizeof(*indexes));
        int32_t n = 0;

        if (!topics || !indexes)
                return -ENOMEM;
        for (size_t i = 0; i < lane->n_left; i++) {
                const struct fetch_left *left = &lane->left[i];
                struct fetch_entry *e =
                        find_entry(lane, wire_str(left->p->topic), &left->topic_id, left->p->index);

                if (e && (e->state == FETCH_READY || e->state == FETCH_MEMBER))
                        continue;
                topics[n].topic = wire_str(left->p->topic);
                topics[n].topic_id = left->topic_id;
                topics[n].partitions.items = &indexes[n];
                topics[n].partitions.n = 1;
                indexes[n++] = left->p->index;
        }
        req->forgotten_topics_data.items = topics;
        req->forgotten_topics_data.n = n;
        return 0;
}

/* The answer to the first request is wanted at once: until there is a session nothing can be added. */
static int64_t wait_of(const struct fetch_lane *lane)
{
        int64_t base_ms = lane->f->owner->m->options.replica_fetch_wait_max_ms;

        if (lane->awaits_starts && !atomic_load(&lane->f->owner->m->starts_failed))
                base_ms = MIN(base_ms, (int64_t)START_WAIT_MS);
        if (lane->session_id == 0)
                return lane->refused ? base_ms : 0;
        return list_empty(&lane->ready) && !lane->awaits_starts ? MAX(lane->idle_wait_ms, base_ms) : base_ms;
}

/* A leader answers at once when there are records, so while nothing happens each wait may be twice as long as
 * the one before: an idle cluster sleeps. What comes without records, a high watermark that moved, is late by
 * no more than the quiet before it; a leader of ours looks for such news by itself.
 *
 * Not at a broker of Apache Kafka, whose session ids are positive: it reads no request of a connection before
 * it has answered the one before, so the producers of a partition that it begins to lead would wait with us.
 */
static void note_quiet(struct fetch_lane *lane, bool quiet)
{
        const struct replica_options *o = &lane->f->owner->m->options;
        int64_t most_ms = MIN(IDLE_WAIT_MAX_MS, o->replica_lag_time_max_ms / 4);

        quiet = quiet && lane->session_id < 0 && o->replica_fetch_min_bytes <= 1;
        lane->idle_wait_ms =
                quiet ? MIN(MAX(lane->idle_wait_ms, (int64_t)o->replica_fetch_wait_max_ms) * 2, most_ms) : 0;
}

static void on_fetched(int r, const void *response, struct arena *arena, void *userdata);

static int send(struct fetch_lane *lane, struct fetch_request *req)
{
        const struct replica_manager *m = lane->f->owner->m;
        int16_t version = lane->by_name ? VERSION_WITH_NAMES : VERSION_WITH_IDS;
        struct sent *sent = malloc(sizeof(*sent));
        int r;

        if (!sent)
                return -ENOMEM;
        *sent = (struct sent){.lane = lane, .number = lane->number + 1, .generation = lane->generation};
        req->max_wait_ms = (int32_t)wait_of(lane);
        req->min_bytes = m->options.replica_fetch_min_bytes;
        req->session_id = lane->session_id != 0 ? lane->session_id : lane->lost_id;
        req->session_epoch = lane->refused ? NO_SESSION_EPOCH : lane->session_id != 0 ? lane->epoch : 0;
        if (version >= 15) {
                req->replica_state.replica_id = m->options.broker_id;
                req->replica_state.replica_epoch = atomic_load(&m->broker_epoch);
        } else {
                req->replica_id = m->options.broker_id;
        }
        r = kclient_request(lane->client, wire_api_find(KEY_FETCH), version, req,
                            req->max_wait_ms + m->options.replica_socket_timeout_ms, on_fetched, sent);
        if (r < 0)
                free(sent);
        return r;
}

/* What was ready is with the leader now. */
static void become_members(struct fetch_lane *lane)
{
        lane->number++;
        lane->n_in_flight++;
        lane->got_duplicates = false;
        if (lane->session_id != 0)
                lane->epoch = lane->epoch == INT32_MAX ? 1 : lane->epoch + 1;
        list_for_each_safe (it, next, &lane->ready) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                list_remove(it);
                e->state = FETCH_MEMBER;
                e->known = !lane->refused;
                e->sent_in = lane->number;
                list_push_back(&lane->members, it);
        }
        drop_left(lane);
}

static int send_ready(struct fetch_lane *lane, size_t n, int32_t max_bytes)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct fetch_request req;
        int r;

        arena_init(&a, 0);
        wire_init(&fetch_request_wire, &req);
        req.max_bytes = max_bytes;
        r = fetcher_client(lane->f, &lane->client);
        if (r == 0)
                r = fill_ready(lane, n, &a, &req);
        if (r == 0 && lane->session_id != 0)
                r = fill_left(lane, &a, &req);
        if (r == 0)
                r = send(lane, &req);
        if (r == 0)
                become_members(lane);
        return r;
}

static bool is_empty(const struct fetch_lane *lane)
{
        return list_empty(&lane->ready) && list_empty(&lane->members);
}

static bool may_send(const struct fetch_lane *lane)
{
        if (lane->n_in_flight == 0)
                return !is_empty(lane);
        /* The request in flight has the whole allowance, and the leader responds as soon as its own throttle
         * allows. A second request would only end that wait early. */
        if (lane->id == LANE_THROTTLED)
                return false;
        /* A request that overlaps a response with records gets those records again. If each response caused
         * another such request, the link would carry everything twice for as long as it is busy. The price is
         * that a new partition waits once for the request in flight. */
        if (lane->got_duplicates)
                return false;
        return lane->session_id != 0 && lane->n_in_flight < MAX_IN_FLIGHT && !list_empty(&lane->ready);
}

void fetch_lane_schedule(struct fetch_lane *lane)
{
        int32_t max_bytes;
        size_t n;
        int r;

        if (!may_send(lane))
                return;
        max_bytes = fetch_lane_allowance(lane);
        if (max_bytes < 0)
                return;
        drop_unportable_session(lane);
        n = take_positions(lane);
        if (lane->must_begin) {
                begin_anew(lane, 0);
                n = take_positions(lane);
        }
        if (!may_send(lane)) /* they have left, or are to wait for the answer that is under way */
                return;
        r = send_ready(lane, n, max_bytes);
        if (r == 0)
                return;
        slog_warning("fetch-not-sent", "cannot send a fetch request to the leader; retrying",
                     SL_INT("leader", lane->f->broker_id), SL_ERR(r));
        list_for_each_safe (it, next, &lane->ready)
                fetch_entry_delay(list_entry(it, struct fetch_entry, node), RETRY_MS);
        fetcher_arm(lane->f, RETRY_MS);
}

/* --- the answer --- */

/* Whether the response to @sent applies to @e. A position that was sent since gets a later response. */
static bool covers(const struct sent *sent, const struct fetch_entry *e)
{
        return e->state == FETCH_MEMBER && (int32_t)(sent->number - e->sent_in) >= 0;
}

static void note_replicating(const struct fetch_entry *e)
{
        if (e->p->env->selects_replicas)
                atomic_store(&e->p->replicates_until_ms,
                             loop_now_ms(e->f->owner->loop) + e->p->env->confirmation_ms);
}

/* A response omits the partitions that have neither records nor an error. */
static void note_idle_members(const struct sent *sent)
{
        struct fetch_lane *lane = sent->lane;
        const struct replica_options *o = &lane->f->owner->m->options;
        int64_t now_ms = loop_now_ms(lane->f->owner->loop);

        if (!o->selects_replicas || o->confirmation_ms == 0 ||
            now_ms - lane->swept_ms < o->confirmation_ms / 8)
                return;
        lane->swept_ms = now_ms;
        list_for_each_safe (it, next, &lane->members) {
                const struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (covers(sent, e))
                        note_replicating(e);
        }
}

/* What follower_core decided is done, except for asking again. */
static void next_step(struct fetch_entry *e, enum follower_action action, bool resend)
{
        int64_t max_ms = e->f->owner->m->options.replica_fetch_backoff_ms;

        switch (action) {
        case FOLLOWER_APPEND:
                e->failures = 0;
                note_replicating(e);
                if (resend)
                        fetch_entry_ready(e);
                break;
        case FOLLOWER_TRUNCATE:
                e->has_cut = true;
                fetch_entry_ready(e);
                break;
        case FOLLOWER_IGNORE:
                fetch_entry_ready(e);
                break;
        case FOLLOWER_FIND_RANGE:
                fetcher_find_range(e);
                break;
        case FOLLOWER_RETRY_SOON:
                fetch_entry_delay(e, follower_backoff_ms(++e->failures, FIRST_BACKOFF_MS, max_ms));
                break;
        case FOLLOWER_RETRY_LATER:
                fetch_entry_delay(e, max_ms);
                break;
        }
}

static bool has_news(const struct fetch_entry *e, const struct fetch_response_partition *a)
{
        return a->error_code != KAFKA_NONE || a->diverging_epoch.epoch >= 0 || a->records.len > 0 ||
               a->high_watermark != e->leader_hw || a->log_start_offset > e->position.log_start_offset;
}

static void on_partition(struct fetch_entry *e, const struct fetch_response_partition *a)
{
        struct partition_answer answer = {
                .answer = {.error = a->error_code,
                           .diverging_epoch = a->diverging_epoch.epoch,
                           .diverging_end_offset = a->diverging_epoch.end_offset,
                           .fetch_offset = e->position.offset},
                .records = a->records,
                .leader_hw = a->high_watermark,
                .leader_log_start = a->log_start_offset,
                .source = a->source,
                .has_unprotected = a->has_unprotected,
        };
        bool moves = a->records.len > 0 || a->log_start_offset > e->position.log_start_offset;
        enum follower_action action = FOLLOWER_IGNORE;
        int64_t suppressed;
        int r;

        fetch_entry_charge(e, MAX(a->records.len, 0));
        if (!has_news(e, a))
                return;
        r = partition_follow_answer(e->p, e->epoch, &answer, &action);
        if (r == 0) {
                /* If this fails, fetch_entry_sync() holds the next fetch back. */
                if (a->records.len > 0 && partition_flush_due(e->p, clock_real_ms()))
                        replica_flush_now(e->f->owner->m, e->p);
                (void)purgatory_check(&e->p->fetch_key); /* consumers in this rack */
                e->has_position = action == FOLLOWER_APPEND && !moves;
                e->leader_hw = action == FOLLOWER_APPEND ? a->high_watermark : -1;
                next_step(e, action, moves || e->probing);
                return;
        }
        e->has_position = false;
        if (r == -ESTALE) { /* KAFKA-7786: it has a new role, whose fetching is on its way */
                fetch_entry_drop(e);
                return;
        }
        /* Of a full disk each partition would say it, and again each time it is tried. */
        if (r != -ECANCELED && slog_gate_pass(&e->f->owner->m->appends_failed, clock_mono_ms(), &suppressed))
                slog_warning("follower-append-failed",
                             "cannot append records fetched from the leader; retrying",
                             SL_STR("topic", e->p->topic), SL_INT("partition", e->p->index),
                             SL_INT("leader", e->f->broker_id), SL_INT("offset", e->position.offset),
                             SL_ERR(r), SL_INT("suppressed", suppressed));
        fetch_entry_delay(e, e->f->owner->m->options.replica_fetch_backoff_ms);
}

static void on_partitions(const struct sent *sent, const struct fetch_response *resp)
{
        for (int32_t i = 0; i < resp->responses.n; i++) {
                const struct fetch_response_topic *t = &resp->responses.items[i];

                for (int32_t j = 0; j < t->partitions.n; j++) {
                        const struct fetch_response_partition *a = &t->partitions.items[j];
                        struct fetch_entry *e =
                                find_entry(sent->lane, t->topic, &t->topic_id, a->partition_index);

                        if (e && covers(sent, e))
                                on_partition(e, a);
                        else if (e && a->records.len > 0)
                                sent->lane->got_duplicates = true;
                }
        }
}

/* The leader has no session for us: each request is to name everything. First who got nothing this time, or
 * those who are far behind would fill every answer. */
static void name_everything(struct fetch_lane *lane)
{
        struct list served;

        list_init(&served);
        list_splice_back(&served, &lane->ready);
        list_for_each_safe (it, next, &lane->members)
                fetch_entry_ready(list_entry(it, struct fetch_entry, node));
        list_splice_back(&lane->ready, &served);
}

/* DeleteRecords waits until each follower reports the new start offset, so a partition is named in every
 * request until that is stored. Its replication continues meanwhile. */
static void name_unstored_starts(struct fetch_lane *lane)
{
        lane->awaits_starts = false;
        list_for_each (it, &lane->ready) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                e->has_position &= !awaits_start(e);
        }
        list_for_each_safe (it, next, &lane->members) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (!awaits_start(e))
                        continue;
                e->has_position = false;
                fetch_entry_ready(e);
        }
}

static bool is_of_the_session(int16_t error)
{
        return error == KAFKA_FETCH_SESSION_ID_NOT_FOUND || error == KAFKA_INVALID_FETCH_SESSION_EPOCH ||
               error == KAFKA_FETCH_SESSION_TOPIC_ID_ERROR;
}

/* The whole request failed: the leader is gone, or has lost the session, which a restart of it explains. */
static void on_failure(struct fetch_lane *lane, int r, int16_t error)
{
        int64_t pause_ms;

        if (r == -ECONNRESET)
                metadata_cache_note_break(lane->f->owner->m->metadata, lane->f->broker_id);
        lane->failures++;
        pause_ms = is_of_the_session(error) && lane->failures == 1
                           ? 0
                           : follower_backoff_ms(lane->failures, CONNECTION_BACKOFF_MS,
                                                 lane->f->owner->m->options.replica_fetch_backoff_ms);
        if (lane->failures == 1 && r != -ECANCELED && !is_of_the_session(error))
                slog_info("fetch-failed", "a fetch from a leader failed; retrying",
                          SL_INT("leader", lane->f->broker_id), r < 0 ? SL_ERR(r) : SL_INT("code", error));
        lane->refused = false;
        note_quiet(lane, false);
        begin_anew(lane, pause_ms);
}

static void on_answer(const struct sent *sent, const struct fetch_response *resp)
{
        struct fetch_lane *lane = sent->lane;

        if (lane->failures > 0)
                metadata_cache_note_recovery(lane->f->owner->m->metadata, lane->f->broker_id);
        lane->failures = 0;
        if (lane->session_id == 0) {
                lane->session_id = resp->session_id;
                lane->lost_id = 0;
                lane->refused = resp->session_id == 0;
                lane->epoch = 1;
        }
        on_partitions(sent, resp);
        note_idle_members(sent);
        /* One that gave way to the next request says nothing of how quiet it is. */
        if (resp->responses.n > 0 || lane->n_in_flight == 0)
                note_quiet(lane, resp->responses.n == 0);
        /* A partition that is named again would ignore the response to a request that is still in flight. */
        if (lane->awaits_starts && lane->n_in_flight == 0)
                name_unstored_starts(lane);
        if (lane->refused)
                name_everything(lane);
}

static void on_fetched(int r, const void *response, struct arena *arena, void *userdata)
{
        cleanup_with(freep) struct sent *sent = userdata;
        struct fetch_lane *lane = sent->lane;
        const struct fetch_response *resp = response;

        (void)arena;
        lane->n_in_flight--;
        if (sent->generation == lane->generation) {
                if (r < 0 || resp->error_code != KAFKA_NONE)
                        on_failure(lane, r, r < 0 ? (int16_t)KAFKA_NONE : resp->error_code);
                else
                        on_answer(sent, resp);
        }
        fetcher_schedule(lane->f);
}

/* --- life --- */

void fetch_lane_init(struct fetch_lane *lane, struct fetcher *f, enum fetch_lane_id id)
{
        lane->f = f;
        lane->id = id;
        list_init(&lane->ready);
        list_init(&lane->members);
}

void fetch_lane_done(struct fetch_lane *lane)
{
        drop_left(lane);
        free(lane->left);
}
