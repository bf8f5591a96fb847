/* Keeps a broker's backup of the metadata current, and checks ZooKeeper against it.
 *
 * It has a thread of its own, and each log directory has another, so a hung disk delays neither the other
 * directories nor a registration. Call everything on the control loop, unless stated. */
#pragma once

#include "backup/backup_store.h"
#include "base/reason.h"
#include "mirror/mirror.h"

struct keeper;

enum keeper_finding {
        KEEPER_CURRENT,
        KEEPER_UNUSABLE, /* `why` */
        KEEPER_UNKNOWN,  /* `error`: ZooKeeper could not be read */
};

struct keeper_result {
        enum keeper_finding finding;
        int error;
        struct reason why;
};

/* Copied. The callbacks run on @loop. */
struct keeper_options {
        struct zk *zk;
        struct mirror *mirror;
        struct loop *loop;
        int32_t broker_id;
        const char
                *cluster_id; /* borrowed; filled in before the first keeper_resume(), and constant after it */
        /* The @i-th log directory: NULL behind the last, "" if it has failed. Any thread. */
        const char *(*dir)(size_t i, void *userdata);
        /* As metadata_cache_each_reassigned(). Any thread. */
        uint64_t (*each_reassigned)(uint64_t since, void (*fn)(const char *topic, void *arg), void *arg,
                                    void *userdata);
        void (*on_checked)(const struct keeper_result *result, void *userdata);
        void (*on_unusable)(const char *why, void *userdata); /* while the broker is registered */
        void *userdata;
};

/* Reads the directories' backups with backup_collect(), and sets aside those that are foreign to @self. The
 * results start zeroed. Blocks; any thread. */
void keeper_load(const struct keeper_options *o, const struct backup_finder *self, struct backup *ret,
                 struct backup *ret_rival);
/* Takes the content of @last and @rival. */
int keeper_new(const struct keeper_options *o, struct backup *last, struct backup *rival, struct keeper **ret)
        must_check;
/* Before the ZooKeeper client is freed. No callback follows. Accepts NULL. It @flushes a backup that is due,
 * so pass true only if ZooKeeper has just responded. */
void keeper_stop(struct keeper *k, bool flushes);
/* After the client is freed, in a later task of the loop. */
struct keeper *keeper_free(struct keeper *k);

/* Call it before each registration. It suspends the backups. The first check that finds ZooKeeper current
 * records there that this broker has started. Only the latest check reports. -ENOMEM. */
int keeper_check(struct keeper *k) must_check;
/* The broker has registered, or has reconnected in the same session. */
void keeper_resume(struct keeper *k);
/* Of the recovery that the first successful check has found; 0: none. */
int64_t keeper_recovery_id(const struct keeper *k);
/* The controller has sent metadata. It has partition states if @states_version has changed. */
void keeper_note_states(struct keeper *k, uint64_t states_version, uint64_t assignments_version,
                        int32_t highest_leader_epoch);
