/* When a replica may combine its records with another replica's, and when it must be copied afresh. Pure.
 *
 * A tombstone or marker gives earlier records their meaning, and each replica purges it together with those
 * records (log/log_purge.h). A log that takes the records from one replica and the range of the marker from
 * another would show deleted keys and aborted transactions. tests/model/content.pml checks these rules. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "wire/source_report.h"

/* How long a repair waits for a fresh copy before it needs an operator. */
#define FRESH_COPY_PATIENCE_MS INT64_C(30000)

struct copied_log {
        int64_t end_offset, purge_offset, purge_id;
        bool is_empty;     /* it has neither records nor an open transaction */
        bool accepts_loss; /* unclean.leader.election.enable */
};

enum copy_verdict {
        COPY_APPEND, /* take the records */
        COPY_ADOPT,  /* take over the source's purge state, then the records */
        COPY_WAIT,   /* take nothing, and keep the log */
        COPY_AFRESH, /* set the log aside */
};

/* For the leader's response to a fetch at the end of @log. */
enum copy_verdict copy_decide_fetch(const struct copied_log *log, const struct source_report *leader);
/* For another replica's records at the damaged @offset. @waited_ms: since the first COPY_WAIT of this repair.
 * Never COPY_ADOPT. */
enum copy_verdict copy_decide_repair(const struct copied_log *log, const struct source_report *source,
                                     int64_t offset, int64_t waited_ms);
/* Whether a damaged log may be set aside in favor of that of @source. */
bool copy_may_replace(const struct source_report *source);
