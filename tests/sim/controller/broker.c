/* The life of a broker's process, as broker/server has it: its session, its registration and its end. */
#include <assert.h>
#include <string.h>

#include "fake_zk.h"
#include "world.h"
#include "zk/znode.h"

#define TICK_MS         1000
#define REGISTRATION_MS 500

/* --- registration --- */

static void on_register(struct event *e);

static void on_inspected(const struct zk_result *res, void *userdata)
{
        struct broker *b = userdata;

        if (!b->runs || zk_session_has_ended(res->r) || b->epoch >= 0)
                return;
        if (res->r < 0 || res->stat.ephemeral_owner != zk_session_id(b->zk)) {
                event_schedule(&b->registration, &b->process, REGISTRATION_MS, on_register);
                return;
        }
        b->epoch = res->stat.czxid;
        b->first_epoch = b->first_epoch ?: b->epoch;
        trace("registered in epoch %d", (int)b->epoch);
        controller_on_registered(b->controller, b->epoch);
        health_monitor_on_registered(b->monitor);
        network_changed();
}

static void on_created(const struct zk_result *res, void *userdata)
{
        struct broker *b = userdata;
        char path[ZNODE_PATH_SIZE];

        znode_path_broker(b->id, path);
        if (!zk_session_has_ended(res->r))
                (void)!zk_exists(b->zk, b->loop, path, NULL, on_inspected, b);
}

static void on_register(struct event *e)
{
        struct broker *b = container_of(e, struct broker, registration);
        char plaintext[] = "PLAINTEXT", host[] = "broker", admin[] = "http://broker:9644",
             path[ZNODE_PATH_SIZE];
        struct znode_endpoint endpoint = {plaintext, plaintext, host, (uint16_t)b->id};
        cleanup_with(buf_donep) struct buf data = {0};
        int r = znode_broker_encode(&(struct znode_broker){.endpoints = &endpoint,
                                                           .n_endpoints = 1,
                                                           .admin_endpoint = admin,
                                                           .min_insync_replicas = world.min_isr,
                                                           .first_epoch = b->first_epoch},
                                    &data);

        znode_path_broker(b->id, path);
        r = r ?: zk_create(b->zk, b->loop, path, buf_cstr(&data), true, false, on_created, b);
        assert(r == 0);
}

static void on_session(enum zk_event e, void *userdata)
{
        struct broker *b = userdata;

        controller_on_session(b->controller, e);
        if (e == ZK_CONNECTED && b->epoch < 0)
                event_schedule(&b->registration, &b->process, 0, on_register);
        if (e != ZK_EXPIRED)
                return;
        trace("its session has expired");
        b->epoch = -1;
        for_each_partition (p)
                replica_set_role(b, p, ROLE_NONE);
        (void)!zk_reopen(b->zk);
}

/* --- health --- */

static struct health_replicas count_replicas(void *userdata)
{
        (void)userdata;
        return (struct health_replicas){0};
}

/* No follower is distant. */
static void on_round_trip(int32_t, int64_t, void *)
{
}

static bool is_slow_follower(int32_t broker_id, void *userdata)
{
        struct broker *b = userdata;

        return link_is_notably_slow(links_get(&b->links, broker_id), LAG_MAX_MS, time_ms);
}

static void on_decided(const struct health *h, const struct health_status *status, bool changed,
                       void *userdata)
{
        struct broker *b = userdata;

        (void)status;
        (void)changed;
        b->has_stepped_down = h->stepped_down;
        /* As server/deposal.c reads it in ZooKeeper. */
        for_each_partition (p)
                if (h->state == HEALTH_ISOLATED && b->replicas[p].m.role == ROLE_LEADER &&
                    zk_lease_valid(b->zk) && judge_placement(p)->leader != b->id)
                        replica_set_role(b, p, ROLE_NONE);
}

static void on_cluster(const struct health_member *members, size_t n, enum candidacy candidacy,
                       void *userdata)
{
        controller_on_health(((struct broker *)userdata)->controller, members, n, candidacy);
}

/* --- the process --- */

static void on_tick(struct event *e)
{
        struct broker *b = container_of(e, struct broker, tick);

        event_schedule(e, &b->process, TICK_MS, on_tick);
        for_each_partition (p)
                replica_tick(b, p);
}

static void on_state_change(const char *line, void *userdata)
{
        (void)userdata;
        trace("%.150s", line);
}

static int start_parts(struct broker *b)
{
        static char no_mirror;
        int r = loop_new("control", &b->loop) ?: loop_new("health", &b->health_loop);

        r = r
                    ?: zk_new(&(struct zk_options){.session_timeout_ms = SESSION_MS,
                                                   .event_loop = b->loop,
                                                   .on_event = on_session,
                                                   .userdata = b},
                              &b->zk);
        r = r
                    ?: controller_new(
                               &(struct controller_options){.mirror = (struct mirror *)(void *)&no_mirror,
                                                            .broker_id = b->id,
                                                            .zk = b->zk,
                                                            .default_min_insync_replicas = world.min_isr,
                                                            .auto_leader_rebalance =
                                                                    world.operations[0].kind ==
                                                                    OPERATION_REBALANCE,
                                                            .leader_imbalance_check_ms = 7000},
                               &(struct controller_ops){.on_state_change =
                                                                is_tracing ? on_state_change : NULL},
                               &b->controller);
        r = r
                    ?: health_monitor_new(&(struct health_options){.broker_id = b->id,
                                                                   .timeout_ms = HEALTH_MS,
                                                                   .listener = "PLAINTEXT",
                                                                   .zk = b->zk,
                                                                   .loop = b->health_loop},
                                          &(struct health_ops){.count_replicas = count_replicas,
                                                               .on_round_trip = on_round_trip,
                                                               .is_slow_follower = is_slow_follower,
                                                               .on_decided = on_decided,
                                                               .on_cluster = on_cluster,
                                                               .userdata = b},
                                          &b->monitor);
        return r ?: controller_start(b->controller) ?: health_monitor_start(b->monitor);
}

void broker_start(struct broker *b)
{
        struct process *outer = current_process;
        int r;

        if (b->runs || host_is_lost(b->id))
                return;
        current_process = &b->process;
        trace("starts");
        b->runs = true;
        b->is_stopping = b->has_stepped_down = b->cluster_stops = false;
        b->life++;
        memset(&b->links, 0, sizeof(b->links));
        b->started_ms = time_ms;
        b->epoch = -1;
        b->first_epoch = b->controller_epoch = 0;
        r = start_parts(b);
        assert(r == 0);
        (void)r;
        fake_zk_set_latency(b->zk, world.zk_latency_ms);
        for (const struct fault *f = world.faults; f < world.faults + world.n_faults; f++)
                if (f->kind == FAULT_EXPIRE && f->broker == b->id && fault_is_active(f))
                        fake_zk_set_cut_off(b->zk, true);
        event_schedule(&b->tick, &b->process, draw(TICK_MS), on_tick);
        network_changed();
        current_process = outer;
}

/* Nothing that the parts do while they are taken apart leaves the process. */
static void end_process(struct broker *b, bool ends_session)
{
        b->runs = false;
        b->epoch = -1;
        fake_zk_kill(b->zk);
        if (ends_session)
                fake_zk_expire(b->zk);
        health_monitor_stop(b->monitor);
        controller_stop(b->controller);
        b->health_loop = loop_free(b->health_loop);
        b->monitor = health_monitor_free(b->monitor);
        b->loop = loop_free(b->loop);
        b->controller = controller_free(b->controller);
        event_cancel(&b->tick);
        event_cancel(&b->registration);
        for_each_partition (p)
                replica_forget(&b->replicas[p]);
        network_forget(b);
        lanes_forget(b);
        process_thaw(&b->process);
}

void broker_exit(struct broker *b)
{
        trace("broker %d exits", (int)b->id);
        end_process(b, zk_lease_valid(b->zk));
}

void broker_kill(struct broker *b, bool ends_session)
{
        if (!b->runs)
                return;
        b->crashed_epoch = MAX(b->crashed_epoch, MAX(b->epoch, b->first_epoch));
        end_process(b, ends_session);
}

void broker_set_frozen(struct broker *b, bool is_frozen)
{
        if (!b->runs)
                return;
        fake_zk_set_silent(b->zk, is_frozen);
        if (is_frozen)
                b->process.is_frozen = true;
        else
                process_thaw(&b->process);
}
