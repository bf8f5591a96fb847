/* Collects what view_core.h decides from. */
#include <assert.h>
#include <string.h>

#include "base/clock.h"
#include "driver/kafka/kafka.h"
#include "wire/api_versions.h"
#include "wire/error.h"

#define QUORUM_POLL_MS               100
#define DOWNLOAD_WAIT_MS             1500 /* for the download of another driver in this process */
#define VERDICT_WAIT_MS              500
#define CONNECTIONS_KEPT             100
#define DOWNLOAD_POLL_MS             10
#define KEY_CONFLUENT_REPLICA_STATUS 10000

static const struct metadata_request no_topics;

static int discard(void *element, void *userdata)
{
        (void)element;
        (void)userdata;
        return 0;
}

/* Asks the brokers that are not known to respond. */
static int ping_brokers(struct kafka *k)
{
        static const struct wire_sink no_brokers = {.element = &metadata_response_broker_wire, .fn = discard};
        struct kafka_view *v = &k->round->view;
        struct kpool_call *calls = arena_alloc(&k->arena, KAFKA_NODES_MAX, sizeof(*calls));
        struct kafka_node *asked[KAFKA_NODES_MAX];
        struct metadata_response ignored;
        size_t count = 0;

        if (!calls)
                return -ENOMEM;
        for (struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                if (!n->registered || node_responds(n))
                        continue;
                calls[count] = kafka_call(k, n, KEY_METADATA, &no_topics, &ignored);
                calls[count].sink = &no_brokers;
                asked[count++] = n;
        }
        kpool_run(k->pool, calls, count, k->timeout_ms, &k->arena);
        for (size_t i = 0; i < count; i++) {
                /* On a host, the login is the broker's own, and a peer that rejects it is misconfigured. */
                bool is_misconfigured = calls[i].contact == CONTACT_REJECTS_LOGIN && !k->client.is_gate;
                bool is_unusable = kafka_result(k, &calls[i]) < 0 && calls[i].contact == CONTACT_RESPONDS;

                asked[i]->contact = is_misconfigured || is_unusable ? CONTACT_RESET : calls[i].contact;
                if (calls[i].result == -EKEYREJECTED)
                        asked[i]->login_failure = arena_strndup(&k->arena, kclient_login_error(),
                                                                strlen(kclient_login_error()));
        }
        return 0;
}

/* Sidecars start at different brokers, which spreads their downloads. */
static const struct kafka_node *choose_source(const struct kafka *k, int32_t subject)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *found = NULL;
        const struct kafka_node *own =
                view_node(v, k->request->broker >= 0 ? k->request->broker : k->local_id);
        unsigned first = k->turn + (own ? (unsigned)(own - v->nodes) : 0);

        for (int32_t i = 0; i < v->n_nodes; i++) {
                const struct kafka_node *n = &v->nodes[(first + (unsigned)i) % (unsigned)v->n_nodes];

                if (node_responds(n) && (!found || found->id == subject))
                        found = n;
        }
        return found;
}

static int reject_size(struct kafka *k)
{
        return kafka_fail(k, -EACCES,
                          "the cluster has more than %d nodes, or a partition more than %d replicas",
                          KAFKA_NODES_MAX, ZNODE_MAX_REPLICAS);
}

/* A timeout is no error: it means that the quorum is unavailable, which makes every stop unsafe. */
static int load_quorum(struct kafka *k)
{
        struct kafka_view *v = &k->round->view;
        struct describe_quorum_response res;
        int r = kafka_ask(k, k->round->via, KEY_DESCRIBE_QUORUM, &kafka_quorum_request, &res);

        v->kraft = r != -EPROTONOSUPPORT;
        if (r == 0 && kafka_error(k, res.error_code, "DescribeQuorum", "Describe", NULL) == -EACCES)
                return -EACCES;
        if (r == 0)
                r = view_set_quorum(v, &res);
        if (r == -E2BIG)
                return reject_size(k);
        v->controller_available = r == 0;
        if (v->kraft && !v->controller_available)
                v->controller = -1;
        return 0;
}

static int load_metadata(struct kafka *k, const struct kafka_node *from, struct snapshot *s,
                         struct kafka_view *v)
{
        static const struct metadata_request all_topics = {.topics.n = -1};
        const struct wire_sink sink = {&metadata_response_topic_wire, snapshot_add_topic, s};
        struct metadata_response m;
        struct kpool_call call = kafka_call(k, from, KEY_METADATA, &all_topics, &m);
        int r;

        call.sink = &sink;
        kpool_run(k->pool, &call, 1, k->timeout_ms, &k->arena);
        r = kafka_result(k, &call);
        if (r == 0)
                r = view_set_brokers(v, &m);
        if (r == 0)
                r = view_set_topics(v, s, &k->arena);
        return r == -E2BIG ? reject_size(k) : r;
}

static struct download describe_download(const struct kafka *k, int64_t received_before)
{
        struct download d = {.ended_ms = clock_mono_ms(),
                             .bytes = kpool_received_bytes(k->pool) - received_before};

        memcpy(d.cluster_id, k->round->view.cluster_id, sizeof(d.cluster_id));
        return d;
}

/* The other download may be waiting for a frozen broker, so a verdict waits for it only briefly. */
static void begin_download(struct kafka *k, enum view_need need)
{
        int64_t until_ms = clock_mono_ms() + (need == VIEW_FRESH ? VERDICT_WAIT_MS : DOWNLOAD_WAIT_MS);
        bool insists = need == VIEW_FRESH && !shared_view_is_large();

        while (!shared_download_begin(insists))
                insists = kpool_pause(k->pool, DOWNLOAD_POLL_MS) < 0 || clock_mono_ms() >= until_ms;
}

static int identify_software(struct kafka *k, const struct kafka_node *n)
{
        struct api_versions_response res;
        int r = kafka_ask_versions(k, n, &res);

        if (r < 0)
                return r;
        k->round->view.migrating = res.zk_migration_ready;
        k->round->view.stepdown = versions_are_stepdowns(&res);
        k->round->view.confluent = versions_offer(&res, KEY_CONFLUENT_REPLICA_STATUS);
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
                r = node_responds(&v->nodes[i]) ? load_quorum(k) : 0;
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
        const struct kafka_node *to = kafka_confirm_controller(k, view_node(v, v->controller));
        struct list_partition_reassignments_response res;
        int r;

        to = to && node_responds(to) ? to : k->round->via;
        r = identify_software(k, to);
        if (r == 0 && v->migrating)
                r = find_quorum(k);
        if (v->kraft)
                return r;
        if (r == 0)
                r = kafka_ask(k, to, KEY_LIST_PARTITION_REASSIGNMENTS, &none, &res);
        if (r == 0)
                r = kafka_error(k, res.error_code, "ListPartitionReassignments", "Describe", NULL);
        /* No retry would find a controller. A stop still waits for its budget, and can be forced. */
        if (r == -EPROTONOSUPPORT && !v->stepdown &&
            (k->request->op == DRIVER_CHECK || k->request->op == DRIVER_EXAMINE))
                return -EACCES;
        v->controller_available = r == 0;
        /* The controller commits every change of an ISR, so its metadata is the most recent. */
        if (r == 0)
                k->round->via = to;
        else
                k->next_address = (k->next_address + 1) % k->n_addresses;
        return r == -EACCES ? r : 0;
}

/* Finds the brokers that respond and the controller, and chooses `via`. */
static int load_nodes(struct kafka *k, int32_t subject)
{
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
        return r == 0 && !k->round->view.kraft ? load_controller(k) : r;
}

static int reuse_view(struct kafka *k, int32_t subject, enum view_need need)
{
        const struct shared_view *old = k->round->source;
        struct kafka_view *v = &k->round->view;
        const struct kafka_node *via;
        int r;

        k->round->step.view_age = need;
        for (struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++)
                if (n->registered && n->id != k->request->broker &&
                    ids_contain(old->responded, old->n_responded, n->id))
                        n->contact = CONTACT_RESPONDS;
                else
                        n->contact = CONTACT_UNKNOWN;
        /* Its silence would pass for that of the controller. */
        via = choose_source(k, subject);
        if (via)
                v->nodes[via - v->nodes].contact = CONTACT_UNKNOWN;
        r = load_nodes(k, subject);
        if (r == 0)
                r = view_set_topics(v, &old->snapshot, &k->arena);
        return r == -E2BIG ? reject_size(k) : r;
}

static int download_once(struct kafka *k, int32_t subject, bool from_any, struct snapshot *s,
                         bool *ret_is_lost)
{
        struct kafka_view *v = &k->round->view;
        const struct kafka_node *from;
        int r = load_nodes(k, subject);

        if (r < 0)
                return r;
        from = kafka_confirm_source(k, from_any ? choose_source(k, subject) : k->round->via, subject);
        shared_view_publish(NULL);
        k->reply->probe.contact = CONTACT_UNKNOWN;
        r = load_metadata(k, from, s, v);
        if (r == 0 || !contact_is_lost(k->reply->probe.contact))
                return r;
        v->nodes[from - v->nodes].contact = CONTACT_UNKNOWN;
        *ret_is_lost = true;
        return r;
}

static int download_view(struct kafka *k, int32_t subject, enum view_need need)
{
        int64_t received = kpool_received_bytes(k->pool);
        struct shared_view *new = k->round->source = shared_view_new();
        struct kafka_view *v = &k->round->view;
        /* In ZooKeeper mode a verdict needs the controller's view, but that broker cannot serve every
         * sidecar. */
        bool from_any = need == VIEW_RELAXED && shared_view_is_large();
        bool is_lost = false;
        int r = new ? download_once(k, subject, from_any, &new->snapshot, &is_lost) : -ENOMEM;

        /* During a rolling restart, the chosen broker can exit just after it has responded. */
        if (is_lost)
                r = download_once(k, subject, from_any, &new->snapshot, &is_lost);
        if (r < 0)
                return r;
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (node_responds(&v->nodes[i]))
                        new->responded[new->n_responded++] = v->nodes[i].id;
        new->download = describe_download(k, received);
        shared_view_publish(new);
        /* Each sidecar would keep several connections to every broker, and use them once a minute. */
        if (need == VIEW_RELAXED && v->n_nodes > CONNECTIONS_KEPT)
                kpool_close_idle(k->pool);
        k->round->step.view_age = from_any ? VIEW_RELAXED : VIEW_FRESH;
        return 0;
}

int kafka_load_view(struct kafka *k, int32_t subject)
{
        struct kafka_round *round = k->round;
        enum view_need need = k->needs_fresh_view ? VIEW_FRESH : pace_need(&round->step);
        bool downloads = false;
        int r = 0;

        assert(!round->source);
        /* A long query would keep the old view in memory while another driver downloads the next. */
        round->delays_downloads = k->request->background;
        if (!round->delays_downloads)
                round->source = shared_view_find(round->view.cluster_id, need);
        if (!round->source) {
                begin_download(k, need);
                round->source = shared_view_find(round->view.cluster_id, need);
                downloads = !round->source;
                r = downloads ? download_view(k, subject, need) : 0;
                if (!round->delays_downloads)
                        shared_download_end();
        }
        if (!downloads)
                r = reuse_view(k, subject, need);
        if (r < 0 || !round->view.controller_available)
                k->turn++; /* this broker may be the only one that is cut off */
        else
                kafka_load_placements(k);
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

/* The partitions of one broker, as it describes them itself. */
struct own_view {
        struct snapshot snapshot;
        struct kafka_view *view;
};

static void own_view_done(struct own_view *own)
{
        snapshot_done(&own->snapshot);
}

static int download_own(struct kafka *k, const struct kafka_node *n, struct own_view *own)
{
        own->snapshot = (struct snapshot){.filtered = true, .broker = n->id};
        own->view = arena_alloc(&k->arena, 1, sizeof(*own->view));
        return own->view ? load_metadata(k, n, &own->snapshot, own->view) : -ENOMEM;
}

/* Applies what the round knows about reassignments and observers. */
static struct kafka_tally count_own(const struct kafka *k, struct kafka_view *own, int32_t broker)
{
        if (k->round->reassignments)
                view_set_reassignments(own, k->round->reassignments);
        for (struct kafka_topic *t = own->topics; t < own->topics + own->n_topics; t++) {
                const struct kafka_topic *known = view_topic(&k->round->view, wire_str(t->name));

                if (known)
                        t->placement = known->placement;
        }
        return view_tally(own, broker);
}

/* For a verdict. It fails if the broker stores a hidden topic. */
static int load_own(struct kafka *k, const struct kafka_node *n, struct kafka_tally *ret)
{
        KAFKA_SCRATCH(k);
        cleanup_with(own_view_done) struct own_view own = {0};
        struct kafka_tally earlier;
        int r;

        begin_download(k, VIEW_FRESH);
        r = download_own(k, n, &own);
        shared_download_end();
        if (r == 0)
                r = kafka_check_visible(k, own.view, n);
        if (r < 0)
                return r;
        *ret = count_own(k, own.view, n->id);
        /* A drain compares the broker's status with this count. */
        if (shared_own_find(own.view->cluster_id, n->id, &earlier) &&
            (earlier.leaders != ret->leaders || earlier.single != ret->single))
                shared_own_forget();
        return 0;
}

int kafka_load_own_status(struct kafka *k, const struct kafka_node *n, struct kafka_tally *ret)
{
        cleanup_with(own_view_done) struct own_view own = {0};
        int64_t received = kpool_received_bytes(k->pool);
        struct download download;
        int r;

        if (shared_own_find(k->round->view.cluster_id, n->id, ret))
                return kafka_ask(k, n, KEY_METADATA, &no_topics, &(struct metadata_response){0});
        begin_download(k, VIEW_RELAXED);
        r = download_own(k, n, &own);
        shared_download_end();
        download = describe_download(k, received);
        if (r == 0 && clock_mono_ms() >= k->own_visible_until_ms) {
                r = kafka_check_visible(k, own.view, n);
                k->own_visible_until_ms = r == 0 ? clock_mono_ms() + KAFKA_VISIBLE_MS : 0;
        }
        if (r < 0)
                return r;
        /* Replicas that a reassignment is adding do not count, or a rebalance would make every broker
         * unready. */
        if (view_tally(own.view, n->id).behind > 0 && kafka_load_view(k, n->id) == 0)
                (void)!kafka_load_reassignments(k);
        *ret = count_own(k, own.view, n->id);
        shared_own_publish(&download, n->id, ret);
        return 0;
}

/* A holder has to show this only once. Otherwise every burst would restart its settling time, although each
 * election and each stop measures again. */
static bool has_caught_up(struct kafka *k, int32_t broker)
{
        KAFKA_SCRATCH(k);
        const struct slot_drain *h = slot_held_by(&k->round->slot, broker);
        struct lags behind;

        return (h && h->synced_ms != 0) || (kafka_find_lag(k, broker, &behind) == 0 && behind.n == 0);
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
        if (!n->registered || !node_responds(n))
                return 0;
        if (view_tally(v, n->id).behind > 0)
                r = kafka_load_reassignments(k);
        if (r == 0 && (view_tally(v, n->id).behind > 0 || !has_caught_up(k, n->id)))
                return 0;
        /* A step that would record the return repeats this with a fresh view. */
        if (r == 0 && k->round->step.view_age != VIEW_FRESH)
                return 1;
        if (r == 0)
                r = load_own(k, n, &own);
        return r == -EACCES ? r : r == 0 && own.behind == 0;
}

int kafka_assess(struct kafka *k, struct kafka_node *n)
{
        const struct stop_request *ask = k->request->ask;
        bool is_fresh = k->round->step.view_age == VIEW_FRESH;
        int r = is_fresh && n->registered && node_responds(n) ? load_own(k, n, &k->round->step.own) : 0;

        if (r == -EACCES || r == -ENOMEM)
                return r;
        if (k->round->view.topic_error != KAFKA_NONE)
                return kafka_fail(k, -EREMOTEIO, "Metadata reports %s instead of a topic's partitions",
                                  kafka_error_name(k->round->view.topic_error));
        if (r < 0)
                n->contact = CONTACT_UNKNOWN;
        /* A silent broker cannot list its topics, but its peers have replicas of them. */
        r = is_fresh && n->registered && !node_responds(n) ? kafka_check_all_visible(k) : 0;
        if (r < 0)
                return r;
        if (ask && ask->before_stop) {
                const struct kafka_tally t = view_tally(&k->round->view, n->id);

                k->round->reads_all_lagging = t.lost + t.behind > 0; /* for stall_is_cycle() */
        }
        r = kafka_load_min_isr(k, n->id);
        if (r == 0 && k->round->reads_all_lagging && k->round->view.controller_available)
                r = kafka_load_reassignments(k);
        if (r == 0 && ask && k->request->attempt.is_stalled)
                k->round->step.may_elect_others = kafka_may_elect_others(k, n->id);
        return r;
}

/* A voter counts as caught up only if it fetches again. */
static int await_fetches(struct kafka *k, int32_t subject)
{
        struct kafka_view *v = &k->round->view;
        struct voter_progress before[KAFKA_NODES_MAX] = {0};
        int64_t until_ms = clock_mono_ms() + QUORUM_LAG_MS;
        bool waiting = true;
        int r = 0;

        for (int32_t i = 0; i < v->n_nodes; i++)
                before[i] = v->nodes[i].progress;
        while (r == 0 && waiting && v->controller_available && clock_mono_ms() < until_ms) {
                r = kpool_pause(k->pool, QUORUM_POLL_MS);
                if (r == 0)
                        r = load_quorum(k);
                waiting = false;
                for (int32_t i = 0; i < v->n_nodes; i++)
                        waiting |= v->nodes[i].caught_up && v->nodes[i].id != subject &&
                                   !voter_has_fetched(&v->nodes[i], before[i]);
        }
        for (int32_t i = 0; i < v->n_nodes; i++)
                v->nodes[i].caught_up &=
                        v->nodes[i].id == subject || voter_has_fetched(&v->nodes[i], before[i]);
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

        for (int32_t i = 0; i < v->n_nodes; i++) {
                responded[i] = node_shows_life(&v->nodes[i]);
                v->nodes[i].contact = CONTACT_UNKNOWN;
        }
        if (r == 0)
                r = ping_brokers(k);
        /* The view's ISRs say nothing about a broker that has started since. */
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (!responded[i] && node_shows_life(&v->nodes[i]))
                        v->nodes[i].contact = CONTACT_UNKNOWN;
        return r;
}
