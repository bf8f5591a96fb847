/* Replaces the session in a build without ZooKeeper's library. No session can be created, so the calls that
 * need one are never reached. */
#include "zk/zk_admin.h"
#include "zk/zk_auth.h"
#include "zk/zk_protect.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters, readability-non-const-parameter) */

#define MESSAGE "this build has no ZooKeeper support (-Dzookeeper=disabled); use --bootstrap-server"

int zk_auth_configure(const char *digest_file, bool set_acl, struct reason *why)
{
        return 0;
}

const char *zk_auth_digest(void)
{
        return "";
}

int zk_admin_open(const char *connect, int64_t timeout_ms, struct zk_admin **ret,
                  char error[ZK_ADMIN_TEXT_SIZE])
{
        (void)snprintf(error, ZK_ADMIN_TEXT_SIZE, MESSAGE);
        return -EINVAL;
}

struct zk_admin *zk_admin_close(struct zk_admin *z)
{
        return NULL;
}

const char *zk_admin_error(const struct zk_admin *z)
{
        return MESSAGE;
}

int zk_admin_get_all(struct zk_admin *z, const char *const *paths, size_t n, struct arena *a,
                     struct zk_value *ret)
{
        return -ENOTSUP;
}

int zk_admin_get(struct zk_admin *z, const char *path, struct arena *a, struct zk_value *ret)
{
        return -ENOTSUP;
}

int zk_admin_children(struct zk_admin *z, const char *path, struct arena *a, char ***ret, size_t *ret_n)
{
        return -ENOTSUP;
}

int zk_admin_create(struct zk_admin *z, const char *path, const char *data)
{
        return -ENOTSUP;
}

int zk_admin_create_parents(struct zk_admin *z, const char *path)
{
        return -ENOTSUP;
}

int zk_admin_create_chroot(struct zk_admin *z)
{
        return -ENOTSUP;
}

int zk_admin_set(struct zk_admin *z, const char *path, const char *data, int32_t version)
{
        return -ENOTSUP;
}

int zk_admin_multi(struct zk_admin *z, const struct zk_op *ops, size_t n)
{
        return -ENOTSUP;
}

int zk_protect_all(struct zk_admin *z)
{
        return -ENOTSUP;
}
/* NOLINTEND(misc-unused-parameters, readability-non-const-parameter) */
