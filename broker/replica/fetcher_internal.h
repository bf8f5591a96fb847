/* Shared by fetcher.c (what is fetched from whom), fetcher_lane.c (requests and answers), fetcher_range.c
 * (out of range) and fetcher_throttle.c. Everything belongs to one of fetcher_threads.h, except what
 * fetchers.lock guards. */
#pragma once

#include "client/kclient.h"
#include "replica/follower_core.h"
#include "replica/replica_internal.h"

struct fetcher;

enum fetch_lane_id { LANE_LIVE, LANE_BEHIND, LANE_THROTTLED, N_FETCH_LANES };

/*     ready ---------> member            ready: the next request of its lane carries its position
 *     ^  ^ <---------- |  |              member: the leader has that, and will say what is new
 *     |  `- delayed <--'  |              delayed: for a pause, after an error
 *     `---- ranging <-----'              ranging: the leader is asked where its log begins and ends
 */
enum fetch_state { FETCH_READY, FETCH_MEMBER, FETCH_DELAYED, FETCH_RANGING };

struct fetch_entry {         /* one partition followed through one fetcher */
        struct list node;    /* on its lane's ready or members, or on fetcher.delayed, as state says */
        struct partition *p; /* a reference */
        struct fetcher *f;
        int32_t epoch, failures;
        enum fetch_state state;
        enum fetch_lane_id lane;
        bool known;       /* the leader's session of its lane has it */
        bool has_cut;     /* its log, by the latest answer: it is to change lanes */
        uint32_t sent_in; /* member: number of the request with its position; earlier answers are older */
        int64_t due_ms;
        /* As of the latest request. Nobody but the fetcher moves a follower's end, so it stands as long as
         * the answers bring nothing. */
        struct partition_position position;
        bool has_position;
        int64_t leader_hw; /* that was last taken over; -1: none */
        bool probing;      /* throttled, and its latest request asked for few bytes to learn leader_hw */
};

struct fetch_left; /* a partition that the leader's session has and that is to be taken out of it */

struct fetch_lane { /* a connection with one session (KIP-227) */
        struct fetcher *f;
        enum fetch_lane_id id;
        struct kclient *client;
        int32_t session_id;  /* 0: none */
        int32_t lost_id;     /* of the one before, which the leader is to close; 0: none */
        int32_t epoch;       /* of its next request */
        bool refused;        /* the leader has no sessions, or none left: each request names everything */
        bool by_name;        /* some topic has no id */
        bool must_begin;     /* what the leader's session holds is in doubt */
        bool awaits_starts;  /* a request has reported a start offset below the log's */
        bool got_duplicates; /* since the latest request, a response had records from an earlier position */
        uint32_t number, generation; /* of the latest request; of the session */
        int n_in_flight;
        int32_t failures;     /* in a row */
        int64_t idle_wait_ms; /* how long the next request may wait if nothing is to be told with it */
        int64_t swept_ms;     /* see note_idle_members() */
        struct list ready, members;
        struct fetch_left *left;
        size_t n_left, left_cap;
};

struct fetcher { /* one source broker */
        struct list node;
        struct fetchers *owner;
        int32_t broker_id;
        struct replica_endpoint endpoint;
        bool has_endpoint, closing;
        struct fetch_lane lanes[N_FETCH_LANES];
        struct kclient *range_client;
        struct list delayed;
        struct loop_timer *timer;
        int64_t timer_due_ms; /* INT64_MAX: not armed */
};

struct fetchers {
        struct replica_manager *m;
        struct loop *loop;
        struct list all; /* struct fetcher */

        pthread_mutex_t lock;
        struct list wants; /* lock: partitions (a reference each) whose want_* changed */
        struct list later; /* lock: those that there was no memory for */
        struct loop_timer *retry;
        bool stopped, task_posted;
        struct loop_task task;
};

/* --- fetcher.c --- */
void fetch_entry_ready(struct fetch_entry *e); /* its position is to be sent, on the lane that fits it */
void fetch_entry_delay(struct fetch_entry *e, int64_t ms);
void fetch_entry_ranging(struct fetch_entry *e); /* on no list until the leader has answered */
void fetch_entry_drop(struct fetch_entry *e);
/* Take the position if there is none; false: it follows somebody else by now. */
bool fetch_entry_position(struct fetch_entry *e);
/* With flush.messages=1 a fetch offset tells the leader that every record below it is on disk. Syncs the log
 * if the position is not yet. false: the sync failed, and the position must not be sent. */
bool fetch_entry_sync(struct fetch_entry *e) must_check;
void fetcher_schedule(struct fetcher *f);
/* Go on after a pause also when nothing else happens. */
void fetcher_arm(struct fetcher *f, int64_t ms);
int fetcher_client(struct fetcher *f, struct kclient **client)
        must_check; /* connects on first use; -EHOSTUNREACH */

/* --- fetcher_lane.c --- */
void fetch_lane_init(struct fetch_lane *lane, struct fetcher *f, enum fetch_lane_id id);
void fetch_lane_done(struct fetch_lane *lane); /* empty, without a client */
/* Send what is to be said, if it is the time. */
void fetch_lane_schedule(struct fetch_lane *lane);
/* The leader's session is to do without @e. */
void fetch_lane_forget(struct fetch_lane *lane, struct fetch_entry *e);

/* --- fetcher_throttle.c --- */
/* Does the follower throttle apply to @e while it is not in sync? */
bool fetch_entry_is_throttled(const struct fetch_entry *e);
/* Count @bytes of records that arrived for @e, if they were fetched under the throttle. */
void fetch_entry_charge(const struct fetch_entry *e, int64_t bytes);
/* The size limit for the next response on @lane. -EAGAIN: the throttle allows no request now, and the
 * fetcher's timer is armed. */
int32_t fetch_lane_allowance(struct fetch_lane *lane) must_check;

/* --- fetcher_range.c --- */
/* The partition's end is outside the leader's log: ask where that is, and act on it. */
void fetcher_find_range(struct fetch_entry *e);
