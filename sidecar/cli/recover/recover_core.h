/* What ZooKeeper should hold after a recovery. Pure.
 *
 * The source (source_core.h) decides, and otherwise what ZooKeeper holds. The log directories then add what
 * is too new for either. Where the sources leave a doubt, the plan keeps records and denies access, and has
 * a notice for the operator. */
#pragma once

#include "backup/backup_core.h"
#include "log/log_survey.h"

struct found_replica {
        int32_t broker;
        struct surveyed_log log;
        bool is_leftover;              /* see backup/leftover_core.h */
        struct lineage_step last_step; /* in the backup of its log directory */
};

struct recover_input {
        json_t *backup;          /* the source's znodes; NULL if no directory has one */
        json_t *present;         /* ZooKeeper's, in the same form */
        bool zookeeper_is_empty; /* it was not restored from a backup of its own */
        const int32_t *brokers;  /* whose log directories were given */
        int32_t n_brokers;
        struct found_replica *replicas; /* the plan sorts them */
        size_t n_replicas;
        json_t *deleting; /* the source's; may be NULL */
};

struct recover_plan {
        json_t *znodes;            /* path -> data: those that are present, and those to create */
        json_t *deleting;          /* topic -> "": its deletion is to be requested */
        json_t *notices;           /* sentences */
        bool creates_access_rules; /* users or ACLs */
};

/* *@ret starts zeroed, and needs recover_plan_done() after a failure too. -ENOMEM. */
int recover_plan_make(const struct recover_input *in, struct recover_plan *ret) must_check;
void recover_plan_done(struct recover_plan *p);
