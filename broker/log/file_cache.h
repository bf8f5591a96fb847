/* Files that are open only while there is room: a broker serves more replicas than it may have descriptors
 * (Kafka holds three a segment open). Each segment has one `struct cached_file`; all of the process share
 * a bound, and the one unused longest is closed for another. Any thread.
 *
 * A failed write-back must reach the next sync, although the descriptor that wrote is closed by then. Linux
 * tells it to every description of the file that was open when it happened (errseq_t); who opens the file
 * later may see it or not, for it is gone when somebody else saw it or the inode left the memory. So
 * whoever wrote and is closed before a sync leaves its open file description behind in a mapping of one
 * inaccessible page, which costs no descriptor: msync() on that says what fsync() on the descriptor would
 * have. When the process may have no more mappings (vm.max_map_count) the file is synced before it is closed.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/util.h"

struct cached_file {
        const atomic_bool *gone;             /* its path may be another file's now: never opened again */
        pthread_mutex_t lock;                /* guards @fd and @pin; held for memory work */
        int fd;                              /* -1: closed */
        void *pin;                           /* of a description that was closed unsynced; else NULL */
        atomic_int users;                    /* grows under @lock only; while > 0 the file stays open */
        atomic_bool used;                    /* since the cache last looked for one to close */
        atomic_bool unsynced;                /* written to since the last sync */
        atomic_bool lost;                    /* a sync failed: written bytes may be gone */
        pthread_mutex_t syncing;             /* one at a time; see cached_file_sync() */
        struct cached_file *next, *previous; /* among the open ones. Guarded by the cache */
};

void cached_file_init(struct cached_file *f, const atomic_bool *gone);
/* Nobody uses it any more. Nothing is synced. */
void cached_file_done(struct cached_file *f);

/* The descriptor, if it is open: until cached_file_put() it stays so. -1: closed, and there is nothing to
 * put. */
int cached_file_get(struct cached_file *f);
/* Open @path for reading and writing (for reading only where the file system allows no more) with @flags, or
 * return what another thread opened meanwhile. To be put. -ENOENT also when it is gone; -EMFILE: closing
 * others did not help. */
int cached_file_open(struct cached_file *f, const char *path, int flags) must_check;
void cached_file_put(struct cached_file *f);
/* Call it after a write, before the put. */
void cached_file_wrote(struct cached_file *f);
/* fdatasync. -EIO whatever the reason is: no space, too, then means that written bytes are lost (storage that
 * promises more than it has finds out late), and a second sync that succeeds would prove nothing. */
int file_sync(int fd) must_check;
/* The same for what was written through any descriptor of it; @fd: the one that was got. -EIO also for a
 * write-back that failed since the last call, and for everybody from then on: of several that sync at once
 * the kernel tells only one. */
int cached_file_sync(struct cached_file *f, int fd) must_check;

/* open() for a short while. When the process has no descriptor left, cached files give theirs. -errno. */
int file_cache_open(const char *path, int flags) must_check;

/* The most files that are open at once. 0: half of what the process may open (RLIMIT_NOFILE), which leaves
 * the other half to connections; that is the default. */
void file_cache_set_max(size_t max);
size_t file_cache_max(void);
size_t file_cache_count(void); /* open ones */
