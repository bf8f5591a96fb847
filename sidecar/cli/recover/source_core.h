/* Which history a recovery continues. Pure.
 *
 * The *source* is the content that the recovery writes: the one that includes all others, among ZooKeeper's
 * and the backups that ZooKeeper lacks. If there is none, the operator chooses. No clock takes part.
 *
 * A broker that was down since ZooKeeper's own backup cannot notice the restore, and may have run on it. Its
 * logs then belong to a *branch* beside the *lost history*, and leader epochs do not say which of the two is
 * newer. A recovery that was not given the newest backup also begins a branch. */
#pragma once

#include "backup/backup_core.h"
#include "zk/znode.h"

#define NO_CHOICE (-1)

struct broker_backup { /* of one broker's directories; see backup_judge_both() */
        int32_t broker;
        struct backup backup;
        enum backup_standing standing;
        struct backup rival;
};

struct source_input {
        const struct broker_backup *backups;
        size_t n_backups;
        const struct backup *present; /* ZooKeeper's content and lineage */
        bool zookeeper_is_empty;
        int32_t choice; /* the broker whose backup the operator has chosen, or NO_CHOICE */
};

struct source {
        const struct source_input *in;
        const struct broker_backup *from; /* NULL: ZooKeeper's content stays */
        const struct broker_backup *lost; /* the end of the lost history; NULL if none is known */
        bool has_branch;
        /* If `diverged`, nothing may be written: `from` conflicts with `rival`, or with ZooKeeper if that is
         * NULL. */
        bool diverged;
        const struct broker_backup *rival;
};

/* -ENOENT: the chosen broker has no backup. */
int source_choose(const struct source_input *in, struct source *ret) must_check;

/* Whether @broker belongs to a history that the operator has decided against. */
bool source_rejects(const struct source *s, int32_t broker);

/* One partition. Either history may have reassigned it, so `planned` does not show who has its records. */
struct source_partition {
        const struct znode_assignment *planned;
        const struct znode_assignment *lost, *present; /* in the lost history and in ZooKeeper, or NULL */
        const struct znode_state *old;                 /* in ZooKeeper, or NULL */
        /* An array of broker IDs, or NULL. Their replicas are in a log directory that has run on
         * another branch than the broker's backup. */
        const json_t *apart;
};

/* Fills in the ISR of *@ret with the planned replicas that the controller must compare. Returns false if both
 * histories may have committed records, and none was chosen. */
bool source_select_replicas(const struct source *s, const struct source_partition *p,
                            struct znode_state *ret);
