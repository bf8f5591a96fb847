#include "driver/kafka/shared_view.h"

#include <assert.h>
#include <pthread.h>
#include <string.h>

#include "base/clock.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards `shared` and all reference counts */
static struct {
        struct shared_view *view;
        enum { SIZE_UNKNOWN, SIZE_SMALL, SIZE_LARGE } size;
        int downloads;
        struct download own;
        int32_t own_broker;
        struct kafka_tally own_tally;
} shared;

static bool satisfies(const struct download *d, const char *cluster_id, enum view_need need)
{
        return strcmp(d->cluster_id, cluster_id) == 0 &&
               clock_mono_ms() < d->ended_ms + pace_lifetime_ms(need, d->bytes);
}

struct shared_view *shared_view_new(void)
{
        struct shared_view *v = calloc(1, sizeof(*v));

        if (v)
                v->references = 1;
        return v;
}

struct shared_view *shared_view_unref(struct shared_view *v)
{
        bool was_last;

        if (!v)
                return NULL;
        pthread_mutex_lock(&lock);
        assert(v->references > 0);
        was_last = --v->references == 0;
        pthread_mutex_unlock(&lock);
        if (was_last) {
                snapshot_done(&v->snapshot);
                free(v);
        }
        return NULL;
}

struct shared_view *shared_view_find(const char *cluster_id, enum view_need need)
{
        struct shared_view *v = NULL;

        pthread_mutex_lock(&lock);
        if (shared.view && satisfies(&shared.view->download, cluster_id, need)) {
                v = shared.view;
                v->references++;
        }
        pthread_mutex_unlock(&lock);
        return v;
}

void shared_view_publish(struct shared_view *v)
{
        struct shared_view *old;

        pthread_mutex_lock(&lock);
        old = shared.view;
        shared.view = v;
        if (v) {
                v->references++;
                shared.size = pace_lifetime_ms(VIEW_RELAXED, v->download.bytes) > 0 ? SIZE_LARGE : SIZE_SMALL;
        }
        pthread_mutex_unlock(&lock);
        (void)shared_view_unref(old);
}

bool shared_view_is_large(void)
{
        bool large;

        pthread_mutex_lock(&lock);
        large = shared.size == SIZE_LARGE;
        pthread_mutex_unlock(&lock);
        return large;
}

bool shared_download_begin(bool insists)
{
        bool begins;

        pthread_mutex_lock(&lock);
        begins = insists || shared.downloads == 0 || shared.size == SIZE_SMALL;
        shared.downloads += begins;
        pthread_mutex_unlock(&lock);
        return begins;
}

void shared_download_end(void)
{
        pthread_mutex_lock(&lock);
        assert(shared.downloads > 0);
        shared.downloads--;
        pthread_mutex_unlock(&lock);
}

void shared_own_publish(const struct download *d, int32_t broker, const struct kafka_tally *tally)
{
        pthread_mutex_lock(&lock);
        shared.own = *d;
        shared.own_broker = broker;
        shared.own_tally = *tally;
        pthread_mutex_unlock(&lock);
}

bool shared_own_find(const char *cluster_id, int32_t broker, struct kafka_tally *ret)
{
        bool found;

        pthread_mutex_lock(&lock);
        /* A rolling restart waits for a broker that is catching up to become ready. */
        found = shared.own_broker == broker &&
                satisfies(&shared.own, cluster_id, shared.own_tally.behind > 0 ? VIEW_RECENT : VIEW_RELAXED);
        if (found)
                *ret = shared.own_tally;
        pthread_mutex_unlock(&lock);
        return found;
}

void shared_own_forget(void)
{
        shared_own_publish(&(struct download){0}, -1, &(struct kafka_tally){0});
}
