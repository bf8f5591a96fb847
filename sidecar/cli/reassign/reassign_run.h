/* One call of `stepdown reassign`: what the command line asks for, and doing it. */
#pragma once

#include "base/arena.h"
#include "cli/kafka/cluster.h"
#include "cli/kafka/json_file.h"
#include "cli/kafka/moving.h"

struct reassign_options {
        struct cluster_options where;
        const char *manual_file, *topics_file, *status_file, *broker_list, *execute, *throttle;
        bool generate, list, verify, cancel, additional, preserve_throttles;
};

enum reassign_mode { MODE_PLAN, MODE_EXECUTE, MODE_VERIFY, MODE_CANCEL };

struct reassign {
        struct cluster *c;
        const struct reassign_options *o;
        enum reassign_mode mode;
        struct topic_names topics;
        int32_t *brokers, n_brokers;
        struct arena arena;                 /* of what the command line says */
        struct znode_partition_list list;   /* what is to be done; sorted */
        struct znode_partition_list before; /* --execute: the replicas until now, the way back */
        size_t skipped;
        int64_t rate;        /* --throttle; 0: none */
        bool throttled;      /* it was set for this move */
        const char *cleared; /* what became of a throttle that there was: "removed", "kept" */
        struct metadata_response *m;
        struct reassign_moving *moving; /* when the plan was made */
        size_t n_moving;
};

/* What @x->mode says. Returns the exit status. */
int reassign_run(struct reassign *x);
