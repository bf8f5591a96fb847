#include "security/store.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "base/slog.h"
#include "security/acl_znodes.h"
#include "security/quota_requests.h"
#include "security/records.h"
#include "security/users.h"
#include "zk/znode.h"

#define RETRY_MS        1000
#define DENIED_RETRY_MS 60000

/* A directory of change notifications. Its data is reloaded whenever the watch has been set anew, so no
 * change is missed. */
struct feed {
        struct security_store *store;
        bool watched;
        bool *stale;
};

struct security_store {
        struct security_options o;
        struct zk *zk;
        struct zk_admin *admin;
        struct loop *loop;
        struct loop_timer *timer, *expiry_timer;
        struct record_cache cache;
        struct feed feeds[N_FEEDS];
        bool acls_stale, users_stale, quotas_stale;
        size_t n_unenforced[N_QUOTA_KINDS]; /* as last logged */
        _Atomic bool running, ready, has_quotas;
        _Atomic uint32_t acl_version;
        pthread_rwlock_t lock; /* the members below */
        struct acl_set acls;
        json_t *users;

        pthread_mutex_t quota_lock; /* the members below */
        struct quota_set quotas;
        struct quota_usage usage;
};

static int reload_acls(struct security_store *s)
{
        cleanup_with(acl_set_done) struct acl_set fresh = {0};
        struct acl_set old = s->acls;
        int r = record_cache_follow(&s->cache, s->admin) ?: acls_load(s->admin, &s->cache, &fresh);

        s->acls_stale = r < 0;
        if (!s->o.authorizes && fresh.count > 0)
                slog_error(
                        "acls-not-enforced",
                        "ZooKeeper holds ACLs, but this broker allows everything: set authorizer.class.name",
                        SL_INT("acls", fresh.count));
        if (r < 0 || !s->o.authorizes)
                return r;
        pthread_rwlock_wrlock(&s->lock);
        s->acls = fresh;
        s->acl_version++;
        pthread_rwlock_unlock(&s->lock);
        fresh = old;
        return 0;
}

static int reload_users(struct security_store *s)
{
        json_auto_t *fresh = NULL;
        json_t *old = s->users;
        int r = s->o.needs_users
                        ? record_cache_follow(&s->cache, s->admin) ?: users_load(s->admin, &s->cache, &fresh)
                        : 0;

        s->users_stale = r < 0;
        if (r < 0)
                return r;
        pthread_rwlock_wrlock(&s->lock);
        s->users = TAKE_PTR(fresh);
        pthread_rwlock_unlock(&s->lock);
        json_decref(old);
        return 0;
}

static void report_unenforced(struct security_store *s)
{
        for (int kind = QUOTA_FETCH + 1; kind < N_QUOTA_KINDS; kind++) {
                size_t n = 0;

                for (const struct quota *q = s->quotas.first; q; q = q->next)
                        n += q->values[kind] >= 0;
                if (n > s->n_unenforced[kind])
                        slog_warning("quota-not-enforced",
                                     "ZooKeeper holds a kind of quota that Stepdown does not enforce; list "
                                     "them with: stepdown configs describe --quotas",
                                     SL_STR("key", quota_keys[kind]), SL_INT("entities", n));
                s->n_unenforced[kind] = n;
        }
}

/* Quotas protect no data, so clients are served even if they cannot be loaded. */
static void reload_quotas(struct security_store *s)
{
        cleanup_with(quota_set_done) struct quota_set fresh = {0};
        struct quota_set old = s->quotas;
        int r = record_cache_follow(&s->cache, s->admin) ?: quotas_load(s->admin, &s->cache, &fresh);

        s->quotas_stale = r < 0;
        if (r < 0) {
                slog_warning("quota-load-failed",
                             "cannot load the client quotas; keeping the previous ones and retrying",
                             SL_STR("why", zk_admin_error(s->admin)), SL_ERR(r));
                loop_timer_arm(s->timer, r == -EPERM ? DENIED_RETRY_MS : RETRY_MS, 0);
                return;
        }
        pthread_mutex_lock(&s->quota_lock);
        s->quotas = fresh;
        s->has_quotas = fresh.enforced != NULL;
        pthread_mutex_unlock(&s->quota_lock);
        fresh = old;
        report_unenforced(s);
}

static void on_changed(const char *path, void *userdata)
{
        struct feed *f = userdata;

        (void)path;
        f->watched = false;
        loop_timer_arm(f->store->timer, 0, 0);
}

static void on_watching(const struct zk_result *res, void *userdata)
{
        struct feed *f = userdata;

        f->watched &= res->r == 0;
        *f->stale = true;
        f->store->quotas_stale |= f == &f->store->feeds[FEED_CONFIGS];
        loop_timer_arm(f->store->timer, res->r == 0 ? 0 : RETRY_MS, 0);
}

static int watch_feeds(struct security_store *s)
{
        int r = 0;

        for (int i = 0; r == 0 && i < N_FEEDS; i++) {
                if (s->feeds[i].watched || (i != FEED_CONFIGS && !s->o.authorizes))
                        continue;
                /* Quotas alone can wait until the broker's registration has created the znode. */
                if (i != FEED_CONFIGS || s->o.needs_users)
                        r = zk_admin_create(s->admin, notification_feeds[i].folder, NULL);
                if (r == 0 || r == -EEXIST)
                        r = zk_children(s->zk, s->loop, notification_feeds[i].folder, on_changed, on_watching,
                                        &s->feeds[i]);
                s->feeds[i].watched = r == 0;
        }
        return r;
}

static int refresh(struct loop *l, void *userdata)
{
        struct security_store *s = userdata;
        int r;

        (void)l;
        if (!s->running || !zk_is_connected(s->zk))
                return 0;
        r = watch_feeds(s);
        if (r == 0 && s->acls_stale)
                r = reload_acls(s);
        if (r == 0 && s->users_stale)
                r = reload_users(s);
        if (s->quotas_stale)
                reload_quotas(s);
        if (r == 0) {
                s->ready = true;
        } else if (s->o.authorizes || s->o.needs_users) {
                slog_warning("security-load-failed", "cannot load ACLs and credentials; retrying",
                             SL_STR("why", zk_admin_error(s->admin)), SL_ERR(r));
                loop_timer_arm(s->timer, RETRY_MS, 0);
        }
        return 0;
}

static int on_cache_expired(struct loop *l, void *userdata)
{
        struct security_store *s = userdata;

        record_cache_clear(&s->cache);
        s->acls_stale |= s->o.authorizes;
        s->users_stale = s->quotas_stale = true;
        return refresh(l, s);
}

static void on_connected(void *userdata)
{
        refresh(NULL, userdata);
}

void security_store_on_connected(struct security_store *s)
{
        (void)!loop_post(s->loop, on_connected, s);
}

static int answer(struct security_store *s, struct security_request *q, struct acl_set *scratch,
                  struct quota_set *quotas)
{
        switch (q->key) {
        case KEY_DESCRIBE_ACLS:
                return acls_describe(s->admin, q->body, scratch, q->response);
        case KEY_CREATE_ACLS:
                return acls_create(s->admin, q->body, &scratch->arena, q->response);
        case KEY_DELETE_ACLS:
                return acls_delete(s->admin, q->body, scratch, q->response);
        case KEY_DESCRIBE_USER_SCRAM_CREDENTIALS:
                return users_describe(s->admin, q->body, &scratch->arena, q->response);
        case KEY_DESCRIBE_CLIENT_QUOTAS:
                return quotas_describe(s->admin, q->body, quotas, q->response);
        case KEY_ALTER_CLIENT_QUOTAS:
                return quotas_alter(s->admin, q->body, &quotas->arena, q->response);
        default:
                return users_alter(s->admin, q->body, &scratch->arena, q->response);
        }
}

static void serve(void *userdata)
{
        cleanup_with(acl_set_done) struct acl_set scratch = {0};
        cleanup_with(quota_set_done) struct quota_set quotas = {0};
        struct security_request *q = userdata;
        struct security_store *s = q->store;
        bool changes_acls = q->key == KEY_CREATE_ACLS || q->key == KEY_DELETE_ACLS;
        bool changes_users = q->key == KEY_ALTER_USER_SCRAM_CREDENTIALS;
        bool changes_quotas = q->key == KEY_ALTER_CLIENT_QUOTAS;
        int r = s->running ? answer(s, q, &scratch, &quotas) : -ECANCELED;

        s->acls_stale |= changes_acls;
        s->users_stale |= changes_users;
        s->quotas_stale |= changes_quotas;
        refresh(NULL, s); /* a change is in force here before it is acknowledged */
        q->done(r < 0 ? NULL : q->response, q->userdata); /* may free @q */
        if (r == 0 && changes_acls)
                acls_purge_notifications(s->admin);
        if (r == 0 && (changes_users || changes_quotas))
                records_purge_notifications(s->admin, ZNODE_CONFIG_CHANGES);
}

void security_store_submit(struct security_request *q)
{
        q->task = (struct loop_task){.fn = serve, .userdata = q};
        loop_post_task(q->store->loop, &q->task);
}

int security_store_new(struct zk *z, const struct security_options *o, struct security_store **ret)
{
        struct security_store *s = malloc(sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        *s = (struct security_store){.o = *o,
                                     .zk = z,
                                     .acls_stale = true,
                                     .users_stale = true,
                                     .running = true,
                                     .quota_lock = PTHREAD_MUTEX_INITIALIZER,
                                     .ready = !o->authorizes && !o->needs_users,
                                     .lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP};
        for (int i = 0; i < N_FEEDS; i++)
                s->feeds[i] = (struct feed){.store = s,
                                            .stale = i == FEED_CONFIGS ? &s->users_stale : &s->acls_stale};
        r = zk_admin_attach(z, &s->admin);
        if (r == 0)
                r = loop_new("security", &s->loop);
        if (r == 0)
                r = loop_add_timer(s->loop, refresh, s, &s->timer);
        if (r == 0)
                r = loop_add_timer(s->loop, on_cache_expired, s, &s->expiry_timer);
        if (r == 0) {
                loop_timer_arm(s->expiry_timer, RECORD_CACHE_LIFETIME_MS, RECORD_CACHE_LIFETIME_MS);
                r = loop_thread_start(s->loop);
        }
        *ret = r < 0 ? security_store_free(s) : s;
        return r;
}

static void stop_loop(void *loop)
{
        loop_stop(loop);
}

void security_store_stop(struct security_store *s)
{
        struct loop_task last = {.fn = stop_loop, .userdata = s->loop};

        s->running = false;
        loop_post_task(s->loop, &last);
        loop_thread_join(s->loop);
}

struct security_store *security_store_free(struct security_store *s)
{
        if (!s)
                return NULL;
        loop_free(s->loop);
        zk_admin_close(s->admin);
        record_cache_clear(&s->cache);
        acl_set_done(&s->acls);
        json_decref(s->users);
        quota_set_done(&s->quotas);
        quota_usage_done(&s->usage);
        free(s);
        return NULL;
}

bool security_store_is_ready(struct security_store *s)
{
        return s->ready;
}

uint32_t security_store_acl_version(struct security_store *s)
{
        return s->acl_version;
}

int32_t security_store_allowed(struct security_store *s, const struct acl_identity *who,
                               enum acl_resource type, struct wire_str name)
{
        int32_t allowed;

        pthread_rwlock_rdlock(&s->lock);
        allowed = acl_set_allowed(&s->acls, who, type, name, s->o.allow_if_no_acl);
        pthread_rwlock_unlock(&s->lock);
        return allowed;
}

bool security_store_allows_some_write(struct security_store *s, const struct acl_identity *who)
{
        bool allowed;

        pthread_rwlock_rdlock(&s->lock);
        allowed = acl_set_allows_some_write(&s->acls, who, s->o.allow_if_no_acl);
        pthread_rwlock_unlock(&s->lock);
        return allowed;
}

bool security_store_has_quotas(struct security_store *s)
{
        return s->has_quotas;
}

struct quota_verdict security_store_charge(struct security_store *s, const struct quota_client *c,
                                           size_t bytes)
{
        struct quota_verdict verdict;

        pthread_mutex_lock(&s->quota_lock);
        verdict = quota_charge(&s->quotas, &s->usage, c, bytes, clock_mono_ms());
        pthread_mutex_unlock(&s->quota_lock);
        return verdict;
}

bool security_store_find_scram(void *store, const char *user, enum sasl_mechanism m,
                               struct scram_credential *ret)
{
        struct security_store *s = store;
        bool found;

        pthread_rwlock_rdlock(&s->lock);
        found = users_find(s->users, wire_str(user), m, ret);
        pthread_rwlock_unlock(&s->lock);
        return found;
}
