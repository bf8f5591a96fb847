/* A Fetch while it is served: shared by replica_fetch.c (its way through the purgatory), fetch_answer.c (the
 * response) and fetch_session.c (what a reader need not say again).
 *
 * An operation belongs to one thread at a time: to who received it, then to who holds its lock, and last to
 * who completes it. */
#pragma once

#include "replica/replica_internal.h"
#include "wire/fetch.h"

struct fetch_topic {
        struct uuid id;
        struct wire_str name; /* may be null from v13 on */
        size_t n, at;         /* fetch_answer.c: of its partitions in the answer; 0 otherwise */
};

struct fetch_part {
        struct partition *p; /* a reference; NULL: not here, see error */
        struct fetch_topic *topic;
        struct partition_fetch fetch;
        int32_t index;
        size_t max_bytes;
        struct partition_fetch_state
                state;                /* as last seen; valid while the partition's count of changes stands */
        size_t read_at, read_n;       /* in the response's records */
        size_t loan;                  /* 1 + which of the response's they are instead; 0: none */
        size_t aborted_at, aborted_n; /* in the operation's */
        struct partition_effects effects; /* of the follower's progress, until they are performed */
};

/* An error, a divergence or a redirection, to which the reader must react before it can read on. */
static inline bool fetch_part_needs_reaction(const struct fetch_part *part)
{
        return part->state.error != KAFKA_NONE || part->state.diverging_epoch >= 0 || part->state.redirects;
}

struct fetch_op {
        struct delayed_op base;
        struct replica_manager *m;
        struct replica_call call;
        struct arena arena;

        /* Of the request. */
        struct fetch_topic *topics;
        struct fetch_part *asked; /* by topic; in a session their references and topics have moved there */
        size_t n_topics, n_asked;
        int32_t replica_id;
        struct link *link; /* of that follower, or NULL */
        int64_t replica_epoch, min_bytes;
        size_t max_bytes;
        int32_t max_wait_ms;
        uint32_t prompts; /* the manager's follower_prompts when it arrived */
        bool read_committed;
        bool has_rack;    /* a consumer that names one, and so is prepared to read from followers */
        bool keeps_epoch; /* see struct partition_fetch */
        struct near_brokers near;

        struct buf aborted; /* struct aborted_txn of all partitions that were read */

        /* Looked at for the answer: all that were asked for, or, in a session, what may have news. */
        struct fetch_part **parts;
        size_t n_parts, parts_cap;
        struct delayed_wait *waits;
        size_t n_waits;

        struct fetch_session *session; /* a reference; NULL: none */
        struct fetch_forgotten *forgotten;
        size_t n_forgotten;
        bool incremental;     /* the answer leaves out what has no news */
        bool early;           /* came while the one before it was being served */
        struct list ops_node; /* fetch_session.c */

        int64_t tell_ms;      /* when a follower is to hear of what has moved without records; 0: nothing */
        int64_t throttled_ms; /* how long what a throttle holds back waits for it; INT64_MAX: nothing does */
        int64_t disk_deadline_ms; /* of its waits for the disk; 0: there has been none */
        bool reloads;             /* a partition's earlier load was evicted before it could be sent */
        bool sends_loaded;        /* the response has records of a load that this fetch has waited for */
        int16_t error;            /* of the whole request */
};

/* --- replica_fetch.c --- */
/* Serve it now, or let it wait. */
void fetch_op_start(struct fetch_op *op);
int fetch_op_add(struct fetch_op *op, struct fetch_part *part) must_check; /* -ENOMEM */
/* Look at it again if it has changed. */
void fetch_part_refresh(struct fetch_part *part, bool lease);
bool fetch_lease_valid(const struct replica_manager *m);

bool fetch_op_is_abandoned(struct delayed_op *base);
/* Whether a later request needs it to end. Adds the parts of its session that have changed. */
bool fetch_op_gives_way(struct fetch_op *op);
int fetch_op_list_keys(struct fetch_op *op) must_check; /* fills in its waits; -ENOMEM */
/* Reads the records and sends the response, unless it may and must await the disk. */
void fetch_op_finish(struct fetch_op *op, bool may_await_disk);

/* --- fetch_disk_wait.c --- */
/* Call after fetch_answer(). true: that response is to be discarded, and another thread may own @op. */
bool fetch_await_disk(struct fetch_op *op);

/* --- fetch_answer.c --- */
/* NULL: out of memory. Reads the records. */
struct replica_response *fetch_answer(struct fetch_op *op);
