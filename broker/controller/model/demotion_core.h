/* The brokers that an operator has demoted. Pure. Stepdown's controller and the driver for Apache Kafka both
 * keep this list, and store and report it as
 *
 *   [{"broker": 2, "leaving": false, "since_ms": MS, "duration_ms": MS, "reason": "…", "requested_by": "…"},
 * …]
 *
 * A broker has at most two entries, a plain one and a leaving one. They are independent, so that the end of a
 * maintenance notice does not promote a broker that was demoted for another reason. */
#pragma once

#include <jansson.h>

#include "controller/model/election_core.h"

#define DEMOTIONS_MAX  64
#define DEMOTIONS_FULL "a cluster can have at most 64 demotions; undo one first"
#define LEAVING_CAUSE  "broker %d is leaving and counts as gone; if it stays, run stepdown demote %d --undo"
#define DEMOTION_TEXT_SIZE 256
#define DEMOTION_MAX_MS    (INT64_C(365) * 86400000)

struct broker_demotion {
        int32_t broker;
        bool leaving;
        int64_t since_ms;    /* wall clock; -1 until its store has assigned the time */
        int64_t duration_ms; /* 0: until it is undone */
        char reason[DEMOTION_TEXT_SIZE], requested_by[DEMOTION_TEXT_SIZE];
};

struct demotions {
        int32_t n;
        struct broker_demotion items[DEMOTIONS_MAX];
};

/* Adds @d, or replaces the broker's entry of the same kind. False: the list is full. */
bool demotions_put(struct demotions *list, const struct broker_demotion *d) must_check;
/* Removes the entries of @broker, or only its leaving one. Returns whether there was one. */
bool demotions_remove(struct demotions *list, int32_t broker, bool only_leaving);
/* In the next four, a @now_ms of 0 is an unknown time, at which no demotion is over. */
bool demotion_is_over(const struct broker_demotion *d, int64_t now_ms);
/* Removes the entries that are over. Returns the latest of their ends, or 0 if there was none. */
int64_t demotions_expire(struct demotions *list, int64_t now_ms);
enum leader_rank demotions_rank(const struct demotions *list, int32_t broker, int64_t now_ms);
/* Without the entries that are over. NULL: out of memory. */
json_t *demotions_to_json(const struct demotions *list, int64_t now_ms);
/* -EBADMSG, which leaves *@ret empty. Unknown members are ignored. */
int demotions_from_json(const json_t *array, struct demotions *ret) must_check;

/* Reads the body of a request: any of "leaving", "duration_ms", "reason" and "requested_by". -EBADMSG. */
int demotion_from_request(const json_t *body, int32_t broker, struct broker_demotion *ret) must_check;

/* How far the leaders have followed a demotion or its end. */
struct demotion_progress {
        int32_t broker;
        int32_t leaders; /* all partitions that it leads */
        bool pending;    /* more will move without a change in the cluster */
};
/* The response to a request about a demotion. NULL: out of memory. */
json_t *demotion_progress_json(const struct demotion_progress *p, const struct demotions *list,
                               int64_t now_ms);
