/* The KIP-848 group protocol, in which the coordinator computes the assignment.
 *
 * A change of members, subscriptions or topics raises the group epoch, and the next heartbeat computes a
 * target assignment. Each member then converges on its own:
 *
 *            must give up partitions              has revoked them
 *   STABLE -------------------------> UNREVOKED ------------------> UNRELEASED or STABLE
 *     |  ^
 *     v  |  new partitions still belong to others / they were released
 *   UNRELEASED
 *
 * Invariant: a partition is assigned to, or being revoked from, at most one member. Apart from deadlines and
 * views the state changes only by applying records, so a new coordinator rebuilds exactly the same group. */
#pragma once

#include "group/partition_set.h"

#define EPOCH_JOIN         0
#define EPOCH_LEAVE        (-1)
#define EPOCH_LEAVE_STATIC (-2) /* the instance will return and keeps its partitions */

enum member_state { MEMBER_STABLE, MEMBER_UNREVOKED, MEMBER_UNRELEASED }; /* Kafka's stored numbers */

struct member_progress {
        int32_t epoch, previous_epoch;
        enum member_state state;
        struct partition_set assigned, revoking;
};

struct consumer_member {
        struct wire_str id;
        struct arena arena; /* holds the metadata */
        struct member_metadata_value metadata;
        struct regex_view *view; /* NULL without a pattern, and until its first heartbeat here */
        bool awaits_view;        /* it has had no heartbeat since its view was first complete */
        bool targeted_here;      /* this coordinator computed its target, from the view that it had then */
        struct partition_set target;
        struct member_progress progress;
        struct member_session session;
        int64_t revoke_end_ms;
        int64_t step_end_ms; /* a classic member must send JoinGroup or SyncGroup by then; 0: neither is due
                              */
};

struct consumer {
        int32_t epoch, target_epoch;
        int64_t topics_hash;      /* of the subscribed topics at `epoch` */
        uint64_t catalog_version; /* that the hash was last compared with */
        struct map *members, *instances;
        size_t n_classic;       /* members that use the classic protocol (mixed.h) */
        struct map *supporters; /* tally of their protocol names */
        struct map *views;      /* of struct regex_view */
        struct map *holders;    /* tally of struct partition_id over `assigned` and `revoking` */
};

/* consumer_state_core.c. Each store function writes a record and applies it. */
struct consumer *consumer_get(struct group *g); /* creates it if needed; NULL on failure */
void consumer_free(struct group *g);
void consumer_delete(struct group *g); /* the same with tombstones; it has no members */
/* By instance ID unless that is null. */
struct consumer_member *consumer_find_member(const struct group *g, struct wire_str member_id,
                                             struct wire_str instance_id);
void consumer_apply(struct group *g, enum group_record_type type, struct wire_str member_id,
                    const void *value);
void consumer_store(struct group *g, enum group_record_type type, struct wire_str member_id,
                    const void *value);
void consumer_store_target(struct group *g, struct consumer_member *m, struct partition_set target);
void consumer_store_progress(struct group *g, struct consumer_member *m, const struct member_progress *p);
void consumer_store_removal(struct group *g, struct consumer_member *m);
/* A static member returns as @id and keeps its target. The partitions of @old are released here, and the
 * caller acquires them again with consumer_reconcile(). */
void consumer_replace_instance(struct group *g, struct consumer_member *old, struct wire_str id);
/* Sets the subscribed topics of @v, unless @n is negative. Returns whether they changed. */
bool consumer_update_names(struct shard *s, struct member_metadata_value *v, const struct wire_str *names,
                           int32_t n);
/* How many members are assigned @id or are revoking it. */
size_t consumer_count_holders(struct group *g, const struct partition_id *id);
void consumer_raise_epoch(struct group *g, const char *reason, struct wire_str member_id);

/* consumer_target_core.c */
const char *consumer_assignor(const struct consumer *c); /* the one that most members ask for */
/* Brings the target assignment up to date with the members and the catalog. */
void consumer_update_target(struct group *g);
/* Adds the names of the subscribed topics to @names. */
void consumer_subscriptions(struct group *g, struct map *names);

/* consumer_core.c */
const char *consumer_state_name(const struct consumer *c);
void consumer_activate(struct group *g); /* after the replay: pending revocations start anew */
/* Moves @m toward its target. @owned: what it reports to own; NULL if unchanged. Returns whether its
 * assignment changed. */
bool consumer_reconcile(struct group *g, struct consumer_member *m, const struct partition_set *owned);
int64_t consumer_session_timeout_ms(const struct group *g, const struct consumer_member *m);
void consumer_evict(struct group *g, struct consumer_member *m, const char *reason);
void consumer_on_timer(struct group *g);
