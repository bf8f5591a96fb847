/* A watch on each znode would make the C client exceed ZooKeeper's packet limit when it reconnects. So the
 * keeper watches the notification directories, and reads everything again when one of them or an assignment
 * changes. */
#include "backup/keeper.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "backup/file_writer.h"
#include "base/clock.h"
#include "base/slog.h"
#include "security/acl_znodes.h"
#include "zk/znode.h"

#define PAUSE_MIN_MS 200
#define PAUSE_MAX_MS 5000
#define PAUSE_FACTOR 10 /* times the duration of the last pass */
#define RETRY_MS     2000
#define RUN_THE_COMMAND                                                                                      \
        "stop all brokers, and run stepdown recover-metadata with this broker's log directories"

static const char *const feed_paths[] = {ZNODE_TOPICS, ZNODE_CONFIG_CHANGES, ZNODE_ACL_CHANGES,
                                         ZNODE_ACL_EXTENDED_CHANGES};

struct keeper {
        struct keeper_options o;
        struct loop *loop;
        atomic_bool running, registered;

        /* From the control loop. */
        uint64_t checks, assignments_version;
        bool flushes;
        _Atomic int32_t leader_epoch;
        atomic_bool due, znodes_stale;

        /* On the keeper's thread. */
        struct zk_admin *admin;
        struct loop_timer *timer;
        struct feed {
                struct keeper *keeper;
                const char *path;
                bool watched;
        } feeds[ARRAY_SIZE(feed_paths)];
        struct backup last;
        bool has_served;    /* the broker may remember epochs that a restored ZooKeeper lacks */
        bool loss_accepted; /* until the next serial number, ZooKeeper is known to be behind `last` */
        bool failing;
        int64_t pause_until_ms;
        struct file_writer **writers;
        size_t n_writers;
};

/* A result on its way between the threads. */
struct message {
        struct keeper *keeper;
        struct loop_task task;
        uint64_t check; /* 0: it was not requested */
        struct keeper_result result;
};

void keeper_load(const struct keeper_options *o, struct backup *ret)
{
        const char *dir;

        for (size_t i = 0; (dir = o->dir(i, o->userdata)); i++) {
                cleanup_with(backup_done) struct backup found = {0};
                int r = dir[0] ? backup_load(dir, &found) : 0;

                if (r < 0 && r != -ENOENT)
                        slog_warning("metadata-backup-unreadable",
                                     "cannot read the backup of ZooKeeper's metadata; writing a new one",
                                     SL_STR("dir", dir), SL_ERR(r));
                if (found.serial > ret->serial) {
                        backup_done(ret);
                        *ret = found;
                        found.znodes = NULL;
                }
        }
}

/* --- the check --- */

/* The broker is starting, and ZooKeeper has lost writes that no recovery has brought back. */
static int judge_loss(struct keeper *k, struct keeper_result *ret)
{
        cleanup_with(backup_done) struct backup present = {.leader_epoch = k->last.leader_epoch};
        int r = backup_read_znodes(k->admin, &present.znodes);
        const char *lost = r == 0 ? backup_find_loss(&k->last, present.znodes) : NULL;

        /* An outdated assignment deletes replicas, an outdated setting expires records, an outdated ACL opens
         * access. */
        if (lost) {
                ret->finding = KEEPER_UNUSABLE;
                reason_format(&ret->why,
                              "ZooKeeper has gone back in time, and its %.300s differs from this broker's "
                              "backup: " RUN_THE_COMMAND,
                              lost);
                return 0;
        }
        ret->finding = KEEPER_RESTORED;
        if (r == 0)
                r = backup_raise_producer_ids(k->admin, &k->last);
        /* The controller would take a partition without a state for a new one, with empty logs. */
        return r ?: backup_write_states(k->admin, &present, false);
}

static int judge(struct keeper *k, struct backup_marks *marks, struct keeper_result *ret)
{
        int r = backup_read_marks(k->admin, k->o.broker_id, marks);
        enum backup_standing standing;

        if (r < 0)
                return r;
        standing = backup_judge(&k->last, marks);
        ret->finding = KEEPER_UNUSABLE;
        if (standing == ZOOKEEPER_RECOVERING) {
                reason_format(&ret->why,
                              "stepdown recover-metadata has not finished: wait for it, or run it again");
        } else if (standing == ZOOKEEPER_CURRENT || (k->loss_accepted && k->registered)) {
                ret->finding = KEEPER_CURRENT;
        } else if (k->has_served) {
                reason_format(
                        &ret->why,
                        "ZooKeeper has gone back in time while this broker was running: " RUN_THE_COMMAND);
        } else {
                ret->finding = KEEPER_CURRENT;
                r = standing == ZOOKEEPER_BEHIND ? judge_loss(k, ret) : 0;
                k->loss_accepted = r == 0 && ret->finding != KEEPER_UNUSABLE;
        }
        return r;
}

static void deliver(void *userdata)
{
        cleanup_with(freep) struct message *m = userdata;
        const struct keeper *k = m->keeper;

        if (k->running && m->check == 0)
                k->o.on_unusable(m->result.why.text, k->o.userdata);
        else if (k->running && m->check == k->checks)
                k->o.on_checked(&m->result, k->o.userdata);
}

static void post(struct message *m, struct loop *to, void (*fn)(void *))
{
        m->task = (struct loop_task){.fn = fn, .userdata = m};
        loop_post_task(to, &m->task);
}

static void check(void *userdata)
{
        struct message *m = userdata;
        struct backup_marks marks;

        m->result.error = m->keeper->running ? judge(m->keeper, &marks, &m->result) : -ECANCELED;
        if (m->result.error < 0)
                m->result.finding = KEEPER_UNKNOWN;
        post(m, m->keeper->o.loop, deliver);
}

int keeper_check(struct keeper *k)
{
        struct message *m = malloc(sizeof(*m));

        if (!m)
                return -ENOMEM;
        *m = (struct message){.keeper = k, .check = ++k->checks};
        k->registered = false;
        post(m, k->loop, check);
        return 0;
}

/* --- the backup --- */

static void schedule(void *userdata)
{
        struct keeper *k = userdata;

        k->due = true;
        loop_timer_arm(k->timer, MAX(k->pause_until_ms - clock_mono_ms(), INT64_C(0)), 0);
}

static void on_changed(const char *path, void *userdata)
{
        struct feed *f = userdata;

        (void)path;
        f->watched = false;
        schedule(f->keeper);
}

static void on_absent(const struct zk_result *res, void *userdata)
{
        if (res->r != -ENOENT)
                on_changed(NULL, userdata);
}

static void on_watching(const struct zk_result *res, void *userdata)
{
        struct feed *f = userdata;
        struct keeper *k = f->keeper;

        if (res->r == 0 || res->r == -EPERM || !k->running)
                return;
        if (res->r != -ENOENT || zk_exists(k->o.zk, k->loop, f->path, on_changed, on_absent, f) < 0)
                on_changed(NULL, f);
}

/* A session's requests run in order, so the watches are set before the reads that follow. */
static int watch_feeds(struct keeper *k)
{
        int r = 0;

        for (struct feed *f = k->feeds; r == 0 && f < k->feeds + ARRAY_SIZE(k->feeds); f++) {
                if (f->watched)
                        continue;
                r = zk_children(k->o.zk, k->loop, f->path, on_changed, on_watching, f);
                f->watched = r == 0;
                k->znodes_stale = true;
        }
        return r;
}

static int save(struct keeper *k)
{
        cleanup_with(buf_donep) struct buf text = {0};
        int r = backup_format(&k->last, &text);

        for (size_t i = 0; r == 0 && i < k->n_writers; i++)
                if (k->writers[i] && k->o.dir(i, k->o.userdata)[0])
                        r = file_writer_submit(k->writers[i], &text);
        return r;
}

/* The serial number also rises when only partition states have changed, so that the broker notices a restore
 * that brings back old ISRs. */
static int renew(struct keeper *k, const struct backup_marks *marks, int64_t began_ms)
{
        int64_t serial = MAX(marks->serial, k->last.serial) + 1, written_ms = 0;
        json_auto_t *znodes = NULL;
        int r = watch_feeds(k);

        if (r == 0 && atomic_exchange(&k->znodes_stale, false))
                r = zk_admin_sync(k->admin) ?: backup_read_znodes(k->admin, &znodes);
        if (r == 0)
                r = backup_read_counters(k->admin, &k->last);
        if (r == 0)
                r = backup_write_serial(k->admin, k->o.broker_id, serial, &written_ms);
        if (r < 0)
                return r;
        k->loss_accepted = false;
        k->last.serial = serial;
        k->last.recovery_id = MAX(k->last.recovery_id, marks->recovery_id);
        k->last.leader_epoch = MAX(k->last.leader_epoch, atomic_load(&k->leader_epoch));
        if (znodes)
                k->last.read_ms = MAX(written_ms - (clock_mono_ms() - began_ms), INT64_C(0));
        if (znodes && !json_equal(znodes, k->last.znodes)) {
                json_decref(k->last.znodes);
                k->last.znodes = TAKE_PTR(znodes);
                k->last.changed_ms = k->last.read_ms;
        }
        return save(k);
}

/* A restored ZooKeeper that still knows the broker's session accepts it again, so every pass checks first. */
static int run_pass(struct keeper *k, int64_t began_ms)
{
        cleanup_with(freep) struct message *m = calloc(1, sizeof(*m));
        struct backup_marks marks = {0};
        int r;

        k->has_served = true;
        r = m ? judge(k, &marks, &m->result) : -ENOMEM;
        if (r < 0)
                return r;
        if (m->result.finding == KEEPER_CURRENT)
                return renew(k, &marks, began_ms);
        m->keeper = k;
        post(TAKE_PTR(m), k->o.loop, deliver);
        return 0;
}

static int on_timer(struct loop *l, void *userdata)
{
        int64_t began_ms = clock_mono_ms(), pause_ms;
        struct keeper *k = userdata;
        int r;

        (void)l;
        k->due = false;
        if (!k->running || !k->registered || !zk_is_connected(k->o.zk))
                return 0;
        r = run_pass(k, began_ms);
        pause_ms = MAX((clock_mono_ms() - began_ms) * PAUSE_FACTOR, (int64_t)PAUSE_MIN_MS);
        k->pause_until_ms = clock_mono_ms() + (r < 0 ? RETRY_MS : MIN(pause_ms, (int64_t)PAUSE_MAX_MS));
        if (r < 0 && !k->failing && zk_is_connected(k->o.zk))
                slog_warning("metadata-backup-failed", "cannot back up ZooKeeper's metadata; retrying",
                             SL_STR("why", zk_admin_error(k->admin)), SL_ERR(r));
        k->failing = r < 0;
        if (r < 0) {
                k->znodes_stale = true;
                schedule(k);
        }
        return 0;
}

static void request_pass(struct keeper *k)
{
        if (k->running && !atomic_exchange(&k->due, true) && loop_post(k->loop, schedule, k) < 0)
                k->due = false;
}

void keeper_resume(struct keeper *k)
{
        k->znodes_stale = true;
        k->registered = true;
        request_pass(k);
}

void keeper_note_states(struct keeper *k, uint64_t assignments_version, int32_t highest_leader_epoch)
{
        if (assignments_version != k->assignments_version)
                k->znodes_stale = true;
        k->assignments_version = assignments_version;
        k->leader_epoch = MIN(highest_leader_epoch, ZNODE_MAX_EPOCH);
        request_pass(k);
}

/* --- life --- */

static int add_writers(struct keeper *k)
{
        size_t n = 0;
        int r = 0;

        while (k->o.dir(n, k->o.userdata))
                n++;
        k->writers = calloc(n + 1, sizeof(struct file_writer *));
        if (!k->writers)
                return -ENOMEM;
        k->n_writers = n;
        for (size_t i = 0; r == 0 && i < n; i++) {
                const char *dir = k->o.dir(i, k->o.userdata);

                r = dir[0] ? file_writer_new(dir, &k->writers[i]) : 0;
        }
        return r;
}

int keeper_new(const struct keeper_options *o, struct backup *last, struct keeper **ret)
{
        struct keeper *k = malloc(sizeof(*k));
        int r;

        if (!k)
                return -ENOMEM;
        *k = (struct keeper){.o = *o, .last = *last, .running = true};
        *last = (struct backup){0};
        for (size_t i = 0; i < ARRAY_SIZE(k->feeds); i++)
                k->feeds[i] = (struct feed){.keeper = k, .path = feed_paths[i]};
        r = add_writers(k);
        if (r == 0)
                r = zk_admin_attach(o->zk, &k->admin);
        if (r == 0)
                r = loop_new("backup", &k->loop);
        if (r == 0)
                r = loop_add_timer(k->loop, on_timer, k, &k->timer);
        if (r == 0)
                r = loop_thread_start(k->loop);
        *ret = r < 0 ? keeper_free(k) : k;
        return r;
}

/* A change from just before the stop must not be missing from the backup. */
static void finish(void *userdata)
{
        struct keeper *k = userdata;

        if (k->due && k->flushes)
                (void)on_timer(k->loop, k);
        k->running = false;
        loop_stop(k->loop);
}

void keeper_stop(struct keeper *k, bool flushes)
{
        struct loop_task last = {.fn = finish, .userdata = k};

        if (!k)
                return;
        k->flushes = flushes;
        loop_post_task(k->loop, &last);
        loop_thread_join(k->loop);
}

struct keeper *keeper_free(struct keeper *k)
{
        if (!k)
                return NULL;
        (void)loop_free(k->loop);
        (void)zk_admin_close(k->admin);
        for (size_t i = 0; i < k->n_writers; i++)
                (void)file_writer_free(k->writers[i]);
        free(k->writers);
        backup_done(&k->last);
        free(k);
        return NULL;
}
