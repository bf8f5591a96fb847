/* The partition states of a recovery. Each has no leader, and trusts none of its eligible replicas, so the
 * controller waits for all of them and elects the most complete log. Every function blocks, and returns the
 * errors of zk_admin.h. */
#pragma once

#include "cli/recover/source_core.h"
#include "zk/zk_admin.h"

struct states {
        struct zk_admin *zk;
        const struct source *source;
        json_t *znodes;                         /* the plan's */
        int32_t controller_epoch, leader_epoch; /* the highest that any backup or log has */
        const json_t *apart;                    /* path of a state -> `apart` of struct source_partition */
};

/* Appends to @names the partitions for which source_select_replicas() needs the operator's choice. */
int states_find_contested(const struct states *s, json_t *names) must_check;
/* Also removes the states of partitions that their topic no longer has. -EBUSY: a partition is contested. */
int states_write(const struct states *s) must_check;
