#include "zk/zk_protect.h"

#include <stdio.h>

#include "base/util.h"

/* What Stepdown or Apache Kafka creates. Other applications may share the ensemble, and lack the password. */
static const char *const own_paths[] = {
        "/admin",
        "/brokers",
        "/cluster",
        "/config",
        "/consumers",
        "/controller",
        "/controller_epoch",
        "/delegation_token",
        "/feature",
        "/isr_change_notification",
        "/kafka-acl",
        "/kafka-acl-changes",
        "/kafka-acl-extended",
        "/kafka-acl-extended-changes",
        "/latest_producer_id_block",
        "/log_dir_event_notification",
        "/migration",
        "/stepdown",
};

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
                r = protect(z, child);
                free(child);
        }
        return r == -ENOENT ? 0 : r; /* a running cluster has deleted it */
}

int zk_protect_all(struct zk_admin *z)
{
        /* A client that may write to the root could delete or replace its children. */
        int r = zk_admin_set_acl(z, "");

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(own_paths); i++)
                r = protect(z, own_paths[i]);
        return r;
}
