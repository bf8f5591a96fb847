/* Detects a ZooKeeper that was restored from a backup.
 *
 * Such a server rejects every client that has seen a later transaction, and never reports the session as
 * expired, so the broker cannot tell it from an outage. After a long disconnection the probe opens a second,
 * new session: if that one stays connected while the broker's own cannot connect, the server's data is older.
 * The broker does not switch to a new session, because outdated assignments would delete replicas; an
 * operator decides. From then on, the probe polls for the end of a recovery.
 *
 * All calls and the callback run on the loop's thread. */
#pragma once

#include "base/loop.h"

struct restore_probe;

struct restore_probe_options {
        const char *connect; /* borrowed */
        int64_t session_timeout_ms;
        void (*on_restored)(void *userdata); /* at most once per disconnection */
        void (*on_recovery)(int64_t recovery_id,
                            void *userdata); /* after it, repeatedly; the last completed one */
        void *userdata;
};

/* Returns 0 or -ENOMEM. */
int restore_probe_new(struct loop *loop, const struct restore_probe_options *o, struct restore_probe **ret)
        must_check;
struct restore_probe *restore_probe_free(struct restore_probe *p); /* accepts NULL, returns NULL */
/* @disconnected: the broker's session has lost its connection; false: it is connected again, or has expired.
 */
void restore_probe_set_disconnected(struct restore_probe *p, bool disconnected);
