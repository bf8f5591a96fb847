/* A map of the topics whose configuration has been read, and one ZooKeeper read a topic that has not. */
#include "config/topic_configs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/no_memory.h"
#include "base/parse.h"
#include "base/slog.h"
#include "zk/zk_batcher.h"
#include "zk/znode.h"

#define RETRY_MS     200
#define DENIED_MS    5000 /* between reads that need an operator to succeed */
#define WHAT         "topic settings"
#define NOTHING_SEEN (-2) /* of this session's notifications */

struct topic_configs {
        struct topic_configs_options o;
        struct zk_batcher reads, refreshes; /* a single topic's read must not wait behind those of all */
        struct map *known; /* topic -> mark_of() its id; or @t: it goes without its settings */
        int64_t last_seen; /* the number of the newest notification; -1: there was none */
        bool paused, retention_unknown;
        struct config_read *parked; /* to be repeated after the pause */
};

static void decode(const struct topic_configs *t, const char *topic, const struct znode_config *z,
                   struct topic_config *ret)
{
        bool keep = t->retention_unknown;
        char error[256];

        *ret = t->o.defaults;
        for (size_t i = 0; i < z->n; i++) {
                if (topic_config_set(ret, z->entries[i].key, z->entries[i].value, error) == 0)
                        continue;
                if (strcmp(z->entries[i].key, "min.insync.replicas") == 0)
                        ret->min_insync_replicas = INT32_MAX; /* all replicas satisfy whatever was meant */
                keep |= settings_decides_retention(settings_find(SETTINGS_TOPIC, z->entries[i].key));
                slog_warning("topic-config-ignored",
                             "invalid topic setting in ZooKeeper; using the default, or the safest value "
                             "for retention, cleanup and min.insync.replicas",
                             SL_STR("topic", topic), SL_STR("why", error));
        }
        if (keep)
                log_config_keep_everything(&ret->log);
}

/* Half of an id is random enough to tell two topics of a name apart. */
static void *mark_of(const struct uuid *id)
{
        uintptr_t mark;

        memcpy(&mark, id->bytes + sizeof(id->bytes) - sizeof(mark), sizeof(mark));
        return (void *)(mark | 1); /* never NULL */
}

/* Changes to a topic that is not remembered would be ignored. */
static void remember(struct topic_configs *t, const char *topic, void *mark)
{
        if (map_set(t->known, topic, strlen(topic), mark, NULL) < 0)
                no_memory_exit(WHAT);
}

/* @mark NULL: of the topic that is known. */
static int take(struct topic_configs *t, const char *topic, const struct zk_result *res, void *mark)
{
        struct znode_config z = {0}; /* no settings of its own: empty, or no node at all */
        struct topic_config config;
        int r = 0;

        if (res->r == 0 && res->data)
                r = znode_config_decode(res->data, res->data_len, &z);
        if (r < 0)
                return r;
        decode(t, topic, &z, &config);
        t->o.on_config(topic, &config, t->o.userdata);
        if (mark)
                remember(t, topic, mark);
        znode_config_done(&z);
        return 0;
}

/* One read of /config/topics/T, for a prepare or after a change. */
struct config_read {
        struct topic_configs *owner;
        struct zk_batcher *batcher;
        struct config_wait *wait; /* NULL: nobody waits */
        struct config_read *next_parked;
        void *mark;
        char topic[];
};

struct config_wait {
        size_t pending;
        void (*fn)(void *userdata);
        void *userdata;
};

static void wait_done(struct config_wait *w)
{
        if (!w || --w->pending > 0)
                return;
        w->fn(w->userdata);
        free(w);
}

/* The unread change may be a longer retention, so the previous settings are no reason to delete either. */
static void do_without(struct topic_configs *t, const struct config_read *c, int r)
{
        if (!zk_session_has_ended(r)) /* the next session reads it */
                slog_warning("topic-config-unread",
                             "cannot read a topic's configuration; deleting and compacting nothing until it "
                             "is read",
                             SL_STR("topic", c->topic), SL_ERR(r));
        t->o.on_config(c->topic, NULL, t->o.userdata);
        remember(t, c->topic, t); /* read again by the next LeaderAndIsr or session, and when it changes */
}

static int ask(struct config_read *c);

/* The session lives, and only this operation was lost: to go on with the defaults would be to go on, perhaps
 * for days, with another min.insync.replicas than the topic's. */
static bool retryable(int r)
{
        return r == -ECONNRESET || r == -ETIMEDOUT || r == -ENOMEM;
}

static void on_read(const struct zk_result *res, void *userdata);

static void on_read_again(const struct zk_result *res, void *userdata)
{
        struct config_read *c = userdata;

        if (res->r < 0 || ask(c) < 0)
                on_read(&(struct zk_result){.r = res->r < 0 ? res->r : -ENOMEM}, c);
}

static void on_read(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct config_read *c = userdata;
        struct topic_configs *t = c->owner;
        int r = res->r == -ENOENT ? 0 : res->r;

        if (retryable(r) && zk_delay(t->o.zk, t->o.loop, RETRY_MS, on_read_again, c) == 0) {
                TAKE_PTR(c);
                return;
        }
        if (r == 0 && t->paused) {
                c->next_parked = t->parked;
                t->parked = TAKE_PTR(c);
                return;
        }
        if (r == 0)
                r = take(t, c->topic, res, c->mark);
        if (r == -ENOMEM)
                no_memory_exit(WHAT);
        if (r < 0)
                do_without(t, c, r);
        wait_done(c->wait);
}

static int ask(struct config_read *c)
{
        char path[ZNODE_PATH_SIZE];

        znode_path_topic_config(c->topic, path);
        return zk_batcher_get_proven(c->batcher, path, on_read, c);
}

static void start_read(struct topic_configs *t, struct zk_batcher *batcher, const char *topic,
                       struct config_wait *wait, void *mark)
{
        size_t n = strlen(topic) + 1;
        struct config_read *c = malloc(sizeof(*c) + n);
        int r;

        if (!c)
                no_memory_exit(WHAT);
        c->owner = t;
        c->batcher = batcher;
        c->wait = wait;
        c->mark = mark;
        memcpy(c->topic, topic, n);
        if (wait)
                wait->pending++;
        r = ask(c);
        if (r < 0)
                on_read(&(struct zk_result){.r = r}, c);
}

int topic_configs_prepare(struct topic_configs *t, const struct api_topic *topics, size_t n,
                          void (*fn)(void *userdata), void *userdata)
{
        struct config_wait *w = NULL;

        for (size_t i = 0; i < n; i++) {
                void *mark = mark_of(&topics[i].id);

                if (!topics[i].fresh && map_get_str(t->known, topics[i].name) == mark)
                        continue;
                if (!w) {
                        w = malloc(sizeof(*w));
                        if (!w)
                                return -ENOMEM;
                        *w = (struct config_wait){.pending = 1, .fn = fn, .userdata = userdata};
                }
                start_read(t, &t->reads, topics[i].name, w, mark);
        }
        if (w)
                wait_done(w);
        else
                fn(userdata);
        return 0;
}

void topic_configs_forget(struct topic_configs *t, const char *topic)
{
        (void)map_remove_str(t->known, topic);
}

/* --- changes --- */

static void watch_changes(struct topic_configs *t);

static void on_change(const char *path, void *userdata)
{
        (void)path;
        watch_changes(userdata);
}

static void on_watch_again(const struct zk_result *res, void *userdata)
{
        if (res->r == 0)
                watch_changes(userdata);
}

static void read_known(struct topic_configs *t)
{
        const void *topic;
        size_t cursor = 0, len;
        void *mark;

        while (map_next(t->known, &cursor, &topic, &len, &mark)) {
                char name[256];

                (void)snprintf(name, sizeof(name), "%.*s", (int)len, (const char *)topic);
                start_read(t, &t->refreshes, name, NULL, NULL);
        }
}

void topic_configs_pause(struct topic_configs *t)
{
        t->paused = true;
}

void topic_configs_resume(struct topic_configs *t, const struct topic_config *defaults,
                          bool retention_unknown)
{
        t->paused = false;
        if (defaults) {
                t->o.defaults = *defaults;
                t->retention_unknown = retention_unknown;
                read_known(t);
        }
        while (t->parked) {
                struct config_read *c = t->parked;

                t->parked = c->next_parked;
                on_read_again(&(struct zk_result){0}, c);
        }
}

static void read_everything(struct topic_configs *t)
{
        read_known(t);
        if (t->o.on_broker_change)
                t->o.on_broker_change(NULL, t->o.userdata);
        if (t->o.on_topic_change)
                t->o.on_topic_change(NULL, t->o.userdata);
}

/* One notification that this broker has not seen yet. */
struct change_read {
        struct topic_configs *owner;
        char path[ZNODE_PATH_SIZE];
};

static void act_on(struct topic_configs *t, const char *entity)
{
        static const char topics[] = "topics/", brokers[] = "brokers/";

        if (strncmp(entity, topics, sizeof(topics) - 1) == 0) {
                entity += sizeof(topics) - 1;
                if (map_get_str(t->known, entity)) /* else it is read before it is needed */
                        start_read(t, &t->reads, entity, NULL, NULL);
                if (t->o.on_topic_change)
                        t->o.on_topic_change(entity, t->o.userdata);
        } else if (strncmp(entity, brokers, sizeof(brokers) - 1) == 0 && t->o.on_broker_change) {
                t->o.on_broker_change(entity + sizeof(brokers) - 1, t->o.userdata);
        }
}

static int ask_change(struct change_read *c);

static void on_change_again(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct change_read *c = userdata;

        if (res->r < 0)
                return; /* the session is gone: everything is read in the next */
        if (ask_change(c) == 0)
                TAKE_PTR(c);
        else
                read_everything(c->owner);
}

static void on_change_read(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct change_read *c = userdata;
        cleanup_with(freep) char *entity = NULL;
        int r = res->r;

        if (retryable(r) && zk_delay(c->owner->o.zk, c->owner->o.loop, RETRY_MS, on_change_again, c) == 0) {
                TAKE_PTR(c);
                return;
        }
        if (zk_session_has_ended(r))
                return;
        if (r == 0)
                r = znode_config_change_decode(res->data ? res->data : "", res->data_len, &entity);
        if (r == -EBADMSG)
                slog_warning("config-change-ignored",
                             "malformed configuration change notification; reading all settings again",
                             SL_STR("path", c->path));
        if (r == 0)
                act_on(c->owner, entity);
        else /* it may have been about anything */
                read_everything(c->owner);
}

static int ask_change(struct change_read *c)
{
        return zk_get(c->owner->o.zk, c->owner->o.loop, c->path, NULL, on_change_read, c);
}

static int start_change_read(struct topic_configs *t, const char *child)
{
        cleanup_with(freep) struct change_read *c = calloc(1, sizeof(*c));
        int r = -ENOMEM;

        if (c) {
                c->owner = t;
                (void)snprintf(c->path, sizeof(c->path), ZNODE_CONFIG_CHANGES "/%s", child);
                r = ask_change(c);
        }
        if (r == 0)
                TAKE_PTR(c);
        return r;
}

/* The number that the server gave to a notification; -1: it is none. */
static int64_t sequence_of(const char *child)
{
        static const char prefix[] = "config_change_";
        int64_t n;

        if (strncmp(child, prefix, sizeof(prefix) - 1) != 0 ||
            parse_int64(child + sizeof(prefix) - 1, 0, INT64_MAX, &n) < 0)
                return -1;
        return n;
}

/* No watch was armed. While the notifications are forbidden, only polling finds a change. Every registration
 * creates their parent, so if it is missing, ZooKeeper is being erased: its settings are missing too, and the
 * defaults in their place would delete records. */
static void watch_later(struct topic_configs *t, int r)
{
        if (!retryable(r)) {
                slog_warning("topic-config-unwatched",
                             "cannot watch " ZNODE_CONFIG_CHANGES
                             "; keeping the settings while it is missing, and otherwise polling them",
                             SL_ERR(r));
                t->last_seen = NOTHING_SEEN;
                if (r != -ENOENT)
                        read_everything(t);
        }
        if (zk_delay(t->o.zk, t->o.loop, retryable(r) ? RETRY_MS : DENIED_MS, on_watch_again, t) < 0)
                no_memory_exit(WHAT);
}

/* What was changed before this session began is not told by what is left of the notifications: they are
 * deleted after a quarter of an hour. From then on each is read once. That there are some, but older ones
 * than were seen, means that somebody made the parent anew. */
static void on_children(const struct zk_result *res, void *userdata)
{
        struct topic_configs *t = userdata;
        int64_t seen = t->last_seen, newest = -1;
        int r = 0;

        if (zk_session_has_ended(res->r))
                return; /* on_session() comes */
        if (res->r < 0) {
                watch_later(t, res->r);
                return;
        }
        for (size_t i = 0; i < res->n_children; i++)
                newest = MAX(newest, sequence_of(res->children[i]));
        t->last_seen = res->n_children > 0 ? newest : MAX(seen, newest);
        if (seen == NOTHING_SEEN || (newest >= 0 && newest < seen)) {
                t->last_seen = newest;
                read_everything(t);
                return;
        }
        for (size_t i = 0; r == 0 && i < res->n_children; i++)
                if (sequence_of(res->children[i]) > seen)
                        r = start_change_read(t, res->children[i]);
        if (r < 0)
                read_everything(t);
}

static void watch_changes(struct topic_configs *t)
{
        if (zk_children(t->o.zk, t->o.loop, ZNODE_CONFIG_CHANGES, on_change, on_children, t) < 0)
                no_memory_exit(WHAT);
}

void topic_configs_on_session(struct topic_configs *t)
{
        t->last_seen = NOTHING_SEEN;
        watch_changes(t);
}

int topic_configs_new(const struct topic_configs_options *o, struct topic_configs **ret)
{
        cleanup_with(topic_configs_freep) struct topic_configs *t = calloc(1, sizeof(*t));

        if (!t)
                return -ENOMEM;
        t->o = *o;
        zk_batcher_init(&t->reads, o->zk, o->loop);
        zk_batcher_init(&t->refreshes, o->zk, o->loop);
        t->last_seen = NOTHING_SEEN;
        t->known = map_new();
        if (!t->known)
                return -ENOMEM;
        *ret = TAKE_PTR(t);
        return 0;
}

struct topic_configs *topic_configs_free(struct topic_configs *t)
{
        if (!t)
                return NULL;
        t->known = map_free(t->known);
        free(t);
        return NULL;
}
