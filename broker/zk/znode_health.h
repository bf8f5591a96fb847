/* /stepdown/health/N: the ephemeral znode in which broker N publishes its health. Pure.
 *
 *   {"version":1,"state":"isolated","stepped_down":true,"cause":"no response from brokers 1, 3",
 *    "unreachable":[1,3],"acknowledged":[],"slow_followers":[4]}
 *
 * A broker replaces its znode by deleting and creating it in one multi, so a watch on the parent's children
 * sees every change. Apache Kafka neither writes nor reads it. */
#pragma once

#include "base/buf.h"
#include "base/util.h"

#define ZNODE_HEALTH "/stepdown/health"

#define HEALTH_CAUSE_SIZE 256
#define HEALTH_PEERS_MAX  128 /* in one list of a report */

/* Ordered by severity: a broker with several faults reports the last that applies. */
enum health_state {
        HEALTH_UNKNOWN, /* the broker publishes no report */
        HEALTH_HEALTHY,
        HEALTH_DISK_SLOW,
        HEALTH_REPLICAS_DAMAGED,
        HEALTH_DISK_FAILED,
        HEALTH_DISK_FULL,
        HEALTH_ISOLATED,
        HEALTH_DISK_HUNG,
        N_HEALTH_STATES
};
const char *health_state_name(enum health_state s);

/* Whether the fault affects the whole broker. Damage and failed directories affect single replicas, which the
 * controller learns of through LeaderAndIsr. */
static inline bool health_is_sick(enum health_state s)
{
        return s >= HEALTH_DISK_FULL;
}

/* Whether other brokers can neither fetch from the broker nor send it requests. */
static inline bool health_is_unresponsive(enum health_state s)
{
        return s >= HEALTH_ISOLATED;
}

/* How a broker's health bears on the controller role. It is not published. */
enum candidacy {
        CANDIDACY_FULL,
        CANDIDACY_YIELDS,   /* another broker should be the controller */
        CANDIDACY_IN_TURNS, /* no broker reaches all others, so each side needs the role at times */
};

struct health_peers {
        int32_t n, ids[HEALTH_PEERS_MAX];
};

static inline bool health_peers_contain(const struct health_peers *p, int32_t id)
{
        return ids_contain(p->ids, p->n, id);
}

/* A full list stays as it is: its broker already has the most broken links. */
static inline void health_peers_add(struct health_peers *p, int32_t id)
{
        if (p->n < HEALTH_PEERS_MAX)
                p->ids[p->n++] = id;
}

struct health_status {
        enum health_state state;
        bool stepped_down;                  /* it is sick, and asks the controller to move its leadership */
        char cause[HEALTH_CAUSE_SIZE];      /* for people; "" when healthy or unknown */
        struct health_peers slow_followers; /* much slower than its others (replica/link_core.h) */
};

struct health_report {
        struct health_status status;
        struct health_peers unreachable;  /* brokers that do not respond to this one */
        struct health_peers acknowledged; /* brokers that report this one as unreachable */
};

/* Whether the report names the link to @peer, which shows that its author ran after that link had broken. */
static inline bool health_report_mentions(const struct health_report *r, int32_t peer)
{
        return health_peers_contain(&r->unreachable, peer) || health_peers_contain(&r->acknowledged, peer);
}

/* A registered broker with its report, which is zeroed if it has none. */
struct health_member {
        int32_t id;
        int64_t epoch;
        char host[256]; /* of the inter-broker listener */
        uint16_t port;
        struct health_report report;
};

int znode_health_encode(const struct health_report *report, struct buf *out) must_check;
/* -EBADMSG also for a state that this version does not know. -ENOMEM. */
int znode_health_decode(const char *s, size_t len, struct health_report *ret) must_check;
