#include "base/roster_core.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/compare.h"
#include "base/replication_core.h"

void roster_done(struct roster *r)
{
        for (int32_t i = 0; i < r->n; i++)
                free((char *)r->items[i].rack);
        free(r->items);
        *r = (struct roster){0};
}

static int compare_entries(const void *a, const void *b)
{
        return compare_int32(&((const struct roster_entry *)a)->broker,
                             &((const struct roster_entry *)b)->broker);
}

const struct roster_entry *roster_find(const struct roster *r, int32_t broker)
{
        const struct roster_entry key = {.broker = broker};

        return r->n > 0 ? bsearch(&key, r->items, (size_t)r->n, sizeof(key), compare_entries) : NULL;
}

static void drop(struct roster *r, int32_t broker)
{
        const struct roster_entry *e = roster_find(r, broker);
        ptrdiff_t at;

        if (!e)
                return;
        at = e - r->items;
        free((char *)e->rack);
        r->n--;
        memmove(r->items + at, e + 1, (size_t)(r->n - at) * sizeof(*e));
        r->has_changed = true;
}

int roster_put(struct roster *r, const struct roster_entry *e)
{
        cleanup_with(freep) char *rack = strdup(e->rack);
        struct roster_entry copy = *e;
        struct roster_entry *items = rack ? reallocarray(r->items, (size_t)r->n + 1, sizeof(copy)) : NULL;
        int32_t at;

        if (!items)
                return -ENOMEM;
        r->items = items;
        drop(r, copy.broker);
        for (at = r->n++; at > 0 && items[at - 1].broker > copy.broker; at--)
                items[at] = items[at - 1];
        copy.rack = TAKE_PTR(rack);
        items[at] = copy;
        r->has_changed = true;
        return 0;
}

/* --- who counts --- */

enum standing { COUNTED, SPARE, EXCLUDED };

/* @same: the broker's entry, unless its presence has just changed. */
static enum standing judge(const struct roster_entry *same, const struct roster_facts *f)
{
        const bool is_overdue = same && f->now_ms - same->since_ms >= f->max_absence_ms;
        const bool left_before_first_topic = same ? same->is_spare : !f->cluster_has_topics;

        if (f->presence == PRESENCE_SERVING)
                return COUNTED;
        /* A restart leaves the replicas assigned, and a decommission does not. */
        if (f->keeps_replicas && !is_overdue)
                return COUNTED;
        /* Kafka rejects no replication factor that the registered brokers can meet. */
        if (f->presence == PRESENCE_WITHDRAWN)
                return SPARE;
        /* It has given up no replicas, so their lack does not show a decommission. */
        return (left_before_first_topic || f->hosts_deleted_topic) && !is_overdue ? SPARE : EXCLUDED;
}

int roster_observe(struct roster *r, const struct roster_facts *f)
{
        const struct roster_entry *old = roster_find(r, f->broker);
        const struct roster_entry *same = old && old->presence == f->presence ? old : NULL;
        const enum standing standing = judge(same, f);
        struct roster_entry e = {.broker = f->broker,
                                 .rack = f->rack ?: "",
                                 .presence = f->presence,
                                 .since_ms = same ? same->since_ms : f->now_ms,
                                 .is_spare = standing == SPARE};

        if (f->presence == PRESENCE_OFFLINE) {
                /* Without an entry, both its rack and the length of its absence are unknown. */
                if (!old || standing == EXCLUDED) {
                        drop(r, f->broker);
                        return 0;
                }
                e.rack = old->rack;
        }
        return same && same->is_spare == e.is_spare && strcmp(same->rack, e.rack) == 0 ? 0
                                                                                       : roster_put(r, &e);
}

/* --- placement --- */

static int reject(enum assignment_fault fault, const char *why, char *error, enum assignment_fault *ret_fault)
{
        (void)snprintf(error, ASSIGNMENT_TEXT_SIZE, "%s", why);
        *ret_fault = fault;
        return -EINVAL;
}

static size_t rack_of(const void *roster, int32_t broker, const char **ret_name)
{
        const struct roster_entry *e = roster_find(roster, broker);

        *ret_name = e ? e->rack : "";
        return strlen(*ret_name);
}

/* Ascending, with spares only up to @wanted brokers, and the online ones first. NULL: no memory. */
static int32_t *list_brokers(const struct roster *r, int32_t wanted, int32_t *ret_n)
{
        int32_t *ids = calloc((size_t)r->n + 1, sizeof(*ids)), n = 0;

        if (!ids)
                return NULL;
        for (int32_t i = 0; i < r->n; i++)
                if (!r->items[i].is_spare)
                        ids[n++] = r->items[i].broker;
        for (enum presence p = 0; p < N_PRESENCES; p++)
                for (int32_t i = 0; i < r->n && n < wanted; i++)
                        if (r->items[i].is_spare && r->items[i].presence == p)
                                ids[n++] = r->items[i].broker;
        qsort(ids, (size_t)n, sizeof(*ids), compare_int32);
        *ret_n = n;
        return ids;
}

static int32_t count_present(const struct roster *r, const int32_t *ids, int32_t n, enum presence at_worst)
{
        int32_t count = 0;

        for (int32_t i = 0; i < n; i++) {
                const struct roster_entry *e = roster_find(r, ids[i]);

                count += e && e->presence <= at_worst;
        }
        return count;
}

struct substitution {
        const struct roster *roster;
        int32_t factor;
        int32_t next; /* the entry that wins a tie; it rotates, which spreads the substitutes */
};

/* How many replicas, other than the one at @skipped, are in the rack of @e. */
static int32_t count_in_rack(const struct substitution *s, const int32_t *replicas, int32_t skipped,
                             const struct roster_entry *e)
{
        int32_t count = 0;
        const char *rack;

        for (int32_t i = 0; i < s->factor; i++)
                count += i != skipped && rack_of(s->roster, replicas[i], &rack) > 0 &&
                         strcmp(rack, e->rack) == 0;
        return count;
}

/* Replaces one absent replica so that the fewest share a rack. False: there is no substitute. */
static bool substitute_one(struct substitution *s, int32_t *replicas, enum presence at_worst)
{
        const struct roster *r = s->roster;
        int32_t best = -1, best_at = 0, lowest = INT32_MAX;

        for (int32_t at = s->factor; at-- > 0;) {
                const struct roster_entry *old = roster_find(r, replicas[at]);

                for (int32_t k = 0; old && old->presence > at_worst && k < r->n; k++) {
                        const int32_t i = (s->next + k) % r->n;
                        int32_t cost;

                        if (r->items[i].presence > at_worst ||
                            ids_contain(replicas, s->factor, r->items[i].broker))
                                continue;
                        cost = count_in_rack(s, replicas, at, &r->items[i]) -
                               count_in_rack(s, replicas, at, old);
                        if (cost < lowest) {
                                lowest = cost;
                                best = i;
                                best_at = at;
                        }
                }
        }
        if (best < 0)
                return false;
        replicas[best_at] = r->items[best].broker;
        s->next = best + 1;
        return true;
}

static bool ensure_present(struct substitution *s, int32_t *replicas, int32_t wanted, enum presence at_worst)
{
        while (count_present(s->roster, replicas, s->factor, at_worst) < wanted)
                if (!substitute_one(s, replicas, at_worst))
                        return false;
        return true;
}

int roster_place(const struct roster *r, struct assignment_request request, int32_t min_isr, int32_t *ret,
                 char error[ASSIGNMENT_TEXT_SIZE], enum assignment_fault *ret_fault)
{
        cleanup_with(freep) int32_t *brokers =
                list_brokers(r, request.replication_factor, &request.n_brokers);
        struct substitution s = {r, request.replication_factor, (int32_t)(request.start_shift % INT16_MAX)};

        if (!brokers)
                return reject(ASSIGNMENT_NO_MEMORY, "out of memory", error, ret_fault);
        request.brokers = brokers;
        request.rack_of = rack_of;
        request.cluster = r;
        if (assignment_make(&request, ret, error, ret_fault) < 0)
                return -EINVAL;
        /* As in Kafka, a leader is enough if too few brokers serve. A withdrawn broker leads as a last
         * resort. */
        for (int32_t i = 0; i < request.n_partitions; i++, ret += s.factor)
                if (!ensure_present(&s, ret, MAX(replication_min_isr(min_isr, s.factor), 1),
                                    PRESENCE_SERVING) &&
                    !ensure_present(&s, ret, 1, PRESENCE_WITHDRAWN))
                        return reject(ASSIGNMENT_BAD_FACTOR, "all brokers are offline: start one", error,
                                      ret_fault);
        return 0;
}

void roster_extend(const struct roster *r, int32_t partition, int32_t *replicas, int32_t n, int32_t factor)
{
        struct substitution s = {.roster = r};
        int32_t preferred;

        assert(n > 0 && n < factor && factor <= r->n);
        /* The first round takes only unused racks. */
        for (int32_t i = 0; n < factor; i++) {
                const struct roster_entry *e = &r->items[(partition + i) % r->n];

                s.factor = n;
                if (!ids_contain(replicas, n, e->broker) &&
                    (i >= r->n || count_in_rack(&s, replicas, -1, e) == 0))
                        replicas[n++] = e->broker;
        }
        preferred = replicas[partition % factor];
        replicas[partition % factor] = replicas[0];
        replicas[0] = preferred;
}

int roster_check(const struct roster *r, int32_t partition, const int32_t *replicas, int32_t n,
                 int32_t first_factor, char error[ASSIGNMENT_TEXT_SIZE], enum assignment_fault *ret_fault)
{
        int32_t n_brokers = 0;
        cleanup_with(freep) int32_t *brokers = list_brokers(r, INT32_MAX, &n_brokers);

        if (!brokers)
                return reject(ASSIGNMENT_NO_MEMORY, "out of memory", error, ret_fault);
        if (assignment_check(partition, replicas, n, first_factor, brokers, n_brokers, error, ret_fault) < 0)
                return -EINVAL;
        if (count_present(r, replicas, n, PRESENCE_WITHDRAWN) > 0)
                return 0;
        (void)snprintf(error, ASSIGNMENT_TEXT_SIZE,
                       "partition %d would have no leader: assign it an online broker", (int)partition);
        *ret_fault = ASSIGNMENT_BAD_REPLICAS;
        return -EINVAL;
}
