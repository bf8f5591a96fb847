/* Bring the modules up, bottom first: logs, replicas, controller, listeners, ZooKeeper. */
#include "replica/write_window_core.h"
#include "server/server_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/processors.h"
#include "base/replication_core.h"
#include "base/slog.h"
#include "log/log_producers.h"
#include "server/describer.h"
#include "server/descriptors.h"
#include "server/dynamic_config.h"
#include "txn/orphans.h"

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

static void note_log(const char *topic, int32_t partition, struct partition_log *l, void *found)
{
        (void)topic;
        (void)partition;
        (void)l;
        *(bool *)found = true;
}

static bool has_logs(struct server *s)
{
        bool found = false;

        log_manager_each(s->logs, note_log, &found);
        return found;
}

static void load_backups(struct server *s)
{
        const struct backup_finder self = {s->config->broker_id, log_manager_cluster_id(s->logs),
                                           has_logs(s)};
        const struct backup_updater_options backup_updater = server_backup_updater_options(s);

        backup_updater_load(&backup_updater, &self, &s->loaded_backup, &s->loaded_rival);
}

static int load_logs(void *userdata)
{
        struct server *s = userdata;
        const struct broker_config *c = s->config;
        struct log_manager_options o = {
                .log_dirs = c->log_dirs,
                .broker_id = c->broker_id,
                .recovery_threads = c->num_recovery_threads,
                .memory_limit_bytes = c->memory_limit_bytes,
        };
        int r;

        server_log_defaults(c, &o.defaults);
        log_producer_budget()->max_entries = producer_budget_for_memory(c->memory_limit_bytes);
        r = log_manager_open(&o, NULL, &s->logs, &s->work_error);
        if (r == 0)
                load_backups(s);
        return r < 0 ? say(&s->work_error, r, "cannot open the log directories", c->log_dirs) : 0;
}

static void on_damage_changed(void *userdata)
{
        const struct server *s = userdata;

        dir_report_damage(s->dir_report);
}

/* Another class is no error: a server.properties that names one has always been accepted. */
static bool selects_replicas(const struct broker_config *c)
{
        const char *dot = strrchr(c->replica_selector, '.'), *name = dot ? dot + 1 : c->replica_selector;

        if (strcmp(name, "RackAwareReplicaSelector") == 0)
                return true;
        if (is_set(name))
                slog_warning("replica-selector-ignored",
                             "Stepdown cannot load Java plugins, so consumers read from leaders; set "
                             "replica.selector.class to RackAwareReplicaSelector or remove it",
                             SL_STR("class", c->replica_selector));
        return false;
}

/* Each thread takes a fetch session or two at every leader, so the default stays small. */
static int replica_fetchers(const struct broker_config *c)
{
        return c->num_replica_fetchers > 0 ? c->num_replica_fetchers
                                           : MIN(MAX(processors_usable("") / 2, 1), 4);
}

static int start_replicas(struct server *s)
{
        const struct broker_config *c = s->config;
        struct replica_options o;
        struct replica_ops ops;
        const struct replica_damage_options damage = {.verify_bytes_per_s = c->log_verify_bytes_per_s,
                                                      .verify_interval_ms = c->log_verify_interval_ms,
                                                      .changed = on_damage_changed,
                                                      .userdata = s};
        int r;

        r = metadata_cache_new("", broker_config_inter_broker(c)->name, &s->metadata);
        if (r < 0)
                return r;
        if (has_logs(s))
                metadata_cache_expect_topics(s->metadata);
        replica_options_default(&o);
        o.broker_id = c->broker_id;
        o.min_insync_replicas = server_file_replication(c).min_isr;
        o.unclean_leader_election = c->unclean_leader_election;
        if (c->zookeeper_outage_policy == OUTAGE_SERVE)
                o.confirmation_ms = c->zookeeper_session_timeout_ms * 2 / 3; /* as long as the lease */
        o.selects_replicas = selects_replicas(c);
        o.replica_lag_time_max_ms = c->replica_lag_time_max_ms;
        o.replica_fetch_wait_max_ms = (int32_t)c->replica_fetch_wait_max_ms;
        o.replica_fetch_min_bytes = c->replica_fetch_min_bytes;
        o.replica_fetch_max_bytes = c->replica_fetch_max_bytes;
        o.replica_fetch_response_max_bytes = c->replica_fetch_response_max_bytes;
        o.largest_batch_bytes = MAX(o.largest_batch_bytes, c->socket_request_max_bytes);
        o.replica_fetch_backoff_ms = c->replica_fetch_backoff_ms;
        o.fetch_session_slots = c->fetch_session_slots;
        o.num_replica_fetchers = replica_fetchers(c);
        o.replica_high_watermark_checkpoint_interval_ms = c->replica_hw_checkpoint_interval_ms;
        o.log_retention_check_interval_ms = c->log_retention_check_interval_ms;
        o.log_flush_offset_checkpoint_interval_ms = c->log_flush_checkpoint_interval_ms;
        o.log_cleaner_backoff_ms = c->log_cleaner_backoff_ms;
        o.log_cleaner_dedupe_buffer_size = c->log_cleaner_dedupe_buffer_size;
        o.log_cleaner_io_max_bytes_per_s = c->log_cleaner_io_max;
        server_log_defaults(c, &o.log_defaults);
        server_fill_replica_ops(s, &ops);
        r = replica_manager_new(&o, &ops, s->logs, s->metadata, &s->replicas);
        if (r == 0)
                replica_manager_watch_damage(s->replicas, &damage);
        return r;
}

static int start_groups(struct server *s)
{
        int r = loop_new("groups", &s->group_loop);

        if (r == 0)
                r = group_coordinator_new(s->group_loop, &s->config->groups, s->replicas, s->metadata,
                                          &s->groups);
        if (r == 0)
                r = group_lag_new(s, &s->group_lag);
        if (r == 0) {
                s->coordinators[INTERNAL_OFFSETS] = group_coordinator_hosts(s->groups);
                r = coordinator_topic_new(s, INTERNAL_OFFSETS, &s->coordinator_topics[INTERNAL_OFFSETS]);
        }
        if (r == 0)
                r = loop_thread_start(s->group_loop);
        s->group_loop_running = r == 0;
        return r;
}

static void write_marker(struct marker_write *w, void *userdata)
{
        struct server *s = userdata;

        if (internal_topic_find(w->topic) == INTERNAL_OFFSETS)
                group_coordinator_write_marker(s->groups, w);
        else
                replica_manager_write_marker(s->replicas, w);
}

static int watch_orphans(struct server *s)
{
        const struct txn_orphans_options o = {
                .verifier = txn_coordinator_verifier(s->transactions),
                .replicas = s->replicas,
                .max_timeout_ms = s->config->transactions.max_timeout_ms,
                .write_marker = write_marker,
                .userdata = s,
        };

        return txn_orphans_new(&o, &s->orphans);
}

static int start_transactions(struct server *s)
{
        int r = loop_new("transactions", &s->txn_loop);

        if (r == 0)
                r = txn_coordinator_new(s->txn_loop, &s->config->transactions, API_FORWARD_CLIENT_ID,
                                        s->replicas, s->metadata, &s->transactions);
        if (r == 0) {
                s->coordinators[INTERNAL_TRANSACTIONS] = txn_coordinator_hosts(s->transactions);
                r = coordinator_topic_new(s, INTERNAL_TRANSACTIONS,
                                          &s->coordinator_topics[INTERNAL_TRANSACTIONS]);
        }
        if (r == 0)
                r = watch_orphans(s);
        if (r == 0)
                r = loop_thread_start(s->txn_loop);
        s->txn_loop_running = r == 0;
        return r;
}

static int new_zookeeper(struct server *s)
{
        struct zk_options o = {
                .connect = s->config->zookeeper_connect,
                .session_timeout_ms = s->config->zookeeper_session_timeout_ms,
                .event_loop = s->control_loop,
                .on_event = server_on_zk_event,
                .needs_lease = true,
                .userdata = s,
        };

        zk_metrics_register();
        return zk_new(&o, &s->zk)
                       ?: mirror_new(s->zk, s->config->broker_id, s->loaded_backup.znodes, &s->mirror);
}

static bool is_given(const struct broker_config *c, const char *key)
{
        return broker_config_is_given(c, broker_config_row(key));
}

static int start_controller(struct server *s)
{
        const struct broker_config *c = s->config;
        struct controller_options o = {
                .broker_id = c->broker_id,
                .zk = s->zk,
                .mirror = s->mirror,
                .inter_broker_listener = broker_config_inter_broker(c)->name,
                .default_num_partitions = c->num_partitions,
                .default_replication_factor =
                        (int16_t)(is_given(c, "default.replication.factor") ? c->default_replication_factor
                                                                            : REPLICATION_UNSET),
                .default_min_insync_replicas = server_file_replication(c).min_isr,
                .unclean_leader_election = c->unclean_leader_election,
                .auto_leader_rebalance = c->auto_leader_rebalance,
                .no_leadership_return = !c->leadership_return,
                .leader_imbalance_check_ms = c->leader_imbalance_check_s * 1000,
                .leader_imbalance_percentage = c->leader_imbalance_percentage,
                .delete_topic_disabled = !c->delete_topic_enable,
                .delete_topic_unset = !is_given(c, "delete.topic.enable"),
                .slot_lease_ms = c->drain_slot_lease_ms,
                .slot_settle_ms = c->drain_slot_settle_ms,
                .slot_leaders_wait_ms = c->drain_slot_leaders_wait_ms,
                .slot_max_holders = c->drain_slot_max_unavailable,
        };
        struct controller_ops ops;
        int r;

        (void)snprintf(o.slot_listener, sizeof(o.slot_listener), "%s", c->drain_slot_listener);
        server_fill_controller_ops(s, &ops);
        r = controller_new(&o, &ops, &s->controller);
        if (r == 0)
                r = controller_start(s->controller);
        return r;
}

static int start_helpers(struct server *s)
{
        const struct backup_updater_options backup_updater = server_backup_updater_options(s);
        int r;

        r = server_start_configs(s);
        if (r == 0)
                r = expiry_probe_new(s->control_loop, s->config->broker_id, s->replicas, s->metadata,
                                     &s->expiry_probe);
        if (r == 0)
                r = backup_updater_new(&backup_updater, &s->loaded_backup, &s->loaded_rival,
                                       &s->backup_updater);
        if (r == 0)
                r = security_store_new(
                        s->zk, s->mirror,
                        &(struct security_options){is_set(s->config->authorizer), s->config->allow_if_no_acl,
                                                   s->listening.uses_scram, &s->listening.own_account},
                        &s->security);
        if (r == 0)
                r = describer_new(s, &s->describer);
        if (r == 0)
                r = producer_ids_new(s->zk, s->control_loop, s->config->broker_id, &s->producer_ids);
        if (r == 0)
                producer_ids_follow_clock(s->producer_ids, clock_real_ms);
        if (r == 0)
                r = dir_report_new(s->zk, s->control_loop, s->config->broker_id, &s->dir_report);
        if (r == 0)
                r = clock_checker_new(s->zk, s->control_loop, s->config->broker_id, s->metadata,
                                      &s->clock_checker);
        if (r == 0)
                r = controller_link_new(s->control_loop, s->controller, &s->link);
        if (r == 0)
                r = controller_link_new(s->control_loop, s->controller, &s->admin_link);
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

static int listen_for_clients(struct server *s, const struct descriptor_shares *shares, char **ret_error)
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
        limits.max_connections = shares->clients;
        limits.reserved_connections = shares->brokers;
        limits.max_handshakes = shares->handshakes;
        limits.max_queued_request_bytes = (size_t)c->queued_max_request_bytes;
        limits.max_queued_response_bytes = (size_t)c->queued_max_response_bytes;
        limits.max_inflight = c->max_inflight_per_connection;
        /* What write_window_core.h is for one partition, this is for all that a follower fetches. */
        limits.max_pending_bytes =
                (size_t)write_window_limit(c->replica_fetch_response_max_bytes) * (size_t)replica_fetchers(c);
        limits.idle_timeout_ms = c->connections_max_idle_ms;
        limits.authentication_timeout_ms = c->authentication_timeout_ms;
        limits.frame_timeout_ms = c->socket_frame_timeout_ms;
        ops = (struct net_ops){.on_request = api_on_request,
                               .free_session = api_free_session,
                               .ends_mute = api_ends_mute,
                               .may_exceed_limit = api_is_of_broker,
                               .on_admission = descriptors_note_connections,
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
        struct reason why;

        if (r >= 0 && listening_check_certificates(&l, &why) < 0)
                return config_problem(ret_error, "%s", why.text);
        return r < 0 ? r : http_files_check(&files, ret_error);
}

static int listen_for_admin(struct server *s, int max_connections, char **ret_error)
{
        const struct broker_config *c = s->config;
        struct listener at, told;
        struct admin_env env;
        int r;

        broker_config_admin(c, &at, &told);
        server_fill_admin_env(s, &env);
        r = admin_new(&env,
                      &(struct admin_listener){.host = at.host,
                                               .port = at.port,
                                               .max_connections = max_connections,
                                               .closed = listeners_are_restricted(c),
                                               .files = admin_files(c)},
                      &s->admin, ret_error);
        if (r == 0 && c->admin_tls_cert_file[0])
                r = admin_watch_certificate(s->admin, told.host, s->control_loop);
        if (r < 0)
                return r;
        (void)snprintf(s->admin_endpoint, sizeof(s->admin_endpoint),
                       strchr(told.host, ':') ? "http%s://[%s]:%u" : "http%s://%s:%u",
                       c->admin_tls_cert_file[0] ? "s" : "", told.host,
                       told.port ? told.port : admin_port(s->admin));
        return 0;
}

static int open_listeners(struct server *s, char **ret_error)
{
        const struct descriptor_shares *shares;
        bool tls = false;
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(s->listening.items); i++)
                tls |= s->listening.items[i].tls != NULL;
        shares = descriptors_budget(s->config, network_threads(s->config), tls);
        r = listen_for_clients(s, shares, ret_error);
        if (r == 0)
                r = server_new_health(s);
        return r < 0 ? r : listen_for_admin(s, shares->admin, ret_error);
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
                r = start_transactions(s);
        if (r == 0)
                r = start_controller(s);
        if (r == 0)
                r = start_helpers(s);
        if (r == 0)
                r = open_listeners(s, ret_error);
        if (r == 0)
                crash_failover_open(s->crash_failover, sound_dir(s), s->config->broker_id,
                                    admin_port(s->admin));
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
