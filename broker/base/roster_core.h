/* The roster: the brokers that may get new replicas. Pure.
 *
 * An assignment lasts and a restart does not, so the roster keeps a broker that is expected back, with its
 * rack. A broker that has left the roster joins it again only by registering. */
#pragma once

#include "base/replica_assignment.h"

enum presence {
        PRESENCE_SERVING,
        PRESENCE_WITHDRAWN, /* registered, but draining or stepped down: it joins no new ISR */
        PRESENCE_OFFLINE,
        N_PRESENCES,
};

struct roster_entry {
        int32_t broker;
        const char *rack; /* owned by the roster; "": none */
        enum presence presence;
        int64_t since_ms; /* of that presence, by the caller's clock */
        bool is_spare;    /* it gets replicas only if the replication factor requires it */
};

struct roster {                     /* zeroed: empty */
        struct roster_entry *items; /* ascending by broker */
        int32_t n;
        bool has_changed; /* the caller resets it */
};

struct roster_facts {
        int32_t broker;
        const char *rack; /* NULL: none. Ignored for an offline broker */
        enum presence presence;
        bool keeps_replicas; /* it has one that is not being moved away or deleted */
        bool hosts_deleted_topic;
        bool cluster_has_topics;
        int64_t now_ms, max_absence_ms;
};

void roster_done(struct roster *r);
const struct roster_entry *roster_find(const struct roster *r, int32_t broker);
/* Adds a copy of @e, or replaces that broker's entry. -ENOMEM. */
int roster_put(struct roster *r, const struct roster_entry *e) must_check;
/* Adds, updates or removes one broker's entry. -ENOMEM. */
int roster_observe(struct roster *r, const struct roster_facts *f) must_check;

/* assignment_make() with the roster's brokers and racks in place of those in @request. Each partition gets
 * @min_isr serving replicas if that is possible, even at the cost of a rack. Pass INT32_MAX if the setting is
 * unknown. */
int roster_place(const struct roster *r, struct assignment_request request, int32_t min_isr, int32_t *ret,
                 char error[ASSIGNMENT_TEXT_SIZE], enum assignment_fault *ret_fault) must_check;
/* Appends brokers to the @n @replicas of @partition until it has @factor, which the roster must allow. Both
 * the new replicas and the preferred leader rotate with the partition's number. */
void roster_extend(const struct roster *r, int32_t partition, int32_t *replicas, int32_t n, int32_t factor);
/* assignment_check() with the roster's brokers. One of @replicas must be online. */
int roster_check(const struct roster *r, int32_t partition, const int32_t *replicas, int32_t n,
                 int32_t first_factor, char error[ASSIGNMENT_TEXT_SIZE], enum assignment_fault *ret_fault)
        must_check;
