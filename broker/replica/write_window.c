#include "replica/write_window.h"

#include <errno.h>

#include "base/clock.h"
#include "base/zalloc.h"
#include "replica/partition_internal.h"
#include "wire/error.h"

struct room_wait {
        struct delayed_op base;
        struct delayed_wait wait;
        struct partition *p; /* a reference */
        const struct replica_call *call;
        int64_t bytes;
        void (*done)(void *userdata);
        void *userdata;
};

static bool has_room_locked(struct partition *p, int64_t bytes, bool lease, int64_t now_ms)
{
        /* A rejection must not wait, because it sends the producer to the next leader. */
        bool has_room = p->env->window_bytes == 0 || partition_write_error(p, lease, -1) != KAFKA_NONE ||
                        write_window_has_room(&p->window, &p->leader, p->env->window_bytes, bytes, now_ms);

        if (!has_room)
                write_window_on_pressure(&p->window, PRESSURE_QUEUE, now_ms);
        return has_room;
}

bool partition_has_room(struct partition *p, int64_t bytes, enum pressure pressure)
{
        bool lease = partition_lease_valid(p), has_room;
        int64_t now_ms = clock_mono_ms();

        pthread_mutex_lock(&p->lock);
        has_room = has_room_locked(p, bytes, lease, now_ms);
        write_window_on_pressure(&p->window, pressure, now_ms);
        pthread_mutex_unlock(&p->lock);
        return has_room;
}

void partition_return_room(struct partition *p, int64_t bytes, struct partition_effects *effects)
{
        pthread_mutex_lock(&p->lock);
        write_window_reserve(&p->window, -bytes);
        pthread_mutex_unlock(&p->lock);
        /* The write may have taken no room, or have been committed while its reservation still counted. */
        effects->settled = true;
}

static bool wait_is_satisfied(struct delayed_op *base, const struct purgatory_key *hint)
{
        struct room_wait *w = container_of(base, struct room_wait, base);
        bool lease = partition_lease_valid(w->p), has_room;
        int64_t now_ms = clock_mono_ms();

        (void)hint;
        pthread_mutex_lock(&w->p->lock);
        has_room = has_room_locked(w->p, w->bytes, lease, now_ms);
        if (has_room)
                write_window_reserve(&w->p->window, w->bytes);
        pthread_mutex_unlock(&w->p->lock);
        return has_room;
}

static void wait_complete(struct delayed_op *base, bool expired)
{
        struct room_wait *w = container_of(base, struct room_wait, base);

        if (expired) {
                pthread_mutex_lock(&w->p->lock);
                write_window_reserve(&w->p->window, w->bytes);
                pthread_mutex_unlock(&w->p->lock);
        }
        w->done(w->userdata);
}

static bool wait_is_abandoned(struct delayed_op *base)
{
        const struct replica_call *call = container_of(base, struct room_wait, base)->call;

        return call->is_abandoned && call->is_abandoned(call->userdata);
}

static void wait_free(struct delayed_op *base)
{
        struct room_wait *w = container_of(base, struct room_wait, base);

        (void)partition_unref(w->p);
        free(w);
}

static const struct delayed_op_ops wait_ops = {
        .is_satisfied = wait_is_satisfied,
        .complete = wait_complete,
        .free = wait_free,
        .is_abandoned = wait_is_abandoned,
};

int partition_await_room(struct purgatory *in, struct partition *p, const struct replica_call *call,
                         int64_t bytes, int64_t timeout_ms, void (*done)(void *userdata), void *userdata)
{
        struct room_wait *w = zalloc(sizeof(*w));

        if (!w || delayed_op_init(&w->base, &wait_ops) < 0) {
                free(w);
                return -ENOMEM;
        }
        w->wait.key = &p->produce_key;
        w->p = partition_ref(p);
        w->call = call;
        w->bytes = bytes;
        w->done = done;
        w->userdata = userdata;
        purgatory_try_or_wait(in, &w->base, &w->wait, 1, timeout_ms);
        return 0;
}
