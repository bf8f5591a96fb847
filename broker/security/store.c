#include "security/store.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/slog.h"
#include "security/acl_znodes.h"
#include "security/quota_requests.h"
#include "security/records.h"
#include "security/users.h"
#include "zk/znode.h"

#define RETRY_MS        1000
#define KEEP_UP_MS      250
#define DENIED_RETRY_MS 60000
#define CONFIRM_MS      10000 /* outlasts an election in ZooKeeper */

struct security_store {
        struct security_options o;
        struct zk *zk;
        struct zk_admin *admin;
        struct loop *loop;
        struct loop_timer *timer, *confirm_timer;
        struct mirror *mirror;
        unsigned stale;                       /* the scopes to load, whatever their version */
        uint64_t acls_loaded, clients_loaded; /* versions of the mirror */
        uint64_t acls_clock;                  /* of the mirror, when `acls` last equalled it */
        uint64_t users_clock, quotas_clock;   /* the same */
        int users_error, quotas_error;        /* of the last load */
        int64_t kept_up_ms;
        int objection;                      /* to the request that is being served */
        size_t n_unenforced[N_QUOTA_KINDS]; /* as last logged */
        _Atomic bool running, ready, has_quotas;
        _Atomic uint32_t acl_version, users_version;
        pthread_rwlock_t lock; /* the members below */
        struct acl_set acls;
        bool acls_are_partial;
        json_t *users;
        json_t *deletions; /* by "MECHANISM NAME", the users_version that last deleted it */

        pthread_mutex_t confirmations_lock; /* the members below */
        struct list confirmations;
        struct loop_task confirm_task;
        bool is_confirm_posted;

        pthread_mutex_t quota_lock; /* the members below */
        struct quota_set quotas;
        struct quota_usage usage;
};

static const char *why_unloaded(int r)
{
        return r == -EPERM ? "no permission to read a znode under /kafka-acl, /kafka-acl-extended or /config"
                           : "out of memory";
}

static int reload_acls(struct security_store *s)
{
        cleanup_with(acl_set_done) struct acl_set fresh = {0};
        const struct mirror_core *cache = mirror_lock(s->mirror);
        /* The set keeps the memory of removed ACLs, so it is built anew once those are most of it. */
        bool begins = s->acls_clock == 0 || s->acls.n_removed > s->acls.count;
        int r = begins ? acls_update(cache, 0, &fresh) : 0;

        pthread_rwlock_wrlock(&s->lock);
        if (!begins) {
                r = acls_update(cache, s->acls_clock, &s->acls);
        } else if (r == 0) {
                const struct acl_set old = s->acls;

                s->acls = fresh;
                fresh = old;
        }
        /* Half of a change may have an Allow without its Deny. */
        s->acls_are_partial = r == -ENOMEM ? s->acls_are_partial || !begins : s->acls_are_partial && r < 0;
        s->acl_version++;
        pthread_rwlock_unlock(&s->lock);
        if (r == 0)
                s->acls_clock = cache->clock;
        mirror_unlock(s->mirror);
        if (r == 0 && !s->o.authorizes && s->acls.count > 0)
                slog_error(
                        "acls-not-enforced",
                        "ZooKeeper holds ACLs, but this broker allows everything: set authorizer.class.name",
                        SL_INT("acls", s->acls.count));
        return r;
}

static const char *deletion_key(const char *user, enum sasl_mechanism m, char out[RECORD_PATH_SIZE])
{
        (void)snprintf(out, RECORD_PATH_SIZE, "%d %s", m, user);
        return out;
}

/* Under the lock. Out of memory, the user's absence still closes its connections. */
static void note_deletions(struct security_store *s, const char *user, json_t *before, json_t *now)
{
        char key[RECORD_PATH_SIZE];

        s->deletions = s->deletions ?: json_object();
        for (enum sasl_mechanism m = SASL_SCRAM_SHA_256; m <= SASL_SCRAM_SHA_512; m++)
                if (users_may_have_deleted(before, now, m))
                        (void)json_object_set_new_nocheck(s->deletions, deletion_key(user, m, key),
                                                          json_integer(s->users_version));
}

/* Only a new beginning shows which znodes are gone. */
static uint64_t changes_since(const struct mirror_core *cache, uint64_t loaded_clock)
{
        return mirror_core_has_lost(cache, MIRROR_CLIENTS, loaded_clock) ? 0 : loaded_clock;
}

static int reload_users(struct security_store *s, const struct mirror_core *cache)
{
        const uint64_t since = changes_since(cache, s->users_clock);
        json_auto_t *read = NULL;
        json_t *named;
        int r = users_load((struct records_source){NULL, cache, since}, &read);

        if (r < 0)
                return r;
        pthread_rwlock_wrlock(&s->lock);
        s->users_version++;
        named = since > 0 ? read : s->users;
        for (void *it = json_object_iter(named); it; it = json_object_iter_next(named, it)) {
                const char *user = json_object_iter_key(it);

                note_deletions(s, user, json_object_get(s->users, user), json_object_get(read, user));
        }
        if (since == 0) {
                json_decref(s->users);
                s->users = json_incref(read);
        } else if (json_object_update(s->users, read) < 0) {
                r = -ENOMEM;
        }
        pthread_rwlock_unlock(&s->lock);
        if (r == 0)
                s->users_clock = cache->clock;
        return r;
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

static int reload_quotas(struct security_store *s, const struct mirror_core *cache)
{
        const uint64_t since = changes_since(cache, s->quotas_clock);
        cleanup_with(quota_set_done) struct quota_set fresh = {0};
        int r = since == 0 ? quotas_load(cache, 0, &fresh) : 0;

        pthread_mutex_lock(&s->quota_lock);
        if (since > 0) {
                r = quotas_load(cache, since, &s->quotas);
        } else if (r == 0) {
                const struct quota_set old = s->quotas;

                s->quotas = fresh;
                fresh = old;
        }
        s->has_quotas = quota_set_enforces_any(&s->quotas);
        pthread_mutex_unlock(&s->quota_lock);
        if (r < 0)
                return r;
        s->quotas_clock = cache->clock;
        report_unenforced(s);
        return 0;
}

/* Quotas protect no data, so clients are served even if they cannot be loaded. */
static void retry_quotas(struct security_store *s, const char *why, int r)
{
        slog_warning("quota-load-failed",
                     "cannot load the client quotas; keeping the previous ones and retrying",
                     SL_STR("why", why), SL_ERR(r));
        s->stale |= MIRROR_CLIENTS;
        loop_timer_arm(s->timer, r == -EPERM ? DENIED_RETRY_MS : RETRY_MS, 0);
}

static int reload_clients(struct security_store *s)
{
        const struct mirror_core *cache = mirror_lock(s->mirror);

        s->users_error = reload_users(s, cache);
        s->quotas_error = reload_quotas(s, cache);
        mirror_unlock(s->mirror);
        if (s->quotas_error < 0)
                retry_quotas(s, why_unloaded(s->quotas_error), s->quotas_error);
        return s->o.needs_users ? s->users_error : 0;
}

static bool is_loaded(struct security_store *s, enum mirror_scope scope, uint64_t loaded)
{
        return !(s->stale & scope) && mirror_version(s->mirror, scope) <= loaded;
}

/* @syncs: look at ZooKeeper even if the mirror has reported no change. */
static int load(struct security_store *s, enum mirror_scope scope, int (*reload)(struct security_store *s),
                uint64_t *loaded, bool syncs)
{
        bool is_needed = scope == MIRROR_ACLS ? s->o.authorizes : s->o.needs_users;
        struct mirror_sync sync = {0};
        int sync_r = syncs ? mirror_sync(s->mirror, &sync) : 0, r;

        if (sync_r == 0 && is_loaded(s, scope, *loaded))
                return 0;
        if (sync_r == 0) {
                sync = (struct mirror_sync){.scopes = scope, .is_reaction = !(s->stale & scope)};
                sync_r = mirror_sync(s->mirror, &sync);
        }
        s->stale &= ~(unsigned)scope;
        *loaded = sync.version;
        if (sync_r < 0 && scope == MIRROR_CLIENTS) {
                s->users_error = s->quotas_error = sync_r;
                retry_quotas(s, sync.why, sync_r);
        }
        r = sync_r ?: reload(s);
        if (r == 0)
                return 0;
        s->stale |= scope;
        if (is_needed || r != -EPERM)
                loop_timer_arm(s->timer, RETRY_MS, 0);
        if (!is_needed)
                return 0;
        slog_warning("security-load-failed",
                     "cannot load ACLs and credentials; retrying; if access is denied, check "
                     "zookeeper.digest.file",
                     SL_STR("why", sync_r < 0 ? sync.why : why_unloaded(r)), SL_ERR(r));
        return r;
}

static int refresh(struct loop *l, void *userdata)
{
        struct security_store *s = userdata;
        int r;

        (void)l;
        if (!s->running || !zk_is_connected(s->zk))
                return 0;
        /* For tools that expect these folders. The broker's own writes create them too. */
        for (int i = 0; !s->ready && s->o.authorizes && i < FEED_CONFIGS; i++)
                (void)!zk_admin_create(s->admin, notification_feeds[i].folder, NULL);
        r = load(s, MIRROR_CLIENTS, reload_clients, &s->clients_loaded, false);
        if (load(s, MIRROR_ACLS, reload_acls, &s->acls_loaded, false) == 0 && r == 0)
                s->ready = true;
        return 0;
}

static void on_news(void *userdata)
{
        refresh(NULL, userdata);
}

void security_store_on_connected(struct security_store *s)
{
        (void)!loop_post(s->loop, on_news, s);
}

static int catch_up(struct security_store *s)
{
        int r = s->running ? mirror_sync(s->mirror, &(struct mirror_sync){}) : -ECANCELED;

        r = r ?: load(s, MIRROR_CLIENTS, reload_clients, &s->clients_loaded, false);
        return r ?: load(s, MIRROR_ACLS, reload_acls, &s->acls_loaded, false);
}

/* One round trip serves all that wait. */
static void confirm_all(struct security_store *s)
{
        struct list waiting;

        list_init(&waiting);
        pthread_mutex_lock(&s->confirmations_lock);
        list_splice_back(&waiting, &s->confirmations);
        pthread_mutex_unlock(&s->confirmations_lock);
        const int r = list_empty(&waiting) ? 0 : catch_up(s);

        while (!list_empty(&waiting)) {
                struct security_confirmation *c =
                        list_entry(waiting.next, struct security_confirmation, link);

                list_remove(&c->link);
                if (r == 0 || !s->running || clock_mono_ms() >= c->deadline_ms) {
                        c->done(r, c->userdata);
                        continue;
                }
                pthread_mutex_lock(&s->confirmations_lock);
                list_push_back(&s->confirmations, &c->link);
                pthread_mutex_unlock(&s->confirmations_lock);
                loop_timer_arm(s->confirm_timer, KEEP_UP_MS, 0);
        }
}

static int on_confirm_timer(struct loop *, void *store)
{
        confirm_all(store);
        return 0;
}

static void on_confirm_task(void *userdata)
{
        struct security_store *s = userdata;

        pthread_mutex_lock(&s->confirmations_lock);
        s->is_confirm_posted = false;
        pthread_mutex_unlock(&s->confirmations_lock);
        confirm_all(s);
}

void security_store_confirm(struct security_store *s, struct security_confirmation *c)
{
        c->deadline_ms = clock_mono_ms() + CONFIRM_MS;
        pthread_mutex_lock(&s->confirmations_lock);
        list_push_back(&s->confirmations, &c->link);
        if (!s->is_confirm_posted) {
                s->confirm_task = (struct loop_task){.fn = on_confirm_task, .userdata = s};
                loop_post_task(s->loop, &s->confirm_task);
        }
        s->is_confirm_posted = true;
        pthread_mutex_unlock(&s->confirmations_lock);
}

static int keep_up(void *userdata)
{
        struct security_store *s = userdata;

        if (clock_mono_ms() - s->kept_up_ms >= KEEP_UP_MS) {
                refresh(NULL, s);
                confirm_all(s);
                s->kept_up_ms = clock_mono_ms();
        }
        return s->objection;
}

static int answer_acls(struct security_store *s, struct security_request *q, struct arena *scratch)
{
        struct acl_source from = {.z = s->admin, .set = &s->acls, .keep_up = {keep_up, s}};

        /* A client must see what it has just written through another broker. */
        from.error = s->objection ?: load(s, MIRROR_ACLS, reload_acls, &s->acls_loaded, !q->is_permitted);
        if (q->key == KEY_DESCRIBE_ACLS)
                return acls_describe(&from, q->body, scratch, q->response);
        return q->key == KEY_CREATE_ACLS ? acls_create(&from, q->body, scratch, q->response)
                                         : acls_delete(&from, q->body, scratch, q->response);
}

static int answer(struct security_store *s, struct security_request *q, struct arena *scratch)
{
        /* The request may have waited since it was authorized. It is not checked again while it runs, because
         * a batch may take its own sender's rights away, and must still be completed. */
        s->objection = q->is_permitted ? catch_up(s) : 0;
        if (s->objection == 0 && q->is_permitted && !q->is_permitted(q->userdata))
                s->objection = -EACCES;
        s->kept_up_ms = clock_mono_ms();
        /* As for ACLs. A failure is left in the store. */
        if (q->key == KEY_DESCRIBE_USER_SCRAM_CREDENTIALS || q->key == KEY_DESCRIBE_CLIENT_QUOTAS)
                (void)load(s, MIRROR_CLIENTS, reload_clients, &s->clients_loaded, true);
        switch (q->key) {
        case KEY_DESCRIBE_ACLS:
        case KEY_CREATE_ACLS:
        case KEY_DELETE_ACLS:
                return answer_acls(s, q, scratch);
        case KEY_DESCRIBE_USER_SCRAM_CREDENTIALS:
                return users_describe(s->users, s->users_error, q->body, scratch, q->response);
        case KEY_DESCRIBE_CLIENT_QUOTAS:
                return quotas_describe(&s->quotas, s->quotas_error, q->body, scratch, q->response);
        case KEY_ALTER_CLIENT_QUOTAS:
                return quotas_alter(s->admin, (struct between_writes){keep_up, s}, q->body, scratch,
                                    q->response);
        default:
                return users_alter(s->admin, (struct between_writes){keep_up, s}, s->o.own_account, q->body,
                                   scratch, q->response);
        }
}

static void serve(void *userdata)
{
        cleanup_with(arena_donep) struct arena scratch = {0};
        struct security_request *q = userdata;
        struct security_store *s = q->store;
        bool changes_acls = q->key == KEY_CREATE_ACLS || q->key == KEY_DELETE_ACLS;
        bool changes_users = q->key == KEY_ALTER_USER_SCRAM_CREDENTIALS;
        bool changes_quotas = q->key == KEY_ALTER_CLIENT_QUOTAS;
        int r = s->running ? answer(s, q, &scratch) : -ECANCELED;

        /* A change is in force here before it is acknowledged. A failure is retried by the timer. */
        if (s->running && changes_acls)
                (void)load(s, MIRROR_ACLS, reload_acls, &s->acls_loaded, true);
        if (s->running && (changes_users || changes_quotas))
                (void)load(s, MIRROR_CLIENTS, reload_clients, &s->clients_loaded, true);
        q->done(r < 0 ? NULL : q->response, q->userdata); /* may free @q */
        if (r == 0 && changes_acls) {
                mirror_purge(s->mirror, FEED_LITERAL);
                mirror_purge(s->mirror, FEED_PREFIXED);
        }
        if (r == 0 && (changes_users || changes_quotas))
                mirror_purge(s->mirror, FEED_CONFIGS);
}

void security_store_submit(struct security_request *q)
{
        q->task = (struct loop_task){.fn = serve, .userdata = q};
        loop_post_task(q->store->loop, &q->task);
}

int security_store_new(struct zk *z, struct mirror *m, const struct security_options *o,
                       struct security_store **ret)
{
        struct security_store *s = malloc(sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        *s = (struct security_store){.o = *o,
                                     .zk = z,
                                     .mirror = m,
                                     .stale = MIRROR_ACLS | MIRROR_CLIENTS,
                                     .running = true,
                                     .confirmations_lock = PTHREAD_MUTEX_INITIALIZER,
                                     .quota_lock = PTHREAD_MUTEX_INITIALIZER,
                                     .ready = !o->authorizes && !o->needs_users,
                                     .lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP};
        list_init(&s->confirmations);
        r = zk_admin_attach(z, &s->admin);
        if (r == 0)
                r = loop_new("security", &s->loop);
        if (r == 0)
                r = loop_add_timer(s->loop, refresh, s, &s->timer);
        if (r == 0)
                r = loop_add_timer(s->loop, on_confirm_timer, s, &s->confirm_timer);
        if (r == 0)
                r = loop_thread_start(s->loop);
        if (r == 0)
                mirror_listen(m, MIRROR_ACLS | MIRROR_CLIENTS, s->loop, on_news, s);
        *ret = r < 0 ? security_store_free(s) : s;
        return r;
}

static void stop_loop(void *userdata)
{
        struct security_store *s = userdata;

        confirm_all(s);
        loop_stop(s->loop);
}

void security_store_stop(struct security_store *s)
{
        struct loop_task last = {.fn = stop_loop, .userdata = s};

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
        acl_set_done(&s->acls);
        json_decref(s->users);
        json_decref(s->deletions);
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

uint32_t security_store_users_version(struct security_store *s)
{
        return s->users_version;
}

int32_t security_store_allowed(struct security_store *s, const struct acl_identity *who,
                               enum acl_resource type, struct wire_str name)
{
        int32_t allowed;

        pthread_rwlock_rdlock(&s->lock);
        allowed = s->acls_are_partial ? 0 : acl_set_allowed(&s->acls, who, type, name, s->o.allow_if_no_acl);
        pthread_rwlock_unlock(&s->lock);
        return allowed;
}

bool security_store_allows_some_write(struct security_store *s, const struct acl_identity *who)
{
        bool allowed;

        pthread_rwlock_rdlock(&s->lock);
        allowed = !s->acls_are_partial && acl_set_allows_some_write(&s->acls, who, s->o.allow_if_no_acl);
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

bool security_store_is_own_account(struct security_store *s, const char *user, enum sasl_mechanism m)
{
        return m == s->o.own_account->mechanism && strcmp(user, s->o.own_account->user) == 0;
}

bool security_store_has_deleted(struct security_store *s, const char *user, enum sasl_mechanism m,
                                uint32_t since_version)
{
        struct scram_credential credential;
        char key[RECORD_PATH_SIZE];
        bool deleted;

        /* It can be deleted only in ZooKeeper. Replication then lasts until the operator has undone that. */
        if (security_store_is_own_account(s, user, m))
                return false;
        pthread_rwlock_rdlock(&s->lock);
        deleted =
                !users_find(s->users, wire_str(user), m, &credential) ||
                json_integer_value(json_object_get(s->deletions, deletion_key(user, m, key))) > since_version;
        pthread_rwlock_unlock(&s->lock);
        return deleted;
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
