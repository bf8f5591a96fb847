#include "api/remedy/failover_wait.h"

#include "base/clock.h"
#include "replica/metadata_failover.h"

#define POLL_MS 5

struct failover_wait {
        struct loop *loop;
        struct metadata_cache *metadata;
        struct list held; /* of struct api_request; on the loop */
        struct loop_timer *timer;
};

static bool is_worth_waiting(const struct failover_wait *w)
{
        return clock_mono_ms() < metadata_cache_suspect_until_ms(w->metadata);
}

static void resume(void *userdata)
{
        struct api_request *r = userdata;

        if (api_is_abandoned(r))
                api_abort(r);
        else
                r->handler->handle(r);
}

static void release_all(struct failover_wait *w)
{
        list_for_each_safe (node, next, &w->held) {
                struct api_request *r = list_entry(node, struct api_request, queue_node);

                list_remove(node);
                api_yield(r, resume, r);
        }
}

static int on_timer(struct loop *l, void *userdata)
{
        struct failover_wait *w = userdata;

        (void)l;
        if (is_worth_waiting(w))
                loop_timer_arm(w->timer, POLL_MS, 0);
        else
                release_all(w);
        return 0;
}

static void enqueue(void *userdata)
{
        struct api_request *r = userdata;
        struct failover_wait *w = r->net->userdata;

        list_push_back(&w->held, &r->queue_node);
        if (!w->timer && loop_add_timer(w->loop, on_timer, w, &w->timer) < 0)
                release_all(w);
        else if (!loop_timer_armed(w->timer))
                loop_timer_arm(w->timer, POLL_MS, 0);
}

bool failover_wait_hold(struct failover_wait *w, struct api_request *r)
{
        if (r->yielded || !is_worth_waiting(w))
                return false;
        r->net->userdata = w;
        r->task = (struct loop_task){.fn = enqueue, .userdata = r};
        loop_post_task(w->loop, &r->task);
        return true;
}

struct failover_wait *failover_wait_new(struct loop *l, struct metadata_cache *metadata)
{
        struct failover_wait *w = malloc(sizeof(*w));

        if (w)
                *w = (struct failover_wait){.loop = l, .metadata = metadata, .held = LIST_INIT(w->held)};
        return w;
}

struct failover_wait *failover_wait_free(struct failover_wait *w)
{
        if (!w)
                return NULL;
        release_all(w);
        loop_timer_remove(w->timer);
        free(w);
        return NULL;
}
