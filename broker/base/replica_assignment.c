/* Replica placement; see the header. Pure. */
#include "base/replica_assignment.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define fail(error, ret_fault, fault, ...)                                                                   \
        ({                                                                                                   \
                (void)snprintf(error, ASSIGNMENT_TEXT_SIZE, __VA_ARGS__); /* a cut sentence is still one */  \
                *(ret_fault) = (fault);                                                                      \
                -EINVAL;                                                                                     \
        })

static int32_t replica_index(uint32_t first, uint32_t shift, uint32_t j, uint32_t n)
{
        return (int32_t)((first + 1 + (shift + j) % (n - 1)) % n);
}

struct seat {
        int32_t broker;
        uint32_t rack, rank; /* rank: how many brokers of its rack have a lower ID */
        bool taken;          /* by the current partition */
};

struct seating {
        struct seat *seats;
        uint32_t *replicas; /* of the current partition, by rack */
        uint32_t n, n_racks;
};

static void seating_done(struct seating *s)
{
        free(s->seats);
        free(s->replicas);
}

static bool all_have_racks(const struct assignment_request *r)
{
        const char *name;

        for (int32_t i = 0; r->rack_of && i < r->n_brokers; i++)
                if (r->rack_of(r->cluster, r->brokers[i], &name) == 0)
                        return false;
        return r->rack_of;
}

static bool same_rack(const struct assignment_request *r, int32_t a, int32_t b)
{
        const char *x, *y;
        size_t n = r->rack_of(r->cluster, a, &x);

        return n == r->rack_of(r->cluster, b, &y) && memcmp(x, y, n) == 0;
}

static int compare_seats(const void *a, const void *b)
{
        const struct seat *x = a, *y = b;

        return x->rank != y->rank ? (int)x->rank - (int)y->rank : (int)x->rack - (int)y->rack;
}

/* Neighbouring seats are in different racks, so consecutive partitions have their leaders there too. */
static int seat_brokers(const struct assignment_request *r, struct seating *s)
{
        s->n = (uint32_t)r->n_brokers;
        s->seats = calloc(s->n, sizeof(*s->seats));
        s->replicas = calloc(s->n, sizeof(*s->replicas));
        if (!s->seats || !s->replicas)
                return -ENOMEM;
        for (uint32_t i = 0; i < s->n; i++) {
                uint32_t k = i;

                while (k > 0 && !same_rack(r, r->brokers[k - 1], r->brokers[i]))
                        k--;
                s->seats[i] = (struct seat){.broker = r->brokers[i],
                                            .rack = k > 0 ? s->seats[k - 1].rack : s->n_racks++,
                                            .rank = k > 0 ? s->seats[k - 1].rank + 1 : 0};
        }
        qsort(s->seats, s->n, sizeof(*s->seats), compare_seats);
        return 0;
}

/* The first free seat from @from on, among the racks with the fewest replicas. */
static uint32_t take_seat(struct seating *s, uint32_t from)
{
        uint32_t best = s->n;

        for (uint32_t k = 0; k < s->n; k++) {
                uint32_t i = (from + k) % s->n;

                if (!s->seats[i].taken &&
                    (best == s->n || s->replicas[s->seats[i].rack] < s->replicas[s->seats[best].rack]))
                        best = i;
        }
        s->seats[best].taken = true;
        s->replicas[s->seats[best].rack]++;
        return best;
}

static int place_by_rack(const struct assignment_request *r, int32_t *ret)
{
        cleanup_with(seating_done) struct seating s = {0};

        if (seat_brokers(r, &s) < 0)
                return -ENOMEM;
        for (int32_t i = 0; i < r->n_partitions; i++) {
                uint32_t partition = (uint32_t)r->start_partition + (uint32_t)i;
                /* Each round of leaders gets other followers, so a failed broker's load spreads out. */
                uint32_t shift = (r->start_shift % s.n + partition / s.n) % s.n * s.n_racks;
                uint32_t from = (partition + r->start_index % s.n) % s.n;

                for (uint32_t k = 0; k < s.n; k++) {
                        s.seats[k].taken = false;
                        s.replicas[k] = 0;
                }
                for (int32_t j = 0; j < r->replication_factor; j++) {
                        uint32_t seat = take_seat(&s, from);

                        *ret++ = s.seats[seat].broker;
                        from = seat + 1 + (j == 0 ? shift : 0);
                }
        }
        return 0;
}

int assignment_make(const struct assignment_request *r, int32_t *ret, char error[ASSIGNMENT_TEXT_SIZE],
                    enum assignment_fault *ret_fault)
{
        uint32_t n = (uint32_t)r->n_brokers, start, shift;

        if (r->n_partitions <= 0)
                return fail(error, ret_fault, ASSIGNMENT_BAD_PARTITIONS,
                            "number of partitions must be larger than 0");
        if (r->replication_factor <= 0)
                return fail(error, ret_fault, ASSIGNMENT_BAD_FACTOR,
                            "replication factor must be larger than 0");
        if (r->replication_factor > r->n_brokers)
                return fail(error, ret_fault, ASSIGNMENT_BAD_FACTOR,
                            "replication factor: %d larger than available brokers: %d",
                            (int)r->replication_factor, (int)r->n_brokers);

        if (all_have_racks(r))
                return place_by_rack(r, ret) == 0
                               ? 0
                               : fail(error, ret_fault, ASSIGNMENT_NO_MEMORY, "out of memory");
        start = r->start_index % n;
        shift = n > 1 ? r->start_shift % (n - 1) : 0;
        for (int32_t i = 0; i < r->n_partitions; i++) {
                uint32_t partition = (uint32_t)r->start_partition + (uint32_t)i;
                uint32_t first = (partition + start) % n;
                int32_t *out = ret + (size_t)i * (size_t)r->replication_factor;

                if (partition > 0 && partition % n == 0)
                        shift++;
                out[0] = r->brokers[first];
                for (int32_t j = 0; j < r->replication_factor - 1; j++)
                        out[j + 1] = r->brokers[replica_index(first, shift, (uint32_t)j, n)];
        }
        return 0;
}

static void list_ids(const int32_t *ids, int32_t n, char *out, size_t size)
{
        size_t used = 0;

        out[0] = '\0';
        for (int32_t i = 0; i < n && used + 16 < size; i++)
                used += (size_t)snprintf(out + used, size - used, "%s%d", i ? "," : "", (int)ids[i]);
}

int assignment_check(int32_t partition, const int32_t *replicas, int32_t n, int32_t first_factor,
                     const int32_t *brokers, int32_t n_brokers, char error[ASSIGNMENT_TEXT_SIZE],
                     enum assignment_fault *ret_fault)
{
        char given[128], available[128];
        /* Of one more than there are brokers one is wrong: a list of millions need not be compared with
         * itself. */
        int32_t looked_at = MIN(n, n_brokers + 1);

        list_ids(replicas, n, given, sizeof(given));
        if (n <= 0)
                return fail(error, ret_fault, ASSIGNMENT_BAD_REPLICAS,
                            "replication factor must be larger than 0");
        for (int32_t i = 1; i < looked_at; i++)
                if (ids_contain(replicas, i, replicas[i]))
                        return fail(error, ret_fault, ASSIGNMENT_BAD_REPLICAS,
                                    "duplicate brokers in replica assignment: %s", given);
        for (int32_t i = 0; i < looked_at; i++)
                if (!ids_contain(brokers, n_brokers, replicas[i])) {
                        list_ids(brokers, n_brokers, available, sizeof(available));
                        return fail(error, ret_fault, ASSIGNMENT_BAD_REPLICAS,
                                    "some specified brokers not available. specified brokers: %s"
                                    " available broker: %s",
                                    given, available);
                }
        if (n != first_factor)
                return fail(error, ret_fault, ASSIGNMENT_BAD_REPLICAS,
                            "partition %d has different replication factor: %s", (int)partition, given);
        return 0;
}

static bool legal(char ch)
{
        return (ch >= 'a' && ch <= 'z') || (ch >= 'A' && ch <= 'Z') || (ch >= '0' && ch <= '9') ||
               ch == '.' || ch == '_' || ch == '-';
}

int topic_name_check(const char *name, size_t len, char error[ASSIGNMENT_TEXT_SIZE])
{
        enum assignment_fault fault;

        if (len == 0)
                return fail(error, &fault, ASSIGNMENT_BAD_NAME, "topic name is illegal, can't be empty");
        if ((len == 1 && name[0] == '.') || (len == 2 && name[0] == '.' && name[1] == '.'))
                return fail(error, &fault, ASSIGNMENT_BAD_NAME, "topic name cannot be \".\" or \"..\"");
        if (len > 249)
                return fail(error, &fault, ASSIGNMENT_BAD_NAME,
                            "topic name is illegal, can't be longer than 249 characters");
        for (size_t i = 0; i < len; i++)
                if (!legal(name[i]))
                        return fail(error, &fault, ASSIGNMENT_BAD_NAME,
                                    "topic name %.*s is illegal, contains a character other than ASCII"
                                    " alphanumerics, '.', '_' and '-'",
                                    (int)len, name);
        return 0;
}

bool topic_names_collide(const char *a, const char *b)
{
        for (; *a && *b; a++, b++)
                if ((*a == '.' ? '_' : *a) != (*b == '.' ? '_' : *b))
                        return false;
        return *a == *b;
}

void topic_name_fold(const char *name, char ret[TOPIC_NAME_FOLDED_SIZE])
{
        size_t n = 0;

        for (; name[n] && n < TOPIC_NAME_FOLDED_SIZE - 1; n++)
                ret[n] = (char)(name[n] == '.' ? '_' : name[n]);
        ret[n] = '\0';
}
