/* Kafka's client quotas: which one applies to a client, and how long a client that exceeds it must pause.
 * Pure; one thread at a time.
 *
 * Clients that share a quota share a bucket. Their bytes fill it, and it drains at the quota's rate. They are
 * throttled while it holds more than QUOTA_BURST_MS of that rate. */
#pragma once

#include "base/map.h"
#include "wire/describe_client_quotas.h"

#define QUOTA_BURST_MS       1000
#define QUOTA_NAME_MAX_BYTES 512 /* longer names are compared up to here */
#define QUOTA_BUCKETS_MAX    16384

/* Only the byte rates are enforced. */
enum quota_kind {
        QUOTA_PRODUCE,
        QUOTA_FETCH,
        QUOTA_REQUESTS,
        QUOTA_MUTATIONS,
        QUOTA_CONNECTIONS,
        N_QUOTA_KINDS
};
extern const char *const quota_keys[N_QUOTA_KINDS];

struct quota_entity { /* an empty name is absent, and a null name is the default */
        struct wire_str names[N_QUOTA_TYPES];
};

struct quota {
        struct quota_entity entity;
        double values[N_QUOTA_KINDS]; /* negative: not set */
        struct quota *next;
};

struct quota_set { /* all zero: empty */
        struct arena arena;
        struct quota *first;
        size_t count;
        struct map *by_entity;
        struct map *enforced; /* by kind and entity */
};

/* Copies @q, in place of the entity's earlier values. The entity stays listed if none is set. After -ENOMEM,
 * repeat the call. */
int quota_set_put(struct quota_set *s, const struct quota *q) must_check;
bool quota_set_enforces_any(const struct quota_set *s);
bool quota_is_empty(const struct quota *q);
void quota_set_done(struct quota_set *s);

struct quota_bucket {
        double bytes, rate;
        int64_t at_ms;
};

struct quota_usage { /* all zero: empty. It outlasts changes of the set. */
        struct map *buckets;
        struct quota_bucket overflow[QUOTA_FETCH + 1]; /* shared by the clients that get no bucket */
        int64_t swept_ms;
};

struct quota_client {
        enum quota_kind kind; /* QUOTA_PRODUCE or QUOTA_FETCH */
        struct wire_str user, id;
};

struct quota_verdict {
        int32_t throttle_ms;
        int32_t burst_bytes; /* 0: the client has no quota */
};

/* Counts @bytes, which may be 0. @now_ms never decreases. */
struct quota_verdict quota_charge(const struct quota_set *s, struct quota_usage *u,
                                  const struct quota_client *c, size_t bytes, int64_t now_ms);
void quota_usage_done(struct quota_usage *u);
