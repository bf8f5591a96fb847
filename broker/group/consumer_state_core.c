/* The records of a KIP-848 group, and the state that they build. */
#include "group/consumer.h"

#include "group/regex_view.h"

static const struct partition_set no_partitions;

struct consumer *consumer_get(struct group *g)
{
        struct consumer *c = g->consumer;

        if (c)
                return c;
        c = g->consumer = shard_checked(g->shard, calloc(1, sizeof(*c)));
        if (!c)
                return NULL;
        *c = (struct consumer){.members = map_new(),
                               .instances = map_new(),
                               .views = map_new(),
                               .holders = map_new(),
                               .supporters = map_new()};
        if (!c->members || !c->instances || !c->views || !c->holders || !c->supporters)
                consumer_free(g);
        return shard_checked(g->shard, g->consumer);
}

struct consumer_member *consumer_find_member(const struct group *g, struct wire_str member_id,
                                             struct wire_str instance_id)
{
        if (!g || !g->consumer)
                return NULL;
        return instance_id.len >= 0 ? find_named(g->consumer->instances, instance_id)
                                    : find_named(g->consumer->members, member_id);
}

/* A tally and not a map of owners: in a compacted log a new owner can precede the old owner's release. */
static void set_held(struct group *g, struct partition_set *set, struct partition_set to)
{
        for (int32_t i = 0; i < set->n; i++)
                shard_tally(g->shard, g->consumer->holders, &set->items[i].id, sizeof(struct partition_id),
                            -1);
        partition_set_keep(g->shard, set, to);
        for (int32_t i = 0; i < set->n; i++)
                shard_tally(g->shard, g->consumer->holders, &set->items[i].id, sizeof(struct partition_id),
                            1);
}

static void apply_progress(struct group *g, struct consumer_member *m,
                           const struct member_assignment_value *v)
{
        static const struct member_assignment_value none;
        struct member_progress *p = &m->progress;

        v = v ? v : &none;
        p->epoch = v->member_epoch;
        p->previous_epoch = v->previous_member_epoch;
        set_held(g, &p->assigned,
                 partition_set_parse(g->shard, v->assigned_partitions.items, v->assigned_partitions.n,
                                     p->epoch));
        set_held(g, &p->revoking,
                 partition_set_parse(g->shard, v->partitions_pending_revocation.items,
                                     v->partitions_pending_revocation.n, p->epoch));
        p->state = p->revoking.n > 0           ? MEMBER_UNREVOKED
                   : v->state == MEMBER_STABLE ? MEMBER_STABLE
                                               : MEMBER_UNRELEASED;
}

static void apply_target(struct group *g, struct consumer_member *m, const struct member_target_value *v)
{
        partition_set_keep(
                g->shard, &m->target,
                v ? partition_set_parse(g->shard, v->topic_partitions.items, v->topic_partitions.n, 0)
                  : no_partitions);
}

static bool lists_protocol(const struct classic_member_metadata *c, struct wire_str name)
{
        for (int32_t i = 0; i < c->supported_protocols.n; i++)
                if (wire_str_same(c->supported_protocols.items[i].name, name))
                        return true;
        return false;
}

/* The copy has 1 to GROUP_PROTOCOLS_MAX distinct protocols, whatever the record says. */
static struct classic_member_metadata *copy_classic(struct shard *s, struct arena *a,
                                                    const struct classic_member_metadata *from)
{
        int32_t n = from ? MIN(from->supported_protocols.n, GROUP_PROTOCOLS_MAX) : 0;
        struct classic_member_metadata *to = n > 0 ? shard_checked(s, arena_alloc(a, 1, sizeof(*to))) : NULL;
        struct stored_protocol *all = to ? shard_checked(s, arena_alloc(a, (size_t)n, sizeof(*all))) : NULL;

        if (!all)
                return NULL;
        *to = (struct classic_member_metadata){from->session_timeout_ms, {all, 0}};
        for (int32_t i = 0; i < n; i++) {
                const struct stored_protocol *p = &from->supported_protocols.items[i];

                if (!lists_protocol(to, p->name))
                        all[to->supported_protocols.n++] = (struct stored_protocol){
                                shard_copy(s, a, p->name),
                                wire_str_as_bytes(shard_copy(s, a, wire_bytes_as_str(p->metadata)))};
        }
        return to;
}

static void count_classic(struct group *g, const struct classic_member_metadata *c, int delta)
{
        if (!c)
                return;
        g->consumer->n_classic += (size_t)delta;
        for (int32_t i = 0; i < c->supported_protocols.n; i++) {
                struct wire_str name = c->supported_protocols.items[i].name;

                shard_tally(g->shard, g->consumer->supporters, name.data, (size_t)name.len, delta);
        }
}

/* @v may point into the member's present metadata. */
static void apply_metadata(struct group *g, struct consumer_member *m, const struct member_metadata_value *v)
{
        struct member_metadata_value copy = *v;
        struct wire_str *strings[] = {&copy.instance_id,
                                      &copy.rack_id,
                                      &copy.client_id,
                                      &copy.client_host,
                                      &copy.subscribed_topic_regex,
                                      &copy.server_assignor};
        struct shard *s = g->shard;
        struct arena a = {0};
        struct wire_str *names =
                shard_checked(s, arena_alloc(&a, (size_t)v->subscribed_topic_names.n + 1, sizeof(*names)));

        if (!names)
                return;
        for (int32_t i = 0; i < v->subscribed_topic_names.n; i++)
                names[i] = shard_copy(s, &a, v->subscribed_topic_names.items[i]);
        copy.subscribed_topic_names.items = names;
        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                *strings[i] = shard_copy(s, &a, *strings[i]);
        copy.classic = copy_classic(s, &a, v->classic);
        count_classic(g, m->metadata.classic, -1);
        count_classic(g, copy.classic, 1);
        remove_named(g->consumer->instances, m->metadata.instance_id, m);
        if (copy.instance_id.len >= 0)
                shard_put(s, g->consumer->instances, copy.instance_id, m);
        s->env->bytes += (int64_t)a.held_bytes - (int64_t)m->arena.held_bytes;
        arena_done(&m->arena);
        m->arena = a;
        m->metadata = copy;
}

static struct consumer_member *member_new(struct group *g, struct wire_str id)
{
        struct consumer_member *m = shard_checked(g->shard, calloc(1, sizeof(*m) + (size_t)id.len));

        if (!m || !shard_put(g->shard, g->consumer->members, id, m)) {
                free(m);
                return NULL;
        }
        m->id = (struct wire_str){memcpy(m + 1, id.data, (size_t)id.len), id.len};
        wire_init(&member_metadata_value_wire, &m->metadata);
        m->metadata.instance_id = WIRE_NULL_STR;
        group_env(g)->bytes += MEMBER_OVERHEAD_BYTES;
        return m;
}

static void member_free(struct group *g, struct consumer_member *m)
{
        regex_view_release(g, m);
        count_classic(g, m->metadata.classic, -1);
        partition_set_keep(g->shard, &m->target, no_partitions);
        set_held(g, &m->progress.assigned, no_partitions);
        set_held(g, &m->progress.revoking, no_partitions);
        remove_named(g->consumer->instances, m->metadata.instance_id, m);
        remove_named(g->consumer->members, m->id, m);
        group_env(g)->bytes -= MEMBER_OVERHEAD_BYTES + (int64_t)m->arena.held_bytes;
        arena_done(&m->arena);
        free(m);
}

void consumer_free(struct group *g)
{
        struct consumer *c = g->consumer;

        if (!c)
                return;
        map_for_each (struct consumer_member, m, c->members)
                member_free(g, m);
        map_free(c->members);
        map_free(c->instances);
        map_free(c->views);
        map_free(c->holders);
        map_free(c->supporters);
        free(TAKE_PTR(g->consumer));
}

static void apply_to_member(struct group *g, enum group_record_type type, struct wire_str id,
                            const void *value)
{
        struct consumer_member *m = find_named(g->consumer->members, id);

        if (!m && value)
                m = member_new(g, id);
        if (!m)
                return;
        if (type == RECORD_MEMBER_ASSIGNMENT)
                apply_progress(g, m, value);
        else if (type == RECORD_MEMBER_TARGET)
                apply_target(g, m, value);
        else if (value)
                apply_metadata(g, m, value);
        else
                member_free(g, m);
}

/* Compaction can leave the records of a group in any order, so each creates what it refers to. */
void consumer_apply(struct group *g, enum group_record_type type, struct wire_str member_id,
                    const void *value)
{
        struct consumer *c = value ? consumer_get(g) : g->consumer;
        const struct group_epoch_value *epoch = value;
        const struct target_epoch_value *target = value;

        if (!c)
                return;
        if (type == RECORD_TARGET_EPOCH) {
                c->target_epoch = target ? target->assignment_epoch : 0;
        } else if (type != RECORD_GROUP_EPOCH) {
                apply_to_member(g, type, member_id, value);
        } else if (epoch) {
                c->epoch = epoch->epoch;
                c->topics_hash = epoch->metadata_hash;
        } else {
                consumer_free(g);
        }
}

void consumer_store(struct group *g, enum group_record_type type, struct wire_str member_id,
                    const void *value)
{
        if (member_id.len < 0)
                shard_write(g->shard, type, &(struct group_metadata_key){g->id}, value, 0);
        else
                shard_write(g->shard, type, &(struct group_member_key){g->id, member_id}, value, 0);
        consumer_apply(g, type, member_id, value);
}

static int32_t format(struct shard *s, struct partition_set set, bool with_epochs,
                      struct stored_partitions **ret)
{
        int32_t n = partition_set_format(set, with_epochs, &s->scratch, ret);

        s->failed |= n < 0;
        return MAX(n, 0);
}

void consumer_store_target(struct group *g, struct consumer_member *m, struct partition_set target)
{
        struct member_target_value v = {0};

        v.topic_partitions.n = format(g->shard, target, false, &v.topic_partitions.items);
        consumer_store(g, RECORD_MEMBER_TARGET, m->id, &v);
}

void consumer_store_progress(struct group *g, struct consumer_member *m, const struct member_progress *p)
{
        struct member_assignment_value v = {.member_epoch = p->epoch,
                                            .previous_member_epoch = p->previous_epoch,
                                            .state = (int8_t)p->state};

        v.assigned_partitions.n = format(g->shard, p->assigned, true, &v.assigned_partitions.items);
        v.partitions_pending_revocation.n =
                format(g->shard, p->revoking, true, &v.partitions_pending_revocation.items);
        consumer_store(g, RECORD_MEMBER_ASSIGNMENT, m->id, &v);
}

void consumer_store_removal(struct group *g, struct consumer_member *m)
{
        consumer_store(g, RECORD_MEMBER_ASSIGNMENT, m->id, NULL);
        consumer_store(g, RECORD_MEMBER_TARGET, m->id, NULL);
        consumer_store(g, RECORD_MEMBER_METADATA, m->id, NULL);
}

void consumer_replace_instance(struct group *g, struct consumer_member *old, struct wire_str id)
{
        struct consumer_member *m;

        consumer_store(g, RECORD_MEMBER_METADATA, id, &old->metadata);
        m = find_named(g->consumer->members, id);
        if (m)
                consumer_store_target(g, m, old->target);
        consumer_store_removal(g, old);
}

static int compare_names(const void *a, const void *b)
{
        return wire_str_compare(*(const struct wire_str *)a, *(const struct wire_str *)b);
}

/* Sorted, because clients resend a subscription in any order. */
bool consumer_update_names(struct shard *s, struct member_metadata_value *v, const struct wire_str *names,
                           int32_t n)
{
        struct wire_str *sorted = n >= 0 ? shard_scratch(s, (size_t)n, sizeof(*sorted)) : NULL;
        bool changed = n != v->subscribed_topic_names.n;

        if (!sorted)
                return false;
        for (int32_t i = 0; i < n; i++)
                sorted[i] = names[i];
        qsort(sorted, (size_t)n, sizeof(*sorted), compare_names);
        for (int32_t i = 0; !changed && i < n; i++)
                changed = !wire_str_same(sorted[i], v->subscribed_topic_names.items[i]);
        v->subscribed_topic_names.items = sorted;
        v->subscribed_topic_names.n = n;
        return changed;
}

size_t consumer_count_holders(struct group *g, const struct partition_id *id)
{
        return shard_tally(g->shard, g->consumer->holders, id, sizeof(*id), 0);
}

void consumer_raise_epoch(struct group *g, const char *reason, struct wire_str member_id)
{
        const struct consumer *c = g->consumer;

        if (c->epoch == c->target_epoch)
                group_note_rebalance(g, reason, member_id);
        g->changed_real_ms = group_env(g)->real_ms;
        consumer_store(g, RECORD_GROUP_EPOCH, WIRE_NULL_STR,
                       &(struct group_epoch_value){c->epoch < INT32_MAX ? c->epoch + 1 : 1, c->topics_hash});
}

void consumer_delete(struct group *g)
{
        if (!g->consumer)
                return;
        consumer_store(g, RECORD_TARGET_EPOCH, WIRE_NULL_STR, NULL);
        consumer_store(g, RECORD_GROUP_EPOCH, WIRE_NULL_STR, NULL);
}
