/* Shared by the files of the mirror. The functions run on its thread, and block on ZooKeeper. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "mirror/mirror.h"

#define MIRROR_N_WATCHES     8
#define MIRROR_MAX_LISTENERS 4

struct mirror {
        struct zk *zk;
        struct zk_admin *admin;
        struct loop *loop;
        struct loop_timer *timer, *poll_timer, *hourly_timer;
        int64_t timer_ms; /* when `timer` fires */
        struct loop_task wake_task;
        atomic_bool is_stopped, is_waking;
        struct mirror_watch {
                struct mirror *mirror;
                bool is_armed, is_set; /* it was requested; ZooKeeper has confirmed that */
                int64_t rest_until_ms; /* it is not set again before this */
        } watches[MIRROR_N_WATCHES];
        struct mirror_feed {
                struct feed_position position;
                int64_t purge_after_ms;
                atomic_bool wants_purge;
        } feeds[N_FEEDS];
        bool has_positions, must_follow;
        unsigned polled; /* the scopes whose notifications are denied */

        pthread_rwlock_t core_lock; /* the mirror's thread needs it only to change values and links */
        struct mirror_core core;

        pthread_mutex_t lock; /* the members below */
        struct list fetches;
        uint64_t version, versions[MIRROR_N_SCOPES];
        struct mirror_listener {
                struct loop *loop;
                struct loop_task task;
                loop_task_fn fn;
                void *userdata;
                unsigned scopes;
                atomic_bool is_posted;
        } listeners[MIRROR_MAX_LISTENERS];
        size_t n_listeners;
};

/* Makes stale what the notifications since the last call name. */
int reader_follow(struct mirror *m) must_check;
int reader_serve_fetches(struct mirror *m) must_check;
int reader_read_settings(struct mirror *m) must_check; /* the stale ones */
int reader_sync(struct mirror *m, const struct mirror_sync *s) must_check;

int upkeep_mark_missing(struct mirror *m) must_check;
/* Deletes some expired notifications. Returns whether more may remain. */
bool upkeep_purge(struct mirror *m, enum feed_kind kind);
