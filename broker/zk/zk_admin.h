/* ZooKeeper for a thread that may block: one session, blocking calls, every wait bounded, a sentence for
 * every failure.
 *
 * Wraps zk/ with a loop that runs only inside these calls. Paths are those of zk/znode.h, relative to the
 * chroot; only zk_admin_create_chroot() creates it (a typing error must not leave a znode behind). After a
 * failure zk_admin_error() has the sentence. -errno are those of struct zk_result, and:
 *   -EHOSTUNREACH   no server answered within the time (the sentence names all that were asked)
 *   -E2BIG          more than a znode holds */
#pragma once

#include "base/arena.h"
#include "zk/zk.h"

struct zk_admin;

#define ZK_ADMIN_TEXT_SIZE 512
#define ZK_ADMIN_MULTI_MAX 32 /* operations in one zk_admin_multi() */

/* @connect: "h1:p,h2:p/chroot" (R43). Connects. @timeout_ms: for this and for each call. -EINVAL: @connect is
 * not of that form; -EHOSTUNREACH. @error has the sentence. */
int zk_admin_open(const char *connect, int64_t timeout_ms, struct zk_admin **ret,
                  char error[ZK_ADMIN_TEXT_SIZE]) must_check;
/* Borrows a session instead. While it is disconnected, calls fail immediately with -ENOTCONN. */
int zk_admin_attach(struct zk *session, struct zk_admin **ret) must_check;
struct zk_admin *zk_admin_close(struct zk_admin *z); /* accepts NULL, returns NULL */
DEFINE_FREEP(struct zk_admin, zk_admin_close)
const char *zk_admin_error(const struct zk_admin *z);

struct zk_value {
        int r;            /* of this node: 0, -ENOENT, … */
        const char *data; /* NUL-terminated, never NULL when r is 0 */
        size_t len;
        int32_t version, cversion, n_children;
        bool has_data; /* false if it was created with none, which differs from an empty text */
        int64_t czxid, mzxid, created_ms;
};
/* Read many nodes, pipelined. Values live in @a. 0 when each was read or does not exist, else the first other
 * error. -EPERM means that all other reads have succeeded. */
int zk_admin_get_all(struct zk_admin *z, const char *const *paths, size_t n, struct arena *a,
                     struct zk_value *ret) must_check;
/* -ENOENT without a sentence of its own: the caller knows what it means. */
int zk_admin_get(struct zk_admin *z, const char *path, struct arena *a, struct zk_value *ret) must_check;
int zk_admin_children(struct zk_admin *z, const char *path, struct arena *a, char ***ret, size_t *ret_n)
        must_check;
int zk_admin_sync(struct zk_admin *z) must_check; /* as zk_sync() */
/* Creates missing parents. -EEXIST without a sentence. */
int zk_admin_create(struct zk_admin *z, const char *path, const char *data) must_check;
int zk_admin_create_parents(struct zk_admin *z, const char *path) must_check;
/* 1 if it has created the chroot, 0 if that exists or there is none. */
int zk_admin_create_chroot(struct zk_admin *z) must_check;
int zk_admin_set(struct zk_admin *z, const char *path, const char *data, int32_t version) must_check;
int zk_admin_set_acl(struct zk_admin *z, const char *path) must_check; /* as zk_set_acl() */
int zk_admin_multi(struct zk_admin *z, const struct zk_op *ops, size_t n) must_check;
