#include "backup/backup_updater.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "backup/file_writer.h"
#include "backup/leftover_core.h"
#include "backup/recent_core.h"
#include "base/clock.h"
#include "base/slog.h"
#include "zk/znode.h"

#define PAUSE_MIN_MS    200
#define PAUSE_MAX_MS    5000
#define PAUSE_FACTOR    10 /* times the duration of the last pass */
#define RETRY_MS        2000
#define MAX_RACES       100 /* for the lineage, in one pass; another broker has won each */
#define RUN_THE_COMMAND "run stepdown recover-metadata with every broker's log directories"

struct backup_updater {
        struct backup_updater_options o;
        struct loop *loop;
        atomic_bool running, registered;
        _Atomic int64_t recovery_id;

        /* From the control loop. */
        uint64_t checks, states_version, assignments_version;
        bool flushes;
        _Atomic int32_t leader_epoch;
        atomic_bool due, znodes_stale;

        /* On the updater's thread. */
        struct zk_admin *admin;
        struct loop_timer *timer;
        struct mirror_sync sync;     /* the last one */
        uint64_t cached_assignments; /* the version up to which the mirror has forgotten reassigned topics */
        struct backup last;
        struct content_index index;       /* of `last`, once the broker has started */
        uint64_t last_clock;              /* of the mirror, when it last equalled `last`; 0: never */
        bool is_torn;                     /* `last` has only part of a change, and must not be saved */
        struct backup rival;              /* until the broker has started */
        char writer[LINEAGE_WRITER_SIZE]; /* of this process's steps in the lineage */
        bool has_started;                 /* the broker may remember epochs that a restored ZooKeeper lacks */
        bool failing;
        int64_t pause_until_ms;
        struct file_writer **writers;
        size_t n_writers;
};

/* A result on its way between the threads. */
struct message {
        struct backup_updater *backup_updater;
        struct loop_task task;
        uint64_t check; /* 0: it was not requested */
        struct backup_updater_result result;
};

/* Once the broker has joined a cluster, a backup without an owner would pass for its own. */
static void set_aside(const char *dir, const char *why)
{
        int r = backup_set_aside(dir);

        slog_warning("metadata-backup-foreign",
                     "ignoring a metadata backup from an earlier use of this directory", SL_STR("dir", dir),
                     SL_STR("why", why), SL_STR("file", r < 0 ? BACKUP_FILE : BACKUP_FOREIGN_FILE));
}

void backup_updater_load(const struct backup_updater_options *o, const struct backup_finder *self,
                         struct backup *ret, struct backup *ret_rival)
{
        const char *dir;

        for (size_t i = 0; (dir = o->dir(i, o->userdata)); i++) {
                cleanup_with(backup_done) struct backup found = {0};
                int r = dir[0] ? backup_load(dir, &found) : 0;
                const char *why_foreign = found.znodes ? backup_why_foreign(&found.owner, self) : NULL;

                if (r < 0 && r != -ENOENT)
                        slog_warning("metadata-backup-unreadable",
                                     "cannot read the backup of ZooKeeper's metadata; writing a new one",
                                     SL_STR("dir", dir), SL_ERR(r));
                if (why_foreign)
                        set_aside(dir, why_foreign);
                else
                        backup_collect(ret, ret_rival, &found);
        }
}

static int build_index(struct backup_updater *k)
{
        assert(k->has_started); /* until then, `last` may be exchanged for its rival */
        return k->index.reassigning ? 0 : content_index_build(&k->index, k->last.znodes);
}

static int save(struct backup_updater *k)
{
        cleanup_with(buf_donep) struct buf text = {0};
        int r = build_index(k) ?: backup_format(&k->last, &k->index.members, &text);

        for (size_t i = 0; r == 0 && i < k->n_writers; i++)
                if (k->writers[i] && k->o.dir(i, k->o.userdata)[0])
                        r = file_writer_submit(k->writers[i], &text);
        return r;
}

/* --- the check --- */

struct reading { /* of ZooKeeper */
        struct backup_marks marks;
        int64_t serial;
};

static void reading_done(struct reading *z)
{
        backup_marks_done(&z->marks);
}

/* Why the broker must not use this ZooKeeper, or NULL. */
static const char *objection(struct backup_updater *k, const struct reading *z)
{
        enum backup_standing standing = backup_judge_both(&k->last, &k->rival, z->serial, &z->marks);

        /* A topic may exist without its settings or its ACLs yet. */
        if (z->marks.recovering)
                return "stepdown recover-metadata has not finished: wait for it, or run it again";
        /* The process remembers partition states and a controller epoch from before. */
        if (k->has_started && z->marks.recovery_id > k->recovery_id)
                return "stepdown recover-metadata has run while this broker was running: start the broker "
                       "again";
        if (k->has_started && standing != ZOOKEEPER_CURRENT)
                return "ZooKeeper has gone back in time while this broker was running: " RUN_THE_COMMAND;
        /* An outdated assignment deletes replicas, an outdated setting expires records, an outdated ACL opens
         * access, and an outdated partition state elects a replica that lacks records. */
        if (standing == ZOOKEEPER_BEHIND)
                return "ZooKeeper has gone back in time: " RUN_THE_COMMAND;
        if (standing == ZOOKEEPER_INCOMPLETE)
                return "ZooKeeper has gone back in time, and was recovered without this broker's backup, "
                       "which "
                       "may have later changes: " RUN_THE_COMMAND;
        return NULL;
}

static int judge(struct backup_updater *k, struct reading *z, struct backup_updater_result *ret)
{
        int r = backup_read_marks(k->admin, &z->marks)
                        ?: backup_read_serial(k->admin, k->o.broker_id, &z->serial);
        const char *why = r == 0 ? objection(k, z) : NULL;

        ret->finding = why ? BACKUP_UPDATER_UNUSABLE : BACKUP_UPDATER_CURRENT;
        if (why)
                reason_format(&ret->why, "%s", why);
        return r;
}

/* The serial number also rises when only partition states have changed, so that the broker notices a restore
 * that brings back old ISRs. */
static int raise_serial(struct backup_updater *k, const struct reading *z)
{
        int64_t serial = MAX(z->serial, k->last.serial) + 1;
        int r = backup_write_serial(k->admin, k->o.broker_id, z->serial, serial);

        if (r == 0)
                k->last.serial = serial;
        return r;
}

static void keep_displaced(struct backup_updater *k)
{
        slog_warning("metadata-backup-kept",
                     "ZooKeeper's metadata may lack changes that this broker's backup has; keeping a copy of "
                     "the backup in each log directory, with the serial number as its suffix",
                     SL_STR("file", BACKUP_FILE), SL_INT("serial", k->last.serial));
        for (size_t i = 0; i < k->n_writers; i++)
                if (k->writers[i])
                        file_writer_keep_present(k->writers[i], k->last.serial);
}

/* Before the broker can lead, both ZooKeeper and its backup show on which branch of the history it runs. A
 * recovery needs that to tell which replicas can have the committed records. -ESTALE: check again. */
static int record_start(struct backup_updater *k, struct reading *z)
{
        bool is_displaced =
                backup_is_displaced(&k->last, &z->marks) || backup_is_displaced(&k->rival, &z->marks);
        int r = lineage_extend(&z->marks.lineage, k->writer) ?: backup_write_lineage(k->admin, &z->marks);

        if (r == -ENOENT && !k->last.znodes) /* a new cluster, whose chroot the registration creates */
                r = 0;
        if (r == 0 && is_displaced)
                keep_displaced(k);
        if (r == 0 && k->last.znodes)
                r = raise_serial(k, z);
        if (r < 0)
                return r;
        if (k->last.znodes && k->last.recovery_id != z->marks.recovery_id)
                slog_warning("zookeeper-restore-accepted",
                             "stepdown recover-metadata has rebuilt ZooKeeper since this "
                             "broker last ran; the controller will compare the replicas instead of trusting "
                             "their ISRs");
        k->has_started = true;
        backup_done(&k->rival);
        k->recovery_id = k->last.recovery_id = z->marks.recovery_id;
        if (!k->last.znodes)
                return 0;
        if (lineage_records(&z->marks.lineage, backup_content_digest(&k->last)))
                lineage_assign(&k->last.lineage, &z->marks.lineage);
        return save(k);
}

static int run_check(struct backup_updater *k, struct backup_updater_result *ret)
{
        int r = -ESTALE;

        for (int i = 0; r == -ESTALE && i < MAX_RACES && k->running; i++) {
                cleanup_with(reading_done) struct reading z = {0};

                r = judge(k, &z, ret);
                if (r == 0 && ret->finding == BACKUP_UPDATER_CURRENT && !k->has_started)
                        r = record_start(k, &z);
        }
        return r;
}

static void deliver(void *userdata)
{
        cleanup_with(freep) struct message *m = userdata;
        const struct backup_updater *k = m->backup_updater;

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

        m->result.error = run_check(m->backup_updater, &m->result);
        if (m->result.error < 0)
                m->result.finding = BACKUP_UPDATER_UNKNOWN;
        post(m, m->backup_updater->o.loop, deliver);
}

int backup_updater_check(struct backup_updater *k)
{
        struct message *m = malloc(sizeof(*m));

        if (!m)
                return -ENOMEM;
        *m = (struct message){.backup_updater = k, .check = ++k->checks};
        k->registered = false;
        post(m, k->loop, check);
        return 0;
}

/* --- the backup --- */

static void schedule(void *userdata)
{
        struct backup_updater *k = userdata;

        k->due = true;
        loop_timer_arm(k->timer, MAX(k->pause_until_ms - clock_mono_ms(), INT64_C(0)), 0);
}

static void on_mirror_changed(void *userdata)
{
        struct backup_updater *k = userdata;

        if (mirror_version(k->o.mirror, MIRROR_ALL) <= k->sync.version)
                return;
        k->znodes_stale = true;
        schedule(k);
}

static void forget_path(const char *path, void *cache)
{
        (void)mirror_core_forget(cache, path);
}

/* It may have been deleted and created again, which writes its settings without a notification. */
static void forget_topic(const char *topic, void *cache)
{
        char path[ZNODE_PATH_SIZE];

        znode_path_topic(topic, path);
        (void)mirror_core_forget(cache, path);
        znode_path_topic_config(topic, path);
        (void)mirror_core_forget(cache, path);
}

struct outdated {
        struct backup_updater *backup_updater;
        const struct backup_marks *marks; /* NULL: everything is */
};

/* On the mirror's thread, while the updater's thread waits. */
static void forget_outdated(struct mirror_core *c, void *userdata)
{
        const struct outdated *o = userdata;
        struct backup_updater *k = o->backup_updater;
        const char *path;
        json_t *unused;

        k->cached_assignments = k->o.each_reassigned(k->cached_assignments, forget_topic, c, k->o.userdata);
        /* A reassignment can end without a change of the replicas. */
        json_object_foreach(k->index.reassigning, path, unused)
        {
                forget_path(path, c);
        }
        if (o->marks)
                recent_each_difference(o->marks, &k->last, forget_path, c);
        else
                mirror_core_forget_all(c, MIRROR_ALL);
}

/* The content that a pass has read. */
struct draft {
        json_t *changes;    /* of the last backup's znodes */
        struct backup rest; /* only `deleting` */
        uint64_t clock;     /* of the mirror */
        int64_t digest;     /* backup_content_digest() */
};

static void draft_done(struct draft *d)
{
        json_decref(d->changes);
        backup_done(&d->rest);
}

/* It fails while a missing znode cannot be marked, and so the backup keeps the proof that it existed. */
static int copy_mirror(struct backup_updater *k, struct outdated *o, struct draft *ret)
{
        const struct mirror_core *c;
        int r;

        k->sync = (struct mirror_sync){
                .scopes = MIRROR_ALL, .forget = forget_outdated, .userdata = o, .marks_missing = true};
        r = mirror_sync(k->o.mirror, &k->sync);
        if (r < 0)
                return r;
        k->sync.why[0] = '\0';
        json_decref(ret->changes);
        ret->changes = json_object();
        c = mirror_lock(k->o.mirror);
        r = ret->changes ? backup_read_changes(c, k->last_clock, k->last.znodes, &k->index, ret->changes)
                         : -ENOMEM;
        ret->clock = c->clock;
        mirror_unlock(k->o.mirror);
        r = r ?: backup_read_deleting(k->admin, &ret->rest);
        ret->digest = content_digest_after(&k->index, k->last.znodes, ret->changes) +
                      backup_digest(ret->rest.deleting);
        return r;
}

/* No part of the result is older than the content that @marks records. */
static int read_content(struct backup_updater *k, const struct backup_marks *marks, struct draft *ret)
{
        int r = copy_mirror(k, &(struct outdated){k, marks}, ret);

        if (r < 0 || recent_explains(marks, &k->last, k->index.digest + backup_digest(k->last.deleting)) ||
            lineage_records(&marks->lineage, ret->digest))
                return r;
        /* Another broker has recorded a change that this one cannot locate, and so may lack. */
        return copy_mirror(k, &(struct outdated){k, NULL}, ret);
}

/* Makes @marks a lineage that records the content of @read, which was read after @marks. The write succeeds
 * only if no other broker has recorded anything meanwhile, so a later step never has older content. -ESTALE:
 * one has recorded other content, which may be newer. */
static int record_content(struct backup_updater *k, struct backup_marks *marks, const struct draft *read)
{
        const int64_t digest = read->digest, change = marks->lineage.change.number;

        for (int i = 0; !lineage_records(&marks->lineage, digest); i++) {
                int r;

                if (marks->lineage.change.number != change || marks->recovering || i == MAX_RACES)
                        return -ESTALE;
                r = lineage_record(&marks->lineage, k->writer, digest)
                            ?: recent_update(marks, &k->last, read->changes, read->rest.deleting) ?: backup_write_lineage(k->admin, marks);
                if (r == -ESTALE)
                        r = backup_read_marks(k->admin, marks);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int take_content(struct backup_updater *k, struct draft *read)
{
        int r = leftover_note_retired(&k->last, k->o.broker_id, read->changes);

        if (r < 0)
                return r;
        k->last.znodes = k->last.znodes ?: json_object();
        r = k->last.znodes ? content_apply(&k->index, k->last.znodes, read->changes) : -ENOMEM;
        k->is_torn = r < 0;
        k->last_clock = r < 0 ? 0 : read->clock;
        if (r < 0)
                return r;
        json_decref(k->last.deleting);
        k->last.deleting = TAKE_PTR(read->rest.deleting);
        return 0;
}

/* The content and the lineage of a backup change together. */
static int renew(struct backup_updater *k, struct reading *z)
{
        cleanup_with(draft_done) struct draft read = {0};
        bool is_reassigning = json_object_size(k->index.reassigning) > 0;
        bool is_stale = atomic_exchange(&k->znodes_stale, false) || is_reassigning ||
                        !k->last.lineage.writers ||
                        !lineage_records(&z->marks.lineage, k->last.lineage.digest);
        int r = is_stale ? read_content(k, &z->marks, &read) ?: record_content(k, &z->marks, &read) : 0;
        bool is_overtaken = r == -ESTALE;

        if (is_overtaken) {
                k->znodes_stale = true;
                schedule(k);
                if (!k->last.znodes || k->is_torn)
                        return 0;
                r = 0;
        }
        r = r ?: backup_read_counters(k->admin, &k->last) ?: raise_serial(k, z);
        if (r == 0 && is_stale && !is_overtaken)
                r = take_content(k, &read);
        if (r < 0)
                return r;
        if (!is_overtaken)
                lineage_assign(&k->last.lineage, &z->marks.lineage);
        k->last.owner.broker_id = k->o.broker_id;
        (void)snprintf(k->last.owner.cluster_id, sizeof(k->last.owner.cluster_id), "%s", k->o.cluster_id);
        k->last.leader_epoch = MAX(k->last.leader_epoch, atomic_load(&k->leader_epoch));
        return save(k);
}

/* A restored ZooKeeper that still knows the broker's session accepts it again, so every pass checks first. */
static int run_pass(struct backup_updater *k)
{
        cleanup_with(freep) struct message *m = calloc(1, sizeof(*m));
        cleanup_with(reading_done) struct reading z = {0};
        int r = m ? judge(k, &z, &m->result) : -ENOMEM;

        if (r < 0)
                return r;
        if (m->result.finding == BACKUP_UPDATER_CURRENT)
                return build_index(k) ?: renew(k, &z);
        m->backup_updater = k;
        post(TAKE_PTR(m), k->o.loop, deliver);
        return 0;
}

static int on_timer(struct loop *l, void *userdata)
{
        int64_t began_ms = clock_mono_ms(), pause_ms;
        struct backup_updater *k = userdata;
        int r;

        (void)l;
        k->due = false;
        if (!k->running || !k->registered || !zk_is_connected(k->o.zk))
                return 0;
        r = run_pass(k);
        pause_ms = MAX((clock_mono_ms() - began_ms) * PAUSE_FACTOR, (int64_t)PAUSE_MIN_MS);
        k->pause_until_ms = clock_mono_ms() + (r < 0 ? RETRY_MS : MIN(pause_ms, (int64_t)PAUSE_MAX_MS));
        if (r < 0 && !k->failing && zk_is_connected(k->o.zk))
                slog_warning("metadata-backup-failed", "cannot back up ZooKeeper's metadata; retrying",
                             SL_STR("why", k->sync.why[0] ? k->sync.why : zk_admin_error(k->admin)),
                             SL_ERR(r));
        k->failing = r < 0;
        if (r < 0) {
                k->znodes_stale = true;
                schedule(k);
        }
        return 0;
}

static void request_pass(struct backup_updater *k)
{
        if (k->running && !atomic_exchange(&k->due, true) && loop_post(k->loop, schedule, k) < 0)
                k->due = false;
}

void backup_updater_resume(struct backup_updater *k)
{
        k->znodes_stale = true;
        k->registered = true;
        request_pass(k);
}

int64_t backup_updater_recovery_id(const struct backup_updater *k)
{
        return k->recovery_id;
}

void backup_updater_note_states(struct backup_updater *k, uint64_t states_version,
                                uint64_t assignments_version, int32_t highest_leader_epoch)
{
        if (states_version == k->states_version)
                return;
        k->states_version = states_version;
        if (assignments_version != k->assignments_version)
                k->znodes_stale = true;
        k->assignments_version = assignments_version;
        k->leader_epoch = MIN(highest_leader_epoch, ZNODE_MAX_EPOCH);
        request_pass(k);
}

/* --- life --- */

static int add_writers(struct backup_updater *k)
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

int backup_updater_new(const struct backup_updater_options *o, struct backup *last, struct backup *rival,
                       struct backup_updater **ret)
{
        struct backup_updater *k = malloc(sizeof(*k));
        struct uuid writer = {0};
        int r;

        if (!k)
                return -ENOMEM;
        *k = (struct backup_updater){.o = *o, .last = *last, .rival = *rival, .running = true};
        *last = *rival = (struct backup){0};
        r = uuid_random(&writer) ?: add_writers(k);
        lineage_name_writer(o->broker_id, &writer, k->writer);
        if (r == 0)
                r = zk_admin_attach(o->zk, &k->admin);
        if (r == 0)
                r = loop_new("backup", &k->loop);
        if (r == 0)
                r = loop_add_timer(k->loop, on_timer, k, &k->timer);
        if (r == 0)
                r = loop_thread_start(k->loop);
        if (r == 0)
                mirror_listen(o->mirror, MIRROR_ALL, k->loop, on_mirror_changed, k);
        *ret = r < 0 ? backup_updater_free(k) : k;
        return r;
}

/* A change from just before the stop must not be missing from the backup. */
static void finish(void *userdata)
{
        struct backup_updater *k = userdata;

        if (k->due && k->flushes)
                (void)on_timer(k->loop, k);
        k->running = false;
        loop_stop(k->loop);
}

void backup_updater_stop(struct backup_updater *k, bool flushes)
{
        struct loop_task last = {.fn = finish, .userdata = k};

        if (!k)
                return;
        k->flushes = flushes;
        loop_post_task(k->loop, &last);
        loop_thread_join(k->loop);
}

struct backup_updater *backup_updater_free(struct backup_updater *k)
{
        if (!k)
                return NULL;
        (void)loop_free(k->loop);
        (void)zk_admin_close(k->admin);
        for (size_t i = 0; i < k->n_writers; i++)
                (void)file_writer_free(k->writers[i]);
        free(k->writers);
        content_index_done(&k->index);
        backup_done(&k->last);
        backup_done(&k->rival);
        free(k);
        return NULL;
}
