#include "replica/internal_host.h"

#include <assert.h>
#include <errno.h>

#include "base/clock.h"
#include "base/slog.h"
#include "wire/error.h"

#define PARK_MS  1000
#define RETRY_MS 1000
#define POLL_MS  250 /* for deadlines, and for the end of fencing, which nothing announces */

static struct host_wait *first_wait(const struct list *waits)
{
        return list_empty(waits) ? NULL : list_entry(waits->next, struct host_wait, node);
}

static void finish(struct internal_host *h, struct host_wait *w, int16_t error)
{
        list_remove(&w->node);
        h->all->ops->finish(w, error);
}

static void set_state(struct internal_host *h, enum host_state to)
{
        assert(to == HOST_IDLE || to == h->state + 1);
        assert((to == HOST_IDLE) == !h->shard);
        assert(list_empty(&h->held) && (to == HOST_ACTIVE || list_empty(&h->parked)));
        h->state = to;
}

static void unload(struct internal_host *h)
{
        if (h->shard)
                h->all->ops->shard_free(TAKE_PTR(h->shard), &h->held);
        list_splice_back(&h->held, &h->parked);
        for (struct host_wait *w; (w = first_wait(&h->held));)
                finish(h, w, KAFKA_NOT_COORDINATOR);
        set_state(h, HOST_IDLE);
}

void internal_host_fail(struct internal_host *h, const char *cause)
{
        if (internal_log_status(h->log).serves)
                slog_error("coordinator-failed",
                           "cannot read or write a coordinator's partition; reloading it",
                           SL_STR("topic", h->all->ops->topic), SL_INT("partition", h->partition),
                           SL_STR("cause", cause));
        h->retry_ms = h->all->now_ms + RETRY_MS;
        unload(h);
}

static struct internal_host *host_free(struct internal_host *h)
{
        if (!h)
                return NULL;
        unload(h);
        internal_log_free(h->log);
        free(h);
        return NULL;
}

static void release(struct internal_host *h, int64_t high_watermark)
{
        struct host_wait *w;

        while ((w = first_wait(&h->held)) && w->required_offset <= high_watermark)
                finish(h, w, KAFKA_NONE);
        while ((w = first_wait(&h->held)) && w->deadline_ms <= h->all->now_ms)
                finish(h, w, KAFKA_COORDINATOR_NOT_AVAILABLE);
        while ((w = first_wait(&h->parked)) && w->deadline_ms <= h->all->now_ms)
                finish(h, w, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        if (h->state == HOST_ACTIVE && h->all->ops->replicated)
                h->all->ops->replicated(h, high_watermark);
}

static void start_loading(struct internal_host *h)
{
        h->shard = h->all->ops->shard_new(h);
        if (!h->shard)
                return;
        h->load_started_us = clock_mono_us();
        h->replay_offset = h->malformed = 0;
        h->out_of_memory = false;
        set_state(h, HOST_LOADING);
}

/* false: the leadership is over. */
static bool refresh(struct internal_host *h)
{
        const struct internal_log_status status = internal_log_status(h->log);

        /* A fenced coordinator rejects requests, so it must not keep timing its clients. */
        if (!status.serves)
                unload(h);
        else if (h->state == HOST_IDLE && h->all->now_ms >= h->retry_ms)
                start_loading(h);
        release(h, status.high_watermark);
        return status.leads;
}

void internal_host_submit(struct internal_host *h, struct host_wait *w)
{
        if (h->state == HOST_IDLE) {
                h->all->ops->finish(w, KAFKA_NOT_COORDINATOR);
        } else if (h->state == HOST_LOADING) {
                w->deadline_ms = h->all->now_ms + PARK_MS;
                list_push_back(&h->parked, &w->node);
        } else {
                h->all->ops->handle(h, w);
        }
}

void internal_host_hold(struct internal_host *h, struct host_wait *w, int64_t timeout_ms)
{
        const struct internal_log_status status = internal_log_status(h->log);

        w->required_offset = status.end_offset;
        w->deadline_ms = h->all->now_ms + timeout_ms;
        if (!status.serves)
                h->all->ops->finish(w, KAFKA_NOT_COORDINATOR);
        else if (list_empty(&h->held) && status.high_watermark >= w->required_offset)
                h->all->ops->finish(w, KAFKA_NONE);
        else
                list_push_back(&h->held, &w->node);
}

static void on_record(const struct record_batch *b, const struct record *r, void *userdata)
{
        struct internal_host *h = userdata;
        int e = h->out_of_memory ? 0 : h->all->ops->replay(h->shard, b, r);

        h->out_of_memory |= e == -ENOMEM;
        h->malformed += e == -EBADMSG;
}

static void activate(struct internal_host *h)
{
        h->all->ops->activate(h, clock_mono_us() - h->load_started_us);
        set_state(h, HOST_ACTIVE);
        internal_log_mark_loaded(h->log);
        for (struct host_wait *w; (w = first_wait(&h->parked));) {
                list_remove(&w->node);
                internal_host_submit(h, w);
        }
        (void)refresh(h); /* a notice follows if the leadership is over */
}

static void load(struct internal_host *h)
{
        int r = internal_log_replay(h->log, &h->replay_offset, on_record, h);

        if (r < 0 || h->out_of_memory)
                internal_host_fail(h, strerror(r < 0 ? -r : ENOMEM));
        else if (r == 0)
                activate(h);
}

struct internal_host *internal_hosts_find(struct internal_hosts *all, int32_t partition)
{
        struct internal_host *h = map_get_int(all->by_partition, partition);
        struct internal_log *log;

        if (h && refresh(h))
                return h;
        host_free(map_remove_int(all->by_partition, partition));
        if (internal_log_open(all->replicas, all->ops->topic, partition, &log) < 0)
                return NULL;
        h = malloc(sizeof(*h));
        if (!h) {
                internal_log_free(log);
                return NULL;
        }
        *h = (struct internal_host){.all = all, .log = log, .partition = partition};
        list_init(&h->parked);
        list_init(&h->held);
        return refresh(h) && map_put_int(all->by_partition, partition, h) == 0 ? h : host_free(h);
}

void internal_hosts_poll(struct internal_hosts *all, bool may_load)
{
        map_for_each (struct internal_host, h, all->by_partition)
                if (refresh(h) && h->state == HOST_LOADING && may_load)
                        load(h);
}

int64_t internal_hosts_due_ms(const struct internal_hosts *all, bool may_load)
{
        int64_t due_ms = INT64_MAX;

        map_for_each (struct internal_host, h, all->by_partition) {
                if (h->state == HOST_LOADING && may_load)
                        return all->now_ms;
                if (h->state != HOST_ACTIVE || !list_empty(&h->held))
                        due_ms = all->now_ms + POLL_MS;
        }
        return due_ms;
}

int32_t internal_hosts_count_loading(const struct internal_hosts *all)
{
        int32_t n = 0;

        map_for_each (struct internal_host, h, all->by_partition)
                n += h->state != HOST_ACTIVE;
        return n;
}

void internal_hosts_notify(struct internal_hosts *all, int32_t partition)
{
        pthread_mutex_lock(&all->lock);
        /* If this fails, the partition's next request notices the change. */
        if (buf_append(&all->notices, &partition, sizeof(partition)) == 0 &&
            all->notices.len == sizeof(partition))
                loop_post_task(all->loop, &all->task);
        pthread_mutex_unlock(&all->lock);
}

void internal_hosts_take_notices(struct internal_hosts *all)
{
        cleanup_with(buf_donep) struct buf notices = {0};

        pthread_mutex_lock(&all->lock);
        notices = buf_take(&all->notices);
        pthread_mutex_unlock(&all->lock);
        for (size_t i = 0; i < notices.len / sizeof(int32_t); i++)
                internal_hosts_find(all, ((int32_t *)notices.data)[i]);
}

int internal_hosts_init(struct internal_hosts *all, const struct internal_host_ops *ops, void *env,
                        struct replica_manager *replicas, struct loop *loop, loop_task_fn on_notified)
{
        *all = (struct internal_hosts){.ops = ops,
                                       .env = env,
                                       .replicas = replicas,
                                       .loop = loop,
                                       .by_partition = map_new(),
                                       .lock = PTHREAD_MUTEX_INITIALIZER,
                                       .task = {.fn = on_notified, .userdata = all}};
        return all->by_partition ? 0 : -ENOMEM;
}

void internal_hosts_done(struct internal_hosts *all)
{
        map_for_each (struct internal_host, h, all->by_partition)
                host_free(h);
        all->by_partition = map_free(all->by_partition);
        buf_done(&all->notices);
        pthread_mutex_destroy(&all->lock);
}
