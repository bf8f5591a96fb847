#include "mirror/subscription.h"

#include <errno.h>
#include <string.h>

#include "base/no_memory.h"

struct subscription {
        struct mirror *mirror;
        struct loop *loop;
        struct subscription_ops ops;
        struct map *topics;
        uint64_t defaults_version, brokers_version;
        uint64_t generation;                        /* rises when the defaults change for topics */
        uint64_t scanned_clock, scanned_generation; /* of the mirror and of the above, at the last scan */
};

struct request {
        struct mirror_fetch fetch;
        struct subscription *owner;
        loop_task_fn fn;
        void *userdata;
        char *names[];
};

struct topic {
        struct uuid id;
        const struct request
                *awaited; /* until it completes, the mirror may hold an earlier topic's settings */
        uint64_t version, generation; /* of what was delivered */
        int error;                    /* likewise */
        bool had_znode;
        char name[];
};

static void *needed(void *p)
{
        if (!p)
                no_memory_exit("topic settings");
        return p;
}

static void take_view(struct subscription *s, const char *topic, struct settings_view *ret)
{
        const struct layer_view *cluster = &ret->layers[LAYER_CLUSTER], *broker = &ret->layers[LAYER_BROKER];
        int r = settings_view_take(mirror_lock(s->mirror), topic, ret);
        uint64_t version = MAX(MAX(cluster->version, broker->version), ret->remembered.version);

        mirror_unlock(s->mirror);
        if (r < 0)
                no_memory_exit("topic settings");
        if (version == s->defaults_version)
                return;
        s->defaults_version = version;
        s->generation += s->ops.on_defaults(ret, s->ops.userdata);
}

/* Returns false if the topic must be read again first. */
static bool deliver(struct subscription *s, struct topic *t)
{
        cleanup_with(settings_view_done) struct settings_view v = {0};
        struct layer_view *own = &v.layers[LAYER_TOPIC];

        take_view(s, t->name, &v);
        /* One layer may have changed to make up for another, such as a raised default for a removed override.
         */
        if (!v.is_coherent)
                return false;
        /* The mirror forgets a topic whose znodes are all erased, but its records are still here. */
        if (t->had_znode && !own->has_existed)
                own->error = -ENOENT;
        t->had_znode |= own->has_existed;
        t->version = own->version;
        t->generation = s->generation;
        t->error = own->error;
        t->awaited = NULL;
        s->ops.on_topic(t->name, own, s->ops.userdata);
        return true;
}

static void fetch_or_finish(struct request *q)
{
        if (q->fetch.n_topics > 0) {
                mirror_fetch(q->owner->mirror, &q->fetch);
                return;
        }
        if (q->fn)
                q->fn(q->userdata);
        free(q);
}

static void on_fetched(void *userdata)
{
        cleanup_with(settings_view_done) struct settings_view defaults = {0};
        struct request *q = userdata;
        size_t n_left = 0;

        take_view(q->owner, NULL, &defaults);
        for (size_t i = 0; i < q->fetch.n_topics; i++) {
                struct topic *t = map_get_str(q->owner->topics, q->names[i]);

                if (t && t->awaited == q && !q->fetch.is_cancelled && !deliver(q->owner, t))
                        q->names[n_left++] = q->names[i];
                else
                        free(q->names[i]);
        }
        q->fetch.n_topics = n_left;
        fetch_or_finish(q);
}

static struct request *request_new(struct subscription *s, size_t room, loop_task_fn fn, void *userdata)
{
        struct request *q = needed(malloc(sizeof(*q) + room * sizeof(char *)));

        *q = (struct request){
                {.topics = q->names, .loop = s->loop, .done = {.fn = on_fetched, .userdata = q}},
                s,
                fn,
                userdata};
        return q;
}

static void request_add(struct request *q, struct topic *t)
{
        t->awaited = q;
        q->names[q->fetch.n_topics++] = needed(strdup(t->name));
}

static bool is_outdated(struct subscription *s, const struct topic *t)
{
        uint64_t version = settings_topic_version(mirror_lock(s->mirror), t->name);

        mirror_unlock(s->mirror);
        return version != t->version || s->generation != t->generation;
}

/* Appends the topics that may be outdated. Looking each one up would make a change cost as much as all. */
static void find_candidates(struct subscription *s, struct buf *out)
{
        const struct mirror_core *c = mirror_lock(s->mirror);
        int r = 0;

        if (s->generation != s->scanned_generation || !mirror_core_recalls(c, s->scanned_clock)) {
                map_for_each (struct topic, t, s->topics)
                        r = r ?: buf_append(out, t->name, strlen(t->name) + 1);
        } else {
                const size_t name_at = strlen(ZNODE_CONFIG_TOPICS "/");
                const char *path;

                for (size_t i = 0; r == 0 && (path = mirror_core_change(c, s->scanned_clock, i)); i++)
                        if (strncmp(path, ZNODE_CONFIG_TOPICS "/", name_at) == 0)
                                r = buf_append(out, path + name_at, strlen(path + name_at) + 1);
        }
        s->scanned_clock = c->clock;
        s->scanned_generation = s->generation;
        mirror_unlock(s->mirror);
        if (r < 0)
                no_memory_exit("topic settings");
}

static void on_mirror_changed(void *userdata)
{
        cleanup_with(settings_view_done) struct settings_view defaults = {0};
        cleanup_with(buf_donep) struct buf names = {0};
        struct subscription *s = userdata;
        struct request *q = request_new(s, map_count(s->topics), NULL, NULL);
        uint64_t brokers_version = mirror_version(s->mirror, MIRROR_BROKERS);

        take_view(s, NULL, &defaults);
        find_candidates(s, &names);
        for (size_t at = 0; at < names.len; at += strlen((char *)names.data + at) + 1) {
                struct topic *t = map_get_str(s->topics, (char *)names.data + at);

                if (t && !t->awaited && is_outdated(s, t) && !deliver(s, t))
                        request_add(q, t);
        }
        fetch_or_finish(q);
        if (brokers_version != s->brokers_version && s->ops.on_broker_named)
                s->ops.on_broker_named(s->ops.userdata);
        s->brokers_version = brokers_version;
}

void subscription_add(struct subscription *s, const struct api_topic *topics, size_t n, loop_task_fn fn,
                      void *userdata)
{
        struct request *q = request_new(s, n, fn, userdata);

        for (const struct api_topic *wanted = topics; wanted < topics + n; wanted++) {
                struct topic *t = map_get_str(s->topics, wanted->name);
                size_t size = strlen(wanted->name) + 1;

                if (!t || !uuid_equal(&t->id, &wanted->id)) {
                        subscription_remove(s, wanted->name);
                        t = needed(malloc(sizeof(*t) + size));
                        *t = (struct topic){.id = wanted->id, .error = -EAGAIN};
                        memcpy(t->name, wanted->name, size);
                        if (map_put_str(s->topics, t->name, t) < 0)
                                no_memory_exit("topic settings");
                }
                if (wanted->fresh || t->error < 0)
                        request_add(q, t);
        }
        fetch_or_finish(q);
}

void subscription_remove(struct subscription *s, const char *topic)
{
        if (topic) {
                free(map_remove_str(s->topics, topic));
                return;
        }
        map_for_each (struct topic, t, s->topics)
                free(t);
        map_clear(s->topics);
}

void subscription_read_defaults(struct subscription *s, loop_task_fn fn, void *userdata)
{
        mirror_fetch(s->mirror, &request_new(s, 0, fn, userdata)->fetch);
}

int subscription_new(struct mirror *m, struct loop *loop, const struct subscription_ops *ops,
                     struct subscription **ret)
{
        cleanup_with(freep) struct subscription *s = malloc(sizeof(*s));

        if (!s)
                return -ENOMEM;
        *s = (struct subscription){.mirror = m, .loop = loop, .ops = *ops, .topics = map_new()};
        if (!s->topics)
                return -ENOMEM;
        mirror_listen(m, MIRROR_TOPICS | MIRROR_BROKERS, loop, on_mirror_changed, s);
        *ret = TAKE_PTR(s);
        return 0;
}

struct subscription *subscription_free(struct subscription *s)
{
        if (!s)
                return NULL;
        subscription_remove(s, NULL);
        (void)map_free(s->topics);
        free(s);
        return NULL;
}
