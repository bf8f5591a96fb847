/* What remains of a drain: journal events with fixed MESSAGE_IDs (docs/reference/log-events.md) and the
 * result file (L6, D12). */
#pragma once

#include "drain/drain_status.h"

struct drain_record {        /* embed; zeroed */
        int64_t progress_ms; /* when progress was last reported */
        int32_t remaining;
        bool stalled;          /* it was said */
        enum stop_cause cause; /* of the wait that was last reported, and when */
        int64_t cause_ms;
};

/* Report what changed since @from. Call on every change; progress is reported at most every 5 s. */
void drain_record_change(struct drain_record *r, const struct stop_status *s, enum drain_phase from);

/* A stop hook begins to wait. If it dies, drain_record_exit() then records an unprotected stop. -errno. */
int drain_record_begin(const char *path) must_check;
/* Write @s to @path, replacing it atomically; the unit's INVOCATION_ID goes with it. -errno. */
int drain_record_write(const char *path, const struct stop_status *s) must_check;
/* The same for the result of drain_status_to_json(), which it changes. */
int drain_record_write_json(const char *path, json_t *status) must_check;
/* What drain_record_write() wrote. -ENOENT, -EBADMSG. */
int drain_record_read(const char *path, struct stop_status *ret) must_check;
/* For a stop whose hook could not begin a drain: verdict "none", @why, and unprotected. -errno. */
int drain_record_none(const char *path, const char *why) must_check;
/* When the recorded stop ended by the wall clock, if it was unprotected; otherwise 0. */
int64_t drain_record_unprotected_ms(const char *path);
/* ExecStopPost=: add how the service ended ($SERVICE_RESULT, $EXIT_CODE, $EXIT_STATUS) to the record of this
 * invocation; a stop that had no drain gets a record of its own with verdict "none". A start that has failed
 * is added to the record of the stop before it instead. -errno. */
int drain_record_exit(const char *path) must_check;
/* Logs an unprotected stop that no hook has recorded, and writes a record of it. */
int drain_record_no_hook(const char *path) must_check;
/* Whether the record was written during that invocation of a unit. */
bool drain_record_is_of(const char *path, const char *invocation);
