/* Connects the health monitor to the rest of the broker: what it reads, and what follows from its decisions.
 * The callbacks run on the health thread. */
#include "server/server_internal.h"

#include <stdatomic.h>
#include <systemd/sd-daemon.h>

#define TIMEOUT_MIN_MS INT64_C(6000)
#define TIMEOUT_MAX_MS INT64_C(30000)

static struct health_replicas count_replicas(void *userdata)
{
        struct server *s = userdata;

        /* An idle broker is not woken to count what has never happened. */
        return (struct health_replicas){
                .offline = atomic_load(&s->health.replica_failed) ? census_peek(s->census).counts.offline : 0,
                .damaged = replica_manager_n_damaged(s->replicas)};
}

static void on_round_trip(int32_t broker_id, int64_t round_trip_us, void *userdata)
{
        struct server *s = userdata;

        replica_manager_set_round_trip(s->replicas, broker_id, round_trip_us);
}

static bool is_slow_follower(int32_t broker_id, void *userdata)
{
        struct server *s = userdata;

        return replica_manager_is_slow_follower(s->replicas, broker_id);
}

static void on_disk_error(void *userdata)
{
        struct server *s = userdata;

        replica_manager_check_dirs(s->replicas);
}

static void turn_clients_away(struct server *s, bool wanted)
{
        struct server_health *h = &s->health;
        uint16_t ports[LISTENERS_MAX];

        for (size_t i = 0; i < s->config->named.n; i++)
                ports[i] = s->listening.items[i].bound_port;
        atomic_store(&h->out_of_service, wanted);
        /* A network thread can accept a connection before turn_away.c does. Afterwards, a client can
         * reconnect before the controller does. */
        deposal_set_hung(h->deposal, wanted);
        if (!wanted)
                h->turn_away = turn_away_end(h->turn_away);
        else if (h->turn_away)
                turn_away_again(h->turn_away);
        else /* the next tick retries */
                (void)!turn_away_begin(h->loop, ports, s->config->named.n, &h->turn_away);
}

static void show_in_unit(struct server *s, const struct health_status *status)
{
        /* While the broker starts, reconnects or stops, the status reports that. */
        if (__atomic_load_n(&s->state, __ATOMIC_ACQUIRE) != SERVER_RUNNING ||
            atomic_load(&s->broker_epoch) < 0)
                return;
        if (status->state > HEALTH_HEALTHY)
                (void)sd_notifyf(0, "STATUS=Unhealthy (%s): %s", health_state_name(status->state),
                                 status->cause);
        else
                server_status(s, "Serving");
}

void server_show_health(struct server *s)
{
        const struct health_status status = health_monitor_status(s->health.monitor);

        show_in_unit(s, &status);
}

static void on_decided(const struct health *h, const struct health_status *status, bool changed,
                       void *userdata)
{
        struct server *s = userdata;

        replica_manager_doubt_leadership(s->replicas, h->stepped_down);
        turn_clients_away(s, health_is_hung(h) && h->stepped_down);
        /* The control loop may be blocked too. If no broker can take over, being killed would only add a
         * crash recovery to a stall that all brokers may share. */
        if (health_is_hung(h) && !h->stepped_down)
                (void)sd_notify(0, "WATCHDOG=1");
        if (h->state == HEALTH_ISOLATED && !h->recovering)
                deposal_check(s->health.deposal);
        if (changed)
                show_in_unit(s, status);
}

static void on_cluster(const struct health_member *members, size_t n, enum candidacy candidacy,
                       void *userdata)
{
        struct server *s = userdata;

        controller_on_health(s->controller, members, n, candidacy);
}

/* The session timeout already states how long the operator lets a broker be unresponsive. */
static int64_t timeout_ms(const struct broker_config *c)
{
        if (c->health_timeout_ms > 0)
                return MAX(c->health_timeout_ms, INT64_C(1000));
        return MIN(MAX(c->zookeeper_session_timeout_ms / 2, TIMEOUT_MIN_MS), TIMEOUT_MAX_MS);
}

int server_new_health(struct server *s)
{
        const struct broker_config *c = s->config;
        struct server_health *h = &s->health;
        const struct health_ops ops = {.count_replicas = count_replicas,
                                       .on_round_trip = on_round_trip,
                                       .is_slow_follower = is_slow_follower,
                                       .on_disk_error = on_disk_error,
                                       .on_decided = on_decided,
                                       .on_cluster = on_cluster,
                                       .userdata = s};
        int r = census_new(c->broker_id, s->replicas, s->metadata, &s->census);

        if (r == 0)
                r = deposal_new(s->zk, s->control_loop, c->broker_id, s->replicas, s->metadata, &h->deposal);
        if (r == 0)
                r = loop_new("health", &h->loop);
        if (r == 0)
                r = health_monitor_new(
                        &(struct health_options){.broker_id = c->broker_id,
                                                 .timeout_ms = timeout_ms(c),
                                                 .listener = broker_config_inter_broker(c)->name,
                                                 .client_id = API_FORWARD_CLIENT_ID,
                                                 .zk = s->zk,
                                                 .logs = s->logs,
                                                 .loop = h->loop},
                        &ops, &h->monitor);
        return r < 0 ? r : health_monitor_start(h->monitor);
}

void server_stop_health(struct server *s)
{
        health_monitor_stop(s->health.monitor);
        s->health.turn_away = turn_away_end(s->health.turn_away);
        deposal_close(s->health.deposal);
}

void server_free_health(struct server *s)
{
        s->census = census_free(s->census);
        s->health.loop = loop_free(s->health.loop);
        s->health.monitor = health_monitor_free(s->health.monitor);
        s->health.deposal = deposal_free(s->health.deposal);
}
