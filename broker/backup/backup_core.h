/* A broker's backup of the metadata in ZooKeeper, and how it shows that ZooKeeper has gone back in time.
 * Pure.
 *
 * The file is the CRC-32C of the rest in eight hexadecimal digits, a newline, and one JSON object with
 * "version": 1 and the members of struct backup. `lineage`, `deleting`, `retired` and `owner` are optional.
 * "read_ms" and "changed_ms" are zero: nothing uses them, but release 0.8 rejects a file without them.
 *
 * Before a broker writes a backup, it stores the backup's serial number in ZooKeeper. So a ZooKeeper with a
 * lower number has lost writes. Transaction IDs would not show that: they catch up after a restore. So does
 * the number if the broker starts without that backup's disk, and then only the lineage shows the loss. */
#pragma once

#include <jansson.h>

#include "backup/lineage_core.h"
#include "backup/owner_core.h"
#include "base/buf.h"

#define BACKUP_FILE      ".stepdown_metadata"
#define BACKUP_MAX_BYTES ((size_t)256 * 1024 * 1024)
/* A backup may lack the last elections, and clients reject a leader epoch below one that they have seen. */
#define BACKUP_EPOCH_MARGIN 1000

/* Zeroed: there is none. */
struct backup {
        int64_t serial;
        int32_t controller_epoch, leader_epoch; /* the highest that the broker has seen */
        int64_t producer_id;                    /* the same */
        int64_t recovery_id;                    /* the same */
        json_t *znodes;   /* path -> data, or null if it is unreadable; without empty ones */
        json_t *deleting; /* topic -> "": its deletion is requested. May be NULL */
        json_t *retired;  /* topic -> ID; see leftover_core.h. May be NULL */
        struct lineage lineage;
        struct backup_owner owner;
};

void backup_done(struct backup *b);
/* Appends a comma and one member of `znodes`. -ENOMEM. */
int backup_put_member(struct buf *out, const char *path, const json_t *data) must_check;
/* @members: all of `znodes`, from that function. -ENOMEM. */
int backup_format(const struct backup *b, const struct buf *members, struct buf *out) must_check;
/* -EBADMSG; -EPROTONOSUPPORT for a later version. */
int backup_parse(const char *text, size_t len, struct backup *ret) must_check;
/* Of one member of `znodes` or `deleting`. */
uint32_t backup_checksum(const char *path, const json_t *data);
/* The sum of the checksums, which is equal for equal znodes in any order. */
int64_t backup_digest(const json_t *znodes);
/* Of the *content*, which is `znodes` and `deleting`. */
int64_t backup_content_digest(const struct backup *b);
/* Whether the content of @b is known to be that of @other, or to descend from it. */
bool backup_includes(const struct backup *b, const struct backup *other);

/* Call it with the backup of each of a broker's directories, whose content it may take. The one with the
 * highest serial number becomes @newest. One from another branch of the history becomes @rival. */
void backup_collect(struct backup *newest, struct backup *rival, struct backup *found);

/* The trees that a backup covers. The list ends with a NULL path. */
enum backup_kind { BACKUP_OTHER, BACKUP_TOPIC, BACKUP_TOPIC_CONFIG, BACKUP_CONFIG, BACKUP_ACL };
extern const struct backup_root {
        const char *path;
        int depth;
        enum backup_kind kind;
} backup_roots[];
enum backup_kind backup_kind_of(const char *path);

/* What ZooKeeper records about all brokers' backups, and about the last recovery. */
struct backup_marks {
        bool recovering;
        bool was_chosen;     /* the operator has chosen among diverged backups */
        int64_t recovery_id; /* rises with each completed recovery; 0: none */
        json_t *digests;     /* of the znodes of the backups that the recovery was given; may be NULL */
        struct lineage lineage;
        int32_t lineage_version; /* of its znode; -1: there is none */
        json_t *recent;          /* see recent_core.h; may be NULL */
};

void backup_marks_done(struct backup_marks *m);
/* Reads the recovery's members from its znode. Anything invalid counts as missing. */
void backup_marks_parse(const char *text, size_t len, struct backup_marks *m);

enum backup_standing {
        ZOOKEEPER_CURRENT,   /* it has lost nothing that this broker knows of */
        ZOOKEEPER_RECOVERED, /* a recovery has taken this backup into account */
        ZOOKEEPER_BEHIND, /* this broker has run since the last recovery, and ZooKeeper has lost that time */
        ZOOKEEPER_INCOMPLETE, /* the last recovery was not given this backup, and may lack its content */
};
/* @serial: the number that ZooKeeper has for this broker; 0: none. It does not consider `recovering`. */
enum backup_standing backup_judge(const struct backup *b, int64_t serial, const struct backup_marks *marks);
bool backup_proves_loss(enum backup_standing standing);
/* Exchanges the results of backup_collect() if @rival is the better proof of a loss. Returns @b's standing.
 */
enum backup_standing backup_judge_both(struct backup *b, struct backup *rival, int64_t serial,
                                       const struct backup_marks *marks);
/* Whether ZooKeeper's content may lack something of @b although the broker may start. */
bool backup_is_displaced(const struct backup *b, const struct backup_marks *marks);
