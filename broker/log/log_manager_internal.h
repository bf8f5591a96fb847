/* What the files of the log manager share; nobody else includes it. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"
#include "log/integrity_core.h"
#include "log/log_manager.h"

#define CLEAN_MARKER ".kafka_cleanshutdown"
#define LOCK_FILE    ".lock"
#define META_FILE    "meta.properties"

enum checkpoint_kind { /* of which a directory has a file each */
                       CHECKPOINT_RECOVERY,
                       CHECKPOINT_HW,
                       CHECKPOINT_START,
                       CHECKPOINT_CLEANER,
                       N_CHECKPOINTS
};

struct managed_dir {
        char *path;
        int lock_fd; /* holds the flock; opened before anything is written, so that syncfs() on it reports
                      * every failed write-back since */
        size_t n_partitions;
        atomic_bool failed;          /* serves nothing more; set once */
        bool full;                   /* the log that is being made has found no room there */
        bool clean;                  /* the marker was there */
        bool closed_by_kafka;        /* and was not empty */
        bool began_empty;            /* this process has found it without logs and without an inventory */
        bool meta_stale;             /* meta.properties has to be written */
        bool written[N_CHECKPOINTS]; /* there is a file that names some partitions */
        struct map *saved;           /* while loading: struct saved_offsets by "<topic>-<partition>" */
        struct epoch_history history;
        int64_t complete_since; /* see log_manager_inventory.c; 0: the next broker epoch */
        struct log_space space;
        struct dir_readers *readers;
        struct disk_queue *writer;
};

struct saved_offsets { /* 0: none */
        int64_t at[N_CHECKPOINTS];
};

struct managed_log {
        char *topic, *name; /* name: "<topic>-<partition>" */
        int32_t partition;
        struct managed_dir *dir;
        struct partition_log *log;
        int64_t hw;
        struct log_continuity continuity;
        int64_t found_bytes;    /* at the start, before the segments below its start offset were deleted */
        bool start_is_doubtful; /* its two checkpoints contradict each other */
        bool is_newcomer;       /* somebody has put it into its directory since the clean shutdown */
};

struct doomed_dirs { /* of deleted logs, to be removed at leisure */
        char **dirs;
        size_t n;
};

struct log_manager {
        atomic_bool verifying; /* see log_manager_set_verifying() */
        struct log_config defaults;
        int32_t broker_id;
        char *cluster_id; /* never NULL */
        struct managed_dir *dirs;
        size_t n_dirs;
        pthread_mutex_t
                lock; /* guards @logs, their hw and @doomed against the one thread that writes checkpoints */
        bool cut;     /* logs were, and the checkpoints may still say more of them */
        struct map *logs;          /* struct managed_log by name */
        bool lost_logs;            /* a directory failed at the start: what is in it is not known */
        struct doomed_dirs doomed; /* Guarded by @lock */
};

/* "…" into *ret_error (which may be NULL); returns @error. */
int manager_error(char **ret_error, int error, const char *fmt, ...) printf_like(3, 4);
int manager_path(const struct managed_dir *d, const char *name, const char *file, char out[4096]) must_check;

/* log_manager_files.c */
int manager_lock_dir(struct managed_dir *d, char **ret_error) must_check;
/* Compare with the broker and *cluster_id (filled in when it is empty). */
int manager_check_meta(struct log_manager *m, struct managed_dir *d, char **ret_error) must_check;
int manager_write_meta(const struct log_manager *m, const struct managed_dir *d) must_check;
int manager_take_marker(struct managed_dir *d) must_check; /* sets d->clean; the marker is gone afterwards */

/* log_manager_checkpoints.c */
int manager_read_checkpoints(struct managed_dir *d, char **ret_error) must_check; /* into d->saved */
/* A log that had a partition's name was deleted (it is @doomed now), and it is not certain that the files
 * were written since: what they say may be the deleted one's, and the new one would lose records by it. */
void manager_forget_saved(struct managed_dir *d, const char *doomed);
int manager_write_checkpoint(struct log_manager *m, struct managed_dir *d, enum checkpoint_kind kind)
        must_check;

/* Remember a deleted log's directory; or, without memory for that, remove it here. */
int manager_doom_dir(struct log_manager *m, const char *path) must_check;
/* Remove them. Long; any thread. */
void manager_remove_dirs(const struct doomed_dirs *doomed);
struct doomed_dirs manager_take_doomed(struct log_manager *m);
void manager_forget_dirs(struct doomed_dirs *doomed); /* the next start finds them again */

/* log_manager_inventory.c */
void manager_read_inventory(struct log_manager *m, struct managed_dir *d); /* after the logs are loaded */
int manager_write_inventory(const struct log_manager *m, const struct managed_dir *d) must_check;

/* log_manager_failure.c */
/* The disk's, and not one that passes or that the operator has to mend before a start? */
bool manager_is_disk_error(int error);
/* Go on without @d after @error: 0, and *error_text is freed and reported. Else @error: it was the last one
 * that was left, or no disk error. */
int manager_fail_at_start(struct log_manager *m, struct managed_dir *d, int error, char **error_text)
        must_check;
void manager_drop_failed(struct log_manager *m); /* at the start: the logs of directories that failed */
/* The same later: its logs refuse everything from now on. Any thread. */
int manager_fail_running(struct log_manager *m, struct managed_dir *d, int error) must_check;

/* log_manager_load.c */
struct managed_log *managed_log_new(struct managed_dir *d, const char *topic, int32_t partition);
struct managed_log *managed_log_free(struct managed_log *l);
DEFINE_FREEP(struct managed_log, managed_log_free)
/* Gives the opened log what all logs of its directory share. */
void managed_log_attach(struct managed_log *l);
bool manager_topic_valid(const char *topic);
/* "<topic>-<partition>" into its parts; false when it is no such name. */
bool manager_split_name(const char *name, char topic[256], int32_t *ret_partition);
/* Find, open and recover what is in all directories, with @threads at once. */
int manager_load(struct log_manager *m, int threads, char **ret_error) must_check;
/* l->continuity, unless the log has been set aside since. */
struct log_continuity manager_continuity(const struct managed_log *l);
