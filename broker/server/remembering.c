#include "server/remembering.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/slog.h"
#include "config/remembered_core.h"
#include "server/peers.h"
#include "server/server_internal.h"
#include "wire/error.h"

#define RETRY_MS       500
#define QUIET_ATTEMPTS 10

/* An attempt reads the znode, asks the other brokers if it is missing or empty, and writes it. Any failure
 * ends it. */
struct remembering {
        struct server *server;
        struct loop_timer *timer;
        struct slog_gate warnings;
        int n_failures;
        int64_t patient_until_ms; /* for the other brokers; 0: it has not begun to wait */
        bool is_due, is_busy;

        struct znode_config values; /* of this attempt, as are the rest */
        int32_t version;            /* of the znode; -1: it is missing */
        struct peers peers;
        int32_t n_waiting;
        int peer_error;
};

static bool is_registered(const struct remembering *m)
{
        return m->server->state < SERVER_STOPPING && atomic_load(&m->server->broker_epoch) >= 0;
}

static void fail(struct remembering *m, const char *step, int r)
{
        int64_t suppressed;

        m->is_busy = false;
        if (!is_registered(m))
                return; /* the next registration begins again */
        if (++m->n_failures >= QUIET_ATTEMPTS &&
            slog_gate_pass(&m->warnings, loop_now_ms(m->server->control_loop), &suppressed))
                slog_warning("settings-not-remembered",
                             "cannot store the broker-wide settings in ZooKeeper; retrying, and deleting no "
                             "records until the cluster has some",
                             SL_STR("step", step), SL_ERR(r));
        loop_timer_arm(m->timer, RETRY_MS, 0);
}

static void finish(struct remembering *m)
{
        m->is_due = m->is_busy = false;
        m->n_failures = 0;
        loop_timer_arm(m->timer, 0, 0); /* a callback cannot close the connections */
}

static void on_written(const struct zk_result *res, void *userdata)
{
        struct remembering *m = userdata;

        if (res->r < 0) {
                fail(m, "writing " ZNODE_REMEMBERED, res->r);
                return;
        }
        finish(m);
        if (is_registered(m))
                mirror_purge(m->server->mirror, FEED_CONFIGS);
}

/* The version makes the write fail if another broker has come first. */
static void write_values(struct remembering *m)
{
        cleanup_with(buf_donep) struct buf data = {0}, change = {0};
        struct zk_op ops[] = {{.type = m->version < 0 ? ZK_OP_CREATE : ZK_OP_SET,
                               .path = ZNODE_REMEMBERED,
                               .version = m->version},
                              {.type = ZK_OP_CREATE_SEQUENTIAL, .path = ZNODE_CONFIG_CHANGE_PREFIX}};
        struct server *s = m->server;
        int n_changed = remembered_take_file(&m->values, s->config);

        if (n_changed == 0 && m->version >= 0) {
                finish(m);
                return;
        }
        if (n_changed >= 0 && znode_config_encode(&m->values, &data) >= 0 &&
            znode_config_change_encode("brokers/" ZNODE_REMEMBERED_ENTITY, &change) >= 0) {
                ops[0].data = buf_cstr(&data);
                ops[1].data = buf_cstr(&change);
        }
        if (!ops[0].data || !ops[1].data || !is_registered(m) ||
            zk_multi(s->zk, s->control_loop, ops, ARRAY_SIZE(ops), on_written, m) < 0)
                fail(m, "writing " ZNODE_REMEMBERED, -ENOMEM);
}

/* A broker that is gone for good, or that denies the request, must not keep the disks from being freed. It
 * gets as long as any restart. */
static bool is_patient(struct remembering *m)
{
        int64_t now_ms = loop_now_ms(m->server->control_loop);

        m->patient_until_ms = m->patient_until_ms ?: now_ms + m->server->config->drain_slot_lease_ms;
        return now_ms < m->patient_until_ms;
}

/* A broker that has not responded may be the only one that knows a longer retention. */
static void end_query(struct remembering *m, int r)
{
        assert(m->n_waiting > 0);
        m->peer_error = m->peer_error ?: r;
        if (--m->n_waiting > 0)
                return;
        if (m->peer_error < 0 && is_patient(m))
                fail(m, "sending DescribeConfigs to the other brokers", m->peer_error);
        else if (remembered_take_past(&m->values, m->server->config) < 0)
                fail(m, "writing " ZNODE_REMEMBERED, -ENOMEM);
        else
                write_values(m);
}

static void on_described(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct describe_configs_response *res = response;
        struct remembering *m = userdata;

        (void)arena;
        if (r == 0 && (res->results.n != 1 || res->results.items[0].error_code != KAFKA_NONE))
                r = -EREMOTEIO;
        end_query(m, r ?: remembered_take_peer(&m->values, &res->results.items[0]));
}

static void query_peer(struct remembering *m, int32_t id)
{
        struct describe_configs_request_resource broker = {.resource_type = CONFIG_ENTITY_BROKER,
                                                           .configuration_keys.n = -1};
        const struct describe_configs_request req = {.resources = {&broker, 1}, .include_synonyms = true};
        char name[12];
        int r;

        (void)snprintf(name, sizeof(name), "%d", id);
        broker.resource_name = wire_str(name);
        m->n_waiting++;
        r = peers_request(&m->peers, id, KEY_DESCRIBE_CONFIGS, 1, &req, on_described, m);
        if (r < 0)
                end_query(m, r);
}

struct presence {
        const struct metadata_broker *online;
        int32_t n_online;
        bool is_any_offline;
};

static void find_offline_replica(const struct metadata_partition *p, void *userdata)
{
        struct presence *s = userdata;

        for (int32_t i = 0; i < p->n_replicas && !s->is_any_offline; i++) {
                int32_t k = 0;

                while (k < s->n_online && s->online[k].id != p->replicas[i])
                        k++;
                s->is_any_offline = k == s->n_online;
        }
}

/* After a shutdown, the broker that starts last may be the only one whose file still has a key. */
static bool awaits_offline_brokers(struct remembering *m, const struct metadata_broker *online, int32_t n)
{
        struct server *s = m->server;
        struct presence presence = {.online = online, .n_online = n};

        metadata_cache_each(s->metadata, find_offline_replica, &presence);
        return is_patient(m) && (presence.is_any_offline ||
                                 metadata_cache_is_filling(s->metadata, loop_now_ms(s->control_loop)));
}

static void query_peers(struct remembering *m)
{
        struct server *s = m->server;
        struct metadata_counts counts;
        cleanup_with(freep) struct metadata_broker *brokers = NULL;
        int32_t n;

        metadata_cache_get_counts(s->metadata, &counts);
        brokers = calloc((size_t)counts.brokers + 1, sizeof(*brokers));
        n = brokers ? MIN(metadata_cache_brokers(s->metadata, brokers, counts.brokers), counts.brokers) : 0;
        if (awaits_offline_brokers(m, brokers, n)) {
                fail(m, "waiting for the brokers that are offline", -EAGAIN);
                return;
        }
        m->n_waiting = 1;
        m->peer_error = n > 0 ? 0 : -EAGAIN; /* the controller has not named the brokers yet */
        for (int32_t i = 0; i < n; i++)
                if (brokers[i].id != s->config->broker_id)
                        query_peer(m, brokers[i].id);
        end_query(m, 0);
}

static void on_topics(const struct zk_result *res, void *userdata)
{
        struct remembering *m = userdata;

        if (res->r < 0 || !is_registered(m))
                fail(m, "reading " ZNODE_TOPICS, res->r);
        else if (res->stat.num_children > 0)
                query_peers(m);
        else /* a new cluster has nothing to lose */
                write_values(m);
}

/* The registration was a write of this session, so the read is no older than it. */
static void on_read(void *userdata)
{
        cleanup_with(settings_view_done) struct settings_view v = {0};
        struct remembering *m = userdata;
        struct server *s = m->server;
        int r = -ECANCELED;

        if (is_registered(m)) {
                r = settings_view_take(mirror_lock(s->mirror), NULL, &v);
                mirror_unlock(s->mirror);
        }
        /* A write would replace values that nobody can read with the defaults. */
        if (r < 0 || v.remembered.error < 0) {
                fail(m, "reading " ZNODE_REMEMBERED, r ?: v.remembered.error);
                return;
        }
        znode_config_done(&m->values);
        m->values = v.remembered.config;
        v.remembered.config = (struct znode_config){0};
        m->version = v.remembered_znode_version;
        if (m->values.n > 0)
                write_values(m);
        else if (zk_get(s->zk, s->control_loop, ZNODE_TOPICS, NULL, on_topics, m) < 0)
                fail(m, "reading " ZNODE_TOPICS, -ENOMEM);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct remembering *m = userdata;

        (void)l;
        if (m->is_busy || !is_registered(m))
                return 0;
        peers_close(&m->peers);
        m->is_busy = m->is_due;
        if (m->is_due)
                subscription_read_defaults(m->server->settings, on_read, m);
        return 0;
}

void remembering_on_registered(struct remembering *m)
{
        m->is_due = true;
        loop_timer_arm(m->timer, 0, 0);
}

int remembering_new(struct server *s, struct remembering **ret)
{
        cleanup_with(freep) struct remembering *m = calloc(1, sizeof(*m));
        int r = m ? loop_add_timer(s->control_loop, on_timer, m, &m->timer) : -ENOMEM;

        if (r < 0)
                return r;
        m->server = s;
        m->peers = (struct peers){.loop = s->control_loop, .metadata = s->metadata};
        *ret = TAKE_PTR(m);
        return 0;
}

struct remembering *remembering_free(struct remembering *m)
{
        if (!m)
                return NULL;
        peers_close(&m->peers);
        loop_timer_remove(m->timer);
        znode_config_done(&m->values);
        free(m);
        return NULL;
}
