/* SIGTERM, SIGINT and SIGHUP as events of a loop. */
#pragma once

#include "base/loop.h"

struct signals;

typedef void (*signals_fn)(int signo, void *userdata); /* on the loop's thread */

/* Block the three in this thread, and so in those that it starts later, and report them to @fn; @ignored, one
 * of them or 0, is blocked only. -errno. */
int signals_new(struct loop *l, int ignored, signals_fn fn, void *userdata, struct signals **ret) must_check;
/* SIGHUP if this process ignores it, as under nohup, and otherwise 0. A blocked signal is delivered even if
 * it is ignored, so a command passes this as @ignored. */
int signals_ignored_hangup(void);
/* Before the loop; the three stay blocked. Accepts NULL, returns NULL. */
struct signals *signals_free(struct signals *s);
DEFINE_FREEP(struct signals, signals_free)
