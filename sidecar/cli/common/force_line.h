/* The lines on which `stepdown drain --force` and `--status` reach a stop that waits on this host, without a
 * sidecar or a cluster: one for a hook, and one for `stepdown restart`.
 *
 * They are abstract Unix sockets, because a hook's sandbox may have no writable directory that the operator
 * knows. Their names follow from the host's name and the path of sidecar.yaml, so they do not depend on what
 * that file says. Only root and the listener's own user are served. On its loop's thread only. */
#pragma once

#include "base/loop.h"
#include "drain/drain_status.h"
#include "drain/sidecar_config.h"

struct force_line;

enum force_listener { FORCE_LINE_HOOK, FORCE_LINE_RESTART, N_FORCE_LISTENERS };

struct force_line_ops {
        /* Returns whether that suffices. Otherwise the operator's command continues with the sidecar. */
        bool (*force)(const char *reason, void *userdata);
        /* May return NULL. */
        const struct stop_status *(*status)(void *userdata);
};

/* The @key of the stops that use the file @path, or @config if there is no file. */
const char *force_line_key(const char *path, const struct sidecar_config *config);

/* @ops must outlive the line. -EADDRINUSE: another such listener waits with the same key; -errno. */
int force_line_open(struct loop *loop, enum force_listener who, const char *key,
                    const struct force_line_ops *ops, void *userdata, struct force_line **ret) must_check;
struct force_line *force_line_close(struct force_line *l);

/* --- from a restart that is forced to the hook that it starts --- */

/* Offers @reason to any user's hook until the line is closed or the process exits. Errors as above. */
int force_line_offer(struct loop *loop, const char *key, const char *reason, struct force_line **ret)
        must_check;
/* Whether root or this user offers a force. Blocks for a few seconds at most, and only if one does. */
bool force_line_take(const char *key, char ret_reason[DRAIN_TEXT_MAX]);

/* --- the operator. These block for a few seconds per listener at most. --- */

enum force_result { FORCE_FINDS_NO_STOP, FORCE_REACHES_HOOK, FORCE_REACHES_LONE_HOOK, FORCE_REACHES_RESTART };

bool force_line_is_open(const char *key);
/* Forces both listeners. If both wait, the result is the hook's. */
enum force_result force_line_send(const char *key, const char *reason);
/* The hook's status, or else the restart's. -EHOSTUNREACH, -ENOMEM. */
int force_line_status(const char *key, struct stop_status *ret) must_check;
