/* Writes the markers of decided transactions, and retries until every partition has one or is deleted. All
 * calls and callbacks are on the loop of the links. */
#pragma once

#include "base/slog.h"
#include "txn/links.h"
#include "txn/partitions.h"
#include "wire/txn_marker.h"

struct marker_job;

struct marker_sender {
        struct txn_links links;
        struct list jobs;
        /* Before each attempt: a partition's leader epoch can grow while its leader stays. -1: do not send.
         */
        int32_t (*coordinator_epoch)(void *owner);
        void (*written)(void *owner); /* the job is gone */
        struct slog_gate delays;
};

/* Copies its arguments. No callback runs before it returns. -ENOMEM. */
int marker_job_start(struct marker_sender *s, struct txn_producer producer, bool commit,
                     struct txn_partition_list partitions, void *owner, struct marker_job **ret) must_check;
/* No callback follows. Accepts and returns NULL. */
struct marker_job *marker_job_cancel(struct marker_job *j);
void marker_sender_done(struct marker_sender *s);
