/* Which fetch sessions there are: found by id, evicted when they are not used. */
#include <errno.h>
#include <sys/random.h>

#include "base/clock.h"
#include "replica/fetch_session_internal.h"

#define IDLE_MS 120000 /* Kafka's min.incremental.fetch.session.eviction.ms */
/* Partitions of all sessions, about 400 bytes each. Consumers may fill half of it: whatever they do,
 * followers keep their sessions. */
#define MAX_PARTS           (1024 * 1024)
#define MAX_PARTS_CONSUMERS (MAX_PARTS / 2)

METRIC_GAUGE(sessions_open, "stepdown_fetch_sessions", "Open fetch sessions");

/* --- under the lock --- */

static void close_locked(struct fetch_sessions *c, struct fetch_session *s)
{
        (void)map_remove_int(c->by_id, s->id);
        list_remove(&s->lru_node);
        metric_add(&sessions_open, -1);
}

/* Who is not heard of for minutes is gone. Else a follower takes precedence over a consumer. */
static struct fetch_session *evictable(const struct fetch_sessions *c, bool follower, int64_t now_ms)
{
        struct fetch_session *s;

        if (list_empty(&c->lru))
                return NULL;
        s = list_entry(c->lru.next, struct fetch_session, lru_node);
        if (now_ms - s->used_ms > IDLE_MS)
                return s;
        if (!follower || map_count(c->by_id) < c->max)
                return NULL;
        list_for_each (it, &c->lru) {
                s = list_entry(it, struct fetch_session, lru_node);
                if (!s->follower)
                        return s;
        }
        return NULL;
}

/* Those of followers are negative, which Apache Kafka's never are: so a follower of ours knows a leader that
 * takes a request of his while another one waits. */
static int32_t unused_id(const struct fetch_sessions *c, bool follower)
{
        uint32_t id = 0;

        do {
                if (getrandom(&id, sizeof(id), 0) != sizeof(id))
                        id++;
                id &= FETCH_SESSION_ID_MAX;
        } while (id == 0 || map_get_int(c->by_id, follower ? -(int32_t)id : (int32_t)id));
        return follower ? -(int32_t)id : (int32_t)id;
}

/* --- what requests need --- */

static void evict(struct fetch_sessions *c, bool follower, int64_t now_ms)
{
        struct fetch_session *gone;

        do {
                pthread_mutex_lock(&c->lock);
                gone = evictable(c, follower, now_ms);
                if (gone)
                        close_locked(c, gone);
                pthread_mutex_unlock(&c->lock);
                if (gone)
                        fetch_session_unref(gone);
        } while (gone);
}

/* -ENOMEM: there is no room either. */
static int add(struct fetch_sessions *c, struct fetch_session *s)
{
        int r = -ENOMEM;

        pthread_mutex_lock(&c->lock);
        s->id = unused_id(c, s->follower);
        s->used_ms = clock_mono_ms();
        if (map_count(c->by_id) < c->max)
                r = map_put_int(c->by_id, s->id, s);
        if (r == 0) {
                (void)atomic_fetch_add(&s->refs, 1);
                list_push_back(&c->lru, &s->lru_node);
                metric_add(&sessions_open, 1);
        }
        pthread_mutex_unlock(&c->lock);
        return r;
}

bool fetch_sessions_have_room(const struct fetch_sessions *c, bool follower, size_t n)
{
        return atomic_load(&c->n_parts) + n <= (follower ? MAX_PARTS : MAX_PARTS_CONSUMERS);
}

struct fetch_session *fetch_sessions_open(struct fetch_sessions *c, const struct fetch_op *op)
{
        bool follower = op->replica_id >= 0;
        struct fetch_session *s;

        evict(c, follower, clock_mono_ms());
        if (!fetch_sessions_have_room(c, follower, op->n_asked))
                return NULL;
        s = fetch_session_new(c, op->call.version >= VERSION_WITH_IDS, follower);
        if (!s || add(c, s) == 0)
                return s;
        fetch_session_unref(s);
        return NULL;
}

struct fetch_session *fetch_sessions_find(struct fetch_sessions *c, int32_t id)
{
        struct fetch_session *s;

        pthread_mutex_lock(&c->lock);
        s = map_get_int(c->by_id, id);
        if (s) {
                s->used_ms = clock_mono_ms();
                list_remove(&s->lru_node);
                list_push_back(&c->lru, &s->lru_node);
                (void)atomic_fetch_add(&s->refs, 1);
        }
        pthread_mutex_unlock(&c->lock);
        return s;
}

void fetch_sessions_close(struct fetch_sessions *c, int32_t id)
{
        struct fetch_session *s;

        pthread_mutex_lock(&c->lock);
        s = map_get_int(c->by_id, id);
        if (s)
                close_locked(c, s);
        pthread_mutex_unlock(&c->lock);
        if (s)
                fetch_session_unref(s);
}

/* --- the cache's life --- */

int fetch_sessions_new(size_t max_sessions, struct fetch_sessions **ret)
{
        cleanup_with(freep) struct fetch_sessions *c = calloc(1, sizeof(*c));
        int r;

        if (!c)
                return -ENOMEM;
        list_init(&c->lru);
        c->max = max_sessions;
        c->by_id = map_new();
        if (!c->by_id)
                return -ENOMEM;
        r = -pthread_mutex_init(&c->lock, NULL);
        if (r < 0) {
                (void)map_free(c->by_id);
                return r;
        }
        metrics_register(&sessions_open);
        *ret = TAKE_PTR(c);
        return 0;
}

struct fetch_sessions *fetch_sessions_free(struct fetch_sessions *c)
{
        if (!c)
                return NULL;
        list_for_each_safe (it, next, &c->lru) {
                struct fetch_session *s = list_entry(it, struct fetch_session, lru_node);

                close_locked(c, s);
                fetch_session_unref(s);
        }
        (void)map_free(c->by_id);
        pthread_mutex_destroy(&c->lock);
        free(c);
        return NULL;
}
