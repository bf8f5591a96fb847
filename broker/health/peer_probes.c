#include "health/peer_probes.h"

#include <errno.h>

#include "base/clock.h"
#include "base/map.h"
#include "client/kclient.h"
#include "health/health_core.h"
#include "wire/api_versions.h"

#define ROUND_TRIPS 8 /* that are kept; the shortest of them has hardly waited behind other traffic */

struct peer {
        struct peer_probes *all;
        int64_t epoch;
        struct kclient *client;
        bool in_flight, responded;
        int32_t silent_ticks;
        int64_t sent_us, round_trips_us[ROUND_TRIPS];
        size_t n_responses;
};

struct peer_probes {
        struct loop *loop;
        const char *client_id;
        int64_t tick_ms;
        loop_task_fn on_back;
        void *userdata;
        struct map *peers; /* by broker ID */
};

static void free_peers(struct map *peers)
{
        void *v;

        for (size_t cursor = 0; peers && map_next(peers, &cursor, NULL, NULL, &v);) {
                kclient_free(((struct peer *)v)->client);
                free(v);
        }
        map_free(peers);
}

static void on_response(int r, const void *response, struct arena *arena, void *userdata)
{
        struct peer *p = userdata;
        bool was_unreachable = p->silent_ticks >= HEALTH_TIMEOUT_TICKS;

        (void)response; /* any response proves that the link works */
        (void)arena;
        p->in_flight = false;
        if (r < 0)
                return;
        p->responded = true;
        p->silent_ticks = 0;
        p->round_trips_us[p->n_responses++ % ROUND_TRIPS] = clock_mono_us() - p->sent_us;
        if (was_unreachable)
                p->all->on_back(p->all->userdata);
}

/* A probe that cannot be sent for lack of memory says nothing about the peer. */
static void probe(struct peer *p, const struct health_member *m)
{
        const struct kclient_options o = {.client_id = p->all->client_id};
        /* It expires between two ticks, so that the second of them replaces it. */
        int64_t timeout_ms = p->all->tick_ms * HEALTH_TIMEOUT_TICKS - p->all->tick_ms / 4;

        if (!p->responded)
                p->silent_ticks = MIN(p->silent_ticks + 1, HEALTH_TIMEOUT_TICKS);
        if (p->in_flight || (!p->client && kclient_new(p->all->loop, m->host, m->port, &o, &p->client) < 0))
                return;
        p->sent_us = clock_mono_us();
        p->in_flight = kclient_request(p->client, wire_api_find(KEY_API_VERSIONS), 0,
                                       &(struct api_versions_request){0}, timeout_ms, on_response, p) == 0;
        p->responded = !p->in_flight;
}

static struct peer *find(const struct peer_probes *all, const struct health_member *m)
{
        struct peer *p = map_get_int(all->peers, m->id);

        return p && p->epoch == m->epoch ? p : NULL;
}

/* Moves the peer of @m to @next, or creates one there. NULL: out of memory. */
static struct peer *carry_over(struct peer_probes *all, const struct health_member *m, struct map *next)
{
        struct peer *known = find(all, m);
        cleanup_with(freep) struct peer *fresh = known ? NULL : malloc(sizeof(*fresh));

        if (known) {
                if (map_put_int(next, m->id, known) < 0)
                        return NULL;
                return map_remove_int(all->peers, m->id);
        }
        if (!fresh || map_put_int(next, m->id, fresh) < 0)
                return NULL;
        *fresh = (struct peer){.all = all, .epoch = m->epoch, .responded = true};
        return TAKE_PTR(fresh);
}

void peer_probes_tick(struct peer_probes *all, const struct health_member *members, size_t n, int32_t self)
{
        struct map *next = map_new();

        if (!next)
                return;
        for (size_t i = 0; i < n; i++) {
                struct peer *p = members[i].id == self ? NULL : carry_over(all, &members[i], next);

                if (p)
                        probe(p, &members[i]);
        }
        free_peers(all->peers);
        all->peers = next;
}

bool peer_probes_unreachable(const struct peer_probes *all, const struct health_member *m)
{
        const struct peer *p = find(all, m);

        return p && p->silent_ticks >= HEALTH_TIMEOUT_TICKS;
}

int64_t peer_probes_round_trip_us(const struct peer_probes *all, const struct health_member *m)
{
        const struct peer *p = find(all, m);
        int64_t shortest_us = INT64_MAX;

        /* The first probe includes the connection's handshakes. */
        if (!p || p->n_responses < 2)
                return -1;
        for (size_t i = 0; i < MIN(p->n_responses, (size_t)ROUND_TRIPS); i++)
                shortest_us = MIN(shortest_us, p->round_trips_us[i]);
        return shortest_us;
}

int peer_probes_new(struct loop *loop, const char *client_id, int64_t tick_ms, loop_task_fn on_back,
                    void *userdata, struct peer_probes **ret)
{
        cleanup_with(freep) struct peer_probes *all = malloc(sizeof(*all));

        if (!all)
                return -ENOMEM;
        *all = (struct peer_probes){.loop = loop,
                                    .client_id = client_id,
                                    .tick_ms = tick_ms,
                                    .on_back = on_back,
                                    .userdata = userdata,
                                    .peers = map_new()};
        if (!all->peers)
                return -ENOMEM;
        *ret = TAKE_PTR(all);
        return 0;
}

struct peer_probes *peer_probes_free(struct peer_probes *all)
{
        if (all)
                free_peers(all->peers);
        free(all);
        return NULL;
}
