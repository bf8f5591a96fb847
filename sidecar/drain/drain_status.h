/* What a drain looks like from outside: one snapshot, one JSON schema for the control socket, `--json` and
 * the result file (L11), one line for people. No state of its own; any thread.
 *
 * Members of the JSON object (docs/reference/admin-api.md): drain_id broker epoch state verdict why message
 * remaining initial moved leaders rf1_led blocked blocked_total controller rate seconds deadline_in_seconds
 * stalled reason requested_by started_at ended_at slot intent affected_topics before_stop unprotected
 * forced_moves records_at_risk forecast local_stop ruling ruling_cause gap queue terms blocked_seconds. A
 * count that is not known is null, never 0 (L1). */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "base/buf.h"
#include "driver/query.h"
#include "stop/drain_evidence_core.h"
#include "driver/forecast_core.h"
#include "stop/wait_core.h"

#define DRAIN_LINE_SIZE 1536

struct stop_status {
        char drain_id[DRAIN_TEXT_MAX], reason[DRAIN_TEXT_MAX], requested_by[DRAIN_TEXT_MAX];
        char message[768]; /* present trouble, or why the verdict is what it is; "" when all is well */
        int32_t broker, controller; /* -1: not known */
        int64_t epoch;
        enum drain_phase state;
        enum drain_why why;
        enum stop_intent intent;
        int32_t remaining, initial, leaders; /* DRAIN_UNKNOWN: not known; leaders: the broker's own view */
        int32_t moved, rf1_led, blocked_total;
        int64_t rate_milli;                     /* partitions a second, in thousandths */
        int64_t elapsed_ms, deadline_in_ms;     /* deadline_in_ms: 0 once ended */
        int64_t started_real_ms, ended_real_ms; /* wall clock; 0: not yet */
        int failures;
        bool stalled, may_extend;
        bool before_stop; /* the broker stops when this drain ends, whatever the verdict */
        bool local_stop;  /* a service is stopping, and the deadline ends its wait */
        struct forecast forecast;
        struct ruling ruling; /* the last one; drain_status_outcome() completes its gap */
        struct queue_report queue;
        struct stop_terms terms; /* never LIMIT_NONE */
        bool is_held;            /* the deadline moves ahead, because the stop is unsafe */
        int64_t blocked_ms;      /* how long it has blocked without progress */
        struct slot_info slot;   /* who holds the cluster's drain slot, as last heard */
        size_t n_blocked;
        struct blocked_partition blocked[BLOCKED_MAX];
        struct affected_topics affected;
        struct forced_report forced;
        struct stop_proof proof;
        struct record_count unreplicated; /* Kafka: records that no successor of the broker has yet */
        enum wait_exit exit;              /* by which the drain has ended */
        struct reason closed_exit;        /* why it waits despite the evidence for one; usually empty */
        const char *config_path; /* for commands that a line advises; not in the JSON. NULL or empty: the
                                    default */
};

/* Keeps what a driver has reported, unless the state machine does. @details may be NULL without a response.
 */
void drain_status_note_reply(struct stop_status *s, const struct drain_reply *r,
                             const struct drain_details *details, enum single_replica_policy single);
/* Sets `exit` and `closed_exit` from @d. @failure: why the last request to the node itself has failed. */
void drain_status_add_exit(struct stop_status *s, const struct stop_machine *d, const char *failure,
                           int64_t now_ms);

/* Sets `message` from @d. @has_cause: it holds the cluster's explanation, which stays while that applies. */
void drain_status_explain(struct stop_status *s, const struct stop_machine *d, bool has_cause,
                          const char *broker_message);
/* Completes `forced` with what the proof shows or fails to show. It can be repeated. */
void drain_status_count_risk(struct stop_status *s);

/* NULL on out of memory. */
json_t *drain_status_to_json(const struct stop_status *s);
/* -EBADMSG when it is not such an object. */
int drain_status_from_json(const json_t *o, struct stop_status *ret) must_check;

/* "Draining: 12 leader partitions remain (deadline in 1498 s), 40.0/s; [orders,3] no_other_in_sync_replica".
 * Always one line of at most @size - 1 bytes. */
void drain_status_line(const struct stop_status *s, char *out, size_t size);
/* Whether the wait can outlast any deadline. */
static inline bool drain_status_is_open(const struct stop_status *s)
{
        return s->is_held || stop_terms_are_open(&s->terms);
}
/* Whether every caller of the drain would leave the broker running after a failure. */
static inline bool drain_status_may_withdraw(const struct stop_status *s)
{
        return s->terms.at_limit == LIMIT_WITHDRAWS;
}
/* Whether a service's stop waits for a cause that the line names. */
bool drain_status_stop_waits(const struct stop_status *s);
/* What the operator who ran systemctl needs to know about such a stop. */
void drain_status_notice(const struct stop_status *s, char *out, size_t size);
/* The line for a terminal: a progress bar and the forecast, if there is one. */
void drain_status_live_line(const struct stop_status *s, char *out, size_t size);
/* The partitions that cannot move, a line each, with the reason; nothing when there are none. -ENOMEM. */
int drain_status_print_blocked(const struct stop_status *s, struct buf *out) must_check;
/* Does @s describe a stop that makes topics unavailable or unwritable? */
bool drain_status_affects_topics(const struct stop_status *s);
/* What is known of a stop after this drain, and its outcome. */
struct stop_evidence drain_status_evidence(const struct stop_status *s);
struct stop_outcome drain_status_outcome(const struct stop_status *s);
/* Why the stop that follows the drain lacks protection. NULL if it does not, or if no stop follows. */
const char *drain_status_unprotected(const struct stop_status *s);
/* "2026-11-29T23:06:10.614Z" */
void format_time_utc(int64_t real_ms, char out[32]);
