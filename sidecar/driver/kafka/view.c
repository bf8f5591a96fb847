/* Collects what view_core.h decides from. */
#include <string.h>

#include "base/clock.h"
#include "base/parse.h"
#include "client/hidden_topics.h"
#include "driver/kafka/kafka.h"
#include "wire/api_versions.h"
#include "wire/describe_configs.h"
#include "wire/error.h"

#define QUORUM_POLL_MS 100

static int ping_brokers(struct kafka *k)
{
        static const struct metadata_request no_topics;
        struct kafka_view *v = &k->round->view;
        struct kpool_call *calls = arena_alloc(&k->arena, KAFKA_NODES_MAX, sizeof(*calls));
        struct metadata_response *responses = arena_alloc(&k->arena, KAFKA_NODES_MAX, sizeof(*responses));
        size_t n = 0;

        if (!calls || !responses)
                return -ENOMEM;
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (v->nodes[i].registered)
                        calls[n++] = kafka_call(k, &v->nodes[i], KEY_METADATA, &no_topics, &responses[i]);
        kpool_run(k->pool, calls, n, k->timeout_ms, &k->arena);
        n = 0;
        for (int32_t i = 0; i < v->n_nodes; i++)
                v->nodes[i].responds = v->nodes[i].registered && kafka_result(k, &calls[n++]) == 0;
        return 0;
}

static const struct kafka_node *choose_source(const struct kafka *k, int32_t subject)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *found = NULL;

        for (int32_t i = 0; i < v->n_nodes; i++) {
                const struct kafka_node *n = &v->nodes[(k->turn + (unsigned)i) % (unsigned)v->n_nodes];

                if (n->responds && (!found || found->id == subject))
                        found = n;
        }
        return found;
}

/* A timeout is no error: it means that the quorum is unavailable, which makes every stop unsafe. */
static int load_quorum(struct kafka *k)
{
        struct describe_quorum_request_partition partition = {0};
        struct describe_quorum_request_topic topic = {wire_str("__cluster_metadata"), {&partition, 1}};
        struct kafka_view *v = &k->round->view;
        struct describe_quorum_response res;
        int r = kafka_ask(k, k->round->via, KEY_DESCRIBE_QUORUM,
                          &(struct describe_quorum_request){{&topic, 1}}, &res);

        v->kraft = r != -EPROTONOSUPPORT;
        if (r == 0 && kafka_error(k, res.error_code, "DescribeQuorum", "Describe", NULL) == -EACCES)
                return -EACCES;
        v->controller_available = r == 0 && view_set_quorum(v, &res) == 0;
        if (v->kraft && !v->controller_available)
                v->controller = -1;
        return 0;
}

static int load_metadata(struct kafka *k, const struct kafka_node *from, struct kafka_view *v)
{
        struct metadata_response *m = arena_alloc(&k->arena, 1, sizeof(*m));
        int r = m ? kafka_ask(k, from, KEY_METADATA, &(struct metadata_request){.topics.n = -1}, m) : -ENOMEM;

        if (r == 0)
                r = view_set_topics(v, m, &k->arena);
        if (r == -E2BIG)
                return kafka_fail(k, -EACCES,
                                  "the cluster has more than %d nodes, or a partition more than %d replicas",
                                  KAFKA_NODES_MAX, ZNODE_MAX_REPLICAS);
        return r;
}

static int ask_versions(struct kafka *k, const struct kafka_node *n, struct api_versions_response *ret)
{
        const struct api_versions_request req = {.client_software_name = wire_str("stepdown"),
                                                 .client_software_version = wire_str("1"),
                                                 .cluster_id = WIRE_NULL_STR,
                                                 .node_id = -1};
        int r = kafka_ask(k, n, KEY_API_VERSIONS, &req, ret);

        return r < 0 ? r : kafka_error(k, ret->error_code, "ApiVersions", "Describe", NULL);
}

static int identify_software(struct kafka *k, const struct kafka_node *n)
{
        struct api_versions_response res;
        int r = ask_versions(k, n, &res);

        if (r < 0)
                return r;
        k->round->view.migrating = res.zk_migration_ready;
        k->round->view.stepdown = versions_are_stepdowns(&res);
        return 0;
}

/* Late in a migration, the brokers that run in KRaft mode already can describe the quorum. */
static int find_quorum(struct kafka *k)
{
        struct kafka_view *v = &k->round->view;
        const struct kafka_node *first = k->round->via;
        int r = 0;

        for (int32_t i = 0; r == 0 && !v->kraft && i < v->n_nodes; i++) {
                k->round->via = &v->nodes[i];
                r = v->nodes[i].responds ? load_quorum(k) : 0;
        }
        if (!v->kraft)
                k->round->via = first;
        v->migrating = !v->kraft;
        return r;
}

/* Metadata names a random broker during a migration, and a broker that has lost its ZooKeeper session names
 * an old controller. So only a response that the active controller must give proves that there is one. */
static int load_controller(struct kafka *k)
{
        const struct list_partition_reassignments_request none = {.timeout_ms = (int32_t)k->timeout_ms};
        struct kafka_view *v = &k->round->view;
        const struct kafka_node *to = view_node(v, v->controller);
        struct list_partition_reassignments_response res;
        int r;

        to = to && to->responds ? to : k->round->via;
        r = identify_software(k, to);
        if (r == 0 && v->migrating)
                r = find_quorum(k);
        if (v->kraft)
                return r;
        if (r == 0)
                r = kafka_ask(k, to, KEY_LIST_PARTITION_REASSIGNMENTS, &none, &res);
        if (r == 0)
                r = kafka_error(k, res.error_code, "ListPartitionReassignments", "Describe", NULL);
        v->controller_available = r == 0;
        /* The controller commits every change of an ISR, so its metadata is the most recent. */
        if (r == 0)
                k->round->via = to;
        else
                k->next_address = (k->next_address + 1) % k->n_addresses;
        return r == -EACCES ? r : 0;
}

int kafka_load_view(struct kafka *k, int32_t subject)
{
        struct kafka_view *v = &k->round->view;
        struct reason last;
        int r = ping_brokers(k);

        if (r < 0)
                return r;
        k->round->via = choose_source(k, subject);
        last = k->reply->why;
        if (!k->round->via)
                return kafka_fail(k, -EHOSTUNREACH,
                                  "no broker responds at its advertised address (last: %.500s)", last.text);
        r = load_quorum(k);
        if (r == 0 && !v->kraft)
                r = load_controller(k);
        if (r == 0)
                r = load_metadata(k, k->round->via, v);
        if (r < 0 || !v->controller_available)
                k->turn++; /* this broker may be the only one that is cut off */
        return r;
}

int kafka_load_reassignments(struct kafka *k)
{
        const struct list_partition_reassignments_request req = {.timeout_ms = (int32_t)k->timeout_ms,
                                                                 .topics.n = -1};
        struct list_partition_reassignments_response *res;
        int r;

        if (k->round->reassignments)
                return 0;
        res = arena_alloc(&k->arena, 1, sizeof(*res));
        r = res ? kafka_ask_controller(k, KEY_LIST_PARTITION_REASSIGNMENTS, &req, res) : -ENOMEM;
        if (r == 0)
                r = kafka_error(k, res->error_code, "ListPartitionReassignments", "Describe", NULL);
        if (r < 0)
                return r;
        k->round->reassignments = res;
        view_set_reassignments(&k->round->view, res);
        return 0;
}

struct visibility {
        struct kafka *k;
        const struct kafka_view *view;
        const struct kafka_node *node;
};

static int ask_for_visibility(void *userdata, int16_t key, const void *request, void *response)
{
        const struct visibility *v = userdata;

        if (key == KEY_DESCRIBE_LOG_DIRS)
                return kafka_ask_blocking(v->k, KAFKA_DISKS, v->node, key, request, response);
        return kafka_ask(v->k, v->node, key, request, response);
}

static bool is_in_view(void *userdata, struct wire_str topic)
{
        return view_topic(((const struct visibility *)userdata)->view, topic);
}

static int check_visible(struct kafka *k, const struct kafka_view *view, const struct kafka_node *n)
{
        struct visibility v = {k, view, n};
        struct reason why;
        int r = hidden_topics_probe(&(struct hidden_topics_probe){n->id, ask_for_visibility, is_in_view, &v},
                                    &why);

        return why.text[0] ? kafka_fail(k, r, "%s", why.text) : r;
}

int kafka_load_own(struct kafka *k, const struct kafka_node *n, bool with_acls, struct kafka_tally *ret)
{
        struct kafka_view *own = arena_alloc(&k->arena, 1, sizeof(*own));
        int r = own ? load_metadata(k, n, own) : -ENOMEM;

        if (r == 0 && with_acls)
                r = check_visible(k, own, n);
        if (r < 0)
                return r;
        if (k->round->reassignments)
                view_set_reassignments(own, k->round->reassignments);
        *ret = view_tally(own, n->id);
        return 0;
}

int kafka_is_in_sync(struct kafka *k, const struct kafka_node *n)
{
        const struct kafka_view *v = &k->round->view;
        struct kafka_tally own;
        int r = 0;

        if (!n || !v->controller_available || (n->voter && !n->caught_up))
                return 0;
        if (!node_is_broker(n))
                return n->voter;
        if (!n->registered || !n->responds)
                return 0;
        if (view_tally(v, n->id).behind > 0)
                r = kafka_load_reassignments(k);
        if (r == 0 && view_tally(v, n->id).behind > 0)
                return 0;
        if (r == 0)
                r = kafka_load_own(k, n, true, &own);
        return r == -EACCES ? r : r == 0 && own.behind == 0;
}

/* Returns 1 and the value, or 0 if the broker does not know the topic. */
static int parse_min_isr(struct kafka *k, const struct describe_configs_response_result *result,
                         const char *topic, int32_t *ret, bool *ret_inherited)
{
        char text[16] = "";

        if (result->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
                return 0;
        if (result->error_code != KAFKA_NONE)
                return kafka_error(k, result->error_code, "DescribeConfigs", "DescribeConfigs", topic);
        for (int32_t i = 0; i < result->configs.n; i++) {
                const struct describe_configs_response_config *c = &result->configs.items[i];

                if (wire_str_equal(c->name, "min.insync.replicas") && c->value.len > 0) {
                        (void)snprintf(text, sizeof(text), "%.*s", c->value.len, c->value.data);
                        *ret_inherited = c->config_source != SOURCE_TOPIC;
                }
        }
        if (parse_int32(text, 1, INT32_MAX, ret) < 0)
                return kafka_fail(k, -EBADMSG, "Kafka reports no min.insync.replicas for topic %s", topic);
        return 1;
}

static int describe_min_isr(struct kafka *k, const struct kafka_node *at, struct kafka_topic *const *topics,
                            int32_t n, struct describe_configs_response *ret)
{
        struct describe_configs_request req = {
                .resources = {arena_alloc(&k->arena, (size_t)n, sizeof(*req.resources.items)), n}};
        struct wire_str key = wire_str("min.insync.replicas");
        int r;

        if (!req.resources.items)
                return -ENOMEM;
        for (int32_t i = 0; i < n; i++)
                req.resources.items[i] = (struct describe_configs_request_resource){
                        CONFIG_ENTITY_TOPIC, wire_str(topics[i]->name), {&key, 1}};
        r = kafka_ask_blocking(k, KAFKA_STORE, at, KEY_DESCRIBE_CONFIGS, &req, ret);
        if (r == 0 && ret->results.n != n)
                return kafka_fail(k, -EBADMSG, "the DescribeConfigs response lacks topics");
        return r;
}

/* A leader enforces its own default, which can differ between brokers. One topic without a setting reveals
 * it, and needs no right on the cluster. */
static int load_defaults(struct kafka *k, struct kafka_topic *sample, const struct kafka_node *home)
{
        struct kafka_view *v = &k->round->view;

        for (struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                struct describe_configs_response res;
                bool inherited = false;
                int r;

                if (n == home)
                        n->min_isr = sample->min_isr;
                if (n == home || !n->responds || n->replicas == 0)
                        continue;
                r = describe_min_isr(k, n, &sample, 1, &res);
                if (r == 0)
                        r = parse_min_isr(k, res.results.items, sample->name, &n->min_isr, &inherited);
                if (r < 0)
                        return r;
                if (!inherited)
                        return kafka_fail(k, -EREMOTEIO,
                                          "the brokers disagree about the settings of topic %s",
                                          sample->name);
        }
        return 0;
}

/* Brokers of different versions disagree only about a minimum that exceeds the number of replicas. */
static int load_caps(struct kafka *k)
{
        struct kafka_view *v = &k->round->view;
        int32_t highest_default = 0;
        bool matters = false;

        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++)
                highest_default = MAX(highest_default, n->min_isr);
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                matters |= (p->topic->inherits ? highest_default : p->topic->min_isr) > p->m->replica_nodes.n;
        for (struct kafka_node *n = v->nodes; matters && n < v->nodes + v->n_nodes; n++) {
                struct api_versions_response res;
                int r;

                if (!n->responds || n->replicas == 0)
                        continue;
                r = ask_versions(k, n, &res);
                if (r < 0)
                        return r;
                n->min_isr_uncapped = !versions_cap_min_isr(&res);
        }
        return 0;
}

int kafka_load_min_isr(struct kafka *k, int32_t broker)
{
        struct kafka_view *v = &k->round->view;
        struct kafka_topic **topics =
                arena_alloc(&k->arena, (size_t)v->n_topics + 1, sizeof(struct kafka_topic *));
        const struct kafka_node *home = kafka_home(k);
        struct kafka_topic *sample = NULL;
        struct describe_configs_response res;
        int32_t n = 0;
        int r;

        if (!topics)
                return -ENOMEM;
        for (int32_t i = 0; i < v->n_partitions; i++) {
                const struct kafka_partition *p = &v->partitions[i];
                struct kafka_topic *t = p->topic;
                bool wanted = broker >= 0 && view_affects(v, p, broker);

                /* Every stop must write to the slot's topic, wherever its replicas are. */
                if (partition_is_under_replicated(p))
                        wanted |= broker < 0 || strcmp(t->name, k->topic) == 0;
                if (wanted && !t->hosted) {
                        t->hosted = t->inherits = true;
                        topics[n++] = t;
                }
        }
        if (n == 0 || !home)
                return n == 0 ? 0 : kafka_fail(k, -EHOSTUNREACH, "no broker responds");
        r = describe_min_isr(k, home, topics, n, &res);
        for (int32_t i = 0; r >= 0 && i < n; i++) {
                struct kafka_topic *t = view_topic(v, res.results.items[i].resource_name);

                r = t ? parse_min_isr(k, &res.results.items[i], t->name, &t->min_isr, &t->inherits) : 0;
                if (r > 0 && t->inherits && !sample)
                        sample = t;
        }
        k->round->store_responds = r >= 0;
        if (r >= 0 && sample)
                r = load_defaults(k, sample, home);
        return r < 0 ? r : load_caps(k);
}

int kafka_assess(struct kafka *k, struct kafka_node *n)
{
        int r = n->registered && n->responds ? kafka_load_own(k, n, true, &k->round->step.own) : 0;

        if (r == -EACCES || r == -ENOMEM)
                return r;
        if (r < 0)
                n->responds = false;
        /* A silent broker cannot list its topics, but its peers have replicas of them. */
        r = n->registered && !n->responds ? kafka_check_all_visible(k) : 0;
        return r < 0 ? r : kafka_load_min_isr(k, n->id);
}

/* A voter counts as caught up only if its fetch timestamp advances. */
static int await_fetches(struct kafka *k, int32_t subject)
{
        struct kafka_view *v = &k->round->view;
        int64_t before[KAFKA_NODES_MAX] = {0}, until_ms = clock_mono_ms() + QUORUM_LAG_MS;
        bool waiting = true;
        int r = 0;

        for (int32_t i = 0; i < v->n_nodes; i++)
                before[i] = v->nodes[i].fetched_ms;
        while (r == 0 && waiting && v->controller_available && clock_mono_ms() < until_ms) {
                r = kpool_pause(k->pool, QUORUM_POLL_MS);
                if (r == 0)
                        r = load_quorum(k);
                waiting = false;
                for (int32_t i = 0; i < v->n_nodes; i++)
                        waiting |= v->nodes[i].caught_up && v->nodes[i].id != subject &&
                                   v->nodes[i].fetched_ms <= before[i];
        }
        for (int32_t i = 0; i < v->n_nodes; i++)
                v->nodes[i].caught_up &= v->nodes[i].id == subject || v->nodes[i].fetched_ms > before[i];
        return r;
}

/* A voter that has just exited still looks caught up. Its timestamp can even advance once more, when the
 * active controller completes the fetch that it was holding. */
static int confirm_voters(struct kafka *k, int32_t subject)
{
        int r = await_fetches(k, subject);

        return r < 0 ? r : await_fetches(k, subject);
}

int kafka_confirm_peers(struct kafka *k, const struct kafka_node *n)
{
        struct kafka_view *v = &k->round->view;
        bool responded[KAFKA_NODES_MAX] = {0};
        int r = v->controller_ms != 0 && (n->voter || v->n_group > 0) ? confirm_voters(k, n->id) : 0;

        for (int32_t i = 0; i < v->n_nodes; i++)
                responded[i] = v->nodes[i].responds;
        if (r == 0)
                r = ping_brokers(k);
        /* The view's ISRs say nothing about a broker that has started since. */
        for (int32_t i = 0; i < v->n_nodes; i++)
                v->nodes[i].responds &= responded[i];
        return r;
}

int kafka_check_all_visible(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *only = k->request->monitoring ? kafka_home(k) : NULL;
        int r = 0;

        if (clock_mono_ms() < k->visible_until_ms)
                return 0;
        /* If all sidecars asked all brokers, one unresponsive disk would occupy all threads of its broker. */
        for (int32_t i = 0; r == 0 && i < v->n_nodes; i++)
                if (v->nodes[i].registered && v->nodes[i].responds && (!only || only == &v->nodes[i]))
                        r = check_visible(k, v, &v->nodes[i]);
        if (r == 0)
                k->visible_until_ms = clock_mono_ms() + KAFKA_VISIBLE_MS;
        /* A failing disk is when the page is needed most, and no verdict rests on this query. */
        return only && (r == -EBUSY || r == -EREMOTEIO) && k->request->op == DRIVER_CLUSTER ? 0 : r;
}
