#include "cli/kafka/cluster.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/slog.h"
#include "cli/common/target.h"
#include "cli/kafka/zk_cluster.h"
#include "wire/error.h"
#include "zk/zk_auth.h"

int cluster_open(struct cluster *c, const char *verb, const struct cluster_options *o)
{
        const char *digest_file = o->zookeeper ? getenv("STEPDOWN_ZOOKEEPER_DIGEST_FILE") : NULL;
        const struct admin_target flags = {.bootstrap = o->zookeeper ? "" : o->bootstrap,
                                           .command_config = o->command_config};
        const char *bootstrap = o->bootstrap;
        cleanup_with(buf_donep) struct buf brokers = {0};
        struct reason why = {"out of memory"};
        int r;

        memset(c, 0, sizeof(*c));
        c->verb = verb;
        c->o = o;
        arena_init(&c->arena, 0);
        if (o->zookeeper && o->bootstrap)
                return cli_fail(CLI_USAGE, verb, "specify either --zookeeper or --bootstrap, not both");
        if (o->command_config || getenv("STEPDOWN_COMMAND_CONFIG"))
                slog_set_default_level(SLOG_ERROR); /* a failed login is reported as the command's error */
        r = target_load_brokers(verb, &flags, &brokers);
        if (r < 0)
                return r == -EINVAL ? CLI_USAGE : CLI_UNAVAILABLE;
        if (brokers.len > 0) {
                c->bootstrap = strndup((char *)brokers.data, brokers.len);
                bootstrap = c->bootstrap ?: "";
        }
        kafka_admin_init(&c->kafka, bootstrap, o->timeout_ms);
        if (zk_auth_configure(digest_file, digest_file && *digest_file, &why) < 0)
                return cli_fail(CLI_USAGE, verb, "%s", why.text);
        if (!o->zookeeper)
                return CLI_OK;
        r = zk_admin_open(o->zookeeper, o->timeout_ms, &c->zk, c->error);
        return r < 0 ? cluster_fail(c, r) : CLI_OK;
}

bool cluster_may_open_secrets(void)
{
        return !getenv("STEPDOWN_ZOOKEEPER_DIGEST_FILE");
}

void cluster_close(struct cluster *c)
{
        c->zk = zk_admin_close(c->zk);
        kafka_admin_done(&c->kafka);
        arena_done(&c->arena);
        free(TAKE_PTR(c->bootstrap));
}

static int by_partition(const void *a, const void *b)
{
        const struct metadata_response_partition *x = a, *y = b;

        return (x->partition_index > y->partition_index) - (x->partition_index < y->partition_index);
}

static int by_name(const void *a, const void *b)
{
        const struct metadata_response_topic *x = a, *y = b;

        return wire_str_compare(x->name, y->name);
}

static void sort(struct metadata_response *m)
{
        if (m->topics.n > 0)
                qsort(m->topics.items, (size_t)m->topics.n, sizeof(*m->topics.items), by_name);
        for (int32_t i = 0; i < m->topics.n; i++)
                if (m->topics.items[i].partitions.n > 0)
                        qsort(m->topics.items[i].partitions.items, (size_t)m->topics.items[i].partitions.n,
                              sizeof(*m->topics.items[i].partitions.items), by_partition);
}

int cluster_metadata(struct cluster *c, const char *topic, struct metadata_response **ret)
{
        int r;

        r = c->zk ? zk_cluster_metadata(c->zk, topic, &c->arena, ret, c->error)
                  : kafka_admin_metadata(&c->kafka, topic, ret);
        if (r < 0)
                return r;
        for (int32_t i = 0; i < (*ret)->topics.n; i++)
                if ((*ret)->topics.items[i].name.len < 0)
                        return -EBADMSG;
        sort(*ret);
        return 0;
}

int cluster_rejected(struct cluster *c, int16_t error, struct wire_str message)
{
        (void)snprintf(c->error, sizeof(c->error), "the controller rejected the request: %s%s%.*s",
                       kafka_error_name(error), message.len > 0 ? ": " : "", (int)MAX(message.len, 0),
                       message.len > 0 ? message.data : "");
        return -EPROTO;
}

int cluster_fail(const struct cluster *c, int r)
{
        const char *why = c->error;

        if (!why[0])
                why = c->zk ? zk_admin_error(c->zk) : c->kafka.error;
        (void)fprintf(stderr, "stepdown %s: %s\n", c->verb, why[0] ? why : strerror(-r));
        switch (r) {
        case -EINVAL:
                return CLI_USAGE;
        case -ENOMEM:
        case -EPERM:
        case -EKEYREJECTED:
        case -ENOENT:
        case -ESTALE:
        case -EEXIST:
        case -E2BIG:
        case -EBADMSG:
        case -EPROTONOSUPPORT:
                return CLI_FAILED;
        default:
                return CLI_UNAVAILABLE;
        }
}

const struct metadata_response_topic *cluster_topic(const struct metadata_response *m, const char *name)
{
        const struct metadata_response_topic key = {.name = wire_str(name)};
        const struct metadata_response_topic *t =
                m->topics.n > 0 ? bsearch(&key, m->topics.items, (size_t)m->topics.n, sizeof(key), by_name)
                                : NULL;

        return t && t->error_code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? t : NULL;
}

const struct metadata_response_partition *cluster_partition(const struct metadata_response_topic *t,
                                                            int32_t partition)
{
        const struct metadata_response_partition key = {.partition_index = partition};

        return t->partitions.n > 0 ? bsearch(&key, t->partitions.items, (size_t)t->partitions.n, sizeof(key),
                                             by_partition)
                                   : NULL;
}

bool cluster_is_live(const struct metadata_response *m, int32_t broker)
{
        for (int32_t i = 0; i < m->brokers.n; i++)
                if (m->brokers.items[i].node_id == broker)
                        return true;
        return false;
}
