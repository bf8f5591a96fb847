/* Forecasts when a broker's replicas will be in sync, from samples of the bytes that they lack. Pure. A
 * Stepdown broker samples itself, and the driver for Apache Kafka samples from outside.
 *
 * The rate is that of a line fitted through the last minute. It is the net rate, after new writes. */
#pragma once

#include <jansson.h>

#include "base/util.h"

#define CATCH_UP_SAMPLES 40
#define CATCH_UP_UNKNOWN (-1)
/* Kafka's replication throttle sends a burst every 11 s, so a shorter series shows any rate. */
#define CATCH_UP_MEASURE_MS 12000
#define CATCH_UP_STALL_MS   30000
#define CATCH_UP_TEXT_SIZE  96

enum catch_up_state {
        CATCH_UP_MEASURING,
        CATCH_UP_MOVING,
        CATCH_UP_STALLED,
        CATCH_UP_DONE,
        N_CATCH_UP_STATES
};

struct catch_up_forecast {
        enum catch_up_state state;
        int64_t bytes, peak_bytes, left_ms; /* each may be CATCH_UP_UNKNOWN */
        bool reassignment;                  /* it lacks only replicas that a reassignment is adding */
};

/* Zero it to begin. */
struct catch_up {
        struct {
                int64_t ms, bytes;
        } samples[CATCH_UP_SAMPLES]; /* oldest first */
        int n;
        int64_t peak_bytes;
        bool reassignment;
};

/* One sample: the sum over the replicas that are out of sync. Zero it to begin. */
struct backlog {
        double bytes, unsized_records, record_bytes_sum;
        int32_t replicas, sized;
        bool unknown;
};

/* @records: those that a replica lacks, or CATCH_UP_UNKNOWN. @record_bytes: their mean size; 0 if that is
 * unknown, in which case the mean of the other replicas applies. */
void backlog_add(struct backlog *b, int64_t records, double record_bytes);
/* CATCH_UP_UNKNOWN if any part is. 0 only if no replica was added. */
int64_t backlog_bytes(const struct backlog *b);

/* Whether the next samples are those of the replicas that a reassignment is adding. These count only once the
 * broker's other replicas are in sync, and begin a series of their own. */
void catch_up_select(struct catch_up *c, bool reassignment);
/* Adds a sample, and returns the forecast. @bytes: 0 if all replicas are in sync, or CATCH_UP_UNKNOWN. */
struct catch_up_forecast catch_up_note(struct catch_up *c, int64_t bytes, int64_t now_ms);
/* What @f means @age_ms after its sample. The time never reaches zero, which would mean that it is done. */
struct catch_up_forecast catch_up_aged(struct catch_up_forecast f, int64_t age_ms);
/* "38 GB behind, about 11 minutes" */
void catch_up_text(const struct catch_up_forecast *f, char out[CATCH_UP_TEXT_SIZE]);
/* "11 minutes", rounded as befits an estimate. */
void catch_up_time_text(int64_t ms, char out[32]);
/* The member `catch_up` of the admin API. NULL if out of memory. */
json_t *catch_up_to_json(const struct catch_up_forecast *f);
/* Everything is unknown unless @o is such a member. */
struct catch_up_forecast catch_up_from_json(const json_t *o);
