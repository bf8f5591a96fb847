/* A rolling restart on its way: looks at the cluster, lets roll_core.h decide, does what it says and writes
 * it down first. Runs its own loop on the calling thread, until the roll is over. */
#pragma once

#include "cli/roll/roll_options.h"
#include "cli/roll/roll_record.h"
#include "cli/roll/roll_show.h"
#include "drain/sidecar_config.h"

#define PROBE_TOPIC "__stepdown-probe"

struct roll_setup {
        const struct roll_options *options;
        const struct sidecar_config *config;
        struct roll_record *record; /* begun, or read from its file */
        struct roll_show *show;
};

struct roll_options roll_default_options(void);
/* The exit status. */
int roll_run(const struct roll_setup *s);
/* Only one process works on a state file. A descriptor that holds it, or -errno: -EWOULDBLOCK. */
int roll_lock(const char *state_file) must_check;
/* Params that follow from the options; they are not in the file. */
void roll_fill_params(const struct roll_options *o, struct roll_params *ret);
