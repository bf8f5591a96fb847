#include "backup/backup_core.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/json_get.h"
#include "wire/crc32c.h"
#include "zk/znode.h"
#include "zk/znode_json.h"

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
        json_decref(b->deleting);
        json_decref(b->retired);
        lineage_done(&b->lineage);
        *b = (struct backup){0};
}

static void format_header(const char *body, size_t len, char ret[HEADER_BYTES + 1])
{
        (void)snprintf(ret, HEADER_BYTES + 1, "%08" PRIx32 "\n", crc32c(0, body, len));
}

static json_t *owner_to_json(const struct backup_owner *owner)
{
        return json_pack("{s:i, s:s}", "broker_id", owner->broker_id, "cluster_id", owner->cluster_id);
}

/* The members are nearly all of the file, and json_dumps() needs five times as long for them. */
int backup_put_member(struct buf *out, const char *path, const json_t *data)
{
        int r = buf_append_str(out, ",") ?: znode_put_string(out, path) ?: buf_append_str(out, ":");

        return r
                       ?: json_is_null(data) ? buf_append_str(out, "null")
                                             : znode_put_string(out, json_string_value(data));
}

int backup_format(const struct backup *b, const struct buf *members, struct buf *out)
{
        json_auto_t *o = json_pack("{s:i, s:I, s:i, s:i, s:i, s:i, s:I, s:I}", "version", 1, "serial",
                                   (json_int_t)b->serial, "read_ms", 0, "changed_ms", 0, "controller_epoch",
                                   b->controller_epoch, "leader_epoch", b->leader_epoch, "producer_id",
                                   (json_int_t)b->producer_id, "recovery_id", (json_int_t)b->recovery_id);
        cleanup_with(freep) char *body = NULL;
        char header[HEADER_BYTES + 1] = "";
        int r;

        assert(out->len == 0 && b->znodes);
        if ((b->lineage.writers && json_object_set_new(o, "lineage", lineage_to_json(&b->lineage)) < 0) ||
            (b->owner.cluster_id[0] && json_object_set_new(o, "owner", owner_to_json(&b->owner)) < 0) ||
            (b->deleting && json_object_set(o, "deleting", b->deleting) < 0) ||
            (b->retired && json_object_set(o, "retired", b->retired) < 0))
                return -ENOMEM;
        body = json_dumps(o, JSON_COMPACT);
        if (!body)
                return -ENOMEM;
        r = buf_append(out, header, HEADER_BYTES) ?: buf_append(out, body, strlen(body) - 1);
        r = r ?: buf_append_str(out, ",\"znodes\":{");
        if (r == 0 && members->len > 0) /* without the first comma */
                r = buf_append(out, members->data + 1, members->len - 1);
        r = r ?: buf_append_str(out, "}}");
        if (r < 0)
                return r;
        format_header((const char *)out->data + HEADER_BYTES, out->len - HEADER_BYTES, header);
        memcpy(out->data, header, HEADER_BYTES);
        return 0;
}

static int64_t get_count(const json_t *o, const char *key, int64_t max, bool *valid)
{
        int64_t value = json_get_int(o, key, -1);

        *valid &= value >= 0 && value <= max;
        return value;
}

static struct backup_owner owner_from_json(const json_t *o, bool *valid)
{
        const char *cluster_id = json_get_text(o, "cluster_id");
        struct backup_owner owner = {0};

        if (!o)
                return owner;
        owner.broker_id = (int32_t)get_count(o, "broker_id", INT32_MAX, valid);
        *valid &= cluster_id[0] && strlen(cluster_id) < sizeof(owner.cluster_id);
        (void)snprintf(owner.cluster_id, sizeof(owner.cluster_id), "%s", cluster_id);
        return owner;
}

static json_t *ref_object(const json_t *o, const char *key)
{
        json_t *member = json_object_get(o, key);

        return json_is_object(member) ? json_incref(member) : NULL;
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
        b.controller_epoch = (int32_t)get_count(o, "controller_epoch", ZNODE_MAX_EPOCH, &valid);
        b.leader_epoch = (int32_t)get_count(o, "leader_epoch", ZNODE_MAX_EPOCH, &valid);
        b.producer_id = get_count(o, "producer_id", INT64_MAX / 2, &valid);
        b.recovery_id = get_count(o, "recovery_id", INT64_MAX, &valid);
        b.owner = owner_from_json(json_object_get(o, "owner"), &valid);
        b.znodes = json_object_get(o, "znodes");
        /* A recovery writes these paths with an operator's credentials. */
        json_object_foreach(b.znodes, path, data)
        {
                valid &= backup_kind_of(path) != BACKUP_OTHER && (json_is_string(data) || json_is_null(data));
        }
        if (!valid || !json_is_object(b.znodes))
                return -EBADMSG;
        json_incref(b.znodes);
        b.deleting = ref_object(o, "deleting");
        b.retired = ref_object(o, "retired");
        b.lineage = lineage_from_json(json_object_get(o, "lineage"));
        *ret = b;
        return 0;
}

uint32_t backup_checksum(const char *path, const json_t *data)
{
        return crc32c(crc32c(0, path, strlen(path) + 1), json_string_value(data) ?: "",
                      json_string_length(data));
}

int64_t backup_digest(const json_t *znodes)
{
        const char *path;
        int64_t sum = 0;
        json_t *data;

        json_object_foreach((json_t *)znodes, path, data)
        {
                sum += backup_checksum(path, data);
        }
        return sum;
}

int64_t backup_content_digest(const struct backup *b)
{
        return backup_digest(b->znodes) + backup_digest(b->deleting);
}

bool backup_includes(const struct backup *b, const struct backup *other)
{
        return lineage_includes(&b->lineage, &other->lineage.change) ||
               backup_content_digest(b) == backup_content_digest(other);
}

static void exchange(struct backup *a, struct backup *b)
{
        const struct backup old = *a;

        *a = *b;
        *b = old;
}

void backup_collect(struct backup *newest, struct backup *rival, struct backup *found)
{
        if (found->znodes && (!newest->znodes || found->serial > newest->serial))
                exchange(newest, found);
        if (found->serial > rival->serial && lineage_excludes(&newest->lineage, &found->lineage.head))
                exchange(rival, found);
}

void backup_marks_done(struct backup_marks *m)
{
        json_decref(m->digests);
        json_decref(m->recent);
        lineage_done(&m->lineage);
        *m = (struct backup_marks){0};
}

void backup_marks_parse(const char *text, size_t len, struct backup_marks *m)
{
        json_auto_t *o = json_loadb(text, len, 0, NULL);
        json_t *digests = json_object_get(o, "digests");

        m->recovering = json_is_false(json_object_get(o, "complete"));
        m->was_chosen = json_get_flag(o, "chosen");
        m->recovery_id = MAX(MIN(json_get_int(o, "id", 0), INT64_MAX / 2), INT64_C(0));
        json_decref(m->digests);
        /* Format version 3 names only the backup that was used, even before the recovery has written it. */
        if (json_is_array(digests))
                m->digests = json_incref(digests);
        else
                m->digests = m->recovering ? NULL : json_pack("[O]", json_object_get(o, "digest"));
}

static bool was_given(const struct backup *b, const struct backup_marks *marks)
{
        int64_t digest = backup_digest(b->znodes);

        for (size_t i = 0; i < json_array_size(marks->digests); i++)
                if (json_integer_value(json_array_get(marks->digests, i)) == digest)
                        return true;
        return false;
}

static bool is_of_other_history(const struct backup *b, const struct backup_marks *marks)
{
        /* After a recovery, a broker keeps its old lineage until its backup has ZooKeeper's content. */
        const bool is_equal = lineage_records(&marks->lineage, b->lineage.digest);

        return lineage_excludes(&marks->lineage, is_equal ? &b->lineage.head : &b->lineage.change) &&
               !was_given(b, marks);
}

enum backup_standing backup_judge(const struct backup *b, int64_t serial, const struct backup_marks *marks)
{
        /* Only this broker raises its number, and it does so before it writes a backup. */
        if (serial >= b->serial && !is_of_other_history(b, marks))
                return ZOOKEEPER_CURRENT;
        /* Even with equal content, ZooKeeper's ISRs and leader epochs may be outdated. */
        if (b->recovery_id >= marks->recovery_id)
                return ZOOKEEPER_BEHIND;
        /* The recovery has replaced all partition states, so only the content matters. */
        if (lineage_includes(&marks->lineage, &b->lineage.change) || was_given(b, marks))
                return ZOOKEEPER_RECOVERED;
        return ZOOKEEPER_INCOMPLETE;
}

bool backup_proves_loss(enum backup_standing standing)
{
        return standing == ZOOKEEPER_BEHIND || standing == ZOOKEEPER_INCOMPLETE;
}

enum backup_standing backup_judge_both(struct backup *b, struct backup *rival, int64_t serial,
                                       const struct backup_marks *marks)
{
        if (rival->znodes && backup_proves_loss(backup_judge(rival, serial, marks)) &&
            (!backup_proves_loss(backup_judge(b, serial, marks)) ||
             (backup_includes(rival, b) && !backup_includes(b, rival))))
                exchange(b, rival);
        return backup_judge(b, serial, marks);
}

bool backup_is_displaced(const struct backup *b, const struct backup_marks *marks)
{
        if (!b->znodes || lineage_records(&marks->lineage, backup_content_digest(b)))
                return false;
        /* The lineage of a recovery includes the backups that the operator has decided against. */
        if (b->recovery_id != marks->recovery_id && (marks->was_chosen || !b->lineage.writers))
                return true;
        return b->lineage.writers && !lineage_includes(&marks->lineage, &b->lineage.change);
}
