/* The line on which `stepdown drain --force` reaches a stop hook that waits, without a sidecar or a cluster.
 *
 * It is an abstract Unix socket, because a hook's sandbox may have no writable directory that the operator
 * knows. Its name follows from the host's name and the path of sidecar.yaml, so it does not depend on what
 * that file says. Only root and the hook's own user are served. On its loop's thread only. */
#pragma once

#include "base/loop.h"
#include "drain/sidecar_config.h"

struct force_line;

/* Returns whether the hook runs its drain itself, because it has no sidecar. */
typedef bool (*force_line_fn)(const char *reason, void *userdata);

/* The @key of the hook that uses the file @path, or @config if there is no file. */
const char *force_line_key(const char *path, const struct sidecar_config *config);

/* -EADDRINUSE: another hook waits with the same key; -errno. */
int force_line_open(struct loop *loop, const char *key, force_line_fn fn, void *userdata,
                    struct force_line **ret) must_check;
struct force_line *force_line_close(struct force_line *l);

enum force_result { FORCE_FINDS_NO_HOOK, FORCE_REACHES_HOOK, FORCE_REACHES_LONE_HOOK };

bool force_line_is_open(const char *key);
/* Blocks for a few seconds at most. */
enum force_result force_line_send(const char *key, const char *reason);
