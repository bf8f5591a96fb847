#include "log/producer_state_core.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "base/list.h"
#include "base/map.h"
#include "log/producer_budget_core.h"
#include "wire/crc32c.h"

#define SNAPSHOT_VERSION 1
#define SNAPSHOT_HEAD    10 /* version, CRC, count */
#define SNAPSHOT_CRC_END 6
#define SNAPSHOT_ENTRY   46
#define SNAPSHOT_TXN_AT  34 /* in an entry */

struct producer {
        int64_t id, last_append_ms, txn_first_offset, marker_offset;
        struct list txn_node, age_node;
        int32_t coordinator_epoch;
        int16_t epoch; /* -1: none seen, as after producer_state_reserve() */
        uint8_t n;
        bool regular;                                    /* it has written more than one batch */
        struct producer_batch batches[PRODUCER_BATCHES]; /* oldest first */
};

struct producer_state {
        struct map *by_id;               /* struct producer, owned */
        struct list in_txn;              /* those with an open transaction, the oldest first */
        struct list newcomers, regulars; /* each producer is in one, the least recent first */
        size_t n_regulars;
        size_t n_peak;                  /* the most that by_id has held */
        struct producer_budget *budget; /* NULL: a temporary copy */
        int64_t n_charged;
};

static void refund(struct producer_state *s)
{
        int64_t n_removed = s->n_charged - (int64_t)map_count(s->by_id);

        if (!s->budget || n_removed <= 0)
                return;
        atomic_fetch_sub(&s->budget->n_entries, n_removed);
        s->n_charged -= n_removed;
}

struct producer_state *producer_state_new(void)
{
        struct producer_state *s = calloc(1, sizeof(*s));

        if (!s)
                return NULL;
        list_init(&s->in_txn);
        list_init(&s->newcomers);
        list_init(&s->regulars);
        s->by_id = map_new();
        if (!s->by_id) {
                free(s);
                return NULL;
        }
        return s;
}

void producer_state_clear(struct producer_state *s)
{
        size_t cursor = 0;
        void *p;

        while (map_next(s->by_id, &cursor, NULL, NULL, &p))
                free(p);
        map_clear(s->by_id);
        refund(s);
        list_init(&s->newcomers);
        list_init(&s->regulars);
        s->n_regulars = 0;
        list_init(&s->in_txn);
}

struct producer_state *producer_state_free(struct producer_state *s)
{
        if (!s)
                return NULL;
        producer_state_clear(s);
        s->by_id = map_free(s->by_id);
        free(s);
        return NULL;
}

size_t producer_state_count(const struct producer_state *s)
{
        return map_count(s->by_id);
}

bool producer_state_find(const struct producer_state *s, int64_t producer_id, struct producer_summary *ret)
{
        const struct producer *p = s ? map_get_int(s->by_id, producer_id) : NULL;

        if (!p || p->epoch < 0)
                return false;
        *ret = (struct producer_summary){
                .id = p->id,
                .last_append_ms = p->last_append_ms,
                .last_offset = p->n > 0 ? p->batches[p->n - 1].last_offset : -1,
                .txn_first_offset = p->txn_first_offset,
                .marker_offset = p->marker_offset,
                .last_sequence = p->n > 0 ? p->batches[p->n - 1].last_sequence : -1,
                .coordinator_epoch = p->coordinator_epoch,
                .epoch = p->epoch,
        };
        return true;
}

void producer_state_each(const struct producer_state *s,
                         void (*fn)(const struct producer_summary *p, void *userdata), void *userdata)
{
        struct producer_summary summary;

        map_for_each (struct producer, p, s->by_id)
                if (producer_state_find(s, p->id, &summary))
                        fn(&summary, userdata);
}

void producer_state_each_open(const struct producer_state *s,
                              void (*fn)(const struct producer_summary *p, void *userdata), void *userdata)
{
        struct producer_summary summary;

        if (!s)
                return;
        list_for_each (node, &s->in_txn)
                if (producer_state_find(s, list_entry(node, struct producer, txn_node)->id, &summary))
                        fn(&summary, userdata);
}

int32_t producer_sequence_add(int32_t sequence, int32_t n)
{
        return sequence > INT32_MAX - n ? n - (INT32_MAX - sequence) - 1 : sequence + n;
}

static bool find_duplicate(const struct producer *p, int32_t first, int32_t last, struct producer_batch *ret)
{
        for (uint8_t i = 0; i < p->n; i++) {
                if (p->batches[i].first_sequence != first || p->batches[i].last_sequence != last)
                        continue;
                *ret = p->batches[i];
                return true;
        }
        return false;
}

int producer_state_check(const struct producer_state *s, int64_t producer_id, int16_t epoch,
                         int32_t first_sequence, int32_t last_sequence, struct producer_batch *ret)
{
        const struct producer *p = map_get_int(s->by_id, producer_id);

        if (!p || p->epoch < 0)
                return 0; /* a producer we do not know (any more) may begin anywhere */
        if (epoch < p->epoch)
                return -ESTALE;
        if (epoch > p->epoch)
                return first_sequence == 0 ? 0 : -EILSEQ;
        if (find_duplicate(p, first_sequence, last_sequence, ret))
                return 1;
        /* The epoch came with a marker, so this is its first batch. A later sequence has overtaken one. */
        if (p->n == 0)
                return first_sequence == 0 ? 0 : -EILSEQ;
        return first_sequence == producer_sequence_add(p->batches[p->n - 1].last_sequence, 1) ? 0 : -EILSEQ;
}

static void make_most_recent(struct producer_state *s, struct producer *p)
{
        list_remove(&p->age_node);
        list_push_back(p->regular ? &s->regulars : &s->newcomers, &p->age_node);
}

static int producer_get(struct producer_state *s, int64_t producer_id, struct producer **ret)
{
        cleanup_with(freep) struct producer *p = map_get_int(s->by_id, producer_id);
        int r;

        if (p) {
                make_most_recent(s, p);
                *ret = TAKE_PTR(p);
                return 0;
        }
        p = calloc(1, sizeof(*p));
        if (!p)
                return -ENOMEM;
        p->id = producer_id;
        p->epoch = -1;
        p->txn_first_offset = p->marker_offset = p->coordinator_epoch = -1;
        r = map_put_int(s->by_id, producer_id, p);
        if (r < 0)
                return r;
        list_push_back(&s->newcomers, &p->age_node);
        s->n_peak = MAX(s->n_peak, map_count(s->by_id));
        *ret = TAKE_PTR(p);
        return 0;
}

int producer_state_reserve(struct producer_state *s, int64_t producer_id)
{
        struct producer *p;

        return producer_get(s, producer_id, &p);
}

static void begin_epoch(struct producer *p, int16_t epoch)
{
        if (p->epoch == epoch)
                return;
        p->epoch = epoch;
        p->n = 0;
}

static void forget(struct producer_state *s, struct producer *p)
{
        list_remove(&p->age_node);
        s->n_regulars -= p->regular;
        free(map_remove_int(s->by_id, p->id));
}

/* A map never shrinks, so each partition would keep the memory of its busiest moment. */
static void release_memory(struct producer_state *s)
{
        cleanup_with(map_freep) struct map *smaller = NULL;

        refund(s);
        if (map_count(s->by_id) >= s->n_peak / 2)
                return;
        smaller = map_new();
        if (!smaller)
                return; /* the old map still works */
        map_for_each (struct producer, p, s->by_id)
                if (map_put_int(smaller, p->id, p) < 0)
                        return;
        map_free(s->by_id);
        s->by_id = TAKE_PTR(smaller);
        s->n_peak = map_count(s->by_id);
}

struct eviction_queue {
        struct list *next;
        size_t n_left;
};

static struct producer *first_of(const struct eviction_queue *q)
{
        return list_entry(q->next, struct producer, age_node);
}

static bool regular_goes_first(const struct eviction_queue *regulars, const struct eviction_queue *newcomers,
                               int64_t idle_since_ms)
{
        int64_t regular_ms, newcomer_ms;

        if (regulars->n_left == 0 || newcomers->n_left == 0)
                return regulars->n_left > 0;
        regular_ms = first_of(regulars)->last_append_ms;
        newcomer_ms = first_of(newcomers)->last_append_ms;
        if (regular_ms > newcomer_ms)
                return false;
        /* An idle producer has no batch left to retry. */
        if (newcomer_ms > idle_since_ms || (uint64_t)newcomer_ms - (uint64_t)regular_ms > PRODUCER_IDLE_MS)
                return true;
        /* Every producer begins as a newcomer, so those need room too. */
        return regulars->n_left > newcomers->n_left;
}

size_t producer_state_evict(struct producer_state *s, size_t keep, int64_t idle_since_ms)
{
        struct eviction_queue regulars = {s->regulars.next, s->n_regulars};
        struct eviction_queue newcomers = {s->newcomers.next, map_count(s->by_id) - s->n_regulars};
        size_t n = 0;

        while (regulars.n_left + newcomers.n_left > keep) {
                struct eviction_queue *q =
                        regular_goes_first(&regulars, &newcomers, idle_since_ms) ? &regulars : &newcomers;
                struct producer *p = first_of(q);
                bool reserved = p->epoch < 0;

                q->next = q->next->next;
                q->n_left--;
                /* The last stable offset depends on every open transaction. */
                if (reserved || p->txn_first_offset >= 0)
                        continue;
                if (p->last_append_ms > idle_since_ms)
                        break;
                forget(s, p);
                n++;
        }
        if (s->budget)
                atomic_fetch_add(&s->budget->n_evicted, (int64_t)n);
        release_memory(s);
        return n;
}

void producer_state_charge(struct producer_state *s, struct producer_budget *budget)
{
        int64_t n_added = s ? (int64_t)map_count(s->by_id) - s->n_charged : 0;

        if (n_added == 0)
                return;
        s->budget = budget;
        s->n_charged += n_added;
        atomic_fetch_add(&budget->n_entries, n_added);
        (void)producer_state_evict(s, (size_t)producer_budget_allowance(budget, s->n_charged, n_added),
                                   INT64_MAX);
}

static int add_batch(struct producer_state *s, int64_t producer_id, int16_t epoch,
                     const struct producer_batch *b)
{
        struct producer *p;
        int r = producer_get(s, producer_id, &p);

        if (r < 0)
                return r;
        begin_epoch(p, epoch);
        if (p->n == PRODUCER_BATCHES) {
                memmove(p->batches, p->batches + 1, sizeof(p->batches) - sizeof(p->batches[0]));
                p->n--;
        }
        if (!p->regular && (p->n > 0 || b->first_sequence > 0)) {
                p->regular = true;
                s->n_regulars++;
                make_most_recent(s, p);
        }
        p->batches[p->n++] = *b;
        p->last_append_ms = b->timestamp_ms;
        return 0;
}

int producer_state_update(struct producer_state *s, int64_t producer_id, int16_t epoch,
                          const struct producer_batch *b)
{
        int r = add_batch(s, producer_id, epoch, b);

        if (map_count(s->by_id) > PRODUCERS_MAX)
                (void)producer_state_evict(s, PRODUCERS_MAX, INT64_MAX);
        return r;
}

void producer_state_set_last_append(struct producer_state *s, int64_t producer_id, int64_t now_ms)
{
        struct producer *p = map_get_int(s->by_id, producer_id);

        if (p)
                p->last_append_ms = now_ms;
}

int producer_state_marker(struct producer_state *s, int64_t producer_id, int16_t epoch, int64_t now_ms)
{
        struct producer *p;
        int r = producer_get(s, producer_id, &p);

        if (r < 0)
                return r;
        begin_epoch(p, epoch);
        p->last_append_ms = now_ms;
        return 0;
}

void producer_state_begin_txn(struct producer_state *s, int64_t producer_id, int64_t first_offset)
{
        struct producer *p = map_get_int(s->by_id, producer_id);
        struct list *before = s->in_txn.prev;

        if (p->txn_first_offset >= 0)
                return;
        p->txn_first_offset = first_offset;
        while (before != &s->in_txn &&
               list_entry(before, struct producer, txn_node)->txn_first_offset > first_offset)
                before = before->prev; /* snapshots are unordered */
        list_push_front(before, &p->txn_node);
}

void producer_state_end_txn(struct producer_state *s, int64_t producer_id, int32_t coordinator_epoch,
                            int64_t marker_offset)
{
        struct producer *p = map_get_int(s->by_id, producer_id);

        if (p->txn_first_offset >= 0)
                list_remove(&p->txn_node);
        p->txn_first_offset = -1;
        p->coordinator_epoch = coordinator_epoch;
        p->marker_offset = marker_offset;
}

int64_t producer_state_oldest_txn(const struct producer_state *s, int64_t except_id)
{
        if (!s)
                return INT64_MAX;
        list_for_each (node, &s->in_txn) {
                const struct producer *p = list_entry(node, struct producer, txn_node);

                if (p->id != except_id)
                        return p->txn_first_offset;
        }
        return INT64_MAX;
}

size_t producer_state_expire(struct producer_state *s, int64_t now_ms, int64_t max_age_ms)
{
        size_t cursor = 0, n = 0;
        void *value;

        while (map_next(s->by_id, &cursor, NULL, NULL, &value)) {
                struct producer *p = value;

                if (p->txn_first_offset >= 0 || now_ms - p->last_append_ms <= max_age_ms)
                        continue;
                forget(s, p);
                n++;
        }
        release_memory(s);
        return n;
}

/* --- snapshots --- */

static void put16(uint8_t **at, int16_t v)
{
        uint16_t be = htobe16((uint16_t)v);

        memcpy(*at, &be, 2);
        *at += 2;
}

static void put32(uint8_t **at, int32_t v)
{
        uint32_t be = htobe32((uint32_t)v);

        memcpy(*at, &be, 4);
        *at += 4;
}

static void put64(uint8_t **at, int64_t v)
{
        uint64_t be = htobe64((uint64_t)v);

        memcpy(*at, &be, 8);
        *at += 8;
}

static int16_t take16(const uint8_t **at)
{
        uint16_t be;

        memcpy(&be, *at, 2);
        *at += 2;
        return (int16_t)be16toh(be);
}

static int32_t take32(const uint8_t **at)
{
        uint32_t be;

        memcpy(&be, *at, 4);
        *at += 4;
        return (int32_t)be32toh(be);
}

static int64_t take64(const uint8_t **at)
{
        uint64_t be;

        memcpy(&be, *at, 8);
        *at += 8;
        return (int64_t)be64toh(be);
}

static int encode_entry(const struct producer *p, const struct producer_batch *b, struct buf *out)
{
        uint8_t raw[SNAPSHOT_ENTRY], *at = raw;

        put64(&at, p->id);
        put16(&at, p->epoch);
        put32(&at, b->last_sequence);
        put64(&at, b->last_offset);
        put32(&at, b->offset_delta);
        put64(&at, b->timestamp_ms);
        put32(&at, p->coordinator_epoch);
        put64(&at, p->txn_first_offset);
        return buf_append(out, raw, sizeof(raw));
}

static int encode_producer(const struct producer *p, struct buf *out, int32_t *count)
{
        struct producer_batch none = {
                .last_sequence = -1, .last_offset = -1, .timestamp_ms = p->last_append_ms};
        int r = 0;

        if (p->epoch < 0)
                return 0;
        *count += MAX(p->n, 1);
        if (p->n == 0)
                return encode_entry(p, &none, out);
        for (uint8_t i = 0; r == 0 && i < p->n; i++)
                r = encode_entry(p, &p->batches[i], out);
        return r;
}

int producer_state_encode(const struct producer_state *s, struct buf *out)
{
        uint8_t head[SNAPSHOT_HEAD] = {0}, *at = head;
        size_t cursor = 0, start = out->len;
        int32_t count = 0;
        void *p;
        int r = buf_append(out, head, sizeof(head));

        while (r == 0 && map_next(s->by_id, &cursor, NULL, NULL, &p))
                r = encode_producer(p, out, &count);
        if (r < 0)
                return r;
        at = out->data + start + SNAPSHOT_CRC_END;
        put32(&at, count);
        at = out->data + start;
        put16(&at, SNAPSHOT_VERSION);
        put32(&at,
              (int32_t)crc32c(0, out->data + start + SNAPSHOT_CRC_END, out->len - start - SNAPSHOT_CRC_END));
        return 0;
}

static int decode_entry(struct producer_state *s, const uint8_t *at)
{
        struct producer_batch b;
        int64_t id = take64(&at);
        int16_t epoch = take16(&at);

        b.last_sequence = take32(&at);
        b.last_offset = take64(&at);
        b.offset_delta = take32(&at);
        b.timestamp_ms = take64(&at);
        if (id < 0 || epoch < 0 || b.last_sequence < -1 || b.last_offset < -1 || b.offset_delta < 0)
                return -EBADMSG;
        if (b.last_sequence < 0 || b.last_offset < 0)
                return producer_state_marker(s, id, epoch, b.timestamp_ms);
        if (b.offset_delta > b.last_offset)
                return -EBADMSG;
        /* The first sequence is not stored. Undo the wrap if there was one. */
        b.first_sequence = b.last_sequence >= b.offset_delta
                                   ? b.last_sequence - b.offset_delta
                                   : INT32_MAX - (b.offset_delta - b.last_sequence - 1);
        return add_batch(s, id, epoch, &b);
}

static void decode_txn(struct producer_state *s, const uint8_t *entry)
{
        const uint8_t *at = entry + SNAPSHOT_TXN_AT;
        int64_t id = take64(&entry), first_offset;

        producer_state_end_txn(s, id, take32(&at), -1);
        first_offset = take64(&at);
        if (first_offset >= 0)
                producer_state_begin_txn(s, id, first_offset);
}

/* A replay gives all its batches the same time, so the offset decides between equal times. */
static int compare_ages(const void *a, const void *b)
{
        const struct producer *p = *(struct producer *const *)a, *q = *(struct producer *const *)b;
        int64_t x = p->last_append_ms, y = q->last_append_ms;

        if (x == y) {
                x = p->n > 0 ? p->batches[p->n - 1].last_offset : -1;
                y = q->n > 0 ? q->batches[q->n - 1].last_offset : -1;
        }
        return (x > y) - (x < y);
}

/* The entries of a snapshot are in no order. */
static int sort_by_age(struct producer_state *s)
{
        cleanup_with(freep) struct producer **all =
                calloc(map_count(s->by_id) + 1, sizeof(struct producer *));
        size_t n = 0;

        if (!all)
                return -ENOMEM;
        map_for_each (struct producer, p, s->by_id)
                all[n++] = p;
        qsort(all, n, sizeof(struct producer *), compare_ages);
        for (size_t i = 0; i < n; i++)
                make_most_recent(s, all[i]);
        return 0;
}

int producer_state_decode(struct producer_state *s, const uint8_t *data, size_t len)
{
        const uint8_t *at = data;
        int32_t count;
        int r = 0;

        producer_state_clear(s);
        if (len < SNAPSHOT_HEAD || take16(&at) != SNAPSHOT_VERSION)
                return -EBADMSG;
        if ((uint32_t)take32(&at) != crc32c(0, data + SNAPSHOT_CRC_END, len - SNAPSHOT_CRC_END))
                return -EBADMSG;
        count = take32(&at);
        if (count < 0 || (size_t)count != (len - SNAPSHOT_HEAD) / SNAPSHOT_ENTRY ||
            (len - SNAPSHOT_HEAD) % SNAPSHOT_ENTRY != 0)
                return -EBADMSG;
        for (int32_t i = 0; r == 0 && i < count; i++, at += SNAPSHOT_ENTRY) {
                r = decode_entry(s, at);
                if (r == 0)
                        decode_txn(s, at);
        }
        if (r == 0)
                r = sort_by_age(s);
        if (r < 0)
                producer_state_clear(s);
        (void)producer_state_evict(s, PRODUCERS_MAX, INT64_MAX);
        return r;
}
