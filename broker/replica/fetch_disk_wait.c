/* A fetch whose only records are still on the disk waits for them, even beyond its max_wait_ms. Kafka returns
 * records that exist however long the read takes, and a client may take an empty response for the log's end.
 * The wait ends as soon as any partition has something to return, unless that would starve the cold ones. */
#include "base/clock.h"
#include "replica/fetch_op.h"

#define CONSUMER_WAIT_MS 10000 /* below the clients' request timeouts */
#define FOLLOWER_WAIT_MS 50    /* its responses also carry high watermarks, and it always asks again */

struct disk_wait {
        struct delayed_op base;
        struct fetch_op *op; /* a reference */
        size_t n_loads;      /* it ends when fewer are under way */
        bool gives_way;
};

/* A consumer that is slower than the page cache would never get its cold records, if cached ones ended each
 * fetch before the load. Followers come back at once. */
static bool awaits_all_loads(const struct fetch_op *op)
{
        return op->replica_id < 0 && op->reloads && !op->sends_loaded;
}

static bool ends_wait(const struct fetch_op *op, const struct fetch_part *part)
{
        bool has_records = part->state.bytes > 0 && !part->state.cold;

        return fetch_part_needs_reaction(part) || (has_records && !awaits_all_loads(op));
}

/* The loads that are under way, or 0 if the fetch is to respond. */
static size_t count_awaited_loads(const struct fetch_op *op)
{
        size_t n = 0;

        for (size_t i = 0; i < op->n_parts; i++) {
                if (ends_wait(op, op->parts[i]))
                        return 0;
                n += op->parts[i]->state.load == LOAD_UNDER_WAY;
        }
        return n;
}

static bool is_satisfied(struct delayed_op *base, const struct purgatory_key *hint)
{
        struct disk_wait *w = container_of(base, struct disk_wait, base);
        struct fetch_op *op = w->op;
        bool lease = fetch_lease_valid(op->m);

        (void)hint;
        w->gives_way = fetch_op_gives_way(op);
        for (size_t i = 0; i < op->n_parts; i++)
                if (op->parts[i]->p)
                        fetch_part_refresh(op->parts[i], lease);
        return w->gives_way || count_awaited_loads(op) < w->n_loads;
}

/* A read can miss again: first for the index, and then for the records. */
static void complete(struct delayed_op *base, bool expired)
{
        const struct disk_wait *w = container_of(base, struct disk_wait, base);

        fetch_op_finish(w->op, !expired && !w->gives_way);
}

static bool is_abandoned(struct delayed_op *base)
{
        return fetch_op_is_abandoned(&container_of(base, struct disk_wait, base)->op->base);
}

static void wait_free(struct delayed_op *base)
{
        struct disk_wait *w = container_of(base, struct disk_wait, base);

        delayed_op_unref(&w->op->base);
        free(w);
}

static const struct delayed_op_ops wait_ops = {
        .is_satisfied = is_satisfied, .complete = complete, .free = wait_free, .is_abandoned = is_abandoned};

bool fetch_await_disk(struct fetch_op *op)
{
        cleanup_with(freep) struct disk_wait *w = NULL;
        size_t n_loads = op->error == KAFKA_NONE ? count_awaited_loads(op) : 0;
        int64_t now_ms;

        if (n_loads == 0)
                return false;
        now_ms = clock_mono_ms();
        if (op->disk_deadline_ms == 0)
                op->disk_deadline_ms = now_ms + (op->replica_id >= 0 ? FOLLOWER_WAIT_MS : CONSUMER_WAIT_MS);
        if (now_ms >= op->disk_deadline_ms)
                return false;
        w = calloc(1, sizeof(*w));
        if (!w || (!op->waits && fetch_op_list_keys(op) < 0) || delayed_op_init(&w->base, &wait_ops) < 0)
                return false;
        delayed_op_ref(&op->base);
        w->op = op;
        w->n_loads = awaits_all_loads(op) ? 1 : n_loads;
        purgatory_wait(op->m->fetch, &TAKE_PTR(w)->base, op->waits, op->n_waits,
                       op->disk_deadline_ms - now_ms);
        return true;
}
