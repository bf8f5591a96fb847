/* The broker's configuration: Kafka's key names where Kafka has the key (docs/man/stepdown-broker.yaml.5). */
#pragma once

#include "base/buf.h"
#include "base/config.h"
#include "config/listeners.h"
#include "group/options.h"
#include "txn/options.h"

#define NUM_NETWORK_THREADS_MAX 64
#define BROKER_CONFIG_ROWS_MAX  192
#define RACK_MAX_BYTES          127

enum session_expired_policy { SESSION_POLICY_SHUTDOWN, SESSION_POLICY_RECONNECT, N_SESSION_POLICIES };
enum outage_policy { OUTAGE_SERVE, OUTAGE_FENCE };

#define MEMORY_LIMIT_MIN_BYTES (64 << 20)

struct coordinator_topic_config {
        int32_t num_partitions, replication_factor;
        int32_t min_isr; /* of __transaction_state */
        int64_t segment_bytes;
};

struct broker_config {
        int32_t broker_id;
        char *broker_name; /* "": broker_id was given */
        char *rack, *replica_selector;
        char default_host[256]; /* advertised for a listener without a host; "": that is an error */
        char *listeners, *advertised_listeners;
        char *listener_protocol_map, *inter_broker_listener, *inter_broker_protocol, *inter_broker_accepted,
                *inter_broker_mechanism;
        struct security_settings security;
        struct buf listener_overrides;
        struct listeners named; /* resolved from the members above */
        bool listeners_valid;   /* even if other keys are not */
        int64_t authentication_timeout_ms;
        char *authorizer, *super_users, *zookeeper_digest_file;
        bool allow_if_no_acl, zookeeper_set_acl;
        char *admin_listener, *admin_advertised, *admin_token_file;
        char *admin_tls_cert_file, *admin_tls_key_file, *admin_tls_client_ca_file;
        char *log_dirs;
        char *state_change_log;
        char *zookeeper_connect;
        int64_t zookeeper_session_timeout_ms, zookeeper_connection_timeout_ms;
        int session_expired_policy;  /* enum session_expired_policy */
        int zookeeper_outage_policy; /* enum outage_policy */
        int32_t session_reconnect_max_attempts;
        int64_t session_reconnect_backoff_ms;
        int64_t health_timeout_ms; /* 0: derived from the session timeout */

        int32_t num_partitions, default_replication_factor, min_insync_replicas;
        bool auto_leader_rebalance, leadership_return;
        int64_t leader_imbalance_check_s;
        int64_t drain_slot_lease_ms, drain_slot_settle_ms, drain_slot_leaders_wait_ms;
        int32_t drain_slot_max_unavailable;
        char *drain_slot_listener;
        int32_t leader_imbalance_percentage;
        bool auto_create_topics, unclean_leader_election, delete_topic_enable;

        struct group_options groups;
        struct txn_options transactions;
        struct coordinator_topic_config offsets_topic, transactions_topic;
        int64_t group_lag_interval_ms, memory_limit_bytes;

        bool controlled_shutdown_enable;
        int32_t controlled_shutdown_max_retries;
        int64_t controlled_shutdown_retry_backoff_ms, leader_forwarding_ms;

        int64_t replica_lag_time_max_ms, replica_fetch_wait_max_ms, replica_fetch_backoff_ms;
        int32_t replica_fetch_max_bytes, replica_fetch_response_max_bytes, replica_fetch_min_bytes,
                fetch_session_slots;
        int64_t replica_hw_checkpoint_interval_ms;

        int64_t log_segment_bytes, log_roll_ms, log_retention_ms, log_retention_bytes,
                log_index_interval_bytes, log_roll_jitter_ms;
        int compression, log_timestamp_type; /* COMPRESSION_…, TIMESTAMP_… */
        int64_t log_timestamp_before_max_ms, log_timestamp_after_max_ms;
        int64_t log_retention_check_interval_ms, log_flush_checkpoint_interval_ms;
        int64_t log_flush_interval_messages, log_flush_interval_ms;
        int log_cleanup_policy; /* 1 +: CLEANUP_… */
        int64_t log_verify_bytes_per_s, log_verify_interval_ms;
        int64_t log_cleaner_backoff_ms, log_cleaner_dedupe_buffer_size, log_cleaner_io_max,
                log_cleaner_delete_retention_ms, log_cleaner_min_compaction_lag_ms,
                log_cleaner_max_compaction_lag_ms;
        int64_t producer_id_expiration_ms;
        int32_t num_recovery_threads;
        int32_t message_max_bytes;

        int32_t num_replica_fetchers; /* 0: by the number of CPUs */
        int32_t num_network_threads;  /* 0: see network_threads() */
        int32_t socket_request_max_bytes, max_connections, max_inflight_per_connection;
        int64_t queued_max_request_bytes, queued_max_response_bytes;
        int64_t connections_max_idle_ms, socket_frame_timeout_ms, slow_request_ms;

        int64_t log_index_max_bytes, log_timestamp_difference_max_ms;
        char *log_cleaner_min_cleanable_ratio;

        /* Synonyms, which broker_config_load() folds into the members above. */
        int32_t node_id, log_retention_minutes, log_retention_hours, log_roll_hours, log_roll_jitter_hours;
        int64_t log_flush_scheduler_interval_ms;
        char *log_dir;

        const char *retention_synonym;      /* the key that stands in for log.retention.ms; NULL: none does */
        bool given[BROKER_CONFIG_ROWS_MAX]; /* by row */
};

static inline const struct named_listener *broker_config_inter_broker(const struct broker_config *c)
{
        return &c->named.items[c->named.inter_broker];
}

/* Load from @path (NULL: defaults and overrides only). *ret_error has a line per problem. */
int broker_config_load(const char *path, const char *const *overrides, struct broker_config *ret,
                       char **ret_error) must_check;
void broker_config_done(struct broker_config *c);
void broker_config_print_help(void);
/* The table of keys, and the row of one; NULL: there is none. */
const struct config_row *broker_config_rows(size_t *ret_n);
const struct config_row *broker_config_row(const char *key);
/* Whether the file, the environment or an override sets @row, or a synonym of it. */
bool broker_config_is_given(const struct broker_config *c, const struct config_row *row);
bool listener_is_wildcard(const struct listener *l);
bool listener_is_loopback(const struct listener *l);
/* Where the admin listener is opened, and where others are told that it is. Port 0: the kernel's choice. */
void broker_config_admin(const struct broker_config *c, struct listener *ret_listen,
                         struct listener *ret_advertised);
