/* Bring the modules up, bottom first: logs, replicas, controller, listeners, ZooKeeper. */
#include "server/server_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/processors.h"
#include "base/slog.h"
#include "wire/internal_topics.h"

static void log_defaults(const struct broker_config *c, struct log_config *ret)
{
        log_config_default(ret);
        ret->segment_bytes = c->log_segment_bytes;
        ret->segment_ms = c->log_roll_ms;
        ret->segment_jitter_ms = c->log_roll_jitter_ms;
        ret->codec = c->compression;
        ret->timestamp_type = c->log_timestamp_type;
        ret->timestamp_before_max_ms = c->log_timestamp_before_max_ms;
        ret->timestamp_after_max_ms = c->log_timestamp_after_max_ms;
        ret->index_interval_bytes = c->log_index_interval_bytes;
        ret->retention_ms = c->log_retention_ms;
        ret->retention_bytes = c->log_retention_bytes;
        ret->max_message_bytes = c->message_max_bytes;
        ret->producer_id_expiration_ms = c->producer_id_expiration_ms;
        ret->flush_messages = c->log_flush_interval_messages;
        ret->flush_ms = c->log_flush_interval_ms;
        ret->cleanup = c->log_cleanup_policy + 1;
        ret->delete_retention_ms = c->log_cleaner_delete_retention_ms;
        ret->min_compaction_lag_ms = c->log_cleaner_min_compaction_lag_ms;
        ret->max_compaction_lag_ms = c->log_cleaner_max_compaction_lag_ms;
}

static int say(char **ret_error, int r, const char *what, const char *about)
{
        if (ret_error && !*ret_error && asprintf(ret_error, "%s %s: %s", what, about, strerror(-r)) < 0)
                *ret_error = NULL;
        return r;
}

/* The first of log.dirs that is in service. */
static const char *sound_dir(const struct server *s)
{
        size_t i = 0;

        while (log_manager_dir_failed(s->logs, i))
                i++;
        return log_manager_dir(s->logs, i);
}

static int open_state_change_log(struct server *s, char **ret_error)
{
        const char *configured = s->config->state_change_log;
        cleanup_with(freep) char *path = NULL;
        int r;

        if (configured[0] != '\0')
                path = strdup(configured);
        else if (asprintf(&path, "%s/state-change.log", sound_dir(s)) < 0)
                path = NULL;
        if (!path)
                return -ENOMEM;
        r = state_change_log_open(path, s->config->broker_id, &s->state_changes);
        return r < 0 ? say(ret_error, r, "cannot open the state-change log", path) : 0;
}

static int load_logs(void *userdata)
{
        struct server *s = userdata;
        const struct broker_config *c = s->config;
        struct log_manager_options o = {
                .log_dirs = c->log_dirs,
                .broker_id = c->broker_id,
                .recovery_threads = c->num_recovery_threads,
        };
        int r;

        log_defaults(c, &o.defaults);
        r = log_manager_open(&o, NULL, &s->logs, &s->work_error);
        return r < 0 ? say(&s->work_error, r, "cannot open the log directories", c->log_dirs) : 0;
}

static int start_replicas(struct server *s)
{
        const struct broker_config *c = s->config;
        struct replica_options o;
        struct replica_ops ops;
        int r;

        r = metadata_cache_new("", broker_config_inter_broker(c)->name, &s->metadata);
        if (r < 0)
                return r;
        replica_options_default(&o);
        o.broker_id = c->broker_id;
        o.min_insync_replicas = c->min_insync_replicas;
        o.unclean_leader_election = c->unclean_leader_election;
        if (c->zookeeper_outage_policy == OUTAGE_SERVE)
                o.confirmation_ms = c->zookeeper_session_timeout_ms * 2 / 3; /* as long as the lease */
        o.replica_lag_time_max_ms = c->replica_lag_time_max_ms;
        o.replica_fetch_wait_max_ms = (int32_t)c->replica_fetch_wait_max_ms;
        o.replica_fetch_min_bytes = c->replica_fetch_min_bytes;
        o.replica_fetch_max_bytes = c->replica_fetch_max_bytes;
        o.replica_fetch_response_max_bytes = c->replica_fetch_response_max_bytes;
        o.largest_batch_bytes = MAX(o.largest_batch_bytes, c->socket_request_max_bytes);
        o.replica_fetch_backoff_ms = c->replica_fetch_backoff_ms;
        o.fetch_session_slots = c->fetch_session_slots;
        o.replica_high_watermark_checkpoint_interval_ms = c->replica_hw_checkpoint_interval_ms;
        o.log_retention_check_interval_ms = c->log_retention_check_interval_ms;
        o.log_flush_offset_checkpoint_interval_ms = c->log_flush_checkpoint_interval_ms;
        o.log_cleaner_backoff_ms = c->log_cleaner_backoff_ms;
        o.log_cleaner_dedupe_buffer_size = c->log_cleaner_dedupe_buffer_size;
        o.log_cleaner_io_max_bytes_per_s = c->log_cleaner_io_max;
        log_defaults(c, &o.log_defaults);
        server_fill_replica_ops(s, &ops);
        return replica_manager_new(&o, &ops, s->logs, s->metadata, &s->replicas);
}

static int start_groups(struct server *s)
{
        int r = loop_new("groups", &s->group_loop);

        if (r == 0)
                r = group_coordinator_new(s->group_loop, &s->config->groups, s->replicas, s->metadata,
                                          &s->groups);
        if (r == 0)
                r = group_lag_new(s, &s->group_lag);
        if (r == 0)
                r = offsets_topic_new(s, &s->offsets_topic);
        if (r == 0)
                r = loop_thread_start(s->group_loop);
        s->group_loop_running = r == 0;
        return r;
}

static int new_zookeeper(struct server *s)
{
        struct zk_options o = {
                .connect = s->config->zookeeper_connect,
                .session_timeout_ms = s->config->zookeeper_session_timeout_ms,
                .event_loop = s->control_loop,
                .on_event = server_on_zk_event,
                .userdata = s,
        };

        zk_metrics_register();
        return zk_new(&o, &s->zk);
}

static int start_controller(struct server *s)
{
        const struct broker_config *c = s->config;
        struct controller_options o = {
                .broker_id = c->broker_id,
                .zk = s->zk,
                .inter_broker_listener = broker_config_inter_broker(c)->name,
                .default_num_partitions = c->num_partitions,
                .default_replication_factor = (int16_t)c->default_replication_factor,
                .default_min_insync_replicas = c->min_insync_replicas,
                .unclean_leader_election = c->unclean_leader_election,
                .auto_leader_rebalance = c->auto_leader_rebalance,
                .no_leadership_return = !c->leadership_return,
                .leader_imbalance_check_ms = c->leader_imbalance_check_s * 1000,
                .leader_imbalance_percentage = c->leader_imbalance_percentage,
                .delete_topic_disabled = !c->delete_topic_enable,
                .slot_lease_ms = c->drain_slot_lease_ms,
        };
        struct controller_ops ops;
        int r;

        server_fill_controller_ops(s, &ops);
        r = controller_new(&o, &ops, &s->controller);
        if (r == 0)
                r = controller_start(s->controller);
        return r;
}

static void on_topic_config(const char *topic, const struct topic_config *c, void *userdata)
{
        struct server *s = userdata;
        struct log_config log = c->log;
        const struct replica_topic_config config = {
                .unclean_leader_election = c->unclean_leader_election
                                                   ? strcmp(c->unclean_leader_election, "true") == 0
                                                   : s->config->unclean_leader_election,
                .min_isr = c->min_insync_replicas,
                .log = &log,
                .leader_throttled = c->leader_throttled,
                .follower_throttled = c->follower_throttled,
        };

        if (strcmp(topic, OFFSETS_TOPIC) == 0)
                offsets_topic_adjust_config(s->offsets_topic, &log);
        if (replica_manager_set_topic_config(s->replicas, topic, &config) < 0)
                slog_warning("topic-config-lost",
                             "not enough memory for a topic's configuration; using the defaults",
                             SL_STR("topic", topic));
}

static void on_broker_change(const char *name, void *userdata)
{
        struct server *s = userdata;

        broker_configs_changed(s->broker_configs, name);
}

static void on_topic_change(const char *topic, void *userdata)
{
        struct server *s = userdata;

        controller_on_topic_settings(s->controller, topic);
}

static void on_broker_config(const struct broker_dynamic *c, void *userdata)
{
        struct server *s = userdata;
        bool same = memcmp(c, &s->dynamic, sizeof(*c)) == 0;

        if (same)
                return;
        s->dynamic = *c;
        slog_notice("broker-config-changed", "this broker's dynamic settings changed",
                    SL_INT("leader_throttle", c->leader_throttle),
                    SL_INT("follower_throttle", c->follower_throttle));
        replica_manager_set_throttles(s->replicas, c->leader_throttle, c->follower_throttle);
}

static int start_configs(struct server *s)
{
        struct topic_configs_options o = {
                .zk = s->zk,
                .loop = s->control_loop,
                .on_config = on_topic_config,
                .on_broker_change = on_broker_change,
                .on_topic_change = on_topic_change,
                .userdata = s,
        };
        const struct broker_configs_options b = {
                .zk = s->zk,
                .loop = s->control_loop,
                .broker_id = s->config->broker_id,
                .on_config = on_broker_config,
                .userdata = s,
        };
        int r;

        s->dynamic = (struct broker_dynamic)BROKER_DYNAMIC_DEFAULTS;
        log_defaults(s->config, &o.defaults);
        r = topic_configs_new(&o, &s->topic_configs);
        return r < 0 ? r : broker_configs_new(&b, &s->broker_configs);
}

static int start_helpers(struct server *s)
{
        int r;

        r = start_configs(s);
        if (r == 0)
                r = security_store_new(s->zk,
                                       &(struct security_options){is_set(s->config->authorizer),
                                                                  s->config->allow_if_no_acl,
                                                                  s->listening.uses_scram},
                                       &s->security);
        if (r == 0)
                r = producer_ids_new(s->zk, s->control_loop, s->config->broker_id, &s->producer_ids);
        if (r == 0)
                r = dir_report_new(s->zk, s->control_loop, s->config->broker_id, &s->dir_report);
        if (r == 0)
                r = controller_link_new(s->control_loop, s->controller, &s->link);
        return r;
}

/* One is best on a small machine: a hand-over to a thread that sleeps costs more than a request. */
static int network_threads(const struct broker_config *c)
{
        return c->num_network_threads > 0 ? c->num_network_threads
                                          : MAX(MIN(processors_usable("") / 2, 8), 1);
}

/* Loops on which connections live. The first one accepts. */
static int new_net_loops(struct server *s, int n)
{
        int r = 0;

        while (r == 0 && s->n_net_loops < n) {
                char name[16] = "net";

                if (n > 1)
                        (void)snprintf(name, sizeof(name), "net-%d", s->n_net_loops);
                r = loop_new(name, &s->net_loops[s->n_net_loops]);
                if (r == 0)
                        s->n_net_loops++;
        }
        return r;
}

static int start_net_loops(struct server *s)
{
        int r = 0;

        while (r == 0 && s->n_net_running < s->n_net_loops) {
                r = loop_thread_start(s->net_loops[s->n_net_running]);
                if (r == 0)
                        s->n_net_running++;
        }
        return r;
}

static int listen_for_clients(struct server *s, char **ret_error)
{
        const struct broker_config *c = s->config;
        struct net_limits limits;
        struct api_env env;
        struct net_ops ops;
        int r;

        server_fill_api_env(s, &env);
        r = api_new(&env, &s->api);
        if (r < 0)
                return r;
        net_limits_default(&limits);
        limits.max_frame_bytes = (size_t)c->socket_request_max_bytes;
        limits.max_connections = c->max_connections;
        limits.max_queued_request_bytes = (size_t)c->queued_max_request_bytes;
        limits.max_queued_response_bytes = (size_t)c->queued_max_response_bytes;
        limits.max_inflight = c->max_inflight_per_connection;
        limits.idle_timeout_ms = c->connections_max_idle_ms;
        limits.authentication_timeout_ms = c->authentication_timeout_ms;
        limits.frame_timeout_ms = c->socket_frame_timeout_ms;
        ops = (struct net_ops){.on_request = api_on_request,
                               .free_session = api_free_session,
                               .may_exceed_limit = api_is_of_broker,
                               .userdata = s->api};
        r = new_net_loops(s, network_threads(c));
        if (r == 0)
                r = net_server_new(s->net_loops[0], NULL, 0, &limits, &ops, &s->net);
        if (r == 0)
                r = listening_open(&s->listening, s->net, s->control_loop);
        for (int i = 1; r == 0 && i < s->n_net_loops; i++)
                r = net_server_add_loop(s->net, s->net_loops[i]);
        if (r < 0)
                return say(ret_error, r, "cannot listen on", c->listeners);
        return start_net_loops(s);
}

/* A client that any other broker redirects here would be sent to itself, and drains of the whole cluster fail
 * while this broker is the controller. */
static void warn_of_loopback(struct server *s, const struct listener *told)
{
        if (listener_is_loopback(told) &&
            !listener_is_loopback(&broker_config_inter_broker(s->config)->advertised))
                slog_warning("admin-not-reachable",
                             "other hosts cannot reach this broker's admin listener: set admin.listener or "
                             "admin.advertised to an address of this host",
                             SL_STR("admin", s->admin_endpoint));
}

static struct http_files admin_files(const struct broker_config *c)
{
        return (struct http_files){.prefix = "admin",
                                   .cert = c->admin_tls_cert_file,
                                   .key = c->admin_tls_key_file,
                                   .client_ca = c->admin_tls_client_ca_file,
                                   .token = c->admin_token_file};
}

static int load_credentials(struct listening *l, const struct broker_config *c, char **ret_error)
{
        struct reason why = {"out of memory"};
        int r = listening_prepare(l, c, &why);

        if (r < 0)
                *ret_error = strdup(why.text);
        return r;
}

int server_check_files(const struct broker_config *c, char **ret_error)
{
        const struct http_files files = admin_files(c);
        cleanup_with(listening_done) struct listening l = {0};
        int r = load_credentials(&l, c, ret_error);

        return r < 0 ? r : http_files_check(&files, ret_error);
}

static int listen_for_admin(struct server *s, char **ret_error)
{
        const struct broker_config *c = s->config;
        struct listener at, told;
        struct admin_env env;
        int r;

        broker_config_admin(c, &at, &told);
        server_fill_admin_env(s, &env);
        r = admin_new(&env,
                      &(struct admin_listener){.host = at.host, .port = at.port, .files = admin_files(c)},
                      &s->admin, ret_error);
        if (r < 0)
                return r;
        (void)snprintf(s->admin_endpoint, sizeof(s->admin_endpoint),
                       strchr(told.host, ':') ? "http%s://[%s]:%u" : "http%s://%s:%u",
                       c->admin_tls_cert_file[0] ? "s" : "", told.host,
                       told.port ? told.port : admin_port(s->admin));
        warn_of_loopback(s, &told);
        return 0;
}

/* The listeners are up before this broker registers: the controller's first requests follow at once. */
static int start_modules(struct server *s, char **ret_error)
{
        int r;

        r = load_credentials(&s->listening, s->config, ret_error);
        if (r == 0)
                r = open_state_change_log(s, ret_error);
        if (r < 0)
                return r;
        r = new_zookeeper(s); /* before the replicas: their threads ask for its lease from the first moment */
        if (r < 0)
                return say(ret_error, r, "cannot start with zookeeper.connect", s->config->zookeeper_connect);
        r = start_replicas(s);
        if (r == 0)
                r = start_groups(s);
        if (r == 0)
                r = start_controller(s);
        if (r == 0)
                r = start_helpers(s);
        if (r == 0)
                r = listen_for_clients(s, ret_error);
        if (r == 0)
                r = listen_for_admin(s, ret_error);
        return r < 0 ? say(ret_error, r, "cannot start", "the broker's modules") : 0;
}

static void on_loaded(int r, void *userdata)
{
        struct server *s = userdata;
        cleanup_with(freep) char *error = TAKE_PTR(s->work_error);

        s->loading = false;
        if (s->state >= SERVER_STOPPING)
                return;
        if (r == 0)
                r = start_modules(s, &error);
        if (r < 0)
                server_fail(s, error ? error : "the broker could not start", r);
        else
                server_connect(s);
}

int server_start_loading(struct server *s)
{
        const struct blocking_work work = {
                .status = "Loading logs", .run = load_logs, .done = on_loaded, .userdata = s};
        int r;

        r = blocking_start(s->control_loop, &work, &s->work);
        s->loading = r == 0;
        return r;
}
