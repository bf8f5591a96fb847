/* The broker and its ZooKeeper session: connect, check the cluster id, register, and again after an expiry
 * (R80–R84, F1).
 *
 * A new session is a new broker epoch. When a session is lost everything that was led under it is given up
 * before a new one is opened, and is led again only when LeaderAndIsr says so (zk-fencing §2.5 rule 4;
 * docs/internals/replication.md): the controller sees the new epoch as a bounce and elects anew. Under the
 * policy `shutdown`, or when every attempt at a new session has failed, the broker stops instead, logs
 * closed. */
#include "server/server_internal.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <systemd/sd-daemon.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/slog.h"
#include "replica/last_records.h"
#include "server/missed_deletions.h"
#include "server/remembering.h"

#define SECURITY_POLL_MS 20
#define ACCESS_DENIED                                                                                        \
        "a znode ACL denies this broker access: set zookeeper.digest.file to the credentials that own the "  \
        "cluster's znodes"
#define RETRY_MS          500
#define ATTEMPT_MARGIN_MS 1000

METRIC_COUNTER(attempts, "stepdown_session_reconnect_attempts_total",
               "ZooKeeper reconnection attempts after a session loss");
METRIC_COUNTER(attempts_failed, "stepdown_session_reconnect_failures_total",
               "New ZooKeeper sessions abandoned before the broker registered");
METRIC_COUNTER(recovered, "stepdown_session_reconnects_total",
               "Times the broker re-registered after a lost session");
METRIC_GAUGE(lost, "stepdown_session_lost",
             "1 from the loss of a session until the broker is registered under a new one");

static int on_connect_timeout(struct loop *l, void *userdata)
{
        struct server *s = userdata;
        char what[512];

        (void)l;
        (void)snprintf(what, sizeof(what),
                       "ZooKeeper at %s did not respond within zookeeper.connection.timeout.ms; check that "
                       "it is running and that zookeeper.connect is correct",
                       s->config->zookeeper_connect);
        server_fail(s, what, -ETIMEDOUT);
        return 0;
}

static void begin_registration(struct server *s);
static void attempt_failed(struct server *s, const char *why);
static int adopt_cluster_id(struct server *s, const char *id);

static int on_retry(struct loop *l, void *userdata)
{
        struct server *s = userdata;

        (void)l;
        if (s->state < SERVER_STOPPING && zk_is_connected(s->zk))
                begin_registration(s);
        return 0;
}

static void on_recovered(struct server *s)
{
        loop_timer_disarm(s->attempt_timer);
        if (s->state != SERVER_STARTING) {
                metric_add(&recovered, 1);
                slog_notice("session-recovered", "the broker re-registered and can receive leadership again",
                            SL_INT("attempts", s->recovery.attempts));
        }
        metric_set(&lost, 0);
        session_recovered(&s->recovery);
        s->registered_at_ms = loop_now_ms(s->control_loop);
}

static void on_registered(const struct zk_registration_result *res, void *userdata)
{
        struct server *s = userdata;

        s->registering = false;
        if (s->state >= SERVER_STOPPING || zk_session_has_ended(res->r))
                return; /* an expiry brings its own event */
        if (res->r == -EEXIST || res->r == -EBADMSG || res->r == -EPERM) {
                server_fail(s,
                            res->r == -EPERM ? ACCESS_DENIED
                            : res->error     ? res->error
                                             : "registration was rejected",
                            res->r);
                return;
        }
        if (res->r < 0 && s->state != SERVER_STARTING) {
                attempt_failed(s,
                               res->error ? res->error : strerror(-res->r)); /* R84 d, after R82's attempts */
                return;
        }
        if (res->r < 0) {
                slog_warning("registration-retry", "the broker could not register; retrying",
                             SL_STR("why", res->error ? res->error : ""), SL_ERR(res->r));
                loop_timer_arm(s->retry_timer, RETRY_MS, 0);
                return;
        }
        if (adopt_cluster_id(s, res->cluster_id) < 0)
                return;
        on_recovered(s);
        atomic_store(&s->broker_epoch, res->broker_epoch);
        log_manager_add_broker_epoch(s->logs, res->broker_epoch);
        replica_manager_set_broker_epoch(s->replicas, res->broker_epoch);
        missed_deletions_apply(s);
        server_update_registration(s);
        remembering_on_registered(s->remembering);
        backup_updater_resume(s->backup_updater);
        producer_ids_reserve(s->producer_ids);
        dir_report_on_session(s->dir_report);
        clock_checker_on_session(s->clock_checker);
        health_monitor_on_registered(s->health.monitor);
        controller_on_registered(s->controller, res->broker_epoch);
        log_manager_store_broker_epochs(s->logs); /* last, so that a hung disk is still reported */
        slog_info("broker-registered", "the broker is registered", SL_INT("broker", s->config->broker_id),
                  SL_INT("broker_epoch", res->broker_epoch), SL_INT("session", res->session_id));
        if (s->state != SERVER_STARTING) {
                server_show_health(s);
                return;
        }
        loop_timer_disarm(s->connect_timer);
        server_set_state(s, SERVER_RUNNING);
        server_show_health(s);
        (void)sd_notify(0, "READY=1");
}

static struct znode_broker describe_self(const struct server *s,
                                         struct znode_endpoint endpoints[LISTENERS_MAX])
{
        const struct listeners *all = &s->config->named;

        /* The inter-broker listener comes first, for readers that do not know its name. */
        for (size_t k = 0; k < all->n; k++) {
                size_t i = (all->inter_broker + k) % all->n;

                endpoints[k] = (struct znode_endpoint){
                        .listener = (char *)all->items[i].name,
                        .protocol = (char *)security_protocol_names[all->items[i].protocol],
                        .host = (char *)all->items[i].advertised.host,
                        .port = s->listening.items[i].advertised_port};
        }
        return (struct znode_broker){
                .endpoints = endpoints,
                .n_endpoints = all->n,
                .rack = is_set(s->config->rack) ? s->config->rack : NULL,
                .admin_endpoint = (char *)s->admin_endpoint,
                .min_insync_replicas = s->replication_defaults.min_isr,
                .first_epoch = s->first_epoch,
                .abandoned_epoch = s->abandoned_epoch,
                .timestamp_ms = clock_real_ms(),
        };
}

static void register_now(struct server *s)
{
        struct znode_endpoint endpoints[LISTENERS_MAX];
        const struct znode_broker self = describe_self(s, endpoints);

        s->registered_min_isr = self.min_insync_replicas;
        if (zk_register_broker(s->zk, s->control_loop, s->config->broker_id, &self, on_registered, s) < 0) {
                s->registering = false;
                loop_timer_arm(s->retry_timer, RETRY_MS, 0);
        }
}

static void on_republished(const struct zk_result *res, void *userdata)
{
        struct server *s = userdata;

        if (res->r == 0)
                return;
        s->registered_min_isr = 0;
        if (res->r == -ECONNRESET || res->r == -ETIMEDOUT)
                server_update_registration(s);
        else if (!zk_session_has_ended(res->r))
                slog_warning(
                        "registration-outdated",
                        "cannot publish the new min.insync.replicas to the controller; restart this broker",
                        SL_ERR(res->r));
}

/* The controller needs each leader's min ISR to know which replicas hold every committed record. It does not
 * watch registrations, so a notification tells it to read them. */
static void republish(struct server *s)
{
        cleanup_with(buf_donep) struct buf data = {0}, change = {0};
        struct znode_endpoint endpoints[LISTENERS_MAX];
        const struct znode_broker self = describe_self(s, endpoints);
        char path[ZNODE_PATH_SIZE], entity[32];
        struct zk_op ops[] = {{.type = ZK_OP_SET, .path = path, .version = -1},
                              {.type = ZK_OP_CREATE_SEQUENTIAL, .path = ZNODE_CONFIG_CHANGE_PREFIX}};

        znode_path_broker(s->config->broker_id, path);
        (void)snprintf(entity, sizeof(entity), "brokers/%d", s->config->broker_id);
        if (znode_broker_encode(&self, &data) >= 0 && znode_config_change_encode(entity, &change) >= 0) {
                ops[0].data = buf_cstr(&data);
                ops[1].data = buf_cstr(&change);
        }
        s->registered_min_isr = self.min_insync_replicas;
        if (!ops[0].data || !ops[1].data ||
            zk_multi(s->zk, s->control_loop, ops, ARRAY_SIZE(ops), on_republished, s) < 0)
                on_republished(&(struct zk_result){.r = -ENOMEM}, s);
}

void server_update_registration(struct server *s)
{
        if (s->state < SERVER_STOPPING && atomic_load(&s->broker_epoch) >= 0 &&
            s->registered_min_isr != s->replication_defaults.min_isr)
                republish(s);
}

static void on_defaults_read(void *userdata)
{
        struct server *s = userdata;

        if (s->awaits_settings && s->state < SERVER_STOPPING)
                register_now(s);
        s->awaits_settings = false;
}

/* @id "": ZooKeeper knows no cluster yet. The logs of one cluster must not be offered to another. */
static bool cluster_id_fits(struct server *s, const char *id)
{
        const char *ours = log_manager_cluster_id(s->logs);
        char what[600];

        if (ours[0] == '\0' || strcmp(ours, id) == 0)
                return true;
        (void)snprintf(what, sizeof(what),
                       "the log directories belong to cluster %s, but ZooKeeper at %s %s%s: fix "
                       "zookeeper.connect. If ZooKeeper has lost its data, keep the log directories, and "
                       "run stepdown recover-metadata",
                       ours, s->config->zookeeper_connect,
                       id[0] ? "belongs to cluster " : "has no cluster ID yet", id);
        server_fail(s, what, -EINVAL);
        return false;
}

static int adopt_cluster_id(struct server *s, const char *id)
{
        int r = 0;

        if (!cluster_id_fits(s, id))
                return -EINVAL;
        if (s->cluster_id[0] == '\0') { /* later ones are the same: the log directories hold us to it */
                (void)snprintf(s->cluster_id, sizeof(s->cluster_id), "%s", id);
                atomic_store(&s->known_cluster_id, s->cluster_id);
        }
        metadata_cache_set_cluster_id(s->metadata, id);
        if (log_manager_cluster_id(s->logs)[0] == '\0')
                r = log_manager_set_cluster_id(s->logs, id);
        if (r < 0)
                server_fail(s, "cannot write the cluster ID to meta.properties", r);
        return r;
}

static void on_cluster_id(const struct zk_result *res, void *userdata)
{
        char id[ZNODE_SMALL_SIZE] = "";
        struct server *s = userdata;

        s->registering = false;
        if (s->state >= SERVER_STOPPING || zk_session_has_ended(res->r))
                return;
        if (res->r == -EPERM) {
                server_fail(s, ACCESS_DENIED, res->r);
                return;
        }
        if (res->r < 0 && res->r != -ENOENT) {
                loop_timer_arm(s->retry_timer, RETRY_MS, 0);
                return;
        }
        if (res->r == 0 && znode_cluster_id_decode(res->data, res->data_len, id) < 0) {
                server_fail(s, "/cluster/id in ZooKeeper is not readable", -EBADMSG);
                return;
        }
        if (!cluster_id_fits(s, id))
                return;
        s->registering = backup_updater_check(s->backup_updater) == 0;
        s->checked_session = zk_session_id(s->zk);
        if (!s->registering)
                loop_timer_arm(s->retry_timer, RETRY_MS, 0);
}

static void on_zookeeper_unusable(const char *why, void *userdata)
{
        struct server *s = userdata;

        if (s->state < SERVER_STOPPING)
                server_fail(s, why, -ESTALE);
}

static void on_zookeeper_checked(const struct backup_updater_result *result, void *userdata)
{
        struct server *s = userdata;

        if (s->state >= SERVER_STOPPING || !s->registering || s->checked_session != zk_session_id(s->zk))
                return;
        s->registering = false;
        if (result->finding == BACKUP_UPDATER_UNUSABLE || result->error == -EPERM) {
                server_fail(s, result->error ? ACCESS_DENIED : result->why.text, result->error ?: -ESTALE);
                return;
        }
        if (result->finding == BACKUP_UPDATER_UNKNOWN) {
                loop_timer_arm(s->retry_timer, RETRY_MS, 0);
                return;
        }
        /* Dynamic defaults must hold before the first replica or election. */
        s->registering = s->awaits_settings = true;
        subscription_read_defaults(s->settings, on_defaults_read, s);
}

static const char *backup_dir(size_t i, void *userdata)
{
        const struct server *s = userdata;
        const char *dir = log_manager_dir(s->logs, i);

        return dir && log_manager_dir_failed(s->logs, i) ? "" : dir;
}

static uint64_t each_reassigned(uint64_t since, void (*fn)(const char *topic, void *arg), void *arg,
                                void *userdata)
{
        const struct server *s = userdata;

        return metadata_cache_each_reassigned(s->metadata, since, fn, arg);
}

struct backup_updater_options server_backup_updater_options(struct server *s)
{
        return (struct backup_updater_options){.zk = s->zk,
                                               .mirror = s->mirror,
                                               .loop = s->control_loop,
                                               .broker_id = s->config->broker_id,
                                               .cluster_id = s->cluster_id,
                                               .dir = backup_dir,
                                               .each_reassigned = each_reassigned,
                                               .on_checked = on_zookeeper_checked,
                                               .on_unusable = on_zookeeper_unusable,
                                               .userdata = s};
}

static void begin_registration(struct server *s)
{
        if (s->registering || atomic_load(&s->broker_epoch) >= 0)
                return;
        if (!security_store_is_ready(s->security)) {
                loop_timer_arm(s->retry_timer, SECURITY_POLL_MS, 0);
                return;
        }
        s->registering = true;
        if (zk_get(s->zk, s->control_loop, ZNODE_CLUSTER_ID, NULL, on_cluster_id, s) < 0) {
                s->registering = false;
                loop_timer_arm(s->retry_timer, RETRY_MS, 0);
        }
}

/* --- a lost session --- */

static int on_reopen(struct loop *l, void *userdata)
{
        struct server *s = userdata;

        (void)l;
        metric_add(&attempts, 1);
        s->attempt_connected = false;
        if (zk_reopen(s->zk) < 0) {
                server_fail(s, "a new ZooKeeper session could not be started", -ENOMEM);
                return 0;
        }
        if (s->state == SERVER_RUNNING)
                loop_timer_arm(s->attempt_timer, s->config->zookeeper_connection_timeout_ms, 0);
        return 0;
}

static void stop_for_good(struct server *s, const struct session_step *step, const char *why)
{
        char what[1024];

        if (step->verdict == SESSION_NOT_WANTED)
                (void)snprintf(what, sizeof(what),
                               "%s, and zookeeper.session.expired.policy is shutdown: the broker is exiting "
                               "and its partitions fail over; restart it when ZooKeeper at %s is healthy",
                               why, s->config->zookeeper_connect);
        else
                (void)snprintf(what, sizeof(what),
                               "no new ZooKeeper session in %d attempts "
                               "(zookeeper.session.reconnect.max.attempts), last error: %s; the broker is "
                               "exiting; check that ZooKeeper at %s responds, then restart the broker",
                               step->attempt, why, s->config->zookeeper_connect);
        server_fail(s, what, -EOWNERDEAD);
}

static struct session_policy policy_of(const struct server *s)
{
        return (struct session_policy){
                .policy = (enum session_expired_policy)s->config->session_expired_policy,
                .max_attempts = s->config->session_reconnect_max_attempts,
                .backoff_ms = s->config->session_reconnect_backoff_ms,
        };
}

/* R82; @why: what ended the last session or attempt. */
static void next_attempt(struct server *s, const char *why)
{
        const struct session_policy policy = policy_of(s);
        struct session_step step;
        uint32_t random = 0;

        (void)!getrandom(&random, sizeof(random), GRND_NONBLOCK); /* it only spreads them */
        step = s->state == SERVER_STARTING ? session_next_at_start(&policy, &s->recovery, random)
                                           : session_next(&policy, &s->recovery, random);
        if (step.verdict != SESSION_TRY) {
                stop_for_good(s, &step, why);
                return;
        }
        slog_notice("session-attempt", "opening a new ZooKeeper session after a backoff", SL_STR("why", why),
                    SL_INT("attempt", step.attempt), SL_INT("max_attempts", policy.max_attempts),
                    SL_INT("pause_ms", step.delay_ms));
        server_status(s, "ZooKeeper session lost: leading no partitions until reconnected");
        loop_timer_arm(s->reopen_timer, step.delay_ms, 0);
}

static void attempt_failed(struct server *s, const char *why)
{
        char reason[600];

        (void)snprintf(reason, sizeof(reason), "%s", why);
        metric_add(&attempts_failed, 1);
        zk_abandon(s->zk);
        s->registering = s->awaits_settings = false;
        loop_timer_disarm(s->retry_timer);
        loop_timer_disarm(s->attempt_timer);
        next_attempt(s, reason);
}

static int on_attempt_timeout(struct loop *l, void *userdata)
{
        struct server *s = userdata;

        (void)l;
        if (s->state == SERVER_RUNNING && atomic_load(&s->broker_epoch) < 0)
                attempt_failed(s, s->registering ? "registration in ZooKeeper timed out"
                                                 : "no connection within zookeeper.connection.timeout.ms");
        return 0;
}

/* A connection is half of it: the rest may have to wait for a foreign owner of our id, which ends in an error
 * of its own and must not be cut short by this. Once an attempt, or one whose connection comes and goes would
 * have no end. */
static void on_attempt_connected(struct server *s)
{
        int64_t wait_ms = zk_registration_patience_ms(s->zk) + ATTEMPT_MARGIN_MS;

        if (!loop_timer_armed(s->attempt_timer) || s->attempt_connected)
                return;
        s->attempt_connected = true;
        loop_timer_arm(s->attempt_timer, MAX(s->config->zookeeper_connection_timeout_ms, wait_ms), 0);
}

/* The next registration tells the controller that this is the same process, and what @epoch has cost. */
static void remember_epoch(struct server *s, int64_t epoch)
{
        int64_t abandoned = last_records_abandoned(s->replicas);

        s->first_epoch = s->first_epoch ?: epoch;
        if (abandoned > s->abandoned_before)
                s->abandoned_epoch = epoch;
        s->abandoned_before = abandoned;
}

static void on_session_lost(struct server *s, const char *why)
{
        const struct session_policy policy = policy_of(s);
        int64_t epoch = atomic_exchange(&s->broker_epoch, -1);
        bool registered = epoch >= 0;
        int32_t n;

        s->registering = s->awaits_settings = false;
        loop_timer_disarm(s->retry_timer);
        loop_timer_disarm(s->attempt_timer);
        metric_set(&lost, 1);
        if (registered)
                session_lasted(&policy, &s->recovery, loop_now_ms(s->control_loop) - s->registered_at_ms);
        else
                metric_add(&attempts_failed, 1);
        /* What a controller sent to the broker of the lost session, and we have not done yet, must not bring
         * back the leadership that is given up here: it waits until the new epoch refuses it (D2). */
        api_control_pause(s->api);
        controller_on_session(s->controller, ZK_EXPIRED);
        n = replica_manager_step_down(s->replicas, "the ZooKeeper session expired");
        if (registered)
                remember_epoch(s, epoch);
        slog_warning(
                "session-expired",
                "the ZooKeeper session expired; resigning leadership until the controller grants it again",
                SL_MESSAGE_ID("eb1ea15a87a546eca12b7cbf0ad80efb"), SL_INT("partitions", n));
        if (s->state == SERVER_HANDING_OVER)
                server_on_handover_session_lost(s);
        else
                next_attempt(s, why);
}

/* At every connection, because the server may be another one. A lost connection brings another event. */
static void publish_ticket(struct server *s)
{
        struct ticket ticket;

        if (zk_ticket(s->zk, &ticket) == 0)
                crash_failover_publish(s->crash_failover, &ticket);
}

void server_on_zk_event(enum zk_event e, void *userdata)
{
        struct server *s = userdata;
        const bool is_cut_off = e == ZK_DISCONNECTED && atomic_load(&s->broker_epoch) >= 0;

        if (s->state >= SERVER_STOPPING)
                return;
        restore_probe_set_disconnected(s->restore_probe, is_cut_off);
        /* The session has survived after all, but only a new registration gets the leadership back. */
        if (expiry_probe_set_disconnected(s->expiry_probe, is_cut_off) && e == ZK_CONNECTED) {
                zk_abandon(s->zk);
                on_session_lost(s, "the controller no longer lists this broker");
                return;
        }
        switch (e) {
        case ZK_CONNECTED:
                publish_ticket(s);
                if (s->mirror)
                        mirror_wake(s->mirror);
                if (s->security)
                        security_store_on_connected(s->security);
                controller_on_session(s->controller, e);
                if (atomic_load(&s->broker_epoch) >= 0)
                        backup_updater_resume(s->backup_updater);
                on_attempt_connected(s);
                if (s->state < SERVER_HANDING_OVER)
                        begin_registration(s);
                break;
        case ZK_DISCONNECTED:
                controller_on_session(s->controller, e);
                slog_warning("zookeeper-disconnected",
                             "the connection to ZooKeeper is lost; zookeeper.outage.policy applies when the "
                             "lease expires");
                break;
        case ZK_EXPIRED:
                on_session_lost(s, "the ZooKeeper session expired");
                break;
        case ZK_AUTH_FAILED: /* KAFKA-13461: a client that is dead for good must not go unnoticed */
                on_session_lost(s, "ZooKeeper rejected the session's credentials");
                break;
        }
}

/* The restored ISRs may be outdated, so no log may be elected on their word after the restart. */
static void on_zookeeper_restored(void *userdata)
{
        struct server *s = userdata;

        log_manager_distrust_all(s->logs);
        server_status(s, "ZooKeeper was restored from a backup: run stepdown recover-metadata");
}

/* The recovered partitions wait for this broker's logs, and only a new process may register. */
static void on_recovery_found(int64_t recovery_id, void *userdata)
{
        struct server *s = userdata;

        if (s->state < SERVER_STOPPING && recovery_id > backup_updater_recovery_id(s->backup_updater))
                server_fail(s, "stepdown recover-metadata has rebuilt ZooKeeper: start this broker again",
                            -ESTALE);
}

int server_init_session(struct server *s)
{
        const struct restore_probe_options probe = {.connect = s->config->zookeeper_connect,
                                                    .session_timeout_ms =
                                                            s->config->zookeeper_session_timeout_ms,
                                                    .on_restored = on_zookeeper_restored,
                                                    .on_recovery = on_recovery_found,
                                                    .userdata = s};
        int r;

        r = loop_add_timer(s->control_loop, on_connect_timeout, s, &s->connect_timer);
        if (r == 0)
                r = loop_add_timer(s->control_loop, on_retry, s, &s->retry_timer);
        if (r == 0)
                r = loop_add_timer(s->control_loop, on_reopen, s, &s->reopen_timer);
        if (r == 0)
                r = loop_add_timer(s->control_loop, on_attempt_timeout, s, &s->attempt_timer);
        if (r == 0)
                r = restore_probe_new(s->control_loop, &probe, &s->restore_probe);
        metrics_register(&attempts);
        metrics_register(&attempts_failed);
        metrics_register(&recovered);
        metrics_register(&lost);
        return r;
}

void server_connect(struct server *s)
{
        server_status(s, "Connecting to ZooKeeper");
        loop_timer_arm(s->connect_timer, s->config->zookeeper_connection_timeout_ms, 0);
        security_store_on_connected(s->security);
        if (zk_is_connected(s->zk)) /* its event may have come before there was somebody to tell */
                begin_registration(s);
}
