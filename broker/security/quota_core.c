#include "security/quota.h"

#include <assert.h>
#include <errno.h>

#define SWEEP_INTERVAL_MS 1000

const char *const quota_keys[N_QUOTA_KINDS] = {"producer_byte_rate", "consumer_byte_rate",
                                               "request_percentage", "controller_mutation_rate",
                                               "connection_creation_rate"};

/* In the order of precedence. The user decides first, and then the client ID. */
enum level { NAMED, DEFAULT, ABSENT, N_LEVELS };

struct key {
        size_t len;
        char data[1 + 2 * (sizeof(int32_t) + QUOTA_NAME_MAX_BYTES)];
};

static void make_key(enum quota_kind kind, struct wire_str user, struct wire_str client, struct key *ret)
{
        const struct wire_str names[] = {user, client};
        char *at = ret->data;

        *at++ = (char)kind;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                int32_t len = MIN(names[i].len, QUOTA_NAME_MAX_BYTES);

                at = mempcpy(at, &len, sizeof(len));
                if (len > 0)
                        at = mempcpy(at, names[i].data, (size_t)len);
        }
        ret->len = (size_t)(at - ret->data);
}

bool quota_is_empty(const struct quota *q)
{
        for (int kind = 0; kind < N_QUOTA_KINDS; kind++)
                if (q->values[kind] >= 0)
                        return false;
        return true;
}

static struct quota *add_entity(struct quota_set *s, const struct quota *from, const struct key *key)
{
        struct quota *q = arena_alloc(&s->arena, 1, sizeof(*q));

        if (!q)
                return NULL;
        *q = *from;
        for (struct wire_str *name = q->entity.names; name < q->entity.names + N_QUOTA_TYPES; name++)
                if (name->len > 0 && !(name->data = arena_strndup(&s->arena, name->data, (size_t)name->len)))
                        return NULL;
        if (map_put(s->by_entity, key->data, key->len, q) < 0)
                return NULL;
        q->next = s->first;
        s->first = q;
        s->count++;
        return q;
}

int quota_set_put(struct quota_set *s, const struct quota *q)
{
        const struct wire_str *names = q->entity.names;
        const bool is_ip = names[QUOTA_IP].len != 0;
        struct quota *kept;
        struct key key;

        s->by_entity = s->by_entity ?: map_new();
        s->enforced = s->enforced ?: map_new();
        if (!s->by_entity || !s->enforced)
                return -ENOMEM;
        make_key(is_ip ? QUOTA_CONNECTIONS : QUOTA_PRODUCE, names[is_ip ? QUOTA_IP : QUOTA_USER],
                 names[QUOTA_CLIENT_ID], &key);
        kept = map_get(s->by_entity, key.data, key.len);
        if (!kept && quota_is_empty(q))
                return 0;
        kept = kept ?: add_entity(s, q, &key);
        if (!kept)
                return -ENOMEM;
        memcpy(kept->values, q->values, sizeof(q->values));
        for (enum quota_kind kind = QUOTA_PRODUCE; !is_ip && kind <= QUOTA_FETCH; kind++) {
                make_key(kind, names[QUOTA_USER], names[QUOTA_CLIENT_ID], &key);
                if (q->values[kind] < 0)
                        (void)map_remove(s->enforced, key.data, key.len);
                else if (map_set(s->enforced, key.data, key.len, kept, NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

bool quota_set_enforces_any(const struct quota_set *s)
{
        return s->enforced && map_count(s->enforced) > 0;
}

void quota_set_done(struct quota_set *s)
{
        map_free(s->by_entity);
        map_free(s->enforced);
        arena_done(&s->arena);
        *s = (struct quota_set){0};
}

static const struct quota *find_quota(const struct quota_set *s, const struct quota_client *c)
{
        const struct wire_str users[N_LEVELS] = {c->user, WIRE_NULL_STR},
                              ids[N_LEVELS] = {c->id, WIRE_NULL_STR};
        const struct quota *q = NULL;
        struct key key;

        /* No quota can name an empty user or ID, but the defaults cover them. */
        for (enum level user = c->user.len > 0 ? NAMED : DEFAULT; !q && user < N_LEVELS; user++)
                for (enum level id = c->id.len > 0 ? NAMED : DEFAULT; !q && id < N_LEVELS; id++) {
                        make_key(c->kind, users[user], ids[id], &key);
                        q = map_get(s->enforced, key.data, key.len);
                }
        return q;
}

static void drain(struct quota_bucket *b, int64_t now_ms)
{
        assert(now_ms >= b->at_ms);
        b->bytes = MAX(b->bytes - b->rate * (double)(now_ms - b->at_ms) / 1000, 0.0);
        b->at_ms = now_ms;
}

/* An empty bucket is the same as none. */
static void sweep(struct quota_usage *u, int64_t now_ms)
{
        struct quota_bucket *b;
        const void *key;

        u->swept_ms = now_ms;
        for (size_t cursor = 0, len; map_next(u->buckets, &cursor, &key, &len, (void **)&b);) {
                drain(b, now_ms);
                if (b->bytes <= 0)
                        free(map_remove(u->buckets, key, len));
        }
}

static struct quota_bucket *find_bucket(struct quota_usage *u, const struct key *key, int64_t now_ms)
{
        cleanup_with(freep) struct quota_bucket *b = NULL;

        if (!u->buckets)
                u->buckets = map_new();
        b = u->buckets ? map_get(u->buckets, key->data, key->len) : NULL;
        if (b || !u->buckets)
                return TAKE_PTR(b);
        if (now_ms - u->swept_ms >= SWEEP_INTERVAL_MS)
                sweep(u, now_ms);
        /* Clients choose their IDs, so they must not be able to fill the memory with them. */
        if (map_count(u->buckets) < QUOTA_BUCKETS_MAX)
                b = calloc(1, sizeof(*b));
        return b && map_put(u->buckets, key->data, key->len, b) == 0 ? TAKE_PTR(b) : NULL;
}

/* A default gives each user or ID its own bucket. What the quota does not mention is shared. */
static struct wire_str bucket_name(struct wire_str configured, struct wire_str actual)
{
        return configured.len != 0 && actual.len > 0 ? actual : configured;
}

struct quota_verdict quota_charge(const struct quota_set *s, struct quota_usage *u,
                                  const struct quota_client *c, size_t bytes, int64_t now_ms)
{
        const struct quota *q = s->enforced ? find_quota(s, c) : NULL;
        struct quota_bucket *b;
        double rate, excess_ms;
        struct key key;

        assert(c->kind <= QUOTA_FETCH);
        if (!q)
                return (struct quota_verdict){0};
        make_key(c->kind, bucket_name(q->entity.names[QUOTA_USER], c->user),
                 bucket_name(q->entity.names[QUOTA_CLIENT_ID], c->id), &key);
        b = find_bucket(u, &key, now_ms) ?: &u->overflow[c->kind];
        drain(b, now_ms);
        rate = MAX(q->values[c->kind], 1.0); /* Kafka's znodes can hold 0 */
        /* What a high quota allowed must not take hours to drain under a lower one. */
        if (rate < b->rate)
                b->bytes *= rate / b->rate;
        b->rate = rate;
        b->bytes += (double)bytes;
        excess_ms = MAX(1000 * b->bytes / b->rate - QUOTA_BURST_MS, 0.0);
        return (struct quota_verdict){(int32_t)MIN(excess_ms, (double)INT32_MAX),
                                      (int32_t)MIN(b->rate * QUOTA_BURST_MS / 1000, (double)INT32_MAX)};
}

void quota_usage_done(struct quota_usage *u)
{
        map_for_each (struct quota_bucket, b, u->buckets)
                free(b);
        u->buckets = map_free(u->buckets);
}
