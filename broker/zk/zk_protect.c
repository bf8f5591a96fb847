#include "zk/zk_protect.h"

#include <stdio.h>
#include <string.h>

/* The parent comes first, so that no other client can add a child after it was listed. zk_admin.h limits the
 * length of a path, and so the depth. */
static int protect(struct zk_admin *z, const char *path)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char **children = NULL;
        size_t n = 0;
        int r = zk_admin_set_acl(z, path) ?: zk_admin_children(z, path, &a, &children, &n);

        for (size_t i = 0; r == 0 && i < n; i++) {
                char *child;

                if (asprintf(&child, "%s/%s", path, children[i]) < 0)
                        return -ENOMEM;
                r = strcmp(child, "/zookeeper") == 0 ? 0 : protect(z, child);
                free(child);
        }
        return r == -ENOENT ? 0 : r; /* a running cluster has deleted it */
}

int zk_protect_all(struct zk_admin *z)
{
        return protect(z, "");
}
