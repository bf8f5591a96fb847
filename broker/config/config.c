/* The table of configuration keys. A row carries its help text: --help-config and the manual page print it.
 */
#include "config/config.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "config/config_resolve.h"
#include "config/kafka_keys.h"
#include "config/settings.h"
#include "zk/znode.h"

static const char *const session_policy_names[N_SESSION_POLICIES + 1] = {
        [SESSION_POLICY_SHUTDOWN] = "shutdown",
        [SESSION_POLICY_RECONNECT] = "reconnect",
};

#define AT(member) offsetof(struct broker_config, member)
#define MINUTE_MS  (INT64_C(60) * 1000)
#define DAY_MS     (INT64_C(24) * 60 * MINUTE_MS)

/* In the order of the bits CLEANUP_…: "delete" is 1. */
static const char *const cleanup_policies[] = {"delete", "compact", "compact,delete", NULL};

static const char *const migration_policies[] = {[MIGRATION_DISABLED] = "disabled",
                                                 [MIGRATION_UPGRADE] = "upgrade",
                                                 [MIGRATION_DOWNGRADE] = "downgrade",
                                                 [MIGRATION_BIDIRECTIONAL] = "bidirectional",
                                                 NULL};
static const char *const timestamp_types[] = {"CreateTime", "LogAppendTime", NULL};
static const char *const compressions[] = {"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer", NULL};

static const struct config_row rows[] = {
        {"broker.id", CONFIG_INT32, AT(broker_id), "-1", -1, INT32_MAX,
         .help = "Unique, non-negative broker ID. Required unless broker.name is set."},
        {"broker.name", CONFIG_STRING, AT(broker_name), "",
         .help = "Alternative to broker.id: a name that ends in '-' and the ID, such as a StatefulSet pod "
                 "name (stepdown-2)."},
        {"node.id", CONFIG_INT32, AT(node_id), "-1", -1, INT32_MAX, .help = "Synonym of broker.id."},
        {"broker.rack", CONFIG_STRING, AT(rack), "",
         .help = "Rack or zone of this broker. If all brokers have one, new replicas are spread across "
                 "racks."},
        {"listeners", CONFIG_STRING, AT(listeners), "PLAINTEXT://127.0.0.1:9092",
         .help = "Up to 8 comma-separated listeners, each NAME://host:port; no host: all addresses; "
                 "localhost: 127.0.0.1 and ::1."},
        {"advertised.listeners", CONFIG_STRING, AT(advertised_listeners), "",
         .help = "Addresses advertised to clients and brokers; empty: listeners. Required if listeners binds "
                 "all addresses."},
        {"admin.listener", CONFIG_STRING, AT(admin_listener), "127.0.0.1:9644",
         .help = "host:port of the admin HTTP listener (drain, health, metrics); no host: all addresses. "
                 "Must be reachable from other hosts, because requests are redirected to the controller."},
        {"admin.advertised", CONFIG_STRING, AT(admin_advertised), "",
         .help = "Advertised host:port of the admin listener; empty: admin.listener, with the host of "
                 "advertised.listeners if it has none."},
        {"admin.token.file", CONFIG_STRING, AT(admin_token_file), "",
         .help = "File with the bearer token that write requests need; empty: no token. A broker with logins "
                 "or ACLs needs this key or admin.tls.client.ca.file, and applies it to queries too."},
        {"admin.tls.cert.file", CONFIG_STRING, AT(admin_tls_cert_file), "",
         .help = "PEM certificate chain of the admin listener; if set, the listener requires TLS."},
        {"admin.tls.key.file", CONFIG_STRING, AT(admin_tls_key_file), "",
         .help = "PEM key of that certificate, without a passphrase."},
        {"admin.tls.client.ca.file", CONFIG_STRING, AT(admin_tls_client_ca_file), "",
         .help = "PEM CA certificates. Clients with a certificate signed by these CAs need no token."},
        {"log.dirs", CONFIG_STRING, AT(log_dirs), "/var/lib/stepdown-broker/data",
         .help = "Comma-separated log directories. If one fails, its partitions fail over to other brokers "
                 "and the rest stay online."},
        {"log.dir", CONFIG_STRING, AT(log_dir), "", .help = "Used if log.dirs is not set."},
        {"state.change.log", CONFIG_STRING, AT(state_change_log), "",
         .help = "Path of the state-change log; empty: state-change.log in the first of log.dirs."},
        {"zookeeper.connect", CONFIG_STRING, AT(zookeeper_connect), NULL,
         .help = "ZooKeeper servers and an optional chroot: h1:2181,h2:2181/kafka."},
        {"zookeeper.session.timeout.ms", CONFIG_DURATION_MS, AT(zookeeper_session_timeout_ms), "6000", 1000,
         DAY_MS,
         .help = "Requested session timeout, for which the partitions of a lost host wait for a new leader. "
                 "ZooKeeper may clamp it."},
        {"zookeeper.connection.timeout.ms", CONFIG_DURATION_MS, AT(zookeeper_connection_timeout_ms), "60000",
         100, DAY_MS,
         .help = "Timeout for connecting to ZooKeeper, at startup and per attempt after a session loss."},
        {"zookeeper.outage.policy", CONFIG_ENUM, AT(zookeeper_outage_policy), "serve",
         .choices = (const char *const[]){[OUTAGE_SERVE] = "serve", [OUTAGE_FENCE] = "fence", NULL},
         .help = "While ZooKeeper is unreachable: serve (a leader continues as long as its whole ISR fetches "
                 "from it) or fence (reject reads and writes after two thirds of the session timeout)."},
        {"zookeeper.session.expired.policy", CONFIG_ENUM, AT(session_expired_policy), "reconnect",
         .choices = session_policy_names,
         .help = "On session expiry: reconnect (resign all leadership and re-register with a new session) or "
                 "shutdown (exit with status 75)."},
        {"zookeeper.session.reconnect.max.attempts", CONFIG_INT32, AT(session_reconnect_max_attempts), "10",
         1, INT32_MAX,
         .help = "With reconnect: consecutive failed attempts before the broker exits with status 75."},
        {"zookeeper.session.reconnect.backoff.ms", CONFIG_DURATION_MS, AT(session_reconnect_backoff_ms),
         "500", 1, 3600000,
         .help = "With reconnect: maximum random delay before the first attempt. Later delays grow to 20 "
                 "times this."},
        {"broker.health.timeout.ms", CONFIG_DURATION_MS, AT(health_timeout_ms), "0", 0, DAY_MS,
         .help = "Time without a response after which a log directory is hung or another broker is "
                 "unreachable, at least 1 s; 0: half of zookeeper.session.timeout.ms, from 6 to 30 s."},

        {"listener.security.protocol.map", CONFIG_STRING, AT(listener_protocol_map), "",
         .help = "NAME:PROTOCOL pairs for listeners that are not named PLAINTEXT, SSL, SASL_PLAINTEXT or "
                 "SASL_SSL."},
        {"inter.broker.listener.name", CONFIG_STRING, AT(inter_broker_listener), "",
         .help = "Listener for replication and controller requests; empty: the only listener, or PLAINTEXT."},
        {"security.inter.broker.protocol", CONFIG_STRING, AT(inter_broker_protocol), "",
         .help = "Alternative to inter.broker.listener.name for a listener named after its protocol."},
        {"inter.broker.accepted.listener.names", CONFIG_STRING, AT(inter_broker_accepted), "",
         .help = "Other listeners that accept broker requests while a rolling restart changes the "
                 "inter-broker listener."},
        {"listener.name.*", CONFIG_PREFIXED, AT(listener_overrides), "",
         .help = "listener.name.NAME.KEY overrides an ssl.* or sasl.oauthbearer.* key, "
                 "sasl.enabled.mechanisms, "
                 "[MECHANISM.]sasl.jaas.config or [MECHANISM.]connections.max.reauth.ms for one listener. "
                 "Not read from "
                 "the environment."},
        {"ssl.keystore.type", CONFIG_STRING, AT(security.keystore_type), "",
         .help = "JKS, PKCS12 or PEM; empty: detect it."},
        {"ssl.keystore.location", CONFIG_STRING, AT(security.tls.keystore_location), "",
         .help = "File with the private key and certificate chain. TLS files are reloaded on SIGHUP and "
                 "within 10 s of a change."},
        {"ssl.keystore.password", CONFIG_STRING, AT(security.tls.keystore_password), "",
         .help = "Password of a JKS or PKCS12 key store."},
        {"ssl.keystore.certificate.chain", CONFIG_STRING, AT(security.tls.certificate_pem), "",
         .help = "PEM certificate chain, instead of a file."},
        {"ssl.keystore.key", CONFIG_STRING, AT(security.tls.key_pem), "",
         .help = "PEM private key, instead of a file."},
        {"ssl.certificate.location", CONFIG_STRING, AT(security.tls.certificate_location), "",
         .help = "PEM certificate chain file, instead of a key store."},
        {"ssl.key.location", CONFIG_STRING, AT(security.tls.key_location), "",
         .help = "PEM private key file for ssl.certificate.location."},
        {"ssl.key.password", CONFIG_STRING, AT(security.tls.key_password), "",
         .help = "Password of an encrypted private key."},
        {"ssl.truststore.type", CONFIG_STRING, AT(security.truststore_type), "",
         .help = "JKS, PKCS12 or PEM; empty: detect it."},
        {"ssl.truststore.location", CONFIG_STRING, AT(security.tls.truststore_location), "",
         .help = "File with the trusted CAs."},
        {"ssl.truststore.password", CONFIG_STRING, AT(security.tls.truststore_password), "",
         .help = "Password of a JKS or PKCS12 trust store."},
        {"ssl.truststore.certificates", CONFIG_STRING, AT(security.tls.truststore_pem), "",
         .help = "Trusted CAs in PEM, instead of a file."},
        {"ssl.client.auth", CONFIG_STRING, AT(security.tls.client_auth), "none",
         .help = "Client certificates: none, requested or required. A SASL_SSL listener uses only "
                 "listener.name.NAME.ssl.client.auth, so required is an error if it then applies to no "
                 "listener."},
        {"ssl.principal.mapping.rules", CONFIG_STRING, AT(security.mapping_rules), "DEFAULT",
         .help = "Rules that turn a certificate's subject into a user name: RULE:PATTERN/REPLACEMENT/[L|U] "
                 "or DEFAULT, separated by commas."},
        {"ssl.endpoint.identification.algorithm", CONFIG_STRING, AT(security.tls.endpoint_identification),
         "https", .help = "https: verify the host names of other brokers; empty: do not."},
        {"sasl.enabled.mechanisms", CONFIG_STRING, AT(security.enabled_mechanisms), "",
         .help = "Any of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER."},
        {"sasl.mechanism.inter.broker.protocol", CONFIG_STRING, AT(inter_broker_mechanism), "",
         .help = "Mechanism with which this broker authenticates to others."},
        {"sasl.jaas.config", CONFIG_STRING, AT(security.jaas), "",
         .help = "JAAS entry with this broker's username and password, and a user_NAME option for each PLAIN "
                 "user."},
        {"sasl.oauthbearer.jwks.endpoint.url", CONFIG_STRING, AT(security.bearer.jwks_url), "",
         .help = "The identity provider's signing keys, at an https:, http: or file: URL. OAUTHBEARER needs "
                 "it."},
        {"sasl.oauthbearer.jwks.endpoint.refresh.ms", CONFIG_STRING, AT(security.bearer.refresh_ms),
         "3600000",
         .help = "Interval for reloading the keys. A token with an unknown key causes an earlier reload."},
        {"sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", CONFIG_STRING, AT(security.bearer.backoff_ms),
         "100", .help = "Delay after a failed reload. It doubles with each failure."},
        {"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", CONFIG_STRING,
         AT(security.bearer.backoff_max_ms), "10000", .help = "Longest delay after a failed reload."},
        {"sasl.oauthbearer.expected.issuer", CONFIG_STRING, AT(security.bearer.issuer), "",
         .help = "Required value of a token's iss claim. OAUTHBEARER needs it."},
        {"sasl.oauthbearer.expected.audience", CONFIG_STRING, AT(security.bearer.audiences), "",
         .help = "A token's aud claim must name one of these; empty: it must be absent."},
        {"sasl.oauthbearer.sub.claim.name", CONFIG_STRING, AT(security.bearer.user_claim), "sub",
         .help = "Claim that holds the user name."},
        {"sasl.oauthbearer.clock.skew.seconds", CONFIG_STRING, AT(security.bearer.skew_s), "30",
         .help = "Tolerance for a token's exp and nbf claims."},
        {"sasl.oauthbearer.token.endpoint.url", CONFIG_STRING, AT(security.bearer.token_url), "",
         .help = "Where this broker gets its own token if brokers authenticate with OAUTHBEARER."},
        {"connections.max.reauth.ms", CONFIG_STRING, AT(security.max_reauth_ms), "0",
         .help = "Time within which SASL clients must re-authenticate; 0: only when an OAuth token expires."},
        {"connection.authentication.timeout.ms", CONFIG_DURATION_MS, AT(authentication_timeout_ms), "10000",
         100, DAY_MS, .help = "Time limit for a TLS handshake, and again for SASL authentication."},
        {"authorizer.class.name", CONFIG_STRING, AT(authorizer), "",
         .help = "AclAuthorizer or StandardAuthorizer, with or without Kafka's package name, enforces ACLs; "
                 "none: allow everything. So does an empty value, but a broker with that or without the key "
                 "does not start if the cluster has an authorizer."},
        {"super.users", CONFIG_STRING, AT(super_users), "",
         .help = "Semicolon-separated principals that ACLs do not restrict. Include the brokers."},
        {"allow.everyone.if.no.acl.found", CONFIG_BOOL, AT(allow_if_no_acl), "false",
         .help = "Allow everything on resources that no ACL covers."},
        {"zookeeper.digest.file", CONFIG_STRING, AT(zookeeper_digest_file), "",
         .help = "File with USER:PASSWORD for ZooKeeper's digest authentication, the same on all brokers."},
        {"zookeeper.set.acl", CONFIG_BOOL, AT(zookeeper_set_acl), "false",
         .help = "Create znodes that only this ZooKeeper user can change, and credentials that only it can "
                 "read. Without this key, it is on whenever zookeeper.digest.file is set."},

        {"num.partitions", CONFIG_INT32, AT(num_partitions), "1", 1, 100000,
         .help = "Default partition count for new topics."},
        {"default.replication.factor", CONFIG_INT32, AT(default_replication_factor), "3", 1, INT16_MAX,
         .help = "Default replication factor for new topics. Unless it is set, a topic in a smaller cluster "
                 "starts with one replica per broker, and gains the others as brokers join."},
        {"min.insync.replicas", CONFIG_INT32, AT(min_insync_replicas), "2", 1, INT16_MAX,
         .help = "In-sync replicas required for acks=all; topics can override it. Unless it is set, a "
                 "partition with fewer than three replicas requires one."},
        {"auto.create.topics.enable", CONFIG_BOOL, AT(auto_create_topics), "true",
         .help = "Create a missing topic when a client requests its metadata."},
        {"unclean.leader.election.enable", CONFIG_BOOL, AT(unclean_leader_election), "false",
         .help = "Elect a replica outside the ISR when no ISR member is online; this can lose records."},
        {"auto.leader.rebalance.enable", CONFIG_BOOL, AT(auto_leader_rebalance), "false",
         .help = "Automatically return leadership to preferred replicas, in batches, never during a drain."},
        {"leadership.return.enable", CONFIG_BOOL, AT(leadership_return), "true",
         .help = "Return leadership to a drained or crashed broker, in batches, once it is back in sync."},
        {"leader.imbalance.check.interval.seconds", CONFIG_INT64, AT(leader_imbalance_check_s), "300", 1,
         86400, .help = "Check interval for auto.leader.rebalance.enable."},
        {"leader.imbalance.per.broker.percentage", CONFIG_INT32, AT(leader_imbalance_percentage), "10", 0,
         100,
         .help = "Percentage of a broker's preferred partitions that others may lead before a rebalance."},
        {"delete.topic.enable", CONFIG_BOOL, AT(delete_topic_enable), "true",
         .help = "Allow topic deletion."},

        {"group.min.session.timeout.ms", CONFIG_DURATION_MS, AT(groups.min_session_timeout_ms), "6000", 1,
         INT32_MAX, .help = "Shortest session timeout that a classic group member may request."},
        {"group.max.session.timeout.ms", CONFIG_DURATION_MS, AT(groups.max_session_timeout_ms), "1800000", 1,
         INT32_MAX, .help = "Longest session timeout that a classic group member may request."},
        {"group.initial.rebalance.delay.ms", CONFIG_DURATION_MS, AT(groups.initial_rebalance_delay_ms),
         "3000", 0, INT32_MAX,
         .help = "Time that an empty classic group waits for more members before it rebalances."},
        {"group.max.size", CONFIG_INT32, AT(groups.max_size), "5000", 1, INT32_MAX,
         .help = "Maximum members of a classic group."},
        {"group.consumer.session.timeout.ms", CONFIG_DURATION_MS, AT(groups.consumer_session_timeout_ms),
         "45000", 1, INT32_MAX, .help = "Session timeout with group.protocol=consumer."},
        {"group.consumer.heartbeat.interval.ms", CONFIG_DURATION_MS,
         AT(groups.consumer_heartbeat_interval_ms), "5000", 1, INT32_MAX,
         .help = "Heartbeat interval with group.protocol=consumer."},
        {"group.consumer.max.size", CONFIG_INT32, AT(groups.consumer_max_size), "5000", 1, INT32_MAX,
         .help = "Maximum members of a group with group.protocol=consumer."},
        {"group.consumer.migration.policy", CONFIG_ENUM, AT(groups.migration_policy), "bidirectional",
         .choices = migration_policies,
         .help = "How a group with members may change its protocol: upgrade (from classic to consumer), "
                 "downgrade (back, once only classic members remain), bidirectional or disabled."},
        {"group.coordinator.max.groups", CONFIG_INT32, AT(groups.max_groups), "200000", 1, INT32_MAX,
         .help = "Number of groups at which this broker rejects new ones."},
        {"group.coordinator.max.bytes", CONFIG_INT64, AT(groups.max_bytes), "1073741824", 1, INT64_MAX,
         .help = "Memory for group state at which this broker rejects new groups, members and offsets."},
        {"group.lag.interval.ms", CONFIG_DURATION_MS, AT(group_lag_interval_ms), "15000", 0, DAY_MS,
         .help = "Update interval of the per-group metrics; 0 disables them."},
        {"offset.metadata.max.bytes", CONFIG_INT32, AT(groups.offset_metadata_max_bytes), "4096", 0,
         INT32_MAX, .help = "Maximum metadata size of a committed offset."},
        {"offsets.commit.timeout.ms", CONFIG_DURATION_MS, AT(groups.commit_timeout_ms), "5000", 1, INT32_MAX,
         .help = "Time that a group request waits for replication."},
        {"offsets.retention.minutes", CONFIG_INT64, AT(groups.retention_minutes), "10080", 1, INT32_MAX,
         .help = "Retention of offsets after a group becomes empty or stops committing to a topic it left."},
        {"offsets.retention.check.interval.ms", CONFIG_DURATION_MS, AT(groups.retention_check_interval_ms),
         "600000", 1, INT32_MAX, .help = "Check interval for expired offsets."},
        {"offsets.topic.num.partitions", CONFIG_INT32, AT(offsets_topic.num_partitions), "50", 1, 10000,
         .help = "Partition count with which __consumer_offsets is created."},
        {"offsets.topic.replication.factor", CONFIG_INT32, AT(offsets_topic.replication_factor), "3", 1, 128,
         .help = "Replication factor of __consumer_offsets. With fewer brokers, replicas are added as "
                 "brokers join."},
        {"offsets.topic.segment.bytes", CONFIG_INT64, AT(offsets_topic.segment_bytes), "104857600", 1048576,
         INT32_MAX, .help = "Segment size with which __consumer_offsets is created."},

        {"transaction.max.timeout.ms", CONFIG_DURATION_MS, AT(transactions.max_timeout_ms), "900000", 1,
         INT32_MAX, .help = "Longest transaction.timeout.ms that a producer may request."},
        {"transactional.id.expiration.ms", CONFIG_DURATION_MS, AT(transactions.id_expiration_ms), "604800000",
         1, INT32_MAX, .help = "Time after which the coordinator forgets an idle transactional ID."},
        {"transaction.coordinator.max.ids", CONFIG_INT32, AT(transactions.max_ids), "1000000", 1, INT32_MAX,
         .help = "Number of transactional IDs at which this broker rejects new ones."},
        {"transaction.state.log.num.partitions", CONFIG_INT32, AT(transactions_topic.num_partitions), "50", 1,
         10000, .help = "Partition count with which __transaction_state is created."},
        {"transaction.state.log.replication.factor", CONFIG_INT32, AT(transactions_topic.replication_factor),
         "3", 1, 128,
         .help = "Replication factor of __transaction_state. With fewer brokers, replicas are added as "
                 "brokers join."},
        {"transaction.state.log.min.isr", CONFIG_INT32, AT(transactions_topic.min_isr), "2", 1, 128,
         .help = "min.insync.replicas of __transaction_state, once it has all its replicas."},
        {"transaction.state.log.segment.bytes", CONFIG_INT64, AT(transactions_topic.segment_bytes),
         "104857600", 1048576, INT32_MAX, .help = "Segment size with which __transaction_state is created."},

        {"controlled.shutdown.enable", CONFIG_BOOL, AT(controlled_shutdown_enable), "true",
         .help = "Transfer leadership before exiting (controlled shutdown)."},
        {"controlled.shutdown.max.retries", CONFIG_INT32, AT(controlled_shutdown_max_retries), "3", 1, 1000,
         .help = "Controlled shutdown attempts before the broker exits anyway."},
        {"controlled.shutdown.retry.backoff.ms", CONFIG_DURATION_MS, AT(controlled_shutdown_retry_backoff_ms),
         "5000", 0, DAY_MS, .help = "Delay between controlled shutdown attempts."},
        {"leader.forwarding.ms", CONFIG_DURATION_MS, AT(leader_forwarding_ms), "7000", 0, 60000,
         .help = "For how long after a planned leader change the old leader forwards or redirects clients "
                 "that still use it, and delays its own exit for them; 0: not at all."},

        {"drain.slot.lease.ms", CONFIG_DURATION_MS, AT(drain_slot_lease_ms), "600000", 1000, DAY_MS,
         .help = "Lease on the drain slot, counted from the last drain request, or from when the broker "
                 "stopped or returned, until it is in sync."},
        {"drain.slot.settle.ms", CONFIG_DURATION_MS, AT(drain_slot_settle_ms), "0", 0, DAY_MS,
         .help = "How long a restarted broker must stay in sync and responsive before its leaders return and "
                 "it releases the drain slot. The active controller's value applies."},
        {"drain.slot.leaders.wait.ms", CONFIG_DURATION_MS, AT(drain_slot_leaders_wait_ms), "-1", -1, DAY_MS,
         .help = "How long it then keeps the slot at most, until it leads its preferred partitions again; 0: "
                 "the next drain may start first; -1: two minutes if its drain declared a restart, otherwise "
                 "0."},
        {"drain.slot.listener", CONFIG_STRING, AT(drain_slot_listener), "",
         .help = "Name of a client listener. A restarted broker keeps the drain slot, and gets no leaders "
                 "back, until it responds to the controller at that listener's advertised address. Empty: "
                 "only the inter-broker listener is checked."},
        {"drain.slot.max.unavailable", CONFIG_INT32, AT(drain_slot_max_unavailable), "1", 1, 16,
         .help = "How many brokers with the same broker.rack may hold the drain slot together, if their "
                 "stops are safe together. The active controller's value applies."},

        {"replica.selector.class", CONFIG_STRING, AT(replica_selector), "",
         .help = "RackAwareReplicaSelector, with or without Kafka's package name, sends consumers to an "
                 "in-sync replica in their client.rack; empty: consumers read from leaders."},
        {"replica.lag.time.max.ms", CONFIG_DURATION_MS, AT(replica_lag_time_max_ms), "30000", 100, DAY_MS,
         .help = "A follower that has neither caught up nor kept pace for this long leaves the ISR."},
        {"replica.fetch.wait.max.ms", CONFIG_DURATION_MS, AT(replica_fetch_wait_max_ms), "500", 1, 60000,
         .help = "Maximum wait of a follower fetch. While idle it doubles per fetch, up to 10 s or a quarter "
                 "of replica.lag.time.max.ms (whichever is less), unless replica.fetch.min.bytes exceeds 1."},
        {"replica.fetch.backoff.ms", CONFIG_DURATION_MS, AT(replica_fetch_backoff_ms), "200", 1, 60000,
         .help = "Delay before retrying a partition's failed fetch."},
        {"replica.fetch.max.bytes", CONFIG_INT32, AT(replica_fetch_max_bytes), "1048576", 1024, INT32_MAX,
         .help = "Maximum bytes per partition in a follower fetch. Writes with acks=all wait while 2.5 times "
                 "this is unreplicated. A backlog with acks=0 or acks=1 may get up to half of a response."},
        {"replica.fetch.response.max.bytes", CONFIG_INT32, AT(replica_fetch_response_max_bytes), "4194304",
         1024, INT32_MAX, .help = "Maximum total bytes in a follower fetch; raise it on high-latency links."},
        {"replica.fetch.min.bytes", CONFIG_INT32, AT(replica_fetch_min_bytes), "1", 1, INT32_MAX,
         .help = "Minimum bytes that a follower fetch waits for."},
        {"max.incremental.fetch.session.cache.slots", CONFIG_INT32, AT(fetch_session_slots), "1000", 0,
         1000000,
         .help = "Maximum cached fetch sessions; followers and consumers without one send full fetch "
                 "requests."},
        {"replica.high.watermark.checkpoint.interval.ms", CONFIG_DURATION_MS,
         AT(replica_hw_checkpoint_interval_ms), "5000", 100, DAY_MS,
         .help = "How often high watermarks are written to disk."},

        {"log.segment.bytes", CONFIG_INT64, AT(log_segment_bytes), "1073741824", 1024, INT32_MAX,
         .help = "Size at which a segment is rolled."},
        {"log.roll.ms", CONFIG_DURATION_MS, AT(log_roll_ms), "604800000", 1, INT64_MAX,
         .help = "Age at which a segment is rolled."},
        {"log.roll.hours", CONFIG_INT32, AT(log_roll_hours), "168", 1, INT32_MAX,
         .help = "Used if log.roll.ms is not set."},
        {"log.roll.jitter.hours", CONFIG_INT32, AT(log_roll_jitter_hours), "0", 0, INT32_MAX,
         .help = "Used if log.roll.jitter.ms is not set."},
        {"log.roll.jitter.ms", CONFIG_DURATION_MS, AT(log_roll_jitter_ms), "0", 0, INT64_MAX,
         .help = "Maximum jitter subtracted from a segment's roll time, so that partitions do not roll "
                 "together."},
        {"compression.type", CONFIG_ENUM, AT(compression), "producer", .choices = compressions,
         .help = "Codec for stored batches; producer: keep the original. The leader recompresses batches "
                 "that use another codec."},
        {"log.message.timestamp.type", CONFIG_ENUM, AT(log_timestamp_type), "CreateTime",
         .choices = timestamp_types,
         .help = "Whether records carry the producer's timestamp or the leader's append time."},
        {"log.message.timestamp.before.max.ms", CONFIG_INT64, AT(log_timestamp_before_max_ms),
         "9223372036854775807", 0, INT64_MAX,
         .help = "Reject records with a timestamp further in the past than this (INVALID_TIMESTAMP)."},
        {"log.message.timestamp.after.max.ms", CONFIG_INT64, AT(log_timestamp_after_max_ms),
         "9223372036854775807", 0, INT64_MAX,
         .help = "Reject records with a timestamp further in the future than this (INVALID_TIMESTAMP)."},
        {"log.message.timestamp.difference.max.ms", CONFIG_INT64, AT(log_timestamp_difference_max_ms),
         "9223372036854775807", 0, INT64_MAX,
         .help = "Used for each of the two limits above that is not set."},
        {"log.retention.ms", CONFIG_INT64, AT(log_retention_ms), "604800000",
         .help = "Milliseconds after its last write at which a whole segment is deleted; -1: never."},
        {"log.retention.minutes", CONFIG_INT32, AT(log_retention_minutes), "10080",
         .help = "Used if log.retention.ms is not set."},
        {"log.retention.hours", CONFIG_INT32, AT(log_retention_hours), "168",
         .help = "Used if neither log.retention.ms nor log.retention.minutes is set."},
        {"log.retention.bytes", CONFIG_INT64, AT(log_retention_bytes), "-1",
         .help = "Size of a partition above which whole segments are deleted; -1: no limit."},
        {"log.index.interval.bytes", CONFIG_INT64, AT(log_index_interval_bytes), "4096", 0, INT32_MAX,
         .help = "Bytes between two index entries."},
        {"log.index.size.max.bytes", CONFIG_INT64, AT(log_index_max_bytes), "10485760", 48, INT32_MAX,
         .help = "Index size at which a segment is rolled."},
        {"log.cleanup.policy", CONFIG_ENUM, AT(log_cleanup_policy), "delete", .choices = cleanup_policies,
         .help = "Default cleanup policy: delete (by log.retention.*), compact (keep the latest record per "
                 "key), or both."},
        {"log.verify.bytes.per.second", CONFIG_INT64, AT(log_verify_bytes_per_s), "8388608", 0, INT32_MAX,
         .help = "Read rate of the background verification of logs; 0 turns it off."},
        {"log.verify.interval.ms", CONFIG_DURATION_MS, AT(log_verify_interval_ms), "21600000", 1,
         365 * DAY_MS, .help = "Least time between the starts of two verifications of all logs."},
        {"log.cleaner.backoff.ms", CONFIG_DURATION_MS, AT(log_cleaner_backoff_ms), "15000", 1, DAY_MS,
         .help = "How often to check for logs to compact."},
        {"log.cleaner.dedupe.buffer.size", CONFIG_INT64, AT(log_cleaner_dedupe_buffer_size), "134217728",
         65536, INT32_MAX, .help = "Memory limit for compacting a log; about 32 bytes per key."},
        {"log.cleaner.io.max.bytes.per.second", CONFIG_INT64, AT(log_cleaner_io_max), "9223372036854775807",
         1, INT64_MAX, .help = "Compaction I/O limit in bytes per second."},
        {"log.cleaner.min.cleanable.ratio", CONFIG_STRING, AT(log_cleaner_min_cleanable_ratio), "0.5",
         .help = "Share of uncompacted bytes, from 0 to 1, at which a log is compacted."},
        {"log.cleaner.delete.retention.ms", CONFIG_DURATION_MS, AT(log_cleaner_delete_retention_ms),
         "86400000", 0, INT64_MAX,
         .help = "How long compaction retains tombstones (records without a value), for consumers that read "
                 "from the start."},
        {"log.cleaner.min.compaction.lag.ms", CONFIG_DURATION_MS, AT(log_cleaner_min_compaction_lag_ms), "0",
         0, INT64_MAX, .help = "Records younger than this are not compacted."},
        {"log.cleaner.max.compaction.lag.ms", CONFIG_INT64, AT(log_cleaner_max_compaction_lag_ms),
         "9223372036854775807", 1, INT64_MAX,
         .help = "Milliseconds after which a record is compacted regardless of the dirty ratio."},
        {"log.retention.check.interval.ms", CONFIG_DURATION_MS, AT(log_retention_check_interval_ms), "300000",
         1, DAY_MS, .help = "How often to check retention."},
        {"log.flush.interval.messages", CONFIG_INT64, AT(log_flush_interval_messages), "9223372036854775807",
         1, INT64_MAX,
         .help = "Records per partition between syncs to disk. 1: every in-sync replica syncs each record "
                 "before it is acknowledged; concurrent records share a sync. By default durability relies "
                 "on replication."},
        {"log.flush.interval.ms", CONFIG_INT64, AT(log_flush_interval_ms), "9223372036854775807", 0,
         INT64_MAX, .help = "Milliseconds after which a record is synced to disk."},
        {"log.flush.scheduler.interval.ms", CONFIG_INT64, AT(log_flush_scheduler_interval_ms),
         "9223372036854775807", 0, INT64_MAX, .help = "Used if log.flush.interval.ms is not set."},
        {"log.flush.offset.checkpoint.interval.ms", CONFIG_DURATION_MS, AT(log_flush_checkpoint_interval_ms),
         "60000", 100, DAY_MS, .help = "How often recovery points are written to disk."},
        {"producer.id.expiration.ms", CONFIG_DURATION_MS, AT(producer_id_expiration_ms), "86400000", 1,
         INT64_MAX, .help = "How long to retain the state of an idle idempotent producer."},
        {"num.recovery.threads.per.data.dir", CONFIG_INT32, AT(num_recovery_threads), "1", 1, 64,
         .help = "Threads that recover logs after a crash."},
        {"message.max.bytes", CONFIG_INT32, AT(message_max_bytes), "1048588", 0, INT32_MAX,
         .help = "Largest record batch accepted."},

        {"num.network.threads", CONFIG_INT32, AT(num_network_threads), "0", 0, NUM_NETWORK_THREADS_MAX,
         .help = "Network threads; 0: half the CPUs or the cgroup v2 CPU quota, from 1 to 8. More rarely "
                 "help: one serves a few hundred thousand requests per second."},
        {"num.replica.fetchers", CONFIG_INT32, AT(num_replica_fetchers), "0", 0, INT32_MAX,
         .help = "Threads that fetch and append followed partitions, each with its own connections to every "
                 "leader; 0: half the CPUs, from 1 to 4. At most 64 are started."},
        {"memory.limit.bytes", CONFIG_INT64, AT(memory_limit_bytes), "0", 0, INT64_MAX,
         .help = "Memory that the broker's container or unit grants, at least 64 MiB; 0: unknown. Lowers the "
                 "defaults of the memory budgets to fit, and limits one request to a quarter of it."},
        {"socket.request.max.bytes", CONFIG_INT32, AT(socket_request_max_bytes), "104857600", 1024, INT32_MAX,
         .help = "Maximum request size; a larger request closes its connection."},
        {"queued.max.request.bytes", CONFIG_INT64, AT(queued_max_request_bytes), "536870912", 1048576,
         INT64_MAX,
         .help = "Total request memory at which reading pauses; raised to at least twice "
                 "socket.request.max.bytes."},
        {"queued.max.response.bytes", CONFIG_INT64, AT(queued_max_response_bytes), "536870912", 1048576,
         INT64_MAX, .help = "Memory for unsent responses; consumer fetches may use half of it."},
        {"max.connections", CONFIG_INT32, AT(max_connections), "20000", 1, INT32_MAX,
         .help = "Maximum concurrent connections; up to 256 more are reserved for brokers. Lowered with a "
                 "warning if the limit of open files is too small."},
        {"max.inflight.requests.per.connection", CONFIG_INT32, AT(max_inflight_per_connection), "256", 1,
         1000000,
         .help = "In-flight requests per connection at which reading pauses. 1 is treated as 2, because a "
                 "follower's fetch waits for its next one."},
        {"connections.max.idle.ms", CONFIG_DURATION_MS, AT(connections_max_idle_ms), "600000", 1000, DAY_MS,
         .help = "Idle connections are closed after this long."},
        {"socket.frame.timeout.ms", CONFIG_DURATION_MS, AT(socket_frame_timeout_ms), "30000", 100, DAY_MS,
         .help = "Timeout for receiving a request, from its first byte."},
        {"slow.request.ms", CONFIG_DURATION_MS, AT(slow_request_ms), "1000", 0, INT64_MAX,
         .help = "Log slower requests, at most one per second, with their number, client and correlation ID. "
                 "A Fetch's maximum wait is excluded."},
};

static_assert(ARRAY_SIZE(rows) <= BROKER_CONFIG_ROWS_MAX, "raise BROKER_CONFIG_ROWS_MAX");

/* --- what the keys must satisfy together --- */

bool listener_is_wildcard(const struct listener *l)
{
        return l->host[0] == '\0' || strcmp(l->host, "0.0.0.0") == 0 || strcmp(l->host, "::") == 0 ||
               strcmp(l->host, "*") == 0;
}

bool listener_is_loopback(const struct listener *l)
{
        return strncmp(l->host, "127.", 4) == 0 || strcmp(l->host, "::1") == 0 ||
               strcmp(l->host, "localhost") == 0;
}

/* L7: one configuration serves every pod of a StatefulSet. */
static void take_id(struct broker_config *c, char **error)
{
        const char *dash = strrchr(c->broker_name, '-');

        if (c->node_id >= 0 && c->node_id != c->broker_id)
                (void)config_problem(error, "broker.id and node.id differ; remove one of them");
        if (c->broker_id >= 0 || (*error && broker_config_is_given(c, broker_config_row("broker.id"))))
                return;
        if (c->broker_name[0] == '\0')
                (void)config_problem(
                        error,
                        "broker.id is missing: add it to the file, set STEPDOWN_BROKER_ID, or, in a pod of "
                        "a StatefulSet, set STEPDOWN_BROKER_NAME to the pod's name");
        else if (!dash || parse_int32(dash + 1, 0, INT32_MAX, &c->broker_id) < 0)
                (void)config_problem(
                        error,
                        "broker.name: '%s' does not end in '-' and a number; use a StatefulSet pod name, "
                        "or set broker.id",
                        c->broker_name);
}

static void check_listeners(struct broker_config *c, char **error)
{
        c->listeners_valid = listeners_resolve(c, &c->named, error) == 0;
        if (is_set(c->authorizer) &&
            !list_has("AclAuthorizer,kafka.security.authorizer.AclAuthorizer,StandardAuthorizer,org.apache."
                      "kafka.metadata.authorizer.StandardAuthorizer",
                      ',', c->authorizer))
                (void)config_problem(error, "authorizer.class.name: '%s' is not supported; use AclAuthorizer",
                                     c->authorizer);
        if (strstr(c->super_users, ",User:") || strstr(c->super_users, ", User:") ||
            (is_set(c->super_users) && !strchr(c->super_users, ':')))
                (void)config_problem(error, "super.users: write User:NAME;User:NAME, with semicolons");
        if (is_set(c->authorizer) && !is_set(c->super_users) && !c->allow_if_no_acl)
                (void)config_problem(
                        error, "authorizer.class.name is set: add the brokers' principal to super.users");
}

static void check_admin(const struct broker_config *c, char **error)
{
        struct listener l;

        if (listener_parse_address(c->admin_listener, &l) < 0)
                (void)config_problem(error, "admin.listener: '%s' is not of the form host:port",
                                     c->admin_listener);
        /* Neither logins nor ACLs would stop a client from listing the topics there, or from draining a
         * broker. */
        if (listeners_are_restricted(c) && !is_set(c->admin_token_file) &&
            !is_set(c->admin_tls_client_ca_file))
                (void)config_problem(error,
                                     "%s, but admin.listener is open to anyone: set admin.token.file to a "
                                     "file with a random token, first for all sidecars and then for the "
                                     "brokers, or set admin.tls.client.ca.file",
                                     is_set(c->authorizer) ? "authorizer.class.name is set"
                                                           : "Kafka clients must log in");
        if (c->admin_advertised[0] == '\0')
                return;
        if (listener_parse_address(c->admin_advertised, &l) < 0)
                (void)config_problem(error, "admin.advertised: '%s' is not of the form host:port",
                                     c->admin_advertised);
        else if (listener_is_wildcard(&l))
                (void)config_problem(error,
                                     "admin.advertised: '%s' is not a routable address; specify a host",
                                     c->admin_advertised);
}

/* A client that another broker redirects to such an address would reach its own host, so no stop in the
 * cluster could be checked while this broker is the controller. */
static void check_admin_reach(const struct broker_config *c, char **error)
{
        const struct listener kafka = broker_config_inter_broker(c)->advertised;
        struct listener admin;

        /* An operator who advertises a loopback address explicitly has all brokers on one host. */
        if (c->admin_advertised[0] != '\0' || listener_parse_address(c->admin_listener, &admin) < 0)
                return;
        if (listener_is_loopback(&admin) && !listener_is_loopback(&kafka))
                (void)config_problem(
                        error,
                        "admin.listener is %s, which brokers on other hosts cannot reach: set it to "
                        "an address of this host, such as :%u for all of them. If all brokers run on this "
                        "host, set "
                        "admin.advertised to %s instead",
                        c->admin_listener, (unsigned)admin.port, c->admin_listener);
}

static void check_values(const struct broker_config *c, char **error)
{
        char why[256];

        if (c->groups.min_session_timeout_ms > c->groups.max_session_timeout_ms)
                (void)config_problem(
                        error, "group.min.session.timeout.ms must not exceed group.max.session.timeout.ms");
        if (c->groups.consumer_heartbeat_interval_ms >= c->groups.consumer_session_timeout_ms)
                (void)config_problem(error, "group.consumer.heartbeat.interval.ms must be below "
                                            "group.consumer.session.timeout.ms");
        if (c->replica_fetch_wait_max_ms >= c->replica_lag_time_max_ms)
                (void)config_problem(
                        error,
                        "replica.fetch.wait.max.ms (%" PRId64
                        ") must be below replica.lag.time.max.ms (%" PRId64
                        "): a follower whose fetch waits that long would leave the ISR each time",
                        c->replica_fetch_wait_max_ms, c->replica_lag_time_max_ms);
        if (settings_check(SETTINGS_BROKER, "log.cleaner.min.cleanable.ratio",
                           c->log_cleaner_min_cleanable_ratio, why) < 0)
                (void)config_problem(error, "%s", why);
        if (c->memory_limit_bytes > 0 && c->memory_limit_bytes < MEMORY_LIMIT_MIN_BYTES)
                (void)config_problem(error, "memory.limit.bytes must be 0, or at least 67108864 (64 MiB)");
        if (strlen(c->rack) > RACK_MAX_BYTES || !znode_text_valid(c->rack, strlen(c->rack)))
                (void)config_problem(error, "broker.rack must be UTF-8 text of at most %d bytes",
                                     RACK_MAX_BYTES);
}

void broker_config_admin(const struct broker_config *c, struct listener *ret_listen,
                         struct listener *ret_advertised)
{
        const struct listener kafka = broker_config_inter_broker(c)->advertised;

        *ret_listen = *ret_advertised = (struct listener){0};
        if (listener_parse_address(c->admin_listener, ret_listen) < 0)
                return; /* broker_config_load() has refused it */
        if (c->admin_advertised[0] != '\0') {
                (void)!listener_parse_address(c->admin_advertised, ret_advertised);
                return;
        }
        *ret_advertised = *ret_listen;
        if (listener_is_wildcard(ret_listen))
                memcpy(ret_advertised->host, kafka.host, sizeof(kafka.host));
}

/* A template leaves the value empty if its variable is missing, so only a word is a decision to allow
 * everything. */
static void take_authorizer(struct broker_config *c)
{
        c->given[broker_config_row("authorizer.class.name") - rows] &= is_set(c->authorizer);
        if (strcmp(c->authorizer, "none") == 0)
                c->authorizer[0] = '\0';
}

int broker_config_load(const char *path, const char *const *overrides, struct broker_config *ret,
                       char **ret_error)
{
        const struct config_sources from = {
                .path = path, .env_prefix = "STEPDOWN_", .overrides = overrides, .dialect = &kafka_dialect};
        struct config_outcome outcome = {.given = ret->given};
        cleanup_with(freep) char *error = NULL;
        int r = config_read(rows, ARRAY_SIZE(rows), &from, ret, &outcome, &error);

        if (outcome.filled) {
                if (broker_config_resolve(ret, outcome.properties) < 0)
                        return -ENOMEM;
                take_id(ret, &error);
                take_authorizer(ret);
                check_listeners(ret, &error);
                check_admin(ret, &error);
                check_values(ret, &error);
                if (!error)
                        check_admin_reach(ret, &error);
        }
        if (r == 0 && error)
                r = -EINVAL;
        if (ret_error)
                *ret_error = TAKE_PTR(error);
        return r;
}

bool broker_config_is_given(const struct broker_config *c, const struct config_row *row)
{
        return c->given[row - rows];
}

void broker_config_done(struct broker_config *c)
{
        config_done(rows, ARRAY_SIZE(rows), c);
}

void broker_config_print_help(void)
{
        config_print_help(rows, ARRAY_SIZE(rows));
}

const struct config_row *broker_config_rows(size_t *ret_n)
{
        *ret_n = ARRAY_SIZE(rows);
        return rows;
}

const struct config_row *broker_config_row(const char *key)
{
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (strcmp(rows[i].key, key) == 0)
                        return &rows[i];
        return NULL;
}
