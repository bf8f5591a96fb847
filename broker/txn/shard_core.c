/* The life of a shard and its transactional IDs, their states and their records. */
#include "txn/shard.h"

#include <assert.h>
#include <errno.h>

#include "wire/cursor.h"
#include "wire/txn_log.h"

#define STATE_DEAD 6 /* Kafka's, for an expired ID */
#define TO(state)  (1U << TXN_##state)

static const unsigned next_states[N_TXN_STATES] = {
        [TXN_EMPTY] = TO(EMPTY) | TO(ONGOING),
        [TXN_ONGOING] = TO(ONGOING) | TO(PREPARE_COMMIT) | TO(PREPARE_ABORT),
        [TXN_PREPARE_COMMIT] = TO(COMPLETE_COMMIT),
        [TXN_PREPARE_ABORT] = TO(COMPLETE_ABORT),
        [TXN_COMPLETE_COMMIT] = TO(EMPTY) | TO(ONGOING),
        [TXN_COMPLETE_ABORT] = TO(EMPTY) | TO(ONGOING),
};

static bool is_open(const struct txn *t)
{
        return t->state == TXN_ONGOING || txn_is_preparing(t);
}

static void store_state(struct txn *t, enum txn_state to)
{
        t->shard->env->n_open -= is_open(t);
        t->state = to;
        t->shard->env->n_open += is_open(t);
        if (!is_open(t))
                txn_set_done(&t->partitions);
}

struct txn *txn_shard_find(const struct txn_shard *s, struct wire_str id)
{
        return id.len > 0 ? map_get(s->by_id, id.data, (size_t)id.len) : NULL;
}

struct txn *txn_new(struct txn_shard *s, struct wire_str id)
{
        struct txn *t = calloc(1, sizeof(*t) + (size_t)id.len + 1);

        if (!t || map_put(s->by_id, id.data, (size_t)id.len, t) < 0) {
                free(t);
                s->failed = true;
                return NULL;
        }
        t->shard = s;
        t->id = (struct wire_str){memcpy(t + 1, id.data, (size_t)id.len), id.len};
        t->producer = t->bumped_from = (struct txn_producer){-1, -1};
        list_init(&t->waiting);
        list_init(&t->written_node);
        list_init(&t->decided_node);
        s->env->n_ids++;
        return t;
}

void txn_free(struct txn *t)
{
        assert(list_empty(&t->waiting) && !t->markers);
        store_state(t, TXN_EMPTY);
        txn_set_done(&t->cleared);
        t->shard->env->n_ids--;
        timer_wheel_cancel(&t->shard->env->timers, &t->timer);
        list_remove(&t->written_node);
        list_remove(&t->decided_node);
        map_remove(t->shard->by_id, t->id.data, (size_t)t->id.len);
        free(t);
}

/* Version 0 is what every release of Kafka reads. */
static struct wire_bytes encode(struct txn_shard *s, const struct wire_message *m, const void *body)
{
        cleanup_with(buf_donep) struct buf bytes = {0};
        void *copy = NULL;

        if (buf_append(&bytes, "\0", 2) == 0 && wire_encode(m, 0, body, &bytes) == 0)
                copy = arena_alloc(&s->scratch, bytes.len, 1);
        s->failed |= !copy;
        return copy ? (struct wire_bytes){memcpy(copy, bytes.data, bytes.len), (int32_t)bytes.len}
                    : WIRE_NULL_BYTES;
}

static void add_record(struct txn *t, struct wire_bytes value)
{
        struct txn_shard *s = t->shard;
        const struct record_spec r = {s->env->real_ms,
                                      encode(s, &txn_log_key_wire, &(struct txn_log_key){t->id}), value};

        s->failed |= buf_append(&s->records, &r, sizeof(r)) < 0;
}

void txn_write_tombstone(struct txn *t)
{
        add_record(t, WIRE_NULL_BYTES);
}

/* A record lists a doubtful partition twice. Version 0 has no tags, and other readers ignore the repetition.
 */
static int list_partitions(const struct txn *t, struct arena *a, struct txn_log_value *v)
{
        const struct txn_partition_list all = t->partitions.list;
        struct txn_partition_list l = {arena_alloc(a, 2 * (size_t)all.n + 1, sizeof(*l.items)), 0};

        if (!l.items)
                return -ENOMEM;
        for (int32_t i = 0; i < all.n; i++) {
                l.items[l.n++] = all.items[i];
                if (all.items[i].is_doubtful)
                        l.items[l.n++] = all.items[i];
        }
        return txn_list_to_topics(l, a, &v->topics.items, &v->topics.n);
}

static int load_partitions(struct txn *t, struct txn_partition_list listed)
{
        if (txn_set_add(&t->partitions, listed) < 0)
                return -ENOMEM;
        for (int32_t i = 0; i < listed.n; i++) {
                const struct txn_partition *p = &listed.items[i];
                struct txn_partition *member = txn_list_find(t->partitions.list, p->topic, p->index);

                /* An earlier coordinator may have verified a write to any other, without a record. */
                member->is_doubtful =
                        i > 0 && p[-1].index == p->index && wire_str_same(p[-1].topic, p->topic);
                member->is_unwritten = member->is_doubtful;
        }
        return 0;
}

static void write_state(struct txn *t)
{
        struct txn_shard *s = t->shard;
        struct txn_log_value v = {.producer_id = t->producer.id,
                                  .producer_epoch = t->producer.epoch,
                                  .timeout_ms = t->timeout_ms,
                                  .state = (int8_t)t->state,
                                  .topics = {NULL, -1},
                                  .last_update_ms = t->updated_real_ms,
                                  .start_time_ms = t->started_real_ms};

        if (t->state != TXN_EMPTY)
                s->failed |= list_partitions(t, &s->scratch, &v) < 0;
        add_record(t, encode(s, &txn_log_value_wire, &v));
}

/* The clock of an earlier coordinator may have been ahead; no deadline is further away than its whole period.
 */
static void arm_timer(struct txn *t, int64_t since_real_ms, int64_t period_ms)
{
        struct txn_env *env = t->shard->env;
        int64_t now_ms = env->real_ms - env->doubt_ms;
        int64_t passed_ms = now_ms - MIN(MAX(since_real_ms, INT64_C(0)), now_ms);

        timer_wheel_arm(&env->timers, &t->timer, env->now_ms + MAX(period_ms - passed_ms, INT64_C(0)));
}

void txn_confirm_state(struct txn *t)
{
        if (list_linked(&t->written_node))
                return;
        write_state(t);
        list_push_back(&t->shard->written, &t->written_node);
}

static void follow_state(struct txn *t)
{
        struct txn_shard *s = t->shard;

        if (!list_linked(&t->written_node))
                list_push_back(&s->written, &t->written_node);
        if (txn_is_preparing(t)) {
                timer_wheel_cancel(&s->env->timers, &t->timer);
                list_push_back(&s->decided, &t->decided_node);
        } else if (t->state == TXN_ONGOING) {
                arm_timer(t, t->started_real_ms, t->timeout_ms);
        } else {
                arm_timer(t, t->updated_real_ms, s->env->options.id_expiration_ms);
        }
}

void txn_set_state(struct txn *t, enum txn_state to)
{
        assert(next_states[t->state] & 1U << to);
        assert(t->producer.id >= 0 && t->producer.epoch >= 0);
        assert(!list_linked(&t->decided_node) && !t->markers);
        t->updated_real_ms = t->shard->env->real_ms;
        if (to == TXN_EMPTY || (to == TXN_ONGOING && t->state != TXN_ONGOING))
                t->started_real_ms = to == TXN_EMPTY ? -1 : t->updated_real_ms;
        store_state(t, to);
        write_state(t);
        follow_state(t);
}

/* KIP-915: later versions only add tagged fields. */
static int decode(struct txn_shard *s, const struct wire_message *m, struct wire_bytes bytes, void *ret)
{
        if (bytes.len < 2)
                return -EBADMSG;
        return wire_decode(m, (int16_t)MIN(load_be16(bytes.data), wire_max_version(m)), bytes.data + 2,
                           (size_t)bytes.len - 2, &s->scratch, ret);
}

static int apply(struct txn_shard *s, struct wire_str id, const struct txn_log_value *v)
{
        struct txn *t = txn_shard_find(s, id);
        struct txn_partition_list partitions;

        if (v->state == STATE_DEAD) {
                if (t)
                        txn_free(t);
                return 0;
        }
        if (v->state < 0 || v->state >= N_TXN_STATES || v->producer_id < 0 || v->producer_epoch < 0)
                return -EBADMSG;
        t = t ? t : txn_new(s, id);
        if (!t || txn_list_from_topics(v->topics.items, v->topics.n, &s->scratch, &partitions) < 0)
                return -ENOMEM;
        t->producer = (struct txn_producer){v->producer_id, v->producer_epoch};
        t->timeout_ms = v->timeout_ms;
        t->started_real_ms = v->start_time_ms;
        t->updated_real_ms = v->last_update_ms;
        t->is_inherited = true;
        txn_set_done(&t->partitions);
        store_state(t, (enum txn_state)v->state);
        return is_open(t) ? load_partitions(t, partitions) : 0;
}

int txn_shard_replay(struct txn_shard *s, const struct record *r)
{
        struct txn_log_value value = {.state = STATE_DEAD};
        struct txn_log_key key;
        int e;

        if (r->key.len >= 2 && load_be16(r->key.data) != 0)
                return 0; /* a record type of a later Kafka */
        e = decode(s, &txn_log_key_wire, r->key, &key);
        if (e == 0 && r->value.len >= 0)
                e = decode(s, &txn_log_value_wire, r->value, &value);
        if (e == 0)
                e = key.transactional_id.len > 0 ? apply(s, key.transactional_id, &value) : -EBADMSG;
        arena_done(&s->scratch);
        return e;
}

void txn_shard_activate(struct txn_shard *s)
{
        map_for_each (struct txn, t, s->by_id)
                follow_state(t);
}

void txn_shard_clear_records(struct txn_shard *s)
{
        buf_done(&s->records);
        arena_done(&s->scratch);
}

struct txn_shard *txn_shard_new(struct txn_env *env)
{
        cleanup_with(freep) struct txn_shard *s = calloc(1, sizeof(*s));

        if (!s)
                return NULL;
        *s = (struct txn_shard){.env = env, .by_id = map_new()};
        list_init(&s->written);
        list_init(&s->replies);
        list_init(&s->decided);
        return s->by_id ? TAKE_PTR(s) : NULL;
}

struct txn_shard *txn_shard_free(struct txn_shard *s, struct list *unanswered)
{
        if (!s)
                return NULL;
        map_for_each (struct txn, t, s->by_id) {
                list_splice_back(unanswered, &t->waiting);
                txn_free(t);
        }
        list_splice_back(unanswered, &s->replies);
        txn_shard_clear_records(s);
        map_free(s->by_id);
        free(s);
        return NULL;
}
