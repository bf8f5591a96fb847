/* Sends ApiVersions to every other broker once per tick, over the inter-broker listener and with its
 * credentials. Everything runs on one loop. */
#pragma once

#include "base/loop.h"
#include "zk/znode_health.h"

struct peer_probes;

/* @client_id is borrowed. @on_back runs when an unreachable broker responds, and must not change the set. */
int peer_probes_new(struct loop *loop, const char *client_id, int64_t tick_ms, loop_task_fn on_back,
                    void *userdata, struct peer_probes **ret) must_check;
struct peer_probes *peer_probes_free(struct peer_probes *all);

/* Probes @members, except @self, and forgets all other brokers. */
void peer_probes_tick(struct peer_probes *all, const struct health_member *members, size_t n, int32_t self);
/* Whether @m has not responded for HEALTH_TIMEOUT_TICKS in its current broker epoch. */
bool peer_probes_unreachable(const struct peer_probes *all, const struct health_member *m);
/* The shortest of the latest probes of @m; -1: too few have returned. */
int64_t peer_probes_round_trip_us(const struct peer_probes *all, const struct health_member *m);
