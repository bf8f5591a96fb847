#include "health/disk_probe.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "health/reserve_core.h"

#define RESERVE_FILE ".stepdown_reserve"
#define BLOCK_BYTES  4096
#define SLOW_MS      1000

struct disk_probe {
        struct loop *owner, *loop;
        bool running;
        const char *dir;
        char *path;
        struct log_space *space;
        loop_task_fn on_change;
        void *userdata;
        struct loop_task probe_task, change_task;
        pthread_mutex_t lock; /* guards the rest; never held during I/O */
        struct disk_state state;
        bool outstanding, change_posted;
};

static int measure(const char *dir, struct volume *ret)
{
        struct statvfs v;

        if (statvfs(dir, &v) < 0)
                return -errno;
        *ret = (struct volume){.size_bytes = (int64_t)(v.f_blocks * v.f_frsize),
                               .free_bytes = (int64_t)(v.f_bavail * v.f_frsize),
                               .out_of_inodes = v.f_files > 0 && v.f_favail == 0};
        return 0;
}

/* The probed block stays allocated, so that probes also work on a full disk. */
static int resize(int fd, int64_t bytes)
{
        struct stat st;

        bytes = MAX(bytes, (int64_t)BLOCK_BYTES);
        if (fstat(fd, &st) < 0)
                return -errno;
        if (st.st_size > bytes)
                return ftruncate(fd, bytes) < 0 ? -errno : 0;
        return st.st_size < bytes ? -posix_fallocate(fd, 0, bytes) : 0;
}

/* Without the sync, the page cache would hide a device that has stopped responding. */
static int write_block(int fd)
{
        static const char zeros[BLOCK_BYTES];
        int r = fs_pwrite_full(fd, zeros, sizeof(zeros), 0);

        return r == 0 && fdatasync(fd) < 0 ? -errno : r;
}

/* -ENOSPC or -EDQUOT if the directory is full. */
static int use_reserve(struct disk_probe *p, const struct reserve_plan *plan)
{
        cleanup_with(closep) int fd = open(p->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
        int r = fd < 0 ? -errno : write_block(fd);

        if (r == 0 && plan->full)
                r = -ENOSPC;
        if (r == 0 && plan->trial_bytes > 0)
                r = resize(fd, plan->trial_bytes);
        if (r == 0)
                r = resize(fd, plan->keep_bytes);
        if (!fs_is_full(r))
                return r;
        atomic_store(&p->space->full, true); /* first, or appends would take the released space */
        if (fd >= 0)
                (void)!ftruncate(fd, BLOCK_BYTES); /* the next probe retries */
        return r;
}

static int probe(struct disk_probe *p)
{
        struct reserve_plan plan;
        struct volume v = {0};
        int r = measure(p->dir, &v);

        if (r < 0)
                return r;
        plan = reserve_plan(&v, atomic_load(&p->space->full), atomic_exchange(&p->space->exhausted, false));
        r = use_reserve(p, &plan);
        /* After another error, such as a lack of descriptors, the free space alone decides. */
        atomic_store(&p->space->full, plan.full || fs_is_full(r));
        return fs_is_full(r) ? 0 : r;
}

static void on_probe(void *userdata)
{
        struct disk_probe *p = userdata;
        int64_t began_ms = clock_mono_ms();
        struct disk_state now = {.probed = true, .error = probe(p)};
        bool post, new_error;

        now.full = atomic_load(&p->space->full);
        now.slow = clock_mono_ms() - began_ms >= SLOW_MS;
        pthread_mutex_lock(&p->lock);
        post = !p->change_posted && (!p->state.probed || p->state.wait_ticks > 0 ||
                                     p->state.full != now.full || p->state.error != now.error);
        p->change_posted |= post;
        new_error = now.error < 0 && now.error != p->state.error;
        p->state = now;
        p->outstanding = false;
        pthread_mutex_unlock(&p->lock);
        if (post)
                loop_post_task(p->owner, &p->change_task);
        if (new_error)
                slog_warning("disk-probe-failed",
                             "cannot write the reserve file of a log directory; check the disk and the "
                             "file's owner",
                             SL_STR("path", p->path), SL_ERR(now.error));
}

static void on_changed(void *userdata)
{
        struct disk_probe *p = userdata;

        pthread_mutex_lock(&p->lock);
        p->change_posted = false;
        pthread_mutex_unlock(&p->lock);
        p->on_change(p->userdata);
}

void disk_probe_tick(struct disk_probe *p)
{
        bool start;

        pthread_mutex_lock(&p->lock);
        start = !p->outstanding;
        p->state.wait_ticks += !start;
        p->outstanding = true;
        pthread_mutex_unlock(&p->lock);
        if (start)
                loop_post_task(p->loop, &p->probe_task);
}

struct disk_state disk_probe_state(struct disk_probe *p)
{
        struct disk_state state;

        pthread_mutex_lock(&p->lock);
        state = p->state;
        pthread_mutex_unlock(&p->lock);
        return state;
}

int disk_probe_new(struct loop *owner, const char *dir, struct log_space *space, loop_task_fn on_change,
                   void *userdata, struct disk_probe **ret)
{
        cleanup_with(disk_probe_freep) struct disk_probe *p = malloc(sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        *p = (struct disk_probe){.owner = owner,
                                 .dir = dir,
                                 .space = space,
                                 .on_change = on_change,
                                 .userdata = userdata,
                                 .probe_task = {.fn = on_probe, .userdata = p},
                                 .change_task = {.fn = on_changed, .userdata = p},
                                 .lock = PTHREAD_MUTEX_INITIALIZER};
        if (asprintf(&p->path, "%s/" RESERVE_FILE, dir) < 0) {
                p->path = NULL;
                return -ENOMEM;
        }
        r = loop_new("disk-probe", &p->loop);
        if (r == 0)
                r = loop_thread_start(p->loop);
        if (r < 0)
                return r;
        p->running = true;
        *ret = TAKE_PTR(p);
        return 0;
}

void disk_probe_stop(struct disk_probe *p)
{
        if (p->running) {
                loop_stop(p->loop);
                loop_thread_join(p->loop);
        }
        p->running = false;
        p->loop = loop_free(p->loop);
}

struct disk_probe *disk_probe_free(struct disk_probe *p)
{
        if (!p)
                return NULL;
        disk_probe_stop(p);
        free(p->path);
        free(p);
        return NULL;
}
