#include "api/remedy/drain_wait.h"

#include "base/clock.h"
#include "replica/metadata_failover.h"

#define POLL_MS 5

struct drain_wait {
        struct loop *loop;
        struct metadata_cache *metadata;
        enum wait_cause cause;
        struct list held; /* of struct api_request; on the loop */
        struct loop_timer *timer;
};

static bool is_worth_waiting(const struct drain_wait *w)
{
        int64_t began_ms = metadata_cache_drain_began_ms(w->metadata);

        if (w->cause == WAIT_FOR_FAILOVER)
                return clock_mono_ms() < metadata_cache_suspect_until_ms(w->metadata);
        return began_ms > 0 && clock_mono_ms() < began_ms + DRAIN_WAIT_MS;
}

static void resume(void *userdata)
{
        struct api_request *r = userdata;

        if (api_is_abandoned(r))
                api_abort(r);
        else
                r->handler->handle(r);
}

static void release_all(struct drain_wait *w)
{
        list_for_each_safe (node, next, &w->held) {
                struct api_request *r = list_entry(node, struct api_request, queue_node);

                list_remove(node);
                api_yield(r, resume, r);
        }
}

static int on_timer(struct loop *l, void *userdata)
{
        struct drain_wait *w = userdata;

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
        struct drain_wait *w = r->net->userdata;

        list_push_back(&w->held, &r->queue_node);
        if (!w->timer && loop_add_timer(w->loop, on_timer, w, &w->timer) < 0)
                release_all(w);
        else if (!loop_timer_armed(w->timer))
                loop_timer_arm(w->timer, POLL_MS, 0);
}

bool drain_wait_hold(struct drain_wait *w, struct api_request *r)
{
        if (r->yielded || !is_worth_waiting(w))
                return false;
        r->net->userdata = w;
        r->task = (struct loop_task){.fn = enqueue, .userdata = r};
        loop_post_task(w->loop, &r->task);
        return true;
}

struct drain_wait *drain_wait_new(struct loop *l, struct metadata_cache *metadata, enum wait_cause cause)
{
        struct drain_wait *w = malloc(sizeof(*w));

        if (w)
                *w = (struct drain_wait){
                        .loop = l, .metadata = metadata, .cause = cause, .held = LIST_INIT(w->held)};
        return w;
}

struct drain_wait *drain_wait_free(struct drain_wait *w)
{
        if (!w)
                return NULL;
        release_all(w);
        loop_timer_remove(w->timer);
        free(w);
        return NULL;
}
