/* Keeps a broker's backup of the metadata current, and checks ZooKeeper against it.
 *
 * It has a thread of its own, and each log directory has another, so a hung disk delays neither the other
 * directories nor a registration. Call everything on the control loop, unless stated. */
#pragma once

#include "backup/backup_store.h"
#include "base/reason.h"
#include "mirror/mirror.h"

struct backup_updater;

enum backup_updater_finding {
        BACKUP_UPDATER_CURRENT,
        BACKUP_UPDATER_UNUSABLE, /* `why` */
        BACKUP_UPDATER_UNKNOWN,  /* `error`: ZooKeeper could not be read */
};

struct backup_updater_result {
        enum backup_updater_finding finding;
        int error;
        struct reason why;
};

/* Copied. The callbacks run on @loop. */
struct backup_updater_options {
        struct zk *zk;
        struct mirror *mirror;
        struct loop *loop;
        int32_t broker_id;
        const char *cluster_id; /* borrowed; filled in before the first backup_updater_resume(), and constant
                                   after it */
        /* The @i-th log directory: NULL behind the last, "" if it has failed. Any thread. */
        const char *(*dir)(size_t i, void *userdata);
        /* As metadata_cache_each_reassigned(). Any thread. */
        uint64_t (*each_reassigned)(uint64_t since, void (*fn)(const char *topic, void *arg), void *arg,
                                    void *userdata);
        void (*on_checked)(const struct backup_updater_result *result, void *userdata);
        void (*on_unusable)(const char *why, void *userdata); /* while the broker is registered */
        void *userdata;
};

/* Reads the directories' backups with backup_collect(), and sets aside those that are foreign to @self. The
 * results start zeroed. Blocks; any thread. */
void backup_updater_load(const struct backup_updater_options *o, const struct backup_finder *self,
                         struct backup *ret, struct backup *ret_rival);
/* Takes the content of @last and @rival. */
int backup_updater_new(const struct backup_updater_options *o, struct backup *last, struct backup *rival,
                       struct backup_updater **ret) must_check;
/* Before the ZooKeeper client is freed. No callback follows. Accepts NULL. It @flushes a backup that is due,
 * so pass true only if ZooKeeper has just responded. */
void backup_updater_stop(struct backup_updater *k, bool flushes);
/* After the client is freed, in a later task of the loop. */
struct backup_updater *backup_updater_free(struct backup_updater *k);

/* Call it before each registration. It suspends the backups. The first check that finds ZooKeeper current
 * records there that this broker has started. Only the latest check reports. -ENOMEM. */
int backup_updater_check(struct backup_updater *k) must_check;
/* The broker has registered, or has reconnected in the same session. */
void backup_updater_resume(struct backup_updater *k);
/* Of the recovery that the first successful check has found; 0: none. */
int64_t backup_updater_recovery_id(const struct backup_updater *k);
/* The controller has sent metadata. It has partition states if @states_version has changed. */
void backup_updater_note_states(struct backup_updater *k, uint64_t states_version,
                                uint64_t assignments_version, int32_t highest_leader_epoch);
