/* Decides whether a log still holds everything that it held in an earlier broker epoch. Pure.
 *
 * Broker epochs identify storage: a log directory remembers the epochs it has served in, and each log how
 * many of the latest ones it has survived without a possible loss. A new disk or a restored copy lacks the
 * epoch that the controller recorded for the replica. */
#pragma once

#include <stdbool.h>

#include "wire/log_report.h"

#define EPOCH_HISTORY_MAX 32

struct epoch_history {
        int n;
        int64_t epochs[EPOCH_HISTORY_MAX]; /* newest first */
};

struct log_continuity {
        int epochs;   /* how many of the directory's latest broker epochs the log has survived */
        bool damaged; /* before those, it was found missing or shortened */
};

/* Record a registration. The oldest epoch is dropped when the history is full. */
void epoch_history_add(struct epoch_history *h, int64_t broker_epoch);
bool epoch_history_has(const struct epoch_history *h, int64_t broker_epoch);
/* Whether the broker has run in @broker_epoch on other storage, and on this before that. */
bool epoch_history_skips(const struct epoch_history *h, int64_t broker_epoch);
/* Call for each log of the directory after epoch_history_add(). */
void log_continuity_extend(struct log_continuity *c);
/* @in_sync_epoch: 0 if the controller does not know it. Never returns LOG_UNREPORTED. */
enum log_integrity log_integrity_since(const struct epoch_history *h, const struct log_continuity *c,
                                       int64_t in_sync_epoch);
