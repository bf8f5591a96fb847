/* The mirror's thread, watches and listeners. It watches only folders: a watch on each znode would make the
 * C client exceed ZooKeeper's packet limit when it reconnects. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "mirror/mirror_internal.h"

#define RETRY_MS    200
#define POLL_MS     5000
#define PURGE_MS    60000
#define HOUR_MS     3600000
#define REST_MAX_MS INT64_C(2000)

static const struct {
        const char *path;
        unsigned scope; /* 0: a feed, whose notifications tell */
        /* Setting a watch lists the whole folder, so it then rests for a millisecond per this many children.
         * The first change after that is noticed immediately, and further ones when the rest ends. */
        int children_per_ms;
} watched[MIRROR_N_WATCHES] = {
        {ZNODE_CONFIG_CHANGES, 0, 20},
        {ZNODE_ACL_CHANGES, 0, 20},
        {ZNODE_ACL_EXTENDED_CHANGES, 0, 20},
        /* The controller announces topics, and notifications their settings, so only the backup of a change
         * that bypasses both waits for these two. */
        {ZNODE_TOPICS, MIRROR_TOPICS, 4},
        {ZNODE_CONFIG_TOPICS, MIRROR_TOPICS, 4},
        {ZNODE_CONFIG_BROKERS, MIRROR_BROKERS, 0},
        {ZNODE_DELETE_TOPICS, MIRROR_MARKS, 0},
        {ZNODE_RECOVERY, MIRROR_MARKS, 0},
};

/* --- listeners --- */

static void notify(void *userdata)
{
        struct mirror_listener *l = userdata;

        l->is_posted = false;
        l->fn(l->userdata);
}

void mirror_listen(struct mirror *m, unsigned scopes, struct loop *loop, loop_task_fn fn, void *userdata)
{
        struct mirror_listener *l;

        pthread_mutex_lock(&m->lock);
        assert(m->n_listeners < MIRROR_MAX_LISTENERS);
        l = &m->listeners[m->n_listeners++];
        *l = (struct mirror_listener){loop, {.fn = notify, .userdata = l}, fn, userdata, scopes, false};
        pthread_mutex_unlock(&m->lock);
}

static void publish(struct mirror *m)
{
        pthread_mutex_lock(&m->lock);
        m->version++;
        for (int i = 0; i < MIRROR_N_SCOPES; i++)
                if (m->core.changed & 1U << i)
                        m->versions[i] = m->version;
        for (struct mirror_listener *l = m->listeners; l < m->listeners + m->n_listeners; l++)
                if ((l->scopes & m->core.changed) && !atomic_exchange(&l->is_posted, true))
                        loop_post_task(l->loop, &l->task);
        m->core.changed = 0;
        pthread_mutex_unlock(&m->lock);
}

uint64_t mirror_version(struct mirror *m, unsigned scopes)
{
        uint64_t version = 0;

        pthread_mutex_lock(&m->lock);
        for (int i = 0; i < MIRROR_N_SCOPES; i++)
                if (scopes & 1U << i)
                        version = MAX(version, m->versions[i]);
        pthread_mutex_unlock(&m->lock);
        return version;
}

const struct mirror_core *mirror_lock(struct mirror *m)
{
        pthread_rwlock_rdlock(&m->core_lock);
        return &m->core;
}

void mirror_unlock(struct mirror *m)
{
        pthread_rwlock_unlock(&m->core_lock);
}

/* --- watches --- */

static void run_within(struct mirror *m, int64_t delay_ms)
{
        const int64_t at_ms = clock_mono_ms() + delay_ms;

        if (loop_timer_armed(m->timer) && m->timer_ms <= at_ms)
                return;
        m->timer_ms = at_ms;
        loop_timer_arm(m->timer, delay_ms, 0);
}

static void disarm(struct mirror_watch *w, int64_t retry_ms)
{
        w->is_armed = w->is_set = false;
        run_within(w->mirror, retry_ms);
}

static void on_changed(const char *path, void *userdata)
{
        (void)path;
        disarm(userdata, 0);
}

static void on_exists(const struct zk_result *res, void *userdata)
{
        if (res->r != 0 && res->r != -ENOENT)
                disarm(userdata, res->r == -EPERM ? POLL_MS : RETRY_MS);
}

static void on_absent(const struct zk_result *res, void *userdata)
{
        ((struct mirror_watch *)userdata)->is_set = res->r == -ENOENT;
        if (res->r == 0) /* it has been created since, and this watch ignores its children */
                disarm(userdata, 0);
        on_exists(res, userdata);
}

static void on_children(const struct zk_result *res, void *userdata)
{
        struct mirror_watch *w = userdata;
        struct mirror *m = w->mirror;
        const int children_per_ms = watched[w - m->watches].children_per_ms;

        w->is_set = res->r == 0;
        if (w->is_set && children_per_ms > 0)
                w->rest_until_ms =
                        clock_mono_ms() + MIN((int64_t)res->n_children / children_per_ms, REST_MAX_MS);
        if (res->r == -ENOENT && !m->is_stopped &&
            zk_exists(m->zk, m->loop, watched[w - m->watches].path, on_changed, on_absent, w) < 0)
                disarm(w, RETRY_MS);
        on_exists(res, w);
}

/* A session's requests run in order, so the watches are set before the reads that follow. */
static int arm_watches(struct mirror *m)
{
        int r = zk_is_connected(m->zk) ? 0 : -ENOTCONN;
        const int64_t now_ms = clock_mono_ms();

        for (size_t i = 0; r == 0 && i < MIRROR_N_WATCHES; i++) {
                struct mirror_watch *w = &m->watches[i];

                /* Only a watch that is in place shows that a feed has no new notification. */
                m->must_follow |= watched[i].scope == 0 && !w->is_set;
                if (w->is_armed)
                        continue;
                if (now_ms < w->rest_until_ms) {
                        disarm(w, w->rest_until_ms - now_ms);
                        continue;
                }
                if (strcmp(watched[i].path, ZNODE_RECOVERY) == 0)
                        r = zk_exists(m->zk, m->loop, watched[i].path, on_changed, on_exists, w);
                else
                        r = zk_children(m->zk, m->loop, watched[i].path, on_changed, on_children, w);
                w->is_armed = r == 0;
                m->core.changed |= watched[i].scope;
        }
        return r;
}

/* --- work --- */

static int catch_up(struct mirror *m)
{
        int r = arm_watches(m);

        if (r == 0 && m->must_follow)
                r = reader_follow(m);
        r = r ?: reader_serve_fetches(m) ?: reader_read_settings(m);
        if (r < 0)
                run_within(m, RETRY_MS);
        return r;
}

static void end_work(struct mirror *m)
{
        publish(m);
        if ((m->polled || m->core.has_broken) && !loop_timer_armed(m->poll_timer))
                loop_timer_arm(m->poll_timer, POLL_MS, 0);
}

static int run(struct loop *l, void *userdata)
{
        struct mirror *m = userdata;
        int r;

        (void)l;
        if (m->is_stopped)
                return 0;
        r = catch_up(m);
        end_work(m);
        for (enum feed_kind kind = 0; r == 0 && kind < N_FEEDS; kind++) {
                struct mirror_feed *f = &m->feeds[kind];

                if (!atomic_exchange(&f->wants_purge, false) || clock_mono_ms() < f->purge_after_ms)
                        continue;
                if (upkeep_purge(m, kind))
                        mirror_purge(m, kind);
                else
                        f->purge_after_ms = clock_mono_ms() + PURGE_MS;
        }
        return 0;
}

static int rebuild(struct mirror *m, unsigned scopes)
{
        mirror_core_forget_all(&m->core, scopes);
        m->core.changed |= scopes;
        m->must_follow = true;
        m->polled = 0;
        return run(m->loop, m);
}

static int on_poll(struct loop *l, void *userdata)
{
        struct mirror *m = userdata;

        (void)l;
        mirror_core_forget_broken(&m->core);
        return rebuild(m, m->polled);
}

static int on_hour(struct loop *l, void *userdata)
{
        (void)l;
        return rebuild(userdata, MIRROR_ALL);
}

static void on_woken(void *userdata)
{
        struct mirror *m = userdata;

        m->is_waking = false;
        (void)run(m->loop, m);
}

void mirror_wake(struct mirror *m)
{
        if (!atomic_exchange(&m->is_waking, true))
                loop_post_task(m->loop, &m->wake_task);
}

void mirror_purge(struct mirror *m, enum feed_kind kind)
{
        m->feeds[kind].wants_purge = true;
        mirror_wake(m);
}

void mirror_fetch(struct mirror *m, struct mirror_fetch *f)
{
        f->n_read = 0;
        pthread_mutex_lock(&m->lock);
        f->is_cancelled = m->is_stopped;
        if (f->is_cancelled)
                loop_post_task(f->loop, &f->done);
        else
                list_push_back(&m->fetches, &f->link);
        pthread_mutex_unlock(&m->lock);
        mirror_wake(m);
}

struct sync_call {
        struct mirror *mirror;
        struct mirror_sync *sync;
        int r;
};

static void await_watches(void *userdata)
{
        struct sync_call *call = userdata;

        call->r = zk_admin_sync(call->mirror->admin);
}

static void run_sync(void *userdata)
{
        struct sync_call *call = userdata;
        struct mirror_sync *s = call->sync;
        struct mirror *m = call->mirror;

        call->r = call->r ?: catch_up(m);
        if (s->forget)
                s->forget(&m->core, s->userdata);
        call->r = call->r ?: reader_sync(m, s);
        if (call->r == 0 && s->marks_missing)
                call->r = upkeep_mark_missing(m);
        end_work(m);
        s->version = m->version;
        (void)snprintf(s->why, sizeof(s->why), "%s", zk_admin_error(m->admin));
}

int mirror_sync(struct mirror *m, struct mirror_sync *s)
{
        struct sync_call call = {m, s, 0};
        int r;

        assert(!m->is_stopped);
        /* Two calls, so that the loop runs the watches in between. */
        r = s->is_reaction ? 0 : loop_call(m->loop, await_watches, &call);
        return r ?: loop_call(m->loop, run_sync, &call) ?: call.r;
}

/* --- life --- */

int mirror_new(struct zk *z, int32_t broker, json_t *recalled, struct mirror **ret)
{
        struct mirror *m = malloc(sizeof(*m));
        const char *path;
        json_t *text;
        int r;

        if (!m)
                return -ENOMEM;
        *m = (struct mirror){.zk = z,
                             .wake_task = {.fn = on_woken, .userdata = m},
                             .core_lock = PTHREAD_RWLOCK_INITIALIZER,
                             .lock = PTHREAD_MUTEX_INITIALIZER};
        list_init(&m->fetches);
        for (size_t i = 0; i < MIRROR_N_WATCHES; i++)
                m->watches[i].mirror = m;
        r = mirror_core_init(&m->core, broker);
        json_object_foreach(recalled, path, text)
        {
                r = r ?: mirror_core_recall(&m->core, path, json_string_value(text) ?: "");
        }
        r = r ?: zk_admin_attach(z, &m->admin) ?: loop_new("mirror", &m->loop);
        r = r ?: loop_add_timer(m->loop, run, m, &m->timer);
        r = r ?: loop_add_timer(m->loop, on_poll, m, &m->poll_timer);
        r = r ?: loop_add_timer(m->loop, on_hour, m, &m->hourly_timer);
        if (r == 0) {
                loop_timer_arm(m->hourly_timer, HOUR_MS, HOUR_MS);
                r = loop_thread_start(m->loop);
        }
        *ret = r < 0 ? mirror_free(m) : m;
        return r;
}

void mirror_stop(struct mirror *m)
{
        if (!m)
                return;
        m->is_stopped = true;
        loop_stop(m->loop);
        loop_thread_join(m->loop);
        list_for_each_safe (it, next, &m->fetches) {
                list_remove(it);
                mirror_fetch(m, list_entry(it, struct mirror_fetch, link)); /* which now cancels it */
        }
}

struct mirror *mirror_free(struct mirror *m)
{
        if (!m)
                return NULL;
        (void)loop_free(m->loop);
        (void)zk_admin_close(m->admin);
        mirror_core_done(&m->core);
        free(m);
        return NULL;
}
