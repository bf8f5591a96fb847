/* See fetcher_threads.h. */
#include "replica/fetcher_threads.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "wire/crc32c.h"

struct fetcher_threads {
        int n;
        struct loop *loops[FETCHER_THREADS_MAX];
        struct fetchers *fetchers[FETCHER_THREADS_MAX];
};

static int start_thread(struct fetcher_threads *t, struct replica_manager *m, int i)
{
        char name[32];
        int r;

        (void)snprintf(name, sizeof(name), "replication-%d", i);
        r = loop_new(name, &t->loops[i]);
        if (r == 0)
                r = fetchers_new(m, t->loops[i], &t->fetchers[i]);
        return r < 0 ? r : loop_thread_start(t->loops[i]);
}

int fetcher_threads_new(struct replica_manager *m, struct loop *first, int n, struct fetcher_threads **ret)
{
        cleanup_with(fetcher_threads_freep) struct fetcher_threads *t = calloc(1, sizeof(*t));
        int r;

        if (!t)
                return -ENOMEM;
        t->n = MIN(MAX(n, 1), FETCHER_THREADS_MAX);
        t->loops[0] = first;
        r = fetchers_new(m, first, &t->fetchers[0]);
        for (int i = 1; r == 0 && i < t->n; i++)
                r = start_thread(t, m, i);
        if (r == 0)
                *ret = TAKE_PTR(t);
        return r;
}

/* The index is hashed too. Round-robin assignment gives a broker partitions at regular distances, and a plain
 * remainder would leave some threads idle. */
struct fetchers *fetchers_of(const struct fetcher_threads *t, const struct partition *p)
{
        const uint32_t golden_ratio = 0x9e3779b9;
        uint32_t hash = crc32c(0, p->topic, strlen(p->topic)) + (uint32_t)p->index * golden_ratio;

        return t->fetchers[(uint64_t)hash * (uint64_t)t->n >> 32];
}

static void stop_fetchers(void *userdata)
{
        fetchers_stop(userdata);
}

static void do_nothing(void *userdata)
{
        (void)userdata;
}

void fetcher_threads_stop(struct fetcher_threads *t)
{
        /* These calls cannot fail. The second waits for a task that was posted just before the stop. */
        for (int i = 0; i < t->n; i++) {
                (void)!loop_call(t->loops[i], stop_fetchers, t->fetchers[i]);
                (void)!loop_call(t->loops[i], do_nothing, NULL);
        }
}

struct fetcher_threads *fetcher_threads_free(struct fetcher_threads *t)
{
        if (!t)
                return NULL;
        (void)fetchers_free(t->fetchers[0]);
        for (int i = 1; i < t->n && t->loops[i]; i++) {
                loop_stop(t->loops[i]);
                loop_thread_join(t->loops[i]);
                (void)fetchers_free(t->fetchers[i]);
                (void)loop_free(t->loops[i]);
        }
        free(t);
        return NULL;
}
