/* The groups of one partition of __consumer_offsets, as a pure state machine. Not thread-safe.
 *
 * An event changes the state at once and leaves two kinds of effects: records and replies. The caller
 * appends the records, and sends the replies only when everything appended so far is replicated. A leader
 * never truncates its log, so nothing is ever rolled back: if an append fails, or `failed` is set, the caller
 * frees the shard and replays the log into a new one. */
#pragma once

#include "base/timer_wheel.h"
#include "group/call.h"
#include "group/catalog.h"
#include "group/options.h"
#include "wire/record_batch.h"

struct shard;

/* Whether the brokers that could take over a shard can coordinate a group with members of both protocols. */
enum successors {
        SUCCESSORS_MIX,
        SUCCESSORS_UNKNOWN, /* a replica is offline, and may return with release 0.8 */
        SUCCESSORS_OLD,     /* a live broker runs release 0.8 or Apache Kafka */
};

/* Shared by the shards of a broker. The caller sets the clocks and the catalog before each event. */
struct group_env {
        struct group_options options;
        int64_t now_ms, real_ms;
        int64_t doubt_ms; /* real_ms may be ahead by this much, which must not make anything expire */
        struct catalog *catalog;
        enum successors (*successors)(const struct shard *s);
        struct uuid next_member_id; /* random at first */
        struct timer_wheel timers;
        int64_t n_groups, n_offsets, bytes, rebalances, commits, expired_members;
};

struct shard {
        struct group_env *env;
        void *userdata;
        struct map *groups;
        struct map *transactions; /* by producer ID; see group/pending.h */
        uint64_t n_pending_added;
        struct arena scratch; /* lives until shard_clear_records() */
        struct buf encoded;

        const struct txn_producer *transaction; /* that the records belong to; NULL: none */
        struct buf records;                     /* of struct record_spec */
        bool indivisible;                       /* a replica must have all of the records or none */
        struct list replies;                    /* of struct group_part */
        bool failed;                            /* out of memory */
};

struct shard *shard_new(struct group_env *env); /* NULL on out of memory */
/* Moves every part that it still holds to @unanswered. */
struct shard *shard_free(struct shard *s, struct list *unanswered);
void shard_clear_records(struct shard *s);

/* Applies one record of the log. Unknown record types are ignored. -EBADMSG: malformed and skipped. */
int shard_replay(struct shard *s, const struct record_batch *b, const struct record *r) must_check;
/* Ends the replay. Every member starts a full session, unless it was silent before (silence.h). */
void shard_activate(struct shard *s);

/* @p appears in `replies` after this or a later event. */
void shard_handle(struct shard *s, struct group_part *p);
/* Appends to a ListGroups response, which has room for env->n_groups. */
void shard_list(struct shard *s, struct group_call *c);
/* Runs one due timer and returns its shard; NULL if none is due. */
struct shard *shard_run_timer(struct group_env *env);
/* Deletes expired offsets, and empty groups without offsets. */
void shard_expire(struct shard *s);
/* Deletes the offsets of the topics whose names are keys of @names. */
void shard_forget_topics(struct shard *s, const struct map *names);
