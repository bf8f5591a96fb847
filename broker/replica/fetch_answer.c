/* The answer to a Fetch: reads what there is of the partitions looked at, within the limits, and says the
 * rest. */
#include "replica/fetch_session.h"

#include <errno.h>

#include "base/clock.h"
#include "log/txn_index.h"
#include "replica/fetch_allowance.h"
#include "replica/fetch_share_core.h"

/* While memory for answers is short followers may use this much more: without them nothing is committed. */
#define FOLLOWER_RESERVE_BYTES ((size_t)64 * 1024 * 1024)

#define MAX_LOANS 64 /* an answer: each keeps a file open until it has been sent */

/* Records that cannot be lent are copied in one turn of the network thread, and held until they are sent. A
 * response has two such rations: see read_parts(). */
#define COPY_RATION_BYTES ((size_t)2 * 1024 * 1024)

struct reading { /* the records of one answer */
        struct replica_response *r;
        struct fetch_allowance allowance;
        size_t n;              /* bytes so far */
        size_t copy_limit;     /* of those that are not lent */
        size_t out[MAX_LOANS]; /* which partition of the answer has them, of each loan */
};

/* --- reading --- */

/* What this answer may hold at most. When there is no memory for any, it says nothing about the data that is
 * there, and the reader asks again. */
static size_t response_limit(const struct fetch_op *op)
{
        size_t room = op->call.response_room ? op->call.response_room(op->call.userdata) : SIZE_MAX / 2;

        return MIN(op->max_bytes, op->replica_id >= 0 ? room + FOLLOWER_RESERVE_BYTES : room);
}

/* The first batch is read whole even if the throttle grants less, or a large one would never go. */
static void read_throttled(const struct fetch_op *op, struct fetch_part *part, bool lease, size_t left,
                           struct buf *records)
{
        struct throttle *t = &op->m->throttles[THROTTLE_LEADER];
        int64_t there = part->state.cold ? INT64_MAX : part->state.bytes;
        int64_t taken = throttle_take(t, MIN((int64_t)MIN(part->max_bytes, left), there));

        if (taken == 0)
                return;
        partition_fetch_read(part->p, &part->fetch, lease, (size_t)taken, true, records, &part->read_n, NULL,
                             NULL, &part->state);
        throttle_settle(t, taken, (int64_t)part->read_n);
}

static void read_or_borrow(struct fetch_op *op, struct fetch_part *part, bool lease, size_t max_bytes,
                           bool min_one, struct replica_response *r)
{
        struct segment_loan loan = {0};
        bool may_lend = op->call.may_lend && r->n_loans < MAX_LOANS;

        if (may_lend && !r->loans)
                r->loans = arena_alloc(&r->arena, MIN(op->n_parts, (size_t)MAX_LOANS), sizeof(*r->loans));
        partition_fetch_read(part->p, &part->fetch, lease, max_bytes, min_one, &r->records, &part->read_n,
                             may_lend && r->loans ? &loan : NULL, &op->aborted, &part->state);
        part->aborted_n = op->aborted.len / sizeof(struct aborted_txn) - part->aborted_at;
        if (!loan.segment)
                return;
        r->loans[r->n_loans++] = loan;
        part->loan = r->n_loans;
}

static void read_records(struct fetch_op *op, struct fetch_part *part, bool lease, size_t left, bool min_one,
                         struct replica_response *r)
{
        if (part->state.throttled)
                read_throttled(op, part, lease, left, &r->records);
        else
                read_or_borrow(op, part, lease, MIN(part->max_bytes, left), min_one, r);
}

static bool may_need_load(const struct fetch_part *part)
{
        return part->state.load == LOAD_DONE || (part->state.cold && part->state.load == LOAD_NONE);
}

static void read_or_load(struct fetch_op *op, struct fetch_part *part, bool lease, size_t left, bool min_one,
                         struct reading *rd)
{
        struct load_grant grant = fetch_allowance_take(&rd->allowance, part);

        if (grant.bytes == 0)
                return;
        part->fetch.grant = grant;
        read_records(op, part, lease, left, min_one, rd->r);
        part->fetch.grant = (struct load_grant){0};
        fetch_allowance_settle(&rd->allowance, part, grant);
        op->reloads |= part->state.reloads;
        op->sends_loaded |= part->read_n > 0 && op->disk_deadline_ms != 0;
}

/* A follower's own limit is that small, unless its operator has raised it. */
static bool has_copied_enough(const struct fetch_op *op, const struct reading *rd)
{
        return op->replica_id < 0 && rd->r->records.len >= rd->copy_limit;
}

/* KIP-74: limits are for whole requests and partitions, but the first that has anything gets at least one
 * batch, or a reader could never get past a large one. */
static void read_part(struct fetch_op *op, struct fetch_part *part, bool lease, size_t limit,
                      struct reading *rd)
{
        size_t left = rd->n < limit && !has_copied_enough(op, rd) ? limit - rd->n : 0;
        bool min_one = rd->n == 0 && (limit > 0 || op->max_bytes == 0);
        struct buf *records = &rd->r->records;

        part->read_at = records->len;
        part->aborted_at = op->aborted.len / sizeof(struct aborted_txn);
        part->read_n = part->loan = part->aborted_n = 0;
        if (!part->p)
                return;
        if (part->state.bytes == 0 || part->state.throttled || part->state.cold)
                fetch_part_refresh(part, lease); /* it may be in sync by now */
        if (part->state.bytes == 0)
                return;
        if (!part->state.cold && part->state.load == LOAD_NONE)
                read_records(op, part, lease, left, min_one, rd->r);
        if (part->read_n == 0 && may_need_load(part) && (left > 0 || min_one))
                read_or_load(op, part, lease, left, min_one, rd);
        if (part->state.error != KAFKA_NONE) {
                records->len = part->read_at;
                part->read_n = 0;
        }
        rd->n += part->read_n;
}

/* All of a follower's records are copied, and a buffer that grew with each partition would move them again.
 */
static void reserve_for_follower(const struct fetch_op *op, bool lease, size_t limit, struct buf *records)
{
        size_t bytes = 0;

        for (size_t i = 0; i < op->n_parts && bytes < limit; i++) {
                struct fetch_part *part = op->parts[i];

                if (part->p && part->state.bytes == 0)
                        fetch_part_refresh(part, lease);
                if (part->p && !part->state.throttled)
                        bytes += MIN((size_t)part->state.bytes, part->max_bytes);
        }
        (void)!buf_reserve(records, MIN(bytes, limit)); /* each read reserves what it needs anyway */
}

static bool has_unbounded_backlog(const struct fetch_part *part)
{
        return part->state.unbounded && part->state.bytes > (int64_t)part->max_bytes;
}

/* The unbounded backlog whose turn is next, if fetch_share_core.h gives it more than that turn; or NULL. */
static struct fetch_part *find_favoured(const struct fetch_op *op, size_t limit, size_t *ret_bytes)
{
        struct fetch_share share = {0};
        struct fetch_part *next = NULL;

        for (size_t i = 0; i < op->n_parts; i++) {
                struct fetch_part *part = op->parts[i];
                int64_t turn = MIN(part->state.bytes, (int64_t)part->max_bytes);

                if (has_unbounded_backlog(part)) {
                        share.unbounded += turn;
                        next = next ?: part;
                } else {
                        share.others += turn;
                }
        }
        *ret_bytes = (size_t)fetch_share_ahead(share, (int64_t)limit);
        return next && *ret_bytes >= next->max_bytes ? next : NULL;
}

/* What each partition with more than a turn may add to it, so that a distant follower fills its link. Only
 * the room that all the turns leave is shared out, so no partition waits longer for its own. */
static size_t extra_for_distance(const struct fetch_op *op, size_t limit)
{
        size_t wanted = op->link ? (size_t)op->link->turn_bytes : 0, used = 0, n_longer = 0;

        for (size_t i = 0; wanted > 0 && i < op->n_parts; i++) {
                const struct fetch_part *part = op->parts[i];

                used += MIN((size_t)part->state.bytes, part->max_bytes);
                n_longer += (size_t)part->state.bytes > part->max_bytes;
        }
        wanted = MIN(wanted, limit);
        return n_longer > 0 && wanted > used ? (wanted - used) / n_longer : 0;
}

static void read_turn(struct fetch_op *op, struct fetch_part *part, size_t turn_bytes, bool lease,
                      size_t limit, struct reading *rd)
{
        size_t max_bytes = part->max_bytes;

        part->max_bytes = turn_bytes;
        read_part(op, part, lease, limit, rd);
        part->max_bytes = max_bytes;
}

/* The favoured partition does not go first, because only the first may have a batch beyond the limits. */
static void read_for_follower(struct fetch_op *op, bool lease, size_t limit, struct reading *rd)
{
        size_t favoured_bytes, extra_bytes, i = 0;
        struct fetch_part *favoured = find_favoured(op, limit, &favoured_bytes);

        reserve_for_follower(op, lease, limit, &rd->r->records);
        extra_bytes = extra_for_distance(op, limit);
        if (favoured) {
                while (rd->n == 0 && op->parts[i] != favoured)
                        read_part(op, op->parts[i++], lease, limit, rd);
                read_turn(op, favoured, favoured_bytes, lease, limit, rd);
        }
        for (; i < op->n_parts; i++)
                if (op->parts[i] != favoured)
                        read_turn(op, op->parts[i], op->parts[i]->max_bytes + extra_bytes, lease, limit, rd);
}

/* The first ration goes to the partitions in the order of the request. The second begins at an arbitrary one
 * of the rest. Otherwise a client that keeps its order would never get those, although its own limit has room
 * for them. */
static void read_parts(struct fetch_op *op, bool lease, struct reading *rd)
{
        size_t limit = response_limit(op), served = 0, rest, start;

        if (op->replica_id >= 0) {
                read_for_follower(op, lease, limit, rd);
                return;
        }
        rd->copy_limit = MAX(COPY_RATION_BYTES, (size_t)MAX(op->min_bytes, 0));
        while (served < op->n_parts && !has_copied_enough(op, rd))
                read_part(op, op->parts[served++], lease, limit, rd);
        rest = op->n_parts - served;
        if (rest == 0)
                return;
        rd->copy_limit = rd->r->records.len + COPY_RATION_BYTES;
        start = (size_t)clock_mono_us() % rest;
        for (size_t i = 0; i < rest; i++)
                read_part(op, op->parts[served + (start + i) % rest], lease, limit, rd);
}

/* F2: asked before and after the reads. A consumer gets nothing that was read while its leader became fenced.
 */
static void read_all(struct fetch_op *op, struct reading *rd)
{
        bool stale = false;

        read_parts(op, fetch_lease_valid(op->m), rd);
        if (op->replica_id >= 0 || fetch_lease_valid(op->m))
                return;
        for (size_t i = 0; i < op->n_parts; i++) {
                struct fetch_part *part = op->parts[i];

                if (!part->p || partition_is_confirmed(part->p) || partition_is_replicating(part->p))
                        continue;
                part->state.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
                stale |= part->read_n > 0;
        }
        if (!stale)
                return;
        rd->r->records.len = 0;
        replica_response_return_loans(rd->r);
        for (size_t i = 0; i < op->n_parts; i++)
                op->parts[i]->read_n = op->parts[i]->loan = 0;
}

/* --- saying it --- */

static void name_leader(struct fetch_op *op, const struct fetch_part *part, struct replica_hints *hints,
                        struct fetch_response_partition *out)
{
        struct moved_partition moved = {
                .topic = part->topic->name,
                .reads_from_followers = op->has_rack && op->m->options.selects_replicas,
                .keeps_epoch = op->keeps_epoch && part->fetch.current_leader_epoch >= 0};

        replica_hint(op->m, moved.topic, part->index, part->p, part->state.error, hints, &moved.leader,
                     &moved.leader_epoch);
        if (moved.leader < 0)
                return;
        if (op->call.on_moved && op->replica_id == -1 && moved.leader != op->m->options.broker_id)
                op->call.on_moved(&moved, out, op->call.userdata);
        /* Older responses cannot carry the leader's address. kafka-python follows the hint anyway, and raises
         * an exception if it does not know that broker. Kafka starts at version 16 too. */
        if (out->error_code == KAFKA_NONE || op->call.version < FETCH_ENDPOINTS_VERSION)
                return;
        out->current_leader.leader_id = moved.leader;
        out->current_leader.leader_epoch = moved.leader_epoch;
}

static void fill_partition(struct fetch_op *op, const struct fetch_part *part, const struct buf *records,
                           struct replica_hints *hints, struct fetch_response_partition *out)
{
        static const uint8_t empty[1];
        const struct partition_fetch_state *s = &part->state;

        out->partition_index = part->index;
        out->error_code = replica_client_error(part->p, s->error, &fetch_response_wire, op->call.version);
        out->high_watermark = s->hw;
        out->last_stable_offset = s->stable_offset;
        out->log_start_offset = s->log_start_offset;
        out->diverging_epoch.epoch = s->diverging_epoch;
        out->diverging_epoch.end_offset = s->diverging_end_offset;
        out->source = s->source;
        out->has_unprotected = s->has_unprotected;
        out->aborted_transactions.n = -1;
        out->records = (struct wire_bytes){.data = part->read_n == 0 ? empty
                                                   : part->loan      ? NULL
                                                                     : records->data + part->read_at,
                                           .len = (int32_t)part->read_n};
        if (replica_error_has_hint(s->error))
                name_leader(op, part, hints, out);
        else if (s->redirects)
                out->preferred_read_replica = s->read_replica;
}

static int compare_first_offsets(const void *a, const void *b)
{
        const struct fetch_response_aborted_transaction *x = a, *y = b;

        return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

/* Sorted, because some clients rely on that. */
static int fill_aborted(const struct fetch_op *op, const struct fetch_part *part, struct arena *a,
                        struct fetch_response_partition *out)
{
        const struct aborted_txn *all = (const struct aborted_txn *)op->aborted.data;
        struct fetch_response_aborted_transaction *items;

        if (!op->read_committed || part->state.error != KAFKA_NONE)
                return 0;
        out->aborted_transactions.n = (int32_t)part->aborted_n;
        if (part->aborted_n == 0)
                return 0;
        items = arena_alloc(a, part->aborted_n, sizeof(*items));
        if (!items)
                return -ENOMEM;
        for (size_t i = 0; i < part->aborted_n; i++) {
                items[i].producer_id = all[part->aborted_at + i].producer_id;
                items[i].first_offset = all[part->aborted_at + i].first_offset;
        }
        qsort(items, part->aborted_n, sizeof(*items), compare_first_offsets);
        out->aborted_transactions.items = items;
        return 0;
}

static bool is_said(const struct fetch_op *op, const struct fetch_part *part)
{
        return !op->session || fetch_session_has_news(op, part);
}

/* Topics in the order in which they come up; each partition's place is behind those of its topic before it.
 */
static int lay_out(struct fetch_op *op, struct replica_response *r, struct fetch_response *body)
{
        struct fetch_topic **topics = arena_alloc(&r->arena, op->n_parts + 1, sizeof(*topics));
        size_t n_topics = 0, at = 0;
        int ret = 0;

        if (!topics)
                return -ENOMEM;
        for (size_t i = 0; i < op->n_parts; i++) {
                struct fetch_topic *t = op->parts[i]->topic;

                if (is_said(op, op->parts[i]) && t->n++ == 0)
                        topics[n_topics++] = t;
        }
        body->responses.items = WIRE_NEW(&r->arena, fetch_response_topic, n_topics);
        if (!body->responses.items)
                ret = -ENOMEM;
        for (size_t i = 0; i < n_topics; i++) {
                struct fetch_topic *t = topics[i];

                if (ret == 0)
                        ret = replica_copy_str(&r->arena, t->name, &body->responses.items[i].topic);
                if (ret == 0) {
                        body->responses.items[i].topic_id = t->id;
                        body->responses.items[i].partitions.n = (int32_t)t->n;
                }
                t->at = at;
                at += t->n;
                t->n = 0;
        }
        body->responses.n = (int32_t)n_topics;
        return ret;
}

/* They were taken as partitions were looked at; the answer has those by topic. */
static void sort_loans(struct reading *rd)
{
        struct segment_loan *loans = rd->r->loans;

        for (size_t i = 1; i < rd->r->n_loans; i++) {
                struct segment_loan loan = loans[i];
                size_t out = rd->out[i], at = i;

                for (; at > 0 && rd->out[at - 1] > out; at--) {
                        loans[at] = loans[at - 1];
                        rd->out[at] = rd->out[at - 1];
                }
                loans[at] = loan;
                rd->out[at] = out;
        }
}

static int fill_all(struct fetch_op *op, struct reading *rd, struct fetch_response *body,
                    struct fetch_response_partition *outs, struct replica_hints *hints)
{
        struct replica_response *r = rd->r;
        size_t at = 0;

        for (size_t i = 0; i < op->n_parts; i++) {
                const struct fetch_part *part = op->parts[i];

                if (!is_said(op, part))
                        continue;
                if (part->loan > 0)
                        rd->out[part->loan - 1] = part->topic->at;
                fill_partition(op, part, &r->records, hints, &outs[part->topic->at]);
                if (fill_aborted(op, part, &r->arena, &outs[part->topic->at++]) < 0)
                        return -ENOMEM;
                r->failed |= part->state.error != KAFKA_NONE;
        }
        for (int32_t i = 0; i < body->responses.n; i++) {
                body->responses.items[i].partitions.items = &outs[at];
                at += (size_t)body->responses.items[i].partitions.n;
        }
        return 0;
}

static int build(struct fetch_op *op, struct replica_response *r)
{
        struct fetch_response *body = arena_alloc(&r->arena, 1, sizeof(*body));
        struct replica_hints hints = {.leaders = true,
                                      .endpoints = op->call.version >= FETCH_ENDPOINTS_VERSION};
        struct fetch_response_partition *outs;
        struct reading rd = {.r = r, .allowance.op = op};
        int ret;

        if (!body)
                return -ENOMEM;
        wire_init(&fetch_response_wire, body);
        r->body = body;
        body->error_code = op->error;
        if (op->error != KAFKA_NONE)
                return 0;
        if (op->session)
                body->session_id = fetch_session_id(op->session);
        read_all(op, &rd);
        ret = lay_out(op, r, body);
        if (ret < 0)
                return ret;
        outs = WIRE_NEW(&r->arena, fetch_response_partition, op->n_parts);
        if (!outs)
                return -ENOMEM;
        if (fill_all(op, &rd, body, outs, &hints) < 0)
                return -ENOMEM;
        sort_loans(&rd);
        return replica_hints_put(&hints, &r->arena, &body->node_endpoints.items, &body->node_endpoints.n);
}

struct replica_response *fetch_answer(struct fetch_op *op)
{
        struct replica_response *r = replica_response_new(0);

        return r && build(op, r) < 0 ? replica_response_free(r) : r;
}
