/* States of the broker as a whole, and what other modules ask of the composition root. */
#include "replica/backlog.h"
#include "replica/last_records.h"
#include "server/server_internal.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>

#include "server/ask_controller.h"
#include "base/clock.h"
#include "base/slog.h"
#include "server/describer.h"
#include "server/vanished_topics.h"
#include "server/zk_offsets.h"
#include "wire/create_topics.h"
#include "wire/error.h"

static const struct {
        const char *name;
        unsigned next; /* allowed next states, as bits */
} states[N_SERVER_STATES] = {
        [SERVER_STARTING] = {"starting", 1U << SERVER_RUNNING | 1U << SERVER_STOPPING},
        [SERVER_RUNNING] = {"running", 1U << SERVER_HANDING_OVER | 1U << SERVER_STOPPING},
        [SERVER_HANDING_OVER] = {"draining", 1U << SERVER_STOPPING},
        [SERVER_STOPPING] = {"stopping", 1U << SERVER_STOPPED},
        [SERVER_STOPPED] = {"stopped", 0},
};

static const char *state_name(enum server_state s)
{
        return states[s].name;
}

void server_set_state(struct server *s, enum server_state to)
{
        enum server_state from = s->state;

        if (from == to)
                return;
        if (!(states[from].next & 1U << to)) {
                slog_error("server-state-refused", "invalid broker state transition",
                           SL_STR("from", state_name(from)), SL_STR("to", state_name(to)));
                abort();
        }
        __atomic_store_n(&s->state, to, __ATOMIC_RELEASE);
        slog_info("server-state", "broker state changed", SL_STR("from", state_name(from)),
                  SL_STR("to", state_name(to)));
}

void server_status(struct server *s, const char *status)
{
        (void)s;
        (void)sd_notifyf(0, "STATUS=%s", status); /* without systemd there is nobody to tell */
}

void server_fail(struct server *s, const char *what, int r)
{
        slog_error("server-failed", what, SL_ERR(r));
        if (s->result == 0)
                s->result = r;
        if (s->state < SERVER_STOPPING)
                server_take_down(s);
}

int server_result(const struct server *s)
{
        return s->result;
}

/* --- for the admin listener (HTTP thread) --- */

/* Partitions with one replica need no confirmation, so they are no evidence against isolation. */
static bool is_fenced(const struct server *s, const struct replica_counts *n)
{
        if (zk_lease_valid(s->zk))
                return false;
        return s->config->zookeeper_outage_policy == OUTAGE_FENCE || atomic_load(&s->broker_epoch) < 0 ||
               expiry_probe_has_resigned(s->expiry_probe) ||
               (n->unconfirmed > 0 && n->unconfirmed >= n->led_replicated);
}

static void on_broker_status(struct admin_broker_status *ret, void *userdata)
{
        struct server *s = userdata;
        struct census_result census;
        bool current = census_take(s->census, &census);
        const struct health_status health = health_monitor_status(s->health.monitor);
        const struct replica_counts *n = &census.counts;
        /* Such a broker does not learn that it has left the ISRs. A full disk that all brokers share leaves
         * them ready, because clients must still reach them to read and delete. */
        bool in_service = current && !health.stepped_down && health.state != HEALTH_DISK_HUNG;
        /* It cannot process LeaderAndIsr, but it has disconnected its clients and so leads nothing. */
        bool leads = !atomic_load(&s->health.out_of_service);

        *ret = (struct admin_broker_status){
                .state = state_name(__atomic_load_n(&s->state, __ATOMIC_ACQUIRE)),
                .epoch = atomic_load(&s->broker_epoch),
                .started_ms = s->started_real_ms,
                .abandoned_records = last_records_abandoned(s->replicas),
                .leaders = leads ? n->led_replicated : 0,
                .leaders_rf1 = n->led - n->led_replicated,
                .replicas = n->partitions,
                .under_replicated = n->under_replicated,
                .offline = n->offline,
                .in_sync = in_service && census.in_sync,
                .caught_up = in_service && census.caught_up,
                .fenced = is_fenced(s, n),
                .zookeeper_connected = zk_is_connected(s->zk),
                .lease_valid = zk_lease_valid(s->zk),
                .counts_stale = !current,
                .health = health,
                .catch_up = replica_manager_catch_up(s->replicas),
        };
        /* The sample is up to two seconds old, and a broker that is starting knows no replicas yet. */
        if (ret->catch_up.state == CATCH_UP_DONE && (!ret->caught_up || n->lagging_added > 0))
                ret->catch_up = catch_up_from_json(NULL);
}

/* --- for the replica manager --- */

struct isr_call {
        struct server *server;
        struct isr_batch *batch;
};

static void on_altered(int r, const void *response, struct arena *arena, void *userdata)
{
        cleanup_with(freep) struct isr_call *c = userdata;

        (void)arena;
        replica_manager_on_alter_partition(c->server->replicas, c->batch, r, response);
}

static int alter_partition(void *userdata, int16_t version, const struct alter_partition_request *req,
                           struct isr_batch *batch)
{
        cleanup_with(freep) struct isr_call *c = malloc(sizeof(*c));
        struct server *s = userdata;
        int r;

        if (!c)
                return -ENOMEM;
        *c = (struct isr_call){.server = s, .batch = batch};
        r = controller_link_request(s->link, wire_api_find(KEY_ALTER_PARTITION), version, req, 10000,
                                    on_altered, c);
        if (r == 0)
                TAKE_PTR(c);
        return r;
}

static bool zookeeper_responds(void *userdata)
{
        const struct server *s = userdata;

        return s->zk && zk_is_responsive(s->zk);
}

static bool lease_valid(void *userdata)
{
        struct server *s = userdata;

        return s->zk && zk_lease_valid(s->zk); /* completions still run after the session is closed */
}

static void replica_offline(void *userdata)
{
        struct server *s = userdata;

        atomic_store(&s->health.replica_failed, true);
        dir_report_wanted(s->dir_report);
}

static void internal_changed(void *userdata, enum internal_topic topic, int32_t partition)
{
        struct server *s = userdata;

        if (s->coordinators[topic])
                internal_hosts_notify(s->coordinators[topic], partition);
}

static void metadata_changed(void *userdata)
{
        struct server *s = userdata;
        const struct metadata_progress progress = metadata_cache_progress(s->metadata);

        for (int i = 0; i < N_INTERNAL_TOPICS; i++)
                coordinator_topic_on_metadata(s->coordinator_topics[i]);
        internal_hosts_notify(s->coordinators[INTERNAL_OFFSETS], -1);
        backup_updater_note_states(s->backup_updater, progress.states_version, progress.assignments_version,
                                   progress.highest_leader_epoch);
        vanished_topics_check(s);
}

static void on_disks_lost(void *userdata)
{
        server_fail(userdata,
                    "every directory of log.dirs has failed: the broker is exiting so that its partitions "
                    "fail over immediately; repair or replace the disk before restarting it",
                    -EIO);
}

/* To stay would help nobody: it serves nothing until it is started again, and who watches over the process
 * would take it for a sound one. */
static void all_dirs_failed(void *userdata)
{
        struct server *s = userdata;

        s->disks_task = (struct loop_task){.fn = on_disks_lost, .userdata = s};
        loop_post_task(s->control_loop, &s->disks_task);
}

static bool broker_endpoint(void *userdata, int32_t id, char host[METADATA_HOST_SIZE], uint16_t *ret_port)
{
        struct server *s = userdata;
        struct metadata_broker b;

        if (!metadata_cache_broker(s->metadata, id, &b))
                return false;
        (void)snprintf(host, METADATA_HOST_SIZE, "%s", b.host);
        *ret_port = (uint16_t)b.port;
        return true;
}

static void broker_state_change(void *userdata, const char *line)
{
        struct server *s = userdata;

        state_change_log_write(s->state_changes, "Broker", line);
}

/* --- for the controller --- */

static void controller_state_change(const char *line, void *userdata)
{
        struct server *s = userdata;

        state_change_log_write(s->state_changes, "Controller", line);
}

static void controller_changed(int32_t controller_id, void *userdata)
{
        struct server *s = userdata;

        if (controller_id < 0)
                return;
        controller_link_on_change(s->link);
        controller_link_on_change(s->admin_link);
}

static int validate_topic_config(const char *name, const char *value, char error[256], void *userdata)
{
        struct topic_config c = {0};

        (void)userdata;
        return topic_config_set(&c, name, value, error);
}

static enum settings_scope settings_scope_of(enum config_scope scope)
{
        return scope == CONFIG_SCOPE_TOPIC ? SETTINGS_TOPIC : SETTINGS_BROKER;
}

static int check_setting(enum config_scope scope, const char *name, const char *value, char error[256],
                         void *userdata)
{
        (void)userdata;
        return settings_check(settings_scope_of(scope), name, value, error);
}

static bool setting(enum config_scope scope, size_t i, struct config_setting *ret, void *userdata)
{
        struct server *s = userdata;
        const struct setting *row;

        if (i >= settings_count(settings_scope_of(scope)))
                return false;
        row = settings_at(settings_scope_of(scope), i);
        ret->name = settings_name(settings_scope_of(scope), row);
        ret->list = row->type == SETTING_LIST;
        pthread_mutex_lock(&s->dynamic_lock);
        ret->source = (int8_t)settings_default(row, s->config, &s->dynamic, ret->value, sizeof(ret->value));
        pthread_mutex_unlock(&s->dynamic_lock);
        return true;
}

/* --- for the api --- */

static void report_not_created(struct server *s, const struct create_topics_response_topic *t,
                               struct arena *a)
{
        const struct wire_str text = t->error_message.len > 0 ? t->error_message : wire_str("");
        const char *name = arena_strndup(a, t->name.data, (size_t)MAX(t->name.len, 0)),
                   *why = arena_strndup(a, text.data, (size_t)text.len);
        int64_t suppressed;

        if (slog_gate_pass(&s->not_created, clock_mono_ms(), &suppressed))
                slog_warning("topic-not-created", "cannot auto-create a topic that a client requested",
                             SL_STR("topic", name ? name : ""),
                             SL_STR("code", kafka_error_name(t->error_code)), SL_STR("why", why ? why : ""),
                             SL_INT("suppressed", suppressed));
}

/* The client asks for the metadata again whatever became of this. It hears that there is no leader yet, for
 * as long as it has patience, so that nobody but us can say what is the matter. */
static void on_auto_created(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct create_topics_response *res = response;

        for (int32_t i = 0; r == 0 && i < res->topics.n; i++) {
                const struct create_topics_response_topic *t = &res->topics.items[i];

                switch (t->error_code) {
                case KAFKA_NONE:
                case KAFKA_TOPIC_ALREADY_EXISTS:
                case KAFKA_NOT_CONTROLLER:
                case KAFKA_REQUEST_TIMED_OUT:
                        break;
                default:
                        report_not_created(userdata, t, arena);
                }
        }
}

static void want_topic(enum internal_topic topic, void *userdata)
{
        struct server *s = userdata;

        coordinator_topic_want(s->coordinator_topics[topic]);
}

void server_auto_create(const struct create_topics_request *req, void *userdata)
{
        struct server *s = userdata;

        (void)!controller_link_request(s->link, wire_api_find(KEY_CREATE_TOPICS), 7, req, 30000,
                                       on_auto_created, s);
}

struct id_call {
        struct server *server;
        void (*fn)(int r, int64_t id, void *userdata);
        void *userdata;
};

static void on_producer_id(int r, int64_t id, void *userdata)
{
        cleanup_with(freep) struct id_call *c = userdata;

        /* The caller would pass the ID to the coordinator. */
        c->fn(c->server->transactions ? r : -ECANCELED, id, c->userdata);
}

static void new_producer_id(void (*fn)(int r, int64_t id, void *fn_userdata), void *fn_userdata,
                            void *userdata)
{
        struct server *s = userdata;
        struct id_call *c = malloc(sizeof(*c));
        int r = -ENOMEM;

        if (c) {
                *c = (struct id_call){.server = s, .fn = fn, .userdata = fn_userdata};
                r = producer_ids_next(s->producer_ids, on_producer_id, c);
        }
        if (r < 0) {
                free(c);
                fn(r, -1, fn_userdata);
        }
}

struct ids_call {
        void (*fn)(int r, int64_t first, int32_t n, void *userdata);
        void *userdata;
};

static void on_producer_ids(int r, int64_t first, int32_t n, void *userdata)
{
        cleanup_with(freep) struct ids_call *c = userdata;

        c->fn(r, first, n, c->userdata);
}

static void new_producer_ids(void (*fn)(int r, int64_t first, int32_t n, void *fn_userdata),
                             void *fn_userdata, void *userdata)
{
        struct server *s = userdata;
        struct ids_call *c = malloc(sizeof(*c));
        int r = -ENOMEM;

        if (c) {
                *c = (struct ids_call){.fn = fn, .userdata = fn_userdata};
                r = producer_ids_take(s->producer_ids, on_producer_ids, c);
        }
        if (r < 0) {
                free(c);
                fn(r, -1, 0, fn_userdata);
        }
}

static void prepare_topics(const struct api_topic *topics, size_t n, void (*fn)(void *fn_userdata),
                           void *fn_userdata, void *userdata)
{
        struct server *s = userdata;

        subscription_add(s->settings, topics, n, fn, fn_userdata);
}

static void topic_left(void *userdata, const char *topic)
{
        struct server *s = userdata;

        subscription_remove(s->settings, topic);
}

/* --- tables of the above, for startup.c --- */

void server_fill_replica_ops(struct server *s, struct replica_ops *ret)
{
        *ret = (struct replica_ops){
                .userdata = s,
                .alter_partition = alter_partition,
                .lease_valid = lease_valid,
                .zookeeper_responds = zookeeper_responds,
                .replica_offline = replica_offline,
                .all_dirs_failed = all_dirs_failed,
                .internal_changed = internal_changed,
                .metadata_changed = metadata_changed,
                .topic_left = topic_left,
                .broker_endpoint = broker_endpoint,
                .state_change = broker_state_change,
        };
}

void server_fill_controller_ops(struct server *s, struct controller_ops *ret)
{
        *ret = (struct controller_ops){
                .on_state_change = controller_state_change,
                .on_controller_change = controller_changed,
                .validate_topic_config = validate_topic_config,
                .check_setting = check_setting,
                .setting = setting,
                .userdata = s,
        };
}

static bool has_lease(void *userdata)
{
        return zk_lease_valid(((const struct server *)userdata)->zk);
}

void server_fill_api_env(struct server *s, struct api_env *ret)
{
        *ret = (struct api_env){
                .control_loop = s->control_loop,
                .replicas = s->replicas,
                .metadata = s->metadata,
                .groups = s->groups,
                .transactions = s->transactions,
                .security = s->security,
                .authorizes = is_set(s->config->authorizer),
                .super_users = s->config->super_users,
                .controller = s->controller,
                .broker_id = s->config->broker_id,
                .auto_create_topics = s->config->auto_create_topics,
                .memory_limit_bytes = s->config->memory_limit_bytes,
                .slow_request_ms = s->config->slow_request_ms,
                .forwarding_ms = s->config->leader_forwarding_ms,
                .auto_create = server_auto_create,
                .want_topic = want_topic,
                .prepare_topics = prepare_topics,
                .describe_configs = server_describe_configs,
                .zk_offsets = server_zk_offsets,
                .ask_controller = server_ask_controller,
                .has_lease = has_lease,
                .new_producer_id = new_producer_id,
                .new_producer_ids = new_producer_ids,
                .userdata = s,
        };
}

static const char *cluster_id(void *userdata)
{
        const struct server *s = userdata;

        return atomic_load(&s->known_cluster_id);
}

static bool is_broker_host(const char *host, void *userdata)
{
        const struct server *s = userdata;
        int32_t max = metadata_cache_brokers(s->metadata, NULL, 0);
        cleanup_with(freep) struct metadata_broker *all = calloc((size_t)max + 1, sizeof(*all));
        int32_t n = all ? MIN(metadata_cache_brokers(s->metadata, all, max), max) : 0;

        while (n-- > 0)
                if (strcasecmp(all[n].host, host) == 0)
                        return true;
        return false;
}

void server_fill_admin_env(struct server *s, struct admin_env *ret)
{
        *ret = (struct admin_env){
                .broker_id = s->config->broker_id,
                .zookeeper_connect = s->config->zookeeper_connect,
                .cluster_id = cluster_id,
                .controller = s->controller,
                .broker_status = on_broker_status,
                .is_broker_host = is_broker_host,
                .userdata = s,
        };
}

void server_reload(struct server *s)
{
        cleanup_with(freep) char *error = NULL;

        listening_reload(&s->listening, true);
        if (!s->admin)
                slog_notice("reload-early", "nothing to reload: the admin listener has not started yet");
        else if (admin_reload(s->admin, &error) < 0)
                slog_error("reload-failed", error ? error : "out of memory; keeping the previous settings");
        else
                slog_notice("reloaded", "reloaded the admin listener's certificate, CA and token; other "
                                        "settings require a restart");
}

/* --- life --- */

static int on_watchdog(struct loop *l, void *userdata)
{
        const struct server *s = userdata;

        (void)l;
        if (!atomic_load(&s->health.out_of_service))
                (void)sd_notify(0, "WATCHDOG=1");
        return 0;
}

static int start_watchdog(struct server *s)
{
        uint64_t usec = 0;
        int r;

        if (sd_watchdog_enabled(0, &usec) <= 0)
                return 0;
        r = loop_add_timer(s->control_loop, on_watchdog, s, &s->watchdog_timer);
        if (r == 0)
                loop_timer_arm(s->watchdog_timer, 0, (int64_t)(usec / 3000));
        return r;
}

int server_new(struct loop *control_loop, const struct broker_config *c, struct server **ret)
{
        cleanup_with(server_freep) struct server *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        s->config = c;
        s->control_loop = control_loop;
        s->dynamic = (struct broker_dynamic)BROKER_DYNAMIC_DEFAULTS;
        s->dynamic_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        s->started_real_ms = clock_real_ms();
        atomic_store(&s->broker_epoch, -1);
        atomic_store(&s->known_cluster_id, "");
        r = start_watchdog(s);
        if (r == 0)
                r = server_init_take_down(s);
        if (r == 0)
                r = server_init_shutdown(s);
        if (r == 0)
                r = server_init_session(s);
        if (r == 0)
                r = crash_failover_new(c->log_dirs, &s->crash_failover);
        if (r == 0)
                r = server_start_loading(s);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(s);
        return 0;
}

struct server *server_free(struct server *s)
{
        if (!s)
                return NULL;
        server_take_down_now(s);
        s->work = blocking_free(s->work);
        (void)loop_timer_remove(s->watchdog_timer);
        (void)loop_timer_remove(s->connect_timer);
        (void)loop_timer_remove(s->retry_timer);
        (void)loop_timer_remove(s->reopen_timer);
        (void)loop_timer_remove(s->attempt_timer);
        (void)loop_timer_remove(s->handover_timer);
        (void)loop_timer_remove(s->deregister_timer);
        listening_done(&s->listening);
        free(s->work_error);
        free(s);
        return NULL;
}
