/* Settings and fixed limits of the group coordinator. The settings are described in config/config.c. */
#pragma once

#include <stdint.h>

#define GROUP_NAME_MAX_BYTES    1024 /* a group, member, instance or rack ID, or a protocol name or type */
#define GROUP_PROTOCOLS_MAX     64   /* of one classic member */
#define GROUP_MEMBER_MAX_BYTES  (1 << 20)  /* one member's metadata or subscription */
#define GROUP_MEMBERS_MAX_BYTES (32 << 20) /* all members of a classic group, which share one record */
#define GROUP_COMMIT_MAX_BYTES  (4 << 20)  /* the records of one OffsetCommit */
#define GROUP_REGEX_MAX_BYTES   4096
/* Room for the largest classic group with the largest SyncGroup request. */
#define GROUP_BATCH_MAX_BYTES (64 << 20)

/* The ways in which a group with members may change its protocol. */
enum migration_policy { MIGRATION_DISABLED, MIGRATION_UPGRADE, MIGRATION_DOWNGRADE, MIGRATION_BIDIRECTIONAL };

struct group_options {
        int64_t min_session_timeout_ms, max_session_timeout_ms, initial_rebalance_delay_ms;
        int64_t consumer_session_timeout_ms, consumer_heartbeat_interval_ms;
        int32_t max_size, consumer_max_size, max_groups, offset_metadata_max_bytes;
        int migration_policy;
        int64_t max_bytes;
        int64_t retention_minutes, retention_check_interval_ms, commit_timeout_ms;
};
