#include "driver/kafka/slot_record.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "controller/model/stop_check_json.h"

#define VERSION    1
#define NUMBER_MAX INT64_C(1000000000000000) /* keeps sums of times from overflowing */

/* --- the state --- */

static const char *const verdicts[] = {[SLOT_UNDONE] = "undone",
                                       [SLOT_EXPIRED] = "expired",
                                       [SLOT_REPLACED] = "replaced",
                                       [SLOT_REJECTED] = "rejected"};

struct slot_drain *slot_holder(struct slot_state *s)
{
        slot_for_each_holder (h, s)
                return h;
        return NULL;
}

struct slot_drain *slot_held_by(struct slot_state *s, int32_t broker)
{
        slot_for_each_holder (h, s)
                if (h->broker == broker)
                        return h;
        return NULL;
}

const struct slot_drain *slot_find(const struct slot_state *s, int32_t broker, const char *id)
{
        for (int32_t i = 0; i < s->n_drains; i++)
                if (s->drains[i].broker == broker && strcmp(s->drains[i].id, id) == 0)
                        return &s->drains[i];
        return NULL;
}

bool slot_was_undone(const struct slot_drain *d)
{
        return strcmp(d->verdict, verdicts[SLOT_UNDONE]) == 0;
}

bool slot_was_completed(const struct slot_drain *d)
{
        return strcmp(d->verdict, "cleared") == 0 || strcmp(d->verdict, "drained") == 0;
}

int64_t slot_last_grant_ms(const struct slot_state *s)
{
        int64_t last_ms = 0;

        for (int32_t i = 0; i < s->n_drains; i++)
                last_ms = MAX(last_ms, s->drains[i].started_ms);
        return last_ms;
}

struct slot_node slot_node_of(const struct slot_state *s, int32_t broker)
{
        for (int32_t i = 0; i < s->n_nodes; i++)
                if (s->nodes[i].id == broker)
                        return s->nodes[i];
        return (struct slot_node){.id = broker};
}

struct slot_node *slot_node(struct slot_state *s, int32_t broker)
{
        for (int32_t i = 0; i < s->n_nodes; i++)
                if (s->nodes[i].id == broker)
                        return &s->nodes[i];
        if (s->n_nodes == KAFKA_NODES_MAX)
                memmove(s->nodes, s->nodes + 1, (size_t)--s->n_nodes * sizeof(*s->nodes));
        s->nodes[s->n_nodes] = (struct slot_node){.id = broker};
        return &s->nodes[s->n_nodes++];
}

bool slot_leave_queue(struct slot_state *s, int32_t broker)
{
        struct slot_node *n = slot_node_of(s, broker).queued_ms != 0 ? slot_node(s, broker) : NULL;

        if (n)
                n->queued_ms = n->asked_ms = n->place_ms = 0;
        return n;
}

static const char *verdict_name(const struct slot_drain *h, enum slot_ending verdict)
{
        if (verdict != SLOT_STOPPED)
                return verdicts[verdict];
        if (h->ready_ms == 0)
                return "broker-gone";
        return h->demote && h->remaining == 0 ? "drained" : "cleared";
}

/* Otherwise a holder could fall off the end of the history while other nodes come and go. */
static void move_holders_first(struct slot_state *s)
{
        struct slot_drain *to = s->drains;

        slot_for_each_holder (h, s) {
                const struct slot_drain moved = *h;

                memmove(to + 1, to, (size_t)(h - to) * sizeof(*to));
                *to++ = moved;
        }
}

void slot_release(struct slot_state *s, struct slot_drain *h, enum slot_ending verdict)
{
        assert(slot_drain_is_open(h) && (verdict != SLOT_STOPPED || h->left_ms != 0));
        text_copy(h->verdict, sizeof(h->verdict), verdict_name(h, verdict));
        h->ended_ms = SLOT_NOW;
        move_holders_first(s);
}

void slot_grant(struct slot_state *s, const struct slot_drain *d)
{
        assert(!slot_held_by(s, d->broker) && slot_drain_is_open(d));
        slot_leave_queue(s, d->broker);
        s->n_drains = MIN(s->n_drains + 1, SLOT_HISTORY);
        memmove(s->drains + 1, s->drains, (size_t)(s->n_drains - 1) * sizeof(*s->drains));
        s->drains[0] = *d;
        s->drains[0].epoch = slot_node_of(s, d->broker).epoch;
        s->drains[0].started_ms = s->drains[0].renewed_ms = SLOT_NOW;
        if (s->has_orders && s->orders_broker == d->broker)
                s->orders_done = 0; /* this drain may save more, which changes their sequence */
}

void slot_note_departure(struct slot_state *s, struct slot_drain *h, int64_t lease_ms)
{
        assert(slot_drain_is_open(h) && h->left_ms == 0);
        h->left_ms = h->renewed_ms = SLOT_NOW;
        h->lease_ms = MAX(h->lease_ms, lease_ms);
        slot_node(s, h->broker)->epoch++;
}

static void resolve(int64_t *time_ms, int64_t append_ms)
{
        if (*time_ms == SLOT_NOW)
                *time_ms = append_ms;
}

void slot_resolve_times(struct slot_state *s, int64_t append_ms)
{
        resolve(&s->cluster_stop_ms, append_ms);
        resolve(&s->demoted.changed_ms, append_ms);
        for (int32_t i = 0; i < s->demoted.brokers.n; i++)
                resolve(&s->demoted.brokers.items[i].since_ms, append_ms);
        for (struct slot_drain *d = s->drains; d < s->drains + s->n_drains; d++) {
                resolve(&d->started_ms, append_ms);
                resolve(&d->ready_ms, append_ms);
                resolve(&d->left_ms, append_ms);
                resolve(&d->renewed_ms, append_ms);
                resolve(&d->synced_ms, append_ms);
                resolve(&d->ended_ms, append_ms);
        }
        for (struct slot_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
                resolve(&n->stop_ms, append_ms);
                resolve(&n->seen_ms, append_ms);
                resolve(&n->queued_ms, append_ms);
                resolve(&n->asked_ms, append_ms);
        }
}

/* --- members --- */

enum member_type { TEXT, FLAG, INT32, INT64, TIME };

struct member {
        const char *key; /* NULL ends a table */
        enum member_type type;
        bool optional;
        size_t offset, size;
};

#define FIELD_OF(s, m)    .key = #m, .offset = offsetof(struct s, m), .size = sizeof(((struct s *)0)->m)
#define MEMBER(s, m, t)   {FIELD_OF(s, m), .type = (t)}
#define OPTIONAL(s, m, t) {FIELD_OF(s, m), .type = (t), .optional = true}

static const struct member drain_members[] = {
        MEMBER(slot_drain, id, TEXT),
        MEMBER(slot_drain, reason, TEXT),
        MEMBER(slot_drain, requested_by, TEXT),
        MEMBER(slot_drain, verdict, TEXT),
        MEMBER(slot_drain, broker, INT32),
        MEMBER(slot_drain, intent, INT32),
        MEMBER(slot_drain, registered, FLAG),
        MEMBER(slot_drain, demote, FLAG),
        MEMBER(slot_drain, forced, FLAG),
        MEMBER(slot_drain, restarted, FLAG),
        MEMBER(slot_drain, epoch, INT64),
        MEMBER(slot_drain, lease_ms, INT64),
        MEMBER(slot_drain, started_ms, TIME),
        MEMBER(slot_drain, ready_ms, TIME),
        MEMBER(slot_drain, left_ms, TIME),
        MEMBER(slot_drain, renewed_ms, TIME),
        MEMBER(slot_drain, ended_ms, TIME),
        MEMBER(slot_drain, leaders, INT32),
        MEMBER(slot_drain, replicas, INT32),
        MEMBER(slot_drain, remaining, INT32),
        OPTIONAL(slot_drain, host, TEXT),
        OPTIONAL(slot_drain, gap, TEXT),
        OPTIONAL(slot_drain, settle_ms, INT64),
        OPTIONAL(slot_drain, leaders_wait_ms, INT64),
        OPTIONAL(slot_drain, synced_ms, TIME),
        OPTIONAL(slot_drain, behind, INT32),
        OPTIONAL(slot_drain, rack, TEXT),
        OPTIONAL(slot_drain, max_holders, INT32),
        OPTIONAL(slot_drain, concurrent, FLAG),
        OPTIONAL(slot_drain, address, TEXT),
        {0},
};
static const struct member node_members[] = {
        MEMBER(slot_node, id, INT32),
        MEMBER(slot_node, epoch, INT64),
        MEMBER(slot_node, stop_ms, TIME),
        OPTIONAL(slot_node, seen_ms, TIME),
        OPTIONAL(slot_node, queued_ms, TIME),
        OPTIONAL(slot_node, asked_ms, TIME),
        OPTIONAL(slot_node, place_ms, INT64),
        OPTIONAL(slot_node, intent, INT32),
        {0},
};
static const struct member state_members[] = {
        MEMBER(slot_state, cluster_stop_ms, TIME),
        MEMBER(slot_state, has_orders, FLAG),
        MEMBER(slot_state, orders_broker, INT32),
        MEMBER(slot_state, orders_done, INT32),
        MEMBER(slot_state, orders_from, INT64),
        OPTIONAL(slot_state, voters, INT32),
        {0},
};

static json_t *member_to_json(const struct member *m, const void *at)
{
        switch (m->type) {
        case TEXT:
                return json_string(at);
        case FLAG:
                return json_boolean(*(const bool *)at);
        case INT32:
                return json_integer(*(const int32_t *)at);
        default:
                return json_integer(*(const int64_t *)at);
        }
}

static json_t *to_json(const struct member *members, const void *from)
{
        cleanup_with(json_decrefp) json_t *o = json_object();

        for (const struct member *m = members; m->key; m++)
                if (json_object_set_new(o, m->key, member_to_json(m, (const char *)from + m->offset)) < 0)
                        return NULL;
        return TAKE_PTR(o);
}

static bool is_number(const json_t *v, int64_t min, int64_t max)
{
        return json_is_integer(v) && json_integer_value(v) >= min && json_integer_value(v) <= max;
}

static bool member_from_json(const struct member *m, const json_t *v, void *at)
{
        json_int_t n = json_integer_value(v);

        switch (m->type) {
        case TEXT:
                text_copy(at, m->size, json_is_string(v) ? json_string_value(v) : "");
                return json_is_string(v);
        case FLAG:
                *(bool *)at = json_is_true(v);
                return json_is_boolean(v);
        case INT32:
                *(int32_t *)at = (int32_t)n;
                return is_number(v, -1, INT32_MAX);
        default:
                *(int64_t *)at = n;
                return is_number(v, m->type == TIME ? SLOT_NOW : 0, NUMBER_MAX);
        }
}

/* An optional member is one that stored records may lack, so an invalid one does not void the record. */
static bool from_json(const struct member *members, const json_t *o, void *ret)
{
        for (const struct member *m = members; m->key; m++) {
                if (member_from_json(m, json_object_get(o, m->key), (char *)ret + m->offset))
                        continue;
                if (!m->optional)
                        return false;
                memset((char *)ret + m->offset, 0, m->size);
        }
        return true;
}

/* --- records --- */

static json_t *order_to_json(const struct replica_order *o)
{
        char id[UUID_TEXT_SIZE];

        uuid_format(&o->topic_id, id);
        return json_pack("[s, s, i, o, o]", o->topic, id, o->partition, json_of_ids(o->before, o->n),
                         json_of_ids(o->after, o->n));
}

char *slot_record_format(const struct slot_state *s, int64_t at, int64_t not_before_ms,
                         const struct replica_order *orders, size_t n_orders)
{
        cleanup_with(json_decrefp) json_t *record = NULL;
        json_t *state = to_json(state_members, s), *drains = json_array(), *nodes = json_array();
        json_t *list = json_array();
        int r = 0;

        for (int32_t i = 0; i < s->n_drains; i++)
                r |= json_array_append_new(drains, to_json(drain_members, &s->drains[i]));
        for (int32_t i = 0; i < s->n_nodes; i++)
                r |= json_array_append_new(nodes, to_json(node_members, &s->nodes[i]));
        for (size_t i = 0; i < n_orders; i++)
                r |= json_array_append_new(list, order_to_json(&orders[i]));
        r |= json_object_set_new(state, "drains", drains);
        r |= json_object_set_new(state, "nodes", nodes);
        r |= json_object_set_new(state, "demoted", demoted_to_json(&s->demoted));
        record = json_pack("{s:i, s:s, s:I, s:I, s:o, s:o}", "version", VERSION, "release", STEPDOWN_VERSION,
                           "at", (json_int_t)at, "not_before", (json_int_t)not_before_ms, "state", state,
                           "orders", list);
        return record && r == 0 ? json_dumps(record, JSON_COMPACT) : NULL;
}

static bool state_from_json(const json_t *o, struct slot_state *s)
{
        const json_t *drains = json_object_get(o, "drains"), *nodes = json_object_get(o, "nodes");
        bool ok = json_is_array(drains) && json_array_size(drains) <= SLOT_HISTORY && json_is_array(nodes) &&
                  json_array_size(nodes) <= KAFKA_NODES_MAX && from_json(state_members, o, s) &&
                  s->orders_done >= 0;

        for (size_t i = 0; ok && i < json_array_size(drains); i++) {
                struct slot_drain *d = &s->drains[s->n_drains];

                ok = from_json(drain_members, json_array_get(drains, i), d) &&
                     d->intent <= STOP_INTENT_RESTART && d->leaders >= 0 && d->remaining >= 0;
                s->n_drains += d->broker != SLOT_GUARD_NODE;
        }
        for (; ok && s->n_nodes < (int32_t)json_array_size(nodes); s->n_nodes++)
                ok = from_json(node_members, json_array_get(nodes, s->n_nodes), &s->nodes[s->n_nodes]);
        return ok;
}

static int order_from_json(json_t *item, struct arena *arena, struct replica_order *o)
{
        json_t *lists[2];
        const char *topic, *id;
        int32_t *ids;

        if (json_unpack(item, "[s, s, i, o, o]", &topic, &id, &o->partition, &lists[0], &lists[1]) < 0 ||
            uuid_parse(id, &o->topic_id) < 0 || json_array_size(lists[0]) != json_array_size(lists[1]) ||
            json_array_size(lists[0]) < 1 || json_array_size(lists[0]) > ZNODE_MAX_REPLICAS)
                return -EBADMSG;
        o->n = (int32_t)json_array_size(lists[0]);
        o->topic = arena_strndup(arena, topic, strlen(topic));
        ids = arena_alloc(arena, 2 * (size_t)o->n, sizeof(*ids));
        if (!o->topic || !ids)
                return -ENOMEM;
        for (int32_t i = 0; i < 2 * o->n; i++) {
                const json_t *v = json_array_get(lists[i / o->n], (size_t)(i % o->n));

                if (!is_number(v, 0, INT32_MAX))
                        return -EBADMSG;
                ids[i] = (int32_t)json_integer_value(v);
        }
        o->before = ids;
        o->after = ids + o->n;
        /* Restoring an order must never move a replica. */
        for (int32_t i = 0; i < o->n; i++)
                if (!ids_contain(o->after, o->n, o->before[i]) || !ids_contain(o->before, o->n, o->after[i]))
                        return -EBADMSG;
        return 0;
}

static int orders_from_json(const json_t *list, struct buf *orders, struct arena *arena)
{
        for (size_t i = 0; i < json_array_size(list); i++) {
                struct replica_order o = {.sequence = (int32_t)(orders->len / sizeof(o))};
                int r = order_from_json(json_array_get(list, i), arena, &o);

                if (r == 0)
                        r = buf_append(orders, &o, sizeof(o));
                if (r < 0 && r != -EBADMSG)
                        return -ENOMEM;
        }
        return 0;
}

int slot_record_parse(struct wire_bytes value, int64_t offset, int64_t append_ms, struct slot_state *ret,
                      struct buf *orders, struct arena *arena)
{
        cleanup_with(freep) struct slot_state *s = calloc(1, sizeof(*s));
        cleanup_with(json_decrefp) json_t *o = NULL;
        const json_t *at, *not_before;
        json_error_t error;

        if (value.len <= 0 || append_ms <= 0 || append_ms > NUMBER_MAX)
                return 0;
        o = json_loadb((const char *)value.data, (size_t)value.len, JSON_REJECT_DUPLICATES, &error);
        /* Skipping a valid record would resurrect an earlier state. */
        if (!s || (!o && (json_error_code(&error) == json_error_out_of_memory || !error.text[0])))
                return -ENOMEM;
        at = json_object_get(o, "at");
        not_before = json_object_get(o, "not_before");
        if (!json_is_integer(at) || !is_number(not_before, 0, INT64_MAX) ||
            !slot_record_counts(json_integer_value(at), json_integer_value(not_before), offset, append_ms))
                return 0;
        if (is_number(json_object_get(o, "version"), VERSION + 1, INT64_MAX))
                return -EPROTONOSUPPORT;
        if (!state_from_json(json_object_get(o, "state"), s))
                return 0;
        if (ret && demoted_from_json(json_object_get(json_object_get(o, "state"), "demoted"), arena,
                                     &s->demoted) < 0)
                return -ENOMEM;
        slot_resolve_times(s, append_ms);
        if (orders && orders_from_json(json_object_get(o, "orders"), orders, arena) < 0)
                return -ENOMEM;
        if (ret)
                *ret = *s;
        return 1;
}
