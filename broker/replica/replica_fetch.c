/* Fetch, of consumers and followers (§4.5): serve what is there, or wait in the purgatory until it is worth
 * it.
 *
 * First, once a request: may each partition be read, how much is there, and, of a follower, how far has it
 * got. When it is answered, now or later, what has changed since is looked at again, and what has bytes is
 * read (fetch_answer.c). In a session (fetch_session.c) that is done for what may have news, instead of all.
 */
#include "replica/fetch_session.h"

#include <errno.h>

#include "base/clock.h"
#include "base/zalloc.h"

/* Partitions of all requests that wait, about 200 bytes each, and of one partition: each of those is tried
 * whenever something is appended to it. Past that a fetch is answered with what is there. */
#define MAX_WAITS     (1024 * 1024)
#define MAX_KEY_WAITS (16 * 1024)

#define TELL_FOLLOWER_MS     50 /* see note_move() */
#define TELL_READ_REPLICA_MS 2  /* its consumers wait for the high watermark */

/* A follower who has everything and is in sync waits for as long as he likes, within reason. The others are
 * to be taken into the ISR one day, which a request of theirs brings about. */
#define RESTING_WAIT_MS  INT64_C(10000)
#define RESTLESS_WAIT_MS INT64_C(500)

/* --- partitions --- */

bool fetch_lease_valid(const struct replica_manager *m)
{
        return !m->ops.lease_valid || m->ops.lease_valid(m->ops.userdata);
}

void fetch_part_refresh(struct fetch_part *part, bool lease)
{
        if (atomic_load_explicit(&part->p->changes, memory_order_acquire) != part->state.changes)
                partition_fetch_check(part->p, &part->fetch, lease, &part->state);
}

static int64_t capped_bytes(const struct fetch_part *part)
{
        return MIN(part->state.bytes, (int64_t)part->max_bytes);
}

/* KIP-73: bytes for a replica that is not in sync, while the broker sends enough to such. They are as good as
 * not there; the request ends its wait when some may go, not when the follower's patience ends. */
static bool held_back(struct fetch_op *op, const struct fetch_part *part)
{
        int64_t ms;

        if (!part->state.throttled || part->state.bytes == 0)
                return false;
        ms = throttle_wait_ms(&op->m->throttles[THROTTLE_LEADER], capped_bytes(part));
        if (ms > 0)
                op->throttled_ms = MIN(op->throttled_ms, ms);
        return ms > 0;
}

/* That could be answered now. */
static int64_t ready_bytes(struct fetch_op *op, const struct fetch_part *part)
{
        return part->state.cold || held_back(op, part) ? 0 : capped_bytes(part);
}

/* Errors and divergence are answered at once (§4.5 A-F, H): waiting does not make them go away. Nor is there
 * anything to wait for once a partition has as much as it may carry, whatever min.bytes asks, or is read
 * from a sealed segment: a response never continues into the next one. */
static bool must_answer(struct fetch_op *op, const struct fetch_part *part)
{
        const struct partition_fetch_state *s = &part->state;
        bool is_full = s->bytes > 0 && !s->cold && (s->bytes >= (int64_t)part->max_bytes || s->sealed);
        /* Only the attempt to answer starts a load. */
        bool needs_load = s->cold && s->load != LOAD_UNDER_WAY;

        return fetch_part_needs_reaction(part) || ((is_full || needs_load) && !held_back(op, part));
}

/* --- waiting --- */

bool fetch_op_is_abandoned(struct delayed_op *base)
{
        const struct fetch_op *op = container_of(base, struct fetch_op, base);

        return op->call.is_abandoned && op->call.is_abandoned(op->call.userdata);
}

void fetch_op_finish(struct fetch_op *op, bool may_await_disk)
{
        struct replica_response *r = fetch_op_is_abandoned(&op->base) ? NULL : fetch_answer(op);
        struct fetch_session *s;

        if (r && may_await_disk && fetch_await_disk(op)) {
                (void)replica_response_free(r);
                return;
        }
        s = TAKE_PTR(op->session);
        if (s)
                fetch_session_end(s, op, r && op->error == KAFKA_NONE);
        op->call.on_done(r, op->call.userdata);
        if (s)
                fetch_session_next(s);
}

static void op_complete(struct delayed_op *base, bool expired)
{
        (void)expired; /* what is there is the answer, also when it is less than asked for */
        fetch_op_finish(container_of(base, struct fetch_op, base), true);
}

bool fetch_op_gives_way(struct fetch_op *op)
{
        if (op->session && fetch_session_more(op))
                return true;
        if (op->replica_id >= 0 && op->prompts != atomic_load(&op->m->follower_prompts))
                return true;
        return op->call.is_hurried && op->call.is_hurried(op->call.userdata);
}

/* With min.bytes of at most one byte a change of one partition decides by itself. */
static bool is_satisfied_by(struct fetch_op *op, const struct purgatory_key *hint, bool lease)
{
        for (size_t i = 0; i < op->n_parts; i++) {
                struct fetch_part *part = op->parts[i];

                if (!part->p || &part->p->fetch_key != hint)
                        continue;
                fetch_part_refresh(part, lease);
                if (must_answer(op, part) || ready_bytes(op, part) >= MAX(op->min_bytes, (int64_t)1))
                        return true;
        }
        return false;
}

/* A follower that has everything would hear of what was committed, or deleted, only with the next records, or
 * when its patience is over. Were it elected meanwhile, consumers could not read what has been acknowledged
 * until it has heard from the other followers; and who deletes records waits for it. So a move ends the wait,
 * but not at once, which doubled the requests of Apache Kafka (KAFKA-9731): while records keep coming it goes
 * with them. */
static void note_move(struct fetch_op *op, const struct fetch_part *part)
{
        if (op->replica_id >= 0 && op->session && op->tell_ms == 0 && fetch_session_has_moved(part))
                op->tell_ms = clock_mono_ms() +
                              (op->m->options.selects_replicas ? TELL_READ_REPLICA_MS : TELL_FOLLOWER_MS);
}

/* R70: only bytes of the partitions in this fetch count, and of each only what it may carry. */
static bool op_is_satisfied(struct delayed_op *base, const struct purgatory_key *hint)
{
        struct fetch_op *op = container_of(base, struct fetch_op, base);
        bool lease = fetch_lease_valid(op->m);
        int64_t bytes = 0;

        if (fetch_op_gives_way(op))
                return true;
        if (!op->session && hint && is_satisfied_by(op, hint, lease))
                return true;
        if (!op->session && hint && op->min_bytes <= 1)
                return false;
        for (size_t i = 0; i < op->n_parts; i++) {
                struct fetch_part *part = op->parts[i];

                if (!part->p)
                        return true;
                fetch_part_refresh(part, lease);
                if (must_answer(op, part))
                        return true;
                bytes += ready_bytes(op, part);
                if (bytes >= op->min_bytes)
                        return true;
                note_move(op, part);
        }
        if (op->tell_ms > 0)
                delayed_op_ripens(base, op->tell_ms);
        return false;
}

static void op_free(struct delayed_op *base)
{
        struct fetch_op *op = container_of(base, struct fetch_op, base);

        for (size_t i = 0; i < op->n_asked; i++)
                (void)partition_unref(op->asked[i].p);
        arena_done(&op->arena);
        buf_done(&op->aborted);
        free(op->parts);
        free(op);
}

static const struct delayed_op_ops fetch_ops = {
        .is_satisfied = op_is_satisfied,
        .complete = op_complete,
        .free = op_free,
        .is_abandoned = fetch_op_is_abandoned,
        .max_waits = MAX_WAITS,
        .max_key_waits = MAX_KEY_WAITS,
};

/* He is one of few, each with one request, so nobody wakes up every second to ask whether he is still there.
 */
static const struct delayed_op_ops resting_follower_ops = {
        .is_satisfied = op_is_satisfied,
        .complete = op_complete,
        .free = op_free,
        .max_waits = MAX_WAITS,
        .max_key_waits = MAX_KEY_WAITS,
};

/* --- building it --- */

int fetch_op_add(struct fetch_op *op, struct fetch_part *part)
{
        if (op->n_parts == op->parts_cap) {
                size_t cap = MAX(op->parts_cap * 2, MAX(op->n_asked, (size_t)8));
                struct fetch_part **parts = reallocarray(op->parts, cap, sizeof(struct fetch_part *));

                if (!parts)
                        return -ENOMEM;
                op->parts = parts;
                op->parts_cap = cap;
        }
        op->parts[op->n_parts++] = part;
        return 0;
}

/* Under the map lock. */
static struct partition *find_part(struct fetch_op *op, const struct fetch_topic *t, int32_t index)
{
        if (op->call.version >= 13)
                return replica_find_id_locked(op->m, &t->id, index);
        if (t->name.len < 1 || t->name.len >= TOPIC_NAME_SIZE)
                return NULL;
        return replica_find_locked(op->m, t->name.data, (size_t)t->name.len, index);
}

static void find_parts(struct fetch_op *op)
{
        pthread_rwlock_rdlock(&op->m->map_lock);
        for (size_t i = 0; i < op->n_asked; i++)
                op->asked[i].p = find_part(op, op->asked[i].topic, op->asked[i].index);
        pthread_rwlock_unlock(&op->m->map_lock);
}

static void say_missing(struct fetch_op *op)
{
        for (size_t i = 0; i < op->n_asked; i++) {
                struct fetch_part *part = &op->asked[i];
                const struct fetch_topic *t = part->topic;

                if (!part->p)
                        part->state.error = op->call.version >= 13 && t->name.len < 0
                                                    ? (int16_t)KAFKA_UNKNOWN_TOPIC_ID
                                                    : replica_missing_error(op->m, t->name, part->index);
        }
}

/* Names are copied: the request is gone when the answer is made. By id, the name is only for finding leaders.
 */
static int take_topic(struct fetch_op *op, const struct fetch_request_topic *from, struct fetch_topic *to)
{
        char name[TOPIC_NAME_SIZE];
        struct wire_str s = from->topic;

        to->id = from->topic_id;
        if (op->call.version >= 13)
                s = metadata_cache_topic_name(op->m->metadata, &from->topic_id, name) ? wire_str(name)
                                                                                      : WIRE_NULL_STR;
        return replica_copy_str(&op->arena, s, &to->name);
}

static void take_part(struct fetch_op *op, struct fetch_topic *topic,
                      const struct fetch_request_partition *from, struct fetch_part *to)
{
        to->index = from->partition;
        to->topic = topic;
        to->max_bytes = (size_t)MAX(from->partition_max_bytes, 0);
        to->fetch =
                (struct partition_fetch){.replica_id = op->replica_id,
                                         .replica_epoch = op->replica_epoch,
                                         .current_leader_epoch = from->current_leader_epoch,
                                         .last_fetched_epoch = from->last_fetched_epoch,
                                         .offset = from->fetch_offset,
                                         .log_start_offset = from->log_start_offset,
                                         .read_committed = op->read_committed,
                                         .keeps_epoch = op->keeps_epoch,
                                         .repairs = from->repairs && op->replica_id == DEBUGGING_CONSUMER_ID,
                                         .repairing_broker = from->repairing_broker,
                                         .near = op->near};
        to->state = (struct partition_fetch_state){.hw = -1,
                                                   .stable_offset = -1,
                                                   .log_start_offset = -1,
                                                   .diverging_epoch = -1,
                                                   .diverging_end_offset = -1,
                                                   .changes = UINT32_MAX /* never seen */};
}

static int take_request(struct fetch_op *op, const struct fetch_request *req)
{
        size_t n = 0;
        int r;

        op->n_topics = (size_t)MAX(req->topics.n, 0);
        for (size_t i = 0; i < op->n_topics; i++)
                n += (size_t)MAX(req->topics.items[i].partitions.n, 0);
        op->topics = arena_alloc(&op->arena, op->n_topics + 1, sizeof(*op->topics));
        op->asked = arena_alloc(&op->arena, n + 1, sizeof(*op->asked));
        if (!op->topics || !op->asked)
                return -ENOMEM;
        for (size_t i = 0; i < op->n_topics; i++) {
                const struct fetch_request_topic *t = &req->topics.items[i];

                r = take_topic(op, t, &op->topics[i]);
                if (r < 0)
                        return r;
                for (int32_t j = 0; j < t->partitions.n; j++)
                        take_part(op, &op->topics[i], &t->partitions.items[j], &op->asked[op->n_asked++]);
        }
        find_parts(op);
        say_missing(op);
        return 0;
}

/* Only a controller that records unclean elections makes it safe to serve an older epoch. */
static bool keeps_epoch(const struct fetch_op *op)
{
        const struct replica_options *o = &op->m->options;

        if (op->replica_id != -1 || !atomic_load(&op->m->controller_transfers))
                return false;
        return (op->has_rack && o->selects_replicas) || op->call.keeps_epoch;
}

static int op_new(struct replica_manager *m, const struct fetch_request *req, const struct replica_call *call,
                  struct fetch_op **ret)
{
        struct fetch_op *op = zalloc(sizeof(*op));
        int r;

        if (!op)
                return -ENOMEM;
        r = delayed_op_init(&op->base, &fetch_ops);
        if (r < 0) {
                free(op);
                return r;
        }
        arena_init(&op->arena, 0);
        op->m = m;
        op->call = *call;
        op->throttled_ms = INT64_MAX;
        op->replica_id = call->version >= 15 ? req->replica_state.replica_id : req->replica_id;
        op->replica_epoch = call->version >= 15 ? req->replica_state.replica_epoch : -1;
        op->link = op->replica_id >= 0 ? links_get(&m->links, op->replica_id) : NULL;
        if (op->link)
                op->link->fetched_ms = clock_mono_ms();
        op->read_committed = op->replica_id < 0 && req->isolation_level == READ_COMMITTED;
        op->max_wait_ms = req->max_wait_ms;
        op->prompts = atomic_load(&m->follower_prompts);
        op->max_bytes = (size_t)MAX(MIN(req->max_bytes, m->options.fetch_max_bytes), 0);
        op->min_bytes = MIN((int64_t)req->min_bytes, (int64_t)op->max_bytes); /* more cannot come */
        op->has_rack = op->replica_id == -1 && req->rack_id.len > 0;
        op->keeps_epoch = keeps_epoch(op);
        r = op->has_rack
                    ? metadata_cache_rack(m->metadata, req->rack_id, &op->arena, &op->near.ids, &op->near.n)
                    : 0;
        if (r == 0)
                r = take_request(op, req);
        if (r < 0) {
                delayed_op_unref(&op->base);
                return r;
        }
        *ret = op;
        return 0;
}

/* --- serving it --- */

static int look_at_all(struct fetch_op *op)
{
        int r = 0;

        if (op->session)
                return fetch_session_begin(op);
        for (size_t i = 0; r == 0 && i < op->n_asked; i++)
                r = fetch_op_add(op, &op->asked[i]);
        return r;
}

/* Only after all high watermarks have moved, so that a waiting consumer gets them in one response, even
 * without a session. Produce requests may complete here, because they must not wait for this fetch. */
static void perform_effects(struct fetch_op *op)
{
        struct purgatory_wakeups later = {0};

        for (size_t i = 0; i < op->n_parts; i++)
                if (op->parts[i]->p)
                        replica_perform_later(op->m, op->parts[i]->p, &op->parts[i]->effects, &later);
        purgatory_wake(&later);
}

/* true: there is a reason not to wait. */
static bool begin_all(struct fetch_op *op)
{
        int64_t now_ms = clock_mono_ms(), bytes = 0;
        bool answer = op->n_parts == 0 && !op->session, lease = fetch_lease_valid(op->m);
        bool draining = op->replica_id >= 0 && metadata_cache_is_draining(op->m->metadata, op->replica_id);

        for (size_t i = 0; i < op->n_parts; i++) {
                struct fetch_part *part = op->parts[i];

                if (!part->p) {
                        answer = true;
                        continue;
                }
                part->fetch.draining = draining;
                partition_fetch_begin(part->p, &part->fetch, lease, now_ms, &part->state, &part->effects);
                answer |= must_answer(op, part);
                bytes += ready_bytes(op, part);
        }
        if (op->replica_id >= 0)
                perform_effects(op);
        return answer || bytes >= op->min_bytes;
}

static struct purgatory_key *connection_key(struct replica_manager *m, uint64_t connection)
{
        return &m->connection_keys[connection % ARRAY_SIZE(m->connection_keys)];
}

void replica_manager_hurry(struct replica_manager *m, uint64_t connection)
{
        (void)purgatory_check(connection_key(m, connection));
}

/* Of a session one key stands for all partitions. */
int fetch_op_list_keys(struct fetch_op *op)
{
        op->waits = arena_alloc(&op->arena, op->session ? 2 : op->n_parts + 1, sizeof(*op->waits));
        if (!op->waits)
                return -ENOMEM;
        if (op->session)
                op->waits[op->n_waits++].key = fetch_session_key(op->session);
        for (size_t i = 0; !op->session && i < op->n_parts; i++) {
                if (op->parts[i]->p)
                        op->waits[op->n_waits++].key = &op->parts[i]->p->fetch_key;
        }
        if (op->replica_id >= 0)
                op->waits[op->n_waits++].key = &op->m->followers_key;
        else if (op->call.is_hurried)
                op->waits[op->n_waits++].key = connection_key(op->m, op->call.connection);
        return 0;
}

static int wait_for(struct fetch_op *op)
{
        int64_t wait_ms = MIN((int64_t)op->max_wait_ms, op->throttled_ms);

        if (fetch_op_list_keys(op) < 0)
                return -ENOMEM;
        if (op->session && op->replica_id >= 0) {
                bool rests = fetch_session_at_rest(op);

                wait_ms = MIN(wait_ms, rests ? RESTING_WAIT_MS : RESTLESS_WAIT_MS);
                if (op->m->options.confirmation_ms > 0) /* the next request renews the confirmation */
                        wait_ms = MIN(wait_ms, op->m->options.confirmation_ms / 2);
                if (rests)
                        op->base.ops = &resting_follower_ops;
        }
        purgatory_wait(op->m->fetch, &op->base, op->waits, op->n_waits, wait_ms);
        return 0;
}

void fetch_op_start(struct fetch_op *op)
{
        int r = look_at_all(op);

        if (r == 0 && op->error == KAFKA_NONE && !atomic_load(&op->m->closed) && !begin_all(op) &&
            op->max_wait_ms > 0 && wait_for(op) == 0)
                return;
        if (r < 0)
                op->error = KAFKA_UNKNOWN_SERVER_ERROR;
        op_complete(&op->base, false);
        delayed_op_unref(&op->base);
}

void replica_manager_fetch(struct replica_manager *m, const struct fetch_request *req,
                           const struct replica_call *call)
{
        struct fetch_op *op;

        if (op_new(m, req, call, &op) < 0)
                call->on_done(NULL, call->userdata);
        else if (!fetch_session_take(m->sessions, op, req))
                fetch_op_start(op);
}
