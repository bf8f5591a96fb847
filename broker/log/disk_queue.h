/* A queue of jobs that wait for one disk, and a bounded number of threads that take them in order. The
 * threads start on demand. Any thread. */
#pragma once

#include "base/list.h"
#include "base/util.h"

struct disk_queue;

struct disk_job { /* embedded in the caller's own */
        struct list node;
        /* Runs exactly once, on a thread of the queue, and may free the job. @cancelled: do no I/O. */
        void (*run)(struct disk_job *job, bool cancelled);
};

#define DISK_QUEUE_MAX_THREADS 8

/* @name: of its threads; a literal. NULL: out of memory. */
struct disk_queue *disk_queue_new(const char *name, int max_threads);
/* Cancels the jobs and joins the threads. Accepts NULL. */
struct disk_queue *disk_queue_free(struct disk_queue *q);
/* -errno: no thread could be started, and @job will not run. */
int disk_queue_submit(struct disk_queue *q, struct disk_job *job) must_check;
/* Cancels the waiting jobs, and returns when none is left. The queue stays usable. */
void disk_queue_cancel(struct disk_queue *q);
