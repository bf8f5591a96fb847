/* See disk_queue.h. */
#include "log/disk_queue.h"

#include <assert.h>

#include "base/thread.h"

#define STACK_BYTES ((size_t)2 * 1024 * 1024) /* the default of 8 MiB would count against RLIMIT_DATA */

struct disk_queue {
        const char *name;
        int max_threads;

        pthread_mutex_t lock; /* guards the rest */
        pthread_cond_t has_jobs, is_idle;
        struct list waiting;
        int n_jobs; /* waiting or running */
        bool cancelling, closed;
        pthread_t threads[DISK_QUEUE_MAX_THREADS];
        int n_threads;
};

static void run_first_job(struct disk_queue *q)
{
        struct disk_job *job = list_entry(q->waiting.next, struct disk_job, node);
        bool cancelled = q->cancelling;

        list_remove(&job->node);
        pthread_mutex_unlock(&q->lock);
        job->run(job, cancelled);
        pthread_mutex_lock(&q->lock);
        if (--q->n_jobs == 0)
                pthread_cond_broadcast(&q->is_idle);
}

static void *work(void *userdata)
{
        struct disk_queue *q = userdata;

        (void)pthread_setname_np(pthread_self(), q->name);
        pthread_mutex_lock(&q->lock);
        while (!q->closed) {
                if (list_empty(&q->waiting))
                        pthread_cond_wait(&q->has_jobs, &q->lock);
                else
                        run_first_job(q);
        }
        pthread_mutex_unlock(&q->lock);
        return NULL;
}

static int add_thread(struct disk_queue *q)
{
        pthread_attr_t attributes;
        int r;

        (void)pthread_attr_init(&attributes);
        (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
        r = thread_start(&attributes, work, q, &q->threads[q->n_threads]);
        (void)pthread_attr_destroy(&attributes);
        q->n_threads += r == 0;
        return r;
}

struct disk_queue *disk_queue_new(const char *name, int max_threads)
{
        struct disk_queue *q = malloc(sizeof(*q));

        assert(max_threads > 0 && max_threads <= DISK_QUEUE_MAX_THREADS);
        if (q)
                *q = (struct disk_queue){.name = name,
                                         .max_threads = max_threads,
                                         .lock = PTHREAD_MUTEX_INITIALIZER,
                                         .has_jobs = PTHREAD_COND_INITIALIZER,
                                         .is_idle = PTHREAD_COND_INITIALIZER,
                                         .waiting = LIST_INIT(q->waiting)};
        return q;
}

struct disk_queue *disk_queue_free(struct disk_queue *q)
{
        if (!q)
                return NULL;
        disk_queue_cancel(q);
        pthread_mutex_lock(&q->lock);
        q->closed = true;
        pthread_cond_broadcast(&q->has_jobs);
        pthread_mutex_unlock(&q->lock);
        for (int i = 0; i < q->n_threads; i++)
                (void)pthread_join(q->threads[i], NULL);
        free(q);
        return NULL;
}

int disk_queue_submit(struct disk_queue *q, struct disk_job *job)
{
        int r = 0;

        pthread_mutex_lock(&q->lock);
        if (q->n_jobs >= q->n_threads && q->n_threads < q->max_threads)
                r = add_thread(q);
        if (q->n_threads > 0) {
                r = 0;
                q->n_jobs++;
                list_push_back(&q->waiting, &job->node);
                pthread_cond_signal(&q->has_jobs);
        }
        pthread_mutex_unlock(&q->lock);
        return r;
}

void disk_queue_cancel(struct disk_queue *q)
{
        pthread_mutex_lock(&q->lock);
        q->cancelling = true;
        while (q->n_jobs > 0)
                pthread_cond_wait(&q->is_idle, &q->lock);
        q->cancelling = false;
        pthread_mutex_unlock(&q->lock);
}
