#include "backup/backup_core.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/json_get.h"
#include "wire/crc32c.h"
#include "zk/znode.h"

#define HEADER_BYTES 9

/* A topic's settings are created before its assignment, so they are read after it. */
const struct backup_root backup_roots[] = {
        {ZNODE_TOPICS, 1, BACKUP_TOPIC},
        {ZNODE_CONFIG_TOPICS, 1, BACKUP_TOPIC_CONFIG},
        {ZNODE_CONFIG_BROKERS, 1, BACKUP_CONFIG},
        {ZNODE_USERS, 3, BACKUP_CONFIG},
        {"/config/clients", 1, BACKUP_CONFIG},
        {"/config/ips", 1, BACKUP_CONFIG},
        {"/kafka-acl", 2, BACKUP_ACL},
        {"/kafka-acl-extended", 3, BACKUP_ACL},
        {NULL, 0, BACKUP_OTHER},
};

enum backup_kind backup_kind_of(const char *path)
{
        for (const struct backup_root *root = backup_roots; root->path; root++) {
                size_t len = strlen(root->path);

                if (strncmp(path, root->path, len) == 0 && (path[len] == '/' || path[len] == '\0'))
                        return root->kind;
        }
        return BACKUP_OTHER;
}

void backup_done(struct backup *b)
{
        json_decref(b->znodes);
        *b = (struct backup){0};
}

static void format_header(const char *body, size_t len, char ret[HEADER_BYTES + 1])
{
        (void)snprintf(ret, HEADER_BYTES + 1, "%08" PRIx32 "\n", crc32c(0, body, len));
}

int backup_format(const struct backup *b, struct buf *out)
{
        json_auto_t *o = json_pack("{s:i, s:I, s:I, s:I, s:i, s:i, s:I, s:I, s:O}", "version", 1, "serial",
                                   (json_int_t)b->serial, "read_ms", (json_int_t)b->read_ms, "changed_ms",
                                   (json_int_t)b->changed_ms, "controller_epoch", b->controller_epoch,
                                   "leader_epoch", b->leader_epoch, "producer_id", (json_int_t)b->producer_id,
                                   "recovery_id", (json_int_t)b->recovery_id, "znodes", b->znodes);
        cleanup_with(freep) char *body = json_dumps(o, JSON_COMPACT);
        char header[HEADER_BYTES + 1];

        if (!body)
                return -ENOMEM;
        format_header(body, strlen(body), header);
        return buf_append_str(out, header) ?: buf_append_str(out, body);
}

static int64_t get_count(const json_t *o, const char *key, int64_t max, bool *valid)
{
        int64_t value = json_get_int(o, key, -1);

        *valid &= value >= 0 && value <= max;
        return value;
}

int backup_parse(const char *text, size_t len, struct backup *ret)
{
        char header[HEADER_BYTES + 1];
        json_auto_t *o = NULL;
        bool valid = true;
        const char *path;
        struct backup b;
        json_t *data;

        if (len <= HEADER_BYTES)
                return -EBADMSG;
        format_header(text + HEADER_BYTES, len - HEADER_BYTES, header);
        if (memcmp(header, text, HEADER_BYTES) != 0)
                return -EBADMSG;
        o = json_loadb(text + HEADER_BYTES, len - HEADER_BYTES, 0, NULL);
        if (get_count(o, "version", INT64_MAX, &valid) > 1)
                return -EPROTONOSUPPORT;
        b.serial = get_count(o, "serial", INT64_MAX / 2, &valid);
        b.read_ms = get_count(o, "read_ms", INT64_MAX, &valid);
        b.changed_ms = get_count(o, "changed_ms", INT64_MAX, &valid);
        b.controller_epoch = (int32_t)get_count(o, "controller_epoch", ZNODE_MAX_EPOCH, &valid);
        b.leader_epoch = (int32_t)get_count(o, "leader_epoch", ZNODE_MAX_EPOCH, &valid);
        b.producer_id = get_count(o, "producer_id", INT64_MAX / 2, &valid);
        b.recovery_id = get_count(o, "recovery_id", INT64_MAX, &valid);
        b.znodes = json_object_get(o, "znodes");
        /* A recovery writes these paths with an operator's credentials. */
        json_object_foreach(b.znodes, path, data)
        {
                valid &= backup_kind_of(path) != BACKUP_OTHER && (json_is_string(data) || json_is_null(data));
        }
        if (!valid || !json_is_object(b.znodes))
                return -EBADMSG;
        json_incref(b.znodes);
        *ret = b;
        return 0;
}

int64_t backup_digest(const json_t *znodes)
{
        const char *path;
        int64_t sum = 0;
        json_t *data;

        json_object_foreach((json_t *)znodes, path, data)
        {
                sum += crc32c(crc32c(0, path, strlen(path) + 1), json_string_value(data) ?: "",
                              json_string_length(data));
        }
        return sum;
}

enum backup_standing backup_judge(const struct backup *b, const struct backup_marks *marks)
{
        /* A topic may exist without its settings or its ACLs yet. */
        if (marks->recovering)
                return ZOOKEEPER_RECOVERING;
        if (marks->serial >= b->serial)
                return ZOOKEEPER_CURRENT;
        if (marks->recovery_id == 0)
                return ZOOKEEPER_BEHIND;
        /* A backup from after the recovery shows a later loss. */
        if (b->recovery_id >= marks->recovery_id)
                return ZOOKEEPER_BEHIND;
        /* Brokers read the same change at different times, so the content counts as well as the time. */
        if (b->changed_ms <= marks->recovered_ms || backup_digest(b->znodes) == marks->recovered_digest)
                return ZOOKEEPER_RECOVERED;
        return ZOOKEEPER_BEHIND;
}

/* An operator who has corrected a znode by hand may have formatted it differently. */
static bool means_the_same(const json_t *a, const json_t *b)
{
        json_auto_t *x = NULL, *y = NULL;

        if (json_equal(a, b))
                return true;
        x = json_loads(json_string_value(a) ?: "", 0, NULL);
        y = json_loads(json_string_value(b) ?: "", 0, NULL);
        return json_equal(x, y);
}

const char *backup_find_loss(const struct backup *b, json_t *present)
{
        const char *path;
        json_t *data;

        json_object_foreach(b->znodes, path, data)
        {
                if (json_is_string(data) && !means_the_same(data, json_object_get(present, path)))
                        return path;
        }
        /* A deleted topic that returns does no harm, but a deleted user or ACL opens access. */
        json_object_foreach(present, path, data)
        {
                enum backup_kind kind = backup_kind_of(path);

                if (kind != BACKUP_TOPIC && kind != BACKUP_TOPIC_CONFIG && !json_object_get(b->znodes, path))
                        return path;
        }
        return NULL;
}
