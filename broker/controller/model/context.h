/* The cluster in the controller's memory: brokers, topics, partitions, and the indexes between them.
 *
 * A partition has a dense number for as long as it lives, so that sets of partitions are bitmaps and queues
 * of integers. Each broker knows the partitions it hosts; counts of led partitions follow every change,
 * because all changes of a partition's state go through ctx_partition_set_state(). Nothing here does I/O; not
 * thread-safe (controller thread). 100,000 partitions of three replicas take about 35 MB. */
#pragma once

#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"
#include "base/throttled_list.h"
#include "controller/model/conditions.h"
#include "controller/model/election_core.h"
#include "controller/model/index_queue.h"
#include "controller/model/move_core.h"
#include "controller/model/tail_core.h"
#include "zk/znode.h"

struct drain;
struct sender;
struct alter_item;
struct writer_plan;

enum partition_state {
        PARTITION_NONEXISTENT,
        PARTITION_NEW,
        PARTITION_ONLINE,
        PARTITION_OFFLINE,
        N_PARTITION_STATES
};
enum replica_state {
        REPLICA_NONEXISTENT,
        REPLICA_NEW,
        REPLICA_ONLINE,
        REPLICA_OFFLINE,
        REPLICA_DELETION_STARTED,
        REPLICA_DELETION_SUCCESSFUL,
        REPLICA_DELETION_INELIGIBLE,
        N_REPLICA_STATES,
};

struct ctx_broker {
        int32_t id;
        bool alive; /* registered; a broker that only appears in assignments is not */
        int64_t epoch;
        struct znode_broker info;
        struct { /* (partition, slot) of each replica it hosts; order is arbitrary */
                uint32_t partition;
                uint16_t slot;
        } * hosted;
        size_t n_hosted, hosted_capacity;
        int32_t leaders, leaders_multi; /* partitions led; of them with RF > 1 (R16) */
        int32_t planned;                /* leaderships in flight towards it, minus those away from it (D6) */
        struct drain *drain; /* not NULL: no leadership, no ISR membership (R13: asked, not copied) */
        bool mute; /* drains, and fetches nothing that it begins to follow: an Apache Kafka broker that stops
                    */
        bool released; /* drains, and has requested its controlled shutdown: nothing calls it back */
        bool stuck;    /* it reports that its replicas outside the ISR copy nothing */
        bool stopping; /* stops with the whole cluster (D8): no leadership, but it stays in the ISRs */
        struct sender *sender;           /* while alive */
        struct health_status health;     /* as it reports it; zeroed while it is not alive */
        struct health_peers unreachable; /* as it reports them */
        struct health_peers unconfirmed; /* those of them that have not written about the link themselves */
        enum broker_voice voice;
        int64_t heard_ms;         /* loop clock: its last response */
        enum leader_rank rank;    /* kept while it is down */
        int64_t asked_ms;         /* loop clock: VOICE_ASKED since */
        int32_t returned;         /* leaderships returned since it came back */
        int64_t in_sync_since_ms; /* loop clock, kept while leadership is due; 0: it is not */
        int64_t roll_call;        /* the last one for which it has reported on all its followers */
        int64_t copying_limit_ms; /* the time that it gives them */
        uint32_t undos;           /* requests to undo its drain */
        bool has_waited;          /* the same may hold for some of its replicas */
        int64_t waited_ms;        /* loop clock: when that was last set */
};

struct ctx_slot { /* one replica */
        int32_t broker_id;
        struct ctx_broker *broker;
        uint32_t hosted_at;              /* index in broker->hosted */
        uint8_t state;                   /* enum replica_state */
        uint8_t delete_failed;           /* how often it could not be deleted, of `removing` */
        int16_t lai_error;               /* its broker's answer to the last LeaderAndIsr */
        bool dir_offline : 1;            /* which was KAFKA_STORAGE_ERROR, and no better one since */
        bool damaged : 1;                /* that answer said that its log lacks records or has corrupt ones */
        bool damage_reported : 1;        /* the same of the answer that is being read */
        bool unverified : 1;             /* it said that the log has not been verified since a crash */
        bool behind : 1, has_time : 1;   /* as in election_replica */
        bool has_waited : 1;             /* likewise */
        bool taken : 1;                  /* its leadership is being returned and is not yet counted */
        bool slow : 1;                   /* it was too slow as the successor of the current move */
        bool bounced : 1;                /* restarted; not yet taken out of the ISR */
        bool stop_sent : 1, stopped : 1; /* drain: StopReplica queued or sent; acknowledged or given up on */
        bool stopping : 1; /* drain: between the two, or stopped and still in the ISR (counted there) */
        bool is_new : 1;   /* the first LeaderAndIsr of a new partition */
        bool adding : 1;   /* reassignment (KIP-455): not in the assignment it began with */
        bool removing : 1; /* reassignment: not in its target; with `adding`: of a target given up meanwhile
                            */
        bool delete_sent : 1, delete_in_flight : 1,
                deleted : 1; /* StopReplica with deletion, of `removing`; the second also of a topic */
        bool eligible : 1;   /* recovery_core.h, as are the next two */
        int64_t in_sync_epoch;
        struct log_report report;
};

struct ctx_topic {
        struct list node; /* in ctx->topics_to_delete while deleting */
        char *name;
        struct uuid id;
        struct ctx_partition **partitions; /* by number; NULL where a number is not used */
        int32_t n_partitions;              /* highest number + 1 */
        int32_t min_isr;                   /* as configured; ctx_wanted_isr() has the value for a partition */
        int64_t grows_until_ms;            /* see struct znode_topic */
        bool own_min_isr;      /* set for the topic; otherwise each leader applies its own default */
        bool unclean;          /* a replica that is out of sync may lead when there is no other */
        bool settings_unknown; /* min_isr is only its last value, or the default */
        bool moved;            /* since the cluster last had no reassignment; see topics/throttles.h */
        enum throttled_scope throttle; /* of its lists of throttled replicas */
        bool deleting;
        bool doomed;         /* its deletion was asked for before this term: nobody is told anything else */
        uint8_t delete_step; /* deletion's own, as are the next three */
        struct sender_mark *told; /* how far each broker must have come to know of it */
        size_t n_told;
        int64_t patient_until_ms;             /* loop clock */
        int64_t stop_again_ms, stop_pause_ms; /* loop clock, 0: no broker has failed to delete its replica */
        int64_t leave_again_ms;               /* the same for replicas that a reassignment takes away */
        int64_t order_after_ms;   /* loop clock: no deletion order before; INT64_MAX: one is in flight */
        int32_t version;          /* of its znode, as far as we know; what a rewrite expects */
        bool rewriting;           /* a write of its znode, or the read after a doubtful one, is under way */
        bool doubtful;            /* `rewriting`, and what came of it is being read */
        uint64_t stepped;         /* the last pass over reassignments that has looked at it */
        bool reading, read_again; /* its znode is being read; once more after that */
        bool forgotten;           /* gone from the maps; kept until nobody refers to its partitions */
        uint32_t refs;            /* partitions not yet freed */
};

struct ctx_partition {
        struct ctx_topic *topic;
        int32_t number;
        uint32_t index;
        uint8_t state;   /* enum partition_state */
        bool has_state;  /* its state znode exists */
        bool lost;       /* or did: somebody has deleted it, and the next write makes it again */
        bool unreadable; /* nobody can read what it says: nothing is decided and nobody told, until somebody
                            has repaired it */
        bool dir_made;   /* …/partitions/P exists */
        bool in_flight;  /* a write, or the read after a doubtful one, is under way */
        bool again;      /* look at it again when that ends */
        bool renew;      /* D2 */
        bool write_failed;
        bool warned;      /* R23: said once a drain */
        bool reassigning; /* some slot is `adding` or `removing` */
        bool finishing; /* its target is in sync: what is `removing` gets no leadership and leaves the ISR */
        bool prefer;    /* hand leadership to the first replica, if that can be done now (R54) */
        bool unclean;   /* ElectLeaders asked for a leader from outside the ISR */
        bool may_have_logs; /* as in election_input, as is the next */
        int32_t reset_epoch;
        struct move move;           /* a planned leader change that has been announced to the leader */
        struct tail_wait tail_wait; /* a failover that compares the logs */
        struct list moving; /* in controller->moving while something of its reassignment is to be done */
        int32_t *want;      /* target that is not in the topic's znode yet; NULL: none */
        int32_t n_want;
        bool has_uncopied; /* as in znode_eligibility */
        bool want_refused; /* the last one: its topic's znode would be too large */
        int32_t leader, leader_epoch, controller_epoch, version;
        int32_t unclean_epoch;      /* of the latest unclean election; 0: none */
        struct ctx_broker *counted; /* whose counts include this partition */
        int32_t *isr;
        int32_t n_isr;
        struct alter_item *alters; /* proposals that wait for their turn */
        struct writer_plan *doubt; /* what was written when the reply was lost */
        uint32_t bounces;          /* how often a replica's broker restarted or died */
        uint32_t refs;             /* queues and requests in flight that hold its index */
        uint16_t n_slots;
        int32_t *replicas; /* ids in assignment order (as on the wire); stands behind the slots */
        struct ctx_slot *slots;
        int32_t *removed; /* as in struct znode_assignment */
        int32_t n_removed;
};

struct ctx {
        struct map *brokers;   /* int -> ctx_broker, alive or not */
        struct map *topics;    /* name -> ctx_topic */
        struct map *topic_ids; /* 16 bytes -> ctx_topic */
        struct map *folded;    /* topic_name_fold() -> the first ctx_topic of those that collide */
        struct ctx_partition **partitions; /* by index; NULL: free */
        uint32_t *free_indexes;
        size_t n_partitions, capacity, n_free, n_indexes; /* n_indexes: highest ever used + 1 */
        size_t n_alive;
        struct list deleting;
        /* Called when room for more partitions is needed: every queue of indexes is to reserve @n. */
        int (*on_grow)(size_t n, void *userdata);
        void *userdata;
};

int ctx_init(struct ctx *c) must_check;
void ctx_done(struct ctx *c); /* frees everything; the struct may be initialised again */

/* --- brokers --- */
struct ctx_broker *ctx_broker(const struct ctx *c, int32_t id); /* NULL: never heard of */
struct ctx_broker *ctx_broker_make(struct ctx *c, int32_t id)
        must_check; /* found or created; NULL: no memory */
/* Takes over @info. The broker is alive from now on. */
void ctx_broker_set_alive(struct ctx *c, struct ctx_broker *b, int64_t epoch, struct znode_broker *info);
void ctx_broker_set_dead(struct ctx *c, struct ctx_broker *b);
/* The broker epoch that names the process of a live broker: its first. */
static inline int64_t ctx_broker_process(const struct ctx_broker *b)
{
        return b->info.first_epoch ?: b->epoch;
}
/* Whether it has stepped down for a fault that keeps it from responding to the controller. */
static inline bool ctx_broker_is_unresponsive(const struct ctx_broker *b)
{
        return b->health.stepped_down && health_is_unresponsive(b->health.state);
}
static inline bool ctx_broker_is_isolated(const struct ctx_broker *b)
{
        return b->health.stepped_down && b->health.state == HEALTH_ISOLATED;
}
/* Whether it owes reports on its logs, its followers and its transfers. Without one, the fact is unknown. */
static inline bool ctx_broker_reports(const struct ctx_broker *b)
{
        return b->alive && !znode_broker_is_kafka(&b->info);
}
/* Ascending ids of live brokers. Caller frees. NULL: no memory. */
int32_t *ctx_alive_ids(const struct ctx *c, int32_t *ret_n) must_check;

/* --- topics and partitions --- */
/* A partition's assignment as it is to be: ctx_partition_assign(). */
struct ctx_assigned {
        int32_t id;
        bool adding, removing;
};
/* Replace the replicas of @p; what stays keeps its state. -ENOMEM, -EINVAL: nothing has changed. */
int ctx_partition_assign(struct ctx *c, struct ctx_partition *p, const struct ctx_assigned *to, size_t n)
        must_check;
/* Replaces p->removed with a copy of at most ZNODE_MAX_REPLICAS @ids. -ENOMEM. */
int ctx_partition_set_removed(struct ctx_partition *p, const int32_t *ids, size_t n) must_check;
/* One more partition of a topic that is known. -EEXIST; else as ctx_topic_add(). */
int ctx_topic_grow(struct ctx *c, struct ctx_topic *t, const struct znode_assignment *a,
                   struct ctx_partition **ret) must_check;
struct ctx_topic *ctx_topic(const struct ctx *c, const char *name);
struct ctx_topic *ctx_topic_n(const struct ctx *c, const char *name, size_t len);
/* One that is called @name, or so that the names collide. */
struct ctx_topic *ctx_topic_colliding(const struct ctx *c, const char *name);
struct ctx_topic *ctx_topic_by_id(const struct ctx *c, const struct uuid *id);
/* Add it with all its partitions (state NEW, no state znode), but for those without any replica. -EEXIST,
 * -ENOMEM, -EINVAL (nothing is added). */
int ctx_topic_add(struct ctx *c, const char *name, const struct znode_topic *t, struct ctx_topic **ret)
        must_check;
/* Out of the maps and indexes; memory goes when the last reference does. */
void ctx_topic_forget(struct ctx *c, struct ctx_topic *t);
struct ctx_partition *ctx_partition(const struct ctx *c, uint32_t index); /* NULL: none */
struct ctx_partition *ctx_topic_partition(const struct ctx_topic *t, int32_t number);
void ctx_partition_ref(struct ctx_partition *p);
void ctx_partition_unref(struct ctx *c, struct ctx_partition *p);

/* The one place where leadership and ISR change. Takes over *isr (leaves NULL) and keeps all counts right. */
void ctx_partition_set_state(struct ctx *c, struct ctx_partition *p, int32_t leader, int32_t leader_epoch,
                             int32_t controller_epoch, int32_t version, int32_t **isr, int32_t n_isr);
/* Discards the log reports, and ends a wait for tails. */
void ctx_partition_forget_reports(struct ctx_partition *p);
struct ctx_slot *ctx_slot(struct ctx_partition *p, int32_t broker_id); /* NULL: no replica there */
bool ctx_in_isr(const struct ctx_partition *p, int32_t broker_id);
/* Whether the replica cannot serve properly: see `sick` in struct election_replica. */
bool ctx_slot_is_sick(const struct ctx_slot *s);
/* Whether it is sick only because its broker is isolated, so that it may still copy from some leaders. */
static inline bool ctx_slot_is_only_isolated(const struct ctx_slot *s)
{
        return !s->damaged && ctx_broker_is_isolated(s->broker);
}
/* Has a leader, and that broker lives. */
bool ctx_partition_online(const struct ctx *c, const struct ctx_partition *p);

/* Fill an election's input; @replicas has room for ZNODE_MAX_REPLICAS entries and must outlive @ret. */
void ctx_election_input(const struct ctx *c, const struct ctx_partition *p, bool unclean,
                        struct election_replica *replicas, struct election_input *ret);
/* The partition's min.insync.replicas, which may exceed its replicas. */
int32_t ctx_wanted_isr(const struct ctx_partition *p);
/* A leader requires no more in-sync replicas than the partition has replicas. */
static inline int32_t ctx_min_isr(const struct ctx_partition *p)
{
        return MIN(ctx_wanted_isr(p), (int32_t)p->n_slots);
}
/* Whether a finishing reassignment removes the replica now. */
bool reassign_is_leaving(const struct ctx_partition *p, const struct ctx_slot *s);
/* Whether the replica is outside the ISR only because of a reassignment, which is still copying it or is
 * already removing it. The partition has its usual number of replicas without it. */
bool reassign_explains_absence(const struct ctx_partition *p, const struct ctx_slot *s);

/* The length of a live broker's rack; 0 if it has none. */
size_t ctx_rack_of(const struct ctx *c, int32_t broker, const char **ret_name);
