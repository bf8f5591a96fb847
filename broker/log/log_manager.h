/* The log directories of a broker: lock, meta.properties, checkpoints, clean-shutdown marker, and the logs in
 * them. Calls from one thread (the control thread) unless said otherwise. */
#pragma once

#include "base/uuid.h"
#include "log/log_space.h"
#include "log/partition_log.h"
#include "wire/log_report.h"

struct log_manager;

struct log_manager_options {
        const char *log_dirs; /* comma-separated (log.dirs) */
        int32_t broker_id;
        struct log_config defaults;
        int recovery_threads;
        int64_t memory_limit_bytes; /* 0: unknown */
};

/* Create missing directories, take the flock of each (-EBUSY: another broker runs on it), check
 * meta.properties
 * (-EINVAL: another broker.id or cluster.id; *ret_error says both and the fix), remove the clean marker at
 * the start of loading (KAFKA-10471), load and recover every "<topic>-<partition>" directory. @cluster_id
 * NULL: take what the file says. -EBADMSG: a checkpoint is malformed (KAFKA-509). -EEXIST: a partition is in
 * two directories. *ret_error (to be freed) names the file or directory after every error. Of several
 * directories one whose disk fails is left out (KIP-112): log_manager_dir_failed(). */
int log_manager_open(const struct log_manager_options *o, const char *cluster_id, struct log_manager **ret,
                     char **ret_error) must_check;
/* Clean shutdown: flush all logs, write the checkpoints, then the clean marker, release the locks. Frees @m
 * whatever it returns; a directory in which something failed gets no marker and is recovered at the next
 * start. */
int log_manager_close_clean(struct log_manager *m) must_check;
struct log_manager *log_manager_free(struct log_manager *m); /* without flush and marker, as after a crash */
DEFINE_FREEP(struct log_manager, log_manager_free)

/* The @i-th entry of log.dirs; NULL behind the last. Any thread. */
const char *log_manager_dir(const struct log_manager *m, size_t i);
/* Is it out of service? Any thread. */
bool log_manager_dir_failed(const struct log_manager *m, size_t i);
/* Cancels the queued background I/O, and waits until its callbacks have returned. */
void log_manager_cancel_io(struct log_manager *m);
/* The free-space flags of the @i-th entry, valid as long as @m. Any thread. */
struct log_space *log_manager_dir_space(struct log_manager *m, size_t i);
/* Are all entries out of service? Any thread. */
bool log_manager_all_failed(const struct log_manager *m);
/* Did one fail at the start? Then a log that is not known may be there, and must not be made anew elsewhere
 * (KAFKA-10314). */
bool log_manager_lost_logs(const struct log_manager *m);
const char *log_manager_cluster_id(const struct log_manager *m); /* "" when unknown yet */
/* Writes meta.properties. -EEXIST: it has another one already. */
int log_manager_set_cluster_id(struct log_manager *m, const char *cluster_id) must_check;

/* The log of a partition, created if @create in the directory with the fewest partitions. The manager owns
 * it. -ENOENT; -EINVAL: no topic name. */
int log_manager_get(struct log_manager *m, const char *topic, int32_t partition, bool create,
                    struct partition_log **ret) must_check;
/* Call before log_manager_get() for a log that should exist. If it does not, it is created in a directory
 * that was empty at the start, if there is one. A volume that is mounted there later then replaces the new
 * log. In any other directory, it would pass for the old one after a crash. @topic must be valid. */
void log_manager_recreate(struct log_manager *m, const char *topic, int32_t partition);
/* Gone at once for everybody; the files go with the next log_manager_write_recovery_points(), or at the next
 * start: to unlink thousands would keep the control thread for seconds. After an error but -ENOENT it is
 * still there, refuses everything, and can be deleted once more. */
int log_manager_delete(struct log_manager *m, const char *topic, int32_t partition) must_check;

/* Whether there is a log that no clean shutdown vouches for, or the previous process left its verification
 * unfinished. Only before the broker registers. */
bool log_manager_has_unverified(const struct log_manager *m);
/* Whether the verification after a crash is unfinished. A clean shutdown stores it. [any thread] */
void log_manager_set_verifying(struct log_manager *m, bool verifying);
/* The broker has registered in @broker_epoch. A clean shutdown stores it with the logs. */
void log_manager_add_broker_epoch(struct log_manager *m, int64_t broker_epoch);
/* Stores those epochs now, so that a crash is not mistaken for a restored snapshot. Waits for the disks. */
void log_manager_store_broker_epochs(const struct log_manager *m);
/* Whether the log still holds everything that it held in the broker epoch @in_sync_epoch (0: unknown). */
enum log_integrity log_manager_integrity(const struct log_manager *m, const char *topic, int32_t partition,
                                         int64_t in_sync_epoch);
/* Whether the log's directory is a copy from before that broker epoch, or a new one from after it. */
bool log_manager_is_restored(const struct log_manager *m, const char *topic, int32_t partition,
                             int64_t in_sync_epoch);
/* Whether the broker has had the same directories since @broker_epoch, and has missed no log in them. */
bool log_manager_is_complete_since(const struct log_manager *m, int64_t broker_epoch);
/* Report every log as damaged for all earlier broker epochs, so that the controller compares all replicas. */
void log_manager_distrust_all(struct log_manager *m);

/* The id of the topic whose partition this is (partition.metadata), so that a topic of the same name that was
 * made anew does not take over the old one's log. -ENOENT: no such partition, or no id yet. */
int log_manager_topic_id(const struct log_manager *m, const char *topic, int32_t partition, struct uuid *ret)
        must_check;
/* 0 also when it is that id already. -EEXIST: it is another topic's. -ENOENT. */
int log_manager_set_topic_id(struct log_manager *m, const char *topic, int32_t partition,
                             const struct uuid *id) must_check;

/* A directory in which a checkpoint cannot be written because of its disk fails, and every log in it with it;
 * that is no error of the two functions that write them, which go on with the others.
 *
 * High watermarks: what the checkpoint said at open (0 when missing, at most the log's end: KAFKA-539) or was
 * told since, and writing all of them (atomic, one file a dir). Partitions that are not in @hws keep what
 * they have, so that the file always names every hosted partition (KAFKA-769, 851, 858, 1647). */
int64_t log_manager_checkpointed_hw(const struct log_manager *m, const char *topic, int32_t partition);
struct log_hw {
        const char *topic;
        int32_t partition;
        int64_t hw;
};
int log_manager_write_hw_checkpoint(struct log_manager *m, const struct log_hw *hws, size_t n)
        must_check; /* [any one thread] */
/* Was a log truncated since they were written? They may say that more of it is safely on disk than is, so it
 * is time to write them, whether a high watermark has changed or not. [the same thread] */
bool log_manager_has_cut(struct log_manager *m);
/* Flush the logs that sealed a segment since the last time, unlink what retention and log_manager_delete()
 * left, and write the recovery points. Long: not from the control thread. [any one thread, no log's lock
 * held] */
int log_manager_write_recovery_points(struct log_manager *m) must_check;
/* Called for every log. */
void log_manager_each(struct log_manager *m,
                      void (*fn)(const char *topic, int32_t partition, struct partition_log *l, void *ud),
                      void *userdata);
