#include "cli/protect/exposure.h"

#include <string.h>

#include "client/listener_probe.h"
#include "driver/query.h"
#include "zk/zk_admin.h"
#include "zk/znode.h"

#define TIMEOUT_MS 5000
#define TOPICS_MAX ((size_t)500) /* each costs ZooKeeper a transaction */
#define ZNODES     "znode_access"
#define LISTENERS  "listener_access"

/* ZooKeeper checks a creation's rights before it reaches the repetition, which always undoes the whole
 * transaction. -EEXIST therefore means that a creation is permitted. */
static int try_creation(struct zk_admin *z, const char *parent)
{
        char path[ZNODE_PATH_SIZE];
        const struct zk_op twice[] = {{.type = ZK_OP_CREATE, .path = path},
                                      {.type = ZK_OP_CREATE, .path = path}};

        (void)snprintf(path, sizeof(path), "%s/stepdown-doctor", parent);
        return zk_admin_multi(z, twice, ARRAY_SIZE(twice));
}

/* Otherwise it has added its finding. */
static bool is_closed(struct zk_admin *z, const char *parent, struct findings *f)
{
        int r = try_creation(z, parent);

        if (r == -EEXIST)
                findings_add(f, ZNODES, FINDING_WARNING,
                             "with zookeeper.digest.file set, run `stepdown users set USER --protect-znodes "
                             "--zookeeper ADDRESS`",
                             "a client without a password can change the znodes below %s/", parent);
        else if (r != -EPERM && r != -ENOENT)
                findings_add(f, ZNODES, FINDING_UNKNOWN, "", "%s", zk_admin_error(z));
        return r == -EPERM || r == -ENOENT;
}

static void examine_znodes(struct zk_admin *z, struct findings *f)
{
        /* Only the first open one is reported, so the worst come first. The root is often open on purpose. */
        static const char *const parents[] = {ZNODE_USERS,         "/kafka-acl", "/kafka-acl-extended",
                                              ZNODE_DELETE_TOPICS, ZNODE_TOPICS, ZNODE_BROKER_IDS,
                                              ZNODE_CONFIG_TOPICS};
        cleanup_with(arena_donep) struct arena a = {0};
        char **topics, path[ZNODE_PATH_SIZE];
        size_t n, tried;

        for (size_t i = 0; i < ARRAY_SIZE(parents); i++)
                if (!is_closed(z, parents[i], f))
                        return;
        /* A znode inherits no ACL, so a topic is open if it was created without zookeeper.set.acl. */
        if (zk_admin_children(z, ZNODE_TOPICS, &a, &topics, &n) < 0) {
                findings_add(f, ZNODES, FINDING_UNKNOWN, "", "%s", zk_admin_error(z));
                return;
        }
        for (tried = 0; tried < MIN(n, TOPICS_MAX); tried++) {
                znode_path_topic(topics[tried], path);
                if (!is_closed(z, path, f))
                        return;
        }
        if (is_closed(z, "", f))
                findings_add(f, ZNODES, FINDING_OK, "",
                             "ZooKeeper rejects changes without a password (%zu of %zu topics tried)", tried,
                             n);
}

static void examine_listeners(const struct znode_broker *b, struct findings *f)
{
        struct reason doubt = {""};

        for (const struct znode_endpoint *e = b->endpoints; e < b->endpoints + b->n_endpoints; e++) {
                int r = listener_serves_anyone(e->host, e->port, strstr(e->protocol, "SSL"));

                if (r > 0) {
                        findings_add(f, LISTENERS, FINDING_WARNING,
                                     "enable SASL on it, or require client certificates",
                                     "listener %s serves a client without credentials", e->listener);
                        return;
                }
                if (r < 0)
                        reason_format(&doubt, "cannot test listener %s at %s:%u: %s", e->listener, e->host,
                                      e->port, strerrordesc_np(-r));
        }
        if (doubt.text[0])
                findings_add(f, LISTENERS, FINDING_UNKNOWN, "", "%s", doubt.text);
        else
                findings_add(f, LISTENERS, FINDING_OK, "",
                             "every listener rejects a client without credentials");
}

static void examine_registration(struct zk_admin *z, struct findings *f)
{
        cleanup_with(znode_broker_done) struct znode_broker broker = {0};
        cleanup_with(arena_donep) struct arena a = {0};
        char path[ZNODE_PATH_SIZE];
        struct zk_value value;

        znode_path_broker(f->broker, path);
        if (zk_admin_get(z, path, &a, &value) < 0 || znode_broker_decode(value.data, value.len, &broker) < 0)
                findings_add(f, LISTENERS, FINDING_UNKNOWN, "",
                             "cannot read the broker's listeners in the znode %s", path);
        else
                examine_listeners(&broker, f);
}

static void on_cluster(const struct controller_result *reply, void *userdata)
{
        if (reply->doc && reply->doc->cluster.zookeeper_connect)
                *(char **)userdata = strdup(reply->doc->cluster.zookeeper_connect);
}

void exposure_examine(const struct sidecar_config *config, struct findings *f)
{
        char error[ZK_ADMIN_TEXT_SIZE] = "no controller reports zookeeper.connect";
        const struct driver_config driver = sidecar_config_driver(config);
        const struct driver_request request = {.op = DRIVER_CLUSTER, .broker = f->broker};
        cleanup_with(zk_admin_closep) struct zk_admin *z = NULL;
        cleanup_with(freep) char *connect = NULL;

        if (query_run(&driver, &request, (struct query_policy){0}, on_cluster, &connect) < 0 || !connect ||
            zk_admin_open(connect, TIMEOUT_MS, &z, error) < 0) {
                findings_add(f, ZNODES, FINDING_UNKNOWN, "", "%s", error);
                findings_add(f, LISTENERS, FINDING_UNKNOWN, "", "%s", error);
                return;
        }
        examine_znodes(z, f);
        examine_registration(z, f);
}
