/* The only follower of ZooKeeper's change notifications in a broker. Its thread alone changes the copy
 * (mirror_core.h), and touches no disk.
 *
 * A notification makes the znode that it names stale. A gap in the notifications makes all znodes stale, and
 * so does the passing of an hour, which finds edits that had none. Stale settings are read immediately, and
 * the rest when a consumer calls mirror_sync(). Any other thread may call the functions. */
#pragma once

#include <jansson.h>

#include "mirror/feed_core.h"
#include "mirror/mirror_core.h"

struct mirror;

/* @recalled: the `znodes` of the broker's backup, or NULL. */
int mirror_new(struct zk *z, int32_t broker, json_t *recalled, struct mirror **ret) must_check;
/* After the threads that call it, and before zk_free(). Cancels the fetches. Accepts NULL. */
void mirror_stop(struct mirror *m);
/* After zk_free(), and after the listeners' loops have run their last tasks. */
struct mirror *mirror_free(struct mirror *m);
/* The session has connected, so a retry need not wait. */
void mirror_wake(struct mirror *m);

/* @fn runs on @loop whenever mirror_version() of @scopes has risen. Calls are merged. */
void mirror_listen(struct mirror *m, unsigned scopes, struct loop *loop, loop_task_fn fn, void *userdata);
uint64_t mirror_version(struct mirror *m, unsigned scopes);

/* For reading. Wait for nothing in between. */
const struct mirror_core *mirror_lock(struct mirror *m);
void mirror_unlock(struct mirror *m);

struct mirror_sync {
        unsigned scopes;
        /* Runs first, on the mirror's thread, to make znodes stale. May be NULL. */
        void (*forget)(struct mirror_core *c, void *userdata);
        void *userdata;
        /* Replaces each missing znode with MIRROR_MISSING_PREFIX and its last value, so that brokers and
         * tools that never saw it cannot take it for the defaults. Only if ZooKeeper is known to be current.
         */
        bool marks_missing;
        /* Reads only what the mirror knows to be stale. For a caller that has seen mirror_version() rise. */
        bool is_reaction;

        uint64_t version;             /* result: a higher mirror_version() means a later change */
        char why[ZK_ADMIN_TEXT_SIZE]; /* result of a failure */
};
/* Blocks until the scopes have every creation, deletion and notified change from before the call. With no
 * scope and no change, that takes one round trip to ZooKeeper. The errors are those of zk_admin.h, but a
 * denied read is a value. */
int mirror_sync(struct mirror *m, struct mirror_sync *s) must_check;

/* The caller fills in the first four members, and keeps it until `done` runs. */
struct mirror_fetch {
        char **topics;
        size_t n_topics;
        struct loop *loop;
        struct loop_task done;
        struct list link;
        size_t n_read;
        bool is_cancelled;
};
/* Reads the topics' settings and then the defaults, ahead of all other work. It retries across sessions. */
void mirror_fetch(struct mirror *m, struct mirror_fetch *f);

/* This broker has written a notification, and so deletes the expired ones of that feed. */
void mirror_purge(struct mirror *m, enum feed_kind kind);
