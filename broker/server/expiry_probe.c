#include "server/expiry_probe.h"

#include <errno.h>
#include <stdatomic.h>

#include "base/slog.h"
#include "server/peers.h"
#include "wire/metadata.h"

#define POLL_MS 500

struct expiry_probe {
        struct replica_manager *replicas;
        struct loop_timer *timer;
        struct peers peers;
        int32_t self, asked; /* -1: the next broker in turn */
        uint32_t turn;
        atomic_bool has_resigned;
};

static void on_metadata(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct metadata_response *res = response;
        struct expiry_probe *p = userdata;
        /* Another broker may not have heard of the registration, and only a new one restores leadership. */
        bool is_unregistered = r == 0 && res->controller_id == p->asked;

        (void)arena;
        if (r == -ECANCELED)
                return;
        for (int32_t i = 0; is_unregistered && i < res->brokers.n; i++)
                is_unregistered = res->brokers.items[i].node_id != p->self;
        if (is_unregistered) {
                int32_t n =
                        replica_manager_step_down(p->replicas, "the controller no longer lists this broker");

                slog_warning("session-expired-unheard",
                             "the controller no longer lists this broker; resigning leadership until "
                             "ZooKeeper can be reached",
                             SL_INT("partitions", n));
                p->has_resigned = true;
                return;
        }
        /* A controller that still lists this broker may have been cut off with it. */
        p->asked = r == 0 && res->controller_id != p->asked ? res->controller_id : -1;
        loop_timer_arm(p->timer, POLL_MS, 0);
}

static int32_t next_in_turn(struct expiry_probe *p)
{
        struct metadata_broker brokers[8];
        int32_t n = MIN(metadata_cache_brokers(p->peers.metadata, brokers, ARRAY_SIZE(brokers)),
                        (int32_t)ARRAY_SIZE(brokers));

        return n > 0 ? brokers[p->turn++ % (uint32_t)n].id : -1;
}

static int on_timer(struct loop *l, void *userdata)
{
        struct expiry_probe *p = userdata;

        (void)l;
        peers_close(&p->peers);
        if (p->asked < 0 || p->asked == p->self)
                p->asked = next_in_turn(p);
        if (p->asked == p->self || peers_request(&p->peers, p->asked, KEY_METADATA, 4,
                                                 &(struct metadata_request){0}, on_metadata, p) < 0)
                on_metadata(-ENOENT, NULL, NULL, p);
        return 0;
}

bool expiry_probe_set_disconnected(struct expiry_probe *p, bool is_disconnected)
{
        const bool has_resigned = expiry_probe_has_resigned(p);

        if (!p)
                return false;
        p->has_resigned = false;
        peers_close(&p->peers);
        p->asked = -1;
        if (is_disconnected)
                loop_timer_arm(p->timer, POLL_MS, 0);
        else
                loop_timer_disarm(p->timer);
        return has_resigned;
}

bool expiry_probe_has_resigned(const struct expiry_probe *p)
{
        return p && p->has_resigned;
}

int expiry_probe_new(struct loop *loop, int32_t broker_id, struct replica_manager *replicas,
                     struct metadata_cache *metadata, struct expiry_probe **ret)
{
        cleanup_with(freep) struct expiry_probe *p = malloc(sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        *p = (struct expiry_probe){
                .replicas = replicas, .peers = {.loop = loop, .metadata = metadata}, .self = broker_id};
        r = loop_add_timer(loop, on_timer, p, &p->timer);
        if (r == 0)
                *ret = TAKE_PTR(p);
        return r;
}

struct expiry_probe *expiry_probe_free(struct expiry_probe *p)
{
        if (!p)
                return NULL;
        peers_close(&p->peers);
        (void)loop_timer_remove(p->timer);
        free(p);
        return NULL;
}
