/* What server.c, startup.c and shutdown.c share. */
#pragma once

#include <pthread.h>

#include "admin/admin.h"
#include "api/api.h"
#include "backup/backup_updater.h"
#include "base/slog.h"
#include "crash/crash_failover.h"
#include "group/coordinator.h"
#include "health/monitor.h"
#include "security/store.h"
#include "server/blocking.h"
#include "config/settings.h"
#include "controller/controller.h"
#include "server/census.h"
#include "server/clock_check.h"
#include "server/controller_link.h"
#include "server/coordinator_topic.h"
#include "server/deposal.h"
#include "server/expiry_probe.h"
#include "server/dir_report.h"
#include "server/group_lag.h"
#include "server/handover_record.h"
#include "log/log_manager.h"
#include "net/net.h"
#include "replica/internal_host.h"
#include "replica/damage.h"
#include "replica/replica_manager.h"
#include "server/listening.h"
#include "server/restore_probe.h"
#include "server/server.h"
#include "server/session_core.h"
#include "server/state_change_log.h"
#include "server/turn_away.h"
#include "mirror/subscription.h"
#include "txn/coordinator.h"
#include "zk/producer_ids.h"
#include "zk/registration.h"
#include "zk/zk.h"

/*  STARTING --registered--> RUNNING --stop--> HANDING_OVER --> STOPPING --> STOPPED
 *      |                                                           ^
 *      '------------------------ stop, or a fatal error -----------'                */
enum server_state {
        SERVER_STARTING,
        SERVER_RUNNING,
        SERVER_HANDING_OVER,
        SERVER_STOPPING,
        SERVER_STOPPED,
        N_SERVER_STATES
};

struct server_health { /* health.c */
        struct loop *loop;
        struct health_monitor *monitor;
        struct deposal *deposal;
        struct turn_away *turn_away;
        atomic_bool out_of_service; /* a disk hangs, other brokers have taken over, and no client is served */
        atomic_bool replica_failed; /* since the start */
};

struct server {
        const struct broker_config *config;
        struct loop *control_loop;
        struct loop *net_loops[NUM_NETWORK_THREADS_MAX]; /* the first one accepts */
        int n_net_loops, n_net_running;
        enum server_state state; /* written on the control loop, read by the HTTP thread */
        int result;
        struct listening listening;
        struct security_store *security;
        char admin_endpoint[300];
        char cluster_id[128];
        const char *_Atomic
                known_cluster_id; /* "" before the first registration; then cluster_id, never changed */

        bool loading; /* a thread of its own opens the logs */
        struct blocking *work;
        char *work_error;

        struct log_manager *logs;
        struct metadata_cache *metadata;
        struct replica_manager *replicas;
        struct loop *group_loop, *txn_loop;
        bool group_loop_running, txn_loop_running;
        struct group_coordinator *groups;
        struct group_lag *group_lag;
        struct txn_coordinator *transactions;
        struct txn_orphans *orphans;
        struct internal_hosts *coordinators[N_INTERNAL_TOPICS];
        struct coordinator_topic *coordinator_topics[N_INTERNAL_TOPICS];
        struct zk *zk;
        struct crash_failover *crash_failover;
        struct restore_probe *restore_probe;
        struct expiry_probe *expiry_probe;
        struct backup loaded_backup, loaded_rival; /* until the backup updater takes them */
        struct backup_updater *backup_updater;
        int64_t checked_session; /* of its latest check */
        struct mirror *mirror;
        struct describer *describer;
        struct subscription *settings; /* of the topics with a replica here */
        struct replication_settings replication_defaults;
        struct broker_dynamic dynamic;      /* in force */
        pthread_mutex_t dynamic_lock;       /* the controller's thread reads it too */
        struct topic_config topic_defaults; /* by it and the file */
        struct remembering *remembering;
        struct znode_config remembered; /* see config/remembered_core.h */
        bool has_remembered;            /* that znode has existed */
        int32_t registered_min_isr;     /* the default in this broker's registration; 0: unknown */
        bool awaits_settings;           /* the registration follows their read */
        struct producer_ids *producer_ids;
        struct dir_report *dir_report;
        struct clock_checker *clock_checker;
        struct loop_task disks_task; /* posted once, when none of log.dirs is in service */
        struct controller *controller;
        struct controller_link *link;
        struct controller_link *admin_link; /* for clients' requests, which must not delay an ISR change */
        struct slog_gate not_created;       /* topics that clients asked for */
        struct state_change_log *state_changes;
        struct api *api;
        struct net_server *net;
        struct admin *admin;
        struct census *census;
        struct server_health health;

        int64_t started_real_ms;
        int64_t first_epoch, abandoned_epoch; /* see struct znode_broker */
        int64_t abandoned_before;             /* last_records_abandoned() when the last session was lost */
        _Atomic int64_t broker_epoch;         /* -1: not registered in the current session */
        int32_t listed_controller_epoch;      /* vanished_topics.c; 0 before the first UpdateMetadata */
        bool registering;
        struct loop_timer *connect_timer; /* start-up gives up on ZooKeeper */
        struct loop_timer *retry_timer;   /* registration, or opening a session, is tried again */
        struct loop_timer *reopen_timer;  /* a new session is opened */
        struct loop_timer *attempt_timer; /* it has failed when it is not registered under by then */
        bool attempt_connected;
        struct session_recovery recovery;
        int64_t registered_at_ms; /* loop_now_ms(); while broker_epoch >= 0 */
        struct loop_timer *watchdog_timer;

        /* the hand-over (shutdown.c) */
        int32_t led_at_stop;
        bool lingering; /* the transfer is complete; connections stay open briefly to redirect clients */
        int32_t attempts_left;
        bool attempt_in_flight;
        int64_t lease_seen_ms; /* there was a lease then */
        int64_t retry_at_ms;
        int64_t leaving_at_ms;   /* from then on it hands over although another broker holds the drain slot */
        bool leaving;            /* the last attempt has said so */
        bool restarting;         /* systemd will start this broker again */
        int64_t vacant_since_ms; /* there has been no controller to ask since then; 0: there was one */
        int64_t slot_until_ms;   /* its turn to end is waited for until then */
        char slot_holder[512];   /* who is first, as last heard; "": nobody is waited for */
        int32_t isr_needed;      /* partitions below min.insync.replicas when it ends, as last heard */
        int32_t moves_left;      /* attempts that another controller ends, and that do not count */
        int32_t left_at_failure; /* leaders left when the last attempt failed */
        uint64_t attempt;        /* generation: an answer to an older attempt does not count */
        struct loop_timer *handover_timer;
        struct handover_record handover;

        /* the end (takedown.c) */
        size_t step;
        struct loop_task step_task;
        bool deregistering, deregistered;
        struct loop_timer *deregister_timer;
        struct zk_offsets_job *last_zk_offsets; /* the end of their queue, or NULL; control loop */
};

void server_set_state(struct server *s, enum server_state to);
/* Log, remember the error, and take everything down without a hand-over. */
void server_fail(struct server *s, const char *what, int r);
void server_status(struct server *s, const char *status); /* STATUS= of the unit */

/* server.c: what the modules may ask of us */
void server_auto_create(const struct create_topics_request *req, void *userdata);
void server_fill_replica_ops(struct server *s, struct replica_ops *ret);
void server_fill_controller_ops(struct server *s, struct controller_ops *ret);
void server_fill_api_env(struct server *s, struct api_env *ret);
void server_fill_admin_env(struct server *s, struct admin_env *ret);

/* startup.c */
int server_start_loading(struct server *s) must_check; /* the rest of the start follows by itself */

/* health.c */
int server_new_health(struct server *s) must_check; /* after the Kafka listeners are bound */
void server_show_health(struct server *s);          /* in STATUS= of the unit */
void server_stop_health(struct server *s);          /* before the modules that it calls stop */
void server_free_health(struct server *s);          /* after the ZooKeeper client was freed */

/* session.c */
int server_init_session(struct server *s) must_check;
struct backup_updater_options server_backup_updater_options(struct server *s);
void server_connect(struct server *s);
/* Publishes the default min.insync.replicas, if it has changed. */
void server_update_registration(struct server *s);
void server_on_zk_event(enum zk_event e, void *userdata);

/* shutdown.c */
int server_init_shutdown(struct server *s) must_check;
void server_on_handover_session_lost(struct server *s);

/* takedown.c */
int server_init_take_down(struct server *s) must_check;
/* The last part of every stop: leave the cluster, stop the modules, close the logs. Stops the control loop.
 * Runs as the loop's next tasks, never inside a callback of what it frees. */
void server_take_down(struct server *s);
/* The same to the end, while the loop does not run; nothing when all is down. */
void server_take_down_now(struct server *s);
