/* How a broker that has been drained is stopped and started: by commands on its host, or by its pod. */
#pragma once

#include "base/loop.h"
#include "cli/roll/roll_options.h"
#include "cli/roll/roll_record.h"

struct roll_backend;

struct roll_backend_events {
        /* The job has ended. @text: what went wrong, or what it did; "" is fine. */
        void (*done)(int32_t id, enum roll_job job, enum roll_result result, const char *text,
                     void *userdata);
        /* What it waits for; ROLL_UNKNOWN: all of the roll. */
        void (*say)(int32_t id, const char *text, void *userdata);
        /* What the host says of the stop; before done(). */
        void (*verdict)(int32_t id, const char *verdict, bool clean, void *userdata);
        /* @p is about to run, or has ended (pid 0): write it down. -errno: it must not run. */
        int (*running)(int32_t id, const struct command_process *p, void *userdata);
        /* After done(): the broker that the job has started keeps failing. */
        void (*lost)(int32_t id, const char *text, void *userdata);
        void *userdata;
};

struct roll_backend_ops {
        /* ROLL_JOB_RESTART, _STOP, _CHANGE or _START of broker @id; done() comes once, later. The pods'
         * backend also takes ROLL_JOB_CHECK: whether the pod can be replaced. */
        int (*begin)(struct roll_backend *b, int32_t id, enum roll_job job);
        struct roll_backend *(*free)(struct roll_backend *b);
};

struct roll_backend { /* first member of each of them */
        const struct roll_backend_ops *ops;
        const struct roll_backend_events *events;
};

/* @options, @record and @events must outlive it. -ENOMEM, -EINVAL (said before). */
int roll_hosts_new(struct loop *loop, const struct roll_options *options, struct roll_record *record,
                   const struct roll_backend_events *events, struct roll_backend **ret) must_check;
int roll_pods_new(struct loop *loop, const struct roll_options *options, struct roll_record *record,
                  const struct roll_backend_events *events, struct roll_backend **ret) must_check;
