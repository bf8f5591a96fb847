/* Works in rounds. Each scans the led partitions, and checks the transactions whose turn it is. A round
 * begins only when all requests of the previous one have ended. */
#include "txn/orphans.h"

#include <errno.h>
#include <stdio.h>

#include "base/metrics.h"
#include "base/slog.h"
#include "replica/replica_manager.h"
#include "txn/orphan_core.h"
#include "wire/error.h"
#include "wire/internal_topics.h"
#include "wire/list_transactions.h"

#define ROUND_MS      2000
#define IDLE_ROUND_MS 5000
#define MIN_AGE_MS    3000 /* most transactions end sooner, and cost no request */
#define ROUND_MAX     64

METRIC_COUNTER(aborted, "stepdown_transactions_orphaned_total",
               "Transactions that a partition's leader aborted because no coordinator knew them");

struct txn_place { /* a map key, so it has no padding */
        int64_t first_offset, producer_id;
        int32_t partition;
        char topic[TOPIC_NAME_SIZE + 2];
};

struct open_txn {
        struct txn_orphans *all;
        struct list node;
        struct txn_place place;
        struct marker_write abort_marker;
        int64_t first_seen_ms, seen_round;
        struct buf id;  /* the transactional ID; empty: not found yet */
        bool ambiguous; /* several IDs have its producer ID, so the wrong one could disown it */
        struct txn_partition partition;
        struct txn_verification verification;
        struct orphan_evidence evidence;
};

struct txn_orphans {
        struct txn_orphans_options o;
        struct txn_verifier verifier;
        struct loop_timer *timer;
        struct map *by_place;
        struct list queue; /* of struct open_txn, the least recently checked first */
        int64_t round;

        /* The round's ListTransactions. */
        struct open_txn *unnamed[ROUND_MAX];
        int32_t n_unnamed, n_listing;
        bool listing_failed;
        struct map *covered; /* the partitions of __transaction_state that were listed completely */
};

struct orphan_abort { /* may outlive everything else here */
        struct marker_write write;
        struct txn_place place;
};

static void on_aborted(struct marker_write *w, int16_t error)
{
        cleanup_with(freep) struct orphan_abort *a = container_of(w, struct orphan_abort, write);

        if (error != KAFKA_NONE)
                return; /* a later round retries if it is still open */
        metric_add(&aborted, 1);
        slog_warning("txn-orphan-aborted", "aborted an open transaction that no coordinator knows",
                     SL_STR("topic", a->place.topic), SL_INT("partition", a->place.partition),
                     SL_INT("producer_id", a->place.producer_id),
                     SL_INT("first_offset", a->place.first_offset));
}

static void judge(struct open_txn *t, enum orphan_finding finding)
{
        const struct txn_orphans *x = t->all;
        struct orphan_abort *a;

        if (!orphan_on_finding(&t->evidence, finding, x->o.max_timeout_ms,
                               loop_now_ms(x->verifier.links.loop)))
                return;
        a = malloc(sizeof(*a));
        if (!a)
                return;
        *a = (struct orphan_abort){t->abort_marker, t->place};
        a->write.topic = wire_str(a->place.topic);
        a->write.done = on_aborted;
        x->o.write_marker(&a->write, x->o.userdata);
}

/* --- querying the coordinators --- */

static struct wire_str id_of(const struct open_txn *t)
{
        return (struct wire_str){(const char *)t->id.data, (int32_t)t->id.len};
}

static void on_verified(struct txn_verification *v)
{
        struct open_txn *t = container_of(v, struct open_txn, verification);

        judge(t, orphan_finding_of(t->partition.error));
}

static void verify(struct open_txn *t)
{
        t->partition = (struct txn_partition){.topic = wire_str(t->place.topic), .index = t->place.partition};
        t->verification = (struct txn_verification){
                .transactional_id = id_of(t),
                .producer = {t->place.producer_id, t->abort_marker.marker.producer_epoch},
                .partitions = {&t->partition, 1},
                .observes = true,
                .done = on_verified,
        };
        txn_verify_now(&t->all->verifier, &t->verification);
}

static void take_name(struct txn_orphans *x, const struct listed_txn *listed)
{
        const struct wire_str id = listed->transactional_id;

        for (int32_t i = 0; i < x->n_unnamed; i++) {
                struct open_txn *t = x->unnamed[i];

                if (t->place.producer_id != listed->producer_id)
                        continue;
                if (t->id.len > 0)
                        t->ambiguous |= wire_str_compare(id, id_of(t)) != 0;
                else
                        x->listing_failed |= id.len <= 0 || buf_append(&t->id, id.data, (size_t)id.len) < 0;
        }
}

static void release_listing(struct txn_orphans *x)
{
        bool is_complete = (int64_t)map_count(x->covered) == atomic_load(x->verifier.n_partitions);
        enum orphan_finding if_unlisted = is_complete ? ORPHAN_DISOWNED : ORPHAN_UNLISTED;

        if (--x->n_listing > 0)
                return;
        for (int32_t i = 0; i < x->n_unnamed; i++) {
                bool unlisted = !x->listing_failed && x->unnamed[i]->id.len == 0;

                judge(x->unnamed[i], unlisted ? if_unlisted : ORPHAN_NO_EVIDENCE);
        }
}

static void on_listed(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct list_transactions_response *res = response;
        struct txn_orphans *x = userdata;

        (void)arena;
        x->listing_failed |= r != 0 || res->error_code != KAFKA_NONE;
        for (int32_t i = 0; r == 0 && i < res->transactions.n; i++)
                take_name(x, &res->transactions.items[i]);
        /* If two brokers claim a partition, one of them has been replaced. */
        for (int32_t i = 0; r == 0 && i < res->covered.n; i++)
                x->listing_failed |= map_put_int(x->covered, res->covered.items[i], x) < 0;
        release_listing(x);
}

/* Sends @req to the leader of a partition of __transaction_state, unless that broker is in @queried. */
static int list_at(struct txn_orphans *x, int32_t partition, const struct list_transactions_request *req,
                   struct map *queried)
{
        struct txn_links *links = &x->verifier.links;
        struct metadata_leader leader;
        int r;

        if (!metadata_cache_leader(links->metadata, wire_str(TRANSACTIONS_TOPIC), partition, &leader))
                return -ENOENT;
        r = map_put_int(queried, leader.leader_id, x);
        if (r < 0)
                return r == -EEXIST ? 0 : r;
        r = txn_links_request(links, leader.leader_id, KEY_LIST_TRANSACTIONS, 0, req, on_listed, x);
        x->n_listing += r == 0;
        return r;
}

static void list_unnamed(struct txn_orphans *x)
{
        cleanup_with(map_freep) struct map *queried = map_new();
        int32_t n_partitions = atomic_load(x->verifier.n_partitions);
        int64_t ids[ROUND_MAX];
        const struct list_transactions_request req = {.producer_id_filters = {ids, x->n_unnamed},
                                                      .duration_filter = -1,
                                                      .transactional_id_pattern = WIRE_NULL_STR};

        for (int32_t i = 0; i < x->n_unnamed; i++)
                ids[i] = x->unnamed[i]->place.producer_id;
        x->listing_failed = !queried || n_partitions <= 0;
        x->n_listing = 1;
        map_clear(x->covered);
        for (int32_t i = 0; queried && i < n_partitions; i++)
                if (list_at(x, i, &req, queried) < 0)
                        x->listing_failed = true;
        release_listing(x);
}

/* --- rounds --- */

static void forget(struct open_txn *t)
{
        (void)map_remove(t->all->by_place, &t->place, sizeof(t->place));
        list_remove(&t->node);
        buf_done(&t->id);
        free(t);
}

static void on_open(const struct marker_write *w, void *userdata)
{
        struct txn_orphans *x = userdata;
        struct txn_place place = {w->txn_first_offset, w->marker.producer_id, w->partition, ""};
        struct open_txn *t;

        (void)snprintf(place.topic, sizeof(place.topic), "%.*s", (int)w->topic.len, w->topic.data);
        t = map_get(x->by_place, &place, sizeof(place));
        if (!t) {
                t = calloc(1, sizeof(*t));
                if (!t || map_put(x->by_place, &place, sizeof(place), t) < 0) {
                        free(t);
                        return; /* the next round finds it again */
                }
                *t = (struct open_txn){
                        .all = x, .place = place, .first_seen_ms = loop_now_ms(x->verifier.links.loop)};
                list_push_back(&x->queue, &t->node);
        }
        t->abort_marker = *w;
        t->abort_marker.topic = wire_str(t->place.topic);
        t->seen_round = x->round;
}

static void start_round(struct txn_orphans *x, int64_t now_ms)
{
        struct list checked = LIST_INIT(checked);
        int32_t n_checked = 0;

        x->round++;
        x->n_unnamed = 0;
        replica_manager_each_open_txn(x->o.replicas, on_open, x);
        list_for_each_safe (node, next, &x->queue) {
                struct open_txn *t = list_entry(node, struct open_txn, node);

                if (t->seen_round != x->round) {
                        forget(t);
                        continue;
                }
                if (t->ambiguous || n_checked == ROUND_MAX || now_ms - t->first_seen_ms < MIN_AGE_MS)
                        continue;
                n_checked++;
                list_remove(node);
                list_push_back(&checked, node);
                if (t->id.len > 0)
                        verify(t);
                else
                        x->unnamed[x->n_unnamed++] = t;
        }
        list_splice_back(&x->queue, &checked);
        if (x->n_unnamed > 0)
                list_unnamed(x);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct txn_orphans *x = userdata;

        if (x->n_listing == 0 && list_empty(&x->verifier.running))
                start_round(x, loop_now_ms(l));
        loop_timer_arm(x->timer, list_empty(&x->queue) ? IDLE_ROUND_MS : ROUND_MS, 0);
        return 0;
}

int txn_orphans_new(const struct txn_orphans_options *o, struct txn_orphans **ret)
{
        struct txn_orphans *x = calloc(1, sizeof(*x));
        int r;

        if (!x)
                return -ENOMEM;
        *x = (struct txn_orphans){
                .o = *o, .verifier = *o->verifier, .by_place = map_new(), .covered = map_new()};
        x->verifier.links.by_id = NULL; /* producers' verifications must not queue behind these */
        list_init(&x->verifier.running);
        list_init(&x->queue);
        r = x->by_place && x->covered ? loop_add_timer(x->verifier.links.loop, on_timer, x, &x->timer)
                                      : -ENOMEM;
        if (r < 0) {
                txn_orphans_free(x);
                return r;
        }
        loop_timer_arm(x->timer, IDLE_ROUND_MS, 0);
        metrics_register(&aborted);
        *ret = x;
        return 0;
}

struct txn_orphans *txn_orphans_free(struct txn_orphans *x)
{
        if (!x)
                return NULL;
        txn_verifier_done(&x->verifier);
        map_for_each (struct open_txn, t, x->by_place)
                forget(t);
        map_free(x->by_place);
        map_free(x->covered);
        loop_timer_remove(x->timer);
        free(x);
        return NULL;
}
