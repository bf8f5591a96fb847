#include "cli/kafka/successors.h"

#include <errno.h>
#include <inttypes.h>

#include "cli/kafka/partition_choice.h"
#include "cli/kafka/zk_cluster.h"
#include "driver/kafka/lag.h"
#include "driver/kafka/view_core.h"
#include "wire/error.h"

#define REQUEST_MS INT64_C(5000)
#define OR_FORCE   ", or accept a loss of acks=1 records with --force"

static int identify_by_request(struct cluster *c, bool *ret_is_kafka)
{
        struct api_versions_request req;
        void *res;
        int r;

        wire_init(&api_versions_request_wire, &req);
        r = kafka_admin_ask_controller(&c->kafka, wire_api_find(KEY_API_VERSIONS), 0, &req, NULL, &res);
        if (r == 0)
                *ret_is_kafka = !versions_are_stepdowns(res);
        return r;
}

/* A user of --zookeeper may have no login for the brokers. */
static int identify_by_znode(struct cluster *c, bool *ret_is_kafka)
{
        cleanup_with(znode_broker_done) struct znode_broker broker = {0};
        char host[256], path[ZNODE_PATH_SIZE], ignored[ZK_ADMIN_TEXT_SIZE];
        struct zk_value value;
        uint16_t port;
        int32_t id;
        int r = zk_cluster_controller(c->zk, &id, host, &port, ignored);

        if (r == 0) {
                znode_path_broker(id, path);
                r = zk_admin_get(c->zk, path, &c->arena, &value);
        }
        if (r == 0)
                r = znode_broker_decode(value.data, value.len, &broker);
        /* Without a controller, the next one may be Kafka's. */
        *ret_is_kafka = znode_broker_is_kafka(&broker);
        return r == -ENOENT ? 0 : r;
}

int successors_identify_controller(struct cluster *c, bool *ret_is_kafka)
{
        return c->zk ? identify_by_znode(c, ret_is_kafka) : identify_by_request(c, ret_is_kafka);
}

int successors_metadata(struct cluster *c, struct metadata_response **ret)
{
        bool is_kafka = true;
        int r = successors_identify_controller(c, &is_kafka);

        *ret = NULL;
        return r == 0 && is_kafka ? cluster_metadata(c, NULL, ret) : r;
}

static const struct metadata_response_partition *find(const struct metadata_response *m,
                                                      const struct znode_partition *item)
{
        const struct metadata_response_topic *t = cluster_topic(m, item->topic);

        return t ? cluster_partition(t, item->partition) : NULL;
}

/* Metadata names no leader if that broker lacks the command's listener. */
static bool has_leader(const struct metadata_response *m, const struct metadata_response_partition *p)
{
        return cluster_is_live(m, p->leader_id) || p->error_code == KAFKA_LISTENER_NOT_FOUND;
}

/* Appends a struct lag for each replica that may take over @l->items[@at]. */
static int add_candidates(const struct metadata_response *m, enum leader_change change,
                          const struct znode_partition_list *l, size_t at, struct buf *out)
{
        const struct znode_partition *item = &l->items[at];
        const struct metadata_response_partition *p = find(m, item);
        const int32_t *ids = item->replicas;
        int32_t n = (int32_t)item->n_replicas;
        int r = 0;

        /* No running leader loses its place. The controller reports a partition that does not exist. */
        if (!p || !has_leader(m, p) || (change == CHANGE_TO_ASSIGNED && ids_contain(ids, n, p->leader_id)))
                return 0;
        if (change != CHANGE_TO_ASSIGNED) {
                ids = change == CHANGE_TO_PREFERRED ? p->replica_nodes.items : p->isr_nodes.items;
                n = change == CHANGE_TO_PREFERRED ? MIN(p->replica_nodes.n, 1) : p->isr_nodes.n;
        }
        for (int32_t i = 0; r == 0 && i < n; i++) {
                bool in_isr = ids_contain(p->isr_nodes.items, p->isr_nodes.n, ids[i]);
                const struct lag lag = {.topic = item->topic,
                                        .partition = item->partition,
                                        .leader = p->leader_id,
                                        .follower = in_isr ? ids[i] : LAG_OUTSIDER,
                                        .index = (int32_t)at};

                if (ids[i] != p->leader_id)
                        r = buf_append(out, &lag, sizeof(lag));
        }
        return r;
}

/* Whether the request may leave out the partitions whose successors are behind. */
enum scope { SOME_PARTITIONS, ALL_PARTITIONS };

static int measure(struct cluster *c, const struct metadata_response *m, enum scope scope, struct lags *lags)
{
        struct lag_source from = {
                .timeout_ms = MIN(c->o->timeout_ms, REQUEST_MS),
                .brokers = arena_alloc(&c->arena, (size_t)m->brokers.n + 1, sizeof(*from.brokers))};
        int r = from.brokers ? kafka_admin_open_pool(&c->kafka) : -ENOMEM;

        for (int32_t i = 0; r == 0 && i < m->brokers.n; i++) {
                const struct metadata_response_broker *b = &m->brokers.items[i];
                const char *host =
                        b->host.len > 0 ? arena_strndup(&c->arena, b->host.data, (size_t)b->host.len) : NULL;

                if (host)
                        from.brokers[from.n_brokers++] =
                                (struct lag_broker){host, b->node_id, (uint16_t)b->port};
        }
        from.pool = c->kafka.pool;
        if (r < 0)
                return r;
        if (c->o->force)
                return lag_measure_successors(&from, LAG_ONCE, lags);
        return scope == ALL_PARTITIONS ? lag_measure_together(&from, lags)
                                       : lag_measure_successors(&from, LAG_ANY, lags);
}

/* With --force, the successors may lead although they are not known to be caught up. */
static void excuse(const struct cluster *c, struct lags *lags)
{
        bool has_unchecked = false;

        for (const struct lag *l = lags->items; l < lags->items + lags->n; l++) {
                if (lag_records(l) == LAG_UNKNOWN)
                        has_unchecked = true;
                else
                        (void)cli_fail(0, c->verb,
                                       "warning: partition [%s,%" PRId32 "]: a successor lacks %" PRId64
                                       " records, which its election drops",
                                       l->topic, l->partition, lag_records(l));
        }
        lags->n = 0;
        if (has_unchecked)
                (void)cli_fail(0, c->verb,
                               "warning: could not check that the new leaders have all records, so those "
                               "written with acks=0 or acks=1 may be lost; the check needs access to the "
                               "brokers (--command-config)");
}

static const char *explain(const struct lag *l, enum leader_change change)
{
        if (l->leader_hangs)
                return "the leader does not respond; retry when it has recovered" OR_FORCE;
        if (l->leader_end == LAG_UNKNOWN)
                return "cannot read the leader's log end; check that this host reaches the leader, and that "
                       "the login of --command-config has Describe on the topic" OR_FORCE;
        /* Below min.insync.replicas the high watermark stands still, so no retry would succeed. */
        if (l->follower == LAG_OUTSIDER && change == CHANGE_TO_ASSIGNED)
                return "a replica outside the ISR could take over without the newest records; retry, keep "
                       "the leader among the replicas until the others are in sync" OR_FORCE;
        /* Kafka would reject even a forced election. */
        if (l->follower == LAG_OUTSIDER)
                return "the next leader is not in sync; retry when it has caught up";
        return "the next leader is not known to have all records; retry when the replicas have caught "
               "up" OR_FORCE;
}

static int split(struct cluster *c, const struct metadata_response *m, enum leader_change change,
                 enum scope scope, const struct znode_partition_list *l, struct successors *ret)
{
        struct znode_partition *items = arena_alloc(&c->arena, 2 * l->n + 1, sizeof(*items));
        const char **why = arena_alloc(&c->arena, l->n + 1, sizeof(*why));
        cleanup_with(buf_donep) struct buf candidates = {0};
        struct lags lags;
        int r = items && why ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < l->n; i++)
                r = add_candidates(m, change, l, i, &candidates);
        lags = (struct lags){(void *)candidates.data, candidates.len / sizeof(struct lag)};
        if (r == 0 && lags.n > 0)
                r = measure(c, m, scope, &lags);
        if (r != 0)
                return r;
        if (c->o->force && lags.n > 0)
                excuse(c, &lags);
        *ret = (struct successors){.ready.items = items, .behind.items = items + l->n, .why = why};
        for (size_t i = 0, at = 0; i < l->n; i++) {
                struct znode_partition_list *to = &ret->ready;

                for (; at < lags.n && (size_t)lags.items[at].index == i; at++) {
                        to = &ret->behind;
                        why[to->n] = explain(&lags.items[at], change);
                }
                to->items[to->n++] = l->items[i];
        }
        return 0;
}

int successors_split(struct cluster *c, const struct metadata_response *m,
                     const struct znode_partition_list *l, struct successors *ret)
{
        return split(c, m, CHANGE_TO_PREFERRED, SOME_PARTITIONS, l, ret);
}

static int require(struct cluster *c, const struct metadata_response *m, enum leader_change change,
                   const struct znode_partition_list *l)
{
        struct successors s;
        int r = split(c, m, change, ALL_PARTITIONS, l, &s);

        if (r != 0 || s.behind.n == 0)
                return r;
        (void)snprintf(c->error, sizeof(c->error), "partition [%.249s,%d]: %s", s.behind.items->topic,
                       s.behind.items->partition, s.why[0]);
        return -EBUSY;
}

int successors_require(struct cluster *c, enum leader_change change, const struct znode_partition_list *l)
{
        struct metadata_response *m;
        int r = successors_metadata(c, &m);

        return r < 0 || !m ? r : require(c, m, change, l);
}

int successors_require_of(struct cluster *c, int32_t broker)
{
        cleanup_with(znode_partitions_done) struct znode_partition_list all = {0};
        struct znode_partition_list led = {0};
        struct metadata_response *m;
        int r = successors_metadata(c, &m);

        if (r < 0 || !m)
                return r;
        if (partitions_choose(m, NULL, -1, &all) == 0)
                led.items = arena_alloc(&c->arena, all.n + 1, sizeof(*led.items));
        if (!led.items)
                return -ENOMEM;
        for (size_t i = 0; i < all.n; i++) {
                const struct metadata_response_partition *p = find(m, &all.items[i]);

                if (p && p->leader_id == broker)
                        led.items[led.n++] = all.items[i];
        }
        return require(c, m, CHANGE_TO_FOLLOWER, &led);
}
