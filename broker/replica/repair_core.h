/* What a replica does about damaged records for which no other replica has returned a sound copy. Pure.
 *
 * The rule is that one broker's disk never costs a record: offsets are given up only after every other
 * replica has reported that it cannot supply them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct repair_survey { /* the responses to a read of the first missing offset; all zero at first */
        int n_unknown, n_damaged, n_deleted;
        int64_t lowest_start; /* log start offset of those that have deleted it */
};

/* Adds a response without a usable batch. One without an error proves nothing: the replica may have the
 * record above its high watermark, or lack the memory to send it. @error: a Kafka error, also for a request
 * that failed. @log_start: the replica's log start offset, or -1. */
void repair_survey_add(struct repair_survey *s, int64_t offset, int16_t error, int64_t log_start);

struct repair_case {
        int64_t from, to; /* the missing offsets; @to is exclusive */
        int64_t log_start;
        bool is_lost_start; /* @from is the log start offset, and no byte of the range is left */
        bool accepts_loss;  /* the topic has unclean.leader.election.enable */
};

enum repair_verdict {
        REPAIR_WAIT,        /* for a replica that may have a copy */
        REPAIR_KEEP,        /* no copy exists: keep what there is, and alert */
        REPAIR_DELETED,     /* retention or DeleteRecords took them elsewhere: start the log at *ret_start */
        REPAIR_START_LATER, /* they are lost: start the log at *ret_start, which consumers notice */
        REPAIR_SKIP,        /* they are lost, and the operator prefers a readable log */
};

/* Precondition: @s holds one response of each other replica. */
enum repair_verdict repair_decide(const struct repair_case *c, const struct repair_survey *s,
                                  int64_t *ret_start);
