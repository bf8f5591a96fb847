#include "driver/kafka/view_core.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/compare.h"

#define KEY_CREATE_DELEGATION_TOKEN 38
#define FETCH_VERSION_OF_3_7        16
#define NODE_HINTS                  1021

bool versions_offer(const struct api_versions_response *r, int16_t key)
{
        for (int32_t i = 0; i < r->api_keys.n; i++)
                if (r->api_keys.items[i].api_key == key)
                        return true;
        return false;
}

/* Every Kafka broker that offers AlterPartition has delegation tokens or a quorum. */
bool versions_are_stepdowns(const struct api_versions_response *r)
{
        return versions_offer(r, KEY_ALTER_PARTITION) && !versions_offer(r, KEY_CREATE_DELEGATION_TOKEN) &&
               !versions_offer(r, KEY_DESCRIBE_QUORUM);
}

bool versions_cap_min_isr(const struct api_versions_response *r)
{
        for (int32_t i = 0; i < r->api_keys.n; i++)
                if (r->api_keys.items[i].api_key == KEY_FETCH)
                        return r->api_keys.items[i].max_version >= FETCH_VERSION_OF_3_7 ||
                               versions_are_stepdowns(r);
        return false;
}

/* --- building --- */

struct kafka_node *view_node(const struct kafka_view *v, int32_t id)
{
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (v->nodes[i].id == id)
                        return (struct kafka_node *)&v->nodes[i];
        return NULL;
}

static struct kafka_node *add_node(struct kafka_view *v, int32_t id)
{
        struct kafka_node *n = view_node(v, id);

        if (!n && v->n_nodes < KAFKA_NODES_MAX) {
                n = &v->nodes[v->n_nodes++];
                *n = (struct kafka_node){.id = id};
        }
        return n;
}

static void set_address(struct kafka_node *n, struct wire_str host, uint16_t port)
{
        (void)snprintf(n->host, sizeof(n->host), "%.*s", MAX(host.len, 0), host.len > 0 ? host.data : "");
        n->port = port;
}

int view_set_brokers(struct kafka_view *v, const struct metadata_response *m)
{
        for (int32_t i = 0; i < v->n_nodes; i++)
                v->nodes[i].registered = false;
        for (int32_t i = 0; i < m->brokers.n; i++) {
                struct kafka_node *n = add_node(v, m->brokers.items[i].node_id);

                if (!n)
                        return -E2BIG;
                n->registered = true;
                (void)snprintf(n->rack, sizeof(n->rack), "%.*s", MAX(m->brokers.items[i].rack.len, 0),
                               m->brokers.items[i].rack.len > 0 ? m->brokers.items[i].rack.data : "");
                set_address(n, m->brokers.items[i].host, (uint16_t)m->brokers.items[i].port);
        }
        (void)snprintf(v->cluster_id, sizeof(v->cluster_id), "%.*s", MAX(m->cluster_id.len, 0),
                       m->cluster_id.len > 0 ? m->cluster_id.data : "");
        if (!v->kraft) /* with KRaft, Metadata names a random broker */
                v->controller = m->controller_id;
        return 0;
}

static int compare_topics(const void *a, const void *b)
{
        return strcmp((*(const struct snapshot_topic *const *)a)->name,
                      (*(const struct snapshot_topic *const *)b)->name);
}

static int count_replicas(struct kafka_view *v)
{
        struct kafka_node *recent[NODE_HINTS] = {0}; /* spares a search of all nodes per replica */

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                v->offline += p->m->leader_id < 0;
                for (int32_t i = 0; i < p->m->n_replicas; i++) {
                        int32_t id = p->m->replicas[i];
                        struct kafka_node **n = &recent[(uint32_t)id % NODE_HINTS];

                        if (!*n || (*n)->id != id)
                                *n = add_node(v, id);
                        if (!*n)
                                return -E2BIG;
                        (*n)->replicas++;
                        (*n)->leaders += p->m->leader_id == id;
                }
        }
        return 0;
}

static void add_topic(struct kafka_view *v, const struct snapshot_topic *packed)
{
        const struct snapshot_partition *m = snapshot_first(packed);
        struct kafka_topic *t = &v->topics[v->n_topics++];

        *t = (struct kafka_topic){.name = packed->name,
                                  .id = packed->id,
                                  .min_isr = 1,
                                  .partitions = &v->partitions[v->n_partitions],
                                  .n_partitions = packed->n_partitions};
        for (int32_t i = 0; i < t->n_partitions; i++, m = snapshot_next(m))
                v->partitions[v->n_partitions++] = (struct kafka_partition){.topic = t, .m = m};
}

int view_set_topics(struct kafka_view *v, const struct snapshot *s, struct arena *arena)
{
        const struct snapshot_topic **sorted =
                arena_alloc(arena, (size_t)s->n_topics, sizeof(const struct snapshot_topic *));
        const void *at = s->packed.data;

        v->topics = arena_alloc(arena, (size_t)s->n_topics + 1, sizeof(*v->topics));
        v->partitions = arena_alloc(arena, (size_t)s->n_partitions + 1, sizeof(*v->partitions));
        if (!sorted || !v->topics || !v->partitions)
                return -ENOMEM;
        v->topic_error = s->topic_error;
        for (int32_t i = 0; i < s->n_topics; i++) {
                sorted[i] = at;
                at = snapshot_first(sorted[i]);
                for (int32_t k = 0; k < sorted[i]->n_partitions; k++)
                        at = snapshot_next(at);
        }
        qsort(sorted, (size_t)s->n_topics, sizeof(const struct snapshot_topic *), compare_topics);
        for (int32_t i = 0; i < s->n_topics; i++)
                add_topic(v, sorted[i]);
        return count_replicas(v);
}

static void set_controller_addresses(struct kafka_view *v, const struct describe_quorum_response *q)
{
        for (int32_t i = 0; i < q->nodes.n; i++) {
                const struct describe_quorum_node *listed = &q->nodes.items[i];
                struct kafka_node *n = view_node(v, listed->node_id);

                if (n && !n->host[0] && listed->listeners.n > 0)
                        set_address(n, listed->listeners.items->host,
                                    (uint16_t)listed->listeners.items->port);
        }
}

static const struct describe_quorum_replica *find_leader(const struct describe_quorum_response_partition *p)
{
        for (int32_t i = 0; i < p->current_voters.n; i++)
                if (p->current_voters.items[i].replica_id == p->leader_id)
                        return &p->current_voters.items[i];
        return NULL;
}

const struct describe_quorum_response_partition *quorum_of(const struct describe_quorum_response *q)
{
        const struct describe_quorum_response_partition *p;

        if (q->error_code != 0 || q->topics.n != 1 || q->topics.items->partitions.n != 1)
                return NULL;
        p = q->topics.items->partitions.items;
        return p->error_code == 0 && find_leader(p) ? p : NULL;
}

bool quorum_is_alone(const struct describe_quorum_response_partition *p, int64_t silent_ms)
{
        int64_t now_ms = find_leader(p)->last_caught_up_timestamp;

        /* Before Kafka 3.3 the quorum reports no times. */
        if (p->current_voters.n > 1 || now_ms <= 0)
                return false;
        for (int32_t i = 0; i < p->observers.n; i++)
                if (p->observers.items[i].last_fetch_timestamp > now_ms - silent_ms)
                        return false;
        return true;
}

/* In a dynamic quorum (KIP-853), a vote belongs to a directory. An observer that is merely remembered from
 * before the node became a voter has fetched less recently than the voter. */
static bool has_lost_vote(const struct describe_quorum_response_partition *p,
                          const struct describe_quorum_replica *voter)
{
        for (const struct describe_quorum_replica *o = p->observers.items;
             o < p->observers.items + p->observers.n; o++)
                if (o->replica_id == voter->replica_id &&
                    o->last_fetch_timestamp > voter->last_fetch_timestamp &&
                    memcmp(&o->replica_directory_id, &voter->replica_directory_id,
                           sizeof(o->replica_directory_id)) != 0)
                        return true;
        return false;
}

int view_set_quorum(struct kafka_view *v, const struct describe_quorum_response *q)
{
        const struct describe_quorum_response_partition *p = quorum_of(q);
        int64_t now_ms;

        if (!p)
                return -EAGAIN;
        now_ms = find_leader(p)->last_caught_up_timestamp;
        for (int32_t i = 0; i < p->current_voters.n; i++) {
                const struct describe_quorum_replica *voter = &p->current_voters.items[i];
                struct kafka_node *n = add_node(v, voter->replica_id);

                if (!n)
                        return -E2BIG;
                n->voter = true;
                n->lost_vote = has_lost_vote(p, voter);
                n->caught_up = now_ms <= 0 ? voter->log_end_offset >= p->high_watermark
                                           : voter->last_caught_up_timestamp >=
                                                     MAX(now_ms - QUORUM_LAG_MS, INT64_C(0));
                n->caught_up_ms = now_ms > 0 ? MAX(voter->last_caught_up_timestamp, INT64_C(0)) : 0;
                n->progress = (struct voter_progress){
                        n->id == p->leader_id ? now_ms : voter->last_fetch_timestamp, voter->log_end_offset};
        }
        v->controller = p->leader_id;
        v->controller_ms = MAX(now_ms, INT64_C(0));
        set_controller_addresses(v, q);
        return 0;
}

static int find_topic(const void *name, const void *topic)
{
        return wire_str_compare(*(const struct wire_str *)name,
                                wire_str(((const struct kafka_topic *)topic)->name));
}

struct kafka_topic *view_topic(const struct kafka_view *v, struct wire_str name)
{
        return v->n_topics > 0
                       ? bsearch(&name, v->topics, (size_t)v->n_topics, sizeof(*v->topics), find_topic)
                       : NULL;
}

static int find_partition(const void *index, const void *partition)
{
        return compare_int32(index, &((const struct kafka_partition *)partition)->m->partition_index);
}

struct kafka_partition *view_partition(const struct kafka_view *v, struct wire_str topic, int32_t index)
{
        const struct kafka_topic *t = view_topic(v, topic);

        return t ? bsearch(&index, t->partitions, (size_t)t->n_partitions, sizeof(*t->partitions),
                           find_partition)
                 : NULL;
}

struct kafka_partition *view_slot_partition(const struct kafka_view *v)
{
        return v->slot_topic ? view_partition(v, wire_str(v->slot_topic), 0) : NULL;
}

bool view_is_unlisted(const struct kafka_view *v, const struct kafka_node *n)
{
        if (!n || n->registered)
                return false;
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                if ((p->m->n_isr > 1 || p->m->leader_unlisted) && partition_has_in_sync(p, n->id))
                        return true;
        return false;
}

bool view_stores_data(const struct kafka_view *v, const struct kafka_node *n)
{
        const struct kafka_partition *slot = view_slot_partition(v);

        return n->replicas > (slot && partition_is_on(slot, n->id) ? 1 : 0);
}

void view_set_reassignments(struct kafka_view *v, const struct list_partition_reassignments_response *r)
{
        for (int32_t i = 0; i < r->topics.n; i++) {
                const struct list_partition_reassignments_response_topic *t = &r->topics.items[i];

                for (int32_t k = 0; k < t->partitions.n; k++) {
                        struct kafka_partition *p =
                                view_partition(v, t->name, t->partitions.items[k].partition_index);

                        if (p)
                                p->reassignment = &t->partitions.items[k];
                }
        }
}

/* --- decisions --- */

static bool is_offline(const struct kafka_partition *p, int32_t id)
{
        return ids_contain(partition_isr(p) + p->m->n_isr, p->m->n_offline, id);
}

int32_t partition_count_observers(const struct kafka_partition *p)
{
        const struct placement *wanted = &p->topic->placement;

        /* A new placement takes effect only with a reassignment, and until then all replicas belong in the
         * ISR. */
        return p->m->n_replicas == wanted->replicas + wanted->observers ? wanted->observers : 0;
}

/* An observer that has been promoted into the ISR counts like any other replica. */
static bool only_observes(const struct kafka_partition *p, int32_t id)
{
        int32_t n = partition_count_observers(p);

        return ids_contain(p->m->replicas + p->m->n_replicas - n, n, id) && !partition_has_in_sync(p, id);
}

bool partition_is_under_replicated(const struct kafka_partition *p)
{
        int32_t missing = p->m->n_replicas - p->m->n_isr;

        for (int32_t i = 0; missing > 0 && i < p->m->n_replicas; i++)
                missing -= only_observes(p, p->m->replicas[i]);
        return missing > 0;
}

bool partition_is_lost(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        const struct kafka_node *n = is_offline(p, id) ? view_node(v, id) : NULL;

        return n && n->registered;
}

bool partition_is_adding(const struct kafka_partition *p, int32_t id)
{
        return p->reassignment && partition_is_on(p, id) && !partition_has_in_sync(p, id) &&
               ids_contain(p->reassignment->adding_replicas.items, p->reassignment->adding_replicas.n, id);
}

bool partition_is_in_transit(const struct kafka_view *v, const struct kafka_partition *p)
{
        for (int32_t i = 0; i < p->m->n_replicas; i++) {
                int32_t id = p->m->replicas[i];
                const struct kafka_node *n = view_node(v, id);
                bool is_copying = partition_is_adding(p, id) && n && n->registered && !is_offline(p, id);

                if (!is_copying && !partition_has_in_sync(p, id) && !only_observes(p, id))
                        return false;
        }
        return partition_is_under_replicated(p);
}

bool partition_is_behind(const struct kafka_partition *p, int32_t id)
{
        if (!partition_is_on(p, id) || partition_has_in_sync(p, id))
                return false;
        return p->m->leader_id >= 0 && !partition_is_adding(p, id) && !only_observes(p, id);
}

struct kafka_tally view_tally(const struct kafka_view *v, int32_t id)
{
        struct kafka_tally t = {0};

        for (int32_t i = 0; i < v->n_partitions; i++) {
                const struct kafka_partition *p = &v->partitions[i];
                bool leads = p->m->leader_id == id;

                if (!partition_is_on(p, id))
                        continue;
                t.replicas++;
                t.leaders += leads && p->m->n_replicas > 1;
                t.single += leads && p->m->n_replicas == 1;
                if (partition_is_lost(v, p, id))
                        t.lost++;
                else
                        t.behind += partition_is_behind(p, id);
                t.preferred += p->m->replicas[0] == id;
                t.preferred_elsewhere += p->m->replicas[0] == id && !leads;
        }
        return t;
}

/* A frozen broker stays in the ISR until its session expires, so only a response proves that it is alive. */
static bool replica_is_alive(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        const struct kafka_node *n = view_node(v, id);

        return n && n->registered && node_shows_life(n) && !is_offline(p, id);
}

void view_group_rack(struct kafka_view *v, const struct kafka_node *n)
{
        v->n_group = 0;
        for (const struct kafka_node *o = v->nodes; n->rack[0] && o < v->nodes + v->n_nodes; o++)
                if (o->registered && strcmp(o->rack, n->rack) == 0)
                        v->group[v->n_group++] = o->id;
}

void view_group_host(struct kafka_view *v, int32_t id, const struct host_stop *host)
{
        v->group_is_host = host->n_neighbours > 0;
        v->n_group = host->n_neighbours;
        memcpy(v->group, host->neighbours, (size_t)v->n_group * sizeof(*v->group));
        if (v->group_is_host)
                v->group[v->n_group++] = id;
}

static bool stops(const struct kafka_view *v, int32_t node, int32_t id)
{
        return node == id || ids_contain(v->group, v->n_group, node);
}

bool view_affects(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        for (int32_t i = 0; i < p->m->n_replicas; i++)
                if (stops(v, p->m->replicas[i], id))
                        return true;
        return false;
}

/* The limit that @leader would enforce. */
static int32_t min_isr_at(const struct kafka_view *v, const struct kafka_partition *p, int32_t leader)
{
        const struct kafka_node *n = view_node(v, leader);
        int32_t configured = p->topic->inherits && n && n->min_isr > 0 ? n->min_isr : p->topic->min_isr;

        return n && n->min_isr_uncapped ? configured : MIN(configured, p->m->n_replicas);
}

bool view_is_under_min_isr(const struct kafka_view *v, const struct kafka_partition *p)
{
        return p->m->leader_id >= 0 && p->m->n_isr < min_isr_at(v, p, p->m->leader_id);
}

int32_t view_count_under_min_isr(const struct kafka_view *v)
{
        int32_t n = 0;

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                n += view_is_under_min_isr(v, p);
        return n;
}

/* Any replica that remains may lead during the stop, so the strictest of them counts. */
static int32_t min_isr_without(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        int32_t strictest = 0;

        for (int32_t i = 0; i < p->m->n_replicas; i++) {
                int32_t replica = p->m->replicas[i];

                if (!stops(v, replica, id) && replica_is_alive(v, p, replica))
                        strictest = MAX(strictest, min_isr_at(v, p, replica));
        }
        return strictest > 0 ? strictest : min_isr_at(v, p, id);
}

/* What stopping @id does to @p, while the departing nodes are about to stop too. The replicas in @behind
 * count as catching up, even in the ISR. */
static struct stop_verdict view_judge(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                                      int32_t min_isr, const int32_t *behind, int32_t n_behind)
{
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        struct stop_verdict verdict, present;
        struct stop_check_partition input = {
                .state = {.has_state = true,
                          .leader = p->m->leader_id,
                          .isr = partition_isr(p),
                          .n_isr = p->m->n_isr,
                          .replicas = replicas,
                          .n_replicas = p->m->n_replicas},
                .broker_id = id,
                .group = v->group,
                .n_group = v->n_group,
                .min_isr = min_isr,
        };

        for (int32_t i = 0; i < p->m->n_replicas; i++) {
                int32_t replica = p->m->replicas[i];

                replicas[i] = (struct election_replica){
                        .id = replica,
                        .has_waited = v->stop_has_waited && p != view_slot_partition(v),
                        .assigned = !only_observes(p, replica), /* no wait brings it into the ISR */
                        .bounced = ids_contain(behind, n_behind, replica) && !stops(v, replica, id),
                        .alive = stops(v, replica, id) || replica_is_alive(v, p, replica),
                        .draining = view_node(v, replica)->departing && !stops(v, replica, id)};
        }
        stop_check_judge(&input, &verdict);
        /* Whether the partition is unwritable already depends on its present leader alone. */
        input.min_isr = min_isr_at(v, p, p->m->leader_id);
        if (input.min_isr != min_isr) {
                stop_check_judge(&input, &present);
                verdict.before = present.before;
        }
        return verdict;
}

/* Before Kafka 3.3 the quorum reports no times, and the offset of a dead voter still looks current. */
static bool is_opaque(const struct kafka_view *v, const struct kafka_node *n)
{
        return v->controller_ms == 0 && n->voter && !node_is_broker(n) && n->id != v->controller;
}

/* The active controller still lists a combined node as caught up just after its exit. */
bool view_voter_is_alive(const struct kafka_view *v, const struct kafka_node *n)
{
        if (n->registered)
                return n->caught_up && node_shows_life(n);
        return n->caught_up && (v->controller_ms != 0 || n->id == v->controller);
}

static void check_quorum(const struct kafka_view *v, int32_t id, struct kafka_check *c)
{
        int32_t stopping = 0, opaque = 0, departing = 0;

        for (int32_t i = 0; i < v->n_nodes; i++) {
                const struct kafka_node *n = &v->nodes[i];

                c->voters += n->voter;
                c->voters_left += view_voter_is_alive(v, n) && !stops(v, n->id, id) && !n->departing;
                opaque += is_opaque(v, n) && !stops(v, n->id, id) && !n->departing;
                stopping += n->voter && stops(v, n->id, id);
                departing += n->voter && n->departing && !stops(v, n->id, id);
        }
        c->voters_needed = c->voters / 2 + 1;
        if (stopping == 0 || c->voters_left >= c->voters_needed)
                c->quorum = STOP_WAIT_NOTHING;
        else if (c->voters - stopping < c->voters_needed)
                c->quorum = STOP_WAIT_NEVER;
        else if (c->voters_left + departing >= c->voters_needed)
                c->quorum = STOP_WAIT_DRAINED;
        else
                c->quorum = STOP_WAIT_OFFLINE;
        c->quorum_unknown = c->quorum != STOP_WAIT_NOTHING && c->voters_left + opaque >= c->voters_needed;
}

/* No client writes to the slot's topic, and while one node holds the slot the others only wait. So the topic
 * needs no more than to stay readable, unless several nodes stop and must each record a verdict. */
static const struct kafka_topic *find_read_only_topic(const struct kafka_view *v, int32_t id)
{
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++)
                if (n->id != id && node_is_broker(n) && (n->departing || stops(v, n->id, id)))
                        return NULL;
        return v->slot_topic ? view_topic(v, wire_str(v->slot_topic)) : NULL;
}

/* The slot's topic may have several replicas on a host. That harms no client, so it is no gap. */
static int32_t min_isr_to_keep(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        int32_t min_isr = min_isr_without(v, p, id), elsewhere = 0;

        if (!v->group_is_host || !v->slot_topic || strcmp(p->topic->name, v->slot_topic) != 0)
                return min_isr;
        for (int32_t i = 0; i < p->m->n_replicas; i++)
                elsewhere += !stops(v, p->m->replicas[i], id);
        return MIN(min_isr, elsewhere);
}

/* A slot's topic that rejects writes already has nothing left to protect, and must not keep its last broker
 * from stopping. The stop then lacks the slot. */
static bool is_at_stake(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        if (!view_affects(v, p, id))
                return false;
        return !partition_depends_on(p, id) || !view_is_under_min_isr(v, p) || p != view_slot_partition(v);
}

void view_check(struct kafka_view *v, int32_t id, struct kafka_check *ret)
{
        const struct kafka_topic *read_only = find_read_only_topic(v, id);

        ret->sum = (struct stop_check){.max = KAFKA_LISTED};
        ret->voters = ret->voters_left = 0;
        for (int risk = 0; risk < N_STOP_RISKS; risk++)
                ret->sum.listed[risk] = ret->items[risk];
        for (int32_t i = 0; i < v->n_topics; i++)
                v->topics[i].worst = STOP_SAFE;
        for (int32_t i = 0; i < v->n_partitions; i++) {
                const struct kafka_partition *p = &v->partitions[i];
                struct stop_verdict verdict;
                int32_t min_isr;

                if (!is_at_stake(v, p, id))
                        continue;
                min_isr = p->topic == read_only ? 1 : min_isr_to_keep(v, p, id);
                verdict = view_judge(v, p, id, min_isr, NULL, 0);
                p->topic->worst = MAX(p->topic->worst, verdict.risk);
                stop_check_add(&ret->sum, &(struct stop_check_item){
                                                  .topic = p->topic->name,
                                                  .partition = p->m->partition_index,
                                                  .leader = p->m->leader_id,
                                                  .min_isr = verdict.risk == STOP_BELOW_MIN_ISR
                                                                     ? min_isr
                                                                     : min_isr_without(v, p, id),
                                                  .isr = partition_isr(p),
                                                  .n_isr = p->m->n_isr,
                                                  .replicas = p->m->replicas,
                                                  .n_replicas = p->m->n_replicas,
                                                  .verdict = verdict,
                                          });
        }
        check_quorum(v, id, ret);
}

bool view_holds_up(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        struct stop_check sum = {0};
        int32_t min_isr;

        if (!is_at_stake(v, p, id))
                return false;
        min_isr = p == view_slot_partition(v) && find_read_only_topic(v, id) ? 1 : min_isr_to_keep(v, p, id);
        stop_check_add(&sum, &(struct stop_check_item){.min_isr = min_isr,
                                                       .verdict = view_judge(v, p, id, min_isr, NULL, 0)});
        return sum.gate > 0;
}

bool view_relies_on(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                    const int32_t *replicas, int32_t n)
{
        int32_t min_isr = min_isr_to_keep(v, p, id);
        enum stop_risk with = view_judge(v, p, id, min_isr, NULL, 0).risk;

        return view_judge(v, p, id, min_isr, replicas, n).risk > MAX(with, (enum stop_risk)STOP_ONE_COPY);
}

bool view_can_lead(const struct kafka_view *v, const struct kafka_partition *p, int32_t replica, int32_t id)
{
        return replica != id && partition_is_on(p, replica) && partition_has_in_sync(p, replica) &&
               replica_is_alive(v, p, replica);
}

enum demotion view_plan_demotion(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                                 int32_t *order)
{
        const int32_t *replicas = p->m->replicas;
        int32_t n = p->m->n_replicas, next = p->m->leader_id, at = 0;
        bool leads = next == id;

        /* As the first replica it would regain the partition at the next automatic rebalance. */
        if (n < 2 || !partition_is_on(p, id) || (!leads && replicas[0] != id))
                return DEMOTION_NONE;
        if (p->reassignment)
                return leads ? DEMOTION_REASSIGNING : DEMOTION_NONE;
        /* Without an election, only the leader may become the first replica. */
        for (int32_t i = 0; leads && i < n && !view_can_lead(v, p, next, id); i++)
                next = replicas[i];
        if (!view_can_lead(v, p, next, id))
                return leads ? DEMOTION_NO_REPLICA : DEMOTION_NONE;
        if (next == replicas[0])
                return DEMOTION_ELECT;
        /* The order says which replicas are observers. */
        if (partition_count_observers(p) > 0)
                return leads ? DEMOTION_OBSERVED : DEMOTION_NONE;
        order[at++] = next;
        for (int32_t i = 0; i < n && at < n - 1; i++)
                if (replicas[i] != next && replicas[i] != id)
                        order[at++] = replicas[i];
        while (at < n)
                order[at++] = id;
        return DEMOTION_REORDER;
}
