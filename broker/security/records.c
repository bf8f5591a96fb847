#include "security/records.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "wire/error.h"
#include "zk/znode.h"

#define ATTEMPTS           20
#define SHARED_WRITE_BYTES ((size_t)256 * 1024)

int records_read(struct records_source from, const char *parent, struct arena *a, struct records *ret)
{
        const char **paths;
        int r;

        *ret = (struct records){0};
        if (from.cache)
                return mirror_core_list(from.cache, parent, from.since, a, &ret->names, &ret->values,
                                        &ret->n);
        r = zk_admin_children(from.z, parent, a, &ret->names, &ret->n);
        if (r < 0 && r != -ENOENT)
                return r;
        ret->values = arena_alloc(a, ret->n + 1, sizeof(*ret->values));
        paths = arena_alloc(a, ret->n + 1, sizeof(*paths));
        if (!ret->values || !paths)
                return -ENOMEM;
        for (size_t i = 0; i < ret->n; i++) {
                paths[i] = arena_join_path(a, parent, ret->names[i]);
                if (!paths[i])
                        return -ENOMEM;
        }
        return zk_admin_get_all(from.z, paths, ret->n, a, ret->values);
}

/* Returns how many operations it has put into @ops: none if nothing changes, or two. */
static int plan_change(const struct record_change *c, const struct zk_value *old, struct arena *a,
                       struct zk_op ops[2])
{
        cleanup_with(freep) char *text = NULL;
        json_auto_t *content = NULL;
        int r = c->edit(old, c->userdata, &content);

        if (r < 0 || (!content && old->r < 0))
                return MIN(r, 0);
        text = content ? json_dumps(content, JSON_COMPACT) : NULL;
        if (content && !text)
                return -ENOMEM;
        if (c->skips_same && text && old->r == 0 && strcmp(text, old->data) == 0)
                return 0;
        ops[0] = (struct zk_op){ZK_OP_CREATE_SEQUENTIAL, c->notification_prefix, c->notification, -1};
        ops[1] = (struct zk_op){!text        ? ZK_OP_DELETE
                                : old->r < 0 ? ZK_OP_CREATE
                                             : ZK_OP_SET,
                                c->path, text ? arena_strndup(a, text, strlen(text)) : NULL, old->version};
        return text && !ops[1].data ? -ENOMEM : 2;
}

/* All or nothing. */
static int change_once(struct zk_admin *z, const struct record_change *c, size_t n)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct zk_op ops[2 * RECORDS_AT_ONCE];
        struct zk_value old[RECORDS_AT_ONCE];
        const char *paths[RECORDS_AT_ONCE] = {0};
        size_t n_ops = 0, bytes = 0;
        int r;

        assert(n > 0 && n <= RECORDS_AT_ONCE);
        for (size_t i = 0; i < n; i++)
                paths[i] = c[i].path;
        r = zk_admin_get_all(z, paths, n, &a, old);
        for (size_t i = 0; r >= 0 && i < n; i++) {
                r = plan_change(&c[i], &old[i], &a, ops + n_ops);
                bytes += r > 0 ? strlen(ops[n_ops + 1].data ?: "") : 0;
                n_ops += (size_t)MAX(r, 0);
        }
        if (r < 0 || n_ops == 0)
                return MIN(r, 0);
        /* ZooKeeper closes the connection of a request that is too large. */
        return n > 1 && bytes > SHARED_WRITE_BYTES ? -E2BIG : zk_admin_multi(z, ops, n_ops);
}

int record_change(struct zk_admin *z, const struct record_change *c)
{
        int r = change_once(z, c, 1);

        for (int i = 1; i < ATTEMPTS && (r == -ESTALE || r == -EEXIST || r == -ENOENT); i++) {
                r = zk_admin_create_parents(z, c->path);
                if (r == 0)
                        r = zk_admin_create_parents(z, c->notification_prefix);
                if (r < 0)
                        break;
                r = change_once(z, c, 1);
        }
        return r;
}

void records_change(struct zk_admin *z, const struct record_change *c, size_t n, int *ret)
{
        const int together = n > 1 ? change_once(z, c, n) : -EAGAIN;

        /* Only single writes show which of them fails, and create missing folders. */
        for (size_t i = 0; i < n; i++)
                ret[i] = together == 0 ? 0 : record_change(z, &c[i]);
}

int record_change_config(struct zk_admin *z, struct record_change c)
{
        cleanup_with(buf_donep) struct buf notification = {0};

        if (znode_config_change_encode(c.path + strlen("/config/"), &notification) < 0 ||
            !buf_cstr(&notification))
                return -ENOMEM;
        c.notification_prefix = ZNODE_CONFIG_CHANGE_PREFIX;
        c.notification = buf_cstr(&notification);
        return record_change(z, &c);
}

json_t *record_parse_config(const struct zk_value *v)
{
        return v->len > 0 ? json_loadb(v->data, v->len, 0, NULL)
                          : json_pack("{s:i, s:{}}", "version", 1, "config");
}

int16_t record_error(int r, struct wire_str *ret_message)
{
        static const struct {
                int r;
                int16_t code;
                const char *message;
        } rows[] = {
                {0, KAFKA_NONE, NULL},
                {-EILSEQ, KAFKA_INVALID_REQUEST, "names must be valid UTF-8"},
                {-E2BIG, KAFKA_INVALID_REQUEST, "the resource's ACLs exceed 512 KiB; use fewer principals"},
                {-ENAMETOOLONG, KAFKA_INVALID_REQUEST,
                 "the percent-encoded names are too long for a znode; shorten them"},
                {-ESRCH, KAFKA_RESOURCE_NOT_FOUND, "the user has no such credential"},
                {-EBADMSG, KAFKA_UNKNOWN_SERVER_ERROR,
                 "the znode is malformed; repair or delete it in ZooKeeper"},
                {-EPERM, KAFKA_UNKNOWN_SERVER_ERROR,
                 "a znode ACL denies access; check zookeeper.digest.file, or STEPDOWN_ZOOKEEPER_DIGEST_FILE "
                 "for a command with --zookeeper"},
                {-EACCES, KAFKA_CLUSTER_AUTHORIZATION_FAILED, "the user has lost the right to this change"},
                {-ENOENT, KAFKA_UNKNOWN_SERVER_ERROR, "the ZooKeeper chroot does not exist; create it first"},
                {-EIO, KAFKA_REQUEST_TIMED_OUT, "ZooKeeper did not complete the request; retry"},
        };
        size_t i = 0;

        while (rows[i].r != r && i + 1 < ARRAY_SIZE(rows))
                i++;
        *ret_message = wire_str(rows[i].message);
        return rows[i].code;
}
