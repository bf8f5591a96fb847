/* A Kafka cluster as one broker described it, and the decisions that follow from that description. Pure.
 *
 * A view borrows the snapshot and the responses that it was built from. Its own arrays live in an arena. */
#pragma once

#include "base/contact.h"
#include "stop/host_stop_core.h"
#include "controller/model/stop_check_core.h"
#include "driver/kafka/snapshot_core.h"
#include "wire/api_versions.h"
#include "wire/describe_quorum.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"

#define KAFKA_NODES_MAX 256
#define KAFKA_LISTED    100
/* The default of controller.quorum.fetch.timeout.ms, after which a voter counts as lagging. */
#define QUORUM_LAG_MS 2000

/* Of a voter, as the active controller reports it. */
struct voter_progress {
        int64_t fetched_ms; /* by that controller's clock */
        int64_t log_end_offset;
};

#define LOST_VOTE_TEXT                                                                                       \
        "has lost its vote with its disk, and only observes: see \"Replace a voter's disk\" in the manual"

struct kafka_node {
        int32_t id;
        char host[256], rack[256];
        uint16_t port;
        bool registered; /* Metadata lists it as a broker */
        /* Of a request during this operation. Only a gate records CONTACT_REJECTS_LOGIN, because the node may
         * merely not have restarted with the gate's new credentials. */
        enum contact contact;
        const char *login_failure; /* why this client could not log in to it; usually NULL */
        bool voter, caught_up;
        bool lost_vote;  /* the voter has returned with another directory ID, and only observes */
        bool departing;  /* view_check() counts it as gone */
        bool in_sync;    /* by its own view and a peer's; known only for a holder of the slot that has left */
        int32_t min_isr; /* its default for min.insync.replicas; 0: not asked */
        bool min_isr_uncapped; /* see versions_cap_min_isr(); asked only if it matters */
        struct voter_progress progress;
        int64_t caught_up_ms; /* when it was last caught up; 0: not since that controller's election */
        int32_t leaders, replicas;
};

/* The counts in a topic's confluent.placement.constraints. Confluent Server lists observers as the last
 * replicas, and keeps them out of the ISR. Zeroed: it has none, or that is not known. */
struct placement {
        int32_t replicas, observers;
};

struct kafka_topic {
        const char *name;
        struct uuid id;
        int32_t min_isr;
        bool inherits;       /* it sets no min.insync.replicas, so each leader applies its own default */
        bool elects_cleanly; /* unclean.leader.election.enable is known to be false */
        struct placement placement;
        enum stop_risk worst; /* of its partitions, by the last view_check() */
        struct kafka_partition *partitions;
        int32_t n_partitions;
};

struct kafka_partition {
        struct kafka_topic *topic;
        const struct snapshot_partition *m;
        const struct list_partition_reassignments_response_partition *reassignment; /* NULL: none known */
};

struct kafka_view {
        bool kraft, controller_available;
        bool migrating; /* the brokers use ZooKeeper, but the controller may be a KRaft node that none lists
                         */
        bool stepdown;  /* the controller is a Stepdown broker, which keeps a drain slot of its own */
        int32_t controller;
        int64_t controller_ms; /* the active KRaft controller's clock; 0 if it reports no times */
        char cluster_id[256];
        bool confluent;                           /* known only in ZooKeeper mode */
        const char *slot_topic;                   /* may be NULL */
        struct kafka_node nodes[KAFKA_NODES_MAX]; /* also those that are down but own replicas */
        int32_t n_nodes;
        struct kafka_topic *topics; /* sorted by name */
        struct kafka_partition *partitions;
        int32_t n_topics, n_partitions, offline;
        int16_t topic_error;                     /* of the snapshot: partitions may be missing */
        int32_t group[KAFKA_NODES_MAX], n_group; /* brokers that stop with the one under assessment */
        bool group_is_host;
        bool stop_has_waited; /* for replicas, so an outage that it finds now does not excuse it */
};

bool versions_offer(const struct api_versions_response *r, int16_t key);
/* Whether a Stepdown broker sent @r. */
bool versions_are_stepdowns(const struct api_versions_response *r);
/* Whether the broker limits min.insync.replicas to a partition's number of replicas, as Kafka does since 3.7.
 */
bool versions_cap_min_isr(const struct api_versions_response *r);

/* Both return -E2BIG beyond KAFKA_NODES_MAX nodes. view_set_topics() may also return -ENOMEM. */
int view_set_brokers(struct kafka_view *v, const struct metadata_response *m) must_check;
int view_set_topics(struct kafka_view *v, const struct snapshot *s, struct arena *arena) must_check;
/* The quorum in @q, or NULL if no active controller has described it. */
const struct describe_quorum_response_partition *quorum_of(const struct describe_quorum_response *q);
/* Whether the active controller is the only voter, and no broker has fetched from it for @silent_ms. */
bool quorum_is_alone(const struct describe_quorum_response_partition *p, int64_t silent_ms);
/* -EAGAIN if the response names no active controller; -E2BIG. */
int view_set_quorum(struct kafka_view *v, const struct describe_quorum_response *q) must_check;
void view_set_reassignments(struct kafka_view *v, const struct list_partition_reassignments_response *r);

/* NULL if there is none. */
struct kafka_node *view_node(const struct kafka_view *v, int32_t id);
struct kafka_topic *view_topic(const struct kafka_view *v, struct wire_str name);
struct kafka_partition *view_partition(const struct kafka_view *v, struct wire_str topic, int32_t index);
struct kafka_partition *view_slot_partition(const struct kafka_view *v);

static inline bool node_is_up(const struct kafka_node *n)
{
        return n && (n->registered || n->caught_up);
}

static inline bool node_responds(const struct kafka_node *n)
{
        return n->contact == CONTACT_RESPONDS;
}

static inline bool node_shows_life(const struct kafka_node *n)
{
        return n->contact >= CONTACT_REJECTS_LOGIN;
}

/* Whether it is a broker that can be relied on to stay. */
static inline bool node_serves(const struct kafka_node *n)
{
        return n->registered && node_responds(n) && !n->departing;
}

/* Kafka never lowers a fetch time, so that stands still after the controller's clock has stepped back. The
 * metadata log keeps growing, twice a second by default. */
static inline bool voter_has_fetched(const struct kafka_node *n, struct voter_progress before)
{
        return n->progress.fetched_ms > before.fetched_ms ||
               n->progress.log_end_offset > before.log_end_offset;
}

static inline bool node_is_broker(const struct kafka_node *n)
{
        return n->registered || n->replicas > 0;
}

/* Metadata omits a running broker that lacks the request's listener. Unlike one that is fenced, it stays in
 * ISRs that have other members, and the partitions that it leads have an error of their own. */
bool view_is_unlisted(const struct kafka_view *v, const struct kafka_node *n);
/* Whether @n is known to be running and caught up with the controller quorum. */
bool view_voter_is_alive(const struct kafka_view *v, const struct kafka_node *n);
/* Whether @n has replicas of any topic but the slot's. */
bool view_stores_data(const struct kafka_view *v, const struct kafka_node *n);

static inline const int32_t *partition_isr(const struct kafka_partition *p)
{
        return p->m->replicas + p->m->n_replicas;
}

static inline bool partition_is_on(const struct kafka_partition *p, int32_t id)
{
        return ids_contain(p->m->replicas, p->m->n_replicas, id);
}

static inline bool partition_has_in_sync(const struct kafka_partition *p, int32_t id)
{
        return ids_contain(partition_isr(p), p->m->n_isr, id);
}

/* Whether @id is the only member of the ISR, although @p has other replicas. */
static inline bool partition_depends_on(const struct kafka_partition *p, int32_t id)
{
        return p->m->n_replicas > 1 && p->m->n_isr == 1 && partition_isr(p)[0] == id;
}

int32_t partition_count_observers(const struct kafka_partition *p);
/* A replica other than an observer is out of sync. */
bool partition_is_under_replicated(const struct kafka_partition *p);

/* Whether its leader rejects acks=all. It needs min_isr of the topic. */
bool view_is_under_min_isr(const struct kafka_view *v, const struct kafka_partition *p);
/* Partitions whose leader rejects acks=all. It needs min_isr of the under-replicated topics. */
int32_t view_count_under_min_isr(const struct kafka_view *v);

/* Makes the registered brokers in the rack of @n the group. */
void view_group_rack(struct kafka_view *v, const struct kafka_node *n);
/* Makes @id and its neighbours the group. Without neighbours, there is none. */
void view_group_host(struct kafka_view *v, int32_t id, const struct host_stop *host);
/* Whether @p has a replica on @id or in the group. */
bool view_affects(const struct kafka_view *v, const struct kafka_partition *p, int32_t id);

/* The broker runs, but the replica's log directory has failed. */
bool partition_is_lost(const struct kafka_view *v, const struct kafka_partition *p, int32_t id);
/* A reassignment is adding the replica, which is not in the ISR yet. */
bool partition_is_adding(const struct kafka_partition *p, int32_t id);
/* Under-replicated only because a reassignment is still copying replicas to working brokers. */
bool partition_is_in_transit(const struct kafka_view *v, const struct kafka_partition *p);
/* Out of sync, although it has a leader to follow, is no observer, and no reassignment is still adding it. */
bool partition_is_behind(const struct kafka_partition *p, int32_t id);

struct kafka_tally {
        int32_t leaders; /* with more than one replica */
        int32_t single, replicas, preferred, preferred_elsewhere;
        int32_t behind, lost; /* a lost replica cannot catch up, so it is not behind */
};
struct kafka_tally view_tally(const struct kafka_view *v, int32_t id);

struct kafka_check {
        struct stop_check sum;
        struct stop_check_item items[N_STOP_RISKS][KAFKA_LISTED];
        enum stop_wait quorum; /* STOP_WAIT_NOTHING: the quorum survives the stop */
        bool quorum_unknown;   /* it depends on voters whose state this version of Kafka does not report */
        int32_t voters, voters_left, voters_needed;
};
/* What stopping @id and the group does, while the departing nodes are about to stop too. */
void view_check(struct kafka_view *v, int32_t id, struct kafka_check *ret);

/* Whether @p is one of the partitions for which that stop waits. */
bool view_holds_up(const struct kafka_view *v, const struct kafka_partition *p, int32_t id);

/* Whether that stop harms the clients of @p if Kafka removes the @n @replicas from the ISR. */
bool view_relies_on(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                    const int32_t *replicas, int32_t n);

/* Whether @replica is in sync and responds, and so can take @p from broker @id. */
bool view_can_lead(const struct kafka_view *v, const struct kafka_partition *p, int32_t replica, int32_t id);

enum demotion {
        DEMOTION_NONE,
        DEMOTION_ELECT,       /* the first replica can take over */
        DEMOTION_REORDER,     /* write @order; then elect if the broker leads */
        DEMOTION_NO_REPLICA,  /* it leads, and no responding replica is in sync */
        DEMOTION_OBSERVED,    /* it leads, and a reordering would change the observers */
        DEMOTION_REASSIGNING, /* it leads, and a reordering would alter another client's reassignment */
};
/* How to take @p from broker @id. @order needs room for the partition's replicas. */
enum demotion view_plan_demotion(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                                 int32_t *order);
