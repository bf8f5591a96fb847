/* A broker's backup of the metadata in ZooKeeper, and how it shows that ZooKeeper has gone back in time.
 * Pure.
 *
 * The file is the CRC-32C of the rest in eight hexadecimal digits, a newline, and one JSON object with
 * "version": 1 and the members of struct backup.
 *
 * Before a broker writes a backup, it stores the backup's serial number in ZooKeeper. So a ZooKeeper with a
 * lower number has lost writes. Transaction IDs would not show that: they catch up after a restore. */
#pragma once

#include <jansson.h>

#include "base/buf.h"

#define BACKUP_FILE      ".stepdown_metadata"
#define BACKUP_MAX_BYTES ((size_t)256 * 1024 * 1024)
/* A backup may lack the last elections, and clients reject a leader epoch below one that they have seen. */
#define BACKUP_EPOCH_MARGIN 1000

/* Zeroed: there is none. The times are ZooKeeper's. */
struct backup {
        int64_t serial;
        int64_t read_ms;    /* it has every change before this time */
        int64_t changed_ms; /* `read_ms` of this broker's first backup with these znodes */
        int32_t controller_epoch, leader_epoch; /* the highest that the broker has seen */
        int64_t producer_id;                    /* the same */
        int64_t recovery_id;                    /* the same */
        json_t *znodes; /* path -> data, or null if it is unreadable; without empty ones */
};

void backup_done(struct backup *b);
int backup_format(const struct backup *b, struct buf *out) must_check;
/* -EBADMSG; -EPROTONOSUPPORT for a later version. */
int backup_parse(const char *text, size_t len, struct backup *ret) must_check;
/* Equal for equal znodes, in any order. */
int64_t backup_digest(const json_t *znodes);

/* The trees that a backup covers. The list ends with a NULL path. */
enum backup_kind { BACKUP_OTHER, BACKUP_TOPIC, BACKUP_TOPIC_CONFIG, BACKUP_CONFIG, BACKUP_ACL };
extern const struct backup_root {
        const char *path;
        int depth;
        enum backup_kind kind;
} backup_roots[];
enum backup_kind backup_kind_of(const char *path);

/* What ZooKeeper records about one broker's backups, and about the last recovery. */
struct backup_marks {
        int64_t serial; /* 0: none */
        bool recovering;
        int64_t recovery_id; /* rises with each recovery; 0: none */
        int64_t recovered_ms,
                recovered_digest; /* `read_ms` and digest of the backup that the recovery used */
};

enum backup_standing {
        ZOOKEEPER_CURRENT,    /* it has lost nothing that this broker knows of */
        ZOOKEEPER_RECOVERING, /* a recovery has begun and not ended */
        ZOOKEEPER_RECOVERED,  /* from this backup, or from a newer one */
        ZOOKEEPER_BEHIND,
};
enum backup_standing backup_judge(const struct backup *b, const struct backup_marks *marks);
/* A path at which the @present znodes would undo a change that @b has, or NULL. */
const char *backup_find_loss(const struct backup *b, json_t *present);
